//! Mutated bytes for everything that the codec reads. It must refuse them, or encode the value to
//! the same bytes again.

use crate::golden::names::{AT, REQUEST, hospital};
use crate::golden::samples::{calls, events};
use crate::golden::state::state;
use fuzz::{Decoded, Format, INPUTS};
use ledger::codec::{VERSION, decode, encode};
use ledger::decision::First;
use ledger::state::Part;
use ledger::{Answer, Caller, Event, Outcome, Position, Stamp, State, Transaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

fn round_trip<T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Decoded {
    match decode::<T>(bytes) {
        Ok(value) => Decoded::Canonical(encode(&value)),
        Err(error) => Decoded::Refused(error.to_string()),
    }
}

fn transactions() -> Vec<Transaction> {
    let caller = Caller::Institution(hospital());
    let transaction = |call| Transaction {
        request: REQUEST,
        caller,
        not_after: Some(AT),
        signature: vec![0xaa, 0xbb],
        call,
    };
    calls().into_iter().map(transaction).collect()
}

fn format(name: &'static str, test: &'static str, samples: Vec<Vec<u8>>) -> Format<'static> {
    let words: &[&[u8]] = &[b"H41010000001", &[0; 16], &[1, 0, 0, 0]];
    Format { name, test, samples, dictionary: words, fix_checksums: None, inputs: INPUTS, memory_per_byte: 0 }
}

#[test]
fn fuzz_transactions() {
    let samples = transactions().iter().map(encode).collect();
    fuzz::run(
        &format("transaction", "--test ledger fuzz::fuzz_transactions", samples),
        round_trip::<Transaction>,
    );
}

#[test]
fn fuzz_batches() {
    let all = transactions();
    let samples = all.chunks(5).map(|some| encode(&(AT, some.to_vec()))).collect();
    let format = format("batch", "--test ledger fuzz::fuzz_batches", samples);
    fuzz::run(&format, round_trip::<(Stamp, Vec<Transaction>)>);
}

/// Transactions that a follower forwards to the leader.
#[test]
fn fuzz_passed_on() {
    let all = transactions();
    let samples = all.chunks(5).map(|some| encode(&some.to_vec())).collect();
    let format = format("passed-on", "--test ledger fuzz::fuzz_passed_on", samples);
    fuzz::run(&format, round_trip::<Vec<Transaction>>);
}

/// The leader's answers to forwarded transactions.
#[test]
fn fuzz_answers() {
    let answer = |(index, some): (usize, &[Event])| Answer {
        position: Position { index: 77, offset: index as u16 },
        outcome: Outcome::Done(some.into()),
        repeated: index % 2 == 1,
        reversed_by: (index % 3 == 1).then_some(Position { index: 78, offset: 1 }),
        first: (index % 3 == 2).then(|| {
            let position = Position { index: 76, offset: 0 };
            Box::new(First { position, outcome: Outcome::Done(some.into()), reversed_by: None })
        }),
    };
    let answers: Vec<Answer> = events().chunks(3).enumerate().map(answer).collect();
    let samples = answers.chunks(4).map(|some| encode(&some.to_vec())).collect();
    fuzz::run(&format("answers", "--test ledger fuzz::fuzz_answers", samples), round_trip::<Vec<Answer>>);
}

#[test]
fn fuzz_outcomes() {
    let done: Vec<Outcome> = events().chunks(3).map(|some| Outcome::Done(some.into())).collect();
    let samples = done.iter().map(encode).collect();
    fuzz::run(&format("outcome", "--test ledger fuzz::fuzz_outcomes", samples), round_trip::<Outcome>);
}

#[test]
fn fuzz_events() {
    let samples = events().iter().map(encode).collect();
    fuzz::run(&format("event", "--test ledger fuzz::fuzz_events", samples), round_trip::<Event>);
}

/// An empty slot among the remembered answers is stored as one byte, so a part of zeros has very many
/// records.
#[test]
fn a_part_with_more_records_than_a_chunk_is_refused() {
    // The first part of the table of remembered requests.
    let name = [13, 0, 0, 0, 0];
    for (places, is_chunk) in [(0, false), (1, true), (64, true), (65, false), (1 << 20, false)] {
        let value = [vec![VERSION], vec![0; places]].concat();
        assert_eq!(State::new().load_part(&name, &value).is_ok(), is_chunk, "{places} places");
        assert_eq!(State::check_part(&name, &value).is_ok(), is_chunk, "{places} places");
    }
}

/// Parts of the state: the length of the name, the name, and the stored bytes.
#[test]
fn fuzz_parts() {
    let joined = |part: &Part| {
        let mut bytes = vec![part.name().len() as u8];
        bytes.extend_from_slice(part.name());
        bytes.extend(part.bytes().expect("a part that is there"));
        bytes
    };
    let samples: Vec<Vec<u8>> = state().parts().iter().map(joined).collect();
    // An application refers to a relation, and a refund to a payment. Their tables are loaded earlier.
    const EARLIER_TABLES: [(u8, u8); 2] = [(39, 7), (21, 11)];
    let related = samples.clone();
    fuzz::run(&format("part", "--test ledger fuzz::fuzz_parts", samples), |bytes| {
        let split = bytes.split_first().and_then(|(length, rest)| rest.split_at_checked((*length).into()));
        let Some((name, value)) = split else { return Decoded::Refused("no name".into()) };
        let mut state = State::new();
        for part in related
            .iter()
            .filter(|part| name.first().is_some_and(|table| EARLIER_TABLES.contains(&(*table, part[1]))))
        {
            let (name, value) = part[1..].split_at(part[0].into());
            state.load_part(name, value).expect("a sample");
        }
        match state.load_part(name, value) {
            Ok(_) => {
                let parts = state.parts();
                Decoded::Canonical(joined(
                    parts.iter().find(|part| part.name()[0] == name[0]).expect("it is loaded"),
                ))
            }
            Err(error) => Decoded::Refused(error.to_string()),
        }
    });
}
