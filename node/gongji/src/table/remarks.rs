//! Recognizes what people write around the rows of a table: units, totals, notes and signatures.

use crate::text::{is_blank, to_half_width};
use crate::yuan;

/// Units that are not yuan.
const UNITS: [&str; 4] = ["万元", "千元", "百元", "亿元"];
const NUMERALS: &str = "一二两三四五六七八九十壹贰叁肆伍陆柒捌玖拾佰仟";
/// English words for 万元.
const TEN_THOUSAND_WORDS: [&str; 7] =
    ["10k", "(10,000", "in10,000", "unit:10,000", "10,000yuan", "10,000cny", "tenthousand"];
/// Words before the colon of a note or of a signature.
const NOTE_LABELS: [&str; 18] = [
    "注",
    "说明",
    "制表",
    "填表",
    "填报",
    "审核",
    "审批",
    "复核",
    "经办",
    "负责人",
    "主管",
    "打印",
    "导出",
    "单位",
    "日期",
    "签",
    "章",
    "note",
];

fn is_chinese(character: char) -> bool {
    ('\u{4e00}'..='\u{9fff}').contains(&character)
}

/// Removes the characters that keep spreadsheets from changing a text: `="10-1"`, `'10-1`, spaces and tabs.
pub fn strip_protection(cell: &str) -> &str {
    let cell = cell.trim_matches(is_blank);
    let formula = cell.strip_prefix("=\"").and_then(|cell| cell.strip_suffix('"'));
    formula.unwrap_or(cell).trim_start_matches(['\'', '`']).trim_matches(is_blank)
}

/// A text in small letters, without its spaces.
fn normalize(text: &str) -> String {
    to_half_width(strip_protection(text)).replace(is_blank, "").to_lowercase()
}

/// True if a cell marks its row as a total.
pub fn is_total(cell: &str) -> bool {
    let cell = normalize(cell);
    ["合计", "总计", "小计", "共计"].iter().any(|word| cell.contains(word)) || cell.starts_with("total")
}

/// True for the filled cells of a note or of signatures: `注：退费为负数`, or `制表人：` `张三`. A row with an id or an amount
/// is none. `goes_on` is true below another note, whose further lines have no label.
pub fn is_note(cells: &[&str], follows_note: bool) -> bool {
    let is_words = |cell: &str| cell.contains(is_chinese) && yuan::parse_lenient(cell).is_none();
    let label = |cell: &str| normalize(cell).split_once(':').map(|(label, _)| label.to_owned());
    let is_label =
        |cell: &str| label(cell).is_some_and(|label| NOTE_LABELS.iter().any(|word| label.contains(word)));
    let is_remark = |pair: &[&str]| is_words(pair[1]) || pair[0].ends_with([':', '：']);
    match cells {
        [only] if follows_note && is_words(only) => true,
        [first, ..] => first.contains([':', '：']) && is_label(first) && cells.windows(2).all(is_remark),
        [] => false,
    }
}

/// The unit that a title, a heading or a note names, if it is not yuan. An amount such as `5万元` or `万元以上` names none.
pub fn other_unit(text: &str) -> Option<&'static str> {
    let written = to_half_width(text);
    let text = normalize(text).replace(['_', '-', '*'], "");
    let is_numeral = |character: char| character.is_ascii_digit() || NUMERALS.contains(character);
    let is_named = |unit: &&str| {
        let amounts = written.match_indices(*unit).filter(|(at, _)| {
            let before = &written[..*at];
            let after = &written[at + unit.len()..];
            before.ends_with(is_numeral)
                || ["超过", "不足", "不满"].iter().any(|word| before.ends_with(word))
                || ["以上", "以下", "以内", "及以上"].iter().any(|word| after.starts_with(word))
        });
        text.matches(*unit).count() > amounts.count()
    };
    // 单位 is also the word for an employer, whose name may begin like a unit.
    let has = |forms: &[&str]| {
        let continues = |form: &str, rest: &str| form.ends_with(is_chinese) && rest.starts_with(is_chinese);
        forms.iter().any(|form| text.split(form).skip(1).any(|rest| !continues(form, rest)))
    };
    let short = || (has(&["(万)", "单位:万"]) || has(&TEN_THOUSAND_WORDS)).then_some("万元");
    let fen = || has(&["(分)", "单位:分", "单位分", "单位为分", "(fen)", "(cents)"]).then_some("分");
    UNITS.into_iter().find(is_named).or_else(short).or_else(fen)
}

/// The unit that a cell of a row names, if it is not yuan. The names of persons and employers may have the same
/// characters.
pub fn named_unit(cell: &str) -> Option<&'static str> {
    match cell.contains("单位:") || cell.contains("单位：") {
        true => other_unit(cell),
        false => UNITS.into_iter().find(|unit| cell == *unit),
    }
}

/// The error for a table in another unit.
pub fn other_unit_error(unit: &str) -> String {
    tr!("its amounts are in {unit}: export them in yuan, with two decimals", unit)
}
