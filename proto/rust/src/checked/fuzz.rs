//! Fuzzes the messages between nodes. Each one is refused, or is the same after it was written and read.

use super::*;
use crate::v1 as pb;
use ::fuzz::{Decoded, Format, INPUTS};
use prost::bytes::Bytes;

fn read<T: Message + Default>(kind: u8, bytes: &[u8]) -> Decoded {
    match decode_checked::<T>(&mut Bytes::copy_from_slice(bytes)) {
        Ok(message) => Decoded::Equivalent(with_checksum(kind, &message)),
        Err(status) => Decoded::Refused(status.message().to_owned()),
    }
}

/// Encodes a message with its kind before it and its checksum after it.
fn with_checksum(kind: u8, message: &impl Message) -> Vec<u8> {
    let body = message.encode_to_vec();
    [&[kind], body.as_slice(), &crc32fast::hash(&body).to_le_bytes()].concat()
}

fn fix_checksum(bytes: &mut [u8]) {
    if let Some(end) = bytes.len().checked_sub(4).filter(|end| *end > 0) {
        let crc = crc32fast::hash(&bytes[1..end]);
        bytes[end..].copy_from_slice(&crc.to_le_bytes());
    }
}

/// Fuzzes the requests and responses of the service `Peer`. Messages with the same fields count as one kind.
#[test]
fn fuzz_between_nodes() {
    let header = || {
        let last = Some(pb::LogPosition { term: 3, node: 11_000_001, index: 77 });
        Some(pb::PeerHeader {
            cluster: Bytes::from_static(&[7; 16]),
            from: 11_000_001,
            to: 32_000_001,
            instance: Bytes::from_static(&[9; 16]),
            promise: Some(pb::Promise { term: 3, last, node: 11_000_001 }),
        })
    };
    let body = Bytes::from_static(b"a body");
    let chunk = Bytes::from_static(&[5; 300]);
    let samples = vec![
        with_checksum(0, &pb::VoteRequest { header: header(), body: body.clone() }),
        with_checksum(1, &pb::AppendStreamRequest { header: header(), sequence: 300, body: body.clone() }),
        with_checksum(2, &pb::SnapshotOffsetRequest { header: header(), snapshot: "0000-0001".into() }),
        with_checksum(3, &pb::SnapshotOffsetResponse { header: header(), offset: 1 << 40, collects: true }),
        with_checksum(
            4,
            &pb::InstallSnapshotRequest {
                header: header(),
                snapshot: "0000-0001".into(),
                body: body.clone(),
                total_bytes: 900,
                offset: 300,
                crc32: crc32fast::hash(&chunk),
                chunk,
                last: true,
                members: body.clone(),
            },
        ),
        with_checksum(
            5,
            &pb::ProposeRequest {
                header: header(),
                hops: 1,
                transactions: body.clone(),
                were_short: true,
                senders: body.clone(),
            },
        ),
        with_checksum(
            6,
            &pb::ProposeResponse { header: header(), answers: body, unknown: true, leader: 12_000_001 },
        ),
        with_checksum(7, &pb::ReadIndexRequest { header: header() }),
        with_checksum(8, &pb::ReadIndexResponse { header: header(), index: 77, leader: 12_000_001 }),
        with_checksum(9, &pb::NodeStatusRequest { header: header(), digest_index: 70, digest_only: true }),
        with_checksum(
            10,
            &pb::NodeStatusResponse {
                header: header(),
                status: Some(pb::NodeStatus::default()),
                digest: Bytes::from_static(&[9; 32]),
                digest_index: 70,
                clock_ms: 1_796_090_400_000,
                term: 3,
                promise: Some(pb::Promise { term: 3, last: None, node: 11_000_001 }),
                revocations: Bytes::from_static(&[8; 32]),
                last_backup_ms: 1_796_000_000_000,
                last_archive_ms: 0,
                last_provincial_archive_ms: 0,
                last_overdue_test_ms: 0,
                fitness: pb::Fitness::Unspecified.into(),
                log: Some(pb::Promise { term: 3, last: None, node: 11_000_001 }),
                membership: Bytes::from_static(&[7; 9]),
                removed: true,
                led_ago_ms: None,
                unreachable: Vec::new(),
                membership_history: Some(pb::MembershipHistory {
                    earlier: vec![vec![4; 9].into()],
                    committed: None,
                }),
            },
        ),
        with_checksum(11, &pb::RevocationListsRequest { header: header(), ..Default::default() }),
        with_checksum(
            12,
            &pb::RevocationListsResponse { header: header(), lists: Bytes::from_static(&[0x30; 9]) },
        ),
    ];
    let words: &[&[u8]] = &[&[0xff; 10], &[0x0a], &[0x0b], &[0x80; 5]];
    let format = Format {
        name: "between-nodes",
        test: "--lib fuzz_between_nodes",
        samples,
        dictionary: words,
        fix_checksums: Some(&fix_checksum),
        inputs: INPUTS,
        memory_per_byte: 0,
    };
    ::fuzz::run(&format, |bytes| match bytes.split_first() {
        // The messages of Append, PreVote, TransferLeader and InstallSnapshot have the same fields.
        Some((0, rest)) => read::<pb::VoteRequest>(0, rest),
        Some((1, rest)) => read::<pb::AppendStreamRequest>(1, rest),
        Some((2, rest)) => read::<pb::SnapshotOffsetRequest>(2, rest),
        Some((3, rest)) => read::<pb::SnapshotOffsetResponse>(3, rest),
        Some((4, rest)) => read::<pb::InstallSnapshotRequest>(4, rest),
        Some((5, rest)) => read::<pb::ProposeRequest>(5, rest),
        Some((6, rest)) => read::<pb::ProposeResponse>(6, rest),
        Some((7, rest)) => read::<pb::ReadIndexRequest>(7, rest),
        Some((8, rest)) => read::<pb::ReadIndexResponse>(8, rest),
        Some((9, rest)) => read::<pb::NodeStatusRequest>(9, rest),
        Some((10, rest)) => read::<pb::NodeStatusResponse>(10, rest),
        Some((11, rest)) => read::<pb::RevocationListsRequest>(11, rest),
        Some((12, rest)) => read::<pb::RevocationListsResponse>(12, rest),
        _ => Decoded::Refused("no such message".into()),
    });
}
