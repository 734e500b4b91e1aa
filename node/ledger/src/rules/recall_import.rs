//! Quota of the first wallet that was imported by mistake is taken back.

use super::{RuleResult, Verb, ensure, is_agency, keeps_donor_account};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, RelationId};
use crate::level;
use crate::money::Fen;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Returns unused quota of the first wallet to the donor, also where quotas are final. If all of it returns,
/// the relation may import the right amount (rule `correction-import`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecallImport {
    /// The relation.
    pub relation: RelationId,
    /// The amount. None takes back all that is unused.
    pub amount: Option<Fen>,
    /// The case number.
    pub file: FileNumber,
}

impl Verb for RecallImport {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_donor_account(state, caller, self.relation)
    }

    fn level(&self) -> u16 {
        level::CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RecallImport { relation: id, amount, file } = self;
        ensure(amount != Some(Fen::ZERO), Refusal::AmountZero)?;
        let relation = state.require_relation(id)?;
        let record = &state.relations[relation];
        let donor = record.donor;
        let amount = amount.unwrap_or(record.historic());
        ensure(
            record.is_usable(&state.persons[donor], &state.persons[record.beneficiary]),
            Refusal::RelationNotActive,
        )?;
        ensure(!amount.is_zero() && amount <= record.historic(), Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        state.relations[relation].recall_import(amount);
        let account = state.persons[donor].account_mut();
        account.unfreeze(amount);
        let available = account.available;
        let unused = state.relations[relation].unused;
        let reduced = Event::QuotaReduced { relation: id, amount, unused, available };
        Ok([reduced, Event::ImportRecalled { relation: id, file }].into_iter().collect())
    }
}
