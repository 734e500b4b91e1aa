//! Tables whose records have left memory, and those with more records than 32 bits can number.

use super::*;
use alloc::collections::BTreeMap;
use alloc::vec;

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
        part.write(stored.entry(part.name().to_vec()).or_default());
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
