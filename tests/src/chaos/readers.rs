//! Makes linearizable reads at every node all the time.

use crate::cluster::Cluster;
use crate::harness::rng;
use crate::read_values::{ObservedRead, ReadValue};
use crate::recorder::Fixture;
use client::Client;
use parking_lot::Mutex;
use rand::RngExt;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use testbed::checker::TimedRead;
use testbed::history::History;
use tokio::task::AbortHandle;

/// The time between two reads at a node.
const READ_INTERVAL: Duration = Duration::from_millis(40);
/// The timeout of a read.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// One reader for each node.
#[derive(Debug)]
pub struct Readers {
    seed: u64,
    history: History,
    fixture: Fixture,
    tasks: BTreeMap<usize, AbortHandle>,
    reads: Arc<Mutex<Vec<ObservedRead>>>,
}

impl Readers {
    /// Creates readers without nodes.
    pub fn new(seed: u64, history: &History, fixture: &Fixture) -> Readers {
        let history = history.clone();
        let fixture = fixture.clone();
        Readers { seed, history, fixture, tasks: BTreeMap::new(), reads: Arc::default() }
    }

    /// Starts a reader that asks this node only, through the proxy.
    pub fn add(&mut self, cluster: &Cluster, node_index: usize) {
        let member = cluster.member(node_index);
        let client = Client::connect_lazy([format!("http://{}", member.api_address)]);
        let client = client.expect("a good address").within(READ_TIMEOUT);
        let reads = self.reads.clone();
        let history = self.history.clone();
        let fixture = self.fixture.clone();
        let mut rng = rng(self.seed, 3_000 + node_index as u64);
        let task = tokio::spawn(async move {
            loop {
                let family = &fixture.families[rng.random_range(0..fixture.families.len())];
                let invoked = history.elapsed();
                let read = if rng.random() {
                    let read = client.person(&family.donor).await;
                    read.map(|read| (read.node, read.index, ReadValue::Person(read.value)))
                } else {
                    let read = client.relation(&family.relation).await;
                    read.map(|read| (read.node, read.index, ReadValue::Relation(read.value)))
                };
                // A read without an answer proves nothing. Another check makes sure that every node
                // answers after each fault.
                if let Ok((node, index, value)) = read {
                    let returned = history.elapsed();
                    let time = TimedRead { invoked, returned, index };
                    reads.lock().push(ObservedRead { node, time, value });
                }
                tokio::time::sleep(READ_INTERVAL).await;
            }
        });
        self.tasks.insert(node_index, task.abort_handle());
    }

    /// Stops the reader of a node.
    pub fn remove(&mut self, node_index: usize) {
        if let Some(task) = self.tasks.remove(&node_index) {
            task.abort();
        }
    }

    /// The number of answers of a node.
    pub fn answered(&self, node: u64) -> usize {
        self.reads.lock().iter().filter(|read| read.node == node).count()
    }

    /// Stops all readers, and returns their reads.
    pub fn stop(&mut self) -> Vec<ObservedRead> {
        for task in std::mem::take(&mut self.tasks).into_values() {
            task.abort();
        }
        std::mem::take(&mut self.reads.lock())
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        self.stop();
    }
}
