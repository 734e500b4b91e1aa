//! Pins the snapshots and log entries that peers are receiving, so that log compaction keeps them.
//!
//! A snapshot transfer may take a day on a slow link. The snapshot therefore stays current until it has
//! arrived, and the log keeps the entries that its receiver needs next. The pin of an idle receiver expires.

use crate::raft::types::NodeId;
use host::fault::Fault;
use parking_lot::Mutex;
use state::{Parts, Snapshot};
use std::collections::HashMap;
use std::fs::File;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::time::Instant;

/// The idle time after which the pin of a node that receives entries expires.
const ENTRIES_IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The idle time after which the pin of a node that receives a snapshot expires.
const SNAPSHOT_IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// A snapshot that is being sent. Its file can be read even if it was replaced by a newer one.
#[derive(Debug)]
pub(in crate::raft) struct OutgoingSnapshot {
    pub snapshot: Snapshot,
    /// The whole snapshot, or the list of its pages.
    pub file: File,
    pub bytes: u64,
    /// The parts, if the receiver asks for them.
    pub parts: Option<Arc<Parts>>,
}

impl OutgoingSnapshot {
    /// Opens the list of a snapshot's pages, or its single file.
    pub(in crate::raft) fn open(snapshot: Snapshot) -> Result<OutgoingSnapshot, Fault> {
        let parts = snapshot.is_paged().then(|| snapshot.open_parts()).transpose()?;
        let path = if parts.is_some() { snapshot.list_path() } else { snapshot.path.clone() };
        let file = File::open(&path).map_err(|e| Fault::io("open file", &path, e))?;
        let bytes = file.metadata().map_err(|e| Fault::io("look at file", &path, e))?.len();
        Ok(OutgoingSnapshot { snapshot, file, bytes, parts })
    }
}

/// The pin of one receiving node.
#[derive(Debug)]
struct Transfer {
    /// The last log entry that the node has, or will have after the snapshot.
    last_index: u64,
    snapshot: Option<Arc<OutgoingSnapshot>>,
    /// The time when the node last received something.
    last_activity: Instant,
}

impl Transfer {
    fn is_active(&self) -> bool {
        let timeout = if self.snapshot.is_some() { SNAPSHOT_IDLE_TIMEOUT } else { ENTRIES_IDLE_TIMEOUT };
        self.last_activity.elapsed() < timeout
    }
}

/// The transfers from this node to its peers.
#[derive(Debug, Default)]
pub struct Transfers {
    by_node: Mutex<HashMap<NodeId, Transfer>>,
    /// The snapshots that are still being sent, even if their pins were released.
    open: Mutex<Vec<Weak<OutgoingSnapshot>>>,
    /// True if a snapshot could not be opened.
    has_suspect_snapshot: AtomicBool,
}

impl Transfers {
    /// Records that a node has the log up to an entry.
    pub(in crate::raft) fn record_entries(&self, to: NodeId, last_index: u64) {
        let mut by_node = self.by_node.lock();
        // Heartbeats are acknowledged during a snapshot transfer, too, and must not end its pin.
        let awaits_snapshot =
            by_node.get(&to).is_some_and(|known| known.snapshot.is_some() && last_index < known.last_index);
        if !awaits_snapshot {
            by_node.insert(to, Transfer { last_index, snapshot: None, last_activity: Instant::now() });
        }
    }

    /// Records that a node is still receiving its snapshot.
    pub(crate) fn keep_alive(&self, to: NodeId) {
        if let Some(transfer) = self.by_node.lock().get_mut(&to) {
            transfer.last_activity = Instant::now();
        }
    }

    /// Releases all pins. The transfers themselves go on.
    pub(crate) fn release_all(&self) {
        self.by_node.lock().clear();
    }

    /// Records that a snapshot could not be opened, so that the scrubber checks its files.
    pub(in crate::raft) fn record_snapshot_failure(&self) {
        self.has_suspect_snapshot.store(true, Ordering::Relaxed);
    }

    /// True if a snapshot could not be opened or read since the last call.
    pub(crate) fn take_snapshot_failure(&self) -> bool {
        self.has_suspect_snapshot.swap(false, Ordering::Relaxed)
    }

    /// Pins a snapshot that a node has asked for, to repair itself. Returns the list of its pages.
    pub(crate) fn offer_snapshot(&self, to: NodeId, snapshot: Snapshot) -> Result<Vec<u8>, Fault> {
        let outgoing = OutgoingSnapshot::open(snapshot)?;
        let mut list = vec![0; outgoing.bytes as usize];
        let path = &outgoing.snapshot.path;
        let read = host::read_exact_at(&outgoing.file, &outgoing.snapshot.list_path(), &mut list, 0);
        let damaged = |what: &str| Fault::corrupt(path.display(), what, "the node replaces this snapshot");
        read.map_err(|e| state::files::read_fault(path, e, damaged))?;
        self.record_snapshot(to, &Arc::new(outgoing));
        Ok(list)
    }

    fn open_snapshots(&self) -> Vec<Arc<OutgoingSnapshot>> {
        self.open.lock().iter().filter_map(Weak::upgrade).collect()
    }

    /// The snapshot at this path, if it is being sent.
    pub(in crate::raft) fn find_snapshot(&self, path: &Path) -> Option<Arc<OutgoingSnapshot>> {
        self.open_snapshots().into_iter().find(|outgoing| outgoing.snapshot.path == path)
    }

    /// The parts of the snapshot with this id, if it is being sent by parts.
    pub(crate) fn parts_of(&self, id: &str) -> Option<Arc<Parts>> {
        self.open_snapshots()
            .iter()
            .filter(|outgoing| outgoing.snapshot.id == id)
            .find_map(|outgoing| outgoing.parts.clone())
    }

    /// The parts of all snapshots that are being sent by parts.
    pub(crate) fn all_parts(&self) -> Vec<Arc<Parts>> {
        self.open_snapshots().into_iter().filter_map(|outgoing| outgoing.parts.clone()).collect()
    }

    /// Pins a snapshot that a node is receiving.
    pub(in crate::raft) fn record_snapshot(&self, to: NodeId, outgoing: &Arc<OutgoingSnapshot>) {
        let mut open = self.open.lock();
        let new = Arc::downgrade(outgoing);
        open.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&new));
        open.push(new);

        let transfer = Transfer {
            last_index: outgoing.snapshot.applied.index(),
            snapshot: Some(outgoing.clone()),
            last_activity: Instant::now(),
        };
        self.by_node.lock().insert(to, transfer);
    }

    /// The newest snapshot that is being sent.
    pub(in crate::raft) fn snapshot_in_transfer(&self) -> Option<Snapshot> {
        let mut by_node = self.by_node.lock();
        by_node.retain(|_, transfer| transfer.is_active());
        let sent = by_node.values().filter_map(|transfer| Some(&transfer.snapshot.as_ref()?.snapshot));
        sent.max_by_key(|snapshot| snapshot.applied.index()).cloned()
    }

    /// The highest index up to which the log may be purged. None if nothing is pinned.
    pub(in crate::raft) fn purge_limit(&self) -> Option<u64> {
        let mut by_node = self.by_node.lock();
        by_node.retain(|_, transfer| transfer.is_active());
        by_node.values().map(|transfer| transfer.last_index).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Applied, LogId};

    #[tokio::test(start_paused = true)]
    async fn a_snapshot_stays_until_it_has_arrived_or_nobody_takes_it() {
        let folder = tempfile::tempdir().expect("a folder");
        let snapshot = |index: u64| {
            let path = folder.path().join(index.to_string());
            std::fs::write(&path, "a state").expect("written");
            let log = Some(LogId { term: 1, node: 1, index });
            let applied = Applied { log, ..Applied::default() };
            let snapshot = Snapshot { id: index.to_string(), applied, path, bytes: 7 };
            Arc::new(OutgoingSnapshot::open(snapshot).expect("its file is there"))
        };
        let transfers = Transfers::default();
        assert!(transfers.snapshot_in_transfer().is_none() && transfers.purge_limit().is_none());
        let first = snapshot(10);
        transfers.record_snapshot(2, &first);
        std::fs::remove_file(&first.snapshot.path).expect("a newer one replaces it");
        for _ in 0..100 {
            tokio::time::advance(SNAPSHOT_IDLE_TIMEOUT / 2).await;
            let sent = transfers.snapshot_in_transfer().expect("it is being sent");
            transfers.record_snapshot(2, &transfers.find_snapshot(&sent.path).expect("it can still be read"));
            transfers.record_entries(3, 25);
            transfers.record_entries(2, 4);
            assert_eq!((sent.applied.index(), transfers.purge_limit()), (10, Some(10)));
        }
        transfers.record_entries(2, 12);
        assert!(transfers.snapshot_in_transfer().is_none(), "it has arrived");
        assert_eq!(transfers.purge_limit(), Some(12));
        transfers.record_snapshot(2, &snapshot(30));
        tokio::time::advance(SNAPSHOT_IDLE_TIMEOUT).await;
        assert!(transfers.snapshot_in_transfer().is_none() && transfers.purge_limit().is_none());
        // A leader whose disk is nearly full keeps no log for anybody, but goes on sending.
        let last = snapshot(40);
        transfers.record_snapshot(2, &last);
        transfers.release_all();
        assert!(
            transfers.purge_limit().is_none() && transfers.find_snapshot(&folder.path().join("40")).is_some()
        );
        drop(last);
        assert!(transfers.find_snapshot(&folder.path().join("40")).is_none());
    }
}
