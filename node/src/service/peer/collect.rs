//! Asks other nodes for the parts of a snapshot that this node lacks (`node/state/src/incoming.rs`).
//!
//! Any node may have a part, because its digest says if it is the right one. So the nearest node that has a ledger is
//! asked first. The leader sends the rest, and the names of the parts.

use crate::raft::network::SNAPSHOT_TIMEOUT;
use crate::raft::transport::{PeerChannel, TrafficClass};
use crate::raft::{Member, NodeId};
use crate::service::{check_room, task_status};
use crate::shared::Shared;
use bytes::Bytes;
use futures::future::join_all;
use ledger::codec;
use platform::fault::Fault;
use proto::status;
use proto::v1::peer_client::PeerClient;
use proto::v1::{self as pb, Reason};
use state::{Incoming, Named, Snapshot};
use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::Status;

/// The longest time in which a node must answer to be near.
const NEAR_MAX: Duration = Duration::from_secs(1);
/// Another node may be so much farther than the leader, whose line the payments need.
const LEADER_SPARED: Duration = Duration::from_millis(10);
/// The bytes that are asked for at once: at first, and at most.
const ASKED: (u32, u32) = (16 << 10, 4 << 20);
/// The time that an answer should take.
const PACE: Duration = Duration::from_secs(1);
/// Steps of the progress in a page.
const STEPS: u64 = 128;

/// A node that is asked for parts.
struct Supplier {
    node: NodeId,
    member: Member,
    /// The bytes that its line carries in about a second.
    asked: u32,
    /// The bytes that it has sent.
    sent: u64,
}

impl Supplier {
    /// Asks for the first of these parts, as many as the line carries quickly.
    async fn ask(&mut self, shared: &Shared, wanted: &[Named]) -> Result<pb::GetPartsResponse, Status> {
        // Parts are rarely shorter, and names take a line's time, too.
        let wanted = &wanted[..wanted.len().min(self.asked as usize / 512)];
        let (header, wanted) =
            (Some(shared.pool.header(self.node, &self.member)), codec::encode(&wanted).into());
        let request = pb::GetPartsRequest { header, wanted, most_bytes: self.asked };
        let begun = Instant::now();
        let answer = in_time(self.client(shared)?.get_parts(request)).await?;
        self.sent += answer.parts.iter().map(|part| part.len() as u64).sum::<u64>();
        self.asked =
            if begun.elapsed() < PACE { self.asked * 2 } else { self.asked / 2 }.clamp(ASKED.0, ASKED.1);
        Ok(answer)
    }

    fn client(&self, shared: &Shared) -> Result<PeerClient<PeerChannel>, Status> {
        let client = shared.pool.client(self.node, &self.member, TrafficClass::Snapshot);
        client.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// The time that it takes to answer, if it has about so many bytes of parts.
    async fn distance(&mut self, shared: &Shared, bytes: u64) -> Option<Duration> {
        let asked = async {
            // The first call also makes the connection.
            self.ask(shared, &[]).await.ok().filter(|answer| answer.stored_bytes >= bytes / 2)?;
            let begun = Instant::now();
            self.ask(shared, &[]).await.ok().map(|_| begun.elapsed())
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
    shared: &'a Shared,
    /// None while it works on the disk, or if that has panicked.
    incoming: Option<Incoming>,
    leader: Supplier,
    /// Other nodes that are as near as the leader, the nearest one last.
    near: Vec<Supplier>,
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
    let (state, path) = (shared.state.clone(), list.clone());
    let begun =
        platform::blocking(move || state.incoming(&path).inspect_err(|_| state.discard_received(&path)));
    let incoming = begun.await.map_err(task_status)?.map_err(lost)?;
    let incoming =
        incoming.ok_or_else(|| status::status(Reason::Overloaded, "another snapshot is being received"))?;
    let (bytes, there) = incoming.bytes();
    check_room(&list, bytes, there)?;
    let others = members.into_iter().filter(|(node, _)| *node != shared.pool.node());
    let mut others: Vec<Supplier> =
        others.map(|(node, member)| Supplier { node, member, asked: ASKED.0, sent: 0 }).collect();
    let place = others.iter().position(|other| other.node == leader);
    let place = place.ok_or_else(|| status::bad_field("members", "the leader is not among them"))?;
    let mut distances = join_all(others.iter_mut().map(|other| other.distance(shared, bytes))).await;
    let (leader, farthest) =
        (others.remove(place), distances.remove(place).unwrap_or(NEAR_MAX) + LEADER_SPARED);
    let near = distances.into_iter().zip(others).filter_map(|(distance, other)| Some((distance?, other)));
    let mut near: Vec<(Duration, Supplier)> = near.filter(|(distance, _)| *distance <= farthest).collect();
    near.sort_by_key(|(distance, _)| std::cmp::Reverse(*distance));
    let near = near.into_iter().map(|(_, other)| other).collect();
    let mut collector = Collector { shared, incoming: Some(incoming), leader, near };
    if let Err(broken) = collector.all().await {
        tracing::warn!(
            why = broken.message(),
            "the parts of a snapshot stop arriving; the leader will try again"
        );
        collector.on_disk(Incoming::keep).await?;
        return Err(broken);
    }
    let suppliers = collector.near.iter().chain([&collector.leader]).filter(|supplier| supplier.sent > 0);
    let bytes_from: Vec<(NodeId, u64)> = suppliers.map(|supplier| (supplier.node, supplier.sent)).collect();
    tracing::info!(bytes, ?bytes_from, "the parts of a snapshot have arrived");
    let _reading = shared.arrival.reading();
    let snapshot = collector.on_disk(Incoming::finish).await?;
    Ok((collector.incoming.expect("it has just worked"), snapshot))
}

fn lost(fault: Fault) -> Status {
    Status::data_loss(fault.to_string())
}

impl Collector<'_> {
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

    /// Collects all parts that differ.
    async fn all(&mut self) -> Result<(), Status> {
        let shared = self.shared;
        let (snapshot, (mut done, pages)) =
            self.on_disk(|incoming| Ok((incoming.id(), incoming.progress()))).await?;
        loop {
            let (range, (reached, _)) =
                self.on_disk(|incoming| Ok((incoming.next_range()?, incoming.progress()))).await?;
            let Some(Range { start: from, end: until }) = range else { break };
            let request = pb::ListPartsRequest {
                header: Some(shared.pool.header(self.leader.node, &self.leader.member)),
                snapshot: snapshot.clone(),
                from: Bytes::copy_from_slice(&from),
                until: Bytes::copy_from_slice(&until),
            };
            let listed = in_time(self.leader.client(shared)?.list_parts(request)).await?.parts;
            let theirs = codec::decode(&listed).map_err(|error| Status::data_loss(error.to_string()))?;
            let wanted = self.on_disk(move |incoming| incoming.lacking(&from, &until, theirs)).await?;
            let all = wanted.len().max(1) as u64;
            let tell = |left: usize| {
                let steps = STEPS * reached - STEPS * (reached - done) * left as u64 / all;
                shared.arrival.reached(steps, STEPS * pages + 1);
            };
            self.parts(wanted, tell).await?;
            done = reached;
        }
        shared.arrival.reached(STEPS * pages + 1, STEPS * pages + 1);
        Ok(())
    }

    /// Collects these parts. `tell` hears how many are left.
    async fn parts(&mut self, mut wanted: Vec<Named>, tell: impl Fn(usize)) -> Result<(), Status> {
        let mut elsewhere = Vec::new();
        while !wanted.is_empty()
            && let Some(nearest) = self.near.last_mut()
        {
            tell(wanted.len() + elsewhere.len());
            match nearest.ask(self.shared, &wanted).await {
                Ok(answer) if !answer.parts.is_empty() => {
                    elsewhere.extend(self.take(&mut wanted, answer).await?)
                }
                _ => drop(self.near.pop()),
            }
        }
        wanted.append(&mut elsewhere);
        while !wanted.is_empty() {
            tell(wanted.len());
            let answer = self.leader.ask(self.shared, &wanted).await?;
            if answer.parts.is_empty() || !self.take(&mut wanted, answer).await?.is_empty() {
                return Err(Status::data_loss("the leader does not have a part of its snapshot"));
            }
        }
        Ok(())
    }

    /// Takes the parts of an answer off those that are wanted. Returns those that it does not have.
    async fn take(
        &mut self,
        wanted: &mut Vec<Named>,
        answer: pb::GetPartsResponse,
    ) -> Result<Vec<Named>, Status> {
        let parts = wanted.drain(..answer.parts.len().min(wanted.len())).zip(answer.parts).collect();
        self.on_disk(|incoming| incoming.take(parts)).await
    }
}
