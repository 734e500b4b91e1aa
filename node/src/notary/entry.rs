//! Converts a log entry to its leaf in the Merkle tree. The leaf covers the entry's decisions, encoded as
//! clients get them.

use client::proof::EntryLeaf;
use client::proof::tree::{self, TreeHash, leaf_hash};
use host::fault::Fault;
use ledger::{Answer, Caller, Stamp, Transaction};
use state::batch::SignedTransactions;
use state::{JournalPage, JournalRecord};

pub(crate) struct DecidedTransaction {
    pub(crate) caller: Caller,
    /// Its position in the log entry.
    pub(crate) position: u32,
    /// The encoded `Decision` with its transaction.
    pub(crate) message: Vec<u8>,
}

/// The decisions of a log entry. Repeated requests are left out, because they were decided earlier.
pub(crate) struct DecidedEntry {
    index: u64,
    time_ms: u64,
    pub(crate) decisions: Vec<DecidedTransaction>,
}

impl DecidedEntry {
    /// Converts an entry of the journal. The bytes for an entry must stay the same for ever, because they
    /// were signed: `golden.txt` has some. Fails if the entry cannot be decoded.
    pub(crate) fn of(record: &JournalRecord) -> Result<DecidedEntry, Fault> {
        let decided = |(position, (transaction, answer)): (usize, (&Transaction, &Answer))| {
            let mut message = Vec::new();
            wire::append_decision(transaction, answer, &mut message);
            DecidedTransaction { caller: transaction.caller, position: position as u32, message }
        };
        let decisions = decisions(record)?.map(decided).collect();
        Ok(DecidedEntry { index: record.index, time_ms: record.stamp, decisions })
    }

    /// The hashes of the decisions.
    pub(crate) fn decision_hashes(&self) -> Vec<TreeHash> {
        self.decisions.iter().map(|decision| leaf_hash(&decision.message)).collect()
    }

    pub(crate) fn leaf(&self) -> EntryLeaf {
        leaf_from_hashes(self.index, self.time_ms, &self.decision_hashes())
    }
}

fn leaf_from_hashes(index: u64, time_ms: u64, hashes: &[TreeHash]) -> EntryLeaf {
    let decisions = hashes.len() as u64;
    let Ok(root) = tree::root(hashes, decisions);
    EntryLeaf { index, time_ms, decisions, root }
}

/// The same as [`DecidedEntry::leaf`], without keeping the messages. Every node computes this for every
/// entry.
fn leaf_of(record: &JournalRecord) -> Result<EntryLeaf, Fault> {
    let mut message = Vec::new();
    let hash = |(_, (transaction, answer))| {
        message.clear();
        wire::append_decision(transaction, answer, &mut message);
        leaf_hash(&message)
    };
    Ok(leaf_from_hashes(record.index, record.stamp, &decisions(record)?.map(hash).collect::<Vec<_>>()))
}

/// The hashes of the leaves for a page of the journal, which begins at the log index `next`. Each entry is
/// checked first.
pub(super) fn leaf_hashes(
    mut next: u64,
    page: &JournalPage,
    check: impl Fn(&JournalRecord) -> Result<(), Fault>,
) -> Result<Vec<TreeHash>, Fault> {
    let mut leaves = Vec::with_capacity(page.entries.len());
    // Entries without transactions are not in the journal.
    let empty = |index| EntryLeaf::empty(index).hash();
    for record in &page.entries {
        check(record)?;
        leaves.extend((next..record.index).map(empty));
        leaves.push(leaf_of(record)?.hash());
        next = record.index + 1;
    }
    leaves.extend((next..page.next).map(empty));
    Ok(leaves)
}

/// The time and the transactions of an entry. Fails if the entry cannot be decoded.
pub(super) fn decode_content(record: &JournalRecord) -> Result<&(Stamp, SignedTransactions), Fault> {
    let location = || format!("journal entry {}", record.index);
    record.batch.signed().map_err(|error| Fault::undecodable(location(), error))
}

/// The position of each transaction that was decided here, with its answer.
fn decisions(
    record: &JournalRecord,
) -> Result<impl Iterator<Item = (usize, (&Transaction, &Answer))>, Fault> {
    let (_, SignedTransactions { transactions, .. }) = decode_content(record)?;
    Ok(transactions.iter().zip(&record.answers).enumerate().filter(|(_, (_, answer))| !answer.repeated))
}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::{Answer, Call, Event, Institution, Outcome, Position, RequestId, Stamp, Transaction, codec};
    use state::batch::Batch;
    use std::path::Path;

    fn transaction(call: Call) -> Transaction {
        let caller = Caller::Institution(Institution::new("H41010000001").expect("a code"));
        Transaction { request: RequestId([7; 16]), caller, not_after: None, signature: Vec::new(), call }
    }

    fn answer(outcome: Outcome) -> Answer {
        Answer::new(Position { index: 1311, offset: 0 }, outcome)
    }

    /// The leaf of an entry with one transaction.
    fn leaf(transaction: Transaction, answer: Answer) -> String {
        let stamp = Stamp(1_790_994_120_000);
        let batch = Batch::new(stamp, vec![transaction]);
        let record = JournalRecord { index: 1311, stamp: stamp.0, batch, answers: vec![answer].into() };
        let leaf = DecidedEntry::of(&record).expect("an entry").leaf();
        assert_eq!(leaf_of(&record).expect("an entry").hash(), leaf.hash());
        hex::encode(leaf.hash())
    }

    /// Every call, event and refusal in the golden bytes of the ledger has a leaf here. A line that changes
    /// would make receipts wrong that people already have.
    #[test]
    fn the_leaf_of_an_entry_never_changes() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
        let stored =
            std::fs::read_to_string(folder.join("ledger/tests/golden/bytes.txt")).expect("the golden bytes");
        let activate = stored.lines().find_map(|line| line.strip_prefix("call ActivateWallet "));
        let activate: Call =
            codec::decode(&hex::decode(activate.expect("a simple call")).expect("hexadecimal"))
                .expect("a call");
        let leaf_of = |line: &str| {
            let (kind, rest) = line.split_once(' ')?;
            let (name, bytes) = rest.split_once(' ')?;
            let bytes = hex::decode(bytes).expect("hexadecimal");
            let leaf = match kind {
                "call" => {
                    leaf(transaction(codec::decode(&bytes).ok()?), answer(Outcome::Done(Default::default())))
                }
                "event" => {
                    let event: Event = codec::decode(&bytes).ok()?;
                    leaf(transaction(activate.clone()), answer(Outcome::Done(vec![event].into())))
                }
                "refused" => leaf(transaction(activate.clone()), answer(codec::decode(&bytes).ok()?)),
                _ => return None,
            };
            Some(format!("{kind} {name} {leaf}\n"))
        };
        let leaves: String = stored.lines().filter_map(leaf_of).collect();
        assert!(leaves.lines().count() > 80, "the golden bytes have another form");
        let golden = folder.join("src/notary/golden.txt");
        if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
            std::fs::write(&golden, &leaves).expect("golden.txt is writable");
        }
        assert_eq!(std::fs::read_to_string(&golden).unwrap_or_default(), leaves);
    }

    #[test]
    fn a_repeated_request_is_no_decision_and_keeps_its_place() {
        let call = || Call::ActivateWallet(ledger::rules::ActivateWallet { person: ledger::Person([9; 16]) });
        let batch = Batch::new(Stamp(5), vec![transaction(call()), transaction(call())]);
        let first = Answer { repeated: true, ..answer(Outcome::Done(Default::default())) };
        let answers = vec![first, answer(Outcome::Done(Default::default()))].into();
        let entry =
            DecidedEntry::of(&JournalRecord { index: 9, stamp: 5, batch, answers }).expect("an entry");
        assert_eq!(entry.decisions.iter().map(|decision| decision.position).collect::<Vec<_>>(), [1]);
        assert_eq!(entry.leaf().decisions, 1);
    }
}
