//! Answers a peer that repairs its log: see `log_repair`.

use super::Consensus;
use crate::raft::promises::{Promise, position};
use proto::v1 as pb;
use std::ops::RangeInclusive;

impl Consensus {
    /// Describes the end of the log. It may block.
    pub(crate) fn describe_log(&self) -> pb::DescribeLogResponse {
        let is_leader = self.raft.is_leader();
        let Promise { term, node, last } = self.log.promise();
        let ends_with_own_entry =
            node == self.node && last.is_some_and(|last| last.term == term && last.node == node);
        // A leader may still commit any of its entries, by counting an acknowledgement that the peer sent
        // before the damage.
        let durable = if is_leader { last } else { self.log.committed_id() };
        let (membership, history) = self.encoded_memberships();
        pb::DescribeLogResponse {
            header: None,
            ends: last.map(position).into_iter().collect(),
            durable: durable.map(position),
            leads: false,
            is_elected: is_leader && ends_with_own_entry,
            membership,
            membership_history: Some(history),
        }
    }

    /// Reads the last available entries of `wanted` for a peer's repair. It may block.
    pub(crate) fn entries_for_repair(&self, wanted: RangeInclusive<u64>) -> pb::GetEntriesResponse {
        self.log.lend(wanted)
    }
}
