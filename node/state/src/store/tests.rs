//! The store alone, against a plain map of the parts that it must hold.

use super::*;
use crate::LogId;
use crate::store::block_id::BlockKind;
use crate::store::blocks::BlockAccess;
use crate::store::parts::MAX_SMALL_FILES;
use crate::tests::{copy_dir, memory_dir};
use ledger::digest::Digest;
use ledger::state::LEDGER_TABLE;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::os::unix::fs::FileExt;

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

/// Opens a store as a start does.
fn open(dir: &Path) -> Store {
    // sled lets go of its folder a moment after it was closed.
    let store = loop {
        match Store::open(dir, 1, 4 << 20) {
            Err(fault) if Store::is_busy(&fault) => std::thread::yield_now(),
            opened => break opened.expect("open"),
        }
    };
    if [HEAD_KEY, TRAILER_NAME].iter().any(|key| store.index.get(key).expect("read").is_some()) {
        stored_parts(&store).expect("whole");
    }
    store
}

/// The parts in a store. The digests must be right.
fn stored_parts(store: &Store) -> Result<Rows, Fault> {
    let mut found = Rows::new();
    store.recover(&Steps::default())?;
    store.parts().for_each(&mut |name, bytes| {
        found.insert(name.to_vec(), bytes.to_vec());
        Ok(())
    })?;
    Ok(found)
}

/// The manifest of the last checkpoint, or an empty one.
fn manifest(store: &Store) -> Manifest {
    let head: Option<StoreHead> = store.read_checked_row(HEAD_KEY, "head").expect("read");
    head.map(|head| head.manifest).unwrap_or_default()
}

/// Replaces the head by the rows that version 0.1.0 has written.
fn write_legacy_rows(store: &Store, rows: &Rows) {
    let location = |name| store.parts().locate(name).expect("read").map(|location| codec::encode(&location));
    let mut changes: Vec<KvChange> = rows.keys().map(|name| (name.clone(), location(name))).collect();
    changes.push((TRAILER_NAME.to_vec(), Some(with_checksum(codec::encode(&manifest(store))))));
    changes.push((HEAD_KEY.to_vec(), None));
    store.index.write_batch(changes).and_then(|()| store.index.sync()).expect("written");
}

/// Writes these parts as the next checkpoint, and notes them in a map.
fn write(store: &Store, rows: &mut Rows, parts: &[(u8, Option<Vec<u8>>)]) {
    let last = manifest(store);
    let log = Some(LogId { term: 1, node: 1, index: last.applied.index() + 1 });
    let mut checkpoint =
        store.begin_checkpoint(&last, &Applied { log, ..Applied::default() }).expect("begun");
    for (name, bytes) in parts {
        checkpoint.write_part(&[*name], bytes.as_deref()).expect("written");
        match bytes {
            Some(bytes) => rows.insert(vec![*name], bytes.clone()),
            None => rows.remove(&vec![*name]),
        };
    }
    let manifest = checkpoint.finish(&Steps::default()).expect("entered");
    store.compact(manifest, &Steps::default()).expect("compacted");
}

fn files(dir: &Path) -> BTreeSet<u64> {
    let files = files::list(&dir.join("parts")).expect("a folder");
    files.iter().map(|(name, _)| name.parse().expect("a number")).collect()
}

#[test]
fn what_was_written_last_is_held_and_files_without_it_are_removed() {
    let dir = memory_dir();
    let mut rows = Rows::new();
    let mut rng = SmallRng::seed_from_u64(1);
    let mut store = open(dir.path());
    let mut max_files = 0;
    for round in 1..=300 {
        let names: BTreeSet<u8> = (0..rng.random_range(1..5)).map(|_| rng.random_range(0..250)).collect();
        let mut bytes =
            || (rng.random_range(0..4) > 0).then(|| vec![rng.random(); rng.random_range(1..20_000)]);
        let parts: Vec<_> = names.into_iter().map(|name| (name, bytes())).collect();
        write(&store, &mut rows, &parts);
        max_files = max_files.max(files(dir.path()).len());
        if round % 20 == 0 {
            drop(store);
            store = open(dir.path());
            assert!(stored_parts(&store).expect("whole") == rows, "round {round}");
        }
        let known = store.parts().summary().live;
        assert!(known.iter().map(|live| live.file).eq(files(dir.path())), "round {round}: other files");
        let live: u64 = known.iter().map(|live| live.bytes).sum();
        assert_eq!(live, rows.values().map(|bytes| bytes.len() as u64).sum::<u64>(), "round {round}");
    }
    assert!((MAX_SMALL_FILES / 2..=MAX_SMALL_FILES + 1).contains(&max_files), "{max_files} files");
}

#[test]
fn legacy_rows_are_migrated_only_if_they_add_up() {
    let dir = memory_dir();
    let mut rows = Rows::new();
    let store = open(dir.path());
    write(&store, &mut rows, &[(1, Some(vec![1; 100])), (2, Some(vec![2; 100]))]);
    let manifest = manifest(&store);
    write_legacy_rows(&store, &rows);
    let row = store.index.get(&[1]).expect("read");
    let put =
        |name: &[u8], row: Option<Vec<u8>>| store.index.write_batch(vec![(name.to_vec(), row)]).expect("put");
    let refused = || stored_parts(&store).expect_err("it is not whole").to_string();
    put(PAGE_KEYS_START, None);
    put(&[1], None);
    assert!(refused().contains("do not have the digest of index 1"), "{}", refused());
    put(&[1], row);
    assert!(stored_parts(&store).expect("the rows make the page again") == rows);
    assert_eq!([TRAILER_NAME, &[1]].map(|name| store.index.get(name).expect("read")), [None, None]);
    write_legacy_rows(&store, &rows);
    let other = Manifest { digest: manifest.digest.plus(Digest::of(b"more", b"")), ..manifest };
    let bytes = codec::encode(&other);
    put(TRAILER_NAME, Some(bytes.clone()));
    assert!(refused().contains("manifest: its checksum"), "{}", refused());
    put(TRAILER_NAME, Some(with_checksum(bytes)));
    assert!(refused().contains("do not have the digest of index 1"), "{}", refused());
}

#[test]
fn a_list_of_keys_counts_only_with_its_owner() {
    for (has_owner, has_head) in [(true, false), (false, true), (false, false)] {
        let dir = memory_dir();
        let store = open(dir.path());
        store.keys.mark_complete();
        let mut rows = Rows::new();
        write(&store, &mut rows, &[(1, Some(vec![1; 100]))]);
        if !has_owner {
            std::fs::remove_file(dir.path().join("keys/0000000001.owner")).expect("removed");
        }
        if !has_head {
            // Version 0.1.0 writes neither heads nor keys.
            write_legacy_rows(&store, &rows);
        }
        // The first start may crash before it looks at the keys.
        store.recover(&Steps::default()).expect("whole");
        let manifest = store.recover(&Steps::default()).expect("whole");
        assert_eq!(store.keys.load(&manifest).expect("readable"), has_owner);
    }
}

#[test]
fn a_cache_miss_takes_no_other_bytes_for_a_part_and_needs_no_checksum() {
    let dir = memory_dir();
    let store = open(dir.path());
    let mut rows = Rows::new();
    write(&store, &mut rows, &[(1, Some(vec![1; 100])), (2, Some(vec![2; 100]))]);
    let parts = store.parts();
    let find = |name| parts.find_cached(&[name], BlockKind::Chunk, &BlockAccess::UNCACHED);
    let [first, second] = [1, 2].map(|name| parts.locate(&[name]).expect("read").expect("a part").offset);
    let file = File::options().read(true).write(true).open(store.path("parts", 1)).expect("the file");
    let mut intact = [0; 108];
    file.read_exact_at(&mut intact, first).expect("a part and its checksum");

    // A wrong checksum looks like the bytes after a part of version 0.7.0.
    for at in 0..intact.len() {
        file.write_all_at(&[!intact[at]], first + at as u64).expect("damaged");
        assert_eq!(find(1).ok(), (at >= 100).then(|| Some(vec![1; 100])), "byte {at}");
        file.write_all_at(&intact, first).expect("repaired");
    }
    file.write_all_at(&intact, second).expect("written to the wrong place");
    assert!(find(2).is_err());
}

/// The ledger's own record at a level of the rules.
fn own_record(level: u16) -> Vec<u8> {
    let mut ledger = ledger::State::new();
    let genesis = ledger::rules::Genesis { cluster: [1; 16], policy: ledger::Policy::default() };
    let stamp = ledger::Stamp(1 << 40);
    let caller = ledger::Caller::National;
    ledger::apply(
        &mut ledger,
        ledger::At { index: 1, stamp },
        &[host::clock::unsigned_transaction(stamp, caller, genesis.into())],
    );
    ledger.ledger.as_mut().expect("begun").rule_level = level;
    ledger.parts()[0].bytes().expect("a part that is there")
}

#[test]
fn pages_find_thousands_of_parts_and_sled_has_only_them() {
    let dir = memory_dir();
    let mut rows = Rows::new();
    let mut rng = SmallRng::seed_from_u64(2);
    let mut store = open(dir.path());
    let mut last = Manifest::default();
    for round in 0..30 {
        let mut checkpoint = store.begin_checkpoint(&last, &Applied::default()).expect("begun");
        let mut changes =
            BTreeMap::from([(vec![LEDGER_TABLE], Some(own_record(if round < 10 { 3 } else { 4 })))]);
        for _ in 0..rng.random_range(0..600) {
            let name = vec![rng.random_range(5..8), rng.random_range(0..8), rng.random()];
            // Table 7 has no parts at the end.
            changes.insert(
                name.clone(),
                (rng.random_ratio(3, 4) && name[0] < 7).then(|| vec![rng.random(); 1_000]),
            );
        }
        for (name, bytes) in changes {
            checkpoint.write_part(&name, bytes.as_deref()).expect("written");
            rows.remove(&name);
            rows.extend(bytes.map(|bytes| (name, bytes)));
        }
        last = checkpoint
            .finish(&Steps::default())
            .and_then(|last| store.compact(last, &Steps::default()))
            .expect("entered");
        if round % 4 == 0 {
            drop(store);
            store = open(dir.path());
        }
        let parts = store.parts();
        let name = [5, rng.random_range(0..8), rng.random()];
        assert_eq!(
            parts.find_cached(&name, BlockKind::Record, &BlockAccess::UNCACHED).expect("whole").as_ref(),
            rows.get(&name[..]),
            "round {round}"
        );
        for table in 0..9 {
            let last = rows.keys().rfind(|name| name[0] == table);
            assert_eq!(
                parts.last_part_of(table).expect("whole").map(|(name, _)| name).as_ref(),
                last,
                "round {round}"
            );
        }
        let mut in_sled = 0;
        let mut count = |_: &[u8], _: &[u8]| {
            in_sled += 1;
            Ok(())
        };
        store.index.scan(&[], TRAILER_NAME, &mut count).expect("read");
        assert_eq!(in_sled, 0, "round {round}");
        assert!(stored_parts(&store).expect("whole") == rows, "round {round}");
    }
    let pages = store.parts().pages().len();
    let bytes = store.parts().bytes() as usize;
    assert!(
        (rows.len() / 128..rows.len() / 40).contains(&pages) && bytes < rows.len() * 500,
        "{pages} pages, {bytes} bytes"
    );
    store.index.write_batch(vec![(PAGE_KEYS_START.to_vec(), None)]).expect("lost");
    assert!(stored_parts(&store).expect_err("a page is lost").to_string().contains("do not have its digest"));
}

/// Puts the index back to what it was in a copy.
fn revert_index(dir: &Path, copy: &Path) {
    std::fs::remove_dir_all(dir.join("index")).expect("removed");
    copy_dir(copy, &dir.join("index"));
}

#[test]
fn files_that_sled_has_forgotten_are_entered_again() {
    let dir = memory_dir();
    let old = memory_dir();
    let mut rows = Rows::new();
    let store = open(dir.path());
    write(&store, &mut rows, &[(1, Some(vec![1; 100])), (2, Some(vec![2; 100]))]);
    write_legacy_rows(&store, &rows);
    drop(store);
    copy_dir(&dir.path().join("index"), old.path());
    let store = open(dir.path());
    write(&store, &mut rows, &[(1, None), (3, Some(vec![3; 100]))]);
    write(&store, &mut rows, &[(4, Some(vec![4; 100]))]);
    drop(store);
    revert_index(dir.path(), old.path());
    let store = open(dir.path());
    assert_eq!(manifest(&store).applied.index(), 3);
    assert!(stored_parts(&store).expect("whole") == rows);
}

#[test]
fn files_behind_a_gap_do_not_come_back() {
    let dir = memory_dir();
    let old = memory_dir();
    let mut rows = Rows::new();
    let store = open(dir.path());
    write(&store, &mut rows, &[(1, Some(vec![1; 100]))]);
    write_legacy_rows(&store, &rows);
    drop(store);
    copy_dir(&dir.path().join("index"), old.path());
    let store = open(dir.path());
    // The first file of these has no live part once there is the second.
    for byte in [2, 3] {
        write(&store, &mut Rows::new(), &[(2, Some(vec![byte; 100]))]);
    }
    assert_eq!(files(dir.path()), [1, 3].into());
    drop(store);
    revert_index(dir.path(), old.path());
    let mut store = open(dir.path());
    for byte in [4, 5, 6] {
        assert!(stored_parts(&store).expect("whole") == rows);
        write(&store, &mut rows, &[(byte, Some(vec![byte; 100]))]);
        drop(store);
        store = open(dir.path());
    }
    assert!(stored_parts(&store).expect("whole") == rows);
}

#[test]
fn damage_in_a_part_that_nobody_needs_does_no_harm() {
    let dir = memory_dir();
    let mut rows = Rows::new();
    let store = open(dir.path());
    write(&store, &mut rows, &[(1, Some(vec![1; 100])), (2, Some(vec![2; 100]))]);
    let stale = store.parts().locate(&[1]).expect("read").expect("it is there");
    write(&store, &mut rows, &[(1, Some(vec![3; 100]))]);
    let file = File::options().write(true).open(store.path("parts", stale.file)).expect("a file");
    file.write_all_at(&[0; 100], stale.offset).expect("corrupted");
    for name in 3..3 + MAX_SMALL_FILES as u8 {
        write(&store, &mut rows, &[(name, Some(vec![name]))]);
    }
    assert!(!files(dir.path()).contains(&stale.file), "it was never compacted");
    assert!(stored_parts(&store).expect("whole") == rows);
}
