//! Verifies entries that another node has sent for a gap of the journal, and fills the hole in the Merkle
//! tree with them.
//!
//! The tree has grown past the gap with hashes on which a majority of the voters agreed. So one of its later
//! roots, the *anchor*, vouches for every entry in the gap, and no sender has to be trusted:
//!
//! ```text
//! the ends before a page + its leaves ──► the root after the page ── consistency proof ──► the anchor
//! ```

use super::tree_files::Extension;
use super::{Notary, entry};
use client::proof::tree::{self, TreeHash};
use host::fault::Fault;
use state::JournalPage;
use std::sync::Arc;

/// The most entries in a page. Another node could claim any number of entries without transactions.
const MAX_PAGE_ENTRIES: u64 = 1 << 18;

/// A root of this node's tree.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Anchor {
    pub(crate) size: u64,
    root: TreeHash,
}

/// The way in which the entries of a gap can be verified.
#[derive(Clone, Copy, Debug)]
pub(crate) enum VerificationMethod {
    /// They must lead to this root.
    Tree(Anchor),
    /// Only their checksums can be verified now. Either they are older than the restore with which the tree
    /// begins, or too few voters know the hashes of the gap. Then the notary checks and signs them later,
    /// like those of the log.
    Checksums,
}

/// The hashes that lead from a page to an anchor, as another node claims them.
pub(crate) struct PageProof {
    /// The tree's partial tiles before the page, one for each level.
    pub(crate) ends: Vec<Vec<TreeHash>>,
    /// The proof that the anchor continues the tree after the page.
    pub(crate) consistency: Vec<TreeHash>,
}

impl Notary {
    /// How to verify the entries up to a log index. None while the tree has not reached that index, and
    /// hashing then gets normal priority.
    pub(crate) async fn verifier(self: &Arc<Self>, last: u64) -> Option<VerificationMethod> {
        let Some(leaf) = last.checked_sub(*self.first_index.get()?) else {
            return Some(VerificationMethod::Checksums);
        };
        if !self.is_stuck() {
            self.wait_for_size(leaf + 1).await;
        }
        // The smaller tree is preferred, because more nodes have it.
        for size in [leaf + 1, self.size()] {
            if size > leaf
                && size <= self.size()
                && let Some(root) = self.root(size).await
            {
                return Some(VerificationMethod::Tree(Anchor { size, root }));
            }
        }
        self.is_stuck().then_some(VerificationMethod::Checksums)
    }

    /// Verifies a page that begins at the log index `first`, and writes its hashes into the tree. Returns
    /// false if it does not lead to the anchor.
    pub(crate) async fn accept_page(
        self: &Arc<Self>,
        first: u64,
        page: JournalPage,
        proof: PageProof,
        anchor: Anchor,
    ) -> Result<bool, Fault> {
        let entries = page.next - first;
        let Some(size) = self.leaf_position(first).filter(|_| entries <= MAX_PAGE_ENTRIES) else {
            return Ok(false);
        };
        let verify = move || {
            let leaves = entry::leaf_hashes(first, &page, |_| Ok(())).ok()?;
            let extension = Extension::new(size, &proof.ends, &leaves)?;
            let root = extension.root()?;
            tree::continues((size + entries, &root), (anchor.size, &anchor.root), &proof.consistency)
                .then_some(extension)
        };
        let Some(extension) = host::blocking(verify).await? else { return Ok(false) };
        let filled = self.with_tree(move |tree, notary| {
            let written = tree.files.fill(&extension).and_then(|()| tree.files.sync());
            written.map(Some).map_err(|error| Fault::io("write tree", &notary.dir, error))
        });
        filled.await.map(|_| true)
    }
}
