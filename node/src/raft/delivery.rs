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
pub(super) struct Parcel {
    pub snapshot: Snapshot,
    /// The whole snapshot, or the list of its pages.
    pub file: File,
    pub bytes: u64,
    /// The parts, if the receiver asks for them.
    pub parts: Option<Arc<Parts>>,
}

impl Parcel {
    /// Opens a snapshot for a node that collects its parts, or for one that needs it in one file.
    pub(super) fn open(snapshot: Snapshot, by_parts: bool) -> Result<Parcel, Fault> {
        let (path, parts) = match by_parts {
            true => snapshot.by_parts().map(|(list, parts)| (list, Some(parts)))?,
            false => (snapshot.in_one_file()?.path, None),
        };
        let file = File::open(&path).map_err(|e| Fault::io("open file", &path, e))?;
        let bytes = file.metadata().map_err(|e| Fault::io("look at file", &path, e))?.len();
        Ok(Parcel { snapshot, file, bytes, parts })
    }
}

/// The part of the log and the snapshot that a node is receiving.
#[derive(Debug)]
struct Delivery {
    /// The last log entry that it has, or will have after the snapshot.
    has: u64,
    snapshot: Option<Arc<Parcel>>,
    /// The time when it last took something.
    at: Instant,
}

impl Delivery {
    fn is_under_way(&self) -> bool {
        let most = if self.snapshot.is_some() { PATIENCE.1 } else { PATIENCE.0 };
        self.at.elapsed() < most
    }
}

/// All nodes that are receiving something.
#[derive(Debug, Default)]
pub struct Deliveries {
    all: Mutex<HashMap<NodeId, Delivery>>,
    /// The snapshots that somebody still sends, even if nothing waits for their receivers.
    open: Mutex<Vec<Weak<Parcel>>>,
    /// True if a snapshot could not be opened.
    doubt: AtomicBool,
}

impl Deliveries {
    /// Records that a node has the log up to an entry.
    pub(super) fn entries(&self, to: NodeId, has: u64) {
        let mut all = self.all.lock();
        // Heartbeats go on while a node takes a snapshot.
        let waits = all.get(&to).is_some_and(|known| known.snapshot.is_some() && has < known.has);
        if !waits {
            all.insert(to, Delivery { has, snapshot: None, at: Instant::now() });
        }
    }

    /// Records that a node still takes its snapshot.
    pub(crate) fn goes_on(&self, to: NodeId) {
        if let Some(delivery) = self.all.lock().get_mut(&to) {
            delivery.at = Instant::now();
        }
    }

    /// Lets nothing wait any more.
    pub(crate) fn give_up(&self) {
        self.all.lock().clear();
    }

    /// Notes that a snapshot could not be opened.
    pub(super) fn doubt(&self) {
        self.doubt.store(true, Ordering::Relaxed);
    }

    /// True if that has happened since the last call.
    pub(crate) fn take_doubt(&self) -> bool {
        self.doubt.swap(false, Ordering::Relaxed)
    }

    /// Records that a node asks for a snapshot by itself. Returns the list of its pages.
    pub(crate) fn lend(&self, to: NodeId, snapshot: Snapshot) -> Result<Vec<u8>, Fault> {
        let mut parcel = Parcel::open(snapshot, true)?;
        let mut list = Vec::new();
        parcel.file.read_to_end(&mut list).map_err(|e| Fault::io("read file", &parcel.snapshot.path, e))?;
        self.snapshot(to, &Arc::new(parcel));
        Ok(list)
    }

    fn parcels(&self) -> Vec<Arc<Parcel>> {
        self.open.lock().iter().filter_map(Weak::upgrade).collect()
    }

    /// The snapshot with this id, if it is being sent in this way.
    pub(super) fn parcel(&self, id: &str, by_parts: bool) -> Option<Arc<Parcel>> {
        self.parcels()
            .into_iter()
            .find(|parcel| parcel.snapshot.id == id && parcel.parts.is_some() == by_parts)
    }

    /// The parts of the snapshots that are being sent, with their ids.
    pub(crate) fn parts(&self) -> Vec<(String, Arc<Parts>)> {
        let parcels = self.parcels().into_iter();
        parcels.filter_map(|parcel| Some((parcel.snapshot.id.clone(), parcel.parts.clone()?))).collect()
    }

    /// Records that a node takes a snapshot.
    pub(super) fn snapshot(&self, to: NodeId, parcel: &Arc<Parcel>) {
        let mut open = self.open.lock();
        let new = Arc::downgrade(parcel);
        open.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&new));
        open.push(new);
        let has = parcel.snapshot.applied.index();
        let at = Instant::now();
        self.all.lock().insert(to, Delivery { has, snapshot: Some(parcel.clone()), at });
    }

    /// The newest snapshot that is being sent.
    pub(super) fn sent_snapshot(&self) -> Option<Snapshot> {
        let mut all = self.all.lock();
        all.retain(|_, delivery| delivery.is_under_way());
        let sent = all.values().filter_map(|delivery| Some(&delivery.snapshot.as_ref()?.snapshot));
        sent.max_by_key(|snapshot| snapshot.applied.index()).cloned()
    }

    /// The last log entry that no receiving node needs. None if nobody receives anything.
    pub(super) fn unneeded(&self) -> Option<u64> {
        let mut all = self.all.lock();
        all.retain(|_, delivery| delivery.is_under_way());
        all.values().map(|delivery| delivery.has).min()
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
            Arc::new(Parcel::open(snapshot, false).expect("its file is there"))
        };
        let deliveries = Deliveries::default();
        assert!(deliveries.sent_snapshot().is_none() && deliveries.unneeded().is_none());
        let first = snapshot(10);
        deliveries.snapshot(2, &first);
        std::fs::remove_file(&first.snapshot.path).expect("a newer one replaces it");
        for _ in 0..100 {
            tokio::time::advance(PATIENCE.1 / 2).await;
            let sent = deliveries.sent_snapshot().expect("it is being sent");
            deliveries.snapshot(2, &deliveries.parcel(&sent.id, false).expect("it can still be read"));
            deliveries.entries(3, 25);
            deliveries.entries(2, 4);
            assert_eq!((sent.applied.index(), deliveries.unneeded()), (10, Some(10)));
        }
        deliveries.entries(2, 12);
        assert!(deliveries.sent_snapshot().is_none(), "it has arrived");
        assert_eq!(deliveries.unneeded(), Some(12));
        deliveries.snapshot(2, &snapshot(30));
        tokio::time::advance(PATIENCE.1).await;
        assert!(deliveries.sent_snapshot().is_none() && deliveries.unneeded().is_none());
        // A leader whose disk is nearly full keeps no log for anybody, but goes on sending.
        let last = snapshot(40);
        deliveries.snapshot(2, &last);
        deliveries.give_up();
        assert!(deliveries.unneeded().is_none() && deliveries.parcel("40", false).is_some());
        drop(last);
        assert!(deliveries.parcel("40", false).is_none());
    }
}
