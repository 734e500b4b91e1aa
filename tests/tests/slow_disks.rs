//! With the default settings, voters elect a leader and keep it, although a sync takes longer than the
//! election timeout.

use client::v1::{Fitness, Warning};
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::chaos::strace::Strace;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};

/// Delays every sync of a node, until the result is dropped.
async fn slow_down(cluster: &Cluster, node_index: usize, delay: Duration) -> Strace {
    let inject = format!("inject=fsync,fdatasync:delay_exit={}", delay.as_micros());
    let output_file = cluster.path().join(format!("strace-{node_index}.txt"));
    Strace::attach(cluster.pid(node_index), &inject, output_file).await.expect("strace attaches")
}

/// Waits until a transaction that is sent to this node is done.
async fn register_area(cluster: &Cluster, node_index: usize, area: &str) {
    let nation = cluster.client_of(node_index).acting_as(client::Caller::National).within(CONVERGE_TIMEOUT);
    let outcome = nation.register_area(area).send().await;
    assert!(matches!(outcome, Ok(client::Outcome::Done(_))), "{outcome:?}");
}

/// Kills the leader of three voters, while each sync of the other two is slow.
#[test]
#[ignore = "needs strace, and the right to attach it"]
fn voters_with_slow_disks_elect_a_leader() {
    let delay = Duration::from_millis(300);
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

/// Sends a transaction to each of these nodes at once, with the SDK's defaults. Returns true if all are
/// decided.
async fn all_decide(cluster: &Cluster, node_indexes: &[usize]) -> bool {
    let decides = async |node_index: &usize| {
        let client = client::Client::connect_lazy([cluster.address(*node_index)]).expect("an address");
        let outcome = client.acting_as(client::Caller::National).register_area("320900").send().await;
        matches!(outcome, Ok(client::Outcome::Done(_) | client::Outcome::Refused(_)))
    };
    futures::future::join_all(node_indexes.iter().map(decides)).await.into_iter().all(|is_done| is_done)
}

/// Each sync takes longer than a leader's lease. A busy machine may cause an election, so the test waits for
/// a term without one.
#[test]
#[ignore = "needs strace, and the right to attach it"]
fn a_cluster_whose_syncs_take_two_seconds_forms_keeps_its_leader_and_names_its_disks() {
    run(async |_| {
        let mut cluster = Cluster::create(Options::default());
        cluster.start_all().await.expect("they start");
        let all = cluster.node_indexes();
        let mut delays = Vec::new();
        for node_index in &all {
            delays.push(slow_down(&cluster, *node_index, Duration::from_secs(2)).await);
        }
        cluster.form().await;

        wait_for(CONVERGE_TIMEOUT * 2, "three rounds of transactions in one term", async || {
            let term = cluster.status(0).await?.term;
            for _ in 0..3 {
                all_decide(&cluster, &all).await.then_some(())?;
            }
            (cluster.status(0).await?.term == term).then_some(())
        })
        .await;
        wait_for(CONVERGE_TIMEOUT, "fit nodes that warn of their disks", async || {
            let nodes = cluster.overview(0).await?.nodes;
            let warning = nodes.iter().filter(|node| node.warnings().any(|kind| kind == Warning::SlowDisk));
            let fit = warning.filter(|node| node.fitness() == Fitness::Fit);
            (fit.filter(|node| node.trouble.contains("its disk is slow")).count() == all.len()).then_some(())
        })
        .await;

        let leader = cluster.leader().await;
        let others = cluster.others(leader);
        cluster.kill(leader);
        wait_for(CONVERGE_TIMEOUT, "transactions under another leader", async || {
            all_decide(&cluster, &others).await.then_some(())
        })
        .await;
    });
}

/// The candidate cannot tell from its own syncs how long it must wait. The other voter lacks an entry, so it
/// cannot win.
#[test]
#[ignore = "needs strace, and the right to attach it"]
fn a_fast_candidate_waits_for_a_slow_voter() {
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

/// The size of a node's log. It grows as soon as the node votes, before that vote is synced.
fn log_bytes(cluster: &Cluster, node_index: usize) -> u64 {
    node::state::files::dir_size(&cluster.nodes[node_index].data.join("log"))
}

/// The wait for an election doubles after each failure, and would soon be longer than this test. But a
/// candidate has no reason to wait for a voter that is down.
#[test]
#[ignore = "needs strace, and the right to attach it"]
fn a_voter_that_crashes_in_each_election_does_not_delay_the_next_one() {
    run(async |_| {
        let flags = vec!["--raft-election=30m".to_owned()];
        let mut cluster = Cluster::start(Options { flags, ..Options::default() }).await;
        cluster.converged().await;
        let leader = cluster.leader().await;
        let [candidate, voter] = cluster.others(leader)[..] else { panic!("three voters run") };
        cluster.kill(voter);
        register_area(&cluster, leader, "320900").await;
        cluster.converged().await;
        cluster.kill(leader);

        const SYNC_DELAY: Duration = Duration::from_millis(300);
        let delayed = slow_down(&cluster, candidate, SYNC_DELAY).await;
        for _ in 0..7 {
            let before = log_bytes(&cluster, candidate);
            cluster.start_node(voter).await;
            wait_for(CONVERGE_TIMEOUT, "the candidate to stand", async || {
                let leads =
                    cluster.status(candidate).await.is_some_and(|status| status.leader == status.node);
                (leads || log_bytes(&cluster, candidate) > before).then_some(())
            })
            .await;
            cluster.kill(voter);
            // The candidate's request goes out after its syncs, and must find the voter down.
            tokio::time::sleep(SYNC_DELAY * 4).await;
        }
        drop(delayed);
        cluster.start_node(voter).await;
        register_area(&cluster, candidate, "321000").await;
    });
}
