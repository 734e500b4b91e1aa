//! Random log entries, and their results in a reference ledger.

use crate::replay::content;
use crate::sim::workload::{Workload, of_ledger};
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
    pub root: [u8; 32],
    /// The digest of its records after the entry.
    pub content: Digest,
}

/// A log that starts at index 1. `steps[0]` is the state before it.
#[derive(Clone, Debug)]
pub struct Script {
    pub steps: Vec<Step>,
}

const CLUSTER: [u8; 16] = [9; 16];
const BEGUN: u64 = 1_772_323_200_000;

impl Script {
    /// Creates a log with so many entries.
    pub fn random(entries: u64, rng: &mut SmallRng) -> Script {
        let mut second = State::new();
        let mut workload = Workload::new(rng.random());
        let step = |batch, answers, second: &State| {
            let root = second.root;
            let content = content(second);
            Step { batch, answers, root, content }
        };
        let mut steps = vec![step(None, Vec::new(), &second)];
        for index in 1..=entries {
            let stamp = Stamp(BEGUN + index * 1_000);
            let asked: Vec<v1::Transaction> =
                match index {
                    1 => {
                        let begun = workload.begin(&Policy::PILOT_2024, CLUSTER, stamp, stamp);
                        begun.into_iter().map(|ask| workload.transaction(stamp, ask)).collect()
                    }
                    // The store has another form from here on.
                    _ if index == entries / 2 => {
                        let level = v1::ActivateRules { level: ledger::rules::ActivateRules::KNOWN.into() };
                        vec![workload.transaction(
                            stamp,
                            (Caller::National, v1::transaction::Call::ActivateRules(level)),
                        )]
                    }
                    _ => (0..rng.random_range(1..12)).map(|_| workload.next(stamp)).collect(),
                };
            if index > 1 && index != entries / 2 && rng.random_range(0..8) == 0 {
                steps.push(step(None, Vec::new(), &second));
                continue;
            }
            let transactions: Vec<Transaction> = asked.iter().map(of_ledger).collect();
            let answers = ledger::apply(&mut second, At { index, stamp }, &transactions);
            asked.iter().zip(&answers).for_each(|(asked, answer)| workload.learn(asked, answer));
            steps.push(step(Some(Batch::new(stamp, transactions)), answers, &second));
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
        let roots: std::collections::BTreeSet<_> = script.steps.iter().map(|step| step.root).collect();
        assert!(roots.len() > 100, "the state has {} digests", roots.len());
    }
}
