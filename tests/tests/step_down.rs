//! A leader that cannot make progress steps down or is replaced, although no election timeout has passed:
//! the timeout is longer here than any test, or the leader's heartbeats go on. A node without a leader
//! reports that its data may be stale.

use std::fs;
use std::process::Stdio;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::server;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::program;
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// Waits until another node says that it leads.
async fn wait_for_new_leader(cluster: &Cluster, old: usize) {
    wait_for(CONVERGE_TIMEOUT, "another leader".to_owned(), async || {
        for node_index in cluster.others(old) {
            if cluster.status(node_index).await.is_some_and(|status| status.leader == status.node) {
                return Some(());
            }
        }
        None
    })
    .await;
}

/// Three voters that would wait for an hour for a silent leader.
fn long_election_timeout() -> Options {
    Options { flags: ["--raft-election", "30m"].map(str::to_owned).to_vec(), ..Options::default() }
}

#[test]
fn a_killed_leader_is_replaced_without_waiting_for_the_timeout() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, long_election_timeout()).await;
        scenario.cluster.converged().await;
        let leader = scenario.cluster.leader().await;
        scenario.cluster.kill(leader);
        wait_for_new_leader(&scenario.cluster, leader).await;
        scenario.cluster.start_node(leader).await;
        let load = scenario.load(0, &LoadConfig::default());
        scenario.stop(load, 50).await;
        scenario.check(50).await.assert_clean("the leader was killed");
    });
}

#[test]
#[ignore = "needs strace, and the right to attach it"]
fn a_leader_whose_journal_hangs_hands_over() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let leader = scenario.cluster.leader().await;
        let threads =
            fs::read_dir(format!("/proc/{}/task", scenario.cluster.pid(leader))).expect("its threads");
        let mut threads = threads.map(|thread| thread.expect("a thread").path());
        let journal = threads
            .find(|thread| fs::read_to_string(thread.join("comm")).is_ok_and(|name| name == "journal\n"));
        let journal = journal.expect("the thread of the journal");
        // Every call of that thread to the kernel takes ten minutes, as on a disk that hangs.
        let mut strace = server::command("strace");
        strace
            .args(["-e", "inject=all:delay_enter=600s", "-p"])
            .arg(journal.file_name().expect("its number"));
        let mut strace = strace.stderr(Stdio::null()).spawn().expect("strace starts");

        let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        wait_for_new_leader(&scenario.cluster, leader).await;
        strace.kill().and_then(|()| strace.wait()).expect("strace ends");
        scenario.stop(load, 50).await;
        scenario.check(50).await.assert_clean("the leader's journal hung");
    });
}

#[test]
fn a_leader_that_nobody_can_call_hands_over() {
    run(async |_| {
        let mut cluster = Cluster::create(Options::default());
        cluster.start_all().await.expect("they start");
        // The others reach the first node through a relay. It calls them directly.
        let relay = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let port = std::mem::replace(
            &mut cluster.nodes[0].peers,
            relay.local_addr().expect("an address").to_string(),
        );
        let relay = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let (Ok((mut from, _)), Ok(mut to)) =
                (relay.accept().await, TcpStream::connect(&port).await)
            {
                connections.spawn(async move { tokio::io::copy_bidirectional(&mut from, &mut to).await });
            }
        });
        cluster.form().await;
        wait_for(CONVERGE_TIMEOUT, "the first node to lead".to_owned(), async || {
            let request = proto::v1::HandOverRequest { node: cluster.nodes[0].id };
            cluster.stub(cluster.leader().await).hand_over(request).await.ok()
        })
        .await;

        relay.abort();
        wait_for_new_leader(&cluster, 0).await;
        let nation = cluster.client_of(1).acting_as(client::Caller::National);
        let outcome = nation.register_area("320900").send().await.expect("it is sent");
        assert!(matches!(outcome, client::Outcome::Done(_)), "{outcome:?}");
        // The old leader receives nothing about the election, but its status asks the other nodes.
        wait_for(CONVERGE_TIMEOUT, "its status to name another leader".to_owned(), async || {
            let status = cluster.overview(0).await?;
            (![0, cluster.nodes[0].id].contains(&status.leader) && status.margin?.spare == 0).then_some(())
        })
        .await;
    });
}

#[test]
fn a_backup_without_a_leader_is_saved_and_fails() {
    run(async |_| {
        let mut cluster = Cluster::start(Options::default()).await;
        cluster.converged().await;
        let folder = tempfile::tempdir().expect("a folder");
        let address = cluster.address(0);
        let out = folder.path().to_str().expect("UTF-8");
        cluster.kill(1);
        cluster.kill(2);
        for command in ["save", "log"] {
            let output = program::run(["backup", command, "--out", out, "--addr", &address], b"");
            assert!(
                output.code == Some(5) && output.stderr.contains("no node reaches a leader"),
                "{output:?}"
            );
        }
        let verified = program::run(["backup", "verify", "--from", out], b"");
        assert_eq!(verified.code, Some(0), "{verified:?}");
    });
}
