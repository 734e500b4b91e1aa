//! Exports, receipts, watches and feeds across a restore.

use crate::backup::files;
use crate::family::{DAUGHTER, FATHER, HOSPITAL, bind, populate, yuan};
use crate::owners::unprivileged;
use crate::program::{
    CommandOutput, HANG_TIMEOUT, gongji, start_single_node, text, wait_until, with_addresses,
};
use crate::single_node::{NODE, SingleNode, address, member, settings};
use client::{Caller, Client, Error, Reason, v1};
use node::{Node, Settings};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use tokio::time::timeout;

/// Runs a command that creates a cluster with this node.
pub async fn create(node: &Settings, command: &[&str]) -> CommandOutput {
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_without_the_log_of_the_backup_is_not_taken_for_an_empty_log() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let [folder, older, empty, foreign] = ["backups", "older", "empty", "foreign"].map(|name| dir.join(name));
    [&folder, &older, &empty, &foreign].iter().for_each(|path| std::fs::create_dir(path).expect("a folder"));
    old.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    let backup = files(&folder, "backup").remove(0);
    std::fs::copy(&backup, older.join("a.backup")).expect("copied");
    let archived = register(&old, "320100").await;
    old.gongji(["backup", "log", "--out", text(&folder)]).await.done("log entries ");
    old.node.shutdown().await;
    let (_stranger_dir, stranger) = start_single_node().await;
    stranger.gongji(["backup", "save", "--out", text(&foreign)]).await.done("saved ");
    stranger.node.shutdown().await;

    let restore = async |name: &str, log: &Path| {
        let node = with_addresses(NODE + 1, &dir.join(name));
        create(&node, &["restore", "--from", text(&backup), "--log", text(log)]).await
    };
    for log in [&dir.join("missing"), &empty, &foreign] {
        restore("refused", log).await.failed(4, "there is no log of cluster");
        gongji(["backup", "verify", "--from", text(&backup), "--log", text(log)])
            .await
            .failed(4, "no log of");
    }
    for (name, log) in [("with an older copy", &older), ("whole", &folder)] {
        assert_eq!(restore(name, log).await.done(&format!("up to log index {archived}\n")).err, "");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_file_of_a_backup_is_restored_with_all_that_lies_beside_it() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let backup = save(&old, dir).await;
    let archived = register(&old, "320100").await;
    old.gongji(["backup", "log", "--out", text(dir)]).await.done("log entries ");
    std::fs::write(dir.join("node.log"), "no archive").expect("written");
    let restore = async |name: &str, more: &[&str]| {
        create(
            &with_addresses(NODE + 1, &dir.join(name)),
            &[&["restore", "--from", text(&backup)], more].concat(),
        )
        .await
    };
    assert_eq!(restore("whole", &[]).await.done(&format!("up to log index {archived}\n")).err, "");
    gongji(["backup", "verify", "--from", text(&backup)]).await.done(&format!("at index {archived},"));

    register(&old, "320200").await;
    old.gongji(["backup", "save", "--out", text(&dir.join("b.backup"))]).await.done("saved ");
    old.node.shutdown().await;
    restore("short", &[]).await.failed(8, "b.backup is a later backup");
    restore("short", &["--until", &archived.to_string()]).await.done("new cluster ");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_does_not_end_at_the_time_of_a_clock_that_was_ahead() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let minutes = |count: u64| Duration::from_secs(60 * count);
    save(&old, dir).await;
    let began = old.now();
    old.later(minutes(30));
    register(&old, "320100").await;
    old.clock.set_offset_ms(0);
    old.done(old.national().set_time_back()).await;
    let wanted = register(&old, "320200").await;
    old.later(minutes(20));
    let mistake = register(&old, "320300").await;
    old.gongji(["backup", "log", "--out", text(dir)]).await.done("log entries ");
    old.node.shutdown().await;

    let time = prost_types::Timestamp::from(began + minutes(10)).to_string();
    let new = with_addresses(NODE + 1, &dir.join("new"));
    let output = create(&new, &["restore", "--from", text(dir), "--until", &time]).await;
    let is_advised = |index| output.err.contains(&format!("set back: --until {index};"));
    assert!(output.code == 2 && (wanted..mistake).any(is_advised), "{output:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_restore_on_a_clock_that_was_ahead_the_indexes_still_grow() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let first = save(&old, dir).await;
    let ahead = (old.clock.now().0 + 8 * 3_600_000) * 10;
    old.node.shutdown().await;
    // A backup of the cluster that such a restore has made.
    std::fs::write(dir.join(format!("01a28580-a207-7707-abdb-2f30b0179b92-{ahead}.backup")), "")
        .expect("written");

    let refused = with_addresses(NODE + 9, &dir.join("refused"));
    create(&refused, &["restore", "--from", text(&first)]).await.failed(2, "add --clock-is-right");
    let second = start(dir, NODE + 1, &["restore", "--from", text(&first), "--clock-is-right"]).await;
    let paid = register(&second, "320100").await;
    assert!(paid > ahead);
    let folder = dir.join("later");
    std::fs::create_dir(&folder).expect("a folder");
    second.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    second.node.shutdown().await;

    let survivor = dir.join((NODE + 1).to_string());
    let ways: [&[&str]; 2] = [
        &["restore", "--from", text(&folder)],
        &["recover", "--accept-loss", "--no-backups", "--from", text(&survivor)],
    ];
    for (node, way) in (NODE + 2..).zip(ways) {
        create(&refused, way).await.failed(2, "add --clock-is-right");
        let third = start(dir, node, &[way, &["--clock-is-right"]].concat()).await;
        assert!(register(&third, "320200").await > paid + 1_000_000);
        third.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_of_a_backup_that_cannot_be_listed_is_an_error() {
    let (dir, old) = start_single_node().await;
    let folder = dir.path().join("backups");
    std::fs::create_dir(&folder).expect("a folder");
    let backup = save(&old, &folder).await;
    old.node.shutdown().await;

    let node = format!("{}=127.0.0.1:1,127.0.0.1:2", NODE + 1);
    let new = dir.path().join("restored");
    std::fs::set_permissions(&folder, Permissions::from_mode(0o100)).expect("a mode");
    let restored =
        unprivileged(&["restore", "--from", text(&backup), "--node", &node, "--data-dir", text(&new)]).await;
    let verified =
        unprivileged(&["backup", "verify", "--from", text(&backup), "--scratch", text(dir.path())]).await;
    std::fs::set_permissions(&folder, Permissions::from_mode(0o700)).expect("a mode");
    for output in [restored, verified] {
        output.failed(10, &format!("list folder failed at {}", folder.display()));
    }
    assert!(!new.exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_gives_up_nothing_that_the_archived_log_has() {
    let dir = tempfile::tempdir().expect("a folder");
    let dir = dir.path();
    let [data, behind, folder] = ["node", "behind", "backups"].map(|name| dir.join(name));
    std::fs::create_dir(&folder).expect("a folder");
    let settings = with_addresses(NODE, &data);
    SingleNode::with(settings.clone()).await.node.shutdown().await;
    let copied = std::process::Command::new("cp").arg("-a").args([&data, &behind]).status();
    assert!(copied.expect("cp runs").success());
    let old = SingleNode::restart(settings).await;
    register(&old, "320100").await;
    old.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    old.node.shutdown().await;

    let new = with_addresses(NODE + 1, &dir.join("new"));
    let recover = async |from: &Path, more: &[&str]| {
        create(&new, &[&["recover", "--accept-loss", "--from", text(from)], more].concat()).await
    };
    recover(&behind, &[]).await.failed(2, "add --log with the folder of the backups");
    recover(&behind, &["--log", text(dir)]).await.failed(2, "has no file of cluster");
    recover(&behind, &["--log", text(&folder)]).await.failed(2, "try: gongji restore");
    let output = recover(&data, &["--log", text(&folder)]).await.done("recovered the ledger");
    output.done("incarnation = 2\n").done(&format!("cluster init --addr {} ", new.listen_api));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_names_a_log_that_was_deleted() {
    const WARNING: &str = "or is missing: it may have had later entries";
    let (dir, old) = start_single_node().await;
    old.gongji(["cluster", "snapshot"]).await.done("snapshot");
    register(&old, "320100").await;
    old.node.shutdown().await;
    let survivor = dir.path().join("node");
    let new = with_addresses(NODE + 1, &dir.path().join("recovered"));
    let inspect = async || create(&new, &["recover", "--from", text(&survivor)]).await;
    let whole = inspect().await;
    assert!(whole.out.contains("its log ends at index") && !whole.out.contains(WARNING), "{whole:?}");

    std::fs::remove_dir_all(survivor.join("log")).expect("removed");
    let deleted = inspect().await;
    assert!(deleted.code == 2 && deleted.out.contains(WARNING), "{deleted:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_loss_begins_by_the_clocks_and_not_by_a_ledger_time_that_is_ahead() {
    let (dir, old) = start_single_node().await;
    let dir = dir.path();
    let folder = dir.join("backups");
    std::fs::create_dir(&folder).expect("a folder");
    old.later(Duration::from_secs(5 * 3_600));
    register(&old, "320100").await;
    let ahead = save(&old, dir).await;
    old.clock.set_offset_ms(0);
    let began = old.now() - Duration::from_millis(1);
    register(&old, "320200").await;
    old.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    let right = files(&folder, "backup").remove(0);
    register(&old, "320300").await;
    old.gongji(["backup", "log", "--out", text(&folder)]).await.done("log entries ");
    old.node.shutdown().await;

    let survivor = dir.join("node");
    let ways: [&[&str]; 3] = [
        &["restore", "--from", text(&right)],
        &["restore", "--from", text(&folder)],
        &["recover", "--accept-loss", "--no-backups", "--from", text(&survivor)],
    ];
    for (node, way) in (NODE + 1..).zip(ways) {
        let output =
            create(&with_addresses(node, &dir.join(node.to_string())), way).await.done("new cluster ");
        let printed = output.out.split("decided after ").nth(1).and_then(|rest| rest.lines().next());
        let time: prost_types::Timestamp = printed.and_then(|time| time.parse().ok()).expect("a time");
        assert!(
            (began..=SystemTime::now()).contains(&SystemTime::try_from(time).expect("a time")),
            "{output:?}"
        );
        assert!(output.err.contains("ledger time is ahead"), "{output:?}");
    }
    let output =
        create(&with_addresses(NODE + 9, &dir.join("ahead")), &["restore", "--from", text(&ahead)]).await;
    assert!(output.err.contains("the loss begins that much earlier"), "{output:?}");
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
    // A file that was lost can be sent again. With a second seed of its ids, the command reads the journal
    // first.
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
    let third =
        start(dir, NODE + 2, &["recover", "--accept-loss", "--no-backups", "--from", text(&survivor)]).await;
    assert_reports_restore(&third.node, seen + 1, restored_index).await;
    assert_eq!(third.client.watch(restored_index + 1).next().await.expect("it goes on").index, first);
    third.node.shutdown().await;
}
