use super::*;
use crate::raft::types::{self, Entry};
use bytes::Bytes;

const SETTINGS: LogSettings = LogSettings { cache_bytes: 1 << 10, chunk_bytes: 700 };
const VOTE: VoteBytes = VoteBytes { term: 3, node: 2, committed: true };
const LAST: u64 = 9;

/// The entries behind 5 have replaced those of another leader.
fn id(index: u64) -> LogId {
    LogId { term: if index <= 5 { 1 } else { 3 }, node: 2, index }
}

fn stored(id: LogId) -> (StoredLogId, StoredEntry) {
    let payload = EntryPayload::Normal(Batch::from_bytes(Bytes::from(format!("{id:?}"))));
    (StoredLogId(id), StoredEntry(Entry { log_id: types::log_id(id), payload }))
}

/// A log in several files, whose last entry is not committed.
fn written() -> (tempfile::TempDir, PathBuf) {
    let root = memory();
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
    store.durable(log).expect("flushed").blocking_recv().expect("an answer").expect("synced");
    store.vote.write(VOTE).expect("written");
    (root, dir)
}

fn memory() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder")
}

fn flip(path: &Path, at: usize) {
    let mut bytes = std::fs::read(path).expect("read");
    bytes[at] ^= 1 << (at % 8);
    std::fs::write(path, bytes).expect("written");
}

fn ids(dir: &Path) -> (Option<VoteBytes>, u64, Vec<LogId>) {
    let store = LogStore::open(dir, 1, SETTINGS).expect("the new log opens");
    let log = store.log.read();
    let ids = log.read(0, u64::MAX).map(|read| read.expect("an entry").0.0).collect();
    (log.log_state().vote().map(|vote| vote.0), log.log_state().purged().map_or(0, |id| id.0.index), ids)
}

#[test]
fn a_new_log_keeps_the_vote_and_every_entry_that_the_state_lacks_whichever_byte_is_damaged() {
    let (_root, whole) = written();
    let mut mended = 0;
    let mut unknown = 0;
    let found = log_files(&whole).expect("its files");
    assert!(found.len() > 2 && !Salvage::read(&whole).expect("read").is_damaged());
    for (number, (_, path)) in found.iter().enumerate() {
        for at in (0..std::fs::read(path).expect("read").len()).step_by(5) {
            let (_root, dir) = written();
            flip(&log_files(&dir).expect("its files")[number].1, at);
            let salvage = Salvage::read(&dir).expect("read");
            let Some(needs) = salvage.needs() else {
                assert!(salvage.last().is_some_and(|last| last.index >= LAST - 1), "only the end is unknown");
                unknown += 1;
                continue;
            };
            salvage.rewrite(1, Some(id(needs)), SETTINGS).expect("written");
            assert_eq!(
                ids(&dir),
                (Some(VOTE), needs, (needs + 1..=LAST).map(id).collect()),
                "{number} at {at}"
            );
            mended += 1;
        }
    }
    assert!(unknown > 0 && mended > 5 * unknown, "{mended} mended, {unknown} not");
}

#[test]
fn entries_behind_an_overruled_one_are_dropped_and_the_vote_never_goes_back() {
    let (_root, dir) = written();
    let applied = LogId { term: 4, node: 3, index: 8 };
    Salvage::read(&dir).expect("read").rewrite(1, Some(applied), SETTINGS).expect("written");
    assert_eq!(ids(&dir), (Some(VoteBytes { term: 4, node: 3, committed: false }), 8, vec![]));
    std::fs::write(dir.with_file_name("VOTE"), "damaged").expect("written");
    assert!(!Salvage::read(&dir).expect("read").has_vote());
}

#[test]
fn damaged_logs_complete_one_another_without_an_overruled_entry() {
    let (_root, whole) = written();
    let found = log_files(&whole).expect("its files");
    let damaged = |number: usize, at| {
        let (root, dir) = written();
        flip(&log_files(&dir).expect("its files")[number].1, at);
        (Salvage::read(&dir).expect("read"), root)
    };
    let (other, _root) = damaged(0, 0);
    for (number, (_, path)) in found.iter().enumerate().skip(1) {
        for at in (0..std::fs::read(path).expect("read").len()).step_by(17) {
            let (one, _root) = damaged(number, at);
            for index in 0..=LAST {
                let of = |logs: &[&Salvage]| Salvage::entry_of(logs, index).map(|placed| placed.id);
                assert!(of(&[&one]).is_none_or(|found| found == id(index)), "{number} at {at}: {index}");
                assert_eq!(of(&[&one, &other]), Some(id(index)), "{number} at {at}");
            }
        }
    }
}
