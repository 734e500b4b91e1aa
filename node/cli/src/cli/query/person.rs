//! Formats a person's money for people. For an externally held account, the ledger knows only the money
//! frozen for relatives, so no balance is shown (rule `outside-spending`).

use super::tables::rows;
use crate::show;
use ledger::Stamp;
use serde_json::{Map, Value};

const ZERO_YUAN: &str = "0.00";
const DAY_MS: u64 = 86_400_000;
/// The days after a death for which bills are still paid, if the policy has no `last_bill_days`.
const DEFAULT_LAST_BILL_DAYS: u64 = 30;

/// True if the person's province keeps the account in its own book.
pub(super) fn is_externally_held(person: &Value) -> bool {
    person["account"]["outside"] == true
}

pub(super) fn is_deceased(person: &Value) -> bool {
    person["status"] == "INSURANCE_STATUS_DECEASED"
}

/// The record of a person, for people.
pub(super) fn record(person: &Value) -> String {
    let mut shown = person.clone();
    if is_externally_held(person) {
        shown["account"] = without_balance(&person["account"]);
    }
    show::record(&shown)
}

/// The balances of a person, for people.
pub(super) fn balances(balances: &Value, person: &Value) -> String {
    if is_externally_held(person) { show::record(&without_balance(balances)) } else { show::record(balances) }
}

/// The sums of an externally held account, without those that could be mistaken for its balance or turnover.
fn without_balance(sums: &Value) -> Value {
    let mut shown = Map::new();
    shown.insert("balance".into(), tr!("kept by the province; the ledger does not know it").into());
    for (name, value) in sums.as_object().into_iter().flatten() {
        let label = match name.as_str() {
            "available" if value != ZERO_YUAN => tr!("returns to the province's book"),
            "available" | "total" | "credited" | "debited" | "paid_out" => continue,
            _ => name.clone(),
        };
        shown.insert(label, value.clone());
    }
    Value::Object(shown)
}

/// The first lines of the overview: what would pay a bill. `policy` is needed only for a person who has died.
pub(super) fn headline(person: &Value, spendable: &Value, policy: &Value) -> String {
    let lines = if is_deceased(person) {
        [Some(describe_death(person)), describe_bills_after_death(person, policy)]
    } else {
        [spendable_now(person, spendable), None]
    };
    let outside = is_externally_held(person)
        .then(|| tr!("the province keeps the own account in its book, and its platform has the balance"));
    lines.into_iter().chain([outside]).flatten().collect::<Vec<_>>().join("\n")
}

/// None if the only source is an externally held account.
fn spendable_now(person: &Value, spendable: &Value) -> Option<String> {
    let [amount, area, refusal] =
        ["amount", "area", "refusal"].map(|field| show::format_value(field, &spendable[field]));
    let has_donors = rows(&spendable["sources"]).iter().any(|source| !source["relation"].is_null());
    Some(match (is_externally_held(person), refusal.is_empty()) {
        (false, true) => tr!("{amount} yuan would pay a bill in {area} now", amount, area),
        (false, false) => tr!("a bill would be refused now: {refusal}", refusal),
        (true, _) if !has_donors => return None,
        (true, true) => tr!("{amount} yuan from relatives would pay a bill in {area} now", amount, area),
        (true, false) => tr!("no money from relatives would pay a bill now: {refusal}", refusal),
    })
}

fn describe_death(person: &Value) -> String {
    match person["died_on"].as_str() {
        Some(day) => tr!("registered as deceased; died on {day}", day),
        None => tr!("registered as deceased"),
    }
}

/// What the account of a person who has died may still pay (rule `death-last-bills`).
fn describe_bills_after_death(person: &Value, policy: &Value) -> Option<String> {
    let can_pay = person["account"].is_object() && !is_externally_held(person);
    let is_suspended = ["suspension", "account_stop"].iter().any(|field| !person[field].is_null());
    if !can_pay || person["wallet_active"] != true || is_suspended {
        return None;
    }
    let died: prost_types::Timestamp =
        format!("{}T00:00:00+08:00", person["died_on"].as_str()?).parse().ok()?;
    let died = Stamp(u64::try_from(died.seconds).ok()? * 1_000);
    let days = policy["last_bill_days"].as_u64().unwrap_or(DEFAULT_LAST_BILL_DAYS);
    let last_day = node::wire::format_day(died.plus_ms(days * DAY_MS).day());
    Some(tr!(
        "bills for treatment up to the death are paid from the own account until {last_day}, unless the insurance was \
         frozen or terminated; the rest belongs to the heirs",
        last_day
    ))
}
