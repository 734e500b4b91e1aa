//! Reads the calls of a platform, in gRPC and in JSON.

use axum::http::{self, Uri, request};
use client::v1::consistency::Level;
use client::v1::{self, transaction::Call as TransactionType};
use node::wire::json::JsonCodec;
use prost::{Message, Name};
use spreadsheet::yuan;

/// The bytes of a gRPC message before its content: a flag, and its length.
pub const GRPC_PREFIX_BYTES: usize = 5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Method {
    CheckDonors,
    Forecast,
    Submit,
    /// The first query of the platform's retry timer.
    Restore,
    /// The first query of the nightly reconciliation.
    Day,
    Bill,
    /// Any other HTTP POST, or a dry run or submission that is malformed or is not a bill revision.
    #[default]
    Other,
}

#[derive(Clone, Debug, Default)]
pub struct Call {
    pub method: Method,
    pub path: String,
    pub is_grpc: bool,
    /// True for a dry run that the node answers without the leader.
    pub is_local: bool,
    pub fingerprint: Option<String>,
    /// The day that a `Day` call reconciles.
    pub day: String,
    /// `transaction` and `revision` are empty unless the call is a dry run or a submission.
    pub transaction: v1::Transaction,
    pub revision: v1::ReviseBill,
}

impl Method {
    /// None for a call that the check does not read.
    pub fn of(head: &request::Parts) -> Option<Method> {
        let parts: Vec<&str> = head.uri.path().split('/').collect();
        match parts[..] {
            [.., "Reconcile"] | [.., "days", _] => Some(Method::Day),
            [.., "GetBill"] | [_, _, "bills", ..] => Some(Method::Bill),
            [.., "CheckDonors" | "donors:check"] => Some(Method::CheckDonors),
            [.., "Forecast" | "transactions:forecast"] => Some(Method::Forecast),
            [.., "Submit" | "transactions"] => Some(Method::Submit),
            [.., "GetRestore" | "restore"] => Some(Method::Restore),
            _ => (head.method == http::Method::POST && !is_grpc(&head.uri)).then_some(Method::Other),
        }
    }
}

impl Call {
    pub fn read(method: Method, head: &request::Parts, body: &[u8]) -> Call {
        let is_grpc = is_grpc(&head.uri);
        let path = head.uri.path().to_owned();
        let fingerprint = head.headers.get(proto::KEY_FINGERPRINT);
        let fingerprint = fingerprint.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
        let mut call = Call { method, path, is_grpc, fingerprint, ..Call::default() };
        let transaction = match (method, is_grpc) {
            (Method::Forecast | Method::Submit, false) => decode::<v1::Transaction>(false, body),
            (Method::Forecast, true) => {
                decode::<v1::ForecastRequest>(true, body).and_then(|request| request.transaction)
            }
            (Method::Submit, true) => {
                decode::<v1::SubmitRequest>(true, body).and_then(|request| request.transaction)
            }
            (Method::Day, true) => {
                return Call {
                    day: decode::<v1::ReconcileRequest>(true, body).unwrap_or_default().day,
                    ..call
                };
            }
            (Method::Day, false) => {
                return Call { day: call.path.rsplit('/').next().unwrap_or_default().into(), ..call };
            }
            _ => return call,
        };
        call.transaction = transaction.unwrap_or_default();
        call.is_local = method == Method::Forecast && is_local_read(&head.uri, body);
        match call.transaction.call.clone() {
            Some(TransactionType::ReviseBill(revision)) => Call { revision, ..call },
            _ => Call { method: Method::Other, ..call },
        }
    }

    /// The amount of its revision.
    pub fn fen(&self) -> i128 {
        yuan::parse(&self.revision.amount).unwrap_or_default()
    }

    /// True if both send the same revision of the same bill.
    pub fn is_same_revision(&self, other: &Call) -> bool {
        self.revision.bill == other.revision.bill && self.revision.revision == other.revision.revision
    }
}

/// Includes the health service, which an SDK calls while a node is silent.
fn is_grpc(uri: &Uri) -> bool {
    uri.path().starts_with("/gongji.") || uri.path().starts_with("/grpc.")
}

/// True if a dry run asks for weaker than linearizable consistency.
fn is_local_read(uri: &Uri, body: &[u8]) -> bool {
    if !is_grpc(uri) {
        let mut names = uri.query().unwrap_or_default().split(['&', '=']);
        return names.any(|name| matches!(name, "consistency.local" | "consistency.at_least"));
    }
    let level = decode::<v1::ForecastRequest>(true, body).and_then(|request| request.consistency?.level);
    matches!(level, Some(Level::Local(_) | Level::AtLeast(_)))
}

pub fn decode<M: Message + Name + Default>(is_grpc: bool, body: &[u8]) -> Option<M> {
    match is_grpc {
        true => M::decode(body.get(GRPC_PREFIX_BYTES..)?).ok(),
        false => {
            JsonCodec::of(M::NAME).read(std::str::from_utf8(body).ok()?.trim_start_matches('\u{feff}')).ok()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_query_string_makes_a_dry_run_by_http_local() {
        let is_local = |query: &str| {
            let request = http::Request::post(format!("/v2/transactions:forecast{query}")).body(());
            let (head, ()) = request.expect("a request").into_parts();
            Call::read(Method::Forecast, &head, br#"{"revise_bill": {"bill": "dry-run"}}"#).is_local
        };
        let queries = ["?consistency.local=", "?consistency.at_least=7", "?consistency.linearizable=", ""];
        assert_eq!(queries.map(is_local), [true, true, false, false]);
    }
}
