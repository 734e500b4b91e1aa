//! The reasons for which the listener refuses a connection or a request: overload, limits, and
//! authentication.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};

/// The reason for which a connection or a request reaches neither the platform nor the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    Tls,
    NotHttp,
    Slow,
    Broken,
    TooLarge,
    Connections,
    Busy,
    Unreadable,
    Unlisted,
    Signature,
    SignatureTime,
}

impl Refusal {
    pub const ALL: [Refusal; 11] = [
        Refusal::Tls,
        Refusal::NotHttp,
        Refusal::Slow,
        Refusal::Broken,
        Refusal::TooLarge,
        Refusal::Connections,
        Refusal::Busy,
        Refusal::Unreadable,
        Refusal::Unlisted,
        Refusal::Signature,
        Refusal::SignatureTime,
    ];

    /// The name in logs and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Refusal::Tls => "tls",
            Refusal::NotHttp => "not_http",
            Refusal::Slow => "slow",
            Refusal::Broken => "broken",
            Refusal::TooLarge => "too_large",
            Refusal::Connections => "connections",
            Refusal::Busy => "busy",
            Refusal::Unreadable => "unreadable",
            Refusal::Unlisted => "unlisted",
            Refusal::Signature => "signature",
            Refusal::SignatureTime => "signature_time",
        }
    }

    /// The text in the log.
    pub fn description(self) -> &'static str {
        match self {
            Refusal::Tls => "the TLS handshake has failed",
            Refusal::NotHttp => "it is not HTTP",
            Refusal::Slow => "no whole request has come in time",
            Refusal::Broken => "its body breaks off",
            Refusal::TooLarge => "it is larger than max_request_size",
            Refusal::Connections => "max_connections are open",
            Refusal::Busy => "too many requests or files are in progress",
            Refusal::Unreadable => "it is no message of the national interface",
            Refusal::Unlisted => "the settings do not list its institution",
            Refusal::Signature => "its signature is missing or wrong",
            Refusal::SignatureTime => "its signature's time is more than 30 minutes off",
        }
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let (status, text) = match self {
            Refusal::Tls | Refusal::NotHttp | Refusal::Broken | Refusal::Unreadable => {
                (StatusCode::BAD_REQUEST, "报文不完整，本次未办理\n")
            }
            Refusal::Slow => (StatusCode::REQUEST_TIMEOUT, "报文未在限定时间内传完，本次未办理\n"),
            Refusal::TooLarge => (StatusCode::PAYLOAD_TOO_LARGE, "报文过大，本次未办理\n"),
            // With `infcode` -1, a program would take a refused reversal for its final answer.
            Refusal::Connections | Refusal::Busy => {
                (StatusCode::SERVICE_UNAVAILABLE, "网关繁忙，本次未办理，请稍后重试\n")
            }
            Refusal::Unlisted => (StatusCode::UNAUTHORIZED, "网关的配置中没有该机构（fixmedins_code）\n"),
            Refusal::Signature | Refusal::SignatureTime => (
                StatusCode::UNAUTHORIZED,
                "签名不正确、已过期，或该机构无权使用此密钥：请检查密钥、签名的原文和本机时钟\n",
            ),
        };
        let mut response = (status, text).into_response();
        let mut add = |name, value| _ = response.headers_mut().insert(name, HeaderValue::from_static(value));
        match status {
            // HTTP wants a scheme here, and has none for these signatures.
            StatusCode::UNAUTHORIZED => add(header::WWW_AUTHENTICATE, "Signature"),
            StatusCode::SERVICE_UNAVAILABLE => add(header::RETRY_AFTER, "1"),
            _ => {}
        }
        response
    }
}
