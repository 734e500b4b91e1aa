//! Proposes a tick when something in the ledger has expired.
//!
//! Nothing expires by a timer, because every node must change its state at the same log index. So the leader
//! puts a tick into the log, and each node removes what has expired when it applies the tick.

use super::own_transaction;
use crate::propose::Proposer;
use crate::raft::Consensus;
use ledger::rules::Tick;
use ledger::{Call, Stamp};
use state::State;
use std::time::Duration;

/// The delay before the next tick, if the last one may have left a backlog.
const BACKLOG_INTERVAL: Duration = Duration::from_millis(50);

/// The longest time between two checks for the date of a changeover. A province's bridge waits for that tick.
const CHANGEOVER_INTERVAL: Duration = Duration::from_millis(500);

/// The task that proposes ticks while this node leads.
pub(crate) struct Ticker {
    pub consensus: Consensus,
    pub state: State,
    pub proposer: Proposer,
}

impl Ticker {
    /// Checks at each `interval` whether anything has expired.
    pub async fn run(self, interval: Duration) {
        // The time until the next check for expiries.
        let mut remaining = interval;
        loop {
            let delay = remaining.min(CHANGEOVER_INTERVAL);
            tokio::time::sleep(delay).await;
            remaining -= delay;
            let is_due = if remaining.is_zero() { ledger::tick_due } else { ledger::changeover_due };
            if self.consensus.leads() && self.tick_if(is_due).await {
                remaining = BACKLOG_INTERVAL.min(interval);
            } else if remaining.is_zero() {
                remaining = interval;
            }
        }
    }

    /// Proposes a tick if it is due in this node's copy of the ledger. Returns true if one was done.
    async fn tick_if(&self, is_due: fn(&ledger::State, Stamp) -> bool) -> bool {
        // A tick removes what has expired at the time of its entry.
        let Some(now) = self.consensus.stamp().await else { return false };
        // Blocking a worker on a hung ledger could stall an idle runtime's timers and sockets, and so the
        // health checks.
        let state = self.state.clone();
        let check = host::blocking(move || state.read_blocking(|ledger| is_due(ledger, now)));
        // If the state is gone, the node stops and reports the reason elsewhere.
        if !matches!(check.await, Ok(Ok(true))) {
            return false;
        }
        own_transaction::submit(&self.proposer, self.consensus.status().node, now, Call::Tick(Tick)).await
    }
}
