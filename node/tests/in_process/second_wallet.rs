//! The rules of October 2026 through the SDK: terms of areas and provinces, direct aid, and payments
//! that are found by their references.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, populate, propose, yuan};
use crate::single_node::SingleNode;
use crate::support::{single_node, wait_for};
use client::{Caller, Insurance, Kinship, Outcome, Reason, Refused};
use ledger::Policy;
use node::wire;
use proto::v1 as pb;
use std::time::Duration;
use tempfile::TempDir;

const MOTHER: &str = "6f9619ff-8b86-4011-b42d-00c04fc96401";

/// A cluster of one with the family and the policy of October 2026.
async fn open() -> (TempDir, SingleNode) {
    let (dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let policy = wire::policy_to_proto(&Policy::OCTOBER_2026);
    cluster.done(cluster.national().set_policy(soon(&cluster), policy)).await;
    cluster.later(Duration::from_secs(2));
    (dir, cluster)
}

fn soon(cluster: &SingleNode) -> std::time::SystemTime {
    cluster.now() + Duration::from_secs(1)
}

fn refused(outcome: Outcome) -> Refused {
    let Outcome::Refused(refused) = outcome else { panic!("{outcome:?}") };
    refused
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_is_found_and_reversed_by_its_reference() {
    let (_dir, cluster) = open().await;
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let settle = || {
        let settle = hospital.settle(DAUGHTER, HOSPITAL, yuan("20.00")).reference("T7/1").bill("B-1");
        settle.total(yuan("100.00")).fund(yuan("80.00"))
    };
    let paid = cluster.done(settle()).await;
    let payment = paid.settled().expect("a settlement").payment.clone();

    let again = refused(cluster.send(settle()).await);
    assert_eq!(again.reason, Reason::BillPaid);
    assert!(again.to_string().contains(&format!(": see {payment}. ")), "{again}");

    let found = cluster.client.find_payment(HOSPITAL, "T7/1").await.expect("answered").value;
    assert_eq!(found, [cluster.client.payment(&payment).await.expect("answered").value]);
    let noted = (found[0].bill.as_str(), found[0].total.as_deref(), found[0].fund.as_deref());
    assert_eq!(noted, ("B-1", Some("100.00"), Some("80.00")));
    assert!(cluster.client.find_payment(HOSPITAL, "T7/2").await.expect("answered").value.is_empty());
    assert!(cluster.client.find_payment("H41010000002", "T7/1").await.is_err(), "an unknown institution");

    let reversal = cluster.done(hospital.reverse_payment("T7/1")).await;
    assert_eq!(reversal.payment_reversed().expect("a reversal").found(), pb::Original::Undone);
    cluster.done(settle()).await;
    let found = cluster.client.find_payment(HOSPITAL, "T7/1").await.expect("answered").value;
    let reversed: Vec<bool> = found.iter().map(|found| found.reversed).collect();
    assert_eq!(reversed, [false, true], "the newest first");
    let unknown = refused(cluster.send(hers.reverse_payment("T7/1")).await);
    assert_eq!(unknown.reason, Reason::NotPermitted);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_area_keeps_money_in_the_account_and_returns_quota_later() {
    let (_dir, cluster) = open().await;
    let terms = pb::AreaTerms {
        floor: "100.00".into(),
        pays_here: Some(true),
        pays_elsewhere: Some(true),
        pays_premiums: Some(false),
        returns_late: true,
    };
    cluster
        .done(cluster.acting_as(Caller::province("32")).set_area_terms(SUZHOU, soon(&cluster), terms.clone()))
        .await;
    cluster.later(Duration::from_secs(2));

    // A donor's proposal begins the relation at once.
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let relation = propose(&cluster).await;
    let area = cluster.client.area(SUZHOU).await.expect("answered").value;
    assert_eq!((area.terms.as_ref(), area.terms_versions.len()), (Some(&terms), 1));

    let too_much = refused(cluster.send(hers.set_quota(&relation, yuan("450.00"))).await);
    assert_eq!(too_much.reason, Reason::BelowFloor);
    assert!(too_much.to_string().contains(": at most 400.00 yuan. "), "{too_much}");
    cluster.done(hers.set_quota(&relation, yuan("100.00"))).await;
    cluster.done(cluster.acting_as(Caller::agency(SUZHOU)).import_quota(&relation, yuan("50.00"))).await;
    let quota = cluster.client.relation(&relation).await.expect("answered").value;
    assert_eq!((quota.state(), quota.direct), (pb::RelationState::Active, None));
    assert_eq!((quota.unused.as_str(), quota.historic.as_str()), ("150.00", "50.00"));
    let reduced = refused(cluster.send(hers.reduce_quota(&relation, yuan("1.00"))).await);
    assert_eq!(reduced.reason, Reason::QuotaFinal);

    cluster.done(hers.release_relation(&relation)).await;
    let donor = cluster.client.person(DAUGHTER).await.expect("answered").value;
    let returning: Vec<&str> = donor.returning.iter().map(|money| money.amount.as_str()).collect();
    assert_eq!((returning, donor.account.expect("310").available.as_str()), (vec!["150.00"], "350.00"));
    let month = Duration::from_secs(62 * 86_400);
    cluster.later(month);
    cluster.done(cluster.national().register_area("320700")).await;
    let returned = async || {
        let person = cluster.client.person(DAUGHTER).await.expect("answered").value;
        person.returning.is_empty().then_some(())
    };
    wait_for("a tick returns the money", returned).await;
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn direct_aid_shows_what_was_spent_this_month() {
    let (_dir, cluster) = open().await;
    let terms = pb::ProvinceTerms { direct_aid: true, raises_per_day: Some(3), raise_max: None };
    cluster.done(cluster.national().set_province_terms("32", soon(&cluster), terms.clone())).await;
    cluster.later(Duration::from_secs(2));
    cluster
        .done(cluster.acting_as(Caller::agency(SUZHOU)).enrol_person(MOTHER, Insurance::Resident, SUZHOU))
        .await;
    assert_eq!(cluster.client.province("32").await.expect("answered").value.terms, Some(terms));

    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let proposal = hers.propose_relation(DAUGHTER, MOTHER, Kinship::Parent);
    let proposed = cluster.done(proposal.direct(Some(yuan("50.00")), None)).await;
    let relation = proposed.relation().expect("a relation").to_owned();
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(MOTHER, HOSPITAL, yuan("60.00")).quota_first()).await;
    assert_eq!(paid.settled().expect("a settlement").cash, "10.00");
    cluster.done(hers.set_direct_limits(&relation, None, Some(yuan("80.00")))).await;
    let direct =
        cluster.client.relation(&relation).await.expect("answered").value.direct.expect("direct aid");
    let limits = direct.limits.expect("limits");
    assert_eq!((limits.payment_max, limits.month_max.as_deref()), (None, Some("80.00")));
    assert_eq!(direct.spent_this_month, "50.00");
    let short =
        refused(cluster.send(hospital.settle(MOTHER, HOSPITAL, yuan("40.00")).all_or_nothing()).await);
    let missing = format!(": 10.00 yuan are missing; skipped {relation} (DIRECT_LIMIT_REACHED). ");
    assert!(short.to_string().contains(&missing), "{short}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_person_sees_grants_and_payments_page_by_page() {
    let (_dir, cluster) = open().await;
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let relation = propose(&cluster).await;
    for amount in ["30.00", "20.00", "10.00"] {
        cluster.done(hers.set_quota(&relation, yuan(amount))).await;
    }
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let mut paid = Vec::new();
    for _ in 0..3 {
        let success = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("5.00"))).await;
        paid.insert(0, success.settled().expect("a settlement").payment.clone());
    }

    let grants = cluster.client.grants(DAUGHTER).page_size(2).all().await.expect("answered");
    let amounts: Vec<&str> = grants.iter().map(|grant| grant.amount.as_str()).collect();
    assert_eq!(amounts, ["10.00", "20.00", "30.00"], "the newest first");
    for (person, side) in [(FATHER, pb::Side::Beneficiary), (DAUGHTER, pb::Side::Donor)] {
        let found = cluster.client.payments(person, side).page_size(2).all().await.expect("answered");
        assert!(found.iter().map(|found| &found.payment).eq(&paid), "{found:?}");
    }
    let own = cluster.client.payments(DAUGHTER, pb::Side::Beneficiary).all().await.expect("answered");
    assert_eq!(own, [], "nobody has treated the donor");
    cluster.node.shutdown().await;
}
