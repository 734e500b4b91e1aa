//! Compares the tills, the ledger and the provinces' books, to the fen.
//!
//! The country's judge follows each bill through cancellations and moves, which would take too long for so
//! many.

use super::load::{Answer, Settlement};
use super::population::{CONCURRENT_FAMILIES, Population};
use crate::calendar;
use crate::deployment::ledger::{ANSWER_TIMEOUT, Ledger, Role};
use crate::money::{Fen, fen, items, text};
use crate::parties::hospital::Hospital;
use crate::parties::province::Province;
use futures::{StreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use time::Date;

/// The moment at which the donor's book has booked the aid of a settlement, if it had any.
pub fn booked_at(population: &Population, settlement: &Settlement) -> Option<Instant> {
    let family = settlement.visit.family?;
    let book = population.book_of(family).lock();
    let spend = book.accounts[&family].spends.iter().find(|(amount, _)| *amount == settlement.answer.aid);
    spend.map(|(_, at)| *at)
}

/// Waits for the bridges, and panics unless all books agree. `days` are the first and the last one of the
/// run.
pub async fn compare(population: &Population, ledger: &Ledger, settlements: &[Settlement], days: [Date; 2]) {
    let mut aid_by_family = vec![0; population.families.len()];
    for settlement in settlements {
        match settlement.visit.family {
            Some(family) => aid_by_family[family] += settlement.answer.aid,
            None => assert_eq!(settlement.answer.aid, 0, "the aid of a patient without a donor"),
        }
    }
    stream::iter(aid_by_family.iter().enumerate())
        .for_each_concurrent(CONCURRENT_FAMILIES, |(family, aid)| {
            compare_donor(population, ledger, family, *aid)
        })
        .await;
    for (number, hospital) in population.hospitals.iter().enumerate() {
        let own = settlements.iter().filter(|settlement| settlement.visit.hospital == number);
        compare_hospital(ledger, hospital, own.map(|settlement| &settlement.answer), days).await;
    }
    for province in &population.provinces {
        let mut net = 0;
        for (family, aid) in population.families.iter().zip(&aid_by_family) {
            net += if province.areas.contains(&family.donor.area) { -aid } else { *aid };
        }
        assert_eq!(position(ledger, province, days).await, net, "what province {} is owed", province.code);
    }
}

/// The donor has paid what the tills were told, and the rest of the quota is still frozen.
async fn compare_donor(population: &Population, ledger: &Ledger, family: usize, aid: Fen) {
    let rest = population.quota - aid;
    let figures = || {
        let account = &population.book_of(family).lock().accounts[&family];
        [account.balance, account.frozen]
    };
    testbed::poll(ANSWER_TIMEOUT, async || (figures() == [rest; 2]).then_some(())).await;
    assert_eq!(figures(), [rest; 2], "the balance and the frozen money of donor {family} in the book");
    assert_eq!(
        population.unused_quota(ledger, family).await,
        rest,
        "the quota of donor {family} in the ledger"
    );
}

/// The hospital is owed what its till was told, bill by bill.
async fn compare_hospital(
    ledger: &Ledger,
    hospital: &Hospital,
    answers: impl Iterator<Item = &Answer>,
    days: [Date; 2],
) {
    let code = hospital.code();
    let mut differences = BTreeMap::<String, Fen>::new();
    for day in BTreeSet::from(days) {
        let listed = ledger.get(&hospital.role(), &format!("/v1/institutions/{code}/days/{day}")).await;
        for row in items(&listed.expect("the rows of a day")["rows"]) {
            *differences.entry(text(&row["bill"]).to_owned()).or_default() += fen(&row["parts"]["aid"]);
        }
    }
    for Answer { bill, aid } in answers {
        *differences.entry(bill.clone()).or_default() -= aid;
    }
    differences.retain(|_, difference| *difference != 0);
    assert!(
        differences.is_empty(),
        "the ledger owes {code} so many fen more than its till was told: {differences:?}"
    );
}

/// A province's receivables less its payables.
async fn position(ledger: &Ledger, province: &Province, days: [Date; 2]) -> Fen {
    let mut net = 0;
    for month in BTreeSet::from(days.map(calendar::month)) {
        let listed =
            ledger.get(&Role::Province(province.code), &format!("/v1/months/{month}/positions")).await;
        let listed = listed.expect("the positions of a month");
        let own = items(&listed["positions"]).iter().find(|position| position["province"] == province.code);
        net += own.map_or(0, |position| fen(&position["net"]));
    }
    net
}
