//! `gongji bench` with each load, on a schedule, and with a delay.

use crate::program::{gongji, start_single_node};
use serde_json::Value;

#[tokio::test(flavor = "multi_thread")]
async fn each_load_is_done_on_the_accounts_that_it_is_for() {
    for (flags, is_external) in [("", true), (" --mix settle=70,refund=20,set_quota=10", false)] {
        let (_dir, cluster) = start_single_node().await;
        let line = format!("bench --couples 50 --clients 4 --warm-up 0 --seconds 1 -o json{flags}");
        let found = cluster.gongji(line.split(' ')).await.json(0);
        assert!(found["done"].as_u64() > Some(0) && found["done"] == found["transactions"], "{found}");
        let province = cluster.gongji(["query", "province", "32", "-o", "json"]).await.json(0).to_string();
        assert_eq!(province.contains(r#""outside":true"#), is_external, "{province}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rate_is_kept_and_waiting_counts_as_latency() {
    let (_dir, cluster) = start_single_node().await;
    let bench = async |flags: &str| {
        let line = format!("bench --couples 5 --warm-up 0 --seconds 2 -o json {flags}");
        cluster.gongji(line.split(' ')).await.json(0)
    };
    let number = |value: &Value| value.as_f64().expect("a number");

    let slow = bench("--rate 10").await;
    assert!((1.0..=20.0).contains(&number(&slow["transactions"])), "{slow}");
    assert_eq!((number(&slow["rate"]), number(&slow["overdue"])), (10.0, 0.0), "{slow}");

    // One caller cannot keep up. Its last call was due in the first moments.
    let late = bench("--rate 10000000 --clients 1").await;
    assert!(number(&late["overdue"]) > 1e7 && number(&late["latency_ms"]["max"]) > 1_500.0, "{late}");

    gongji(["bench", "--rate", "0"]).await.failed(2, "--rate");
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_delay_each_payment_waits_for_the_way_to_a_follower_and_back() {
    let dir = tempfile::tempdir().expect("a folder");
    let line = "bench --delay 60 --clients 1 --couples 5 --warm-up 0 --seconds 2 -o json --dir";
    let found = gongji(line.split(' ').chain(dir.path().to_str())).await.json(0);
    assert!(found["latency_ms"]["p50"].as_f64().is_some_and(|p50| p50 >= 120.0), "{found}");
    assert_eq!(found["digests_equal"], true, "{found}");

    gongji(["bench", "--delay", "5", "--addr", "127.0.0.1:1"]).await.failed(2, "--delay");
}
