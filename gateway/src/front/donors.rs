//! Asks whether a patient has donors, without the leader: at the province's own node, or at another one if that is not current.

use super::read_timeout::FAIL_FAST_TIMEOUT;
use crate::person::Patient;
use client::{Client, Consistency};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::time::{Duration, Instant};

/// The position of the province's own node.
const OWN_NODE: usize = 0;
/// The timeout of a search for a current node. It includes new connections to other provinces.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(1);
/// The interval of searches while they fail. Only the patient of that moment waits for one.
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

/// The result of the last search for a current node.
#[derive(Clone, Copy, Debug)]
enum Search {
    Found { node: usize },
    Failed { at: Instant },
}

#[derive(Debug)]
pub struct DonorChecks {
    nodes: Vec<Client>,
    /// None while the own node is current.
    last_search: Mutex<Option<Search>>,
}

impl DonorChecks {
    pub fn new(client: &Client) -> Result<DonorChecks, client::Error> {
        let local = |node: Client| node.reading(Consistency::Local).within(FAIL_FAST_TIMEOUT);
        Ok(DonorChecks {
            nodes: client.each_node()?.into_iter().map(local).collect(),
            last_search: Mutex::default(),
        })
    }

    /// A client that reads from the node of an answer alone.
    pub fn node_of(&self, check: DonorCheck) -> &Client {
        &self.nodes[check.node]
    }

    /// Returns a current answer if any node gives one, or else the own node's stale one. A node gives none if it is down,
    /// empty, catching up, removed, or too old for the query.
    pub async fn check(&self, patient: &Patient) -> Option<DonorCheck> {
        let own = self.ask(OWN_NODE, patient, FAIL_FAST_TIMEOUT).await;
        if own.is_some_and(|check| !check.is_stale) {
            *self.last_search.lock() = None;
            return own;
        }
        self.ask_others(patient).await.or(own)
    }

    async fn ask_others(&self, patient: &Patient) -> Option<DonorCheck> {
        let last_found = match &mut *self.last_search.lock() {
            Some(Search::Failed { at }) if at.elapsed() < SEARCH_INTERVAL => return None,
            Some(Search::Failed { at }) => {
                *at = Instant::now();
                None
            }
            Some(Search::Found { node }) => Some(*node),
            None => None,
        };
        if let Some(check) = self.first_current(last_found, patient, FAIL_FAST_TIMEOUT).await {
            return Some(check);
        }

        let found = self.first_current(OWN_NODE + 1..self.nodes.len(), patient, SEARCH_TIMEOUT).await;
        *self.last_search.lock() = Some(match found {
            Some(check) => Search::Found { node: check.node },
            None => Search::Failed { at: Instant::now() },
        });
        found
    }

    /// Asks some nodes at once.
    async fn first_current(
        &self,
        nodes: impl IntoIterator<Item = usize>,
        patient: &Patient,
        timeout: Duration,
    ) -> Option<DonorCheck> {
        let mut answers: FuturesUnordered<_> =
            nodes.into_iter().map(|node| self.ask(node, patient, timeout)).collect();
        loop {
            if let Some(check) = answers.next().await?.filter(|check| !check.is_stale) {
                return Some(check);
            }
        }
    }

    async fn ask(&self, node: usize, patient: &Patient, timeout: Duration) -> Option<DonorCheck> {
        let client = self.nodes[node].within(timeout);
        let mut check = DonorCheck { node, ..DonorCheck::default() };
        for person in &patient.ids {
            let found = client.check_donors(person.to_string()).await.ok()?;
            // An empty node of 0.5.0 answers, too.
            let header = found.header.filter(|header| header.index > 0)?;
            check.may_have_aid |= found.may_have_aid;
            check.is_stale |= header.age_ms > proto::MAX_DONOR_CHECK_AGE_MS;
        }
        Some(check)
    }
}
