//! Fuzzes every method of a node with mutated requests. Each is answered or refused, and the connection stays
//! open.

use crate::single_node::SingleNode;
use ::fuzz::{Decoded, Format};
use bytes::{Buf, BufMut, Bytes};
use client::v1::{self as pb, Reason};
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, Value};
use std::error::Error;
use std::time::Duration;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Code, Request, Status};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Methods that change the membership or write much. They are not fuzzed.
const EXCLUDED_METHODS: [&str; 8] =
    ["AddLearner", "Promote", "Demote", "Remove", "HandOver", "SetAutopilot", "Snapshot", "Audit"];
const REQUEST: &str = "0193f5a0-0000-7000-8000-000000000001";
const PERSON: &str = "0193f5a0-0000-7000-8000-000000000002";

/// A codec that passes bytes through unchanged.
#[derive(Clone, Copy, Default)]
struct RawCodec;

impl Codec for RawCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = RawCodec;
    type Decoder = RawCodec;

    fn encoder(&mut self) -> RawCodec {
        RawCodec
    }

    fn decoder(&mut self) -> RawCodec {
        RawCodec
    }
}

impl Encoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, item: Bytes, to: &mut EncodeBuf<'_>) -> Result<(), Status> {
        to.put(item);
        Ok(())
    }
}

impl Decoder for RawCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(from.copy_to_bytes(from.remaining())))
    }
}

/// A gRPC method.
pub struct Method {
    pub path: String,
    /// Answers come as a stream, which may never end.
    streams: bool,
    request: MessageDescriptor,
}

/// The methods that are fuzzed.
fn methods() -> Vec<Method> {
    let left_out =
        |method: &Method| EXCLUDED_METHODS.iter().any(|call| method.path.ends_with(&format!("/{call}")));
    all_methods().into_iter().filter(|method| !left_out(method)).collect()
}

/// Every method of the API.
pub fn all_methods() -> Vec<Method> {
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).expect("our own descriptors");
    let services = ["Ledger", "Query", "Cluster"]
        .map(|name| pool.get_service_by_name(&format!("gongji.v1.{name}")).expect("a service"));
    let calls = services.iter().flat_map(|service| service.methods());
    calls
        .map(|call| Method {
            path: format!("/{}/{}", call.parent_service().full_name(), call.name()),
            streams: call.is_server_streaming(),
            request: call.input(),
        })
        .collect()
}

/// A request with something plausible in its fields.
fn filled(descriptor: &MessageDescriptor) -> DynamicMessage {
    let mut message = DynamicMessage::new(descriptor.clone());
    for field in descriptor.fields() {
        if let Some(value) = plausible(&field) {
            let value = if field.is_list() { Value::List(vec![value]) } else { value };
            message.set_field(&field, value);
        }
    }
    message
}

fn plausible(field: &FieldDescriptor) -> Option<Value> {
    let text = match field.name() {
        "person" => PERSON,
        "month" | "until" => "2026-10",
        "day" => "2026-10-03",
        "area" => "320500",
        "province" | "payer_province" | "payee_province" => "32",
        "institution" => "H32050000001",
        "relation" | "payment" | "offer" | "hold" | "refund" | "case" => "3-0",
        "request_id" => REQUEST,
        _ => "",
    };
    Some(match field.kind() {
        Kind::String => Value::String(text.into()),
        Kind::Uint32 => Value::U32(2026),
        Kind::Uint64 => Value::U64(3),
        Kind::Bool => Value::Bool(true),
        Kind::Enum(inner) => Value::EnumNumber(inner.values().last().map_or(0, |value| value.number())),
        Kind::Message(inner) => match inner.name() {
            // A local read needs no other node.
            "Consistency" => {
                let local = pb::Consistency { level: Some(pb::consistency::Level::Local(pb::Local {})) };
                Value::Message(DynamicMessage::decode(inner, &*local.encode_to_vec()).expect("its own bytes"))
            }
            "Transaction" => {
                let bytes = transaction().encode_to_vec();
                Value::Message(DynamicMessage::decode(inner, &*bytes).expect("its own bytes"))
            }
            _ => Value::Message(filled(&inner)),
        },
        _ => return None,
    })
}

fn transaction() -> pb::Transaction {
    pb::Transaction {
        request_id: REQUEST.into(),
        caller: Some(pb::Caller { who: Some(pb::caller::Who::Person(PERSON.into())) }),
        call: Some(pb::transaction::Call::ActivateWallet(pb::ActivateWallet { person: PERSON.into() })),
        ..Default::default()
    }
}

/// Calls a method, and returns the bytes of the response. For a stream, it returns no bytes once the stream
/// has begun.
pub async fn call_method(
    channel: &tonic::transport::Channel,
    method: &Method,
    body: Bytes,
) -> Result<Bytes, Status> {
    let mut calls = tonic::client::Grpc::new(channel.clone());
    calls.ready().await.map_err(|error| Status::from_error(error.into()))?;
    let path = method.path.parse().expect("a path");
    if method.streams {
        let once = futures::stream::once(futures::future::ready(body));
        return calls.streaming(Request::new(once), path, RawCodec).await.map(|_| Bytes::new());
    }
    calls.unary(Request::new(body), path, RawCodec).await.map(tonic::Response::into_inner)
}

/// The first byte selects the method. Everything runs on this thread, so that the method's allocations are
/// counted.
#[test]
fn fuzz_methods() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    let cluster = runtime.block_on(SingleNode::formed(dir.path()));
    let methods = methods();
    let channel = cluster.client.channel();
    assert!(methods.len() > 30, "{} methods", methods.len());
    let sample = |(place, method): (usize, &Method)| {
        [vec![place as u8], filled(&method.request).encode_to_vec()].concat()
    };
    let decode = |bytes: &[u8]| {
        let Some((which, body)) = bytes.split_first() else { return Decoded::Refused("nothing".into()) };
        let Some(method) = methods.get(usize::from(*which)) else {
            return Decoded::Refused("no such method".into());
        };
        let call = call_method(&channel, method, Bytes::copy_from_slice(body));
        let response = runtime.block_on(async { tokio::time::timeout(TIMEOUT, call).await });
        match response.unwrap_or_else(|_| panic!("{} does not answer", method.path)) {
            Ok(_) => Decoded::Canonical(bytes.to_vec()),
            Err(status) => {
                // A panic in a method would end the connection.
                assert!(status.source().is_none(), "{}: the connection is lost: {status}", method.path);
                let field = proto::status::field_of(&status).map(|(field, _)| field);
                let reason = proto::status::reason_of(&status);
                match (status.code(), reason) {
                    // The request is good, but the record is missing, the work is done already, or the backup
                    // before it still ends.
                    (Code::NotFound, _) | (_, Some(Reason::AlreadyFormed | Reason::Overloaded)) => {
                        Decoded::Canonical(bytes.to_vec())
                    }
                    (code, _) => Decoded::Refused(format!("{} {code:?} {reason:?} {field:?}", method.path)),
                }
            }
        }
    };
    // Other fields are left to chance, because a plausible value is not enough for them.
    let samples = methods.iter().enumerate().map(sample);
    let samples: Vec<_> = samples.filter(|sample| !matches!(decode(sample), Decoded::Refused(_))).collect();
    assert!(samples.len() > 25, "{} good requests", samples.len());
    let words: &[&[u8]] =
        &[b"2026-10", b"3-0", b"98.60", PERSON.as_bytes(), b"00000000", b"ffffffffffffffff", &[0xff; 10]];
    let test = "--test in_process fuzz_methods";
    let format = Format {
        name: "method",
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs: 4_000,
        memory_per_byte: 0,
    };
    ::fuzz::run(&format, decode);
    runtime.block_on(cluster.node.shutdown());
}
