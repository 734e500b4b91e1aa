//! A donor sees her own part of a bill, and her agency also what its statement has, in every way of reading.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, month, yuan};
use crate::feed::{Fixture, events, kind};
use client::v1::event::Kind;
use client::v1::query_client::QueryClient;
use client::v1::{self as pb, PaymentState};
use client::{Caller, Error, Insurance, InsuranceStatus, Kinship, Reason, Side};

const SON: &str = "6f9619ff-8b86-4011-b42d-00c04fc96401";
const HEFEI: &str = "340100";
const BILL: &str = "ZY-4471";

/// The son gives 30.00, which pays first, and the daughter 50.00. Returns his relation.
async fn two_donors(fixture: &Fixture) -> String {
    let cluster = &fixture.cluster;
    let hefei = cluster.acting_as(Caller::agency(HEFEI));
    bind(cluster, yuan("50.00")).await;
    cluster.done(hefei.enrol_person(SON, Insurance::Employee, HEFEI)).await;
    cluster.done(hefei.credit_account(SON, yuan("300.00"), month(cluster))).await;
    let imported = cluster.done(hefei.import_relation(SON, FATHER, Kinship::Parent, "2025-03-01")).await;
    let his = imported.relation().expect("a relation").to_owned();
    cluster.done(hefei.set_quota(&his, yuan("30.00"))).await;
    let hers =
        cluster.client.relations(DAUGHTER, Side::Donor).all().await.expect("a list").remove(0).relation;
    cluster.done(cluster.acting_as(Caller::person(FATHER)).set_priority(FATHER, [his.clone(), hers])).await;
    his
}

/// Fails if an answer has anything of the son, of the treatment or of the personal share.
fn assert_discreet(answer: &impl std::fmt::Debug, sons_relation: &str) {
    let text = format!("{answer:?}");
    for secret in [SON, HEFEI, sons_relation, "21", "97.00", "30.00", "17.00", "7.00", "15.00"] {
        assert!(!text.contains(&format!("\"{secret}\"")), "{secret} in {text}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_donor_sees_her_part_of_a_bill_in_queries_the_feed_and_watches_and_gets_no_receipt() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let his = two_donors(&fixture).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let hold = hospital.authorise_spend(FATHER, HOSPITAL, yuan("97.00"));
    let held = cluster.done(hold.med_type("21").bill(BILL).total(yuan("880.00"))).await;
    let hold = format!("{}-{}", held.index, held.place);
    let paid = cluster.done(hospital.confirm_spend(&hold)).await;
    let payment = paid.settled().expect("a payment").payment.clone();
    // The cash is refunded first, and then her part.
    let mut refunds = Vec::new();
    for amount in ["7.00", "15.00"] {
        let refunded = cluster.done(hospital.refund(&payment).only(yuan(amount))).await;
        refunds.push(format!("{}-{}", refunded.index, refunded.place));
    }

    let whole = cluster.client.payment(&payment).await.expect("it is shown").value;
    assert_eq!((whole.legs.len(), whole.med_type.as_str(), whole.partial), (2, "21", false));
    for name in
        ["auditor", "agency/410100", &format!("platform:{FATHER}"), &format!("institution/{HOSPITAL}")]
    {
        let reader = fixture.reader(name);
        let found = reader.payment(&payment).await.expect("it is shown").value;
        assert_eq!(pb::Payment { obstacles: whole.obstacles.clone(), ..found }, whole, "{name}");
        reader.prove(paid.index, paid.place).await.expect("it is proved");
    }

    for (name, is_agency) in
        [(&*format!("platform:{DAUGHTER}"), false), ("agency/320500", true), ("province/32", true)]
    {
        let reader = fixture.reader(name);
        let part = reader.payment(&payment).await.expect("it is shown").value;
        assert_discreet(&part, &his);
        assert!(part.partial && part.at == whole.at && part.institution == HOSPITAL, "{part:?}");
        assert_eq!([&part.amount, &part.aid, &part.refunded, &part.cash], ["50.00", "50.00", "5.00", "0.00"]);
        assert_eq!((&part.legs[..], part.state()), (&whole.legs[1..], PaymentState::PartlyRefunded));
        assert_eq!(Vec::from_iter(part.obstacles.iter().map(|one| &one.relation)), [&part.legs[0].relation]);
        assert_eq!((part.bill == BILL, part.total.is_some()), (is_agency, is_agency), "{name}");
        let shares = Vec::from_iter(part.clearing.iter().map(|share| (&*share.payer, &*share.amount)));
        assert_eq!(shares, Vec::from_iter(is_agency.then_some((SUZHOU, "45.00"))), "{name}");

        assert_eq!(
            reader.payments(DAUGHTER, Side::Donor).all().await.expect("a list"),
            std::slice::from_ref(&part)
        );
        let by_bill = reader.find_payment(HOSPITAL, BILL).await.expect("a list").value;
        assert_eq!(by_bill, Vec::from_iter(is_agency.then(|| part.clone())), "{name}");
        assert!(matches!(reader.refund_record(&refunds[0]).await, Err(Error::Absent { .. })), "only cash");
        let refund = reader.refund_record(&refunds[1]).await.expect("it is shown").value;
        assert_eq!(
            (&*refund.amount, refund.legs[0].leg, &part.refunds[..]),
            ("5.00", 0, &[refund.clone()][..])
        );
        let held_part = reader.hold(&hold).await.expect("it is shown").value;
        assert_discreet(&held_part, &his);
        assert_eq!((&*held_part.amount, &*held_part.bill, held_part.total), ("50.00", "", None));

        let fed = events(&reader, held.index, cluster.index()).await;
        assert_discreet(&fed, &his);
        let amounts = fed.iter().map(|event| match kind(event) {
            Kind::SpendAuthorised(pb::SpendAuthorised { legs, .. })
            | Kind::Settled(pb::Settled { legs, .. }) => legs[0].amount.clone(),
            Kind::Refunded(refunded) => refunded.amount.clone(),
            other => panic!("{other:?}"),
        });
        assert_eq!(Vec::from_iter(amounts), ["50.00", "50.00", "5.00"], "{name}");
        assert_eq!(fed.iter().map(|event| event.postings.len()).sum::<usize>(), 2, "spent and given back");

        let mut watch = reader.watch(held.index).by_party().with_transactions();
        let mut decisions = Vec::new();
        while let Some(entry) = watch.next_until(cluster.index()).await.expect("entries") {
            decisions.extend(entry.decisions);
        }
        assert_discreet(&decisions, &his);
        assert!(decisions.len() == 3 && decisions.iter().all(|decision| decision.transaction.is_none()));
        let refused = reader.prove(paid.index, paid.place).await;
        assert!(
            matches!(refused, Err(Error::Rejected { reason: Some(Reason::CallerNotYours), .. })),
            "{refused:?}"
        );
    }

    // A search compares only what its reader sees.
    for (name, amount, found) in
        [("agency/320500", "97.00", 0), ("agency/320500", "50.00", 1), ("auditor", "97.00", 1)]
    {
        let request = pb::GetActivityRequest { latest: 9, amount: amount.into(), ..Default::default() };
        let answer = QueryClient::new(fixture.reader(name).channel()).get_activity(request).await;
        assert_eq!(answer.expect("it is allowed").into_inner().latest.len(), found, "{name} {amount}");
    }
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_donor_and_her_agency_see_what_stops_her_quota_and_are_not_told_that_her_father_is_missing() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let his = two_donors(&fixture).await;
    let given = async |name: &str| {
        let given = fixture.reader(name).spendable(DAUGHTER, None).await.expect("it is shown").value.given;
        assert_discreet(&given, &his);
        Vec::from_iter(
            given.into_iter().map(|source| (source.amount, source.obstacle.map(|one| one.reason()))),
        )
    };
    assert_eq!(given("agency/320500").await, [("50.00".into(), None)]);
    let frozen =
        cluster.acting_as(Caller::agency(SUZHOU)).set_insurance_status(DAUGHTER, InsuranceStatus::Frozen);
    cluster.done(frozen).await;
    for name in ["agency/320500", &format!("platform:{DAUGHTER}")] {
        assert_eq!(given(name).await, [("0.00".into(), Some(Reason::AccountFrozen))], "{name}");
    }
    cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).deactivate_wallet(FATHER)).await;
    assert_eq!(given("agency/320500").await, [("0.00".into(), Some(Reason::WalletInactive))]);

    let hidden = fixture.reader("agency/320500").person(FATHER).await.expect_err("he is not theirs");
    assert!(hidden.to_string().contains("or this certificate may not see"), "{hidden}");
    fixture.cluster.node.shutdown().await;
}
