//! Checks that the gaps of the journals close: in the end, no node lacks an entry that another one has.

use super::Simulation;
use crate::note;
use crate::sim::machine::Machine;
use node::Node;
use node::state::Gap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time for the gaps to close. It includes the backoff after attempts that the faults have spoiled.
const BACKFILL_TIMEOUT: Duration = Duration::from_secs(330);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Simulation {
    /// Waits until all gaps are filled that can be.
    pub(super) async fn wait_for_backfill(&self) {
        let started = Instant::now();
        while let Some(unfilled) = self.unfilled_gap() {
            if started.elapsed() > BACKFILL_TIMEOUT {
                return self.report_violation("journals", &unfilled);
            }
            sleep(POLL_INTERVAL).await;
        }
        note!(self.trace(), "the journals are whole after {} ms", started.elapsed().as_millis());
    }

    /// Describes a gap that another node can fill.
    fn unfilled_gap(&self) -> Option<String> {
        let up = self.nodes().up().into_iter();
        let nodes: Vec<_> = up.filter_map(|id| Some((id, self.nodes().node(id)?))).collect();
        for (id, (node, _)) in &nodes {
            for gap in node.state().journal_gaps() {
                if let Some((keeper, _)) = nodes.iter().find(|(_, other)| can_fill(other, gap)) {
                    return Some(format!("node {id} lacks {gap:?}, although node {keeper} has it"));
                }
            }
        }
        None
    }
}

/// True if a node has the first or the last entry of a gap, and can read on from there to a record.
fn can_fill((node, machine): &(Arc<Node>, Arc<Machine>), gap: Gap) -> bool {
    // The read first writes the records that the journal holds in memory.
    let _entered = node::host::enter(machine.clone());
    let has = |index| node.state().journal_bytes_for_peer(index, 1).is_ok_and(|bytes| !bytes.is_empty());
    has(gap.first) || has(gap.last)
}
