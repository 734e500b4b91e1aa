//! The aid in a hospital's sums, by the platform's own classes, agency and day.

use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ledger::{LedgerClient, Parts, fen};
use crate::{book, clock};
use client::v1::{Payment, ReconcileRow};

/// The fields of a settlement by which sums go, and their names in a request for sums.
const CLASSES: [(&str, &str); 3] =
    [("insutype", "insutype"), ("clr_type", "clr_type"), ("clr_optins", "setl_optins")];
/// The most characters of a class. All three fit into a name of the ledger.
const MAX_CLASS_CHARS: usize = 20;

/// The classes of a settlement as the ledger keeps them: "310/11/410100". One that the answer lacks is empty.
pub(super) fn booked_as(info: &Fields) -> String {
    let is_code = |code: &String| {
        code.len() <= MAX_CLASS_CHARS && code.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    CLASSES.map(|(name, _)| info.text(name).filter(is_code).unwrap_or_default()).join("/")
}

/// The day of a settlement or a cancellation.
pub(super) fn booked_on(info: &Fields) -> Option<String> {
    clock::date_of(&info.text("setl_time")?)
}

/// The aid in some sums.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct AidSum {
    /// The aid of settlements less that of cancellations, in fen.
    pub aid: i64,
    /// The rows that were counted or left out by the ledger's class or day, because the platform's is not known.
    pub assumed: u32,
    /// The payments with a cancellation whose outcome is unknown. It is not counted.
    pub unanswered: u32,
}

/// Sums the aid for the days between two fields of `data`, and for the classes that `data` names.
pub(super) async fn sum_aid(
    ledger: &LedgerClient,
    data: &Fields,
    names: [&str; 2],
) -> Result<AidSum, GatewayError> {
    let days = book::period(data, names)?;
    // Around midnight, the ledger's day is another one than the platform's.
    let around = days.first().zip(days.last()).and_then(|(first, last)| clock::adjacent_days(first, last));
    let [before, after] = around.ok_or(GatewayError::Unknown)?;
    let rows = book::rows_by_payment(ledger, [vec![before], days.clone(), vec![after]].concat()).await?;
    let mut sum = AidSum::default();
    for payment in book::payments(ledger, rows.keys().cloned().collect()).await? {
        sum.add(&payment, &rows[&payment.payment], data, &days);
    }
    Ok(sum)
}

impl AidSum {
    /// Adds a payment and its cancellation. `rows` are those of the ledger around the days.
    fn add(&mut self, payment: &Payment, rows: &[ReconcileRow], data: &Fields, days: &[String]) {
        let Some(first) = rows.first() else { return };
        let ours = [Some(first.insurance.to_string()), Some(first.clearing_type.to_string()), None];
        let theirs = payment.booked_as.split('/').chain([""; 3]);
        let mut is_in_class = true;
        let mut is_assumed = false;
        for (((_, name), theirs), ours) in CLASSES.into_iter().zip(theirs).zip(ours) {
            match data.text(name) {
                None => {}
                Some(wanted) if theirs.is_empty() => {
                    is_in_class &= ours.is_none_or(|ours| ours == wanted);
                    is_assumed = true;
                }
                Some(wanted) if wanted == theirs => {}
                Some(_) => return,
            }
        }
        let day_of = |row: &ReconcileRow| row.at.and_then(|at| at.try_into().ok()).map(clock::date);
        let aid = Parts::from(payment).aid;
        // Each entry has the platform's day, the ledger's, and the aid.
        let mut entries =
            vec![(payment.booked_on.clone(), rows.iter().find(|row| !row.is_refund).and_then(day_of), aid)];
        let refunds = rows.iter().filter(|row| row.is_refund && fen(&payment.refunded) > 0);
        match payment.cancellations.iter().rfind(|cancellation| cancellation.confirmed) {
            Some(cancellation) => entries.push((
                cancellation.booked_on.clone(),
                refunds.clone().next_back().and_then(day_of),
                -aid,
            )),
            None if payment.cancellations.iter().any(|cancellation| cancellation.unanswered > 0) => {
                self.unanswered += u32::from(is_in_class)
            }
            None => entries.extend(refunds.map(|row| {
                let refunded_aid =
                    row.parts.as_ref().map_or(0, |parts| fen(parts.aid.trim_start_matches('-')));
                (None, day_of(row), -refunded_aid)
            })),
        }
        for (theirs, ours, aid) in entries {
            let is_wanted = book::wants_refunds(data).is_none_or(|refunds| refunds == (aid < 0));
            if is_wanted
                && aid != 0
                && theirs.as_ref().or(ours.as_ref()).is_some_and(|day| days.contains(day))
            {
                self.aid += if is_in_class { aid } else { 0 };
                self.assumed += u32::from(is_assumed || theirs.is_none());
            }
        }
    }
}
