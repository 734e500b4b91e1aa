//! `gongji cluster autopilot`: its settings hold for the whole cluster, and its actions can be seen.

use crate::program::{CommandOutput, gongji, shutdown, text, wait_until, with_addresses};
use crate::single_node::{address, form, member, settings};
use node::offline::data_dir::ExpectedDirState;
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::collections::BTreeSet;
use std::path::Path;

const VOTERS: [u64; 3] = [11_000_001, 12_000_001, 13_000_001];
const QUICK: &str = "--replace-after 1s --steady-for 1s";

/// Runs a command at a node.
async fn run(node: &Node, command: &str) -> CommandOutput {
    gongji(command.split(' ').chain(["--addr", &address(node)])).await
}

/// Runs a command until it succeeds, because the autopilot may move the lead or change the members at the
/// same moment.
async fn insist(node: &Node, command: &str) {
    wait_until(command, async || run(node, command).await.code == 0).await;
}

async fn started(id: u64, dir: &Path) -> Node {
    Node::start(settings(id, &dir.join(id.to_string()))).await.expect("a fresh node starts")
}

fn member_argument(node: &Node) -> String {
    let pb::Member { node, peer_address, api_address } = member(node);
    format!("{node}={peer_address},{api_address}")
}

async fn wait_for_metric(node: &Node, line: &str) {
    let mut stub = ClusterClient::connect(address(node)).await.expect("it listens");
    wait_until(line, async || {
        let report = stub.diagnose(pb::DiagnoseRequest {}).await.expect("a report").into_inner();
        report.metrics.lines().any(|metric| metric == line)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_preferred_leader_replaces_a_dead_voter_as_soon_as_it_has_a_candidate() {
    // No node is sound on a disk that is nearly full.
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    let mut nodes = Vec::new();
    for id in VOTERS {
        nodes.push(started(id, dir.path()).await);
    }
    form(&nodes).await;
    let learner = started(44_000_001, dir.path()).await;
    let (dead, preferred) = (nodes.pop().expect("three"), &nodes[1]);
    insist(preferred, &format!("cluster add-learner {}", member_argument(&learner))).await;
    insist(preferred, "cluster hand-over 11000001").await;
    insist(preferred, &format!("cluster autopilot --may-vote 11000001 --prefer-leader 12000001 {QUICK}"))
        .await;
    wait_for_metric(&nodes[0], r#"gongji_autopilot_actions_total{action="hand_over"} 1"#).await;

    dead.kill().await;
    wait_for_metric(preferred, r#"gongji_warning{about="no_candidate"} 1"#).await;
    let note = "voter 13000001 is absent, and no learner can replace it";
    wait_until(note, async || run(&learner, "status").await.out.contains(note)).await;

    insist(preferred, &format!("cluster autopilot --may-vote 44000001 --prefer-leader 12000001 {QUICK}"))
        .await;
    wait_for_metric(preferred, r#"gongji_autopilot_actions_total{action="replace"} 1"#).await;
    wait_for_metric(preferred, r#"gongji_warning{about="no_candidate"} 0"#).await;
    assert_eq!(preferred.consensus().status().voters, BTreeSet::from([11_000_001, 12_000_001, 44_000_001]));

    // A new node takes the place of the dead one in the settings, but not the vote that has gone to another.
    let successor = started(13_000_002, dir.path()).await;
    insist(preferred, "cluster autopilot --may-vote 13000001 --prefer-leader 12000001").await;
    insist(preferred, &format!("cluster replace 13000001 {}", member_argument(&successor))).await;
    run(preferred, "status").await.done("nodes that may vote: 12000001, 13000002").done("need 2 of 3");

    shutdown(nodes.into_iter().chain([learner, successor])).await;
    let audit_log = async |id: u64| gongji(["trail", text(&dir.path().join(id.to_string()))]).await;
    audit_log(11_000_001).await.done("autopilot on").done("hand the lead to node/12000001");
    let replaced = "replace the absent voter node/13000001 by node/44000001";
    audit_log(12_000_001).await.done("no learner can take its place").done(replaced);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_settings_outlast_a_move_and_a_restart_but_not_a_restore() {
    let dir = tempfile::tempdir().expect("a folder");
    let [data, backup, restored] = ["data", "backup", "restored"].map(|name| dir.path().join(name));
    let first = with_addresses(VOTERS[0], &data);
    let node = Node::start(first.clone()).await.expect("a fresh node starts");
    form(std::slice::from_ref(&node)).await;
    run(&node, "cluster autopilot").await.done("the autopilot is off");
    run(&node, "cluster autopilot --may-vote 44000001").await.failed(3, "44000001 is not a member");
    run(&node, "cluster autopilot --prefer-leader 11000001").await.failed(2, "--may-vote");
    let hasty = run(&node, "cluster autopilot --may-vote 11000001 --replace-after 10ms").await;
    assert!(hasty.code != 0 && hasty.err.contains("from a second to 30 days"), "{hasty:?}");

    let on = "the autopilot is on: it replaces a voter after 10 minutes";
    run(&node, "cluster autopilot --may-vote 11000001").await.done(on);
    run(&node, &format!("cluster move {}", member_argument(&node))).await.done("");
    std::fs::create_dir(&backup).expect("a folder");
    run(&node, &format!("backup save --out {}", text(&backup))).await.done("");
    node.shutdown().await;
    let node = Node::start(Settings { expected: ExpectedDirState::Existing, ..first })
        .await
        .expect("it starts again");
    node.caught_up().await;
    run(&node, "status").await.done(on);
    run(&node, "cluster autopilot --off").await.done("the autopilot is off");
    assert!(!run(&node, "status").await.out.contains("autopilot"));
    node.shutdown().await;

    let founder = with_addresses(11_000_002, &restored);
    let addresses = format!("11000002={},{}", founder.listen_peer, founder.listen_api);
    gongji(["restore", "--from", text(&backup), "--data-dir", text(&restored), "--node", &addresses])
        .await
        .done("");
    let node =
        Node::start(Settings { expected: ExpectedDirState::Existing, ..founder }).await.expect("it starts");
    node.caught_up().await;
    run(&node, "cluster autopilot").await.done("the autopilot is off");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_stays_off_while_older_programs_may_run() {
    let dir = tempfile::tempdir().expect("a folder");
    let node = started(VOTERS[0], dir.path()).await;
    // This cluster has put no rules into force.
    node.join([7; 16]).expect("it is new");
    let member = node.member(node.peer_address().to_string(), node.api_address().to_string());
    node.consensus().initialize([(node.id(), member)].into()).await.expect("a cluster forms");
    node.caught_up().await;
    run(&node, "cluster autopilot --may-vote 11000001").await.failed(3, "gongji upgrade finalize");
    run(&node, "cluster autopilot --off").await.done("the autopilot is off");
    node.shutdown().await;
}
