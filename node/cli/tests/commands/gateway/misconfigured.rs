//! A gateway with another province's certificate, another key, or with a wrong clock, moves no wrong money.

use super::process::{GatewayProcess, KEY, command, configure, platform, post, record_key, section};
use crate::family::{FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::Secured;
use crate::single_node::SingleNode;
use client::Caller;
use node::host::clock::Clock;
use serde_json::{Value, json};
use std::path::Path;
use std::time::UNIX_EPOCH;

const BILL: &str = "S1";
const HOUR_MS: i64 = 3_600_000;

/// A ledger in which the bill has aid, and a gateway with a certificate of this name. Its platform accepts
/// everything.
async fn start(clock: Clock, name: &str) -> (Secured, GatewayProcess) {
    let secured = Secured::with_clock(clock).await;
    let cluster = &secured.cluster;
    keep_in_ledger(cluster, "32").await;
    populate(cluster, yuan("500.00")).await;
    bind(cluster, yuan("100.00")).await;
    let settle = cluster.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan("10.00"));
    cluster.done(settle.bill(BILL).reference("M1")).await;

    secured.issue("gateway", name);
    let folder = secured.path("");
    configure(Path::new(&folder), &platform(None).await.0, "");
    let flags = ["--addr", &cluster.node.api_address().to_string(), "--certs", &secured.path("gateway")];
    let gateway = GatewayProcess::start_with(Path::new(&folder), &flags).await;
    (secured, gateway)
}

/// The request has the node's own time, which may differ from this machine's.
async fn keep_in_ledger(cluster: &SingleNode, province: &str) {
    cluster.done(cluster.national().set_account_keeping(province, UNIX_EPOCH, false)).await;
}

/// The time in China by the ledger's clock, as in "2026-12-01T10:00:00".
fn local_time(secured: &Secured) -> String {
    let shifted = secured.cluster.clock.now().plus_ms(8 * HOUR_MS.unsigned_abs());
    node::wire::stamp_to_proto(shifted).to_string()[..19].to_owned()
}

fn message(secured: &Secured, institution: &str, infno: &str, data: &Value) -> String {
    let msgid = format!("{institution}{}{infno}", local_time(secured).replace(['-', 'T', ':'], ""));
    post("", &json!({"infno": infno, "msgid": msgid, "input": {"data": data}}).to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_that_is_hidden_from_the_gateway_is_not_taken_for_none() {
    let (secured, gateway) = start(Clock::default(), "gateway/32").await;
    let day = &local_time(&secured)[..10];
    for (infno, data, outcome) in [
        ("2208", json!({"setl_id": BILL}), r#""infcode":-1"#),
        ("2601", json!({"omsgid": "M1", "oinfno": "2207"}), r#""infcode":-1"#),
        ("3203", json!({"begndate": day, "enddate": day, "acct_pay": 10}), r#""infcode":-1"#),
    ] {
        gateway.assert_response(message(&secured, HOSPITAL, infno, &data), &[outcome, "证书"]).await;
    }
    // An institution that the ledger does not know has never had aid.
    let unknown = message(&secured, "H41019999999", "2208", &json!({"setl_id": BILL}));
    gateway.assert_response(unknown, super::DONE).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_check_refuses_what_would_cost_aid() {
    let secured = Secured::with_clock(Clock::default()).await;
    let cluster = &secured.cluster;
    let folder = secured.path("");
    let folder = Path::new(&folder);
    configure(folder, "http://127.0.0.1:9", &section(folder, HOSPITAL, "secret"));
    secured.issue("henan", "gateway/41");
    secured.issue("jiangsu", "gateway/32");
    let assert_check = |certs: &str, code: i32, words: &str| {
        let address = cluster.node.api_address().to_string();
        let checked = command(folder, &["--check", "--addr", &address, "--certs", certs]).output();
        let checked = checked.expect("the program runs");
        let said = String::from_utf8_lossy(&checked.stderr);
        assert!(checked.status.code() == Some(code) && said.contains(words), "{checked:?}");
        assert_eq!(said.is_empty(), words.is_empty(), "{said}");
    };
    assert_check("jiangsu", 7, "gateway/41");
    assert_check("henan", 0, "person_key_file is not checked");
    record_key(cluster, "the key that is in force").await;
    assert_check("henan", 8, "another one than the ledger's");
    record_key(cluster, KEY).await;
    assert_check("henan", 0, "");

    keep_in_ledger(cluster, "41").await;
    assert_check("henan", 8, "money can be spent twice");
    let flags = ["--addr", &cluster.node.api_address().to_string(), "--certs", "henan"];
    GatewayProcess::start_with(folder, &flags)
        .await
        .wait_for_page("/metrics", &["accounts_kept_twice 1"])
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gateway_whose_clock_is_ahead_finishes_a_cancellation() {
    let clock = Clock::default();
    clock.set_offset_ms(-2 * HOUR_MS);
    let (secured, gateway) = start(clock, "gateway/41").await;
    let cancellation = message(&secured, HOSPITAL, "2208", &json!({"setl_id": BILL}));
    gateway.assert_response(cancellation, &[r#""infcode":0"#]).await;
    let payments = secured.cluster.client.find_payment(HOSPITAL, BILL).await.expect("a list").value;
    assert!(payments[0].cancellations[0].confirmed, "{payments:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_sandbox_plays_beside_a_scheme_that_has_started() {
    let (folder, cluster) = crate::program::start_single_node().await;
    let settings = folder.path().join("gateway.toml");
    std::fs::write(&settings, "listen = '127.0.0.1:0'\nmonitor.listen = '127.0.0.1:0'").expect("written");
    let sandbox = GatewayProcess::start(folder.path(), &cluster.address()).await;
    let message = json!({
        "infno": "9001", "msgid": format!("{HOSPITAL}202701050900000001"), "fixmedins_code": HOSPITAL,
        "mdtrtarea_admvs": "410100", "input": {"signIn": {"opter_no": "123"}},
    });
    let sign_in = post("", &message.to_string());
    sandbox.assert_response(sign_in.clone(), &[r#""infcode":0"#]).await;

    record_key(&cluster, KEY).await;
    sandbox.assert_response(sign_in, &[r#""infcode":-1"#, "upstream"]).await;
    let config = crate::program::text(&settings);
    for flags in [&["--listen", "127.0.0.1:0"][..], &["--config", config], &["--config", config, "--check"]] {
        cluster.gongji([&["gateway"], flags].concat()).await.failed(2, "it is not one for tests");
    }
}
