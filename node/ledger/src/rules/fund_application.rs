//! A province funds an application for quota.

use super::fund_quota::fund;
use super::set_quota::Raise;
use super::{RuleResult, TransactionType, application, booking, ensure_no_refusal, is_agency};
use crate::command::{Caller, Expiry};
use crate::decision::Refusal;
use crate::id::{ApplicationId, Reference};
use crate::level;
use crate::state::{ApplicationRecord, ApplicationState, State};
use serde::{Deserialize, Serialize};

/// The agency that keeps the donor's account has frozen the amount in its own book. The ledger credits and
/// freezes it in one entry. All conditions are checked again, except the hours (rule `outside-application`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FundApplication {
    /// The application.
    pub application: ApplicationId,
    /// The name of the freeze in the province's book. It is used once in an area.
    pub reference: Reference,
}

impl TransactionType for FundApplication {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        application::may_answer(state, caller, self.application)
    }

    fn level(&self) -> u16 {
        level::EXTERNAL_ACCOUNTS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &FundApplication { application: id, reference } = self;
        let application = state.applications.find(id).ok_or(Refusal::ApplicationUnknown)?;
        let record = &state.applications[application];
        let ApplicationRecord { relation, amount, expiry, .. } = *record;
        let raise = Raise { relation, amount, expiry };
        let is_expired = matches!(expiry, Expiry::At(at) if at <= state.now);
        ensure_no_refusal(&[
            booking::why_not_fundable(state, state.relations[relation].donor, amount, reference),
            (!record.is_open(state.now)).then_some(Refusal::ApplicationNotOpen),
            raise.check(state).err(),
            is_expired.then_some(Refusal::QuotaExpired),
        ])?;

        // From here on the funding must succeed.
        application::close(state, application, ApplicationState::Funded);
        let funded = fund(state, Some(id), relation, amount, reference);
        Ok([funded, raise.freeze(state, caller)].into_iter().collect())
    }
}
