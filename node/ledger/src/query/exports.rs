//! How current the offices keep their persons (rule `person-export`).

use crate::command::{Caller, ExportTable};
use crate::stamp::Stamp;
use crate::state::State;
use alloc::vec::Vec;

/// The offices from which exports are expected, each with the time of its last one.
///
/// A province's export stands for all its areas, and a pool's for those that were merged into it. A province has the time of
/// its newest export, by whichever office. One with its own book that has none is waited for since its changeover.
pub fn last_exports(state: &State) -> Vec<(Caller, Stamp)> {
    let last = |office| state.export(office, ExportTable::Persons).written_at;
    let mut offices = Vec::new();
    for (province, record) in state.provinces.iter() {
        let whole = last(Caller::Province(*province));
        let mut newest = whole;
        for (area, _) in state.areas.iter().filter(|(area, _)| area.province() == *province) {
            let Some(own) = last(Caller::Agency(*area)) else { continue };
            let wider = whole.max(last(Caller::Agency(state.effective_area(*area))));
            offices.push((Caller::Agency(*area), wider.map_or(own, |wider| wider.max(own))));
            newest = newest.max(Some(own));
        }
        let keeping = record.keeping.iter().flatten().rfind(|(from, _)| *from <= state.time());
        let changeover = keeping.filter(|(_, keeping)| keeping.outside).map(|(from, _)| *from);
        offices.extend(newest.or(changeover).map(|time| (Caller::Province(*province), time)));
    }
    offices
}
