//! Tests that nothing is lost between the ledger and the messages.

mod answers;
mod calls;
mod events;
mod fuzz;
mod malformed;
pub(super) mod values;

use super::calls::MAX_PRIORITY_ORDER_LEN;
use super::text::{
    format_day, format_difference, format_reference, format_signed_yuan, format_sum, format_yuan,
};
use super::*;
use ledger::command::{
    AreaTerms, Credential, CredentialKind, Expiry, InsuranceStatus, Invoice, Party, Premium, Spend, Tariff,
};
use ledger::rules::*;
use ledger::{Call, Event, Fen, FileNumber, MedType, Position, Refusal, Sum};
use proptest::prelude::*;
use proto::v1::transaction::Call as PbCall;
use std::collections::BTreeSet;

const REQUEST: &str = "0193f5a0-0000-7000-8000-000000000001";

/// The field numbers in a oneof. The tests must cover all of them.
fn variants(message: &str, oneof: &str) -> BTreeSet<u32> {
    let pool = prost_reflect::DescriptorPool::decode(proto::DESCRIPTORS).expect("our own descriptors");
    let message = pool.get_message_by_name(&format!("gongji.v1.{message}")).expect("a message");
    let oneof = message.oneofs().find(|found| found.name() == oneof).expect("a oneof");
    oneof.fields().map(|field| field.number()).collect()
}

/// The number of the first field of a message.
fn field_number(bytes: &[u8]) -> u32 {
    let tag = prost::encoding::decode_varint(&mut &*bytes).expect("a message that is not empty");
    u32::try_from(tag >> 3).expect("a field's number")
}

/// The settings for this many cases of a property, from a seed that is printed.
fn cases(cases: u32) -> ProptestConfig {
    let seed = ::fuzz::test_seed();
    println!("seed {seed}; replay: GONGJI_TEST_SEED={seed} cargo test --workspace --lib tests::");
    ProptestConfig {
        rng_seed: proptest::test_runner::RngSeed::Fixed(seed),
        ..ProptestConfig::with_cases(cases)
    }
}
