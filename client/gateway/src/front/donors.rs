//! Checks whether a patient has donors, without the leader: at the own node and the one that answered last,
//! or at the others if neither is up to date.

use super::read_timeout::FAIL_FAST_TIMEOUT;
use crate::person::Patient;
use client::{Client, Consistency};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// The position of the province's own node.
const OWN_NODE_INDEX: usize = 0;
/// The timeout of a search for a current node. It includes new connections to other provinces.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(1);
/// The minimum time between searches while they fail, so that only one request per interval waits for a
/// search.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// The answer of one node for all ids of a patient.
#[derive(Clone, Copy, Debug, Default)]
pub struct DonorCheck {
    /// The position of the node among the addresses.
    pub node: usize,
    pub may_have_aid: bool,
    /// True if the node has no leader, and so may not know of a new donor.
    pub is_stale: bool,
}

#[derive(Debug)]
pub struct DonorChecks {
    nodes: Vec<Client>,
    key_fingerprint: String,
    /// The node that has given the last current answer.
    last_node: AtomicUsize,
    /// When the last search failed. None if it found a node.
    searched_at: Mutex<Option<Instant>>,
}

impl DonorChecks {
    pub fn new(client: &Client, key_fingerprint: String) -> Result<DonorChecks, client::Error> {
        let local = |node: Client| node.reading(Consistency::Local).within(FAIL_FAST_TIMEOUT);
        Ok(DonorChecks {
            nodes: client.each_node()?.into_iter().map(local).collect(),
            key_fingerprint,
            last_node: AtomicUsize::new(OWN_NODE_INDEX),
            searched_at: Mutex::default(),
        })
    }

    /// A client that reads only from the node that answered `check`.
    pub fn node_of(&self, check: DonorCheck) -> &Client {
        &self.nodes[check.node]
    }

    /// Returns an up-to-date answer if any node gives one, or else the own node's stale answer. A node does
    /// not answer if it is down, empty, catching up or removed, or if the ledger has another person key.
    pub async fn check(&self, patient: &Patient) -> Option<DonorCheck> {
        // The own node is nearest, so it wins the race when it is up. When it is down, the other node answers
        // without delay.
        let usual = BTreeSet::from([OWN_NODE_INDEX, self.last_node.load(Ordering::Relaxed)]);
        let mut check = self.ask_concurrently(usual, patient, FAIL_FAST_TIMEOUT).await;
        if check.is_none_or(|check| check.is_stale) {
            check = self.ask_other_nodes(patient).await.or(check);
        }
        if let Some(current) = check.filter(|check| !check.is_stale) {
            self.last_node.store(current.node, Ordering::Relaxed);
        }
        check
    }

    /// Asks all nodes except the own one, unless such a search has just failed.
    async fn ask_other_nodes(&self, patient: &Patient) -> Option<DonorCheck> {
        match &mut *self.searched_at.lock() {
            Some(at) if at.elapsed() < SEARCH_INTERVAL => return None,
            Some(at) => *at = Instant::now(),
            None => {}
        }
        let found =
            self.ask_concurrently(OWN_NODE_INDEX + 1..self.nodes.len(), patient, SEARCH_TIMEOUT).await;
        *self.searched_at.lock() = found.is_none().then(Instant::now);
        found
    }

    /// Returns the first current answer of some nodes, or else the own node's stale one.
    async fn ask_concurrently(
        &self,
        nodes: impl IntoIterator<Item = usize>,
        patient: &Patient,
        timeout: Duration,
    ) -> Option<DonorCheck> {
        let mut answers: FuturesUnordered<_> =
            nodes.into_iter().map(|node| self.ask(node, patient, timeout)).collect();
        let mut own = None;
        while let Some(answer) = answers.next().await {
            match answer {
                Some(check) if !check.is_stale => return answer,
                Some(check) if check.node == OWN_NODE_INDEX => own = answer,
                _ => {}
            }
        }
        own
    }

    async fn ask(&self, node: usize, patient: &Patient, timeout: Duration) -> Option<DonorCheck> {
        let client = self.nodes[node].within(timeout).with_person_key(&self.key_fingerprint);
        let mut check = DonorCheck { node, ..DonorCheck::default() };
        for person in &patient.ids {
            let found = client.check_donors(person.to_string()).await.ok()?;
            let header = found.header?;
            check.may_have_aid |= found.may_have_aid;
            check.is_stale |= header.age_ms > proto::MAX_DONOR_CHECK_AGE_MS;
        }
        Some(check)
    }
}
