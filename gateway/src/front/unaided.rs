//! Settlements to which this gateway has given no aid. While the ledger cannot be reached, they can still be
//! cancelled and reversed.

use parking_lot::Mutex;
use std::collections::HashMap;

/// The number of ids after which the older half is forgotten. A settlement has two.
const GENERATION_CAPACITY: usize = 200_000;

/// The hash of a message or of a settlement's id.
type Id = [u8; 10];

/// The latest ids, and if they are without aid. It can be lost: without it, the ledger is asked.
#[derive(Debug, Default)]
pub struct UnaidedCache(Mutex<[HashMap<Id, bool>; 2]>);

impl UnaidedCache {
    /// Remembers if an id has no aid.
    pub fn record(&self, id: Id, is_unaided: bool) {
        let mut generations = self.0.lock();
        if generations[0].len() >= GENERATION_CAPACITY {
            generations.swap(0, 1);
            generations[0].clear();
        }
        generations[0].insert(id, is_unaided);
    }

    /// Remembers that a new id has no aid yet.
    pub fn record_new(&self, id: Id) {
        if self.get(id).is_none() {
            self.record(id, true);
        }
    }

    /// True if the id has no aid. False if it is not known.
    pub fn is_unaided(&self, id: Id) -> bool {
        self.get(id) == Some(true)
    }

    fn get(&self, id: Id) -> Option<bool> {
        self.0.lock().iter().find_map(|generation| generation.get(&id).copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_ids_are_forgotten() {
        let id = |number: usize| *(number as u128).to_le_bytes().first_chunk().expect("it is longer");
        let unaided = UnaidedCache::default();
        (0..=2 * GENERATION_CAPACITY).for_each(|number| unaided.record(id(number), true));
        assert_eq!(
            [GENERATION_CAPACITY - 1, GENERATION_CAPACITY, 2 * GENERATION_CAPACITY]
                .map(|number| unaided.is_unaided(id(number))),
            [false, true, true]
        );
        unaided.record(id(GENERATION_CAPACITY), false);
        unaided.record_new(id(GENERATION_CAPACITY));
        assert!(!unaided.is_unaided(id(GENERATION_CAPACITY)));
    }
}
