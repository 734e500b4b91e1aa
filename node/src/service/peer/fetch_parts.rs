//! Asks other nodes for the parts of a snapshot that this node lacks (`node/state/src/incoming.rs`).
//!
//! Any node may have a part, because its digest says if it is the right one. So several are asked at once, each for as much
//! as its line carries in a second. The snapshot's owner sends the names of the parts, and the parts that others lack. It is
//! mostly the leader, whose line the payments need. So it sends more only if it is faster than all others together.

use crate::raft::network::SNAPSHOT_TIMEOUT;
use crate::raft::transport::{ConnectionPool, PeerChannel, TrafficClass};
use crate::raft::{Member, NodeId, SnapshotProgress};
use crate::service::{check_free_space, task_status};
use crate::shared::Shared;
use bytes::Bytes;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use ledger::codec;
use platform::fault::Fault;
use proto::status;
use proto::v1::peer_client::PeerClient;
use proto::v1::{self as pb, Reason};
use state::{IncomingSnapshot, PartId, Snapshot, files};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::Status;

/// The longest time in which a node must answer to be near.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The most nodes that are asked beside the owner.
const MAX_OTHER_SOURCES: usize = 4;
/// The bytes that are asked for at once: at first, and at most.
const ASKED: (u32, u32) = (16 << 10, 4 << 20);
/// The time that an answer should take.
const TARGET_RESPONSE_TIME: Duration = Duration::from_secs(1);
/// More names are asked for while fewer parts are wanted.
const MIN_WANTED_PARTS: usize = 2_048;
/// The longest time in which a node takes a snapshot for another one.
const BUILD_SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);

/// A node that is asked for parts.
struct PartSource<'a> {
    pool: &'a ConnectionPool,
    node: NodeId,
    member: Member,
    /// The bytes that its line carries in about a second.
    window_bytes: u32,
}

impl PartSource<'_> {
    /// Takes as many of the wanted parts as the line carries quickly.
    fn take_batch(&self, wanted: &mut Vec<PartId>) -> Vec<PartId> {
        // Parts are rarely shorter, and names take a line's time, too.
        wanted.drain(..wanted.len().min(self.window_bytes as usize / 512)).collect()
    }

    /// Asks for the first of these parts. Also returns the bytes that came in a second.
    async fn fetch_parts(&mut self, wanted: &[PartId]) -> Result<(pb::GetPartsResponse, f64), Status> {
        let request = pb::GetPartsRequest {
            header: self.header(),
            wanted: codec::encode(&wanted).into(),
            most_bytes: self.window_bytes,
        };
        let started = Instant::now();
        let response = with_timeout(self.client()?.get_parts(request)).await?;
        self.window_bytes = if started.elapsed() < TARGET_RESPONSE_TIME {
            self.window_bytes * 2
        } else {
            self.window_bytes / 2
        }
        .clamp(ASKED.0, ASKED.1);
        let rate = response.parts.iter().map(Bytes::len).sum::<usize>() as f64
            / started.elapsed().as_secs_f64().max(1e-6);
        Ok((response, rate))
    }

    fn header(&self) -> Option<pb::PeerHeader> {
        Some(self.pool.header(self.node, &self.member))
    }

    fn client(&self) -> Result<PeerClient<PeerChannel>, Status> {
        let client = self.pool.client(self.node, &self.member, TrafficClass::Snapshot);
        client.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// The time that it takes to answer, if it has about so many bytes of parts.
    async fn probe_round_trip(&mut self, bytes: u64) -> Option<Duration> {
        let probe = async {
            // The first call also makes the connection.
            self.fetch_parts(&[]).await.ok().filter(|(response, _)| response.stored_bytes >= bytes / 2)?;
            let started = Instant::now();
            self.fetch_parts(&[]).await.ok().map(|_| started.elapsed())
        };
        let distance = timeout(PROBE_TIMEOUT, probe).await.ok().flatten();
        self.window_bytes = ASKED.0;
        distance
    }
}

async fn with_timeout<T>(
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<T, Status> {
    let response =
        timeout(SNAPSHOT_TIMEOUT, call).await.map_err(|_| Status::aborted("parts did not arrive"))?;
    response.map(tonic::Response::into_inner)
}

/// The collection of a snapshot.
struct PartFetcher<'a> {
    /// None while it works on the disk, or if that has panicked.
    incoming: Option<IncomingSnapshot>,
    arrival: &'a SnapshotProgress,
    /// The node that has the snapshot.
    owner: PartSource<'a>,
    /// The bytes that each node has sent.
    bytes_received: BTreeMap<NodeId, usize>,
}

/// Collects the snapshot whose list of pages has arrived from the leader. `members` are those that it knows.
pub(super) async fn fetch_from_leader(
    shared: &Shared,
    list: PathBuf,
    leader: NodeId,
    members: &[u8],
) -> Result<(IncomingSnapshot, Snapshot), Status> {
    let members: Vec<(NodeId, Member)> =
        codec::decode(members).map_err(|error| status::bad_field("members", &error.to_string()))?;
    let state = shared.state.clone();
    let path = list.clone();
    let opened = platform::blocking(move || {
        state.receive_snapshot(&path).inspect_err(|_| state.discard_received(&path))
    });
    let incoming = opened.await.map_err(task_status)?.map_err(data_loss)?;
    let incoming =
        incoming.ok_or_else(|| status::status(Reason::Overloaded, "another snapshot is being received"))?;
    fetch_missing_parts(incoming, &list, &shared.pool, &shared.snapshot_progress, leader, members).await
}

/// Collects the snapshot of a member for a node that has no state. It has at least this index. Without one, it has the whole
/// log of the leader.
pub(crate) async fn pull_snapshot(
    pool: &ConnectionPool,
    dir: &Path,
    node: NodeId,
    members: &BTreeMap<NodeId, Member>,
    index: Option<u64>,
) -> Result<Snapshot, Status> {
    let owner = PartSource { pool, node, member: members[&node].clone(), window_bytes: ASKED.0 };
    let request = pb::GetSnapshotRequest {
        header: owner.header(),
        index: index.unwrap_or(0),
        whole_log: index.is_none(),
    };
    let response = timeout(BUILD_SNAPSHOT_TIMEOUT, owner.client()?.get_snapshot(request)).await;
    let mut chunks = response.map_err(|_| Status::aborted("no answer"))??.into_inner();
    let mut bytes = Vec::new();
    while let Some(chunk) = with_timeout(async { chunks.message().await.map(tonic::Response::new) }).await? {
        bytes.extend_from_slice(&chunk.list);
    }
    let (dir, list, cluster) = (dir.to_path_buf(), dir.join("snap").join("list.part"), pool.cluster());
    let path = list.clone();
    let begin = move || {
        files::replace(&path, &bytes).and_then(|()| IncomingSnapshot::without_state(&dir, &path, cluster))
    };
    let incoming = platform::blocking(begin).await.map_err(task_status)?.map_err(data_loss)?;
    let members = members.clone().into_iter().collect();
    Ok(fetch_missing_parts(incoming, &list, pool, &SnapshotProgress::default(), node, members).await?.1)
}

async fn fetch_missing_parts(
    incoming: IncomingSnapshot,
    list: &Path,
    pool: &ConnectionPool,
    arrival: &SnapshotProgress,
    owner: NodeId,
    members: Vec<(NodeId, Member)>,
) -> Result<(IncomingSnapshot, Snapshot), Status> {
    let (bytes, present) = incoming.bytes();
    check_free_space(list, bytes, present)?;
    let others = members.into_iter().filter(|(node, _)| *node != pool.node());
    let mut others: Vec<PartSource<'_>> =
        others.map(|(node, member)| PartSource { pool, node, member, window_bytes: ASKED.0 }).collect();
    let position = others.iter().position(|other| other.node == owner);
    let owner =
        others.remove(position.ok_or_else(|| status::bad_field("members", "the leader is not among them"))?);
    let round_trips = join_all(others.iter_mut().map(|other| other.probe_round_trip(bytes))).await;
    let near =
        round_trips.into_iter().zip(others).filter_map(|(round_trip, other)| Some((round_trip?, other)));
    let mut near: Vec<(Duration, PartSource<'_>)> = near.collect();
    near.sort_by_key(|(round_trip, _)| *round_trip);
    let near = near.into_iter().take(MAX_OTHER_SOURCES).map(|(_, other)| other).collect();
    let mut fetcher =
        PartFetcher { incoming: Some(incoming), arrival, owner, bytes_received: BTreeMap::new() };
    if let Err(error) = fetcher.fetch_all(near).await {
        tracing::warn!(
            why = error.message(),
            "the parts of a snapshot stop arriving; it will be tried again"
        );
        fetcher.with_incoming(IncomingSnapshot::persist).await?;
        return Err(error);
    }
    let bytes_from: Vec<(NodeId, usize)> = std::mem::take(&mut fetcher.bytes_received)
        .into_iter()
        .filter(|bytes_received| bytes_received.1 > 0)
        .collect();
    tracing::info!(bytes, ?bytes_from, "the parts of a snapshot have arrived");
    let _reading = arrival.begin_install();
    let snapshot = fetcher.with_incoming(IncomingSnapshot::finish).await?;
    Ok((fetcher.incoming.expect("it has just worked"), snapshot))
}

fn data_loss(fault: Fault) -> Status {
    Status::data_loss(fault.to_string())
}

impl<'a> PartFetcher<'a> {
    async fn with_incoming<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut IncomingSnapshot) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Status> {
        let mut incoming =
            self.incoming.take().ok_or_else(|| Status::internal("collecting parts has panicked"))?;
        let (result, incoming) =
            platform::blocking(move || (work(&mut incoming), incoming)).await.map_err(task_status)?;
        self.incoming = Some(incoming);
        result.map_err(data_loss)
    }

    /// The parts that are lacking in the next pages that differ, or none at the end.
    async fn next_missing_parts(&mut self) -> Result<Option<Vec<PartId>>, Status> {
        let (range, snapshot) =
            self.with_incoming(|incoming| Ok((incoming.next_range()?, incoming.id()))).await?;
        let Some(Range { start: from, end: until }) = range else { return Ok(None) };
        let request = pb::ListPartsRequest {
            header: self.owner.header(),
            snapshot,
            from: Bytes::copy_from_slice(&from),
            until: Bytes::copy_from_slice(&until),
        };
        let listed = with_timeout(self.owner.client()?.list_parts(request)).await?.parts;
        let owners_parts = codec::decode(&listed).map_err(|error| Status::data_loss(error.to_string()))?;
        self.with_incoming(move |incoming| incoming.missing_parts(&from, &until, owners_parts))
            .await
            .map(Some)
    }

    /// Collects all parts that differ, from the owner and from these nodes.
    async fn fetch_all(&mut self, mut idle: Vec<PartSource<'a>>) -> Result<(), Status> {
        let owner = self.owner.node;
        idle.push(PartSource { member: self.owner.member.clone(), ..self.owner });
        // The parts that anybody may have, and those that another node has lacked.
        let mut wanted = Vec::new();
        let mut owner_only = Vec::new();
        let mut is_listing_done = false;
        let mut rates: BTreeMap<NodeId, Option<f64>> = idle.iter().map(|idle| (idle.node, None)).collect();
        let mut in_flight = FuturesUnordered::new();
        let mut listed_count = 0;
        let mut stored_count = 0;
        loop {
            while !is_listing_done && wanted.len() + owner_only.len() < MIN_WANTED_PARTS {
                let more = self.next_missing_parts().await?;
                is_listing_done = more.is_none();
                listed_count = listed_count + more.as_ref().map_or(0, Vec::len) as u64;
                wanted.extend(more.into_iter().flatten());
            }
            let (compared, pages) = self.incoming.as_ref().map_or((0, 0), IncomingSnapshot::progress);
            self.arrival
                .record_received(1_000 * compared * stored_count / listed_count.max(1), 1_000 * pages + 1);
            let others_rate: f64 =
                rates.iter().filter(|(node, _)| **node != owner).filter_map(|(_, rate)| *rate).sum();
            let is_owner_slower = rates[&owner].is_some_and(|rate| rate < others_rate);
            for mut source in std::mem::take(&mut idle) {
                let batch = match source.node == owner {
                    true if is_owner_slower || !owner_only.is_empty() => source.take_batch(&mut owner_only),
                    _ => source.take_batch(&mut wanted),
                };
                match batch.is_empty() {
                    true => idle.push(source),
                    false => in_flight.push(async move { (source.fetch_parts(&batch).await, source, batch) }),
                }
            }
            let Some((response, source, mut batch)) = in_flight.next().await else { break };
            let (response, rate) = match response {
                Ok((response, rate)) if !response.parts.is_empty() => (response, rate),
                failed if source.node == owner => return Err(failed.err().unwrap_or_else(incomplete)),
                _ => {
                    rates.remove(&source.node);
                    wanted.append(&mut batch);
                    continue;
                }
            };
            *self.bytes_received.entry(source.node).or_default() +=
                response.parts.iter().map(Bytes::len).sum::<usize>();
            let parts: Vec<_> =
                batch.drain(..response.parts.len().min(batch.len())).zip(response.parts).collect();
            let count = parts.len();
            let mut missing = self.with_incoming(|incoming| incoming.store_parts(parts)).await?;
            if source.node == owner && !missing.is_empty() {
                return Err(incomplete());
            }
            stored_count += (count - missing.len()) as u64;
            owner_only.append(&mut missing);
            wanted.append(&mut batch);
            rates.insert(source.node, Some(rate));
            idle.push(source);
        }
        self.arrival.record_received(1, 1);
        Ok(())
    }
}

fn incomplete() -> Status {
    Status::data_loss("a node does not have a part of its own snapshot")
}
