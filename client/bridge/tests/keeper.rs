//! A client lets the ledger keep the accounts by mistake, and then takes that back. Only a hand-back empties
//! a book.

use crate::either::Either;
use crate::nation::{Nation, refund};
use crate::province::Running;
use crate::{run, until};
use bridge::settings::Dialect;
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{self, ApplicationState};
use workload::Family;

/// Waits until the service has said that it books nothing, and has named the two ways on.
async fn await_alarm(bridge: &Running) {
    until("the gauge", async || bridge.metric("ledger_keeps_accounts").await == 1.0).await;
    until("the log", async || bridge.server.stderr().contains("so the bridge books nothing")).await;
    let readiness = bridge.get("/readyz").await;
    assert!(readiness.contains(" 503 "), "{readiness}");
    for text in [readiness, bridge.server.stderr()] {
        assert!(text.contains("--outside") && text.contains("gongji-bridge hand-back"), "{text}");
    }
}

/// Each donor has 1000.00, and a quota of 400.00.
async fn heals(nation: &Nation, province: &Either, paying: &Family, releasing: &Family) {
    let everybody = &nation.everybody;
    let code = province.code();
    province.take_over(nation, &[&paying.donor, &releasing.donor]).await;
    let bridge = province.run().await;
    let earlier = everybody.pay(paying, 5_000).await;
    province.await_balance(&paying.donor, 95_000, 35_000).await;

    everybody.set_account_keeping(code, false, 600).await;
    await_alarm(&bridge).await;
    everybody.pay(paying, 10_000).await;
    everybody.done(refund(paying, &earlier, 2_000)).await;
    everybody.done(workload::release(&releasing.donor, &releasing.relation)).await;
    // A service that starts meanwhile waits, too.
    drop(bridge);
    let bridge = province.run().await;
    await_alarm(&bridge).await;
    province.await_balance(&paying.donor, 95_000, 35_000).await;
    province.await_balance(&releasing.donor, 100_000, 40_000).await;

    everybody.set_account_keeping(code, true, 600).await;
    province.await_balance(&paying.donor, 87_000, 27_000).await;
    province.await_balance(&releasing.donor, 100_000, 0).await;
    let application = everybody.await_application(&everybody.apply(paying, 3_000).await).await;
    assert_eq!(application.state(), ApplicationState::Funded);
    province.assert_agrees(nation, &bridge).await;

    // The same happens while no service runs.
    drop(bridge);
    everybody.set_account_keeping(code, false, 600).await;
    everybody.pay(paying, 1_000).await;
    everybody.set_account_keeping(code, true, 600).await;
    let bridge = province.run().await;
    province.await_balance(&paying.donor, 86_000, 29_000).await;
    province.assert_agrees(nation, &bridge).await;

    // A balance that was loaded meanwhile is in the book already.
    drop(bridge);
    everybody.set_account_keeping(code, false, 600).await;
    let balance = v1::BookCredit {
        person: paying.donor.clone(),
        amount: "570.00".into(),
        kind: v1::CreditKind::OpeningBalance.into(),
        reference: "opening/1".into(),
        ..Default::default()
    };
    everybody.done((Caller::province(code), Call::BookCredit(balance))).await;
    everybody.set_account_keeping(code, true, 600).await;
    province.expect("run", 9, "may have credited money").await;
    province.await_balance(&paying.donor, 86_000, 29_000).await;
}

#[test]
#[ignore = "needs database servers"]
fn a_book_keeps_its_money_while_the_ledger_keeps_the_accounts_by_mistake() {
    run(async |seed| {
        let (nation, [by_http, with_procedures]) = Either::start_both(Dialect::Postgresql).await;
        let families = nation.families(seed, 4, 100_000, 40_000).await;
        tokio::join!(
            heals(&nation, &by_http, &families[0], &families[2]),
            heals(&nation, &with_procedures, &families[1], &families[3])
        );
    });
}

#[test]
#[ignore = "needs database servers"]
fn a_restore_while_the_ledger_keeps_the_accounts_empties_no_book() {
    run(async |seed| {
        let (mut nation, provinces) = Either::start_both(Dialect::Mysql).await;
        let families = nation.families(seed, 2, 100_000, 40_000).await;
        for (province, family) in provinces.iter().zip(&families) {
            province.take_over(&nation, &[&family.donor]).await;
            nation.everybody.set_account_keeping(province.code(), false, 600).await;
            nation.everybody.pay(family, 1_000).await;
        }
        let backup = nation.save_backup();
        nation.restore(&backup).await;
        for (province, family) in provinces.iter().zip(&families) {
            await_alarm(&province.run().await).await;
            // The restored nodes lack the feed from before the backup, which may have had a credit.
            nation.everybody.set_account_keeping(province.code(), true, 600).await;
            province.expect("run", 9, "may have credited money").await;
            province.await_balance(&family.donor, 100_000, 40_000).await;
        }
    });
}
