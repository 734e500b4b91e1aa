//! A finance clerk's month, with the program against a node: statements of an open and of a closed month,
//! their comparison between provinces, the reconciliation of a day, and the report.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, ZHENGZHOU, bind, populate, yuan};
use crate::program::{CommandOutput, gongji, text};
use crate::single_node::{NODE, SingleNode, set, settings};
use client::{Caller, DebitReason, Kinship};
use node::Settings;
use proto::v1 as pb;
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::time::Duration;

/// 2026-10-03 10:00 and 2026-11-02 09:00, +08:00.
const OCTOBER: u64 = 1_790_992_800_000;
const NOVEMBER: u64 = 1_793_581_200_000;

/// A cluster of one in October 2026.
async fn open(dir: &Path) -> SingleNode {
    // No tick may come between two builds of a statement, because its check page names the index of the read.
    let settings = Settings { tick_interval: Duration::from_secs(3_600), ..settings(NODE, dir) };
    set(&settings.clock, OCTOBER);
    SingleNode::with(settings).await
}

async fn gongji_json(cluster: &SingleNode, arguments: &[&str], code: i32) -> Value {
    cluster.gongji([arguments, &["-o", "json"]].concat()).await.json(code)
}

/// Makes three payments and a refund, and returns their ids in the order of the log.
async fn spend(cluster: &SingleNode) -> Vec<String> {
    populate(cluster, yuan("5000.00")).await;
    bind(cluster, yuan("2000.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let mut ids = Vec::new();
    for (person, amount) in [(FATHER, "98.60"), (FATHER, "50.00"), (DAUGHTER, "7.00")] {
        let settled = cluster.done(hospital.settle(person, HOSPITAL, yuan(amount))).await;
        ids.push(settled.settled().expect("a settlement").payment.clone());
    }
    let refunded = cluster.done(hospital.refund(&ids[0]).only(yuan("8.60"))).await;
    ids.push(refunded.refunded().expect("a refund").refund.clone());
    ids
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_month_is_stated_closed_and_compared() {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = open(&dir.path().join("node")).await;
    let ids = spend(&cluster).await;
    let folder = |name: &str| dir.path().join(name).display().to_string();

    // The SDK reads the movements in pages of any size. A province that takes no part has none.
    let movements = cluster.client.movements("2026-10").page_size(1).all().await.expect("answered");
    let listed: Vec<(&str, &str)> =
        movements.iter().map(|row| (row.position.as_str(), row.amount.as_str())).collect();
    let expected = [(&ids[0], "98.60"), (&ids[1], "50.00"), (&ids[2], "7.00"), (&ids[3], "-8.60")];
    assert_eq!(listed, expected.map(|(id, amount)| (id.as_str(), amount)));
    assert_eq!(movements[3].kind(), pb::MovementKind::Refund);
    assert_eq!(movements[3].payment, ids[0]);
    assert!(cluster.client.movements("2026-10").province("44").all().await.expect("answered").is_empty());
    let bad = cluster.client.movements("2026-13").all().await;
    assert!(matches!(bad, Err(client::Error::Malformed { field, .. }) if field == "month"));
    let mut stub = pb::query_client::QueryClient::new(cluster.client.channel());
    let request = pb::ListMovementsRequest { month: "2026-10".into(), page_size: 1, ..Default::default() };
    let page = stub.list_movements(request.clone()).await.expect("a page").into_inner();
    let other =
        pb::ListMovementsRequest { month: "2026-11".into(), page_token: page.next_page_token, ..request };
    let status = stub.list_movements(other).await.expect_err("a token of another month");
    assert_eq!(proto::status::reason_of(&status), Some(pb::Reason::PageTokenInvalid));

    // The statement of an open month needs a flag, and is marked as preliminary.
    let build = ["statement", "build", "2026-10", "--province", "32", "--out"];
    let CommandOutput { code, err, .. } = cluster.gongji([&build[..], &[&folder("32")]].concat()).await;
    assert!(code == 3 && err.contains("2026-10 is not closed"), "{err}");
    assert!(err.contains("close_period") && err.contains("--open"), "{err}");
    assert!(!dir.path().join("32").exists(), "nothing is begun");
    let open = gongji_json(&cluster, &[&build[..], &[&folder("open"), "--open"]].concat(), 0).await;
    assert!(open["closed"] == false && open["payable"] == "147.00", "{open}");
    assert!(read(&dir.path().join("open/gongji-2026-10-32-open-details.csv")).contains("PRELIMINARY"));

    // Both provinces build the statement of the closed month. A second build gives the same bytes.
    set(&cluster.clock, NOVEMBER);
    let national = cluster.national();
    cluster.done(national.close_period("2026-10")).await;
    for province in ["32", "41"] {
        for copy in ["", "again"] {
            let out = folder(&format!("{province}{copy}"));
            let report = ["statement", "build", "2026-10", "--province", province, "--out", &out];
            let report = gongji_json(&cluster, &report, 0).await;
            assert!(report["agrees"] == true && report["movements"] == "4", "{report}");
            assert_eq!(report["checks"].as_array().map(Vec::len), Some(10), "{report}");
            assert_eq!(report["state_digest"].as_str().map(str::len), Some(64), "{report}");
            assert_eq!(report["state_digest_index"], report["read_to_index"], "{report}");
        }
        let ends = ["-summary.csv", "-provinces.csv", "-details.csv", "-check.csv", "-payees.csv", ".xlsx"];
        for name in ends.map(|end| format!("gongji-2026-10-{province}{end}")) {
            let read = |copy| fs::read(dir.path().join(format!("{province}{copy}/{name}"))).expect(&name);
            assert!(read("") == read("again"), "{name} has other bytes");
        }
    }
    let built = cluster.gongji([&build[..], &[&folder("32")]].concat()).await;
    built.done("payable 147.00 元").done("4 movements").done("10 of 10 checks agree");

    // Their receivable is our payable; until somebody changes a fen.
    let both = ["statement", "diff", &folder("32"), &folder("41")];
    let CommandOutput { out, .. } = gongji(both).await.done("");
    assert_eq!(out.matches("\nequal").count(), 2, "{out}");
    let theirs = dir.path().join("41/gongji-2026-10-41-details.csv");
    fs::write(&theirs, read(&theirs).replace(",50.00,", ",51.00,")).expect("kept");
    let CommandOutput { code, out, .. } = gongji(both).await;
    let row = out.lines().find(|line| line.contains(&format!("{}-0", ids[1]))).unwrap_or_default();
    assert!(code == 8 && row.contains("amount") && row.contains("-1.00"), "{out}");
    let details = gongji([&both[..], &["-o", "json"]].concat()).await.json(8)["pages"][1].clone();
    assert!(details["equal"] == false && details["different"]["amount"] == "-1.00", "{details}");
    assert!(details["differences"][0]["ours"] == "50.00" && details["ours"]["rows"] == "4", "{details}");
    cluster.node.shutdown().await;
}

/// The second payment is made by a clock that is ahead, and stays in November after the time is set back.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payees_get_what_each_month_has_moved_less_recoveries() {
    const HOUR: u64 = 3_600_000;
    let midnight = NOVEMBER - 33 * HOUR;
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = open(&dir.path().join("node")).await;
    populate(&cluster, yuan("5000.00")).await;
    bind(&cluster, yuan("2000.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    set(&cluster.clock, midnight - 3 * HOUR);
    let first = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("10.00"))).await;
    let payment = first.settled().expect("a settlement").payment.clone();
    let recover = pb::Recover { payment: payment.clone(), amount: Some("4.00".into()), file: "ZH-1".into() };
    cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).call(recover)).await;
    set(&cluster.clock, midnight + 5 * HOUR);
    cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("100.00"))).await;
    set(&cluster.clock, midnight - 2 * HOUR);
    cluster.done(cluster.national().set_time_back()).await;

    set(&cluster.clock, NOVEMBER + 31 * 24 * HOUR);
    // A recovery in December stands beside each month from its payment on, and so does a suspension.
    let recover = pb::Recover { payment, amount: Some("5.00".into()), file: "ZH-2".into() };
    cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).call(recover)).await;
    let party = Some(pb::Party { who: Some(pb::party::Who::Institution(HOSPITAL.into())) });
    let suspend = pb::Suspend { party, reason: pb::SuspensionReason::Other.into(), file: "ZH-3".into() };
    cluster.done(cluster.acting_as(Caller::province("41")).call(suspend)).await;
    for (month, expected) in [
        ("2026-10", ",2,6.00,6.00,0.00,6.00,0.00,4.00,ZH-1,5.00,ZH-3,0.00"),
        ("2026-11", ",1,100.00,100.00,0.00,100.00,0.00,0.00,,5.00,ZH-3,0.00"),
    ] {
        cluster.done(cluster.national().close_period(month)).await;
        let out = dir.path().join(month);
        gongji_json(&cluster, &["statement", "build", month, "--province", "41", "--out", text(&out)], 0)
            .await;
        let payees = read(&out.join(format!("gongji-{month}-41-payees.csv"))).replace(['"', '\t'], "");
        assert!(payees.lines().count() == 2 && payees.contains(expected), "{payees}");
    }
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hospital_behind_a_gateway_reconciles_its_aid_by_the_platforms_ids() {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = open(&dir.path().join("node")).await;
    populate(&cluster, yuan("5000.00")).await;
    bind(&cluster, yuan("2000.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let mut ids = Vec::new();
    for (amount, bill) in [("80.00", "S1232520102"), ("30.00", "S1232520103")] {
        let settled = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan(amount)).bill(bill)).await;
        ids.push(settled.settled().expect("a settlement").payment.clone());
    }
    for step in [pb::CancellationStep::Sent, pb::CancellationStep::Confirmed] {
        let payment = ids[0].clone();
        let reference = "C-1".into();
        let number = "S1232520104".into();
        let step = pb::TrackCancellation { payment, reference, number, step: step.into(), booked_on: None };
        cluster.done(hospital.call(step)).await;
    }

    // The platform has paid 20.00 of each share from the own account. A sandbox names the second payment
    // by its log index and offset.
    let file = dir.path().join("theirs.csv");
    let (index, offset) = ids[1].split_once('-').expect("an id");
    let write = |aid: u32| {
        let rows = format!(
            "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\nS1232520102,100,100,80,0\n\
             S1232520104,-100,-100,-80,0\n410100G{index:0>13}{offset:0>4},50,50,{aid},0\nS1232520105,20,20,0,0\n"
        );
        fs::write(&file, rows).expect("kept");
    };
    let day = [
        "reconcile",
        "--institution",
        HOSPITAL,
        "--day",
        "2026-10-03",
        "--theirs",
        text(&file),
        "--aid-only",
    ];
    write(30);
    assert_eq!(gongji_json(&cluster, &day, 0).await["compared"]["theirs"]["rows"], "3");
    write(31);
    let differences = gongji_json(&cluster, &day, 8).await["compared"]["differences"].clone();
    assert!(differences[0]["setl_id"] == *ids[1] && differences[1].is_null(), "{differences}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_day_is_reconciled_and_the_report_is_printed() {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = open(&dir.path().join("node")).await;
    let ids = spend(&cluster).await;

    let day = ["reconcile", "--institution", HOSPITAL, "--day", "2026-10-03"];
    cluster.gongji(day).await.done("net").done("147.00").done("-8.60");
    let area = gongji_json(&cluster, &["reconcile", "--area", ZHENGZHOU, "--day", "2026-10-03"], 0).await;
    assert_eq!(area["totals"].as_array().map(Vec::len), Some(3), "{area}");
    assert!(area["compared"].is_null(), "{area}");

    let file = dir.path().join("theirs.csv");
    let write = |rows: &[(&str, &str, &str)]| {
        let mut text = "setl_id,psn_part_amt,acct_pay,acct_mulaid_pay,psn_cash_pay\n".to_owned();
        for (id, own, aid) in rows {
            let sum = if *own == "0" { aid } else { own };
            text += &format!("{id},{sum},{own},{aid},0\n");
        }
        fs::write(&file, text).expect("kept");
    };
    let [first, second, third, back] = [0, 1, 2, 3].map(|index| ids[index].as_str());
    let with = [&day[..], &["--theirs", text(&file)]].concat();
    write(&[(first, "0", "98.60"), (second, "0", "50.00"), (third, "7.00", "0"), (back, "0", "-8.60")]);
    let equal = gongji_json(&cluster, &with, 0).await;
    assert_eq!(equal["compared"]["balanced"], true, "{equal}");
    // The refund is unknown to them, one amount is another, and they have one more.
    write(&[(first, "0", "98.60"), (second, "0", "50.01"), (third, "7.00", "0"), ("999999-0", "0", "1.00")]);
    let differ = gongji_json(&cluster, &with, 8).await["compared"].clone();
    let differences = differ["differences"].as_array().expect("differences").iter();
    let differences: Vec<_> =
        differences.map(|row| (row["setl_id"].as_str(), row["stmt_rslt"].as_str())).collect();
    assert_eq!(
        differences,
        [(Some(second), Some("3")), (Some(back), Some("1")), (Some("999999-0"), Some("2"))]
    );
    let CommandOutput { out, .. } = cluster.gongji(&with).await;
    assert!(out.contains("balanced 2") && out.contains("centre has more 1"), "{out}");

    let report = cluster.gongji(["statistics", "--until", "2026-10", "--scale", "1000000"]).await;
    report.done("January to October").done("1000000 times").done("140,000,000.00 yuan");
    let report = gongji_json(&cluster, &["statistics", "--until", "2026-10"], 0).await;
    assert_eq!(report["statistics"]["total"]["sum"]["amount"], "140.00", "{report}");
    assert_eq!(report["scale"], 1);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_month_of_a_province_with_its_own_book_adds_up() {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = open(&dir.path().join("node")).await;
    populate(&cluster, yuan("50.00")).await;
    let jiangsu = cluster.acting_as(Caller::province("32"));
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    cluster.done(jiangsu.set_account_keeping("32", cluster.now() + Duration::from_secs(30), true)).await;
    cluster.later(Duration::from_secs(60));
    cluster.done(jiangsu.debit_available(DAUGHTER, DebitReason::Returned, "TH-1")).await;
    let bound = cluster.done(jiangsu.import_relation(DAUGHTER, FATHER, Kinship::Parent, "2025-03-01")).await;
    let relation = bound.relation().expect("a relation");
    let applied = cluster.done(hers.set_quota(relation, yuan("300.00"))).await;
    let application = applied.application().expect("an application");
    cluster.gongji(["query", "application", application, "--lang", "zh"]).await.done("待本省落实");
    cluster.done(jiangsu.fund_application(application, "DJ-1")).await;
    cluster.gongji(["query", "application", application]).await.done("  funded");
    cluster.done(jiangsu.fund_quota(relation, yuan("100.00"), "DJ-2")).await;

    // Frozen money is not debited, and the refusal says which relation holds it.
    let file = dir.path().join("debit.jsonl");
    let debit = cluster.gongji(["submit", "--example", "debit_account"]).await;
    fs::write(&file, debit.out).expect("written");
    let refused = cluster.gongji(["submit", "--file", text(&file)]).await.json(3);
    assert_eq!(refused["possible"], serde_json::json!({"at_most": "0.00", "frozen_for": [relation]}));

    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("350.00"))).await;
    cluster.done(hers.release_relation(relation)).await;
    cluster.done(jiangsu.debit_available(DAUGHTER, DebitReason::Returned, "TH-2")).await;
    cluster.done(hospital.refund(&paid.settled().expect("a payment").payment).only(yuan("30.00"))).await;
    // The refund is retained for as long as it can be reversed.
    cluster.later(Duration::from_secs(25 * 3_600));
    cluster.done(jiangsu.debit_account(DAUGHTER, yuan("30.00"), DebitReason::Returned, "TH-3")).await;
    set(&cluster.clock, NOVEMBER);
    cluster.done(cluster.national().close_period("2026-10")).await;

    let folder = |name: &str| dir.path().join(name).display().to_string();
    for (province, payable) in [("32", "320.00"), ("41", "0.00")] {
        let build = ["statement", "build", "2026-10", "--province", province, "--out", &folder(province)];
        let report = gongji_json(&cluster, &build, 0).await;
        assert!(
            report["agrees"] == true && report["movements"] == "2" && report["payable"] == payable,
            "{report}"
        );
    }
    gongji(["statement", "diff", &folder("32"), &folder("41")]).await.done("equal");
    // The province owes what it has put in and not got back.
    let sums = gongji_json(&cluster, &["accounts", "sum", "--province", "32"], 0).await;
    assert!(sums["credited"] == "450.00" && sums["debited"] == "130.00" && sums["total"] == "0.00", "{sums}");
    cluster.node.shutdown().await;
}
