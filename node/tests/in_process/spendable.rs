//! For random families and obstacles, a person's page has the amount that a dry run would pay, and every
//! payment in cash has its reasons.

use crate::family::{HOSPITAL, SUZHOU, ZHENGZHOU, month, populate, yuan};
use crate::single_node::SingleNode;
use client::v1::{self as pb, ObstacleKind, ReleaseCause};
use client::{Caller, InstitutionKind, Insurance, InsuranceStatus, Kinship, Outcome, Reason};
use client::{SuspensionReason, Termination, Yuan};
use ledger::Policy;
use node::wire;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SEED: u64 = 1;
const FAMILIES: usize = 50;
/// An area that closes, and one whose province has a fund of one yuan.
const HEFEI: &str = "340100";
const SHENZHEN: &str = "440300";
const HOMES: [Home; 2] =
    [Home { area: ZHENGZHOU, hospital: HOSPITAL }, Home { area: SUZHOU, hospital: "H32050000001" }];
/// A bill that is larger than all money of a family.
const LARGE: &str = "100000.00";
/// The time after which quotas expire and the area closes.
const SOON: Duration = Duration::from_secs(1_200);

/// A patient's area, with its hospital.
#[derive(Clone, Copy)]
struct Home {
    area: &'static str,
    hospital: &'static str,
}

/// The things that become of a relative.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Quota,
    Direct,
    Limited,
    Frozen,
    Suspended,
    Expired,
    Closed,
    Unfunded,
    Unset,
    Proposed,
    Released,
    Terminated,
    Dead,
}
use Fate::*;
const FATES: [Fate; 13] = [
    Quota, Direct, Limited, Frozen, Suspended, Expired, Closed, Unfunded, Unset, Proposed, Released,
    Terminated, Dead,
];

/// The kind of an obstacle, its rule, and the cause of an end.
type Cause = (ObstacleKind, Reason, ReleaseCause);

fn cause(obstacle: &pb::Obstacle) -> Cause {
    (obstacle.kind(), obstacle.reason(), obstacle.release_cause())
}

fn rule(reason: Reason) -> Cause {
    (ObstacleKind::Rule, reason, ReleaseCause::Unspecified)
}

fn plain(kind: ObstacleKind) -> Cause {
    (kind, Reason::Unspecified, ReleaseCause::Unspecified)
}

impl Fate {
    /// The reason for which such a relative does not pay all of a large bill.
    fn cause(self) -> Cause {
        let ended = |cause| (ObstacleKind::Ended, Reason::Unspecified, cause);
        match self {
            Quota => rule(Reason::QuotaUsedUp),
            Direct => rule(Reason::BalanceExceeded),
            Limited => rule(Reason::DirectLimitReached),
            Frozen => rule(Reason::AccountFrozen),
            Suspended => rule(Reason::PersonSuspended),
            Expired => rule(Reason::QuotaExpired),
            Closed => rule(Reason::AreaClosed),
            Unfunded => rule(Reason::FundExceeded),
            Unset => plain(ObstacleKind::NoQuota),
            Proposed => plain(ObstacleKind::NotAccepted),
            Released => ended(ReleaseCause::Donor),
            Terminated => ended(ReleaseCause::Termination),
            Dead => ended(ReleaseCause::Death),
        }
    }
}

struct Family {
    patient: String,
    home: Home,
    is_frozen: bool,
    relatives: BTreeMap<String, Fate>,
}

struct Country<'a> {
    cluster: &'a SingleNode,
    rng: StdRng,
    persons: usize,
}

impl Country<'_> {
    fn amount(&mut self) -> Yuan {
        Yuan::from_fen(self.rng.random_range(200..90_000)).expect("an amount")
    }

    /// A person with an open wallet. An employee has more than 1,000 yuan.
    async fn person(&mut self, insurance: Insurance, area: &str) -> String {
        self.persons += 1;
        let cluster = self.cluster;
        let id = format!("6f9619ff-8b86-4011-b42d-{:012}", self.persons);
        let agency = cluster.acting_as(Caller::agency(area));
        cluster.done(agency.enrol_person(&id, insurance, area)).await;
        if insurance == Insurance::Employee {
            let balance = Yuan::from_fen(100_000 + self.amount().fen()).expect("an amount");
            cluster.done(agency.credit_account(&id, balance, month(cluster))).await;
        }
        cluster.done(agency.activate_wallet(&id)).await;
        id
    }

    /// Gives a patient a relative with this fate. Returns their relation.
    async fn relative(&mut self, patient: &str, home: &str, fate: Fate) -> String {
        let area = match fate {
            Direct | Limited => home,
            Closed => HEFEI,
            Unfunded => SHENZHEN,
            _ => HOMES.choose(&mut self.rng).expect("an area").area,
        };
        let cluster = self.cluster;
        let donor = self.person(Insurance::Employee, area).await;
        let amount = self.amount();
        let hers = cluster.acting_as(Caller::person(&donor));
        let agency = cluster.acting_as(Caller::agency(area));
        let import = agency.import_relation(&donor, patient, Kinship::Parent, "2025-03-01");
        let success = match fate {
            Proposed => cluster.done(hers.propose_relation(&donor, patient, Kinship::Parent)).await,
            Direct => cluster.done(import.direct(None, None)).await,
            Limited => cluster.done(import.direct(Some(amount), None)).await,
            _ => cluster.done(import).await,
        };
        let relation = success.relation().expect("a relation").to_owned();
        match fate {
            Direct | Limited | Unset | Proposed => {}
            Expired => {
                drop(cluster.done(hers.set_quota(&relation, amount).expires_at(cluster.now() + SOON)).await)
            }
            _ => drop(cluster.done(hers.set_quota(&relation, amount)).await),
        }
        match fate {
            Frozen => drop(cluster.done(agency.set_insurance_status(donor, InsuranceStatus::Frozen)).await),
            Suspended => drop(
                cluster.done(cluster.national().suspend_person(donor, SuspensionReason::Other, "K-1")).await,
            ),
            Released => drop(cluster.done(hers.release_relation(&relation)).await),
            Terminated => {
                drop(cluster.done(agency.terminate_insurance(donor, Termination::Emigration)).await)
            }
            Dead => drop(cluster.done(agency.register_death(donor)).await),
            _ => {}
        }
        relation
    }

    async fn family(&mut self) -> Family {
        let cluster = self.cluster;
        let home = *HOMES.choose(&mut self.rng).expect("an area");
        let insurance = *[Insurance::Resident, Insurance::Employee].choose(&mut self.rng).expect("a kind");
        let patient = self.person(insurance, home.area).await;
        let mut relatives = BTreeMap::new();
        for _ in 0..self.rng.random_range(0..5) {
            let fate = *FATES.choose(&mut self.rng).expect("a fate");
            relatives.insert(self.relative(&patient, home.area, fate).await, fate);
        }
        let is_frozen = insurance == Insurance::Employee && self.rng.random_bool(0.3);
        let agency = cluster.acting_as(Caller::agency(home.area));
        if is_frozen {
            cluster.done(agency.set_insurance_status(&patient, InsuranceStatus::Frozen)).await;
        }
        match self.rng.random_range(0..12) {
            // It is refused while the wallet has money.
            0 => drop(cluster.send(agency.deactivate_wallet(&patient)).await),
            1 => drop(
                cluster
                    .done(cluster.national().suspend_person(&patient, SuspensionReason::Other, "K-2"))
                    .await,
            ),
            _ => {}
        }
        Family { patient, home, is_frozen, relatives }
    }
}

/// Areas, hospitals, direct aid, and a hard stop at a fund that is too small.
async fn populate_more(cluster: &SingleNode, own_account_first: bool) {
    populate(cluster, yuan("1.00")).await;
    let national = cluster.national();
    let soon = cluster.now() + Duration::from_secs(60);
    crate::single_node::keep_in_ledger(&national, &["44"]).await;
    for area in [HEFEI, SHENZHEN] {
        cluster.done(national.register_area(area)).await;
    }
    cluster.done(national.set_area_open(HEFEI, soon).until(soon + SOON)).await;
    cluster.done(national.set_area_open(SHENZHEN, soon)).await;
    cluster.done(national.adjust_prepayment("44", yuan("1.00"))).await;
    cluster.done(cluster.acting_as(Caller::province("44")).fund_prepayment("44", yuan("1.00"))).await;
    let policy = Policy { hard_stop: true, own_account_first, ..Policy::NATIONAL_2026 };
    cluster.done(national.set_policy(soon, wire::policy_to_proto(&policy))).await;
    for province in ["32", "41"] {
        let terms = pb::ProvinceTerms { direct_aid: true, ..Default::default() };
        cluster.done(national.set_province_terms(province, soon, terms)).await;
    }
    let jiangsu = cluster.acting_as(Caller::province("32"));
    cluster
        .done(jiangsu.register_institution(HOMES[1].hospital, InstitutionKind::Hospital, SUZHOU, true))
        .await;
    cluster.later(Duration::from_secs(61));
}

/// The answer that a hospital would get for a bill now.
async fn forecast(
    cluster: &SingleNode,
    patient: &str,
    hospital: &str,
    amount: Yuan,
) -> Result<pb::Settled, Reason> {
    let call = cluster.acting_as(Caller::institution(hospital)).settle(patient, hospital, amount);
    match call.with_request_id(cluster.id()).forecast().await.expect("a forecast").value {
        Outcome::Done(success) => Ok(success.settled().expect("a payment").clone()),
        Outcome::Refused(refused) => Err(refused.reason),
        other => panic!("{other:?}"),
    }
}

/// Compares the page of a patient with the dry runs of each hospital.
async fn compare(cluster: &SingleNode, family: &Family) {
    let Family { patient, home, relatives, .. } = family;
    for (institution, hospital) in [
        (None, home.hospital),
        (Some(HOMES[0].hospital), HOMES[0].hospital),
        (Some(HOMES[1].hospital), HOMES[1].hospital),
    ] {
        let page = cluster.client.spendable(patient, institution).await.expect("a page").value;
        let large = match forecast(cluster, patient, hospital, yuan(LARGE)).await {
            Ok(settled) => settled,
            Err(reason) => {
                assert_eq!((page.refusal(), page.amount.as_str()), (reason, "0.00"), "{page:#?}");
                continue;
            }
        };
        let amount = yuan(&page.amount);
        assert_eq!(
            (page.refusal, amount.fen() + yuan(&large.cash).fen()),
            (None, yuan(LARGE).fen()),
            "{page:#?}"
        );
        if amount.fen() > 0 {
            assert_eq!(forecast(cluster, patient, hospital, amount).await.expect("it is paid").cash, "0.00");
        }
        let mut paying = Vec::new();
        for source in &page.sources {
            assert_eq!(source.obstacle.is_some(), source.amount == "0.00", "{source:#?}");
            match (&source.relation, &source.obstacle) {
                (None, _) => assert_eq!(source.amount, large.own),
                (Some(of), None) => paying.push((&of.relation, &source.amount)),
                (Some(of), Some(obstacle)) => assert_eq!(cause(obstacle), relatives[&of.relation].cause()),
            }
        }
        assert_eq!(paying, large.legs.iter().map(|leg| (&leg.relation, &leg.amount)).collect::<Vec<_>>());
    }
}

/// Pays a large bill, and checks the reasons for its cash. They stay when the relations end later.
async fn pay(cluster: &SingleNode, family: &Family) -> bool {
    let Family { patient, home: Home { hospital, .. }, is_frozen, relatives } = family;
    let call = cluster.acting_as(Caller::institution(*hospital)).settle(patient, *hospital, yuan(LARGE));
    let Outcome::Done(success) = cluster.send(call).await else { return false };
    let read = async || {
        let payment = cluster.client.payment(&success.settled().expect("a payment").payment).await;
        payment.expect("it is there").value.obstacles
    };
    let own = if *is_frozen { rule(Reason::AccountFrozen) } else { plain(ObstacleKind::NoOwnMoney) };
    let mut expected = vec![(String::new(), own)];
    expected.extend(relatives.iter().map(|(relation, fate)| (relation.clone(), fate.cause())));
    expected.extend(relatives.is_empty().then(|| (String::new(), plain(ObstacleKind::NoRelation))));
    let obstacles = read().await;
    let mut actual: Vec<_> =
        obstacles.iter().map(|obstacle| (obstacle.relation.clone(), cause(obstacle))).collect();
    actual.sort_by(|(left, _), (right, _)| left.cmp(right));
    assert_eq!(actual, expected, "{relatives:?}");
    for (relation, _) in relatives.iter().filter(|(_, fate)| [Unset, Quota].contains(fate)) {
        cluster.done(cluster.acting_as(Caller::person(patient)).release_relation(relation)).await;
    }
    assert_eq!(read().await, obstacles);
    true
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_page_has_what_a_dry_run_would_pay_and_all_cash_has_its_reasons() {
    let seed = std::env::var("GONGJI_TEST_SEED").map_or(SEED, |seed| seed.parse().expect("a number"));
    println!("replay: GONGJI_TEST_SEED={seed} cargo test --workspace --test in_process spendable::");
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = SingleNode::formed(dir.path()).await;
    let mut country = Country { cluster: &cluster, rng: StdRng::seed_from_u64(seed), persons: 0 };
    populate_more(&cluster, country.rng.random_bool(0.5)).await;
    let mut families = Vec::new();
    for _ in 0..FAMILIES {
        families.push(country.family().await);
    }
    // No entry tells the ledger of this time before the first pages are read.
    cluster.later(SOON + Duration::from_secs(1));
    let mut met = BTreeSet::new();
    for family in &families {
        compare(&cluster, family).await;
    }
    for family in &families {
        if pay(&cluster, family).await {
            met.extend(family.relatives.values().copied());
        }
    }
    assert!(met.len() == FATES.len() || seed != SEED, "the families have only {met:?}");
    cluster.node.shutdown().await;
}
