//! The families and the provinces' own programs, which spend from the same accounts. They go on across
//! restores.

use super::site::Site;
use crate::example::Counter;
use crate::nation::{Everybody, prepare, refund};
use client::v1::transaction::Call;
use client::v1::{self, set_quota::Expiry};
use client::{Caller, Kinship, Prepared};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, SystemTime};
use tests::harness::rng;
use tokio::task::JoinSet;
use tokio::time::sleep;
use workload::Family;

/// The largest amount of an application or a payment. Accounts often have less.
const MAX_AMOUNT_FEN: u64 = 8_000;

#[derive(Default)]
struct Shared {
    is_over: AtomicBool,
    /// The hospitals' own record of the payments that they have sent.
    payments: Mutex<Vec<Prepared>>,
}

pub struct Traffic {
    shared: Arc<Shared>,
    tasks: JoinSet<()>,
}

impl Traffic {
    pub fn start(sites: &[Site], seed: u64) -> Traffic {
        let shared = Arc::new(Shared::default());
        let mut tasks = JoinSet::new();
        for site in sites {
            let donors = site.families.iter().map(|family| family.donor.clone()).collect();
            let stream = tasks.len() as u64;
            tasks.spawn(spend_at_home(site.counter.clone(), donors, rng(seed, stream), shared.clone()));
            for family in &site.families {
                let household = Household {
                    everybody: site.everybody.clone(),
                    family: family.clone(),
                    rng: rng(seed, tasks.len() as u64),
                    shared: shared.clone(),
                };
                tasks.spawn(household.run());
            }
        }
        Traffic { shared, tasks }
    }

    /// Returns the payments that were sent since the last call.
    pub fn take_payments(&self) -> Vec<Prepared> {
        std::mem::take(&mut self.shared.payments.lock())
    }

    pub fn assert_running(&mut self) {
        if let Some(ended) = self.tasks.try_join_next() {
            panic!("a family or a counter has ended: {ended:?}");
        }
    }

    pub async fn stop(self) {
        self.shared.is_over.store(true, Relaxed);
        self.tasks.join_all().await;
    }
}

/// Credits random accounts, and pays from them unless they have too little.
async fn spend_at_home(
    counter: Arc<tokio::sync::Mutex<Counter>>,
    donors: Vec<String>,
    mut rng: StdRng,
    shared: Arc<Shared>,
) {
    while !shared.is_over.load(Relaxed) {
        let donor = donors.choose(&mut rng).expect("donors");
        let order = if rng.random_bool(0.55) { "pay" } else { "credit" };
        // The judge reads from the book what was done.
        counter.lock().await.order(order, donor, rng.random_range(1..2 * MAX_AMOUNT_FEN)).await;
        sleep(Duration::from_millis(150) / donors.len() as u32).await;
    }
}

/// The family's active relation. A restore may have changed it.
pub async fn active_relation(everybody: &Everybody, family: &Family) -> Option<String> {
    everybody.client.person(&family.beneficiary).await.expect("a beneficiary").value.donors.pop()
}

/// A family that uses everything that moves a quota's money. Refusals are fine: the books are judged in any
/// case.
struct Household {
    everybody: Everybody,
    family: Family,
    rng: StdRng,
    shared: Arc<Shared>,
}

impl Household {
    async fn run(mut self) {
        while !self.shared.is_over.load(Relaxed) {
            let Some(relation) = active_relation(&self.everybody, &self.family).await else {
                self.bind().await;
                continue;
            };
            self.family.relation = relation;
            self.apply().await;
            sleep(Duration::from_millis(self.rng.random_range(0..400))).await;
            let fen = self.rng.random_range(2..MAX_AMOUNT_FEN);
            let Family { donor, relation, .. } = &self.family;
            match self.rng.random_range(0..10) {
                0..3 => _ = self.pay(fen).await,
                3..6 => self.pay_and_refund(fen).await,
                6..8 => self.hold(fen).await,
                8 => _ = self.everybody.ask(workload::reduce_quota(donor, relation, fen / 2)).await,
                _ => self.part().await,
            }
        }
    }

    async fn bind(&self) {
        let import = v1::ImportRelation {
            donor: self.family.donor.clone(),
            beneficiary: self.family.beneficiary.clone(),
            kinship: Kinship::Parent.into(),
            since: "2025-03-01".into(),
            ..Default::default()
        };
        _ = self.everybody.ask((Caller::agency(self.family.donor_area), Call::ImportRelation(import))).await;
    }

    async fn part(&self) {
        _ = self.everybody.ask(workload::release(&self.family.donor, &self.family.relation)).await;
    }

    async fn apply(&mut self) {
        let expiry = if self.rng.random_bool(0.15) {
            Expiry::ExpiresAt((SystemTime::now() + Duration::from_millis(700)).into())
        } else {
            Expiry::Never(v1::Never {})
        };
        let fen = self.rng.random_range(1..MAX_AMOUNT_FEN);
        let Family { donor, relation, .. } = &self.family;
        _ = self.everybody.ask(workload::set_quota(donor, relation, fen, Some(expiry))).await;
    }

    async fn at_hospital(&self, call: Call) -> Option<client::Success> {
        self.everybody.ask((Caller::institution(workload::hospital(self.family.area)), call)).await.ok()
    }

    async fn pay(&self, fen: u64) -> Option<client::Success> {
        let payment =
            prepare(workload::settle(&self.family.beneficiary, &workload::hospital(self.family.area), fen));
        self.shared.payments.lock().push(payment.clone());
        self.everybody.send(payment).await.ok()
    }

    async fn pay_and_refund(&mut self, fen: u64) {
        let Some(paid) = self.pay(fen).await else { return };
        // A refund after a release goes to the account, not to the quota.
        if self.rng.random_bool(0.2) {
            self.part().await;
        }
        let request = refund(&self.family, &paid, self.rng.random_range(1..=fen));
        let Ok(refunded) = self.everybody.ask(request).await else { return };
        if self.rng.random_bool(0.3) {
            self.at_hospital(Call::Reverse(v1::Reverse { original: refunded.request_id.to_string() })).await;
        }
    }

    async fn hold(&mut self, fen: u64) {
        let authorise = v1::AuthoriseSpend {
            beneficiary: self.family.beneficiary.clone(),
            institution: workload::hospital(self.family.area),
            amount: workload::yuan(fen).to_string(),
            ..Default::default()
        };
        let Some(held) = self.at_hospital(Call::AuthoriseSpend(authorise)).await else { return };
        let hold = held.authorised().expect("a hold").hold.clone();
        let amount = Some(workload::yuan(fen / 2).to_string());
        let end = match self.rng.random_range(0..3) {
            0 => Call::ConfirmSpend(v1::ConfirmSpend { hold, amount }),
            1 => Call::VoidSpend(v1::VoidSpend { hold }),
            // The hold times out.
            _ => return,
        };
        self.at_hospital(end).await;
    }
}
