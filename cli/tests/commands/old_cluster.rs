//! An old cluster comes back beside its restored successor.

use crate::family::{FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{gongji, start_single_node, text};
use crate::restore::{save, start};
use crate::single_node::{NODE, address};
use client::{Caller, Client};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn programs_with_both_addresses_pay_a_quota_only_at_the_successor() {
    let (dir, old) = start_single_node().await;
    populate(&old, yuan("400.00")).await;
    bind(&old, yuan("400.00")).await;
    let backup = save(&old, dir.path()).await;
    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&backup)]).await;
    new.done(new.national().register_area("320300")).await;
    let addresses = [address(&old.node), address(&new.node)];

    let client = Client::connect(&addresses).await.expect("a node answers");
    let hospital = client.acting_as(Caller::institution(HOSPITAL));
    new.done(hospital.settle(FATHER, HOSPITAL, yuan("400.00")).reference("first")).await;
    for (cluster, payments) in [(&old, 0), (&new, 1)] {
        assert_eq!(
            cluster.client.find_payment(HOSPITAL, "first").await.expect("an answer").value.len(),
            payments
        );
    }
    let found = gongji(["query", "area", "320300", "--addr", &addresses.join(",")]).await.done("320300");
    assert!(found.err.contains("a restore has replaced: stop that node"), "{found:?}");

    new.node.shutdown().await;
    let again = hospital.within(std::time::Duration::from_millis(500));
    let unpaid = again.settle(FATHER, HOSPITAL, yuan("400.00")).reference("second").send().await;
    let paid = old.client.find_payment(HOSPITAL, "second").await.expect("an answer").value;
    assert!(paid.is_empty(), "{unpaid:?}");
}
