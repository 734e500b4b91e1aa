//! Plays a family's year through the SDK, and checks every query about it.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, month, populate, propose, today, yuan};
use crate::single_node::{NODE, SingleNode, settings};
use client::{
    Caller, Consistency, Error, InsuranceStatus, KinshipScope, Outcome, Payee, Premium, Reason, Side,
    SuspensionReason,
};
use ledger::Policy;
use node::{Settings, wire};
use proto::v1 as pb;
use std::time::Duration;
use tempfile::TempDir;

const DAY_SECONDS: u64 = 86_400;

/// A cluster of one that ticks often, with the family in it.
async fn open() -> (TempDir, SingleNode) {
    let dir = tempfile::tempdir().expect("a folder");
    let tick_interval = Duration::from_millis(100);
    let cluster = SingleNode::with(Settings { tick_interval, ..settings(NODE, dir.path()) }).await;
    populate(&cluster, yuan("500.00")).await;
    (dir, cluster)
}

/// The daughter binds her father, with a quota of 200 yuan.
async fn bind(cluster: &SingleNode) -> String {
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let his = cluster.acting_as(Caller::person(FATHER));
    let relation = propose(cluster).await;
    let waiting = cluster.client.relations(FATHER, Side::Beneficiary).all().await.expect("answered");
    let states: Vec<_> = waiting.iter().map(|found| (found.relation.as_str(), found.state())).collect();
    assert_eq!(states, [(relation.as_str(), pb::RelationState::Proposed)], "he finds what waits for him");
    cluster.done(his.accept_relation(&relation)).await;
    let expiry = cluster.now() + Duration::from_secs(3_600);
    cluster.done(hers.set_quota(&relation, yuan("200.00")).expires_at(expiry)).await;
    let given = cluster.client.relation(&relation).await.expect("answered").value;
    assert_eq!((given.unused.as_str(), given.held.as_str()), ("200.00", "0.00"));
    assert!(given.expires_at.is_some());
    relation
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_held_paid_and_refunded_can_be_asked_for() {
    let (_dir, cluster) = open().await;
    let relation = bind(&cluster).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));

    // A dry run names the parts, and changes nothing.
    let share = hospital.settle(FATHER, HOSPITAL, yuan("98.60")).with_request_id(cluster.id());
    let forecast = share.forecast().await.expect("answered").value.done().expect("it would be done");
    assert_eq!(forecast.settled().expect("a settlement").legs[0].amount, "98.60");
    assert_eq!(cluster.client.relation(&relation).await.expect("answered").value.used, "0.00");
    assert!(hospital.receipt(share.request_id()).await.expect("answered").is_none());
    let foreign =
        cluster.acting_as(Caller::institution("P41010000009")).settle(FATHER, HOSPITAL, yuan("98.60"));
    let refused = foreign.with_request_id(cluster.id()).forecast().await.expect("answered").value;
    assert!(matches!(refused, Outcome::Refused(refusal) if refusal.reason == Reason::NotPermitted));

    let authorised = cluster.done(hospital.authorise_spend(FATHER, HOSPITAL, yuan("120.00"))).await;
    let hold = authorised.authorised().expect("a hold").hold.clone();
    let held = cluster.client.hold(&hold).await.expect("answered").value;
    assert_eq!((held.state(), held.med_type.as_str(), held.legs.len()), (pb::HoldState::Held, "11", 1));
    let quota = cluster.client.relation(&relation).await.expect("answered").value;
    assert_eq!((quota.held.as_str(), quota.unused.as_str()), ("120.00", "80.00"));
    let daughter = cluster.client.person(DAUGHTER).await.expect("answered").value;
    assert_eq!((daughter.holds, daughter.account.expect("310").reserved.as_str()), (1, "200.00"));
    let his = cluster.client.balances(FATHER).await.expect("answered").value;
    assert_eq!((his.received_unused.as_str(), his.total.as_str()), ("80.00", "0.00"));

    let confirmed = cluster.done(hospital.confirm_spend(&hold).only(yuan("98.60"))).await;
    let paid = confirmed.settled().expect("a settlement").clone();
    assert_eq!((paid.hold.as_str(), paid.legs[0].amount.as_str()), (hold.as_str(), "98.60"));
    let held = cluster.client.hold(&hold).await.expect("answered").value;
    assert_eq!((held.state(), held.payment.as_str()), (pb::HoldState::Confirmed, paid.payment.as_str()));

    let refunding = hospital.refund(&paid.payment).only(yuan("8.60")).with_request_id(cluster.id());
    let refunded = refunding.send().await.expect("an outcome").done().expect("done");
    let refund = refunded.refunded().expect("a refund").refund.clone();
    let record = cluster.client.refund_record(&refund).await.expect("answered").value;
    assert_eq!(record.legs[0].to, Some(pb::refund_part::To::Quota(SUZHOU.into())));
    let payment = cluster.client.payment(&paid.payment).await.expect("answered").value;
    assert_eq!((payment.refunded.as_str(), payment.home.as_str()), ("8.60", ZHENGZHOU));
    assert_eq!((payment.institution.as_str(), payment.premium()), (HOSPITAL, pb::Premium::Unspecified));

    // A refund that was a mistake is undone by reversing its request.
    let reversed = cluster.done(hospital.reverse(refunding.request_id())).await;
    assert_eq!(reversed.reversed().expect("a reversal").found(), pb::Original::Undone);
    assert!(cluster.client.refund_record(&refund).await.expect("answered").value.undone);

    // The day: the payment, the refund, and its undoing; each by who was paid and by their area.
    for payee in [Payee::Institution(HOSPITAL.into()), Payee::Area(ZHENGZHOU.into())] {
        let day = cluster.client.reconcile(payee.clone(), today(&cluster)).await.expect("answered").value;
        let parts = |row: &pb::ReconcileRow| row.parts.clone().expect("parts").aid;
        let rows: Vec<(bool, String)> = day.rows.iter().map(|row| (row.is_refund, parts(row))).collect();
        let expected = [(false, "98.60"), (true, "-8.60"), (false, "8.60")];
        assert_eq!(rows, expected.map(|(is_refund, aid)| (is_refund, aid.to_owned())));
        let totals = cluster.client.reconcile_totals(payee, today(&cluster)).await.expect("answered").value;
        assert_eq!(totals, day.totals);
        assert_eq!(totals.iter().map(|total| total.count).collect::<Vec<_>>(), [2, 1]);
    }
    let nobody =
        cluster.client.reconcile(Payee::Area(SUZHOU.into()), today(&cluster)).await.expect("answered").value;
    assert!(nobody.rows.is_empty() && nobody.totals.is_empty());

    // Missing records are reported as absent. Malformed ids are named.
    assert!(matches!(cluster.client.hold("1-0").await, Err(Error::Absent { .. })));
    assert!(
        matches!(cluster.client.offer("x").await, Err(Error::Malformed { field, .. }) if field == "offer")
    );
    let unknown = cluster.client.reconcile(Payee::Institution("H99999999999".into()), today(&cluster)).await;
    assert!(matches!(unknown, Err(Error::Absent { .. })), "{unknown:?}");
    let unknown = cluster.client.reconcile(Payee::Area("659999".into()), today(&cluster)).await;
    assert!(matches!(unknown, Err(Error::Absent { .. })), "{unknown:?}");
    let future = cluster.client.reconcile(Payee::Area(SUZHOU.into()), "2999-12-31").await;
    assert!(matches!(&future, Err(Error::Malformed { field, .. }) if field == "day"), "{future:?}");
    let bad = cluster.client.reconcile(Payee::Area(SUZHOU.into()), "2026-2-1").await;
    assert!(matches!(bad, Err(Error::Malformed { field, .. }) if field == "day"));

    // The province suspends the hospital, which is then paid no more.
    let henan = cluster.acting_as(Caller::province("41"));
    cluster.done(henan.suspend_institution(HOSPITAL, SuspensionReason::FalseSettlement, "YB-2026-17")).await;
    let institution = cluster.client.institution(HOSPITAL).await.expect("answered").value;
    assert_eq!(institution.suspension.expect("suspended").file, "YB-2026-17");
    let closed = cluster.send(hospital.settle(FATHER, HOSPITAL, yuan("1.00"))).await;
    assert!(matches!(closed, Outcome::Refused(refusal) if refusal.reason == Reason::InstitutionSuspended));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_month_can_be_followed_to_its_last_payment() {
    let (_dir, cluster) = open().await;
    bind(&cluster).await;
    let national = cluster.national();
    let jiangsu = cluster.acting_as(Caller::province("32"));
    let henan = cluster.acting_as(Caller::province("41"));
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let month = month(&cluster);

    cluster.done(national.adjust_prepayment("32", yuan("200.00"))).await;
    cluster.done(jiangsu.fund_prepayment("32", yuan("150.00"))).await;
    cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("190.00")).all_or_nothing()).await;
    let fund = cluster.client.fund("32").await.expect("answered").value;
    assert_eq!((fund.used.as_str(), fund.percent, fund.level()), ("190.00", Some(126), pb::FundLevel::Red));
    let none = cluster.client.fund("41").await.expect("answered").value;
    assert_eq!((none.size.as_str(), none.percent, none.recommended_months), ("0.00", None, 0));
    let so_far = cluster.client.positions(&month).await.expect("answered").value;
    let nets: Vec<(&str, &str)> =
        so_far.iter().map(|position| (position.province.as_str(), position.net.as_str())).collect();
    assert_eq!(nets, [("32", "-190.00"), ("41", "190.00")]);
    let report = cluster.client.statistics(&month).await.expect("answered").value;
    let figure = |line: &Option<pb::StatisticsLine>| line.clone().expect("a line").sum.expect("a figure");
    assert_eq!((figure(&report.total).count, figure(&report.cross_province).amount.as_str()), (1, "190.00"));
    assert_eq!(report.top_by_amount, ["32"]);
    assert!(matches!(cluster.client.period(&month).await, Err(Error::Absent { .. })));
    assert!(matches!(cluster.client.clearing(&month).all().await, Err(Error::Absent { .. })), "no lines yet");

    cluster.later(Duration::from_secs(32 * DAY_SECONDS));
    cluster.done(national.close_period(&month)).await;
    let period = cluster.client.period(&month).await.expect("answered").value;
    assert_eq!((period.lines, period.total.as_str(), period.digest.len()), (1, "190.00", 64));
    assert!(period.closed_at.is_some());
    let line = async || {
        let mut lines = cluster.client.clearing(&month).province("41").all().await.expect("answered");
        assert_eq!(lines.len(), 1);
        lines.remove(0)
    };
    let first = line().await;
    assert_eq!((first.payer.as_str(), first.payee.as_str()), (SUZHOU, ZHENGZHOU));
    assert_eq!((first.advanced.as_str(), first.outstanding.as_str()), ("150.00", "190.00"));
    assert!(cluster.client.clearing(&month).payer("41").all().await.expect("answered").is_empty());

    for province in [&jiangsu, &henan] {
        cluster.done(province.confirm_clearing(&month, SUZHOU, ZHENGZHOU, &first.amount)).await;
    }
    cluster.done(jiangsu.pay_clearing(&month, SUZHOU, ZHENGZHOU, yuan("190.00"))).await;
    let paid = line().await;
    assert!(paid.payer_confirmed && paid.payee_confirmed);
    assert_eq!((paid.outstanding.as_str(), paid.refilled.as_str()), ("0.00", "150.00"));
    let fund = cluster.client.fund_in("32", &month).await.expect("answered").value;
    assert_eq!((fund.balance.as_str(), fund.recommended.as_str()), ("150.00", "380.00"));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_governance_set_can_be_read_back() {
    let (_dir, cluster) = open().await;
    let national = cluster.national();

    // A policy is set whole: what is read is changed, and set.
    let read = cluster.client.policy().await.expect("answered").value;
    assert_eq!(read, wire::policy_to_proto(&Policy::NATIONAL_2026));
    let stricter = pb::Policy { raise_max: "2000.00".into(), raises_per_day: 3, ..read };
    cluster.done(national.set_policy(cluster.now() + Duration::from_secs(1), stricter.clone())).await;
    cluster.later(Duration::from_secs(2));
    cluster.done(national.register_area("320700")).await;
    assert_eq!(cluster.client.policy().await.expect("answered").value, stricter);

    let province = cluster.client.province("32").await;
    let area = cluster.client.area(SUZHOU).await;
    assert_eq!(province.expect("answered").value.kinship(), KinshipScope::Wide);
    let area = area.expect("answered").value;
    assert!(area.open && area.openings.len() == 1 && area.openings[0].until.is_none());
    assert!(!cluster.client.area("320700").await.expect("answered").value.open);
    assert!(matches!(cluster.client.area("320900").await, Err(Error::Absent { .. })));

    assert_eq!(cluster.client.tariff(SUZHOU, Premium::Care, 2026).await.expect("answered").value, None);
    let soon = cluster.now() + Duration::from_secs(1);
    cluster.done(national.set_tariff(SUZHOU, Premium::Care, 2026, soon).exactly(yuan("40.00"))).await;
    cluster.later(Duration::from_secs(2));
    cluster.done(national.set_calendar(2030, ["2030-01-01"], ["2030-01-05"])).await;
    let tariff = cluster.client.tariff(SUZHOU, Premium::Care, 2026).await.expect("answered").value;
    assert_eq!(tariff.expect("in force").tariff, Some(pb::tariff_version::Tariff::Exactly("40.00".into())));
    let calendar = cluster.client.calendar(2030).await.expect("answered").value;
    assert_eq!(calendar.holidays, ["2030-01-01"]);
    assert_eq!(calendar.workdays, ["2030-01-05"]);
    let too_old = cluster.client.calendar(1999).await;
    assert!(matches!(too_old, Err(Error::Malformed { field, .. }) if field == "year"));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn offers_and_cases_can_be_followed() {
    let (_dir, cluster) = open().await;
    let relation = bind(&cluster).await;
    let national = cluster.national();
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let his = cluster.acting_as(Caller::person(FATHER));
    let policy = wire::policy_to_proto(&Policy { offers: true, ..Policy::NATIONAL_2026 });
    cluster.done(national.set_policy(cluster.now() + Duration::from_millis(500), policy)).await;
    cluster.later(Duration::from_secs(2));

    let made = cluster.done(hers.set_quota(&relation, yuan("50.00"))).await;
    let offer = made.offer().expect("an offer").to_owned();
    let waiting = cluster.client.relation(&relation).await.expect("answered").value;
    assert_eq!((waiting.offers.as_slice(), waiting.unused.as_str()), ([offer.clone()].as_slice(), "200.00"));
    assert_eq!(cluster.client.offer(&offer).await.expect("answered").value.state(), pb::OfferState::Open);
    cluster.done(his.accept_offer(&offer)).await;
    assert_eq!(cluster.client.offer(&offer).await.expect("answered").value.state(), pb::OfferState::Accepted);

    // Her insurance moves to Henan: the relation ends, and the balance is in transit for a while.
    let [suzhou, zhengzhou] = [SUZHOU, ZHENGZHOU].map(|area| cluster.acting_as(Caller::agency(area)));
    cluster.done(suzhou.set_insurance_status(DAUGHTER, InsuranceStatus::Stopped)).await;
    let applied = cluster.done(hers.apply_transfer(DAUGHTER, ZHENGZHOU)).await;
    let case = applied.case().expect("a case").to_owned();
    let ended = cluster.client.relation(&relation).await.expect("answered").value;
    assert_eq!(ended.state(), pb::RelationState::Released);
    assert_eq!(ended.release_cause(), pb::ReleaseCause::Transfer);
    cluster.done(zhengzhou.accept_transfer(&case)).await;
    let sent = cluster.done(suzhou.send_transfer(&case)).await;
    let under_way = cluster.client.reading(Consistency::AtLeast(sent.index));
    let moving = under_way.case(&case).await.expect("answered").value;
    assert_eq!(moving.state(), pb::CaseState::Sent);
    assert_eq!((moving.balance.as_str(), moving.to.as_str()), ("500.00", ZHENGZHOU));
    assert!(moving.source_due < moving.due && moving.overdue.is_empty());
    let balances = under_way.balances(DAUGHTER).await.expect("answered").value;
    assert_eq!((balances.available.as_str(), balances.in_transit.as_str()), ("0.00", "500.00"));
    assert_eq!(balances.total, "500.00");
    let person = under_way.person(DAUGHTER).await.expect("answered").value;
    assert_eq!((person.status(), person.transfer.as_str()), (InsuranceStatus::Stopped, case.as_str()));
    cluster.done(zhengzhou.receive_transfer(&case)).await;
    cluster.done(zhengzhou.complete_transfer(&case)).await;
    let person = cluster.client.person(DAUGHTER).await.expect("answered").value;
    assert_eq!((person.area.as_str(), person.transfer.as_str()), (ZHENGZHOU, ""));
    assert_eq!(person.account.expect("310").area, ZHENGZHOU);
    cluster.node.shutdown().await;
}
