//! Who may replace a person's insurance, from [`level::INSURER_TABLE`] on (rule `person-insurer`), and how
//! insurances rank (rule `person-order`).
//!
//! This file defines no transaction type. `EnrolPerson` and `ProposeRelation` consult the table of rights,
//! and the rule book prints it. The loader of exports uses the ranking.

use super::{insures_area_or_pool, release};
use crate::command::{Caller, Enrolment, Insurance, InsuranceStatus};
use crate::id::Area;
use crate::level;
use crate::limits::GAP_MONTHS;
use crate::stamp::Stamp;
use crate::state::{PersonNo, PersonRecord, State};
use core::cmp::Ordering;

/// The order of insurances, from the lowest to the highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// Stopped or terminated, or the person has died.
    Ended,
    /// In arrears.
    Arrears,
    /// A resident insurance without arrears.
    Resident,
    /// An employee insurance without arrears.
    Employee,
}

impl Rank {
    /// The rank of an insurance.
    pub fn of(insurance: Insurance, status: InsuranceStatus) -> Rank {
        use InsuranceStatus::{Arrears, Deceased, Frozen, Normal, Stopped, Terminated};
        match (status, insurance) {
            (Stopped | Terminated | Deceased, _) => Rank::Ended,
            (Arrears, _) => Rank::Arrears,
            (Normal | Frozen, Insurance::Resident) => Rank::Resident,
            (Normal | Frozen, Insurance::Employee) => Rank::Employee,
        }
    }
}

/// The facts about a person's current insurance that its ranking depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CurrentInsurance {
    /// Its kind.
    pub insurance: Insurance,
    /// Its status.
    pub status: InsuranceStatus,
    /// True if the person is the donor of a relation or a proposal.
    pub is_donor: bool,
    /// True if a stop or arrears would not end the insurance now, because the person has relations.
    pub bridges_gap: bool,
}

impl CurrentInsurance {
    /// A person's current insurance in the ledger.
    pub fn of(state: &State, person: PersonNo) -> CurrentInsurance {
        let PersonRecord { insurance, status, .. } = state.persons[person];
        let is_donor = release::is_donor(state, person);
        let bridges_gap = match state.rule_level() {
            level::GAPS_KEEP_RELATIONS.. => gap_end(state, person).is_some(),
            _ => is_donor,
        };
        CurrentInsurance { insurance, status, is_donor, bridges_gap }
    }

    /// True for an employee whose insurance is stopped or in arrears.
    pub fn is_in_job_gap(self) -> bool {
        self.insurance == Insurance::Employee && is_job_gap_status(self.status)
    }

    /// True if the employee keeps the insurance between jobs (rule `person-between-jobs`).
    pub fn is_between_jobs(self) -> bool {
        self.bridges_gap && self.is_in_job_gap()
    }

    /// Compares the rank of an insurance in another area with this one. `Greater` means that the other
    /// replaces it, and `Equal` is a conflict.
    pub fn weigh(self, other: Rank) -> Ordering {
        let order = other.cmp(&Rank::of(self.insurance, self.status));
        match self.status {
            // An insurance that is not being paid is no conflict.
            InsuranceStatus::Arrears | InsuranceStatus::Deceased if other <= Rank::Arrears => Ordering::Less,
            InsuranceStatus::Frozen | InsuranceStatus::Deceased => order.min(Ordering::Equal),
            _ if self.is_between_jobs() && other < Rank::Employee => Ordering::Less,
            _ => order,
        }
    }
}

fn is_job_gap_status(status: InsuranceStatus) -> bool {
    matches!(status, InsuranceStatus::Stopped | InsuranceStatus::Arrears)
}

pub(super) fn has_relation(state: &State, person: PersonNo) -> bool {
    !state.persons[person].donors.is_empty() || release::is_donor(state, person)
}

/// The time until which an employee with a relation keeps the insurance during the current gap between jobs,
/// or during one that would begin now. None if that time has passed, and below `level::GAPS_KEEP_RELATIONS`.
pub fn gap_end(state: &State, person: PersonNo) -> Option<Stamp> {
    let record = &state.persons[person];
    let activation = state.activation_of(level::GAPS_KEEP_RELATIONS)?;
    let since = match (record.status, record.life().gap_since) {
        (InsuranceStatus::Normal, _) => state.time(),
        (status, since) => {
            since.unwrap_or(if is_job_gap_status(status) { activation.at } else { state.time() })
        }
    };
    let end = since.plus_months(GAP_MONTHS);
    (record.insurance == Insurance::Employee && state.time() < end && has_relation(state, person))
        .then_some(end)
}

/// Records when a gap between jobs begins. Call it before setting `status`.
pub(super) fn record_job_gap_start(state: &mut State, person: PersonNo, status: InsuranceStatus) {
    let record = &state.persons[person];
    if state.rule_level() < level::GAPS_KEEP_RELATIONS || record.insurance != Insurance::Employee {
        return;
    }
    let running =
        record.life().gap_since.filter(|_| ![record.status, status].contains(&InsuranceStatus::Normal));
    let since =
        running.or((is_job_gap_status(status) && !is_job_gap_status(record.status)).then_some(state.now));
    state.persons[person].change_optional_details(|life| life.gap_since = since);
}

/// True if the same kind of insurance in this area would be a move: the person is stopped in another area of
/// the province. An employee's account must be in the book of that area (rule `move-new-job`).
pub(super) fn enrolment_counts_as_move(state: &State, person: PersonNo, area: Area) -> bool {
    let record = &state.persons[person];
    let offices = state.offices(person);
    let may_move = || match record.insurance {
        Insurance::Employee => {
            state.rule_level() >= level::NEW_JOB_IS_A_MOVE
                && offices.account == offices.insurance
                && state.is_externally_held(person)
        }
        Insurance::Resident => state.rule_level() >= level::RESIDENTS_MOVE,
    };
    record.status == InsuranceStatus::Stopped && offices.insurance.province() == area.province() && may_move()
}

/// True if the caller may register a death that one agency reports and the insurer does not.
pub(super) fn may_decide_disputed_death(state: &State, caller: &Caller) -> bool {
    *caller == Caller::National && state.rule_level() >= level::INSURANCE_ORDER
}

/// The state of the insurance that the ledger has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// A binding has named it, and no agency has confirmed it.
    Provisional,
    /// It is normal, in arrears or frozen.
    InForce,
    /// It is stopped.
    Stopped,
    /// It is terminated.
    Terminated,
    /// The person has died.
    Deceased,
}

/// The sender of a request that names an insurance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EnrollerRole {
    /// An enrolment by the agency that insures the person now, or by its province.
    Insurer,
    /// An enrolment by any other agency or province.
    OtherAgency,
    /// An enrolment by the national agency.
    Nation,
    /// The request for a relation in the app, which takes the insurance from the national register.
    App,
}

/// The insurances with which a claimant may replace the current one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Right {
    /// None.
    Nothing,
    /// The other kind of insurance in the same area.
    OtherKind,
    /// An insurance in another area.
    OtherArea,
    /// Either of these two.
    AnyOther,
    /// Any, even the same one.
    Any,
}

/// A claimant's right to replace an insurance.
pub fn right(standing: Standing, claimant: EnrollerRole) -> Right {
    use Right::{Any, AnyOther, Nothing, OtherArea, OtherKind};
    #[rustfmt::skip]
    let row = match standing {
        //                        Insurer    OtherAgency Nation    App
        Standing::Provisional => [Any,       Nothing,    Any,      Nothing],
        Standing::InForce     => [OtherKind, Nothing,    AnyOther, Nothing],
        Standing::Stopped     => [AnyOther,  OtherArea,  AnyOther, OtherArea],
        Standing::Terminated  => [Any,       OtherArea,  Any,      OtherArea],
        Standing::Deceased    => [Nothing,   Nothing,    Nothing,  Nothing],
    };
    row[claimant as usize]
}

impl Standing {
    /// The standing of a person's insurance.
    pub fn of(record: &PersonRecord) -> Standing {
        match record.status {
            _ if record.is_provisional() => Standing::Provisional,
            InsuranceStatus::Normal | InsuranceStatus::Arrears | InsuranceStatus::Frozen => Standing::InForce,
            InsuranceStatus::Stopped => Standing::Stopped,
            InsuranceStatus::Terminated => Standing::Terminated,
            InsuranceStatus::Deceased => Standing::Deceased,
        }
    }
}

impl EnrollerRole {
    /// The role of a caller who enrols a person. Persons enrol only by binding.
    pub(super) fn of(state: &State, caller: &Caller, person: PersonNo) -> EnrollerRole {
        match caller {
            Caller::National => EnrollerRole::Nation,
            Caller::Person(_) => EnrollerRole::App,
            _ if insures_area_or_pool(state, caller, state.persons[person].area) => EnrollerRole::Insurer,
            _ => EnrollerRole::OtherAgency,
        }
    }
}

/// True if the caller may replace a person's insurance with the `named` one, whose status is taken as normal.
pub(super) fn may_replace(state: &State, caller: &Caller, person: PersonNo, named: Enrolment) -> bool {
    let record = &state.persons[person];
    let is_other_kind = named.insurance != record.insurance;
    let is_other_area = state.resolve_office(person, named.area) != state.offices(person).insurance;
    if is_other_area && state.rule_level() >= level::INSURANCE_ORDER {
        let must_move = !is_other_kind && enrolment_counts_as_move(state, person, named.area);
        if must_move && *caller != Caller::National && has_relation(state, person) {
            return false;
        }
        let mut present = CurrentInsurance::of(state, person);
        present.bridges_gap &= super::is_agency(caller);
        match present.weigh(Rank::of(named.insurance, InsuranceStatus::Normal)) {
            Ordering::Greater if matches!(caller, Caller::Province(_) | Caller::Person(_)) => return true,
            Ordering::Less if present.is_between_jobs() => return false,
            _ => {}
        }
    }
    match right(Standing::of(record), EnrollerRole::of(state, caller, person)) {
        Right::Nothing => false,
        Right::OtherKind => is_other_kind && !is_other_area,
        Right::OtherArea => is_other_area,
        Right::AnyOther => is_other_kind || is_other_area,
        Right::Any => true,
    }
}
