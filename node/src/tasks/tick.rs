//! Proposes a tick when something in the ledger has expired.
//!
//! Nothing expires by a timer, because every node must change its state at the same log index. So the leader
//! puts a tick into the log, and each node removes what has expired when it applies the tick.

use crate::shared::Shared;
use ledger::rules::Tick;
use ledger::{Call, Caller, Outcome};
use platform::clock::unsigned_transaction;
use std::sync::Arc;
use std::time::Duration;

/// The delay before the next tick, if the last one may have left a backlog.
const BACKLOG_INTERVAL: Duration = Duration::from_millis(50);

/// Runs until the node stops.
pub(crate) async fn run(shared: Arc<Shared>) {
    let mut stopping = shared.stopping.clone();
    let tick_interval = shared.tick_interval;
    let mut delay = tick_interval;
    loop {
        tokio::select! {
            biased;
            _ = stopping.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(delay) => {}
        }
        delay = if shared.consensus.leads() { tick_if_due(&shared).await } else { tick_interval };
    }
}

/// Proposes a tick if it would change this node's copy of the ledger. Returns the delay until the next check.
async fn tick_if_due(shared: &Shared) -> Duration {
    // A tick removes what has expired at the time of its entry.
    let Some(now) = shared.consensus.stamp().await else { return shared.tick_interval };
    // If the state is gone, the node stops and reports the reason elsewhere.
    if !shared.state.reader().is_ok_and(|reader| ledger::tick_due(&reader, now)) {
        return shared.tick_interval;
    }
    let tick = unsigned_transaction(now, Caller::Node, Call::Tick(Tick));
    match shared.proposer.submit(vec![tick]).await {
        Ok(answers) if answers.iter().any(|answer| matches!(answer.outcome, Outcome::Done(_))) => {
            BACKLOG_INTERVAL.min(shared.tick_interval)
        }
        Ok(_) | Err(_) => shared.tick_interval,
    }
}
