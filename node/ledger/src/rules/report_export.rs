//! An office says that it has loaded its daily export.

use super::{RuleResult, Verb, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::FileDigest;
use crate::level;
use crate::limits::MAX_EXPORT_AGE_MS;
use crate::stamp::Stamp;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Notes the time of an export, so that every node can tell when the next one is late, and a loader that its file is
/// outdated. No other rule depends on it (rule `person-export`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportExport {
    /// The time at which the file was written. One in the future counts as now.
    pub written_at: Stamp,
    /// The digest of the file, by which a copy with a new time is recognised.
    #[serde(with = "crate::codec::later")]
    pub digest: Option<FileDigest>,
}

impl Verb for ReportExport {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn level(&self) -> u16 {
        if self.digest.is_some() { level::EXPORT_DIGESTS } else { level::EXPORT_REPORTS }
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        match *caller {
            Caller::Agency(area) => ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?,
            Caller::Province(code) => ensure(state.provinces.get(code).is_some(), Refusal::ProvinceUnknown)?,
            _ => {}
        }
        // Ledger time may have been set back since.
        let last = |office| state.exports.get(office).map(|last| state.now.min(*last));
        let own = last(*caller);
        let newest = match *caller {
            Caller::Agency(area) => own.max(last(Caller::Province(area.province()))),
            _ => own,
        };
        ensure(Some(self.written_at.plus_ms(MAX_EXPORT_AGE_MS)) >= newest, Refusal::EffectiveInPast)?;
        let known = self.digest.and_then(|digest| state.export_files.get((*caller, digest)));
        // An export with the same bytes is a new one only on a later day, and only if no other has come between the two.
        let is_new = |known: &Stamp| Some(*known) >= newest && self.written_at.day() > known.day();
        ensure(known.is_none_or(is_new), Refusal::ExportReplaced)?;

        // From here on the report must succeed.
        let written_at = self.written_at.min(state.now);
        state.exports.set(*caller, own.map_or(written_at, |own| own.max(written_at)));
        if let Some(digest) = self.digest {
            state
                .export_files
                .set((*caller, digest), newest.map_or(written_at, |newest| newest.max(written_at)));
        }
        Ok(Events::new())
    }
}
