//! Each donor has paid exactly what her relatives got, and no money stays frozen without a quota.

use super::Finding;
use super::readings::Readings;
use crate::calendar;
use crate::country::Country;
use crate::expected::relation::Relation;
use crate::money::{Fen, fen, items, text, yuan};
use crate::parties::province::Province;
use crate::story::Subject;
use serde_json::Value;

/// The days for which the money of a refund stays frozen, because the refund can still be undone.
const CANCELLATION_DAYS: i64 = 7;
const REFUND_DAYS: i64 = 1;

/// What the ledger has taken from a person's account in a province, by the province's own entries and the
/// balance.
pub fn taken(country: &Country, readings: &Readings, province: &Province, person: usize) -> Fen {
    let booked = province.booked.get(&person).copied().unwrap_or_default();
    let Some(systems) = &province.systems else {
        let is_here = country.people[person].account_area.is_some_and(|area| province.areas.contains(&area));
        let account = readings.people[person].account.as_ref().filter(|_| is_here);
        return booked
            - account.map_or(0, |account| {
                fen(&account["available"]) + fen(&account["reserved"]) + fen(&account["held"])
            });
    };
    booked
        + systems.book.lock().accounts.get(&person).map_or(0, |account| account.own_entries - account.balance)
}

/// What the payments in the app say about a person's money.
#[derive(Clone, Copy, Default)]
struct Share {
    paid: Fen,
    /// The refunds that can still be undone.
    retained: Fen,
}

pub fn compare(country: &Country, readings: &Readings) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut report = |person: usize, text: String| {
        let subject = Subject::family(country.people[person].family);
        findings.push(Finding { subject, text: format!("person {person}: {text}") });
    };
    let mut shares = vec![Share::default(); country.people.len()];
    for (patient, reading) in readings.people.iter().enumerate() {
        for payment in &reading.payments {
            if country.bills.iter().all(|bill| payment["bill"] != bill.number || bill.patient != patient) {
                report(patient, format!("the app shows the bill {} of somebody else", payment["bill"]));
            }
            add_shares(country, &mut shares, patient, payment);
        }
    }

    for (person, share) in shares.into_iter().enumerate() {
        let taken: Fen =
            country.provinces.iter().map(|province| taken(country, readings, province, person)).sum();
        if taken != share.paid {
            report(
                person,
                format!(
                    "the accounts have paid {}, and the family has got {}",
                    yuan(taken),
                    yuan(share.paid)
                ),
            );
        }
        for province in &country.provinces {
            if let Some(text) = compare_frozen(country, readings, province, person, share.retained) {
                report(person, text);
            }
        }
    }
    findings
}

fn add_shares(country: &Country, shares: &mut [Share], patient: usize, payment: &Value) {
    let donor = |leg: &Value| {
        let is_named = |relation: &&Relation| leg["relation"] == relation.id;
        country.relations.iter().find(is_named).expect("only relations pay").donor
    };
    let legs = items(&payment["legs"]);
    let own = Some(&payment["own"]).filter(|own| !own.is_null());
    for (payer, part) in legs.iter().map(|leg| (donor(leg), leg)).chain(own.map(|own| (patient, own))) {
        shares[payer].paid += fen(&part["amount"]) - fen(&part["refunded"]);
    }

    let is_revised = country.bills.iter().any(|bill| {
        payment["bill"] == bill.number
            && (bill.hospital.is_none() || country.province(bill.province).calls_ledger())
    });
    let days = if items(&payment["cancellations"]).is_empty() && !is_revised {
        REFUND_DAYS
    } else {
        CANCELLATION_DAYS
    };
    // Working hours in China lie on the same day in UTC.
    let since = calendar::add_days(country.clock.today(), -days).to_string();
    let can_be_undone = |refund: &&Value| {
        text(&refund["at"]) >= since.as_str() && refund["undoes"] == "" && refund["undone"] == false
    };
    for refund in items(&payment["refunds"]).iter().filter(can_be_undone) {
        for part in items(&refund["legs"]) {
            let leg = usize::try_from(part["leg"].as_u64().expect("a number")).expect("a small number");
            shares[donor(&legs[leg])].retained += fen(&part["amount"]);
        }
        if !refund["own"].is_null() {
            shares[patient].retained += fen(&refund["own"]["amount"]);
        }
    }
}

/// The province that keeps an account has frozen its quotas, and at most the refunds that can still be undone
/// beside them.
fn compare_frozen(
    country: &Country,
    readings: &Readings,
    province: &Province,
    person: usize,
    retained: Fen,
) -> Option<String> {
    let reading = &readings.people[person];
    let is_here = country.people[person].account_area.is_some_and(|area| province.areas.contains(&area));
    let (quotas, retained) = if is_here { (country.frozen(person), retained) } else { (0..=0, 0) };
    let (frozen, retained) = match &province.systems {
        Some(systems) => (systems.book.lock().accounts.get(&person)?.frozen, retained),
        None => (fen(&reading.account.as_ref().filter(|_| is_here)?["reserved"]), 0),
    };
    (!(*quotas.start()..=quotas.end() + retained).contains(&frozen)).then(|| {
        let [frozen, retained] = [frozen, retained].map(yuan);
        format!(
            "{} has frozen {frozen}, for quotas of {quotas:?} fen and recent refunds of {retained}",
            province.code
        )
    })
}
