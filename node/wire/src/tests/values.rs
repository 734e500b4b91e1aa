//! Random values of all types.

use super::*;
use ledger::decision::{Legs, ProvinceSpent, Retained, Skipped};
use ledger::digest::Digest;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// The source of random values.
pub struct RandomSource {
    rng: SmallRng,
    /// True if each type has only two values, so that equal ones are common.
    is_narrow: bool,
    /// The number of choices so far.
    choices: usize,
    /// The number of the one choice that differs from what the seed gives.
    changed_choice: Option<usize>,
}

impl RandomSource {
    /// All values are possible.
    pub fn wide(seed: u64) -> RandomSource {
        let rng = SmallRng::seed_from_u64(seed);
        RandomSource { rng, is_narrow: false, choices: 0, changed_choice: None }
    }

    /// Each type has two values.
    pub fn narrow(seed: u64) -> RandomSource {
        RandomSource { is_narrow: true, ..RandomSource::wide(seed) }
    }

    /// A source that gives what this one has given, but for one of its choices. `seed` is the seed of this
    /// one.
    pub fn with_one_change(&self, seed: u64, choice: prop::sample::Index) -> RandomSource {
        let changed_choice = Some(choice.index(self.choices));
        RandomSource { is_narrow: self.is_narrow, changed_choice, ..RandomSource::wide(seed) }
    }

    fn make<T>(&mut self, make: impl FnOnce(&mut SmallRng) -> T) -> T {
        if self.is_narrow {
            make(&mut SmallRng::seed_from_u64(self.choose(&[0, 1])))
        } else {
            make(&mut self.rng)
        }
    }

    /// One of these values.
    pub fn choose<T: Copy>(&mut self, values: &[T]) -> T {
        let shift = usize::from(self.changed_choice == Some(self.choices));
        self.choices += 1;
        values[(self.rng.random_range(0..values.len()) + shift) % values.len()]
    }
}

/// A type with random values.
pub trait Random: Sized {
    fn random(source: &mut RandomSource) -> Self;
}

/// Random values for a property.
pub fn random<T: Random + std::fmt::Debug>() -> impl Strategy<Value = T> {
    any::<u64>().prop_map(|seed| T::random(&mut RandomSource::wide(seed)))
}

/// Random values of structs, from those of their fields.
macro_rules! random_structs {
    ($($kind:ident { $($field:ident),* $(,)? })*) => {$(
        impl $crate::tests::values::Random for $kind {
            fn random(source: &mut $crate::tests::values::RandomSource) -> $kind {
                let _ = &source;
                $kind { $($field: $crate::tests::values::Random::random(source)),* }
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
            fn random(source: &mut RandomSource) -> $kind {
                let make: fn(&mut SmallRng) -> $kind = $make;
                source.make(make)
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
        let max = if rng.random() { 200 } else { Fen::MAX.get() };
        Fen::new(rng.random_range(0..=max)).expect("within the largest")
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
        // Identity numbers are refused.
        if let Ok(file) = text::parse_file_number(&text) {
            return file;
        }
    };
    Reference: |rng| loop {
        if let Ok(Some(reference)) = text::parse_reference(&text_of(rng, 1..=64, &format!("{LETTERS}_./:-"))) {
            return reference;
        }
    };
    ledger::id::InstitutionName: |rng| {
        text::parse_institution_name(&format!("{}医院", text_of(rng, 1..=16, LETTERS))).expect("a name")
    };
    ledger::id::KeyFingerprint: |rng| ledger::id::KeyFingerprint(rng.random());
    ledger::id::FileDigest: |rng| ledger::id::FileDigest(rng.random());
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
            fn random(source: &mut RandomSource) -> $kind {
                $kind(Random::random(source))
            }
        }
    )*};
}

random_ids! { RelationId ApplicationId OfferId HoldId PaymentId RefundId CaseId Settle AuthoriseSpend }

impl<T: Random> Random for Option<T> {
    fn random(source: &mut RandomSource) -> Option<T> {
        bool::random(source).then(|| T::random(source))
    }
}

impl<T: Random> Random for Legs<T> {
    fn random(source: &mut RandomSource) -> Legs<T> {
        Vec::random(source).into()
    }
}

impl<T: Random> Random for Vec<T> {
    fn random(source: &mut RandomSource) -> Vec<T> {
        let length = source.choose(&[0, 1, 2, 4]);
        (0..length).map(|_| T::random(source)).collect()
    }
}

impl<T: Random, U: Random> Random for (T, U) {
    fn random(source: &mut RandomSource) -> (T, U) {
        (T::random(source), U::random(source))
    }
}

impl Random for Party {
    fn random(source: &mut RandomSource) -> Party {
        if bool::random(source) {
            Party::Person(Person::random(source))
        } else {
            Party::Institution(Institution::random(source))
        }
    }
}

impl Random for Caller {
    fn random(source: &mut RandomSource) -> Caller {
        match source.choose(&[0, 1, 2, 3, 4, 5, 6]) {
            0 => Caller::National,
            1 => Caller::Province(Province::random(source)),
            2 => Caller::Agency(Area::random(source)),
            3 => Caller::Institution(Institution::random(source)),
            4 => Caller::Person(Person::random(source)),
            5 => Caller::Auditor,
            _ => Caller::Node,
        }
    }
}

impl Random for Expiry {
    fn random(source: &mut RandomSource) -> Expiry {
        match source.choose(&[0, 1, 2]) {
            0 => Expiry::Keep,
            1 => Expiry::Never,
            _ => Expiry::At(Stamp::random(source)),
        }
    }
}

impl Random for Tariff {
    fn random(source: &mut RandomSource) -> Tariff {
        match source.choose(&[0, 1, 2]) {
            0 => Tariff::NotOffered,
            1 => Tariff::AnyAmount,
            _ => Tariff::Exactly(Fen::random(source)),
        }
    }
}

/// A random invoice. In messages, an empty invoice is the same as none.
fn invoice(source: &mut RandomSource) -> Option<Box<Invoice>> {
    Some(Box::new(Invoice::random(source))).filter(|invoice| **invoice != Invoice::default())
}

impl Random for Spend {
    fn random(source: &mut RandomSource) -> Spend {
        Spend {
            beneficiary: Random::random(source),
            credential: Random::random(source),
            institution: Random::random(source),
            med_type: Random::random(source),
            amount: Random::random(source),
            use_own_account: Random::random(source),
            all_or_nothing: Random::random(source),
            quota_first: Random::random(source),
            invoice: invoice(source),
        }
    }
}

impl Random for PayPremium {
    fn random(source: &mut RandomSource) -> PayPremium {
        PayPremium {
            beneficiary: Random::random(source),
            premium: Random::random(source),
            year: Random::random(source),
            amount: Random::random(source),
            use_own_account: Random::random(source),
            all_or_nothing: Random::random(source),
            quota_first: Random::random(source),
            // A premium has no treatment, and is in the books of no institution.
            invoice: invoice(source)
                .map(|invoice| {
                    Box::new(Invoice { treated_on: None, booked_as: None, booked_on: None, ..*invoice })
                })
                .filter(|invoice| **invoice != Invoice::default()),
        }
    }
}

impl Random for ledger::rules::ReviseBill {
    fn random(source: &mut RandomSource) -> Self {
        let premium: Option<_> = Random::random(source);
        Self {
            bill: Random::random(source),
            revision: u32::random(source).max(1),
            beneficiary: Random::random(source),
            amount: Random::random(source),
            exact: Random::random(source),
            premium,
            year: premium.map_or(0, |_| Random::random(source)),
            med_type: Random::random(source),
            reference: Random::random(source),
            total: Random::random(source),
            fund: Random::random(source),
        }
    }
}

impl Random for ProvinceSpent {
    fn random(source: &mut RandomSource) -> ProvinceSpent {
        // A message has only the difference of the two sums, so each difference is made in one way.
        let (amount, zero) = (Fen::random(source).into(), Sum::new(0));
        let (funded, debited) = source.choose(&[(amount, zero), (zero, amount)]);
        ProvinceSpent { province: Random::random(source), funded, debited }
    }
}

impl Random for Box<Retained> {
    fn random(source: &mut RandomSource) -> Box<Retained> {
        Box::new(Retained { amount: Random::random(source), until: Random::random(source) })
    }
}

impl Random for Skipped {
    fn random(source: &mut RandomSource) -> Skipped {
        let reason = source.choose(&[Refusal::AreaClosed, Refusal::AccountFrozen]);
        Skipped { relation: Random::random(source), reason }
    }
}

impl Random for Refusal {
    fn random(source: &mut RandomSource) -> Refusal {
        source.choose(Refusal::ALL)
    }
}

impl Random for FundQuota {
    fn random(source: &mut RandomSource) -> FundQuota {
        let relation = Random::random(source);
        let amount = Random::random(source);
        let reference = Random::random(source);
        let imported = Random::random(source);

        let expiry = if imported { Expiry::Keep } else { Random::random(source) };
        FundQuota { relation, amount, reference, expiry, imported }
    }
}

impl Random for ReportExport {
    fn random(source: &mut RandomSource) -> ReportExport {
        ReportExport {
            written_at: Random::random(source),
            digest: Random::random(source),
            table: Option::random(source).filter(|table| *table != ledger::command::ExportTable::Persons),
            failed: bool::random(source).then_some(true),
        }
    }
}
