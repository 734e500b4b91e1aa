//! Fuzzes transactions. Each one is refused with the name of a field, or is the same after it was
//! written and read.

use super::calls::calls;
use super::values::RandomSource;
use super::*;
use ::fuzz::{Decoded, Format, INPUTS};
use prost::Message;

#[test]
fn fuzz_messages() {
    let transaction = |call| Transaction {
        request: text::parse_request_id(REQUEST).expect("an id"),
        caller: Caller::National,
        not_after: Some(Stamp(1_772_323_200_000)),
        signature: vec![1, 2],
        call,
    };
    let sent = |transaction: &Transaction| transaction_to_proto(transaction).encode_to_vec();
    let read = |bytes: &[u8]| match pb::Transaction::decode(bytes) {
        Ok(message) => transaction_from_proto(&message).map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    let calls = calls(&mut RandomSource::wide(1)).into_iter();
    let samples: Vec<Vec<u8>> = calls.map(|call| sent(&transaction(call))).collect();
    let samples: Vec<Vec<u8>> = samples.into_iter().filter(|sample| read(sample).is_ok()).collect();
    assert!(samples.len() > 30, "{} calls", samples.len());
    let words: &[&[u8]] =
        &[b"98.60", b"-1", b"99999999999999999999.99", b"H41010000001", b"2026-02-29", &[0xff; 10]];
    let test = "--lib fuzz_messages";
    let format = Format {
        name: "message",
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs: INPUTS,
        memory_per_byte: 0,
    };
    ::fuzz::run(&format, |bytes| match read(bytes) {
        Ok(transaction) => Decoded::Equivalent(sent(&transaction)),
        Err(error) => Decoded::Refused(error),
    });
}
