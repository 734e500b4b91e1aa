//! The types for openraft, and the encoding of everything that Raft stores or sends.
//!
//! openraft's own serialization is not a stable format, so each type has a plain copy here, which
//! `ledger::codec` encodes. A log entry is a small head, followed by the unchanged bytes of its
//! batch. So a batch is encoded only once, for the disk and for all peers.

use bytes::Bytes;
use ledger::codec;
use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::Read as _;

use state::LogId;
use state::batch::{Answers, Batch};

pub use platform::NodeId;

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
    type Payload = EntryPayload<Batch, NodeId, Member>;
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
pub type Instance = [u8; 16];

/// An entry of the membership: the addresses of a member, and the data directory with which it votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// `host:port` for other nodes.
    pub peer: String,
    /// `host:port` for clients.
    pub api: String,
    /// The id of its data directory. With another directory, the node may have forgotten its
    /// promises, so it cannot take part.
    pub instance: Instance,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (clients {})", self.peer, self.api)
    }
}

/// The error for bytes that cannot be decoded.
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
pub(super) fn to_raft_log_id(id: LogId) -> RaftLogId {
    RaftLogId::new(openraft::impls::leader_id_adv::LeaderId { term: id.term, node_id: id.node }, id.index)
}

/// A vote, as stored and sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct VoteBytes {
    pub term: u64,
    pub node: u64,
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

/// The largest step to a new term. Even with an election every second, a cluster needs eleven days for it.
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
}

impl MembershipRecord {
    /// Decodes a register. Empty bytes stand for a cluster that is not formed yet.
    pub fn decode(bytes: &[u8]) -> Result<MembershipRecord, InvalidData> {
        if bytes.is_empty() { Ok(MembershipRecord::default()) } else { decode("a membership", bytes) }
    }

    /// Updates the register after a change of the membership.
    pub fn next(self, current: MembershipBytes) -> MembershipRecord {
        let MembershipRecord { current: previous, mut removed } = self;
        removed.extend(previous.members.into_keys().filter(|node| !current.members.contains_key(node)));
        MembershipRecord { current, removed }
    }

    /// The ids that were removed.
    pub fn removed(&self) -> &BTreeSet<NodeId> {
        &self.removed
    }
}

/// Creates the register of a cluster with one voter. `log` is the entry that it stands for.
pub(crate) fn founding_membership(log: LogId, node: NodeId, member: Member) -> Vec<u8> {
    let configs = vec![BTreeSet::from([node])];
    let members = BTreeMap::from([(node, member)]);
    codec::encode(&MembershipRecord::default().next(MembershipBytes { log: Some(log), configs, members }))
}

/// Reads the membership from a register.
pub(super) fn membership_from(bytes: &[u8]) -> Result<StoredMembership, InvalidData> {
    MembershipRecord::decode(bytes)?.current.into_stored()
}

/// The head of a log entry. The bytes of the batch follow it.
#[derive(Serialize, Deserialize)]
struct EntryHead {
    log: LogId,
    kind: EntryKind,
}

#[derive(Serialize, Deserialize)]
enum EntryKind {
    Blank,
    Normal { bytes: u32, crc: u32 },
    Membership(MembershipBytes),
}

/// The approximate size of a log entry in bytes, for limits and caches.
pub(super) fn entry_size(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(batch) => 96 + batch.bytes().len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => 256,
    }
}

const MAX_HEAD_BYTES: usize = 1 << 20;
/// The largest batch that is read, in bytes. Proposals are far smaller.
const MAX_BATCH_BYTES: usize = 64 << 20;

/// Appends a log entry: the head's length, its complement, its checksum, the head, and the batch.
///
/// The length is protected, because recovery removes an entry that was cut off at the end. A
/// flipped bit must not look like such an entry.
pub(super) fn write_entry(entry: &Entry, out: &mut Vec<u8>) {
    let batch = write_head(entry, out);
    out.extend_from_slice(batch);
}

/// Appends the beginning of a log entry, and returns the rest.
pub(super) fn write_head<'a>(entry: &'a Entry, out: &mut Vec<u8>) -> &'a [u8] {
    let (kind, batch) = match &entry.payload {
        EntryPayload::Blank => (EntryKind::Blank, None),
        EntryPayload::Normal(batch) => {
            let bytes = batch.bytes();
            let kind = EntryKind::Normal { bytes: bytes.len() as u32, crc: crc32fast::hash(bytes) };
            (kind, Some(bytes))
        }
        EntryPayload::Membership(membership) => {
            (EntryKind::Membership(MembershipBytes::of(Some(&entry.log_id), membership)), None)
        }
    };
    let head = codec::encode(&EntryHead { log: from_raft_log_id(&entry.log_id), kind });
    let length = head.len() as u32;
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(&(!length).to_le_bytes());
    out.extend_from_slice(&crc32fast::hash(&head).to_le_bytes());
    out.extend_from_slice(&head);
    batch.map_or(&[], |batch| batch)
}

/// Reads `length` bytes. Memory grows only with the bytes that really arrive, because the length
/// may come from another node.
fn read_bytes(from: &mut impl std::io::Read, length: usize) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(length.min(1 << 20));
    let found = from.take(length as u64).read_to_end(&mut bytes)?;
    if found < length {
        return Err(std::io::ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

/// Reads a log entry.
///
/// The error `UnexpectedEof` means that the bytes end early and nothing before was damaged.
/// Everything else is `InvalidData`.
pub(super) fn read_entry(mut from: impl std::io::Read) -> std::io::Result<Entry> {
    let mut prefix = [0; 12];
    from.read_exact(&mut prefix)?;
    let word = |at: usize| u32::from_le_bytes(prefix[at..at + 4].try_into().expect("four bytes"));
    let length = word(0);
    let complement = word(4);
    let crc = word(8);
    if length != !complement || length as usize > MAX_HEAD_BYTES {
        return Err(invalid("a log entry", "its head's length is damaged").into());
    }
    let mut head = vec![0; length as usize];
    from.read_exact(&mut head)?;
    if crc32fast::hash(&head) != crc {
        return Err(invalid("a log entry", "its head does not match its checksum").into());
    }
    let head_bytes = head;
    let head: EntryHead = decode("a log entry's head", &head_bytes)?;
    let payload = match head.kind {
        EntryKind::Blank => EntryPayload::Blank,
        EntryKind::Membership(stored) => {
            let membership = stored.into_membership()?;
            // The same membership could be written in other bytes, for example with its maps in
            // another order. Only one form is valid.
            let canonical = MembershipBytes::of(Some(&to_raft_log_id(head.log)), &membership);
            let reencoded = EntryHead { log: head.log, kind: EntryKind::Membership(canonical) };
            if codec::encode(&reencoded) != head_bytes {
                return Err(invalid("a log entry", "its membership is not written as such").into());
            }
            EntryPayload::Membership(membership)
        }
        EntryKind::Normal { bytes, crc } => {
            let length = bytes as usize;
            if length > MAX_BATCH_BYTES {
                return Err(invalid("a log entry", "its batch is larger than the limit").into());
            }
            let batch = read_bytes(&mut from, length)?;
            if crc32fast::hash(&batch) != crc {
                return Err(invalid("a log entry", "its batch does not match its checksum").into());
            }
            EntryPayload::Normal(Batch::from_bytes(Bytes::from(batch)))
        }
    };
    Ok(Entry { log_id: to_raft_log_id(head.log), payload })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn terms_are_near_or_refused() {
        assert!(
            is_plausible_term(7, 7) && is_plausible_term(MAX_TERM_JUMP, 0) && is_plausible_term(0, u64::MAX)
        );
        assert!(!is_plausible_term(MAX_TERM_JUMP + 1, 0) && !is_plausible_term(u64::MAX, u64::MAX - 1));
    }
}
