//! Digests, answers and checkpoints against a plain ledger.

use super::*;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

/// The parts of a ledger as they are stored.
pub(super) fn parts(ledger: &ledger::State) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let bytes = |part: &ledger::state::Part| part.bytes().expect("a part that is there");
    ledger.parts().iter().map(|part| (part.name().to_vec(), bytes(part))).collect()
}

#[test]
fn digests_answers_and_reopenings_are_those_of_a_plain_ledger() {
    let shape = Shape { entries: 220, persons: 150, steps: 8 };
    for seed in 0..4 {
        let log = TestLog::random(seed, shape);
        let root = memory_dir();
        let mut generation = 0;
        let mut dir = root.path().join("0");
        std::fs::create_dir(&dir).expect("a folder");
        let checkpoint_transactions = if seed % 2 == 0 { 100 } else { u64::MAX };
        let settings = || StateSettings { checkpoint_transactions, ..small_settings() };
        let mut state = State::open(&dir, settings()).expect("open");
        let mut rng = SmallRng::seed_from_u64(seed ^ 77);
        let mut plain = ledger::State::new();
        let mut seen = BTreeSet::new();
        for entry in &log.entries {
            let index = state.applied().index() + 1;
            let what = format!("seed {seed}, index {index}");
            if let Some((stamp, transaction, outcome)) = entry.first() {
                assert_eq!(
                    crate::miss::retry_blocking(|attempt| state.dry_run(attempt, stamp, transaction))
                        .expect("forecast")
                        .as_ref(),
                    Some(outcome),
                    "{what}"
                );
            }
            entry.apply(&state).expect("apply");
            entry.decide(&mut plain);
            assert_eq!(state.applied(), log.at(index), "{what}");
            match rng.random_range(0..14) {
                0 => state.checkpoint().expect("checkpoint"),
                1 => {
                    let actual = parts(&state.offline_reader().expect("read"));
                    let expected = parts(&plain);
                    assert!(actual == expected, "{what}: other records");
                    seen.extend(actual.into_keys());
                }
                2 => log.assert_consistent(&state, &what),
                3 => {
                    let built = state.build_snapshot().expect("snapshot");
                    assert_eq!(built.applied, state.applied(), "{what}");
                }
                4 => {
                    // Stop, and go on with what is on disk; the log replays the rest.
                    state.close();
                    drop(state);
                    generation += 1;
                    let next = root.path().join(generation.to_string());
                    copy_dir(&dir, &next);
                    dir = next;
                    state = State::open(&dir, settings()).expect("open");
                    assert_eq!(state.recovery_notes(), Vec::<String>::new(), "{what}");
                    assert_eq!(state.applied(), log.at(state.applied().index()), "{what}");
                    log.replay(&state, index).expect("replay");
                }
                _ => {}
            }
        }
        log.assert_journal_matches(&state, "at the end").expect("journal");
        log.assert_replays_to_end(&state, &format!("seed {seed}"));
        let last = parts(&log.ledger);
        assert!(parts(&state.offline_reader().expect("read")) == last);
        let removed = seen.iter().filter(|name| !last.contains_key(*name)).count();
        let forgotten = log.ledger.past.forgotten_until_ms > 0;
        assert!(removed > 0 && forgotten, "nothing is ever removed: the log tries too little");
    }
}

#[test]
fn many_read_while_one_applies_and_checkpoints_run() {
    let log = TestLog::random(5, Shape { entries: 300, persons: 60, steps: 6 });
    let root = temp_dir();
    let state = State::open(root.path(), StateSettings { checkpoint_transactions: 60, ..small_settings() })
        .expect("open");
    let done = AtomicBool::new(false);
    let read = Mutex::new(BTreeMap::new());
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                while !done.load(Ordering::Relaxed) {
                    // A view is of one index, and the whole of it.
                    let reader = state.offline_reader().expect("read");
                    let index = reader.applied().index();
                    let found = parts(&reader);
                    drop(reader);
                    read.lock().insert(index, found);
                }
            });
        }
        // On a busy machine, all entries could be applied before a reader gets its turn.
        for index in [100, 200, 300] {
            log.replay(&state, index).expect("apply");
            wait_until("a reader has seen the entry", || read.lock().contains_key(&index));
        }
        done.store(true, Ordering::Relaxed);
    });
    // On a busy machine, the first checkpoint may end after the last entry.
    wait_until("a checkpoint runs by itself", || state.sizes().checkpoint_index > 0);
    log.assert_replays_to_end(&state, "with readers");
    let mut plain = ledger::State::new();
    let read = read.into_inner();
    for (index, entry) in (1..).zip(&log.entries) {
        entry.decide(&mut plain);
        assert!(read.get(&index).is_none_or(|found| *found == parts(&plain)), "half an entry at {index}");
    }
    assert!(read.len() > 2, "nobody read anything");
}

#[test]
fn the_last_digests_are_remembered() {
    let log = TestLog::random(8, Shape { entries: 50, persons: 50, steps: 5 });
    let (_root, state) = replayed(&log, 50);
    assert_eq!(state.digest_at(20), Some(log.at(20).digest));
    assert_eq!(state.digest_at(50), Some(log.at(50).digest));
    assert_eq!(state.digest_at(51), None);
    let again = log.entries[49].apply(&state).expect_err("an entry twice");
    assert!(again.to_string().contains("log entry 50"), "{again}");
    assert!(state.checkpoint().is_err(), "after a fault nothing is written any more");
}
