//! Which hospitals have had their files entered since a restore. The ledger keeps that as a void bill of each.

use super::TillRow;
use crate::ledger::LedgerClient;
use crate::lost_days::{CLOCK_MARGIN, times};
use crate::payment::Parts;
use crate::{clock, ids};
use client::v1::Restore;
use client::{Client, Payee};
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

/// A hospital that has had aid in this time before the loss, or before today, may have lost some.
const RECENT_DAYS: u32 = 7;
const MAX_CONCURRENT_LOOKUPS: usize = 32;

/// The name of the bill. After another restore, or a withdrawn report, the hospital needs a new file.
fn name(restore: &Restore) -> String {
    let [restored_at, withdrawn_at] =
        [restore.restored_at, restore.withdrawn_at].map(Option::unwrap_or_default);
    format!("file/{}.{}/{}", restored_at.seconds, restored_at.nanos / 1_000_000, withdrawn_at.seconds)
}

/// Records that an institution's file was entered.
///
/// # Errors
/// The ledger has not answered.
pub async fn note_file(client: &Client, institution: &str) -> Result<(), client::Error> {
    let Some(restore) = client.restore_for(institution).await?.value else { return Ok(()) };
    let void = LedgerClient::void_revision(name(&restore));
    // An institution whose registration was lost is refused. Its bills are listed, and nobody waits for its file.
    client.acting_as(client::Caller::institution(institution)).call(void).send().await.map(drop)
}

/// True if an institution's file was entered.
///
/// # Errors
/// The ledger has not answered.
pub async fn has_file(client: &Client, institution: &str) -> Result<bool, client::Error> {
    let Some(restore) = client.restore_for(institution).await?.value else { return Ok(false) };
    match client.find_bill(institution, &name(&restore)).await {
        Err(client::Error::Absent { .. }) => Ok(false),
        found => Ok(found?.is_revised),
    }
}

/// A settlement with aid that the ledger has kept from just before the loss, and that these rows of its institution lack.
/// Such a file does not reach back far enough, or is not whole.
///
/// # Errors
/// The ledger has not answered.
pub async fn omitted_bill(
    client: &Client,
    institution: &str,
    rows: &[&TillRow],
) -> Result<Option<String>, client::Error> {
    let Some(restore) = client.restore_for(institution).await?.value else { return Ok(None) };
    let [_, lost_after] = times(&restore);
    // A file begins a whole margin before the loss. The other half is left for the clock of its till.
    let Some(from) = lost_after.checked_sub(CLOCK_MARGIN / 2).filter(|from| *from > SystemTime::UNIX_EPOCH)
    else {
        return Ok(None);
    };
    let in_file: BTreeSet<String> = rows.iter().map(|row| ids::bill(&row.setl_id)).collect();
    for day in BTreeSet::from([from, lost_after].map(clock::date)) {
        let kept = match client.reconcile(Payee::Institution(institution.to_owned()), day).await {
            // Its registration was lost.
            Err(client::Error::Absent { .. }) => return Ok(None),
            read => read?.value.rows,
        };
        for row in kept.into_iter().filter(|row| row.refund.is_empty() && !in_file.contains(&row.bill)) {
            let at = row.at.and_then(|at| SystemTime::try_from(at).ok());
            if at.is_some_and(|at| (from..=lost_after).contains(&at)) {
                let payment = client.payment(&row.payment).await?.value;
                if !payment.reversed && !payment.booked_as.is_empty() && Parts::from(&payment).aid > 0 {
                    return Ok(Some(row.bill));
                }
            }
        }
    }
    Ok(None)
}

/// The institutions of a province that have lately had aid through a gateway, and whose files were not entered.
///
/// # Errors
/// The ledger has not answered, or the caller may not read the province's payments.
pub async fn missing_files(client: &Client, province: &str) -> Result<Vec<String>, client::Error> {
    let Some(restore) = client.restore().await?.value else { return Ok(Vec::new()) };
    let [_, lost_after] = times(&restore);
    let week_before = |time: SystemTime| {
        (0..=RECENT_DAYS).filter_map(move |days| time.checked_sub(Duration::from_secs(86_400) * days))
    };
    let recent = week_before(lost_after).chain(week_before(clock::now()));
    let days: BTreeSet<String> =
        recent.filter(|time| *time > SystemTime::UNIX_EPOCH).map(clock::date).collect();

    let mut last_payments = BTreeMap::new();
    for day in days {
        match client.reconcile(Payee::Area(province.to_owned()), day).await {
            // The day has not begun.
            Err(client::Error::Malformed { field, .. }) if field == "day" => {}
            read => {
                let of_tills = read?.value.rows.into_iter().filter(|row| !row.reference.is_empty());
                last_payments.extend(of_tills.map(|row| (row.institution, row.payment)));
            }
        }
    }
    last_payments.remove("");

    let lookups = stream::iter(last_payments).map(async |(institution, payment)| {
        // Only a gateway tells the ledger how its platform has booked a settlement.
        let has_gateway = !client.payment(&payment).await?.value.booked_as.is_empty();
        Ok::<_, client::Error>((has_gateway && !has_file(client, &institution).await?).then_some(institution))
    });
    let missing: Vec<Option<String>> = lookups.buffered(MAX_CONCURRENT_LOOKUPS).try_collect().await?;
    Ok(missing.into_iter().flatten().collect())
}
