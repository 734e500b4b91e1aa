//! The ledger retains the money of a refund that can be undone, and both kinds of book keep it frozen for so
//! long.

use crate::either::Either;
use crate::nation::{Nation, refund};
use crate::run;
use bridge::settings::Dialect;
use client::v1::transaction::Call;
use client::v1::{self, CancellationStep};
use client::{Caller, Success};
use futures::future::join_all;
use std::time::SystemTime;
use workload::Family;

async fn at_hospital(nation: &Nation, family: &Family, call: Call) {
    nation.everybody.done((Caller::institution(workload::hospital(family.area)), call)).await;
}

async fn track(nation: &Nation, family: &Family, paid: &Success, step: CancellationStep) {
    let payment = paid.settled().expect("a payment").payment.clone();
    let step =
        v1::TrackCancellation { payment, reference: "C-1".into(), step: step.into(), ..Default::default() };
    at_hospital(nation, family, Call::TrackCancellation(step)).await;
}

/// Returns a payment of 70.00 that stands.
async fn undo_refunds(nation: &Nation, province: &Either, family: &Family) -> Success {
    let everybody = &nation.everybody;
    let donor = &family.donor;
    province.take_over(nation, &[donor]).await;
    let bridge = province.run().await;
    let cancelled = everybody.pay(family, 12_000).await;
    let paid = everybody.pay(family, 7_000).await;

    // The debit for the ended quota is done, and leaves the refund.
    let refunded = everybody.done(refund(family, &paid, 2_500)).await;
    everybody.done(workload::release(donor, &family.relation)).await;
    province.await_balance(donor, 83_500, 2_500).await;
    province.assert_agrees(nation, &bridge).await;

    // No debit gets this one.
    track(nation, family, &cancelled, CancellationStep::Sent).await;
    province.assert_agrees(nation, &bridge).await;
    province.await_balance(donor, 95_500, 14_500).await;
    assert_eq!(bridge.metric("errors_total{source=\"outbox\"}").await, 0.0);

    // A list has the retained money as available, and the command does not wait for it.
    drop(bridge);
    province.list_again("145.00 yuan").await;
    let _bridge = province.run().await;

    track(nation, family, &cancelled, CancellationStep::Failed).await;
    at_hospital(nation, family, Call::Reverse(v1::Reverse { original: refunded.request_id.to_string() }))
        .await;
    province.await_balance(donor, 81_000, 0).await;
    paid
}

#[test]
#[ignore = "needs database servers"]
fn a_refund_that_is_undone_after_the_relation_has_ended_leaves_the_book_as_it_was() {
    run(async |seed| {
        let (nation, provinces) = Either::start_both(Dialect::Postgresql).await;
        let families = nation.families(seed, 2, 100_000, 40_000).await;
        let stories = || provinces.iter().zip(&families);
        let payments =
            join_all(stories().map(|(province, family)| undo_refunds(&nation, province, family))).await;

        // A refund that stands is unfrozen when its request is forgotten.
        let everybody = &nation.everybody;
        let bridges = join_all(provinces.iter().map(Either::run)).await;
        let policy = everybody.client.policy().await.expect("a policy").value;
        let policy = Some(v1::Policy { request_window_ms: 4_000, ..policy });
        let setting = |from: SystemTime| {
            Call::SetPolicy(v1::SetPolicy { effective: Some(from.into()), policy: policy.clone() })
        };
        everybody.set_soon(Caller::National, setting).await;
        for (family, paid) in families.iter().zip(&payments) {
            everybody.done(refund(family, paid, 1_000)).await;
        }
        for ((province, family), bridge) in stories().zip(&bridges) {
            province.await_balance(&family.donor, 82_000, 0).await;
            province.assert_agrees(&nation, bridge).await;
        }
    });
}
