//! The proof that a head only adds to an earlier one.
//!
//! The national agency keeps the head of each month. October's file proves that the ledger still has
//! September's whole history. It has the format of a request in C2SP's `tlog-witness`:
//!
//! ```text
//! old 1204417
//! CsUYapGGPo4dkMgIAUqom/Xajj7h2fB2MPA3j2jxq2I=
//!
//! gongji/01a2018f-7c1e-7000-8000-000000000001
//! 1311013
//! …
//! ```

use super::head::{SignedHead, TreeHead, Unreadable};
use super::policy::{Quorum, WitnessPolicy};
use super::tree::{TreeHash, continues};
use super::{ProofRefused, hashes_to_lines, normalize_whitespace, parse_number_and_hashes};
use std::fmt;
use std::str::FromStr;

/// A signed head, with the proof that it continues an earlier one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Continuation {
    /// The number of log entries in the earlier head.
    since: u64,
    /// The consistency path from the earlier head to this one.
    path: Vec<TreeHash>,
    signed: SignedHead,
}

impl Continuation {
    /// Puts a proof together. `path` leads from the tree with `since` log entries to the signed head.
    pub fn new(since: u64, path: Vec<TreeHash>, signed: SignedHead) -> Continuation {
        Continuation { since, path, signed }
    }

    /// The head.
    pub fn head(&self) -> &TreeHead {
        &self.signed.head
    }

    /// Checks the signatures. If an earlier head is given, checks that this one only adds to it.
    ///
    /// # Errors
    /// Too few witnesses have signed, or the history was changed.
    pub fn verify(
        &self,
        earlier: Option<&TreeHead>,
        witnesses: &WitnessPolicy,
    ) -> Result<Quorum, ProofRefused> {
        let quorum = witnesses.require(&self.signed)?;
        let Some(earlier) = earlier else { return Ok(quorum) };
        if earlier.size != self.since || earlier.origin != self.head().origin {
            return Err(ProofRefused::AnotherHead { since: self.since });
        }
        let head = self.head();
        if !continues((earlier.size, &earlier.root), (head.size, &head.root), &self.path) {
            return Err(ProofRefused::HistoryChanged);
        }
        Ok(quorum)
    }

    /// Parses the fields of a continuation, without checking that the text is canonical.
    fn parse_lenient(text: &str) -> Option<Continuation> {
        let (size_and_path, signed) = text.strip_prefix("old ")?.split_once("\n\n")?;
        let (since, path) = parse_number_and_hashes(size_and_path)?;
        Some(Continuation { since, path, signed: signed.parse().ok()? })
    }
}

impl fmt::Display for Continuation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "old {}\n{}\n{}", self.since, hashes_to_lines(&self.path), self.signed)
    }
}

impl FromStr for Continuation {
    type Err = Unreadable;

    fn from_str(text: &str) -> Result<Continuation, Unreadable> {
        let text = &*normalize_whitespace(text);
        let canonical = Continuation::parse_lenient(text).filter(|parsed| parsed.to_string() == text);
        canonical.ok_or(Unreadable("the file was changed, or is not the head of a ledger"))
    }
}
