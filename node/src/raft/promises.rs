//! Promises: detects a voter that has lost its vote or acknowledged entries (amnesia).
//!
//! Raft relies on two promises of every voter. It never takes a vote back, and it keeps every entry that it
//! has acknowledged. If a disk is reverted to an earlier state, both promises are broken, and the node itself
//! cannot notice.
//!
//! So each node keeps the last promise of every voter in memory, and repeats it in every message to that
//! voter. A node whose log does not match its promise stops responding (`tasks::promise_check`).
//!
//! Nodes learn of promises in two ways. Every vote and every acknowledgement is a promise. Each voter also
//! reports what is durable on its disk when nodes compare their clocks, because a leader counts its own disk
//! towards a quorum without sending a message.
//!
//! A node forgets the promises that it has received when it stops, except the promise of a cluster's sole
//! voter. `docs/operator/replace-node.md` explains the consequences for operators.

use super::types::{NodeId, VoteBytes};
use parking_lot::Mutex;
use proto::v1 as pb;
use state::LogId;
use std::collections::HashMap;

/// What a voter must never forget: its vote, and the last entry that it has acknowledged with that vote.
///
/// A later promise of a node is larger than an earlier one. Log entries are compared only if the vote is the
/// same, because a later leader may truncate the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Promise {
    /// The term of the vote.
    pub term: u64,
    /// The node that got the vote.
    pub node: NodeId,
    /// The last entry that was acknowledged to that node.
    pub last: Option<LogId>,
}

impl Promise {
    pub(super) fn new(vote: VoteBytes, last: Option<LogId>) -> Promise {
        Promise { term: vote.term, node: vote.node, last }
    }
}

impl From<Promise> for pb::Promise {
    fn from(promise: Promise) -> pb::Promise {
        pb::Promise { term: promise.term, node: promise.node, last: promise.last.map(position) }
    }
}

impl From<&pb::Promise> for Promise {
    fn from(promise: &pb::Promise) -> Promise {
        Promise { term: promise.term, node: promise.node, last: promise.last.map(log_id) }
    }
}

/// Converts a log id for a message.
pub(super) fn position(id: LogId) -> pb::LogPosition {
    pb::LogPosition { term: id.term, node: id.node, index: id.index }
}

/// Converts the log id in a message.
pub(super) fn log_id(position: pb::LogPosition) -> LogId {
    LogId { term: position.term, node: position.node, index: position.index }
}

/// The last promise of each peer.
#[derive(Debug, Default)]
pub struct Promises(Mutex<HashMap<NodeId, Promise>>);

impl Promises {
    /// Records a promise of a peer.
    pub fn record(&self, peer: NodeId, promise: Promise) {
        let mut promises = self.0.lock();
        let last = promises.entry(peer).or_default();
        *last = promise.max(*last);
    }

    /// Returns the last promise of a peer, for messages to it.
    pub fn latest(&self, peer: NodeId) -> Option<pb::Promise> {
        self.0.lock().get(&peer).copied().map(pb::Promise::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn promise(term: u64, node: NodeId, last: Option<(u64, u64)>) -> Promise {
        Promise { term, node, last: last.map(|(term, index)| LogId { term, node: 1, index }) }
    }

    #[test]
    fn a_promise_is_broken_by_an_older_vote_or_a_shorter_log_under_the_same_vote() {
        let given = promise(3, 1, Some((3, 10)));
        let is_kept_by = |term, node, last| promise(term, node, last) >= given;
        assert!(is_kept_by(3, 1, Some((3, 10))) && is_kept_by(3, 1, Some((3, 11))));
        assert!(!is_kept_by(3, 1, Some((3, 9))), "an acknowledged entry is gone");
        assert!(!is_kept_by(3, 1, Some((2, 12))), "so it is behind entries of an older term");
        assert!(!is_kept_by(2, 1, Some((2, 12))), "a vote is gone");
        assert!(!is_kept_by(0, 0, None), "everything is gone");
        assert!(is_kept_by(4, 1, Some((2, 5))), "a later leader may have cut the log");
        assert!(is_kept_by(3, 2, Some((2, 5))), "so may a second leader of the same term");
        assert!(promise(3, 1, Some((3, 11))) < promise(3, 2, None), "the vote for the second one is gone");
    }

    #[test]
    fn the_last_promise_counts() {
        let promises = Promises::default();
        assert_eq!(promises.latest(2), None);
        let last = |made: Promise| {
            promises.record(2, made);
            Promise::from(&promises.latest(2).expect("known"))
        };
        let first = promise(3, 1, Some((3, 10)));
        assert_eq!(last(first), first);
        assert_eq!(last(promise(3, 1, Some((3, 8)))), first);
        assert_eq!(last(promise(2, 2, Some((2, 90)))), first);
        assert_eq!(last(promise(3, 2, None)), promise(3, 2, None));
    }
}
