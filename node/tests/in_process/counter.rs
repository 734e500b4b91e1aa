//! The queries that are made at a counter, with the certificate of each role.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, month, today, yuan};
use crate::feed::Fixture;
use crate::single_node::SingleNode;
use client::v1::ledger_client::LedgerClient;
use client::v1::query_client::QueryClient;
use client::v1::{self as pb, ClearingStage, ObstacleKind, PaymentState, ReleaseCause};
use client::{Caller, CreditKind, DebitReason, DeclineReason, Side, Termination};
use std::collections::BTreeSet;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

fn hospital() -> String {
    format!("institution/{HOSPITAL}")
}

async fn pay(cluster: &SingleNode, amount: &str) -> String {
    let paid = cluster
        .done(cluster.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan(amount)))
        .await;
    paid.settled().expect("a payment").payment.clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ended_relation_is_found_by_its_persons_and_hidden_from_the_hospital() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let suzhou = scene.cluster.acting_as(Caller::agency(SUZHOU));
    let present = async || cluster.client.relations(FATHER, Side::Beneficiary).all().await.expect("a list");
    bind(cluster, yuan("100.00")).await;
    let first = present().await.remove(0).relation;
    cluster.done(suzhou.release_relation(&first)).await;
    bind(cluster, yuan("200.00")).await;
    let second = present().await.remove(0).relation;
    cluster.done(suzhou.terminate_insurance(DAUGHTER, Termination::Emigration)).await;
    assert_eq!(present().await, []);

    for (reader, person, side) in [(ZHENGZHOU, FATHER, Side::Beneficiary), (SUZHOU, DAUGHTER, Side::Donor)] {
        let pages = scene.reader(&format!("agency/{reader}")).relations(person, side).ended().page_size(1);
        let ended = pages.all().await.expect("a list");
        let listed: Vec<_> = ended
            .iter()
            .map(|binding| (&binding.relation, binding.release_cause(), binding.finished_at.is_some()))
            .collect();
        assert_eq!(listed, [(&second, ReleaseCause::Termination, true), (&first, ReleaseCause::Donor, true)]);
    }
    assert!(scene.reader(&hospital()).relations(FATHER, Side::Beneficiary).ended().all().await.is_err());
    assert!(scene.reader(&hospital()).spendable(FATHER, Some(HOSPITAL)).await.is_err());

    let payment = pay(cluster, "87.00").await;
    let own = (String::new(), ObstacleKind::NoOwnMoney);
    for (reader, expected) in [
        ("agency/410100".to_owned(), vec![own.clone(), (second, ObstacleKind::Ended)]),
        (hospital(), vec![own]),
    ] {
        let obstacles = scene.reader(&reader).payment(&payment).await.expect("it is shown").value.obstacles;
        assert_eq!(
            obstacles.iter().map(|obstacle| (obstacle.relation.clone(), obstacle.kind())).collect::<Vec<_>>(),
            expected
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_donor_finds_her_credits_debits_and_applications() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let suzhou = scene.cluster.acting_as(Caller::agency(SUZHOU));
    cluster.done(suzhou.book_credit(DAUGHTER, yuan("40.00"), CreditKind::Interest, "LX-1")).await;
    cluster.done(suzhou.debit_account(DAUGHTER, yuan("15.00"), DebitReason::Correction, "GZ-1")).await;
    bind(cluster, yuan("100.00")).await;
    scene.hold_externally().await;
    let app = scene.reader(&format!("platform:{DAUGHTER}"));
    let relation = app.relations(DAUGHTER, Side::Donor).all().await.expect("a list").remove(0).relation;
    let newest = async || app.applications(DAUGHTER).all().await.expect("a list").remove(0).application;
    cluster.done(app.set_quota(&relation, yuan("30.00"))).await;
    cluster.done(suzhou.decline_application(newest().await, DeclineReason::BelowFloor)).await;
    cluster.done(app.set_quota(&relation, yuan("20.00"))).await;
    cluster.done(suzhou.fund_application(newest().await, "DJ-1")).await;

    let applications = app.applications(DAUGHTER).page_size(1).all().await.expect("a list");
    let listed: Vec<_> =
        applications.iter().map(|application| (application.amount.as_str(), application.state())).collect();
    assert_eq!(listed, [("20.00", pb::ApplicationState::Funded), ("30.00", pb::ApplicationState::Declined)]);
    let bookings = app.bookings(DAUGHTER).page_size(2).all().await.expect("a list");
    let listed: Vec<_> =
        bookings.iter().map(|booking| format!("{} {}", booking.reference, booking.amount)).collect();
    assert_eq!(listed, ["DJ-1 20.00", "GZ-1 15.00", "LX-1 40.00"]);
    for stranger in ["agency/410100".to_owned(), format!("platform:{FATHER}"), hospital()] {
        let stranger = scene.reader(&stranger);
        assert!(stranger.bookings(DAUGHTER).all().await.is_err());
        assert!(stranger.applications(DAUGHTER).all().await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refund_counts_in_its_own_month_and_payments_are_listed_by_day_and_state() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let counter = scene.cluster.acting_as(Caller::institution(HOSPITAL));
    // No day ends before the first payments are made.
    crate::single_node::set(&cluster.clock, cluster.clock.now().day().next().start().0);
    bind(cluster, yuan("900.00")).await;
    let payment = pay(cluster, "650.00").await;
    let other = pay(cluster, "10.00").await;
    let first_day = today(cluster);
    let first_month = month(cluster);
    cluster.done(counter.refund(&payment).only(yuan("50.00"))).await;
    cluster.later(31 * DAY);
    // The ledger may have begun in the month before.
    let begun = cluster
        .node
        .state()
        .offline_reader()
        .expect("the state")
        .ledger
        .as_ref()
        .expect("it has begun")
        .clearing;
    for month in BTreeSet::from([node::wire::format_month(begun), first_month.clone()]) {
        cluster.done(cluster.national().close_period(month)).await;
    }
    cluster.done(counter.refund(&payment).only(yuan("250.00"))).await;
    let later = pay(cluster, "1.00").await;

    for (reader, stage) in
        [("agency/320500", ClearingStage::Unconfirmed), (&hospital(), ClearingStage::Closed)]
    {
        let found = scene.reader(reader).payment(&payment).await.expect("it is shown").value;
        let shares: Vec<_> = found
            .clearing
            .iter()
            .map(|line| (line.month.clone(), line.amount.as_str(), line.stage()))
            .collect();
        assert_eq!(
            shares,
            [(first_month.clone(), "600.00", stage), (month(cluster), "-250.00", ClearingStage::Open)]
        );
        assert_eq!(
            found.refunds.iter().map(|refund| &refund.amount).collect::<Vec<_>>(),
            ["50.00", "250.00"]
        );
        assert_eq!((found.state(), found.refunds_missing), (PaymentState::PartlyRefunded, false));
    }
    for (reader, day, state, expected) in [
        (hospital(), first_day.clone(), PaymentState::Unspecified, vec![&other, &payment]),
        (hospital(), first_day.clone(), PaymentState::PartlyRefunded, vec![&payment]),
        ("agency/320500".into(), today(cluster), PaymentState::Paid, vec![&later]),
        ("agency/320100".into(), first_day, PaymentState::Unspecified, vec![]),
        ("institution/H41010000002".into(), String::new(), PaymentState::Unspecified, vec![]),
    ] {
        let mut query = QueryClient::new(scene.reader(&reader).channel());
        let mut request =
            pb::GetActivityRequest { latest: 1, day, state: state.into(), ..Default::default() };
        let mut found = Vec::new();
        loop {
            let page = query.get_activity(request.clone()).await.expect("it is allowed").into_inner();
            assert_eq!((page.payments_today, page.payments.len()), (0, 0), "the nation's figures");
            found.extend(page.latest.into_iter().map(|summary| summary.payment));
            request.before = page.older;
            if request.before.is_empty() {
                break;
            }
        }
        assert_eq!(found.iter().collect::<Vec<_>>(), expected, "{reader} {request:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_audit_log_says_who_looked_at_whose_records() {
    let scene = Fixture::new().await;
    // No day ends during the test.
    crate::single_node::set(&scene.cluster.clock, scene.cluster.clock.now().day().next().start().0);
    let payment = pay(&scene.cluster, "5.00").await;
    scene.reader("auditor").payments(DAUGHTER, Side::Donor).all().await.expect("it is shown");
    scene.reader(&hospital()).payment(&payment).await.expect("it is shown");
    scene.reader("agency/320100").person(FATHER).await.expect_err("he is not theirs");
    scene.reader(&format!("platform:{FATHER}")).person(FATHER).await.expect("his own record");
    let mut query = QueryClient::new(scene.reader("auditor").channel());
    let request = pb::ListMovementsRequest { month: month(&scene.cluster), ..Default::default() };
    query.list_movements(request).await.expect("they are shown");
    let request = pb::GetActivityRequest { latest: 9, day: today(&scene.cluster), ..Default::default() };
    assert_eq!(query.get_activity(request).await.expect("they are shown").into_inner().latest.len(), 1);

    // A dry run names the donor who would pay, and a refused one the donor whose balance its hint shows.
    bind(&scene.cluster, yuan("40.00")).await;
    let relation =
        scene.reader(&format!("platform:{FATHER}")).person(FATHER).await.expect("his").value.donors.remove(0);
    let till = scene.reader("province/41").acting_as(Caller::institution(HOSPITAL));
    let paid = till.settle(FATHER, HOSPITAL, yuan("9999.00")).forecast().await.expect("an outcome");
    paid.value.done().expect("it would be paid");
    let suzhou = scene.reader("agency/320500").acting_as(Caller::agency(SUZHOU));
    let raised = suzhou.set_quota(&relation, yuan("1999.00")).forecast().await.expect("an outcome");
    raised.value.done().expect_err("she has less");
    let mut ledger = LedgerClient::new(scene.reader("agency/320500").channel());
    ledger.feed(pb::FeedRequest::default()).await.expect("it begins");
    ledger.watch(pb::WatchRequest::default()).await.expect("it begins");

    let (lines, broken) = node::health::audit_log::read(&scene.nation.path("data")).expect("a trail");
    let lines = lines.iter().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("an object"));
    let looks = lines.filter_map(|line| {
        let (who, serial) = line["who"].as_str()?.split_once(", certificate ")?;
        assert!(!serial.is_empty());
        let subject = line["what"].as_str()?.strip_prefix("look at ")?;
        // The certificate with many names has only set the scene.
        (!who.contains("other names")).then(|| format!("{who}: {subject}"))
    });
    let expected = [
        format!("auditor: person {DAUGHTER}"),
        format!("{}: person {FATHER} in payment {payment}", hospital()),
        format!("auditor: the payments between areas in {}", month(&scene.cluster)),
        format!("auditor: the latest payments on {}", today(&scene.cluster)),
        format!("province/41: person {FATHER}, person {DAUGHTER} in a forecast for {HOSPITAL}"),
        format!("agency/320500: person {DAUGHTER}, person {FATHER} in a forecast"),
        "agency/320500: the feed".to_owned(),
        "agency/320500: the journal".to_owned(),
    ];
    assert_eq!((looks.collect::<Vec<_>>(), broken), (expected.to_vec(), None));
}
