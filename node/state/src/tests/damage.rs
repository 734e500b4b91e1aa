//! Corruption of a stopped node's files: it is reported or harmless, and never gives a wrong record. Lost
//! folders are rebuilt.

use super::*;
use std::sync::atomic::AtomicBool;

const SHAPE: Shape = Shape { entries: 100, persons: 100, steps: 6 };

/// A directory with a bit of everything: two snapshots, files of parts, journal segments. It is as it was at
/// this step of the last checkpoint.
fn at_rest(log: &TestLog, copied_at: &'static str) -> tempfile::TempDir {
    let root = temp_dir();
    let image = memory_dir();
    let from = root.path().to_path_buf();
    let to = image.path().to_path_buf();
    let armed = Arc::new(AtomicBool::new(false));
    let trigger = armed.clone();
    let steps = Steps::new(move |step| {
        if step == copied_at && trigger.swap(false, Ordering::Relaxed) {
            copy_dir(&from, &to);
        }
    });
    let state = State::open(root.path(), StateSettings { steps, ..small_settings() }).expect("open");
    for upto in [30, 60, 80] {
        log.replay(&state, upto).expect("apply");
        if upto == 80 {
            state.checkpoint().expect("checkpoint");
        } else {
            state.build_snapshot().expect("snapshot");
        }
    }
    log.replay(&state, 95).expect("apply");
    armed.store(true, Ordering::Relaxed);
    state.checkpoint().expect("checkpoint");
    assert!(!armed.load(Ordering::Relaxed), "no {copied_at}");
    image
}

pub(super) fn all_files(dir: &Path) -> Vec<PathBuf> {
    let found = files::list(dir).expect("a folder").into_iter();
    found.flat_map(|(_, path)| if path.is_dir() { all_files(&path) } else { vec![path] }).collect()
}

/// Opens a damaged directory. Whatever is served must be right. Returns true if something was rebuilt.
fn check_damaged_dir(log: &TestLog, dir: &Path, what: &str) -> bool {
    let state = match State::open(dir, small_settings()) {
        Ok(state) => state,
        Err(fault) => {
            let text = fault.to_string();
            assert!(matches!(fault, Fault::Corrupt { .. } | Fault::WrongDirectory { .. }), "{what}: {text}");
            assert!(text.contains(&*dir.to_string_lossy()) && text.contains("next: "), "{what}: {text}");
            return false;
        }
    };
    log.assert_replays_to_end(&state, what);
    if let Err(fault) = log.assert_journal_matches(&state, what) {
        assert!(matches!(fault, Fault::Corrupt { .. }), "{what}: {fault}");
    }
    !state.recovery_notes().is_empty()
}

/// The storage tests (`tests/tests/storage.rs`) damage all other files, but they have no sled.
#[test]
fn a_lost_file_and_any_damage_to_sled_are_reported_or_harmless() {
    let log = TestLog::random(31, SHAPE);
    let mut rng = SmallRng::seed_from_u64(4);
    // Each file of sled is deleted, cut, and then has bits flipped.
    let sled_rounds =
        std::env::var("GONGJI_TEST_SLED_ROUNDS").map_or(4, |text| text.parse().expect("a number"));
    let mut rebuilt = 0;
    for copied_at in ["checkpoint renamed", "index synced", "manifest synced"] {
        let image = at_rest(&log, copied_at);
        for path in all_files(image.path()) {
            let relative = path.strip_prefix(image.path()).expect("within");
            let original = std::fs::read(&path).expect("a file");
            let is_sled = relative.starts_with("sm/gen-1/index") && !original.is_empty();
            for round in 0..if is_sled { sled_rounds } else { 1 } {
                let damaged = memory_dir();
                copy_dir(image.path(), damaged.path());
                let victim = damaged.path().join(relative);
                if round == 0 {
                    std::fs::remove_file(victim).expect("removed");
                } else {
                    let mut bytes = original.clone();
                    let at = rng.random_range(0..original.len());
                    match round {
                        1 => bytes.truncate(at),
                        _ => bytes[at] ^= 1 << rng.random_range(0..8),
                    }
                    std::fs::write(victim, bytes).expect("written");
                }
                let what = format!("{copied_at}: {}, round {round}", relative.display());
                rebuilt += usize::from(check_damaged_dir(&log, damaged.path(), &what));
            }
        }
    }
    assert!(rebuilt > 10, "{rebuilt} rebuilt");
}

#[test]
fn damage_that_a_checkpoint_meets_is_rebuilt_at_the_next_start() {
    let log = TestLog::random(37, SHAPE);
    let (root, state) = replayed(&log, 30);
    state.checkpoint().expect("checkpoint");
    log.replay(&state, 40).expect("apply");
    for (_, path) in files_named(&root.path().join("sm/gen-1/pages"), "") {
        std::fs::write(path, b"damaged").expect("corrupted");
    }
    assert!(matches!(state.checkpoint(), Err(Fault::Corrupt { .. })));
    assert!(state.inner.store.read().is_marked_damaged());
    assert_recovers_after_restart(&log, root.path(), "rebuilt");
}

#[test]
fn a_lost_folder_is_rebuilt() {
    let log = TestLog::random(32, SHAPE);
    let image = at_rest(&log, "manifest synced");
    let lose = |what: &dyn Fn(&Path)| {
        let damaged = memory_dir();
        copy_dir(image.path(), damaged.path());
        what(damaged.path());
        let state = State::open(damaged.path(), small_settings()).expect("open");
        let notes = state.recovery_notes();
        let index = state.applied().index();
        log.assert_replays_to_end(&state, "rebuilt");
        (notes.join("\n"), index)
    };
    let remove = |path: PathBuf| std::fs::remove_dir_all(path).expect("removed");
    let (notes, index) = lose(&|dir| remove(dir.join("sm")));
    assert!(notes.contains("sm/ is gone") && index == 60, "{index} {notes}");
    let (notes, index) = lose(&|dir| {
        remove(dir.join("sm"));
        remove(dir.join("snap"));
    });
    assert!(index == 0, "{index} {notes}");
    for part in ["sm/gen-1", "sm/gen-1/index", "sm/gen-1/parts", "sm/gen-1/pages"] {
        let (notes, index) = lose(&|dir| remove(dir.join(part)));
        assert!(notes.contains("rebuilt from the newest snapshot") && index == 60, "{part}: {index} {notes}");
    }
    let (notes, index) =
        lose(&|dir| std::fs::write(dir.join("sm").join("CURRENT"), "gen-1\n").expect("written"));
    assert!(notes.contains("CURRENT") && index == 60, "{index} {notes}");
    let (notes, index) = lose(&|dir| remove(dir.join("journal")));
    assert_eq!(index, 95, "{notes}");
    // Older but whole: the snapshot is ahead, and the log may be gone up to it.
    let (old, state) = replayed(&log, 20);
    state.checkpoint().expect("checkpoint");
    state.close();
    let (notes, index) = lose(&|dir| {
        remove(dir.join("sm"));
        copy_dir(&old.path().join("sm"), &dir.join("sm"));
    });
    assert!(notes.contains("sm/gen-1 stands at 20") && notes.contains(".pages at 60"), "{notes}");
    assert_eq!(index, 60, "{notes}");
}

#[test]
fn a_node_whose_snapshot_shares_the_damage_does_not_open_alone() {
    let log = TestLog::random(38, SHAPE);
    let (root, state) = replayed(&log, 100);
    let next = temp_dir();
    state.build_snapshot().expect("snapshot");
    let (_, path) = files_named(&root.path().join("sm/gen-1/parts"), "").pop().expect("a file");
    let mut bytes = std::fs::read(&path).expect("read");
    let half = bytes.len() / 2;
    bytes[half..].fill(0);
    std::fs::write(&path, bytes).expect("corrupted");
    assert!(state.check_disk(&|_| true).is_err());
    copy_dir(root.path(), next.path());
    for _ in 0..2 {
        let fault = State::open(next.path(), small_settings()).err().expect("nothing whole is left");
        assert_eq!(fault.hint(), snapshot::DAMAGED_SNAPSHOT_HINT, "{fault}");
        assert!(!next.path().join("sm/gen-2").exists(), "a start leaves nothing behind");
    }
}

#[test]
fn a_snapshot_that_is_damaged_or_of_another_cluster_is_not_installed() {
    let log = TestLog::random(33, SHAPE);
    let (_leader, source) = replayed(&log, 50);
    let (follower_dir, state) = replayed(&log, 10);
    let sent = source.build_snapshot().expect("snapshot");
    let bytes = std::fs::read(single_file(&sent).expect("a file")).expect("snapshot");
    let mut rng = SmallRng::seed_from_u64(9);
    let part = state.receive_path("../../../etc/passwd");
    assert_eq!(
        part.parent(),
        Some(follower_dir.path().join("snap").as_path()),
        "an id never leaves the folder"
    );
    for _ in 0..300 {
        let mut damaged = bytes.clone();
        match rng.random_range(0..4) {
            0 => damaged.truncate(rng.random_range(0..bytes.len())),
            1 => damaged.push(0),
            _ => {
                let at = rng.random_range(0..bytes.len());
                damaged[at] ^= 1 << rng.random_range(0..8);
            }
        }
        std::fs::write(&part, damaged).expect("received");
        let fault = state.install_snapshot(&part).expect_err("a damaged snapshot");
        assert!(matches!(fault, Fault::Corrupt { .. }), "{fault}");
    }
    std::fs::write(&part, &bytes).expect("received");
    let foreign =
        State::open(temp_dir().path(), StateSettings { cluster: Some([8; 16]), ..small_settings() })
            .expect("open");
    let fault = foreign.install_snapshot(&part).expect_err("another cluster's");
    assert!(matches!(fault, Fault::WrongDirectory { .. }), "{fault}");
    assert_eq!(state.applied(), log.at(10), "nothing was changed");
    state.install_snapshot(&part).expect("the whole one");
    log.assert_replays_to_end(&state, "installed");
}

#[test]
fn after_a_write_fault_nothing_more_is_accepted() {
    let log = TestLog::random(34, SHAPE);
    let (root, state) = replayed(&log, 20);
    state.checkpoint().expect("checkpoint");
    log.replay(&state, 30).expect("apply");
    let obstacle = root.path().join("sm/gen-1/parts/0000000003.tmp");
    std::fs::create_dir(&obstacle).expect("an obstacle");
    let first = state.checkpoint().expect_err("the parts cannot be written");
    assert!(matches!(first, Fault::Io { .. }) && first.to_string().contains("0000000003.tmp"), "{first}");
    std::fs::remove_dir(&obstacle).expect("removed");
    for again in [
        state.checkpoint().expect_err("poisoned"),
        log.replay(&state, 31).expect_err("poisoned"),
        state.build_snapshot().expect_err("poisoned"),
        state.current_snapshot().expect_err("poisoned"),
    ] {
        assert_eq!(again.to_string(), first.to_string());
    }
    assert_recovers_after_restart(&log, root.path(), "after a restart");
}

/// Needs the right to mount: `cargo test --workspace --lib a_full_disk -- --ignored`.
#[test]
#[ignore = "needs root, to mount a small disk"]
fn a_full_disk_is_reported_and_loses_nothing() {
    let log = TestLog::random(35, Shape { entries: 100, persons: 2000, steps: 300 });
    let root = temp_dir();
    let mounted = std::process::Command::new("mount")
        .args(["-t", "tmpfs", "-o", "size=2m", "tmpfs"])
        .arg(root.path())
        .status();
    assert!(mounted.is_ok_and(|status| status.success()), "no right to mount");
    let mut filled = None;
    {
        let state = State::open(root.path(), small_settings()).expect("open");
        for upto in (10..=100).step_by(10) {
            let done = log.replay(&state, upto).and_then(|()| state.build_snapshot().map(drop));
            if let Err(fault) = done {
                filled = Some(fault);
                break;
            }
        }
        let again = state.checkpoint().expect_err("poisoned");
        assert_eq!(filled.as_ref().map(ToString::to_string), Some(again.to_string()));
    }
    let next = temp_dir();
    copy_dir(root.path(), next.path());
    drop(std::process::Command::new("umount").arg(root.path()).status());
    let text = filled.expect("2 MiB are not enough").to_string();
    assert!(text.contains("next: df -h"), "{text}");
    println!("{text}");
    let state = State::open(next.path(), small_settings()).expect("open with room");
    println!("stands at {}, {:?}", state.applied().index(), state.recovery_notes());
    log.assert_replays_to_end(&state, "with room again");
}

#[test]
fn the_keys_of_an_earlier_checkpoint_decide_nothing() {
    let log = TestLog::random(36, SHAPE);
    for ends in [&[".runs"][..], &[".runs", ".owner"]] {
        let (root, state) = replayed(&log, 30);
        state.checkpoint().expect("checkpoint");
        log.replay(&state, 70).and_then(|()| state.checkpoint()).expect("checkpoint");
        for end in ends {
            let found = files_named(&root.path().join("sm/gen-1/keys"), end);
            std::fs::copy(&found[0].1, &found[1].1).expect("copied");
        }
        assert_recovers_after_restart(&log, root.path(), &format!("{ends:?}"));
    }
}
