//! Runs the ledger's own audit: on the reference ledger at intervals, and on every node's state at the end.

use crate::sim::checker::Violations;
use ledger::State;

/// The number of entries between two audits.
const AUDIT_INTERVAL_ENTRIES: u64 = 100;

/// Audits a state.
pub fn check(name: &str, state: &State) -> Violations {
    let audit = ledger::audit(state);
    if audit.is_clean() {
        return Violations::new();
    }
    vec![format!("{name}: {}", audit.to_string().replace('\n', "; "))]
}

/// Audits the reference ledger at intervals.
#[derive(Debug, Default)]
pub struct PeriodicAudit {
    entries: u64,
    pub violations: Violations,
}

impl PeriodicAudit {
    /// Takes the state before the entry at this index.
    pub fn before_entry(&mut self, index: u64, state: &State) {
        self.entries += 1;
        if self.entries.is_multiple_of(AUDIT_INTERVAL_ENTRIES) {
            self.violations.extend(check(&format!("the ledger before entry {index}"), state));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::replay;
    use crate::sim::checker::fixtures;
    use ledger::Sum;

    #[test]
    fn a_state_that_was_tampered_with_is_found() {
        let mut state = replay(fixtures::log(5).values(), |_, _| ()).state;
        assert_eq!(check("it", &state), Violations::new());
        // An obligation without a payment.
        let [payer, payee] = [320_500, 410_100].map(|code| ledger::Area::new(code).expect("a code"));
        let month = ledger::Stamp(1_796_090_400_000).month();
        state.obligations.get_or_default((month, payer, payee))[0].charged = Sum::new(500);
        assert_eq!(check("it", &state).len(), 1);
        let mut periodic = PeriodicAudit::default();
        (1..=AUDIT_INTERVAL_ENTRIES).for_each(|index| periodic.before_entry(index, &state));
        assert_eq!(periodic.violations.len(), 1);
    }
}
