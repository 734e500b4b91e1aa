//! Keys on disk against a plain set.

use super::*;
use crate::tests::memory_dir;
use ledger::state::HASHED_SET_BIT;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;

fn key(set: u8, number: u64, place: u8) -> StoredKey {
    let mut key = [0; 20];
    key[0] = set;
    key[1..9].copy_from_slice(&number.to_be_bytes());
    key[9] = place;
    key
}

fn manifest(file: u64) -> Manifest {
    Manifest { file, ..Manifest::default() }
}

fn open(dir: &Path, checkpoint: u64) -> (KeyStore, bool) {
    // Larger merges take several checkpoints.
    let keys = KeyStore {
        pace: MergePace { min_keys: 500, keys_per_change: 3 },
        ..KeyStore::open(dir).expect("a folder")
    };
    let is_complete = keys.load(&manifest(checkpoint)).expect("readable");
    (keys, is_complete)
}

/// Everything in the files.
fn all_keys(keys: &KeyStore) -> Result<BTreeSet<StoredKey>, Fault> {
    Ok(keys.runs().range(&[0; 20], &[u8::MAX; 20], usize::MAX, &BlockAccess::UNCACHED)?.into_iter().collect())
}

#[test]
fn keys_are_found_after_merges_and_restarts() {
    let dir = memory_dir();
    let mut rng = SmallRng::seed_from_u64(3);
    let mut model = BTreeSet::new();
    let (mut keys, is_complete) = open(dir.path(), 0);
    assert!(!is_complete, "there is nothing yet");
    keys.mark_complete();
    let mut max_runs = 0;
    let mut merging = 0;
    for checkpoint in 1..=120 {
        let mut changes = std::collections::BTreeMap::new();
        for _ in 0..rng.random_range(0..1_500) {
            let number = rng.random_range(0..3_000);
            match rng.random_range(0..4) {
                0 => changes.insert(key(HASHED_SET_BIT | 6, number << 40, rng.random_range(0..2)), true),
                1 => changes.insert(key(68, number, 0), false),
                _ => changes.insert(key(68, number, 0), true),
            };
        }
        for (key, is_added) in &changes {
            if *is_added {
                model.insert(*key)
            } else {
                model.remove(key)
            };
        }
        keys.write_changes(changes.into_iter().collect(), &Steps::default()).expect("written");
        keys.commit(&manifest(checkpoint)).expect("listed");
        max_runs = max_runs.max(keys.runs().0.len());
        merging += keys.merges.lock().len();
        if checkpoint % 9 == 0 {
            let (reopened, is_complete) = open(dir.path(), checkpoint);
            assert!(is_complete, "checkpoint {checkpoint}");
            keys = reopened;
        }
        assert!(all_keys(&keys).expect("whole") == model, "checkpoint {checkpoint}");
        let from = key(rng.random_range(60..70), rng.random_range(0..3_000), 0);
        let found = keys.runs().range(&from, &key(69, 0, 0), 7, &BlockAccess::UNCACHED).expect("whole");
        let until = key(69, 0, 0).max(from);
        assert!(found.iter().eq(model.range(from..until).take(7)), "checkpoint {checkpoint}");
        let hash = key(HASHED_SET_BIT | 6, rng.random_range(0..3_000) << 40, 0);
        let same_hash =
            model.range(hash..).take_while(|other| other[..HASH_PREFIX_LEN] == hash[..HASH_PREFIX_LEN]);
        assert!(
            keys.runs()
                .keys_with_same_hash(&hash, &BlockAccess::UNCACHED)
                .expect("whole")
                .iter()
                .eq(same_hash),
            "checkpoint {checkpoint}"
        );
    }
    assert!((2..=12).contains(&max_runs) && merging > 20, "{max_runs} runs, {merging} merges went on");
    let files = files::list(dir.path()).expect("a folder");
    assert!(files.len() <= 4 + 2 * max_runs, "{} files are left", files.len());
}

#[test]
fn a_range_after_the_last_key_of_its_set_reads_no_block() {
    let dir = memory_dir();
    let (keys, _) = open(dir.path(), 0);
    let changes =
        [66, 68].into_iter().flat_map(|set| (0..9_000).map(move |number| (key(set, number, 0), true)));
    keys.write_changes(changes.collect(), &Steps::default()).expect("written");
    // A tombstone counts as a key of its run.
    keys.write_changes(vec![(key(68, 8_999, 0), false)], &Steps::default()).expect("written");
    let rest =
        |set, number| keys.runs().range(&key(set, number, 0), &key(set + 1, 0, 0), 9, &BlockAccess::UNCACHED);
    assert_eq!(rest(66, 8_999).expect("whole"), [key(66, 8_999, 0)]);
    assert_eq!(rest(68, 8_998).expect("whole"), [key(68, 8_998, 0)]);
    assert!(rest(67, 0).expect("whole").is_empty());

    for run in keys.runs().0.iter() {
        std::fs::write(keys.run_path(run.number), []).expect("emptied");
    }
    assert!(rest(66, 8_999).is_err());
    for (set, number) in [(66, 9_000), (67, 0), (68, 9_000)] {
        assert!(rest(set, number).expect("nothing is read").is_empty());
    }
}

#[test]
fn damage_that_a_merge_meets_is_not_opened_again() {
    let dir = memory_dir();
    let (keys, _) = open(dir.path(), 0);
    keys.mark_complete();
    let add = |place| {
        keys.write_changes((0..100).map(|number| (key(68, number, place), true)).collect(), &Steps::default())
    };
    add(0).and_then(|()| keys.commit(&manifest(1))).expect("listed");
    let mut bytes = std::fs::read(keys.run_path(1)).expect("a run");
    bytes[20] ^= 1;
    std::fs::write(keys.run_path(1), bytes).expect("corrupted");
    assert!(open(dir.path(), 1).1, "a start reads no block");
    assert!(matches!(add(1), Err(Fault::Corrupt { .. })));
    assert!(!open(dir.path(), 1).1);
}

#[test]
fn any_damage_is_found_or_harmless() {
    let dir = memory_dir();
    let mut rng = SmallRng::seed_from_u64(5);
    let (keys, _) = open(dir.path(), 0);
    keys.mark_complete();
    let added = (0..900)
        .map(|number| (key(if number % 2 == 0 { 68 } else { HASHED_SET_BIT | 6 }, number << 40, 0), true));
    keys.write_changes(added.collect(), &Steps::default()).expect("written");
    keys.commit(&manifest(1)).expect("listed");
    let expected = all_keys(&keys).expect("whole");
    let mut found = 0;
    for (_, path) in files::list(dir.path()).expect("a folder") {
        let bytes = std::fs::read(&path).expect("a file");
        for round in 0..150 {
            let mut damaged = bytes.clone();
            let at = rng.random_range(0..bytes.len());
            match round {
                0..10 => damaged.truncate(at),
                _ => damaged[at] ^= 1 << rng.random_range(0..8),
            }
            std::fs::write(&path, &damaged).expect("written");
            let damaged = KeyStore::open(dir.path()).expect("a folder");
            let read = damaged.open_runs(&manifest(1)).and_then(|runs| {
                *damaged.runs.write() = runs;
                all_keys(&damaged)
            });
            match read {
                Ok(read) => assert!(read == expected, "{} at {at}: other keys", path.display()),
                Err(Fault::Corrupt { .. }) => found += 1,
                Err(other) => panic!("{other}"),
            }
        }
        std::fs::write(&path, &bytes).expect("written");
    }
    assert!(found > 400, "only {found} of 450 were found");
}

#[test]
fn keys_count_only_for_their_own_checkpoint_and_with_their_own_runs() {
    let written = |number: u64| {
        let dir = memory_dir();
        let (keys, _) = open(dir.path(), 0);
        keys.mark_complete();
        keys.write_changes(vec![(key(HASHED_SET_BIT | 6, number, 0), true)], &Steps::default())
            .expect("written");
        keys.commit(&manifest(1)).expect("listed");
        (dir, keys)
    };
    let log = Some(crate::LogId { term: 1, node: 1, index: 7 });
    let later = Manifest { applied: crate::Applied { log, ..Default::default() }, ..manifest(1) };
    let other = Manifest { digest: ledger::digest::Digest::of(b"other", b""), ..manifest(1) };
    for foreign in [later, other] {
        let (dir, keys) = written(1);
        assert!(open(dir.path(), 1).1);
        assert!(!keys.load(&foreign).expect("readable"), "{foreign:?}");
    }
    let (dir, keys) = written(1);
    let (_other, others) = written(2);
    std::fs::copy(others.run_path(1), keys.run_path(1)).expect("copied");
    assert!(!open(dir.path(), 1).1, "a whole run of the same length, with another key");
}

#[test]
fn the_keys_of_a_program_with_other_indexes_are_built_again() {
    let dir = memory_dir();
    let (keys, _) = open(dir.path(), 0);
    keys.mark_complete();
    keys.write_changes(vec![(key(68, 1, 0), true)], &Steps::default()).expect("written");
    keys.commit(&manifest(1)).expect("listed");
    assert!(open(dir.path(), 1).1);

    // Version 0.6.0 names no number of indexes.
    let runs: Vec<_> = keys.runs().0.iter().map(|run| (run.number, run.bytes, run.checksum)).collect();
    let owner = codec::encode(&(manifest(1).applied.index(), manifest(1).digest, runs));
    std::fs::write(keys.owner_path(1), with_checksum(owner)).expect("written");
    assert!(!open(dir.path(), 1).1);
}
