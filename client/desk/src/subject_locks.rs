//! Lets only one request at a time check and release items with the same subject.
//!
//! Otherwise, a request could read the basis of its item, another item could change these records and finish,
//! and the first one would still be released.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use tokio::sync::Notify;

/// The subjects that are locked.
#[derive(Default)]
pub struct SubjectLocks {
    locked: Mutex<BTreeSet<String>>,
    unlocked: Notify,
}

/// Holds the locks of some subjects until it is dropped.
pub struct SubjectGuard<'a> {
    locks: &'a SubjectLocks,
    subjects: &'a BTreeSet<String>,
}

impl SubjectLocks {
    /// Waits until all subjects are free, and takes them at once, so that there is no deadlock.
    pub async fn lock<'a>(&'a self, subjects: &'a BTreeSet<String>) -> SubjectGuard<'a> {
        loop {
            let unlocked = self.unlocked.notified();
            if self.try_lock(subjects) {
                return SubjectGuard { locks: self, subjects };
            }
            unlocked.await;
        }
    }

    fn try_lock(&self, subjects: &BTreeSet<String>) -> bool {
        let mut locked = self.locked.lock();
        let are_free = locked.is_disjoint(subjects);
        if are_free {
            locked.extend(subjects.iter().cloned());
        }
        are_free
    }
}

impl Drop for SubjectGuard<'_> {
    fn drop(&mut self) {
        self.locks.locked.lock().retain(|subject| !self.subjects.contains(subject));
        self.locks.unlocked.notify_waiters();
    }
}
