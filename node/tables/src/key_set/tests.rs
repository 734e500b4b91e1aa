//! A set of keys against a plain one, with images and dry runs in between.

use super::*;
use crate::PartName;
use alloc::collections::BTreeSet;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stamp(u64);

impl SortableKey for Stamp {
    fn write(self, buffer: KeyBuffer) -> KeyBuffer {
        buffer.append(&self.0.to_be_bytes())
    }

    fn read(from: &mut KeyBuffer) -> Stamp {
        Stamp(u64::from_be_bytes(from.take()))
    }
}

/// Stored keys.
impl Storage for BTreeSet<StoredKey> {
    fn read_parts(&self, _names: &[PartName], _take: &mut dyn FnMut(usize, Vec<u8>)) {
        unreachable!("a set has no parts")
    }

    fn find_part(&self, _name: &[u8]) -> Option<Vec<u8>> {
        None
    }

    fn part_names(&self, _from: &[u8], _until: &[u8], _limit: usize) -> Vec<Vec<u8>> {
        Vec::new()
    }

    fn key_range(&self, from: &StoredKey, until: &StoredKey, limit: usize) -> Vec<StoredKey> {
        self.range(*from..*until).take(limit).copied().collect()
    }

    fn keys_with_same_hash(&self, _keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        Vec::new()
    }
}

/// Sets the storage of a set.
fn store(keys: &mut KeySet<(Stamp, Stamp)>, stored: &BTreeSet<StoredKey>) {
    let storage: Arc<dyn Storage> = Arc::new(stored.clone());
    keys.attach_storage(&storage, 7);
}

/// A small random number generator.
fn random_below(rng: &mut u64, limit: u64) -> u64 {
    *rng = rng.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
    (*rng >> 33) % limit
}

#[test]
fn a_set_on_disk_is_the_same_as_one_in_memory() {
    let mut stored = BTreeSet::new();
    let mut rng = 11;
    let mut keys = KeySet::<(Stamp, Stamp)>::default();
    let mut model = BTreeSet::new();
    store(&mut keys, &stored);
    let mut window_start = 0;
    for round in 0..3_000 {
        window_start += random_below(&mut rng, 3);
        for _ in 0..random_below(&mut rng, 6) {
            let key = (Stamp(window_start + random_below(&mut rng, 60)), Stamp(random_below(&mut rng, 3)));
            if random_below(&mut rng, 3) == 0 {
                keys.remove(key);
                model.remove(&key);
            } else {
                keys.add(key);
                model.insert(key);
            }
        }
        match random_below(&mut rng, 8) {
            0 => keys.begin_key_image(),
            1 => {
                let mut taken = Vec::new();
                [3, usize::MAX].into_iter().for_each(|limit| keys.take_key_changes(7, limit, &mut taken));
                for (key, is_added) in taken {
                    if is_added {
                        stored.insert(key)
                    } else {
                        stored.remove(&key)
                    };
                }
                store(&mut keys, &stored);
                keys.mark_image_stored();
            }
            2 => {
                keys.begin_entry(true);
                for key in keys.due((Stamp(window_start + 30), Stamp(0)), 5) {
                    keys.remove(key);
                }
                keys.due((Stamp(window_start + 40), Stamp(0)), 5);
                keys.add((Stamp(window_start), Stamp(9)));
                keys.undo();
            }
            3 => {
                let until = (Stamp(window_start), Stamp(1));
                let due = keys.due(until, 9);
                assert!(due.iter().eq(model.range(..until).take(9)), "round {round}");
                for key in due {
                    keys.remove(key);
                    model.remove(&key);
                }
            }
            _ => {}
        }
        let from = (Stamp(window_start + random_below(&mut rng, 20)), Stamp(0));
        assert!(keys.range(from..).eq(model.range(from..).copied()), "round {round}");
        assert!(keys.range(..=from).eq(model.range(..=from).copied()), "round {round}");
        assert_eq!(keys.is_empty(), model.is_empty());
    }
    assert!(stored.len() > 10, "nothing was stored");
}
