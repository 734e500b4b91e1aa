//! Asks other nodes for the bytes that are damaged here.

use super::transport::{ConnectionPool, TrafficClass};
use super::types::{Member, NodeId, membership_from};
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ledger::codec;
use platform::fault::Fault;
use proto::v1 as pb;
use state::{PartId, files, verify_part};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::runtime::{Builder, Handle, RuntimeFlavor};
use tokio::time::timeout;

/// The longest wait for a part. Payments may wait for it, too.
const PART_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest wait for records of the journal.
const RECORDS_TIMEOUT: Duration = Duration::from_secs(30);

/// The file from which a node knows whom to ask, if neither its log nor its state can be read.
const MEMBERS_FILE: &str = "MEMBERS";

/// The members that were noted in a data directory. None if the file is gone or damaged.
pub(crate) fn load_members(dir: &Path) -> Option<BTreeMap<NodeId, Member>> {
    codec::decode(files::strip_checksum(&files::read(&dir.join(MEMBERS_FILE)).ok()??).ok()?).ok()
}

/// Notes the members in a data directory, unless it has them.
pub(crate) fn save_members(dir: &Path, members: &BTreeMap<NodeId, Member>) -> Result<(), Fault> {
    match members.is_empty() || load_members(dir).as_ref() == Some(members) {
        true => Ok(()),
        false => files::replace(&dir.join(MEMBERS_FILE), &files::with_checksum(codec::encode(members))),
    }
}

/// The members that a state names.
pub(crate) fn members_of(membership: &[u8]) -> BTreeMap<NodeId, Member> {
    let stored = membership_from(membership).unwrap_or_default();
    stored.nodes().map(|(node, member)| (*node, member.clone())).collect()
}

impl ConnectionPool {
    /// The stored bytes of a part, from the first member that has them.
    pub(crate) async fn fetch_part(
        &self,
        members: &BTreeMap<NodeId, Member>,
        part: &PartId,
    ) -> Option<Bytes> {
        let wanted = Bytes::from(codec::encode(&std::slice::from_ref(part)));
        let others = members.iter().filter(|(node, _)| **node != self.node());
        let mut requests = FuturesUnordered::new();
        for (node, member) in others {
            let header = Some(self.header(*node, member));
            let wanted = wanted.clone();
            requests.push(async move {
                let mut client = self.client(*node, member, TrafficClass::Snapshot).ok()?;
                let response = client.get_parts(pb::GetPartsRequest { header, wanted, most_bytes: 1 }).await;
                response.ok()?.into_inner().parts.pop().filter(|stored| verify_part(&part.0, stored, part.1))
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

    /// The same for a reader that blocks its thread. It may hold the ledger's lock, for which all other threads may come
    /// to wait. So the question has a thread and connections of its own.
    pub(crate) fn fetch_part_blocking(&self, membership: &[u8], part: &PartId) -> Option<Vec<u8>> {
        let fetch = || {
            let runtime = Builder::new_current_thread().enable_all().build().ok()?;
            let stored = runtime.block_on(async {
                self.with_own_connections().fetch_part(&members_of(membership), part).await
            });
            runtime.shutdown_background();
            stored.map(Vec::from)
        };
        let wait = || std::thread::scope(|scope| scope.spawn(fetch).join().ok()?);
        match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
            Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(wait),
            _ => wait(),
        }
    }

    /// About so many bytes of a member's journal from an index on, as it stores them.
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
        Some(timeout(RECORDS_TIMEOUT, client.get_records(request)).await.ok()?.ok()?.into_inner().records)
    }
}
