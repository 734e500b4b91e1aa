//! Checks that nodes at the same index have the same digest as the reference ledger.

use crate::sim::checker::Violations;
use node::raft::NodeId;
use std::collections::BTreeMap;

/// A state's digest.
pub type StateDigest = [u8; 32];

/// The digests of the nodes and of the reference ledger.
#[derive(Clone, Debug, Default)]
pub struct Digests {
    /// The reference ledger's digest before the entry at each index.
    reference: BTreeMap<u64, StateDigest>,
    reported: BTreeMap<(u64, NodeId), StateDigest>,
}

impl Digests {
    /// Adds a node's digest at an index.
    pub fn record_node(&mut self, node: NodeId, index: u64, digest: StateDigest) -> Violations {
        match self.reported.insert((index, node), digest) {
            Some(previous) if previous != digest => {
                vec![format!("node {node} had two digests at index {index}")]
            }
            _ => Violations::new(),
        }
    }

    /// Adds the reference ledger's digest before the entry at this index.
    pub fn record_reference(&mut self, next_index: u64, digest: StateDigest) {
        self.reference.insert(next_index, digest);
    }

    /// The number of digests of nodes.
    pub fn count(&self) -> usize {
        self.reported.len()
    }

    /// Compares all digests.
    pub fn check(&self) -> Violations {
        let mut violations = Violations::new();
        for ((index, node), digest) in &self.reported {
            let Some((next_index, expected)) = self.reference.range(index + 1..).next() else { continue };
            if expected != digest {
                violations.push(format!(
                    "node {node} at index {index} differs from the reference ledger before entry {next_index}"
                ));
            }
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_digest_is_found() {
        let mut digests = Digests::default();
        for (next_index, digest) in [(1, 0), (4, 1), (u64::MAX, 4)] {
            digests.record_reference(next_index, [digest; 32]);
        }
        for (node, index, digest) in [(8, 0, 0), (7, 1, 1), (7, 3, 1), (8, 4, 4), (7, 9, 4)] {
            assert_eq!(digests.record_node(node, index, [digest; 32]), Violations::new());
        }
        assert_eq!(digests.check(), Violations::new());
        assert_eq!(digests.record_node(7, 3, [9; 32]).len(), 1);
        assert_eq!(digests.check().len(), 1);
        digests.record_node(9, 4, [1; 32]);
        assert_eq!(digests.check().len(), 2);
    }
}
