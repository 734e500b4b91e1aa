//! Entries and queries on a ledger that is on disk.

use super::*;
use ledger::Caller;
use ledger::rules::{RegisterArea, Tick};
use ledger::stamp::HOUR_MS;

/// Opens a copy of a state, of which nearly nothing is in memory.
fn reopened(state: &State, memory_bytes: Option<usize>) -> (tempfile::TempDir, State) {
    state.checkpoint().expect("checkpoint");
    state.close();
    let root = memory_dir();
    copy_dir(state.dir(), root.path());
    let state = State::open(root.path(), StateSettings { memory_bytes, ..small_settings() }).expect("open");
    (root, state)
}

fn records_read(state: &State) -> u64 {
    state.read_metrics().misses.get_or_create(&[("kind", "records")]).get()
}

/// Prefetches a batch, and then drops the records that nobody has used, as each earlier entry would.
async fn prefetch_with_little_memory(state: &State, batch: &Batch) {
    state.modify_unlogged(|ledger| ledger.keep_whole_chunks(false));
    state.prefetch(batch).await;
    state.modify_unlogged(ledger::State::trim_fetched);
}

#[tokio::test]
async fn bindings_applications_fundings_expiries_and_debits_read_nothing_while_they_are_applied() {
    let log = books::log();
    let (mut _root, mut state) = replayed(&log, 2);
    let mut locked_reads = Vec::new();
    for (index, entry) in (1..).zip(&log.entries).skip(2) {
        (_root, state) = reopened(&state, None);
        let before = records_read(&state);
        prefetch_with_little_memory(&state, entry.batch().expect("transactions")).await;
        assert!(records_read(&state) > before, "entry {index} needs no disk");
        entry.apply(&state).expect("apply");
        locked_reads.push(state.read_metrics().locked_reads.get());
        assert_eq!(state.applied(), log.at(index));
    }
    assert_eq!(locked_reads, vec![0; log.entries.len() - 2], "from the third entry on");
}

#[tokio::test]
async fn prefetching_leaves_no_trace_even_for_later_entries_and_without_a_cache() {
    for seed in 0..3 {
        let log = TestLog::random(seed, Shape { entries: 200, persons: 200, steps: 8 });
        let (_root, state) = replayed(&log, 0);
        for (position, entry) in log.entries.iter().enumerate() {
            for batch in log.entries[position..].iter().take(3).rev().filter_map(|ahead| ahead.batch()) {
                state.prefetch(batch).await;
            }
            entry.apply(&state).expect("apply");
            assert_eq!(state.applied(), log.at(position as u64 + 1), "seed {seed}");
            if position % 10 == 0 {
                state.checkpoint().expect("checkpoint");
            }
        }
        assert!(records_read(&state) > 100, "seed {seed}: the ledger stays in memory");
        log.assert_consistent(&state, &format!("seed {seed}"));
    }
}

/// After its third entry, 200 slots for answers are free. The fourth takes 150 of them.
fn log_with_free_slots() -> TestLog {
    let mut log = TestLog { entries: Vec::new(), ledger: ledger::State::new() };
    let mut author = EntryBuilder::new(0);
    author.begin();
    let area = RegisterArea { area: ledger::Area::new(320_700).expect("an area") };
    // The first answers are forgotten while later ones stay.
    for (requests, hours) in [(200, 2), (100, 2), (0, 0)] {
        (0..requests).for_each(|_| author.push(Caller::National, area.clone()));
        author.push(Caller::Node, Tick);
        log.push(Some((author.now, author.finish())));
        author.now = author.now.plus_ms(hours * HOUR_MS);
    }
    // A province may not do this, and so these requests need nothing but their slots.
    (0..150).for_each(|_| author.push(Caller::Province(area.area.province()), area.clone()));
    log.push(Some((author.now, author.finish())));
    log
}

#[tokio::test]
async fn the_free_slots_for_answers_are_read_before_an_entry_is_applied() {
    let log = log_with_free_slots();
    let (_root, state) = replayed(&log, 3);
    state.checkpoint().expect("checkpoint");

    let locked_reads = state.read_metrics().locked_reads;
    let before = (records_read(&state), locked_reads.get());
    prefetch_with_little_memory(&state, log.entries[3].batch().expect("transactions")).await;
    assert!(records_read(&state) > before.0, "the slots are in memory");
    log.entries[3].apply(&state).expect("apply");
    assert_eq!((locked_reads.get(), state.applied()), (before.1, log.at(4)));
}

#[tokio::test]
async fn a_dry_run_that_misses_a_free_slot_for_its_answer_leaves_it_free() {
    let log = log_with_free_slots();
    let (_root, state) = replayed(&log, 3);
    state.checkpoint().expect("checkpoint");

    let (stamp, transaction, _) = log.entries[3].first().expect("a transaction");
    let before = records_read(&state);
    miss::retry(|attempt| std::future::ready(state.dry_run(attempt, stamp, transaction)))
        .await
        .expect("forecast");
    assert!(records_read(&state) > before, "the slot is in memory");
    log.assert_replays_to_end(&state, "after the dry run");
}

/// The reads under the lock of the tick that forgets the last answer of a bulk load, whose other answers are
/// forgotten already.
async fn locked_reads_after_bulk_load(requests: usize) -> u64 {
    let mut log = TestLog { entries: Vec::new(), ledger: ledger::State::new() };
    let mut author = EntryBuilder::new(0);
    author.begin();
    let area = RegisterArea { area: ledger::Area::new(320_700).expect("an area") };
    // The third entry empties the slots of the first, and the fourth those above them.
    for requests in [requests, 1, 0, 0] {
        (0..requests).for_each(|_| author.push(Caller::National, area.clone()));
        author.push(Caller::Node, Tick);
        log.push(Some((author.now, author.finish())));
        author.now = author.now.plus_ms(2 * HOUR_MS);
    }
    let (_root, state) = replayed(&log, 3);
    state.checkpoint().expect("checkpoint");
    let highest = log.entries[1].first().map(|(_, sent, _)| (sent.request, sent.caller)).expect("a request");
    assert!(state.modify_unlogged(|ledger| ledger.requests.get(highest).is_some()));
    assert!(log.ledger.requests.get(highest).is_none(), "the fourth entry must forget it");

    let locked_reads = state.read_metrics().locked_reads;
    let before = locked_reads.get();
    prefetch_with_little_memory(&state, log.entries[3].batch().expect("transactions")).await;
    log.entries[3].apply(&state).expect("apply");
    assert_eq!(state.applied(), log.at(4));
    locked_reads.get() - before
}

#[tokio::test]
async fn forgetting_the_last_answer_of_a_bulk_load_does_not_read_the_empty_slots_below_it() {
    let few = locked_reads_after_bulk_load(640).await;
    let many = locked_reads_after_bulk_load(6_400).await;
    assert!(few > 0, "the slots stay in memory");
    assert!(many < 10, "{many} reads under the lock for 100 empty chunks, and {few} for 10");
}

#[test]
fn an_audit_from_disk_finds_a_key_that_is_used_twice_and_a_bill_without_its_claim() {
    let duplicate_person = |ledger: &mut ledger::State| {
        let first = ledger.persons.numbers().next().expect("a person");
        ledger.persons.add(ledger.persons.key(first), ledger.persons[first].clone());
    };
    let unclaimed_bills = |ledger: &mut ledger::State| {
        let invoice = ledger::command::Invoice { bill: ledger::Reference::new("S1"), ..Default::default() };
        ledger.payments.numbers().for_each(|payment| ledger.payments[payment].invoice = Some(invoice.into()));
    };
    let cases = [
        (duplicate_person as fn(&mut ledger::State), "the person cannot be found by id"),
        (unclaimed_bills, "its bill is paid twice, or is not known as paid"),
    ];
    let log = TestLog::random(2, Shape { entries: 300, persons: 200, steps: 8 });
    for (damage, message) in cases {
        let (_root, state) = replayed(&log, 300);
        state.modify_unlogged(damage);
        let check = state.check_disk(&|_| true).expect("it is read").expect("to its end");
        let audit = state.audit(&check, &|_| true).expect("it is read").expect("to its end");
        assert!(audit.findings.iter().any(|finding| finding.message == message), "{message}: {audit}");
    }
}
