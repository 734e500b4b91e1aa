//! The limits on what the clients of a node may use together. Each client has a fair share.

use crate::listener::{Budget, GroupQueues, RateLimiter};

/// The maximum number of undecided transactions of all clients. One connection may have a quarter of them.
const MAX_UNDECIDED_TRANSACTIONS: usize = 256 << 10;
/// The average number of transactions that an institution may send to this node in a second.
///
/// The ledger also remembers what it refuses, so a broken program of one hospital could fill all
/// disks. The largest hospitals need some ten transactions a second.
const INSTITUTION_RATE: u32 = 200;
/// The memory for long answers, and for all answers that clients have not read.
const MAX_ANSWER_BYTES: usize = 256 << 20;

/// The budgets, rate limits and queues that all clients share.
pub(crate) struct Limits {
    /// The transactions of clients that are not decided yet.
    pub undecided: Budget,
    /// The transactions of each institution.
    pub institution_rate: RateLimiter,
    /// The memory of long answers, and of all answers that clients have not read, in bytes.
    pub answers: Budget,
    /// The queues in which streams wait to read a page of the journal.
    pub journal_reads: GroupQueues,
    /// The queues in which long queries wait before each step.
    pub scans: GroupQueues,
}

impl Limits {
    pub fn for_this_machine() -> Limits {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Limits {
            undecided: Budget::new(MAX_UNDECIDED_TRANSACTIONS),
            institution_rate: RateLimiter::new(INSTITUTION_RATE),
            answers: Budget::new(MAX_ANSWER_BYTES),
            journal_reads: GroupQueues::new(1),
            scans: GroupQueues::new(cores.div_ceil(2)),
        }
    }
}
