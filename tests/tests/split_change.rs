//! A voter that has lost an acknowledged entry waits for the one that has it, although the nodes disagree
//! about who votes.

use client::Caller;
use client::v1::{DemoteRequest, StatusRequest};
use std::fs;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::log_damage::damage_end;
use tests::recorder::Recorder;
use tests::scenario::stream_of;

const LONG_LEASE: &str = "--raft-election=30m";

/// The leader's lease is so long that it still writes a demotion after its followers have died. Later starts
/// have the default.
async fn start(voters: usize) -> Cluster {
    let flags = vec![LONG_LEASE.to_owned()];
    let mut cluster = Cluster::start(Options { voters, flags, ..Options::default() }).await;
    cluster.settings.flags.retain(|flag| flag != LONG_LEASE);
    register(&cluster, "320100").await;
    cluster.converged().await;
    cluster
}

/// Returns the log index of the acknowledged transaction.
async fn register(cluster: &Cluster, area: &str) -> u64 {
    let recorder = Recorder::new(&cluster.client(0), &History::new());
    recorder.expect_done(&Caller::National, |client| client.register_area(area)).await.index
}

fn restore_copy(cluster: &mut Cluster, node: usize, copy: &std::path::Path) {
    fs::remove_dir_all(&cluster.nodes[node].data).expect("the disk is lost");
    fs::rename(copy, &cluster.nodes[node].data).expect("the copy is back");
    cluster.allow_copies(node);
}

/// Starts all nodes. The witness, which alone has the entry at `index`, comes only after the victim has asked
/// for it.
async fn assert_waits(mut cluster: Cluster, victim: usize, witness: usize, index: u64) {
    let others: Vec<usize> =
        (0..cluster.nodes.len()).filter(|node| ![victim, witness].contains(node)).collect();
    cluster.start_together(&others).await;
    cluster.spawn(victim).expect("the program runs");
    wait_for(CONVERGE_TIMEOUT, "a status that names the witness alone", async || {
        let request = StatusRequest { local: true, ..Default::default() };
        let status = cluster.stub(victim).status(request).await.ok()?.into_inner().nodes.pop()?;
        let names = |node: &usize| status.trouble.contains(&cluster.nodes[*node].id.to_string());
        (names(&witness) && !others.iter().any(names)).then_some(())
    })
    .await;

    cluster.start_node(witness).await;
    cluster.ready(victim).await.expect("it starts");
    cluster.converged().await;
    let entries = stream_of(&cluster, others[0], index).await.entries;
    assert!(entries.iter().any(|entry| entry.index == index && !entry.decisions.is_empty()));
}

#[test]
fn a_voter_whose_demotion_was_never_committed_is_waited_for() {
    run(async |_| {
        for is_copied in [false, true] {
            let mut cluster = start(3).await;
            let leader = cluster.leader().await;
            let victim = (leader + 1) % 3;
            let demoted = (leader + 2) % 3;
            cluster.kill(victim);
            cluster.kill(demoted);
            let copy = cluster.copy_data(victim, "copy");
            let mark = cluster.nodes[leader].data.join("SYNCED");
            let before = fs::read(&mark).expect("the mark");
            let mut stub = cluster.stub(leader);
            let written = wait_for(CONVERGE_TIMEOUT, "the demotion on the leader's disk", async || {
                (cluster.status(leader).await?.changing && fs::read(&mark).ok()? != before).then_some(())
            });
            tokio::select! {
                result = stub.demote(DemoteRequest { node: cluster.nodes[demoted].id }) => panic!("{result:?}"),
                () = written => {}
            }
            cluster.kill(leader);

            cluster.start_together(&[victim, demoted]).await;
            register(&cluster, "320200").await;
            let data = cluster.nodes[victim].data.clone();
            let synced = fs::read(data.join("SYNCED")).expect("the mark");
            let index = register(&cluster, "320500").await;
            cluster.kill_all();
            if is_copied {
                restore_copy(&mut cluster, victim, &copy);
            } else {
                damage_end(&data, index).expect("it has acknowledged the entry");
                fs::write(data.join("SYNCED"), synced).expect("written");
            }
            assert_waits(cluster, victim, demoted, index).await;
        }
    });
}

#[test]
fn a_copy_does_not_trust_half_of_the_voters_because_they_may_have_missed_a_demotion() {
    run(async |_| {
        let mut cluster = start(4).await;
        let leader = cluster.leader().await;
        let victim = (leader + 1) % 4;
        let demoted = (leader + 2) % 4;
        cluster.others(leader).into_iter().for_each(|node| cluster.kill(node));
        let copy = cluster.copy_data(victim, "copy");
        cluster.start_node(victim).await;
        let request = DemoteRequest { node: cluster.nodes[demoted].id };
        cluster.stub(leader).demote(request).await.expect("two of the three new voters commit it");
        let index = register(&cluster, "320500").await;
        cluster.kill_all();
        restore_copy(&mut cluster, victim, &copy);
        assert_waits(cluster, victim, leader, index).await;
    });
}
