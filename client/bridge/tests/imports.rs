//! Both kinds of bridge freeze the quotas that `gongji load bindings` funds without a freeze.

use crate::either::Either;
use crate::http::taken_over;
use crate::nation::Nation;
use crate::{run, until};
use bridge::settings::Dialect;
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{FundQuota, SetCoverage};
use workload::Family;

/// Sends what the load sends for a quota of 400.00.
async fn import(nation: &Nation, province: &str, family: &Family) {
    let mark = SetCoverage { person: family.donor.clone(), covered: false };
    let funding = FundQuota {
        relation: family.relation.clone(),
        amount: "400.00".into(),
        reference: format!("opening/{}", family.relation),
        ..Default::default()
    };
    for call in [Call::SetCoverage(mark), Call::FundQuota(funding)] {
        nation.everybody.done((Caller::province(province), call)).await;
    }
}

async fn is_uncovered(nation: &Nation, family: &Family) -> bool {
    let donor = nation.everybody.client.person(&family.donor).await.expect("the donor").value;
    donor.account.expect("an account").uncovered
}

/// Each donor has 1000.00, and a quota of 10.00.
async fn freezes_imports(nation: &Nation, province: &Either, [early, late, blocked]: [&Family; 3]) {
    let everybody = &nation.everybody;
    province.go_outside(nation, &[&early.donor, &late.donor, &blocked.donor], 1_000).await;
    import(nation, province.code(), early).await;
    province.expect("take-over", 0, "taken over").await;
    province.set_blocked(&blocked.donor, true).await;
    import(nation, province.code(), late).await;
    import(nation, province.code(), blocked).await;

    let bridge = province.run().await;
    for family in [early, late] {
        province.await_balance(&family.donor, 100_000, 41_000).await;
        until("the end of the mark", async || !is_uncovered(nation, family).await).await;
        everybody.pay(family, 41_000).await;
        province.await_balance(&family.donor, 59_000, 0).await;
    }
    until("the refusal", async || bridge.metric("refused_accounts").await == 1.0).await;
    until("the mark", async || is_uncovered(nation, blocked).await).await;
    province.await_balance(&blocked.donor, 100_000, 1_000).await;
    province.set_blocked(&blocked.donor, false).await;
    province.await_balance(&blocked.donor, 100_000, 41_000).await;
    province.assert_agrees(nation, &bridge).await;
}

#[test]
#[ignore = "needs database servers"]
fn an_imported_quota_pays_only_money_that_the_book_has_frozen() {
    run(async |seed| {
        let (nation, [by_http, with_procedures]) = Either::start_both(Dialect::Postgresql).await;
        let families = nation.families(seed, 6, 1_000, 1_000).await;
        tokio::join!(
            freezes_imports(&nation, &by_http, [0, 2, 4].map(|number| &families[number])),
            freezes_imports(&nation, &with_procedures, [1, 3, 5].map(|number| &families[number]))
        );
    });
}

#[test]
fn compare_names_a_refused_quota_as_uncovered_and_still_finds_other_differences() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 2).await;
        let [blocked, other] = &families[..] else { panic!("two donors") };
        province.book.lock().closed.insert(blocked.donor.clone());
        let bridge = province.run().await;
        import(&nation, "32", blocked).await;
        until("the refusal", async || bridge.metric("refused_accounts").await == 1.0).await;
        let row = format!("{},UNCOVERED,400.00,800.00,", blocked.donor);
        let output = province.expect(&["compare"], 0, &row).await;
        assert!(
            output.stdout.contains("quotas of 1 of 2 accounts") && output.stdout.contains("bridge-repair.md")
        );

        drop(bridge);
        nation.everybody.pay(other, 100).await;
        let output = province.expect(&["compare"], 8, "1 of 2 accounts differ").await;
        assert!(output.stdout.contains(&row) && output.stdout.matches("person,cause").count() == 1);
    });
}
