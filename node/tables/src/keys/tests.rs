//! A set of keys against a plain one, with images and forecasts in between.

use super::*;
use crate::PartName;
use alloc::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stamp(u64);

impl Sorted for Stamp {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.0.to_be_bytes())
    }

    fn read(from: &mut KeyBytes) -> Stamp {
        Stamp(u64::from_be_bytes(from.take()))
    }
}

/// Stored keys.
impl Storage for BTreeSet<StoredKey> {
    fn read(&self, _names: &[PartName]) -> Vec<Vec<u8>> {
        Vec::new()
    }

    fn record(&self, _name: &[u8]) -> Option<Vec<u8>> {
        None
    }

    fn names(&self, _from: &[u8], _until: &[u8], _most: usize) -> Vec<Vec<u8>> {
        Vec::new()
    }

    fn keys(&self, from: &StoredKey, until: &StoredKey, most: usize) -> Vec<StoredKey> {
        self.range(*from..*until).take(most).copied().collect()
    }

    fn alike(&self, _keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        Vec::new()
    }
}

/// Sets the storage of a set.
fn store(keys: &mut Keys<(Stamp, Stamp)>, stored: &BTreeSet<StoredKey>) {
    let storage: Arc<dyn Storage> = Arc::new(stored.clone());
    keys.store_in(&storage, 7);
}

/// A small random number generator.
fn below(dice: &mut u64, limit: u64) -> u64 {
    *dice = dice.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
    (*dice >> 33) % limit
}

#[test]
fn a_set_on_disk_is_the_same_as_one_in_memory() {
    let mut stored = BTreeSet::new();
    let mut dice = 11;
    let mut keys = Keys::<(Stamp, Stamp)>::default();
    let mut model = BTreeSet::new();
    store(&mut keys, &stored);
    let mut beginning = 0;
    for round in 0..3_000 {
        beginning += below(&mut dice, 3);
        for _ in 0..below(&mut dice, 6) {
            let key = (Stamp(beginning + below(&mut dice, 60)), Stamp(below(&mut dice, 3)));
            if below(&mut dice, 3) == 0 {
                keys.remove(key);
                model.remove(&key);
            } else {
                keys.add(key);
                model.insert(key);
            }
        }
        match below(&mut dice, 8) {
            0 => keys.begin_keys(),
            1 => {
                let mut taken = Vec::new();
                [3, usize::MAX].into_iter().for_each(|most| keys.take_keys(7, most, &mut taken));
                for (key, is_added) in taken {
                    if is_added {
                        stored.insert(key)
                    } else {
                        stored.remove(&key)
                    };
                }
                store(&mut keys, &stored);
                keys.keys_stored();
            }
            2 => {
                keys.begin(true);
                for key in keys.due((Stamp(beginning + 30), Stamp(0)), 5) {
                    keys.remove(key);
                }
                keys.due((Stamp(beginning + 40), Stamp(0)), 5);
                keys.add((Stamp(beginning), Stamp(9)));
                keys.undo();
            }
            3 => {
                let until = (Stamp(beginning), Stamp(1));
                let due = keys.due(until, 9);
                assert!(due.iter().eq(model.range(..until).take(9)), "round {round}");
                for key in due {
                    keys.remove(key);
                    model.remove(&key);
                }
            }
            _ => {}
        }
        let from = (Stamp(beginning + below(&mut dice, 20)), Stamp(0));
        assert!(keys.range(from..).eq(model.range(from..).copied()), "round {round}");
        assert!(keys.range(..=from).eq(model.range(..=from).copied()), "round {round}");
        assert_eq!(keys.is_empty(), model.is_empty());
    }
    assert!(stored.len() > 10, "nothing was stored");
}
