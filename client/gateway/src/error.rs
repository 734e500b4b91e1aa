//! The reasons why a transaction has no result.

use client::{Error, NotDone, Outcome, Reason, Refused, Success};

/// The limit of `err_msg`.
const MAX_MESSAGE_CHARS: usize = 200;

/// The reason why a transaction has no result.
#[derive(Clone, Debug, PartialEq)]
pub enum GatewayError {
    /// It was not done. The hospital gets `infcode` -1 with this text.
    Refused {
        /// The reason of the ledger. Unspecified if the gateway has refused it.
        reason: Reason,
        /// The explanation in Chinese.
        text: String,
    },
    /// No node was reached, so it was certainly not done.
    NotSent,
    /// It may have been done. The hospital gets HTTP 504, so that it reverses the transaction. An answer
    /// with `infcode` -1 would make it take cash.
    Unknown,
}

impl GatewayError {
    /// A refusal of the gateway.
    pub fn refused(text: impl Into<String>) -> GatewayError {
        GatewayError::Refused {
            reason: Reason::Unspecified,
            text: text.into().chars().take(MAX_MESSAGE_CHARS).collect(),
        }
    }

    /// The refusal of a message with a missing or wrong field.
    pub fn invalid_field(field: &str, reason: &str) -> GatewayError {
        GatewayError::refused(format!("报文不正确：{field} {reason}"))
    }

    /// The gateway's certificate does not act for the institution.
    pub fn not_served() -> GatewayError {
        let text = "网关的证书无权代表该机构。请核对 fixmedins_code；无误的，请联系经办机构更换网关的证书"
            .to_owned();
        GatewayError::Refused { reason: Reason::CallerNotYours, text }
    }

    /// The reason why a gateway with another key gives no aid.
    pub fn wrong_key() -> GatewayError {
        let text = "网关的人员密钥与共济账本不一致，请联系经办机构".to_owned();
        GatewayError::Refused { reason: Reason::WrongPersonKey, text }
    }

    /// True if the ledger or the platform has given no decision.
    pub fn is_unreachable(&self) -> bool {
        matches!(self, GatewayError::NotSent | GatewayError::Unknown)
    }

    /// True if the ledger has refused it for this reason.
    pub fn is(&self, wanted: Reason) -> bool {
        matches!(self, GatewayError::Refused { reason, .. } if *reason == wanted)
    }
}

impl From<&Refused> for GatewayError {
    fn from(refused: &Refused) -> GatewayError {
        let text = refused.text();
        let text = format!("{}。{}[{}]", text.zh, text.hint_zh, refused.number);
        let text = text.replace("请求编号", " msgid ");
        GatewayError::Refused { reason: refused.reason, text: text.chars().take(MAX_MESSAGE_CHARS).collect() }
    }
}

impl From<Error> for GatewayError {
    /// Only errors that a retry would repeat become refusals. The server's own text is not shown, because it
    /// may quote a field.
    fn from(error: Error) -> GatewayError {
        match error {
            Error::Malformed { field, .. } => {
                let name = match field.as_str() {
                    "settle.reference" => "msgid",
                    "settle.bill" => "setl_id",
                    other => other.trim_start_matches("settle."),
                };
                GatewayError::invalid_field(name, "不正确")
            }
            Error::Rejected { reason: Some(Reason::CallerNotYours), .. } => GatewayError::not_served(),
            Error::Rejected { reason: Some(Reason::WrongPersonKey), .. } => GatewayError::wrong_key(),
            Error::Rejected { reason: Some(reason), .. } => {
                GatewayError::refused(format!("共济账本不受理本网关的请求[{}]", reason.as_str_name()))
            }
            Error::NotSent { .. } => GatewayError::NotSent,
            _ => GatewayError::Unknown,
        }
    }
}

/// True if the node is too old to know a query. For a gateway's certificate, that may show as
/// `MethodNotYours`, because the node checks permission first.
pub fn is_unsupported_query(error: &Error) -> bool {
    matches!(
        error,
        Error::Rejected { code: tonic::Code::Unimplemented, .. }
            | Error::Rejected { reason: Some(Reason::MethodNotYours), .. }
    )
}

/// The result of a successful transaction. Any other outcome becomes an error.
pub fn into_success(result: Result<Outcome, Error>) -> Result<Success, GatewayError> {
    result?.done().map_err(|not_done| match not_done {
        NotDone::Refused(refused) => GatewayError::from(&refused),
        NotDone::Reversed { .. } => GatewayError::refused("该交易已冲正，不能再次办理"),
        NotDone::Unknown(_) => GatewayError::Unknown,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Code;

    #[test]
    fn an_older_node_has_two_ways_not_to_know_a_query() {
        let is_unknown =
            |code, reason| is_unsupported_query(&Error::Rejected { code, reason, message: "".into() });
        assert!(is_unknown(Code::Unimplemented, None));
        assert!(is_unknown(Code::PermissionDenied, Some(Reason::MethodNotYours)));
        assert!(!is_unknown(Code::PermissionDenied, Some(Reason::CallerNotYours)));
    }
}
