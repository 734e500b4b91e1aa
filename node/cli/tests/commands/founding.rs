//! The first steps with a new ledger: `gongji cluster check` and `gongji scheme start`.

use crate::family::{DAUGHTER, SUZHOU, populate, yuan};
use crate::program::{Secured, start_single_node};
use crate::single_node::{NODE, SingleNode};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_command_starts_the_scheme_by_the_clock_of_the_cluster() {
    let nation = Secured::with_policy(Default::default(), None).await;
    nation.cluster.later(Duration::from_secs(600));
    nation.issue("wang", "staff/national/wang.fang");
    nation.run("certs", &["status"]).await.done("next: gongji scheme start");
    let folder = tempfile::tempdir().expect("a folder");
    let key = new_key(&folder, "person.key").await;
    assert_eq!(
        nation.run("32", &["scheme", "start", "--province", "32", "--person-key", &key]).await.code,
        7
    );
    nation.run("wang", &["scheme", "start"]).await.failed(2, "--person-key FILE");
    let start = ["scheme", "start", "--person-key", &key];
    nation.run("wang", &start).await.done("344 areas were opened, and 32 provinces");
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
    cluster.gongji(["scheme", "start"]).await.failed(2, "already has money of province 32");
    assert!(!cluster.client.province("32").await.expect("a province").value.accounts_outside);
}

async fn new_key(folder: &tempfile::TempDir, name: &str) -> String {
    let path = folder.path().join(name).display().to_string();
    crate::program::gongji(["person", "new-key", "--out", &path]).await.done("");
    path
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_short_key_is_recorded_only_if_persons_have_ids_from_it() {
    const SHORT: &str = "short enough to be guessed";
    let (folder, cluster) = start_single_node().await;
    let key = folder.path().join("short.key").display().to_string();
    crate::person::write_key(&key, "x");
    for command in ["scheme key", "scheme start --person-key", "upgrade finalize --person-key"] {
        cluster.gongji(command.split(' ').chain([key.as_str()])).await.failed(2, SHORT);
    }
    assert!(cluster.client.person_keys().await.expect("keys").value.fingerprints.is_empty());

    populate(&cluster, yuan("500.00")).await;
    cluster.gongji(["scheme", "key", &key, &key]).await.failed(2, SHORT);
    let recorded = cluster.gongji(["scheme", "key", &key]).await.done("fingerprint");
    let used = crate::program::gongji(["person", "fingerprint", "--person-key", &key]).await.done("");
    for output in [recorded, used] {
        assert!(output.err.starts_with("warning: ") && output.err.contains(SHORT), "{output:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_key_changes_only_by_way_of_two_keys() {
    let (folder, cluster) = start_single_node().await;
    let old = new_key(&folder, "old.key").await;
    let new = new_key(&folder, "new.key").await;
    let recorded = async || cluster.client.person_keys().await.expect("keys").value.fingerprints;
    cluster.gongji(["scheme", "key", &old]).await.done("fingerprint");
    let first = recorded().await;

    cluster.gongji(["scheme", "key", &new]).await.failed(3, "gongji scheme key OLD NEW");
    cluster.gongji(["scheme", "start", "--person-key", &new]).await.failed(3, "another pseudonymisation key");
    assert_eq!(recorded().await, first);
    cluster.gongji(["scheme", "key", &old, &new]).await.done(&first[0]);
    let both = recorded().await;
    cluster.gongji(["scheme", "key", &new]).await.done("");
    assert_eq!(recorded().await, both[1..]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_ledger_has_the_policy_in_force_and_keeps_no_accounts_unasked() {
    let folder = tempfile::tempdir().expect("a folder");
    let node = node::Node::start(crate::single_node::settings(NODE, folder.path())).await.expect("it starts");
    let address = crate::single_node::address(&node);
    let voter = format!("{NODE}={},{}", node.peer_address(), node.api_address());
    crate::program::gongji(["cluster", "init", "--addr", &address, "--voter", &voter]).await.done("");
    let client = client::Client::connect([address.clone()]).await.expect("it listens");
    assert!(client.policy().await.expect("a policy").value.donor_binds_alone);

    let nation = client.acting_as(client::Caller::National);
    nation.register_area(SUZHOU).send().await.expect("answered").done().expect("done");
    let suzhou = client.acting_as(client::Caller::agency(SUZHOU));
    let enrolled = suzhou.enrol_person(DAUGHTER, client::Insurance::Employee, SUZHOU).send().await;
    enrolled.expect("answered").done().expect("done");
    let credited =
        suzhou.credit_account(DAUGHTER, yuan("1000.00"), "2027-01").send().await.expect("answered");
    assert!(
        matches!(credited, client::Outcome::Refused(refused) if refused.reason == client::Reason::KeepingNotChosen)
    );

    // Persons without money do not prevent the start.
    let key = new_key(&folder, "person.key").await;
    let start = ["scheme", "start", "--addr", &address, "--province", "32", "--person-key", &key];
    crate::program::gongji(start).await.done("1 provinces have changed");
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
