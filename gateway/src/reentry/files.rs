//! Finds out that a hospital's file is not whole.

use super::TillRow;
use crate::lost_days::{CLOCK_MARGIN, times};
use crate::payment::Parts;
use crate::{clock, ids};
use client::v1::Restore;
use client::{Client, Payee};
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A settlement with aid that the ledger has from just before the loss or from after it, and that these rows of its
/// institution lack. Such a file begins too late, or ends too early.
///
/// # Errors
/// The ledger has not answered.
pub async fn omitted_bill(
    client: &Client,
    restore: &Restore,
    institution: &str,
    rows: &[&TillRow],
    exported_at: SystemTime,
) -> Result<Option<String>, client::Error> {
    let [restored_at, lost_after] = times(restore);
    // A file begins a whole margin before the loss. The other half is left for the clock of its till.
    let has_kept_payments = lost_after > SystemTime::UNIX_EPOCH + CLOCK_MARGIN;
    let from = if has_kept_payments { lost_after - CLOCK_MARGIN / 2 } else { restored_at };
    let until = (exported_at.min(clock::now()) - CLOCK_MARGIN / 2).max(lost_after);
    // An earlier file may have dropped them.
    let without_zeros = |bill: &str| bill.trim_start_matches('0').to_owned();
    let in_file: BTreeSet<String> = rows.iter().map(|row| without_zeros(&ids::bill(&row.setl_id))).collect();
    let days = std::iter::successors(Some(from), |time| Some(*time + DAY)).take_while(|time| *time < until);
    for day in BTreeSet::from_iter(days.chain([from.max(until)]).map(clock::date)) {
        let kept = match client.reconcile(Payee::Institution(institution.to_owned()), day).await {
            // The day has not begun in the ledger.
            Err(client::Error::Malformed { field, .. }) if field == "day" => continue,
            read => read?.value.rows,
        };
        for row in kept
            .into_iter()
            .filter(|row| row.refund.is_empty() && !in_file.contains(&without_zeros(&row.bill)))
        {
            let at = row.at.and_then(|at| SystemTime::try_from(at).ok());
            if at.is_some_and(|at| (from..=until).contains(&at)) {
                let payment = client.payment(&row.payment).await?.value;
                if !payment.reversed && !payment.booked_as.is_empty() && Parts::from(&payment).aid > 0 {
                    return Ok(Some(row.bill));
                }
            }
        }
    }
    Ok(None)
}
