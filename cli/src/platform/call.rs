//! Reads the three calls with which a platform pays, and their answers, in gRPC and in JSON.

use axum::http::Uri;
use bytes::Bytes;
use client::v1::consistency::Level;
use client::v1::{self, transaction::Call as Verb};
use node::wire::json::JsonCodec;
use prost::{Message, Name};
use serde_json::Value;
use spreadsheet::yuan;

/// The bytes of a gRPC message before its content: a flag, and its length.
const GRPC_PREFIX: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    CheckDonors,
    Forecast,
    Submit,
}

#[derive(Clone, Debug)]
pub struct Call {
    pub method: Method,
    is_grpc: bool,
    /// True for a forecast that the node gives without the leader.
    pub is_local: bool,
    pub patient: String,
    /// It is empty for a check of donors.
    pub transaction: v1::Transaction,
    pub revision: v1::ReviseBill,
}

/// The answer to a revision.
#[derive(Clone, Debug, Default)]
pub struct Answer {
    pub index: u64,
    /// The aid in fen, if the revision has counted.
    pub aid: Option<i128>,
    /// The reason of a refusal, or the message of an error.
    pub cause: String,
}

impl Method {
    pub fn of(path: &str) -> Option<Method> {
        match path.rsplit('/').next()? {
            "CheckDonors" | "donors:check" => Some(Method::CheckDonors),
            "Forecast" | "transactions:forecast" => Some(Method::Forecast),
            "Submit" | "transactions" => Some(Method::Submit),
            _ => None,
        }
    }
}

impl Call {
    /// None for a call that is malformed, or has no revision. The node answers those.
    pub fn read(method: Method, uri: &Uri, body: &[u8]) -> Option<Call> {
        let is_grpc = uri.path().starts_with("/gongji.");
        let is_local = method == Method::Forecast && asks_without_leader(is_grpc, uri, body);
        let transaction: v1::Transaction = match (method, is_grpc) {
            (Method::CheckDonors, _) => {
                let v1::CheckDonorsRequest { person } = decode(is_grpc, body)?;
                let (transaction, revision) = Default::default();
                return Some(Call {
                    method,
                    is_grpc,
                    is_local,
                    patient: person.to_lowercase(),
                    transaction,
                    revision,
                });
            }
            (_, false) => decode(false, body)?,
            (Method::Forecast, true) => decode::<v1::ForecastRequest>(true, body)?.transaction?,
            (Method::Submit, true) => decode::<v1::SubmitRequest>(true, body)?.transaction?,
        };
        let Some(Verb::ReviseBill(revision)) = transaction.call.clone() else { return None };
        Some(Call {
            method,
            is_grpc,
            is_local,
            patient: revision.beneficiary.to_lowercase(),
            transaction,
            revision,
        })
    }

    /// The amount of its revision.
    pub fn fen(&self) -> i128 {
        yuan::parse(&self.revision.amount).unwrap_or_default()
    }

    /// Reads the answer to a submitted revision.
    pub fn answer(&self, body: &[u8]) -> Answer {
        let response: Value = match self.is_grpc {
            true => decode::<v1::SubmitResponse>(true, body)
                .map(|response| JsonCodec::of(v1::SubmitResponse::NAME).write(&response)),
            false => serde_json::from_slice(body).ok(),
        }
        .unwrap_or_default();
        let result = &response["result"];
        let mut events =
            result["events"].as_array().into_iter().flatten().map(|event| &event["bill_revised"]);
        let revised = events.find(|revised| revised["revision"] == self.revision.revision);
        Answer {
            index: result["index"].as_str().and_then(|index| index.parse().ok()).unwrap_or_default(),
            aid: revised.and_then(|revised| yuan::parse(revised["aid"].as_str()?)),
            cause: response["error"]["message"]
                .as_str()
                .or(result["reason"].as_str())
                .unwrap_or_default()
                .into(),
        }
    }

    /// The answer to a check of donors, as a node gives it that has had no leader for this time.
    pub fn aged(&self, body: &[u8], age_ms: u64) -> Option<Bytes> {
        if !self.is_grpc {
            let mut response: Value = serde_json::from_slice(body).ok()?;
            response.get_mut("header")?["age_ms"] = age_ms.to_string().into();
            return Some(response.to_string().into());
        }
        let mut response: v1::CheckDonorsResponse = decode(true, body)?;
        response.header.as_mut()?.age_ms = age_ms;
        let content = response.encode_to_vec();
        Some([&[0], &(content.len() as u32).to_be_bytes()[..], &content].concat().into())
    }
}

/// True if a forecast has another consistency than the linearizable one.
fn asks_without_leader(is_grpc: bool, uri: &Uri, body: &[u8]) -> bool {
    if !is_grpc {
        let mut names = uri.query().unwrap_or_default().split(['&', '=']);
        return names.any(|name| matches!(name, "consistency.local" | "consistency.at_least"));
    }
    let level = decode::<v1::ForecastRequest>(true, body).and_then(|request| request.consistency?.level);
    matches!(level, Some(Level::Local(_) | Level::AtLeast(_)))
}

fn decode<M: Message + Name + Default>(is_grpc: bool, body: &[u8]) -> Option<M> {
    match is_grpc {
        true => M::decode(body.get(GRPC_PREFIX..)?).ok(),
        false => {
            JsonCodec::of(M::NAME).read(std::str::from_utf8(body).ok()?.trim_start_matches('\u{feff}')).ok()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_query_string_makes_a_forecast_by_http_local() {
        let is_local = |query: &str| {
            let uri: Uri = format!("/v2/transactions:forecast{query}").parse().expect("an address");
            let body = br#"{"revise_bill": {"bill": "dry-run"}}"#;
            Call::read(Method::Forecast, &uri, body).expect("a revision").is_local
        };
        let queries = ["?consistency.local=", "?consistency.at_least=7", "?consistency.linearizable=", ""];
        assert_eq!(queries.map(is_local), [true, true, false, false]);
    }
}
