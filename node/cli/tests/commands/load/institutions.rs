//! A province loads its institutions, keeps them current, and lists them.

use super::{check_reasons, counts};
use crate::program::Secured;
use client::{Caller, v1};
use serde_json::{Value, json};
use std::fs::File;
use std::time::{Duration, SystemTime};

const HEADINGS: &str = "定点医药机构编号,定点医药机构名称,医保区划,状态\n";

impl Secured {
    async fn load_institutions(&self, name: &str, table: &str, code: i32) -> Value {
        self.load("32", "institutions", name, table, &[]).await.json(code)
    }

    /// The code, the area and the state of each institution of Jiangsu.
    async fn institutions(&self) -> Value {
        let listed = self.run("32", &["query", "institutions", "32", "-o", "json"]).await.json(0);
        let rows = listed["institutions"].as_array().expect("a list").iter();
        rows.map(|row| json!([row["institution"], row["area"], row["wallet_open"]])).collect()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn institutions_are_loaded_by_their_districts_and_kept_current() {
    let secured = Secured::with_areas().await;
    let henan = secured.cluster.acting_as(Caller::province("41"));
    let kind = v1::InstitutionKind::Hospital;
    secured.cluster.done(henan.register_institution("H41010000001", kind, "410100", true)).await;
    let rows = "H32050800001,三合计划生育服务站,320508,正常\nP32010000002,乙,320100,终止\nH32060200003,丙,320602,正常\n\
        H41010000004,丁,320500,正常\nH32050800005,戊,320508,暂停\nH32050800005,戊,320508,正常\nH3205,己,320500,正常\n";
    let report = secured.load_institutions("1.csv", &[HEADINGS, rows].concat(), 3).await;
    assert_eq!(counts(&report), [2, 0, 5]);
    check_reasons(
        &report,
        &["nor its city", "not one of province 32", "contradict", "contradict", "eleven digits"],
    );
    let first = json!([["H32050800001", "320500", true], ["P32010000002", "320100", false]]);
    assert_eq!(secured.institutions().await, first);

    // A file changes only what it names.
    let without_status = "institution,area\nP32010000002,320102\nH32050800001,320100\n";
    let report = secured.load_institutions("2.csv", without_status, 3).await;
    assert_eq!(counts(&report), [0, 1, 1]);
    check_reasons(&report, &["move-institution"]);
    let unknown_status = "institution,area,协议状态\nH32050800001,320500,终止\n";
    secured.load("32", "institutions", "3.csv", unknown_status, &[]).await.failed(2, "协议状态");
    secured.load("320500", "institutions", "2.csv", without_status, &[]).await.failed(2, "by their province");
    assert_eq!(secured.institutions().await, first);

    let rows = "H32050800001,甲,320508,暂停\nP32010000002,乙,320100,正常\n";
    assert_eq!(counts(&secured.load_institutions("4.csv", &[HEADINGS, rows].concat(), 0).await), [2, 0, 0]);
    let second = json!([["H32050800001", "320500", false], ["P32010000002", "320100", true]]);
    assert_eq!(secured.institutions().await, second);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_of_many_pages_has_each_institution_once() {
    let secured = Secured::with_areas().await;
    let codes: Vec<String> = (0..1_001).map(|number| format!("P320500{number:05}")).collect();
    let table = codes.iter().fold("institution,area\n".to_owned(), |table, code| table + code + ",320500\n");
    assert_eq!(counts(&secured.load_institutions("many.csv", &table, 0).await), [1_001, 0, 0]);
    let listed = secured.institutions().await;
    let mut listed: Vec<&str> =
        listed.as_array().expect("a list").iter().filter_map(|row| row[0].as_str()).collect();
    listed.sort_unstable();
    assert_eq!(listed, codes);

    // A wrong column stops nobody, and neither does a void row beside a valid one.
    let stops = |count| {
        codes[..count]
            .iter()
            .fold("institution,area,status\n".to_owned(), |table, code| table + code + ",320500,0\n")
    };
    secured.load("32", "institutions", "stops.csv", stops(11), &[]).await.failed(8, "--max-ended 11");
    let history = "institution,area,vali_flag\nP32050000000,320500,0\nP32050000000,320500,1\n";
    assert_eq!(counts(&secured.load_institutions("history.csv", history, 0).await), [0, 1, 0]);
    let confirmed = secured.load("32", "institutions", "stops.csv", stops(11), &["--max-ended", "11"]).await;
    assert_eq!(counts(&confirmed.json(0)), [11, 0, 0]);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_institution_that_has_ended_is_stopped_whatever_was_loaded_before_or_after() {
    let secured = Secured::with_areas().await;
    let open = "institution,area,status\nP32010000002,320100,normal\n";
    let moved_and_ended = "institution,area,status\nP32010000002,320500,终止\n";
    secured.load_institutions("1.csv", open, 0).await;
    assert_eq!(counts(&secured.load_institutions("2.csv", moved_and_ended, 0).await), [1, 0, 0]);

    let path = secured.path("1.csv");
    File::open(&path)
        .and_then(|file| file.set_modified(SystemTime::now() - Duration::from_hours(3)))
        .expect("a file");
    secured.run("32", &["load", "institutions", &path]).await.failed(8, "is older than your last export");
    assert_eq!(secured.institutions().await, json!([["P32010000002", "320100", false]]));

    secured.load_institutions("copy.csv", open, 0).await;
    assert_eq!(counts(&secured.load_institutions("2.csv", moved_and_ended, 0).await), [1, 0, 0]);
    secured.cluster.node.shutdown().await;
}
