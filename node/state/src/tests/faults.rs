//! Faults: a panic, a stall or a failed read poisons the state, notifies the watchers, and loses nothing.

use super::*;
use host::clock::unsigned_transaction;
use ledger::audit::Pass;
use ledger::rules::{ActivateRules, Tick};
use ledger::{Call, Caller};
use std::sync::atomic::AtomicBool;

const SHAPE: Shape = Shape { entries: 60, persons: 80, steps: 6 };

/// Panics at this step, once armed.
fn panicking(at: &'static str) -> (Arc<AtomicBool>, Steps) {
    let armed = Arc::new(AtomicBool::new(false));
    let trigger = armed.clone();
    let steps = Steps::new(move |step| {
        assert!(step != at || !trigger.load(Ordering::Relaxed), "struck at {step}");
    });
    (armed, steps)
}

/// Waits until the watcher gets a fault.
fn wait_for_fault(watcher: &watch::Receiver<Option<Fault>>) -> Fault {
    wait_until("a fault is told", || watcher.borrow().is_some());
    watcher.borrow().clone().expect("just seen")
}

/// Applies one more entry, without transactions.
fn apply_blank(state: &State) -> Result<(), Fault> {
    let log = LogId { term: 9, node: 11_000_001, index: state.applied().index() + 1 };
    state.apply(Entry { log, membership: None, batch: None }).map(drop)
}

/// Asserts that every call returns the fault, and that a restart recovers.
fn assert_poisoned(log: &TestLog, state: &State, dir: &Path, fault: &Fault, what: &str) {
    let tick = unsigned_transaction(Stamp(0), Caller::Node, Call::Tick(Tick));
    for again in [
        apply_blank(state).expect_err(what),
        state.checkpoint().expect_err(what),
        state.checkpoint().expect_err(what),
        state.build_snapshot().expect_err(what),
        state.current_snapshot().expect_err(what),
        state.offline_reader().err().expect(what),
        crate::miss::retry_blocking(|attempt| state.dry_run(attempt, Stamp(0), &tick)).expect_err(what),
        state.check_disk(&|_| true).err().expect(what),
    ] {
        assert_eq!(again.to_string(), fault.to_string(), "{what}");
    }
    assert!(state.fault().has_changed().expect("the state lives"), "{what}: who watches late is told too");
    assert_recovers_after_restart(log, dir, what);
}

#[test]
fn a_panic_in_the_checkpoint_thread_ends_the_state() {
    let log = TestLog::random(41, SHAPE);
    for at in [
        "image begun",
        "journal synced",
        "part written",
        "checkpoint written",
        "checkpoint renamed",
        "index synced",
        "manifest synced",
    ] {
        let root = temp_dir();
        let (armed, steps) = panicking(at);
        let settings = StateSettings { steps, checkpoint_transactions: 20, ..small_settings() };
        let state = State::open(root.path(), settings).expect("open");
        let watcher = state.fault();
        log.replay(&state, 5).expect("apply");
        state.checkpoint().expect("checkpoint");
        armed.store(true, Ordering::Relaxed);
        // It may end meanwhile.
        let refused = log.replay(&state, 50).err();
        let fault = wait_for_fault(&watcher);
        assert_eq!(refused.unwrap_or_else(|| fault.clone()).to_string(), fault.to_string(), "{at}");
        let text = fault.to_string();
        assert!(text.contains("write checkpoint") && text.contains(&format!("struck at {at}")), "{text}");
        armed.store(false, Ordering::Relaxed);
        assert_poisoned(&log, &state, root.path(), &fault, at);
    }
}

#[test]
fn a_panic_in_an_entry_ends_the_state_and_nobody_sees_half_of_it() {
    let log = TestLog::random(42, SHAPE);
    let (root, state) = replayed(&log, 30);
    let last = state.applied().log.expect("an entry");
    // More than an entry holds.
    let many =
        vec![log.entries[0].first().expect("genesis").1.clone(); ledger::limits::MAX_ENTRY_TRANSACTIONS + 1];
    let batch = Some(Batch::new(Stamp(0), many));
    let next = LogId { index: last.index + 1, ..last };
    let fault = state.apply(Entry { log: next, membership: None, batch }).expect_err("too many");
    let text = fault.to_string();
    assert!(matches!(fault, Fault::Panicked { index, .. } if index == next.index), "{text}");
    assert_eq!(state.applied(), log.at(30));
    assert_poisoned(&log, &state, root.path(), &fault, "panicked");
}

#[test]
fn a_checkpoint_that_is_stuck_ends_the_state() {
    let log = TestLog::random(43, SHAPE);
    let root = temp_dir();
    let [reached, released] = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
    let here = reached.clone();
    let wait = released.clone();
    let steps = Steps::new(move |step| {
        while step == "journal synced" && !wait.load(Ordering::Relaxed) {
            here.store(true, Ordering::Relaxed);
            std::thread::sleep(Duration::from_millis(5));
        }
    });
    let checkpoint_timeout = Duration::from_millis(300);
    let settings =
        StateSettings { steps, checkpoint_timeout, checkpoint_transactions: 1, ..small_settings() };
    let state = State::open(root.path(), settings).expect("open");
    log.replay(&state, 1).expect("apply");
    wait_until("it is stuck", || reached.load(Ordering::Relaxed));
    let mut applied = log.replay(&state, 60);
    while applied.is_ok() {
        applied = apply_blank(&state);
    }
    let text = applied.expect_err("stuck").to_string();
    let begun = Instant::now();
    state.close();
    assert!(begun.elapsed() < Duration::from_secs(60), "closing does not hang either");
    released.store(true, Ordering::Relaxed);
    assert!(text.contains("write checkpoint") && text.contains("last step: journal synced"), "{text}");
    assert_poisoned(&log, &state, root.path(), &wait_for_fault(&state.fault()), "stuck");
}

#[test]
fn a_checkpoint_that_is_no_longer_due_is_not_taken_for_one_that_is_stuck() {
    let log = TestLog::random(52, SHAPE);
    let root = temp_dir();
    let checkpoint_timeout = Duration::from_secs(3_600);
    let checkpoint_transactions = 8_000;
    let settings =
        StateSettings { checkpoint_timeout, checkpoint_transactions, memory_bytes: None, ..small_settings() };
    let state = State::open(root.path(), settings).expect("open");
    let inner = &state.inner;
    // The thread for checkpoints gets its turn only when none is due any more.
    let writing = inner.writing.lock();
    inner.pending_transactions.store(checkpoint_transactions, Ordering::Relaxed);
    log.replay(&state, 1).expect("apply");
    assert!(inner.stall_detector.lock().is_some());
    inner.pending_transactions.store(1, Ordering::Relaxed);
    drop(writing);
    wait_until("nobody waits for progress", || inner.stall_detector.lock().is_none());
    assert_eq!(state.sizes().checkpoint_index, 0);
}

#[test]
fn a_panic_in_the_journal_thread_ends_the_state() {
    let log = TestLog::random(44, SHAPE);
    for has_reader in [false, true] {
        let root = temp_dir();
        let (armed, steps) = panicking("journal order");
        let state = State::open(root.path(), StateSettings { steps, ..small_settings() }).expect("open");
        let watcher = state.fault();
        log.replay(&state, 20).expect("apply");
        state.checkpoint().expect("checkpoint");
        armed.store(true, Ordering::Relaxed);
        let first = match has_reader {
            true => Some(state.journal_read(1, 10).expect_err("nobody to ask")),
            false => log.replay(&state, 50).err(),
        };
        let fault = wait_for_fault(&watcher);
        assert!(fault.to_string().contains("write journal"), "{fault}");
        assert!(fault.to_string().contains("struck at journal order"), "{fault}");
        assert_eq!(first.map_or(fault.to_string(), |first| first.to_string()), fault.to_string());
        assert!(state.applied().index() < 60);
        assert_poisoned(&log, &state, root.path(), &fault, "journal");
    }
}

#[test]
fn whoever_reads_damage_from_the_disk_ends_the_state() {
    let log = TestLog::random(45, SHAPE);
    for is_read_by_rules in [false, true] {
        let (root, state) = replayed(&log, 50);
        let copy = temp_dir();
        let snapshot = state.build_snapshot().expect("snapshot");
        copy_dir(root.path(), copy.path());
        for (_, path) in files_named(&root.path().join("sm/gen-1/parts"), "") {
            let length = std::fs::metadata(&path).expect("a file").len() as usize;
            std::fs::write(&path, vec![0; length]).expect("corrupted");
        }
        let watcher = state.fault();
        let unsent = single_file(&snapshot).expect_err("a part is gone").to_string();
        assert!(unsent.contains("not the part that was written"), "{unsent}");
        let fault = match is_read_by_rules {
            false => state.check_disk(&|_| true).map(drop),
            true => log.replay(&state, 60),
        };
        let fault = fault.expect_err("a part is gone");
        assert!(fault.to_string().contains("not the part that was written"), "{fault}");
        assert_eq!(wait_for_fault(&watcher).to_string(), fault.to_string());
        assert_poisoned(&log, &state, copy.path(), &fault, "read");
    }
}

#[test]
fn an_audit_finds_a_state_in_memory_that_is_not_the_one_on_disk() {
    let log = TestLog::random(50, SHAPE);
    let (_root, state) = replayed(&log, 60);
    state.checkpoint().expect("checkpoint");
    {
        let ledger = &mut state.inner.memory.write().ledger;
        let person = ledger.persons.numbers().next().expect("a person");
        ledger.persons[person].retired = true;
        // The change is hidden from the next checkpoint, like a bit that flips in memory.
        ledger.begin_image(false);
        ledger.take_image(usize::MAX);
    }
    assert_eq!(state.check_disk(&|_| true).expect("read").expect("not ended").different, 1);
}

#[test]
fn an_audit_with_little_memory_counts_what_one_in_memory_does_while_the_node_goes_on() {
    let log = TestLog::random(51, Shape { entries: 120, persons: 900, steps: 80 });
    let (_root, state) = replayed(&log, 100);
    let mut plain = ledger::State::new();
    log.entries[..100].iter().for_each(|entry| entry.decide(&mut plain));
    let check = state.check_disk(&|_| true).expect("read").expect("not ended");
    let mut ledger = state.ledger_to_audit(&check).expect("read");
    let should_continue = |_| {
        let next = (state.applied().index() + 2).min(120);
        log.replay(&state, next).and_then(|()| state.checkpoint()).is_ok()
    };
    let passes = Pass::ALL.map(|pass| state.audit_pass(pass, &mut ledger, &should_continue).expect("read"));
    let audit = ledger::audit::Audit::combine(passes).expect("not ended");
    assert!(audit.is_clean() && state.applied().index() == 120, "{audit}");
    assert_eq!(audit.checks, ledger::audit(&plain).checks);
    assert!(ledger.resident_bytes() < plain.resident_bytes() / 3, "{} bytes", ledger.resident_bytes());
}

#[test]
fn the_passes_of_an_audit_run_at_once_and_count_what_one_thread_does() {
    let log = TestLog::random(52, Shape { entries: 60, persons: 300, steps: 40 });
    let root = memory_dir();
    let state =
        State::open(root.path(), StateSettings { scan_threads: 6, ..small_settings() }).expect("open");
    log.replay(&state, 60).expect("replay");
    let check = state.check_disk(&|_| true).expect("read").expect("not ended");

    // Each thread waits in its first step until all passes have begun.
    let threads = parking_lot::Mutex::new(std::collections::HashSet::new());
    let all_begun = std::sync::Barrier::new(Pass::ALL.len());
    let meet = |_| {
        let is_first_step = threads.lock().insert(std::thread::current().id());
        if is_first_step {
            all_begun.wait();
        }
        true
    };
    let audit = state.audit(&check, &meet).expect("read").expect("not ended");
    assert!(audit.is_clean(), "{audit}");
    assert_eq!(audit.checks, ledger::audit(&log.ledger).checks);

    let has_ended = std::sync::atomic::AtomicBool::new(false);
    let end_one_pass = |_| has_ended.swap(true, std::sync::atomic::Ordering::Relaxed);
    assert!(state.audit(&check, &end_one_pass).expect("read").is_none(), "two passes are no audit");
}

#[test]
fn whoever_finds_a_fault_can_end_the_state() {
    let log = TestLog::random(46, SHAPE);
    let (root, state) = replayed(&log, 10);
    let watcher = state.fault();
    assert!(watcher.borrow().is_none() && !watcher.has_changed().expect("it lives"));
    let found = Fault::Stopped { reason: "found by a query".into() };
    state.poison(found.clone());
    state.poison(Fault::Stopped { reason: "a later one".into() });
    assert_eq!(wait_for_fault(&watcher).to_string(), found.to_string());
    assert_poisoned(&log, &state, root.path(), &found, "found");
}

#[test]
fn partly_received_snapshots_do_not_outlive_the_process() {
    let log = TestLog::random(47, SHAPE);
    let (root, state) = replayed(&log, 20);
    let kept = state.build_snapshot().expect("snapshot");
    let parts = ["00000000000000000050-1-2-aabbccdd", "x"].map(|id| state.receive_path(id));
    parts.iter().for_each(|part| std::fs::write(part, [0; 1000]).expect("received"));
    let elsewhere = root.path().join("journal").join("x.part");
    std::fs::write(&elsewhere, b"not received").expect("written");
    state.discard_received(&parts[0]);
    state.discard_received(&parts[0]);
    state.discard_received(&kept.path);
    state.discard_received(&elsewhere);
    state.discard_received(&root.path().join("snap").join("..").join("journal").join("x.part"));
    assert!(!parts[0].exists() && parts[1].exists() && kept.path.exists() && elsewhere.exists());
    std::fs::remove_file(elsewhere).expect("removed");
    state.close();
    drop(state);
    let state = State::open(root.path(), small_settings()).expect("open");
    assert!(!parts[1].exists() && kept.path.exists(), "a torn file would be taken for a good beginning");
    assert_eq!(state.recovery_notes(), Vec::<String>::new());
    log.assert_replays_to_end(&state, "without parts");
}

#[test]
fn an_older_snapshot_is_not_installed() {
    let log = TestLog::random(48, SHAPE);
    let (_root, state) = replayed(&log, 20);
    let old = state.build_snapshot().expect("snapshot");
    log.replay(&state, 21).expect("apply");
    let part = state.receive_path("old");
    std::fs::copy(single_file(&old).expect("a file"), &part).expect("received");
    let fault = state.install_snapshot(&part).expect_err("older");
    assert!(matches!(fault, Fault::Corrupt { .. }), "{fault}");
    assert!(fault.to_string().contains("a snapshot at 20, but entries up to 21"), "{fault}");
    assert_eq!(state.applied(), log.at(21), "nothing was changed");
    let same = state.build_snapshot().expect("snapshot");
    std::fs::copy(single_file(&same).expect("a file"), &part).expect("received");
    state.install_snapshot(&part).expect("the same state once more");
    // As new as ours, but of another history.
    let other_log = TestLog::random(49, SHAPE);
    let (_other_root, other) = replayed(&other_log, 21);
    std::fs::copy(other.build_snapshot().and_then(|built| single_file(&built)).expect("snapshot"), &part)
        .expect("received");
    let fault = state.install_snapshot(&part).expect_err("another history");
    assert!(matches!(fault, Fault::Diverged { index: 21, .. }), "{fault}");
    log.assert_replays_to_end(&state, "after refusals");
}

#[test]
fn rules_that_this_program_does_not_know_end_the_state_before_they_count() {
    let log = TestLog::random(47, SHAPE);
    let (root, state) = replayed(&log, SHAPE.entries);
    let before = state.applied();
    let level = ledger::level::LATEST + 1;
    let mut author = EntryBuilder::new(47);
    author.push(Caller::National, ActivateRules { level });
    let transactions = author.finish();
    let at = before.log.expect("entries were applied");
    let batch = Batch::new(before.time, transactions);
    let next = LogId { index: at.index + 1, ..at };
    let fault = state.apply(Entry { log: next, membership: None, batch: Some(batch) }).expect_err("unknown");
    assert!(matches!(fault, Fault::Outdated { level: found } if found == level), "{fault}");
    drop(state);
    // Nothing of the entry was kept, so a newer program decides it.
    let state = State::open(root.path(), small_settings()).expect("open");
    log.assert_replays_to_end(&state, "after the fault");
}

#[test]
fn neither_a_stall_nor_a_panic_in_a_build_of_indexes_is_damage() {
    let log = TestLog::random(47, SHAPE);
    let (root, state) = replayed(&log, 50);
    state.checkpoint().expect("checkpoint");
    drop(state);
    let open_without_keys = |steps: Steps| {
        let keys = root.path().join("sm/gen-1/keys");
        files_named(&keys, "").iter().for_each(|(_, file)| std::fs::remove_file(file).expect("removed"));
        let open_timeout = Duration::from_secs(1);
        State::open(root.path(), StateSettings { steps, open_timeout, ..small_settings() })
    };

    let (armed, steps) = panicking("part indexed");
    armed.store(true, Ordering::Relaxed);
    for _ in 0..3 {
        let opened =
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| open_without_keys(steps.clone())));
        assert!(!matches!(opened, Ok(Ok(_))), "the state was discarded");
    }

    let has_stalled = Arc::new(AtomicBool::new(false));
    let stalled = has_stalled.clone();
    let stall = Steps::new(move |step| {
        if step == "part indexed" && !stalled.swap(true, Ordering::Relaxed) {
            std::thread::sleep(Duration::from_secs(2));
        }
    });
    let state = open_without_keys(stall).expect("open");
    assert!(
        has_stalled.load(Ordering::Relaxed) && files_named(&root.path().join("quarantine"), "").is_empty()
    );
    assert_eq!(state.applied().index(), 50);
    log.assert_replays_to_end(&state, "after the stall");
}
