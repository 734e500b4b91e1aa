//! A province sets whether its accounts are kept in the ledger or externally held in its own book.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, Keeping};
use crate::decision::{Event, Refusal};
use crate::id::Province;
use crate::level;
use crate::limits::{MAX_APPLICATION_SECONDS, MAX_SETTING_VERSIONS};
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Sets whether a province's accounts are externally held, from a date on (rule `outside-changeover`).
///
/// This is not a field of [`ProvinceTerms`](crate::command::ProvinceTerms), because these are set as a whole.
/// A client that did not know the field would move the accounts back into the ledger, and money could be
/// spent twice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetAccountKeeping {
    /// The province.
    pub province: Province,
    /// When the setting applies. Only a province's first setting may name a past moment, and then applies at
    /// once.
    pub effective: Stamp,
    /// True if the province keeps the accounts in its own book.
    pub outside: bool,
    /// Seconds after which an application lapses. None keeps the current value, or means the default below
    /// `level::KEEPING_IS_CHOSEN`.
    pub application_seconds: Option<u32>,
}

impl TransactionType for SetAccountKeeping {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National || *caller == Caller::Province(self.province)
    }

    fn level(&self) -> u16 {
        level::EXTERNAL_ACCOUNTS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetAccountKeeping { province, effective, outside, .. } = self;
        let is_first_choice = state.lacks_account_keeping(province);
        let effective = if is_first_choice { effective.max(state.now) } else { effective };
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        let is_in_range = |seconds| (1..=MAX_APPLICATION_SECONDS).contains(&seconds);
        ensure(self.application_seconds.is_none_or(is_in_range), Refusal::PolicyOutOfRange)?;
        let record = state.provinces.get(province).ok_or(Refusal::ProvinceUnknown)?;
        ensure(record.keeping.iter().flatten().count() < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;
        // The API cannot tell `outside: false` from an omitted field, so the sender may have meant to change
        // only the seconds.
        let before = record.account_keeping_at(effective);
        let chooses_ledger = !outside && (before.outside || is_first_choice);
        let changes_seconds = self.application_seconds.is_some_and(|new| new != before.application_seconds);
        let is_chosen = state.rule_level() >= level::KEEPING_IS_CHOSEN;
        ensure(!(is_chosen && chooses_ledger && changes_seconds), Refusal::KeepingNotChosen)?;
        let unnamed = if is_chosen { before } else { Keeping::default() };
        let application_seconds = self.application_seconds.unwrap_or(unnamed.application_seconds);

        // From here on the setting must succeed.
        let keeping = Keeping { outside, application_seconds, set: state.position };
        let versions = state.provinces.get_or_default(province).keeping.get_or_insert_default();
        add_version(versions, effective, keeping);
        done(Event::AccountKeepingSet { province, effective, outside })
    }
}
