//! Chooses the successor of a leader that gives up the lead, for whatever reason, and transfers leadership to
//! it.
//!
//! The leader asks each candidate at that moment. A voter that cannot lead would only hand the lead back.

use super::clocks::{is_skewed, time_offset_ms};
use super::{Consensus, RaftStatus, Role};
use crate::raft::types::NodeId;
use ledger::Stamp;
use proto::v1::{Fitness, NodeStatusResponse};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::timeout;

/// A voter that can lead. The best candidate compares greatest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Successor {
    /// Its last applied index. A voter whose disk has just begun to hang still reports itself fit, but falls
    /// behind.
    pub applied: u64,
    pub node: NodeId,
}

/// True if a voter reports itself fit, reaches a majority and has a correct clock. `CutOff` is accepted,
/// because the cause may be the current leader.
fn can_lead(response: &NodeStatusResponse, voters: &BTreeSet<NodeId>, now: Stamp) -> bool {
    let reachable = voters.iter().filter(|voter| !response.unreachable.contains(voter));
    matches!(response.fitness(), Fitness::Unspecified | Fitness::Fit | Fitness::CutOff)
        && reachable.count() * 2 > voters.len()
        && !is_skewed(time_offset_ms(Stamp(response.clock_ms), now))
}

impl Consensus {
    /// The best of the other voters that can lead, or the `wanted` one if it can.
    pub(super) async fn choose_successor(
        &self,
        status: &RaftStatus,
        wanted: Option<NodeId>,
    ) -> Option<Successor> {
        let now = self.now().await;
        let ask = async |node: NodeId| {
            let member = status.members.get(&node)?;
            let response = timeout(self.election_timeout, self.peer_status(node, member)).await.ok()??;
            can_lead(&response, &status.voters, now)
                .then_some(Successor { applied: response.digest_index, node })
        };
        // A leader stops serving as soon as the transfer begins, so its successor must have caught up.
        let candidates = status.voters.iter().copied().filter(|voter| {
            *voter != self.node && wanted.is_none_or(|wanted| wanted == *voter) && status.is_caught_up(*voter)
        });
        futures::future::join_all(candidates.map(ask)).await.into_iter().flatten().max()
    }

    /// Transfers leadership to the voter `to`, or else to the best candidate, which campaigns without waiting
    /// for the lease. Returns the new leader.
    ///
    /// Fails if there is no new leader after `patience`. Then an ordinary election follows.
    pub async fn transfer_leadership(
        &self,
        to: Option<NodeId>,
        patience: Duration,
    ) -> Result<NodeId, String> {
        let status = self.status();
        if status.role != Role::Leader {
            return status.leader.ok_or_else(|| "nobody leads".into());
        }
        let next = self.choose_successor(&status, to).await;
        let next = next.ok_or("the voter that should lead does not answer, is far behind, or is unfit")?.node;

        self.raft.trigger().transfer_leader(next).await.map_err(|fatal| fatal.to_string())?;
        let elected = timeout(patience, self.wait_for_other_leader(self.node)).await;
        elected.map_err(|_| format!("node {next} has not taken over yet; an election follows"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_wrong_clock_hung_disk_or_cut_line_gets_the_lead() {
        let now = Stamp(1_000_000);
        let says = |fitness: Fitness, clock_ms| NodeStatusResponse {
            fitness: fitness.into(),
            clock_ms,
            ..Default::default()
        };
        let can_lead =
            |response: &NodeStatusResponse, now| can_lead(response, &BTreeSet::from([1, 2, 3]), now);
        let misses = |unreachable| NodeStatusResponse { unreachable, ..says(Fitness::Fit, now.0) };
        assert!(can_lead(&misses(vec![1, 9]), now) && !can_lead(&misses(vec![1, 2]), now));
        assert!(can_lead(&says(Fitness::Fit, now.0 + 2_000), now));
        assert!(can_lead(&says(Fitness::CutOff, now.0), now));
        assert!(!can_lead(&says(Fitness::Fit, now.0 + 30_000), now));
        for fitness in [Fitness::DiskHangs, Fitness::NotApplying, Fitness::Uncalled, Fitness::Barred] {
            assert!(!can_lead(&says(fitness, now.0), now), "{fitness:?}");
        }
    }
}
