//! Damage is found by scrubbing, and mended with the bytes of another state.

use super::copies::{collect_into, log};
use super::damage::all_files;
use super::*;
use crate::renewal::{self, Remnant};

const END: u64 = 131;

/// A state with two snapshots and a later checkpoint, from before and after parts were compressed.
fn lived(log: &TestLog) -> (tempfile::TempDir, State) {
    let root = memory();
    let state = State::open(root.path(), small()).expect("open");
    for upto in [40, 122] {
        log.replay(&state, upto).and_then(|()| state.build_snapshot()).expect("snapshot");
    }
    log.replay(&state, 126).and_then(|()| state.checkpoint()).expect("checkpoint");
    (root, state)
}

/// Scrubs all pieces as a node does. Returns the damage that stays.
fn scrub(state: &State, other: &State) -> Vec<(Piece, Fault)> {
    let mut stays = Vec::new();
    for (piece, _) in state.pieces() {
        let mut scrub = state.scrub(piece.clone());
        loop {
            match scrub.step() {
                Ok(Scrubbed::Read(_)) => {}
                Ok(Scrubbed::Done) => break,
                Ok(Scrubbed::Lost(damage)) | Err(damage) => stays.push((piece.clone(), damage)),
                Ok(Scrubbed::Wanted(want, damage)) => {
                    let bytes = match want {
                        Want::Part(part) => other.parts_for(&[part], &[], 1).remove(0),
                        Want::Records(from) => other.journal_records(from, 1 << 20).expect("records"),
                    };
                    if !scrub.supply(&bytes).expect("written") && !scrub.do_without(&damage).expect("written")
                    {
                        stays.push((piece.clone(), damage));
                    }
                }
            }
        }
    }
    stays
}

fn flip(path: &Path, at: usize, bytes: usize) {
    let mut hurt = std::fs::read(path).expect("read");
    hurt.iter_mut().skip(at).take(bytes).for_each(|byte| *byte ^= 4);
    files::overwrite(path, 0, &hurt).expect("written");
}

/// Flips a bit in the nth part of a state.
fn flip_part(dir: &Path, parts: &Parts, nth: usize) {
    let (name, _) = parts.names(&[], crate::parts::END, usize::MAX).expect("names").remove(nth);
    let place = parts.place(&name).expect("read").expect("a part");
    flip(&dir.join("parts").join(crate::parts::file_name(place.file)), place.at as usize, 1);
}

#[test]
fn damage_in_any_file_of_a_running_state_is_mended_or_left_to_a_new_start() {
    let log = log(71);
    let mut rng = SmallRng::seed_from_u64(71);
    let (root, state) = lived(&log);
    let (_other, other) = lived(&log);
    assert!(scrub(&state, &other).is_empty() && state.repairs() == 0);
    let mut seen = BTreeMap::<String, u32>::new();
    for path in all_files(root.path()).into_iter().filter(|path| !path.to_string_lossy().contains("/index/"))
    {
        for bytes in [1, 1, 2_000] {
            // A snapshot may have been replaced.
            let Ok(whole) = std::fs::read(&path) else { continue };
            let at = rng.random_range(0..whole.len());
            flip(&path, at, bytes);
            let stays = scrub(&state, &other);
            let what = format!("{bytes} at {at} of {}", path.display());
            let kind =
                path.parent().and_then(Path::file_name).expect("a folder").to_string_lossy().into_owned();
            let is_mended = std::fs::read(&path).map_or(true, |now| now == whole);
            assert!(stays.is_empty() || ["pages", "keys"].contains(&&*kind), "{what}: {stays:?}");
            assert!(is_mended || kind != "journal", "{what}");
            *seen
                .entry(if is_mended { kind } else { format!("{kind} stays: {}", !stays.is_empty()) })
                .or_default() += 1;
            if !stays.is_empty() {
                files::overwrite(&path, 0, &whole).expect("written");
            }
        }
    }
    for kind in ["parts", "journal", "sm", "keys", "keys stays: true", "pages stays: true"] {
        assert!(seen.contains_key(kind), "{kind}: {seen:?}");
    }
    for (piece, _) in state.pieces() {
        assert!(!matches!(state.scrub(piece).step(), Ok(Scrubbed::Wanted(..) | Scrubbed::Lost(_))));
    }
    snapshot::verify(&state.current_snapshot().expect("sound").expect("one").path, None).expect("whole");
    log.must_be_told_by(&state, "mended").expect("the journal is whole");
    next_life_must_reach_the_end(&log, root.path(), "mended");
}

#[test]
fn a_reader_waits_for_a_damaged_part_and_mends_all_its_names() {
    let log = log(72);
    let (root, state) = lived(&log);
    let (_other, other) = lived(&log);
    let parts = state.inner.store.read().parts();
    (1..40).for_each(|nth| flip_part(&root.path().join("sm/gen-1"), &parts, nth));
    state.fetch_parts_with(move |_, part| other.parts_for(std::slice::from_ref(part), &[], 1).pop());
    log.must_lead_to_the_end(&state, "mended while it is read");
    assert_eq!(state.repairs(), 39);
    assert!(state.recovery_notes()[0].ends_with("mended from another node"));
    snapshot::verify(&state.current_snapshot().expect("sound").expect("one").path, None).expect("whole");
}

#[test]
fn a_state_that_cannot_be_opened_gets_only_its_damaged_parts_and_pages() {
    let log = log(73);
    let (root, state) = lived(&log);
    let (_other, other) = lived(&log);
    let next = folder();
    let own = state.build_snapshot().expect("snapshot");
    let sent = other.build_snapshot().expect("snapshot");
    let (_, parts) = own.by_parts().expect("parts");
    flip_part(&own.path, &parts, 1);
    let page = &parts.pages()[4];
    let pages = own.path.join("pages").join(crate::parts::file_name(page.file));
    let at =
        std::fs::read(&pages).expect("read").windows(page.first.len()).rposition(|name| name == page.first);
    flip(&pages, at.expect("its first row"), 1);
    let (piece, damage) =
        scrub(&state, &replayed(&log, 0).1).into_iter().nth(1).expect("the page stays damaged");
    state.start_anew(&piece, damage);
    copy_dir(root.path(), next.path());

    let fault = State::open(next.path(), small()).err().expect("nothing whole is left");
    assert!(renewal::needs_snapshot(&fault, next.path()), "{fault}");
    renewal::keep_sound_parts(next.path()).expect("kept");
    let incoming =
        Incoming::without_state(next.path(), &sent.by_parts().expect("a list").0, None).expect("begun");
    let (counts, collected) = collect_into(incoming, &sent, &[&other], usize::MAX).expect("collected");
    assert!((2..=129).contains(&counts[0]), "{counts:?} parts");
    renewal::keep_only(&collected.expect("all parts")).expect("kept");
    log.must_lead_to_the_end(&State::open(next.path(), small()).expect("open"), "renewed");
}

#[test]
fn damaged_snapshots_of_stopped_nodes_complete_one_another() {
    let log = log(74);
    let roots = [5, 6].map(|nth| {
        let (root, state) = replayed(&log, END);
        let own = state.build_snapshot().expect("snapshot");
        flip_part(&own.path, &own.by_parts().expect("parts").1, nth);
        root
    });
    let dirs = [roots[0].path(), roots[1].path()];
    let new = folder();
    assert!(Remnant::newest(&dirs[..1]).expect("read").is_none());
    Remnant::newest(&dirs).expect("read").expect("each part is somewhere").load(new.path()).expect("loaded");
    assert_eq!(State::open(new.path(), small()).expect("open").applied().digest, log.at(END).digest);
}

#[test]
fn a_journal_without_its_mark_names_every_index_that_it_may_lack() {
    let log = log(75);
    let next = folder();
    let (root, _state) = lived(&log);
    copy_dir(root.path(), next.path());
    flip(&next.path().join("journal/MARK"), 3, 1);
    let state = State::open(next.path(), small()).expect("open");
    assert!(state.recovery_notes()[0].contains("MARK"));
    let mut from = 1;
    let mut told = Vec::new();
    while from <= 126 {
        let page = state.journal_read(from, usize::MAX).expect("read");
        assert!(page.missing.is_none_or(|(first, last)| log.records(first, last).is_empty()));
        assert!(page.entries.is_sorted_by(|one, next| one.index + 1 == next.index));
        from = page.next;
        told.extend(page.entries);
    }
    assert!(told == log.records(1, 126));
}
