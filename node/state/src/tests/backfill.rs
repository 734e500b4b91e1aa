//! Gaps of a journal are filled from other journals: by a running node, and by a merge of stopped ones.

use super::*;
use crate::batch::Answers;
use crate::journal::Journal;
use crate::journal::segment::repair::SegmentScrub;
use bytes::Bytes;
use std::ops::RangeInclusive;

const LAST: u64 = 200;

/// Every seventh entry has no transactions. Forty of the others fill a segment.
fn record(index: u64) -> Option<JournalRecord> {
    let batch = Batch::from_bytes(Bytes::from(vec![index as u8; 220]));
    (!index.is_multiple_of(7)).then(|| JournalRecord {
        index,
        stamp: index,
        batch,
        answers: Answers::default(),
    })
}

fn records(indexes: RangeInclusive<u64>) -> Vec<JournalRecord> {
    indexes.filter_map(record).collect()
}

fn open(dir: &Path, keep_bytes: Option<u64>) -> Journal {
    let settings = StateSettings { journal_keep_bytes: keep_bytes, ..small_settings() };
    Journal::open(&dir.join("journal"), 0, &settings, Arc::default(), &mut Vec::new()).expect("opened")
}

/// Writes the journal of a node that has missed some entries.
fn journal_without(dir: &Path, missed: &[Gap]) -> Journal {
    let journal = open(dir, None);
    for index in 1..=LAST {
        match missed.iter().find(|gap| gap.contains(index)) {
            Some(gap) => journal.mark_missing(gap.last).expect("marked"),
            None => journal.append(index, record(index)).expect("appended"),
        }
    }
    journal.sync(LAST).expect("synced");
    journal
}

fn gap(first: u64, last: u64) -> Gap {
    Gap { first, last }
}

fn gaps_of(journal: &Journal) -> Vec<Gap> {
    journal.files().unfilled_gaps(&journal.files().backfills())
}

/// Copies a range into an unfinished backfill file, in small pages.
fn copy(from: &Journal, to: &Journal, range: Gap) -> BackfillWriter {
    let mut writer = BackfillWriter::create(to.files().clone(), range.first).expect("created");
    while writer.next_index() <= range.last {
        let rest = Gap { first: writer.next_index(), ..range };
        let bytes = from.files().read_for_peer(rest.first, 1_000).expect("read");
        let fetched = FetchedRecords::decode(bytes, rest).filter(|fetched| fetched.is_vouched);
        writer.append(&fetched.expect("records")).expect("written");
    }
    writer
}

fn read_all(journal: &Journal) -> Result<Vec<JournalRecord>, Fault> {
    let mut entries = Vec::new();
    let mut next = 1;
    while next <= LAST {
        let page = journal.read(next, 3_000, &Default::default())?;
        entries.extend(page.entries);
        next = page.next;
    }
    Ok(entries)
}

fn flip(path: &Path, offset: usize) {
    let mut bytes = std::fs::read(path).expect("read");
    bytes[offset] ^= 1;
    std::fs::write(path, bytes).expect("written");
}

#[test]
fn gaps_are_filled_in_pieces_across_restarts() {
    let dirs = [(); 2].map(|()| temp_dir());
    let whole = journal_without(dirs[0].path(), &[]);
    let journal = journal_without(dirs[1].path(), &[gap(1, 14), gap(50, 140)]);
    copy(&whole, &journal, gap(70, 98)).finish().expect("finished");
    drop((copy(&whole, &journal, gap(99, 140)), journal));

    let journal = open(dirs[1].path(), None);
    assert_eq!(gaps_of(&journal), [gap(1, 14), gap(50, 69), gap(99, 140)]);
    assert_eq!(read_all(&journal).expect("read"), [15..=49, 70..=98, 141..=LAST].map(records).concat());
    for range in gaps_of(&journal) {
        copy(&whole, &journal, range).finish().expect("finished");
    }
    assert_eq!(gaps_of(&journal), []);
    assert_eq!(read_all(&journal).expect("read"), records(1..=LAST));
    let stored = |journal: &Journal| journal.files().read_for_peer(1, usize::MAX).expect("read");
    assert!(stored(&journal) == stored(&whole), "a third node would get other bytes");
}

#[test]
fn damaged_and_misplaced_records_of_another_node_are_refused() {
    let dir = temp_dir();
    let whole = journal_without(dir.path(), &[]);
    let mut bytes = whole.files().read_for_peer(20, 1_000).expect("read");
    assert!(FetchedRecords::decode(bytes.clone(), gap(20, 90)).is_some());
    assert!(FetchedRecords::decode(bytes.clone(), gap(21, 90)).is_none());
    assert!(FetchedRecords::decode(bytes.repeat(2), gap(20, 90)).is_none());
    bytes[300] ^= 1;
    assert!(FetchedRecords::decode(bytes, gap(20, 90)).is_none());
}

#[test]
fn a_backfill_file_is_repaired_in_place_or_fetched_again() {
    let dirs = [(); 2].map(|()| temp_dir());
    let whole = journal_without(dirs[0].path(), &[]);
    let journal = journal_without(dirs[1].path(), &[gap(50, 90)]);
    copy(&whole, &journal, gap(50, 90)).finish().expect("finished");
    let path = journal.files().backfills().segments().next().expect("a file").path.clone();
    flip(&path, 2_000);
    assert!(matches!(read_all(&journal), Err(Fault::Corrupt { .. })));

    let mut scrub = SegmentScrub::of_backfill(50);
    let step = scrub.step(journal.files(), &Default::default()).expect("read");
    let ScrubStep::NeedsPeer(RepairRequest::JournalRecords(from), _) = step else { panic!("{step:?}") };
    assert!(scrub.repair(&whole.files().read_for_peer(from, 1_000).expect("read")).expect("written"));
    assert_eq!(read_all(&journal).expect("read"), records(1..=LAST));

    drop(journal);
    std::fs::write(&path, &std::fs::read(&path).expect("read")[..2_000]).expect("cut short");
    assert_eq!(gaps_of(&open(dirs[1].path(), None)), [gap(50, 90)]);
}

#[test]
fn a_journal_wants_no_more_than_it_keeps() {
    const KEEP_BYTES: u64 = 12_000;
    let dirs = [(); 2].map(|()| temp_dir());
    let whole = journal_without(dirs[0].path(), &[]);
    drop(journal_without(dirs[1].path(), &[gap(1, 190)]));
    let journal = open(dirs[1].path(), Some(KEEP_BYTES));
    let own_bytes = journal.bytes();
    while let Some(wanted) = journal.files().gaps_to_backfill().first() {
        copy(&whole, &journal, gap(wanted.gap.last - 4, wanted.gap.last)).finish().expect("finished");
    }
    let filled_bytes = journal.bytes() - own_bytes;
    assert!((KEEP_BYTES * 3 / 4..=KEEP_BYTES).contains(&filled_bytes), "{filled_bytes}");

    // New entries push the backfilled ones out, and these are not wanted again, even after a restart.
    for index in LAST + 1..=LAST + 150 {
        journal.append(index, record(index)).expect("appended");
    }
    journal.sync(LAST + 150).expect("synced");
    assert_eq!(
        (journal.files().backfills().segments().count(), journal.files().gaps_to_backfill()),
        (0, vec![])
    );
    drop(journal);
    assert_eq!(open(dirs[1].path(), Some(KEEP_BYTES)).files().gaps_to_backfill(), []);
}

#[test]
fn a_merge_takes_each_entry_from_any_journal_and_names_the_rest() {
    let dirs = [(); 4].map(|()| temp_dir());
    let [first, second, whole, merged] = [0, 1, 2, 3].map(|dir| dirs[dir].path());
    let whole = journal_without(whole, &[]);
    let backfilled = journal_without(first, &[gap(60, 120), gap(180, 190)]);
    copy(&whole, &backfilled, gap(100, 105)).finish().expect("finished");
    drop((backfilled, journal_without(second, &[gap(100, 110), gap(150, 170)])));
    // Both have damage in their first segment, and one in its MARK.
    flip(&segment::segment_path(&first.join("journal"), 1), 1_000);
    flip(&segment::segment_path(&second.join("journal"), 1), 5_000);
    flip(&first.join("journal/MARK"), 3);

    let salvage = || SalvagedJournals::open(&[first, second]).expect("opened");
    // Without its MARK, a journal does not know that an entry had no transactions.
    let missing = [gap(106, 110), gap(154, 154), gap(161, 161), gap(168, 168)];
    assert_eq!(salvage().merge(LAST, None).expect("read"), missing);
    assert_eq!(salvage().merge(LAST, Some(merged)).expect("merged"), missing);
    let merged = open(merged, None);
    assert_eq!(gaps_of(&merged), missing);
    assert_eq!(read_all(&merged).expect("read"), [1..=105, 111..=LAST].map(records).concat());
}
