//! Transactions at the counter of an institution, and their reversal.

use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use crate::request::RequestId;
use proto::v1::{self as pb, CredentialKind};

impl Client {
    /// Says that relatives should pay up to `amount` of a bill. The highest revision counts, so revisions are
    /// safe in any order, and zero cancels the bill. [`Success::bill_revised`](crate::Success::bill_revised)
    /// has the aid.
    ///
    /// See also [`Call::exact`].
    pub fn revise_bill(
        &self,
        bill: impl Into<String>,
        revision: u32,
        beneficiary: impl Into<String>,
        amount: Yuan,
    ) -> Call<pb::ReviseBill> {
        let (bill, beneficiary, amount) = (bill.into(), beneficiary.into(), amount.to_string());
        Call::new(self, pb::ReviseBill { bill, revision, beneficiary, amount, ..Default::default() })
    }

    /// Pays the personal share of a beneficiary: first from the own account, then from quotas in
    /// their order, then in cash.
    ///
    /// **Done does not mean covered.** The patient pays the rest, [`cash`](pb::Settled::cash), at
    /// the counter. It may be the whole amount. Check [`Settled::covered`](pb::Settled::covered),
    /// or use [`Call::all_or_nothing`] to have such a payment refused.
    ///
    /// See also [`Call::reference`], [`Call::bill`], [`Call::quota_first`],
    /// [`Call::without_own_account`], [`Call::credential`] and [`Call::med_type`].
    pub fn settle(
        &self,
        beneficiary: impl Into<String>,
        institution: impl Into<String>,
        amount: Yuan,
    ) -> Call<pb::Settle> {
        let settle = pb::Settle {
            beneficiary: beneficiary.into(),
            institution: institution.into(),
            amount: amount.to_string(),
            ..Default::default()
        };
        Call::new(self, settle)
    }

    /// Holds money for a personal share until it is confirmed, voided or expired. The result has the id of
    /// the hold. All options of [`Client::settle`] are available.
    pub fn authorise_spend(
        &self,
        beneficiary: impl Into<String>,
        institution: impl Into<String>,
        amount: Yuan,
    ) -> Call<pb::AuthoriseSpend> {
        let authorise = pb::AuthoriseSpend {
            beneficiary: beneficiary.into(),
            institution: institution.into(),
            amount: amount.to_string(),
            ..Default::default()
        };
        Call::new(self, authorise)
    }

    /// Pays the whole hold. See [`Call::only`].
    pub fn confirm_spend(&self, hold: impl Into<String>) -> Call<pb::ConfirmSpend> {
        Call::new(self, pb::ConfirmSpend { hold: hold.into(), amount: None })
    }

    /// Releases a hold.
    pub fn void_spend(&self, hold: impl Into<String>) -> Call<pb::VoidSpend> {
        Call::new(self, pb::VoidSpend { hold: hold.into() })
    }

    /// Refunds the rest of a settlement or a premium. See [`Call::only`].
    pub fn refund(&self, payment: impl Into<String>) -> Call<pb::Refund> {
        Call::new(self, pb::Refund { payment: payment.into(), amount: None })
    }

    /// Reverses an earlier request of this client's caller (冲正), whatever its outcome was.
    ///
    /// A request that has not arrived yet is refused when it comes. So a caller with an unknown
    /// outcome can reverse it, and need not look further. Later requests with the original id get
    /// [`Outcome::Reversed`](crate::Outcome::Reversed).
    pub fn reverse(&self, original: RequestId) -> Call<pb::Reverse> {
        Call::new(self, pb::Reverse { original: original.to_string() })
    }

    /// Reverses this institution's payment with a reference (冲正). Use it when the request id is lost
    /// or has expired. What is left of the payment is refunded.
    pub fn reverse_payment(&self, reference: impl Into<String>) -> Call<pb::ReversePayment> {
        Call::new(self, pb::ReversePayment { reference: reference.into() })
    }

    /// Reports that the till has recorded aid for a bill whose payment a restore has lost. No money moves.
    pub fn report_lost_bill(&self, bill: impl Into<String>) -> Call<pb::ReportLostBill> {
        Call::new(self, pb::ReportLostBill { bill: bill.into() })
    }
}

/// Options of a settlement and of a spending hold. `payment` has more.
macro_rules! spends {
    ($payload:ident) => {
        impl Call<pb::$payload> {
            /// The credential that was presented at the counter, and its holder. The default is the
            /// beneficiary's own electronic code.
            pub fn credential(
                mut self,
                kind: CredentialKind,
                holder: impl Into<String>,
            ) -> Call<pb::$payload> {
                self.payload.credential = Some(pb::Credential { kind: kind as i32, holder: holder.into() });
                self
            }

            /// The kind of treatment (med_type), 2 to 8 digits. The default is 11 at a hospital and
            /// 41 at a pharmacy.
            pub fn med_type(mut self, med_type: impl Into<String>) -> Call<pb::$payload> {
                self.payload.med_type = med_type.into();
                self
            }
        }
    };
}

spends!(Settle);
spends!(AuthoriseSpend);

impl Call<pb::ConfirmSpend> {
    /// Pays only this amount of the personal share. The rest of the hold is released.
    pub fn only(mut self, amount: Yuan) -> Call<pb::ConfirmSpend> {
        self.payload.amount = Some(amount.to_string());
        self
    }
}

impl Call<pb::ReviseBill> {
    /// Has the revision refused unless relatives pay exactly its amount.
    pub fn exact(mut self) -> Call<pb::ReviseBill> {
        self.payload.exact = true;
        self
    }
}

impl Call<pb::Refund> {
    /// Refunds only this amount of the personal share.
    pub fn only(mut self, amount: Yuan) -> Call<pb::Refund> {
        self.payload.amount = Some(amount.to_string());
        self
    }
}
