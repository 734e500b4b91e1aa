//! Serves parts to other nodes, which need them for a snapshot or for a repair.

use crate::State;
use crate::repair::PartId;
use crate::store::parts::Parts;
use std::sync::Arc;

impl State {
    /// Returns the stored bytes of the wanted parts, in order, until they reach `max_bytes`. The bytes are
    /// empty for a part that this node lacks.
    ///
    /// It searches the snapshots that are being `sent`, and the last checkpoint. A request for a single part
    /// is for a repair, so then it searches all other snapshots, too.
    pub fn parts_for_peer(&self, wanted: &[PartId], sent: &[Arc<Parts>], max_bytes: usize) -> Vec<Vec<u8>> {
        let checkpoint = self.inner.store.read().parts();
        let is_repair = wanted.len() == 1;
        let mut found = Vec::new();
        let mut bytes = 0;
        for part in wanted {
            let mut stored = sent.iter().chain([&checkpoint]).find_map(|parts| self.find_part(parts, part));
            if stored.is_none() && is_repair {
                stored = self.find_part_in_snapshots(part);
            }
            let stored = stored.unwrap_or_default();
            bytes += stored.len();
            found.push(stored);
            if bytes >= max_bytes {
                break;
            }
        }
        found
    }

    /// The size of the parts in the last checkpoint.
    pub fn parts_bytes(&self) -> u64 {
        self.inner.store.read().parts().bytes()
    }

    /// The stored bytes of a part. None if it is not among these parts, or is damaged here, too.
    fn find_part(&self, parts: &Parts, (name, digest): &PartId) -> Option<Vec<u8>> {
        match self.scrub_on_corruption(parts.read_for_peer(name, *digest)) {
            Ok(stored) => stored,
            Err(fault) => {
                tracing::error!(%fault, "a part cannot be sent");
                None
            }
        }
    }

    fn find_part_in_snapshots(&self, part: &PartId) -> Option<Vec<u8>> {
        let snapshots = self.inner.snapshots.lock().clone();
        snapshots.iter().find_map(|snapshot| {
            let parts = snapshot.open_parts().ok()?;
            self.find_part(&parts, part)
        })
    }
}
