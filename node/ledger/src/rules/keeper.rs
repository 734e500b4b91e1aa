//! Who may give from an account (rules `rights-keeper` and `outside-staff`).
//!
//! Any office can come to insure a person, and then acts for her at its counter. So everything by which it could reach her
//! money is listed here, and needs the office that keeps the account.

use super::permissions::{acts_for, is_agency, keeps_account};
use super::{Call, RuleResult, ensure};
use crate::command::Caller;
use crate::decision::Refusal;
use crate::id::{Person, RelationId};
use crate::level;
use crate::state::{PersonNo, RelationState, State};

/// False for an office that does not keep the person's account.
pub(super) fn may_give(state: &State, caller: &Caller, person: PersonNo) -> bool {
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
        Call::SetQuota(verb) => [donor(verb.relation), None],
        Call::SetDirectLimits(verb) => [donor(verb.relation), None],
        Call::AcceptRelation(verb) if awaits_donor_of_direct_aid(verb.relation) => {
            [donor(verb.relation), None]
        }
        Call::ProposeRelation(verb) if verb.direct.is_some() => [insured(verb.donor), None],
        Call::ImportRelation(verb) if verb.direct.is_some() => [insured(verb.donor), None],
        Call::ReplaceId(verb) => [with_money(verb.person), with_money(verb.new_id)],
        Call::FreeId(verb) => [with_money(verb.id), verb.new_id.and_then(with_money)],
        Call::UndoJoin(verb) => [with_money(verb.person), None],
        _ => [None, None],
    };
    ensure(
        owners.into_iter().flatten().all(|owner| may_give(state, caller, owner)),
        Refusal::AccountElsewhere,
    )
}

impl Call {
    /// True if the request says that a book has frozen money. The contract knows no certificates, so nodes see to it that
    /// only systems send it.
    pub fn vouches_for_book(&self) -> bool {
        match self {
            Call::FundQuota(_) | Call::FundApplication(_) => true,
            Call::SetCoverage(verb) => verb.covered,
            _ => false,
        }
    }

    /// True if the request gives a donor's money to another person, or lets that person draw on her account.
    pub fn is_gift(&self) -> bool {
        match self {
            Call::SetQuota(_) => true,
            Call::ProposeRelation(verb) => verb.direct.is_some(),
            _ => false,
        }
    }

    /// The rule level from which nodes take this request from systems only, and not from staff.
    pub fn needs_system_from(&self, caller: &Caller) -> Option<u16> {
        match self {
            Call::ReviseBill(verb) if verb.premium.is_some() => Some(level::TARIFFS_BIND),
            Call::MoveWithinProvince(verb) if *caller == Caller::Agency(verb.to) => {
                Some(level::NEW_JOB_IS_A_MOVE)
            }
            _ => self.vouches_for_book().then_some(level::STAFF_DO_NOT_FUND),
        }
    }
}
