//! Working days: Monday to Friday, except for the holidays and extra working days that the nation
//! publishes.

use crate::limits::WORKING_DAY_SEARCH_DAYS;
use crate::stamp::Day;
use crate::state::State;

/// The n-th working day after this one. The first is the next working day (rule 4.30). The search
/// ends after [`WORKING_DAY_SEARCH_DAYS`] days, even if a calendar has too few working days.
pub(super) fn working_day_after(state: &State, day: Day, n: u8) -> Day {
    let mut at = day;
    let mut left = n;
    for _ in 0..WORKING_DAY_SEARCH_DAYS {
        if left == 0 {
            break;
        }
        at = at.next();
        let (year, _, _) = at.civil();
        let worked = state.calendars.get(year).map_or(!at.is_weekend(), |calendar| calendar.is_worked(at));
        left -= u8::from(worked);
    }
    at
}
