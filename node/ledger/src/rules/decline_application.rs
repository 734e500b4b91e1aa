//! A province declines an application for quota.

use super::{RuleResult, TransactionType, application, done, ensure, is_agency};
use crate::command::{Caller, DeclineReason};
use crate::decision::{Event, Refusal};
use crate::id::ApplicationId;
use crate::level;
use crate::state::{ApplicationState, State};
use serde::{Deserialize, Serialize};

/// The agency that keeps the donor's account declines an application, with a reason for the donor
/// (rule `outside-application`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclineApplication {
    /// The application.
    pub application: ApplicationId,
    /// The reason.
    pub reason: DeclineReason,
}

impl TransactionType for DeclineApplication {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        application::may_answer(state, caller, self.application)
    }

    fn level(&self) -> u16 {
        level::EXTERNAL_ACCOUNTS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &DeclineApplication { application: id, reason } = self;
        let application = state.applications.find(id).ok_or(Refusal::ApplicationUnknown)?;
        ensure(state.applications[application].is_open(state.now), Refusal::ApplicationNotOpen)?;

        // From here on the decline must succeed.
        application::close(state, application, ApplicationState::Declined(reason));
        let relation = state.relations.key(state.applications[application].relation);
        done(Event::ApplicationDeclined { application: id, relation, reason })
    }
}
