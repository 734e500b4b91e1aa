//! The workload: random transactions of the clients, based on earlier answers. They compete for the
//! same money, and some are invalid. The contract's own tests cover all transaction types.

use crate::read_values::ReadValue;
use client::v1;
use ledger::{Answer, Outcome, Policy, Stamp, Transaction};
use node::wire;
use rand::RngExt;
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use workload::{Family, Kind, Plan, Request, RequestMix, Revision, Traffic, TrafficProfile};

const AREAS: [&str; 4] = ["320500", "410100", "370100", "340100"];
/// The number of families. It is small, so that their transactions conflict.
const FAMILIES: usize = 6;
/// The money in each account, and the quota of each relation, in fen.
const CREDIT_FEN: u64 = 300_000;
const QUOTA_FEN: u64 = 60_000;
/// The requests with externally held accounts.
const REVISION_MIX: [(Kind, u32); 18] = [
    (Kind::Bill, 24),
    (Kind::Revise, 14),
    (Kind::Undo, 6),
    (Kind::LateRevision, 3),
    (Kind::RepeatedRevision, 3),
    (Kind::FundQuota, 20),
    (Kind::Settle, 3),
    (Kind::Refund, 2),
    (Kind::Hold, 2),
    (Kind::Confirm, 3),
    (Kind::SetQuota, 1),
    (Kind::ReduceQuota, 2),
    (Kind::Release, 1),
    (Kind::Propose, 5),
    (Kind::Accept, 5),
    (Kind::AcceptOffer, 4),
    (Kind::PayPremium, 1),
    (Kind::SetPriority, 1),
];
/// The requests with accounts in the ledger.
const SETTLE_MIX: [(Kind, u32); 13] = [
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
const INVALID_ONE_IN: u32 = 20;

/// The requests of a small country.
#[derive(Debug)]
pub struct Workload {
    traffic: Traffic,
    /// True if bills are sent as revisions, and accounts are held externally.
    has_revisions: bool,
    issued: u64,
}

/// Converts ledger time.
fn system_time(stamp: Stamp) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(stamp.0)
}

/// A transaction in the ledger's own types.
pub fn to_ledger_transaction(transaction: &v1::Transaction) -> Transaction {
    wire::transaction_from_proto(transaction).expect("a well-formed request")
}

impl Workload {
    /// Revisions with externally held accounts. They need the newest rules.
    pub fn with_revisions(seed: u64) -> Workload {
        Workload { has_revisions: true, ..Workload::new(seed, &REVISION_MIX) }
    }

    /// `settle` with accounts in the ledger, which the first rules know too.
    pub fn with_settle(seed: u64) -> Workload {
        Workload::new(seed, &SETTLE_MIX)
    }

    fn new(seed: u64, mix: &[(Kind, u32)]) -> Workload {
        let areas = AREAS.to_vec();
        let families = FAMILIES;
        let plan = Plan { areas, families, credit: CREDIT_FEN, quota: QUOTA_FEN, account_ratio: 0.5, seed };
        let profile = TrafficProfile {
            mix: RequestMix(mix.to_vec()),
            max_amount: 80_000,
            all_or_nothing_ratio: 0.25,
            unusual_ratio: 0.4,
        };
        let traffic = Traffic::new(plan.families().into(), profile, seed);
        Workload { traffic, has_revisions: false, issued: 0 }
    }

    /// The transaction of a request, with a new id.
    pub fn transaction(&mut self, now: Stamp, request: Request) -> v1::Transaction {
        self.issued += 1;
        workload::numbered_transaction(request, system_time(now), self.issued)
    }

    /// Creates the ledger, its areas and its people. The areas open later.
    pub fn begin(&self, policy: &Policy, cluster: [u8; 16], now: Stamp, opening: Stamp) -> Vec<Request> {
        let cluster = wire::cluster_to_proto(cluster);
        let policy = Some(wire::policy_to_proto(policy));
        let genesis = workload::begin(v1::Genesis { cluster, policy }, &AREAS, system_time(opening));
        let external_areas: &[&str] = if self.has_revisions { &AREAS } else { &[] };
        let enrol =
            |family: &Family| family.enrol_with_external_areas(external_areas, CREDIT_FEN, system_time(now));
        genesis.into_iter().chain(self.traffic.families.iter().flat_map(enrol)).collect()
    }

    /// Lets each province choose who keeps its accounts, as the newest rules demand.
    pub fn choose_keeping(&self) -> Vec<Request> {
        let provinces: BTreeSet<&str> = AREAS.iter().map(|area| &area[..2]).collect();
        let choose = if self.has_revisions { workload::hold_externally } else { workload::keep_in_ledger };
        provinces.into_iter().map(choose).collect()
    }

    /// Proposes the relations of all families.
    pub fn propose(&self) -> Vec<Request> {
        self.traffic.families.iter().map(Family::propose).collect()
    }

    /// Accepts the proposed relations, and sets or funds their quotas.
    pub fn accept(&self) -> Vec<Request> {
        let accept = if self.has_revisions { Family::accept_and_fund } else { Family::accept };
        self.traffic.families.iter().flat_map(|family| accept(family, QUOTA_FEN)).collect()
    }

    /// The next random transaction.
    pub fn next(&mut self, now: Stamp) -> v1::Transaction {
        let request = if self.traffic.rng.random_ratio(1, INVALID_ONE_IN) {
            let (request, _reason) = self.traffic.invalid_request(system_time(now));
            request
        } else {
            self.traffic.next_request(system_time(now))
        };
        self.transaction(now, request)
    }

    /// A small payment at a pharmacy.
    pub fn payment(&mut self, now: Stamp) -> v1::Transaction {
        let Family { beneficiary, area, .. } = &self.traffic.families[0];
        let pharmacy = workload::pharmacy(area);
        let request = if self.has_revisions {
            Revision::first(beneficiary, pharmacy, format!("L{}", self.issued), 1).into_request()
        } else {
            workload::settle(beneficiary, &pharmacy, 1)
        };
        self.transaction(now, request)
    }

    /// Remembers what a transaction has created.
    pub fn record_answer(&mut self, transaction: &v1::Transaction, answer: &Answer) {
        if matches!(answer.outcome, Outcome::Done(_)) && !answer.repeated {
            let index = answer.position.index;
            let offset = answer.position.offset.into();
            self.traffic.record_done(transaction, index, offset);
        }
    }

    /// Picks a record to read, by its id.
    pub fn pick_record(&mut self) -> ReadValue {
        let family_index = self.traffic.rng.random_range(0..FAMILIES);
        let Family { donor, beneficiary, relation, .. } = &self.traffic.families[family_index];
        let person = |id: &str| ReadValue::Person(v1::Person { person: id.into(), ..Default::default() });
        match self.traffic.rng.random_range(0..10) {
            0..6 => ReadValue::Relation(v1::Relation { relation: relation.clone(), ..Default::default() }),
            6..9 => person(donor),
            _ => person(beneficiary),
        }
    }
}
