//! Recognizes what people write around the rows of a table: units, totals, notes and signatures.

use crate::text::{is_blank, to_half_width};
use crate::yuan;

/// Units that are not yuan.
const NON_YUAN_UNITS: [&str; 4] = ["万元", "千元", "百元", "亿元"];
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

/// Strips what people add to keep a spreadsheet from converting a text: `="10-1"`, `'10-1`, spaces and tabs.
pub fn strip_text_escapes(cell: &str) -> &str {
    let cell = cell.trim_matches(is_blank);
    let formula = cell.strip_prefix("=\"").and_then(|cell| cell.strip_suffix('"'));
    formula.unwrap_or(cell).trim_start_matches(['\'', '`']).trim_matches(is_blank)
}

/// A text in lower case and half width, without spaces.
fn normalize(text: &str) -> String {
    to_half_width(strip_text_escapes(text)).replace(is_blank, "").to_lowercase()
}

/// True for the label of a total, such as `本页合计`, `合计：6人` or `合计 total`. False for a name or a remark that
/// only contains such a word.
pub fn is_total(cell: &str) -> bool {
    let cell = normalize(cell);
    let label = cell.split([':', '(']).next().unwrap_or_default();
    let is_label = |word: &&str| {
        label.ends_with(word)
            || label.strip_prefix(word).is_some_and(|rest| rest.is_ascii() || is_count(rest))
    };
    ["合计", "总计", "小计", "共计"].iter().any(is_label)
        || ["total", "totals", "subtotal", "grandtotal"].contains(&label)
}

/// True for a number of rows with its unit, such as `120人`.
pub fn is_count(cell: &str) -> bool {
    cell.strip_suffix(['人', '条', '笔', '家']).is_some_and(|count| count.parse::<u32>().is_ok())
}

/// True if the filled cells of a row are a note or signatures: `注：退费为负数`, or `制表人：` `张三`. A row with an id or
/// an amount is no note.
pub fn is_note(cells: &[&str]) -> bool {
    // Each later cell is Chinese text, or the value of the label before it.
    let is_remark = |pair: &[&str]| is_chinese_text(pair[1]) || pair[0].ends_with([':', '：']);
    match cells {
        [only] if is_row_count(only) => true,
        // SQL clients print a row of dashes below the headings.
        [_, ..] if cells.iter().all(|cell| cell.len() > 1 && cell.bytes().all(|byte| byte == b'-')) => true,
        [first, ..] => has_note_label(first) && cells.windows(2).all(is_remark),
        [] => false,
    }
}

/// True for the heading of a column with the names of persons, with addresses or with remarks.
pub fn is_remark_heading(heading: &str) -> bool {
    let heading = normalize(heading);
    ["姓名", "地址", "住址", "备注", "psn_name", "addr", "remark", "memo", "comment", "note"]
        .iter()
        .any(|word| heading.contains(word))
}

/// True for the row count that a SQL client prints last, such as `(3 rows)`.
fn is_row_count(cell: &str) -> bool {
    let words = ["row", "rows", "row affected", "rows affected", "rows selected.", "行记录", "行受影响"];
    let parts = cell.trim_matches(['(', ')']).split_once(' ');
    parts.is_some_and(|(count, rest)| count.parse::<u64>().is_ok() && words.contains(&rest))
}

/// True for a Chinese text that is no amount.
pub fn is_chinese_text(cell: &str) -> bool {
    cell.contains(is_chinese) && yuan::parse_lenient(cell).is_none()
}

fn has_note_label(cell: &str) -> bool {
    if !cell.contains([':', '：']) {
        return false;
    }
    normalize(cell)
        .split_once(':')
        .is_some_and(|(label, _)| NOTE_LABELS.iter().any(|word| label.contains(word)))
}

/// The unit that a title, a heading or a note names, if it is not yuan. An amount such as `5万元` or a bound
/// such as `万元以上` names no unit.
pub fn non_yuan_unit(text: &str) -> Option<&'static str> {
    let original = to_half_width(text);
    let text = normalize(text).replace(['_', '-', '*'], "");

    if let Some(unit) =
        NON_YUAN_UNITS.into_iter().find(|unit| text.matches(unit).count() > count_amounts(&original, unit))
    {
        Some(unit)
    } else if has_phrase(&text, &["(万)", "单位:万"]) || has_phrase(&text, &TEN_THOUSAND_WORDS) {
        Some("万元")
    } else if has_phrase(&text, &["(分)", "单位:分", "单位分", "单位为分", "(fen)", "(cents)"]) {
        Some("分")
    } else {
        None
    }
}

/// Counts how often `unit` occurs in an amount (`5万元`) or a threshold (`万元以上`).
fn count_amounts(text: &str, unit: &str) -> usize {
    let is_numeral = |character: char| character.is_ascii_digit() || NUMERALS.contains(character);
    let is_amount = |offset: usize| {
        let before = &text[..offset];
        let after = &text[offset + unit.len()..];
        before.ends_with(is_numeral)
            || ["超过", "不足", "不满"].iter().any(|word| before.ends_with(word))
            || ["以上", "以下", "以内", "及以上"].iter().any(|word| after.starts_with(word))
    };
    text.match_indices(unit).filter(|(offset, _)| is_amount(*offset)).count()
}

/// True if a text has one of these phrases, and not just as the beginning of a longer Chinese word. 单位 also
/// means an employer, whose name may begin like a unit: `单位:万州区医院`.
fn has_phrase(text: &str, phrases: &[&str]) -> bool {
    let continues = |phrase: &str, rest: &str| phrase.ends_with(is_chinese) && rest.starts_with(is_chinese);
    phrases.iter().any(|phrase| text.split(phrase).skip(1).any(|rest| !continues(phrase, rest)))
}

/// The unit that a cell of an ordinary row names, if it is not yuan. It is stricter than [`non_yuan_unit`],
/// because the names of persons and employers may have the same characters.
pub fn non_yuan_unit_in_cell(cell: &str) -> Option<&'static str> {
    if cell.contains("单位:") || cell.contains("单位：") {
        non_yuan_unit(cell)
    } else {
        NON_YUAN_UNITS.into_iter().find(|unit| cell.trim_matches(['(', ')', '（', '）']) == *unit)
    }
}

/// The error for a table in another unit.
pub fn non_yuan_unit_error(unit: &str) -> String {
    tr!("its amounts are in {unit}: export them in yuan, with two decimals", unit)
}
