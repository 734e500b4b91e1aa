//! The records of a full chunk, which belong to their table until an image shares them.
//!
//! `Arc::make_mut` alone would give copy-on-write. But each change would then check the reference count with
//! an atomic instruction, which waits for all earlier writes to memory.

use alloc::boxed::Box;
use alloc::sync::Arc;
use core::ops::Deref;

#[derive(Clone)]
pub(super) enum Records<T> {
    Owned(Box<[T]>),
    Shared(Arc<Box<[T]>>),
}

impl<T> Default for Records<T> {
    fn default() -> Records<T> {
        Records::Owned(Box::default())
    }
}

impl<T> Deref for Records<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        match self {
            Records::Owned(records) => records,
            Records::Shared(records) => records,
        }
    }
}

impl<T> Records<T> {
    /// Returns a copy-on-write snapshot of the records. Later changes do not affect it.
    pub(super) fn share(&mut self) -> Records<T> {
        let shared = match core::mem::take(self) {
            Records::Owned(records) => Arc::new(records),
            Records::Shared(records) => records,
        };
        *self = Records::Shared(shared.clone());
        Records::Shared(shared)
    }
}

impl<T: Clone> Records<T> {
    /// Takes the records out. They are copied if they are still shared.
    pub(super) fn take(&mut self) -> Box<[T]> {
        match core::mem::take(self) {
            Records::Owned(records) => records,
            Records::Shared(records) => Arc::unwrap_or_clone(records),
        }
    }

    /// Mutable access to the records. They are copied first if they are still shared.
    pub(super) fn make_mut(&mut self) -> &mut [T] {
        if let Records::Shared(_) = self {
            *self = Records::Owned(self.take());
        }
        let Records::Owned(records) = self else { unreachable!("they were just taken over") };
        records
    }
}
