//! A province's register of its insured, and the exports that it makes of it.

use super::people::{Insurance, Status};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// An insurance that a person has or had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    pub insurance: Insurance,
    pub area: &'static str,
    pub status: Status,
}

/// The insurances of each person, the latest last.
pub type Export = BTreeMap<usize, Vec<Entry>>;

#[derive(Default)]
pub struct Register {
    pub entries: Export,
    /// Those whom the next file of changes must have.
    pub changed: BTreeSet<usize>,
    /// The files that wait to be loaded, the oldest first.
    pub outbox: VecDeque<Export>,
    pub last_loaded: Export,
}

impl Register {
    /// Enters the latest insurance of a person. All others have ended.
    pub fn enter(&mut self, person: usize, entry: Entry) {
        let entries = self.entries.entry(person).or_default();
        entries.retain(|former| (former.insurance, former.area) != (entry.insurance, entry.area));
        entries.iter_mut().for_each(|former| former.status = Status::Terminated);
        entries.push(entry);
        self.changed.insert(person);
    }

    pub fn in_force(&self, person: usize) -> Option<Entry> {
        self.entries.get(&person)?.last().copied().filter(|entry| entry.status == Status::Normal)
    }

    /// Writes a file of everybody, or of the changes.
    pub fn export(&mut self, is_whole: bool) {
        let mut export = self.entries.clone();
        export.retain(|person, _| is_whole || self.changed.contains(person));
        self.changed.clear();
        self.outbox.push_back(export);
    }
}
