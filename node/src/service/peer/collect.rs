//! Asks other nodes for the parts of a snapshot that this node lacks (`node/state/src/incoming.rs`).
//!
//! Any node may have a part, because its digest says if it is the right one. So several are asked at once, each for as much
//! as its line carries in a second. The snapshot's owner sends the names of the parts, and the parts that others lack. It is
//! mostly the leader, whose line the payments need. So it sends more only if it is faster than all others together.

use crate::raft::network::SNAPSHOT_TIMEOUT;
use crate::raft::transport::{ConnectionPool, PeerChannel, TrafficClass};
use crate::raft::{Arrival, Member, NodeId};
use crate::service::{check_room, task_status};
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
use state::{Incoming, Named, Snapshot, files};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::Status;

/// The longest time in which a node must answer to be near.
const NEAR_MAX: Duration = Duration::from_secs(1);
/// The most nodes that are asked beside the owner.
const OTHERS_MAX: usize = 4;
/// The bytes that are asked for at once: at first, and at most.
const ASKED: (u32, u32) = (16 << 10, 4 << 20);
/// The time that an answer should take.
const PACE: Duration = Duration::from_secs(1);
/// More names are asked for while fewer parts are wanted.
const WANTED_MIN: usize = 2_048;
/// The longest time in which a node takes a snapshot for another one.
const TAKING_MAX: Duration = Duration::from_secs(60);

/// A node that is asked for parts.
struct Supplier<'a> {
    pool: &'a ConnectionPool,
    node: NodeId,
    member: Member,
    /// The bytes that its line carries in about a second.
    asked: u32,
}

impl Supplier<'_> {
    /// Takes as many of the wanted parts as the line carries quickly.
    fn share(&self, wanted: &mut Vec<Named>) -> Vec<Named> {
        // Parts are rarely shorter, and names take a line's time, too.
        wanted.drain(..wanted.len().min(self.asked as usize / 512)).collect()
    }

    /// Asks for the first of these parts. Also returns the bytes that came in a second.
    async fn ask(&mut self, wanted: &[Named]) -> Result<(pb::GetPartsResponse, f64), Status> {
        let request = pb::GetPartsRequest {
            header: self.header(),
            wanted: codec::encode(&wanted).into(),
            most_bytes: self.asked,
        };
        let begun = Instant::now();
        let answer = in_time(self.client()?.get_parts(request)).await?;
        self.asked =
            if begun.elapsed() < PACE { self.asked * 2 } else { self.asked / 2 }.clamp(ASKED.0, ASKED.1);
        let rate = answer.parts.iter().map(Bytes::len).sum::<usize>() as f64
            / begun.elapsed().as_secs_f64().max(1e-6);
        Ok((answer, rate))
    }

    fn header(&self) -> Option<pb::PeerHeader> {
        Some(self.pool.header(self.node, &self.member))
    }

    fn client(&self) -> Result<PeerClient<PeerChannel>, Status> {
        let client = self.pool.client(self.node, &self.member, TrafficClass::Snapshot);
        client.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// The time that it takes to answer, if it has about so many bytes of parts.
    async fn distance(&mut self, bytes: u64) -> Option<Duration> {
        let asked = async {
            // The first call also makes the connection.
            self.ask(&[]).await.ok().filter(|(answer, _)| answer.stored_bytes >= bytes / 2)?;
            let begun = Instant::now();
            self.ask(&[]).await.ok().map(|_| begun.elapsed())
        };
        let distance = timeout(NEAR_MAX, asked).await.ok().flatten();
        self.asked = ASKED.0;
        distance
    }
}

async fn in_time<T>(call: impl Future<Output = Result<tonic::Response<T>, Status>>) -> Result<T, Status> {
    let answer =
        timeout(SNAPSHOT_TIMEOUT, call).await.map_err(|_| Status::aborted("parts did not arrive"))?;
    answer.map(tonic::Response::into_inner)
}

/// The collection of a snapshot.
struct Collector<'a> {
    /// None while it works on the disk, or if that has panicked.
    incoming: Option<Incoming>,
    arrival: &'a Arrival,
    /// The node that has the snapshot.
    owner: Supplier<'a>,
    /// The bytes that each node has sent.
    sent: BTreeMap<NodeId, usize>,
}

/// Collects the snapshot whose list of pages has arrived from the leader. `members` are those that it knows.
pub(super) async fn collect(
    shared: &Shared,
    list: PathBuf,
    leader: NodeId,
    members: &[u8],
) -> Result<(Incoming, Snapshot), Status> {
    let members: Vec<(NodeId, Member)> =
        codec::decode(members).map_err(|error| status::bad_field("members", &error.to_string()))?;
    let state = shared.state.clone();
    let path = list.clone();
    let begun =
        platform::blocking(move || state.incoming(&path).inspect_err(|_| state.discard_received(&path)));
    let incoming = begun.await.map_err(task_status)?.map_err(lost)?;
    let incoming =
        incoming.ok_or_else(|| status::status(Reason::Overloaded, "another snapshot is being received"))?;
    complete(incoming, &list, &shared.pool, &shared.arrival, leader, members).await
}

/// Collects the snapshot of a member for a node that has no state. It has at least this index. Without one, it has the whole
/// log of the leader.
pub(crate) async fn pull(
    pool: &ConnectionPool,
    dir: &Path,
    node: NodeId,
    members: &BTreeMap<NodeId, Member>,
    index: Option<u64>,
) -> Result<Snapshot, Status> {
    let owner = Supplier { pool, node, member: members[&node].clone(), asked: ASKED.0 };
    let request = pb::GetSnapshotRequest {
        header: owner.header(),
        index: index.unwrap_or(0),
        whole_log: index.is_none(),
    };
    let taken = timeout(TAKING_MAX, owner.client()?.get_snapshot(request)).await;
    let mut pieces = taken.map_err(|_| Status::aborted("no answer"))??.into_inner();
    let mut bytes = Vec::new();
    while let Some(piece) = in_time(async { pieces.message().await.map(tonic::Response::new) }).await? {
        bytes.extend_from_slice(&piece.list);
    }
    let (dir, list, cluster) = (dir.to_path_buf(), dir.join("snap").join("list.part"), pool.cluster());
    let path = list.clone();
    let begin =
        move || files::replace(&path, &bytes).and_then(|()| Incoming::without_state(&dir, &path, cluster));
    let incoming = platform::blocking(begin).await.map_err(task_status)?.map_err(lost)?;
    let members = members.clone().into_iter().collect();
    Ok(complete(incoming, &list, pool, &Arrival::default(), node, members).await?.1)
}

async fn complete(
    incoming: Incoming,
    list: &Path,
    pool: &ConnectionPool,
    arrival: &Arrival,
    owner: NodeId,
    members: Vec<(NodeId, Member)>,
) -> Result<(Incoming, Snapshot), Status> {
    let (bytes, there) = incoming.bytes();
    check_room(list, bytes, there)?;
    let others = members.into_iter().filter(|(node, _)| *node != pool.node());
    let mut others: Vec<Supplier<'_>> =
        others.map(|(node, member)| Supplier { pool, node, member, asked: ASKED.0 }).collect();
    let place = others.iter().position(|other| other.node == owner);
    let owner =
        others.remove(place.ok_or_else(|| status::bad_field("members", "the leader is not among them"))?);
    let distances = join_all(others.iter_mut().map(|other| other.distance(bytes))).await;
    let near = distances.into_iter().zip(others).filter_map(|(distance, other)| Some((distance?, other)));
    let mut near: Vec<(Duration, Supplier<'_>)> = near.collect();
    near.sort_by_key(|(distance, _)| *distance);
    let near = near.into_iter().take(OTHERS_MAX).map(|(_, other)| other).collect();
    let mut collector = Collector { incoming: Some(incoming), arrival, owner, sent: BTreeMap::new() };
    if let Err(broken) = collector.all(near).await {
        tracing::warn!(
            why = broken.message(),
            "the parts of a snapshot stop arriving; it will be tried again"
        );
        collector.on_disk(Incoming::keep).await?;
        return Err(broken);
    }
    let bytes_from: Vec<(NodeId, usize)> =
        std::mem::take(&mut collector.sent).into_iter().filter(|sent| sent.1 > 0).collect();
    tracing::info!(bytes, ?bytes_from, "the parts of a snapshot have arrived");
    let _reading = arrival.reading();
    let snapshot = collector.on_disk(Incoming::finish).await?;
    Ok((collector.incoming.expect("it has just worked"), snapshot))
}

fn lost(fault: Fault) -> Status {
    Status::data_loss(fault.to_string())
}

impl<'a> Collector<'a> {
    async fn on_disk<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut Incoming) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Status> {
        let mut incoming =
            self.incoming.take().ok_or_else(|| Status::internal("collecting parts has panicked"))?;
        let (done, incoming) =
            platform::blocking(move || (work(&mut incoming), incoming)).await.map_err(task_status)?;
        self.incoming = Some(incoming);
        done.map_err(lost)
    }

    /// The parts that are lacking in the next pages that differ, or none at the end.
    async fn lacking(&mut self) -> Result<Option<Vec<Named>>, Status> {
        let (range, snapshot) = self.on_disk(|incoming| Ok((incoming.next_range()?, incoming.id()))).await?;
        let Some(Range { start: from, end: until }) = range else { return Ok(None) };
        let request = pb::ListPartsRequest {
            header: self.owner.header(),
            snapshot,
            from: Bytes::copy_from_slice(&from),
            until: Bytes::copy_from_slice(&until),
        };
        let listed = in_time(self.owner.client()?.list_parts(request)).await?.parts;
        let theirs = codec::decode(&listed).map_err(|error| Status::data_loss(error.to_string()))?;
        self.on_disk(move |incoming| incoming.lacking(&from, &until, theirs)).await.map(Some)
    }

    /// Collects all parts that differ, from the owner and from these nodes.
    async fn all(&mut self, mut idle: Vec<Supplier<'a>>) -> Result<(), Status> {
        let owner = self.owner.node;
        idle.push(Supplier { member: self.owner.member.clone(), ..self.owner });
        // The parts that anybody may have, and those that another node has lacked.
        let mut wanted = Vec::new();
        let mut rare = Vec::new();
        let mut is_listed = false;
        let mut rates: BTreeMap<NodeId, Option<f64>> = idle.iter().map(|idle| (idle.node, None)).collect();
        let mut asking = FuturesUnordered::new();
        let mut listed = 0;
        let mut taken = 0;
        loop {
            while !is_listed && wanted.len() + rare.len() < WANTED_MIN {
                let more = self.lacking().await?;
                is_listed = more.is_none();
                listed = listed + more.as_ref().map_or(0, Vec::len) as u64;
                wanted.extend(more.into_iter().flatten());
            }
            let (compared, pages) = self.incoming.as_ref().map_or((0, 0), Incoming::progress);
            self.arrival.reached(1_000 * compared * taken / listed.max(1), 1_000 * pages + 1);
            let others: f64 =
                rates.iter().filter(|(node, _)| **node != owner).filter_map(|(_, rate)| *rate).sum();
            let is_spared = rates[&owner].is_some_and(|rate| rate < others);
            for mut supplier in std::mem::take(&mut idle) {
                let share = match supplier.node == owner {
                    true if is_spared || !rare.is_empty() => supplier.share(&mut rare),
                    _ => supplier.share(&mut wanted),
                };
                match share.is_empty() {
                    true => idle.push(supplier),
                    false => asking.push(async move { (supplier.ask(&share).await, supplier, share) }),
                }
            }
            let Some((answer, supplier, mut share)) = asking.next().await else { break };
            let (answer, rate) = match answer {
                Ok((answer, rate)) if !answer.parts.is_empty() => (answer, rate),
                failed if supplier.node == owner => return Err(failed.err().unwrap_or_else(incomplete)),
                _ => {
                    rates.remove(&supplier.node);
                    wanted.append(&mut share);
                    continue;
                }
            };
            *self.sent.entry(supplier.node).or_default() +=
                answer.parts.iter().map(Bytes::len).sum::<usize>();
            let parts: Vec<_> =
                share.drain(..answer.parts.len().min(share.len())).zip(answer.parts).collect();
            let count = parts.len();
            let mut missing = self.on_disk(|incoming| incoming.take(parts)).await?;
            if supplier.node == owner && !missing.is_empty() {
                return Err(incomplete());
            }
            taken += (count - missing.len()) as u64;
            rare.append(&mut missing);
            wanted.append(&mut share);
            rates.insert(supplier.node, Some(rate));
            idle.push(supplier);
        }
        self.arrival.reached(1, 1);
        Ok(())
    }
}

fn incomplete() -> Status {
    Status::data_loss("a node does not have a part of its own snapshot")
}
