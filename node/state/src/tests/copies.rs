//! Copies of a state that have only what is lacking: for another node, and as a backup.

use super::crash::CrashRecorder;
use super::*;
use crate::backup::{self, BackupStream};
use crate::store::parts::TRAILER_NAME;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

const SHAPE: Shape = Shape { entries: 120, persons: 100, steps: 6 };

/// A log with some pages of parts that never change, and with older rules in its first half.
pub(super) fn log(seed: u64) -> TestLog {
    let mut log = TestLog::random(seed, SHAPE);
    log.register_areas(321_000..322_000);
    for code in 326_000..326_010 {
        log.register_areas(code..code + 1);
    }
    log
}

/// Collects the parts of a snapshot that a state lacks, from these nodes in turn, up to a limit. Returns the
/// number that each has sent, and the snapshot if it is complete.
fn collect(
    to: &State,
    sent: &Snapshot,
    from: &[&State],
    max_parts: usize,
) -> Result<(Vec<usize>, Option<Snapshot>), Fault> {
    let list = sent.list_path();
    let incoming = to.receive_snapshot(&list)?.expect("nothing else is received");
    assert!(to.receive_snapshot(&list)?.is_none(), "one at a time");
    collect_into(incoming, sent, from, max_parts)
}

pub(super) fn collect_into(
    mut incoming: IncomingSnapshot,
    sent: &Snapshot,
    from: &[&State],
    max_parts: usize,
) -> Result<(Vec<usize>, Option<Snapshot>), Fault> {
    let parts = sent.open_parts()?;
    let mut counts = vec![0; from.len()];
    while let Some(std::ops::Range { start: first, end: until }) = incoming.next_differing_range()? {
        let mut wanted =
            incoming.prune_and_list_missing(&first, &until, parts.names(&first, &until, usize::MAX)?)?;
        let remaining = max_parts - counts.iter().sum::<usize>();
        let is_cut = wanted.len() > remaining;
        wanted.truncate(remaining);
        for (position, node) in from.iter().enumerate() {
            let is_leader = position + 1 == from.len();
            let found = node.parts_for_peer(&wanted, &[parts.clone()][..usize::from(is_leader)], usize::MAX);
            let requested = wanted.len();
            wanted =
                incoming.store_parts(wanted.into_iter().zip(found.into_iter().map(Into::into)).collect())?;
            counts[position] += requested - wanted.len();
        }
        assert!(wanted.is_empty(), "the leader has all parts");
        if is_cut {
            return incoming.persist().map(|()| (counts, None));
        }
    }
    Ok((counts, Some(incoming.finish()?)))
}

/// Collects a whole snapshot and installs it. Returns the number of parts that each node has sent.
fn install(to: &State, sent: &Snapshot, from: &[&State]) -> Vec<usize> {
    let (counts, collected) = collect(to, sent, from, usize::MAX).expect("collected");
    to.install_snapshot(&collected.expect("all parts").path).expect("installed");
    assert_eq!(to.applied(), sent.applied);
    counts
}

fn count_of(snapshot: &Snapshot) -> usize {
    snapshot.open_parts().and_then(|parts| parts.names(&[], TRAILER_NAME, usize::MAX)).expect("parts").len()
}

#[test]
fn a_node_gets_only_the_parts_that_it_lacks_and_others_spare_the_leader() {
    let log = log(61);
    // Before the rule level that compresses the parts, across it, and after it.
    for (own_index, sent) in [(10, 40), (40, 100), (100, 125)] {
        let (_leader, leader) = replayed(&log, sent);
        let (root, state) = replayed(&log, own_index);
        state.checkpoint().expect("checkpoint");
        install(&state, &leader.build_snapshot().expect("snapshot"), &[&leader]);
        assert!(!root.path().join("snap/incoming").exists());
        log.assert_replays_to_end(&state, &format!("from {own_index} to {sent}"));
    }
    let (_leader, leader) = replayed(&log, 130);
    let (_near, near) = replayed(&log, 122);
    let (_new, new) = replayed(&log, 0);
    let sent = leader.build_snapshot().expect("snapshot");
    near.checkpoint().expect("checkpoint");
    let counts = install(&new, &sent, &[&near, &leader]);
    assert!(counts[0] > 1_000 && counts[1] < 15 && counts[0] + counts[1] == count_of(&sent), "{counts:?}");
    assert_eq!(install(&near, &sent, &[&leader]), [counts[1]]);
    for state in [new, near] {
        log.assert_replays_to_end(&state, "with parts of two nodes");
    }
}

/// A state at an index with a checkpoint, which counts how often it has taken over its indexes.
fn counting(log: &TestLog, upto: u64) -> (tempfile::TempDir, State, Arc<AtomicUsize>) {
    let root = temp_dir();
    let count = Arc::new(AtomicUsize::new(0));
    let counted = count.clone();
    let steps = Steps::new(move |step| _ = counted.fetch_add((step == "keys taken over").into(), Relaxed));
    let state = State::open(root.path(), StateSettings { steps, ..small_settings() }).expect("open");
    log.replay(&state, upto).and_then(|()| state.checkpoint()).expect("checkpoint");
    (root, state, count)
}

fn keys_of(state: &State) -> Vec<ledger::state::StoredKey> {
    state
        .inner
        .store
        .read()
        .keys
        .runs()
        .range(&[0; 20], &[u8::MAX; 20], usize::MAX, &store::blocks::BlockAccess::UNCACHED)
        .expect("keys")
}

#[test]
fn a_node_that_was_away_keeps_its_indexes_and_a_new_one_builds_them() {
    let log = TestLog::random(66, SHAPE);
    let (_leader, leader) = replayed(&log, 118);
    let sent = leader.build_snapshot().expect("snapshot");
    for (own_index, taken_over) in [(0, 0), (80, 1), (100, 1), (117, 1)] {
        let (root, state, count) = counting(&log, own_index);
        install(&state, &sent, &[&leader]);
        assert_eq!(count.load(Relaxed), taken_over, "from {own_index}");
        assert!(keys_of(&state) == keys_of(&leader), "from {own_index}");
        assert_recovers_after_restart(&log, root.path(), &format!("from {own_index}"));
    }
}

#[test]
fn a_stopped_node_goes_on_with_its_indexes_and_trusts_no_damaged_run() {
    let log = TestLog::random(66, SHAPE);
    let (_leader, leader) = replayed(&log, 118);
    let sent = leader.build_snapshot().expect("snapshot");
    let [root, stopped] = [temp_dir(), temp_dir()];
    let [from, to] = [&root, &stopped].map(|folder| folder.path().to_owned());
    let runs = Arc::new(AtomicU64::new(0));
    let counter = runs.clone();
    let steps = Steps::new(move |step| {
        if step == "keys sorted" && counter.fetch_add(1, Relaxed) == 2 {
            copy_dir(&from, &to);
        }
    });
    let settings = StateSettings { steps, ..small_settings() };
    install(&State::open(root.path(), settings.clone()).expect("open"), &sent, &[&leader]);
    let all_runs = runs.load(Relaxed);

    let folders = files_named(&stopped.path().join("sm"), "");
    let (_, unfinished) = folders.iter().find(|(name, _)| name.starts_with("indexes-")).expect("three runs");
    let (_, run) = &files_named(unfinished, "")[0];
    let mut bytes = std::fs::read(run).expect("a run");
    bytes[10] ^= 1;
    std::fs::write(run, bytes).expect("damaged");

    let resumed = State::open(stopped.path(), settings).expect("open");
    assert_eq!(runs.load(Relaxed) - all_runs, all_runs - 2, "only the two intact runs are kept");
    assert!(keys_of(&resumed) == keys_of(&leader));
    log.assert_replays_to_end(&resumed, "resumed");
}

#[test]
fn indexes_are_built_if_the_old_state_is_damaged_or_of_another_history() {
    let log = TestLog::random(67, SHAPE);
    let other = TestLog::random(68, SHAPE);
    let (_leader, leader) = replayed(&log, 118);
    let sent = leader.build_snapshot().expect("snapshot");
    for (own, damaged_folder) in [(&log, Some("keys")), (&log, Some("parts")), (&other, None)] {
        let (root, state, count) = counting(own, 100);
        for (_, file) in damaged_folder
            .iter()
            .flat_map(|damaged_folder| files_named(&root.path().join("sm/gen-1").join(damaged_folder), ""))
        {
            std::fs::write(&file, b"damaged").expect("corrupted");
        }
        // Collected parts would share the damaged files.
        let whole = root.path().join("whole");
        copy_dir(&sent.path, &whole);
        state.install_snapshot(&whole).expect("installed");
        assert_eq!(count.load(Relaxed), 0, "{damaged_folder:?}");
        assert!(keys_of(&state) == keys_of(&leader), "{damaged_folder:?}");
        log.assert_replays_to_end(&state, &format!("{damaged_folder:?}"));
    }
}

#[test]
fn what_has_arrived_stays_for_the_next_start_and_a_newer_snapshot() {
    let log = log(62);
    let (_leader, leader) = replayed(&log, 122);
    let (root, state) = replayed(&log, 0);
    let next = temp_dir();
    let (_, whole) =
        collect(&state, &leader.build_snapshot().expect("snapshot"), &[&leader], 900).expect("begun");
    assert!(whole.is_none());
    copy_dir(root.path(), next.path());
    let state = State::open(next.path(), small_settings()).expect("open");
    log.replay(&leader, 131).expect("apply");
    let newer = leader.build_snapshot().expect("snapshot");
    let counts = install(&state, &newer, &[&leader]);
    assert!(counts[0] < count_of(&newer) - 890, "{counts:?} of {}", count_of(&newer));
    log.assert_replays_to_end(&state, "in two goes");
}

#[test]
fn parts_that_are_no_longer_needed_are_removed() {
    let log = log(63);
    let (_leader, leader) = replayed(&log, 122);
    let (root, state) = replayed(&log, 5);
    collect(&state, &leader.build_snapshot().expect("snapshot"), &[&leader], 10).expect("begun");
    for (upto, stays) in [(50, true), (122, false)] {
        log.replay(&state, upto).expect("apply");
        state.build_snapshot().expect("snapshot");
        assert_eq!(root.path().join("snap/incoming").exists(), stays, "at {upto}");
    }
}

#[test]
fn a_small_gap_is_filled_without_reading_the_parts_that_the_node_has() {
    let log = log(64);
    let (_leader, leader) = replayed(&log, 130);
    let (root, state) = replayed(&log, 121);
    let sent = leader.build_snapshot().expect("snapshot");
    state.checkpoint().expect("checkpoint");
    for (_, path) in files_named(&root.path().join("sm/gen-1/parts"), "") {
        let length = std::fs::read(&path).expect("a file").len();
        std::fs::write(&path, vec![0; length]).expect("corrupted");
    }
    let (counts, collected) =
        collect(&state, &sent, &[&leader], usize::MAX).expect("none of its parts is read");
    assert!(collected.is_some() && counts[0] < 30, "{counts:?}");
}

#[test]
fn a_crash_while_parts_are_collected_and_installed_loses_nothing() {
    let log = log(65);
    let (_leader, leader) = replayed(&log, 125);
    let root = temp_dir();
    let sent = leader.build_snapshot().expect("snapshot");
    let photographer = CrashRecorder::new(root.path(), 2, "parts received");
    let state = State::open(root.path(), photographer.settings()).expect("open");
    log.replay(&state, 70).and_then(|()| state.checkpoint()).expect("checkpoint");
    collect(&state, &sent, &[&leader], 300).expect("begun");
    install(&state, &sent, &[&leader]);
    let steps = ["parts received", "snapshot renamed", "index synced", "install loaded", "install current"];
    for (name, image) in photographer.images(&steps) {
        let state = State::open(&image, small_settings()).unwrap_or_else(|fault| panic!("{name}: {fault}"));
        if state.applied() != sent.applied {
            assert_eq!(state.applied(), log.at(70), "{name}");
            install(&state, &sent, &[&leader]);
        }
        log.assert_replays_to_end(&state, &name);
    }
}

/// Saves a backup of a state, or its changes since an index. Returns the file and its length.
fn save(state: &State, since: Option<u64>, folder: &Path) -> (PathBuf, u64) {
    let snapshot = state.build_snapshot().expect("snapshot");
    let mut backup =
        BackupStream::open(&snapshot, since, "cluster".into(), 1, Stamp(0), None).expect("a backup");
    let bytes: Vec<u8> = std::iter::from_fn(|| backup.next_chunk().expect("read")).flatten().collect();
    let path = folder.join(format!("{}.{}", snapshot.id, if since.is_some() { "changes" } else { "backup" }));
    std::fs::write(&path, bytes).expect("written");
    (path, backup.bytes())
}

#[test]
fn the_changes_of_any_node_continue_the_backup_of_any_other() {
    let log = log(66);
    let mut rng = SmallRng::seed_from_u64(66);
    for base in [5, 33, 70, 101, 122] {
        let backups = temp_dir();
        let (_first, first) = replayed(&log, base);
        let (_other, other) = replayed(&log, 0);
        save(&first, None, backups.path());
        let until = rng.random_range(base..=131);
        for upto in (0..until).filter(|_| rng.random_ratio(1, 9)).collect::<Vec<u64>>() {
            log.replay(&other, upto).and_then(|()| other.checkpoint()).expect("checkpoint");
        }
        log.replay(&other, until).expect("apply");
        // A node that got its state as a snapshot does not know what has changed before.
        let (_new, new) = replayed(&log, 2);
        new.checkpoint().expect("checkpoint");
        install(&new, &other.build_snapshot().expect("snapshot"), &[&other]);
        for node in [other, new] {
            let (changes, _) = save(&node, Some(base), backups.path());
            let restored = temp_dir();
            assert_eq!(backup::verify_backup(&changes).expect("whole").index, until);
            backup::restore_backup(&changes, restored.path()).expect("restored");
            let state = State::open(restored.path(), small_settings()).expect("open");
            assert!(
                model::parts(&state.offline_reader().expect("read"))
                    == model::parts(&node.offline_reader().expect("read"))
            );
        }
    }
}

#[test]
fn changes_are_small_and_need_their_own_backup() {
    let mut log = TestLog::random(67, Shape { entries: 100, persons: 600, steps: 60 });
    let backups = temp_dir();
    log.register_areas(321_000..321_001);
    let (_root, state) = replayed(&log, 100);
    let (base, whole) = save(&state, None, backups.path());
    log.replay(&state, 101).expect("apply");
    let (changes, bytes) = save(&state, Some(100), backups.path());
    assert!(bytes < whole / 10, "{bytes} of {whole} bytes");
    let snapshot = state.build_snapshot().expect("snapshot");
    let [all, few] =
        [None, Some(100)].map(|since| BackupStream::disk_bytes_needed(&snapshot, since).expect("read"));
    assert!(all > whole / 2 && (bytes / 2..all / 4).contains(&few), "room for {few} and {all} bytes");
    std::fs::remove_file(&base).expect("removed");
    let alone = backup::verify_backup(&changes).expect_err("its backup is gone").to_string();
    assert!(alone.contains("the backup of log index 100, which is not in its folder"), "{alone}");
    let (_other, other) = replayed(&TestLog::random(68, SHAPE), 100);
    save(&other, None, backups.path());
    let wrong = backup::verify_backup(&changes).expect_err("another history").to_string();
    assert!(wrong.contains("it does not fit the backup that it continues"), "{wrong}");
}

#[test]
fn no_copy_of_the_ledger_stays_on_the_node() {
    let log = TestLog::random(69, SHAPE);
    let backups = temp_dir();
    let (root, state) = replayed(&log, 20);
    let copies = || [".snap", ".tmp"].map(|end| files_named(&root.path().join("snap"), end)).concat();
    save(&state, None, backups.path());
    save(&state, Some(10), backups.path());
    assert!(copies().is_empty(), "{:?}", copies());
    let snapshot = state.build_snapshot().expect("snapshot");
    for (_, path) in files_named(&snapshot.path.join("parts"), "") {
        let length = std::fs::read(&path).expect("a file").len();
        std::fs::write(&path, vec![0; length]).expect("corrupted");
    }
    assert!(BackupStream::open(&snapshot, None, "cluster".into(), 1, Stamp(0), None).is_err());
    assert!(copies().is_empty(), "{:?}", copies());
}
