//! A voter whose disk is lost or restored to an earlier state takes no part until it is replaced.
//! Nothing that was acknowledged with its help may be lost.

use client::v1::{HandOverRequest, Insurance, ServerInfoRequest};
use client::{Caller, Client, Success};
use proto::v1::peer_client::PeerClient;
use proto::v1::{NodeStatusRequest, PeerHeader, Promise};
use std::fs;
use std::path::Path;
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::corruption::copy_folder;
use tests::harness::{run, wait_for};
use tests::program;
use tests::recorder::Recorder;
use workload::yuan;

const AREA: &str = "320500";
const PERSON: &str = "0a000000-0000-4000-8000-00000000000d";

/// The way in which a voter loses data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DiskLoss {
    /// The data directory is missing or empty.
    Wiped,
    /// The data directory is empty, and the node is started as a new one.
    WipedAndNew,
    /// The data directory is replaced by an older copy.
    Copied,
    /// An older copy is written over the existing files.
    Overwritten,
    /// The whole disk is restored to an earlier state, and no file on it shows that.
    Reverted,
}

/// Reverts all files to a copy, except those that identify the data directory.
fn revert_files(copy: &Path, data: &Path) {
    for entry in fs::read_dir(copy).expect("the copy is there") {
        let from = entry.expect("an entry").path();
        let to = data.join(from.file_name().expect("a name"));
        if from.is_dir() {
            fs::remove_dir_all(&to).expect("the newer folder goes");
            copy_folder(&from, &to);
        } else if !from.ends_with("VERSION") && !from.ends_with("LOCK") {
            fs::copy(&from, &to).expect("the older file is back");
        }
    }
}

/// A client that has enrolled a person. The account is still empty.
async fn enrolled(cluster: &Cluster) -> Recorder {
    let recorder = Recorder::new(&cluster.client(0), &History::new());
    recorder.expect_done(&Caller::National, |client| client.register_area(AREA)).await;
    let choose = |client: &Client| client.set_account_keeping(&AREA[..2], std::time::UNIX_EPOCH, false);
    recorder.expect_done(&Caller::National, choose).await;
    let enrol = |client: &Client| client.enrol_person(PERSON, Insurance::Employee, AREA);
    recorder.expect_done(&Caller::agency(AREA), enrol).await;
    recorder
}

/// Pays 500 yuan into the account.
async fn credit(recorder: &Recorder) -> Success {
    let credit = |client: &Client| client.credit_account(PERSON, yuan(50_000), "2026-12");
    recorder.expect_done(&Caller::agency(AREA), credit).await
}

/// The way in which the leader goes down.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LeaderFault {
    Killed,
    Paused,
}

async fn check_disk_loss(voters: usize, loss: DiskLoss, leader_fault: LeaderFault) {
    let mut cluster = Cluster::start(Options { voters, ..Options::default() }).await;
    let recorder = enrolled(&cluster).await;
    let leader = cluster.leader().await;
    let victim = (leader + 1) % voters;
    cluster.kill(victim);
    let copy = cluster.copy_data(victim, "copy");
    cluster.start_node(victim).await;
    cluster.converged().await;

    // A minority is down, and the others decide an entry.
    let absent: Vec<usize> = (2..=voters / 2 + 1).map(|step| (leader + step) % voters).collect();
    for node_index in &absent {
        cluster.kill(*node_index);
    }
    let paid = credit(&recorder).await;

    // All nodes that committed it go down, and one of them loses it with its disk.
    let all = cluster.running();
    for node_index in all {
        if node_index == leader && leader_fault == LeaderFault::Paused {
            cluster.pause(node_index)
        } else {
            cluster.kill(node_index)
        }
    }
    let data = cluster.nodes[victim].data.clone();
    match loss {
        DiskLoss::Wiped | DiskLoss::WipedAndNew => fs::remove_dir_all(&data).expect("the disk is lost"),
        DiskLoss::Copied => {
            fs::remove_dir_all(&data).expect("the disk is lost");
            copy_folder(&copy, &data);
        }
        DiskLoss::Overwritten => copy_folder(&copy, &data),
        DiskLoss::Reverted => revert_files(&copy, &data),
    }
    if loss == DiskLoss::Wiped {
        fs::create_dir(&data).expect("an empty disk is mounted");
    }
    for node_index in &absent {
        cluster.start_node(*node_index).await;
    }
    if loss == DiskLoss::Reverted {
        // The disk does not show the loss, but the leader remembers the node's promise.
        cluster.resume(leader);
    }
    let exit = match cluster.try_start_node(victim).await {
        Err(exit) => exit,
        // The node starts, and learns of its promise from the first node that contacts it.
        Ok(()) => cluster.wait_for_exit(victim).await,
    };
    assert_eq!(exit.code, Some(9), "{loss:?}: {}", exit.stderr);
    assert!(exit.stderr.contains("gongji cluster replace"), "{loss:?}: {}", exit.stderr);

    if leader_fault == LeaderFault::Paused {
        cluster.resume(leader);
    } else if !cluster.is_running(leader) {
        cluster.start_node(leader).await;
    }
    let others: Vec<usize> = (0..voters).filter(|node_index| *node_index != victim).collect();
    for node_index in &others {
        if !cluster.is_running(*node_index) {
            cluster.start_node(*node_index).await;
        }
    }
    cluster.converged().await;
    let reader = cluster.client_of(leader);
    let account = reader.person(PERSON).await.expect("a linearizable read").value.account;
    assert_eq!(account.expect("an account").available, "500.00", "{loss:?}: what {paid:?} says is lost");

    // Replace the machine as the message says.
    let node_index = cluster.add_node();
    cluster.nodes[node_index].id = cluster.nodes[victim].id + 1;
    cluster.start_node(node_index).await;
    let member = cluster.member(node_index);
    let lost = cluster.nodes[victim].id.to_string();
    let new = format!("{}={},{}", member.node, member.peer_address, member.api_address);
    let address = cluster.address(leader);
    let output = tokio::task::spawn_blocking(move || {
        program::run(["cluster", "replace", &lost, &new, "--addr", &address], b"")
    });
    let output = output.await.expect("it ends");
    assert_eq!(output.code, Some(0), "{output:?}");
    let status = cluster.overview(leader).await.expect("a status");
    assert_eq!(status.margin.expect("a margin").voters as usize, voters);
    assert!(status.nodes.iter().all(|node| node.node != cluster.nodes[victim].id), "{status:?}");
}

#[test]
#[ignore = "slow"]
fn a_voter_without_its_disk_loses_nothing() {
    run(async |_seed| {
        check_disk_loss(3, DiskLoss::Wiped, LeaderFault::Killed).await;
        check_disk_loss(3, DiskLoss::WipedAndNew, LeaderFault::Paused).await;
        check_disk_loss(5, DiskLoss::WipedAndNew, LeaderFault::Killed).await;
    });
}

#[test]
#[ignore = "slow"]
fn a_voter_with_an_old_disk_loses_nothing() {
    run(async |_seed| {
        check_disk_loss(3, DiskLoss::Copied, LeaderFault::Paused).await;
        check_disk_loss(5, DiskLoss::Copied, LeaderFault::Killed).await;
        check_disk_loss(3, DiskLoss::Overwritten, LeaderFault::Killed).await;
        check_disk_loss(3, DiskLoss::Reverted, LeaderFault::Paused).await;
        check_disk_loss(5, DiskLoss::Reverted, LeaderFault::Paused).await;
    });
}

/// The last promise of a node that another node remembers.
async fn known_promise(cluster: &Cluster, of: usize, to: usize) -> Option<Promise> {
    let info = cluster.stub(to).server_info(ServerInfoRequest {}).await.ok()?.into_inner();
    let id = uuid::Uuid::parse_str(&cluster.id).expect("a cluster's id");
    let header = PeerHeader {
        cluster: id.into_bytes().to_vec().into(),
        from: cluster.nodes[of].id,
        to: cluster.nodes[to].id,
        instance: info.instance,
        promise: None,
    };
    let mut peer = PeerClient::connect(format!("http://{}", cluster.nodes[to].peers)).await.ok()?;
    let request = NodeStatusRequest { header: Some(header), digest_index: 0, digest_only: true };
    peer.node_status(request).await.ok()?.into_inner().header?.promise
}

#[test]
fn a_leader_with_an_old_disk_loses_nothing() {
    run(async |_seed| {
        let mut cluster = Cluster::start(Options::default()).await;
        let recorder = enrolled(&cluster).await;
        let victim = cluster.leader().await;
        cluster.kill(victim);
        let copy = cluster.copy_data(victim, "copy");
        cluster.start_node(victim).await;
        cluster.converged().await;
        // Kill the node that led meanwhile, because it knows the promises of the other one.
        let leader = cluster.leader().await;
        let absent = if leader == victim { (victim + 1) % 3 } else { leader };
        let witness = 3 - victim - absent;
        let request = HandOverRequest { node: cluster.nodes[victim].id };
        let handed =
            cluster.client_of(witness).operate(|mut stub| async move { stub.hand_over(request).await }).await;
        handed.expect("it leads again");
        cluster.kill(absent);
        let paid = credit(&recorder).await;
        let last = cluster.status(victim).await.expect("a status").last_log_index;
        wait_for(CONVERGE_TIMEOUT, "a node that knows what the leader has on its disk", async || {
            let known = known_promise(&cluster, victim, witness).await?.last?;
            (known.index >= last).then_some(())
        })
        .await;

        cluster.kill(victim);
        revert_files(&copy, &cluster.nodes[victim].data);
        cluster.start_node(absent).await;
        let exit = match cluster.try_start_node(victim).await {
            Err(exit) => exit,
            Ok(()) => cluster.wait_for_exit(victim).await,
        };
        assert_eq!(exit.code, Some(9), "{}", exit.stderr);
        cluster.converged().await;
        let account =
            cluster.client_of(witness).person(PERSON).await.expect("a linearizable read").value.account;
        assert_eq!(account.expect("an account").available, "500.00", "what {paid:?} says is lost");
    });
}

#[test]
fn a_copied_disk_votes_only_after_it_has_caught_up() {
    run(async |_seed| {
        let mut cluster = Cluster::start(Options::default()).await;
        let recorder = enrolled(&cluster).await;
        let leader = cluster.leader().await;
        let copied = (leader + 1) % 3;
        let absent = (leader + 2) % 3;
        cluster.kill(copied);
        let copy = cluster.copy_data(copied, "copy");
        cluster.start_node(copied).await;
        cluster.converged().await;
        cluster.kill(absent);
        let paid = credit(&recorder).await;

        // The leader forgets the promise of the other node, whose operator accepts the older copy.
        cluster.kill(leader);
        cluster.kill(copied);
        let data = cluster.nodes[copied].data.clone();
        fs::remove_dir_all(&data).expect("the disk is lost");
        copy_folder(&copy, &data);
        cluster.allow_copies(copied);
        cluster.start_node(absent).await;
        cluster.start_node(copied).await;
        // Later starts do not see that it was a copy.
        cluster.kill(copied);
        cluster.start_node(copied).await;
        let status_with =
            async |part: &str| cluster.status(copied).await.filter(|status| status.trouble.contains(part));
        wait_for(CONVERGE_TIMEOUT, "its status says why it does not vote", async || {
            status_with(&format!(
                "no part until more nodes have answered: start {}",
                cluster.nodes[leader].id
            ))
            .await
        })
        .await;
        let elected = tokio::time::timeout(Duration::from_secs(5), cluster.leader()).await;
        assert!(elected.is_err(), "a leader that has never seen {paid:?}");

        cluster.start_node(leader).await;
        cluster.converged().await;
        wait_for(CONVERGE_TIMEOUT, "it votes again", async || {
            cluster.status(copied).await.filter(|status| !status.trouble.contains("copy"))
        })
        .await;
        cluster.kill(leader);
        cluster.leader().await;
        let account =
            cluster.client_of(absent).person(PERSON).await.expect("a linearizable read").value.account;
        assert_eq!(account.expect("an account").available, "500.00", "what {paid:?} says is lost");
    });
}

#[test]
fn commands_pass_over_the_empty_successor_among_their_addresses() {
    run(async |_| {
        let mut cluster = Cluster::start(Options { voters: 1, learners: 1, ..Options::default() }).await;
        cluster.kill(1);
        let new = cluster.add_node();
        cluster.start_node(new).await;
        let addresses = format!("{},{}", cluster.address(new), cluster.address(0));
        let gongji = |words: &[&str]| program::run([words, &["--addr", &addresses]].concat(), b"");
        let node = &cluster.nodes[new];
        let member = format!("{}={},{}", node.id, node.peers, node.clients);

        let status = gongji(&["status"]);
        assert!(status.stdout.contains(&cluster.id[..8]), "{status:?}");
        assert_ne!(gongji(&["cluster", "init", "--voter", &member]).code, Some(0), "a second ledger");
        let replaced = gongji(&["cluster", "replace", &cluster.nodes[1].id.to_string(), &member]);
        assert_eq!(replaced.code, Some(0), "{replaced:?}");
    });
}
