//! Sends the planned changes: those of one person in their order, and those of many persons side by side.

use super::change::{ChangeKind, ChangedPerson};
use super::{RejectedLine, Update, UpdateTally, former};
use crate::agency::{Agency, describe_refusal};
use crate::sorter::ExternalSorter;
use client::Reason;
use futures::{StreamExt, TryStreamExt, stream};
use program::CliError;
use std::pin::pin;

const BATCH_PERSONS: usize = 2_000;
const MAX_BATCHES_IN_FLIGHT: usize = 4;

/// A person whose changes are being sent.
struct InFlightPerson {
    person: ChangedPerson,
    /// The number of changes that were applied.
    made: usize,
    /// The refusal of the next change, after which no other one is sent.
    refused: Option<String>,
}

/// Sends all changes, and corrects `tally` from the planned counts to the actual ones.
pub(super) async fn send_all(
    update: &Update<'_>,
    changed: ExternalSorter<ChangedPerson>,
    tally: &mut UpdateTally,
    rejected: &mut ExternalSorter<RejectedLine>,
) -> Result<(), CliError> {
    let batches = stream::iter(changed.into_sorted()?)
        .chunks(BATCH_PERSONS)
        .map(|batch| async { send_batch(update.agency, batch.into_iter().collect::<Result<_, _>>()?).await });
    let mut batches = pin!(batches.buffered(MAX_BATCHES_IN_FLIGHT));

    let mut pass = update.observer.begin_pass(tr!("loading"), Some(tally.changed));
    let mut count = 0;
    tally.changes.clear();
    while let Some(batch) = batches.try_next().await? {
        count += batch.len() as u64;
        pass.set(count);
        for InFlightPerson { person, made, refused } in batch {
            tally.count_changes(&person.changes[..made]);
            let Some(refused) = refused else { continue };

            let change = person.changes[made].kind().label();
            let mut reason = tr!("{}: {}", change, refused);
            if made > 0 {
                tally.partly += 1;
                reason = tr!("the row's earlier changes are made, but not this one: {}", reason);
            }
            // The person's other rows are rejected too, so that the file of rejects has all of them for the
            // next load.
            let other_rows = person.other_lines.len() as u64;
            tally.changed -= 1;
            tally.passed_over -= other_rows;
            tally.rejected += 1 + other_rows;
            for line in person.other_lines.into_iter().chain([person.line]) {
                rejected.add(RejectedLine { line, reason: reason.clone() })?;
            }
        }
    }
    Ok(())
}

/// Sends the first change of each person in one message, then the second one, and so on.
async fn send_batch(agency: &Agency, persons: Vec<ChangedPerson>) -> Result<Vec<InFlightPerson>, CliError> {
    let mut batch: Vec<InFlightPerson> =
        persons.into_iter().map(|person| InFlightPerson { person, made: 0, refused: None }).collect();
    // If a binding has enrolled the new id since the comparison, replacing the id would merge two records.
    let renamed = batch.iter_mut().filter(|sent| sent.person.changes[0].kind() == ChangeKind::IdReplaced);
    let renamed: Vec<&mut InFlightPerson> = renamed.collect();
    let ids: Vec<_> = renamed.iter().map(|sent| sent.person.person()).collect();
    for (sent, presence) in renamed.into_iter().zip(agency.enrolment_states(&ids).await?) {
        sent.refused = presence.is_enrolled().then(former::both_enrolled_message);
    }
    loop {
        let unrefused = batch.iter().enumerate().filter(|(_, sent)| sent.refused.is_none());
        let calls: Vec<_> = unrefused
            .filter_map(|(index, InFlightPerson { person, made, .. })| {
                Some((index, person.changes.get(*made)?.call(person.person())))
            })
            .collect();
        if calls.is_empty() {
            return Ok(batch);
        }
        for (index, answer) in agency.submit(calls).await? {
            match answer {
                // With these two reasons, somebody else has made the change since the comparison.
                Err(refused) if !matches!(refused.reason, Reason::StatusUnchanged | Reason::SameArea) => {
                    batch[index].refused = Some(describe_refusal(&refused));
                }
                _ => batch[index].made += 1,
            }
        }
    }
}
