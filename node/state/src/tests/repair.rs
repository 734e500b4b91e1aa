//! Damage is found by scrubbing, and repaired with the bytes of another state.

use super::copies::{collect_into, log};
use super::damage::all_files;
use super::*;
use crate::recovery::salvage::{self, SalvagedSnapshot};

const END: u64 = 131;

/// A state with two snapshots and a later checkpoint, from before and after parts were compressed.
fn state_with_history(log: &TestLog) -> (tempfile::TempDir, State) {
    let root = memory_dir();
    let state = State::open(root.path(), small_settings()).expect("open");
    for upto in [40, 122] {
        log.replay(&state, upto).and_then(|()| state.build_snapshot()).expect("snapshot");
    }
    log.replay(&state, 126).and_then(|()| state.checkpoint()).expect("checkpoint");
    (root, state)
}

/// Scrubs all targets as a node does. Returns the damage that was not repaired.
fn scrub(state: &State, other: &State) -> Vec<(ScrubTarget, Fault)> {
    let mut unrepaired = Vec::new();
    for (target, _) in state.scrub_targets() {
        let mut scrub = state.scrub(target.clone());
        loop {
            match scrub.step() {
                Ok(ScrubStep::Read(_)) => {}
                Ok(ScrubStep::Done) => break,
                Ok(ScrubStep::NeedsRestart(damage)) | Err(damage) => {
                    unrepaired.push((target.clone(), damage))
                }
                Ok(ScrubStep::NeedsPeer(request, damage)) => {
                    let bytes = match request {
                        RepairRequest::Part(part) => other.parts_for_peer(&[part], &[], 1).remove(0),
                        RepairRequest::JournalRecords(from) => {
                            other.journal_bytes_for_peer(from, 1 << 20).expect("records")
                        }
                    };
                    if !scrub.repair_with(&bytes).expect("written")
                        && !scrub.repair_locally(&damage).expect("written")
                    {
                        unrepaired.push((target.clone(), damage));
                    }
                }
            }
        }
    }
    unrepaired
}

fn flip(path: &Path, at: usize, bytes: usize) {
    let mut damaged = std::fs::read(path).expect("read");
    damaged.iter_mut().skip(at).take(bytes).for_each(|byte| *byte ^= 4);
    files::overwrite(path, 0, &damaged).expect("written");
}

/// Flips a bit in the nth part of a state.
fn flip_part(dir: &Path, parts: &Parts, nth: usize) {
    let (name, _) =
        parts.names(&[], crate::store::parts::TRAILER_NAME, usize::MAX).expect("names").remove(nth);
    let place = parts.locate(&name).expect("read").expect("a part");
    flip(&dir.join("parts").join(crate::store::parts::file_name(place.file)), place.offset as usize, 1);
}

#[test]
fn damage_in_any_file_of_a_running_state_is_repaired_or_left_to_a_restart() {
    let log = log(71);
    let mut rng = SmallRng::seed_from_u64(71);
    let (root, state) = state_with_history(&log);
    let (_other, other) = state_with_history(&log);
    assert!(scrub(&state, &other).is_empty() && state.repair_count() == 0);
    let mut seen = BTreeMap::<String, u32>::new();
    for path in all_files(root.path()).into_iter().filter(|path| !path.to_string_lossy().contains("/index/"))
    {
        for bytes in [1, 1, 2_000] {
            // A snapshot may have been replaced.
            let Ok(original) = std::fs::read(&path) else { continue };
            let at = rng.random_range(0..original.len());
            flip(&path, at, bytes);
            let unrepaired = scrub(&state, &other);
            let what = format!("{bytes} at {at} of {}", path.display());
            let kind =
                path.parent().and_then(Path::file_name).expect("a folder").to_string_lossy().into_owned();
            let is_repaired = std::fs::read(&path).map_or(true, |now| now == original);
            assert!(unrepaired.is_empty() || ["pages", "keys"].contains(&&*kind), "{what}: {unrepaired:?}");
            assert!(is_repaired || kind != "journal", "{what}");
            *seen
                .entry(if is_repaired { kind } else { format!("{kind} stays: {}", !unrepaired.is_empty()) })
                .or_default() += 1;
            if !unrepaired.is_empty() {
                files::overwrite(&path, 0, &original).expect("written");
            }
        }
    }
    for kind in ["parts", "journal", "sm", "keys", "keys stays: true", "pages stays: true"] {
        assert!(seen.contains_key(kind), "{kind}: {seen:?}");
    }
    for (target, _) in state.scrub_targets() {
        assert!(!matches!(
            state.scrub(target).step(),
            Ok(ScrubStep::NeedsPeer(..) | ScrubStep::NeedsRestart(_))
        ));
    }
    snapshot::verify(&state.current_snapshot().expect("sound").expect("one").path, None).expect("whole");
    log.assert_journal_matches(&state, "mended").expect("the journal is whole");
    assert_recovers_after_restart(&log, root.path(), "mended");
}

#[test]
fn a_reader_waits_for_a_damaged_part_and_repairs_all_its_hard_links() {
    let log = log(72);
    let (root, state) = state_with_history(&log);
    let (_other, other) = state_with_history(&log);
    let parts = state.inner.store.read().parts();
    (1..40).for_each(|nth| flip_part(&root.path().join("sm/gen-1"), &parts, nth));
    state.set_part_fetcher(move |_, part| other.parts_for_peer(std::slice::from_ref(part), &[], 1).pop());
    log.assert_replays_to_end(&state, "mended while it is read");
    assert_eq!(state.repair_count(), 39);
    assert!(state.recovery_notes()[0].ends_with("mended from another node"));
    snapshot::verify(&state.current_snapshot().expect("sound").expect("one").path, None).expect("whole");
}

#[test]
fn a_state_that_cannot_be_opened_gets_only_its_damaged_parts_and_pages() {
    let log = log(73);
    let (root, state) = state_with_history(&log);
    let (_other, other) = state_with_history(&log);
    let next = temp_dir();
    let own = state.build_snapshot().expect("snapshot");
    let sent = other.build_snapshot().expect("snapshot");
    let parts = own.open_parts().expect("parts");
    flip_part(&own.path, &parts, 1);
    let page = &parts.pages()[4];
    let pages = own.path.join("pages").join(crate::store::parts::file_name(page.file));
    let at = std::fs::read(&pages)
        .expect("read")
        .windows(page.first_name.len())
        .rposition(|name| name == page.first_name);
    flip(&pages, at.expect("its first row"), 1);
    let (target, damage) =
        scrub(&state, &replayed(&log, 0).1).into_iter().nth(1).expect("the page stays damaged");
    state.stop_for_rebuild(&target, damage);
    copy_dir(root.path(), next.path());

    let fault = State::open(next.path(), small_settings()).err().expect("nothing whole is left");
    assert!(salvage::needs_snapshot(&fault, next.path()), "{fault}");
    salvage::seed_with_intact_parts(next.path()).expect("kept");
    let incoming = IncomingSnapshot::open_without_state(next.path(), &sent.list_path(), None).expect("begun");
    let (counts, collected) = collect_into(incoming, &sent, &[&other], usize::MAX).expect("collected");
    assert!((2..=129).contains(&counts[0]), "{counts:?} parts");
    salvage::replace_snapshots_with(&collected.expect("all parts")).expect("kept");
    log.assert_replays_to_end(&State::open(next.path(), small_settings()).expect("open"), "renewed");
}

#[test]
fn damaged_snapshots_of_stopped_nodes_complete_one_another() {
    let log = log(74);
    let roots = [5, 6].map(|nth| {
        let (root, state) = replayed(&log, END);
        let own = state.build_snapshot().expect("snapshot");
        flip_part(&own.path, &own.open_parts().expect("parts"), nth);
        root
    });
    let dirs = [roots[0].path(), roots[1].path()];
    let new = temp_dir();
    assert!(SalvagedSnapshot::newest(&dirs[..1]).expect("read").is_none());
    SalvagedSnapshot::newest(&dirs)
        .expect("read")
        .expect("each part is somewhere")
        .load(new.path())
        .expect("loaded");
    assert_eq!(State::open(new.path(), small_settings()).expect("open").applied().digest, log.at(END).digest);
}

#[test]
fn a_journal_without_its_mark_names_every_index_that_it_may_lack() {
    let log = log(75);
    let next = temp_dir();
    let (root, _state) = state_with_history(&log);
    copy_dir(root.path(), next.path());
    flip(&next.path().join("journal/MARK"), 3, 1);
    let state = State::open(next.path(), small_settings()).expect("open");
    assert!(state.recovery_notes()[0].contains("MARK"));
    let mut from = 1;
    let mut entries = Vec::new();
    while from <= 126 {
        let page = state.journal_read(from, usize::MAX).expect("read");
        assert!(page.missing.is_none_or(|(first, last)| log.records(first, last).is_empty()));
        assert!(page.entries.is_sorted_by(|one, next| one.index + 1 == next.index));
        from = page.next;
        entries.extend(page.entries);
    }
    assert!(entries == log.records(1, 126));
}
