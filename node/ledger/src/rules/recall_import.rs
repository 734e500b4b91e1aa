//! Quota that was imported or funded by mistake is taken back.

use super::{RuleResult, TransactionType, ensure, is_agency, keeps_donor_account, retention};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, RelationId};
use crate::level;
use crate::money::Fen;
use crate::state::{PersonRecord, RelationRecord, State};
use serde::{Deserialize, Serialize};

/// Returns unused quota that was imported from wallet 1.0 (医保钱包 1.0) to the donor, even if quotas are final.
/// Once all of it has returned, the correct amount can be imported. From `level::QUOTA_RECALLS` on, a larger
/// amount also takes the relation's other unused quota (rule `correction-import`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecallImport {
    /// The relation.
    pub relation: RelationId,
    /// The amount. None takes back all unused imported quota.
    pub amount: Option<Fen>,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for RecallImport {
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
        ensure(!amount.is_zero() && amount <= max_recall(state, record), Refusal::CorrectionTooLarge)?;
        retention::ensure_may_reduce_quota(state, relation, amount)?;

        // From here on it must succeed.
        state.relations[relation].recall(amount);
        let account = state.persons[donor].account_mut();
        account.unfreeze(amount);
        let available = account.available;
        if !book_may_not_have_frozen(state, &state.persons[donor]) {
            retention::update_after_reduction(state, relation, amount);
        }
        let unused = state.relations[relation].unused;
        let reduced = Event::QuotaReduced { relation: id, amount, unused, available };
        Ok([reduced, Event::ImportRecalled { relation: id, file }].into_iter().collect())
    }
}

/// True if the book may never have frozen the recalled money. Retaining it in place of a spent refund would
/// keep the account uncovered. False while a cancellation is unanswered, whose money must stay retained.
fn book_may_not_have_frozen(state: &State, donor: &PersonRecord) -> bool {
    state.rule_level() >= level::UNCOVERED_RECALLS
        && state.is_uncovered(donor)
        && !donor.retentions(state.now).any(|retention| retention.unanswered)
}

/// The largest amount of a quota that can be taken back.
pub(super) fn max_recall(state: &State, relation: &RelationRecord) -> Fen {
    if state.rule_level() >= level::QUOTA_RECALLS { relation.unused } else { relation.historic() }
}
