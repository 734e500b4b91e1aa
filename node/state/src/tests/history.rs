//! The journal of a state: order, gaps, pruning and torn writes.

use super::*;

const SHAPE: Shape = Shape { entries: 300, persons: 20, steps: 5 };

#[test]
fn pages_of_any_size_tell_the_same_history() {
    let log = TestLog::random(41, SHAPE);
    let (root, state) = replayed(&log, 300);
    // This waits for the journal's thread.
    state.journal_bytes_for_peer(1, 1).expect("journal");
    assert!(files::list(&root.path().join("journal")).expect("journal").len() > 4, "several segments");
    for max_bytes in [1, 3_000, 1 << 30] {
        for from in [0, 1, 2, 77, 299, 300, 301] {
            let mut next = from;
            let mut entries = Vec::new();
            while next <= 300 {
                let page = state.journal_read(next, max_bytes).expect("journal");
                assert!(page.missing.is_none() && page.covered == 300 && page.next > next);
                entries.extend(page.entries);
                next = page.next;
            }
            let expected = log.records(from, 300);
            assert!(
                entries == expected,
                "from {from}, at most {max_bytes}: {} of {}",
                entries.len(),
                expected.len()
            );
        }
    }
}

#[test]
fn what_is_not_kept_is_named() {
    let log = TestLog::random(42, SHAPE);
    let root = temp_dir();
    let settings = || StateSettings { journal_keep_bytes: Some(60_000), ..small_settings() };
    let state = State::open(root.path(), settings()).expect("open");
    for upto in [100, 200, 300] {
        log.replay(&state, upto).expect("apply");
        state.checkpoint().expect("checkpoint");
    }
    assert!(state.sizes().journal_bytes < 150_000, "{}", state.sizes().journal_bytes);
    let page = state.journal_read(1, 1).expect("journal");
    let (from, to) = page.missing.expect("pruned");
    assert!(from == 1 && to > 20 && to < 290, "{to}");
    assert!(page.entries.first().is_some_and(|entry| entry.index > to));
    state.close();
    let next = temp_dir();
    copy_dir(root.path(), next.path());
    let reopened = State::open(next.path(), settings()).expect("open");
    assert_eq!(reopened.journal_read(1, 1).expect("journal"), page);
    drop(reopened);
    // A segment that should be there.
    for (name, _) in files_named(&next.path().join("journal"), ".seg") {
        let damaged = temp_dir();
        copy_dir(root.path(), damaged.path());
        std::fs::remove_file(damaged.path().join("journal").join(&name)).expect("removed");
        let fault =
            State::open(damaged.path(), settings()).err().unwrap_or_else(|| panic!("{name} is not missed"));
        assert!(fault.to_string().contains(".seg"), "{fault}");
    }
}

#[test]
fn a_journal_torn_at_any_byte_is_cut_behind_the_mark_and_refused_before_it() {
    let log = TestLog::random(43, Shape { entries: 60, ..SHAPE });
    let (root, state) = replayed(&log, 40);
    state.checkpoint().expect("checkpoint");
    log.replay(&state, 60).expect("apply");
    state.journal_read(1, 1).expect("written out");
    let journal = root.path().join("journal");
    let mark = segment::read_mark(&journal).expect("mark");
    let mut rng = SmallRng::seed_from_u64(2);
    let mut cut = 0;
    let mut refused = 0;
    for (name, path) in files_named(&journal, ".seg") {
        let length = std::fs::metadata(&path).expect("segment").len();
        let durable = mark.durable_length(name.trim_end_matches(".seg").parse().expect("an index"), length);
        let samples: Vec<u64> = (0..25)
            .map(|_| rng.random_range(0..length))
            .chain([0, durable, durable.saturating_sub(1)])
            .collect();
        for at in samples.into_iter().filter(|at| *at < length) {
            let damaged = memory_dir();
            copy_dir(root.path(), damaged.path());
            let file = std::fs::File::options().write(true).open(damaged.path().join("journal").join(&name));
            file.and_then(|file| file.set_len(at)).expect("cut");
            let what = format!("{name} cut at {at}, durable {durable}");
            match State::open(damaged.path(), small_settings()) {
                Ok(state) => {
                    assert!(at >= durable, "{what}: damage before the mark went unseen");
                    log.assert_replays_to_end(&state, &what);
                    log.assert_journal_matches(&state, &what)
                        .unwrap_or_else(|fault| panic!("{what}: {fault}"));
                    cut += 1;
                }
                Err(fault) => {
                    assert!(at < durable, "{what}: {fault}");
                    refused += 1;
                }
            }
        }
    }
    assert!(cut > 10 && refused > 10, "{cut} cut, {refused} refused");
}
