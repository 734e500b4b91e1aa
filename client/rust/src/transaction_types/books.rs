//! Transactions that keep the ledger in step with a province's own books. All need rule level 5.
//!
//! A reference has 1 to 64 letters, digits and `-_./:`. It is used once in an area, for good, and
//! [`Client::booking`] finds the entry that has used it.

use super::person::direct_limits;
use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use proto::v1::{self as pb, CreditKind, DebitReason, DeclineReason, Kinship, fund_quota};
use std::time::{Duration, SystemTime};

impl Client {
    /// Credits a personal account once for a reference, as the agency that keeps it. See [`Call::period`].
    pub fn book_credit(
        &self,
        person: impl Into<String>,
        amount: Yuan,
        kind: CreditKind,
        reference: impl Into<String>,
    ) -> Call<pb::BookCredit> {
        let person = person.into();
        let amount = amount.to_string();
        let reference = reference.into();
        Call::new(self, pb::BookCredit { person, amount, kind: kind as i32, reference, period: None })
    }

    /// Takes an amount out of what is available in a personal account, once for a reference. Frozen money is
    /// never taken.
    pub fn debit_account(
        &self,
        person: impl Into<String>,
        amount: Yuan,
        reason: DebitReason,
        reference: impl Into<String>,
    ) -> Call<pb::DebitAccount> {
        self.debit_available(person, reason, reference).with(|debit| debit.amount = Some(amount.to_string()))
    }

    /// Takes all that is available out of a personal account. [`Success::debited`](crate::Success::debited)
    /// has the amount.
    pub fn debit_available(
        &self,
        person: impl Into<String>,
        reason: DebitReason,
        reference: impl Into<String>,
    ) -> Call<pb::DebitAccount> {
        let person = person.into();
        let reference = reference.into();
        Call::new(self, pb::DebitAccount { person, amount: None, reason: reason as i32, reference })
    }

    /// Sets whether a province's accounts are externally held, in its own book, from a date on. See
    /// [`Call::applications_lapse_after`].
    pub fn set_account_keeping(
        &self,
        province: impl Into<String>,
        effective: SystemTime,
        outside: bool,
    ) -> Call<pb::SetAccountKeeping> {
        let province = province.into();
        let effective = Some(effective.into());
        Call::new(self, pb::SetAccountKeeping { province, effective, outside, application_seconds: None })
    }

    /// Funds an application. Freeze its amount in the province's book first, under this reference.
    pub fn fund_application(
        &self,
        application: impl Into<String>,
        reference: impl Into<String>,
    ) -> Call<pb::FundApplication> {
        Call::new(self, pb::FundApplication { application: application.into(), reference: reference.into() })
    }

    /// Declines an application, with a reason for the donor.
    pub fn decline_application(
        &self,
        application: impl Into<String>,
        reason: DeclineReason,
    ) -> Call<pb::DeclineApplication> {
        Call::new(self, pb::DeclineApplication { application: application.into(), reason: reason as i32 })
    }

    /// Funds a quota without an application. Freeze the amount in the province's book first, under this
    /// reference.
    pub fn fund_quota(
        &self,
        relation: impl Into<String>,
        amount: Yuan,
        reference: impl Into<String>,
    ) -> Call<pb::FundQuota> {
        let relation = relation.into();
        let amount = amount.to_string();
        let reference = reference.into();
        Call::new(self, pb::FundQuota { relation, amount, reference, expiry: None, imported: false })
    }

    /// Says whether the province's book has frozen all that the quotas of an account need. While it has not,
    /// none of them pays.
    pub fn set_coverage(&self, person: impl Into<String>, covered: bool) -> Call<pb::SetCoverage> {
        Call::new(self, pb::SetCoverage { person: person.into(), covered })
    }

    /// Imports a relation that began on a day ("2025-03-01") in the province's books, as the agency that
    /// insures the donor. It is active at once, and the result has its id.
    pub fn import_relation(
        &self,
        donor: impl Into<String>,
        beneficiary: impl Into<String>,
        kinship: Kinship,
        since: impl Into<String>,
    ) -> Call<pb::ImportRelation> {
        let donor = donor.into();
        let beneficiary = beneficiary.into();
        let since = since.into();
        Call::new(
            self,
            pb::ImportRelation { donor, beneficiary, kinship: kinship as i32, since, direct: None },
        )
    }
}

impl Call<pb::BookCredit> {
    /// The month for which the money is credited: "2026-10".
    pub fn period(mut self, period: impl Into<String>) -> Call<pb::BookCredit> {
        self.payload.period = Some(period.into());
        self
    }
}

impl Call<pb::SetAccountKeeping> {
    /// The time for which an application waits, in whole seconds up to a day. The default is ten minutes.
    pub fn applications_lapse_after(mut self, time: Duration) -> Call<pb::SetAccountKeeping> {
        self.payload.application_seconds = Some(time.as_secs().try_into().unwrap_or(u32::MAX));
        self
    }
}

impl Call<pb::FundQuota> {
    /// The quota expires at this time.
    pub fn expires_at(mut self, moment: SystemTime) -> Call<pb::FundQuota> {
        self.payload.expiry = Some(fund_quota::Expiry::ExpiresAt(moment.into()));
        self
    }

    /// The quota never expires.
    pub fn never_expires(mut self) -> Call<pb::FundQuota> {
        self.payload.expiry = Some(fund_quota::Expiry::Never(pb::Never {}));
        self
    }

    /// Marks the quota as imported from the earlier wallet system, as in [`Client::import_quota`].
    pub fn imported(mut self) -> Call<pb::FundQuota> {
        self.payload.imported = true;
        self
    }
}

impl Call<pb::ImportRelation> {
    /// Takes over direct aid (家庭共济). The limits are those of [`Client::set_direct_limits`].
    pub fn direct(mut self, payment_max: Option<Yuan>, month_max: Option<Yuan>) -> Call<pb::ImportRelation> {
        self.payload.direct = Some(direct_limits(payment_max, month_max));
        self
    }
}
