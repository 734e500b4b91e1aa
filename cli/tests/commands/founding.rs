//! The first steps with a new ledger: `gongji cluster check` and `gongji scheme start`.

use crate::family::{populate, yuan};
use crate::program::{Secured, start_single_node};
use crate::single_node::{NODE, SingleNode};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_command_starts_the_scheme_by_the_clock_of_the_cluster() {
    let nation = Secured::new().await;
    nation.cluster.later(Duration::from_secs(600));
    nation.issue("wang", "staff/national/wang.fang");
    nation.run("certs", &["status"]).await.done("next: gongji scheme start");
    assert_eq!(nation.run("32", &["scheme", "start", "--province", "32"]).await.code, 7);
    nation.run("wang", &["scheme", "start"]).await.done("344 areas were opened, and 32 provinces");
    nation.run("wang", &["scheme", "start"]).await.done("stays as it is");
    assert!(!nation.run("certs", &["status"]).await.out.contains("scheme start"));
    let terms = ["send", "set-area-terms", "--area", "320500", "--effective", "now", "--terms-floor", "20"];
    nation.run("32", &terms).await.done("");

    let client = nation.cluster.national();
    nation.cluster.done(client.register_area("329900")).await;
    assert!(client.policy().await.expect("a policy").value.donor_binds_alone);
    assert!(client.province("41").await.expect("a province").value.accounts_outside);
    let area = client.area("320500").await.expect("an area").value;
    assert!(area.open && area.terms.is_some_and(|terms| terms.floor == "20.00"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_with_accounts_is_not_changed_over() {
    let (_dir, cluster) = start_single_node().await;
    populate(&cluster, yuan("500.00")).await;
    cluster.gongji(["scheme", "start"]).await.failed(2, "already has persons of province 32");
    assert_eq!(cluster.client.province("32").await.expect("a province").value.keeping_versions, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_of_another_cluster_is_no_member_even_with_the_same_id() {
    let (_dir, cluster) = start_single_node().await;
    let (_other_dir, other) = start_single_node().await;
    let check = async |role: &str, one: &SingleNode| {
        let member = format!("{NODE}={},{}", one.node.peer_address(), one.node.api_address());
        cluster.gongji(["cluster", "check", role, &member]).await
    };
    check("--voter", &cluster).await.done("as intended");
    check("--voter", &other).await.failed(9, "is in cluster");
    let output = check("--learner", &cluster).await;
    assert!(output.code == 8 && output.out.starts_with("gongji cluster demote"), "{output:?}");
}
