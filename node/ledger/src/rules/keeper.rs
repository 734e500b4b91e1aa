//! Who may give aid from an account (rules `rights-keeper` and `outside-staff`).
//!
//! Any office can become a person's insurer, and can then act for that person at its counter. So every
//! request that could reach the person's money is listed here, and requires the office that keeps the
//! account.

use super::permissions::{acts_for, is_agency, keeps_account};
use super::{Call, RuleResult, ensure};
use crate::command::Caller;
use crate::decision::Refusal;
use crate::id::{Person, RelationId};
use crate::level;
use crate::state::{PersonNo, RelationState, State};

/// True unless the caller is an office that does not keep the person's account.
pub(super) fn may_give_from_account(state: &State, caller: &Caller, person: PersonNo) -> bool {
    !is_agency(caller)
        || state.rule_level() < level::ONLY_KEEPERS_GIVE
        || keeps_account(state, caller, person)
}

/// Refuses a request of the insurer that would give from an account which it does not keep.
pub(crate) fn ensure_keeper(state: &State, caller: &Caller, call: &Call) -> RuleResult<()> {
    if !is_agency(caller) {
        return Ok(());
    }
    let donor = |id: RelationId| state.relations.get(id).map(|record| state.owner(record.donor));
    let insured = |id: Person| state.find_person(id).filter(|_| acts_for(state, caller, id));
    // Whoever gets a person's id gets the money, too.
    let with_money = |id: Person| {
        insured(id).filter(|person| state.persons[*person].account.is_some_and(|account| !account.is_empty()))
    };
    let awaits_donor_of_direct_aid = |id: RelationId| {
        state.relations.get(id).is_some_and(|record| {
            record.direct.is_some() && matches!(record.state, RelationState::Proposed { by_donor: false, .. })
        })
    };
    let owners = match call {
        Call::SetQuota(payload) => [donor(payload.relation), None],
        Call::SetDirectLimits(payload) => [donor(payload.relation), None],
        Call::AcceptRelation(payload) if awaits_donor_of_direct_aid(payload.relation) => {
            [donor(payload.relation), None]
        }
        Call::ProposeRelation(payload) if payload.direct.is_some() => [insured(payload.donor), None],
        Call::ImportRelation(payload) if payload.direct.is_some() => [insured(payload.donor), None],
        Call::ReplaceId(payload) => [with_money(payload.person), with_money(payload.new_id)],
        Call::FreeId(payload) => [with_money(payload.id), payload.new_id.and_then(with_money)],
        Call::UndoJoin(payload) => [with_money(payload.person), None],
        _ => [None, None],
    };
    ensure(
        owners.into_iter().flatten().all(|owner| may_give_from_account(state, caller, owner)),
        Refusal::AccountElsewhere,
    )
}

impl Call {
    /// True if the request claims that a book has frozen money. The contract knows no certificates, so nodes
    /// must ensure that only systems, not staff, send it.
    pub fn claims_frozen_money(&self) -> bool {
        match self {
            Call::FundQuota(_) | Call::FundApplication(_) => true,
            Call::SetCoverage(payload) => payload.covered,
            _ => false,
        }
    }

    /// True if the request gives a donor's money to another person, or lets that person draw on her account.
    pub fn gives_donor_money(&self) -> bool {
        match self {
            Call::SetQuota(_) => true,
            Call::ProposeRelation(payload) => payload.direct.is_some(),
            _ => false,
        }
    }

    /// The rule level from which nodes take this request from systems only, and not from staff.
    pub fn staff_barred_from_level(&self, caller: &Caller) -> Option<u16> {
        match self {
            Call::ReviseBill(payload) if payload.premium.is_some() => Some(level::TARIFFS_BIND),
            Call::MoveWithinProvince(payload) if *caller == Caller::Agency(payload.to) => {
                Some(level::NEW_JOB_IS_A_MOVE)
            }
            _ => self.claims_frozen_money().then_some(level::STAFF_DO_NOT_FUND),
        }
    }
}
