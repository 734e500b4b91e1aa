//! Quota of the first wallet (医保钱包 1.0) is imported.

use super::quota::{RaisedQuota, raise};
use super::{
    RuleResult, TransactionType, done, ensure, ensure_no_refusal, is_agency, keeps_donor_account,
    why_suspended,
};
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Refusal};
use crate::id::RelationId;
use crate::level;
use crate::money::Fen;
use crate::state::{RelationNo, State};
use serde::{Deserialize, Serialize};

/// Imports the quota that a donor had set in the first wallet (医保钱包 1.0). The agency that keeps the donor's
/// account does this, once for each relation. The limits for new quotas do not apply. This part of the quota
/// pays first, and is shown apart (历史额度, rule `quota-first-wallet`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportQuota {
    /// The relation.
    pub relation: RelationId,
    /// The amount that was left in the first wallet.
    pub amount: Fen,
}

impl TransactionType for ImportQuota {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_donor_account(state, caller, self.relation)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ImportQuota { relation: id, amount } = self;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let relation = state.require_relation(id)?;
        let donor = state.relations[relation].donor;
        let outside = state.is_externally_held(donor).then_some(Refusal::AccountOutside);
        ensure_no_refusal(&[outside, check(state, relation, amount).err()])?;
        ensure(amount <= state.persons[donor].spendable_balance(state.now), Refusal::BalanceExceeded)?;

        // From here on the import must succeed.
        done(freeze(state, caller, relation, amount))
    }
}

/// Checks all conditions of an import, except those of the account.
pub(super) fn check(state: &State, relation: RelationNo, amount: Fen) -> RuleResult<()> {
    let record = &state.relations[relation];
    let donor = &state.persons[record.donor];
    let beneficiary = &state.persons[record.beneficiary];
    ensure_no_refusal(&[
        donor.why_not_insured(),
        state.as_beneficiary(beneficiary).why_not_insured(),
        record.why_cannot_add(amount),
        why_suspended(state, record.donor),
    ])?;
    ensure(record.is_usable(donor, beneficiary), Refusal::RelationNotActive)?;
    ensure(record.direct.is_none(), Refusal::RelationKindDiffers)?;
    // Imported quota needs no open areas (rule `quota-first-wallet`).
    let is_open = state.rule_level() >= level::IMPORT_WITHOUT_OPENING
        || state.is_open_between(donor.area, beneficiary.area);
    ensure(is_open, Refusal::AreaClosed)?;
    ensure(!record.is_expired(state.now), Refusal::QuotaExpired)?;
    ensure(record.imported.is_none(), Refusal::QuotaImported)
}

/// Freezes available money as quota of the first wallet.
pub(super) fn freeze(state: &mut State, caller: &Caller, relation: RelationNo, amount: Fen) -> Event {
    let donor = state.relations[relation].donor;
    let account = state.persons[donor].account_mut();
    account.freeze(amount);
    let available = account.available;
    let raised = state.relations[relation].raised;
    let RaisedQuota { unused, .. } = raise(state, relation, amount, Expiry::Keep, caller);
    if state.rule_level() >= level::IMPORT_WITHOUT_OPENING {
        // An import is not a raise. The audit checks that the areas were open at the last raise.
        state.relations[relation].raised = raised;
    }
    state.relations[relation].import(amount);
    Event::QuotaImported { relation: state.relations.key(relation), amount, unused, available }
}
