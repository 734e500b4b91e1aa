//! The transactions of a log entry, and the answers to them.
//!
//! The log, the contract, the journal, the notary and the callers share one copy of both.

mod sealed;

pub use sealed::{Seal, SealedTransactions};

use bytes::Bytes;
use ledger::{Answer, Stamp, Transaction, codec};
use std::fmt;
use std::ops::{Deref, Range};
use std::sync::{Arc, OnceLock, Weak};

/// The size of an encoded payment without an invoice, roughly.
const TRANSACTION_BYTES: usize = 120;

/// The transactions of one log entry. They are encoded once, and decoded at most once per node.
#[derive(Clone)]
pub struct Batch(Arc<BatchInner>);

struct BatchInner {
    bytes: Bytes,
    decoded: OnceLock<(Stamp, SealedTransactions)>,
    /// The batch from which [`Batch::without_decoded`] has made this one.
    original: Weak<BatchInner>,
}

impl Batch {
    /// Creates a batch with the leader's timestamp.
    pub fn new(stamp: Stamp, transactions: impl Into<SealedTransactions>) -> Batch {
        let sealed = transactions.into();
        let mut bytes = Vec::with_capacity((1 + sealed.transactions.len()) * TRANSACTION_BYTES);
        let content = (stamp, sealed);
        codec::encode_into(&content, &mut bytes);
        Batch(Arc::new(BatchInner {
            bytes: bytes.into(),
            decoded: OnceLock::from(content),
            original: Weak::new(),
        }))
    }

    /// Creates a batch from bytes that were stored or sent.
    pub fn from_bytes(bytes: Bytes) -> Batch {
        Batch(Arc::new(BatchInner { bytes, decoded: OnceLock::new(), original: Weak::new() }))
    }

    /// A copy for the log's cache. It does not keep the decoded transactions, which are several times as large as the
    /// bytes.
    pub fn without_decoded(&self) -> Batch {
        let bytes = self.0.bytes.clone();
        let original = Arc::downgrade(&self.0);
        Batch(Arc::new(BatchInner { bytes, decoded: OnceLock::new(), original }))
    }

    /// Undoes [`Batch::without_decoded`]: returns the original if it is still alive, or else a batch with the same bytes.
    pub fn upgrade(&self) -> Batch {
        match self.0.original.upgrade() {
            Some(original) => Batch(original),
            None => Batch::from_bytes(self.0.bytes.clone()),
        }
    }

    /// The bytes that are stored and sent.
    pub fn bytes(&self) -> &Bytes {
        &self.0.bytes
    }

    /// The leader's timestamp, read without decoding the batch. None if the batch is too short.
    pub fn stamp(&self) -> Option<Stamp> {
        // The timestamp follows the version byte.
        let bytes = self.0.bytes.get(1..)?.first_chunk()?;
        Some(Stamp(u64::from_le_bytes(*bytes)))
    }

    /// The timestamp and the transactions.
    pub fn content(&self) -> Result<(Stamp, &[Transaction]), codec::DecodeError> {
        self.sealed().map(|(stamp, sealed)| (*stamp, &sealed.transactions[..]))
    }

    /// The timestamp, and the transactions with the seals of their senders.
    pub fn sealed(&self) -> Result<&(Stamp, SealedTransactions), codec::DecodeError> {
        if let Some(content) = self.0.decoded.get() {
            return Ok(content);
        }
        let content = codec::decode(&self.0.bytes)?;
        Ok(self.0.decoded.get_or_init(|| content))
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Batch({} bytes)", self.0.bytes.len())
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl PartialEq for Batch {
    fn eq(&self, other: &Batch) -> bool {
        self.0.bytes == other.0.bytes
    }
}

impl Eq for Batch {}

/// The answers to consecutive transactions of a log entry, in order.
#[derive(Clone, Default)]
pub struct Answers {
    entry: Arc<Vec<Answer>>,
    range: Range<usize>,
}

impl Answers {
    /// Removes the first answers, and returns them.
    pub fn split_to(&mut self, count: usize) -> Answers {
        let middle = self.range.end.min(self.range.start + count);
        let first = Answers { entry: self.entry.clone(), range: self.range.start..middle };
        self.range.start = middle;
        first
    }
}

impl From<Vec<Answer>> for Answers {
    fn from(answers: Vec<Answer>) -> Answers {
        Answers { range: 0..answers.len(), entry: Arc::new(answers) }
    }
}

impl Deref for Answers {
    type Target = [Answer];

    fn deref(&self) -> &[Answer] {
        &self.entry[self.range.clone()]
    }
}

impl<'a> IntoIterator for &'a Answers {
    type Item = &'a Answer;
    type IntoIter = std::slice::Iter<'a, Answer>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl fmt::Debug for Answers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self[..].fmt(f)
    }
}

impl PartialEq for Answers {
    fn eq(&self, other: &Answers) -> bool {
        self[..] == other[..]
    }
}

impl Eq for Answers {}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::{Outcome, Position};

    #[test]
    fn a_batch_tells_its_stamp_without_being_decoded() {
        let batch = Batch::new(Stamp(1_796_090_400_000), Vec::new());
        assert_eq!(Batch::from_bytes(batch.bytes().clone()).stamp(), Some(Stamp(1_796_090_400_000)));
        assert_eq!(Batch::from_bytes(batch.bytes().slice(..8)).stamp(), None);
    }

    #[test]
    fn a_lean_copy_shares_the_transactions_and_does_not_keep_them() {
        let batch = Batch::new(Stamp(7), Vec::new());
        let lean = batch.without_decoded();
        assert!(Arc::ptr_eq(&lean.upgrade().0, &batch.0));
        drop(batch);
        assert_eq!(lean.upgrade().content(), Ok((Stamp(7), &[][..])));
        assert!(lean.0.decoded.get().is_none() && lean.0.original.upgrade().is_none());
    }

    #[test]
    fn callers_get_their_own_answers_without_a_copy() {
        let answer = |offset| Answer::new(Position { index: 7, offset }, Outcome::Done(Default::default()));
        let all = Answers::from((0..5).map(answer).collect::<Vec<_>>());
        let mut rest = all.clone();
        let parts = [2, 0, 3, 1].map(|count| rest.split_to(count));
        assert_eq!(parts.each_ref().map(|part| part.len()), [2, 0, 3, 0]);
        assert_eq!(parts[2][..], all[2..]);
        assert!(rest.is_empty() && std::ptr::eq(&parts[2][0], &all[2]));
    }
}
