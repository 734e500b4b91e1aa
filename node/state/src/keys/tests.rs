//! Keys on disk against a plain set.

use super::*;
use crate::tests::memory;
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

fn open(dir: &Path, checkpoint: u64) -> (KeyFiles, bool) {
    // Larger merges take several checkpoints.
    let keys = KeyFiles { pace: (500, 3), ..KeyFiles::open(dir).expect("a folder") };
    let is_whole = keys.load(&manifest(checkpoint)).expect("readable");
    (keys, is_whole)
}

/// Everything in the files.
fn all(keys: &KeyFiles) -> Result<BTreeSet<StoredKey>, Fault> {
    Ok(keys.runs().range(&[0; 20], &[u8::MAX; 20], usize::MAX)?.into_iter().collect())
}

#[test]
fn keys_are_found_after_merges_and_restarts() {
    let dir = memory();
    let mut rng = SmallRng::seed_from_u64(3);
    let mut model = BTreeSet::new();
    let (mut keys, is_whole) = open(dir.path(), 0);
    assert!(!is_whole, "there is nothing yet");
    keys.is_built();
    let mut most = 0;
    let mut merging = 0;
    for checkpoint in 1..=120 {
        let mut changes = std::collections::BTreeMap::new();
        for _ in 0..rng.random_range(0..1_500) {
            let number = rng.random_range(0..3_000);
            match rng.random_range(0..4) {
                0 => changes.insert(key(HASHED | 6, number << 40, rng.random_range(0..2)), true),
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
        keys.change(changes.into_iter().collect(), &Steps::default()).expect("written");
        keys.commit(&manifest(checkpoint)).expect("listed");
        most = most.max(keys.runs().0.len());
        merging += keys.merges.lock().len();
        if checkpoint % 9 == 0 {
            let (again, is_whole) = open(dir.path(), checkpoint);
            assert!(is_whole, "checkpoint {checkpoint}");
            keys = again;
        }
        assert!(all(&keys).expect("whole") == model, "checkpoint {checkpoint}");
        let from = key(rng.random_range(60..70), rng.random_range(0..3_000), 0);
        let found = keys.runs().range(&from, &key(69, 0, 0), 7).expect("whole");
        let until = key(69, 0, 0).max(from);
        assert!(found.iter().eq(model.range(from..until).take(7)), "checkpoint {checkpoint}");
        let hash = key(HASHED | 6, rng.random_range(0..3_000) << 40, 0);
        let alike = model.range(hash..).take_while(|other| other[..ALIKE] == hash[..ALIKE]);
        assert!(keys.runs().alike(&hash).expect("whole").iter().eq(alike), "checkpoint {checkpoint}");
    }
    assert!((2..=12).contains(&most) && merging > 20, "{most} runs, {merging} merges went on");
    let files = files::list(dir.path()).expect("a folder");
    assert!(files.len() <= 4 + 2 * most, "{} files are left", files.len());
}

#[test]
fn damage_that_a_merge_meets_is_not_opened_again() {
    let dir = memory();
    let (keys, _) = open(dir.path(), 0);
    keys.is_built();
    let add = |place| {
        keys.change((0..100).map(|number| (key(68, number, place), true)).collect(), &Steps::default())
    };
    add(0).and_then(|()| keys.commit(&manifest(1))).expect("listed");
    let mut bytes = std::fs::read(keys.run_path(1)).expect("a run");
    bytes[20] ^= 1;
    std::fs::write(keys.run_path(1), bytes).expect("hurt");
    assert!(open(dir.path(), 1).1, "a start reads no block");
    assert!(matches!(add(1), Err(Fault::Corrupt { .. })));
    assert!(!open(dir.path(), 1).1);
}

#[test]
fn any_damage_is_found_or_harmless() {
    let dir = memory();
    let mut rng = SmallRng::seed_from_u64(5);
    let (keys, _) = open(dir.path(), 0);
    keys.is_built();
    let added =
        (0..900).map(|number| (key(if number % 2 == 0 { 68 } else { HASHED | 6 }, number << 40, 0), true));
    keys.change(added.collect(), &Steps::default()).expect("written");
    keys.commit(&manifest(1)).expect("listed");
    let whole = all(&keys).expect("whole");
    let mut found = 0;
    for (_, path) in files::list(dir.path()).expect("a folder") {
        let bytes = std::fs::read(&path).expect("a file");
        for round in 0..150 {
            let mut hurt = bytes.clone();
            let at = rng.random_range(0..bytes.len());
            match round {
                0..10 => hurt.truncate(at),
                _ => hurt[at] ^= 1 << rng.random_range(0..8),
            }
            std::fs::write(&path, &hurt).expect("written");
            let hurt = KeyFiles::open(dir.path()).expect("a folder");
            let read = hurt.runs_of(&manifest(1)).and_then(|runs| {
                *hurt.runs.write() = runs;
                all(&hurt)
            });
            match read {
                Ok(read) => assert!(read == whole, "{} at {at}: other keys", path.display()),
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
        let dir = memory();
        let (keys, _) = open(dir.path(), 0);
        keys.is_built();
        keys.change(vec![(key(HASHED | 6, number, 0), true)], &Steps::default()).expect("written");
        keys.commit(&manifest(1)).expect("listed");
        (dir, keys)
    };
    let log = Some(crate::LogId { term: 1, node: 1, index: 7 });
    let later = Manifest { applied: crate::Applied { log, ..Default::default() }, ..manifest(1) };
    let other = Manifest { digest: ledger::digest::Digest::of(b"other", b""), ..manifest(1) };
    for stranger in [later, other] {
        let (dir, keys) = written(1);
        assert!(open(dir.path(), 1).1);
        assert!(!keys.load(&stranger).expect("readable"), "{stranger:?}");
    }
    let (dir, keys) = written(1);
    let (_other, others) = written(2);
    std::fs::copy(others.run_path(1), keys.run_path(1)).expect("copied");
    assert!(!open(dir.path(), 1).1, "a whole run of the same length, with another key");
}

#[test]
fn version_0_2_0_reads_our_lists_and_we_read_its_own() {
    let dir = memory();
    let (keys, _) = open(dir.path(), 0);
    keys.is_built();
    keys.change(vec![(key(68, 1, 0), true)], &Steps::default()).expect("written");
    keys.commit(&manifest(1)).expect("listed");
    assert_eq!(std::fs::read(keys.list_path(1)).expect("a list"), sealed(codec::encode(&vec![1u64])));
    std::fs::remove_file(keys.owner_path(1)).expect("removed");
    assert!(open(dir.path(), 1).1, "an upgrade builds no indexes");
}
