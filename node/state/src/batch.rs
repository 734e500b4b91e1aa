//! The transactions of a log entry, and the answers to them.
//!
//! The log, the contract, the journal, the notary and the callers share one copy of both.

mod signed;

pub use signed::{SenderSignature, SignedTransactions};

use bytes::Bytes;
use ledger::{Answer, Senders, Stamp, Transaction, codec};
use std::fmt;
use std::ops::{Deref, Range};
use std::sync::{Arc, OnceLock, Weak};

/// The size of an encoded payment without an invoice, roughly.
const TYPICAL_TRANSACTION_BYTES: usize = 120;
/// The prefix byte of an encoded batch that has senders. It differs from every version byte of the codec.
/// Adding the senders as a new field instead would force all transactions into the slower, extended encoding.
const WITH_SENDERS_PREFIX: u8 = 0x80;

/// The transactions of one log entry. They are encoded once, and decoded at most once per node.
#[derive(Clone)]
pub struct Batch(Arc<BatchInner>);

struct BatchInner {
    bytes: Bytes,
    decoded: OnceLock<(Stamp, SignedTransactions)>,
    /// The batch from which [`Batch::without_decoded_cache`] has made this one.
    original: Weak<BatchInner>,
}

impl Batch {
    /// A token of the log index and this batch's checksum, with which a reader can later ask whether the log
    /// still has this entry.
    pub fn mark(&self, index: u64) -> String {
        format!("{index}-{:08x}", crc32fast::hash(self.bytes()))
    }

    /// Creates a batch with the leader's timestamp.
    pub fn new(stamp: Stamp, transactions: impl Into<SignedTransactions>) -> Batch {
        let signed = transactions.into();
        let mut bytes = Vec::with_capacity((1 + signed.transactions.len()) * TYPICAL_TRANSACTION_BYTES);
        if signed.senders.is_empty() {
            codec::encode_into(&(stamp, &signed), &mut bytes);
        } else {
            bytes.push(WITH_SENDERS_PREFIX);
            codec::encode_into(&(stamp, &signed, &signed.senders), &mut bytes);
        }
        Batch(Arc::new(BatchInner {
            bytes: bytes.into(),
            decoded: OnceLock::from((stamp, signed)),
            original: Weak::new(),
        }))
    }

    /// Creates a batch from bytes that were stored or sent.
    pub fn from_bytes(bytes: Bytes) -> Batch {
        Batch(Arc::new(BatchInner { bytes, decoded: OnceLock::new(), original: Weak::new() }))
    }

    /// A copy for the log's cache. It does not keep the decoded transactions, which are several times as
    /// large as the bytes.
    pub fn without_decoded_cache(&self) -> Batch {
        let bytes = self.0.bytes.clone();
        let original = Arc::downgrade(&self.0);
        Batch(Arc::new(BatchInner { bytes, decoded: OnceLock::new(), original }))
    }

    /// Undoes [`Batch::without_decoded_cache`]: returns the original if it is still alive, or else a batch
    /// with the same bytes.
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
        let encoded = self.0.bytes.strip_prefix(&[WITH_SENDERS_PREFIX]).unwrap_or(&self.0.bytes);
        let bytes = encoded.get(1..)?.first_chunk()?;
        Some(Stamp(u64::from_le_bytes(*bytes)))
    }

    /// The timestamp and the transactions.
    pub fn content(&self) -> Result<(Stamp, &[Transaction]), codec::DecodeError> {
        self.signed().map(|(stamp, signed)| (*stamp, &signed.transactions[..]))
    }

    /// The timestamp, and the transactions with their senders and sender signatures.
    pub fn signed(&self) -> Result<&(Stamp, SignedTransactions), codec::DecodeError> {
        if let Some(content) = self.0.decoded.get() {
            return Ok(content);
        }
        let content = decode(&self.0.bytes)?;
        Ok(self.0.decoded.get_or_init(|| content))
    }
}

fn decode(bytes: &[u8]) -> Result<(Stamp, SignedTransactions), codec::DecodeError> {
    let Some(bytes) = bytes.strip_prefix(&[WITH_SENDERS_PREFIX]) else { return codec::decode(bytes) };
    let (stamp, signed, senders): (Stamp, SignedTransactions, Senders) = codec::decode(bytes)?;
    // Every batch has only one encoding.
    if senders.is_empty() {
        return Err(codec::DecodeError::Layout);
    }
    Ok((stamp, SignedTransactions { senders, ..signed }))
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
    use ledger::rules::Tick;
    use ledger::{Call, Caller, Outcome, Position, Reference, Sender};

    #[test]
    fn a_batch_tells_its_stamp_without_being_decoded() {
        let batch = Batch::new(Stamp(1_796_090_400_000), Vec::new());
        assert_eq!(Batch::from_bytes(batch.bytes().clone()).stamp(), Some(Stamp(1_796_090_400_000)));
        assert_eq!(Batch::from_bytes(batch.bytes().slice(..8)).stamp(), None);
    }

    #[test]
    fn senders_stay_with_their_transactions_and_take_few_bytes() {
        let sender = |name| Sender::named(Reference::new(name).expect("a name"));
        let tick = host::clock::unsigned_transaction(Stamp(1), Caller::Node, Call::Tick(Tick));
        let ticks = |count| SignedTransactions::from(vec![tick.clone(); count]);
        let mut content = ticks(1);
        content.append(ticks(2).sent_by(sender("gateway/41")));
        content.append(ticks(96).sent_by(sender("gateway/41")));
        content.append(ticks(1));
        content.append(ticks(1).sent_by(sender("platform")));
        let runs = content.senders.runs().map(|(count, sender)| (count, sender.copied()));
        let wanted = [(1, None), (98, Some(sender("gateway/41"))), (1, None), (1, Some(sender("platform")))];
        assert!(runs.eq(wanted));

        let stored = Batch::from_bytes(Batch::new(Stamp(7), content.clone()).bytes().clone());
        assert_eq!(stored.stamp(), Some(Stamp(7)));
        assert_eq!(stored.signed(), Ok(&(Stamp(7), content)));
        let nameless = Batch::new(Stamp(7), ticks(101));
        assert_eq!(nameless.bytes()[0], codec::VERSION, "programs without senders read it");
        assert!(stored.bytes().len() - nameless.bytes().len() < 101);
    }

    #[test]
    fn a_lean_copy_shares_the_transactions_and_does_not_keep_them() {
        let batch = Batch::new(Stamp(7), Vec::new());
        let lean = batch.without_decoded_cache();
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
