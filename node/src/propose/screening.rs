//! Keeps transactions that would make all nodes panic out of the log, once this version is known to have such
//! a bug.
//!
//! `gongji recover --before-entry` records the version in the new cluster. Nodes of that version then make a
//! dry run of each message. The node that receives it from a client drops only the offending transactions.
//! The leader refuses the whole message, which also covers its own ticks and messages that nodes of a fixed
//! version forward.

use crate::raft::types::panicked_version;
use host::fault::Fault;
use ledger::{Stamp, Transaction};
use state::State;
use state::miss::{Attempt, retry_blocking};
use std::collections::BTreeSet;
use std::sync::OnceLock;

/// The error message for a transaction that would panic.
pub(crate) const WOULD_PANIC_MESSAGE: &str = "meets a bug in this version of the ledger, and has no effect: tell the operators, and send it again after their upgrade";

/// Finds the transactions whose rules panic.
pub(crate) struct PanicScreening {
    state: State,
    /// Known once the node has a membership.
    is_on: OnceLock<bool>,
}

impl PanicScreening {
    pub(super) fn new(state: State) -> PanicScreening {
        PanicScreening { state, is_on: OnceLock::new() }
    }

    /// True if a panic of this version has stopped an earlier cluster.
    pub(crate) fn is_on(&self) -> bool {
        self.is_on.get().copied().unwrap_or_else(|| {
            let membership = self.state.applied().membership;
            let has_panicked = || panicked_version(&membership).as_deref() == Some(env!("CARGO_PKG_VERSION"));
            !membership.is_empty() && *self.is_on.get_or_init(has_panicked)
        })
    }

    /// The positions of the transactions in a message that would panic now.
    pub(crate) async fn find_panics(
        &self,
        now: Stamp,
        transactions: &[Transaction],
    ) -> Result<BTreeSet<usize>, Fault> {
        let state = self.state.clone();
        let transactions = transactions.to_vec();
        host::blocking(move || {
            let mut panics = BTreeSet::new();
            while let Some(position) =
                retry_blocking(|attempt| next_panic(&state, attempt, now, &transactions, &panics))?
            {
                let call = transactions[position].call.name();
                tracing::error!(call, "a transaction meets a bug in this version, and is not proposed");
                panics.insert(position);
            }
            Ok(panics)
        })
        .await?
    }
}

/// Finds the next transaction that panics in a dry run of the message. A panic may leave partial changes, so
/// the run ends there.
fn next_panic(
    state: &State,
    attempt: Attempt,
    now: Stamp,
    transactions: &[Transaction],
    known: &BTreeSet<usize>,
) -> Result<Option<usize>, Fault> {
    let mut reached = 0;
    let (_, finished) = state.with_dry_run(attempt, now, |entry| {
        for position in (0..transactions.len()).filter(|position| !known.contains(position)) {
            reached = position;
            entry.decide(&transactions[position]);
        }
    })?;
    Ok(finished.is_none().then_some(reached))
}
