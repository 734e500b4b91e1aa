//! A transfer to another province is applied for.

use super::hold::{ensure_no_open_hold, release_expired};
use super::{
    RuleResult, TransactionType, ensure, ensure_money_may_leave, ensure_no_refusal, is_agency, is_insurer_of,
    keeps_account_of, release,
};
use crate::command::{Caller, Insurance, InsuranceStatus};
use crate::decision::{Event, Refusal, ReleaseCause};
use crate::id::{Area, CaseId, Person};
use crate::level;
use crate::money::Fen;
use crate::state::{CaseRecord, CaseState, PersonNo, PersonRecord, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The insured person or the agency applies for a transfer. All relations end, and the account is closed.
///
/// From `level::LEFT_ACCOUNTS` on, an account that was left behind can be transferred to the area that
/// insures its owner. The agency that keeps it may apply, too (rule `transfer-left-account`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplyTransfer {
    /// The person.
    pub person: Person,
    /// The new area.
    pub to: Area,
}

impl TransactionType for ApplyTransfer {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Person(self.person) || is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
            || is_insurer_of(state, caller, self.person)
            || state.rule_level() >= level::LEFT_ACCOUNTS && keeps_account_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &ApplyTransfer { person: id, to } = self;
        ensure(state.areas.get(to).is_some(), Refusal::AreaUnknown)?;
        let person = state.require_person(id)?;
        let from = state.offices(person).account;
        let to = state.resolve_office(person, to);
        let record = &state.persons[person];
        let moves_account_only =
            is_account_left_behind(state, person) && to == state.offices(person).insurance;
        let checked =
            if moves_account_only { check_account(record) } else { check_insurance(state, person, to) };
        let expired_holds = ensure_no_open_hold(state, person);
        ensure_no_refusal(&[checked.err(), expired_holds.as_ref().err().copied()])?;
        let expired_holds = expired_holds?;
        let kept_status = moves_account_only.then_some(record.status);
        ensure_money_may_leave(state, person)?;

        // From here on the application must succeed.
        let mut events = release_expired(state, expired_holds);
        if moves_account_only && state.rule_level() >= level::ACCOUNT_TRANSFER_KEEPS_AID {
            release::end_given(state, person, ReleaseCause::Transfer, &mut events);
        } else {
            release::end_all_relations(state, person, ReleaseCause::Transfer, &mut events);
        }
        let opened = CaseRecord {
            person,
            from,
            to,
            state: CaseState::Applied,
            balance: Fen::ZERO,
            applied: state.now,
            accepted: None,
            source_due: None,
            due: None,
            ended: None,
            overdue: [false; 2],
            waiting: Vec::new(),
            kept_status,
        };
        let case = CaseId(state.position);
        state.persons[person].transfer = Some(state.cases.add(case, opened));
        events.push(Event::TransferApplied { case, person: id, from, to });
        Ok(events)
    }
}

/// True if another area than that of the insurance keeps the account, and can transfer it.
fn is_account_left_behind(state: &State, person: PersonNo) -> bool {
    state.rule_level() >= level::LEFT_ACCOUNTS
        && state.offices(person).account != state.offices(person).insurance
}

/// Checks that an account can follow its owner, whatever the kind and the status of the insurance are.
fn check_account(owner: &PersonRecord) -> RuleResult<()> {
    ensure(owner.status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;
    ensure(owner.transfer.is_none(), Refusal::CaseOpen)?;
    ensure(owner.releasing.is_none(), Refusal::ReleaseUnderWay)?;
    ensure(owner.status != InsuranceStatus::Frozen, Refusal::AccountFrozen)
}

/// Checks that an employee insurance can go to another province, together with its account.
fn check_insurance(state: &State, person: PersonNo, to: Area) -> RuleResult<()> {
    let record = &state.persons[person];
    let from = state.offices(person).insurance;
    ensure_no_refusal(&[record.why_not_insured(), why_not_transferable(record.status)])?;
    ensure(!record.retired, Refusal::RetireeStays)?;
    ensure(from != to, Refusal::SameArea)?;
    ensure(from.province() != to.province(), Refusal::SameProvince)?;
    let has_account = record.insurance == Insurance::Employee && record.account.is_some();
    ensure(has_account && state.offices(person).account == from, Refusal::AccountMissing)
}

/// The reason for which the insurance cannot be transferred. It must have been stopped in the old
/// area, without arrears and without a freeze.
fn why_not_transferable(status: InsuranceStatus) -> Option<Refusal> {
    match status {
        InsuranceStatus::Normal => Some(Refusal::NotStopped),
        InsuranceStatus::Arrears => Some(Refusal::InArrears),
        InsuranceStatus::Frozen => Some(Refusal::AccountFrozen),
        InsuranceStatus::Terminated => Some(Refusal::InsuranceTerminated),
        InsuranceStatus::Deceased => Some(Refusal::PersonDeceased),
        InsuranceStatus::Stopped => None,
    }
}
