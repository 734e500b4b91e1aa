//! Tables whose records have left memory, and those with more records than 32 bits can number.

use super::*;
use crate::PartName;
use alloc::collections::BTreeMap;
use alloc::vec;
use core::cell::RefCell;
use core::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use once_cell::race::OnceBox;

impl Key for u64 {}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
struct Position([u8; 10]);

impl Key for Position {
    const LOG_POSITION: Option<fn(Position) -> [u8; 10]> = Some(|position| position.0);
}

fn bytes(row_id: usize) -> Vec<u8> {
    codec::encode(&RecordNo::<u64>::new(row_id))
}

#[test]
fn numbers_of_32_bits_keep_their_bytes() {
    const LAST: usize = u32::MAX as usize - 1;
    for row_id in [0, 1, 255, 1 << 31, LAST] {
        assert_eq!(bytes(row_id), codec::encode(&(row_id as u32)));
        assert_eq!(codec::decode(&bytes(row_id)), Ok(RecordNo::<u64>::new(row_id)));
    }
    for row_id in [LAST + 1, LAST + 2, 1 << 33, MAX_RECORDS - 1] {
        assert_eq!(bytes(row_id), codec::encode(&(u32::MAX, row_id as u64)));
        assert_eq!(codec::decode(&bytes(row_id)), Ok(RecordNo::<u64>::new(row_id)));
    }
    for wrong in [0, LAST as u64, MAX_RECORDS as u64, u64::MAX] {
        let number = codec::decode::<RecordNo<u64>>(&codec::encode(&(u32::MAX, wrong)));
        assert_eq!(number, Err(DecodeError::Layout));
    }
    assert!(
        RecordNo::<u64>::new(256) > RecordNo::new(255)
            && RecordNo::<u64>::MAX > RecordNo::new(MAX_RECORDS - 1)
    );
}

#[test]
fn a_table_holds_more_than_four_billion_records() {
    const CHUNKS: usize = (1 << 32) / CHUNK_LEN + 1;
    let mut table = Table::<u64, u64>::default();
    (0..CHUNK_LEN as u64).for_each(|key| _ = table.add(key, key));
    table.rows.pretend_full_chunks(CHUNKS);
    table.begin_entry(false);
    let number = table.add(1_000, 7);
    assert_eq!(number.row_id(), CHUNKS * CHUNK_LEN);
    assert_eq!(table.find(1_000), Some(number));
    table[number] += 1;
    assert_eq!(table.get(1_000), Some(&8));
    let [mut changes, mut expected] = [(); 2].map(|()| ChangeHasher::chained_to(&[0; 32], Vec::new()));
    table.hash_changes(&mut changes);
    expected.add(&(u32::MAX, number.row_id() as u64, 1_000_u64, 8_u64));
    assert_eq!(changes.finish(), expected.finish());

    let mut parts = vec![];
    table.begin_image(9, false);
    table.take_image(9, usize::MAX, &mut parts);
    let last = parts.last().expect("the last chunk has changed");
    assert_eq!(last.name(), [9, 4, 0, 0, 1]);
}

#[test]
fn a_record_that_has_left_memory_but_not_the_index_is_not_added_again() {
    let mut table = Table::<u64, u64>::default();
    (0..CHUNK_LEN as u64).for_each(|key| *table.get_or_default(key) = 100 + key);
    let mut parts = Vec::new();
    let mut stored = BTreeMap::<Vec<u8>, Vec<u8>>::new();
    table.begin_image(9, false);
    table.take_image(9, usize::MAX, &mut parts);
    for part in parts {
        stored.insert(part.name().to_vec(), part.bytes().expect("a part that is there"));
    }
    table.attach_storage(&(Arc::new(stored) as Arc<dyn Storage>), 9);
    // The first visit only notes that a record is unused.
    table.rows.evict();
    table.rows.evict();
    assert!(!table.rows.is_resident(7) && table.index.len() == CHUNK_LEN);
    assert_eq!(table.peek(RecordNo::new(7)), None);
    let found = Prefetch::exclusive(&mut table, |prefetch| prefetch.by_keys(|table| table, [999, 7]));
    assert_eq!(found, [None, Some(RecordNo::new(7))]);
    assert_eq!(*table.get_or_default(8), 108);
    assert_eq!(table.len(), CHUNK_LEN);
}

struct Checkpoint {
    parts: BTreeMap<Vec<u8>, Vec<u8>>,
    keys: Vec<StoredKey>,
}

/// A storage that takes two checkpoints, each with a new chunk.
#[derive(Default)]
struct Disk {
    checkpoints: [OnceBox<Checkpoint>; 2],
    lookups: AtomicUsize,
}

impl Disk {
    fn written(&self) -> impl Iterator<Item = &Checkpoint> {
        self.checkpoints.iter().filter_map(OnceBox::get)
    }
}

impl Storage for Disk {
    fn read_parts(&self, names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>)) {
        let parts: BTreeMap<_, _> = self.written().flat_map(|written| written.parts.clone()).collect();
        parts.read_parts(names, take);
    }

    fn find_part(&self, _name: &[u8]) -> Option<Vec<u8>> {
        unreachable!("a table has only chunks")
    }

    fn part_names(&self, _from: &[u8], _until: &[u8], _limit: usize) -> Vec<Vec<u8>> {
        unreachable!("a table has only chunks")
    }

    fn key_range(&self, _from: &StoredKey, _until: &StoredKey, _limit: usize) -> Vec<StoredKey> {
        unreachable!("its keys are hashed")
    }

    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        self.lookups.fetch_add(keys.len(), Relaxed);
        let stored = self.written().flat_map(|written| written.keys.clone()).collect::<Vec<_>>();
        let same = |key: &StoredKey| {
            stored
                .iter()
                .copied()
                .filter(|other| other[..HASH_PREFIX_LEN] == key[..HASH_PREFIX_LEN])
                .collect()
        };
        keys.iter().map(same).collect()
    }
}

/// Adds a chunk of records whose keys begin at `first`, stores it, and evicts everything.
fn add_to_disk(table: &mut Table<u64, u64>, disk: &Disk, first: u64) {
    (first..).take(CHUNK_LEN).for_each(|key| _ = table.add(key, 100 + key));
    table.begin_entry(false);
    let mut parts = Vec::new();
    let mut keys = Vec::new();
    table.begin_image(9, false);
    table.begin_key_image();
    table.take_image(9, usize::MAX, &mut parts);
    table.take_key_changes(9, usize::MAX, &mut keys);
    let parts = parts.iter().map(|part| (part.name().to_vec(), part.bytes().unwrap())).collect();
    let checkpoint = Checkpoint { parts, keys: keys.into_iter().map(|(key, _)| key).collect() };
    disk.checkpoints[disk.written().count()].get_or_init(|| checkpoint.into());
    table.mark_image_stored();
    (0..3 * crate::EVICTION_STEPS).for_each(|_| table.evict());
    assert!(table.index.is_empty());
}

fn table_on_disk(first: u64) -> (Table<u64, u64>, Arc<Disk>) {
    let disk = Arc::<Disk>::default();
    let mut table = Table::default();
    table.attach_storage(&(disk.clone() as Arc<dyn Storage>), 9);
    add_to_disk(&mut table, &disk, first);
    (table, disk)
}

#[test]
fn storage_is_asked_once_for_a_new_key_and_again_after_it_has_got_it() {
    let (mut table, disk) = table_on_disk(0);
    for _ in 0..2 {
        Prefetch::exclusive(&mut table, |prefetch| prefetch.by_keys(|table| table, [500]));
        assert_eq!(table.get(500), None);
    }
    assert_eq!(disk.lookups.load(Relaxed), 1);
    add_to_disk(&mut table, &disk, 500);
    assert_eq!(table.get(500), Some(&600));
}

#[test]
fn a_key_that_is_stored_during_its_prefetch_is_found() {
    let checkpoint: fn(&mut Table<u64, u64>, &Disk) = |table, disk| add_to_disk(table, disk, 500);
    let snapshot: fn(&mut Table<u64, u64>, &Disk) = |table, _| *table = table_on_disk(500).0;
    for overtake in [checkpoint, snapshot] {
        let (table, disk) = table_on_disk(0);
        let shared = RefCell::new((table, false));
        let lock = |work: &mut dyn FnMut(&mut Table<u64, u64>)| {
            let (table, is_overtaken) = &mut *shared.borrow_mut();
            if disk.lookups.load(Relaxed) > 0 && !core::mem::replace(is_overtaken, true) {
                overtake(table, &disk);
            }
            work(table);
        };
        assert_eq!(Prefetch(&lock).by_keys(|table| table, [500]), [None]);
        assert_eq!(shared.borrow().0.get(500), Some(&600));
    }
}

/// A wrong guess costs only time, so no other test would notice it.
#[test]
fn guesses_are_the_numbers_of_the_records() {
    let position = |number: u64| Position(u128::from(3 * number).to_be_bytes()[6..].try_into().unwrap());
    let mut hashed = Table::<u64, u64>::default();
    let mut ascending = Table::<Position, u64>::default();
    for number in 0..3 * CHUNK_LEN as u64 + 5 {
        hashed.add(7 * number, number);
        ascending.add(position(number), number);
    }
    let numbers: Vec<_> = hashed.numbers().map(Some).collect();
    let all = || 0..numbers.len() as u64;
    assert_eq!(hashed.probe(all().map(|number| 7 * number))[..], numbers);
    assert_eq!(ascending.probe(all().map(position))[..], numbers);
    assert_eq!(ascending.probe([position(1_000)].into_iter())[..], [None]);
}
