//! Exports, watches and feeds across a restore.

use crate::one::{NODE, One};
use crate::program::{Ran, gongji, one, text, with_addresses};
use node::Settings;
use std::path::{Path, PathBuf};

/// Runs a command that creates a cluster with this node.
async fn create(node: &Settings, command: &[&str]) -> Ran {
    let first = format!("{}={},{}", node.node, node.listen_peer, node.listen_api);
    gongji([command, &["--data-dir", text(&node.data_dir), "--node", &first]].concat()).await
}

/// Creates a cluster in the folder with the name of its node, and starts it.
async fn start(dir: &Path, node: u64, command: &[&str]) -> One {
    let node = with_addresses(node, &dir.join(node.to_string()));
    create(&node, command).await.done("new cluster ");
    One::again(node).await
}

/// Registers an area. Returns the log index.
async fn register(one: &One, area: &str) -> u64 {
    one.done(one.national().register_area(area)).await.index
}

async fn export(one: &One, from: u64, out: &Path) -> Ran {
    one.gongji(["ledger", "export", "--from", &from.to_string(), "--out", text(out)]).await
}

/// Saves a backup. Returns its file.
async fn save(one: &One, dir: &Path) -> PathBuf {
    let backup = dir.join("a.backup");
    one.gongji(["backup", "save", "--out", text(&backup)]).await.done("saved ");
    backup
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_from_before_and_after_a_restore_import_together() {
    let (dir, old) = one().await;
    let dir = dir.path();
    let [before, lost, after, late, other] = ["1", "2", "3", "4", "5"].map(|name| dir.join(name));
    let kept = register(&old, "320100").await;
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
    export(&new, kept + 1, &after).await.done("");
    export(&new, last, &late).await.done("");
    new.node.shutdown().await;
    let (_place, stranger) = one().await;
    export(&stranger, 1, &other).await.done("");
    stranger.node.shutdown().await;

    let import = async |files: &[&PathBuf]| {
        let files: Vec<&str> = files.iter().map(|file| text(file)).collect();
        create(&with_addresses(NODE + 2, &dir.join("again")), &[&["ledger", "import"], &files[..]].concat())
            .await
    };
    import(&[&before, &late]).await.failed(2, &format!("begins at log index {last}, not at {}", kept + 1));
    import(&[&other, &lost]).await.failed(2, "is not known to continue cluster");
    let ran = import(&[&before, &after, &lost]).await.done("the digest is that of the export, too");
    assert_eq!(ran.err.matches(&format!("was restored to log index {kept}")).count(), 2, "{ran:?}");
}
