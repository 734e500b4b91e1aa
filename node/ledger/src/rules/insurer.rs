//! Who may give a person another insurance, from [`level::INSURER_TABLE`](crate::level::INSURER_TABLE) on (rule
//! `person-insurer`).
//!
//! This file has no verb. `EnrolPerson` and `ProposeRelation` consult the table, and the rule book prints it.

use super::insures;
use crate::command::{Caller, Enrolment, InsuranceStatus};
use crate::state::{PersonNo, PersonRecord, State};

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
pub enum Claimant {
    /// An enrolment by the agency that insures the person now, or by its province.
    Insurer,
    /// An enrolment by any other agency or province.
    OtherAgency,
    /// An enrolment by the national agency.
    Nation,
    /// The request for a relation in the app, which takes the insurance from the national register.
    App,
    /// The request for a relation at a counter, where a clerk types it.
    Counter,
}

/// The insurances by which a claimant may replace the present one.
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

/// The table.
pub fn right(standing: Standing, claimant: Claimant) -> Right {
    use Right::{Any, AnyOther, Nothing, OtherArea, OtherKind};
    #[rustfmt::skip]
    let row = match standing {
        //                        Insurer    OtherAgency Nation    App        Counter
        Standing::Provisional => [Any,       Nothing,    Any,      Nothing,   Nothing],
        Standing::InForce     => [OtherKind, Nothing,    AnyOther, Nothing,   Nothing],
        Standing::Stopped     => [AnyOther,  OtherArea,  AnyOther, OtherArea, Nothing],
        Standing::Terminated  => [Any,       OtherArea,  Any,      OtherArea, Nothing],
        Standing::Deceased    => [Nothing,   Nothing,    Nothing,  Nothing,   Nothing],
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

impl Claimant {
    pub(super) fn of_enrolment(state: &State, caller: &Caller, person: PersonNo) -> Claimant {
        match caller {
            Caller::National => Claimant::Nation,
            _ if insures(caller, state.home_area(person)) => Claimant::Insurer,
            _ => Claimant::OtherAgency,
        }
    }

    pub(super) fn of_binding(caller: &Caller) -> Claimant {
        if matches!(caller, Caller::Person(_)) { Claimant::App } else { Claimant::Counter }
    }

    /// True if it may replace the insurance of a person by this one.
    pub(super) fn may_replace(self, state: &State, person: PersonNo, named: Enrolment) -> bool {
        let record = &state.persons[person];
        let is_other_kind = named.insurance != record.insurance;
        let is_other_area = state.effective_area(named.area) != state.home_area(person);
        match right(Standing::of(record), self) {
            Right::Nothing => false,
            Right::OtherKind => is_other_kind && !is_other_area,
            Right::OtherArea => is_other_area,
            Right::AnyOther => is_other_kind || is_other_area,
            Right::Any => true,
        }
    }
}
