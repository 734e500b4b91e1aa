//! Account stops: the agency that keeps an account suspends the account, but not its owner (rule
//! `suspension-account`).

use super::{Areas, PersonNo, PersonRecord, State, Suspension};
use crate::command::Caller;
use crate::level;
use alloc::boxed::Box;

/// The suspensions that concern a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspensions {
    /// The suspension of the person.
    pub person: Option<Suspension>,
    /// The suspension of the account alone, by the agency that keeps it (rule `suspension-account`).
    pub account: Option<Suspension>,
}

impl PersonRecord {
    /// True if nothing may be given or paid from the account, because it or its owner is suspended.
    pub(crate) fn is_suspended(&self) -> bool {
        self.suspended.is_some() || self.life().account_stop.is_some()
    }

    pub(crate) fn set_suspensions(&mut self, suspensions: Suspensions) {
        self.suspended = suspensions.person.map(Box::new);
        self.change_optional_details(|life| life.account_stop = suspensions.account.map(Box::new));
    }
}

impl State {
    /// The suspensions of a person and of the account.
    pub fn suspensions(&self, record: &PersonRecord) -> Suspensions {
        self.suspensions_given_areas(record, record.areas())
    }

    /// Before `level::KEEPER_STOPS_ACCOUNT`, an account stop was stored as the person's suspension. This
    /// reads it as a stop, and the next move stores it as one.
    fn suspensions_given_areas(&self, record: &PersonRecord, areas: Areas) -> Suspensions {
        let stored = record.suspended.as_deref().copied();
        let has_moved = || {
            self.rule_level() >= level::SUSPENSIONS_KEEP_KIND
                && record.moved.is_some_and(|moved| self.moves[moved].at.is_some())
        };
        let is_keepers = |suspension: &Suspension| {
            self.activation_of(level::KEEPER_STOPS_ACCOUNT).is_some_and(|activation| match suspension.by {
                Some(Caller::Province(by)) => {
                    suspension.since < activation.at
                        && by == areas.account.province()
                        && by != areas.insurance.province()
                        && !has_moved()
                }
                by => matches!(by, Some(Caller::Agency(_))),
            })
        };
        match stored.filter(is_keepers) {
            Some(stop) => Suspensions { person: None, account: Some(stop) },
            None => Suspensions { person: stored, account: record.life().account_stop.as_deref().copied() },
        }
    }

    /// Ends an account's stop if the account has moved to another province. `left` is the owner's previous
    /// areas.
    pub(super) fn end_stop_after_move(&mut self, person: PersonNo, left: Areas) {
        let record = &self.persons[person];
        let suspensions = self.suspensions_given_areas(record, left);
        let stays = record.paying_area().province() == left.account.province();
        self.persons[person]
            .set_suspensions(Suspensions { account: suspensions.account.filter(|_| stays), ..suspensions });
    }
}
