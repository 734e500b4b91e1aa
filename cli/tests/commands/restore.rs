//! Exports, receipts, watches and feeds across a restore.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{
    CommandOutput, HANG_TIMEOUT, gongji, start_single_node, text, wait_until, with_addresses,
};
use crate::single_node::{NODE, SingleNode, address, member, settings};
use client::{Caller, Client, Error, Reason, v1};
use node::{Node, Settings};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::timeout;

/// Runs a command that creates a cluster with this node.
async fn create(node: &Settings, command: &[&str]) -> CommandOutput {
    let first = format!("{}={},{}", node.node, node.listen_peer, node.listen_api);
    gongji([command, &["--data-dir", text(&node.data_dir), "--node", &first]].concat()).await
}

/// Creates a cluster in the folder with the name of its node, and starts it.
pub async fn start(dir: &Path, node: u64, command: &[&str]) -> SingleNode {
    let node = with_addresses(node, &dir.join(node.to_string()));
    create(&node, command).await.done("new cluster ");
    SingleNode::restart(node).await
}

/// Registers an area. Returns the log index.
async fn register(cluster: &SingleNode, area: &str) -> u64 {
    cluster.done(cluster.national().register_area(area)).await.index
}

async fn export(cluster: &SingleNode, from: u64, out: &Path) -> CommandOutput {
    cluster.gongji(["ledger", "export", "--from", &from.to_string(), "--out", text(out)]).await
}

/// Saves a backup. Returns its file.
pub async fn save(cluster: &SingleNode, dir: &Path) -> PathBuf {
    let backup = dir.join("a.backup");
    cluster.gongji(["backup", "save", "--out", text(&backup)]).await.done("saved ");
    backup
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_from_before_and_after_a_restore_import_together() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let [before, lost, after, late, other] = ["1", "2", "3", "4", "5"].map(|name| dir.join(name));
    let restored_index = register(&old, "320100").await;
    let backup = save(&old, dir).await;
    let seen = register(&old, "320200").await;
    export(&old, 1, &before).await.done("");
    register(&old, "320300").await;
    export(&old, seen + 1, &lost).await.done("");
    old.node.shutdown().await;

    let new = start(dir, NODE + 1, &["restore", "--from", text(&backup)]).await;
    // This would be refused if the lost entries counted.
    register(&new, "320200").await;
    let last = register(&new, "320300").await;
    export(&new, restored_index + 1, &after).await.done("");
    export(&new, last, &late).await.done("");
    new.node.shutdown().await;
    let (_stranger_dir, stranger) = start_single_node().await;
    export(&stranger, 1, &other).await.done("");
    stranger.node.shutdown().await;

    let import = async |files: &[&PathBuf]| {
        let files: Vec<&str> = files.iter().map(|file| text(file)).collect();
        create(&with_addresses(NODE + 2, &dir.join("again")), &[&["ledger", "import"], &files[..]].concat())
            .await
    };
    import(&[&before, &late])
        .await
        .failed(2, &format!("begins at log index {last}, not at {}", restored_index + 1));
    import(&[&other, &lost]).await.failed(2, "is not known to continue cluster");
    let output = import(&[&before, &after, &lost]).await.done("the digest is that of the export, too");
    assert_eq!(
        output.err.matches(&format!("was restored to log index {restored_index}")).count(),
        2,
        "{output:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_comparison_names_what_a_book_has_spent_for_lost_payments() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    populate(&old, yuan("200.00")).await;
    bind(&old, yuan("200.00")).await;
    let jiangsu = old.acting_as(Caller::province("32"));
    old.done(jiangsu.set_account_keeping("32", old.now() + Duration::from_secs(5), true)).await;
    old.later(Duration::from_secs(6));
    let hospital = old.acting_as(Caller::institution(HOSPITAL));
    old.done(hospital.settle(FATHER, HOSPITAL, yuan("10.00"))).await;
    let backup = save(&old, dir).await;
    let lost = old.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await.index.to_string();
    old.node.shutdown().await;

    let new = start(dir, NODE + 1, &["restore", "--from", text(&backup)]).await;
    register(&new, "320300").await;
    let book = dir.join("book.csv");
    std::fs::write(&book, format!("person,amount,spent\n{DAUGHTER},190,-91.40\n")).expect("written");
    let output = new
        .gongji(["accounts", "compare", "--province", "32", "--theirs", text(&book), "--as-of", &lost])
        .await;
    let expected = format!("other amount spent: {DAUGHTER}, book -91.40, ledger -190.00");
    assert!(output.code == 8 && output.out.contains(&expected), "{output:?}");
    assert!(output.err.contains("the ledger was restored to log index"), "{output:?}");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_waits_for_a_receipt_from_before_a_restore() {
    let (dir, old) = start_single_node().await;
    let folder = dir.path().join("backups");
    std::fs::create_dir(&folder).expect("a new folder");
    old.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    let archived = register(&old, "320100").await;
    old.gongji(["backup", "log", "--out", text(&folder)]).await.done("");
    old.node.shutdown().await;

    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&folder)]).await;
    let later = register(&new, "320200").await;
    new.client.prove(later, 0).await.expect("a receipt");
    let file = dir.path().join("receipt");
    let output = new.gongji(["receipt", &format!("{archived}-0"), "--out", text(&file)]).await;
    assert!(output.code != 0 && output.err.contains("older than the ledger's restore"), "{output:?}");
    new.node.shutdown().await;
}

/// Checks that a node refuses a watch and a feed from an index, because the ledger was restored to
/// `restored_index`.
async fn assert_reports_restore(node: &Node, from: u64, restored_index: u64) {
    let client = Client::connect([address(node)]).await.expect("a client");
    let mut watch = client.watch(from);
    let mut feed = client.feed(Some(from));
    let result = timeout(HANG_TIMEOUT, async { [watch.next().await.map(drop), feed.next().await.map(drop)] });
    for result in result.await.expect("both end") {
        let Err(Error::Rejected { reason: Some(Reason::IndexInFuture), message, .. }) = &result else {
            panic!("{result:?}")
        };
        assert!(message.contains(&format!("restored to index {restored_index}: forget")), "{message}");
    }
    assert_eq!(
        [watch.lost(), feed.lost()].map(|lost| lost.map(|lost| lost.start)),
        [Some(restored_index + 1); 2]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn those_who_follow_are_told_of_a_restore_by_every_node_and_after_another_one() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let events = dir.join("events");
    let journal = dir.join("journal");
    let file = dir.join("day.jsonl");
    let restored_index = register(&old, "320100").await;
    let backup = save(&old, dir).await;
    let seen = register(&old, "320200").await;
    old.gongji(["feed", "--out", text(&events)]).await.done("");
    std::fs::write(&file, r#"{"caller":{"national":{}},"register_area":{"area":"320900"}}"#)
        .expect("written");
    old.gongji(["submit", "--file", text(&file)]).await.done("OUTCOME_DONE");
    old.node.shutdown().await;

    let new = start(dir, NODE + 1, &["restore", "--from", text(&backup)]).await;
    let first = register(&new, "320300").await;
    assert_reports_restore(&new.node, seen + 1, restored_index).await;
    assert_eq!(new.client.watch(restored_index + 1).next().await.expect("it goes on").index, first);
    let expected = format!("restored to log index {restored_index}: forget");
    export(&new, seen + 1, &journal).await.failed(8, &expected);
    new.gongji(["feed", "--out", text(&events)]).await.failed(8, &expected);
    new.gongji(["feed", "--from", &(seen + 1).to_string()]).await.failed(8, &expected);
    // A file that was lost can be sent again. With a second seed of its ids, the command reads the journal first.
    let ids = dir.join("day.jsonl.ids");
    let record = std::fs::read_to_string(&ids).expect("a record");
    let seed = record.lines().next().expect("a seed");
    std::fs::write(&ids, format!("{record}{seed}\n")).expect("written");
    new.gongji(["submit", "--file", text(&file)]).await.done("OUTCOME_DONE");

    let joined = Node::start(settings(41_000_001, &dir.join("joined"))).await.expect("it starts");
    let request = v1::AddLearnerRequest { member: Some(member(&joined)), wait: false };
    v1::cluster_client::ClusterClient::new(new.client.channel())
        .add_learner(request)
        .await
        .expect("it joins");
    wait_until("it has caught up", async || joined.state().applied().index() >= first).await;
    assert_reports_restore(&joined, seen + 1, restored_index).await;
    joined.shutdown().await;
    new.node.shutdown().await;

    let survivor = dir.join((NODE + 1).to_string());
    let third = start(dir, NODE + 2, &["recover", "--accept-loss", "--from", text(&survivor)]).await;
    assert_reports_restore(&third.node, seen + 1, restored_index).await;
    assert_eq!(third.client.watch(restored_index + 1).next().await.expect("it goes on").index, first);
    third.node.shutdown().await;
}
