//! The payments and refunds of an institution, as its own program knows them. A reversed payment is not among
//! them, because the hospital does not know that it was done.

use crate::clock;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ledger::{LedgerClient, fen};
use client::v1::{Payment, ReconcileRow};
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;

/// The limit of payments that are looked up at the same time.
pub const MAX_CONCURRENT_LOOKUPS: usize = 64;

/// A payment or a refund.
#[derive(Clone, Debug, Default)]
pub struct BookRow {
    /// The row of the ledger.
    pub row: ReconcileRow,
    /// The payment of a refund.
    pub refunded: Option<Payment>,
    /// The part of the own account in fen. Amounts of refunds are above zero.
    pub own: i64,
    /// The mutual aid in fen.
    pub aid: i64,
}

/// Reads a flag: `1` or `001`.
pub fn is_set(flag: &str) -> bool {
    flag.trim().trim_start_matches('0') == "1"
}

/// The class (`clr_type`) in which the ledger counts a kind of treatment: outpatients, inpatients, pharmacies, and
/// all others.
pub fn clr_type(med_type: &str) -> &'static str {
    match med_type.as_bytes() {
        [b'1', ..] => "11",
        [b'2', ..] => "21",
        [b'4', b'1', ..] => "41",
        _ => "51",
    }
}

/// The days between two fields of `data`.
pub fn period(data: &Fields, names: [&str; 2]) -> Result<Vec<String>, GatewayError> {
    let from = data.required(names[0])?;
    let to = data.required(names[1])?;
    clock::days(&from, &to)
        .ok_or_else(|| GatewayError::invalid_field(&names.join("、"), "应为 yyyy-MM-dd，且最多 31 天"))
}

/// The ledger's rows of some days, by their payments. A refund that was reversed is left out.
pub async fn rows_by_payment(
    ledger: &LedgerClient,
    days: Vec<String>,
) -> Result<BTreeMap<String, Vec<ReconcileRow>>, GatewayError> {
    let mut payments: BTreeMap<String, Vec<ReconcileRow>> = BTreeMap::new();
    for day in days {
        for row in ledger.day(day).await? {
            // Payments without a reference did not come through a gateway, and neither did recoveries by an agency.
            if row.reference.is_empty() || row.file.is_some() {
                continue;
            }
            let rows = payments.entry(row.payment.clone()).or_default();
            let reverses_refund = !row.is_refund && !row.refund.is_empty();
            if reverses_refund {
                rows.pop_if(|last| last.is_refund);
            } else {
                rows.push(row);
            }
        }
    }
    Ok(payments)
}

/// Looks up payments, and leaves out those that were reversed.
pub async fn payments(ledger: &LedgerClient, ids: Vec<String>) -> Result<Vec<Payment>, GatewayError> {
    let found = stream::iter(ids).map(async |id| ledger.payment(&id).await).buffered(MAX_CONCURRENT_LOOKUPS);
    let found: Vec<Option<Payment>> = found.try_collect().await?;
    Ok(found.into_iter().flatten().filter(|payment| !payment.reversed).collect())
}

/// True if `data` asks only for refunds, false if only for payments, and none if for both.
pub fn wants_refunds(data: &Fields) -> Option<bool> {
    data.text("refd_setl_flag").map(|flag| is_set(&flag))
}

/// Returns the rows for the days between two fields of `data`, and for the ledger's own kinds that `data` names.
pub async fn rows(
    ledger: &LedgerClient,
    data: &Fields,
    days: [&str; 2],
) -> Result<Vec<BookRow>, GatewayError> {
    let payments = rows_by_payment(ledger, period(data, days)?).await?;
    let wanted = |name: &str, found: i32| data.text(name).is_none_or(|text| text == found.to_string());
    let refunds = wants_refunds(data);
    let mut rows = Vec::new();
    for (payment, found) in payments {
        let has_refund = found.iter().any(|row| row.is_refund);
        let refunded = if has_refund { ledger.payment(&payment).await? } else { None };
        if refunded.as_ref().is_some_and(|payment| payment.reversed) {
            continue;
        }
        let found = found.into_iter().filter(|row| {
            wanted("insutype", row.insurance)
                && wanted("clr_type", row.clearing_type)
                && refunds.is_none_or(|wanted| wanted == row.is_refund)
        });
        rows.extend(found.map(|row| {
            let parts = row.parts.clone().unwrap_or_default();
            let fen = |amount: &str| fen(amount.trim_start_matches('-'));
            let refunded = refunded.clone().filter(|_| row.is_refund);
            BookRow { row, refunded, own: fen(&parts.own), aid: fen(&parts.aid) }
        }));
    }
    Ok(rows)
}
