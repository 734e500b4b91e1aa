//! The ids of a person, and records of persons that were joined (rules `correction-id` and `correction-join`).
//!
//! A record keeps its first id as its key, and later ids are aliases. If two records are joined, one of them
//! survives, and the other one points to it. Old payments and relations still name the record that they had,
//! so their money goes to its [owner](State::owner).

use super::{PaymentNo, PersonNo, State};
use crate::command::Premium;
use crate::id::{Person, Position};
use alloc::collections::BTreeSet;
use core::iter::{once, successors};
use serde::{Deserialize, Serialize};

/// An id that a person got after the first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AliasRecord {
    /// The record that got the id.
    pub person: PersonNo,
}

impl State {
    /// The person who has or had this id.
    pub fn find_person(&self, id: Person) -> Option<PersonNo> {
        self.person_before(id, Position::MAX)
    }

    /// The record to which an id led before the transaction at this position.
    pub(crate) fn person_before(&self, id: Person, position: Position) -> Option<PersonNo> {
        let record = self.persons.find(id).or_else(|| Some(self.aliases.get(id)?.person))?;
        Some(self.owner_before(record, position))
    }

    /// True if two ids are the same, or lead to the same person.
    pub fn is_same_person(&self, first: Person, second: Person) -> bool {
        first == second
            || self.find_person(first).is_some_and(|person| self.find_person(second) == Some(person))
    }

    /// The surviving record of a person: this one, or the one to which it was joined.
    pub fn owner(&self, record: PersonNo) -> PersonNo {
        self.owner_before(record, Position::MAX)
    }

    /// The owner of a record before the transaction at this position. The audit also calls this on corrupt
    /// states, so it follows only joins in ascending order, and cannot loop.
    pub(crate) fn owner_before(&self, record: PersonNo, position: Position) -> PersonNo {
        let joined = |record: PersonNo| self.persons[record].life().joined_to;
        let joins = successors(joined(record), |(at, to)| joined(*to).filter(|(later, _)| later > at));
        joins.take_while(|(at, _)| *at < position).last().map_or(record, |(_, owner)| owner)
    }

    /// The current id of a record's owner.
    pub fn current_id(&self, record: PersonNo) -> Person {
        self.id_before(record, Position::MAX)
    }

    /// The id of a record's owner before the transaction at this position.
    pub(crate) fn id_before(&self, record: PersonNo, position: Position) -> Person {
        let owner = self.owner_before(record, position);
        let changed = self.persons[owner].life().ids.iter().rfind(|(at, _)| *at < position);
        changed.map_or_else(|| self.persons.key(owner), |(_, id)| *id)
    }

    /// A person's own record, and then those that were joined to it.
    pub fn records_of(&self, person: PersonNo) -> impl Iterator<Item = PersonNo> + Clone {
        once(person).chain(self.persons[person].life().joined.iter().copied())
    }

    /// All ids that lead to a person. Some may come twice.
    pub fn ids_of(&self, person: PersonNo) -> impl Iterator<Item = Person> {
        self.records_of(person).flat_map(|record| {
            once(self.persons.key(record)).chain(self.persons[record].life().ids.iter().map(|(_, id)| *id))
        })
    }

    /// The ids that lead to a person, besides the current one.
    pub fn former_ids(&self, person: PersonNo) -> BTreeSet<Person> {
        let current = self.current_id(person);
        self.ids_of(person).filter(|id| *id != current).collect()
    }

    /// The payment of a premium for the owner of a record, under any id.
    pub(crate) fn premium_paid(&self, record: PersonNo, premium: Premium, year: u16) -> Option<PaymentNo> {
        self.records_of(self.owner(record)).find_map(|record| self.premiums.get((record, premium, year)))
    }
}
