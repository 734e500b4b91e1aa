//! Stops a node that has lost a vote or an acknowledged entry (amnesia). See [`crate::raft::promises`].
//!
//! A starting node asks every member for the last promise that it has made to that member. Until they have
//! responded or timed out, the node does not vote, campaign or follow a leader. It asks again when a message
//! names a promise that it does not know, which is a *suspicion*.
//!
//! This file also records in the data directory that the node was removed, or has caught up after a restore
//! from a copy.

use crate::offline::data_dir::{DataDir, replacement_hint};
use crate::offline::held_dir::SharedDataDir;
use crate::peers::{Peers, StatusDetail};
use crate::raft::Consensus;
use host::cause;
use host::fault::Fault;
use proto::status;
use proto::v1::Reason;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;
use tonic::Status;

/// The time after which a suspicion ends if the members do not confirm it. Voters exchange messages
/// every two seconds, and each message repeats the last promise.
///
/// Any node with a certificate can raise a suspicion. It cannot stop another node that way, but it
/// can keep the node out of consensus for as long as it repeats the claim.
const SUSPICION_PERIOD: Duration = Duration::from_secs(10);

/// The interval of the attempts to find the vote floor, and of the checks if this node has reached it.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The interval at which `VERSION` is written again, so that older backups of the directory are recognized.
const VERSION_REWRITE_INTERVAL: Duration = Duration::from_secs(3600);

/// The task that checks the promises of this node.
pub(crate) struct PromiseCheck {
    pub consensus: Consensus,
    pub peers: Arc<Peers>,
    pub data_dir: SharedDataDir,
    /// Triggers another check.
    pub recheck: Notify,
}

impl PromiseCheck {
    /// Asks the members at the start and after each suspicion. `checked` is true while this node may take
    /// part in consensus. Returns a fault if the node has lost a promise.
    pub async fn run(&self, checked: watch::Sender<bool>) -> Fault {
        self.consensus.restore_sole_voter_promise();
        let mut quiet_period = Duration::ZERO;
        loop {
            if let Some(fault) = self.find_forgotten_promise().await {
                return fault;
            }
            if self.consensus.is_vote_floor_unknown() && !self.consensus.find_vote_floor().await {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }

            let wait_for_suspicion = |duration| timeout(duration, self.recheck.notified());
            let is_suspected_again = wait_for_suspicion(quiet_period).await.is_ok();
            quiet_period = SUSPICION_PERIOD;
            if is_suspected_again {
                continue;
            }

            // The node takes part until the next suspicion.
            checked.send_replace(true);
            self.wait_until_caught_up().await;
            self.consensus.allow_elections(true);
            while wait_for_suspicion(VERSION_REWRITE_INTERVAL).await.is_err() {
                self.with_data_dir(DataDir::rewrite_version).await;
            }
            self.consensus.allow_elections(false);
            checked.send_replace(false);
        }
    }

    /// Waits until a node whose data directory is a copy has caught up. Until then, it does not campaign.
    async fn wait_until_caught_up(&self) {
        if !self.data_dir.is_copy() {
            return;
        }
        while self.consensus.is_below_vote_floor() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        tracing::info!("this node's disk came back from a copy, and the node has caught up: it votes again");
        self.with_data_dir(DataDir::set_caught_up).await;
    }

    /// Changes a file of the data directory. An error is only logged. Until a later change succeeds, a copy
    /// of the directory may then be taken for the original, or the other way round.
    async fn with_data_dir(&self, change: fn(&DataDir) -> Result<(), Fault>) {
        let data_dir = self.data_dir.clone();
        let change = move || data_dir.with(change).unwrap_or(Ok(()));
        if let Err(fault) = host::blocking(change).await.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(%fault, "the data directory is not marked");
        }
    }

    /// Remembers that this node was removed from its cluster, once the others have said so.
    pub async fn record_removal(&self) -> Infallible {
        let mut removed = self.consensus.removed.subscribe();
        // The sender is in `consensus`, so the channel stays open.
        removed.wait_for(|removed| *removed).await.ok();
        tracing::warn!("this node was removed from the cluster: {}", cause::REMOVED.hint);
        self.with_data_dir(DataDir::set_removed).await;
        std::future::pending().await
    }

    /// Returns a fault if a member knows a promise that this node has forgotten.
    async fn find_forgotten_promise(&self) -> Option<Fault> {
        let statuses = self.peers.statuses(StatusDetail::Short).await;
        let mut promises = statuses.into_values().filter_map(|status| status.header?.promise);
        let forgotten = promises.find(|promise| !self.consensus.keeps_promise(promise))?;
        let lost = match forgotten.last {
            Some(last) => format!("entry {} of term {}, which it acknowledged", last.index, last.term),
            None => format!("its vote in term {}", forgotten.term),
        };
        Some(
            self.wrong_directory_fault(format!(
                "it is older than the last promise of the node: it lacks {lost}"
            )),
        )
    }

    /// The fault of a node whose data directory is not the one in the membership.
    pub fn directory_mismatch_fault(&self) -> Fault {
        let what = "it is new, but the node is a member with another one, which has its vote and its log";
        self.wrong_directory_fault(what.into())
    }

    fn wrong_directory_fault(&self, what: String) -> Fault {
        let path = self.data_dir.with(|dir| dir.path.clone()).unwrap_or_default();
        let status = self.consensus.status();
        let replacement = if status.voters.iter().eq([&status.node]) {
            "no other node votes, so stop all nodes, and run gongji recover with their data directories (see docs/operator/restore.md)".into()
        } else {
            replacement_hint(status.node)
        };
        let hint = format!("mount the newest data directory of this node; if it is lost: {replacement}");
        Fault::wrong_directory(&path, what, hint)
    }
}

/// Returns when the node may take part in consensus. Fails if it has forgotten a promise, because
/// then it never may.
pub(crate) async fn wait_until_checked(mut checked: watch::Receiver<bool>) -> Result<(), Status> {
    match checked.wait_for(|checked| *checked).await {
        Ok(_) => Ok(()),
        Err(_) => Err(status::status(Reason::NodeStopping, "")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_request_to_a_node_that_has_lost_a_promise_is_refused() {
        let (sender, receiver) = watch::channel(false);
        let (refused, ()) = tokio::join!(wait_until_checked(receiver), async { drop(sender) });
        let status = refused.expect_err("it never remembers");
        assert_eq!(status::reason_of(&status), Some(Reason::NodeStopping));
    }
}
