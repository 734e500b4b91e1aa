//! The encoding of a log entry, which is the same on disk and between nodes.
//!
//! ```text
//! | head length | its complement | head CRC | head: log id, kind, batch length and CRC | batch |
//!       4              4              4
//! ```
//!
//! The bytes of the batch are unchanged, so a batch is encoded only once for the disk and for all peers.
//!
//! The length has a complement because raft-log removes a torn entry at the end of the log. A flipped bit
//! in a length must not look like one.

use super::types::{Entry, MembershipBytes, decode, from_raft_log_id, invalid, to_raft_log_id};
use bytes::Bytes;
use ledger::codec;
use openraft::EntryPayload;
use serde::{Deserialize, Serialize};
use state::LogId;
use state::batch::Batch;
use std::io::{self, Read};

const MAX_HEAD_BYTES: usize = 1 << 20;
/// The largest batch that is read, in bytes. Proposals are far smaller.
const MAX_BATCH_BYTES: usize = 64 << 20;
/// The maximum number of bytes that are allocated for a batch before they have arrived.
const MAX_PREALLOCATED_BYTES: usize = 1 << 20;
/// The approximate size of an entry apart from its batch.
const ENTRY_OVERHEAD_BYTES: usize = 96;
/// The approximate size of a blank or membership entry.
const CONTROL_ENTRY_BYTES: usize = 256;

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
        EntryPayload::Normal(batch) => ENTRY_OVERHEAD_BYTES + batch.bytes().len(),
        EntryPayload::Blank | EntryPayload::Membership(_) => CONTROL_ENTRY_BYTES,
    }
}

/// Appends a log entry to `out`.
pub(super) fn write_entry(entry: &Entry, out: &mut Vec<u8>) {
    let batch = write_head(entry, out);
    out.extend_from_slice(batch);
}

/// Appends a log entry up to the end of its head. Returns the bytes of its batch, which must follow.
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
fn read_bytes(from: &mut impl Read, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(length.min(MAX_PREALLOCATED_BYTES));
    let found = from.take(length as u64).read_to_end(&mut bytes)?;
    if found < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(bytes)
}

/// Reads a log entry.
///
/// The error `UnexpectedEof` means that the bytes end early and nothing before was damaged.
/// Everything else is `InvalidData`.
pub(super) fn read_entry(mut from: impl Read) -> io::Result<Entry> {
    let mut prefix = [0; 12];
    from.read_exact(&mut prefix)?;
    let word =
        |at: usize| u32::from_le_bytes(prefix[at..at + 4].try_into().expect("the slice has four bytes"));
    let length = word(0);
    let complement = word(4);
    let crc = word(8);
    if length != !complement || length as usize > MAX_HEAD_BYTES {
        return Err(invalid("a log entry", "its head's length is damaged").into());
    }

    let mut head_bytes = vec![0; length as usize];
    from.read_exact(&mut head_bytes)?;
    if crc32fast::hash(&head_bytes) != crc {
        return Err(invalid("a log entry", "its head does not match its checksum").into());
    }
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
