//! The types that openraft works with: log ids, votes and memberships.
//!
//! openraft's own serialization is not a stable format, so each type that is stored or sent has a plain
//! copy here, which `ledger::codec` encodes.

use ledger::codec;
use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use state::LogId;
use state::batch::{Answers, Batch};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub use host::NodeId;

/// openraft's type configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TypeConfig;

impl openraft::RaftTypeConfig for TypeConfig {
    type D = Batch;
    type R = Answers;
    type NodeId = NodeId;
    type Node = Member;
    type Term = u64;
    type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, NodeId>;
    type Vote = openraft::impls::Vote<Self::LeaderId>;
    type Membership = openraft::Membership<NodeId, Member>;
    type MembershipEdit = openraft::ChangeMembers<NodeId, Member>;
    type Payload = EntryPayload<Batch, Self::Membership>;
    type Entry = openraft::Entry<<Self::LeaderId as openraft::vote::RaftLeaderId>::Committed, Self::Payload>;
    type AsyncRuntime = super::runtime::Runtime;
    type Responder<T: openraft::OptionalSend + 'static> = openraft::impls::OneshotResponder<Self, T>;
    type Batch<T: openraft::OptionalSend + 'static> = openraft::impls::InlineBatch<T>;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

pub(super) type RaftLogId = openraft::alias::LogIdOf<TypeConfig>;
pub(super) type Entry = openraft::alias::EntryOf<TypeConfig>;
pub(super) type Vote = openraft::alias::VoteOf<TypeConfig>;
pub(super) type StoredMembership = openraft::alias::StoredMembershipOf<TypeConfig>;
pub(super) type SnapshotMeta = openraft::alias::SnapshotMetaOf<TypeConfig>;

/// The random id of a node's data directory.
pub type DataDirId = [u8; 16];

/// An entry of the membership: the addresses of a member, and the data directory with which it votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// `host:port` for other nodes.
    pub peer: String,
    /// `host:port` for clients.
    pub api: String,
    /// The id of its data directory. With another directory, the node may have forgotten its
    /// promises, so it cannot take part.
    pub instance: DataDirId,
    /// Set while the autopilot may promote this member to a voter. Programs below rule level 6 cannot read a
    /// membership with this field.
    #[serde(with = "codec::later")]
    pub eligibility: Option<AutopilotEligibility>,
}

/// The autopilot's settings for a member that may vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutopilotEligibility {
    /// Of two voters, the one with the higher priority should lead.
    pub lead_priority: u32,
    /// The time after which an absent voter is replaced. It is the same for all eligible members.
    pub replace_after_ms: u64,
    /// How long a node must be healthy to count as steady. It is the same for all eligible members.
    pub steady_for_ms: u64,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (clients {})", self.peer, self.api)
    }
}

/// The error for a message or a stored value that cannot be decoded, or that is refused.
#[derive(Debug, thiserror::Error)]
#[error("{what}: {message}")]
pub struct InvalidData {
    what: &'static str,
    message: String,
}

impl From<InvalidData> for std::io::Error {
    fn from(error: InvalidData) -> Self {
        std::io::Error::new(std::io::ErrorKind::InvalidData, error)
    }
}

pub(super) fn invalid(what: &'static str, message: impl fmt::Display) -> InvalidData {
    InvalidData { what, message: message.to_string() }
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(
    what: &'static str,
    bytes: &[u8],
) -> Result<T, InvalidData> {
    codec::decode(bytes).map_err(|error| invalid(what, error))
}

/// Converts openraft's log id to the node's own type.
pub(super) fn from_raft_log_id(id: &RaftLogId) -> LogId {
    LogId { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
}

/// Converts a log id to openraft's type.
pub(crate) fn to_raft_log_id(id: LogId) -> RaftLogId {
    RaftLogId::new(openraft::impls::leader_id_adv::LeaderId { term: id.term, node_id: id.node }, id.index)
}

/// A vote (Raft's hard state), as stored and sent. Votes are ordered by term, and then by node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct VoteBytes {
    pub term: u64,
    /// The candidate.
    pub node: u64,
    /// True once a quorum has granted the vote, so that the candidate is the leader.
    pub committed: bool,
}

impl From<&Vote> for VoteBytes {
    fn from(vote: &Vote) -> Self {
        VoteBytes { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteBytes> for Vote {
    fn from(vote: VoteBytes) -> Self {
        if vote.committed {
            Vote::new_committed(vote.term, vote.node)
        } else {
            Vote::new(vote.term, vote.node)
        }
    }
}

/// The largest accepted increase of the term. Even with an election every second, it takes eleven days.
const MAX_TERM_JUMP: u64 = 1_000_000;
/// The highest term that is accepted, so that later terms do not overflow.
const MAX_TERM: u64 = u64::MAX - MAX_TERM_JUMP;

/// True if a healthy cluster could reach a term from a known one.
pub(super) fn is_plausible_term(term: u64, known: u64) -> bool {
    term <= known.saturating_add(MAX_TERM_JUMP).min(MAX_TERM)
}

/// A membership, as stored and sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MembershipBytes {
    log: Option<LogId>,
    /// The voters. There are two sets during joint consensus.
    configs: Vec<BTreeSet<NodeId>>,
    members: BTreeMap<NodeId, Member>,
}

impl MembershipBytes {
    pub fn of(log: Option<&RaftLogId>, membership: &openraft::Membership<NodeId, Member>) -> Self {
        MembershipBytes {
            log: log.map(from_raft_log_id),
            configs: membership.get_joint_config().clone(),
            members: membership.nodes().map(|(id, member)| (*id, member.clone())).collect(),
        }
    }

    pub fn into_stored(self) -> Result<StoredMembership, InvalidData> {
        let log = self.log.map(to_raft_log_id);
        Ok(StoredMembership::new(log, self.into_membership()?))
    }

    pub fn into_membership(self) -> Result<openraft::Membership<NodeId, Member>, InvalidData> {
        if self.configs.is_empty() {
            return Ok(openraft::Membership::default());
        }
        openraft::Membership::new(self.configs, self.members).map_err(|error| invalid("a membership", error))
    }
}

/// The membership in the state. It includes all removed ids, which must never come back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MembershipRecord {
    current: MembershipBytes,
    removed: BTreeSet<NodeId>,
    /// The version of the program whose panic has stopped an earlier cluster of this ledger.
    #[serde(with = "codec::later")]
    panicked_version: Option<String>,
}

impl MembershipRecord {
    /// Decodes a record. Empty bytes stand for a cluster that is not formed yet.
    pub fn decode(bytes: &[u8]) -> Result<MembershipRecord, InvalidData> {
        if bytes.is_empty() { Ok(MembershipRecord::default()) } else { decode("a membership", bytes) }
    }

    /// Returns the record after a membership change.
    pub fn next(self, current: MembershipBytes) -> MembershipRecord {
        let MembershipRecord { current: previous, mut removed, panicked_version } = self;
        removed.extend(previous.members.into_keys().filter(|node| !current.members.contains_key(node)));
        MembershipRecord { current, removed, panicked_version }
    }

    /// The ids that were removed.
    pub fn removed(&self) -> &BTreeSet<NodeId> {
        &self.removed
    }
}

/// Encodes the membership record of a new cluster with one voter. `log` is the membership's log id.
pub(crate) fn founding_membership(
    log: LogId,
    node: NodeId,
    member: Member,
    removed: BTreeSet<NodeId>,
    panicked_version: Option<String>,
) -> Vec<u8> {
    let configs = vec![BTreeSet::from([node])];
    let members = BTreeMap::from([(node, member)]);
    codec::encode(&MembershipRecord {
        current: MembershipBytes { log: Some(log), configs, members },
        removed,
        panicked_version,
    })
}

/// Reads from an encoded [`MembershipRecord`] the program version whose panic stopped an earlier cluster.
pub(crate) fn panicked_version(bytes: &[u8]) -> Option<String> {
    MembershipRecord::decode(bytes).ok()?.panicked_version
}

/// Reads the membership from an encoded [`MembershipRecord`].
pub(super) fn decode_membership(bytes: &[u8]) -> Result<StoredMembership, InvalidData> {
    MembershipRecord::decode(bytes)?.current.into_stored()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_membership_with_an_eligible_member_takes_the_extended_encoding() {
        let log = LogId { term: 2, node: 1, index: 9 };
        let eligible =
            AutopilotEligibility { lead_priority: 0, replace_after_ms: 600_000, steady_for_ms: 60_000 };
        for (eligibility, version) in [(None, codec::VERSION), (Some(eligible), codec::EXTENDED_VERSION)] {
            let member = Member { peer: "a:1".into(), api: "a:2".into(), instance: [7; 16], eligibility };
            let bytes = founding_membership(log, 1, member.clone(), BTreeSet::new(), None);
            assert_eq!(bytes[0], version);
            assert_eq!(decode_membership(&bytes).expect("a membership").get_node(&1), Some(&member));
        }
    }

    #[test]
    fn a_term_far_above_the_known_one_is_implausible() {
        assert!(
            is_plausible_term(7, 7) && is_plausible_term(MAX_TERM_JUMP, 0) && is_plausible_term(0, u64::MAX)
        );
        assert!(!is_plausible_term(MAX_TERM_JUMP + 1, 0) && !is_plausible_term(u64::MAX, u64::MAX - 1));
    }
}
