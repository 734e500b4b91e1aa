//! A cache of the settlements to which this gateway has given no aid. While the ledger cannot be reached,
//! they can still be cancelled and reversed.

use crate::ids::MessageHash;
use parking_lot::Mutex;
use std::collections::HashMap;

/// The capacity of each of the two generations. A settlement has two ids.
const GENERATION_CAPACITY: usize = 200_000;

/// The hash of a message or of a settlement's id.
type Id = MessageHash;

/// What the gateway knows about the aid of a settlement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AidStatus {
    /// It is certain that the ledger has paid nothing.
    Unaided,
    /// The ledger has paid nothing, and was not asked to, because the patient has no donors.
    NoDonors,
    /// The ledger's answer is not known.
    PossiblyAided,
    /// The ledger has paid. Only a restore can make it forget that, so this status is never replaced.
    Aided,
}

/// The aid status of recent settlements and messages. Losing the cache is safe: on a miss, the ledger is
/// asked.
#[derive(Debug, Default)]
pub struct UnaidedCache(Mutex<Generations>);

/// Once the current generation is full, it replaces the previous one.
#[derive(Debug, Default)]
struct Generations {
    current: HashMap<Id, AidStatus>,
    previous: HashMap<Id, AidStatus>,
}

impl UnaidedCache {
    /// Records the status of an id, and replaces an earlier one.
    pub fn record(&self, id: Id, status: AidStatus) {
        let Generations { current, previous } = &mut *self.0.lock();
        if current.get(&id).or_else(|| previous.get(&id)) == Some(&AidStatus::Aided) {
            return;
        }
        if current.len() >= GENERATION_CAPACITY {
            std::mem::swap(current, previous);
            current.clear();
        }
        current.insert(id, status);
    }

    /// Records that an id has no aid yet, unless it is known already.
    pub fn record_unaided_if_absent(&self, id: Id) {
        if self.get(id).is_none() {
            self.record(id, AidStatus::Unaided);
        }
    }

    /// True only if the id is cached as having no aid.
    pub fn is_unaided(&self, id: Id) -> bool {
        matches!(self.get(id), Some(AidStatus::Unaided | AidStatus::NoDonors))
    }

    pub fn get(&self, id: Id) -> Option<AidStatus> {
        let generations = self.0.lock();
        generations.current.get(&id).or_else(|| generations.previous.get(&id)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_oldest_ids_are_forgotten() {
        let id = |number: usize| *(number as u128).to_le_bytes().first_chunk().expect("it is longer");
        let unaided = UnaidedCache::default();
        (0..=2 * GENERATION_CAPACITY).for_each(|number| unaided.record(id(number), AidStatus::Unaided));
        assert_eq!(
            [GENERATION_CAPACITY - 1, GENERATION_CAPACITY, 2 * GENERATION_CAPACITY]
                .map(|number| unaided.is_unaided(id(number))),
            [false, true, true]
        );
        unaided.record(id(GENERATION_CAPACITY), AidStatus::PossiblyAided);
        unaided.record_unaided_if_absent(id(GENERATION_CAPACITY));
        assert!(!unaided.is_unaided(id(GENERATION_CAPACITY)));
    }
}
