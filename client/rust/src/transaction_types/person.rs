//! Transactions of persons, through the platform. Agencies may send those about wallets, relations and quotas
//! for the persons whom they insure.

use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use prost_types::Timestamp;
use proto::v1::{self as pb, Insurance, Kinship, Premium, set_quota};
use std::time::SystemTime;

impl Client {
    /// Activates the person's wallet.
    pub fn activate_wallet(&self, person: impl Into<String>) -> Call<pb::ActivateWallet> {
        Call::new(self, pb::ActivateWallet { person: person.into() })
    }

    /// Closes the person's wallet. Relations, quotas and holds stay. New agreements and payments
    /// are refused until the wallet is activated again.
    pub fn deactivate_wallet(&self, person: impl Into<String>) -> Call<pb::DeactivateWallet> {
        Call::new(self, pb::DeactivateWallet { person: person.into() })
    }

    /// Proposes a relation, as one of its two parties. `kinship` is the beneficiary's relationship to the
    /// donor. The result has the id of the relation. Since October 2026, a donor's proposal begins the
    /// relation at once.
    ///
    /// See also [`Call::direct`] and [`Client::enrol_and_propose`].
    pub fn propose_relation(
        &self,
        donor: impl Into<String>,
        beneficiary: impl Into<String>,
        kinship: Kinship,
    ) -> Call<pb::ProposeRelation> {
        let donor = donor.into();
        let beneficiary = beneficiary.into();
        Call::new(self, pb::ProposeRelation { donor, beneficiary, kinship: kinship as i32, direct: None })
    }

    /// Proposes a relation like [`Client::propose_relation`], and enrols the parties whom the ledger does not
    /// know. Name the insurance of at least one, with [`Call::donor_enrolment`] or
    /// [`Call::beneficiary_enrolment`].
    pub fn enrol_and_propose(
        &self,
        donor: impl Into<String>,
        beneficiary: impl Into<String>,
        kinship: Kinship,
    ) -> Call<pb::EnrolAndPropose> {
        let donor = donor.into();
        let beneficiary = beneficiary.into();
        Call::new(
            self,
            pb::EnrolAndPropose { donor, beneficiary, kinship: kinship as i32, ..Default::default() },
        )
    }

    /// Sets the limits of direct aid, as the donor: the most for one payment, and for a month. None
    /// means no limit.
    pub fn set_direct_limits(
        &self,
        relation: impl Into<String>,
        payment_max: Option<Yuan>,
        month_max: Option<Yuan>,
    ) -> Call<pb::SetDirectLimits> {
        let limits = Some(direct_limits(payment_max, month_max));
        Call::new(self, pb::SetDirectLimits { relation: relation.into(), limits })
    }

    /// Accepts a relation, as the other party.
    pub fn accept_relation(&self, relation: impl Into<String>) -> Call<pb::AcceptRelation> {
        Call::new(self, pb::AcceptRelation { relation: relation.into() })
    }

    /// Declines a relation, or withdraws one's own proposal.
    pub fn decline_relation(&self, relation: impl Into<String>) -> Call<pb::DeclineRelation> {
        Call::new(self, pb::DeclineRelation { relation: relation.into() })
    }

    /// Asks to freeze more of the donor's account for a relation.
    ///
    /// **Done does not mean that the beneficiary can pay.** The policy may require an offer that the
    /// beneficiary accepts. If the donor's province keeps its accounts in its own book, this makes an
    /// application, which the province may decline. [`Success::raise`](crate::Success::raise) says which it
    /// is.
    ///
    /// The expiry of the quota does not change, unless you use [`Call::expires_at`] or
    /// [`Call::never_expires`].
    pub fn set_quota(&self, relation: impl Into<String>, amount: Yuan) -> Call<pb::SetQuota> {
        let relation = relation.into();
        let amount = amount.to_string();
        Call::new(self, pb::SetQuota { relation, amount, expiry: None })
    }

    /// Accepts an offer, which becomes quota.
    ///
    /// Deprecated: only the policy of the pilot of 2024 has offers. Use [`pb::SetQuota`].
    pub fn accept_offer(&self, offer: impl Into<String>) -> Call<pb::AcceptOffer> {
        Call::new(self, pb::AcceptOffer { offer: offer.into() })
    }

    /// Declines an offer, or withdraws it as the donor.
    ///
    /// Deprecated: only the policy of the pilot of 2024 has offers. Use [`pb::SetQuota`].
    pub fn decline_offer(&self, offer: impl Into<String>) -> Call<pb::DeclineOffer> {
        Call::new(self, pb::DeclineOffer { offer: offer.into() })
    }

    /// Takes back a part of the quota that is not used. Refused if the policy makes quotas final.
    pub fn reduce_quota(&self, relation: impl Into<String>, amount: Yuan) -> Call<pb::ReduceQuota> {
        Call::new(self, pb::ReduceQuota { relation: relation.into(), amount: amount.to_string() })
    }

    /// Sets the order in which the donors' quotas are used. The list has active relations, the
    /// first one to be used first, and at most 256 of them.
    pub fn set_priority<R: Into<String>>(
        &self,
        beneficiary: impl Into<String>,
        order: impl IntoIterator<Item = R>,
    ) -> Call<pb::SetPriority> {
        let order = order.into_iter().map(Into::into).collect();
        Call::new(self, pb::SetPriority { beneficiary: beneficiary.into(), order })
    }

    /// Pays a yearly premium: first from the own account, then from quotas in their order, then in
    /// cash. The options of [`Client::settle`] are available, except for those of the treatment.
    pub fn pay_premium(
        &self,
        beneficiary: impl Into<String>,
        premium: Premium,
        year: u16,
        amount: Yuan,
    ) -> Call<pb::PayPremium> {
        let pay = pb::PayPremium {
            beneficiary: beneficiary.into(),
            premium: premium as i32,
            year: year.into(),
            amount: amount.to_string(),
            ..Default::default()
        };
        Call::new(self, pay)
    }

    /// Ends a relation, as one of its parties. The unused quota goes back to the donor.
    pub fn release_relation(&self, relation: impl Into<String>) -> Call<pb::ReleaseRelation> {
        Call::new(self, pb::ReleaseRelation { relation: relation.into() })
    }
}

pub(super) fn direct_limits(payment_max: Option<Yuan>, month_max: Option<Yuan>) -> pb::DirectLimits {
    let text = |amount: Yuan| amount.to_string();
    pb::DirectLimits { payment_max: payment_max.map(text), month_max: month_max.map(text) }
}

impl Call<pb::ProposeRelation> {
    /// Proposes direct aid (家庭共济) instead of a quota: the beneficiary draws on the donor's account.
    /// The limits are those of [`Client::set_direct_limits`].
    pub fn direct(mut self, payment_max: Option<Yuan>, month_max: Option<Yuan>) -> Call<pb::ProposeRelation> {
        self.payload.direct = Some(direct_limits(payment_max, month_max));
        self
    }
}

impl Call<pb::EnrolAndPropose> {
    /// Names the donor's insurance and its area ("320500"), as the national register has them. If the ledger
    /// does not know the donor, this enrols the donor provisionally. It changes no known person.
    pub fn donor_enrolment(
        mut self,
        insurance: Insurance,
        area: impl Into<String>,
    ) -> Call<pb::EnrolAndPropose> {
        self.payload.donor_enrolment = Some(pb::Enrolment { insurance: insurance as i32, area: area.into() });
        self
    }

    /// The same as [`Call::donor_enrolment`], for the beneficiary.
    pub fn beneficiary_enrolment(
        mut self,
        insurance: Insurance,
        area: impl Into<String>,
    ) -> Call<pb::EnrolAndPropose> {
        self.payload.beneficiary_enrolment =
            Some(pb::Enrolment { insurance: insurance as i32, area: area.into() });
        self
    }
}

impl Call<pb::SetQuota> {
    /// The quota expires at this time.
    pub fn expires_at(mut self, moment: SystemTime) -> Call<pb::SetQuota> {
        self.payload.expiry = Some(set_quota::Expiry::ExpiresAt(Timestamp::from(moment)));
        self
    }

    /// The quota never expires.
    pub fn never_expires(mut self) -> Call<pb::SetQuota> {
        self.payload.expiry = Some(set_quota::Expiry::Never(pb::Never {}));
        self
    }
}
