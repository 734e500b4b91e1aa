//! One value of every transaction type and event. A value that is in `bytes.txt` is read from there, so its
//! bytes can never change. A new one is built from the names of its fields.

use super::names::{AT, BENEFICIARY, REQUEST};
use crate::fields::{self, Result, Source};
use crate::variants::{name_of, variant_names};
use ledger::codec::decode;
use ledger::{Call, Event, MedType};
use serde::de::DeserializeOwned;
use std::fmt::Debug;

const GOLDEN: &str = include_str!("bytes.txt");

/// The golden bytes of a kind of value: its name, and the bytes.
pub fn golden(kind: &'static str) -> impl Iterator<Item = (&'static str, Vec<u8>)> {
    let lines =
        GOLDEN.lines().filter_map(move |line| line.strip_prefix(kind)?.strip_prefix(' ')?.split_once(' '));
    lines.map(|(name, hex)| {
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("two digits");
        (name, (0..hex.len()).step_by(2).map(byte).collect())
    })
}

pub fn calls() -> Vec<Call> {
    samples("call", Call::NAMES)
}

pub fn events() -> Vec<Event> {
    samples("event", variant_names::<Event>())
}

fn samples<T: DeserializeOwned + Debug>(kind: &'static str, names: &[&str]) -> Vec<T> {
    let sample = |(number, name): (usize, &&str)| {
        let value = match golden(kind).find(|(stored, _)| stored == name) {
            Some((_, bytes)) => {
                decode(&bytes).unwrap_or_else(|error| panic!("{name} is not read any more: {error}"))
            }
            None => full(number),
        };
        assert_eq!(name_of(&value), *name);
        value
    };
    names.iter().enumerate().map(sample).collect()
}

/// The variant with this number, with all its fields, also those that it got after a release.
pub fn full<T: DeserializeOwned>(number: usize) -> T {
    fields::build(&mut Sample { chosen: Some(number) })
        .unwrap_or_else(|error| panic!("variant {number}: {error}"))
}

struct Sample {
    /// The variant to build. All inner ones are the last of their kind.
    chosen: Option<usize>,
}

impl Source for Sample {
    fn number(&mut self, field: &str, kind: &str) -> Result<u128> {
        Ok(match (kind, field) {
            ("Person", _) => u128::from_le_bytes(BENEFICIARY.0),
            ("RequestId", _) => u128::from_le_bytes(REQUEST.0),
            ("Stamp", _) => AT.0.into(),
            ("Day", _) => 20_513,
            ("Month", _) => 2026 * 12 + 2,
            ("Position", _) => 258 << 16 | 3,
            ("u8", _) => 32,
            ("u16", "reason") | (_, "own_skipped") => 301,
            ("u32", _) | (_, "account") => 320_500,
            ("u64", "med_type") => u64::from(MedType::OUTPATIENT).into(),
            _ => 1,
        })
    }

    fn text(&mut self, _: &str, kind: &str) -> Result<String> {
        Ok(if kind == "Institution" { "H41010000001" } else { "A-1" }.to_owned())
    }

    fn choice(&mut self, _: &str, variants: &'static [&'static str]) -> Result<usize> {
        Ok(self.chosen.take().unwrap_or(variants.len() - 1))
    }

    fn length(&mut self, _: &str) -> usize {
        1
    }

    fn has(&mut self, _: &str) -> bool {
        true
    }
}
