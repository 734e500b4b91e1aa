//! Types of three versions of a program. Each version adds fields to the one before.

use super::*;
use alloc::collections::BTreeMap;
use alloc::vec;
use serde::Serialize;

/// The same types with other fields.
macro_rules! version {
    ($version:ident { $($record:tt)* } { $($done:tt)* }) => {
        mod $version {
            use super::*;

            #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
            pub struct Record {
                pub amount: u64,
                pub parts: Vec<Piece>,
                pub closed: bool,
                pub before: Option<u32>,
                $($record)*
            }

            #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
            pub enum Piece {
                Free,
                Paid(Box<Piece>),
                Done { by: u16, $($done)* },
            }
        }
    };
}

version! { first {} {} }
version! { second { #[serde(with = "later")] pub ward: Option<u16>, } {} }
version! {
    third {
        #[serde(with = "later")] pub ward: Option<u16>,
        #[serde(with = "later")] pub notes: Option<Vec<u8>>,
    } {
        #[serde(with = "later")] at: Option<u64>,
    }
}

use alloc::boxed::Box;
use third::Piece::{Done, Free, Paid};

fn old() -> first::Record {
    let parts = vec![first::Piece::Done { by: 7 }, first::Piece::Free];
    first::Record { amount: 5, parts, closed: true, before: None }
}

/// A record of the third version.
fn new(ward: Option<u16>, notes: Option<Vec<u8>>, at: Option<u64>) -> third::Record {
    let parts = vec![Done { by: 7, at }, Free];
    third::Record { amount: 5, parts, closed: true, before: None, ward, notes }
}

/// All records of the third version that differ in the presence of their new fields.
fn all() -> Vec<third::Record> {
    let mut all = Vec::new();
    for ward in [None, Some(0), Some(3)] {
        for notes in [None, Some(vec![]), Some(vec![0, 9])] {
            for at in [None, Some(0), Some(1 << 40)] {
                all.push(new(ward, notes.clone(), at));
            }
        }
    }
    all
}

/// Checks that these bytes are refused, or that they are the only ones of their value.
fn assert_canonical<T: Serialize + DeserializeOwned>(bytes: &[u8]) {
    if let Ok(value) = decode::<T>(bytes) {
        assert_eq!(encode(&value), bytes);
    }
}

#[test]
fn a_value_without_later_fields_keeps_its_bytes() {
    let bytes = encode(&old());
    assert_eq!(bytes[0], VERSION);
    assert_eq!(encode(&new(None, None, None)), bytes);
    assert_eq!(decode(&bytes), Ok(new(None, None, None)));
}

#[test]
fn later_fields_come_back_and_old_programs_refuse_them() {
    for record in &all()[1..] {
        let bytes = encode(record);
        assert_eq!(bytes[0], EXTENDED_VERSION);
        assert_eq!(decode(&bytes).as_ref(), Ok(record));
        assert_eq!(decode::<first::Record>(&bytes), Err(DecodeError::Layout));
    }
}

#[test]
fn later_fields_are_stored_in_these_bytes() {
    let done = [&[2, 0, 0, 0, 2, 7, 0][..], &[1, 9, 0, 0, 0, 0, 0, 0, 0]].concat(); // its number, two fields
    let parts = [&[2, 0, 0, 0, 0, 0, 0, 0][..], &done, &[0, 0, 0, 0]].concat();
    let record = [&[5, 5, 0, 0, 0, 0, 0, 0, 0][..], &parts, &[1, 0, 1, 3, 0]].concat(); // five fields
    assert_eq!(encode(&new(Some(3), None, Some(9))), [&[EXTENDED_VERSION][..], &record].concat());
}

#[test]
fn a_newer_program_writes_the_bytes_of_an_older_one() {
    let part = second::Piece::Done { by: 7 };
    let parts = vec![part, second::Piece::Free];
    let record = second::Record { amount: 5, parts, closed: true, before: None, ward: Some(3) };
    let bytes = encode(&record);
    assert_eq!(encode(&new(Some(3), None, None)), bytes);
    assert_eq!(decode(&bytes), Ok(new(Some(3), None, None)));
    assert_eq!(decode(&bytes), Ok(record));
}

#[test]
fn every_value_has_one_encoding() {
    let deep = Paid(Box::new(Paid(Box::new(Done { by: 0, at: Some(0) }))));
    let mut all: Vec<Vec<u8>> = all().iter().map(encode).collect();
    all.push(encode(&third::Record { parts: vec![deep], ..new(None, None, None) }));
    for bytes in all {
        for at in 0..bytes.len() {
            assert_canonical::<third::Record>(&bytes[..at]);
            for byte in 0..=u8::MAX {
                let mut other = bytes.clone();
                other[at] = byte;
                assert_canonical::<third::Record>(&other);
                other.insert(at, byte);
                assert_canonical::<third::Record>(&other);
            }
        }
    }
}

#[test]
fn a_list_has_one_form_for_all_its_records() {
    for records in [&all()[..1], &all()[..], &all()[1..]] {
        let mut bytes = Vec::new();
        append_all(records.iter(), &mut bytes);
        assert_eq!(bytes[0], if records.len() == 1 { VERSION } else { EXTENDED_VERSION });
        assert_eq!(decode_all(&bytes).as_deref(), Ok(records));
        for (count, fits) in [(64, true), (65, false)] {
            bytes.clear();
            append_all(records.iter().cycle().take(count), &mut bytes);
            assert_eq!(decode_all::<third::Record>(&bytes).is_ok(), fits);
        }
    }
    let mut old = vec![EXTENDED_VERSION];
    extended::append(&new(None, None, None), &mut old);
    assert_eq!(decode_all::<third::Record>(&old), Err(DecodeError::Layout));
}

#[test]
fn a_damaged_length_allocates_nothing() {
    let mut bytes = encode(&(u64::MAX, new(Some(1), None, None)));
    bytes.splice(1..9, []);
    let length = 1 + 1 + 8; // the version, the number of fields, the amount
    bytes[length..length + 8].copy_from_slice(&(u64::MAX / 64).to_le_bytes());
    assert_eq!(decode::<third::Record>(&bytes), Err(DecodeError::Layout));
}

#[test]
fn some_records_of_a_chunk_are_decoded_without_the_others() {
    for (records, version) in [(vec![new(None, None, None); 27], VERSION), (all(), EXTENDED_VERSION)] {
        let mut bytes = Vec::new();
        append_all(records.iter(), &mut bytes);
        assert_eq!(bytes[0], version);
        for wanted in
            (0..64).flat_map(|shift| [1 << shift, u64::MAX >> shift, 0x8421_0842_1084_2109 >> shift])
        {
            let expected = records.iter().zip(0..).filter(|(_, offset)| wanted >> offset & 1 == 1);
            assert_eq!(decode_some(&bytes, wanted), Ok(expected.map(|(record, _)| record.clone()).collect()));
        }
    }
}

#[test]
fn the_decoder_reads_and_refuses_the_same_bytes_as_bincode() {
    type Value = (first::Record, alloc::string::String, BTreeMap<u8, i64>, [u128; 1]);
    let value: Value = (old(), "共济".into(), [(1, -1), (2, 7)].into(), [1 << 100]);
    let bytes = encode(&value)[1..].to_vec();
    assert_eq!(from_bytes(&bytes), Ok(value));
    for at in 0..bytes.len() {
        let changed = (0..=u8::MAX).map(|byte| [&bytes[..at], &[byte], &bytes[at + 1..]].concat());
        for other in changed.chain([bytes[..at].to_vec()]) {
            let config = bincode::config::legacy().with_limit::<MAX_VALUE_BYTES>();
            let theirs = bincode::serde::decode_from_slice::<Value, _>(&other, config).ok();
            let theirs = theirs.and_then(|(value, used)| (used == other.len()).then_some(value));
            assert_eq!(from_bytes(&other).ok(), theirs, "{other:?}");
        }
    }
}
