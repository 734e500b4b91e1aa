//! Transactions of the monthly clearing between provinces.

use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use proto::v1::{self as pb, DisputeReason};

impl Client {
    /// Closes a month ("2026-10"). It must be over, and follow the last closed month.
    pub fn close_period(&self, month: impl Into<String>) -> Call<pb::ClosePeriod> {
        Call::new(self, pb::ClosePeriod { month: month.into() })
    }

    /// Confirms a clearing line, as one of its provinces. The exact amount is a string, because a
    /// line may be larger than any single amount.
    pub fn confirm_clearing(
        &self,
        month: impl Into<String>,
        payer: impl Into<String>,
        payee: impl Into<String>,
        amount: impl Into<String>,
    ) -> Call<pb::ConfirmClearing> {
        let month = month.into();
        let payer = payer.into();
        let payee = payee.into();
        let amount = amount.into();
        Call::new(self, pb::ConfirmClearing { month, payer, payee, amount })
    }

    /// Disputes a clearing line. `file` is the case number: `2026-3` or `豫医保异〔2026〕3号`.
    pub fn dispute_clearing(
        &self,
        month: impl Into<String>,
        payer: impl Into<String>,
        payee: impl Into<String>,
        reason: DisputeReason,
        file: impl Into<String>,
    ) -> Call<pb::DisputeClearing> {
        let month = month.into();
        let payer = payer.into();
        let payee = payee.into();
        let file = file.into();
        Call::new(self, pb::DisputeClearing { month, payer, payee, reason: reason as i32, file })
    }

    /// Pays a clearing line, wholly or in part, as the payer's province.
    pub fn pay_clearing(
        &self,
        month: impl Into<String>,
        payer: impl Into<String>,
        payee: impl Into<String>,
        amount: Yuan,
    ) -> Call<pb::PayClearing> {
        let month = month.into();
        let payer = payer.into();
        let payee = payee.into();
        let amount = amount.to_string();
        Call::new(self, pb::PayClearing { month, payer, payee, amount })
    }

    /// Pays into a province's prepayment fund.
    pub fn fund_prepayment(&self, province: impl Into<String>, amount: Yuan) -> Call<pb::FundPrepayment> {
        Call::new(self, pb::FundPrepayment { province: province.into(), amount: amount.to_string() })
    }

    /// Sets the agreed size of a province's prepayment fund. Money above that size goes back.
    pub fn adjust_prepayment(&self, province: impl Into<String>, size: Yuan) -> Call<pb::AdjustPrepayment> {
        Call::new(self, pb::AdjustPrepayment { province: province.into(), size: size.to_string() })
    }
}
