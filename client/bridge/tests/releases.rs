//! The bridge goes on with the tables and the store of every release before it.
//!
//! `tests/releases/bridge/` has two archives for each release, each with a stopped node. One has the dumps of
//! two provinces' databases, and the other a store with its book. The ignored tests at the end add those of a
//! new release.

use crate::databases::Database;
use crate::http::taken_over;
use crate::memory_book::MemoryProvince;
use crate::nation::{Nation, application, refund};
use crate::province::{PROVINCES, Province, gongji_bridge};
use crate::run;
use client::v1::ApplicationState;
use serde::{Deserialize, Serialize};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tests::corruption::copy_folder;
use tests::program;

/// The persons of a province in an archive. Each donor began with 1000.00, and a quota of 400.00.
#[derive(Serialize, Deserialize)]
struct Persons {
    /// Her book has 950.00, of which 400.00 are frozen. A payment of 30.00 from her quota is not booked yet.
    donor: String,
    relation: String,
    beneficiary: String,
    hospital: String,
    /// The book does not know her, so the freeze of her quota waits.
    unknown_donor: String,
}

fn archives() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases/bridge")
}

/// The releases after this one.
fn releases_after(last_without: &str) -> Vec<&'static str> {
    let versions = include_str!("../../../CHANGELOG.md").lines().filter_map(|line| line.strip_prefix("## "));
    let later = versions.take_while(|version| *version != last_without);
    let released: Vec<&str> = later.filter(|version| !version.contains("unreleased")).collect();
    assert!(!released.is_empty(), "the changelog names no release after {last_without}");
    released
}

/// The path of a new archive, with the version of the bridge.
fn new_archive(suffix: &str) -> PathBuf {
    let mut command = testbed::server::command(gongji_bridge());
    command.arg("--version");
    let stdout = program::finish(command, b"").stdout;
    let version = stdout.split_whitespace().nth(1).expect("a version");
    let archive = archives().join(format!("{version}{suffix}.tar.gz"));
    assert!(!archive.exists(), "{} is the data of a release, and never changes", archive.display());
    archive
}

fn tar(action: &str, archive: &Path, folder: &Path) {
    let [archive, folder] = [archive, folder].map(|path| path.to_str().expect("UTF-8"));
    program::tool("tar", &[action, "--gzip", "--file", archive, "-C", folder, "."]).expect("tar");
}

/// Starts a province from the files of an archive, and lets it work.
async fn continue_from_archive(nation: &Nation, province: &Province, version: &str, files: &Path) {
    let files = files.join(province.code);
    province.database.restore(&files.with_extension("sql"));
    let persons = fs::read(files.with_extension("json")).expect("the persons");
    let persons: Persons = serde_json::from_slice(&persons).expect("JSON");
    if version == "0.3.0" {
        province.fails("check", 9, "gongji-bridge init").await;
        // The example's view has a new column, too.
        province.succeeds("init --example-book").await;
    }
    assert!(province.check_setup().await.contains("goes on at the cursor"));

    let _bridge = province.run().await;
    province.await_balance(&persons.donor, 92_000, 37_000).await;
    province
        .await_row("SELECT COUNT(*) FROM gongji_waiting WHERE reference LIKE 'gongji:T:%:%-%'", &["1"])
        .await;
    province.open([&persons.unknown_donor], 100_000).await;
    province.await_balance(&persons.unknown_donor, 100_000, 40_000).await;

    let everybody = &nation.everybody;
    let applied = everybody.done(workload::set_quota(&persons.donor, &persons.relation, 4_000, None)).await;
    assert_eq!(everybody.await_application(&application(&applied)).await.state(), ApplicationState::Funded);
    everybody.done(workload::settle(&persons.beneficiary, &persons.hospital, 1_000)).await;
    province.await_balance(&persons.donor, 91_000, 40_000).await;
    province.succeeds("init").await;
    province.await_idle(&everybody.client).await;
    assert_eq!(province.assert_reconciled(nation).await, 80_000);
}

/// Older rules write no entry at a changeover, so the ledger's time stays before it.
async fn take_over_in_a_quiet_ledger(nation: &Nation, province: &Province) {
    nation.everybody.set_account_keeping(province.code, false, 600).await;
    province.succeeds("hand-back").await;
    nation.everybody.set_account_keeping(province.code, true, 600).await;
    province.sql("UPDATE book_accounts SET balance = balance + 40000").await;
    assert!(province.succeeds("take-over").await.contains("800.00 yuan of 2 accounts"));
    assert_eq!(province.assert_reconciled(nation).await, 80_000);
}

#[test]
#[ignore = "needs database servers"]
fn the_tables_of_every_release_can_be_used() {
    run(async |_| {
        // The releases up to 0.2.0 had no bridge.
        for version in releases_after("0.2.0") {
            let files = tempfile::tempdir().expect("a folder");
            tar("--extract", &archives().join(format!("{version}.tar.gz")), files.path());
            let nation = Nation::open(&files.path().join("node")).await;
            let provinces = PROVINCES.map(async |(code, kind)| {
                let province = Province::new(&nation, code, Database::start(kind).await);
                continue_from_archive(&nation, &province, version, files.path()).await;
                province
            });
            let provinces = futures::future::join_all(provinces).await;
            take_over_in_a_quiet_ledger(&nation, &provinces[0]).await;
            nation.audit();
        }
    });
}

#[test]
fn the_store_of_every_release_can_be_used() {
    run(async |_| {
        // The bridge of 0.3.0 had no store.
        for version in releases_after("0.3.0") {
            let files = tempfile::tempdir().expect("a folder");
            tar("--extract", &archives().join(format!("{version}-store.tar.gz")), files.path());
            let nation = Nation::open(&files.path().join("node")).await;
            let province = MemoryProvince::start(&nation, Duration::ZERO).await;
            copy_folder(&files.path().join("store"), &province.store);
            let accounts = fs::read(files.path().join("accounts.json")).expect("the book");
            province.book.lock().accounts = serde_json::from_slice(&accounts).expect("JSON");
            let donor = province.book.lock().accounts.keys().next().expect("a donor").clone();

            let bridge = province.run().await;
            province.await_balance(&donor, 90_000, 30_000).await;
            province.expect(&["compare"], 0, "the books agree").await;
            let journal = province.book.lock().journal.clone();
            let calls = journal.iter().map(|booked| (booked.call.amount, &booked.call.reference[..9]));
            assert_eq!(Vec::from_iter(calls), [(3_000, "gongji:P:")], "only the open payment is booked");
            assert!(!bridge.server.stderr().contains("the store cannot be read"));
        }
    });
}

/// Keeps a store with its node and its book. A payment of 70.00 is booked, and one of 30.00 is not yet.
#[test]
#[ignore = "writes the data of a new release"]
fn keep_the_data_of_this_release_with_a_store() {
    run(async |seed| {
        let archive = new_archive("-store");
        let (mut nation, province, families) = taken_over(seed, 1).await;
        let family = &families[0];
        let bridge = province.run().await;
        nation.everybody.pay(family, 7_000).await;
        province.await_balance(&family.donor, 93_000, 33_000).await;
        drop(bridge);
        nation.everybody.pay(family, 3_000).await;
        nation.cluster.terminate(0).await;

        let files = tempfile::tempdir().expect("a folder");
        let accounts = serde_json::to_vec(&province.book.lock().accounts).expect("JSON");
        fs::write(files.path().join("accounts.json"), accounts).expect("written");
        copy_folder(&province.store, &files.path().join("store"));
        copy_folder(&nation.cluster.nodes[0].data, &files.path().join("node"));
        tar("--create", &archive, files.path());
    });
}

/// Keeps the tables of two provinces with their node, under the version of the bridge.
#[test]
#[ignore = "writes the data of a new release"]
fn keep_the_data_of_this_release() {
    run(async |seed| {
        let archive = new_archive("");
        let files = tempfile::tempdir().expect("a folder");
        let (mut nation, provinces) = Province::start_both(1).await;
        let families = nation.families(seed, 4, 100_000, 40_000).await;
        for (index, province) in provinces.iter().enumerate() {
            let everybody = &nation.everybody;
            let family = &families[index];
            province.open([&family.donor], 100_000).await;
            everybody.set_account_keeping(province.code, true, 600).await;
            province.fails("take-over", 8, "refused calls for 1 accounts").await;

            let bridge = province.run().await;
            let paid = everybody.pay(family, 7_000).await;
            everybody.done(refund(family, &paid, 2_000)).await;
            for (fen, end) in [(5_000, ApplicationState::Funded), (90_000, ApplicationState::Declined)] {
                assert_eq!(
                    everybody.await_application(&everybody.apply(family, fen).await).await.state(),
                    end
                );
            }
            province.await_balance(&family.donor, 95_000, 40_000).await;
            drop(bridge);
            everybody.pay(family, 3_000).await;

            let persons = Persons {
                donor: family.donor.clone(),
                relation: family.relation.clone(),
                beneficiary: family.beneficiary.clone(),
                hospital: workload::hospital(family.area),
                unknown_donor: families[index + 2].donor.clone(),
            };
            let files = files.path().join(province.code);
            fs::write(files.with_extension("json"), serde_json::to_vec(&persons).expect("JSON"))
                .expect("written");
            province.database.dump(&files.with_extension("sql"));
        }
        nation.cluster.terminate(0).await;
        copy_folder(&nation.cluster.nodes[0].data, &files.path().join("node"));
        tar("--create", &archive, files.path());
    });
}
