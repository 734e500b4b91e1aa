//! Random log entries, and their results in a reference ledger.

use crate::replay::content_digest;
use crate::sim::workload::{Workload, to_ledger_transaction};
use client::{Caller, v1};
use ledger::digest::Digest;
use ledger::{Answer, At, Policy, Stamp, State, Transaction};
use node::state::batch::Batch;
use rand::RngExt;
use rand::rngs::SmallRng;

/// One log entry.
#[derive(Clone, Debug)]
pub struct Step {
    /// The transactions, or none for a blank entry.
    pub batch: Option<Batch>,
    /// The answers of the reference ledger.
    pub answers: Vec<Answer>,
    /// The digest of the reference ledger after the entry.
    pub digest: [u8; 32],
    /// The digest of its records after the entry.
    pub content: Digest,
}

/// A log that starts at index 1. `steps[0]` is the state before it.
#[derive(Clone, Debug)]
pub struct Script {
    pub steps: Vec<Step>,
}

const CLUSTER_ID: [u8; 16] = [9; 16];
const START_TIME_MS: u64 = 1_772_323_200_000;

impl Script {
    /// Creates a log with so many entries.
    pub fn random(entries: u64, rng: &mut SmallRng) -> Script {
        let mut reference = State::new();
        let mut workload = Workload::with_settle(rng.random());
        let step = |batch, answers, reference: &State| {
            let digest = reference.digest;
            let content = content_digest(reference);
            Step { batch, answers, digest, content }
        };
        let mut steps = vec![step(None, Vec::new(), &reference)];
        for index in 1..=entries {
            let stamp = Stamp(START_TIME_MS + index * 1_000);
            let requests: Vec<v1::Transaction> = match index {
                1 => {
                    let genesis = workload.begin(&Policy::PILOT_2024, CLUSTER_ID, stamp, stamp);
                    genesis.into_iter().map(|request| workload.transaction(stamp, request)).collect()
                }
                // The newest rule level changes the format of the state from here on.
                _ if index == entries / 2 => {
                    let level = v1::ActivateRules { level: ledger::level::LATEST.into() };
                    let activation = (Caller::National, v1::transaction::Call::ActivateRules(level));
                    let requests = [activation].into_iter().chain(workload.choose_keeping());
                    requests.map(|request| workload.transaction(stamp, request)).collect()
                }
                _ => (0..rng.random_range(1..12)).map(|_| workload.next(stamp)).collect(),
            };
            if index > 1 && index != entries / 2 && rng.random_range(0..8) == 0 {
                steps.push(step(None, Vec::new(), &reference));
                continue;
            }
            let transactions: Vec<Transaction> = requests.iter().map(to_ledger_transaction).collect();
            let answers = ledger::apply(&mut reference, At { index, stamp }, &transactions);
            requests
                .iter()
                .zip(&answers)
                .for_each(|(requests, answer)| workload.record_answer(requests, answer));
            steps.push(step(Some(Batch::new(stamp, transactions)), answers, &reference));
        }
        Script { steps }
    }

    pub fn last(&self) -> u64 {
        self.steps.len() as u64 - 1
    }

    pub fn step(&self, index: u64) -> &Step {
        &self.steps[index as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::Outcome;
    use rand::SeedableRng;

    #[test]
    fn a_script_does_something() {
        let script = Script::random(200, &mut SmallRng::seed_from_u64(1));
        let answers = || script.steps.iter().flat_map(|step| &step.answers);
        let done = answers().filter(|answer| matches!(answer.outcome, Outcome::Done(_))).count();
        assert!(done * 4 > answers().count(), "{done} of {} are done", answers().count());
        let digests: std::collections::BTreeSet<_> = script.steps.iter().map(|step| step.digest).collect();
        assert!(digests.len() > 100, "the state has {} digests", digests.len());
    }
}
