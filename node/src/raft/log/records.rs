//! The records that raft-log stores, and their encoding: entries, log ids, the vote and the log's owner.

use crate::raft::entry_format;
use crate::raft::types::{self, Entry, VoteBytes};
use host::SyncCallback;
use raft_log::codeq::{Decode, Encode};
use state::LogId;
use std::fmt::Debug;
use std::io;

/// The callback for a sync, which also reports failures.
pub struct FlushCallback(pub(super) Option<SyncCallback>);

impl Drop for FlushCallback {
    /// Reports an error if the sync thread ended without a result, so that nobody waits for ever.
    fn drop(&mut self) {
        if let Some(on_flushed) = self.0.take() {
            on_flushed(Err(io::Error::other("the log's sync thread has ended")));
        }
    }
}

impl Debug for FlushCallback {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Flushed")
    }
}

impl raft_log::Callback for FlushCallback {
    fn send(mut self, result: io::Result<()>) {
        if let Some(on_flushed) = self.0.take() {
            on_flushed(result);
        }
    }
}

/// The types that raft-log stores.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredTypes;

impl raft_log::Types for StoredTypes {
    type LogId = StoredLogId;
    type LogPayload = StoredEntry;
    type Vote = StoredVote;
    type Callback = FlushCallback;
    type UserData = OwnerId;

    fn log_index(id: &StoredLogId) -> u64 {
        id.0.index
    }

    fn payload_size(payload: &StoredEntry) -> u64 {
        entry_format::entry_size(&payload.0) as u64
    }
}

fn read_u64(from: &mut impl io::Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    from.read_exact(&mut bytes)?;
    Ok(u64::from_le_bytes(bytes))
}

/// The id of the node that owns the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnerId(pub(super) u64);

impl Encode for OwnerId {
    fn encode<W: io::Write>(&self, mut to: W) -> io::Result<usize> {
        to.write_all(&self.0.to_le_bytes())?;
        Ok(8)
    }
}

impl Decode for OwnerId {
    fn decode<R: io::Read>(mut from: R) -> io::Result<Self> {
        read_u64(&mut from).map(OwnerId)
    }
}

/// A log id in 24 bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoredLogId(pub(super) LogId);

impl Encode for StoredLogId {
    fn encode<W: io::Write>(&self, mut to: W) -> io::Result<usize> {
        for part in [self.0.term, self.0.node, self.0.index] {
            to.write_all(&part.to_le_bytes())?;
        }
        Ok(24)
    }
}

impl Decode for StoredLogId {
    fn decode<R: io::Read>(mut from: R) -> io::Result<Self> {
        let mut part = || read_u64(&mut from);
        Ok(StoredLogId(LogId { term: part()?, node: part()?, index: part()? }))
    }
}

/// A vote in 17 bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd)]
pub struct StoredVote(pub(super) VoteBytes);

impl Encode for StoredVote {
    fn encode<W: io::Write>(&self, mut to: W) -> io::Result<usize> {
        to.write_all(&self.0.term.to_le_bytes())?;
        to.write_all(&self.0.node.to_le_bytes())?;
        to.write_all(&[u8::from(self.0.committed)])?;
        Ok(17)
    }
}

impl Decode for StoredVote {
    fn decode<R: io::Read>(mut from: R) -> io::Result<Self> {
        let term = read_u64(&mut from)?;
        let node = read_u64(&mut from)?;
        let mut flag = [0];
        from.read_exact(&mut flag)?;
        match flag[0] {
            0 | 1 => Ok(StoredVote(VoteBytes { term, node, committed: flag[0] == 1 })),
            _ => Err(types::invalid("a vote", "its flag is damaged").into()),
        }
    }
}

/// A log entry, in the encoding of `entry_format`.
#[derive(Clone, Debug)]
pub struct StoredEntry(pub(super) Entry);

impl Encode for StoredEntry {
    fn encode<W: io::Write>(&self, mut to: W) -> io::Result<usize> {
        let mut head = Vec::new();
        let batch = entry_format::write_head(&self.0, &mut head);
        to.write_all(&head)?;
        to.write_all(batch)?;
        Ok(head.len() + batch.len())
    }
}

impl Decode for StoredEntry {
    fn decode<R: io::Read>(from: R) -> io::Result<Self> {
        entry_format::read_entry(from).map(StoredEntry)
    }
}
