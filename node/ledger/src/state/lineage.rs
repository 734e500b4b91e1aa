//! The codes before and after that of an institution (rule 5g.13).

use super::{InstitutionRecord, State};
use crate::id::Institution;
use crate::limits::PREDECESSORS_MAX;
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
            .take(1 + PREDECESSORS_MAX)
    }

    /// The last heir of a code, and all its predecessors. A bill is paid once among them.
    pub fn codes_sharing_bills(&self, institution: Institution) -> impl Iterator<Item = Institution> {
        let record = self.institutions.get(institution);
        let (last, record) =
            match record.and_then(InstitutionRecord::successor).and_then(|next| self.succession(next).last())
            {
                Some(last) => (last, self.institutions.get(last)),
                None => (institution, record),
            };
        once(last).chain(record.into_iter().flat_map(InstitutionRecord::predecessors).copied())
    }
}
