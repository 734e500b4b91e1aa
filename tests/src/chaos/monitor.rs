//! Watches the phase of the cluster. It polls the nodes' status several times a second, without the proxy.

use super::fault::{Fault, FaultCoverage};
use crate::sim::coverage::Phase;
use client::v1::cluster_client::ClusterClient;
use client::v1::{NodeStatus, StatusRequest};
use futures::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;
use tonic::transport::{Channel, Endpoint};

/// The time between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The timeout of a status request.
const STATUS_TIMEOUT: Duration = Duration::from_millis(300);
/// The cluster counts as recovering while a node lags by more entries.
const MAX_LAG_ENTRIES: u64 = 200;

/// Polls the nodes until it is dropped.
#[derive(Debug)]
pub struct Monitor {
    shared: Arc<MonitorState>,
    task: JoinHandle<()>,
}

#[derive(Debug, Default)]
struct MonitorState {
    phases: Mutex<ClusterPhases>,
    stubs: Mutex<BTreeMap<String, ClusterClient<Channel>>>,
    leaderless: Mutex<Duration>,
    active_fault: Mutex<Option<Fault>>,
    coverage: Mutex<FaultCoverage>,
}

/// The phases of the cluster besides serving. Several can apply at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClusterPhases {
    electing: bool,
    recovering: bool,
    changing: bool,
}

impl ClusterPhases {
    /// Returns true if there is a leader and all nodes are up. Membership changes are allowed.
    fn is_serving(self) -> bool {
        !self.electing && !self.recovering
    }
}

/// Marks a fault as active until it is dropped.
#[derive(Debug)]
pub struct ActiveFault(Arc<MonitorState>);

impl Drop for ActiveFault {
    fn drop(&mut self) {
        *self.0.active_fault.lock() = None;
    }
}

impl Monitor {
    /// Starts without nodes.
    pub fn start() -> Monitor {
        let shared = Arc::new(MonitorState::default());
        let task = tokio::spawn(poll(shared.clone()));
        Monitor { shared, task }
    }

    /// Adds a node by its own address.
    pub fn add(&self, address: &str) {
        let channel = Endpoint::from_shared(format!("http://{address}")).expect("an address");
        let channel = channel.connect_timeout(STATUS_TIMEOUT).connect_lazy();
        self.shared.stubs.lock().insert(address.to_owned(), ClusterClient::new(channel));
    }

    /// Removes a node.
    pub fn remove(&self, address: &str) {
        self.shared.stubs.lock().remove(address);
    }

    /// Waits for a membership change, and returns true if it was made. Counts it for the fault that
    /// was active all the time. Polling alone would miss most changes, because they are short.
    pub async fn count_change<T, E>(&self, change: impl Future<Output = Result<T, E>>) -> bool {
        let before = *self.shared.active_fault.lock();
        let succeeded = change.await.is_ok();
        let now = *self.shared.active_fault.lock();
        if let Some(fault) = before
            && succeeded
            && before == now
        {
            self.shared.coverage.lock().hit(fault, Phase::Changing, 1);
        }
        succeeded
    }

    /// The current phases. Read them before injecting a fault, because dead and paused nodes report nothing.
    pub fn phases(&self) -> ClusterPhases {
        *self.shared.phases.lock()
    }

    /// Returns true if there is a leader and all nodes are up.
    pub fn is_serving(&self) -> bool {
        self.phases().is_serving()
    }

    /// The counts of faults and phases.
    pub fn coverage(&self) -> MutexGuard<'_, FaultCoverage> {
        self.shared.coverage.lock()
    }

    /// Marks a fault as active until the result is dropped. Counts it in the phases before it
    /// struck, and from now on with every poll.
    pub fn activate(&self, fault: Fault, phases: ClusterPhases) -> ActiveFault {
        self.shared.count(fault, phases);
        *self.shared.active_fault.lock() = Some(fault);
        ActiveFault(self.shared.clone())
    }

    /// The longest time without a leader.
    pub fn leaderless(&self) -> Duration {
        *self.shared.leaderless.lock()
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl MonitorState {
    fn observe(&self, phases: ClusterPhases, leaderless: Duration) {
        *self.phases.lock() = phases;
        let mut longest = self.leaderless.lock();
        *longest = leaderless.max(*longest);
        drop(longest);
        let active_fault = *self.active_fault.lock();
        if let Some(fault) = active_fault {
            self.count(fault, phases);
        }
    }

    /// Counts a fault in all current phases.
    fn count(&self, fault: Fault, phases: ClusterPhases) {
        let mut coverage = self.coverage.lock();
        let flags = [
            (Phase::Serving, phases.is_serving()),
            (Phase::Electing, phases.electing),
            (Phase::Recovering, phases.recovering),
            (Phase::Changing, phases.changing),
        ];
        for (phase, applies) in flags {
            if applies {
                coverage.hit(fault, phase, 1);
            }
        }
    }
}

async fn poll(shared: Arc<MonitorState>) {
    let mut last_led = Instant::now();
    let mut term = 0;
    loop {
        let stubs = shared.stubs.lock().clone();
        let polls = stubs.into_values().map(|mut stub| async move {
            let call = stub.status(StatusRequest { local: true, ..Default::default() });
            let reply = tokio::time::timeout(STATUS_TIMEOUT, call).await.ok()?.ok()?.into_inner();
            // A node that is starting knows no margin.
            reply.margin.and(reply.nodes.into_iter().next())
        });
        let phases = detect_phases(&join_all(polls).await, &mut term);
        if !phases.electing {
            last_led = Instant::now();
        }
        shared.observe(phases, last_led.elapsed());
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Determines the phases from the nodes' status; none is a node without an answer. `term` is the
/// highest term so far. A higher one shows that there was an election.
fn detect_phases(nodes: &[Option<NodeStatus>], term: &mut u64) -> ClusterPhases {
    let answered: Vec<&NodeStatus> = nodes.iter().flatten().collect();
    let newest = answered.iter().map(|node| node.term).max().unwrap_or(0);
    let elected = newest > *term && *term > 0;
    *term = newest.max(*term);

    let mut followers: BTreeMap<u64, usize> = BTreeMap::new();
    for node in &answered {
        *followers.entry(node.leader).or_default() += 1;
    }
    let leaders: Vec<u64> = followers.keys().copied().filter(|leader| *leader != 0).collect();
    let followed = followers.iter().any(|(leader, count)| *leader != 0 && *count * 2 > nodes.len());

    let last = answered.iter().map(|node| node.last_log_index).max().unwrap_or(0);
    let lags = answered.iter().any(|node| node.applied_index + MAX_LAG_ENTRIES < last);
    ClusterPhases {
        // Most nodes know no leader, or the nodes disagree, or there is a new term.
        electing: !followed || leaders.len() > 1 || elected,
        recovering: answered.len() < nodes.len() || lags,
        changing: answered.iter().any(|node| node.changing),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::coverage::PHASES;

    #[test]
    fn phases_follow_from_the_nodes_status() {
        let node = |leader, index| {
            Some(NodeStatus { leader, applied_index: index, last_log_index: index, ..Default::default() })
        };
        let phases = |nodes: &[Option<NodeStatus>]| {
            let activity = detect_phases(nodes, &mut 0);
            (activity.electing, activity.recovering)
        };
        let all = [node(1, 900), node(1, 900), node(1, 899)];
        assert_eq!(phases(&all), (false, false));
        assert_eq!(phases(&[node(1, 900), node(1, 900), None]), (false, true));
        assert_eq!(phases(&[node(1, 900), node(1, 900), node(1, 3)]), (false, true));
        assert_eq!(phases(&[node(1, 900), node(2, 900), node(2, 900)]), (true, false));
        assert_eq!(phases(&[node(0, 900), node(0, 900), node(1, 900)]), (true, false));
        assert_eq!(phases(&[None, None, node(1, 900)]), (true, true));
        let of_term = |term| Some(NodeStatus { leader: 1, term, ..Default::default() });
        let mut term = 3;
        assert!(super::detect_phases(&[of_term(3), of_term(4)], &mut term).electing, "there was an election");
        assert!(!super::detect_phases(&[of_term(4), of_term(4)], &mut term).electing, "the leader is known");
        let halfway = Some(NodeStatus { leader: 1, changing: true, ..Default::default() });
        let phases = super::detect_phases(&[halfway, node(1, 0), node(1, 0)], &mut 0);
        assert!(phases.changing && phases.is_serving(), "the cluster serves during a change");
    }

    #[tokio::test]
    async fn a_change_counts_if_it_was_made_while_a_fault_was_active() {
        let monitor = Monitor::start();
        let changes = || monitor.coverage().hit_in(Fault::Delay, Phase::Changing);
        assert!(monitor.count_change(async { Ok::<(), ()>(()) }).await);
        let active =
            monitor.activate(Fault::Delay, ClusterPhases { recovering: true, ..ClusterPhases::default() });
        assert!(!monitor.count_change(async { Err::<(), ()>(()) }).await);
        assert_eq!(changes(), 0, "no change was made while it was active");
        assert!(monitor.count_change(async { Ok::<(), ()>(()) }).await);
        assert_eq!(changes(), 1);
        let ends = async move {
            drop(active);
            Ok::<(), ()>(())
        };
        assert!(monitor.count_change(ends).await);
        assert_eq!(changes(), 1, "the fault ended before the change");
        let seen = PHASES.map(|phase| monitor.coverage().hit_in(Fault::Delay, phase));
        assert_eq!(
            seen.iter().sum::<u64>(),
            2,
            "once for the change, and once for the phase before the fault: {seen:?}"
        );
    }
}
