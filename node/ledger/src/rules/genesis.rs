//! The ledger begins.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, Policy};
use crate::decision::{Event, Refusal};
use crate::level;
use crate::stamp::Day;
use crate::state::{LedgerRecord, State};
use alloc::vec;
use serde::{Deserialize, Serialize};

/// The first transaction of a ledger. It sets the cluster's id and the first policy, and can be
/// done only once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Genesis {
    /// The cluster's id.
    pub cluster: [u8; 16],
    /// The parameters from now on.
    pub policy: Policy,
}

impl TransactionType for Genesis {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn level(&self) -> u16 {
        self.policy.rule_level()
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let cluster = self.cluster;
        ensure(state.ledger.is_none(), Refusal::AlreadyBegun)?;
        ensure(self.policy.is_in_range(), Refusal::PolicyOutOfRange)?;

        // From here on genesis must succeed.
        let now = state.now;
        state.policies = vec![(now, self.policy)];
        state.ledger = Some(LedgerRecord {
            cluster,
            now,
            begun: now,
            clearing: now.month(),
            day: Day(0), // the end of this entry writes the first day
            accepted: 0,
            forgotten_before_ms: 0,
            rule_level: level::GENESIS,
        });
        state.refresh_policy();
        done(Event::LedgerBegun { cluster })
    }
}
