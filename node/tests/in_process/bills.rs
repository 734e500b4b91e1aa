//! A platform asks what became of its bills and its requests.

use crate::console::get_secure;
use crate::family::{DAUGHTER, FATHER, HOSPITAL, ZHENGZHOU, bind, month, yuan};
use crate::feed::Fixture;
use client::v1::query_client::QueryClient;
use client::v1::{self as pb, transaction::Call};
use client::{Caller, Client, Error, Outcome, Reason, Side};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_platform_finds_its_bills_with_their_payments_and_nobody_elses() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    bind(cluster, yuan("900.00")).await;
    let platform = fixture.reader("gateway/41");
    let hospital = platform.acting_as(Caller::institution(HOSPITAL));
    for (bill, revision, amount) in
        [("S/1", 1, "100.00"), ("S/2", 1, "7.00"), ("S/1", 3, "300.00"), ("S/3", 2, "0.00")]
    {
        cluster.done(hospital.revise_bill(bill, revision, FATHER, yuan(amount))).await;
    }
    let last = platform.bill(HOSPITAL, "S/1").await.expect("a bill").value.payments.remove(0).payment;
    let recovery = pb::Recover { payment: last, amount: Some("20.00".into()), file: "R-1".into() };
    cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).call(recovery)).await;
    let insurer = platform.acting_as(Caller::agency(ZHENGZHOU));
    let year: u32 = month(cluster)[..4].parse().expect("a year");
    cluster.set_tariff(ZHENGZHOU, year as u16, "400.00").await;
    let premium = insurer.revise_bill("S/1", 4, FATHER, yuan("400.00"));
    cluster.done(premium.with(|bill| (bill.premium, bill.year) = (pb::Premium::Resident.into(), year))).await;

    let summary = async |issuer: &str, number: &str| {
        let bill = platform.bill(issuer, number).await.expect("a bill").value;
        let payments: Vec<&str> = bill.payments.iter().map(|payment| payment.amount.as_str()).collect();
        format!("{} {} {} {payments:?}", bill.revision, bill.aid, bill.recovered)
    };
    assert_eq!(summary(HOSPITAL, "S/1").await, r#"3 300.00 20.00 ["300.00", "100.00"]"#);
    let bill = platform.bill(HOSPITAL, "S/1").await.expect("a bill").value;
    let paying: Vec<&str> = bill.changes.iter().map(|change| change.paying.as_str()).collect();
    assert_eq!(paying, ["100.00", "300.00", "280.00"]);
    assert!(bill.payments.iter().all(|payment| payment.revised));
    assert_eq!(summary(HOSPITAL, "S/3").await, "2 0.00 0.00 []");
    assert_eq!(summary("41", "S/1").await, r#"4 400.00 0.00 ["400.00"]"#);
    assert!(matches!(platform.bill("41", "S/2").await, Err(Error::Absent { .. })));
    for stranger in ["gateway/32", "province/32", "agency/320500", &format!("platform:{DAUGHTER}")] {
        for issuer in [HOSPITAL, "41"] {
            let found = fixture.reader(stranger).bill(issuer, "S/1").await;
            assert!(matches!(found, Err(Error::Rejected { .. })), "{stranger}: {found:?}");
        }
    }
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_patients_agency_sees_a_bill_of_another_province_and_the_donors_does_not() {
    const PHARMACY: &str = "P32010000009";
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    bind(cluster, yuan("500.00")).await;
    let jiangsu = cluster.acting_as(Caller::province("32"));
    cluster.done(jiangsu.register_institution(PHARMACY, pb::InstitutionKind::Pharmacy, "320100", true)).await;
    let pharmacy = cluster.acting_as(Caller::institution(PHARMACY));
    cluster.done(pharmacy.revise_bill("F", 1, FATHER, yuan("800.00"))).await;

    let bill = fixture.reader("agency/410100").bill(PHARMACY, "F").await.expect("a bill").value;
    assert_eq!((bill.asked.as_deref(), bill.changes.len()), (Some("800.00"), 1));
    // The answer does not tell whether there is such a bill.
    for (reader, number) in [("agency/320500", "F"), ("agency/410100", "G")] {
        let found = fixture.reader(reader).bill(PHARMACY, number).await;
        assert!(matches!(found, Err(Error::Rejected { .. })), "{reader}: {found:?}");
    }
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_platform_lists_its_own_refusals_and_a_dry_run_at_an_unknown_institution_is_counted() {
    let fixture = Fixture::new().await;
    bind(&fixture.cluster, yuan("50.00")).await;
    let platform = fixture.reader("gateway/41");
    let hospital = platform.acting_as(Caller::institution(HOSPITAL));
    let refused = hospital.revise_bill("S1", 1, FATHER, yuan("60.00")).exact().send().await;
    assert!(matches!(refused, Ok(Outcome::Refused(_))), "{refused:?}");
    fixture.cluster.done(hospital.revise_bill("S1", 2, FATHER, yuan("60.00"))).await;

    let list = async |name: &str| {
        let request = pb::ListDecisionsRequest { name: name.into(), refused: true, ..Default::default() };
        QueryClient::new(platform.channel())
            .list_decisions(request)
            .await
            .map(|page| page.into_inner().decisions)
    };
    let [refusal] = &list("gateway/41").await.expect("a page")[..] else { panic!("not one refusal") };
    assert_eq!(refusal.reason(), Reason::NotCovered);
    let call = refusal.transaction.clone().and_then(|transaction| transaction.call);
    assert!(matches!(call, Some(Call::ReviseBill(pb::ReviseBill { revision: 1, .. }))), "{call:?}");
    for other in ["gateway/32", "province/41", "staff/41/li.na"] {
        assert_eq!(list(other).await.expect_err("not its own").code(), tonic::Code::PermissionDenied);
    }

    let unknown = platform.acting_as(Caller::institution("P41010099999"));
    let forecast = unknown.revise_bill("S2", 1, FATHER, yuan("1.00")).forecast().await;
    assert!(matches!(forecast.expect("an answer").value, Outcome::Refused(_)));
    let metrics = get_secure(&fixture.nation, &fixture.cluster.node, "/metrics", "").await.body;
    for line in [r#"institutions_total{province="41"} 1"#, r#"institutions_total{province="32"} 0"#] {
        assert!(metrics.contains(line), "{line} is not in {metrics}");
    }
    fixture.cluster.node.shutdown().await;
}

/// Each bill of a person, as a reader sees it.
async fn rows(reader: &Client, person: &str, side: Side, amount: &str) -> Vec<String> {
    let bills = reader.bills(person, side).amount(amount).page_size(1).all().await.expect("a list");
    let row = |bill: &pb::BillRow| {
        let reasons: Vec<_> = bill
            .obstacles
            .iter()
            .filter(|reason| !reason.relation.is_empty())
            .map(|reason| reason.reason())
            .collect();
        format!(
            "{:?} {} {} {} {:?} {reasons:?}",
            bill.bill,
            bill.amount,
            bill.aid,
            bill.recovered,
            bill.state()
        )
    };
    bills.iter().map(row).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_bill_is_one_row_as_it_stands_and_a_donor_sees_and_finds_only_her_part() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    bind(cluster, yuan("500.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    for (bill, amounts) in
        [("A", &["80.00", "120.00", "60.00", "0.00"][..]), ("B", &["300.00", "500.00", "700.00"])]
    {
        for (revision, amount) in (1..).zip(amounts) {
            cluster.done(hospital.revise_bill(bill, revision, FATHER, yuan(amount))).await;
        }
    }

    let patient = fixture.reader(&format!("platform:{FATHER}"));
    let raised = r#""B" 700.00 500.00 0.00 Settled [QuotaUsedUp]"#;
    assert_eq!(
        rows(&patient, FATHER, Side::Beneficiary, "").await,
        [raised, r#""A" 0.00 0.00 0.00 Cancelled []"#]
    );
    assert_eq!(rows(&patient, FATHER, Side::Beneficiary, "700.00").await, [raised]);
    let bill = fixture.reader("province/41").bill(HOSPITAL, "B").await.expect("a bill").value;
    assert!(bill.obstacles.iter().any(|obstacle| obstacle.reason() == Reason::QuotaUsedUp), "{bill:?}");

    let donor = fixture.reader(&format!("platform:{DAUGHTER}"));
    let her_parts = [r#""" 500.00 500.00 0.00 Settled [QuotaUsedUp]"#, r#""" 0.00 0.00 0.00 Cancelled []"#];
    assert_eq!(rows(&donor, DAUGHTER, Side::Donor, "").await, her_parts);
    assert!(rows(&donor, DAUGHTER, Side::Donor, "700.00").await.is_empty());
    for stranger in
        [donor, fixture.reader("agency/320500"), fixture.reader(&format!("institution/{HOSPITAL}"))]
    {
        let found = stranger.bills(FATHER, Side::Beneficiary).all().await;
        assert!(found.is_err(), "{found:?}");
    }
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_payees_supervisor_sees_a_recovered_bill_that_was_cancelled_and_billed_anew() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    bind(cluster, yuan("900.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let agency = cluster.acting_as(Caller::agency(ZHENGZHOU));
    for bill in ["kept", "cancelled"] {
        cluster.done(hospital.revise_bill(bill, 1, FATHER, yuan("200.00"))).await;
        let payment = fixture
            .reader("province/41")
            .bill(HOSPITAL, bill)
            .await
            .expect("a bill")
            .value
            .payments
            .remove(0)
            .payment;
        cluster
            .done(agency.call(pb::Recover { payment, amount: Some("50.00".into()), file: "R-1".into() }))
            .await;
    }
    cluster.done(hospital.revise_bill("cancelled", 2, FATHER, yuan("0.00"))).await;
    cluster.done(hospital.revise_bill("anew", 1, FATHER, yuan("200.00"))).await;

    let listed = async |reader: &str| fixture.reader(reader).lowered_bills(month(cluster)).all().await;
    let [lowered] = &listed("agency/410100").await.expect("a list")[..] else { panic!("not one bill") };
    let numbers: Vec<&str> =
        lowered.bill.iter().chain(&lowered.later).map(|bill| bill.bill.as_str()).collect();
    assert_eq!(numbers, ["cancelled", "anew"]);
    assert_eq!(listed("province/32").await.expect("a list"), []);
    assert!(listed(&format!("institution/{HOSPITAL}")).await.is_err());
    fixture.cluster.node.shutdown().await;
}
