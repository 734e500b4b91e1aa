//! Counts the decisions of a node, for consoles and monitoring.

use ledger::{Answer, Outcome, Refusal, Stamp};
use std::collections::BTreeMap;

/// The number of seconds for which refusals are kept.
const REFUSAL_HISTORY_SECONDS: usize = 128;

/// The decisions in all entries that were applied since the state was opened. After a crash, they
/// include the entries after the last checkpoint, which are replayed.
#[derive(Clone, Debug, Default)]
pub struct Decisions {
    /// The number of successful transactions.
    pub done: u64,
    /// Transactions that were refused, by reason.
    pub refused: BTreeMap<Refusal, u64>,
    /// Transactions that had been decided before. Their callers have retried them.
    pub repeated: u64,
    /// Refused transactions of the last two minutes, by second of ledger time.
    pub refused_by_second: BTreeMap<u64, u32>,
}

impl Decisions {
    /// Counts the answers to an entry. This takes a few nanoseconds for each.
    pub(super) fn count(&mut self, time: Stamp, answers: &[Answer]) {
        let mut refused = 0;
        for answer in answers {
            match &answer.outcome {
                _ if answer.repeated => self.repeated += 1,
                Outcome::Done(_) => self.done += 1,
                Outcome::Refused(refusal, _) => {
                    refused += 1;
                    *self.refused.entry(*refusal).or_default() += 1;
                }
            }
        }
        if refused > 0 {
            *self.refused_by_second.entry(time.0 / 1_000).or_default() += refused;
            while self.refused_by_second.len() > REFUSAL_HISTORY_SECONDS {
                self.refused_by_second.pop_first();
            }
        }
    }
}
