//! A query costs what its answer costs: the records of other parties do not make it read more.

use crate::console::send;
use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, month, populate, today, yuan};
use crate::nation::{Nation, connect};
use crate::single_node::SingleNode;
use crate::support::TIMEOUT;
use client::v1::query_client::QueryClient;
use client::{Caller, InstitutionKind, Insurance, Kinship, Side, v1 as pb};
use futures::future::join_all;
use node::state::Steps;
use rustls::version::TLS13;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The area of the other parties.
const HEFEI: &str = "340100";
/// The reads by which a query may differ, because its records come to lie in other chunks.
const SLACK: usize = 3;

/// Each query, with the province that asks it and its path. The paths of the three that are posted are empty.
const QUERIES: &[(&str, &str, &str)] = &[
    ("CheckDonors", "41", ""),
    ("FindEnrolled", "41", ""),
    ("FindPayment", "41", "institutions/HOSPITAL/payments/S1"),
    ("Forecast", "41", ""),
    ("GetActivity", "41", "activity?latest=1&institution=HOSPITAL"),
    ("GetApplication", "32", "applications/1-0"),
    ("GetArea", "41", "areas/410100"),
    ("GetBalances", "32", "persons/DAUGHTER/balances"),
    ("GetBill", "41", "bills/HOSPITAL/S1"),
    ("GetBooking", "32", "areas/320500/bookings/none"),
    ("GetCalendar", "41", "calendars/2027"),
    ("GetCase", "41", "cases/1-0"),
    ("GetDecision", "41", "decisions/PAYMENT"),
    ("GetFund", "32", "provinces/32/fund"),
    ("GetHold", "41", "holds/1-0"),
    ("GetInstitution", "41", "institutions/HOSPITAL"),
    ("GetOffer", "41", "offers/1-0"),
    ("GetPayment", "41", "payments/PAYMENT"),
    ("GetPeriod", "41", "months/MONTH"),
    ("GetPerson", "41", "persons/FATHER"),
    ("GetPersonKeys", "41", "person-keys"),
    ("GetPolicy", "41", "policy"),
    ("GetProvince", "41", "provinces/41"),
    ("GetRefund", "41", "refunds/1-0"),
    ("GetRelation", "32", "relations/RELATION"),
    ("GetRestore", "41", "restore"),
    ("GetSpendable", "41", "persons/FATHER/spendable"),
    ("GetStatistics", "41", "statistics/MONTH"),
    ("GetTariff", "41", "areas/410100/tariffs/PREMIUM_RESIDENT/2027"),
    ("ListAccounts", "32", "provinces/32/accounts"),
    ("ListAid", "32", "months/MONTH/aid"),
    ("ListAid", "41", "months/MONTH/aid"),
    ("ListApplications", "32", "persons/DAUGHTER/applications"),
    ("ListBookAccounts", "32", "provinces/32/book-accounts"),
    ("ListBookings", "32", "persons/DAUGHTER/bookings"),
    ("ListClearing", "32", "months/MONTH/clearing?province=32"),
    ("ListDecisions", "41", "decisions?name=gateway/41"),
    ("ListGrants", "32", "persons/DAUGHTER/grants"),
    ("ListInstitutions", "41", "provinces/41/institutions"),
    ("ListMovements", "32", "months/MONTH/movements?province=32"),
    ("ListMovements", "41", "months/MONTH/movements?area=410100"),
    ("ListObligations", "32", "months/MONTH/obligations?payer_province=32"),
    ("ListPayments", "32", "persons/DAUGHTER/payments?side=SIDE_DONOR"),
    ("ListPayments", "41", "persons/FATHER/payments?side=SIDE_BENEFICIARY"),
    ("ListPositions", "41", "months/MONTH/positions"),
    ("ListProvinceClearing", "32", "months/MONTH/provinces"),
    ("ListRelations", "32", "persons/DAUGHTER/relations?side=SIDE_DONOR"),
    ("Reconcile", "41", "areas/41/days/DAY"),
    ("Reconcile", "41", "areas/410100/days/DAY"),
    ("Reconcile", "41", "institutions/HOSPITAL/days/DAY"),
];
/// These read all persons or all institutions of the country.
const WHOLE_REGISTERS: &[&str] = &["ListAccounts", "ListBookAccounts", "ListInstitutions"];
/// This one searches the country's latest payments.
const LATEST_PAYMENTS: &str = "GetActivity";

/// A ledger that keeps no records in memory, and counts its reads of them.
struct ColdLedger {
    nation: Nation,
    cluster: SingleNode,
    reads: Arc<AtomicUsize>,
    /// The words in the paths, with their values.
    values: Vec<(&'static str, String)>,
}

fn stranger(number: usize) -> String {
    format!("6f9619ff-8b86-4011-b42d-{number:012}")
}

fn pharmacy(number: usize) -> String {
    format!("P340100{number:05}")
}

impl ColdLedger {
    async fn new() -> ColdLedger {
        let nation = Nation::new();
        let reads = Arc::<AtomicUsize>::default();
        let counter = reads.clone();
        let mut settings = node::Settings { tick_interval: 100 * TIMEOUT, ..nation.settings() };
        settings.state.memory_bytes = Some(1);
        settings.state.reads.before_read =
            Steps::new(move |kind| _ = counter.fetch_add(usize::from(kind == "records"), Ordering::Relaxed));
        let clock = settings.clock.clone();
        let node = nation.formed_of(vec![settings]).await.remove(0);
        let names = ["national", "province/32", "province/34", "province/41", "platform"];
        let cluster = SingleNode { client: nation.client(&node, &names), node, clock };
        populate(&cluster, yuan("100.00")).await;
        bind(&cluster, yuan("50.00")).await;
        cluster.done(cluster.national().register_area(HEFEI)).await;

        let platform = nation.client(&cluster.node, &["gateway/41"]).acting_as(Caller::institution(HOSPITAL));
        let paid = cluster.done(platform.revise_bill("S1", 1, FATHER, yuan("20.00"))).await;
        cluster.done(platform.revise_bill("S1", 2, FATHER, yuan("15.00"))).await;
        let relations = cluster.client.relations(DAUGHTER, Side::Donor).all().await.expect("a list");
        let values = vec![
            ("HOSPITAL", HOSPITAL.into()),
            ("DAUGHTER", DAUGHTER.into()),
            ("FATHER", FATHER.into()),
            ("MONTH", month(&cluster)),
            ("DAY", today(&cluster)),
            ("PAYMENT", paid.settled().expect("a payment").payment.clone()),
            ("RELATION", relations[0].relation.clone()),
        ];
        ColdLedger { nation, cluster, reads, values }
    }

    /// Adds families and pharmacies in Hefei.
    async fn add_families(&self, numbers: Range<usize>) {
        let cluster = &self.cluster;
        let (anhui, hefei) =
            (cluster.acting_as(Caller::province("34")), cluster.acting_as(Caller::agency(HEFEI)));
        let add = async |number: usize| {
            let [donor, relative] = [2 * number, 2 * number + 1].map(stranger);
            cluster
                .done(anhui.register_institution(pharmacy(number), InstitutionKind::Pharmacy, HEFEI, true))
                .await;
            cluster.done(hefei.enrol_person(&donor, Insurance::Employee, HEFEI)).await;
            cluster.done(hefei.enrol_person(&relative, Insurance::Resident, HEFEI)).await;
            cluster.done(hefei.credit_account(&donor, yuan("100.00"), month(cluster))).await;
            let bound =
                cluster.done(hefei.import_relation(&donor, &relative, Kinship::Parent, "2025-03-01")).await;
            cluster.done(hefei.set_quota(bound.relation().expect("a relation"), yuan("100.00"))).await;
        };
        join_all(numbers.map(add)).await;
    }

    /// Lets the first family of Hefei pay bills, and refunds a part of each.
    async fn add_bills(&self, numbers: Range<usize>) {
        let pharmacy = self.cluster.acting_as(Caller::institution(pharmacy(0)));
        for (revision, amount) in [(1, "0.02"), (2, "0.01")] {
            let bill = |number| {
                pharmacy.revise_bill(format!("O{number}"), revision, stranger(1), yuan(amount)).exact()
            };
            let batch: Vec<_> = numbers.clone().map(|number| bill(number).prepare()).collect();
            for outcome in pharmacy.submit_batch(&batch).await {
                outcome.expect("an answer").done().expect("it is done");
            }
        }
    }

    /// Eviction follows the checkpoint of a new entry, and spares for one round what was used.
    async fn evict(&self) {
        let anhui = self.cluster.acting_as(Caller::province("34"));
        for _ in 0..3 {
            let again = anhui.register_institution(pharmacy(0), InstitutionKind::Pharmacy, HEFEI, true);
            self.cluster.done(again).await;
            self.cluster.node.state().checkpoint().expect("checkpoint");
        }
    }

    /// The reads of each query.
    async fn measure(&self) -> Vec<usize> {
        let mut counts = Vec::new();
        for &(method, province, path) in QUERIES {
            self.evict().await;
            let before = self.reads.load(Ordering::Relaxed);
            self.ask(method, province, path).await;
            counts.push(self.reads.load(Ordering::Relaxed) - before);
        }
        counts
    }

    async fn ask(&self, method: &str, province: &str, path: &str) {
        let name = format!("province/{province}");
        let client =
            self.nation.client(&self.cluster.node, &[&name]).acting_as(Caller::institution(HOSPITAL));
        let mut stub = QueryClient::new(client.channel());
        match method {
            "CheckDonors" => {
                _ = stub.check_donors(pb::CheckDonorsRequest { person: FATHER.into() }).await.expect(method)
            }
            "FindEnrolled" => {
                let request = pb::FindEnrolledRequest { persons: vec![FATHER.into()], ..Default::default() };
                stub.find_enrolled(request).await.expect(method);
            }
            "Forecast" => {
                _ = client.revise_bill("S2", 1, FATHER, yuan("1.00")).forecast().await.expect(method)
            }
            _ => {
                let path = self
                    .values
                    .iter()
                    .fold(format!("/v2/{path}"), |path, (word, value)| path.replace(word, value));
                let certs = self.nation.certificate(province, &[&name]);
                let stream =
                    connect(&self.nation, self.cluster.node.api_address(), &TLS13, Some(&certs)).await;
                let response = send(stream.expect("a connection"), &path, "").await;
                assert!(matches!(response.code, 200 | 404), "{path}: {}", response.body);
            }
        }
    }
}

#[track_caller]
fn assert_no_more(before: &[usize], after: &[usize], is_exempt: impl Fn(&str) -> bool) {
    let counts = QUERIES.iter().zip(before.iter().zip(after));
    let grown: Vec<_> = counts
        .filter(|((method, ..), (before, after))| **after > **before + SLACK && !is_exempt(method))
        .collect();
    assert!(grown.is_empty(), "these read more because of other parties: {grown:?}");
}

#[test]
fn each_query_has_a_row() {
    let service = node::wire::json::POOL.get_service_by_name("gongji.v1.Query").expect("the service");
    let methods: BTreeSet<String> = service.methods().map(|method| method.name().to_owned()).collect();
    assert_eq!(methods, QUERIES.iter().map(|(method, ..)| (*method).to_owned()).collect());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_records_of_other_parties_make_no_query_read_more() {
    let ledger = ColdLedger::new().await;
    ledger.add_families(0..70).await;
    ledger.add_bills(0..200).await;
    let few = ledger.measure().await;
    let reconciliation = few.last().expect("the last row");
    assert!(*reconciliation > 0, "the records of {SUZHOU} and {ZHENGZHOU} are not read from disk: {few:?}");

    ledger.add_bills(200..2_000).await;
    let many_bills = ledger.measure().await;
    assert_no_more(&few, &many_bills, |method| method == LATEST_PAYMENTS);
    ledger.add_families(70..700).await;
    assert_no_more(&many_bills, &ledger.measure().await, |method| WHOLE_REGISTERS.contains(&method));
    ledger.cluster.node.shutdown().await;
}
