//! Random transactions of the clients, based on earlier answers. They compete for the same money,
//! are repeated, and are sometimes wrong. The contract's own tests cover all verbs.

use crate::read_values::ReadValue;
use client::v1;
use country::{Ask, Family, Habits, Kind, Mix, Plan, Traffic};
use ledger::{Answer, Outcome, Policy, Stamp, Transaction};
use node::wire;
use rand::RngExt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const AREAS: [&str; 4] = ["320500", "410100", "370100", "340100"];
/// The number of families. It is small, so that their transactions conflict.
const FAMILIES: usize = 6;
/// The money in each account, and the quota of each relation, in fen.
const CREDIT: u64 = 300_000;
const QUOTA: u64 = 60_000;
const MIX: [(Kind, u32); 13] = [
    (Kind::Settle, 34),
    (Kind::Hold, 8),
    (Kind::Confirm, 10),
    (Kind::Refund, 10),
    (Kind::SetQuota, 10),
    (Kind::ReduceQuota, 4),
    (Kind::Release, 3),
    (Kind::Propose, 6),
    (Kind::Accept, 5),
    (Kind::AcceptOffer, 2),
    (Kind::PayPremium, 2),
    (Kind::SetPriority, 1),
    (Kind::Credit, 5),
];
/// One request in so many must be refused.
const WRONG_ONE_IN: u32 = 20;

/// The requests of a small country.
#[derive(Debug)]
pub struct Workload {
    traffic: Traffic,
    made: u64,
}

/// A moment of the ledger.
fn time(stamp: Stamp) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(stamp.0)
}

/// A transaction in the ledger's own types.
pub fn of_ledger(transaction: &v1::Transaction) -> Transaction {
    wire::transaction_from_proto(transaction).expect("a well-formed request")
}

impl Workload {
    pub fn new(seed: u64) -> Workload {
        let areas = AREAS.to_vec();
        let families = FAMILIES;
        let plan = Plan { areas, families, credit: CREDIT, quota: QUOTA, with_account: 0.5, seed };
        let habits = Habits { mix: Mix(MIX.to_vec()), amount_max: 80_000, all_or_nothing: 0.25, odd: 0.4 };
        Workload { traffic: Traffic::new(plan.families().into(), habits, seed), made: 0 }
    }

    /// The transaction of a request, with a new id.
    pub fn transaction(&mut self, now: Stamp, ask: Ask) -> v1::Transaction {
        self.made += 1;
        country::numbered(ask, time(now), self.made)
    }

    /// Creates the ledger, its areas and its people. The areas open later.
    pub fn begin(&self, policy: &Policy, cluster: [u8; 16], now: Stamp, opening: Stamp) -> Vec<Ask> {
        let cluster = wire::cluster_to_proto(cluster);
        let policy = Some(wire::policy_to_proto(policy));
        let begun = country::begin(v1::Genesis { cluster, policy }, &AREAS, time(opening));
        let people = self.traffic.families.iter().flat_map(|family| family.enrol(CREDIT, time(now)));
        begun.into_iter().chain(people).collect()
    }

    /// Proposes the relations of all families.
    pub fn propose(&self) -> Vec<Ask> {
        self.traffic.families.iter().map(Family::propose).collect()
    }

    /// Accepts the proposed relations, and sets their quotas.
    pub fn accept(&self) -> Vec<Ask> {
        self.traffic.families.iter().flat_map(|family| family.accept(QUOTA)).collect()
    }

    /// The next random transaction.
    pub fn next(&mut self, now: Stamp) -> v1::Transaction {
        let ask = match self.traffic.rng.random_ratio(1, WRONG_ONE_IN) {
            true => self.traffic.wrong(time(now)).0,
            false => self.traffic.ask(time(now)),
        };
        self.transaction(now, ask)
    }

    /// A small payment at a pharmacy.
    pub fn payment(&mut self, now: Stamp) -> v1::Transaction {
        let Family { beneficiary, area, .. } = &self.traffic.families[0];
        let ask = country::settle(beneficiary, &country::pharmacy(area), 1);
        self.transaction(now, ask)
    }

    /// Remembers what a transaction has created.
    pub fn learn(&mut self, transaction: &v1::Transaction, answer: &Answer) {
        if let (Outcome::Done(_), false) = (&answer.outcome, answer.repeated) {
            let index = answer.position.index;
            let place = answer.position.offset.into();
            self.traffic.done(transaction, index, place);
        }
    }

    /// Picks a record to read, by its id.
    pub fn pick_record(&mut self) -> ReadValue {
        let place = self.traffic.rng.random_range(0..FAMILIES);
        let Family { donor, beneficiary, relation, .. } = &self.traffic.families[place];
        let person = |id: &str| ReadValue::Person(v1::Person { person: id.into(), ..Default::default() });
        match self.traffic.rng.random_range(0..10) {
            0..6 => ReadValue::Relation(v1::Relation { relation: relation.clone(), ..Default::default() }),
            6..9 => person(donor),
            _ => person(beneficiary),
        }
    }
}
