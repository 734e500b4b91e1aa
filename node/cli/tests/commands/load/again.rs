//! An export that is loaded again has no second effect, and honest files that repeat themselves are loaded.

use super::id;
use crate::program::{CommandOutput, Secured};
use client::{Caller, Insurance, InsuranceStatus, Kinship};
use serde_json::json;
use std::fs::{self, File};
use std::time::{Duration, SystemTime};

const HEADINGS: &str = "certno,insurance,area,status\n";
const TERMINATED: &str = "TEST-2,310,320500,terminated\n";

impl Secured {
    /// A cluster with two employees, and without any export.
    async fn with_two_employees() -> Secured {
        let secured = Secured::with_areas().await;
        let table = format!("{HEADINGS}TEST-1,310,320500,1\nTEST-2,310,320500,1\n");
        secured.load("32", "persons", "first.csv", table, &[]).await.done("");
        secured
    }

    /// Loads a table that was saved so many days ago.
    async fn load_saved(&self, days_ago: u64, table: &str) -> CommandOutput {
        let [file, key] = ["day.csv", "key"].map(|name| self.path(name));
        fs::write(&file, table).expect("written");
        let saved = SystemTime::now() - Duration::from_secs(days_ago * 86_400);
        File::open(&file).and_then(|file| file.set_modified(saved)).expect("dated");
        self.run(
            "32",
            &["load", "persons", &file, "--person-key", &key, "--update", "--known-only", "-o", "json"],
        )
        .await
    }

    async fn export_saved(&self, days_ago: u64, rows: &str) -> CommandOutput {
        self.load_saved(days_ago, &format!("{HEADINGS}{rows}")).await
    }

    /// The second employee is insured again, and the first one binds him.
    async fn bind_anew(&self) {
        let jiangsu = self.cluster.acting_as(Caller::province("32"));
        self.cluster.done(jiangsu.enrol_person(id("TEST-2"), Insurance::Employee, "320500")).await;
        self.bind("32", "TEST-1", "TEST-2").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_an_old_export_ends_no_new_relation() {
    let secured = Secured::with_two_employees().await;
    secured.export_saved(2, TERMINATED).await.done("");
    secured.export_saved(1, "TEST-1,310,320500,normal\n").await.done("");
    secured.export_saved(0, TERMINATED).await.done("");

    secured.bind_anew().await;
    secured.export_saved(0, TERMINATED).await.failed(8, "was loaded before");
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);

    // The step that the error names.
    let now = prost_types::Timestamp::from(SystemTime::now());
    secured.load_saved(0, &format!("certno,status,exported_at\nTEST-2,terminated,{now}\n")).await.done("");
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Terminated");
    let dated = "certno,status,导出时间\nTEST-2,normal,2026-01-05 02:00:00\n";
    secured.load_saved(0, dated).await.failed(8, "is older than your last export");
    let minutes_ago = prost_types::Timestamp::from(SystemTime::now() - std::time::Duration::from_secs(600));
    let dated = format!("certno,status,exported_at\nTEST-1,terminated,{minutes_ago}\n");
    secured.load_saved(0, &dated).await.failed(8, "is older than your last export");
    let dated = "certno,status,exported_at\nTEST-1,terminated,2098-01-05 02:00:00\n";
    secured.load_saved(0, dated).await.failed(8, "lies in the future");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_export_does_not_undo_what_has_happened_on_its_day() {
    let secured = Secured::with_two_employees().await;
    secured.export_saved(1, TERMINATED).await.done("");
    secured.bind_anew().await;
    let [file, key] = ["day.csv", "key"].map(|name| secured.path(name));
    let again = secured.run("32", &["load", "persons", &file, "--person-key", &key, "--update"]).await;
    again.failed(8, "was loaded before");
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_first_load_does_not_undo_an_export() {
    let secured = Secured::with_areas().await;
    let first = "certno,insurance,area,status\nTEST-1,310,320500,stopped\n";
    secured.load("32", "persons", "first.csv", first, &[]).await.done("");
    secured.update("32", "TEST-1,310,320500,1,,\n", &[]).await.done("");
    let again = secured.load("32", "persons", "copy.csv", first, &[]).await.json(3);
    let rejects = fs::read_to_string(again["rejects"].as_str().expect("a file")).expect("read");
    assert!(rejects.contains("load the row with --update"), "{rejects}");
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_that_repeat_themselves_are_loaded() {
    let secured = Secured::with_two_employees().await;
    let jiangsu = secured.cluster.acting_as(Caller::province("32"));
    let last_export = || {
        let state = secured.cluster.node.state().offline_reader().expect("a ledger");
        ledger::query::exports::last_exports(&state)
    };

    // The next day's export is the same, and corrects a clerk.
    let part = "TEST-1,310,320500,normal\nTEST-3,390,320500,normal\n";
    secured.export_saved(5, part).await.done("");
    secured.cluster.done(jiangsu.set_insurance_status(id("TEST-1"), InsuranceStatus::Stopped)).await;
    assert_eq!(secured.export_saved(4, part).await.json(0)["changed"]["rows"], 1);

    // Each quiet day counts.
    for (days_ago, rows) in [(3, ""), (2, "TEST-2,310,320500,stopped\n"), (1, "")] {
        let before = last_export();
        secured.export_saved(days_ago, rows).await.done("");
        assert_ne!(last_export(), before);
    }

    // A part that has not changed confirms a person whom a binding has enrolled.
    let daughter = secured.cluster.acting_as(Caller::person(id("TEST-1")));
    secured.cluster.done(daughter.activate_wallet(id("TEST-1"))).await;
    let binding = daughter.enrol_and_propose(id("TEST-1"), id("TEST-3"), Kinship::Parent);
    secured.cluster.done(binding.beneficiary_enrolment(Insurance::Resident, "320500")).await;
    assert_eq!(secured.export_saved(0, part).await.json(0)["changes"], json!({"confirmed": 1}));
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn corrected_rejects_keep_the_time_of_their_export() {
    let secured = Secured::with_two_employees().await;
    let report = secured.export_saved(0, "TEST-1,310,320500,1\nTEST-2,310,320500,???\n").await.json(3);
    let rejects = fs::read_to_string(report["rejects"].as_str().expect("a name")).expect("the rejects");
    secured.load_saved(0, &rejects.replace("???", "stopped")).await.done("");
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Stopped");

    secured.export_saved(0, "TEST-2,310,320500,normal\n").await.done("");
    secured
        .load_saved(0, &rejects.replace("???", "terminated"))
        .await
        .failed(8, "is older than your last export");
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Normal");
    secured.cluster.node.shutdown().await;
}
