//! Working days: Monday to Friday, except for the holidays and extra working days that the national agency
//! publishes with `SetCalendar`.
//!
//! This file defines no transaction type. Only `AcceptTransfer` uses it.

use crate::limits::WORKING_DAY_SEARCH_DAYS;
use crate::stamp::Day;
use crate::state::State;

/// The working day that is `count` working days after this one (rule `time-working-days`). The search ends
/// after [`WORKING_DAY_SEARCH_DAYS`] days, even if a calendar has too few working days.
pub(super) fn working_day_after(state: &State, day: Day, count: u8) -> Day {
    let mut current = day;
    let mut remaining = count;
    for _ in 0..WORKING_DAY_SEARCH_DAYS {
        if remaining == 0 {
            break;
        }
        current = current.next();
        let (year, _, _) = current.civil();
        let is_working_day = state
            .calendars
            .get(year)
            .map_or(!current.is_weekend(), |calendar| calendar.is_working_day(current));
        if is_working_day {
            remaining -= 1;
        }
    }
    current
}
