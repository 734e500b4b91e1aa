//! The payments and refunds of an institution, as its own program knows them. A reversed payment is not among
//! them, because the hospital does not know that it was done.

use crate::clock;
use crate::counter::{Counter, fen};
use crate::failure::Failure;
use crate::fields::Fields;
use client::v1::{Payment, ReconcileRow};
use std::collections::BTreeMap;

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

/// Returns the rows for the days between two fields of `data`, and for the kinds that `data` names.
pub async fn rows(counter: &Counter, data: &Fields, days: [&str; 2]) -> Result<Vec<BookRow>, Failure> {
    let (from, to) = (data.needed(days[0])?, data.needed(days[1])?);
    let days = clock::days(&from, &to)
        .ok_or_else(|| Failure::wrong(&days.join("、"), "应为 yyyy-MM-dd，且最多 31 天"))?;
    let mut payments: BTreeMap<String, Vec<ReconcileRow>> = BTreeMap::new();
    for day in days {
        // Payments without a reference did not come through a gateway, and neither did recoveries by an agency.
        for row in
            counter.day(day).await?.into_iter().filter(|row| !row.reference.is_empty() && row.file.is_none())
        {
            let rows = payments.entry(row.payment.clone()).or_default();
            match row.is_refund || row.refund.is_empty() {
                true => rows.push(row),
                // A refund was reversed.
                false => _ = rows.pop(),
            }
        }
    }
    let wanted = |name: &str, found: i32| data.text(name).is_none_or(|text| text == found.to_string());
    // Some programs write this name in capitals, because the documents of the interface do.
    let refunds = data.text("refd_setl_flag").or_else(|| data.text("REFD_SETL_FLAG"));
    let refunds = refunds.map(|flag| is_set(&flag));
    let mut rows = Vec::new();
    for (payment, found) in payments {
        let refunded = match found.iter().any(|row| row.is_refund) {
            true => counter.payment(&payment).await?,
            false => None,
        };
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
