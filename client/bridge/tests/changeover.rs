//! A province takes its accounts over with quotas in force, works, loses things, and goes back.

use crate::nation::{Nation, refund};
use crate::province::{Province, accounts, book};
use crate::{WAIT_TIMEOUT, mistakes, run, until};
use client::v1::transaction::Call;
use client::v1::{self, ApplicationState, DeclineReason};
use client::{Caller, Success};
use rustix::process::Signal;
use std::collections::BTreeSet;
use workload::Family;

/// The three families of a province. Each donor has 1000.00 in the ledger, and a quota of 400.00.
struct Story<'a> {
    nation: &'a Nation,
    province: &'a Province,
    /// Her book has 1000.00, too.
    rich: &'a Family,
    /// Her book has only 100.00.
    poor: &'a Family,
    /// Her book does not know her.
    unknown: &'a Family,
}

impl Story<'_> {
    async fn is_declined(&self, family: &Family, fen: u64, reason: DeclineReason) {
        let everybody = &self.nation.everybody;
        let application = everybody.await_application(&everybody.apply(family, fen).await).await;
        assert_eq!((application.state(), application.reason()), (ApplicationState::Declined, reason));
    }

    /// Returns a refund, which the ledger retains for the rest of the story.
    async fn take_over(&self) -> Success {
        let Story { nation, province, rich, poor, unknown } = *self;
        province.open([&rich.donor], 100_000).await;
        province.open([&poor.donor], 10_000).await;
        province.fails("run", 9, "gongji-bridge take-over").await;
        province.fails("take-over", 9, "are not outside").await;
        nation.everybody.set_account_keeping(province.code, true, 600).await;
        // The book hears of this payment and its refund from the bridge, although they come before the
        // take-over.
        let paid = nation.everybody.pay(rich, 7_000).await;
        let refunded = nation.everybody.done(refund(rich, &paid, 2_000)).await;

        // The first attempt is killed after it has listed the accounts, while it waits for an account that
        // somebody has locked.
        let mut other = province.database.connect().await;
        other.script("START TRANSACTION").await.expect("a transaction");
        other.script("UPDATE book_accounts SET minimum = 1").await.expect("locks");
        let mut first = province.spawn("take-over");
        until("the list", async || {
            first.stderr().contains("the accounts are listed") || first.try_wait().is_some()
        })
        .await;
        first.kill();
        other.script("ROLLBACK").await.expect("the end");

        let stderr = province.fails("take-over", 8, "refused calls for 2 accounts").await;
        assert!(!stderr.contains(&poor.donor) && !stderr.contains(&unknown.donor), "{stderr}");
        let rows = other
            .query("SELECT person, action, amount, answer FROM gongji_waiting ORDER BY answer", &[])
            .await;
        let rows: Vec<String> = rows.expect("the calls").iter().map(|row| row.0.join(" ")).collect();
        let wanted = [(unknown, "ACCOUNT_UNKNOWN"), (poor, "BALANCE_EXCEEDED")];
        assert_eq!(rows, wanted.map(|(family, answer)| format!("{} freeze 40000 {answer}", family.donor)));
        province.await_balance(&rich.donor, 95_000, 35_000).await;
        let ledger = accounts(&nation.everybody.client, province.code).await;
        assert!(ledger.values().all(|row| row.available == "0.00" && row.debited == "600.00"), "{ledger:?}");
        refunded
    }

    async fn work(&self) {
        let Story { nation, province, rich, poor, unknown } = *self;
        let everybody = &nation.everybody;
        let mut bridge = province.run().await;
        // Quotas without cover do not pay.
        until("two uncovered accounts", async || bridge.metric("uncovered_accounts").await == 2.0).await;
        assert!(bridge.get("/readyz").await.contains("cover"));
        self.is_declined(poor, 100, DeclineReason::AccountBlocked).await;
        let bill = workload::settle(&poor.beneficiary, &workload::hospital(poor.area), 3_000);
        let outcome = everybody.ask(bill).await;
        assert_eq!(
            accounts(&everybody.client, province.code).await[&poor.donor].reserved,
            "400.00",
            "{outcome:?}"
        );

        // The refused freezes are put right: one quota ends, and the other account is opened.
        everybody.done(workload::release(&poor.donor, &poor.relation)).await;
        province.await_balance(&poor.donor, 10_000, 0).await;
        province.await_row("SELECT COUNT(*) FROM gongji_accounts WHERE waiting > 0", &["1"]).await;
        province.open([&unknown.donor], 50_000).await;
        assert!(province.succeeds("take-over").await.contains("750.00 yuan of 2 accounts"));
        province.await_balance(&unknown.donor, 50_000, 40_000).await;
        province.await_idle(&everybody.client).await;

        // The owner spends all that is not frozen, and not a fen more.
        let mut database = province.database.connect().await;
        assert_eq!(book(&mut database, "book_pay", &unknown.donor, 10_001).await, Ok(false));
        assert_eq!(book(&mut database, "book_pay", &unknown.donor, 10_000).await, Ok(true));
        self.is_declined(unknown, 1, DeclineReason::BalanceExceeded).await;
        province.sql("UPDATE book_accounts SET minimum = 40000").await;
        self.is_declined(rich, 20_001, DeclineReason::BelowFloor).await;
        assert_eq!(
            everybody.await_application(&everybody.apply(rich, 5_000).await).await.state(),
            ApplicationState::Funded
        );
        province.await_balance(&rich.donor, 95_000, 40_000).await;

        until("a good health check", async || bridge.get("/readyz").await.contains("200 OK")).await;
        let metrics = bridge.get("/metrics").await;
        for document in [
            include_str!("../../../docs/province/bridge-watch.md"),
            include_str!("../../../docs/monitoring/bridge-alerts.yml"),
        ] {
            let words = document.split([' ', '`', '(', '[', '{', '\n']);
            let names: BTreeSet<&str> = words.filter(|word| word.starts_with("gongji_bridge_")).collect();
            assert!(
                !names.is_empty() && names.iter().all(|name| metrics.contains(name)),
                "one of {names:?} is not in {metrics}"
            );
        }
        bridge.server.signal(Signal::TERM);
        let exit = bridge.server.wait(WAIT_TIMEOUT).await;
        assert!(exit.code == Some(0) && !exit.stderr.contains(&poor.donor), "{exit}");
    }

    /// The province's own counter funds an application while the bridge is down, and one quota without any.
    async fn fund_at_the_counter(&self) {
        let Story { nation, province, rich, .. } = *self;
        let everybody = &nation.everybody;
        let agency = Caller::province(province.code);
        let application = everybody.apply(rich, 1_000).await;
        province
            .sql(&format!("UPDATE book_accounts SET frozen = frozen + 3000 WHERE person = '{}'", rich.donor))
            .await;
        let fund = v1::FundApplication { application, reference: "counter-1".into() };
        everybody.done((agency.clone(), Call::FundApplication(fund))).await;
        let relation = rich.relation.clone();
        let amount = "20.00".into();
        let reference = "counter-2".into();
        everybody
            .done((
                agency.clone(),
                Call::FundQuota(v1::FundQuota { relation, amount, reference, ..Default::default() }),
            ))
            .await;
        // This funding stands for one whose freeze the database has lost.
        let application = everybody.apply(rich, 2_000).await;
        let fund =
            v1::FundApplication { reference: bridge::call::funding_reference(&application), application };
        everybody.done((agency, Call::FundApplication(fund))).await;
        let _bridge = province.run().await;
        province.await_idle(&everybody.client).await;
        province.await_balance(&rich.donor, 95_000, 45_000).await;
        assert_eq!(province.assert_reconciled(nation).await, 85_000);
        let sql = "SELECT CONCAT(body) FROM gongji_events WHERE kind = 'quota_funded' ORDER BY log_index DESC LIMIT 1";
        let row = province.database.connect().await.row(sql, &[]).await.expect("an event");
        let body: serde_json::Value = serde_json::from_str(&row.text(0)).expect("JSON");
        assert_eq!(body["event"]["quota_funded"]["amount"], "20.00");
    }

    /// The feed cannot go on, and a payment is lost with it. The list of accounts shows it.
    async fn recover(&self) {
        let Story { nation, province, rich, .. } = *self;
        nation.everybody.pay(rich, 5_000).await;
        province.sql("UPDATE gongji_cursor SET next_index = next_index + 1000000").await;
        province.fails("run", 9, "but the ledger ends at").await;
        province.sql("UPDATE gongji_cursor SET cluster = 'another'").await;
        province.fails("run", 9, "another cluster").await;
        province.fails("take-over", 9, "another cluster").await;
        province.succeeds("take-over --again").await;
        province.await_balance(&rich.donor, 90_000, 40_000).await;
        assert_eq!(province.assert_reconciled(nation).await, 80_000);
    }

    /// The province leaves, comes back with one quota, and then lets the ledger keep its accounts.
    async fn go_back(&self, refunded: &Success) {
        let Story { nation, province, rich, unknown, .. } = *self;
        let everybody = &nation.everybody;
        province.fails("hand-back", 9, "are not inside").await;
        province
            .fails("leave --end-relations", 8, "2 relations have ended, but the ledger still holds 20.00")
            .await;
        let reverse = v1::Reverse { original: refunded.request_id.to_string() };
        everybody.done((Caller::institution(workload::hospital(rich.area)), Call::Reverse(reverse))).await;
        province.succeeds("leave --end-relations").await;
        province.await_balance(&rich.donor, 88_000, 0).await;
        province.await_balance(&unknown.donor, 40_000, 0).await;

        let mut bridge = province.run().await;
        let mut rich = rich.clone();
        rich.relation = everybody.done(rich.propose()).await.relation().expect("a relation").into();
        everybody.done(workload::accept(&rich.beneficiary, &rich.relation)).await;
        self.is_declined(&rich, 100, DeclineReason::Other).await;
        province.succeeds("take-over").await;
        assert_eq!(
            everybody.await_application(&everybody.apply(&rich, 30_000).await).await.state(),
            ApplicationState::Funded
        );

        everybody.set_account_keeping(province.code, false, 600).await;
        // The ledger keeps the account now, so the book does not get this payment.
        everybody.pay(&rich, 1_000).await;
        for _ in 0..2 {
            province.succeeds("hand-back").await;
            province.await_balance(&rich.donor, 58_000, 0).await;
        }
        assert_eq!(accounts(&everybody.client, province.code).await[&rich.donor].reserved, "290.00");
        let exit = bridge.server.wait(WAIT_TIMEOUT).await;
        assert!(exit.code == Some(9) && exit.stderr.contains("handed back"), "{exit}");

        // The book takes the account over again, with what the ledger still holds.
        province
            .sql(&format!("UPDATE book_accounts SET balance = 87000 WHERE person = '{}'", rich.donor))
            .await;
        everybody.set_account_keeping(province.code, true, 600).await;
        province.succeeds("take-over").await;
        assert_eq!(province.assert_reconciled(nation).await, 29_000);
    }
}

#[test]
#[ignore = "needs database servers"]
fn a_province_takes_its_accounts_over_and_goes_back() {
    run(async |seed| {
        let (nation, provinces) = Province::start_both(1).await;
        let families = &nation.families(seed, 6, 100_000, 40_000).await;
        let nation = &nation;
        let stories = provinces.iter().enumerate().map(async |(index, province)| {
            let [rich, poor, unknown] = [0, 2, 4].map(|number| &families[number + index]);
            let story = Story { nation, province, rich, poor, unknown };
            mistakes::are_found_by_the_check(nation, province).await;
            let refunded = story.take_over().await;
            story.work().await;
            story.fund_at_the_counter().await;
            story.recover().await;
            story.go_back(&refunded).await;
        });
        futures::future::join_all(stories).await;
        nation.audit();
    });
}
