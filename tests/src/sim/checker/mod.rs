//! The invariants that only a simulation can check, one in each file. Each checker returns the
//! violations that it finds, and its own tests prove that it can find one. [`api`] converts the log for
//! the checkers in `testbed`, which all tests share.

pub mod api;
pub mod audit;
pub mod digests;
pub mod journals;
pub mod replacements;

pub use testbed::checker::Violations;

use node::state::JournalRecord;
use std::collections::BTreeMap;

/// The log by index, as the nodes' journals show it.
pub type Log = BTreeMap<u64, JournalRecord>;

/// Logs for the checks' own tests.
#[cfg(test)]
pub(crate) mod fixtures {
    use crate::sim::checker::Log;
    use crate::storage::script::Script;
    use node::state::JournalRecord;
    use rand::SeedableRng;
    use rand::rngs::SmallRng;

    /// A log without blank entries.
    pub(crate) fn log(entries: u64) -> Log {
        let records = |seed| {
            let script = Script::random(entries, &mut SmallRng::seed_from_u64(seed));
            let records = (1..=entries).filter_map(|index| {
                let step = script.step(index);
                let batch = step.batch.clone()?;
                let answers = step.answers.clone().into();
                Some((index, JournalRecord { index, stamp: batch.stamp()?.0, batch, answers }))
            });
            records.collect::<Log>()
        };
        (0..).map(records).find(|log| log.len() as u64 == entries).expect("one of them")
    }
}
