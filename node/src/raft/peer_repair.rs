//! Peer repair: fetches intact copies of damaged parts and journal records from other nodes.
//!
//! All nodes store the same bytes for a part, and its digest verifies them, so any peer will do. `log_repair`
//! fetches the entries of a damaged Raft log.

use super::transport::{ConnectionPool, TrafficClass};
use super::types::{Member, NodeId, decode_membership};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use host::fault::Fault;
use ledger::codec;
use proto::v1 as pb;
use state::{PartId, files, verify_part};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::runtime::Builder;
use tokio::time::timeout;

/// The timeout for fetching a part. Payments may be waiting for it.
const PART_TIMEOUT: Duration = Duration::from_secs(5);
const JOURNAL_FETCH_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout of `report_overruled`.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// The file from which a node knows its peers, if neither its log nor its state can be read.
const MEMBERS_FILE: &str = "MEMBERS";

/// Reads the members that were saved in a data directory. None if the file is missing or damaged.
pub(crate) fn load_members(dir: &Path) -> Option<BTreeMap<NodeId, Member>> {
    let bytes = files::read(&dir.join(MEMBERS_FILE)).ok()??;
    let body = files::strip_checksum(&bytes).ok()?;
    codec::decode(body).ok()
}

/// Saves the members in a data directory, unless it has them already.
pub(crate) fn save_members(dir: &Path, members: &BTreeMap<NodeId, Member>) -> Result<(), Fault> {
    if members.is_empty() || load_members(dir).as_ref() == Some(members) {
        return Ok(());
    }
    files::replace(&dir.join(MEMBERS_FILE), &files::with_checksum(codec::encode(members)))
}

/// The members in the encoded membership of a state.
pub(crate) fn members_of(membership: &[u8]) -> BTreeMap<NodeId, Member> {
    let stored = decode_membership(membership).unwrap_or_default();
    stored.nodes().map(|(node, member)| (*node, member.clone())).collect()
}

impl ConnectionPool {
    /// Asks all peers for the stored bytes of a part, and returns the first copy that matches its digest.
    pub(crate) async fn fetch_part(
        &self,
        members: &BTreeMap<NodeId, Member>,
        part: &PartId,
    ) -> Option<Bytes> {
        let wanted = Bytes::from(codec::encode(&std::slice::from_ref(part)));
        let (name, digest) = part;
        let others = members.iter().filter(|(node, _)| **node != self.node());
        let mut requests = FuturesUnordered::new();
        for (node, member) in others {
            let header = Some(self.header(*node, member));
            let wanted = wanted.clone();
            requests.push(async move {
                let mut client = self.client(*node, member, TrafficClass::Snapshot).ok()?;
                // A response always has the first part, however small the limit is.
                let response = client.get_parts(pb::GetPartsRequest { header, wanted, most_bytes: 1 }).await;
                response.ok()?.into_inner().parts.pop().filter(|stored| verify_part(name, stored, *digest))
            });
        }

        let first = async {
            loop {
                if let Some(stored) = requests.next().await? {
                    return Some(stored);
                }
            }
        };
        timeout(PART_TIMEOUT, first).await.ok()?
    }

    /// Fetches a part for a reader that blocks its thread. The reader may hold the ledger's lock, for which
    /// all other threads may come to wait. So the request has a thread and connections of its own.
    pub(crate) fn fetch_part_blocking(&self, membership: &[u8], part: &PartId) -> Option<Vec<u8>> {
        let fetch = || self.fetch_part_in_own_runtime(membership, part);
        host::run_blocking_in_place(|| std::thread::scope(|scope| scope.spawn(fetch).join().ok()?))
    }

    fn fetch_part_in_own_runtime(&self, membership: &[u8], part: &PartId) -> Option<Vec<u8>> {
        let runtime = Builder::new_current_thread().enable_all().build().ok()?;
        let stored = runtime
            .block_on(async { self.with_own_connections().fetch_part(&members_of(membership), part).await });
        runtime.shutdown_background();
        stored.map(Vec::from)
    }

    /// Tells the members that the leader's log conflicts with an entry that this node has applied. They warn
    /// their operators, who could otherwise mistake this node's stop for an ordinary failure.
    pub(crate) async fn report_overruled(&self, members: &BTreeMap<NodeId, Member>, index: u64) {
        let others = members.iter().filter(|(node, _)| **node != self.node());
        let reports = others.map(|(node, member)| async move {
            let request = pb::ReportOverruledRequest { header: Some(self.header(*node, member)), index };
            let mut client = self.client(*node, member, TrafficClass::Control).ok()?;
            timeout(REPORT_TIMEOUT, client.report_overruled(request)).await.ok()
        });
        futures::future::join_all(reports).await;
    }

    /// Fetches about `max_bytes` of a peer's journal from a log index on, as the peer stores them.
    pub(crate) async fn fetch_journal_records(
        &self,
        node: NodeId,
        member: &Member,
        from: u64,
        max_bytes: u32,
    ) -> Option<Bytes> {
        let request =
            pb::GetRecordsRequest { header: Some(self.header(node, member)), from, most_bytes: max_bytes };
        let mut client = self.client(node, member, TrafficClass::Snapshot).ok()?;
        Some(
            timeout(JOURNAL_FETCH_TIMEOUT, client.get_records(request))
                .await
                .ok()?
                .ok()?
                .into_inner()
                .records,
        )
    }
}
