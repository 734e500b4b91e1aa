//! The desk opens the store of every release before it.
//!
//! `tests/releases/desk/` has an archive for each release: a store, and its items as that desk has shown
//! them. The ignored test at the end adds that of a new release.

use super::browser::path_of;
use super::ledger::Ledger;
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn archive_of(version: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../tests/releases/desk/{version}.tar.gz"))
}

fn tar(action: &str, archive: &Path, folder: &Path) {
    let mut tar = Command::new("tar");
    tar.args([action, "--gzip", "--file"]).arg(archive).arg("-C").arg(folder).args(["data", "items.json"]);
    assert!(tar.status().expect("tar").success(), "{}", archive.display());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_store_of_every_release_can_be_used() {
    let headings =
        include_str!("../../../../../CHANGELOG.md").lines().filter_map(|line| line.strip_prefix("## "));
    // The releases up to 0.3.0 had no desk.
    let with_desk = headings.take_while(|version| *version != "0.3.0");
    let released: Vec<&str> = with_desk.filter(|version| !version.contains("unreleased")).collect();
    assert!(!released.is_empty(), "the changelog names no release with a desk");
    for version in released {
        let ledger = Ledger::new().await;
        let mut desk = ledger.desk_via("32", &ledger.address());
        tar("--extract", &archive_of(version), &desk.folder);
        desk.edit("data_dir", "keep_items = '18250d'\ndata_dir");
        desk.start().await;

        let li = desk.browser("li");
        let items = fs::read(desk.folder.join("items.json")).expect("the items");
        let items: Vec<Value> = serde_json::from_slice(&items).expect("JSON");
        assert_eq!(li.list("mine").await, Vec::from_iter(items.iter().rev().map(|item| item["id"].clone())));
        for recorded in &items {
            let item = li.get(&path_of(recorded)).await.ok();
            let found = li.post("/desk/search", json!({"term": item["id"]})).await.ok();
            assert_eq!(found["items"][0]["id"], item["id"]);
            // An item waits for a week only.
            let has_lapsed = recorded["state"] == "waiting" && item["outdated_by"] == "age";
            for (field, value) in recorded.as_object().expect("an item") {
                if !(has_lapsed && ["state", "may"].contains(&field.as_str())) {
                    assert_eq!(item[field], *value, "{version}: {field}");
                }
            }
            li.click("withdraw", recorded).await.ok();
        }

        // Nothing was sent again, and the desk goes on.
        li.carry_out(ledger.raise("1.00")).await;
        assert_eq!(ledger.decisions("staff/320500/li").await, ["set_quota"]);
    }
}

/// Keeps a store with items in several states, under the version of the program.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "writes the data of a new release"]
async fn keep_the_data_of_this_release() {
    let archive = archive_of(env!("CARGO_PKG_VERSION"));
    assert!(!archive.exists(), "{} is the data of a release, and never changes", archive.display());
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let [li, wang] = ["li", "wang"].map(|login| desk.browser(login));

    let done = li.carry_out(ledger.raise("100.00")).await;
    let approved = li.prepare(ledger.take_back("10.00")).await;
    wang.finish("approve", &approved).await.in_state("done");
    let rejected = li.prepare(ledger.take_back("20.00")).await;
    wang.post(&format!("{}/reject", path_of(&rejected)), json!({"note": "材料不全"}))
        .await
        .in_state("rejected");
    let withdrawn = li.prepare(ledger.take_back("30.00")).await;
    li.click("withdraw", &withdrawn).await.in_state("withdrawn");
    let waiting = li.prepare(ledger.take_back("40.00")).await;

    let mut items = Vec::new();
    for item in [done, approved, rejected, withdrawn, waiting] {
        items.push(li.get(&path_of(&item)).await.ok());
    }
    desk.kill();
    fs::write(desk.folder.join("items.json"), json!(items).to_string()).expect("written");
    tar("--create", &archive, &desk.folder);
}
