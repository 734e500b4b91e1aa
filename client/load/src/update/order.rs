//! Chooses which of a person's rows takes precedence. An export has a row for each insurance that the person
//! has or had, in any order. Insurances are ranked as in the contract (rule `person-order`).

use super::row::InsuranceFacts;
use client::{Insurance, InsuranceStatus as Status, v1};
use ledger::rules::insurer::{CurrentInsurance, Rank};
use std::cmp::Ordering;

/// A row that can be read.
pub(super) struct ParsedRow {
    pub line: u64,
    pub facts: InsuranceFacts,
}

/// True unless the row names another kind of insurance or another area than the ledger has.
pub(super) fn matches_insurance_of(row: &InsuranceFacts, person: &v1::Person) -> bool {
    is_of_same_kind(row, person) && row.area.as_ref().is_none_or(|area| *area == person.area)
}

pub(super) fn is_of_same_kind(row: &InsuranceFacts, person: &v1::Person) -> bool {
    [Insurance::Unspecified, person.insurance()].contains(&row.insurance)
}

/// A row's insurance. None for a death or without a status. A missing kind is the ledger's, or else employee
/// insurance.
fn insurance_in(row: &InsuranceFacts, person: Option<&v1::Person>) -> Option<CurrentInsurance> {
    let kind = match row.insurance {
        Insurance::Unspecified => person.map_or(Insurance::Employee, v1::Person::insurance),
        named => named,
    };
    let (insurance, status) = wire::insurance_from_proto(kind.into(), row.status.into())?;
    (row.status != Status::Deceased).then_some(CurrentInsurance {
        insurance,
        status,
        is_donor: false,
        bridges_gap: false,
    })
}

/// A frozen insurance pays nothing, so it ranks like arrears unless the ledger already has that kind.
fn rank(row: &InsuranceFacts, person: Option<&v1::Person>) -> Option<Rank> {
    if row.status == Status::Frozen && !person.is_some_and(|person| is_of_same_kind(row, person)) {
        return Some(Rank::Arrears);
    }
    insurance_in(row, person).map(|named| Rank::of(named.insurance, named.status))
}

/// Compares a row with the insurance that a person has with another agency.
pub(super) fn weigh(row: &InsuranceFacts, present: Option<CurrentInsurance>) -> Option<Ordering> {
    match rank(row, None)? {
        Rank::Ended => Some(Ordering::Less),
        rank => Some(present?.weigh(rank)),
    }
}

/// Drops the rows that rank below the ledger's insurance with this agency, as updated by the file.
pub(super) fn drop_outranked_rows(
    rows: &mut Vec<ParsedRow>,
    person: &v1::Person,
    in_ledger: CurrentInsurance,
) {
    let own = rows.iter().filter(|row| matches_insurance_of(&row.facts, person));
    let own = own.max_by_key(|row| precedence(&row.facts, Some(person)));
    let own = own.and_then(|row| insurance_in(&row.facts, Some(person)));
    let own = own.map(|CurrentInsurance { insurance, status, .. }| CurrentInsurance {
        insurance,
        status,
        ..in_ledger
    });
    // No row ranks below a provisional enrolment, which a binding has only guessed, or below a terminated
    // insurance.
    if own.is_none() && (person.provisional || person.status() == Status::Terminated) {
        return;
    }
    let present = own.unwrap_or(in_ledger);
    rows.retain(|ParsedRow { facts, .. }| {
        let status = if facts.status == Status::Unspecified { Status::Normal } else { facts.status };
        match rank(&InsuranceFacts { status, ..facts.clone() }, Some(person)) {
            _ if matches_insurance_of(facts, person) => true,
            Some(Rank::Ended) => false,
            // Keep a move, which ends nothing. It may be the only change left after an interrupted update.
            _ if own.is_none() && is_of_same_kind(facts, person) && !present.is_donor => true,
            rank => rank.is_none_or(|rank| present.weigh(rank) != Ordering::Less),
        }
    });
}

/// The sort key of a row: a death wins, then the higher rank. Among ended or unpaid insurances, the one that
/// the ledger has wins.
fn precedence(row: &InsuranceFacts, person: Option<&v1::Person>) -> (bool, Rank, [bool; 3]) {
    let rank = rank(row, person);
    let is_own = matches!(rank, Some(Rank::Ended | Rank::Arrears))
        && person.is_some_and(|person| matches_insurance_of(row, person));
    (
        row.status == Status::Deceased,
        rank.unwrap_or(Rank::Ended),
        [rank.is_none(), is_own, row.status == Status::Stopped],
    )
}

/// The row that takes precedence. Fails if a row of equal precedence disagrees, or if one row reports a death
/// and another a normal insurance.
pub(super) fn prevailing_row<'a>(
    rows: &'a [ParsedRow],
    person: Option<&v1::Person>,
) -> Result<&'a ParsedRow, String> {
    let details = |row: &InsuranceFacts| (row.died_on.is_some(), row.insurance != Insurance::Unspecified);
    let current = rows.iter().rev().max_by_key(|row| (precedence(&row.facts, person), details(&row.facts)));
    let current = current.expect("a person has a row");

    let agrees = |other: &InsuranceFacts| match (current.facts.status, other.status) {
        (Status::Deceased, Status::Normal | Status::Frozen) => false,
        (Status::Deceased, _) => other.died_on.is_none() || other.died_on == current.facts.died_on,
        _ if precedence(other, person) < precedence(&current.facts, person) => true,
        (Status::Terminated | Status::Arrears, _) => true,
        (Status::Stopped, _) if person.is_some_and(|person| matches_insurance_of(other, person)) => true,
        _ => *other == current.facts,
    };
    match rows.iter().find(|other| !agrees(&other.facts)) {
        Some(other) => Err(tr!(
            "lines {first} and {second} contradict each other about the same person: keep the one that is right",
            current.line.min(other.line),
            current.line.max(other.line)
        )),
        None => Ok(current),
    }
}
