//! The premiums that nobody can pay for lack of a tariff (rule `premium-kinds`).

use crate::command::{Premium, Tariff};
use crate::id::{Area, Province};
use crate::state::State;

/// The pairs of area and year (this year and the next) for which a province has no resident tariff with an
/// amount. A tariff that begins later counts as set.
pub fn missing(state: &State, province: Province) -> impl Iterator<Item = (Area, u16)> {
    let year = state.time().day().month().year;
    let areas = state.areas.iter().map(|(area, _)| *area);
    let pools = areas.filter(move |area| area.province() == province && state.effective_area(*area) == *area);
    pools.flat_map(move |area| [(area, year), (area, year + 1)]).filter(|&(area, year)| {
        let last =
            state.tariffs.get((area, Premium::Resident, year)).and_then(|record| record.versions.last());
        last.is_none_or(|(_, tariff)| *tariff == Tariff::AnyAmount)
    })
}
