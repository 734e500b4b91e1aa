//! A cluster runs beside a restored copy of it: an old one that has come back, or the real one beside a
//! rehearsal.

use crate::family::{FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{gongji, start_single_node, text, wait_until, with_addresses};
use crate::restore::{create, save, start};
use crate::single_node::{NODE, SingleNode};
use client::{Caller, Client, Error, Outcome};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Gives the father a quota. Returns a backup with it.
async fn save_with_quota(cluster: &SingleNode, dir: &Path) -> PathBuf {
    populate(cluster, yuan("400.00")).await;
    bind(cluster, yuan("400.00")).await;
    save(cluster, dir).await
}

async fn pay(client: &Client, reference: &str) -> Result<Outcome, Error> {
    let hospital = client.acting_as(Caller::institution(HOSPITAL));
    hospital.settle(FATHER, HOSPITAL, yuan("10.00")).reference(reference).send().await
}

async fn has_paid(cluster: &SingleNode, reference: &str) -> bool {
    !cluster.client.find_payment(HOSPITAL, reference).await.expect("an answer").value.is_empty()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn programs_with_both_addresses_pay_a_quota_only_at_the_successor() {
    let (dir, first) = start_single_node().await;
    let backup = save_with_quota(&first, dir.path()).await;
    first.node.shutdown().await;
    // The old cluster is a restored one, too, because that has addresses before it starts.
    let old = with_addresses(NODE + 1, &dir.path().join("old"));
    create(&old, &["restore", "--from", text(&backup)]).await.done("new cluster ");
    let new = start(dir.path(), NODE + 2, &["restore", "--from", text(&backup)]).await;

    let client =
        Client::connect([format!("http://{}", old.listen_api), new.address()]).await.expect("a node answers");
    pay(&client, "first").await.expect("an answer").done().expect("done");
    let old = SingleNode::restart(old).await;
    pay(&client, "second").await.expect("an answer").done().expect("done");
    assert!(has_paid(&new, "first").await && has_paid(&new, "second").await);

    new.node.shutdown().await;
    let hurried = client.within(Duration::from_millis(500));
    wait_until("the old node is refused", async || {
        let unpaid = pay(&hurried.each_node().expect("addresses")[0], "third").await;
        assert!(!has_paid(&old, "third").await, "{unpaid:?}");
        unpaid.is_err_and(|error| error.to_string().contains("a restore has replaced: stop that node"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_program_follows_a_rehearsal_beside_the_real_cluster() {
    let (dir, real) = start_single_node().await;
    let backup = save_with_quota(&real, dir.path()).await;
    let rehearsal = with_addresses(NODE + 1, &dir.path().join("rehearsal"));
    let addresses = [real.address(), format!("http://{}", rehearsal.listen_api)];
    let running = Client::connect(&addresses).await.expect("a node answers");
    pay(&running, "before").await.expect("an answer").done().expect("done");
    create(&rehearsal, &["restore", "--from", text(&backup)]).await.done("new cluster ");
    let rehearsal = SingleNode::restart(rehearsal).await;

    let restarted = Client::connect_lazy(&addresses).expect("addresses");
    let failed_over = running.each_node().expect("addresses").remove(1);
    for client in [restarted, failed_over] {
        wait_until("the rivals are named", async || {
            let unpaid = pay(&client.within(Duration::from_millis(500)), "beside").await;
            assert!(!has_paid(&rehearsal, "beside").await, "{unpaid:?}");
            unpaid.is_err_and(|error| error.to_string().contains("remove the address of a rehearsal"))
        })
        .await;
    }
    gongji(["status", "--addr", &addresses.join(",")]).await.failed(9, "if the copy is a rehearsal");

    // Each works for those who have only its address.
    for cluster in [&real, &rehearsal] {
        pay(&cluster.client, "alone").await.expect("an answer").done().expect("done");
        assert!(has_paid(cluster, "alone").await);
    }
}
