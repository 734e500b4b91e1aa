//! The national agency publishes the holidays of a year.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::level;
use crate::limits::MAX_CALENDAR_DAYS;
use crate::stamp::Day;
use crate::state::{CalendarRecord, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Sets all holidays and extra working days of a year. Existing deadlines do not change (rule
/// `time-working-days`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCalendar {
    /// The year.
    pub year: u16,
    /// The holidays, in order.
    pub holidays: Vec<Day>,
    /// Weekend days that are working days, in order.
    pub workdays: Vec<Day>,
}

impl TransactionType for SetCalendar {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let SetCalendar { year, holidays, workdays } = self;
        let current = state.calendars.get(*year).cloned().unwrap_or_default();
        let today = state.now.day();
        let past_is_unchanged = have_same_days_until(today, &current.holidays, holidays)
            && have_same_days_until(today, &current.workdays, workdays);
        let takes_any_day = state.rule_level() >= level::PUBLISHED_CALENDARS;
        ensure(takes_any_day || past_is_unchanged, Refusal::EffectiveInPast)?;
        let is_valid = are_ascending_days_of(*year, holidays)
            && are_ascending_days_of(*year, workdays)
            && holidays.iter().all(|day| takes_any_day || !day.is_weekend())
            && workdays.iter().all(|day| day.is_weekend());
        ensure(is_valid, Refusal::CalendarInvalid)?;

        // From here on the setting must succeed.
        let record = CalendarRecord { holidays: holidays.clone(), workdays: workdays.clone() };
        state.calendars.set(*year, record);
        done(Event::CalendarSet { year: *year })
    }
}

/// True if both lists have the same days up to today.
fn have_same_days_until(today: Day, current: &[Day], wanted: &[Day]) -> bool {
    let current = current.iter().filter(|day| **day <= today);
    current.eq(wanted.iter().filter(|day| **day <= today))
}

/// True if all days lie in the year, and are sorted without duplicates.
fn are_ascending_days_of(year: u16, days: &[Day]) -> bool {
    days.len() <= MAX_CALENDAR_DAYS
        && days.is_sorted_by(|day, next| day < next)
        && days.iter().all(|day| *day <= Day::MAX && day.month().year == year)
}
