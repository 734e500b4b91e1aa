//! Serves this node's log, even if it is damaged, to a peer that repairs its own log.

use super::salvage::{IntactRun, SalvagedLog};
use super::{LogStore, MAX_READ_BYTES, StoredEntry};
use crate::raft::entry_format::write_entry;
use crate::raft::promises::position;
use crate::raft::types::{Entry, from_raft_log_id};
use proto::v1 as pb;
use state::LogId;
use std::ops::RangeInclusive;

/// The response size from which no further run of entries is added.
const MAX_RESPONSE_BYTES: usize = 4 * MAX_READ_BYTES;

/// Encodes the newest entries of `backwards`, down to index `first` or to the size limit. `anchor` precedes
/// its oldest entry.
///
/// The size limit applies only from two entries on, because the peer may need the later entry just to
/// identify the earlier.
fn encode_run(mut backwards: impl Iterator<Item = Entry>, anchor: Option<LogId>, first: u64) -> pb::EntryRun {
    let mut run = pb::EntryRun::default();
    let mut bytes = 0;
    let mut lowest = None;
    let previous = loop {
        let Some(entry) = backwards.next() else {
            break anchor.filter(|anchor| Some(anchor.index + 1) == lowest);
        };
        if entry.log_id.index < first || (bytes >= MAX_READ_BYTES && run.entries.len() >= 2) {
            break Some(from_raft_log_id(&entry.log_id));
        }
        let mut encoded = Vec::new();
        write_entry(&entry, &mut encoded);
        bytes += encoded.len();
        lowest = Some(entry.log_id.index);
        run.entries.push(encoded.into());
    };
    run.entries.reverse();
    pb::EntryRun { previous: previous.map(position), ..run }
}

impl LogStore {
    /// Reads the last entries of `wanted`, as far as they are readable.
    pub(in crate::raft) fn lend(&self, wanted: RangeInclusive<u64>) -> pb::GetEntriesResponse {
        // One lock for all entries, so that no truncation comes between them.
        let log = self.log.read();
        let purged = log.log_state().purged().map(|id| id.0);
        let last = log.log_state().last().map_or(0, |id| id.0.index).min(*wanted.end());
        let backwards =
            (0..=last).rev().map_while(|index| Some(log.read(index, index + 1).next()?.ok()?.1.0));
        let runs = vec![encode_run(backwards, purged, *wanted.start())];
        pb::GetEntriesResponse { header: None, runs, purged: purged.map(position) }
    }

    /// The last entry that is known to be committed.
    pub(in crate::raft) fn committed_id(&self) -> Option<LogId> {
        self.log.read().log_state().committed().map(|id| id.0)
    }
}

impl SalvagedLog {
    /// Reads the last entries of `wanted` from each intact run.
    pub fn lend(&self, wanted: RangeInclusive<u64>) -> pb::GetEntriesResponse {
        let mut runs = Vec::new();
        let mut bytes = 0;
        for run in self.runs().rev() {
            let locations = run.entries.range(..=*wanted.end()).rev();
            let read = locations.map_while(|(_, location)| location.entry().ok());
            let lent =
                encode_run(read.map(|StoredEntry(entry)| entry), run.anchor.flatten(), *wanted.start());
            bytes += lent.entries.iter().map(|entry| entry.len()).sum::<usize>();
            runs.push(lent);
            if bytes >= MAX_RESPONSE_BYTES {
                break;
            }
        }
        pb::GetEntriesResponse { header: None, runs, purged: self.purged.map(position) }
    }

    /// Describes the end of the log. `applied_membership` is the encoded membership of the state, if that is
    /// open.
    pub fn describe(&self, applied_membership: &[u8]) -> pb::DescribeLogResponse {
        let (membership, history) = self.memberships_with(applied_membership).encode();
        pb::DescribeLogResponse {
            header: None,
            ends: self.runs().filter_map(IntactRun::last).map(position).collect(),
            durable: self.durable().map(position),
            leads: false,
            is_elected: false,
            membership,
            membership_history: Some(history),
        }
    }
}
