//! The other nodes join a restored cluster with the ids that they have, and `cluster init` adds them as they
//! come.

use crate::family::{populate, yuan};
use crate::program::{CommandOutput, gongji, shutdown, text, wait_until, with_addresses};
use crate::restore::create;
use crate::single_node::{SingleNode, form};
use node::offline::data_dir::ExpectedDirState;
use node::{Node, Settings};

async fn rejoin(node: &Settings, address: &str) -> CommandOutput {
    let address = format!("http://{}", address.trim_start_matches("http://"));
    let id = node.node.to_string();
    gongji(["rejoin", "--node", &id, "--data-dir", text(&node.data_dir), "--addr", &address]).await
}

async fn restart(node: &Settings) -> Node {
    Node::start(Settings { expected: ExpectedDirState::Existing, ..node.clone() }).await.expect("it starts")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_keep_their_ids_and_the_two_clusters_never_mix() {
    let dir = tempfile::tempdir().expect("a folder");
    let all =
        [11_000_001, 32_000_001, 41_000_001].map(|id| with_addresses(id, &dir.path().join(id.to_string())));
    let [first, second, third] = &all;
    let mut nodes = Vec::new();
    for settings in &all {
        nodes.push(Node::start(settings.clone()).await.expect("it starts"));
    }
    let client = form(&nodes).await;
    let old = SingleNode { node: nodes.remove(0), clock: first.clock.clone(), client };
    populate(&old, yuan("200.00")).await;
    let backup = crate::restore::save(&old, dir.path()).await;
    nodes.remove(0).shutdown().await;
    rejoin(second, &first.listen_api).await.failed(9, "no restore has made");

    // A rehearsal takes no node away from a cluster that runs.
    let rehearsal =
        crate::restore::start(dir.path(), 11_000_002, &["restore", "--from", text(&backup)]).await;
    rejoin(second, &rehearsal.address()).await.failed(9, "the old cluster still runs");
    let [members, aside] = ["MEMBERS", "MEMBERS.aside"].map(|name| second.data_dir.join(name));
    std::fs::rename(&members, &aside).expect("lost");
    rejoin(second, &rehearsal.address()).await.failed(9, "cannot ask if they still run");
    std::fs::rename(&aside, &members).expect("found again");
    shutdown([rehearsal.node, old.node]).await;

    std::fs::remove_dir_all(&first.data_dir).expect("lost");
    create(first, &["restore", "--from", text(&backup)]).await.done("new cluster ");
    let new = SingleNode::restart(first.clone()).await;
    let voter = |node: &Settings| {
        ["--voter".into(), format!("{}={},{}", node.node, node.listen_peer, node.listen_api)]
    };
    let init: Vec<String> =
        ["cluster", "init"].map(String::from).into_iter().chain(all.iter().flat_map(voter)).collect();
    rejoin(second, &first.listen_api).await.done("its former data are in");
    rejoin(second, &first.listen_api).await.done("already");
    let second_node = restart(second).await;
    new.gongji(&init).await.failed(9, "1 of 3 members are not in yet");
    assert!(nodes[0].state().applied().index() < 1 << 40, "the old node has followed the new cluster");

    shutdown(nodes).await;
    rejoin(third, &first.listen_api).await.done("now belongs to cluster");
    let third_node = restart(third).await;
    for _ in 0..2 {
        new.gongji(&init).await.done("3 voters");
    }
    new.node.shutdown().await;
    let survivor = client::Client::connect([format!("http://{}", third.listen_api)]).await.expect("a client");
    wait_until("the two others go on", async || survivor.area("320500").await.is_ok()).await;
    shutdown([second_node, third_node]).await;
}
