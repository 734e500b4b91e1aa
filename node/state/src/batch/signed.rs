//! Transactions with their senders and sender signatures, as the log stores them.

use ledger::{Sender, Senders, Transaction};
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::fmt;

/// The signature over a message, as the log keeps it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SenderSignature {
    /// The position of the message's first transaction in the log entry.
    pub first: u32,
    /// The number of transactions that the log entry has from the message.
    pub count: u32,
    /// The other transactions of the message, which were malformed: their positions in it, and their hashes.
    pub malformed: Vec<(u32, [u8; 32])>,
    /// The encoded message `SenderSignature` of the API.
    pub seal: Vec<u8>,
}

/// Transactions in log order, with the sender signatures of the messages in which they arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignedTransactions {
    /// The transactions.
    #[serde(deserialize_with = "deserialize_transactions")]
    pub transactions: Vec<Transaction>,
    /// The sender signatures, one for each signed message.
    pub seals: Vec<SenderSignature>,
    /// The senders. They are encoded apart, because programs before rule level 6 do not know them.
    #[serde(skip)]
    pub senders: Senders,
}

/// The number of transactions for which memory may be allocated before they are decoded: a full batch of the
/// API.
const MAX_PREALLOCATED_TRANSACTIONS: usize = 8 << 10;

/// Decodes the transactions of an entry. serde's default preallocates only a megabyte, so a full entry would
/// cause a reallocation.
fn deserialize_transactions<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<Transaction>, D::Error> {
    struct TransactionsVisitor;

    impl<'de> Visitor<'de> for TransactionsVisitor {
        type Value = Vec<Transaction>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("transactions")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<Transaction>, A::Error> {
            let mut transactions =
                Vec::with_capacity(items.size_hint().unwrap_or(0).min(MAX_PREALLOCATED_TRANSACTIONS));
            while let Some(transaction) = items.next_element()? {
                transactions.push(transaction);
            }
            Ok(transactions)
        }
    }

    deserializer.deserialize_seq(TransactionsVisitor)
}

impl From<Vec<Transaction>> for SignedTransactions {
    fn from(transactions: Vec<Transaction>) -> SignedTransactions {
        SignedTransactions { transactions, ..SignedTransactions::default() }
    }
}

impl SignedTransactions {
    /// Names the sender of all transactions.
    pub fn sent_by(mut self, sender: Sender) -> SignedTransactions {
        self.senders = Senders::default();
        self.senders.push(self.transactions.len(), Some(sender));
        self
    }

    /// Adds the transactions of further messages.
    pub fn append(&mut self, mut more: SignedTransactions) {
        let first = self.transactions.len() as u32;
        for seal in &mut more.seals {
            seal.first += first;
        }
        if !more.senders.is_empty() {
            let covered: usize = self.senders.runs().map(|(count, _)| count).sum();
            self.senders.push(self.transactions.len().saturating_sub(covered), None);
            more.senders.runs().for_each(|(count, sender)| self.senders.push(count, sender.copied()));
        }
        self.transactions.append(&mut more.transactions);
        self.seals.append(&mut more.seals);
    }

    /// The approximate size of the sender signatures in a log entry.
    pub fn signature_bytes(&self) -> usize {
        /// The size of a signature's number and length fields.
        const SIGNATURE_FIXED_BYTES: usize = 16;
        /// The position and the hash of a malformed transaction.
        const BYTES_PER_MALFORMED: usize = 36;
        self.seals
            .iter()
            .map(|seal| SIGNATURE_FIXED_BYTES + BYTES_PER_MALFORMED * seal.malformed.len() + seal.seal.len())
            .sum()
    }
}

impl SenderSignature {
    /// The transactions of the log entry that came in this message.
    pub fn covered<'a>(&self, entry: &'a [Transaction]) -> Option<&'a [Transaction]> {
        entry.get(self.first as usize..)?.get(..self.count as usize)
    }
}
