//! Passes revocation lists between nodes, so that a list that an operator gives to one node reaches all.
//!
//! Members fetch them from each other. A new node is given them before it joins, because the leader trusts each member to
//! check its clients.

use super::{fault_status, task_status};
use crate::raft::transport::TrafficClass;
use crate::raft::{Member, NodeId};
use crate::shared::Shared;
use bytes::Bytes;
use proto::v1 as pb;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The timeout for passing revocation lists from one node to another.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of another node's revocation lists.
const MAX_LISTS_BYTES: usize = 8 << 20;

impl Shared {
    /// True until this node has learnt the members of its cluster.
    pub(super) fn is_joining(&self) -> bool {
        *self.applied.borrow() == 0 && self.consensus.status().members.is_empty()
    }

    /// Gives this node's revocation lists to a node that is about to join. They are in force there once it has answered.
    pub(super) async fn send_revocation_lists(&self, node: NodeId, member: &Member) -> Result<(), Status> {
        let lists = self.pool.certificate().map(|certificate| certificate.revocations.lists());
        let Some(lists) = lists.filter(|lists| !lists.is_empty()) else { return Ok(()) };
        let client = self.pool.client_at(node, member.peer.clone(), TrafficClass::Control);
        let client = client.map_err(|error| Status::unavailable(error.to_string()))?;
        let mut client = client.max_decoding_message_size(MAX_LISTS_BYTES);
        let request = pb::RevocationListsRequest { header: Some(self.pool.header(node, member)), lists };
        let response = tokio::time::timeout(TRANSFER_TIMEOUT, client.revocation_lists(request)).await;
        response.map_err(|_| Status::deadline_exceeded("no answer"))?.map(drop)
    }

    /// Adds the lists that another node has sent, if this one is joining. A member takes lists only from members.
    pub(super) async fn receive_revocation_lists(&self, lists: Bytes) -> Result<(), Status> {
        let Some(certificate) = self.pool.certificate().cloned() else { return Ok(()) };
        if lists.is_empty() || !self.is_joining() {
            return Ok(());
        }
        let stored = host::blocking(move || certificate.revocations.add(&lists)).await;
        stored.map_err(task_status)?.map(drop).map_err(fault_status)
    }

    /// Fetches the revocation lists of another node in the background, if their hash is new. Adds them to this node's.
    pub(crate) fn fetch_revocation_lists(self: &Arc<Self>, node: NodeId, member: &Member, hash: &Bytes) {
        let Some(certificate) = self.pool.certificate().cloned() else { return };
        if !certificate.revocations.should_fetch(node, hash) {
            return;
        }
        let shared = self.clone();
        let address = self.pool.resolve(node, member).peer;
        let request =
            pb::RevocationListsRequest { header: Some(self.pool.header(node, member)), lists: Bytes::new() };
        host::spawn(async move {
            let fetch = async {
                let client = shared.pool.client_at(node, address, TrafficClass::Control);
                let client = client.map_err(|error| error.to_string())?;
                let mut client = client.max_decoding_message_size(MAX_LISTS_BYTES);
                let response = tokio::time::timeout(TRANSFER_TIMEOUT, client.revocation_lists(request)).await;
                let response = response.map_err(|elapsed| elapsed.to_string())?;
                let lists = response.map_err(|status| status.message().to_owned())?.into_inner().lists;

                let stored = host::blocking(move || certificate.revocations.add(&lists)).await;
                stored.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
            };
            match fetch.await {
                Ok(false) => {}
                Ok(true) => {
                    if let Some(log) = shared.admin_log.get() {
                        let what = "give a newer revocation list to this node";
                        log.record(&format!("node/{node}"), what, "taken");
                    }
                }
                Err(error) => {
                    tracing::warn!(node, error, "revocation lists cannot be fetched from another node");
                    if let Some(certificate) = shared.pool.certificate() {
                        certificate.revocations.allow_refetch(node);
                    }
                }
            }
        });
    }
}
