//! Random values of all types.

use super::*;
use ledger::decision::{Legs, Skipped};
use ledger::digest::Digest;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// The source of random values.
pub struct Chance {
    rng: SmallRng,
    /// True if each type has only two values, so that equal ones are common.
    is_narrow: bool,
}

impl Chance {
    /// All values are possible.
    pub fn wide(seed: u64) -> Chance {
        Chance { rng: SmallRng::seed_from_u64(seed), is_narrow: false }
    }

    /// Each type has two values.
    pub fn narrow(seed: u64) -> Chance {
        Chance { is_narrow: true, ..Chance::wide(seed) }
    }

    fn make<T>(&mut self, make: impl FnOnce(&mut SmallRng) -> T) -> T {
        match self.is_narrow {
            true => make(&mut SmallRng::seed_from_u64(self.rng.random_range(0..2))),
            false => make(&mut self.rng),
        }
    }

    /// One of these values.
    pub fn choose<T: Copy>(&mut self, from: &[T]) -> T {
        *from.choose(&mut self.rng).expect("some values")
    }
}

/// A type with random values.
pub trait Random: Sized {
    fn random(from: &mut Chance) -> Self;
}

/// Random values for a property.
pub fn random<T: Random + std::fmt::Debug>() -> impl Strategy<Value = T> {
    any::<u64>().prop_map(|seed| T::random(&mut Chance::wide(seed)))
}

/// Random values of structs, from those of their fields.
macro_rules! random_structs {
    ($($kind:ident { $($field:ident),* $(,)? })*) => {$(
        impl $crate::tests::values::Random for $kind {
            fn random(from: &mut $crate::tests::values::Chance) -> $kind {
                let _ = &from;
                $kind { $($field: $crate::tests::values::Random::random(from)),* }
            }
        }
    )*};
}
pub(crate) use random_structs;

random_structs! {
    Position { index, offset }
    SetQuota { relation, amount, expiry }
    SetTariff { area, premium, year, effective, tariff }
}

/// Random values of types that a closure makes.
macro_rules! random_values {
    ($($kind:ty: $make:expr;)*) => {$(
        impl Random for $kind {
            fn random(from: &mut Chance) -> $kind {
                let make: fn(&mut SmallRng) -> $kind = $make;
                from.make(make)
            }
        }
    )*};
}

random_values! {
    bool: |rng| rng.random();
    u8: |rng| rng.random();
    u16: |rng| rng.random();
    u32: |rng| rng.random();
    u64: |rng| rng.random();
    [u8; 16]: |rng| rng.random();
    Fen: |rng| {
        let most = if rng.random() { 200 } else { Fen::MAX.get() };
        Fen::new(rng.random_range(0..=most)).expect("within the largest")
    };
    // It has up to 36 digits before the point.
    Sum: |rng| {
        let end = if rng.random() { 200 } else { 10_u128.pow(38) };
        Sum::new(rng.random_range(0..end))
    };
    // The empty UUID is nobody.
    Person: |rng| Person(rng.random::<u128>().max(1).to_be_bytes());
    RequestId: |rng| {
        let mut id: [u8; 16] = rng.random();
        id[6] = 0x70 | id[6] & 0x0f;
        id[8] = 0x80 | id[8] & 0x3f;
        RequestId(id)
    };
    Province: |rng| Province::new(*Province::ALL.choose(rng).expect("codes")).expect("of the scheme");
    Area: |rng| {
        let province = *Province::ALL.choose(rng).expect("codes");
        Area::new(u32::from(province) * 10_000 + rng.random_range(0..10_000)).expect("of the scheme")
    };
    Institution: |rng| {
        let kind = if rng.random() { 'H' } else { 'P' };
        let code = format!("{kind}{:011}", rng.random_range(0..100_000_000_000_u64));
        Institution::new(&code).expect("of that form")
    };
    Stamp: |rng| Stamp(rng.random_range(0..=253_402_300_799_999));
    Day: |rng| Day(rng.random_range(0..=Day::MAX.0));
    Month: |rng| Month::new(rng.random_range(0..=9_999), rng.random_range(1..=12)).expect("of the year");
    MedType: |rng| MedType::new(&text_of(rng, 2..=8, DIGITS)).expect("of that form");
    FileNumber: |rng| loop {
        let text = match rng.random_range(0..4) {
            0 => format!("豫医保异〔2026〕{}号", text_of(rng, 1..=6, DIGITS)),
            _ => text_of(rng, 1..=24, &format!("{LETTERS}-")),
        };
        // Identity numbers are turned away.
        if let Ok(file) = text::file(&text) {
            return file;
        }
    };
    Reference: |rng| loop {
        if let Ok(Some(reference)) = text::reference(&text_of(rng, 1..=64, &format!("{LETTERS}_./:-"))) {
            return reference;
        }
    };
    Digest: |rng| Digest::of(&rng.random::<u64>().to_be_bytes(), &[]);
}

const DIGITS: &str = "0123456789";
const LETTERS: &str = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

fn text_of(rng: &mut SmallRng, length: std::ops::RangeInclusive<usize>, letters: &str) -> String {
    let letters = letters.as_bytes();
    let length = rng.random_range(length);
    (0..length).map(|_| char::from(*letters.choose(rng).expect("letters"))).collect()
}

macro_rules! random_ids {
    ($($kind:ident)*) => {$(
        impl Random for $kind {
            fn random(from: &mut Chance) -> $kind {
                $kind(Random::random(from))
            }
        }
    )*};
}

random_ids! { RelationId ApplicationId OfferId HoldId PaymentId RefundId CaseId Settle AuthoriseSpend }

impl<T: Random> Random for Option<T> {
    fn random(from: &mut Chance) -> Option<T> {
        bool::random(from).then(|| T::random(from))
    }
}

impl<T: Random> Random for Legs<T> {
    fn random(from: &mut Chance) -> Legs<T> {
        Vec::random(from).into()
    }
}

impl<T: Random> Random for Vec<T> {
    fn random(from: &mut Chance) -> Vec<T> {
        let length = from.choose(&[0, 1, 2, 4]);
        (0..length).map(|_| T::random(from)).collect()
    }
}

impl<T: Random, U: Random> Random for (T, U) {
    fn random(from: &mut Chance) -> (T, U) {
        (T::random(from), U::random(from))
    }
}

impl Random for Party {
    fn random(from: &mut Chance) -> Party {
        match bool::random(from) {
            true => Party::Person(Person::random(from)),
            false => Party::Institution(Institution::random(from)),
        }
    }
}

impl Random for Caller {
    fn random(from: &mut Chance) -> Caller {
        match from.choose(&[0, 1, 2, 3, 4, 5, 6]) {
            0 => Caller::National,
            1 => Caller::Province(Province::random(from)),
            2 => Caller::Agency(Area::random(from)),
            3 => Caller::Institution(Institution::random(from)),
            4 => Caller::Person(Person::random(from)),
            5 => Caller::Auditor,
            _ => Caller::Node,
        }
    }
}

impl Random for Expiry {
    fn random(from: &mut Chance) -> Expiry {
        match from.choose(&[0, 1, 2]) {
            0 => Expiry::Keep,
            1 => Expiry::Never,
            _ => Expiry::At(Stamp::random(from)),
        }
    }
}

impl Random for Tariff {
    fn random(from: &mut Chance) -> Tariff {
        match from.choose(&[0, 1, 2]) {
            0 => Tariff::NotOffered,
            1 => Tariff::AnyAmount,
            _ => Tariff::Exactly(Fen::random(from)),
        }
    }
}

/// Facts for the books of an institution. In messages, none of them is the same as no invoice.
fn invoice(from: &mut Chance) -> Option<Box<Invoice>> {
    Some(Box::new(Invoice::random(from))).filter(|invoice| **invoice != Invoice::default())
}

impl Random for Spend {
    fn random(from: &mut Chance) -> Spend {
        Spend {
            beneficiary: Random::random(from),
            credential: Random::random(from),
            institution: Random::random(from),
            med_type: Random::random(from),
            amount: Random::random(from),
            use_own_account: Random::random(from),
            all_or_nothing: Random::random(from),
            quota_first: Random::random(from),
            invoice: invoice(from),
        }
    }
}

impl Random for PayPremium {
    fn random(from: &mut Chance) -> PayPremium {
        PayPremium {
            beneficiary: Random::random(from),
            premium: Random::random(from),
            year: Random::random(from),
            amount: Random::random(from),
            use_own_account: Random::random(from),
            all_or_nothing: Random::random(from),
            quota_first: Random::random(from),
            // A premium has no treatment, and is in the books of no institution.
            invoice: invoice(from)
                .map(|facts| {
                    Box::new(Invoice { treated_on: None, booked_as: None, booked_on: None, ..*facts })
                })
                .filter(|facts| **facts != Invoice::default()),
        }
    }
}

impl Random for Skipped {
    fn random(from: &mut Chance) -> Skipped {
        let reason = from.choose(&[Refusal::AreaClosed, Refusal::AccountFrozen]);
        Skipped { relation: Random::random(from), reason }
    }
}

impl Random for Refusal {
    fn random(from: &mut Chance) -> Refusal {
        from.choose(Refusal::ALL)
    }
}

impl Random for FundQuota {
    fn random(from: &mut Chance) -> FundQuota {
        let ((relation, amount), (reference, imported)) = Random::random(from);
        let expiry = if imported { Expiry::Keep } else { Random::random(from) };
        FundQuota { relation, amount, reference, expiry, imported }
    }
}
