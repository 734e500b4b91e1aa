//! A shared memory budget for all files and large messages in progress, so that they cannot starve
//! settlements.

use crate::error::GatewayError;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;

/// The size above which a request or an answer takes its memory from the budget.
pub const LARGE_MESSAGE_BYTES: usize = 1 << 20;
/// The copies of a message that exist at the same time while it is read and rewritten.
pub const MESSAGE_COPIES: usize = 8;
const MIN_BUDGET_BYTES: usize = 1 << 30;

/// The bytes that are free. Clones are the same budget.
#[derive(Clone, Debug)]
pub struct MemoryBudget(Arc<Mutex<usize>>);

/// Memory that was taken from the budget. It goes back when this is dropped.
#[derive(Debug)]
pub struct Reservation {
    budget: MemoryBudget,
    bytes: usize,
}

/// The refusal of a file while the budget is used up.
pub fn exhausted() -> GatewayError {
    GatewayError::refused("网关正在处理的文件过多，本次未办理，请稍后重试")
}

impl MemoryBudget {
    /// A budget of which the largest request takes half at most. The rest is for the rows of its file.
    pub fn new(max_request_bytes: u64) -> MemoryBudget {
        let largest = usize::try_from(max_request_bytes).unwrap_or(usize::MAX);
        MemoryBudget(Arc::new(Mutex::new(largest.saturating_mul(2 * MESSAGE_COPIES).max(MIN_BUDGET_BYTES))))
    }

    /// A reservation that is still empty.
    pub fn reservation(&self) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }
}

impl Reservation {
    /// Grows to this size, or fails. It never waits, because waiters would hold their memory and could
    /// deadlock.
    pub fn grow_to(&mut self, bytes: usize) -> Result<(), GatewayError> {
        let more = bytes.saturating_sub(self.bytes);
        let mut free = self.budget.0.lock();
        *free = free.checked_sub(more).ok_or_else(exhausted)?;
        self.bytes += more;
        Ok(())
    }

    /// Returns bytes that keep the reservation until they are sent.
    pub fn attach(self, bytes: Vec<u8>) -> Bytes {
        Bytes::from_owner(ReservedBytes { bytes, _reservation: self })
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        *self.budget.0.lock() += self.bytes;
    }
}

struct ReservedBytes {
    bytes: Vec<u8>,
    _reservation: Reservation,
}

impl AsRef<[u8]> for ReservedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_goes_back_with_its_last_user() {
        let budget = MemoryBudget::new(1);
        let mut first = budget.reservation();
        first.grow_to(MIN_BUDGET_BYTES - 1).expect("it is free");
        let mut second = budget.reservation();
        assert_eq!(second.grow_to(2), Err(exhausted()));
        let file = first.attach(vec![1]);
        assert_eq!(second.grow_to(2), Err(exhausted()));
        drop(file);
        assert_eq!(second.grow_to(MIN_BUDGET_BYTES), Ok(()));
    }
}
