//! Chunks against a plain list, with images, evictions and truncations in between.

use super::*;
use crate::codec;
use crate::{EVICTIONS, PartName, Storage, StoredKey};
use alloc::collections::BTreeMap;

#[test]
fn records_that_a_forecast_has_taken_back_are_not_stored() {
    let mut chunks = Chunks::default();
    (0..CHUNK as u32 - 1).for_each(|record| chunks.push(record));
    let before = chunks.len();
    (0..CHUNK as u32).for_each(|record| chunks.push(record));
    chunks.truncate(before);
    let mut parts = Vec::new();
    chunks.begin_image(2, false);
    chunks.take_image(2, usize::MAX, &mut parts);
    let names: Vec<&[u8]> = parts.iter().map(Part::name).collect();
    assert_eq!(names, [[2, 0, 0, 0, 0]]);
}

/// Stored parts by name.
impl Storage for BTreeMap<Vec<u8>, Vec<u8>> {
    fn read(&self, names: &[PartName]) -> Vec<Vec<u8>> {
        names.iter().map(|name| self[&name[..]].clone()).collect()
    }

    fn record(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.get(name).cloned()
    }

    fn names(&self, from: &[u8], until: &[u8], most: usize) -> Vec<Vec<u8>> {
        self.range(from.to_vec()..until.to_vec()).take(most).map(|(name, _)| name.clone()).collect()
    }

    fn keys(&self, _from: &StoredKey, _until: &StoredKey, _most: usize) -> Vec<StoredKey> {
        Vec::new()
    }

    fn alike(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        keys.iter().map(|_| Vec::new()).collect()
    }
}

/// A small random number generator.
fn below(dice: &mut u64, limit: usize) -> usize {
    *dice = dice.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
    (*dice >> 33) as usize % limit
}

#[test]
fn records_that_leave_memory_come_back_as_they_were() {
    let mut disk = BTreeMap::new();
    let mut dice = 7;
    let mut chunks = Chunks::<(u32, Vec<u8>)>::default();
    let mut model = Vec::new();
    for round in 0..300u32 {
        chunks.begin();
        for _ in 0..below(&mut dice, 40) {
            model.push((round, alloc::vec![1; below(&mut dice, 4)]));
            chunks.push(model.last().unwrap().clone());
        }
        for _ in 0..below(&mut dice, 9).min(model.len()) {
            let place = below(&mut dice, model.len());
            assert_eq!(chunks[place], model[place], "round {round}, place {place}");
            chunks.mark(place);
            chunks.change(place).0 = round;
            model[place].0 = round;
        }
        if below(&mut dice, 9) == 0 && !model.is_empty() {
            let len = model.len() - below(&mut dice, model.len().min(100));
            model.truncate(len);
            chunks.truncate(len);
        }
        if below(&mut dice, 4) == 0 {
            let mut parts = Vec::new();
            let then = model.clone();
            chunks.begin_image(9, below(&mut dice, 4) == 0);
            chunks.take_image(9, 2, &mut parts);
            // Changes after the beginning of the image must not be in it.
            for _ in 0..below(&mut dice, 9).min(model.len()) {
                let place = below(&mut dice, model.len());
                chunks.mark(place);
                chunks.change(place).0 = round;
                model[place].0 = round;
            }
            if below(&mut dice, 3) == 0 {
                model.truncate(model.len() / 2);
                chunks.truncate(model.len());
            }
            chunks.take_image(9, usize::MAX, &mut parts);
            for part in parts {
                let mut bytes = Vec::new();
                match part.write(&mut bytes) {
                    true => disk.insert(part.name().to_vec(), bytes),
                    false => disk.remove(part.name()),
                };
            }
            let stored = disk.values().flat_map(|bytes| Chunks::<(u32, Vec<u8>)>::decode(bytes).unwrap());
            assert!(stored.eq(then), "round {round}: the image is not of the moment at which it began");
            chunks.store_in(Arc::new(disk.clone()), 9);
            for _ in 0..below(&mut dice, 60) {
                model.push((round, Vec::new()));
                chunks.push((round, Vec::new()));
            }
            (0..below(&mut dice, EVICTIONS)).for_each(|_| chunks.evict());
        }
    }
    assert!(chunks.resident < chunks.len() / 2, "{} of {} are in memory", chunks.resident, chunks.len());
    assert!(chunks.iter().eq(&model));
}

#[test]
fn chunks_that_nobody_uses_take_a_byte_each() {
    const FULL: usize = 100_000;
    let mut records = Vec::new();
    codec::append_all([7u64; CHUNK].iter(), &mut records);
    let names = [5, FULL as u32 - 1].map(|number| [&[9][..], &number.to_be_bytes()].concat());
    let mut chunks = Chunks::<u64>::default();
    chunks.store_in(Arc::new(BTreeMap::from(names.clone().map(|name| (name, records.clone())))), 9);
    chunks.open(&names[1][1..], &records).expect("it was stored like this");
    assert_eq!((chunks.len(), chunks[5 * CHUNK]), (FULL * CHUNK, 7));
    (0..2 * EVICTIONS).for_each(|_| chunks.evict());
    assert_eq!(chunks.resident_bytes(0), FULL);
}
