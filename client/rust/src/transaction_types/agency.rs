//! Transactions of agencies, for the persons whom they insure.

use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use proto::v1::{self as pb, Insurance, InsuranceStatus, PayoutReason, Termination};

impl Client {
    /// Enrols a person, or changes the person's insurance. See [`Call::retired`].
    pub fn enrol_person(
        &self,
        person: impl Into<String>,
        insurance: Insurance,
        area: impl Into<String>,
    ) -> Call<pb::EnrolPerson> {
        let person = person.into();
        let area = area.into();
        Call::new(self, pb::EnrolPerson { person, insurance: insurance as i32, area, retired: false })
    }

    /// Books contributions or interest of a month ("2026-10") to a personal account.
    ///
    /// Deprecated: [`pb::BookCredit`] has a reference, so that a credit that is sent twice counts once.
    pub fn credit_account(
        &self,
        person: impl Into<String>,
        amount: Yuan,
        period: impl Into<String>,
    ) -> Call<pb::CreditAccount> {
        let person = person.into();
        let period = period.into();
        Call::new(self, pb::CreditAccount { person, amount: amount.to_string(), period })
    }

    /// Imports the quota that a donor had set in the earlier wallet system (医保钱包 1.0), as the agency that
    /// keeps the donor's account.
    pub fn import_quota(&self, relation: impl Into<String>, amount: Yuan) -> Call<pb::ImportQuota> {
        Call::new(self, pb::ImportQuota { relation: relation.into(), amount: amount.to_string() })
    }

    /// Sets the status of a person's insurance: normal, stopped, in arrears or frozen. For the
    /// other two, use [`Client::terminate_insurance`] and [`Client::register_death`].
    pub fn set_insurance_status(
        &self,
        person: impl Into<String>,
        status: InsuranceStatus,
    ) -> Call<pb::SetInsuranceStatus> {
        Call::new(self, pb::SetInsuranceStatus { person: person.into(), status: status as i32 })
    }

    /// Sets if a person is retired.
    pub fn set_retired(&self, person: impl Into<String>, retired: bool) -> Call<pb::SetRetired> {
        Call::new(self, pb::SetRetired { person: person.into(), retired })
    }

    /// Ends a person's insurance and all relations.
    pub fn terminate_insurance(
        &self,
        person: impl Into<String>,
        reason: Termination,
    ) -> Call<pb::TerminateInsurance> {
        Call::new(self, pb::TerminateInsurance { person: person.into(), reason: reason as i32 })
    }

    /// Registers a death. It ends all relations and freezes the account.
    pub fn register_death(&self, person: impl Into<String>) -> Call<pb::RegisterDeath> {
        Call::new(self, pb::RegisterDeath { person: person.into() })
    }

    /// Pays the whole available balance to a bank account. See [`Call::only`].
    pub fn payout(&self, person: impl Into<String>, reason: PayoutReason) -> Call<pb::Payout> {
        Call::new(self, pb::Payout { person: person.into(), reason: reason as i32, amount: None })
    }

    /// Moves the insurance to another area of the same province. The account, relations and quotas stay.
    pub fn move_within_province(
        &self,
        person: impl Into<String>,
        to: impl Into<String>,
    ) -> Call<pb::MoveWithinProvince> {
        Call::new(self, pb::MoveWithinProvince { person: person.into(), to: to.into() })
    }

    /// Applies for a transfer to another province. The person or the agency may do so. The result has the id
    /// of the case.
    pub fn apply_transfer(
        &self,
        person: impl Into<String>,
        to: impl Into<String>,
    ) -> Call<pb::ApplyTransfer> {
        Call::new(self, pb::ApplyTransfer { person: person.into(), to: to.into() })
    }

    /// Accepts a case, as the new agency. The time limit in working days begins.
    pub fn accept_transfer(&self, case: impl Into<String>) -> Call<pb::AcceptTransfer> {
        Call::new(self, pb::AcceptTransfer { case: case.into() })
    }

    /// Sends the balance, as the old agency.
    pub fn send_transfer(&self, case: impl Into<String>) -> Call<pb::SendTransfer> {
        Call::new(self, pb::SendTransfer { case: case.into() })
    }

    /// Confirms that the balance has arrived, as the new agency.
    pub fn receive_transfer(&self, case: impl Into<String>) -> Call<pb::ReceiveTransfer> {
        Call::new(self, pb::ReceiveTransfer { case: case.into() })
    }

    /// Opens the account again, as the new agency.
    pub fn complete_transfer(&self, case: impl Into<String>) -> Call<pb::CompleteTransfer> {
        Call::new(self, pb::CompleteTransfer { case: case.into() })
    }

    /// Abandons a case before the balance was sent.
    pub fn abandon_transfer(&self, case: impl Into<String>) -> Call<pb::AbandonTransfer> {
        Call::new(self, pb::AbandonTransfer { case: case.into() })
    }

    /// Reports that a case has failed after the balance was sent. The balance comes back.
    pub fn fail_transfer(&self, case: impl Into<String>) -> Call<pb::FailTransfer> {
        Call::new(self, pb::FailTransfer { case: case.into() })
    }
}

impl Call<pb::EnrolPerson> {
    /// Enrols the person as retired.
    pub fn retired(mut self) -> Call<pb::EnrolPerson> {
        self.payload.retired = true;
        self
    }
}

impl Call<pb::Payout> {
    /// Pays out only this amount. An estate is always paid as a whole.
    pub fn only(mut self, amount: Yuan) -> Call<pb::Payout> {
        self.payload.amount = Some(amount.to_string());
        self
    }
}
