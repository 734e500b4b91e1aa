//! A cluster of real nodes on this machine, and Jepsen-style checkers for the promises of the system.
//!
//! `gongji demo`, `gongji bench` and the tests of the whole system share this package:
//! * [`cluster`] starts, kills and restarts nodes, each a process of the program `gongji`. [`server`]
//!   is a single process, [`process`] reads its CPU time and memory, and [`delay`] adds network latency.
//! * [`setup`] creates the fixture: areas, institutions and families.
//! * [`history`] records every call and reply with its times. [`entries`] reads the ledger as a node
//!   streams it.
//! * [`checker`] compares the history with the ledger.
//!
//! A test or a demo starts a cluster, creates the fixture, makes calls through a [`History`], injects
//! faults, and checks the history at the end. Everything returns errors instead of panicking, because
//! the program shows them to users.
//!
//! [`History`]: history::History

pub mod checker;
pub mod cluster;
pub mod delay;
pub mod entries;
pub mod history;
pub mod process;
pub mod server;
pub mod setup;

use client::Outcome;
use server::Exit;
use std::time::{Duration, Instant};

/// The time between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The reason why a step failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A node ended, or was not ready in time.
    #[error("node {node} did not start: {exit}")]
    NotStarted {
        /// The node's id.
        node: u64,
        /// How its process ended.
        exit: Exit,
    },
    /// A node refused to change the cluster.
    #[error("the cluster was not formed: {0}")]
    NotFormed(tonic::Status),
    /// The certificates could not be created.
    #[error("no certificates: {0}")]
    Certificates(#[from] node::trust::issue::IssueError),
    /// A client call failed without an outcome.
    #[error(transparent)]
    Client(#[from] client::Error),
    /// A transaction had another outcome than it should have.
    #[error("a transaction that must be done has another outcome: {0:?}")]
    NotDone(Outcome),
    /// Something did not happen in time.
    #[error("waited {} s for {what}", limit.as_secs())]
    Timeout {
        /// The thing that was waited for.
        what: &'static str,
        /// The time limit.
        limit: Duration,
    },
}

/// Calls `probe` until it returns a value. Returns none when the limit has passed.
pub async fn poll<T, F, Fut>(limit: Duration, mut probe: F) -> Option<T>
where
    F: FnMut() -> Fut,
    Fut: Future<Output = Option<T>>,
{
    let deadline = Instant::now() + limit;
    loop {
        let result = probe().await;
        if result.is_some() || Instant::now() >= deadline {
            return result;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
