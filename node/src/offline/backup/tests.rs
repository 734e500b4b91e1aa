//! Tests that backups and archives restore every index exactly, and that damage is reported.

use super::*;
use host::clock::Clock;
use host::clock::unsigned_transaction;
use ledger::command::{KinshipScope, Policy};
use ledger::rules::{Genesis, RegisterProvince};
use ledger::{Call, Caller, Province};
use state::backup::{ArchiveWriter, BackupStream, verify_backup};
use std::collections::BTreeMap;
use std::fs;

const CLUSTER: &str = "01a28580-a207-7707-abdb-2f30b0179b92";
const NODE: NodeId = 11_000_001;
/// Indexes without transactions, like those of a new leader and of a change of members.
const BLANK: [u64; 3] = [1, 4, 9];
const LAST: u64 = 12;

/// A batch with a transaction.
fn batch(index: u64, clock: &Clock) -> Batch {
    let province =
        |place: usize| Province::ALL.into_iter().filter_map(Province::new).nth(place).expect("a province");
    let call = match index {
        2 => Call::Genesis(Genesis { cluster: [7; 16], policy: Policy::default() }),
        _ => Call::RegisterProvince(RegisterProvince {
            province: province(index as usize),
            kinship: KinshipScope::Wide,
            effective: None,
        }),
    };
    let now = clock.now();
    Batch::new(now, vec![unsigned_transaction(now, Caller::National, call)])
}

/// Creates a folder with backups at 3 and 10, an archive from 4 to 8 and one from 7 to 12. Returns
/// the digest at every index.
fn backups(folder: &Path) -> BTreeMap<u64, String> {
    write_backups_from(tempfile::tempdir().expect("a folder").path(), folder)
}

/// Creates the same folder from a state that stays in a directory.
fn write_backups_from(dir: &Path, folder: &Path) -> BTreeMap<u64, String> {
    let clock = Clock::default();
    let state = State::open(dir, StateSettings::default()).expect("a new state");
    let mut digests = BTreeMap::new();
    let mut batches = BTreeMap::new();
    for index in 1..=LAST {
        let log = LogId { term: 1, node: NODE, index };
        let batch = (!BLANK.contains(&index)).then(|| batch(index, &clock));
        state.apply(Entry { log, membership: None, batch: batch.clone() }).expect("applied");
        batches.extend(batch.map(|batch| (index, batch)));
        digests.insert(index, hex::encode(state.applied().digest));
        if index == 3 || index == 10 {
            let snapshot = state.build_snapshot().expect("a snapshot");
            let mut backup = BackupStream::open(&snapshot, None, CLUSTER.into(), NODE, Stamp(index), None)
                .expect("a backup");
            let length = backup.bytes();
            let mut bytes = Vec::new();
            while let Some(piece) = backup.next_chunk().expect("read") {
                bytes.extend(piece);
            }
            assert_eq!(bytes.len() as u64, length);
            fs::write(folder.join(format!("{index}{BACKUP_EXTENSION}")), bytes).expect("written");
        }
    }
    for (from, until) in [(4, 8), (7, LAST)] {
        let digest = digests[&until].clone();
        let head =
            ArchiveHead { cluster: CLUSTER.into(), from, until, digest, program: PROGRAM_VERSION.into() };
        let mut archive =
            ArchiveWriter::create(&folder.join(format!("{from}{ARCHIVE_EXTENSION}")), &head).expect("made");
        for (index, batch) in batches.range(from..=until) {
            archive.append(*index, batch.bytes()).expect("written");
        }
        archive.finish().expect("written");
    }
    state.checkpoint().expect("written");
    state.close();
    digests
}

#[test]
fn every_index_after_a_backup_is_restored_with_its_digest() {
    let folder = tempfile::tempdir().expect("a folder");
    let digests = backups(folder.path());
    let found = BackupFolder::read(folder.path()).expect("read");
    assert!(found.damaged.is_empty() && found.backups.len() == 2 && found.archives.len() == 2, "{found:?}");
    for until in 3..=LAST {
        let source = found.plan_restore(Some(until)).unwrap_or_else(|| panic!("nothing leads to {until}"));
        assert_eq!(source.backup.index, if until < 10 { 3 } else { 10 });
        let dir = tempfile::tempdir().expect("a folder");
        let state = rebuild(&source, dir.path()).expect("restored");
        assert_eq!(hex::encode(state.applied().digest), digests[&until], "index {until}");
        state.close();
    }
    assert_eq!(found.plan_restore(None).map(|source| source.until), Some(LAST));
    assert!(found.plan_restore(Some(2)).is_none() && found.plan_restore(Some(LAST + 1)).is_none());
    assert_eq!(found.archived_until(CLUSTER), Some(LAST));
    // Without the first archive, there is a gap after the first backup.
    let with_gap = BackupFolder { archives: found.archives[1..].to_vec(), ..found.clone() };
    assert!(with_gap.plan_restore(Some(8)).is_none() && with_gap.plan_restore(Some(11)).is_some());
    // Without the second one, the first backup still reaches 8, and the log is archived from there on.
    let shorter = BackupFolder { archives: found.archives[..1].to_vec(), ..found };
    assert_eq!((shorter.archived_until(CLUSTER), shorter.archived_until("another")), (Some(8), None));
}

#[test]
fn a_hole_in_the_archived_log_is_named_and_filled() {
    let folder = tempfile::tempdir().expect("a folder");
    let archive = |from, until| {
        let head = ArchiveHead { cluster: CLUSTER.into(), from, until, ..ArchiveHead::default() };
        // Only the file name matters here.
        fs::write(folder.path().join(archive_name(&head)), "").expect("written");
    };
    backups(folder.path());
    fs::remove_file(folder.path().join("7.log")).expect("removed");
    archive(11, 12);
    archive(15, 20);
    archive(21, 30);
    let found = BackupFolder::list(folder.path()).expect("read");
    let source = found.plan_restore(None).expect("a way");
    assert_eq!((source.until, found.gap(&source)), (12, Some((13, 14))));
    assert_eq!(found.archived_until(CLUSTER), Some(12));
    archive(13, 31);
    let found = BackupFolder::list(folder.path()).expect("read");
    let source = found.plan_restore(None).expect("a way");
    assert_eq!((source.until, found.gap(&source)), (31, None));
}

#[test]
fn entries_that_another_program_decided_are_no_damage() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = tempfile::tempdir().expect("a folder");
    backups(folder.path());
    let digest = "ab".into();
    let program = "0.0.9".into();
    let head = ArchiveHead { cluster: CLUSTER.into(), from: 11, until: 13, digest, program };
    let archive = ArchiveWriter::create(&folder.path().join("7.log"), &head).expect("made");
    archive.finish().expect("written");
    let source = BackupFolder::read(folder.path()).expect("read").plan_restore(None).expect("a way");
    let text = rebuild(&source, dir.path()).err().expect("another digest").to_string();
    assert!(text.contains("decided by gongji 0.0.9") && text.ends_with("--until 10"), "{text}");
}

#[test]
fn entries_that_only_the_journal_of_a_survivor_has_come_back_and_so_does_its_history() {
    let [folder, old, new] = [(); 3].map(|()| tempfile::tempdir().expect("a folder"));
    let survivor = DataDir::reserve(old.path(), NODE).expect("an empty folder");
    survivor.set_cluster([7; 16]).expect("written");
    drop(survivor);
    let digests = write_backups_from(old.path(), folder.path());
    let log = LogId { term: 1, node: NODE, index: 10 };
    LogStore::create_after(&old.path().join("log"), NODE, log, LogSettings::default()).expect("a log");
    let founder = Founder { data_dir: new.path().into(), node: NODE, ..Founder::default() };
    let (remains, founded) = recover(&[old.path().into()], &founder, None, false).expect("recovered");
    let founded = founded.expect("a new cluster");
    assert_eq!((remains.last.index, founded.index, &founded.digest), (LAST, LAST, &digests[&LAST]));
    let state = State::open(new.path(), StateSettings::default()).expect("a state");
    let page = state.journal_read(1, usize::MAX).expect("a journal");
    let indexes: Vec<u64> = page.entries.iter().map(|entry| entry.index).collect();
    assert_eq!((indexes, page.missing), (vec![2, 3, 5, 6, 7, 8, 10, 11, 12], None));
}

#[test]
fn a_survivor_without_its_log_is_named() {
    let [folder, old] = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    DataDir::reserve(old.path(), NODE).expect("an empty folder").set_cluster([7; 16]).expect("written");
    write_backups_from(old.path(), folder.path());
    let log = old.path().join("log");
    LogStore::create_after(&log, NODE, LogId { term: 1, node: NODE, index: 10 }, LogSettings::default())
        .expect("a log");
    let truncated =
        || recover(&[old.path().into()], &Founder::default(), None, true).expect("read").0.truncated;
    assert_eq!(truncated(), [0; 0]);
    fs::remove_dir_all(&log).expect("removed");
    assert_eq!(truncated(), [NODE]);

    let twice = recover(&[old.path().into(), old.path().join(".")], &Founder::default(), None, true);
    assert!(twice.is_err_and(|fault| fault.to_string().contains("is given twice")));
}

#[test]
fn a_restored_directory_is_another_clusters_and_begins_behind_all_old_ids() {
    let folder = tempfile::tempdir().expect("a folder");
    let place = tempfile::tempdir().expect("a folder");
    backups(folder.path());
    let source = BackupFolder::read(folder.path()).expect("read").plan_restore(Some(7)).expect("a way");
    let member = Member { peer: "a:1".into(), api: "a:2".into(), ..Member::default() };
    let founder = Founder { data_dir: place.path().join("node"), node: NODE, member, ..Founder::default() };
    let founded = restore(&source, &founder).expect("restored");
    assert_ne!(founded.cluster, CLUSTER);
    assert_eq!(founded.index, 7);
    let data_dir = DataDir::open(&founder.data_dir).expect("a node's directory");
    assert_eq!(data_dir.cluster().map(wire::cluster_to_proto), Some(founded.cluster));
    drop(data_dir);
    let again = restore(&source, &founder).expect_err("it is not empty");
    assert!(matches!(again, Fault::WrongDirectory { .. }), "{again}");
}

#[test]
fn a_new_log_begins_where_no_cluster_with_the_same_past_can_have_been() {
    let first_index = |founder: &Founder, index, ms| {
        choose_founding_time(founder, index, Stamp(ms)).ok().map(|time| time.0 * MAX_ENTRIES_PER_MS)
    };
    let begins = |index, ms| first_index(&Founder::default(), index, ms);
    assert_eq!(begins(1_311, 1_000_000), Some(10_000_000));
    // Another cluster is created from the same backup a second later.
    assert_eq!(begins(1_311, 1_001_000), Some(10_010_000));
    // The clock is behind.
    assert_eq!(begins(10_000_007, 1_000_000), None);

    // An earlier restore has run on a clock that was ahead.
    let checked = Founder { is_clock_right: true, ..Founder::default() };
    assert_eq!(first_index(&checked, 1_311, 1_000_000), Some(10_000_000));
    for lead_ms in [0, DAY_MS / 3, DAY_MS - 1, 400 * DAY_MS] {
        let index = (1_000_000 + lead_ms) * MAX_ENTRIES_PER_MS;
        let [first, second] = [1_000_000, 1_001_000].map(|ms| first_index(&checked, index, ms));
        assert!(first > Some(index + DAY_MS * MAX_ENTRIES_PER_MS) && first != second, "{lead_ms}");
    }
}

#[test]
fn a_flipped_bit_is_reported_and_a_failed_restore_leaves_the_directory_free() {
    let folder = tempfile::tempdir().expect("a folder");
    let place = tempfile::tempdir().expect("a folder");
    backups(folder.path());
    let backup = folder.path().join("3.backup");
    let archive = folder.path().join("4.log");
    for path in [&backup, &archive] {
        let intact = fs::read(path).expect("a file");
        for at in 0..intact.len() {
            let mut damaged = intact.clone();
            damaged[at] ^= 1 << (at % 8);
            fs::write(path, damaged).expect("written");
            let read = if path == &backup {
                verify_backup(path).map(drop)
            } else {
                read_archive(path, |_, _| Ok(()))
            };
            assert!(matches!(read, Err(Fault::Corrupt { .. })), "{} at byte {at}: {read:?}", path.display());
        }
        fs::write(path, &intact).expect("written");
    }
    let source = BackupFolder::read(folder.path()).expect("read").plan_restore(Some(7)).expect("a way");
    let founder = Founder { data_dir: place.path().into(), node: NODE, ..Founder::default() };
    let intact = fs::read(&archive).expect("a file");
    fs::write(&archive, &intact[..intact.len() - 9]).expect("written");
    assert!(restore(&source, &founder).is_err());
    fs::write(&archive, &intact).expect("written");
    restore(&source, &founder).expect("tried again in the same place");
}

#[test]
fn golden_archive() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("a.log");
    let digest = "ab".into();
    let program = "0.1.0".into();
    let head = ArchiveHead { cluster: CLUSTER.into(), from: 3, until: 9, digest, program };
    let mut archive = ArchiveWriter::create(&path, &head).expect("made");
    archive.append(5, b"five").expect("written");
    archive.finish().expect("written");
    let bytes = fs::read(&path).expect("a file");
    let head = r#"{"cluster":"01a28580-a207-7707-abdb-2f30b0179b92","from":3,"until":9,"digest":"ab","program":"0.1.0"}"#;
    assert!(bytes.starts_with(b"GJLOGS01") && bytes[16..].starts_with(head.as_bytes()));
    let block = [8, 0, 0, 0, 0, 0, 0, 0, 0, 5, 1, 4, 0, 0, 0, b'f', b'i', b'v', b'e'];
    assert_eq!(bytes[16 + head.len() + 13..][..block.len()], block);
    assert_eq!(bytes.len(), 16 + head.len() + 13 + block.len() + 45);
}

#[test]
fn files_are_outdated_once_a_later_full_backup_is_old_enough() {
    let folder = tempfile::tempdir().expect("a folder");
    backups(folder.path());
    let found = BackupFolder::list(folder.path()).expect("read");
    // The node's own clock was far behind.
    let taken = found.newest_backups()[0].ledger_time;
    assert!(
        found.outdated(CLUSTER, Stamp(taken - 1)).is_empty()
            && found.outdated("another", Stamp(taken)).is_empty()
    );
    let older = ["3.backup", "4.log"].map(|name| folder.path().join(name));
    assert_eq!(found.outdated(CLUSTER, Stamp(taken)), older);
    assert_eq!(found.outdated(CLUSTER, Stamp(u64::MAX)), older, "the last backup stays");
}
