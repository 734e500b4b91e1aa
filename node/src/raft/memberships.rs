//! Decides whom a node must ask for the entries that it may have acknowledged and lost.
//!
//! A membership is in force from the moment that it is in a log, and may still be truncated. So the newest
//! one does not say which quorums have committed entries. Any of these memberships may have committed
//! entries:
//!
//! * the newest membership that is known to be committed;
//! * each later membership that some node reports;
//! * a successor of any of these that is unknown to the nodes that have answered.
//!
//! Every quorum of a membership intersects every quorum of its successor. The answers of a quorum of each
//! known membership, without the asking node, therefore cover the unknown successors, too. If such a
//! successor was committed, an answer reports it, and the argument repeats.

use super::promises::{log_id, position};
use super::types::{self, InvalidData, Member, MembershipBytes, NodeId, RaftLogId, StoredMembership};
use bytes::Bytes;
use ledger::codec;
use proto::v1 as pb;
use std::collections::{BTreeMap, BTreeSet};

/// The memberships that may be in force.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Memberships {
    /// The log id of the newest membership that is known to be committed. Earlier memberships are dropped.
    committed: Option<RaftLogId>,
    by_id: BTreeMap<RaftLogId, StoredMembership>,
}

impl Memberships {
    /// Adds a membership that may not be committed.
    pub fn add(&mut self, membership: &StoredMembership) {
        if let Some(id) = membership.log_id().filter(|id| Some(*id) >= self.committed) {
            self.by_id.insert(id, membership.clone());
        }
    }

    pub fn add_committed(&mut self, membership: &StoredMembership) {
        self.add(membership);
        self.commit(*membership.log_id());
    }

    /// Marks a known membership as committed, and drops the earlier ones.
    pub fn commit(&mut self, id: Option<RaftLogId>) {
        if let Some(id) = id.filter(|id| self.by_id.contains_key(id)) {
            self.committed = Some(id);
            self.by_id = self.by_id.split_off(&id);
        }
    }

    /// Drops the uncommitted memberships from index `first` on.
    pub fn truncate(&mut self, first: u64) {
        self.by_id.retain(|id, _| id.index < first || Some(*id) == self.committed);
    }

    /// Adds what another node knows.
    pub fn merge(&mut self, other: &Memberships) {
        other.by_id.values().for_each(|membership| self.add(membership));
        self.commit(other.committed);
    }

    /// The members of all these memberships, with their newest addresses.
    pub fn members(&self) -> BTreeMap<NodeId, Member> {
        let members = self.by_id.values().flat_map(StoredMembership::nodes);
        members.map(|(node, member)| (*node, member.clone())).collect()
    }

    /// The other nodes that may have been in a quorum with this node. Their answers are the best evidence
    /// available.
    pub fn witnesses(&self, own_id: NodeId) -> BTreeSet<NodeId> {
        self.quorum_peers_given_intact(&BTreeSet::new(), own_id)
    }

    /// Like `witnesses`, but skips each set of voters in which the `intact` nodes are a quorum.
    pub fn quorum_peers_given_intact(&self, intact: &BTreeSet<NodeId>, own_id: NodeId) -> BTreeSet<NodeId> {
        let mut witnesses = BTreeSet::new();
        for membership in self.by_id.values() {
            for voters in membership.get_joint_config() {
                if voters.len() == 2 && voters.contains(&own_id) {
                    // The other voter alone is not a quorum, and may have missed the promotion of any
                    // learner.
                    witnesses.extend(membership.nodes().map(|(node, _)| *node));
                } else if voters.intersection(intact).count() * 2 <= voters.len() {
                    witnesses.extend(voters);
                }
            }
        }
        witnesses.remove(&own_id);
        witnesses
    }

    /// Encodes the newest membership separately from the history, because versions up to 0.5.0 read only the
    /// newest.
    pub fn encode(&self) -> (Bytes, pb::MembershipHistory) {
        let encode = |stored: &StoredMembership| {
            Bytes::from(codec::encode(&MembershipBytes::of(stored.log_id().as_ref(), stored.membership())))
        };
        let mut earlier: Vec<Bytes> = self.by_id.values().map(encode).collect();
        let newest = earlier.pop().unwrap_or_else(|| encode(&StoredMembership::default()));
        let committed = self.committed.as_ref().map(types::from_raft_log_id).map(position);
        (newest, pb::MembershipHistory { earlier, committed })
    }

    /// Decodes the result of `encode`. Without a history, `newest` counts as uncommitted.
    pub fn decode(newest: Bytes, history: Option<pb::MembershipHistory>) -> Result<Memberships, InvalidData> {
        let history = history.unwrap_or_default();
        let mut memberships = Memberships::default();
        for bytes in history.earlier.into_iter().chain([newest]) {
            memberships.add(&types::decode::<MembershipBytes>("a membership", &bytes)?.into_stored()?);
        }
        memberships.commit(history.committed.map(log_id).map(types::to_raft_log_id));
        Ok(memberships)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use state::LogId;

    /// A membership of the nodes 1 to 6.
    pub fn membership(term: u64, index: u64, voters: &[NodeId]) -> StoredMembership {
        let members: BTreeMap<NodeId, Member> = (1..=6).map(|node| (node, Member::default())).collect();
        let membership = openraft::Membership::new(vec![voters.iter().copied().collect()], members);
        let id = types::to_raft_log_id(LogId { term, node: 2, index });
        StoredMembership::new(Some(id), membership.expect("all voters are members"))
    }

    fn committed(index: u64, voters: &[NodeId]) -> Memberships {
        let mut memberships = Memberships::default();
        memberships.add_committed(&membership(1, index, voters));
        memberships
    }

    #[test]
    fn a_voter_is_asked_until_its_demotion_is_known_to_be_committed() {
        let mut known = committed(1, &[1, 2, 3, 4]);
        let (newest, history) = committed(7, &[1, 2, 3]).encode();
        known.merge(&Memberships::decode(newest.clone(), None).expect("an older program's answer"));
        assert_eq!(known.witnesses(1), [2, 3, 4].into());
        known.merge(&Memberships::decode(newest, Some(history)).expect("an answer"));
        known.merge(&committed(1, &[1, 2, 3, 4]));
        assert_eq!(known.witnesses(1), [2, 3].into());
    }

    #[test]
    fn the_changes_of_two_leaders_both_count() {
        let mut known = committed(1, &[1, 2, 3]);
        known.add(&membership(2, 7, &[1, 2, 3, 5]));
        known.add(&membership(1, 9, &[1, 2, 3, 4]));
        assert_eq!(known.witnesses(1), [2, 3, 4, 5].into());
        let (newest, history) = known.encode();
        assert_eq!(Memberships::decode(newest, Some(history)).expect("an answer"), known);
    }

    #[test]
    fn enough_answers_meet_every_quorum_of_every_change_of_one_voter() {
        let sets: Vec<BTreeSet<NodeId>> =
            (0..64).map(|bits| (1..=6).filter(|node| bits >> (node - 1) & 1 == 1).collect()).collect();
        for voters in sets.iter().filter(|voters| voters.len() > 1) {
            let known = committed(1, &Vec::from_iter(voters.iter().copied()));
            let successors = sets.iter().filter(|next| (*next ^ voters).len() <= 1 && **next != [1].into());
            let quorums: Vec<_> = successors
                .flat_map(|next| sets.iter().filter(|set| set.is_subset(next) && set.len() * 2 > next.len()))
                .collect();
            for answered in sets.iter().filter(|set| !set.contains(&1)) {
                let is_enough = known.quorum_peers_given_intact(answered, 1).is_subset(answered);
                let meets_all = quorums.iter().all(|quorum| !quorum.is_disjoint(answered));
                assert_eq!(is_enough, meets_all, "{answered:?} of {voters:?}");
            }
        }
        assert!(committed(1, &[1]).witnesses(1).is_empty(), "nobody else votes");
    }
}
