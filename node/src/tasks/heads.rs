//! Signed tree heads: keeps the Merkle tree up to date, and collects the signatures of all nodes under one
//! head.
//!
//! Any node can collect them. It asks all members for their own head of the same size, and merges the equal
//! ones. A node never signs a smaller tree than before, so a node that was asked for a larger one
//! meanwhile responds with that, and everybody is asked again.
//!
//! If another node has signed another root for the same size, both heads are evidence. The first entry that
//! differs is then found by comparing the roots of smaller trees.

use crate::notary::{
    Comparison, FrontierWithProof, MissingLeaves, NodeSignedHead, Notary, compare, root_of_frontier,
};
use crate::peers::Peers;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::{Consensus, Member, NodeId};
use bytes::Bytes;
use client::proof::tree::TreeHash;
use client::proof::{SignedHead, WitnessKey, WitnessPolicy};
use host::fault::Fault;
use proto::v1 as pb;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The delay at the end of the journal, so that many entries are hashed at once.
const BATCH_DELAY: Duration = Duration::from_millis(100);
/// The interval at which a node that has refused to sign checks what the others have signed.
const MAJORITY_CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The interval of retries after an error, or if other nodes cannot help yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// The interval at which the leader collects signatures if something was decided. Then a fork is noticed even
/// if nobody asks for a proof.
const HEAD_INTERVAL: Duration = Duration::from_secs(60);
const SIGN_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_SIGN_ATTEMPTS: usize = 3;

/// The task that maintains the Merkle tree, and collects signatures for its heads.
pub(crate) struct TreeHeadTask {
    pub consensus: Consensus,
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub notary: Arc<Notary>,
    pub applied: watch::Receiver<u64>,
}

impl TreeHeadTask {
    /// Keeps the tree up to date until consensus stops.
    pub async fn run(self: Arc<Self>) {
        tokio::select! {
            biased;
            () = self.follow_journal() => {}
            () = self.sign_regularly() => {}
            () = self.resume_signing_on_majority() => {}
        }
    }

    /// Adds the entries of the journal to the tree, a page at a time.
    async fn follow_journal(&self) {
        let notary = &self.notary;
        let mut applied = self.applied.clone();
        // The tree size at the end of the last gap found in the journal.
        let mut gap_end = 0;
        loop {
            let reached = *applied.borrow_and_update();
            let Some(cluster) = self.pool.cluster().filter(|_| reached > 0) else {
                // The channel closes when consensus has stopped.
                if applied.changed().await.is_err() {
                    return;
                }
                continue;
            };

            // `Ok(false)` says that the journal has a gap, which the other nodes could not fill yet.
            let from = notary.next_index();
            let result = match notary.append_page(cluster).await {
                Ok(None) => Ok(true),
                Ok(Some(missing)) => {
                    gap_end = missing.size;
                    self.fetch_gap_hashes(missing).await
                }
                Err(fault) => Err(fault),
            };
            notary.set_error(result.as_ref().err());
            match result {
                // The tree still counts as stuck while the backfill fills its gap. Otherwise the backfill
                // would pause after each file.
                Ok(true) if notary.size() < gap_end => {}
                Ok(true) => notary.record_attempt(true),
                Ok(false) | Err(_) => notary.record_attempt(false),
            }
            if result.is_err() {
                notary.close().await;
            }

            match result {
                // More pages are waiting. A delay after each would limit the speed, however many cores are
                // idle.
                Ok(true) if (from + 1..=reached).contains(&notary.next_index()) => {}
                Ok(true) => sleep(BATCH_DELAY).await,
                Ok(false) | Err(_) => sleep(RETRY_INTERVAL).await,
            }

            // Waits for a new entry. The timeout notices a damaged tree, which must be built again even
            // without one.
            while notary.next_index() > *applied.borrow() {
                if let Ok(Err(_)) = timeout(RETRY_INTERVAL, applied.changed()).await {
                    return;
                }
            }
        }
    }

    /// On the leader: collects signatures at intervals, if the tree has grown.
    async fn sign_regularly(&self) {
        let mut last = 0;
        loop {
            sleep(HEAD_INTERVAL).await;
            let size = self.notary.size();
            if self.consensus.leads() && size > last {
                last = size;
                if self.signed_head(size).await.is_none() {
                    tracing::warn!(size, "too few nodes sign the history of the ledger");
                }
            }
        }
    }

    /// Resumes signing once most voters have signed the entries whose sender signatures this node rejects. It
    /// may just lack the authority that issued those certificates.
    async fn resume_signing_on_majority(&self) {
        let notary = &self.notary;
        loop {
            sleep(MAJORITY_CHECK_INTERVAL).await;
            if !notary.has_unverified_entry() {
                continue;
            }
            let size = notary.size();
            let voters = self.consensus.status().voters;
            let mut votes = 0;
            for (node, NodeSignedHead { signed: SignedHead { head, .. }, .. }) in self.fetch_heads(size).await
            {
                notary.wait_for_size(head.size).await;
                let is_same = head.size >= size && notary.root(head.size).await == Some(head.root);
                votes += usize::from(is_same && voters.contains(&node));
            }
            if votes > voters.len() / 2 {
                notary.resume_signing_if_covered(size);
            }
        }
    }

    /// Fetches the hashes of entries that this node's journal lacks. A majority of the voters must agree on
    /// them, because this node cannot verify them. Returns false if there is no such majority, or if they
    /// contradict its own history.
    async fn fetch_gap_hashes(&self, MissingLeaves { size, signed }: MissingLeaves) -> Result<bool, Fault> {
        let status = self.consensus.status();
        let others = status.voters.iter().filter(|voter| **voter != status.node).count();
        let needed = (status.voters.len() / 2 + 1).min(others.max(1));
        let responses = self.peers.call_all(|node, member| async move {
            timeout(SIGN_TIMEOUT, self.fetch_tree_frontier(node, &member, size, signed)).await.ok()?
        });

        let mut tally: Vec<(FrontierWithProof, usize)> = Vec::new();
        for (node, ends) in responses.await {
            if !status.voters.contains(&node) {
                continue;
            }
            match tally.iter_mut().find(|(known, _)| *known == ends) {
                Some((_, count)) => *count += 1,
                None => tally.push((ends, 1)),
            }
        }
        let Some((ends, _)) = tally.into_iter().find(|(_, count)| *count >= needed) else {
            tracing::info!(
                size,
                needed,
                "too few nodes know the hashes of the entries that are missing here"
            );
            return Ok(false);
        };

        let continues = self.notary.continue_at(size, ends).await?;
        if !continues {
            tracing::error!(
                size,
                "the other nodes' history does not continue the one that this node has signed"
            );
        }
        Ok(continues)
    }

    /// Asks a node for the hashes with which a tree of this size continues.
    pub async fn fetch_tree_frontier(
        &self,
        node: NodeId,
        member: &Member,
        size: u64,
        signed: u64,
    ) -> Option<FrontierWithProof> {
        let mut client = self.pool.client(node, member, TrafficClass::Control).ok()?;
        let header = Some(self.pool.header(node, member));
        let reply = client.get_tree(pb::GetTreeRequest { header, size, signed }).await.ok()?.into_inner();
        let hashes = |bytes: &Bytes| {
            let (hashes, _incomplete): (&[TreeHash], _) = bytes.as_chunks();
            hashes.to_vec()
        };
        let levels: Vec<Vec<TreeHash>> = reply.levels.iter().map(hashes).collect();
        let consistency = reply.consistency.iter().flat_map(hashes).collect();
        (!levels.is_empty()).then_some(FrontierWithProof { levels, consistency })
    }

    /// Asks all other members for their heads over this many leaves, and notes their keys.
    async fn fetch_heads(&self, size: u64) -> BTreeMap<NodeId, NodeSignedHead> {
        let heads = self.peers.call_all(|node, member| async move {
            let mut client = self.pool.client(node, &member, TrafficClass::Control).ok()?;
            let request = pb::SignHeadRequest { header: Some(self.pool.header(node, &member)), size };
            let reply = timeout(SIGN_TIMEOUT, client.sign_head(request)).await.ok()?.ok()?.into_inner();
            Some(NodeSignedHead { signed: reply.head.parse().ok()?, key: reply.key })
        });
        let heads = heads.await;
        let keys =
            heads.iter().filter_map(|(node, head)| Some((*node, head.key.parse::<WitnessKey>().ok()?)));
        self.notary.keys.lock().extend(keys.filter(|(node, key)| key.node() == Some(*node)));
        heads
    }

    /// The witnesses whose signatures count, as this node knows them. None if it does not know the key of a
    /// member.
    pub async fn witnesses(&self) -> Option<String> {
        let own = self.notary.key().await.ok()??.parse().ok()?;
        self.notary.keys.lock().insert(self.pool.node(), own);
        let members = self.consensus.status().members;
        if !members.keys().all(|node| self.notary.keys.lock().contains_key(node)) {
            self.fetch_heads(0).await;
        }
        let keys = self.notary.keys.lock();
        let keys: Option<Vec<WitnessKey>> = members.keys().map(|node| keys.get(node).cloned()).collect();
        Some(WitnessPolicy::of_nodes(&keys?))
    }

    /// Finds, by bisection, the first log index at which the history of a node differs from ours. `size` is
    /// the number of leaves in a tree that differs. If the node stops answering, returns the lowest index
    /// known to differ.
    async fn first_difference(&self, node: NodeId, size: u64) -> u64 {
        let member = self.consensus.status().members.remove(&node);
        let mut same = 0;
        let mut different = size;
        while different - same > 1 {
            let middle = same + (different - same) / 2;
            let theirs = async {
                let ends = timeout(SIGN_TIMEOUT, self.fetch_tree_frontier(node, member.as_ref()?, middle, 0));
                root_of_frontier(middle, &ends.await.ok()??.levels)
            };
            let (Some(theirs), Some(ours)) = (theirs.await, self.notary.root(middle).await) else { break };
            if theirs == ours { same = middle } else { different = middle }
        }
        self.notary.log_index(different - 1)
    }

    /// A head over at least this many leaves, signed by a majority of the voters. None if too few sign it.
    pub async fn signed_head(&self, size: u64) -> Option<SignedHead> {
        // The lock lets all waiting callers share one round of signatures.
        let mut collected = self.notary.collected.lock().await;
        if let Some(head) = collected.as_ref().filter(|signed| signed.head.size >= size) {
            return Some(head.clone());
        }

        self.notary.wait_for_size(size).await?;
        let mut size = self.notary.size();
        for _ in 0..MAX_SIGN_ATTEMPTS {
            self.notary.wait_for_size(size).await?;
            let ours = self.notary.sign(size).await.ok()??;
            size = ours.signed.head.size;
            let heads = self.fetch_heads(size).await;
            let largest = heads.values().map(|theirs| theirs.signed.head.size).max().unwrap_or(size);
            if largest > size {
                size = largest;
                continue;
            }

            let mut signed = ours.signed.clone();
            let voters = self.consensus.status().voters;
            let mut votes = usize::from(voters.contains(&self.pool.node()));
            for (node, theirs) in heads {
                match compare(node, &ours, &theirs) {
                    Comparison::Same => {
                        votes += usize::from(voters.contains(&node));
                        signed.signatures.extend(theirs.signed.signatures);
                    }
                    Comparison::Different if !self.notary.evidence.contradictions().contains_key(&node) => {
                        let index = self.first_difference(node, size).await;
                        self.notary.evidence.store(node, index, &ours, &theirs);
                    }
                    Comparison::Different => {}
                    Comparison::Unsigned => {
                        tracing::error!(node, "another node's head of the ledger has no valid signature");
                    }
                }
            }

            if votes > voters.len() / 2 {
                *collected = Some(signed.clone());
                return Some(signed);
            }
        }
        None
    }
}
