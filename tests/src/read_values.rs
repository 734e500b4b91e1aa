//! Compares the values of linearizable reads with a reference ledger at the same index.

use client::v1::{Person, Relation};
use ledger::State;
use node::wire;
use testbed::checker::{TimedRead, Violations};

/// The record that a read returned.
#[derive(Clone, Debug, PartialEq)]
pub enum ReadValue {
    /// A person and the own account.
    Person(Person),
    /// A relation and its quota.
    Relation(Relation),
}

/// A linearizable read that was answered.
#[derive(Clone, Debug, PartialEq)]
pub struct ObservedRead {
    /// The node that answered.
    pub node: u64,
    pub time: TimedRead,
    pub value: ReadValue,
}

impl ObservedRead {
    /// Describes the difference from a reference ledger at the same index, if there is one.
    fn difference(&self, state: &State) -> Option<String> {
        let node = self.node;
        let index = self.time.index;
        match value_in(state, &self.value) {
            None => Some(format!("node {node} returns an invalid record at index {index}")),
            Some(stored) if stored.as_ref() == Some(&self.value) => None,
            Some(stored) => Some(format!(
                "node {node} returns {:?} at index {index}, the reference ledger has {stored:?}",
                self.value
            )),
        }
    }
}

/// Compares reads with the reference ledger while that replays the log.
pub struct ReadValueChecker<'a> {
    /// Sorted by index.
    reads: Vec<&'a ObservedRead>,
    next: usize,
    pub violations: Violations,
}

impl<'a> ReadValueChecker<'a> {
    pub fn new(reads: &'a [ObservedRead]) -> ReadValueChecker<'a> {
        let mut reads: Vec<&ObservedRead> = reads.iter().collect();
        reads.sort_by_key(|read| read.time.index);
        ReadValueChecker { reads, next: 0, violations: Violations::new() }
    }

    /// Compares all reads before this index with the ledger as it is before the entry at this index.
    pub fn before_entry(&mut self, index: u64, state: &State) {
        while let Some(read) = self.reads.get(self.next).filter(|read| read.time.index < index) {
            self.next += 1;
            self.violations.extend(read.difference(state));
        }
    }
}

/// The value of the same record in a state. None if `value` names no valid record, and `Some(None)` if
/// there is no such record.
pub fn value_in(state: &State, value: &ReadValue) -> Option<Option<ReadValue>> {
    match value {
        ReadValue::Person(value) => {
            let person = wire::person_from_proto("person", &value.person).ok()?;
            let stored = state.persons.find(person);
            Some(stored.map(|stored| ReadValue::Person(wire::person_to_proto(state, stored))))
        }
        ReadValue::Relation(value) => {
            let relation = wire::relation_from_proto("relation", &value.relation).ok()?;
            let stored = state.relations.find(relation);
            Some(stored.map(|stored| ReadValue::Relation(wire::relation_to_proto(state, stored))))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::v1;
    use std::time::Duration;

    #[test]
    fn a_value_unlike_the_reference_ledger_is_found() {
        let state = State::new();
        let read = |value: ReadValue| ObservedRead {
            node: 1,
            time: TimedRead { invoked: Duration::ZERO, returned: Duration::ZERO, index: 7 },
            value,
        };
        let id = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
        let person = |id: &str| ReadValue::Person(v1::Person { person: id.into(), ..Default::default() });
        let relation = ReadValue::Relation(v1::Relation { relation: "7-1".into(), ..Default::default() });
        let reads = [read(person(id)), read(person("")), read(relation)];
        let mut checker = ReadValueChecker::new(&reads);
        checker.before_entry(7, &state);
        assert_eq!(checker.violations, Violations::new(), "the entry itself may have created it");
        checker.before_entry(8, &state);
        assert_eq!(checker.violations.len(), 3, "{:?}", checker.violations);
        let missing = checker
            .violations
            .iter()
            .filter(|violation| violation.contains("the reference ledger has None"))
            .count();
        assert_eq!(missing, 2, "the person and the relation: {:?}", checker.violations);
    }
}
