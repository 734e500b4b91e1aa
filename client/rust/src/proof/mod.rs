//! Proofs that the ledger has decided a transaction. They are checked without any node.
//!
//! All decisions of a ledger are in one Merkle tree (see [`tree`]). Each log entry is a leaf, and has a
//! small tree of its own over its decisions. The nodes of the provinces sign the tree's root from time to
//! time. So a few hashes lead from a decision to a root that many provinces have signed:
//!
//! ```text
//! Decision ── path ──► decisions of the entry ── path ──► root of all entries ◄── signatures of the nodes
//! ```
//!
//! ```no_run
//! use gongji_client::proof::{Proof, WitnessPolicy};
//!
//! # fn story() -> Result<(), Box<dyn std::error::Error>> {
//! let witnesses: WitnessPolicy = std::fs::read_to_string("witnesses")?.parse()?;
//! let proof: Proof = std::fs::read_to_string("receipt.tlog-proof")?.parse()?;
//! let proved = proof.verify(&witnesses)?;
//! println!("{:?}, signed by {:?}", proved.decision.result, proved.quorum.signed);
//! # Ok(())
//! # }
//! ```
//!
//! The texts have the formats of C2SP, the Community Cryptography Specification Project (c2sp.org), for
//! transparency logs ("tlog"). A *head* is the tree's size and root, and a *witness* is a node that signs
//! heads.
//!
//! `node/src/notary/` keeps the tree, and makes the proofs.

mod continuation;
mod head;
mod policy;
mod sender_signature;
pub mod tree;

pub use continuation::Continuation;
pub use head::{HeadSignature, SignedHead, TreeHead, Unreadable, WitnessKey, WitnessSecret, origin};
pub use policy::{Quorum, WitnessPolicy};
pub(crate) use sender_signature::seal;
pub use sender_signature::{check_seal, may_sign, may_sign_call, transaction_hash};

use base64::prelude::{BASE64_STANDARD, Engine};
use prost::Message;
use proto::v1 as pb;
use std::fmt;
use std::str::FromStr;
use tree::{TreeHash, leaf_hash, root_of_path, sha256};

/// The version of [`pb::ProvedEntry`].
const VERSION: u32 = 1;

/// The first line of a proof, which names C2SP's format.
const FORMAT: &str = "c2sp.org/tlog-proof@v1";

/// A log entry, as the tree has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryLeaf {
    /// The log index.
    pub index: u64,
    /// Ledger time of the entry in milliseconds since 1970, or 0 for an entry without transactions.
    pub time_ms: u64,
    /// The number of its decisions. Repeated requests are left out, because they were decided earlier.
    pub decisions: u64,
    /// The root of the tree over its decisions. The leaves are `gongji.v1.Decision` with transaction.
    pub root: TreeHash,
}

impl EntryLeaf {
    /// An entry without transactions.
    pub fn empty(index: u64) -> EntryLeaf {
        EntryLeaf { index, time_ms: 0, decisions: 0, root: sha256(&[]) }
    }

    /// The hash of the leaf.
    pub fn hash(&self) -> TreeHash {
        let EntryLeaf { index, time_ms, decisions, root } = self;
        let root = BASE64_STANDARD.encode(root);
        leaf_hash(format!("gongji/entry/v1\n{index}\n{time_ms}\n{decisions}\n{root}\n").as_bytes())
    }
}

/// The proof of one decision. Its text is a C2SP `tlog-proof`.
#[derive(Clone, Debug, PartialEq)]
pub struct Proof {
    /// The decision, and its inclusion path to the log entry.
    entry: pb::ProvedEntry,
    /// The index of the log entry's leaf in the tree.
    leaf_index: u64,
    /// The inclusion path from the log entry to the head.
    path: Vec<TreeHash>,
    /// The head to which the path leads.
    signed_head: SignedHead,
}

/// The reason why a proof is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofRefused {
    /// The text was changed, or is not a proof.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The decision is not in the tree that the nodes have signed.
    #[error("the decision is not in the ledger that was signed")]
    NotInTree,
    /// Too few witnesses have signed.
    #[error("{} of {} witnesses have signed, and {} must", .0.signed.len(), .0.members, .0.needed)]
    TooFewWitnesses(Quorum),
    /// The file does not belong to the earlier head.
    #[error("it continues another head, with {since} log entries")]
    AnotherHead {
        /// The number of log entries in the earlier head that it continues.
        since: u64,
    },
    /// The ledger no longer has the history of the earlier head.
    #[error("the history was changed: it does not continue the earlier head")]
    HistoryChanged,
}

/// A decision that was proved.
#[derive(Clone, Debug, PartialEq)]
pub struct Proved {
    /// The decision with its transaction.
    pub decision: pb::Decision,
    /// The log index.
    pub index: u64,
    /// Ledger time of the decision, in milliseconds since 1970.
    pub time_ms: u64,
    /// The head of the ledger that the witnesses have signed.
    pub head: TreeHead,
    /// The witnesses that have signed.
    pub quorum: Quorum,
}

impl Proof {
    /// Puts a proof together. `decisions` are the leaf hashes of the entry's decisions, and `decision` is
    /// the encoded one with the index `place` among them. `leaf` is the index of the entry in the ledger's
    /// tree, and `path` is its inclusion path to the `signed` head.
    ///
    /// # Panics
    /// `place` is not an index of `decisions`.
    pub fn new(
        entry: &EntryLeaf,
        decisions: &[TreeHash],
        (place, decision): (usize, Vec<u8>),
        (leaf, path): (u64, Vec<TreeHash>),
        signed: SignedHead,
    ) -> Proof {
        let Ok(decision_path) = tree::inclusion_path(decisions, place as u64, decisions.len() as u64);
        let entry = pb::ProvedEntry {
            version: VERSION,
            index: entry.index,
            time_ms: entry.time_ms,
            decisions: entry.decisions,
            place: place as u64,
            path: decision_path.iter().map(|hash| hash.to_vec().into()).collect(),
            decision: decision.into(),
            rest: Vec::new().into(),
        };
        let mut proof = Proof { entry, leaf_index: leaf, path, signed_head: signed };
        proof.entry.rest = proof.inclusion_checksum().to_vec().into();
        proof
    }

    /// The text after the line `extra`: the index of the leaf, its inclusion path, and the signed head.
    fn inclusion_text(&self) -> String {
        format!("index {}\n{}\n{}", self.leaf_index, hashes_to_lines(&self.path), self.signed_head)
    }

    /// The checksum of that text, which [`pb::ProvedEntry`] carries in its field `rest`. It reveals damaged
    /// files, and proves nothing.
    fn inclusion_checksum(&self) -> TreeHash {
        sha256(self.inclusion_text().as_bytes())
    }

    /// The root to which the two paths lead: from the decision to its log entry, and from there to the head.
    /// None if a path is malformed.
    fn computed_root(&self) -> Option<TreeHash> {
        let entry = &self.entry;
        let decision_path = entry.path.iter().map(|hash| TreeHash::try_from(hash.as_ref()).ok());
        let decision_path = decision_path.collect::<Option<Vec<_>>>()?;
        let root = root_of_path(leaf_hash(&entry.decision), entry.place, entry.decisions, &decision_path)?;

        let pb::ProvedEntry { index, time_ms, decisions, .. } = *entry;
        let leaf = EntryLeaf { index, time_ms, decisions, root };
        root_of_path(leaf.hash(), self.leaf_index, self.signed_head.head.size, &self.path)
    }

    /// Parses the fields of a proof, without checking that the text is canonical or intact.
    fn parse_lenient(text: &str) -> Option<Proof> {
        let text = text.strip_prefix(FORMAT)?.strip_prefix("\nextra ")?;
        let (extra, inclusion) = text.split_once('\n')?;
        let entry = pb::ProvedEntry::decode(&*BASE64_STANDARD.decode(extra).ok()?).ok()?;
        let (index_and_path, signed_head) = inclusion.strip_prefix("index ")?.split_once("\n\n")?;
        let (leaf_index, path) = parse_number_and_hashes(index_and_path)?;
        Some(Proof { entry, leaf_index, path, signed_head: signed_head.parse().ok()? })
    }

    /// Checks the proof. Nothing but the proof and the witnesses' public keys is needed.
    ///
    /// # Errors
    /// The proof does not hold.
    pub fn verify(&self, witnesses: &WitnessPolicy) -> Result<Proved, ProofRefused> {
        let entry = &self.entry;
        if self.computed_root() != Some(self.signed_head.head.root) {
            return Err(ProofRefused::NotInTree);
        }
        let quorum = witnesses.require(&self.signed_head)?;
        let decision = pb::Decision::decode(entry.decision.clone());
        let decision = decision.map_err(|_| Unreadable("the decision is of another version"))?;
        let head = self.signed_head.head.clone();
        Ok(Proved { decision, index: entry.index, time_ms: entry.time_ms, head, quorum })
    }
}

/// Restores a text as it was written. Mail programs and editors put a byte order mark before it, and change
/// its line ends, the spaces at the ends of lines, and the blank lines at the end.
fn normalize_whitespace(text: &str) -> String {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let lines = text.trim_start_matches(['\u{feff}', '\n']).split('\n');
    let text = lines.map(|line| line.trim_end_matches([' ', '\t'])).collect::<Vec<_>>().join("\n");
    let content = text.trim_end_matches('\n');
    match content.rsplit('\n').next() {
        // The line of a signature begins with a dash, and the last one ends with a single line break.
        Some(last) if last.starts_with("— ") => format!("{content}\n"),
        // A head without signatures ends with a blank line.
        _ => text,
    }
}

fn hashes_to_lines(hashes: &[TreeHash]) -> String {
    hashes.iter().map(|hash| BASE64_STANDARD.encode(hash) + "\n").collect()
}

/// Reads a line with a number, and then a line for each hash.
fn parse_number_and_hashes(text: &str) -> Option<(u64, Vec<TreeHash>)> {
    let mut lines = text.split('\n');
    let number = lines.next()?.parse().ok()?;
    let hash = |line: &str| BASE64_STANDARD.decode(line).ok()?.try_into().ok();
    Some((number, lines.map(hash).collect::<Option<_>>()?))
}

impl fmt::Display for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let extra = BASE64_STANDARD.encode(self.entry.encode_to_vec());
        write!(f, "{FORMAT}\nextra {extra}\n{}", self.inclusion_text())
    }
}

impl FromStr for Proof {
    type Err = Unreadable;

    /// Reads a proof. A damaged signature is noticed even if it is not needed.
    fn from_str(text: &str) -> Result<Proof, Unreadable> {
        let text = &*normalize_whitespace(text);
        let damaged = Unreadable("the file was changed, or is not a proof of gongji");
        let proof = Proof::parse_lenient(text).ok_or(damaged)?;
        if proof.entry.version > VERSION {
            return Err(Unreadable("the proof was made by a newer version of gongji"));
        }
        let is_intact = proof.to_string() == text && proof.entry.rest == proof.inclusion_checksum()[..];
        if is_intact { Ok(proof) } else { Err(damaged) }
    }
}

#[cfg(test)]
mod tests;
