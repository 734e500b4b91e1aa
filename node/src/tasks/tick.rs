//! Proposes a tick when something in the ledger has expired.
//!
//! Nothing expires by a timer, because every node must change its state at the same log index. So the leader
//! puts a tick into the log, and each node removes what has expired when it applies the tick.

use crate::shared::Shared;
use host::clock::unsigned_transaction;
use ledger::rules::Tick;
use ledger::{Call, Caller, Outcome, Reference, Sender, Stamp, State};
use state::batch::SealedTransactions;
use state::miss::retry_blocking;
use std::sync::Arc;
use std::time::Duration;

/// The delay before the next tick, if the last one may have left a backlog.
const BACKLOG_INTERVAL: Duration = Duration::from_millis(50);

/// The longest time between two checks for the date of a changeover. A province's bridge waits for that tick.
const CHANGEOVER_INTERVAL: Duration = Duration::from_millis(500);

/// Runs until the node stops.
pub(crate) async fn run(shared: Arc<Shared>) {
    let mut stopping = shared.stopping.clone();
    if shared.tick_interval == Duration::MAX {
        stopping.wait_for(|stop| *stop).await.ok();
        return;
    }
    // The time until the next check for everything that can expire.
    let mut remaining = shared.tick_interval;
    loop {
        let delay = remaining.min(CHANGEOVER_INTERVAL);
        tokio::select! {
            biased;
            _ = stopping.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(delay) => {}
        }
        remaining -= delay;
        let is_due = if remaining.is_zero() { ledger::tick_due } else { ledger::changeover_due };
        if shared.consensus.leads() && tick_if(&shared, is_due).await {
            remaining = BACKLOG_INTERVAL.min(shared.tick_interval);
        } else if remaining.is_zero() {
            remaining = shared.tick_interval;
        }
    }
}

/// Proposes a tick if it is due in this node's copy of the ledger. Returns true if one was done.
async fn tick_if(shared: &Shared, is_due: fn(&State, Stamp) -> bool) -> bool {
    // A tick removes what has expired at the time of its entry.
    let Some(now) = shared.consensus.stamp().await else { return false };
    // A worker of an idle runtime that waits for a hung ledger can stop all timers and sockets, and so the health checks.
    let state = shared.state.clone();
    let check =
        host::blocking(move || retry_blocking(|| state.reader().is_ok_and(|reader| is_due(&reader, now))));
    // If the state is gone, the node stops and reports the reason elsewhere.
    if !check.await.unwrap_or(false) {
        return false;
    }
    shared.submit_own(now, Call::Tick(Tick)).await
}

impl Shared {
    /// Sends a transaction of the cluster itself. Returns true if it was done.
    pub(super) async fn submit_own(&self, now: Stamp, call: Call) -> bool {
        let transaction = unsigned_transaction(now, Caller::Node, call);
        let name =
            Reference::new(&format!("node/{}", self.pool.node())).expect("the name of a node is short");
        let answers = self
            .proposer
            .submit(SealedTransactions::from(vec![transaction]).sent_by(Sender::named(name)))
            .await;
        answers.is_ok_and(|answers| answers.iter().any(|answer| matches!(answer.outcome, Outcome::Done(_))))
    }
}
