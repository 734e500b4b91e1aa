//! Reads, changes and makes the replies to a platform, in gRPC and in JSON.

use super::call::{Call, GRPC_PREFIX_BYTES, Method, decode};
use axum::body::Body;
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, Response, StatusCode, response};
use bytes::Bytes;
use client::v1::{self, Reason};
use http_body_util::{BodyExt, Full};
use node::wire::json::JsonCodec;
use prost::{Message, Name};
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::future::ready;
use std::io;
use tonic::{Code, Status};

/// The first byte of a protobuf message that begins with its header, which is field 1.
const HEADER_TAG: u8 = 0x0a;
/// The refusals that HTTP answers with status 409.
const CONFLICT_REASONS: [Reason; 3] =
    [Reason::RequestReused, Reason::RequestTooEarly, Reason::RequestExpired];

/// A whole reply.
pub struct Reply {
    head: response::Parts,
    pub body: Bytes,
    trailers: Option<HeaderMap>,
}

/// What a reply says.
#[derive(Clone, Debug, Default)]
pub struct Answer {
    pub error: Option<Error>,
    /// The reason of an error or a refusal.
    pub reason: Reason,
    pub index: u64,
    /// The revision and the aid of `bill_revised`, in fen.
    pub revised: Option<(u32, i128)>,
}

#[derive(Clone, Debug)]
pub struct Error {
    /// The status of HTTP, or the code of gRPC.
    pub status: String,
    /// True if a retry at another node would get the same error.
    pub is_final: bool,
    pub message: String,
}

impl Reply {
    pub async fn collect(response: Response<Body>) -> io::Result<Reply> {
        let (head, body) = response.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?;
        Ok(Reply { head, trailers: body.trailers().cloned(), body: body.to_bytes() })
    }

    fn new(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Reply {
        let (mut head, ()) = Response::new(()).into_parts();
        head.status = status;
        head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
        Reply { head, body: body.into(), trailers: None }
    }

    /// The error of a node that is unavailable or overloaded, or that finds the call malformed.
    pub fn error(call: &Call, reason: Reason) -> Reply {
        let status = proto::status::status(reason, "");
        let (code, name) = match status.code() {
            _ if call.is_grpc => {
                let (head, ()) = status.into_http::<()>().into_parts();
                return Reply { head, body: Bytes::new(), trailers: None };
            }
            Code::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE"),
            Code::ResourceExhausted => (StatusCode::TOO_MANY_REQUESTS, "RESOURCE_EXHAUSTED"),
            _ => (StatusCode::BAD_REQUEST, "INVALID_ARGUMENT"),
        };
        let error = json!({"code": code.as_u16(), "status": name, "message": status.message()});
        Reply::new(code, "application/json", json!({"error": with_reason_text(error, reason)}).to_string())
    }

    /// The HTML error page of a reverse proxy that cannot reach its node.
    pub fn proxy_error_page() -> Reply {
        Reply::new(StatusCode::NOT_FOUND, "text/html", "<html><h1>404</h1></html>")
    }

    pub fn refused(call: &Call, reason: Reason) -> Reply {
        Reply::result(call, json!({"outcome": "OUTCOME_REFUSED", "reason": reason.as_str_name()}))
    }

    /// A faked success that pays the revision's whole amount.
    pub fn done(call: &Call) -> Reply {
        let revised = json!({"revision": call.revision.revision, "aid": yuan::text(call.fen())});
        Reply::result(call, json!({"outcome": "OUTCOME_DONE", "events": [{"bill_revised": revised}]}))
    }

    fn result(call: &Call, mut result: Value) -> Reply {
        result["request_id"] = call.transaction.request_id.to_lowercase().into();
        let codec = JsonCodec::of(v1::SubmitResponse::NAME);
        let response: v1::SubmitResponse =
            codec.read(&json!({"result": result}).to_string()).expect("the result is well-formed");
        if call.is_grpc {
            let mut trailers = HeaderMap::new();
            trailers.insert("grpc-status", HeaderValue::from_static("0"));
            let reply = Reply::new(StatusCode::OK, "application/grpc", grpc_frame(&response.encode_to_vec()));
            return Reply { trailers: Some(trailers), ..reply };
        }
        let mut result = codec.write(&response)["result"].take();
        if let Some(reason) = reason_in(&result) {
            result = with_reason_text(result, reason);
        }
        Reply::new(StatusCode::OK, "application/json", json!({"result": result}).to_string())
    }

    pub fn answer(&self, call: &Call) -> Answer {
        let response = match (call.is_grpc, call.method) {
            (false, _) => serde_json::from_slice(&self.body).ok(),
            (true, Method::Submit) => self.as_json::<v1::SubmitResponse>(),
            (true, Method::Forecast) => self.as_json::<v1::ForecastResponse>(),
            (true, _) => None,
        };
        let response: Value = response.unwrap_or_default();
        let result = &response["result"];
        let status = Status::from_header_map(self.trailers.as_ref().unwrap_or(&self.head.headers));
        let status = status.filter(|status| status.code() != Code::Ok);
        let reason = status.as_ref().and_then(proto::status::reason_of);
        let reason = reason.or(reason_in(&response["error"])).or(reason_in(result)).unwrap_or_default();
        let error = match status {
            Some(status) => Some(Error {
                status: format!("gRPC {:?}", status.code()),
                is_final: is_final_error(status.code()),
                message: status.message().into(),
            }),
            None if call.is_grpc => CONFLICT_REASONS.contains(&reason).then(|| Error {
                status: "OUTCOME_REFUSED".into(),
                is_final: true,
                message: client::explain(reason).en.into(),
            }),
            None => (self.head.status != StatusCode::OK).then(|| Error {
                status: format!("HTTP {}", self.head.status.as_u16()),
                is_final: matches!(self.head.status.as_u16(), 400..=428 | 501) && !response.is_null(),
                message: response["error"]["message"].as_str().unwrap_or_default().into(),
            }),
        };
        let mut events =
            result["events"].as_array().into_iter().flatten().map(|event| &event["bill_revised"]);
        Answer {
            // An unknown bill is an answer, not an error.
            error: error.filter(|_| (call.method, reason) != (Method::Bill, Reason::RecordUnknown)),
            reason,
            index: result["index"].as_str().and_then(|index| index.parse().ok()).unwrap_or_default(),
            revised: events.find_map(|revised| {
                Some((revised["revision"].as_u64()? as u32, yuan::parse(revised["aid"].as_str()?)?))
            }),
        }
    }

    fn as_json<M: Message + Name + Default>(&self) -> Option<Value> {
        decode::<M>(true, &self.body).map(|response| JsonCodec::of(M::NAME).write(&response))
    }

    /// Changes the header of a query's reply. None if it has none.
    pub fn change_header(&mut self, call: &Call, change: impl FnOnce(&mut v1::ReplyHeader)) -> Option<()> {
        if !call.is_grpc {
            let codec = JsonCodec::of(v1::ReplyHeader::NAME);
            let mut response: Value = serde_json::from_slice(&self.body).ok()?;
            let mut header = codec.read(&response.get("header")?.to_string()).ok()?;
            change(&mut header);
            response["header"] = codec.write(&header);
            self.body = response.to_string().into();
            return Some(());
        }
        let mut rest = self.body.get(GRPC_PREFIX_BYTES..)?.strip_prefix(&[HEADER_TAG])?;
        let mut header = v1::ReplyHeader::decode_length_delimited(&mut rest).ok()?;
        change(&mut header);
        self.body = grpc_frame(&[&[HEADER_TAG], &header.encode_length_delimited_to_vec()[..], rest].concat());
        Some(())
    }
}

impl From<Reply> for Response<Body> {
    fn from(Reply { mut head, body, trailers }: Reply) -> Response<Body> {
        head.headers.remove(CONTENT_LENGTH);
        let body = match trailers {
            Some(trailers) => Body::new(Full::new(body).with_trailers(ready(Some(Ok(trailers))))),
            None => Body::from(body),
        };
        Response::from_parts(head, body)
    }
}

/// True for the codes that HTTP answers with 400 to 428, and for a method that no node has.
fn is_final_error(code: Code) -> bool {
    use Code::*;
    !matches!(
        code,
        Cancelled | Unknown | DeadlineExceeded | ResourceExhausted | Internal | Unavailable | DataLoss
    )
}

fn grpc_frame(content: &[u8]) -> Bytes {
    [&[0], &(content.len() as u32).to_be_bytes()[..], content].concat().into()
}

fn reason_in(object: &Value) -> Option<Reason> {
    Reason::from_str_name(object["reason"].as_str()?).filter(|reason| *reason != Reason::Unspecified)
}

fn with_reason_text(mut object: Value, reason: Reason) -> Value {
    let text = client::explain(reason);
    object["reason"] = text.name.into();
    object["reason_text"] =
        json!({"zh": text.zh, "en": text.en, "hint_zh": text.hint_zh, "hint_en": text.hint_en});
    object
}
