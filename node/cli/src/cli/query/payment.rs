//! Formats a payment for people. The ledger may have seen only part of the bill: behind a gateway, the
//! province's platform first pays from the patient's own account.

use super::tables::rows;
use crate::show;
use serde_json::Value;
use spreadsheet::yuan;

fn fen(amount: &Value) -> Option<i128> {
    yuan::parse(amount.as_str()?)
}

/// The part of the fee that was paid neither by the insurance fund nor through the ledger.
fn paid_externally(payment: &Value) -> Option<i128> {
    if payment["partial"] == true {
        return None;
    }
    let rest = fen(&payment["total"])? - fen(&payment["fund"])? - fen(&payment["amount"])?;
    (rest > 0).then_some(rest)
}

fn has_own_part(payment: &Value) -> bool {
    fen(&payment["own"]["amount"]).is_some_and(|own| own > 0)
}

/// True if the own account may have paid something that the ledger has not seen.
fn is_own_part_unknown(payment: &Value) -> bool {
    let is_externally_held =
        payment["own_skipped"] == "REASON_ACCOUNT_OUTSIDE" || paid_externally(payment).is_some();
    is_externally_held && !has_own_part(payment)
}

/// The record of a payment, for people.
pub(super) fn record(payment: &Value) -> String {
    let mut shown = without_redacted_fields(payment.clone());
    if is_own_part_unknown(payment) {
        shown["own"] = Value::Null;
        shown["own_first"] = Value::Null;
    }
    shown["obstacles"] = reasons_for_cash(payment).into();
    shown[tr!("remarks")] = remarks(payment).into();
    show::record(&shown)
}

/// A payment as a row of a table: with the sums of its parts, its reasons for cash, and remarks.
pub(super) fn row(payment: &Value) -> Value {
    let mut flat = payment.clone();
    flat["own"] = if is_own_part_unknown(payment) { Value::Null } else { payment["own"]["amount"].clone() };
    flat["obstacles"] = reasons_for_cash(payment).into();
    flat[tr!("remarks")] = remarks(payment).into();
    without_redacted_fields(flat)
}

/// In a donor's partial view of a payment, removes the redacted fields, which would show as zeros. In a full
/// record, removes the `partial` flag.
pub(super) fn without_redacted_fields(mut record: Value) -> Value {
    let hidden: &[&str] = if record["partial"] == true {
        &["own", "cash", "cash_refunded", "own_first", "reinstated"]
    } else {
        &["partial"]
    };
    if let Value::Object(fields) = &mut record {
        fields.retain(|name, _| !hidden.contains(&name.as_str()));
    }
    if let Some(Value::Array(refunds)) = record.get_mut("refunds") {
        *refunds = refunds.drain(..).map(without_redacted_fields).collect();
    }
    record
}

/// Remarks on what the sums do not show: money paid externally, and recoveries.
fn remarks(payment: &Value) -> String {
    let outside = paid_externally(payment)
        .map(|amount| tr!("another {amount} yuan were paid outside the ledger", yuan::text(amount)));
    outside.into_iter().chain(recoveries(payment)).collect::<Vec<_>>().join(&tr!("; "))
}

/// The recoveries that have not been reversed, each with its agency and its case number.
pub(super) fn recoveries(payment: &Value) -> impl Iterator<Item = String> {
    let in_force =
        rows(&payment["refunds"]).iter().filter(|refund| refund["undoes"] == "" && refund["undone"] != true);
    in_force.filter_map(|refund| {
        let agency = refund["recovered_by"].as_object()?.values().find_map(Value::as_str)?;
        let amount = refund["amount"].as_str()?;
        let file = refund["file"].as_str()?;
        Some(tr!("{agency} has recovered {amount} yuan of the payment, case {file}", agency, amount, file))
    })
}

fn reasons_for_cash(payment: &Value) -> String {
    let reasons = rows(&payment["obstacles"]).iter().map(|obstacle| {
        if obstacle["kind"] == "OBSTACLE_KIND_NO_OWN_MONEY" {
            return why_no_own_money(payment);
        }
        let relation = show::format_value("relation", &obstacle["relation"]);
        format!("{relation} {}", describe_obstacle(obstacle)).trim_start().to_owned()
    });
    reasons.collect::<Vec<_>>().join(&tr!("; "))
}

/// Explains why the own account has not paid more. It is known to be empty only if the ledger has drawn from
/// it.
fn why_no_own_money(payment: &Value) -> String {
    if has_own_part(payment) {
        tr!("the own account is used up")
    } else {
        tr!("the ledger has paid nothing from the own account")
    }
}

/// The words for an obstacle: its rule, or else its kind.
pub(super) fn describe_obstacle(obstacle: &Value) -> String {
    let [kind, reason, cause] =
        ["kind", "reason", "release_cause"].map(|field| show::format_value(field, &obstacle[field]));
    match obstacle["kind"].as_str() {
        Some("OBSTACLE_KIND_RULE") => reason,
        Some("OBSTACLE_KIND_ENDED") => format!("{kind} ({cause})"),
        _ => kind,
    }
}
