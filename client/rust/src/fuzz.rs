//! Fuzzes the answers of a server with mutated bytes.

use super::Entry;
use crate::outcome::{self, ItemResult};
use crate::{Caller, RequestId, Yuan};
use fuzz::{Decoded, Format, INPUTS};
use prost::Message;
use proto::v1 as pb;
use std::time::SystemTime;

const REQUEST: &str = "0193f5a0-0000-7000-8000-000000000001";
const WORDS: &[&[u8]] = &[REQUEST.as_bytes(), &[0xff; 10], &[0x08, 0x01], b"99999999999999.99"];
/// An empty item of a list has two bytes in an answer, and hundreds in memory.
const PER_BYTE: u64 = 2_048;

fn result(outcome: pb::Outcome) -> pb::Result {
    let kind = pb::event::Kind::Settled(pb::Settled::default());
    pb::Result {
        request_id: REQUEST.into(),
        index: 77,
        place: 3,
        outcome: outcome.into(),
        events: vec![pb::Event { kind: Some(kind) }],
        ..Default::default()
    }
}

fn format(name: &'static str, test: &'static str, samples: Vec<Vec<u8>>) -> Format<'static> {
    Format { name, test, samples, dictionary: WORDS, fix_checksums: None, inputs: INPUTS, memory_per_byte: 0 }
}

#[test]
fn fuzz_results() {
    let samples = [pb::Outcome::Done, pb::Outcome::Refused, pb::Outcome::Reversed].map(|outcome| {
        pb::Result { first: Some(Box::new(result(outcome))), ..result(outcome) }.encode_to_vec()
    });
    let request: RequestId = REQUEST.parse().expect("an id");
    let format =
        Format { memory_per_byte: PER_BYTE, ..format("result", "--lib fuzz_results", samples.to_vec()) };
    fuzz::run(&format, |bytes| match pb::Result::decode(bytes) {
        Ok(result) => match outcome::from_proto(request, result.clone()) {
            Some(ItemResult::Final(outcome)) => {
                assert_eq!(outcome.request_id(), request);
                Decoded::Equivalent(result.encode_to_vec())
            }
            Some(ItemResult::Malformed(_)) => Decoded::Refused("malformed".into()),
            Some(ItemResult::Undecided(..)) => Decoded::Refused("again".into()),
            None => Decoded::Refused("of another version".into()),
        },
        Err(error) => Decoded::Refused(error.to_string()),
    });
}

#[test]
fn fuzz_watched() {
    let caller = Some(pb::Caller::from(&Caller::person(REQUEST)));
    let decision = pb::Decision { caller, result: Some(result(pb::Outcome::Done)), transaction: None };
    let entry = pb::Entry {
        index: 77,
        stamp: Some(SystemTime::UNIX_EPOCH.into()),
        decisions: vec![decision],
        senders: vec![pb::SenderRun { place: 0, count: 1, sender: Some(pb::Sender::default()) }],
        ..Default::default()
    };
    let samples = vec![entry.encode_to_vec(), pb::Entry::default().encode_to_vec()];
    let format = Format { memory_per_byte: PER_BYTE, ..format("watched", "--lib fuzz_watched", samples) };
    fuzz::run(&format, |bytes| match pb::Entry::decode(bytes) {
        Ok(entry) => match Entry::from_proto(entry.clone()) {
            Some(_) => Decoded::Equivalent(entry.encode_to_vec()),
            None => Decoded::Refused("of another version".into()),
        },
        Err(error) => Decoded::Refused(error.to_string()),
    });
}

/// Text that people write: a request id after "r", an amount after "y".
#[test]
fn fuzz_words() {
    let samples = vec![format!("r{REQUEST}").into_bytes(), b"y98.60".to_vec(), b"y0.00".to_vec()];
    let format = format("client-words", "--lib fuzz_words", samples);
    fuzz::run(&format, |bytes| {
        let written = match std::str::from_utf8(bytes).ok().and_then(|text| text.split_at_checked(1)) {
            Some(("r", id)) => {
                id.parse::<RequestId>().map(|id| format!("r{id}")).map_err(|error| error.to_string())
            }
            Some(("y", yuan)) => {
                yuan.parse::<Yuan>().map(|yuan| format!("y{yuan}")).map_err(|error| error.to_string())
            }
            _ => Err("neither".into()),
        };
        written.map_or_else(Decoded::Refused, |text| Decoded::Equivalent(text.into_bytes()))
    });
}
