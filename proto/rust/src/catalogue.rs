//! The error catalogue: an explanation and advice for each reason.

use crate::v1::Reason;

/// The texts of a reason, from the option `reason_text` in the protos.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReasonText {
    /// The name of the enum value: `REASON_BALANCE_EXCEEDED`.
    pub name: &'static str,
    /// The number.
    pub number: i32,
    /// The explanation in Chinese.
    pub zh: &'static str,
    /// The explanation in English.
    pub en: &'static str,
    /// The advice in Chinese.
    pub hint_zh: &'static str,
    /// The advice in English.
    pub hint_en: &'static str,
    /// The gRPC status code of the reason.
    pub grpc_code: i32,
    /// True if sending the same request again may succeed.
    pub retryable: bool,
}

/// All reasons except `REASON_UNSPECIFIED`, in the order of the protos. Refusals of the ledger come
/// first, by precedence.
pub const CATALOGUE: &[ReasonText] = include!("../generated/catalogue.rs");

/// The texts for a missing reason.
const UNSPECIFIED_REASON_TEXT: ReasonText = ReasonText {
    name: "REASON_UNSPECIFIED",
    number: 0,
    zh: "未说明原因",
    en: "No reason is given",
    hint_zh: "联系系统管理员",
    hint_en: "Contact the operators of the system",
    grpc_code: 2,
    retryable: false,
};

/// Returns the texts of a reason.
pub fn text(reason: Reason) -> &'static ReasonText {
    CATALOGUE.iter().find(|text| text.number == reason as i32).unwrap_or(&UNSPECIFIED_REASON_TEXT)
}
