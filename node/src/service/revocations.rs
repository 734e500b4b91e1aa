//! Fetches revocation lists from other nodes, so that a list that an operator gives to one node reaches all.

use crate::raft::transport::TrafficClass;
use crate::raft::{Member, NodeId};
use crate::shared::Shared;
use bytes::Bytes;
use proto::v1 as pb;
use std::sync::Arc;
use std::time::Duration;

/// The timeout for receiving another node's revocation lists.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of another node's revocation lists.
const MAX_LISTS_BYTES: usize = 8 << 20;

impl Shared {
    /// Fetches the revocation lists of another node in the background, if their hash is new. Adds them to this node's.
    pub(crate) fn fetch_revocation_lists(self: &Arc<Self>, node: NodeId, member: &Member, hash: &Bytes) {
        let Some(certificate) = self.pool.certificate().cloned() else { return };
        if !certificate.revocations.should_fetch(node, hash) {
            return;
        }
        let shared = self.clone();
        let address = self.pool.resolve(node, member).peer;
        let request = pb::RevocationListsRequest { header: Some(self.pool.header(node, member)) };
        host::spawn(async move {
            let fetch = async {
                let client = shared.pool.client_at(node, address, TrafficClass::Control);
                let client = client.map_err(|error| error.to_string())?;
                let mut client = client.max_decoding_message_size(MAX_LISTS_BYTES);
                let response = tokio::time::timeout(FETCH_TIMEOUT, client.revocation_lists(request)).await;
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
