//! Each payee is owed what it was told, and each till has the same rows as its platform.

use super::Finding;
use super::readings::Readings;
use crate::country::Country;
use crate::money::{Fen, fen, items, text, yuan};
use crate::parties::bill::Bill;
use crate::parties::rows::Row;
use crate::story::Subject;
use serde_json::Value;

pub fn compare(country: &Country, readings: &Readings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for bill in &country.bills {
        let texts = [
            compare_owed(bill, readings),
            compare_app(bill, readings),
            compare_donors(country, bill, readings),
            compare_rows(country, bill),
        ];
        let finding = |text| Finding {
            subject: country.subject_of(bill),
            text: format!("bill {}: {text}", bill.number),
        };
        findings.extend(texts.into_iter().flatten().map(finding));
    }
    for (hospital, owed) in readings.owed.iter().enumerate() {
        let is_known = |number: &str| {
            country.bills.iter().any(|bill| bill.number == number && bill.hospital == Some(hospital))
        };
        for number in owed.keys().filter(|number| !is_known(number)) {
            let text = format!(
                "{} has rows of the bill {number}, which is not its own",
                country.hospitals[hospital].code()
            );
            findings.push(Finding { subject: Subject::hospital(hospital), text });
        }
    }
    findings
}

fn compare_owed(bill: &Bill, readings: &Readings) -> Option<String> {
    let owed = readings.owed[bill.hospital?].get(&bill.number).copied().unwrap_or_default();
    (owed != bill.owed())
        .then(|| format!("the hospital is owed {}, and its till was told {}", yuan(owed), yuan(bill.owed())))
}

/// The patient sees in the app what the payee was told, in one row.
fn compare_app(bill: &Bill, readings: &Readings) -> Option<String> {
    let rows = readings.people[bill.patient].bills.iter().filter(|row| row["bill"] == bill.number);
    let amounts =
        |row: &Value| [fen(&row["aid"]) - fen(&row["recovered"]), fen(&row["own"]), fen(&row["debt"])];
    let shown: Vec<_> = rows.map(amounts).collect();
    let told = [bill.aid, bill.own, bill.debt];
    let agrees = shown == [told] || shown.is_empty() && told == [0; 3];
    (!agrees).then(|| format!("the app shows {shown:?} fen from relatives, the own account and the area, and the payee has {told:?}"))
}

/// Each relation has paid the part that the grants give to it.
fn compare_donors(country: &Country, bill: &Bill, readings: &Readings) -> Option<String> {
    let payments =
        readings.people[bill.patient].payments.iter().filter(|payment| payment["bill"] == bill.number);
    let legs = payments.flat_map(|payment| items(&payment["legs"]));
    let paid = legs.map(|leg| (text(&leg["relation"]), fen(&leg["amount"]) - fen(&leg["refunded"])));
    let due = bill.legs.iter().map(|leg| (&*country.relations[leg.relation].id, leg.amount));
    let paid: Vec<_> = paid.filter(|(_, amount)| *amount != 0).collect();
    let due: Vec<_> = due.filter(|(_, amount)| *amount != 0).collect();
    (paid != due).then(|| format!("the relations {paid:?} have paid, instead of {due:?}"))
}

fn compare_rows(country: &Country, bill: &Bill) -> Option<String> {
    let platform = country.province(bill.province).systems.as_ref()?.platform.lock();
    let is_of_bill = |row: &&Row| row.bill() == bill.number;
    let theirs: Vec<Row> = platform.rows.iter().filter(is_of_bill).cloned().collect();
    let rows = &country.hospitals[bill.hospital?].rows;
    let till = || rows.iter().filter(is_of_bill);
    let ours: Vec<Row> =
        till().map(if platform.calls_ledger { Row::clone } else { Row::without_aid }).collect();
    if ours != theirs {
        return Some(format!("the till has the rows {ours:?}, and the platform {theirs:?}"));
    }
    let cash: Fen = till().map(|row| row.cash).sum();
    let is_cancelled = ours.last()?.cancels.is_some();
    (is_cancelled && cash != 0)
        .then(|| format!("it is cancelled, and the till has paid out {} too much cash", yuan(-cash)))
}
