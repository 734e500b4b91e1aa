//! A [`testbed::cluster::Cluster`] for tests: without certificates, in a temporary folder, with
//! nodes that are replaced, retired or copied. It panics where a step fails.

use crate::corruption::copy_folder;
use crate::program;
use client::v1::{NodeStatus, SnapshotRequest, SnapshotResponse};
use parking_lot::Mutex;
use rustix::process::Signal;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use testbed::cluster::{CONVERGE_MAX, READY_MAX, Settings};
use testbed::server::Exit;

/// Provinces of the nodes, in the order of their creation.
const PROVINCES: [u64; 7] = [32, 41, 44, 13, 37, 51, 65];

/// Options of a test cluster.
#[derive(Clone, Debug)]
pub struct Options {
    pub voters: usize,
    pub learners: usize,
    pub snapshot_entries: u64,
    /// Log entries kept after a snapshot.
    pub keep_entries: u64,
    /// More flags for `gongji start`.
    pub flags: Vec<String>,
}

impl Default for Options {
    fn default() -> Options {
        Options { voters: 3, learners: 0, snapshot_entries: 100_000, keep_entries: 20_000, flags: Vec::new() }
    }
}

/// The node of each process id, including processes that have ended.
pub type Processes = Arc<Mutex<BTreeMap<u32, usize>>>;

/// A cluster under test. Dropping it kills the processes and deletes the folder; after a panic the
/// folder stays.
#[derive(Debug)]
pub struct Cluster {
    base: testbed::cluster::Cluster,
    /// Nodes that were removed from the cluster and switched off.
    retired: BTreeSet<usize>,
    pub processes: Processes,
    folder: Option<tempfile::TempDir>,
}

impl Deref for Cluster {
    type Target = testbed::cluster::Cluster;

    fn deref(&self) -> &testbed::cluster::Cluster {
        &self.base
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut testbed::cluster::Cluster {
        &mut self.base
    }
}

/// The id of the node that is created at this place.
fn node_id(place: usize) -> u64 {
    PROVINCES[place % PROVINCES.len()] * 1_000_000 + 1 + (place / PROVINCES.len()) as u64
}

impl Cluster {
    /// Creates nodes, starts them, and forms a cluster.
    pub async fn start(options: Options) -> Cluster {
        Cluster::create(options).started().await
    }

    /// Starts the nodes, and forms a cluster.
    pub async fn started(mut self) -> Cluster {
        for place in 0..self.nodes.len() {
            self.start_node(place).await;
        }
        self.form().await;
        self
    }

    /// Forms a cluster of the running nodes.
    pub async fn form(&mut self) {
        self.base.form().await.unwrap_or_else(|error| panic!("{error}"));
    }

    /// Creates nodes without starting them.
    pub fn create(options: Options) -> Cluster {
        let folder = tempfile::Builder::new().prefix("gongji-tests-").tempdir().expect("a temporary folder");
        let mut flags = vec![
            format!("--raft-snapshot-entries={}", options.snapshot_entries),
            format!("--raft-keep-entries={}", options.keep_entries),
        ];
        flags.extend(options.flags);
        let settings = Settings {
            program: program::gongji().to_path_buf(),
            folder: folder.path().to_path_buf(),
            nodes: (0..options.voters + options.learners).map(node_id).collect(),
            voters: options.voters,
            flags,
            insecure: true,
            ready_max: READY_MAX,
        };
        let base = testbed::cluster::Cluster::create(settings).expect("no certificates are needed");
        Cluster { base, retired: BTreeSet::new(), processes: Processes::default(), folder: Some(folder) }
    }

    /// Creates one more node, and returns its place.
    pub fn add_node(&mut self) -> usize {
        let id = node_id(self.nodes.len());
        self.base.add_node(id)
    }

    /// Replaces a stopped node by a new machine, with a new id and an empty disk.
    pub fn replace_machine(&mut self, place: usize) {
        let node = &mut self.nodes[place];
        // Nearby ids belong to other nodes.
        node.id += 100;
        node.data.set_extension(node.id.to_string());
    }

    /// Lets the next start of a node be from a copy of its newest data.
    pub fn allow_copies(&mut self, place: usize) {
        let flags = &mut self.nodes[place].flags;
        if !flags.iter().any(|flag| flag == "--copied") {
            flags.push("--copied".into());
        }
    }

    pub fn path(&self) -> &Path {
        &self.settings.folder
    }

    /// Starts a node and waits until it is ready. Returns its exit if it ends instead.
    pub async fn try_start_node(&mut self, place: usize) -> Result<(), Exit> {
        self.spawn(place)?;
        self.nodes[place].flags.retain(|flag| flag != "--copied");
        let process = self.process(place);
        self.processes.lock().insert(process, place);
        self.ready(place).await
    }

    /// Starts a node and waits until it is ready.
    pub async fn start_node(&mut self, place: usize) {
        if let Err(ended) = self.try_start_node(place).await {
            panic!("node {place} ended with {:?} instead of serving:\n{}", ended.code, ended.stderr);
        }
    }

    /// The nodes that were not retired.
    pub fn places(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|place| !self.retired.contains(place)).collect()
    }

    /// The running nodes apart from this one.
    pub fn others(&self, place: usize) -> Vec<usize> {
        self.running().into_iter().filter(|other| *other != place).collect()
    }

    /// Switches off a node that was removed from the cluster.
    pub fn retire(&mut self, place: usize) {
        self.kill(place);
        self.retired.insert(place);
    }

    /// Stops a node with SIGSTOP. Its connections stay open.
    pub fn pause(&self, place: usize) {
        self.signal(place, Signal::STOP);
    }

    /// Continues a paused node with SIGCONT.
    pub fn resume(&self, place: usize) {
        self.signal(place, Signal::CONT);
    }

    /// Sends SIGTERM and waits for the exit.
    pub async fn terminate(&mut self, place: usize) -> Exit {
        let ended = self.base.terminate(place).await;
        assert!(ended.code.is_some(), "node {place} did not stop:\n{}", ended.stderr);
        ended
    }

    /// Waits for a leader that is followed by a majority of the voters.
    pub async fn leader(&self) -> usize {
        self.base.leader().await.expect("a leader that a majority follows")
    }

    /// Waits until all running nodes have applied the last entry of the log, and returns their
    /// status. Call it only while nothing is being submitted.
    pub async fn converged(&self) -> Vec<NodeStatus> {
        self.base.converged().await.expect("all running nodes at one index")
    }

    /// Has a node write a snapshot now.
    pub async fn snapshot(&self, place: usize) -> SnapshotResponse {
        let mut stub = self.stub(place);
        let written = tokio::time::timeout(CONVERGE_MAX, stub.snapshot(SnapshotRequest {})).await;
        let written = written.expect("a snapshot of little data ends");
        written.unwrap_or_else(|status| panic!("snapshot at node {place}: {status:?}")).into_inner()
    }

    /// Copies a stopped node's data into the cluster's folder.
    pub fn copy_data(&self, place: usize, name: &str) -> PathBuf {
        assert!(!self.runs(place), "the data of a running node changes while it is copied");
        let copy = self.path().join(name);
        copy_folder(&self.nodes[place].data, &copy);
        copy
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.kill_all();
        if std::thread::panicking()
            && let Some(folder) = self.folder.take()
        {
            eprintln!("the nodes' data and stderr are kept in {}", folder.keep().display());
        }
    }
}
