//! The payments and refunds of an institution, as its cashier system sees them. Reversed payments are left
//! out, because the hospital never learnt that they were made.

use crate::clock;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ledger::LedgerClient;
use crate::payment::{fen, has_confirmed_cancellation, is_returned_by_institution};
use client::v1::{Payment, ReconcileRow};
use futures::{Stream, StreamExt, TryStreamExt, future, stream};
use std::collections::BTreeMap;
use std::pin::pin;

/// The limit of payments that are looked up at the same time.
pub const MAX_CONCURRENT_LOOKUPS: usize = 64;

const MAX_PERIOD_DAYS: usize = 31;

/// A payment or a refund.
#[derive(Clone, Debug, Default)]
pub struct BookRow {
    /// The row of the ledger.
    pub row: ReconcileRow,
    /// For a refund, the payment that it refunds.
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

/// The class (`clr_type`) in which the ledger counts a kind of treatment: outpatients, inpatients,
/// pharmacies, and all others.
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
    clock::days(&from, &to, MAX_PERIOD_DAYS)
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
            // Payments without a reference did not come through a gateway, and neither did recoveries by an
            // agency.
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
pub fn payments(
    ledger: &LedgerClient,
    ids: Vec<String>,
) -> impl Stream<Item = Result<Payment, GatewayError>> {
    let lookups = stream::iter(ids).map(move |id| async move { ledger.payment(&id).await });
    let found = lookups.buffered(MAX_CONCURRENT_LOOKUPS);
    found.try_filter_map(|payment| future::ok(payment.filter(|payment| !payment.reversed)))
}

/// How a hospital's sums treat cancellations. A request states it in `refd_setl_flag`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cancellations {
    /// 1, empty or absent: each cancellation is a row of its own, and reduces the sums.
    Counted,
    /// 0: the sums have neither cancellations nor the settlements that they have cancelled.
    LeftOut,
}

impl Cancellations {
    /// Reads the flag of a request.
    pub fn of(data: &Fields) -> Cancellations {
        match data.text("refd_setl_flag") {
            Some(flag) if flag.bytes().all(|digit| digit == b'0') => Cancellations::LeftOut,
            _ => Cancellations::Counted,
        }
    }
}

/// True if the settlement of a payment is known to be cancelled, on whatever day. A sandbox and the rules
/// below level 5 only refund the payment. An agency's recovery cancels no settlement.
pub fn is_settlement_cancelled(payment: &Payment) -> bool {
    let is_unanswered = payment.cancellations.iter().any(|cancellation| cancellation.unanswered > 0);
    has_confirmed_cancellation(payment) || is_returned_by_institution(payment) && !is_unanswered
}

/// Returns the rows for the period between the two fields `days` of `data`, filtered by its `insutype` and
/// `clr_type`.
pub async fn rows(
    ledger: &LedgerClient,
    data: &Fields,
    days: [&str; 2],
) -> Result<Vec<BookRow>, GatewayError> {
    let mut by_payment = rows_by_payment(ledger, period(data, days)?).await?;
    let wanted = |name: &str, found: i32| data.text(name).is_none_or(|text| text == found.to_string());
    let cancellations = Cancellations::of(data);
    let mut rows = Vec::new();
    let mut payments = pin!(payments(ledger, by_payment.keys().cloned().collect()));
    while let Some(payment) = payments.try_next().await? {
        let mut found = by_payment.remove(&payment.payment).unwrap_or_default();
        found.retain(|row| wanted("insutype", row.insurance) && wanted("clr_type", row.clearing_type));
        if cancellations == Cancellations::LeftOut {
            found.retain(|row| !row.is_refund && !is_settlement_cancelled(&payment));
        }
        rows.extend(found.into_iter().map(|row| {
            let parts = row.parts.clone().unwrap_or_default();
            let fen = |amount: &str| fen(amount.trim_start_matches('-'));
            let refunded = row.is_refund.then(|| payment.clone());
            BookRow { row, refunded, own: fen(&parts.own), aid: fen(&parts.aid) }
        }));
    }
    Ok(rows)
}
