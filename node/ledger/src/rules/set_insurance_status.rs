//! The agency sets the status of a person's insurance.

use super::{RuleResult, TransactionType, done, ensure, insurer, is_agency, is_insurer_of};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::state::{PersonNo, State};
use serde::{Deserialize, Serialize};

/// Sets the status of an insurance. Terminations and deaths have requests of their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetInsuranceStatus {
    /// The person.
    pub person: Person,
    /// Normal, stopped, arrears or frozen.
    pub status: InsuranceStatus,
}

impl TransactionType for SetInsuranceStatus {
    fn permits(&self, caller: &Caller) -> bool {
        !matches!(self.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased) && is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        is_insurer_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetInsuranceStatus { person: id, status } = self;
        let person = require_insured(state, id)?;
        let record = &state.persons[person];
        ensure(record.status != status || record.is_provisional(), Refusal::StatusUnchanged)?;

        // From here on the setting must succeed.
        insurer::record_job_gap_start(state, person, status);
        let record = &mut state.persons[person];
        record.confirm_enrolment();
        record.status = status;
        if status == InsuranceStatus::Normal {
            // The person is insured again, so a failed transfer is no longer a reason
            // for a payout (rule `account-payout`).
            record.failed_transfer = None;
        }
        done(Event::InsuranceStatusSet { person: id, status })
    }
}

/// The number of a person whose insurance is neither terminated nor being transferred.
pub(super) fn require_insured(state: &State, person: Person) -> RuleResult<PersonNo> {
    let person = state.require_person(person)?;
    let record = &state.persons[person];
    ensure(record.status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;
    ensure(record.status != InsuranceStatus::Terminated, Refusal::InsuranceTerminated)?;
    ensure(record.transfer.is_none(), Refusal::CaseOpen)?;
    Ok(person)
}
