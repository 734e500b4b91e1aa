//! The journal without a state: crashes must not leave it with an unnamed gap or a duplicate entry.

use super::*;
use crate::batch::Answers;
use crate::journal::{Journal, JournalPage};
use crate::poison::Poison;
use bytes::Bytes;

/// Opens the journal of a state at this index.
fn open(dir: &Path, applied: u64) -> Journal {
    Journal::open(dir, applied, &small_settings(), Arc::new(Poison::default()), &mut Vec::new())
        .expect("open")
}

fn append(journal: &Journal, from: u64, to: u64) {
    for index in from..=to {
        let batch = Batch::from_bytes(Bytes::from_static(&[7]));
        let record = JournalRecord { index, stamp: index, batch, answers: Answers::default() };
        journal.append(index, Some(record)).expect("append");
    }
}

fn read(journal: &Journal, from: u64) -> JournalPage {
    journal.read(from, 1 << 20, &Default::default()).expect("read")
}

fn indexes(page: &JournalPage) -> Vec<u64> {
    page.entries.iter().map(|entry| entry.index).collect()
}

#[test]
fn a_state_that_is_rebuilt_behind_its_journal_takes_nothing_back() {
    let root = temp_dir();
    let journal = open(root.path(), 0);
    append(&journal, 1, 10);
    // A snapshot was installed.
    journal.mark_missing(12).expect("gap");
    drop(journal);
    // The state has lost its checkpoint: it begins again, and makes one on the way.
    let journal = open(root.path(), 0);
    append(&journal, 1, 4);
    journal.sync(4).expect("sync");
    drop(journal);
    let journal = open(root.path(), 4);
    assert_eq!(journal.covered(), 12, "the mark went back");
    append(&journal, 5, 14);
    assert_eq!(indexes(&read(&journal, 1)), (1..=10).collect::<Vec<u64>>());
    let after_gap = read(&journal, 11);
    assert_eq!((after_gap.missing, indexes(&after_gap)), (Some((11, 12)), vec![13, 14]));
}

#[test]
fn a_journal_that_begins_late_names_what_it_lacks_after_a_crash_too() {
    let root = temp_dir();
    let journal = open(root.path(), 20);
    append(&journal, 21, 21);
    // Written out, and no checkpoint.
    drop(journal);
    let journal = open(root.path(), 20);
    let page = read(&journal, 1);
    assert_eq!((page.missing, indexes(&page)), (Some((1, 20)), vec![21]));
}

#[test]
fn a_page_names_one_gap_and_ends_before_the_next() {
    let root = temp_dir();
    let journal = open(root.path(), 5);
    append(&journal, 6, 8);
    journal.mark_missing(12).expect("gap");
    append(&journal, 13, 15);
    let first = read(&journal, 1);
    assert_eq!((first.missing, indexes(&first), first.next), (Some((1, 5)), vec![6, 7, 8], 9));
    let plain = read(&journal, 7);
    assert_eq!((plain.missing, indexes(&plain), plain.next), (None, vec![7, 8], 9));
    let second = read(&journal, 9);
    assert_eq!((second.missing, indexes(&second), second.next), (Some((9, 12)), vec![13, 14, 15], 16));
}

#[test]
fn a_missing_or_older_mark_hides_no_gap() {
    for is_missing in [true, false] {
        let root = temp_dir();
        let mark = root.path().join("MARK");
        let journal = open(root.path(), 0);
        append(&journal, 1, 4);
        journal.sync(4).expect("sync");
        let older = std::fs::read(&mark).expect("read");
        journal.mark_missing(8).expect("gap");
        append(&journal, 9, 10);
        journal.sync(10).expect("sync");
        drop(journal);
        if is_missing { std::fs::remove_file(&mark) } else { std::fs::write(&mark, older) }.expect("lost");
        // At the second start, the state has lost its checkpoint.
        for applied in [10, 0] {
            let page = read(&open(root.path(), applied), 5);
            assert_eq!((page.missing, indexes(&page)), (Some((5, 8)), vec![9, 10]));
        }
    }
}
