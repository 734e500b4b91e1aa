//! Evidence that two nodes have signed different histories of the ledger.

use super::NodeSignedHead;
use crate::raft::NodeId;
use client::proof::WitnessKey;
use parking_lot::Mutex;
use state::files;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The comparison of another node's head with ours of the same size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    /// Both nodes have signed the same history.
    Same,
    /// Both nodes have signed, and the histories differ. So one of the nodes has changed its history.
    Different,
    /// The other node has not signed its head.
    Unsigned,
}

/// Compares the heads of two nodes.
pub(crate) fn compare(node: NodeId, ours: &NodeSignedHead, theirs: &NodeSignedHead) -> Comparison {
    let key = theirs.key.parse::<WitnessKey>().ok().filter(|key| key.node() == Some(node));
    let has_signed = |key: WitnessKey| {
        let mut signatures = theirs.signed.signatures.iter();
        signatures.any(|signature| matches!(key.check(&theirs.signed.head, signature), Ok(Some(_))))
    };
    match key.is_some_and(has_signed) {
        false => Comparison::Unsigned,
        true if ours.signed.head == theirs.signed.head => Comparison::Same,
        true => Comparison::Different,
    }
}

/// Contradicting heads, in the folder `tree/contradictions/`. They stay until an operator removes them.
#[derive(Debug)]
pub(crate) struct ContradictionStore {
    /// The folder with the evidence.
    pub(crate) dir: PathBuf,
    /// The other nodes, and the log index from which on their histories differ from ours.
    contradictions: Mutex<BTreeMap<NodeId, u64>>,
}

impl ContradictionStore {
    /// Opens the evidence folder inside the tree's folder.
    pub(super) fn open(tree: &Path) -> ContradictionStore {
        let dir = tree.join("contradictions");
        let parse_name = |(name, _): (String, PathBuf)| {
            let (node, index) = name.split_once('-')?;
            Some((node.parse().ok()?, index.parse().ok()?))
        };
        let contradictions =
            files::list(&dir).unwrap_or_default().into_iter().filter_map(parse_name).collect();
        ContradictionStore { dir, contradictions: Mutex::new(contradictions) }
    }

    /// The nodes that have signed another history than this one, and the first log index that differs.
    pub(crate) fn contradictions(&self) -> BTreeMap<NodeId, u64> {
        self.contradictions.lock().clone()
    }

    /// Keeps two heads that contradict each other from this log index on.
    pub(crate) fn store(&self, node: NodeId, index: u64, ours: &NodeSignedHead, theirs: &NodeSignedHead) {
        tracing::error!(node, index, "another node has signed another history");
        let path = self.dir.join(format!("{node}-{index}"));
        let text = [ours, theirs].map(|NodeSignedHead { signed, key }| format!("{key}\n{signed}")).join("\n");
        let stored = files::make_dir(&self.dir).and_then(|()| files::replace(&path, text.as_bytes()));
        if let Err(fault) = stored {
            tracing::error!(%fault, text, "the evidence cannot be stored");
        }
        self.contradictions.lock().insert(node, index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::proof::{SignedHead, TreeHead, WitnessSecret};

    fn signed(node: NodeId, root: u8) -> NodeSignedHead {
        let secret = WitnessSecret::new("gongji/test", node, &[7; 32]);
        let head = TreeHead { origin: "gongji/test".into(), size: 9, root: [root; 32] };
        let signatures = vec![secret.sign(&head, 1)];
        NodeSignedHead { signed: SignedHead { head, signatures }, key: secret.key().to_string() }
    }

    #[test]
    fn two_signed_histories_are_evidence_and_a_forged_one_is_not() {
        let ours = signed(11_000_001, 1);
        assert_eq!(compare(32_000_001, &ours, &signed(32_000_001, 1)), Comparison::Same);
        let mut forged = signed(32_000_001, 1);
        forged.signed.head.root = [2; 32];
        assert_eq!(compare(32_000_001, &ours, &forged), Comparison::Unsigned, "it has signed another root");
        let other = signed(32_000_001, 2);
        assert_eq!(compare(41_000_001, &ours, &other), Comparison::Unsigned, "the key of another node");
        assert_eq!(compare(32_000_001, &ours, &other), Comparison::Different);
        let tree = tempfile::tempdir().expect("a folder");
        ContradictionStore::open(tree.path()).store(32_000_001, 7, &ours, &other);
        // It outlives a restart.
        let evidence = ContradictionStore::open(tree.path());
        assert_eq!(evidence.contradictions(), BTreeMap::from([(32_000_001, 7)]));
        let text = std::fs::read_to_string(evidence.dir.join("32000001-7")).expect("it is kept");
        assert!(text.contains(&ours.signed.to_string()) && text.contains(&other.signed.to_string()));
    }
}
