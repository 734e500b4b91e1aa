//! The words in statements. Csv files have them in Chinese, followed by English. The workbook has
//! only the Chinese part. Both are read back.

use ledger::query::movements::MovementKind;
use ledger::state::Use;
use ledger::{Area, Province};
use proto::v1::DisputeReason;
use spreadsheet::text::english_part;

/// The name of a use.
pub fn usage(usage: Use) -> &'static str {
    match usage {
        Use::Institution => "医疗机构 institution",
        Use::Pharmacy => "零售药店 pharmacy",
        Use::ResidentPremium => "居民医保费 resident premium",
        Use::CarePremium => "长护险费 care premium",
        Use::Other => "其他 other",
    }
}

/// The name of the event that caused a movement.
pub fn kind(kind: MovementKind) -> &'static str {
    match kind {
        MovementKind::Payment => "支付 payment",
        MovementKind::Refund => "退费 refund",
        MovementKind::Undoing => "撤销退费 undoing",
        MovementKind::Portability => "转移接续 portability",
        MovementKind::Debt => "撤回追回 debt",
    }
}

/// The direction of a clearing line, as the owner of a statement sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Direction {
    Payable,
    Receivable,
    /// Between two areas of the province.
    Inside,
}

impl Direction {
    pub const ALL: [Direction; 3] = [Direction::Payable, Direction::Receivable, Direction::Inside];

    pub fn word(self) -> &'static str {
        match self {
            Direction::Payable => "应付 payable",
            Direction::Receivable => "应收 receivable",
            Direction::Inside => "省内 inside",
        }
    }

    /// The province at the other end of a line.
    pub fn counterparty(self, payer: Area, payee: Area) -> Province {
        if self == Direction::Receivable { payer.province() } else { payee.province() }
    }
}

/// The state of a line that may be paid.
pub const CONFIRMED_LABEL: &str = "双方已确认";

/// The reason of a dispute.
pub fn dispute_reason_label(reason: DisputeReason) -> &'static str {
    match reason {
        DisputeReason::SumDiffers => "金额不符",
        DisputeReason::SettlementUnknown => "结算不明",
        DisputeReason::CountedTwice => "重复计算",
        DisputeReason::Other | DisputeReason::Unspecified => "其他",
    }
}

/// Yes or no.
pub fn yes_or_no(yes: bool) -> &'static str {
    if yes { "是 yes" } else { "否 no" }
}

/// The Chinese part of a text: everything up to its last Chinese character. A text without any is
/// an id or a number, and stays as it is.
pub fn chinese_part(text: &str) -> &str {
    let last = text.char_indices().rfind(|(_, letter)| *letter >= '\u{3000}');
    let (chinese, rest) = text.split_at(last.map_or(text.len(), |(at, letter)| at + letter.len_utf8()));
    // Only a space starts an English part. Otherwise the text is kept whole, as for a list of case numbers.
    if rest.starts_with(' ') { chinese } else { text }
}

/// Finds the value whose `word` is `text`, by the English part if there is one.
pub fn parse<T: Copy>(text: &str, values: &[T], word: impl Fn(T) -> &'static str) -> Option<T> {
    let english = english_part(text);
    values.iter().copied().find(|value| {
        if english.is_empty() {
            chinese_part(word(*value)) == text
        } else {
            english_part(word(*value)) == english
        }
    })
}

/// A province's Chinese name.
pub fn province(province: Province) -> &'static str {
    proto::provinces::province(u64::from(province.code())).map_or("", |known| known.zh)
}

/// A province's full name, as forms have it: `广东省`.
pub fn full_province_name(province: Province) -> String {
    let kind = match province.code() {
        11 | 12 | 31 | 50 => "市",
        15 | 54 => "自治区",
        45 => "壮族自治区",
        64 => "回族自治区",
        65 => "维吾尔自治区",
        66 => return "新疆生产建设兵团".to_owned(),
        _ => "省",
    };
    format!("{}{kind}", self::province(province))
}

/// The name of an area for readers in the province `home`. Areas elsewhere get their province as a prefix:
/// `河南郑州`.
pub fn area_seen_from(area: Area, home: Province) -> String {
    if area.province() == home { chinese_part(self::area(area)).to_owned() } else { full_area_name(area) }
}

/// The name of an area with that of its province.
pub fn full_area_name(area: Area) -> String {
    let name = chinese_part(self::area(area));
    let province = province(area.province());
    // Municipalities have the name of their province.
    if name.starts_with(province) { name.to_owned() } else { format!("{province}{name}") }
}

/// The name of an area, if it is in the list of areas.
pub fn area(area: Area) -> &'static str {
    proto::provinces::area_name(&area.to_string()).unwrap_or("未列名 unlisted")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_read_back_by_their_english_in_any_encoding() {
        for value in Use::ALL {
            assert_eq!(parse(usage(value), &Use::ALL, usage), Some(value));
        }
        let kinds = [
            MovementKind::Payment,
            MovementKind::Refund,
            MovementKind::Undoing,
            MovementKind::Portability,
            MovementKind::Debt,
        ];
        for value in kinds {
            assert_eq!(parse(kind(value), &kinds, kind), Some(value));
        }
        assert_eq!(parse("支付 Payment", &kinds, kind), Some(MovementKind::Payment));
        assert_eq!(parse("payments", &kinds, kind), None);
        assert_eq!(english_part("金额"), "");
        assert_eq!(parse("支付", &kinds, kind), Some(MovementKind::Payment));
        assert_eq!(parse("", &kinds, kind), None);
        assert_eq!((chinese_part("支付 payment"), chinese_part("24-0-0")), ("支付", "24-0-0"));
    }

    #[test]
    fn places_have_names() {
        let known = |code| area(Area::new(code).expect("an area"));
        assert_eq!((known(320_500), known(320_599)), ("苏州", "未列名 unlisted"));
        let province = |code| Province::new(code).expect("a province");
        assert_eq!(full_province_name(province(66)), "新疆生产建设兵团");
        assert_eq!(full_province_name(province(45)), "广西壮族自治区");
        let places = [320_500, 410_100, 110_000]
            .map(|code| area_seen_from(Area::new(code).expect("an area"), province(32)));
        assert_eq!(places, ["苏州", "河南郑州", "北京"]);
    }
}
