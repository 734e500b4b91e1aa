//! Keeps a client away from a cluster that a restore has replaced, because both would pay from the same
//! quotas.
//!
//! The client asks each node for its cluster, once for each connection and before it sends anything else.
//! Before its first call, it asks all its addresses. Nodes learn nothing from this, so a cluster that is
//! restored for a drill affects only the clients that have its address.
//!
//! A client cannot tell a drill's cluster beside the real one from a real restore beside an old cluster that
//! has come back. So a restored cluster replaces another one only if the other has no quorum when the client
//! first sees the restored one. Otherwise the two are *rivals*, and the client uses neither for the rest of
//! its life.
//!
//! An address may also lead to another ledger, as after a `cluster init` in place of `add-learner`. The
//! client uses only the ledger that has the most addresses.

use super::{Target, connect_unpooled};
use crate::trust::Keyring;
use crate::unary::{unary, with_timeout};
use futures::FutureExt;
use futures::future::{BoxFuture, Shared, join_all};
use proto::v1 as pb;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Code, Status};

/// The longest time for which the first call waits for the answers of all addresses.
const SURVEY_WAIT: Duration = Duration::from_secs(1);
/// The timeout for one address's answer. An answer that comes after `SURVEY_WAIT` still counts for later
/// calls.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
pub(crate) const SERVER_INFO_PATH: &str = "/gongji.v1.Cluster/ServerInfo";

const GET_RESTORE_PATH: &str = "/gongji.v1.Query/GetRestore";

/// One query to every address. It completes when all have answered, or after [`SURVEY_WAIT`].
type Survey = Shared<BoxFuture<'static, ()>>;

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
        let info: pb::ServerInfoResponse = unary(channel, SERVER_INFO_PATH, request).await?;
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

/// True if a node answers a linearizable read. `GetRestore` is used because every role that sends
/// transactions may call it.
async fn has_quorum(channel: Channel) -> bool {
    let request = with_timeout(pb::GetRestoreRequest::default(), ANSWER_TIMEOUT);
    unary::<_, pb::GetRestoreResponse>(channel, GET_RESTORE_PATH, request).await.is_ok()
}

/// The clusters that a client has seen, shared by all clients derived from it.
#[derive(Debug)]
pub(crate) struct ClusterTracker {
    addresses: Vec<String>,
    keyring: Option<Keyring>,
    survey: OnceLock<Survey>,
    seen: Mutex<SeenClusters>,
}

#[derive(Debug, Default)]
struct SeenClusters {
    /// The restored clusters, each with the search for its rival.
    restored: BTreeMap<Cluster, Survey>,
    /// The address of a node that had a quorum although its cluster was restored elsewhere.
    rival: Option<String>,
    /// The cluster that each address has last named.
    by_address: BTreeMap<String, Cluster>,
}

impl SeenClusters {
    fn is_replaced(&self, cluster: &Cluster) -> bool {
        self.restored.keys().any(|restored| restored.replaces(cluster))
    }

    /// True if another ledger has at least as many addresses as this one.
    fn is_outvoted(&self, cluster: &Cluster) -> bool {
        let ledgers =
            || self.by_address.values().map(|seen| &seen.ledger).filter(|ledger| !ledger.is_empty());
        let votes = |wanted: &String| ledgers().filter(|ledger| *ledger == wanted).count();
        let mut others = ledgers().filter(|ledger| **ledger != cluster.ledger);
        others.any(|other| (1..=votes(other)).contains(&votes(&cluster.ledger)))
    }
}

impl ClusterTracker {
    pub(crate) fn new(addresses: &[String], keyring: Option<&Keyring>) -> Arc<ClusterTracker> {
        Arc::new(ClusterTracker {
            addresses: addresses.to_vec(),
            keyring: keyring.cloned(),
            survey: OnceLock::new(),
            seen: Mutex::default(),
        })
    }

    fn seen(&self) -> MutexGuard<'_, SeenClusters> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts to ask each address, unless there is only one.
    fn ask_all(&self, ask: impl Fn(String, Channel) -> BoxFuture<'static, ()>) -> Survey {
        let addresses = self.addresses.iter().filter(|_| self.addresses.len() > 1);
        let questions = addresses.filter_map(|address| {
            let channel = connect_unpooled(address, self.keyring.as_ref()).ok()?;
            Some(tokio::spawn(timeout(ANSWER_TIMEOUT, ask(address.clone(), channel))))
        });
        timeout(SURVEY_WAIT, join_all(questions)).map(drop).boxed().shared()
    }

    /// Asks all addresses for their clusters, unless that was done before.
    async fn survey(self: &Arc<Self>) {
        let start = || self.ask_all(|address, channel| self.clone().survey_one(address, channel).boxed());
        self.survey.get_or_init(start).clone().await;
        self.wait_for_rival_checks().await;
    }

    async fn survey_one(self: Arc<Self>, address: String, channel: Channel) {
        if let Ok(cluster) = Cluster::ask(channel).await {
            self.note_if_restored(&cluster);
            self.seen().by_address.insert(address, cluster);
        }
    }

    /// Remembers a restored cluster, and starts the search for its rival.
    fn note_if_restored(self: &Arc<Self>, cluster: &Cluster) {
        if cluster.is_restored() {
            let ask =
                |address, channel| self.clone().note_if_rival(cluster.clone(), address, channel).boxed();
            self.seen().restored.entry(cluster.clone()).or_insert_with(|| self.ask_all(ask));
        }
    }

    async fn note_if_rival(self: Arc<Self>, restored: Cluster, address: String, channel: Channel) {
        let cluster = Cluster::ask(channel.clone()).await;
        if cluster.is_ok_and(|cluster| restored.replaces(&cluster)) && has_quorum(channel).await {
            self.seen().rival = Some(address);
        }
    }

    async fn wait_for_rival_checks(&self) {
        let searches: Vec<Survey> = self.seen().restored.values().cloned().collect();
        join_all(searches).await;
    }

    /// Returns the cluster of a node, or fails if the client must not use it. Call this before sending
    /// anything else to the node.
    pub(crate) async fn admit(
        self: &Arc<Self>,
        address: &str,
        target: &Target,
    ) -> Result<Arc<Cluster>, Status> {
        let cluster = match target.cluster() {
            Some(cluster) => cluster,
            None => self.identify(address, target).boxed().await?,
        };
        self.check(&cluster).map(|()| cluster)
    }

    async fn identify(self: &Arc<Self>, address: &str, target: &Target) -> Result<Arc<Cluster>, Status> {
        self.survey().await;
        let cluster = match Cluster::ask(target.channel.clone()).await {
            // This is not a node's client port. The actual call will report that.
            Err(status) if status.code() == Code::Unimplemented => Cluster::default(),
            answer => answer?,
        };
        self.note_if_restored(&cluster);
        if self.addresses.iter().any(|own| own == address) {
            self.seen().by_address.insert(address.to_owned(), cluster.clone());
        }
        self.wait_for_rival_checks().await;
        let cluster = Arc::new(cluster);
        // A node may join a cluster while the connection lasts.
        if !cluster.ledger.is_empty() {
            target.set_cluster(cluster.clone());
        }
        Ok(cluster)
    }

    /// Fails if a restore has replaced a cluster, if there are rivals, or if it has another ledger. Streams
    /// call this for each message.
    pub(crate) fn check(&self, cluster: &Cluster) -> Result<(), Status> {
        if self.seen().rival.is_some() {
            return Err(Status::unavailable(
                "both a cluster and a restored copy of it are running: remove the address of a rehearsal, or stop the old cluster, and restart this program",
            ));
        }
        if self.seen().is_replaced(cluster) {
            return Err(Status::unavailable(
                "the node belongs to a cluster that a restore has replaced: stop that node",
            ));
        }
        if self.seen().is_outvoted(cluster) {
            return Err(Status::unavailable(
                "the addresses lead to different ledgers: remove or replace the wrong node",
            ));
        }
        Ok(())
    }

    /// The address of a cluster that works beside a restored copy of it.
    pub(crate) async fn rival_address(self: &Arc<Self>) -> Option<String> {
        self.survey().await;
        self.seen().rival.clone()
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
    fn only_the_ledger_with_the_most_addresses_is_used() {
        let cluster = |ledger: &str| Cluster { ledger: ledger.into(), id: ledger.into() };
        for (ledgers, used) in
            [(["2", "1", "1"], [true, false]), (["2", "1", ""], [false; 2]), (["1", "", ""], [true; 2])]
        {
            let by_address =
                ["a", "b", "c"].map(String::from).into_iter().zip(ledgers.map(cluster)).collect();
            let seen = SeenClusters { by_address, ..SeenClusters::default() };
            assert_eq!(["1", "2"].map(|ledger| !seen.is_outvoted(&cluster(ledger))), used, "{ledgers:?}");
        }
    }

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
