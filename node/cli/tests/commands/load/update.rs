//! `gongji load persons --update`, with the exports of successive days.

use super::{check_reasons, id};
use crate::export::hanging_proxy;
use crate::family::yuan;
use crate::program::{CommandOutput, HANG_TIMEOUT, Secured, spawn, start_single_node, text};
use crate::single_node::keep_in_ledger;
use client::{Caller, Insurance, InsuranceStatus, Kinship, v1};
use serde_json::{Value, json};
use std::fs;
use std::time::Duration;

const HEADINGS: &str = "证件号码,险种,统筹区,参保状态,是否退休,死亡日期\n";
const KNOWN_ONLY: &[&str] = &["--known-only"];

impl Secured {
    pub(super) async fn update(&self, who: &str, rows: &str, more: &[&str]) -> CommandOutput {
        self.load(who, "persons", "export.csv", format!("{HEADINGS}{rows}"), &[&["--update"], more].concat())
            .await
    }

    /// Enrols employees with the numbers from 1 to `last` in Suzhou.
    pub(super) async fn with_employees(last: u32) -> Secured {
        let secured = Secured::with_areas().await;
        let rows: String = (1..=last).map(|number| format!("TEST-{number},310,320500,1,,\n")).collect();
        assert_eq!(secured.update("32", &rows, &[]).await.json(0)["changes"], json!({ "enrolled": last }));
        secured
    }

    /// What the ledger says about a person, in one line.
    pub(super) async fn facts(&self, number: &str) -> String {
        let person = self.person(number).await;
        let retired = if person.retired { " retired" } else { "" };
        format!("{} {} {:?}{retired}", person.insurance, person.area, person.status())
    }

    pub(super) async fn bind(&self, who: &str, donor: &str, beneficiary: &str) {
        let table = format!(
            "donor_certno,beneficiary_certno,kinship,since\n{donor},{beneficiary},parent,2025-03-01\n"
        );
        self.load(who, "bindings", "bindings.csv", table, &[]).await.done("");
    }
}

/// The rows that were changed, were there already, were left out, were passed over, and were rejected.
fn counts(report: &Value) -> [u64; 5] {
    ["changed", "already", "left_out", "passed_over", "rejected"]
        .map(|name| report[name]["rows"].as_u64().expect("a count"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_ledger_follows_the_exports_of_successive_days() {
    let secured = Secured::with_employees(7).await;
    let jiangsu = secured.cluster.acting_as(Caller::province("32"));
    secured.cluster.done(jiangsu.credit_account(id("TEST-4"), yuan("9.00"), "2026-10")).await;
    secured.bind("32", "TEST-5", "TEST-7").await;
    secured.bind("32", "TEST-2", "TEST-7").await;

    let monday = "TEST-1,310,320500,停保,否,9999-12-31\nTEST-2,310,320100,欠费,是,\nTEST-3,390,320100,冻结,,NULL\n\
        TEST-4,310,320500,4,,\nTEST-5,310,320500,4,,20260105\nTEST-6,,,死亡,,\nTEST-7,,,,,\nTEST-8,310,320500,?,,\n\
        TEST-2,310,320500,4,,\nTEST-3,310,320500,4,,\n";
    let changes = json!({
        "insurance_changed": 1, "moved": 2, "stopped": 1, "arrears": 1, "frozen": 1, "retired": 1, "terminated": 1,
        "deceased": 2, "death_dated": 1,
    });
    let shown = secured.update("32", monday, &["--known-only", "--dry-run"]).await.done("").out;
    let shown: Vec<Value> = shown.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let death =
        json!([{ "kind": "deceased", "value": null }, { "kind": "death_dated", "value": "2026-01-05" }]);
    assert_eq!(shown[4], json!({ "line": 6, "person": id("TEST-5"), "changes": death }));
    assert_eq!((shown.len(), &shown[6]["changes"]), (7, &changes));
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal", "nothing was sent");

    let output = secured.update("32", monday, KNOWN_ONLY).await;
    assert!(output.err.contains("CHANGES TO SEND"), "{output:?}");
    assert_eq!(output.json(0), shown[6]);
    assert_eq!(counts(&shown[6]), [6, 1, 1, 2, 0]);
    assert_eq!(secured.facts("TEST-2").await, "310 320100 Arrears retired");
    assert_eq!(secured.facts("TEST-3").await, "390 320100 Frozen");
    assert_eq!(secured.person("TEST-5").await.died_on.as_deref(), Some("2026-01-05"));
    assert_eq!(
        secured.person("TEST-7").await.donors.len(),
        1,
        "the death ends a relation, and the move does not"
    );
    assert_eq!(counts(&secured.update("32", monday, KNOWN_ONLY).await.json(0)), [0, 7, 1, 2, 0]);

    let tuesday = "TEST-1,310,320500,正常,否,\nTEST-2,,,,否,\nTEST-3,310,320500,正常,,\nTEST-4,310,320100,正常,,\n\
        TEST-5,310,320500,正常,,\nTEST-6,310,320500,终止,,\nTEST-7,310,320508,正常,,\n";
    let report = secured.update("32", tuesday, KNOWN_ONLY).await.json(3);
    assert_eq!(counts(&report), [3, 1, 0, 0, 3]);
    check_reasons(&report, &["lifts a freeze", "revoke_death", "no pooling area 320508"]);
    assert_eq!(secured.facts("TEST-2").await, "310 320100 Arrears");
    assert_eq!(secured.facts("TEST-3").await, "390 320100 Frozen");
    assert_eq!(secured.facts("TEST-4").await, "310 320100 Normal");
    let v1::Account { area, available, .. } = secured.account("TEST-4").await;
    assert_eq!([area, available], ["320100", "9.00"]);

    // A file may have the status alone.
    for (status, expected) in [("2", "Stopped"), ("1", "Normal")] {
        let table = format!("certno,psn_insu_stas\nTEST-1,{status}\n");
        secured.load("32", "persons", "status.csv", table, &["--update"]).await.done("");
        assert_eq!(secured.facts("TEST-1").await, format!("310 320500 {expected}"));
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_several_rows_for_a_person_the_present_insurance_counts() {
    let secured = Secured::with_employees(8).await;
    let replacement = v1::ReplaceId { person: id("TEST-8"), new_id: id("TEST-9"), file: "A-1".into() };
    secured.cluster.done(secured.cluster.national().call(replacement)).await;

    let rows = [
        "TEST-1,390,320100,4,,\nTEST-1,310,320500,1,是,\nTEST-1,330,320500,4,,\nTEST-1,390,320500,欠费,,\n",
        "TEST-2,390,320100,2,,\nTEST-2,310,320500,4,,\n",
        "TEST-3,310,320500,1,,\nTEST-3,310,320100,1,,\n",
        "TEST-4,310,320500,4,,\nTEST-4,390,320500,?,,\n",
        "TEST-5,390,320500,4,,\n",
        "TEST-6,310,320500,1,,2026-01-05\n",
        "TEST-7,310,320500,4,,2098-01-05\n",
        "TEST-8,310,320500,4,,\nTEST-9,310,320500,1,,\n",
    ];
    let report = secured.update("32", &rows.concat(), &["--ids-out", &secured.path("ids")]).await.json(3);
    assert_eq!(report["changes"], json!({ "retired": 1, "terminated": 1 }));
    assert_eq!(counts(&report), [2, 1, 0, 6, 6]);
    let contradiction = "lines 8 and 9 contradict";
    check_reasons(
        &report,
        &[contradiction, contradiction, "line 11 has the same", "write normal", "goes on", "future"],
    );
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Terminated");
    assert_eq!(fs::read_to_string(secured.path("ids")).expect("the ids").matches("TEST-1").count(), 1);

    let reversed: String = rows.concat().lines().rev().map(|line| format!("{line}\n")).collect();
    assert_eq!(counts(&secured.update("32", &reversed, &[]).await.json(3)), [0, 3, 0, 6, 6]);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_are_followed_conflicts_are_listed_and_many_ends_need_consent() {
    let secured = Secured::with_employees(12).await;
    let henan =
        "certno,insurance,area,status\nTEST-41,310,410100,1\nTEST-42,310,410100,2\nTEST-43,310,410100,2\n";
    secured.load("41", "persons", "41.csv", henan, &[]).await.done("");
    secured.bind("41", "TEST-42", "TEST-41").await;
    let rows =
        "TEST-41,310,320500,1,,\nTEST-42,310,320500,1,,\nTEST-43,310,320500,2,,\nTEST-44,310,320500,4,,\n";
    secured.update("32", rows, &["--max-ended", "0"]).await.failed(8, "1 persons would lose");
    let report = secured.update("32", &format!("{rows}TEST-1,310,410100,1,,\n"), KNOWN_ONLY).await.json(3);
    assert_eq!((counts(&report), &report["changes"]), ([1, 0, 2, 0, 2], &json!({ "arrived": 1 })));
    check_reasons(&report, &["conflict", "in another province"]);
    assert_eq!(secured.facts("TEST-42").await, "310 320500 Normal");
    assert_eq!(secured.facts("TEST-43").await, "310 410100 Stopped");

    // The old province's rows take nobody back, and a death counts even if the arrival was never reported.
    let report = secured.update("41", "TEST-42,310,410100,2,,\n", KNOWN_ONLY).await.json(0);
    assert_eq!(counts(&report), [0, 0, 1, 0, 0]);
    secured.update("32", "TEST-43,390,320500,死亡,,\n", KNOWN_ONLY).await.done("");
    assert_eq!(secured.facts("TEST-43").await, "390 320500 Deceased");
    secured.update("41", "TEST-43,310,410100,死亡,,\n", KNOWN_ONLY).await.done("");

    // A city makes its other changes before the move, after which it no longer sees the person.
    let rows = "TEST-1,390,320100,欠费,是,\nTEST-1,310,320500,4,,\n";
    assert_eq!(counts(&secured.update("320500", rows, &[]).await.json(0)), [1, 0, 0, 1, 0]);
    assert_eq!(secured.facts("TEST-1").await, "390 320100 Arrears retired");
    assert_eq!(counts(&secured.update("320500", rows, &[]).await.json(0)), [0, 0, 2, 0, 0]);

    let rows: String = (2..=12).map(|number| format!("TEST-{number},310,320500,死亡,,\n")).collect();
    secured.update("32", &rows, &["--dry-run"]).await.failed(8, "--max-ended 11");
    secured.update("32", &rows, &[]).await.failed(8, "11 persons would lose");
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Normal");
    let report = secured.update("32", &rows, &["--max-ended", "11"]).await.json(0);
    assert_eq!(report["changes"], json!({ "deceased": 11 }));
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_export_replaces_what_a_binding_has_said() {
    let secured = Secured::with_employees(1).await;
    let daughter = secured.cluster.acting_as(Caller::person(id("TEST-1")));
    secured.cluster.done(daughter.activate_wallet(id("TEST-1"))).await;
    for relative in ["TEST-2", "TEST-3", "TEST-4", "TEST-5"] {
        let binding = daughter.enrol_and_propose(id("TEST-1"), id(relative), Kinship::Parent);
        secured.cluster.done(binding.beneficiary_enrolment(Insurance::Resident, "320500")).await;
        assert!(secured.person(relative).await.provisional);
    }

    let rows = "TEST-2,390,320500,1,,\nTEST-3,310,320100,欠费,是,\nTEST-4,390,320500,4,,\n";
    secured.update("32", rows, &["--max-ended", "1"]).await.failed(8, "2 persons would lose");
    let report = secured.update("32", rows, KNOWN_ONLY).await.json(0);
    assert_eq!(report["changes"], json!({ "confirmed": 3, "arrears": 1, "terminated": 1 }));
    assert_eq!(secured.facts("TEST-3").await, "310 320100 Arrears retired");
    assert_eq!(counts(&secured.update("32", rows, KNOWN_ONLY).await.json(0)), [0, 3, 0, 0, 0]);

    // A former insurance replaces nothing, whoever loads it and how.
    check_reasons(
        &secured.update("32", "TEST-5,390,320100,4,,\n", &[]).await.json(3),
        &["another insurance"],
    );
    for (who, area) in [("32", "320100"), ("41", "410100")] {
        let table = format!("certno,insurance,area,status\nTEST-5,390,{area},2\n");
        check_reasons(&secured.load(who, "persons", "old.csv", table, &[]).await.json(3), &["another area"]);
    }

    // A load without --update is the province's word, too.
    secured.load("32", "persons", "p.csv", "certno,insurance,area\nTEST-5,390,320500\n", &[]).await.done("");
    for relative in ["TEST-2", "TEST-5"] {
        assert!(!secured.person(relative).await.provisional);
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_that_was_killed_is_finished_by_the_same_command() {
    const PERSONS: u64 = 50;
    let (dir, cluster) = start_single_node().await;
    for area in ["320100", "320500"] {
        cluster.done(cluster.national().register_area(area)).await;
    }
    keep_in_ledger(&cluster.client, &["32"]).await;
    let person = |number: u64| uuid::Uuid::from_u64_pair(1, number);
    let file = dir.path().join("export.csv");
    let export = |cells: &str| {
        let rows: String = (1..=PERSONS).map(|number| format!("{},{cells}\n", person(number))).collect();
        fs::write(&file, format!("person,insurance,area,status,retired\n{rows}")).expect("written");
    };
    let update =
        ["load", "persons", text(&file), "--province", "32", "--update", "--max-ended", "50", "-o", "json"];
    for status in ["normal", "stopped"] {
        export(&format!("310,320500,{status},no"));
        cluster.gongji(update).await.done("");
    }

    // The responses stop after the lookups, and before the last of the four changes.
    export("390,320100,arrears,yes");
    let (address, mut hangs) = hanging_proxy(cluster.address(), 14_000).await;
    let mut program = spawn(&[&update[..], &["--addr", &address]].concat());
    tokio::time::timeout(HANG_TIMEOUT, hangs.recv()).await.expect("in time").expect("it hangs");
    program.kill().await.expect("killed");

    let changes = cluster.gongji(update).await.json(0)["changes"].take();
    assert_eq!(
        (&changes["insurance_changed"], &changes["moved"]),
        (&Value::Null, &json!(PERSONS)),
        "{changes}"
    );
    let last = cluster.client.person(person(PERSONS)).await.expect("a person").value;
    assert_eq!((last.status(), last.retired, last.area.as_str()), (InsuranceStatus::Arrears, true, "320100"));
    assert_eq!(counts(&cluster.gongji(update).await.json(0)), [0, PERSONS, 0, 0, 0]);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_platforms_daily_changes_need_nobody_unless_a_row_is_ambiguous() {
    let secured = Secured::with_employees(1_200).await;
    let load =
        async |table: &str| secured.load("32", "persons", "day.csv", table.to_owned(), &["--update"]).await;
    assert_eq!(counts(&secured.update("32", "", KNOWN_ONLY).await.json(0)), [0; 5]);

    let platform = "CERTNO,INSUTYPE,POOLAREA_NO,INSUPLC_ADMDVS,PSN_INSU_STAS,VALI_FLAG,CRTE_TIME\n\
        TEST-1,390,320500,320505,1,0,\nTEST-2,391,320500,320505,4,1,\nTEST-2,390,320500,320505,0,1,\n\
        TEST-2,310,320500,320505,4,1,\n";
    assert_eq!(counts(&load(platform).await.json(0)), [1, 0, 0, 3, 0]);
    for (table, cause) in [
        ("certno,insutype,poolarea_no,status\nTEST-1,310,,4\n", "fill in"),
        ("certno,insutype,AAB301,status\nTEST-1,310,320100,4\n", "not read: AAB301"),
        ("certno,insutype,AAB301,status\nTEST-1,310,320100,2\n", "not read: AAB301"),
        ("certno,insutype,AAB301,status\nTEST-1,390,320100,1\nTEST-1,310,320100,4\n", "not read: AAB301"),
    ] {
        check_reasons(&load(table).await.json(3), &vec![cause; table.lines().count() - 1]);
    }
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal");
    load("certno,统筹区代码,统筹区编码\nTEST-1,1,2\n").await.failed(2, "统筹区编码");

    // The limit is 1 % of the province's 1,199 persons, however few the file has.
    let ends = |last| {
        (11..=last).fold("姓名,certno,status\n".to_owned(), |table, n| format!("{table}甲,TEST-{n},4\n"))
    };
    load(&ends(22)).await.failed(8, "the limit is 11");
    load(&ends(200).replace(",4\n", ",2\n")).await.failed(8, "190 persons would be stopped");
    assert_eq!(load(&ends(21)).await.json(0)["changes"], json!({ "terminated": 11 }));
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yesterdays_export_does_not_undo_todays() {
    let secured = Secured::with_employees(1).await;
    secured.update("32", "TEST-1,310,320500,停保,,\n", KNOWN_ONLY).await.done("");
    let [file, key] = ["yesterday.csv", "key"].map(|name| secured.path(name));
    let load = async |status: &str, hours_ago: u64| {
        fs::write(&file, format!("{HEADINGS}TEST-1,310,320500,{status},,\n")).expect("written");
        let opened = fs::File::open(&file).expect("opened");
        let written = opened.metadata().and_then(|metadata| metadata.modified()).expect("a time");
        opened.set_modified(written - Duration::from_secs(hours_ago * 3_600)).expect("made old");
        secured.run("32", &["load", "persons", &file, "--person-key", &key, "--update"]).await
    };

    load("正常", 24).await.failed(8, "is older than your last export");
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Stopped");
    load("停保", 24).await.done("");
    // The morning's export must not undo that of noon.
    load("正常", 3).await.failed(8, "is older than your last export");
    load("正常", 0).await.done("");
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cut_file_and_the_code_of_a_district_are_named() {
    let secured = Secured::with_employees(1).await;
    let whole = "TEST-1,310,320500,终止,,\nTEST-1,310,320100,正常,,\n";
    let cut = secured.update("32", &whole[..whole.rfind("1,310").expect("a second row")], KNOWN_ONLY).await;
    cut.failed(8, "ends in the middle of a row");
    let district = secured.update("32", "TEST-1,310,320508,终止,,\n", KNOWN_ONLY).await;
    check_reasons(&district.json(3), &["no pooling area 320508"]);
    let mistyped = secured.update("32", "TEST-1,310,329999,停保,,\n", KNOWN_ONLY).await;
    check_reasons(&mistyped.json(3), &["no pooling area 329999"]);
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal");

    // What is left of the last cell may look right.
    secured
        .update("32", "TEST-1,310,320500,死亡,,2026-01-1", KNOWN_ONLY)
        .await
        .failed(8, "in the middle of a row");
    secured
        .load("32", "balances", "b.csv", "certno,balance\nTEST-1,12", &[])
        .await
        .failed(8, "in the middle of a row");

    secured.update("32", whole, KNOWN_ONLY).await.done("");
    assert_eq!(secured.facts("TEST-1").await, "310 320100 Normal");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_termination_beside_a_stop_in_the_next_city_ends_no_relation() {
    let secured = Secured::with_employees(3).await;
    secured.bind("32", "TEST-1", "TEST-2").await;
    let rows: String = (1..=3)
        .map(|number| format!("TEST-{number},310,320500,终止,,\nTEST-{number},310,320100,停保,,\n"))
        .collect();
    check_reasons(
        &secured.update("32", &rows, KNOWN_ONLY).await.json(3),
        &["has it stopped in another area"; 4],
    );
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);
    assert_eq!(secured.facts("TEST-3").await, "310 320500 Terminated");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_death_or_a_limit_under_an_unknown_heading_is_not_ignored() {
    let secured = Secured::with_employees(2).await;
    let export = "certno,status,死亡年月日\nTEST-1,停保,2026-01-05\n";
    secured.load("32", "persons", "e.csv", export, &["--update"]).await.failed(2, "Name it died_on");
    let bindings = "donor_certno,beneficiary_certno,kinship,since,direct,月限额\nTEST-1,TEST-2,parent,2025-03-01,yes,100\n";
    secured.load("32", "bindings", "b.csv", bindings, &[]).await.failed(2, "Name it month_max");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_rows_and_conflicts_do_not_count_as_an_export() {
    let secured = Secured::with_employees(1).await;
    let last_export = || {
        let state = secured.cluster.node.state().offline_reader().expect("a ledger");
        ledger::query::exports::last_exports(&state)
    };
    let before = last_export();
    for (column, status) in [("未导入原因 reject reason", "停保"), ("accept", "正常")] {
        let table = format!("certno,status,{column}\nTEST-1,{status},\n");
        let report = secured.load("32", "persons", "rest.csv", table, &["--update"]).await.json(0);
        assert_eq!(counts(&report)[0], 1);
        assert_eq!(last_export(), before, "{column}");
    }
    secured.update("32", "", KNOWN_ONLY).await.done("");
    assert_ne!(last_export(), before);
    secured.cluster.node.shutdown().await;
}
