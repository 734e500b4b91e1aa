//! The rankings of `gongji risks` lead to planted schemes. The data are synthetic, and say nothing about real
//! accuracy.

use crate::family::{SUZHOU, ZHENGZHOU, month, populate, today, yuan};
use crate::program::Secured;
use client::{Caller, Client, InstitutionKind, Insurance, Keyring, Kinship, Prepared, Success, Yuan, v1};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const FAMILIES: usize = 1_500;
const HOSPITALS: usize = 12;
const PHARMACIES: usize = 60;
const CLERKS: usize = 20;

/// A relation, and its bills in the month before and in the month of the report.
#[derive(Clone, Default)]
struct Pair {
    /// Empty for an honest family.
    scheme: &'static str,
    donor: String,
    patient: String,
    kinship: Kinship,
    clerk: Option<usize>,
    /// The institution, the kind of treatment, and yuan.
    bills: [Vec<(String, &'static str, u64)>; 2],
    unbinds: bool,
}

fn institution(number: usize) -> String {
    format!("{}410100{:05}", if number < HOSPITALS { 'H' } else { 'P' }, number + 2)
}

fn person(group: usize, member: usize) -> String {
    uuid::Uuid::from_u64_pair(group as u64 + 1, member as u64).to_string()
}

/// Some are chronically ill, some stay in hospital, and some have remarried or unbind to get the rest back.
fn honest(family: usize, random: &mut StdRng) -> Vec<Pair> {
    let largest = if family.is_multiple_of(50) { 1_500 } else { 300 };
    let bills = [(); 2].map(|()| {
        let mut bills = Vec::new();
        for _ in 0..random.random_range(0..=4) {
            let (place, kind) = if random.random_bool(0.7) {
                (0..HOSPITALS, "11")
            } else {
                (HOSPITALS..HOSPITALS + PHARMACIES, "41")
            };
            bills.push((institution(random.random_range(place)), kind, random.random_range(20..largest)));
        }
        if random.random_bool(0.03) {
            bills.push((institution(family % HOSPITALS), "21", random.random_range(5_000..30_000)));
        }
        bills
    });
    let first = Pair {
        donor: person(family, 1),
        patient: person(family, 0),
        kinship: if family.is_multiple_of(10) { Kinship::Spouse } else { Kinship::Parent },
        clerk: random.random_bool(0.2).then(|| random.random_range(0..CLERKS)),
        unbinds: random.random_bool(0.05),
        ..Pair::default()
    };
    let second = family.is_multiple_of(3).then(|| Pair { donor: person(family, 2), ..first.clone() });
    [Pair { bills, ..first }].into_iter().chain(second).collect()
}

fn schemes() -> Vec<Pair> {
    // The numbers of donors, patients and pharmacies, and the yuan of each relation.
    let shapes = [
        ("many spouses", 4, 1, 1, 2_000),
        ("many donors", 12, 1, 2, 800),
        ("quick unbinding", 3, 3, 1, 3_000),
        ("left bound", 4, 4, 1, 2_500),
        ("a quiet pharmacy", 15, 15, 1, 900),
        ("stolen logins", 5, 2, 5, 2_500),
        ("one buyer at many pharmacies", 6, 1, 6, 1_500),
        ("a clerk below the threshold", 12, 12, 12, 950),
        ("one large account", 1, 3, 3, 9_000),
        ("very many beneficiaries", 1, 25, 25, 400),
        ("after a death", 1, 1, 1, 300),
    ];
    let mut pairs = Vec::new();
    let mut next_pharmacy = 0;
    for (group, (scheme, donors, patients, pharmacies, amount)) in (FAMILIES..).zip(shapes) {
        pairs.extend((0..usize::max(donors, patients)).map(|number| Pair {
            scheme,
            donor: person(group, 100 + number % donors),
            patient: person(group, number % patients),
            kinship: if scheme == "many spouses" { Kinship::Spouse } else { Kinship::Sibling },
            clerk: scheme.contains("clerk").then_some(0),
            bills: [
                vec![],
                vec![(institution(HOSPITALS + next_pharmacy + number % pharmacies), "41", amount)],
            ],
            unbinds: ["quick unbinding", "stolen logins"].contains(&scheme),
        }));
        next_pharmacy += pharmacies;
    }
    pairs
}

async fn submit(client: &Client, calls: impl Iterator<Item = Prepared>) -> Vec<Success> {
    let outcomes = client.submit_batch(&calls.collect::<Vec<_>>()).await.into_iter();
    outcomes.map(|outcome| outcome.expect("sent").done().expect("done")).collect()
}

/// Binds all pairs, which are sorted by their clerks, and lets them pay for two months.
async fn live(nation: &Secured, pairs: &[Pair]) {
    let cluster = &nation.cluster;
    let client = &cluster.client;
    let whole = |amount: u64| Yuan::from_fen(100 * amount).expect("an amount");
    let [suzhou, zhengzhou] = [SUZHOU, ZHENGZHOU].map(|area| cluster.acting_as(Caller::agency(area)));
    for number in 0..HOSPITALS + PHARMACIES {
        let kind = if number < HOSPITALS { InstitutionKind::Hospital } else { InstitutionKind::Pharmacy };
        cluster
            .done(cluster.acting_as(Caller::province("41")).register_institution(
                institution(number),
                kind,
                ZHENGZHOU,
                true,
            ))
            .await;
    }
    let donors: BTreeSet<_> = pairs.iter().map(|pair| &pair.donor).collect();
    let patients: BTreeSet<_> = pairs.iter().map(|pair| &pair.patient).collect();
    for (office, area, insurance, ids) in [
        (&suzhou, SUZHOU, Insurance::Employee, &donors),
        (&zhengzhou, ZHENGZHOU, Insurance::Resident, &patients),
    ] {
        submit(client, ids.iter().map(|id| office.enrol_person(*id, insurance, area).prepare())).await;
        submit(client, ids.iter().map(|id| office.activate_wallet(*id).prepare())).await;
    }
    submit(
        client,
        donors.iter().map(|id| suzhou.credit_account(*id, whole(90_000), month(cluster)).prepare()),
    )
    .await;

    nation.issue("desk", "desk/32");
    let keyring = Keyring::open(nation.path("desk")).expect("a keyring");
    let desk =
        Client::connect_with(&keyring, [cluster.node.api_address().to_string()]).await.expect("a client");
    let mut bound = Vec::new();
    for group in pairs.chunk_by(|one, other| one.clerk == other.clerk) {
        let clerk = group[0]
            .clerk
            .map(|clerk| desk.on_behalf_of(&format!("staff/{SUZHOU}/c{clerk}").parse().expect("a name")));
        let proposals = group
            .iter()
            .map(|pair| suzhou.propose_relation(&pair.donor, &pair.patient, pair.kinship).prepare());
        bound.extend(submit(clerk.as_ref().unwrap_or(client), proposals).await);
    }
    let relations = || bound.iter().map(|success| success.relation().expect("a relation")).zip(pairs);
    submit(client, relations().map(|(id, _)| zhengzhou.accept_relation(id).prepare())).await;
    let quota =
        |pair: &Pair| whole(pair.bills.iter().flatten().map(|(.., amount)| *amount).sum::<u64>().max(50));
    submit(client, relations().map(|(id, pair)| suzhou.set_quota(id, quota(pair)).prepare())).await;

    let first_day = today(cluster);
    for period in 0..2 {
        let before = month(cluster);
        while month(cluster) == before {
            cluster.later(Duration::from_secs(86_400));
        }
        let bills = pairs.iter().flat_map(|pair| pair.bills[period].iter().map(move |bill| (pair, bill)));
        let payments = bills.map(|(pair, (code, kind, amount))| {
            let payment =
                cluster.acting_as(Caller::institution(code)).settle(&pair.patient, code, whole(*amount));
            payment.med_type(*kind).with_request_id(cluster.id()).prepare()
        });
        submit(client, payments).await;
    }
    let ending = relations().filter(|(_, pair)| pair.unbinds);
    submit(client, ending.map(|(id, _)| suzhou.release_relation(id).with_request_id(cluster.id()).prepare()))
        .await;
    let person = pairs.iter().find(|pair| pair.scheme == "after a death").expect("planted").patient.clone();
    cluster.done(zhengzhou.register_death(&person)).await;
    cluster.done(zhengzhou.call(v1::DateDeath { person, day: first_day, file: "SW-1".into() })).await;
}

/// A ledger with two months of honest families and schemes.
async fn generate() -> (Secured, Vec<Pair>) {
    let seed = std::env::var("GONGJI_TEST_SEED").map_or(1, |text| text.parse().expect("a number"));
    println!("replay: GONGJI_TEST_SEED={seed} cargo test --workspace --test commands rankings::");
    let mut random = StdRng::seed_from_u64(seed);
    let mut pairs: Vec<Pair> =
        (0..FAMILIES).flat_map(|family| honest(family, &mut random)).chain(schemes()).collect();
    pairs.sort_by_key(|pair| pair.clerk);
    let nation = Secured::new().await;
    populate(&nation.cluster, yuan("1.00")).await;
    live(&nation, &pairs).await;
    (nation, pairs)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_ten_rows_lead_to_most_schemes_and_each_office_sees_its_part() {
    let (nation, pairs) = generate().await;
    let month = month(&nation.cluster);
    let report_of = async |office: &str| -> Value {
        nation.issue(&format!("staff-{office}"), &format!("staff/{office}/guo.wei"));
        nation.run(&format!("staff-{office}"), &["risks", &month, "--rows", "10", "-o", "json"]).await.json(0)
            ["aid"]
            .take()
    };
    let report = report_of("national").await;
    let mut planted: BTreeMap<(&str, String), u64> = BTreeMap::new();
    for pair in schemes() {
        let (code, _, amount) = pair.bills[1][0].clone();
        for name in [code, pair.donor, pair.patient]
            .into_iter()
            .chain(pair.clerk.map(|clerk| format!("staff/{SUZHOU}/c{clerk}")))
        {
            *planted.entry((pair.scheme, name)).or_default() += amount;
        }
    }
    // A row leads to a scheme if most of its money is that scheme's.
    let rows = || {
        report["rankings"]
            .as_object()
            .expect("rankings")
            .values()
            .flat_map(|rows| rows.as_array().expect("rows"))
    };
    let leads_to = |name: &str, amount: u64| {
        rows().any(|row| {
            row["name"] == name && yuan(row["amount"].as_str().expect("yuan")).fen() < 200 * amount
        })
    };
    let found: BTreeSet<_> = planted
        .iter()
        .filter(|((_, name), amount)| leads_to(name, **amount))
        .map(|((scheme, _), _)| scheme)
        .collect();
    println!("{} of 11 schemes: {found:?}", found.len());
    assert!(found.len() >= 9, "{report}");

    let total = |period: usize, kinds: &[&str]| {
        let bills =
            pairs.iter().flat_map(|pair| &pair.bills[period]).filter(|(_, kind, _)| kinds.contains(kind));
        format!("{}.00", bills.map(|(.., amount)| amount).sum::<u64>())
    };
    assert_eq!(
        [&report["previous"], &report["amount"]],
        [&total(0, &["11", "41"]), &total(1, &["11", "41"])]
    );
    assert_eq!(report_of(ZHENGZHOU).await, report);
    // The donors' office may know neither the kind of treatment nor of the death.
    let of_donors = report_of(SUZHOU).await;
    assert!(
        of_donors["amount"] == total(1, &["41"]) && of_donors["rankings"]["deceased"][0].is_null(),
        "{of_donors}"
    );
    assert_eq!(report_of("410300").await["amount"], "0.00");
    let buyer = person(FAMILIES, 0);
    nation.run("41", &["risks", &month]).await.done(&buyer);
    assert_eq!(
        nation
            .run("41", &["risks", &month, "--case", &buyer, "-o", "json"])
            .await
            .out
            .matches("KINSHIP_SPOUSE")
            .count(),
        4
    );
}

/// The CPU time of this process, in which the node runs, in hundredths of a second.
fn cpu_time() -> u32 {
    let status = std::fs::read_to_string("/proc/self/stat").expect("Linux");
    let (_, fields) = status.rsplit_once(") ").expect("the name of the program");
    fields.split(' ').skip(11).take(2).map(|ticks| ticks.parse::<u32>().expect("a number")).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a benchmark"]
async fn the_cost_of_idle_persons() {
    let (few, pairs) = generate().await;
    let (many, _) = generate().await;
    let active: BTreeSet<_> = pairs.iter().flat_map(|pair| [&pair.donor, &pair.patient]).collect();
    let suzhou = many.cluster.acting_as(Caller::agency(SUZHOU));
    for group in 0..10 {
        let enrolments = (0..active.len()).map(|member| {
            let id = person(2 * FAMILIES + group, member);
            suzhou.enrol_person(id, Insurance::Employee, SUZHOU).with_request_id(many.cluster.id()).prepare()
        });
        submit(&many.cluster.client, enrolments).await;
    }

    for nation in [&few, &many] {
        nation.issue("staff", "staff/national/guo.wei");
    }
    let cost = async |nation: &Secured| {
        let before = cpu_time();
        for _ in 0..10 {
            nation.run("staff", &["risks", &month(&nation.cluster), "-o", "json"]).await.json(0);
        }
        f64::from(cpu_time() - before)
    };
    for _ in 0..3 {
        let without = cost(&few).await;
        let ratio = cost(&many).await / without;
        println!(
            "{} persons: {without} ms a report; with ten idle ones for each: {ratio:.2} times",
            active.len()
        );
    }
}
