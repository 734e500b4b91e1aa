//! Recognizes a platform's refusal to cancel a settlement a second time. No error code distinguishes it from
//! other refusals.
//!
//! A false positive would refund the aid of a valid settlement. So the text must say plainly that this
//! settlement is already cancelled.

/// The ways to say "is cancelled already".
const PHRASES: [&str; 4] = ["已撤销", "已被撤销", "已经撤销", "已经被撤销"];
/// The names of the settlement.
const SETTLEMENT_WORDS: [&str; 3] = ["结算", "交易", "单据"];
/// The words that may stand between the settlement's name and the phrase, beside ids and punctuation.
const FILLERS: [&str; 8] = ["信息", "记录", "数据", "状态", "单", "号", "为", "的"];
/// The words that negate the phrase, make it one of several causes, or make it refer to another transaction.
const AMBIGUOUS_WORDS: [&str; 22] = [
    "未",
    "没",
    "非",
    "不是",
    "不存在",
    "或",
    "是否",
    "可能",
    "如",
    "若",
    "只",
    "仅",
    "吗",
    "？",
    "?",
    "其他",
    "关联",
    "上一",
    "预结算",
    "撤销交易",
    "冲正",
    "回滚",
];

/// What a refusal of a cancellation says about its settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The platform has cancelled it before.
    Cancelled,
    /// The text speaks of an earlier cancellation, but not plainly.
    Unclear,
    /// The refusal has another reason.
    Stands,
}

/// Reads `err_msg`. `own_phrases` are those of the settings, which count wherever they stand.
pub fn verdict(message: &str, own_phrases: &[String]) -> Verdict {
    if own_phrases.iter().any(|phrase| message.contains(phrase)) {
        return Verdict::Cancelled;
    }
    let message = message.replace("撤消", "撤销");
    let Some((before, after)) = PHRASES.iter().find_map(|phrase| message.split_once(phrase)) else {
        return if message.contains("重复撤销") { Verdict::Unclear } else { Verdict::Stands };
    };
    let subject = without_fillers(before);
    let is_of_settlement = subject.is_empty() || SETTLEMENT_WORDS.iter().any(|name| subject.ends_with(name));
    let ends_clause =
        after.chars().next().is_none_or(|next| !is_chinese(next) || "了过不无请".contains(next));
    let is_plain =
        is_of_settlement && ends_clause && !AMBIGUOUS_WORDS.iter().any(|word| message.contains(word));
    if is_plain { Verdict::Cancelled } else { Verdict::Unclear }
}

fn without_fillers(mut text: &str) -> &str {
    loop {
        text = text.trim_end_matches(|last| !is_chinese(last));
        let Some(shorter) = FILLERS.iter().find_map(|filler| text.strip_suffix(filler)) else { return text };
        text = shorter;
    }
}

fn is_chinese(character: char) -> bool {
    ('\u{4e00}'..='\u{9fff}').contains(&character)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_statement_about_the_settlement_counts() {
        let cancelled = [
            "已撤销",
            "结算已撤销",
            "该结算已撤销，不能重复撤销",
            "FSI-撤销失败：结算ID【4101001】的结算信息已被撤消了,异常流水号:17",
            "该笔交易已经撤销不能再次撤销",
        ];
        let unclear = [
            "结算不存在或已撤销",
            "未查询到已撤销的结算",
            "请确认该结算是否已撤销",
            "就诊登记已撤销",
            "就诊ID:17已撤销",
            "预结算已撤销",
            "该结算已撤销失败",
            "系统异常，本次撤销交易已撤销",
            "正在处理，请勿重复撤销",
        ];
        let stands = ["", "后台服务超时", "该结算未撤销", "该结算已清算，不能撤销"];
        for (texts, expected) in
            [(&cancelled[..], Verdict::Cancelled), (&unclear, Verdict::Unclear), (&stands, Verdict::Stands)]
        {
            texts.iter().for_each(|text| assert_eq!(verdict(text, &[]), expected, "{text}"));
        }
        assert_eq!(verdict("该笔费用已退费", &["已退费".into()]), Verdict::Cancelled);
    }
}
