//! Forbidden attempts enter the audit log, and cannot flood it.

use crate::nation::{Nation, PERSON};
use client::Caller;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forbidden_attempt_has_one_line_however_often_it_is_made() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let bridge = nation.client(&node, &["bridge/32"]).acting_as(Caller::province("32"));
    for _ in 0..20 {
        bridge.balances(PERSON).await.expect_err("no job of a bridge");
        bridge.register_death(PERSON).send().await.expect_err("no job of a bridge");
    }
    node.shutdown().await;
    let (lines, _) = node::health::audit_log::read(&nation.path("data")).expect("an audit log");
    for attempt in ["try register_death", "try /gongji.v1.Query/GetBalances"] {
        let count = lines.iter().filter(|line| line.contains("bridge/32") && line.contains(attempt)).count();
        // The next ten minutes may have begun meanwhile.
        assert!((1..=2).contains(&count), "{attempt}: {lines:?}");
    }
}
