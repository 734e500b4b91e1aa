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
    /// The resident insurances that employees have beside their own.
    pub at_home: BTreeMap<usize, Entry>,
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

    /// Ends a second insurance, whose row stays among the former ones.
    pub fn end_at_home(&mut self, person: usize) {
        let Some(second) = self.at_home.remove(&person) else { return };
        let entries = self.entries.entry(person).or_default();
        entries.retain(|former| (former.insurance, former.area) != (second.insurance, second.area));
        entries.insert(0, Entry { status: Status::Terminated, ..second });
        self.changed.insert(person);
    }

    /// Notes a death of which the police have told all provinces.
    pub fn note_death(&mut self, person: usize) {
        let entries = self.entries.get_mut(&person).into_iter().flatten();
        for entry in
            entries.chain(self.at_home.get_mut(&person)).filter(|entry| entry.status != Status::Terminated)
        {
            entry.status = Status::Deceased;
            self.changed.insert(person);
        }
    }

    pub fn in_force(&self, person: usize) -> Option<Entry> {
        self.entries.get(&person)?.last().copied().filter(|entry| entry.status == Status::Normal)
    }

    /// Writes a file of everybody, or of the changes.
    pub fn export(&mut self, is_whole: bool) {
        let mut export = self.entries.clone();
        for (person, second) in &self.at_home {
            let rows = export.entry(*person).or_default();
            rows.retain(|row| (row.insurance, row.area) != (second.insurance, second.area));
            rows.insert(0, *second);
        }
        export.retain(|person, _| is_whole || self.changed.contains(person));
        self.changed.clear();
        self.outbox.push_back(export);
    }
}
