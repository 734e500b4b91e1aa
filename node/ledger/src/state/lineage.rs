//! The predecessors and successors of an institution's code (rule `institution-successor`).

use super::{InstitutionRecord, State};
use crate::id::Institution;
use crate::limits::MAX_PREDECESSORS;
use core::iter::{once, successors};

impl InstitutionRecord {
    /// The code that has succeeded this one.
    pub fn successor(&self) -> Option<Institution> {
        self.lineage.as_ref()?.successor
    }

    /// All codes that this one has succeeded.
    pub fn predecessors(&self) -> &[Institution] {
        self.lineage.as_ref().map_or(&[], |lineage| &lineage.predecessors)
    }
}

impl State {
    /// A code, its successor, and so on. All of them may read and refund its payments.
    pub fn succession(&self, institution: Institution) -> impl Iterator<Item = Institution> {
        successors(Some(institution), |code| self.institutions.get(*code)?.successor())
            .take(1 + MAX_PREDECESSORS)
    }

    /// The last successor of a code, and all its predecessors. A bill can be paid only once across these
    /// codes.
    pub fn codes_sharing_bills(&self, institution: Institution) -> impl Iterator<Item = Institution> {
        let mut latest = institution;
        let mut record = self.institutions.get(institution);
        if let Some(successor) = record.and_then(InstitutionRecord::successor)
            && let Some(last) = self.succession(successor).last()
        {
            latest = last;
            record = self.institutions.get(last);
        }
        let predecessors = record.into_iter().flat_map(InstitutionRecord::predecessors);
        once(latest).chain(predecessors.copied())
    }
}
