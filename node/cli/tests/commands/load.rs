//! `gongji load`, as a province's engineer uses it.

mod again;
mod daily;
mod former;
mod institutions;
mod insured_twice;
mod key;
mod update;

use crate::export::hanging_proxy;
use crate::person::write_key;
use crate::program::{CommandOutput, HANG_TIMEOUT, Secured, spawn, start_single_node, text};
use crate::single_node::keep_in_ledger;
use client::{Caller, InsuranceStatus, v1};
use gateway::PersonKey;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

const KEY: &str = "made-up-key";
const PERSONS: &str = "姓名,证件类型,证件号码,险种,统筹区,参保状态\n\
    测试甲,01,TEST-1,310,320500,正常\n测试乙,1,TEST-2,390,320100,正常\n测试丙,居民身份证,TEST-3,310,苏州,暂停参保\n";

fn id(number: &str) -> String {
    PersonKey::new(KEY).person("01", number)
}

impl Secured {
    /// A cluster with areas, and the key for persons as Windows saves it.
    async fn with_areas() -> Secured {
        let secured = Secured::new().await;
        for area in ["320100", "320500", "410100"] {
            secured.cluster.done(secured.cluster.national().register_area(area)).await;
        }
        write_key(secured.path("key"), &format!("\u{feff}{KEY}\r\n"));
        secured.record_keys(&[KEY]).await;
        keep_in_ledger(&secured.cluster.client, &["32", "41"]).await;
        secured
    }

    /// Writes a table and loads it. No message has a name or a number of it.
    async fn load(
        &self,
        who: &str,
        kind: &str,
        name: &str,
        table: impl AsRef<[u8]>,
        more: &[&str],
    ) -> CommandOutput {
        let file = self.path(name);
        let key = self.path("key");
        fs::write(&file, table).expect("written");
        let output =
            self.run(who, &[&["load", kind, &file, "--person-key", &key, "-o", "json"], more].concat()).await;
        assert!(["TEST-", "测试"].iter().all(|secret| !format!("{output:?}").contains(secret)), "{output:?}");
        output
    }

    async fn person(&self, number: &str) -> v1::Person {
        self.cluster.client.person(id(number)).await.expect("a person").value
    }

    async fn account(&self, number: &str) -> v1::Account {
        self.person(number).await.account.expect("an account")
    }
}

/// The rows that were loaded, were there already, and were rejected.
fn counts(report: &Value) -> [u64; 3] {
    ["loaded", "already", "rejected"].map(|name| report[name]["rows"].as_u64().expect("a count"))
}

/// Checks that each rejected row has its reason.
#[track_caller]
fn check_reasons(report: &Value, reasons: &[&str]) -> String {
    let text = fs::read_to_string(report["rejects"].as_str().expect("a name")).expect("the rejects");
    let fits = text.lines().skip(1).zip(reasons).all(|(line, reason)| line.contains(reason));
    assert!(fits && text.lines().count() == reasons.len() + 1, "{text}");
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn persons_and_balances_are_loaded_once_and_rejects_are_corrected() {
    let secured = Secured::with_areas().await;
    let table = format!(
        "{PERSONS}测试丁,01,4.1E+17,310,320500,正常\n测试甲,01,test-1,310,320500,正常\n测试戊,01,TEST-5,310,410100,正常\n合计,,6\n"
    );
    secured.load("32", "persons", "p.csv", &table, &["--count", "7"]).await.failed(8, "it has 6 rows");
    assert!(secured.cluster.client.person(id("TEST-1")).await.is_err(), "nothing was sent");
    let report = secured
        .load("32", "persons", "p.csv", &table, &["--count", "6", "--ids-out", &secured.path("ids")])
        .await
        .json(3);
    assert_eq!(
        (counts(&report), &report["skipped"]["rows"], &report["remarks"]["rows"]),
        ([3, 0, 2], &json!(1), &json!(1))
    );
    assert_eq!(secured.person("TEST-3").await.status(), InsuranceStatus::Stopped);
    let ids = fs::read_to_string(secured.path("ids")).expect("the ids");
    assert!(ids.starts_with(&format!("cert_type,certno,person\n01,TEST-1,{}\n", id("TEST-1"))), "{ids}");
    let rejects = check_reasons(&report, &["has rounded", "does not belong to 32"]);
    let mode = fs::metadata(secured.path("p.rejects.csv")).expect("a file").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    // The corrected file is never overwritten, and a known person keeps the insurance.
    let corrected = rejects.replace("4.1E+17", "TEST-4").replace("410100", "320100")
        + "测试甲,01,test-1,390,320500,正常\n";
    let report = secured.load("32", "persons", "p.rejects.csv", &corrected, &[]).await.json(3);
    assert_eq!(counts(&report), [2, 0, 1]);
    check_reasons(&report, &["with the insurance 310"]);
    assert_eq!(counts(&secured.load("32", "persons", "p.csv", &table, &[]).await.json(3)), [0, 3, 2]);
    assert_eq!(fs::read_to_string(secured.path("p.rejects.csv")).expect("a file"), corrected);
    let gbk = encoding_rs::GBK.encode(PERSONS).0;
    assert_eq!(counts(&secured.load("32", "persons", "copy.csv", gbk, &[]).await.json(0)), [0, 3, 0]);
    let elsewhere = "certno,insurance,area,status\nTEST-1,310,410100,stopped\n";
    check_reasons(
        &secured.load("41", "persons", "41.csv", elsewhere, &[]).await.json(3),
        &["in another area"],
    );

    let table =
        "证件号码,余额（元）\nTEST-1,\"1,000.00\"\nTEST-2,5\nTEST-3,30\nTEST-4,0\nTEST-5,-2\nTEST-6,7\n";
    secured
        .load("32", "balances", "b.csv", table, &["--sum", "1040.01"])
        .await
        .failed(8, "the difference is -0.01");
    let report = secured.load("32", "balances", "b.csv", table, &["--sum", "1040"]).await.json(3);
    assert_eq!(
        (&report["loaded"], &report["zero"]["rows"]),
        (&json!({"rows": 2, "amount": "1030.00"}), &json!(1))
    );
    check_reasons(&report, &["ACCOUNT_MISSING", "negative", "load the persons first"]);

    // Another file, after a move and a contribution.
    let jiangsu = secured.cluster.acting_as(Caller::province("32"));
    secured.cluster.done(jiangsu.move_within_province(id("TEST-1"), "320100")).await;
    secured.cluster.done(jiangsu.credit_account(id("TEST-4"), crate::family::yuan("9.00"), "2026-10")).await;
    let table = format!("person,amount\n{},1000\n{},31\n{},4\n", id("TEST-1"), id("TEST-3"), id("TEST-4"));
    let report = secured.load("32", "balances", "other.csv", &table, &[]).await.json(3);
    assert_eq!(counts(&report), [0, 1, 2]);
    check_reasons(&report, &["another opening balance in the ledger: 30.00", "--allow-credited"]);
    let report = secured.load("32", "balances", "other.csv", &table, &["--allow-credited"]).await.json(3);
    assert_eq!(counts(&report), [1, 1, 1]);
    for (number, credited) in [("TEST-1", "1000.00"), ("TEST-3", "30.00"), ("TEST-4", "13.00")] {
        assert_eq!(secured.account(number).await.credited, credited);
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_binding_is_finished_by_the_next_run_and_does_not_come_back() {
    let secured = Secured::with_areas().await;
    secured.load("32", "persons", "p.csv", PERSONS, &[]).await.done("");
    let table = "共济人证件号码,被共济人证件号码,亲属关系,建立日期,额度\n\
        TEST-1,TEST-2,父亲,2025/3/1,400.00\nTEST-3,TEST-2,父母,20240105,\nTEST-1,TEST-9,子女,2025-03-01,1\n";
    let report = secured.load("320500", "bindings", "r.csv", table, &["--sum", "401"]).await.json(3);
    assert_eq!((counts(&report), &report["partly"]), ([1, 0, 2], &json!(1)));
    check_reasons(&report, &["the relation is in the ledger, but not this quota", "no such beneficiary"]);
    secured.load("320500", "balances", "b.csv", "certno,balance\nTEST-1,1000\n", &[]).await.done("");
    assert_eq!(counts(&secured.load("320500", "bindings", "r.csv", table, &[]).await.json(3)), [1, 1, 1]);
    assert_eq!(counts(&secured.load("32", "bindings", "copy.csv", table, &[]).await.json(3)), [0, 2, 1]);
    let report = secured
        .load("32", "bindings", "other.csv", table.replace("400.00", "300").replace("父母", "配偶"), &[])
        .await;
    check_reasons(&report.json(3), &["with another amount", "another kinship", "no such beneficiary"]);
    assert_eq!(secured.account("TEST-1").await.reserved, "400.00");

    for relation in secured.person("TEST-2").await.donors {
        secured
            .cluster
            .done(secured.cluster.acting_as(Caller::person(id("TEST-2"))).release_relation(relation))
            .await;
    }
    secured.load("32", "bindings", "copy.csv", table, &[]).await.json(3);
    assert!(secured.person("TEST-2").await.donors.is_empty());
    let report = secured.load("32", "bindings", "copy.csv", table, &["--restart"]).await.json(3);
    check_reasons(&report, &["has ended since", "has ended since", "no such beneficiary"]);
    assert!(secured.person("TEST-2").await.donors.is_empty(), "an old file has brought a relation back");
    assert_eq!(secured.account("TEST-1").await.reserved, "0.00");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_binding_is_loaded_that_has_ended_is_in_doubt_or_is_outdated() {
    let secured = Secured::with_areas().await;
    secured.load("32", "persons", "p.csv", PERSONS, &[]).await.done("");
    let table =
        |last: &str, rows: &str| format!("donor_certno,beneficiary_certno,kinship,since,{last}\n{rows}");
    let ended = table("解除日期", "TEST-1,TEST-2,parent,2025-03-01,2026-06-01\n");
    secured.load("32", "bindings", "ended.csv", ended, &[]).await.failed(2, "rows have ended");
    let rows = "TEST-1,TEST-2,parent,2025-03-01,0\nTEST-3,TEST-2,parent,2025-03-01,1\nTEST-3,TEST-2,child,2026-03-01,1\n";
    let report =
        secured.load("32", "bindings", "r.csv", table("有效标志", rows), &["--count", "3"]).await.json(3);
    assert_eq!((counts(&report), &report["skipped"]["rows"]), ([0, 0, 2], &json!(1)));
    check_reasons(&report, &["lines 3 and 4 contradict"; 2]);

    secured
        .load("32", "bindings", "new.csv", table("有效标志", "TEST-1,TEST-2,parent,2025-03-01,0\n"), &[])
        .await
        .done("");
    let old = table("导出时间", "TEST-1,TEST-2,parent,2025-03-01,2026-01-05 02:00:00\n");
    secured.load("32", "bindings", "old.csv", old, &[]).await.failed(8, "is older than your last export");
    assert!(secured.person("TEST-2").await.donors.is_empty());
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_province_with_its_own_book_loads_only_frozen_money() {
    let secured = Secured::with_areas().await;
    let keeping = ["scheme", "keeping", "outside", "--province", "32", "--from", "soon"];
    fs::write(secured.path("keeping"), crate::program::gongji(keeping).await.done("").out).expect("written");
    secured.run("32", &["submit", "--file", &secured.path("keeping")]).await.done("account_keeping_set");
    secured.cluster.later(Duration::from_secs(61));
    secured.load("32", "persons", "p.csv", PERSONS, &[]).await.done("");
    let report = secured.update("32", "TEST-1,310,320500,1,,\nTEST-8,310,320500,1,,\n", &[]).await.json(0);
    assert_eq!(report["left_out"]["rows"], 1);
    assert!(secured.cluster.client.person(id("TEST-8")).await.is_err(), "an export has enrolled a stranger");
    secured
        .load("32", "balances", "b.csv", "certno,balance\nTEST-1,1000\n", &[])
        .await
        .failed(3, "in its own book");
    let table = "donor_certno,beneficiary_certno,kinship,since,quota,freeze\n\
        TEST-1,TEST-2,parent,2025-03-01,400,DJ-1\nTEST-1,TEST-3,spouse,2025-03-01,400,DJ-1\n";
    for (name, expected) in [("r.csv", [1, 0, 1]), ("copy.csv", [0, 1, 1])] {
        let report = secured.load("32", "bindings", name, table, &[]).await.json(3);
        assert_eq!(counts(&report), expected);
        check_reasons(&report, &["REFERENCE_USED"]);
    }
    secured.run("32", &["query", "booking", "320500", "DJ-1"]).await.done("funding").done("400.00");
    fs::write(
        secured.path("book.csv"),
        "证件号码,余额,冻结金额,累计支出\nTEST-1,1000,400,0\nTEST-7,55,0,0\n",
    )
    .expect("written");
    let compare =
        ["accounts", "compare", "--theirs", &secured.path("book.csv"), "--person-key", &secured.path("key")];
    secured.run("32", &compare).await.done("the books agree");

    // The bridge freezes a quota that names no freeze. Direct aid is the province's own in any case.
    let table = "donor_certno,beneficiary_certno,kinship,since,quota,direct\n\
        TEST-3,TEST-2,parent,2025-03-01,50,\nTEST-3,TEST-1,spouse,2025-03-01,,yes\n";
    for (name, expected) in [("http.csv", [1, 0, 1]), ("http-copy.csv", [0, 1, 1])] {
        let report = secured.load("32", "bindings", name, table, &[]).await.json(3);
        assert_eq!(counts(&report), expected);
        check_reasons(&report, &["direct aid stays in its own book"]);
    }
    let report = secured.load("32", "bindings", "more.csv", table.replace(",50,", ",60,"), &[]).await;
    check_reasons(&report.json(3), &["with another amount", "direct aid"]);
    let account = secured.account("TEST-3").await;
    assert_eq!(account.reserved, "50.00");
    assert!(account.uncovered, "nothing is paid before the book has frozen the quota");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_load_that_was_killed_goes_on_days_later_with_the_same_counts() {
    let (dir, cluster) = start_single_node().await;
    cluster.done(cluster.national().register_area("320500")).await;
    keep_in_ledger(&cluster.client, &["32"]).await;
    // Rows that need no transaction make many batches at little cost.
    let person = |number: u64| uuid::Uuid::from_u64_pair(1, number);
    let row = |number: u64| match number {
        _ if number.is_multiple_of(400) => format!("{},310,320500,2,1.50\n", person(number)),
        _ if number.is_multiple_of(20) => format!("{},310,320500,1,2\n", person(number)),
        _ => format!("{},310,320500,4,0\n", person(number)),
    };
    let before = dir.path().join("before.csv");
    let file = dir.path().join("all.csv");

    for (kind, bytes, expected) in [("persons", 30_000, [597, 3, 11_400]), ("balances", 100_000, [597, 3, 0])]
    {
        // A table of balances has no status.
        let headings = if kind == "persons" {
            "person,insurance,area,status,balance\n"
        } else {
            "person,a,b,c,balance\n"
        };
        let table =
            |numbers: Vec<u64>| headings.to_owned() + &numbers.into_iter().map(row).collect::<String>();
        fs::write(&before, table(vec![20, 4_020, 8_000])).expect("written");
        let all = table((1..=12_000).collect());
        fs::write(&file, &all).expect("written");
        cluster.gongji(["load", kind, text(&before), "--area", "320500"]).await.done("");
        let load = ["load", kind, text(&file), "--area", "320500", "-o", "json"];
        // The responses stop after so many bytes, once the accounts are listed. Further batches are
        // still done.
        let (address, mut hangs) = hanging_proxy(cluster.address(), bytes).await;
        let mut program = spawn(&[&load[..], &["--addr", &address]].concat());
        tokio::time::timeout(HANG_TIMEOUT, hangs.recv()).await.expect("in time").expect("it hangs");
        program.kill().await.expect("killed");

        fs::write(&file, all.replace("1.50", "1.60")).expect("written");
        cluster.gongji(load).await.failed(8, "has changed since");
        fs::write(&file, &all).expect("written");
        cluster.later(Duration::from_secs(3 * 86_400));
        // With the next entry, the ledger forgets all request ids.
        cluster
            .done(cluster.national().register_area(if kind == "persons" { "320600" } else { "320700" }))
            .await;
        let output = cluster.gongji(load).await;
        assert!(output.err.contains("going on with an earlier load"), "{output:?}");
        assert_eq!(counts(&output.json(if expected[2] > 0 { 3 } else { 0 })), expected);
    }
    let rejects = fs::read_to_string(dir.path().join("all.rejects.csv")).expect("the rejects");
    let lines = rejects.lines().skip(1).map(|line| line.split('"').nth(11).expect("a line").to_owned());
    assert!(
        lines.eq((1..=12_000_u64).filter(|row| !row.is_multiple_of(20)).map(|row| (row + 1).to_string()))
    );
    for number in (400..=12_000).step_by(400) {
        assert_eq!(
            cluster.client.person(person(number)).await.expect("a person").value.status(),
            InsuranceStatus::Stopped
        );
    }
    let sums = cluster.gongji(["accounts", "sum", "--area", "320500", "-o", "json"]).await.json(0);
    assert_eq!((&sums["count"], &sums["total"]), (&json!("600"), &json!("1185.00")));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_odd_number_is_loaded_as_an_exception_and_is_found_without_the_flag() {
    let secured = Secured::with_areas().await;
    let odd = "110105194912310021";
    let table = format!("cert_type,certno,insurance,area\n1,{odd},310,320500\n990201,T1,390,320500\n");
    let report = secured.load("32", "persons", "p.csv", &table, &[]).await.json(3);
    assert_eq!(counts(&report), [1, 0, 1]);
    check_reasons(&report, &["wrong check digit"]);

    let flag = ["--allow-odd-numbers"];
    assert_eq!(counts(&secured.load("32", "persons", "p.csv", &table, &flag).await.json(0)), [1, 1, 0]);
    secured.load("32", "balances", "b.csv", format!("certno,balance\n{odd},7\n"), &flag).await.done("");
    let compare =
        ["accounts", "compare", "--theirs", &secured.path("b.csv"), "--person-key", &secured.path("key")];
    let compared = secured.run("32", &compare).await.done("the books agree");
    assert!(compared.err.contains("line 2: the number has a wrong check digit"), "{compared:?}");
    secured.cluster.node.shutdown().await;
}
