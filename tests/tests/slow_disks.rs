//! Voters elect a leader with the default settings, although storing a vote takes longer than the election timeout.

use std::time::Duration;
use testbed::cluster::CONVERGE_MAX;
use tests::chaos::disk::Strace;
use tests::cluster::{Cluster, Options};
use tests::harness::{has, run};

/// Delays every sync of a node, until the result is dropped.
async fn slow_down(cluster: &Cluster, place: usize, delay: Duration) -> Strace {
    let inject = format!("inject=fsync,fdatasync:delay_exit={}", delay.as_micros());
    let lines = cluster.path().join(format!("strace-{place}.txt"));
    Strace::attach(cluster.process(place), &inject, lines).await.expect("strace attaches")
}

/// Waits until a transaction that is sent to this node is done.
async fn register_area(cluster: &Cluster, place: usize, area: &str) {
    let nation = cluster.client_of(place).acting_as(client::Caller::National).within(CONVERGE_MAX);
    let outcome = nation.register_area(area).send().await;
    assert!(matches!(outcome, Ok(client::Outcome::Done(_))), "{outcome:?}");
}

/// Kills the leader of three voters, while each sync of the other two takes so much longer.
fn leader_is_replaced(delay: Duration) {
    if !has("strace") {
        return;
    }
    run(async |_| {
        let mut cluster = Cluster::start(Options::default()).await;
        cluster.converged().await;
        let leader = cluster.leader().await;
        let others = cluster.others(leader);
        let _first = slow_down(&cluster, others[0], delay).await;
        let _second = slow_down(&cluster, others[1], delay).await;
        cluster.kill(leader);
        register_area(&cluster, others[0], "320900").await;
    });
}

#[test]
fn voters_with_slow_disks_elect_a_leader() {
    leader_is_replaced(Duration::from_millis(300));
}

/// Storing a vote takes longer than a leader's lease here.
#[test]
fn voters_with_very_slow_disks_elect_a_leader() {
    leader_is_replaced(Duration::from_millis(800));
}

/// The candidate cannot tell from its own syncs how long it must wait. The other voter lacks an entry, so it cannot win.
#[test]
fn a_fast_candidate_waits_for_a_slow_voter() {
    if !has("strace") {
        return;
    }
    run(async |_| {
        let mut cluster = Cluster::start(Options::default()).await;
        cluster.converged().await;
        let leader = cluster.leader().await;
        let [fast, slow] = cluster.others(leader)[..] else { panic!("three voters run") };
        cluster.kill(slow);
        register_area(&cluster, leader, "320900").await;

        // No election may end before the voter's disk is slow.
        cluster.pause(fast);
        cluster.kill(leader);
        cluster.start_node(slow).await;
        let _delayed = slow_down(&cluster, slow, Duration::from_millis(500)).await;
        cluster.resume(fast);
        register_area(&cluster, fast, "321000").await;
    });
}
