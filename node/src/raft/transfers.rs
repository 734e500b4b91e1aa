//! The snapshots and log entries that other nodes are receiving now.
//!
//! A node behind a thin line may need a day for a snapshot. So the snapshot that is being sent stays as it is until it has
//! arrived, and so do the log entries that the node needs next. Nothing waits for a node that takes nothing.

use super::types::NodeId;
use parking_lot::Mutex;
use platform::fault::Fault;
use state::{Parts, Snapshot};
use std::collections::HashMap;
use std::fs::File;
use std::io::Read;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::time::Instant;

/// The times after which nothing waits any more for a node that takes no entries, and no piece of its snapshot.
const PATIENCE: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(60));

/// A snapshot that is being sent. Its file can be read even if it was replaced by a newer one.
#[derive(Debug)]
pub(super) struct OutgoingSnapshot {
    pub snapshot: Snapshot,
    /// The whole snapshot, or the list of its pages.
    pub file: File,
    pub bytes: u64,
    /// The parts, if the receiver asks for them.
    pub parts: Option<Arc<Parts>>,
}

impl OutgoingSnapshot {
    /// Opens a snapshot for a node that collects its parts, or for one that needs it in one file.
    pub(super) fn open(snapshot: Snapshot, by_parts: bool) -> Result<OutgoingSnapshot, Fault> {
        let (path, parts) = match by_parts {
            true => snapshot.open_parts().map(|(list, parts)| (list, Some(parts)))?,
            false => (snapshot.as_single_file()?.path, None),
        };
        let file = File::open(&path).map_err(|e| Fault::io("open file", &path, e))?;
        let bytes = file.metadata().map_err(|e| Fault::io("look at file", &path, e))?.len();
        Ok(OutgoingSnapshot { snapshot, file, bytes, parts })
    }
}

/// The part of the log and the snapshot that a node is receiving.
#[derive(Debug)]
struct Transfer {
    /// The last log entry that it has, or will have after the snapshot.
    last_index: u64,
    snapshot: Option<Arc<OutgoingSnapshot>>,
    /// The time when it last took something.
    last_activity: Instant,
}

impl Transfer {
    fn is_active(&self) -> bool {
        let most = if self.snapshot.is_some() { PATIENCE.1 } else { PATIENCE.0 };
        self.last_activity.elapsed() < most
    }
}

/// All nodes that are receiving something.
#[derive(Debug, Default)]
pub struct Transfers {
    by_node: Mutex<HashMap<NodeId, Transfer>>,
    /// The snapshots that somebody still sends, even if nothing waits for their receivers.
    open: Mutex<Vec<Weak<OutgoingSnapshot>>>,
    /// True if a snapshot could not be opened.
    has_suspect_snapshot: AtomicBool,
}

impl Transfers {
    /// Records that a node has the log up to an entry.
    pub(super) fn record_entries(&self, to: NodeId, last_index: u64) {
        let mut by_node = self.by_node.lock();
        // Heartbeats go on while a node takes a snapshot.
        let awaits_snapshot =
            by_node.get(&to).is_some_and(|known| known.snapshot.is_some() && last_index < known.last_index);
        if !awaits_snapshot {
            by_node.insert(to, Transfer { last_index, snapshot: None, last_activity: Instant::now() });
        }
    }

    /// Records that a node still takes its snapshot.
    pub(crate) fn keep_alive(&self, to: NodeId) {
        if let Some(transfer) = self.by_node.lock().get_mut(&to) {
            transfer.last_activity = Instant::now();
        }
    }

    /// Lets nothing wait any more.
    pub(crate) fn release_all(&self) {
        self.by_node.lock().clear();
    }

    /// Notes that a snapshot could not be opened.
    pub(super) fn mark_suspect(&self) {
        self.has_suspect_snapshot.store(true, Ordering::Relaxed);
    }

    /// True if that has happened since the last call.
    pub(crate) fn take_suspect(&self) -> bool {
        self.has_suspect_snapshot.swap(false, Ordering::Relaxed)
    }

    /// Records that a node asks for a snapshot by itself. Returns the list of its pages.
    pub(crate) fn offer_snapshot(&self, to: NodeId, snapshot: Snapshot) -> Result<Vec<u8>, Fault> {
        let mut outgoing = OutgoingSnapshot::open(snapshot, true)?;
        let mut list = Vec::new();
        outgoing
            .file
            .read_to_end(&mut list)
            .map_err(|e| Fault::io("read file", &outgoing.snapshot.path, e))?;
        self.record_snapshot(to, &Arc::new(outgoing));
        Ok(list)
    }

    fn open_snapshots(&self) -> Vec<Arc<OutgoingSnapshot>> {
        self.open.lock().iter().filter_map(Weak::upgrade).collect()
    }

    /// The snapshot with this id, if it is being sent in this way.
    pub(super) fn find_snapshot(&self, id: &str, by_parts: bool) -> Option<Arc<OutgoingSnapshot>> {
        self.open_snapshots()
            .into_iter()
            .find(|outgoing| outgoing.snapshot.id == id && outgoing.parts.is_some() == by_parts)
    }

    /// The parts of the snapshots that are being sent, with their ids.
    pub(crate) fn parts(&self) -> Vec<(String, Arc<Parts>)> {
        let snapshots = self.open_snapshots().into_iter();
        snapshots
            .filter_map(|outgoing| Some((outgoing.snapshot.id.clone(), outgoing.parts.clone()?)))
            .collect()
    }

    /// Records that a node takes a snapshot.
    pub(super) fn record_snapshot(&self, to: NodeId, outgoing: &Arc<OutgoingSnapshot>) {
        let mut open = self.open.lock();
        let new = Arc::downgrade(outgoing);
        open.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&new));
        open.push(new);
        let last_index = outgoing.snapshot.applied.index();
        let last_activity = Instant::now();
        self.by_node
            .lock()
            .insert(to, Transfer { last_index, snapshot: Some(outgoing.clone()), last_activity });
    }

    /// The newest snapshot that is being sent.
    pub(super) fn snapshot_in_transfer(&self) -> Option<Snapshot> {
        let mut by_node = self.by_node.lock();
        by_node.retain(|_, transfer| transfer.is_active());
        let sent = by_node.values().filter_map(|transfer| Some(&transfer.snapshot.as_ref()?.snapshot));
        sent.max_by_key(|snapshot| snapshot.applied.index()).cloned()
    }

    /// The last log entry that no receiving node needs. None if nobody receives anything.
    pub(super) fn purge_limit(&self) -> Option<u64> {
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
            Arc::new(OutgoingSnapshot::open(snapshot, false).expect("its file is there"))
        };
        let transfers = Transfers::default();
        assert!(transfers.snapshot_in_transfer().is_none() && transfers.purge_limit().is_none());
        let first = snapshot(10);
        transfers.record_snapshot(2, &first);
        std::fs::remove_file(&first.snapshot.path).expect("a newer one replaces it");
        for _ in 0..100 {
            tokio::time::advance(PATIENCE.1 / 2).await;
            let sent = transfers.snapshot_in_transfer().expect("it is being sent");
            transfers
                .record_snapshot(2, &transfers.find_snapshot(&sent.id, false).expect("it can still be read"));
            transfers.record_entries(3, 25);
            transfers.record_entries(2, 4);
            assert_eq!((sent.applied.index(), transfers.purge_limit()), (10, Some(10)));
        }
        transfers.record_entries(2, 12);
        assert!(transfers.snapshot_in_transfer().is_none(), "it has arrived");
        assert_eq!(transfers.purge_limit(), Some(12));
        transfers.record_snapshot(2, &snapshot(30));
        tokio::time::advance(PATIENCE.1).await;
        assert!(transfers.snapshot_in_transfer().is_none() && transfers.purge_limit().is_none());
        // A leader whose disk is nearly full keeps no log for anybody, but goes on sending.
        let last = snapshot(40);
        transfers.record_snapshot(2, &last);
        transfers.release_all();
        assert!(transfers.purge_limit().is_none() && transfers.find_snapshot("40", false).is_some());
        drop(last);
        assert!(transfers.find_snapshot("40", false).is_none());
    }
}
