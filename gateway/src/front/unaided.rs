//! Settlements to which this gateway has given no aid. While the ledger cannot be reached, they can still be
//! cancelled and reversed.

use parking_lot::Mutex;
use std::collections::HashMap;

/// The number of ids after which the older half is forgotten. A settlement has two.
const HALF: usize = 200_000;

/// The hash of a message or of a settlement's id.
type Id = [u8; 10];

/// The latest ids, and if they are without aid. It can be lost: without it, the ledger is asked.
#[derive(Debug, Default)]
pub struct Unaided(Mutex<[HashMap<Id, bool>; 2]>);

impl Unaided {
    /// Remembers if an id has no aid.
    pub fn note(&self, id: Id, is_unaided: bool) {
        let mut halves = self.0.lock();
        if halves[0].len() >= HALF {
            halves.swap(0, 1);
            halves[0].clear();
        }
        halves[0].insert(id, is_unaided);
    }

    /// Remembers that a new id has no aid yet.
    pub fn begin(&self, id: Id) {
        if self.get(id).is_none() {
            self.note(id, true);
        }
    }

    /// True if the id has no aid. False if it is not known.
    pub fn has(&self, id: Id) -> bool {
        self.get(id) == Some(true)
    }

    fn get(&self, id: Id) -> Option<bool> {
        self.0.lock().iter().find_map(|half| half.get(&id).copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_ids_are_forgotten() {
        let id = |number: usize| *(number as u128).to_le_bytes().first_chunk().expect("it is longer");
        let unaided = Unaided::default();
        (0..=2 * HALF).for_each(|number| unaided.note(id(number), true));
        assert_eq!([HALF - 1, HALF, 2 * HALF].map(|number| unaided.has(id(number))), [false, true, true]);
        unaided.note(id(HALF), false);
        unaided.begin(id(HALF));
        assert!(!unaided.has(id(HALF)));
    }
}
