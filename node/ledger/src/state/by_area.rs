//! Indexes of persons by area and of institutions by province, so that a listing need not scan the whole
//! table.

use super::by_party::merge;
use super::{
    Areas, InstitutionNo, InstitutionRecord, MoveNo, MoveRecord, PersonNo, PersonRecord, RecordNo, State,
};
use crate::id::{Area, Institution, Person, Province};
use alloc::vec;
use alloc::vec::Vec;
use core::iter::once;

impl Areas {
    /// Both areas, each once.
    pub(super) fn distinct(self) -> impl Iterator<Item = Area> {
        once(self.insurance).chain((self.account != self.insurance).then_some(self.account))
    }
}

impl MoveRecord {
    /// Its keys in the index of moves.
    pub(super) fn keys(&self, number: MoveNo) -> impl Iterator<Item = (Area, PersonNo, MoveNo)> {
        once(self).chain(self.second.as_deref()).map(move |moved| (moved.left.account, moved.person, number))
    }
}

impl PersonRecord {
    /// True if the record has survived a join or lost an id. This stays true, because undoing a join also
    /// makes it lose an id.
    pub(super) fn has_id_corrections(&self) -> bool {
        !self.life().joined.is_empty() || !self.lost_ids().is_empty()
    }
}

impl State {
    /// Stores the record of a new person.
    pub(super) fn store_person(&mut self, key: Person, record: PersonRecord) -> PersonNo {
        let areas = record.areas();
        let person = self.persons.add(key, record);
        areas.distinct().for_each(|area| self.persons_by_area.add((area, person)));
        person
    }

    /// Updates the index of persons by area after a move. `left` is the person's previous areas.
    pub(super) fn index_areas(&mut self, person: PersonNo, left: Areas) {
        left.distinct().for_each(|area| self.persons_by_area.remove((area, person)));
        self.persons[person].areas().distinct().for_each(|area| self.persons_by_area.add((area, person)));
    }

    /// Stores a new institution.
    pub(crate) fn add_institution(&mut self, code: Institution, record: InstitutionRecord) {
        let number = self.institutions.add(code, record);
        if let Some(province) = code.province() {
            self.institutions_by_province.add((province, number));
        }
    }

    /// The institutions with a province's code, from a row of their table on.
    pub fn institutions_of(&self, province: Province, first: usize) -> impl Iterator<Item = InstitutionNo> {
        let keys = (province, self.institutions.number_of_row(first))..=(province, RecordNo::MAX);
        self.institutions_by_province.range(keys).map(|(_, number)| number)
    }

    /// The persons whom these areas insure or whose accounts they keep, from a row of their table on.
    pub(crate) fn persons_in(&self, areas: &[Area], first: usize) -> impl Iterator<Item = PersonNo> {
        let first = self.persons.number_of_row(first);
        let list = |&area: &Area| {
            self.persons_by_area.range((area, first)..=(area, RecordNo::MAX)).map(|(_, person)| person)
        };
        merge(areas.iter().map(list).collect())
    }

    /// Up to `limit` persons who may be in a province's book, starting at table row `first`: those in the
    /// province, those who have left it, and the few in the whole country whose ids were corrected. The last
    /// may be in the book under another person's record.
    pub(crate) fn persons_for_book(&self, province: Province, first: usize, limit: usize) -> Vec<PersonNo> {
        let areas = self.areas_where(|area| area.province() == province);
        let mut present = self.persons_in(&areas, first);
        let first = self.persons.number_of_row(first);
        let leavers_of = |&area: &Area| {
            let keys = (area, first, RecordNo::MIN)..=(area, RecordNo::MAX, RecordNo::MAX);
            self.moves_by_area.range(keys).map(|(_, person, _)| person)
        };
        let mut leavers = merge(areas.iter().map(leavers_of).collect());
        let mut corrected = self.corrected_persons.range(first..);
        let lists: Vec<&mut dyn Iterator<Item = PersonNo>> = vec![&mut present, &mut leavers, &mut corrected];
        merge(lists).take(limit).collect()
    }

    /// The registered areas that pass a test.
    pub(crate) fn areas_where(&self, is_wanted: impl Fn(Area) -> bool) -> Vec<Area> {
        self.areas.iter().map(|(area, _)| *area).filter(|area| is_wanted(*area)).collect()
    }
}
