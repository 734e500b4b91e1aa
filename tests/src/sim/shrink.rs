//! Shrinks a failing seed: leaves out every fault and client that is not needed for the same violation.

use crate::sim::config::SimConfig;
use crate::sim::reduction::Reduction;
use crate::sim::run::{SimReport, run_reduced};
use crate::sim::trace::TraceMode;

/// Returns the smallest reduction with the same kind of violation, and the number of runs.
pub fn shrink(failed: &SimReport, from: Reduction) -> (Reduction, u32) {
    let mut smallest = from;
    let mut runs = 0;
    let kind = failed.violations.first().map(|violation| violation_kind(violation)).unwrap_or_default();
    loop {
        let mut config = SimConfig::from_seed(failed.seed);
        smallest.apply(&mut config);
        let smaller = smallest.steps(&config).into_iter().find(|step| {
            runs += 1;
            let report = run_reduced(failed.seed, TraceMode::Last, step);
            report.violations.iter().any(|violation| self::violation_kind(violation) == kind)
        });
        match smaller {
            Some(step) => smallest = step,
            None => return (smallest, runs),
        }
    }
}

/// The kind of a violation: its first words, without those that contain numbers.
fn violation_kind(violation: &str) -> String {
    let words = violation.split(' ').filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
    words.take(6).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn violations_of_one_kind_differ_by_numbers_only() {
        let first = "[once] op 12 was answered by 3";
        let second = "[once] op 7 was answered by 44";
        assert_eq!(violation_kind(first), violation_kind(second));
        assert_ne!(violation_kind(first), violation_kind("[present] node 3 does not hold op 1"));
    }
}
