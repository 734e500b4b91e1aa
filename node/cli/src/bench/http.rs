//! Sends transactions by HTTP and JSON, as programs without an SDK do.

use bytes::Bytes;
use client::v1::{self, Reason};
use client::{Outcome, Refused, RequestId, Success};
use http_body_util::{BodyExt, Full};
use node::wire::json::JsonCodec;
use serde_json::Value;
use std::future::poll_fn;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::transport::Channel;

/// Sends a transaction once. Without a decision, the outcome is unknown.
pub async fn submit(channel: Channel, request_id: RequestId, transaction: &v1::Transaction) -> Outcome {
    let body = JsonCodec::of("Transaction").write_compact(transaction).to_string();
    let decided = post(channel, body).await.and_then(|answer| read(request_id, &answer["result"]));
    decided.unwrap_or(Outcome::Unknown(request_id))
}

async fn post(mut channel: Channel, body: String) -> Option<Value> {
    let body = Body::new(Full::new(Bytes::from(body)));
    let request = http::Request::post("/v2/transactions").body(body).ok()?;
    poll_fn(|cx| channel.poll_ready(cx)).await.ok()?;
    let response = channel.call(request).await.ok()?;
    let is_decision = response.status() == http::StatusCode::OK;
    let bytes = response.into_body().collect().await.ok()?.to_bytes();
    if !is_decision {
        return None;
    }
    serde_json::from_slice(&bytes).ok()
}

/// Reads what the benchmark needs of a result.
fn read(request_id: RequestId, result: &Value) -> Option<Outcome> {
    let index = result["index"].as_str()?.parse().ok()?;
    let place = result["place"].as_u64()?.try_into().ok()?;
    let repeated = result["repeated"].as_bool()?;
    let success = Success { request_id, index, place, repeated, events: Vec::new() };
    match result["outcome"].as_str()? {
        "OUTCOME_DONE" | "OUTCOME_PENDING" => Some(Outcome::Done(success)),
        "OUTCOME_REVERSED" => Some(Outcome::Reversed { success, by: result["reversed_by"].as_str()?.into() }),
        "OUTCOME_REFUSED" => {
            let reason = Reason::from_str_name(result["reason"].as_str()?)?;
            let first = None;
            let reversed_by = None;
            let hint = None;
            let number = reason.into();
            let refused =
                Refused { request_id, reason, number, index, place, repeated, first, reversed_by, hint };
            Some(Outcome::Refused(refused))
        }
        _ => None,
    }
}
