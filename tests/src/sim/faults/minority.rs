//! Faults that stay with a node for good, also through its restarts. A minority of the voters may have them
//! all at once.

use super::{FaultInjector, LastingFault, millis};
use crate::note;
use crate::sim::clients::SimClients;
use crate::sim::machine::{CrashKind, DiskPart};
use crate::sim::net::Link;
use node::raft::NodeId;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Longer than any simulation.
const FOR_GOOD: Duration = Duration::from_secs(3_600);

/// A fault of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeFault {
    Lasting(LastingFault),
    /// Its clock is so many milliseconds ahead.
    WrongClock(i64),
    /// No message reaches it.
    Deaf,
    /// None of its messages arrives.
    Mute,
    FullDisk,
    /// It is killed soon after each start.
    Restarts,
    Dead,
}

impl NodeFault {
    /// Draws a fault. Those under which a leader's heartbeats go on are the most dangerous, and come more
    /// often.
    pub fn pick(rng: &mut SmallRng) -> NodeFault {
        let hang = |part| NodeFault::Lasting(LastingFault::Hang(part));
        let faults = [
            (hang(DiskPart::Reads), 2),
            (hang(DiskPart::State), 3),
            (hang(DiskPart::Log), 1),
            (hang(DiskPart::Whole), 1),
            (NodeFault::Lasting(LastingFault::Uncallable), 1),
            (NodeFault::Lasting(LastingFault::CannotCall), 1),
            (NodeFault::WrongClock(30_000), 2),
            (NodeFault::WrongClock(-30_000), 1),
            (NodeFault::WrongClock(259_200_000), 1),
            (NodeFault::Deaf, 1),
            (NodeFault::Mute, 1),
            (NodeFault::FullDisk, 1),
            (NodeFault::Restarts, 2),
            (NodeFault::Dead, 1),
        ];
        faults.choose_weighted(rng, |(_, weight)| *weight).expect("they have weights").0
    }
}

impl FaultInjector {
    /// Keeps a fault at a node until `is_over`. Links, clocks, full disks and downtimes must be healed
    /// afterwards.
    pub async fn keep_faulty(
        &self,
        node: NodeId,
        fault: NodeFault,
        clients: &SimClients,
        mut rng: SmallRng,
        is_over: &AtomicBool,
    ) {
        note!(self.trace, "node {node} stays faulty: {fault:?}");
        let goes_on = || !is_over.load(Ordering::Relaxed);
        let machine = || self.nodes.node(node).map(|(_, machine)| machine.number);
        match fault {
            NodeFault::Lasting(fault) => {
                while goes_on() {
                    // A restarted node has another machine, whose disk must hang anew.
                    let first = machine();
                    let until_restart = async {
                        while goes_on() && machine() == first {
                            sleep(POLL_INTERVAL).await;
                        }
                    };
                    if first.is_some() {
                        self.with_fault(fault, node, clients, &mut rng, until_restart).await;
                    } else {
                        until_restart.await;
                    }
                }
            }
            NodeFault::WrongClock(ahead_ms) => {
                self.nodes.with_node(node, |sim_node| sim_node.clock.set_offset_ms(ahead_ms));
            }
            NodeFault::Deaf | NodeFault::Mute => {
                let others = self.nodes.all().into_iter().filter(|other| *other != node);
                let outbound = others.map(|other| Link { from: node, to: other });
                let cut = outbound.map(|link| if fault == NodeFault::Deaf { link.reversed() } else { link });
                self.net.set_cut_links(self.net.cut_links().into_iter().chain(cut).collect());
            }
            NodeFault::FullDisk => self.nodes.fill_disk(node, Instant::now() + FOR_GOOD),
            NodeFault::Restarts => {
                while goes_on() {
                    self.take_down(node, CrashKind::Kill, millis(&mut rng, 0..=300)).await;
                    sleep(millis(&mut rng, 100..=2_000)).await;
                }
            }
            NodeFault::Dead => self.take_down(node, CrashKind::Kill, FOR_GOOD).await,
        }
    }
}
