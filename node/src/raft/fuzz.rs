//! Fuzzes everything of Raft that is read from disk or from another node.

use super::entry_format;
use super::log::{OwnerId, StoredLogId, StoredVote, vote_copy};
use super::message::{AppendResponseBody, TransferLeaderBody, VoteRequestBody, VoteResponseBody};
use super::message::{decode_append, encode_append};
use super::types::{self, Entry, Member, MembershipBytes, MembershipRecord, VoteBytes};
use bytes::Bytes;
use fuzz::{Decoded, Format, INPUTS};
use ledger::{Stamp, codec};
use openraft::EntryPayload;
use openraft::raft::AppendEntriesRequest;
use openraft::raft::VoteResponse;
use raft_log::codeq::{Decode, Encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use state::LogId;
use state::batch::Batch;
use std::collections::BTreeMap;

const LOG_ID: LogId = LogId { term: 3, node: 11_000_001, index: 77 };

fn format(name: &'static str, test: &'static str, samples: Vec<Vec<u8>>) -> Format<'static> {
    Format {
        name,
        test,
        samples,
        dictionary: &[&[0xff; 4], &[0; 8]],
        fix_checksums: None,
        inputs: INPUTS,
        memory_per_byte: 0,
    }
}

fn membership() -> openraft::Membership<u64, Member> {
    let member = |id: u64| {
        let peer = format!("10.0.0.{id}:7001");
        (id, Member { peer, api: "n:7000".into(), instance: [id as u8; 16], eligibility: None })
    };
    let members: BTreeMap<u64, Member> = (1..=4).map(member).collect();
    let configs = vec![[1, 2, 3].into(), [2, 3].into()];
    openraft::Membership::new(configs, members).expect("a membership")
}

fn entries() -> Vec<Entry> {
    let entry = |index, payload| Entry { log_id: types::to_raft_log_id(LogId { index, ..LOG_ID }), payload };
    vec![
        entry(77, EntryPayload::Blank),
        entry(78, EntryPayload::Normal(Batch::new(Stamp(5), Vec::new()))),
        entry(79, EntryPayload::Normal(Batch::from_bytes(Bytes::from(vec![7; 300])))),
        entry(80, EntryPayload::Membership(membership())),
    ]
}

fn encoded(entry: &Entry) -> Vec<u8> {
    let mut bytes = Vec::new();
    entry_format::write_entry(entry, &mut bytes);
    bytes
}

/// Corrects the length and the checksums of an entry's head.
fn fix_checksums(bytes: &mut [u8]) {
    let Some(length) = bytes.first_chunk::<4>().map(|word| u32::from_le_bytes(*word)) else { return };
    let Some(end) = 12usize.checked_add(length as usize).filter(|end| *end <= bytes.len()) else { return };
    // The head has a version (1 byte), a log id (24) and a kind (4). A batch's length and checksum follow.
    if length == 37 && bytes[37..41] == [1, 0, 0, 0] {
        let crc = crc32fast::hash(&bytes[end..]);
        bytes[45..49].copy_from_slice(&crc.to_le_bytes());
    }
    bytes[4..8].copy_from_slice(&(!length).to_le_bytes());
    let crc = crc32fast::hash(&bytes[12..end]);
    bytes[8..12].copy_from_slice(&crc.to_le_bytes());
}

#[test]
fn fuzz_entries() {
    let samples: Vec<Vec<u8>> = entries().iter().map(encoded).collect();
    for sample in &samples {
        let mut fixed = sample.clone();
        fix_checksums(&mut fixed);
        assert_eq!(fixed, *sample, "the checksums are those of the format");
    }
    let format =
        Format { fix_checksums: Some(&fix_checksums), ..format("log-entry", "--lib fuzz_entries", samples) };
    fuzz::run(&format, |bytes| {
        let mut rest = bytes;
        match entry_format::read_entry(&mut rest) {
            Ok(_) if !rest.is_empty() => Decoded::Refused("bytes behind it".into()),
            Ok(entry) => Decoded::Canonical(encoded(&entry)),
            Err(error) => Decoded::Refused(error.to_string()),
        }
    });
}

fn round_trip<T: Encode + Decode>(mut bytes: &[u8]) -> Decoded {
    match T::decode(&mut bytes) {
        Ok(_) if !bytes.is_empty() => Decoded::Refused("bytes behind it".into()),
        Ok(value) => {
            let mut again = Vec::new();
            value.encode(&mut again).expect("a Vec takes all");
            Decoded::Canonical(again)
        }
        Err(error) => Decoded::Refused(error.to_string()),
    }
}

#[test]
fn fuzz_votes_and_marks() {
    let stored_vote = [&3u64.to_le_bytes()[..], &11_000_001u64.to_le_bytes(), &[1]].concat();
    let log_id = [stored_vote[..16].to_vec(), 77u64.to_le_bytes().to_vec()].concat();
    let test = "--lib fuzz_votes_and_marks";
    fuzz::run(&format("vote", test, vec![stored_vote.clone()]), round_trip::<StoredVote>);
    let known = vote_copy::encode(VoteBytes { term: 3, node: 11_000_001, committed: true });
    let fix_checksums = |bytes: &mut [u8]| {
        if let Some(body) = bytes.len().checked_sub(4) {
            let crc = crc32fast::hash(&bytes[..body]);
            bytes[body..].copy_from_slice(&crc.to_le_bytes());
        }
    };
    fuzz::run(
        &Format { fix_checksums: Some(&fix_checksums), ..format("vote-copy", test, vec![known]) },
        |bytes| match vote_copy::decode(bytes) {
            Ok(known) => Decoded::Canonical(vote_copy::encode(known)),
            Err(error) => Decoded::Refused(error.into()),
        },
    );
    fuzz::run(&format("log-mark", test, vec![log_id]), round_trip::<StoredLogId>);
    fuzz::run(&format("log-owner", test, vec![stored_vote[8..16].to_vec()]), round_trip::<OwnerId>);
}

#[test]
fn fuzz_memberships() {
    let stored = MembershipBytes::of(Some(&types::to_raft_log_id(LOG_ID)), &membership());
    let formed = MembershipRecord::default().next(stored);
    let left = formed.clone().next(MembershipBytes::default());
    assert_eq!(left.removed().len(), 4);
    let samples = [MembershipRecord::default(), formed, left].iter().map(codec::encode).collect();
    let format = format("membership", "--lib fuzz_memberships", samples);
    fuzz::run(&format, |bytes| {
        match types::decode_membership(bytes).and_then(|_| MembershipRecord::decode(bytes)) {
            Ok(record) => Decoded::Equivalent(codec::encode(&record)),
            Err(error) => Decoded::Refused(error.to_string()),
        }
    });
}

#[test]
fn fuzz_appends() {
    let request = |entries: Vec<Entry>| AppendEntriesRequest {
        vote: VoteBytes { term: 3, node: 11_000_001, committed: true }.into(),
        prev_log_id: Some(types::to_raft_log_id(LOG_ID)),
        leader_commit: None,
        entries,
    };
    let samples = [entries(), Vec::new()].map(|entries| encode_append(&request(entries)).to_vec());
    let format = format("append", "--lib fuzz_appends", samples.to_vec());
    fuzz::run(&format, |bytes| match decode_append(bytes) {
        Ok(request) => Decoded::Canonical(encode_append(&request).to_vec()),
        Err(error) => Decoded::Refused(error.to_string()),
    });
}

/// Fuzzes the bodies of messages between nodes. The first byte selects the kind of message.
#[test]
fn fuzz_peer_bodies() {
    fn body<T: Serialize + DeserializeOwned>(kind: u8, bytes: &[u8]) -> Decoded {
        match types::decode::<T>("a message", bytes) {
            Ok(value) => Decoded::Canonical([&[kind][..], &codec::encode(&value)].concat()),
            Err(error) => Decoded::Refused(format!("{} {error}", char::from(kind))),
        }
    }
    let vote = || VoteBytes { term: 3, node: 11_000_001, committed: true };
    let response = VoteResponse {
        vote: vote().into(),
        vote_granted: true,
        last_log_id: Some(types::to_raft_log_id(LOG_ID)),
    };
    let samples: Vec<(u8, Vec<u8>)> = vec![
        (b'a', codec::encode(&AppendResponseBody::Matched(Some(LOG_ID)))),
        (b'a', codec::encode(&AppendResponseBody::Matched(None))),
        (b'a', codec::encode(&AppendResponseBody::Conflict(LOG_ID))),
        (b'a', codec::encode(&AppendResponseBody::HigherVote(vote()))),
        (b'q', codec::encode(&VoteRequestBody { vote: vote(), last: Some(LOG_ID), transfer: true })),
        (b'g', codec::encode(&VoteResponseBody::from(response))),
        (b't', codec::encode(&TransferLeaderBody { from: vote(), to: 12_000_001, last: None })),
        (b's', codec::encode(&vote())),
        (b'd', codec::encode(&true)),
    ];
    let samples = samples.into_iter().map(|(kind, body)| [vec![kind], body].concat()).collect();
    let format = format("peer-body", "--lib fuzz_peer_bodies", samples);
    fuzz::run(&format, |bytes| match bytes.split_first() {
        // The response to an append request.
        Some((b'a', rest)) => body::<AppendResponseBody>(b'a', rest),
        // The request for a vote, and the response.
        Some((b'q', rest)) => body::<VoteRequestBody>(b'q', rest),
        Some((b'g', rest)) => body::<VoteResponseBody>(b'g', rest),
        // The transfer of leadership, and the response.
        Some((b't', rest)) => body::<TransferLeaderBody>(b't', rest),
        Some((b'd', rest)) => body::<bool>(b'd', rest),
        // The vote that comes with a snapshot, and the vote in the response.
        Some((b's', rest)) => body::<VoteBytes>(b's', rest),
        _ => Decoded::Refused("no such message".into()),
    });
}
