//! Fetches the parts of a snapshot that this node lacks from its peers.
//!
//! Any peer may serve a part, because the part's digest proves that it is the right one. So several peers are
//! used at once, each with a window that adapts to what its link carries in a second. The snapshot's owner
//! lists the names of the parts, and serves those that the others lack. The owner is usually the leader,
//! whose bandwidth the payments need. So it serves other parts only if it is faster than all other peers
//! together.
//!
//! [`IncomingSnapshot`] compares and stores the parts, and `serve_snapshot` is the other side.

use crate::raft::network::SNAPSHOT_TIMEOUT;
use crate::raft::transport::{ConnectionPool, PeerChannel, TrafficClass};
use crate::raft::{Member, NodeId, SnapshotProgress};
use crate::service::shared::NodeContext;
use crate::service::{check_free_space, task_status};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use host::fault::Fault;
use ledger::codec;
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

/// A peer that does not answer the probes within this time is not used as a source.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of sources beside the owner.
const MAX_OTHER_SOURCES: usize = 4;
/// The initial and smallest number of bytes that are requested at once.
const MIN_WINDOW_BYTES: u32 = 16 << 10;
const MAX_WINDOW_BYTES: u32 = 4 << 20;
/// A window doubles after a faster response, and is halved after a slower one.
const TARGET_RESPONSE_TIME: Duration = Duration::from_secs(1);
/// The assumed minimum size of a part. It limits the number of part names in a request, which use bandwidth,
/// too.
const SMALL_PART_BYTES: usize = 512;
/// More names are listed while fewer parts than this wait to be fetched.
const MIN_WANTED_PARTS: usize = 2_048;
/// The timeout for a peer that must first build the snapshot.
const BUILD_SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);
/// The steps in which the progress of one page is reported.
const PROGRESS_STEPS_PER_PAGE: u64 = 1_000;

/// A peer from which parts are fetched.
struct PartSource<'a> {
    pool: &'a ConnectionPool,
    node: NodeId,
    member: Member,
    /// The bytes that are requested at once: about what its link carries in a second.
    window_bytes: u32,
}

/// The response of a source, with its measured throughput.
struct FetchedParts {
    response: pb::GetPartsResponse,
    bytes_per_second: f64,
}

impl<'a> PartSource<'a> {
    fn new(pool: &'a ConnectionPool, node: NodeId, member: Member) -> PartSource<'a> {
        PartSource { pool, node, member, window_bytes: MIN_WINDOW_BYTES }
    }

    /// Takes as many of the wanted parts as may fit into the window.
    fn take_batch(&self, wanted: &mut Vec<PartId>) -> Vec<PartId> {
        let count = wanted.len().min(self.window_bytes as usize / SMALL_PART_BYTES);
        wanted.drain(..count).collect()
    }

    /// Fetches as many of these parts as fit into the window, and adapts the window to the response time.
    async fn fetch_parts(&mut self, wanted: &[PartId]) -> Result<FetchedParts, Status> {
        let request = pb::GetPartsRequest {
            header: self.header(),
            wanted: codec::encode(&wanted).into(),
            most_bytes: self.window_bytes,
        };
        let started = Instant::now();
        let response = with_timeout(self.client()?.get_parts(request)).await?;
        let elapsed = started.elapsed();

        let window =
            if elapsed < TARGET_RESPONSE_TIME { self.window_bytes * 2 } else { self.window_bytes / 2 };
        self.window_bytes = window.clamp(MIN_WINDOW_BYTES, MAX_WINDOW_BYTES);
        let bytes_per_second = total_bytes(&response.parts) as f64 / elapsed.as_secs_f64().max(1e-6);
        Ok(FetchedParts { response, bytes_per_second })
    }

    fn header(&self) -> Option<pb::PeerHeader> {
        Some(self.pool.header(self.node, &self.member))
    }

    fn client(&self) -> Result<PeerClient<PeerChannel>, Status> {
        let client = self.pool.client(self.node, &self.member, TrafficClass::Snapshot);
        client.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// Measures the round-trip time. None if the peer is too slow, or stores less than half the bytes of the
    /// snapshot.
    async fn probe_round_trip(&mut self, snapshot_bytes: u64) -> Option<Duration> {
        let probe = async {
            // The first call also makes the connection, so only the second one is timed.
            let first = self.fetch_parts(&[]).await.ok()?;
            if first.response.stored_bytes < snapshot_bytes / 2 {
                return None;
            }
            let started = Instant::now();
            self.fetch_parts(&[]).await.ok()?;
            Some(started.elapsed())
        };
        let round_trip = timeout(PROBE_TIMEOUT, probe).await.ok().flatten();
        // Empty responses say nothing about the bandwidth.
        self.window_bytes = MIN_WINDOW_BYTES;
        round_trip
    }
}

fn total_bytes(parts: &[Bytes]) -> usize {
    parts.iter().map(Bytes::len).sum()
}

async fn with_timeout<T>(
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<T, Status> {
    let response =
        timeout(SNAPSHOT_TIMEOUT, call).await.map_err(|_| Status::aborted("parts did not arrive"))?;
    response.map(tonic::Response::into_inner)
}

/// The transfer of one snapshot's parts.
struct PartFetcher<'a> {
    /// None while a blocking task has it, or if that task has panicked.
    incoming: Option<IncomingSnapshot>,
    progress: &'a SnapshotProgress,
    /// The node that has the snapshot.
    owner: PartSource<'a>,
    /// The bytes that were received from each source.
    bytes_received: BTreeMap<NodeId, usize>,
}

/// Completes the snapshot whose list of pages has arrived from the leader. `members` is the leader's
/// membership, encoded.
pub(super) async fn fetch_from_leader(
    shared: &NodeContext,
    list: PathBuf,
    leader: NodeId,
    members: &[u8],
) -> Result<(IncomingSnapshot, Snapshot), Status> {
    let members: Vec<(NodeId, Member)> =
        codec::decode(members).map_err(|error| status::bad_field("members", error.to_string()))?;
    let state = shared.state.clone();
    let path = list.clone();
    let opened =
        host::blocking(move || state.receive_snapshot(&path).inspect_err(|_| state.discard_received(&path)));
    let incoming = opened.await.map_err(task_status)?.map_err(data_loss)?;
    let incoming =
        incoming.ok_or_else(|| status::status(Reason::Overloaded, "another snapshot is being received"))?;
    fetch_missing_parts(
        incoming,
        &list,
        &shared.pool,
        &shared.tasks.health.snapshot_progress,
        leader,
        members,
    )
    .await
}

/// Pulls a member's snapshot to repair a node that has no state. The snapshot covers at least `index`.
/// Without an index, it covers the leader's whole log.
pub(crate) async fn pull_snapshot(
    pool: &ConnectionPool,
    dir: &Path,
    node: NodeId,
    members: &BTreeMap<NodeId, Member>,
    index: Option<u64>,
) -> Result<Snapshot, Status> {
    let owner = PartSource::new(pool, node, members[&node].clone());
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

    let list = dir.join("snap").join("list.part");
    let dir = dir.to_path_buf();
    let cluster = pool.cluster();
    let path = list.clone();
    let begin = move || {
        files::replace(&path, &bytes)
            .and_then(|()| IncomingSnapshot::open_without_state(&dir, &path, cluster))
    };
    let incoming = host::blocking(begin).await.map_err(task_status)?.map_err(data_loss)?;
    let members = members.clone().into_iter().collect();
    let progress = SnapshotProgress::default();
    let (_, snapshot) = fetch_missing_parts(incoming, &list, pool, &progress, node, members).await?;
    Ok(snapshot)
}

/// Fetches all parts that `incoming` lacks, and finishes the snapshot. After an error, the parts that have
/// arrived are kept for the next attempt.
async fn fetch_missing_parts(
    incoming: IncomingSnapshot,
    list: &Path,
    pool: &ConnectionPool,
    progress: &SnapshotProgress,
    owner: NodeId,
    members: Vec<(NodeId, Member)>,
) -> Result<(IncomingSnapshot, Snapshot), Status> {
    let bytes = incoming.total_bytes();
    check_free_space(list, bytes, incoming.stored_bytes())?;

    let mut others: Vec<PartSource<'_>> = members
        .into_iter()
        .filter(|(node, _)| *node != pool.node())
        .map(|(node, member)| PartSource::new(pool, node, member))
        .collect();
    let Some(position) = others.iter().position(|other| other.node == owner) else {
        return Err(status::bad_field("members", "the leader is not among them"));
    };
    let owner = others.remove(position);
    let sources = nearest_sources(others, bytes).await;

    let mut fetcher =
        PartFetcher { incoming: Some(incoming), progress, owner, bytes_received: BTreeMap::new() };
    if let Err(error) = fetcher.fetch_all(sources).await {
        tracing::warn!(
            why = error.message(),
            "the parts of a snapshot stop arriving; it will be tried again"
        );
        fetcher.with_incoming(IncomingSnapshot::persist).await?;
        return Err(error);
    }

    let bytes_from: Vec<(NodeId, usize)> = std::mem::take(&mut fetcher.bytes_received)
        .into_iter()
        .filter(|(_, received)| *received > 0)
        .collect();
    tracing::info!(bytes, ?bytes_from, "the parts of a snapshot have arrived");
    let _installing = progress.begin_install();
    let snapshot = fetcher.with_incoming(IncomingSnapshot::finish).await?;
    Ok((fetcher.incoming.expect("`with_incoming` puts it back before it succeeds"), snapshot))
}

/// Probes all candidates, and returns the useful ones with the shortest round-trip times.
async fn nearest_sources(mut candidates: Vec<PartSource<'_>>, snapshot_bytes: u64) -> Vec<PartSource<'_>> {
    let probes = candidates.iter_mut().map(|source| source.probe_round_trip(snapshot_bytes));
    let round_trips = join_all(probes).await;
    let mut useful = Vec::new();
    for (source, round_trip) in candidates.into_iter().zip(round_trips) {
        if let Some(round_trip) = round_trip {
            useful.push((round_trip, source));
        }
    }
    useful.sort_by_key(|(round_trip, _)| *round_trip);
    useful.into_iter().take(MAX_OTHER_SOURCES).map(|(_, source)| source).collect()
}

fn data_loss(fault: Fault) -> Status {
    Status::data_loss(fault.to_string())
}

impl<'a> PartFetcher<'a> {
    /// Runs disk work on the incoming snapshot in a blocking task.
    async fn with_incoming<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut IncomingSnapshot) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Status> {
        let mut incoming =
            self.incoming.take().ok_or_else(|| Status::internal("collecting parts has panicked"))?;
        let (result, incoming) =
            host::blocking(move || (work(&mut incoming), incoming)).await.map_err(task_status)?;
        self.incoming = Some(incoming);
        result.map_err(data_loss)
    }

    /// Lists the parts that this node lacks in the next range of pages that differ. None after the last
    /// range.
    async fn next_missing_parts(&mut self) -> Result<Option<Vec<PartId>>, Status> {
        let (range, snapshot) =
            self.with_incoming(|incoming| Ok((incoming.next_differing_range()?, incoming.id()))).await?;
        let Some(Range { start: from, end: until }) = range else { return Ok(None) };
        let request = pb::ListPartsRequest {
            header: self.owner.header(),
            snapshot,
            from: Bytes::copy_from_slice(&from),
            until: Bytes::copy_from_slice(&until),
        };
        let listed = with_timeout(self.owner.client()?.list_parts(request)).await?.parts;
        let owners_parts = codec::decode(&listed).map_err(|error| Status::data_loss(error.to_string()))?;
        self.with_incoming(move |incoming| incoming.prune_and_list_missing(&from, &until, owners_parts))
            .await
            .map(Some)
    }

    /// Fetches all missing parts from the owner and from these other sources.
    async fn fetch_all(&mut self, mut idle: Vec<PartSource<'a>>) -> Result<(), Status> {
        let owner = self.owner.node;
        idle.push(PartSource { member: self.owner.member.clone(), ..self.owner });
        // The parts that any source may have.
        let mut wanted = Vec::new();
        // The parts that another source did not have.
        let mut owner_only = Vec::new();
        let mut is_listing_done = false;
        let mut rates: BTreeMap<NodeId, Option<f64>> =
            idle.iter().map(|source| (source.node, None)).collect();
        let mut in_flight = FuturesUnordered::new();
        let mut listed_count = 0;
        let mut stored_count = 0;
        loop {
            // List enough parts to keep all sources busy.
            while !is_listing_done && wanted.len() + owner_only.len() < MIN_WANTED_PARTS {
                match self.next_missing_parts().await? {
                    Some(missing) => {
                        listed_count += missing.len() as u64;
                        wanted.extend(missing);
                    }
                    None => is_listing_done = true,
                }
            }
            self.report_progress(stored_count, listed_count);

            // Give each idle source a batch.
            let others_rate: f64 =
                rates.iter().filter(|(node, _)| **node != owner).filter_map(|(_, rate)| *rate).sum();
            let is_owner_slower = rates[&owner].is_some_and(|rate| rate < others_rate);
            for mut source in std::mem::take(&mut idle) {
                let batch = if source.node == owner && (is_owner_slower || !owner_only.is_empty()) {
                    source.take_batch(&mut owner_only)
                } else {
                    source.take_batch(&mut wanted)
                };
                if batch.is_empty() {
                    idle.push(source);
                } else {
                    in_flight.push(async move { (source.fetch_parts(&batch).await, source, batch) });
                }
            }

            // Wait for a response. A source that fails is dropped, but the transfer cannot do without the
            // owner.
            let Some((result, source, mut batch)) = in_flight.next().await else { break };
            let FetchedParts { response, bytes_per_second } = match result {
                Ok(fetched) if !fetched.response.parts.is_empty() => fetched,
                Ok(_) if source.node == owner => return Err(owner_lacks_part_error()),
                Err(error) if source.node == owner => return Err(error),
                _ => {
                    rates.remove(&source.node);
                    wanted.append(&mut batch);
                    continue;
                }
            };

            // Store its parts, and requeue the rest of the batch.
            *self.bytes_received.entry(source.node).or_default() += total_bytes(&response.parts);
            let count = response.parts.len().min(batch.len());
            let parts: Vec<_> = batch.drain(..count).zip(response.parts).collect();
            let mut missing = self.with_incoming(|incoming| incoming.store_parts(parts)).await?;
            if source.node == owner && !missing.is_empty() {
                return Err(owner_lacks_part_error());
            }
            stored_count += (count - missing.len()) as u64;
            owner_only.append(&mut missing);
            wanted.append(&mut batch);
            rates.insert(source.node, Some(bytes_per_second));
            idle.push(source);
        }
        self.progress.record_received(1, 1);
        Ok(())
    }

    /// Estimates the progress from the pages that were compared and the share of their parts that is stored.
    fn report_progress(&self, stored_count: u64, listed_count: u64) {
        let compared = self.incoming.as_ref().map_or(0, IncomingSnapshot::compared_page_count);
        let pages = self.incoming.as_ref().map_or(0, IncomingSnapshot::page_count);
        let done = PROGRESS_STEPS_PER_PAGE * compared * stored_count / listed_count.max(1);
        self.progress.record_received(done, PROGRESS_STEPS_PER_PAGE * pages + 1);
    }
}

fn owner_lacks_part_error() -> Status {
    Status::data_loss("a node does not have a part of its own snapshot")
}
