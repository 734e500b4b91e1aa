//! The ids of a person, and records of persons that were joined (rules `correction-id`,
//! `correction-wrong-id`, `correction-join` and `correction-wrong-join`).
//!
//! An id is a name for a record. A record keeps its first id as its key, and later ids are aliases. An id
//! that was freed has an alias, too, which lists its holders. If two records are joined, one of them
//! survives, and the other one points to it. Old payments and relations still name the record that they had,
//! so their money goes to its [owner](State::owner).
//!
//! Nothing is forgotten, because the feed must name the parties of an old event as they were then.

use super::{IdHistory, Identity, LostId, PersonNo, PersonRecord, State, UndoneJoin};
use crate::codec;
use crate::command::Caller;
use crate::id::{Person, Position, RequestId};
use crate::level;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::iter::{once, successors};
use serde::{Deserialize, Serialize};

/// The step between substitute keys for a reused id. Any large odd number would do.
const SUBSTITUTE_KEY_STEP: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;

/// An id that a person got after the first one, or that was freed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AliasRecord {
    /// The first record that got the id.
    pub person: PersonNo,
    /// Each position at which the id was freed, with the record that got it next. That record counts as the
    /// holder from this position on, even if it got the id later, because no event has named the id in
    /// between.
    #[serde(with = "codec::later")]
    pub holders: Option<Vec<(Position, Option<PersonNo>)>>,
}

impl PersonRecord {
    /// The ids that were taken from the person while this was the person's record.
    pub(crate) fn lost_ids(&self) -> &[LostId] {
        self.life().id_history.as_ref().map_or(&[], |history| &history.lost)
    }

    /// The joins of this record that were undone.
    pub(crate) fn separations(&self) -> &[UndoneJoin] {
        self.life().id_history.as_ref().map_or(&[], |history| &history.separations)
    }

    /// True if the record's key may not resolve to it.
    pub(crate) fn is_key_freed(&self) -> bool {
        self.life().id_history.as_ref().is_some_and(|history| history.is_key_freed)
    }

    /// Records a correction of the ids or joins.
    pub(crate) fn change_id_history(&mut self, change: impl FnOnce(&mut IdHistory)) {
        self.change_optional_details(|life| change(life.id_history.get_or_insert_default()));
    }
}

impl State {
    /// The person to whom an id leads.
    pub fn find_person(&self, id: Person) -> Option<PersonNo> {
        self.person_before(id, Position::MAX)
    }

    /// The person to whom an id led before the transaction at this position.
    pub(crate) fn person_before(&self, id: Person, position: Position) -> Option<PersonNo> {
        Some(self.surviving_record_before(self.record_with_id_before(id, position)?, position))
    }

    /// The record that has an id. It may be joined to another one.
    pub(crate) fn holder(&self, id: Person) -> Option<PersonNo> {
        self.record_with_id_before(id, Position::MAX)
    }

    /// The record that had an id before the transaction at this position.
    fn record_with_id_before(&self, id: Person, position: Position) -> Option<PersonNo> {
        if let Some(record) = self.persons.find(id).filter(|record| !self.persons[*record].is_key_freed()) {
            return Some(record);
        }
        let alias = self.aliases.get(id)?;
        let change = alias.holders.iter().flatten().rfind(|(at, _)| *at < position);
        change.map_or(Some(alias.person), |(_, holder)| *holder)
    }

    /// True if two ids are the same, or lead to the same person.
    pub fn is_same_person(&self, first: Person, second: Person) -> bool {
        first == second
            || self.find_person(first).is_some_and(|person| self.find_person(second) == Some(person))
    }

    /// True if `id` resolves to the person whom `named` identified in the transaction at this position, or in
    /// its events. So the rightful owner of a freed id inherits nothing from its earlier holder.
    pub fn matches_person_at(&self, id: Person, named: Person, position: Position) -> bool {
        match self.person_before(named, position) {
            Some(meant) => self.find_person(id) == Some(self.owner(meant)),
            None => id == named,
        }
    }

    /// The surviving record of a person: this one, or the one to which it was joined.
    pub fn owner(&self, record: PersonNo) -> PersonNo {
        self.surviving_record_before(record, Position::MAX)
    }

    /// The owner of a record before the transaction at this position. The audit also calls this on corrupt
    /// states, so it follows only joins in ascending order, and cannot loop.
    pub(crate) fn surviving_record_before(&self, record: PersonNo, position: Position) -> PersonNo {
        let joined = |record| self.join_before(record, position);
        let joins = successors(joined(record), |(at, to)| joined(*to).filter(|(later, _)| later > at));
        joins.last().map_or(record, |(_, owner)| owner)
    }

    /// If the record was joined to another one just before `position`: the position of that join, and the
    /// surviving record.
    fn join_before(&self, record: PersonNo, position: Position) -> Option<(Position, PersonNo)> {
        let person = &self.persons[record];
        person.life().joined_to.filter(|(at, _)| *at < position).or_else(|| {
            let lasted = |join: &&UndoneJoin| join.joined < position && position <= join.undone;
            let undone = person.separations().iter().filter(|join| join.absorbed == record).find(lasted)?;
            Some((undone.joined, undone.survivor))
        })
    }

    /// The current id of a record's owner.
    pub fn current_id(&self, record: PersonNo) -> Person {
        self.id_before(record, Position::MAX)
    }

    /// The id of a record's owner before the transaction at this position.
    pub(crate) fn id_before(&self, record: PersonNo, position: Position) -> Person {
        self.own_id_before(self.surviving_record_before(record, position), position)
    }

    /// The latest id of this record itself before a position, ignoring joins.
    pub(crate) fn own_id_before(&self, record: PersonNo, position: Position) -> Person {
        let changed = self.persons[record].life().ids.iter().rfind(|(at, _)| *at < position);
        changed.map_or_else(|| self.first_id(record), |(_, id)| *id)
    }

    fn first_id(&self, record: PersonNo) -> Person {
        let history = self.persons[record].life().id_history.as_ref();
        history.and_then(|history| history.first_id).unwrap_or_else(|| self.persons.key(record))
    }

    /// A person's own record, and then those that are joined to it.
    pub fn records_of(&self, person: PersonNo) -> impl Iterator<Item = PersonNo> + Clone {
        once(person).chain(self.persons[person].life().joined.iter().copied())
    }

    /// A person's records before the transaction at this position, with those that have been separated since.
    pub(crate) fn records_before(&self, person: PersonNo, position: Position) -> Vec<PersonNo> {
        let mut records = alloc::vec![person];
        let mut next = 0;
        while let Some(&record) = records.get(next) {
            let separated = self.persons[record].separations().iter().map(|join| join.absorbed);
            for other in self.records_of(record).chain(separated) {
                if !records.contains(&other) && self.surviving_record_before(other, position) == person {
                    records.push(other);
                }
            }
            next += 1;
        }
        records
    }

    /// All ids that one record has ever had, possibly with duplicates.
    fn own_ids(&self, record: PersonNo) -> impl Iterator<Item = Person> {
        once(self.first_id(record)).chain(self.persons[record].life().ids.iter().map(|(_, id)| *id))
    }

    /// True if a record has ever had an id.
    pub(crate) fn has_had_id(&self, record: PersonNo, id: Person) -> bool {
        self.own_ids(record).any(|own| own == id)
    }

    /// All ids that a person's records have ever had, possibly with duplicates.
    fn all_ids_ever_held(&self, person: PersonNo) -> impl Iterator<Item = Person> {
        self.records_of(person).flat_map(|record| self.own_ids(record))
    }

    /// The ids that lead to a person, besides the current one.
    pub fn former_ids(&self, person: PersonNo) -> BTreeSet<Person> {
        let current = self.current_id(person);
        self.all_ids_ever_held(person)
            .filter(|id| *id != current && self.find_person(*id) == Some(person))
            .collect()
    }

    /// The ids that a person has lost, the oldest first. The person may have got some of them back since.
    pub fn lost_ids(&self, person: PersonNo) -> BTreeSet<LostId> {
        self.records_of(person).flat_map(|record| self.persons[record].lost_ids()).copied().collect()
    }

    /// The identity under which a caller's request is remembered. A person may have sent it under another id
    /// (rule `request-once`).
    pub fn request_identity(&self, request: RequestId, caller: Caller) -> Identity {
        let identity = (request, caller);
        let Caller::Person(id) = caller else { return identity };
        let Some(ledger) =
            self.ledger.as_ref().filter(|ledger| ledger.rule_level >= level::REQUESTS_FOLLOW_IDS)
        else {
            return identity;
        };
        let decided_at = |identity| {
            let first = self.requests.get(identity)?;
            first.is_remembered(request, ledger.forgotten_before_ms).then_some(first.position)
        };
        let Some(person) = self.find_person(id).filter(|_| decided_at(identity).is_none()) else {
            return identity;
        };
        let others = self.all_ids_ever_held(person).filter(|other| *other != id);
        let others = others.map(|other| (request, Caller::Person(other)));
        let first = others.filter_map(|other| Some((decided_at(other)?, other))).min();
        first.map_or(identity, |(_, other)| other)
    }

    /// Adds the record of a new person under an id that leads to nobody.
    pub(crate) fn add_person(&mut self, id: Person, mut record: PersonRecord) -> PersonNo {
        let is_taken = |key| self.persons.find(key).is_some() || self.aliases.find(key).is_some();
        if !is_taken(id) {
            return self.store_person(id, record);
        }
        let next = |key: &Person| {
            Some(Person(u128::from_be_bytes(key.0).wrapping_add(SUBSTITUTE_KEY_STEP).to_be_bytes()))
        };
        let key = successors(Some(id), next).find(|key| !is_taken(*key)).expect("the keys never end");
        record.change_id_history(|history| {
            history.first_id = Some(id);
            history.is_key_freed = true;
        });
        let person = self.store_person(key, record);
        self.assign_id(id, person);
        person
    }

    /// Assigns a free id to a record.
    pub(crate) fn assign_id(&mut self, id: Person, person: PersonNo) {
        let Some(alias) = self.aliases.find(id) else {
            self.aliases.add(id, AliasRecord { person, holders: None });
            return;
        };
        let last = self.aliases[alias].holders.iter_mut().flatten().last();
        let (_, holder) = last.expect("an alias that leads to nobody was freed");
        *holder = Some(person);
    }

    /// Frees an id, so that it resolves to nobody.
    pub(crate) fn unassign_id(&mut self, id: Person) {
        let Some(holder) = self.holder(id) else { return };
        if self.persons.key(holder) == id {
            self.persons[holder].change_id_history(|history| history.is_key_freed = true);
        }
        let alias = match self.aliases.find(id) {
            Some(alias) => alias,
            None => self.aliases.add(id, AliasRecord { person: holder, holders: None }),
        };
        let position = self.position;
        self.aliases[alias].holders.get_or_insert_default().push((position, None));
    }
}
