//! The patterns of kinship that `gongji risks` gives to programs, in a synthetic month.

use crate::family::{HOSPITAL, SUZHOU, ZHENGZHOU, month, populate, yuan};
use crate::program::{HANG_TIMEOUT, command, run_within, start_single_node};
use crate::single_node::SingleNode;
use client::{Caller, InstitutionKind, Insurance, Kinship, Prepared, Receipt, Yuan};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const PHARMACY: &str = "P41010000001";
const CROOKED_PHARMACY: &str = "P41010000002";
const SCHEMES: usize = 20;
const BILLS_PER_FAMILY: usize = 10;

/// A patient with donors, and what they do in the month.
struct Family {
    /// What the patient is to each donor.
    kinships: Vec<Kinship>,
    quota_fen: u64,
    institution: &'static str,
    bill_fen: u64,
    /// True if the donors end their relations after the bills.
    unbinds: bool,
}

fn ordinary(random: &mut StdRng) -> Family {
    let usual = Family {
        kinships: vec![Kinship::Parent; random.random_range(1..=2)],
        quota_fen: 200_000,
        institution: if random.random() { HOSPITAL } else { PHARMACY },
        bill_fen: random.random_range(500..15_000),
        unbinds: false,
    };
    let stay = |donors: usize| Family {
        kinships: vec![Kinship::Parent; donors],
        quota_fen: 3_000_000,
        institution: HOSPITAL,
        bill_fen: 290_000 * donors as u64,
        unbinds: true,
    };
    match random.random_range(0..100) {
        // Six children with some of their own.
        0 => {
            let grandchildren = vec![Kinship::PaternalGrandparent; random.random_range(0..=5)];
            Family { kinships: [vec![Kinship::Parent; 6], grandchildren].concat(), ..usual }
        }
        // A remarriage, and a child with step-parents.
        1 => Family { kinships: vec![Kinship::Spouse; 2], ..usual },
        2 => Family { kinships: vec![Kinship::Child; random.random_range(3..=4)], ..usual },
        // Children pay an operation, and unbind to get the rest back.
        3..=5 => stay(random.random_range(1..=3)),
        _ => usual,
    }
}

/// Each has less money than a stay in hospital.
fn scheme(number: usize) -> Family {
    let size = number / 4;
    let (kinships, unbinds) = match number % 4 {
        0 => (vec![Kinship::Spouse; 3 + size], false),
        1 => (vec![Kinship::Child; 5 + size], false),
        2 => (vec![Kinship::Sibling; 12 + size], false),
        _ => (vec![Kinship::Sibling; 1 + size], true),
    };
    let bill_fen = 15_000 * kinships.len() as u64;
    Family { kinships, quota_fen: 150_000, institution: CROOKED_PHARMACY, bill_fen, unbinds }
}

/// The patient is member 0.
fn person(family: usize, member: usize) -> String {
    uuid::Uuid::from_u64_pair(family as u64 + 1, member as u64).to_string()
}

async fn submit(cluster: &SingleNode, calls: impl Iterator<Item = Prepared>) -> Vec<Receipt> {
    let mut receipts = Vec::new();
    for batch in calls.collect::<Vec<_>>().chunks(2_000) {
        let outcomes = cluster.client.submit_batch(batch).await.into_iter();
        receipts.extend(outcomes.map(|outcome| outcome.expect("sent").done().expect("done")));
    }
    receipts
}

async fn live(cluster: &SingleNode, families: &[(usize, Family)]) {
    let fen = |fen| Yuan::from_fen(fen).expect("an amount");
    let [suzhou, zhengzhou] = [SUZHOU, ZHENGZHOU].map(|area| cluster.acting_as(Caller::agency(area)));
    let patients = families.iter().map(|(number, _)| person(*number, 0));
    let enrol_patient = |id: String| {
        [
            zhengzhou.enrol_person(&id, Insurance::Resident, ZHENGZHOU).prepare(),
            zhengzhou.activate_wallet(&id).prepare(),
        ]
    };
    submit(cluster, patients.flat_map(enrol_patient)).await;

    let mut enrolments = Vec::new();
    let mut proposals = Vec::new();
    let mut owners = Vec::new();
    for (number, family) in families {
        for (member, kinship) in (1..).zip(&family.kinships) {
            let donor = person(*number, member);
            enrolments.extend([
                suzhou.enrol_person(&donor, Insurance::Employee, SUZHOU).prepare(),
                suzhou.activate_wallet(&donor).prepare(),
                suzhou.credit_account(&donor, fen(family.quota_fen), month(cluster)).prepare(),
            ]);
            proposals.push(suzhou.propose_relation(&donor, person(*number, 0), *kinship).prepare());
            owners.push(family);
        }
    }
    submit(cluster, enrolments.into_iter()).await;
    let proposed = submit(cluster, proposals.into_iter()).await;
    let relations = || proposed.iter().map(|receipt| receipt.relation().expect("a relation")).zip(&owners);
    submit(cluster, relations().map(|(id, _)| zhengzhou.accept_relation(id).prepare())).await;
    submit(cluster, relations().map(|(id, family)| suzhou.set_quota(id, fen(family.quota_fen)).prepare()))
        .await;

    let bill = |(number, Family { institution, bill_fen, .. }): &(usize, Family)| {
        cluster
            .acting_as(Caller::institution(*institution))
            .settle(person(*number, 0), *institution, fen(*bill_fen))
            .prepare()
    };
    submit(cluster, (0..BILLS_PER_FAMILY).flat_map(|_| families.iter().map(bill))).await;
    let ending = relations().filter(|(_, family)| family.unbinds);
    submit(cluster, ending.map(|(id, _)| suzhou.release_relation(id).prepare())).await;
}

/// `GONGJI_TEST_PAYMENTS` sets the size of the month.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn planted_schemes_are_among_the_first_rows() {
    let payments =
        std::env::var("GONGJI_TEST_PAYMENTS").map_or(20_000, |text| text.parse().expect("a number"));
    let (_dir, cluster) = start_single_node().await;
    populate(&cluster, yuan("1.00")).await;
    let henan = cluster.acting_as(Caller::province("41"));
    for code in [PHARMACY, CROOKED_PHARMACY] {
        cluster.done(henan.register_institution(code, InstitutionKind::Pharmacy, ZHENGZHOU, true)).await;
    }
    let count: usize = payments / BILLS_PER_FAMILY;
    let gap = count / SCHEMES;
    let mut random = StdRng::seed_from_u64(86);
    let family =
        |number| (number, if number % gap == 0 { scheme(number / gap) } else { ordinary(&mut random) });
    for families in (0..count).map(family).collect::<Vec<_>>().chunks(1_000) {
        live(&cluster, families).await;
    }

    let month = month(&cluster);
    let timeout = HANG_TIMEOUT * u32::try_from(payments.div_ceil(200_000)).expect("a small number");
    let risks = command(["risks", &month, "-o", "json", "--addr", &cluster.address()]);
    let report = run_within(timeout, risks).await.json(0);
    let rows = report["risks"].as_array().expect("rows");
    let row_of = |scheme| rows.iter().position(|row| row["person"] == person(scheme * gap, 0));
    let places: Vec<_> = (0..SCHEMES).map(row_of).collect();
    println!("{payments} payments, {} cases, the schemes in rows {places:?}", report["total"]);
    assert!(rows.len() == 50 && !places.contains(&None));
    assert_eq!(rows[places[0].expect("found")]["amount"], "4500.00");
    let [cluster_of_cases] = &report["clusters"].as_array().expect("clusters")[..] else {
        panic!("{report}")
    };
    assert!(cluster_of_cases["name"] == CROOKED_PHARMACY && cluster_of_cases["cases"] == SCHEMES);
    cluster.gongji(["risks", "2020-01"]).await.done("0.00 yuan of aid");
    cluster.node.shutdown().await;
}
