//! Nodes end with exit code 0 when they are told to stop, and still have their data after a restart.

use client::Caller;
use client::v1::{Insurance, Member, MoveRequest};
use rustix::process::Signal;
use std::time::{Duration, Instant};
use testbed::checker;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::harness::{assert_clean, run, run_alone, wait_for};
use tests::recorder::Recorder;
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;
use tokio::signal::unix::{SignalKind, signal};

const PERSON: &str = "0a000000-0000-4000-8000-00000000000d";

const CALLS_BETWEEN_STEPS: usize = 150;
/// A node that fails to close open streams waits five seconds at every stop, and then closes them by force.
const MAX_DRAIN_TIME: Duration = Duration::from_secs(4);
/// The number of stops that may be late. A busy machine is hardly late every time.
const MAX_SLOW_STOPS: usize = 3;

#[test]
#[ignore = "slow"]
fn a_node_drains_on_sigterm_while_others_serve() {
    run_alone(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let load = scenario.load(0, &LoadConfig::default());
        // A follower, then the leader.
        for leads in [false, true] {
            let mut drain_times = Vec::new();
            while drain_times.iter().all(|drained| *drained >= MAX_DRAIN_TIME) {
                assert!(
                    drain_times.len() < MAX_SLOW_STOPS,
                    "open streams keep a node from stopping, leading: {leads}: {drain_times:.2?}"
                );
                scenario.wait_for_calls(CALLS_BETWEEN_STEPS).await;
                let leader = scenario.cluster.leader().await;
                let node_index = if leads { leader } else { (leader + 1) % 3 };
                let signalled = Instant::now();
                let exit = scenario.cluster.terminate(node_index).await;
                drain_times.push(signalled.elapsed());
                assert_eq!(exit.code, Some(0), "the exit code after SIGTERM must be 0:\n{}", exit.stderr);
                assert!(!exit.stderr.contains("panicked"), "{}", exit.stderr);
                scenario.cluster.leader().await;
                scenario.wait_for_calls(CALLS_BETWEEN_STEPS).await;
                scenario.cluster.start_node(node_index).await;
            }
            eprintln!("leading: {leads}, drained in {drain_times:.2?}");
        }
        scenario.wait_for_calls(CALLS_BETWEEN_STEPS).await;
        scenario.stop(load, 500).await;
        scenario.check(500).await.assert_clean("nodes drained under load");
    });
}

#[test]
fn a_state_survives_the_restart_of_all_nodes() {
    run(async |seed| {
        // Under nohup this process ignores SIGHUP, and so would the nodes. A handler here prevents that.
        let _handled = signal(SignalKind::hangup()).expect("a handler");
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        scenario.wait_for_calls(2 * CALLS_BETWEEN_STEPS).await;
        scenario.stop(load, 300).await;
        let before = scenario.cluster.converged().await;
        assert_clean(&checker::check_digests_equal(&before));
        for (node_index, signal) in [Signal::HUP, Signal::TERM, Signal::INT].into_iter().enumerate() {
            scenario.cluster.signal(node_index, signal);
            let exit = scenario.cluster.wait_for_exit(node_index).await;
            let what = format!("{signal:?} must lead to exit code 0, even for the last node");
            assert_eq!(exit.code, Some(0), "{what}:\n{}", exit.stderr);
        }
        for node_index in 0..3 {
            scenario.cluster.start_node(node_index).await;
        }
        let after = scenario.cluster.converged().await;
        assert!(after[0].digest_index >= before[0].digest_index, "the ledger went back in time");
        // Only the blank entry of a new leader came in between, and it changes no record.
        assert_eq!(after[0].digest, before[0].digest, "the ledger has changed");
        let load = scenario.load(1, &LoadConfig::default());
        scenario.wait_for_calls(CALLS_BETWEEN_STEPS).await;
        scenario.stop(load, 500).await;
        scenario.check(500).await.assert_clean("all nodes restarted");
    });
}

#[test]
fn a_node_without_its_state_rebuilds_it() {
    run(async |seed| {
        let options = Options { snapshot_entries: 60, keep_entries: 20, ..Options::default() };
        let mut scenario = Scenario::start(seed, options).await;
        let load = scenario.load(0, &LoadConfig::default());
        for node_index in 0..3 {
            wait_for(CONVERGE_TIMEOUT, format!("a snapshot of node {node_index}"), async || {
                let status = scenario.cluster.status(node_index).await?;
                (status.snapshot_index > 0).then_some(())
            })
            .await;
        }
        scenario.stop(load, 300).await;
        let node_index = (seed % 3) as usize;
        scenario.cluster.kill(node_index);
        let state = scenario.cluster.nodes[node_index].data.join("sm");
        assert!(state.is_dir(), "the layout has changed: no {}", state.display());
        std::fs::remove_dir_all(&state).expect("removed");
        scenario.cluster.start_node(node_index).await;
        let nodes = scenario.cluster.converged().await;
        assert_clean(&checker::check_digests_equal(&nodes));
        let notice = &nodes[node_index].trouble;
        assert!(notice.contains("rebuilt"), "the rebuild is missing in its status: {notice:?}");
        let stderr = scenario.cluster.server(node_index).stderr();
        assert!(
            stderr.contains("sm/") && stderr.contains("rebuilt"),
            "the rebuild is missing in its log:\n{stderr}"
        );
        let load = scenario.load(2, &LoadConfig::default());
        scenario.wait_for_calls(100).await;
        scenario.stop(load, 400).await;
        scenario.check(400).await.assert_clean("a state deleted");
    });
}

/// The same port at another address of the loopback network.
fn elsewhere(address: &str) -> String {
    let (network, host_and_port) = address.rsplit_once('.').expect("an address");
    let (host, port) = host_and_port.split_once(':').expect("a port");
    format!("{network}.{}:{port}", host.parse::<u8>().expect("a small number") + 100)
}

#[test]
fn a_cluster_survives_new_addresses_of_all_nodes() {
    run(async |_seed| {
        let mut cluster = Cluster::start(Options::default()).await;
        let history = History::new();
        let recorder = Recorder::new(&cluster.client(0), &history);
        recorder.expect_done(&Caller::National, |client| client.register_area("320500")).await;
        cluster.kill_all();
        for node in &mut cluster.nodes {
            node.peers = elsewhere(&node.peers);
            node.clients = elsewhere(&node.clients);
        }
        let members: Vec<Member> = (0..3).map(|node_index| cluster.member(node_index)).collect();
        for node_index in 0..3 {
            let others = members.iter().filter(|member| member.node != members[node_index].node);
            let flags = others.map(|member| {
                format!("--moved={}={},{}", member.node, member.peer_address, member.api_address)
            });
            cluster.nodes[node_index].flags = flags.collect();
            cluster.start_node(node_index).await;
        }
        // The follower names the leader, whose old address is still in the membership.
        let follower = (cluster.leader().await + 1) % 3;
        for member in &members {
            let request = MoveRequest { member: Some(member.clone()) };
            let moved = cluster.client_of(follower);
            let moved = moved
                .operate(|mut stub| {
                    let request = request.clone();
                    async move { stub.r#move(request).await }
                })
                .await;
            moved.unwrap_or_else(|status| panic!("{member:?} is not moved: {status:?}"));
        }
        cluster.converged().await;
        let leader = cluster.leader().await;
        let log = cluster.server(leader).stderr();
        assert!(log.contains("moved") && log.contains("by=\"anyone at 127.0.0.1\""), "{log}");
        // The cluster knows the new addresses, so later starts need no flags.
        cluster.kill_all();
        for node_index in 0..3 {
            cluster.nodes[node_index].flags.clear();
            cluster.start_node(node_index).await;
        }
        cluster.converged().await;
        let recorder = Recorder::new(&cluster.client(0), &history);
        let agency = Caller::Agency("320500".into());
        recorder
            .expect_done(&agency, |client| client.enrol_person(PERSON, Insurance::Employee, "320500"))
            .await;
    });
}
