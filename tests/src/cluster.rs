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
use testbed::cluster::{CONVERGE_TIMEOUT, READY_TIMEOUT, Settings};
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

/// The id of the node that is created at this index.
fn node_id(node_index: usize) -> u64 {
    PROVINCES[node_index % PROVINCES.len()] * 1_000_000 + 1 + (node_index / PROVINCES.len()) as u64
}

impl Cluster {
    /// Creates nodes, starts them, and forms a cluster.
    pub async fn start(options: Options) -> Cluster {
        Cluster::create(options).started().await
    }

    /// Starts the nodes, and forms a cluster.
    pub async fn started(mut self) -> Cluster {
        for node_index in 0..self.nodes.len() {
            self.start_node(node_index).await;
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
        Cluster::create_in(folder, options)
    }

    /// Creates nodes in this folder, without starting them.
    pub fn create_in(folder: tempfile::TempDir, options: Options) -> Cluster {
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
            ready_timeout: READY_TIMEOUT,
        };
        let base = testbed::cluster::Cluster::create(settings).expect("no certificates are needed");
        Cluster { base, retired: BTreeSet::new(), processes: Processes::default(), folder: Some(folder) }
    }

    /// Creates one more node, and returns its index.
    pub fn add_node(&mut self) -> usize {
        let id = node_id(self.nodes.len());
        self.base.add_node(id)
    }

    /// Replaces a stopped node by a new machine, with a new id and an empty disk.
    pub fn replace_machine(&mut self, node_index: usize) {
        let node = &mut self.nodes[node_index];
        // Nearby ids belong to other nodes.
        node.id += 100;
        node.data.set_extension(node.id.to_string());
    }

    /// Lets the next start of a node be from a copy of its newest data.
    pub fn allow_copies(&mut self, node_index: usize) {
        let flags = &mut self.nodes[node_index].flags;
        if !flags.iter().any(|flag| flag == "--copied") {
            flags.push("--copied".into());
        }
    }

    pub fn path(&self) -> &Path {
        &self.settings.folder
    }

    /// Starts a node and waits until it is ready. Returns its exit if it ends instead.
    pub async fn try_start_node(&mut self, node_index: usize) -> Result<(), Exit> {
        self.begin_start(node_index)?;
        self.ready(node_index).await
    }

    /// Starts nodes that may need one another to get ready, and waits for all of them.
    pub async fn start_together(&mut self, node_indexes: &[usize]) {
        for node_index in node_indexes {
            self.begin_start(*node_index).expect("the program runs");
        }
        for node_index in node_indexes {
            self.ready(*node_index).await.unwrap_or_else(|exit| panic!("node {node_index}: {exit}"));
        }
    }

    fn begin_start(&mut self, node_index: usize) -> Result<(), Exit> {
        self.spawn(node_index)?;
        self.nodes[node_index].flags.retain(|flag| flag != "--copied");
        let process = self.pid(node_index);
        self.processes.lock().insert(process, node_index);
        Ok(())
    }

    /// Starts a node and waits until it is ready.
    pub async fn start_node(&mut self, node_index: usize) {
        if let Err(exit) = self.try_start_node(node_index).await {
            panic!("node {node_index} ended with {:?} instead of serving:\n{}", exit.code, exit.stderr);
        }
    }

    /// The nodes that were not retired.
    pub fn node_indexes(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node_index| !self.retired.contains(node_index)).collect()
    }

    /// The running nodes apart from this one.
    pub fn others(&self, node_index: usize) -> Vec<usize> {
        self.running().into_iter().filter(|other| *other != node_index).collect()
    }

    /// Switches off a node that was removed from the cluster.
    pub fn retire(&mut self, node_index: usize) {
        self.kill(node_index);
        self.retired.insert(node_index);
    }

    /// Stops a node with SIGSTOP. Its connections stay open.
    pub fn pause(&self, node_index: usize) {
        self.signal(node_index, Signal::STOP);
    }

    /// Continues a paused node with SIGCONT.
    pub fn resume(&self, node_index: usize) {
        self.signal(node_index, Signal::CONT);
    }

    /// Sends SIGTERM and waits for the exit.
    pub async fn terminate(&mut self, node_index: usize) -> Exit {
        let exit = self.base.terminate(node_index).await;
        assert!(exit.code.is_some(), "node {node_index} did not stop:\n{}", exit.stderr);
        exit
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
    pub async fn snapshot(&self, node_index: usize) -> SnapshotResponse {
        let mut stub = self.stub(node_index);
        let written = tokio::time::timeout(CONVERGE_TIMEOUT, stub.snapshot(SnapshotRequest {})).await;
        let written = written.expect("a snapshot of little data ends");
        written.unwrap_or_else(|status| panic!("snapshot at node {node_index}: {status:?}")).into_inner()
    }

    /// Copies a stopped node's data into the cluster's folder.
    pub fn copy_data(&self, node_index: usize, name: &str) -> PathBuf {
        assert!(!self.is_running(node_index), "the data of a running node changes while it is copied");
        let copy = self.path().join(name);
        copy_folder(&self.nodes[node_index].data, &copy);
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
