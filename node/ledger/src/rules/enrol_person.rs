//! A person is enrolled (参保), or changes to another insurance.

use super::hold::{ensure_no_open_hold, release_expired};
use super::insurer::{self, EnrollerRole};
use super::{
    RuleResult, TransactionType, booking, coverage, done, ensure, insures, insures_area_or_pool, release,
    retention,
};
use crate::command::{Caller, Enrolment, Insurance, InsuranceStatus};
use crate::decision::{Event, Events, Refusal, ReleaseCause};
use crate::id::{Area, Person};
use crate::level;
use crate::state::{Account, Areas, HoldNo, PersonNo, PersonRecord, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Enrols a person. Insurance 310 comes with a personal account. A person has one insurance at a time (rule
/// `person-one-insurance`). For a known person, this changes the kind or the area, or begins again after a
/// termination. From `level::AGENCY_COUNTERS` on, the national agency may enrol, too (rules
/// `person-enrolment` and `outside-leaving`). [`insurer`] says who may replace which insurance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EnrolPerson {
    /// The person.
    pub person: Person,
    /// The kind of insurance.
    pub insurance: Insurance,
    /// The area of insurance.
    pub area: Area,
    /// True for retired persons (`psn_type` 12xx), false for working ones (11xx).
    pub retired: bool,
}

impl TransactionType for EnrolPerson {
    fn permits(&self, caller: &Caller) -> bool {
        insures(caller, self.area)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        *caller == Caller::National || insures_area_or_pool(state, caller, self.area)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &EnrolPerson { person, insurance, area, retired } = self;
        ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?;
        if let Some(number) = state.find_person(person) {
            return EnrolPerson { area: state.resolve_office(number, area), ..*self }
                .enrol_again(state, caller, number);
        }

        // From here on the enrolment must succeed.
        let area = state.office(area);
        state.add_person(person, PersonRecord { retired, ..PersonRecord::new(insurance, area) });
        done(Event::PersonEnrolled { person, insurance, area })
    }
}

/// True if the account may stay in its area with its money, because no insurance there is in force. A
/// transfer can bring it later (rule `transfer-left-account`).
fn may_keep_account_elsewhere(state: &State, current: &PersonRecord, areas: Areas) -> bool {
    let is_left_behind = current.status == InsuranceStatus::Terminated || areas.account != areas.insurance;
    state.rule_level() >= level::INSURER_TABLE || is_left_behind && state.rule_level() >= level::LEFT_ACCOUNTS
}

/// The effects of enrolling a known person.
struct ReenrolmentEffects {
    ends_relations: bool,
    /// True if the account has money that may not follow the person.
    leaves_money: bool,
    /// True if the new area keeps the account from now on, if there is one.
    takes_account: bool,
}

/// The replacement of an insurance that has passed all checks.
pub(super) struct InsuranceReplacement {
    effects: ReenrolmentEffects,
    expired_holds: Vec<HoldNo>,
}

impl InsuranceReplacement {
    /// True if the new area will keep the account.
    pub(super) fn new_area_keeps_account(&self) -> bool {
        self.effects.takes_account
    }
}

impl EnrolPerson {
    fn enrol_again(&self, state: &mut State, caller: &Caller, number: PersonNo) -> RuleResult {
        let &EnrolPerson { person, insurance, area, retired } = self;
        let record = &state.persons[number];
        // Only the insurer and the national agency can name the present area.
        if record.is_provisional() && record.insurance == insurance && state.offices(number).insurance == area
        {
            state.persons[number].confirm_enrolment();
            state.persons[number].retired = retired;
            return done(Event::PersonEnrolled { person, insurance, area });
        }
        let replacement = self.check(state, caller, number)?;

        // From here on the enrolment must succeed.
        Ok(self.replace(state, number, replacement))
    }

    /// Checks that the caller can replace the insurance of a known person by this one.
    pub(super) fn check(
        &self,
        state: &State,
        caller: &Caller,
        number: PersonNo,
    ) -> RuleResult<InsuranceReplacement> {
        let record = &state.persons[number];
        let areas = state.offices(number);
        ensure(record.status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;
        ensure(record.transfer.is_none(), Refusal::CaseOpen)?;
        ensure(record.releasing.is_none(), Refusal::ReleaseUnderWay)?;
        let may_replace = if state.rule_level() >= level::INSURER_TABLE {
            insurer::may_replace(
                state,
                caller,
                number,
                Enrolment { insurance: self.insurance, area: self.area },
            )
        } else {
            !self.is_barred_by_insurance(record, areas)
        };
        ensure(may_replace, Refusal::PersonEnrolled)?;
        let expired_holds = ensure_no_open_hold(state, number)?;
        let corrects = state.rule_level() < level::INSURANCE_ORDER
            || matches!(
                EnrollerRole::of(state, caller, number),
                EnrollerRole::Insurer | EnrollerRole::Nation
            );
        let mut effects = if record.is_provisional() && corrects {
            self.effects_of_correction(state, caller, number, areas)
        } else {
            self.effects_of_change(state, record, areas)
        };
        // The money of an externally held account stays in the province's book (rules `person-enrolment` and
        // `outside-leaving`).
        let may_leave_money =
            || state.is_externally_held(number) && release::relations_fit_one_batch(state, number);
        if effects.leaves_money && !may_leave_money() {
            ensure(may_keep_account_elsewhere(state, record, areas), Refusal::TransferNeeded)?;
            effects.leaves_money = false;
            effects.takes_account = false;
        }
        if effects.leaves_money {
            retention::ensure_none_retained(state, number)?;
        }
        Ok(InsuranceReplacement { effects, expired_holds })
    }

    /// Replaces the insurance. Relations end with the old one, before the new one begins. The wallet and a
    /// suspension stay.
    pub(super) fn replace(
        &self,
        state: &mut State,
        number: PersonNo,
        replacement: InsuranceReplacement,
    ) -> Events {
        let &EnrolPerson { person, insurance, area, retired } = self;
        let InsuranceReplacement { effects, expired_holds } = replacement;
        let ReenrolmentEffects { ends_relations, leaves_money, takes_account } = effects;
        let previous_areas = state.persons[number].areas();
        let mut events = release_expired(state, expired_holds);
        if ends_relations {
            release::end_all_relations(state, number, ReleaseCause::InsuranceChange, &mut events);
        }
        if leaves_money {
            events.extend(booking::return_to_province(state, number));
        }

        let keeps_freeze = state.rule_level() >= level::FREEZE_OUTLASTS_CHANGE;
        let record = &mut state.persons[number];
        record.confirm_enrolment();
        record.insurance = insurance;
        record.area = area;
        if !keeps_freeze || record.status != InsuranceStatus::Frozen {
            record.status = InsuranceStatus::Normal;
        }
        // The person is insured again, so a failed transfer is no longer a reason for a
        // payout (rule `account-payout`).
        record.failed_transfer = None;
        record.retired = retired;
        record.change_optional_details(|life| life.termination = None);
        if insurance == Insurance::Employee {
            record.account.get_or_insert_with(|| Account::empty(area));
        }
        if takes_account && let Some(account) = &mut record.account {
            account.area = area;
        }
        state.record_move(number, previous_areas);
        events.push(Event::PersonEnrolled { person, insurance, area });
        events.extend(coverage::clear_uncovered_after_move(state, number, previous_areas.account));
        events
    }

    /// The effects of replacing a confirmed (not provisional) insurance.
    fn effects_of_change(&self, state: &State, current: &PersonRecord, areas: Areas) -> ReenrolmentEffects {
        let kind_ends_relations = match (current.insurance, self.insurance) {
            (Insurance::Employee, Insurance::Resident) => true,
            (Insurance::Resident, Insurance::Employee) => state.policy.change_releases,
            (Insurance::Employee, Insurance::Employee) | (Insurance::Resident, Insurance::Resident) => false,
        };
        ReenrolmentEffects {
            ends_relations: areas.insurance != self.area || kind_ends_relations,
            leaves_money: self.would_strand_money(current, areas),
            takes_account: self.insurance == Insurance::Employee,
        }
    }

    /// The effects of correcting a provisional enrolment (rule `person-provisional`). The person's insurance
    /// has not changed, so relations end only if they were begun under wrong conditions.
    fn effects_of_correction(
        &self,
        state: &State,
        caller: &Caller,
        person: PersonNo,
        areas: Areas,
    ) -> ReenrolmentEffects {
        let province = self.area.province();
        let has_money = state.persons[person].account.is_some_and(|account| !account.is_empty());
        let cannot_give = self.insurance == Insurance::Resident && release::is_donor(state, person);
        // After a join, the account may be one that another insurance has left behind.
        let takes_account = self.insurance == Insurance::Employee || areas.account == areas.insurance;
        let may_follow = areas.account.province() == province
            && super::keeper::may_give_from_account(state, caller, person);
        let leaves_money = takes_account && has_money && !may_follow;
        let ends_relations = areas.insurance.province() != province || cannot_give || leaves_money;
        ReenrolmentEffects { ends_relations, leaves_money, takes_account }
    }

    /// True if the current insurance prevents this one below `level::INSURER_TABLE` (rule `earlier-insurer`).
    fn is_barred_by_insurance(&self, current: &PersonRecord, areas: Areas) -> bool {
        if current.is_provisional() || current.status == InsuranceStatus::Terminated {
            return false;
        }
        if areas.insurance == self.area {
            return current.insurance == self.insurance;
        }
        !(current.insurance == Insurance::Employee && current.status == InsuranceStatus::Stopped)
    }

    /// True if this enrolment would strand money in another area. An employee's account (310) belongs in the
    /// area of the insurance. A person who changes to resident insurance (390) elsewhere may leave the
    /// account behind, once the old insurance is terminated.
    fn would_strand_money(&self, current: &PersonRecord, areas: Areas) -> bool {
        if current.account.is_none_or(|account| account.is_empty()) || areas.account == self.area {
            return false;
        }
        match self.insurance {
            Insurance::Employee => true,
            Insurance::Resident => {
                areas.insurance != self.area && current.status != InsuranceStatus::Terminated
            }
        }
    }
}
