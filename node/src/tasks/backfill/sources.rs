//! The other nodes as sources of journal records: finds one that has them, and verifies what it sends.

use super::Backfill;
use crate::notary::{Anchor, PageProof, VerificationMethod};
use crate::peers::{NEWEST_DIGEST_INDEX, StatusDetail};
use crate::raft::{Member, NodeId};
use host::fault::Fault;
use state::{FetchedRecords, Gap};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::timeout;

/// The timeout for the hashes that prove a page.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of consecutive entries that are believed to have no transactions, unless a later record
/// confirms it.
const MAX_BLANK_ENTRIES: u64 = 1 << 10;

/// The nodes that answer, in the order in which they are asked.
pub(super) struct Sources<'a> {
    task: &'a Backfill,
    nodes: VecDeque<(NodeId, Member)>,
}

impl Sources<'_> {
    /// Finds the nodes that answer. The order is random, so that the load spreads, and the leader comes last.
    pub(super) async fn find(task: &Backfill) -> Sources<'_> {
        let answered = task.peers.call_all(|node, member| async move {
            task.peers
                .fetch_status(node, &member, NEWEST_DIGEST_INDEX, StatusDetail::Short)
                .await
                .ok()
                .map(|_| member)
        });
        let mut nodes: Vec<(NodeId, Member)> = answered.await.into_iter().collect();
        let leader = task.consensus.status().leader;
        nodes.sort_by_cached_key(|(node, _)| (Some(*node) == leader, host::random()));
        Sources { task, nodes: nodes.into() }
    }

    /// The first index in a range that some peer can supply: the range's start, or else the oldest entry that
    /// the peers have kept.
    pub(super) async fn first_available_index(&mut self, range: Gap) -> Result<Option<u64>, Fault> {
        if self.can_supply_from(range.first, range).await? {
            return Ok(Some(range.first));
        }
        if range.first == range.last || !self.can_supply_from(range.last, range).await? {
            return Ok(None);
        }
        let mut lacking = range.first;
        let mut available = range.last;
        while available - lacking > 1 {
            let middle = lacking + (available - lacking) / 2;
            if self.can_supply_from(middle, range).await? { available = middle } else { lacking = middle }
        }
        Ok(Some(available))
    }

    async fn can_supply_from(&mut self, first: u64, range: Gap) -> Result<bool, Fault> {
        Ok(self.fetch(Gap { first, ..range }, 1).await?.is_some())
    }

    /// Fetches and verifies the first entries of a range. The node that has sent them is asked first the next
    /// time.
    pub(super) async fn fetch(
        &mut self,
        mut range: Gap,
        max_bytes: u64,
    ) -> Result<Option<FetchedRecords>, Fault> {
        // The entries before a restore are not in the tree, so no page reaches across it.
        let tree_start = self.task.notary.log_index(0);
        if range.first < tree_start {
            range.last = range.last.min(tree_start - 1);
        }
        let Some(verifier) = self.task.notary.verifier(range.last).await else { return Ok(None) };

        for _ in 0..self.nodes.len() {
            let Some((node, member)) = self.nodes.pop_front() else { break };
            let response = self.task.pool.fetch_journal_records(node, &member, range.first, max_bytes as u32);
            // A node that fails is not waited for again in this round.
            let Some(bytes) = response.await else { continue };
            let records = host::blocking(move || FetchedRecords::decode(bytes.into(), range)).await?;
            let is_verified = match (&records, verifier) {
                (None, _) => false,
                (Some(records), VerificationMethod::Checksums) => records.is_vouched,
                (Some(records), VerificationMethod::Tree(anchor)) => {
                    self.verify_against_anchor(node, &member, range.first, records, anchor).await?
                }
            };
            if is_verified {
                self.nodes.push_front((node, member));
                return Ok(records);
            }
            self.nodes.push_back((node, member));
        }
        Ok(None)
    }

    /// Asks a node to prove the records that it has sent from the index `first` on.
    async fn verify_against_anchor(
        &self,
        node: NodeId,
        member: &Member,
        first: u64,
        records: &FetchedRecords,
        anchor: Anchor,
    ) -> Result<bool, Fault> {
        let entries = records.page.next - first;
        if !records.is_vouched && entries > MAX_BLANK_ENTRIES {
            return Ok(false);
        }
        let Some(proof) = self.fetch_proof(node, member, first, entries, anchor).await else {
            return Ok(false);
        };
        let is_proved = self.task.notary.accept_page(first, records.page.clone(), proof, anchor).await?;
        if !is_proved && records.is_vouched {
            tracing::error!(
                node,
                first,
                "another node has sent entries that are not those of the signed history"
            );
        }
        Ok(is_proved)
    }

    async fn fetch_proof(
        &self,
        node: NodeId,
        member: &Member,
        first: u64,
        entries: u64,
        anchor: Anchor,
    ) -> Option<PageProof> {
        let size = self.task.notary.leaf_position(first)?;
        let before = self.task.heads.fetch_tree_frontier(node, member, size, 0);
        let after = self.task.heads.fetch_tree_frontier(node, member, anchor.size, size + entries);
        let (before, after) = timeout(PROOF_TIMEOUT, futures::future::join(before, after)).await.ok()?;
        Some(PageProof { ends: before?.levels, consistency: after?.consistency })
    }
}
