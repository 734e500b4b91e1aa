//! Makes linearizable reads at every node all the time.

use crate::cluster::Cluster;
use crate::harness::rng;
use crate::read_values::{ObservedRead, ReadValue};
use crate::recorder::World;
use client::Client;
use parking_lot::Mutex;
use rand::RngExt;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use testbed::checker::ReadTime;
use testbed::history::History;
use tokio::task::AbortHandle;

/// Pause between two reads at a node.
const EVERY: Duration = Duration::from_millis(40);
/// The timeout of a read.
const TIMEOUT: Duration = Duration::from_secs(2);

/// One reader for each node.
#[derive(Debug)]
pub struct Readers {
    seed: u64,
    history: History,
    world: World,
    tasks: BTreeMap<usize, AbortHandle>,
    answers: Arc<Mutex<Vec<ObservedRead>>>,
}

impl Readers {
    /// Creates readers without nodes.
    pub fn new(seed: u64, history: &History, world: &World) -> Readers {
        let history = history.clone();
        let world = world.clone();
        Readers { seed, history, world, tasks: BTreeMap::new(), answers: Arc::default() }
    }

    /// Starts a reader that asks this node only, through the proxy.
    pub fn add(&mut self, cluster: &Cluster, place: usize) {
        let member = cluster.member(place);
        let client = Client::connect_lazy([format!("http://{}", member.api_address)]);
        let client = client.expect("a good address").within(TIMEOUT);
        let answers = self.answers.clone();
        let history = self.history.clone();
        let world = self.world.clone();
        let mut rng = rng(self.seed, 3_000 + place as u64);
        let task = tokio::spawn(async move {
            loop {
                let family = &world.families[rng.random_range(0..world.families.len())];
                let invoked = history.elapsed();
                let read = match rng.random() {
                    true => client
                        .person(&family.donor)
                        .await
                        .map(|read| (read.node, read.index, ReadValue::Person(read.value))),
                    false => client
                        .relation(&family.relation)
                        .await
                        .map(|read| (read.node, read.index, ReadValue::Relation(read.value))),
                };
                // A read without an answer proves nothing. Another check makes sure that every node
                // answers after each fault.
                if let Ok((node, index, shown)) = read {
                    let returned = history.elapsed();
                    let time = ReadTime { invoked, returned, index };
                    answers.lock().push(ObservedRead { node, time, shown });
                }
                tokio::time::sleep(EVERY).await;
            }
        });
        self.tasks.insert(place, task.abort_handle());
    }

    /// Stops the reader of a node.
    pub fn forget(&mut self, place: usize) {
        if let Some(task) = self.tasks.remove(&place) {
            task.abort();
        }
    }

    /// The number of answers of a node.
    pub fn answered(&self, node: u64) -> usize {
        self.answers.lock().iter().filter(|read| read.node == node).count()
    }

    /// Stops all readers, and returns their reads.
    pub fn stop(&mut self) -> Vec<ObservedRead> {
        for task in std::mem::take(&mut self.tasks).into_values() {
            task.abort();
        }
        std::mem::take(&mut self.answers.lock())
    }
}

impl Drop for Readers {
    fn drop(&mut self) {
        self.stop();
    }
}
