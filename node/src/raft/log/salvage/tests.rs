use super::*;
use crate::raft::entry_format::read_entry;
use crate::raft::log::chain::{Conflict, ReconstructedLog};
use crate::raft::promises::log_id;
use crate::raft::types::{self, Entry};
use bytes::Bytes;

const SETTINGS: LogSettings = LogSettings { cache_bytes: 1 << 10, chunk_bytes: 700 };
const VOTE: VoteBytes = VoteBytes { term: 3, node: 2, committed: true };
const LAST: u64 = 9;

/// The entries after index 5 have replaced those of another leader.
fn id(index: u64) -> LogId {
    LogId { term: if index <= 5 { 1 } else { 3 }, node: 2, index }
}

fn stored(id: LogId) -> (StoredLogId, StoredEntry) {
    let payload = EntryPayload::Normal(Batch::from_bytes(Bytes::from(format!("{id:?}"))));
    (StoredLogId(id), StoredEntry(Entry { log_id: types::to_raft_log_id(id), payload }))
}

/// A log in several files, whose last entry is not committed.
fn write_log() -> (tempfile::TempDir, PathBuf) {
    let root = temp_dir();
    let dir = root.path().join("log");
    let store = LogStore::open(&dir, 1, SETTINGS).expect("a log");
    let mut log = store.log.write();
    for index in 0..=LAST {
        if index == 6 {
            log.append((6..8).map(|index| stored(LogId { term: 2, node: 1, index }))).expect("appended");
            log.save_vote(StoredVote(VOTE)).and_then(|_| log.truncate(6)).expect("overruled");
        }
        log.append([stored(id(index))]).expect("appended");
        log.commit(StoredLogId(id(index.min(LAST - 1)))).expect("committed");
    }
    store.sync(log).expect("flushed").blocking_recv().expect("an answer").expect("synced");
    store.vote_copy.write(VOTE).expect("written");
    (root, dir)
}

fn temp_dir() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder")
}

fn flip(path: &Path, offset: usize) {
    let mut bytes = std::fs::read(path).expect("read");
    bytes[offset] ^= 1 << (offset % 8);
    std::fs::write(path, bytes).expect("written");
}

#[derive(Debug, PartialEq)]
struct LogContents {
    vote: Option<VoteBytes>,
    purged: u64,
    ids: Vec<LogId>,
}

fn contents(dir: &Path) -> LogContents {
    let store = LogStore::open(dir, 1, SETTINGS).expect("the new log opens");
    let purged = store.purged_index();
    let log = store.log.read();
    let entries = log.read(0, u64::MAX).map(|read| read.expect("an entry"));
    let ids = entries.map(|(StoredLogId(id), _)| id).collect();
    LogContents { vote: log.log_state().vote().map(|vote| vote.0), purged, ids }
}

#[test]
fn a_new_log_keeps_the_vote_and_every_entry_that_the_state_lacks_whichever_byte_is_damaged() {
    let (_root, intact) = write_log();
    let mut repaired = 0;
    let mut unknown = 0;
    let found = log_files(&intact).expect("its files");
    assert!(found.len() > 2 && !SalvagedLog::read(&intact).expect("read").is_damaged());
    for (number, LogFile { path, .. }) in found.iter().enumerate() {
        for offset in (0..std::fs::read(path).expect("read").len()).step_by(5) {
            let (_root, dir) = write_log();
            flip(&log_files(&dir).expect("its files")[number].path, offset);
            let salvage = SalvagedLog::read(&dir).expect("read");
            let Some(required) = salvage.required_applied_index() else {
                assert!(salvage.last().is_some_and(|last| last.index >= LAST - 1), "only the end is unknown");
                unknown += 1;
                continue;
            };
            salvage.rewrite(1, &salvage.after(Some(id(required))), SETTINGS).expect("written");
            let ids = (required + 1..=LAST).map(id).collect();
            let expected = LogContents { vote: Some(VOTE), purged: required, ids };
            assert_eq!(contents(&dir), expected, "{number} at {offset}");
            repaired += 1;
        }
    }
    assert!(unknown > 0 && repaired > 5 * unknown, "{repaired} repaired, {unknown} not");
}

fn assert_damaged_and_repairable(dir: &Path) {
    assert!(matches!(LogStore::open(dir, 1, SETTINGS), Err(Fault::Corrupt { .. })));
    let salvage = SalvagedLog::read(dir).expect("read");
    assert!(salvage.is_damaged());
    let required = salvage.required_applied_index().expect("the end is known");
    salvage.rewrite(1, &salvage.after(Some(id(required))), SETTINGS).expect("written");
    assert_eq!(contents(dir).ids, Vec::from_iter((required + 1..=LAST).map(id)));
}

#[test]
fn an_emptied_file_is_damage_that_a_new_log_repairs() {
    for number in 0..2 {
        let (_root, dir) = write_log();
        std::fs::write(&log_files(&dir).expect("its files")[number].path, []).expect("emptied");
        assert_damaged_and_repairable(&dir);
    }
}

#[test]
fn a_lost_first_file_is_damage_that_a_new_log_repairs() {
    let (_root, dir) = write_log();
    std::fs::remove_file(&log_files(&dir).expect("its files")[0].path).expect("removed");
    assert_damaged_and_repairable(&dir);
}

#[test]
fn entries_after_an_overruled_one_are_dropped_and_the_vote_never_goes_back() {
    let (_root, dir) = write_log();
    let applied = LogId { term: 4, node: 3, index: 8 };
    let salvage = SalvagedLog::read(&dir).expect("read");
    salvage.rewrite(1, &salvage.after(Some(applied)), SETTINGS).expect("written");
    let vote = Some(VoteBytes { term: 4, node: 3, committed: false });
    assert_eq!(contents(&dir), LogContents { vote, purged: 8, ids: vec![] });
    std::fs::write(dir.with_file_name("VOTE"), "damaged").expect("written");
    assert!(!SalvagedLog::read(&dir).expect("read").has_vote());
}

#[test]
fn damaged_logs_complete_one_another_without_an_overruled_entry() {
    let (_root, intact) = write_log();
    let found = log_files(&intact).expect("its files");
    let damaged = |number: usize, offset| {
        let (root, dir) = write_log();
        flip(&log_files(&dir).expect("its files")[number].path, offset);
        (SalvagedLog::read(&dir).expect("read"), root)
    };
    let (other, _root) = damaged(0, 0);
    for (number, LogFile { path, .. }) in found.iter().enumerate().skip(1) {
        for offset in (0..std::fs::read(path).expect("read").len()).step_by(17) {
            let (first, _root) = damaged(number, offset);
            for index in 0..=LAST {
                let of = |logs: &[&SalvagedLog]| {
                    SalvagedLog::most_advanced_entry_at(logs, index).map(|location| location.id)
                };
                assert!(
                    of(&[&first]).is_none_or(|found| found == id(index)),
                    "{number} at {offset}: {index}"
                );
                assert_eq!(of(&[&first, &other]), Some(id(index)), "{number} at {offset}");
            }
        }
    }
}

/// Fills the holes of the log that ends in `last` from another one.
fn complete(own: &SalvagedLog, lender: &SalvagedLog, last: LogId) -> ReconstructedLog {
    let committed: Vec<LogId> = own.committed_ids().collect();
    let mut chain =
        ReconstructedLog::new(Some(last), &committed, own.purged).expect("it has the committed entries");
    let mut borrowed = Vec::new();
    while chain.extend(own.runs().chain(&borrowed)) == Ok(true) || borrowed.is_empty() {
        let Some(hole) = chain.last_hole() else { break };
        for run in lender.lend(*hole.start()..=hole.end() + 1).runs {
            let entries = run.entries.iter().map(|bytes| read_entry(&bytes[..]).expect("an entry")).collect();
            borrowed.push(own.store_fetched_entries(run.previous.map(log_id), entries).expect("stored"));
        }
    }
    chain
}

#[test]
fn a_damaged_peer_completes_a_log_and_no_truncated_entry_comes_back_whichever_byte_is_damaged() {
    let (_root, other) = write_log();
    let found = log_files(&other).expect("its files");
    flip(&found[0].path, 0);
    let lender = SalvagedLog::read(&other).expect("read");
    for (number, LogFile { path, .. }) in found.iter().enumerate() {
        for offset in (0..std::fs::read(path).expect("read").len()).step_by(13) {
            let (_root, dir) = write_log();
            flip(&log_files(&dir).expect("its files")[number].path, offset);
            let own = SalvagedLog::read(&dir).expect("read");
            own.rewrite(1, &complete(&own, &lender, id(LAST)).into_log(), SETTINGS).expect("written");
            let expected = LogContents { vote: Some(VOTE), purged: 0, ids: (0..=LAST).map(id).collect() };
            assert_eq!(contents(&dir), expected, "{number} at {offset}");
        }
    }
}

#[test]
fn a_log_without_a_committed_entry_is_refused() {
    let (_root, dir) = write_log();
    let log = SalvagedLog::read(&dir).expect("read");
    let committed = LogId { term: 2, node: 1, index: 6 };
    assert_eq!(ReconstructedLog::new(Some(id(5)), &[committed], None).err(), Some(Conflict { index: 6 }));
    let mut chain =
        ReconstructedLog::new(Some(id(LAST)), &[committed], None).expect("nothing is known against it");
    assert_eq!(chain.extend(log.runs()), Err(Conflict { index: 6 }));
}

#[test]
fn a_cut_is_a_torn_write_unless_it_takes_a_synced_entry_or_a_vote() {
    for (synced, vote, is_damage) in
        [(LAST - 1, VOTE, false), (LAST, VOTE, true), (LAST - 1, VoteBytes { term: 4, ..VOTE }, true)]
    {
        let (_root, dir) = write_log();
        SyncedMark::next_to(&dir).advance(Promise::new(VOTE, Some(id(synced))));
        VoteCopy::next_to(&dir).write(vote).expect("written");
        let last = SalvagedLog::read(&dir).expect("read").run.entries[&LAST].clone();
        for later in log_files(&dir).expect("its files").iter().filter(|file| *file.path > *last.file) {
            std::fs::remove_file(&later.path).expect("removed");
        }
        File::options()
            .write(true)
            .open(&last.file)
            .and_then(|file| file.set_len(last.bytes.end - 1))
            .expect("cut");
        assert_eq!(LogStore::open(&dir, 1, SETTINGS).is_err(), is_damage, "{synced}, {vote:?}");
        let log = SalvagedLog::read(&dir).expect("read");
        assert_eq!((log.is_damaged(), log.required_applied_index().is_none()), (is_damage, is_damage));
    }
}

#[test]
fn a_membership_counts_until_it_is_truncated_or_its_successor_is_committed() {
    let append = |term, index, voters: &[NodeId]| {
        let stored = crate::raft::memberships::tests::membership(term, index, voters);
        let log_id = stored.log_id().expect("an entry");
        let entry = Entry { log_id, payload: EntryPayload::Membership(stored.membership().clone()) };
        Some(RaftLogAction::Append(StoredLogId(types::from_raft_log_id(&log_id)), StoredEntry(entry)))
    };
    let commit = || Some(RaftLogAction::Commit(StoredLogId(id(7))));
    let truncate = || Some(RaftLogAction::TruncateAfter(Some(StoredLogId(id(1)))));
    let damage = || None;
    for (case, records, witnesses) in [
        ("uncommitted", vec![], &[2, 3, 4, 5][..]),
        ("committed", vec![commit()], &[2, 3, 5]),
        ("followed by another", vec![append(1, 3, &[1, 2, 3])], &[2, 3, 5]),
        ("truncated", vec![truncate(), commit()], &[2, 3, 4]),
        ("perhaps truncated", vec![damage(), commit(), append(3, 8, &[1, 2, 3])], &[2, 3, 4, 5]),
    ] {
        let mut log = SalvagedLog::default();
        for record in [append(1, 1, &[1, 2, 3, 4]), append(1, 2, &[1, 2, 3, 5])].into_iter().chain(records) {
            match record {
                Some(action) => log.add_record(Record::Action(action), &Path::new("log").into(), 0..0),
                None => log.end_run(),
            }
        }
        assert_eq!(Vec::from_iter(log.memberships_with(&[]).witnesses(1)), witnesses, "{case}");
    }
}
