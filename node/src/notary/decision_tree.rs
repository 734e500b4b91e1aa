//! The root over the decisions of one log entry.
//!
//! [`client::proof::tree`] defines it, and checks receipts. Here, it is made level by level, because the hashes of a level
//! do not need each other.

use super::lanes::{self, LANES};
use client::proof::tree::{TreeHash, sha256};
use std::ops::Range;

/// The first byte of a leaf, and of a parent.
const LEAF: u8 = 0;
const PARENT: u8 = 1;
/// Fewer hashes are faster one after the other.
const FEW: usize = 6;

/// A level of the tree, as far as it is known.
pub(super) struct DecisionTree {
    hashes: Vec<TreeHash>,
    /// The padded messages that are not hashed yet, one behind the other.
    bytes: Vec<u8>,
    /// The place of each there, and its length without the padding.
    waiting: Vec<(Range<usize>, usize)>,
    /// True if many hashes are made at once.
    has_lanes: bool,
}

impl DecisionTree {
    pub(super) fn new() -> DecisionTree {
        DecisionTree {
            hashes: Vec::new(),
            bytes: Vec::new(),
            waiting: Vec::new(),
            has_lanes: lanes::are_faster(),
        }
    }

    /// Adds a decision. `append` appends its bytes.
    pub(super) fn add(&mut self, append: impl FnOnce(&mut Vec<u8>)) {
        self.push(LEAF, append);
    }

    fn push(&mut self, kind: u8, append: impl FnOnce(&mut Vec<u8>)) {
        let start = self.bytes.len();
        self.bytes.push(kind);
        append(&mut self.bytes);
        let length = self.bytes.len() - start;
        lanes::pad(&mut self.bytes, start);
        self.waiting.push((start..self.bytes.len(), length));
        if self.waiting.len() == LANES {
            self.hash_waiting();
        }
    }

    fn hash_waiting(&mut self) {
        let DecisionTree { hashes, bytes, waiting, has_lanes } = self;
        if *has_lanes && waiting.len() >= FEW {
            let padded = |lane: usize| waiting.get(lane).map_or(&[][..], |(place, _)| &bytes[place.clone()]);
            hashes.extend(&lanes::hash(std::array::from_fn(padded))[..waiting.len()]);
        } else {
            hashes.extend(waiting.iter().map(|(place, length)| sha256(&bytes[place.start..][..*length])));
        }
        bytes.clear();
        waiting.clear();
    }

    /// The number of decisions, and their root.
    pub(super) fn finish(mut self) -> (u64, TreeHash) {
        self.hash_waiting();
        let count = self.hashes.len() as u64;
        while self.hashes.len() > 1 {
            let level = std::mem::take(&mut self.hashes);
            let (pairs, odd) = level.as_chunks::<2>();
            for pair in pairs {
                self.push(PARENT, |bytes| bytes.extend_from_slice(pair.as_flattened()));
            }
            self.hash_waiting();
            // A hash without a neighbour moves up as it is.
            self.hashes.extend(odd);
        }
        (count, self.hashes.pop().unwrap_or_else(|| sha256(&[])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::proof::tree::{self, leaf_hash};

    #[test]
    fn the_root_is_the_one_that_receipts_are_checked_against() {
        for count in (0..=4 * LANES + FEW).chain([1_000]) {
            let decision = |nth: usize| (0..(count + 37 * nth) % 400).map(|at| (at ^ nth) as u8).collect();
            let decisions: Vec<Vec<u8>> = (0..count).map(decision).collect();
            let hashes: Vec<TreeHash> = decisions.iter().map(|decision| leaf_hash(decision)).collect();
            let Ok(root) = tree::root(&hashes[..], count as u64);
            for has_lanes in [false, true] {
                let mut ours = DecisionTree { has_lanes, ..DecisionTree::new() };
                decisions.iter().for_each(|decision| ours.add(|bytes| bytes.extend(decision)));
                assert_eq!(ours.finish(), (count as u64, root), "{count} decisions, lanes: {has_lanes}");
            }
        }
    }
}
