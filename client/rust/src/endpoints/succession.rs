//! Keeps a client away from a cluster that a restore has replaced, because both would pay from the same quotas.
//!
//! The client asks each node for its cluster, once for each connection and before it sends anything else. Before its first call,
//! it asks all its addresses. Nodes learn nothing from this, so a cluster that is restored for a rehearsal affects only the
//! clients that have its address.

use super::{Target, connect_apart};
use crate::trust::Keyring;
use crate::unary::{unary, with_timeout};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, join_all};
use proto::v1 as pb;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Status};

/// The longest time for which the first call waits for the answers of all addresses.
const SURVEY_WAIT: Duration = Duration::from_secs(1);
/// The timeout of such an answer. One that comes after the wait counts for later calls.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
pub(crate) const SERVER_INFO: &str = "/gongji.v1.Cluster/ServerInfo";

/// The cluster of a node. A node that is joining lacks the ledger's id, and a new one lacks both.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cluster {
    /// The id of the ledger's first cluster.
    ledger: String,
    /// A UUID of version 7, so that the ids of later restores are greater.
    id: String,
}

impl Cluster {
    async fn ask(channel: Channel) -> Result<Cluster, Status> {
        let request = with_timeout(pb::ServerInfoRequest {}, ANSWER_TIMEOUT);
        let info: pb::ServerInfoResponse = unary(channel, SERVER_INFO, request).await?;
        Ok(Cluster { ledger: info.ledger, id: info.cluster })
    }

    fn is_restored(&self) -> bool {
        !self.ledger.is_empty() && self.id != self.ledger
    }

    /// True if the other one is this ledger's first cluster, or comes from an earlier restore.
    fn replaces(&self, other: &Cluster) -> bool {
        let is_related = !other.id.is_empty() && (other.ledger.is_empty() || other.ledger == self.ledger);
        self.is_restored() && is_related && (other.id == self.ledger || other.id < self.id)
    }
}

/// The clusters that a client has seen. All clients that are made from it share them.
#[derive(Debug)]
pub(crate) struct Succession {
    addresses: Vec<String>,
    keyring: Option<Keyring>,
    /// It ends when all addresses have answered, or after [`SURVEY_WAIT`].
    survey: OnceLock<Shared<BoxFuture<'static, ()>>>,
    seen: Mutex<Seen>,
}

#[derive(Debug, Default)]
struct Seen {
    restored: BTreeSet<Cluster>,
    /// The answers to the survey.
    by_address: BTreeMap<String, Cluster>,
}

impl Seen {
    fn note(&mut self, cluster: &Cluster) {
        if cluster.is_restored() {
            self.restored.insert(cluster.clone());
        }
    }

    fn is_replaced(&self, cluster: &Cluster) -> bool {
        self.restored.iter().any(|restored| restored.replaces(cluster))
    }
}

impl Succession {
    pub(crate) fn new(addresses: &[String], keyring: Option<&Keyring>) -> Arc<Succession> {
        Arc::new(Succession {
            addresses: addresses.to_vec(),
            keyring: keyring.cloned(),
            survey: OnceLock::new(),
            seen: Mutex::default(),
        })
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Asks all addresses for their clusters, unless that was done before.
    async fn survey(self: &Arc<Self>) {
        if self.addresses.len() == 1 {
            return;
        }
        let start = || {
            let ask = |address: &String| tokio::spawn(self.clone().survey_one(address.clone()));
            timeout(SURVEY_WAIT, join_all(self.addresses.iter().map(ask))).map(drop).boxed().shared()
        };
        self.survey.get_or_init(start).clone().await;
    }

    async fn survey_one(self: Arc<Self>, address: String) {
        let Ok(channel) = connect_apart(&address, self.keyring.as_ref()) else { return };
        if let Ok(Ok(cluster)) = timeout(ANSWER_TIMEOUT, Cluster::ask(channel)).await {
            let mut seen = self.seen();
            seen.note(&cluster);
            seen.by_address.insert(address, cluster);
        }
    }

    /// Returns the cluster of a node, unless a restore has replaced it. Nothing else may be sent to the node before.
    pub(crate) async fn admit(self: &Arc<Self>, target: &Target) -> Result<Arc<Cluster>, Status> {
        let cluster = match target.cluster() {
            Some(cluster) => cluster,
            None => self.identify(target).boxed().await?,
        };
        self.check(&cluster).map(|()| cluster)
    }

    async fn identify(self: &Arc<Self>, target: &Target) -> Result<Arc<Cluster>, Status> {
        self.survey().await;
        let cluster = match Cluster::ask(target.channel.clone()).await {
            // This is no node's port for clients, which the call itself will report.
            Err(status) if status.code() == Code::Unimplemented => Cluster::default(),
            answer => answer?,
        };
        self.seen().note(&cluster);
        let cluster = Arc::new(cluster);
        // A node may join a cluster while the connection lasts.
        if !cluster.ledger.is_empty() {
            target.set_cluster(cluster.clone());
        }
        Ok(cluster)
    }

    /// Fails if a restore has replaced a cluster. Streams call this for each message.
    pub(crate) fn check(&self, cluster: &Cluster) -> Result<(), Status> {
        if self.seen().is_replaced(cluster) {
            return Err(Status::unavailable(
                "the node belongs to a cluster that a restore has replaced: stop that node",
            ));
        }
        Ok(())
    }

    /// The addresses whose nodes belong to a cluster that a restore has replaced.
    pub(crate) async fn replaced_addresses(self: &Arc<Self>) -> Vec<String> {
        self.survey().await;
        let seen = self.seen();
        let replaced = seen.by_address.iter().filter(|(_, cluster)| seen.is_replaced(cluster));
        replaced.map(|(address, _)| address.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_later_restore_of_the_same_ledger_replaces_a_cluster() {
        let cluster = |ledger: &str, id: &str| Cluster { ledger: ledger.into(), id: id.into() };
        // The first cluster's clock was ahead.
        let restored = cluster("9", "5");
        for replaced in [cluster("9", "9"), cluster("9", "4"), cluster("", "9"), cluster("", "4")] {
            assert!(restored.replaces(&replaced), "{replaced:?}");
            assert!(!replaced.replaces(&restored), "{replaced:?}");
        }
        for other in
            [cluster("9", "5"), cluster("9", "6"), cluster("1", "1"), cluster("", "5"), cluster("", "")]
        {
            assert!(!restored.replaces(&other), "{other:?}");
        }
    }
}
