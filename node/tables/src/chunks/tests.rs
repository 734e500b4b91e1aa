//! Chunks against a plain list, with images, evictions and truncations in between.

use super::*;
use crate::codec;
use crate::{EVICTION_STEPS, PartName, Storage, StoredKey};
use alloc::collections::BTreeMap;
use core::sync::atomic::{AtomicU32, Ordering::Relaxed};

#[test]
fn records_that_a_dry_run_has_taken_back_are_not_stored() {
    let mut chunks = Chunks::default();
    (0..CHUNK_LEN as u32 - 1).for_each(|record| chunks.push(record));
    let len_before = chunks.len();
    (0..CHUNK_LEN as u32).for_each(|record| chunks.push(record));
    chunks.truncate(len_before);
    let mut parts = Vec::new();
    chunks.begin_image(2, false);
    chunks.take_image(2, usize::MAX, &mut parts);
    let names: Vec<&[u8]> = parts.iter().map(Part::name).collect();
    assert_eq!(names, [[2, 0, 0, 0, 0]]);
}

/// Stored parts by name.
impl Storage for BTreeMap<Vec<u8>, Vec<u8>> {
    fn read_parts(&self, names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>)) {
        names.iter().enumerate().for_each(|(position, name)| take(position, self[&name[..]].clone()));
    }

    fn find_part(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.get(name).cloned()
    }

    fn part_names(&self, from: &[u8], until: &[u8], limit: usize) -> Vec<Vec<u8>> {
        self.range(from.to_vec()..until.to_vec()).take(limit).map(|(name, _)| name.clone()).collect()
    }

    fn key_range(&self, _from: &StoredKey, _until: &StoredKey, _limit: usize) -> Vec<StoredKey> {
        Vec::new()
    }

    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        keys.iter().map(|_| Vec::new()).collect()
    }
}

/// A small random number generator.
fn random_below(rng: &mut u64, limit: usize) -> usize {
    *rng = rng.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
    (*rng >> 33) as usize % limit
}

#[test]
fn records_that_leave_memory_come_back_as_they_were() {
    let mut disk = BTreeMap::new();
    let mut rng = 7;
    let mut chunks = Chunks::<(u32, Vec<u8>)>::default();
    let mut model = Vec::new();
    for round in 0..300u32 {
        chunks.begin_entry();
        for _ in 0..random_below(&mut rng, 40) {
            model.push((round, alloc::vec![1; random_below(&mut rng, 4)]));
            chunks.push(model.last().unwrap().clone());
        }
        for _ in 0..random_below(&mut rng, 9).min(model.len()) {
            let row_id = random_below(&mut rng, model.len());
            // A prefetch of an earlier record leaves this one undecoded.
            chunks.prefetch([row_id.saturating_sub(random_below(&mut rng, 3))].into_iter());
            assert_eq!(chunks[row_id], model[row_id], "round {round}, place {row_id}");
            chunks.mark_changed(row_id);
            chunks.record_mut(row_id).0 = round;
            model[row_id].0 = round;
        }
        if random_below(&mut rng, 9) == 0 && !model.is_empty() {
            let len = model.len() - random_below(&mut rng, model.len().min(100));
            model.truncate(len);
            chunks.truncate(len);
        }
        if random_below(&mut rng, 4) == 0 {
            let mut parts = Vec::new();
            let model_at_image = model.clone();
            chunks.begin_image(9, random_below(&mut rng, 4) == 0);
            chunks.take_image(9, 2, &mut parts);
            // Changes after the beginning of the image must not be in it.
            for _ in 0..random_below(&mut rng, 9).min(model.len()) {
                let row_id = random_below(&mut rng, model.len());
                chunks.mark_changed(row_id);
                chunks.record_mut(row_id).0 = round;
                model[row_id].0 = round;
            }
            if random_below(&mut rng, 3) == 0 {
                model.truncate(model.len() / 2);
                chunks.truncate(model.len());
            }
            chunks.take_image(9, usize::MAX, &mut parts);
            for part in parts {
                match part.bytes() {
                    Some(bytes) => disk.insert(part.name().to_vec(), bytes),
                    None => disk.remove(part.name()),
                };
            }
            let stored = disk.values().flat_map(|bytes| Chunks::<(u32, Vec<u8>)>::decode(bytes).unwrap());
            assert!(
                stored.eq(model_at_image),
                "round {round}: the image is not of the moment at which it began"
            );
            chunks.attach_storage(Arc::new(disk.clone()), 9);
            for _ in 0..random_below(&mut rng, 60) {
                model.push((round, Vec::new()));
                chunks.push((round, Vec::new()));
            }
            (0..random_below(&mut rng, EVICTION_STEPS)).for_each(|_| chunks.evict());
        }
    }
    assert!(
        chunks.resident_records < chunks.len() / 2,
        "{} of {} are in memory",
        chunks.resident_records,
        chunks.len()
    );
    assert!(chunks.iter().eq(&model));
}

#[test]
fn a_read_brings_back_no_record_that_has_changed_meanwhile() {
    let store = |chunks: &mut Chunks<u32>, disk: &SharedDisk| {
        chunks.begin_image(9, false);
        chunks.take_image(9, usize::MAX, &mut Vec::new());
        disk.0.store(chunks[7], Relaxed);
        // The first visit only notes that a record is unused.
        (0..2).for_each(|_| chunks.evict());
    };
    let disk = Arc::new(SharedDisk::default());
    let mut chunks = Chunks::default();
    chunks.attach_storage(disk.clone(), 9);
    (0..CHUNK_LEN as u32).for_each(|record| chunks.push(record));
    store(&mut chunks, &disk);

    for is_stored_meanwhile in [false, true] {
        let mut read = chunks.plan_read([3, 7].into_iter()).expect("they are evicted");
        read.run();
        chunks.begin_entry();
        chunks.mark_changed(7);
        *chunks.record_mut(7) += 100;
        let changed = chunks[7];
        if is_stored_meanwhile {
            store(&mut chunks, &disk);
        }
        assert_eq!(chunks.finish_read(&mut read), !is_stored_meanwhile);
        assert_eq!(chunks.is_resident(3), !is_stored_meanwhile);
        assert_eq!((chunks[3], chunks[7]), (3, changed));
        store(&mut chunks, &disk);
        (0..2).for_each(|_| chunks.evict());
    }
}

/// A storage with one chunk, whose records are their offsets. Only record 7 gets new versions.
#[derive(Default)]
struct SharedDisk(AtomicU32);

impl Storage for SharedDisk {
    fn read_parts(&self, _names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>)) {
        let mut records: Vec<u32> = (0..CHUNK_LEN as u32).collect();
        records[7] = self.0.load(Relaxed);
        let mut bytes = Vec::new();
        codec::append_all(records.iter(), &mut bytes);
        take(0, bytes);
    }

    fn find_part(&self, _name: &[u8]) -> Option<Vec<u8>> {
        unreachable!("chunks are only read")
    }

    fn part_names(&self, _from: &[u8], _until: &[u8], _limit: usize) -> Vec<Vec<u8>> {
        unreachable!("chunks are only read")
    }

    fn key_range(&self, _from: &StoredKey, _until: &StoredKey, _limit: usize) -> Vec<StoredKey> {
        unreachable!("chunks have no keys")
    }

    fn keys_with_same_hash(&self, _keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        unreachable!("chunks have no keys")
    }
}

#[test]
fn chunks_that_nobody_uses_take_a_byte_each() {
    const FULL_CHUNKS: usize = 100_000;
    let mut records = Vec::new();
    codec::append_all([7u64; CHUNK_LEN].iter(), &mut records);
    let names = [5, FULL_CHUNKS as u32 - 1].map(|number| [&[9][..], &number.to_be_bytes()].concat());
    let mut chunks = Chunks::<u64>::default();
    chunks.attach_storage(Arc::new(BTreeMap::from(names.clone().map(|name| (name, records.clone())))), 9);
    chunks.open(&names[1][1..], &records).expect("it was stored like this");
    assert_eq!((chunks.len(), chunks[5 * CHUNK_LEN]), (FULL_CHUNKS * CHUNK_LEN, 7));
    (0..2 * EVICTION_STEPS).for_each(|_| chunks.evict());
    assert_eq!(chunks.resident_bytes(0), FULL_CHUNKS);
}

#[test]
fn trimming_reads_nothing() {
    let mut records = Vec::new();
    codec::append_all([7u64; CHUNK_LEN].iter(), &mut records);
    let names = [0_u32, 1].map(|number| [&[9][..], &number.to_be_bytes()].concat());
    let disk = Arc::new(BTreeMap::from(names.clone().map(|name| (name, records.clone()))));
    for has_spare_memory in [false, true] {
        let mut chunks = Chunks::<u64>::default();
        chunks.attach_storage(disk.clone(), 9);
        chunks.open(&names[1][1..], &records).expect("it was stored like this");
        chunks.keep_whole_chunks(false);
        chunks.prefetch_and_keep([3].into_iter());
        // A query has asked for a later record, and given up at the second read.
        chunks.fetch(0).used.mark_used(9);

        // From here on, each read panics.
        chunks.attach_storage(Arc::new(BTreeMap::new()), 9);
        chunks.keep_whole_chunks(has_spare_memory);
        chunks.trim_fetched();
        assert_eq!([0, 3, 9].map(|row_id| chunks.is_resident(row_id)), [has_spare_memory, true, false]);
    }
}
