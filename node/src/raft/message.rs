//! The encoding of Raft's messages.
//!
//! openraft's own serialization is not a stable format, so each message has a plain copy here,
//! which `ledger::codec` encodes. These bytes are the `body` of the gRPC messages in `peer.proto`.

use super::entry_format;
use super::types::{self, Entry, InvalidData, NodeId, TypeConfig, VoteBytes};
use bytes::{Buf, Bytes};
use ledger::codec;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteResponse};
use serde::{Deserialize, Serialize};
use state::LogId;

/// The size of the length that precedes the head of an append request.
const LENGTH_BYTES: usize = size_of::<u32>();

/// The head of an append request. Its entries follow as they are stored in the log.
#[derive(Serialize, Deserialize)]
struct AppendHead {
    vote: VoteBytes,
    prev: Option<LogId>,
    commit: Option<LogId>,
    entries: u32,
}

/// Encodes an append request: the length of its head, the head, and the entries.
pub(super) fn encode_append(request: &AppendEntriesRequest<TypeConfig>) -> Bytes {
    let head = codec::encode(&AppendHead {
        vote: VoteBytes::from(&request.vote),
        prev: request.prev_log_id.as_ref().map(types::from_raft_log_id),
        commit: request.leader_commit.as_ref().map(types::from_raft_log_id),
        entries: request.entries.len() as u32,
    });
    let size: usize = request.entries.iter().map(entry_format::entry_size).sum();
    let mut out = Vec::with_capacity(LENGTH_BYTES + head.len() + size);
    out.extend_from_slice(&(head.len() as u32).to_le_bytes());
    out.extend_from_slice(&head);
    for entry in &request.entries {
        entry_format::write_entry(entry, &mut out);
    }
    Bytes::from(out)
}

pub(super) fn decode_append(bytes: &[u8]) -> Result<AppendEntriesRequest<TypeConfig>, InvalidData> {
    const WHAT: &str = "an append request";
    let mut rest = bytes;
    if rest.len() < LENGTH_BYTES {
        return Err(types::invalid(WHAT, "it is too short"));
    }
    let head_len = rest.get_u32_le() as usize;
    if rest.len() < head_len {
        return Err(types::invalid(WHAT, "its head is cut off"));
    }
    let (head, mut rest) = rest.split_at(head_len);
    let head: AppendHead = types::decode(WHAT, head)?;

    let mut entries: Vec<Entry> = Vec::new();
    for _ in 0..head.entries {
        entries.push(entry_format::read_entry(&mut rest).map_err(|error| types::invalid(WHAT, error))?);
    }
    if !rest.is_empty() {
        return Err(types::invalid(WHAT, "bytes are left over after its entries"));
    }

    Ok(AppendEntriesRequest {
        vote: head.vote.into(),
        prev_log_id: head.prev.map(types::to_raft_log_id),
        leader_commit: head.commit.map(types::to_raft_log_id),
        entries,
    })
}

/// The response to an append request.
#[derive(Serialize, Deserialize)]
pub(super) enum AppendResponseBody {
    Matched(Option<LogId>),
    Conflict(LogId),
    HigherVote(VoteBytes),
}

impl AppendResponseBody {
    pub fn of(result: AppendResult<TypeConfig>) -> AppendResponseBody {
        match result {
            Ok(matched) => AppendResponseBody::Matched(matched.as_ref().map(types::from_raft_log_id)),
            Err(AppendError::Conflict { log_id: at, .. }) => {
                AppendResponseBody::Conflict(types::from_raft_log_id(&at))
            }
            Err(AppendError::HigherVote(vote)) => AppendResponseBody::HigherVote(VoteBytes::from(&vote)),
        }
    }

    pub fn into_result(self) -> AppendResult<TypeConfig> {
        match self {
            AppendResponseBody::Matched(matched) => Ok(matched.map(types::to_raft_log_id)),
            AppendResponseBody::Conflict(at) => {
                Err(AppendError::Conflict { log_id: types::to_raft_log_id(at), hint: None })
            }
            AppendResponseBody::HigherVote(vote) => Err(AppendError::HigherVote(vote.into())),
        }
    }
}

/// What a candidate asks of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VoteKind {
    /// Asks only if the voter would grant its vote. This changes nothing.
    PreVote,
    /// Asks for the vote, which the voter stores before it responds.
    Vote,
}

/// A request for a vote or a pre-vote.
#[derive(Serialize, Deserialize)]
pub(super) struct VoteRequestBody {
    pub vote: VoteBytes,
    /// The candidate's last entry.
    pub last: Option<LogId>,
    /// True in a leadership transfer, in which voters ignore the leader's lease.
    pub transfer: bool,
}

/// The response to a request for a vote.
#[derive(Serialize, Deserialize)]
pub(super) struct VoteResponseBody {
    pub vote: VoteBytes,
    pub granted: bool,
    pub last: Option<LogId>,
}

impl From<VoteResponse<TypeConfig>> for VoteResponseBody {
    fn from(response: VoteResponse<TypeConfig>) -> Self {
        VoteResponseBody {
            vote: VoteBytes::from(&response.vote),
            granted: response.vote_granted,
            last: response.last_log_id.as_ref().map(types::from_raft_log_id),
        }
    }
}

impl From<VoteResponseBody> for VoteResponse<TypeConfig> {
    fn from(body: VoteResponseBody) -> Self {
        VoteResponse {
            vote: body.vote.into(),
            vote_granted: body.granted,
            last_log_id: body.last.map(types::to_raft_log_id),
        }
    }
}

/// A leadership transfer: the leader's request that another node campaign at once.
#[derive(Serialize, Deserialize)]
pub(super) struct TransferLeaderBody {
    pub from: VoteBytes,
    pub to: NodeId,
    pub last: Option<LogId>,
}
