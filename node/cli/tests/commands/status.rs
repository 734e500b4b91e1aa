//! `gongji status` shows the daily exports.

use crate::program::Secured;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_province_sees_its_own_daily_exports_and_operators_see_all() {
    let secured = Secured::new().await;
    secured.cluster.done(secured.cluster.national().register_area("320500")).await;
    secured.issue("operator", "operator/41");
    secured.issue("national", "national");
    let report = async |who: &str, flags: &[&str]| {
        secured.run(who, &[&["send", "report-export", "--written-at", "now"], flags].concat()).await.done("");
    };
    report("320500", &["--table", "persons"]).await;
    report("32", &["--table", "book", "--failed"]).await;
    report("32", &["--table", "bindings"]).await;
    report("41", &["--table", "institutions"]).await;

    let exports = async |who: &str| -> Vec<Value> {
        let status = secured.run(who, &["status", "-o", "json"]).await.json(0);
        let exports = status["exports"].as_array().expect("a list").iter();
        let row = |export: &Value| {
            json!([
                export["office"],
                export["table"],
                export["succeeded_at"].is_string(),
                export["failed_at"].is_string()
            ])
        };
        exports.map(row).collect()
    };
    let all = [
        json!(["320500", "EXPORT_TABLE_PERSONS", true, false]),
        json!(["32", "EXPORT_TABLE_PERSONS", true, false]),
        json!(["41", "EXPORT_TABLE_INSTITUTIONS", true, false]),
        json!(["32", "EXPORT_TABLE_BOOK", false, true]),
    ];
    assert_eq!(exports("operator").await, all);
    assert_eq!(exports("national").await, all);
    assert_eq!(exports("41").await, all[2..3]);
    assert_eq!(exports("32").await.len(), 3);
    secured.run("32", &["status"]).await.done("none yet, FAILED 20");
    secured.run("operator", &["status"]).await.done("FAILED at 1: 32");

    report("32", &["--table", "book"]).await;
    assert_eq!(exports("32").await[2], json!(["32", "EXPORT_TABLE_BOOK", true, false]));
    secured.cluster.node.shutdown().await;
}
