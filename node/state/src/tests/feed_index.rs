//! The index of feeds, with its files intact, damaged and lost.

use super::*;
use crate::Unindexed;
use ledger::query::feed::Provinces;
use ledger::{Position, Province};

fn province(code: u8) -> Provinces {
    Province::new(code).expect("a province").into()
}

fn extend(state: &State) {
    for kind in [Unindexed::New, Unindexed::Backlog] {
        while state.extend_feed_index(kind).expect("the index is extended") {}
    }
}

/// The decisions that a feed of these provinces looks at, and the last entry that it reads.
fn visited(state: &State, provinces: Provinces) -> (Vec<Position>, u64) {
    let (mut positions, mut last_entry, mut next) = (Vec::new(), 0, 1);
    while next <= state.applied().index() {
        let page = state.journal_read(state.skip_to_concerning(next, provinces), 1).expect("a page");
        for record in &page.entries {
            let position = |_: &ledger::State, decision: &Decision<'_>| decision.context.position;
            positions.extend(state.map_decisions(record, Some(provinces), position).expect("decisions"));
            last_entry = record.index;
        }
        next = page.next;
    }
    (positions, last_entry)
}

#[test]
fn a_lost_or_damaged_file_hides_no_decision_and_is_made_again() {
    let log = TestLog::random(1, Shape { entries: 200, persons: 200, steps: 8 });
    let (root, state) = replayed(&log, 200);
    let (all, last_entry) = visited(&state, province(44));
    extend(&state);
    let henan = visited(&state, province(41));
    let (settings, last_read) = visited(&state, province(44));
    assert!(settings.len() < all.len() / 4 && (settings.len() + 1..all.len()).contains(&henan.0.len()));
    assert_eq!((last_read, henan.1), (last_entry, last_entry), "the newest entry is never skipped");
    state.checkpoint().expect("checkpoint");
    state.close();

    let files = files::list(&root.path().join("feed")).expect("a folder");
    assert!(files.len() > 3, "{files:?}");
    let (name, path) = &files[1];
    let intact = std::fs::read(path).expect("read");
    let flipped = |offset: usize| {
        let mut bytes = intact.clone();
        bytes[offset] ^= 0x40;
        bytes
    };
    let other = std::fs::read(&files[2].1).expect("read");
    for damaged in [Vec::new(), flipped(30), flipped(intact.len() - 9), intact[..50].to_vec(), other] {
        let copy = memory_dir();
        copy_dir(root.path(), copy.path());
        std::fs::write(copy.path().join("feed").join(name), damaged).expect("written");
        let state = State::open(copy.path(), small_settings()).expect("open");
        state.extend_feed_index(Unindexed::New).expect("the folder is listed");
        let (meanwhile, _) = visited(&state, province(41));
        assert!(henan.0.iter().all(|position| meanwhile.contains(position)));
        extend(&state);
        assert_eq!(visited(&state, province(41)), henan);
    }
}

#[test]
fn new_entries_are_indexed_before_the_backlog() {
    let log = TestLog::random(1, Shape { entries: 200, persons: 200, steps: 8 });
    let (_root, state) = replayed(&log, 100);
    assert!(!state.extend_feed_index(Unindexed::New).expect("the folder is listed"));
    log.replay(&state, 200).expect("apply");
    while state.extend_feed_index(Unindexed::New).expect("the index is extended") {}
    let is_indexed = |index| state.inner.feed_index.offsets(index, province(41)).is_some();
    assert!((101..=200).all(is_indexed) && !(1..=100).any(is_indexed));
    extend(&state);
    assert!((1..=200).all(is_indexed));
}
