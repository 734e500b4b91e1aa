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

const JIANGSU: &str = "province/32";
const HENAN: &str = "province/41";

/// Each query, with the name that asks it and its path. The paths of the three that are posted are empty.
const QUERIES: &[(&str, &str, &str)] = &[
    ("CheckDonors", HENAN, ""),
    ("FindEnrolled", HENAN, ""),
    ("FindPayment", HENAN, "institutions/HOSPITAL/payments/S1"),
    ("Forecast", HENAN, ""),
    // A province also gets the figures of the nation, which count the payments of the last two minutes.
    ("GetActivity", "agency/320500", "activity?latest=20"),
    ("GetActivity", "agency/410100", "activity?latest=20&institution=HOSPITAL"),
    ("GetActivity", "institution/HOSPITAL", "activity?latest=20&day=DAY"),
    ("GetApplication", JIANGSU, "applications/1-0"),
    ("GetArea", HENAN, "areas/410100"),
    ("GetBalances", JIANGSU, "persons/DAUGHTER/balances"),
    ("GetBill", HENAN, "bills/HOSPITAL/S1"),
    ("GetBooking", JIANGSU, "areas/320500/bookings/none"),
    ("GetCalendar", HENAN, "calendars/2027"),
    ("GetCase", HENAN, "cases/1-0"),
    ("GetDecision", HENAN, "decisions/PAYMENT"),
    ("GetFund", JIANGSU, "provinces/32/fund"),
    ("GetHold", HENAN, "holds/1-0"),
    ("GetInstitution", HENAN, "institutions/HOSPITAL"),
    ("GetOffer", HENAN, "offers/1-0"),
    ("GetPayment", HENAN, "payments/PAYMENT"),
    ("GetPeriod", HENAN, "months/MONTH"),
    ("GetPerson", HENAN, "persons/FATHER"),
    ("GetPersonKeys", HENAN, "person-keys"),
    ("GetPolicy", HENAN, "policy"),
    ("GetProvince", HENAN, "provinces/41"),
    ("GetRefund", HENAN, "refunds/1-0"),
    ("GetRelation", JIANGSU, "relations/RELATION"),
    ("GetRestore", HENAN, "restore"),
    ("GetSpendable", HENAN, "persons/FATHER/spendable"),
    ("GetStatistics", HENAN, "statistics/MONTH"),
    ("GetTariff", HENAN, "areas/410100/tariffs/PREMIUM_RESIDENT/2027"),
    ("ListAccounts", "agency/320500", "areas/320500/accounts"),
    ("ListAccounts", JIANGSU, "provinces/32/accounts"),
    ("ListAid", JIANGSU, "months/MONTH/aid"),
    ("ListAid", HENAN, "months/MONTH/aid"),
    ("ListApplications", JIANGSU, "persons/DAUGHTER/applications"),
    ("ListBills", JIANGSU, "persons/DAUGHTER/bills?side=SIDE_DONOR"),
    ("ListBills", HENAN, "persons/FATHER/bills?side=SIDE_BENEFICIARY"),
    ("ListBookAccounts", JIANGSU, "provinces/32/book-accounts"),
    ("ListBookings", JIANGSU, "persons/DAUGHTER/bookings"),
    ("ListClearing", JIANGSU, "months/MONTH/clearing?province=32"),
    ("ListDecisions", HENAN, "decisions?name=gateway/41"),
    ("ListGrants", JIANGSU, "persons/DAUGHTER/grants"),
    ("ListInstitutions", HENAN, "provinces/41/institutions"),
    ("ListLoweredBills", HENAN, "months/MONTH/lowered-bills"),
    ("ListMovements", JIANGSU, "months/MONTH/movements?province=32"),
    ("ListMovements", HENAN, "months/MONTH/movements?area=410100"),
    ("ListMovements", HENAN, "months/MONTH/movements?province=41&recoveries=true"),
    ("ListPaymentRuns", HENAN, "months/MONTH/payment-runs?province=41"),
    ("ListPayeeAccounts", HENAN, "months/MONTH/payee-accounts?province=41"),
    ("ListDisbursements", HENAN, "months/MONTH/disbursements?area=410100"),
    ("ListReductions", HENAN, "months/MONTH/reductions?province=41"),
    ("ListObligations", JIANGSU, "months/MONTH/obligations?payer_province=32"),
    ("ListPayments", JIANGSU, "persons/DAUGHTER/payments?side=SIDE_DONOR"),
    ("ListPayments", HENAN, "persons/FATHER/payments?side=SIDE_BENEFICIARY"),
    ("ListPositions", HENAN, "months/MONTH/positions"),
    ("ListProvinceClearing", JIANGSU, "months/MONTH/provinces"),
    ("ListRelations", JIANGSU, "persons/DAUGHTER/relations?side=SIDE_DONOR"),
    ("Reconcile", HENAN, "areas/41/days/DAY"),
    ("Reconcile", HENAN, "areas/410100/days/DAY"),
    ("Reconcile", HENAN, "institutions/HOSPITAL/days/DAY"),
];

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
        settings.state.feed_index_interval = 100 * TIMEOUT;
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
        for &(method, name, path) in QUERIES {
            self.evict().await;
            let before = self.reads.load(Ordering::Relaxed);
            self.ask(method, name, path).await;
            counts.push(self.reads.load(Ordering::Relaxed) - before);
        }
        counts
    }

    fn with_values(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, (word, value)| text.replace(word, value))
    }

    async fn ask(&self, method: &str, name: &str, path: &str) {
        let name = self.with_values(name);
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
                let path = self.with_values(&format!("/v2/{path}"));
                let certs = self.nation.certificate(&name.replace('/', "-"), &[&name]);
                let stream =
                    connect(&self.nation, self.cluster.node.api_address(), &TLS13, Some(&certs)).await;
                let response = send(stream.expect("a connection"), &path, "").await;
                assert!(matches!(response.code, 200 | 404), "{path}: {}", response.body);
            }
        }
    }
}

#[track_caller]
fn assert_no_more(before: &[usize], after: &[usize]) {
    let counts = QUERIES.iter().zip(before.iter().zip(after));
    let grown: Vec<_> = counts.filter(|(_, (before, after))| **after > **before + SLACK).collect();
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
    assert_no_more(&few, &many_bills);
    ledger.add_families(70..700).await;
    assert_no_more(&many_bills, &ledger.measure().await);
    ledger.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feed_reads_only_the_records_of_its_own_events_and_misses_none() {
    let ledger = ColdLedger::new().await;
    ledger.add_families(0..70).await;
    ledger.add_bills(0..200).await;
    ledger.evict().await;
    let last = ledger.cluster.index();
    let read_feeds = async || {
        let mut feeds = Vec::new();
        let hospital = format!("institution/{HOSPITAL}");
        for name in ["province/44", "province/32", "bridge/34", "agency/410100", &hospital, "auditor"] {
            ledger.evict().await;
            let before = ledger.reads.load(Ordering::Relaxed);
            let events =
                crate::feed::events(&ledger.nation.client(&ledger.cluster.node, &[name]), 1, last).await;
            feeds.push((events, ledger.reads.load(Ordering::Relaxed) - before));
        }
        feeds.into_iter().unzip::<_, _, Vec<_>, Vec<_>>()
    };

    let (unindexed, reads) = read_feeds().await;
    assert!(reads[0] > 5 && unindexed.iter().all(|events| !events.is_empty()), "{reads:?}");
    for kind in [state::Unindexed::New, state::Unindexed::Backlog] {
        while ledger.cluster.node.state().extend_feed_index(kind).expect("the index is extended") {}
    }
    let (indexed, reads) = read_feeds().await;
    assert!(indexed == unindexed, "the index has changed a feed");
    // The newest entries register a pharmacy, and are not indexed.
    assert!(reads[0] <= 1, "a province without persons reads the records of others: {reads:?}");
    ledger.cluster.node.shutdown().await;
}
