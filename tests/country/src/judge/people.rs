//! The ledger has each person where the provinces have said, with the quotas that the person has granted.

use super::Finding;
use super::readings::Readings;
use crate::country::Country;
use crate::expected::enrolment::is_out_of_work;
use crate::money::{Fen, fen, text};
use crate::parties::people::{Insurance, Person, Status};
use crate::story::Subject;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub fn compare(country: &Country, readings: &Readings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (index, (person, reading)) in country.people.iter().zip(&readings.people).enumerate() {
        let given = country.relations.iter().filter(|relation| relation.donor == index && relation.is_active);
        let granted: BTreeMap<&str, Fen> = given.map(|relation| (&*relation.id, relation.unused)).collect();
        let shown: BTreeMap<&str, Fen> = reading
            .relations
            .iter()
            .map(|relation| (text(&relation["relation"]), fen(&relation["unused"])))
            .collect();
        let quotas =
            (shown != granted).then(|| format!("the app shows the quotas {shown:?}, instead of {granted:?}"));
        for text in compare_record(person, &reading.record).into_iter().chain(quotas) {
            findings.push(Finding {
                subject: Subject::family(person.family),
                text: format!("person {index}: {text}"),
            });
        }
    }
    findings
}

/// The city of a person or an account, whichever pool it has joined.
fn office(record: &Value) -> &Value {
    Some(&record["office"]).filter(|office| office.as_str() > Some("")).unwrap_or(&record["area"])
}

fn compare_record(person: &Person, record: &Value) -> Option<String> {
    let status = match person.status {
        Status::NotEnrolled => {
            return (!record.is_null()).then(|| "nobody has asked for the enrolment".into());
        }
        Status::Provisional => Status::Normal,
        status => status,
    };
    let status = format!("INSURANCE_STATUS_{status:?}").to_uppercase();
    let is_provisional = person.status == Status::Provisional;
    let expected =
        json!([person.insurance.name(), person.area, status, is_provisional, person.account_area, false]);
    let account = &record["account"];
    let is_uncovered = account["uncovered"] == true;
    let shown = json!([
        record["insurance"],
        office(record),
        record["status"],
        record["provisional"] == true,
        office(account),
        is_uncovered
    ]);
    (shown != expected).then(|| format!("the ledger has {shown}, instead of {expected}"))
}

/// Checks that nobody is left behind, once all exports are loaded and no refund is retained.
pub fn compare_registers(country: &Country) {
    for (index, person) in country.people.iter().enumerate() {
        let has_died = person.status == Status::Deceased && country.insurance_of(index).is_none();
        let waits_for_job = country.bridges_gap(index)
            && is_out_of_work(person.insurance, person.status)
            && country.insurance_of(index).is_some_and(|entry| entry.insurance == Insurance::Resident);
        let is_followed =
            person.status == Status::NotEnrolled || has_died || waits_for_job || country.is_current(index);
        assert!(
            is_followed,
            "person {index} is left as {person:?}:\n{}",
            country.story.about(&Subject::family(person.family))
        );
    }
}
