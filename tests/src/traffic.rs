//! The workload of real clusters: many concurrent callers, and the expected answer of every call. It
//! follows from a seed.

use crate::recorder::{FAMILIES, Fixture, Recorder};
use client::v1::transaction::Call;
use client::{Client, Outcome, Reason};
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, SystemTime};
use testbed::history::{ExpectedAnswer, History, OpId};
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;
use workload::{
    Family, Kind, Request, RequestMix, Traffic, TrafficProfile, accept, credit, propose, reduce_quota,
    release, set_quota, unique_reference, yuan,
};

/// The shortest timeout of callers that wait for an answer.
const LONG_TIMEOUT: Duration = Duration::from_secs(15);
/// Bills are sent as revisions. A few are paid and refunded as a gateway does it.
const MIX: [(Kind, u32); 7] = [
    (Kind::Bill, 42),
    (Kind::Revise, 20),
    (Kind::Undo, 10),
    (Kind::LateRevision, 5),
    (Kind::RepeatedRevision, 5),
    (Kind::Settle, 12),
    (Kind::Refund, 6),
];
/// The largest payment, in fen. The quotas cover most bills of this size.
const MAX_FEN: u64 = 15_000;

/// Settings of a load.
#[derive(Clone, Debug)]
pub struct LoadConfig {
    /// The number of concurrent callers.
    pub callers: usize,
    /// The shortest time between two calls of one caller.
    pub interval: Duration,
    /// The timeout of every second client. A short one lets callers miss some answers. The other
    /// clients wait at least `LONG_TIMEOUT`.
    pub timeout: Duration,
}

impl Default for LoadConfig {
    fn default() -> LoadConfig {
        LoadConfig { callers: 16, interval: Duration::from_millis(20), timeout: Duration::from_secs(2) }
    }
}

/// A load that runs until it is stopped.
#[derive(Debug)]
pub struct Load {
    stop: Arc<AtomicBool>,
    callers: JoinSet<()>,
}

impl Load {
    /// Starts the callers, spread over clients of all nodes with a short and a long timeout.
    pub fn start(
        seed: u64,
        config: &LoadConfig,
        clients: &[Client],
        history: &History,
        fixture: &Fixture,
    ) -> Load {
        let stop = Arc::new(AtomicBool::new(false));
        let mut callers = JoinSet::new();
        let recorders: Vec<Recorder> = clients
            .iter()
            .flat_map(|client| {
                [client.within(config.timeout.max(LONG_TIMEOUT)), client.within(config.timeout)]
            })
            .map(|client| Recorder::new(&client, history))
            .collect();
        let mix = RequestMix(MIX.to_vec());
        let profile =
            TrafficProfile { mix, max_amount: MAX_FEN, all_or_nothing_ratio: 0.1, unusual_ratio: 0.4 };
        for number in 0..config.callers {
            let traffic =
                Traffic::new(fixture.families.clone(), profile.clone(), seed.wrapping_add(number as u64));
            let worker = Worker {
                recorder: recorders[number % recorders.len()].clone(),
                fixture: fixture.clone(),
                families: (number..FAMILIES).step_by(config.callers).collect(),
                traffic,
                payments: Vec::new(),
                stop: stop.clone(),
            };
            callers.spawn(worker.run(config.interval));
        }
        Load { stop, callers }
    }

    /// Starts no more calls, and waits until every caller has ended.
    pub async fn stop(mut self) {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(result) = self.callers.join_next().await {
            if let Err(error) = result {
                std::panic::resume_unwind(error.into_panic());
            }
        }
    }
}

/// A caller that makes one call after another.
struct Worker {
    recorder: Recorder,
    fixture: Fixture,
    /// The families whose relations only this worker changes.
    families: Vec<usize>,
    traffic: Traffic,
    /// Payments that may be sent again.
    payments: Vec<OpId>,
    stop: Arc<AtomicBool>,
}

impl Worker {
    async fn run(mut self, interval: Duration) {
        let mut ticks = tokio::time::interval(interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !self.stop.load(Ordering::Relaxed) {
            ticks.tick().await;
            match self.traffic.rng.random_range(0..100) {
                0..72 => self.send_next().await,
                72..76 => self.credit_account().await,
                76..86 => self.change_relation().await,
                86..90 => self.resend_payment().await,
                90..92 => self.reuse_id().await,
                _ => {
                    let (request, reason) = self.traffic.invalid_request(SystemTime::now());
                    // The history keeps the reply, and a checker judges it.
                    let (_op, _reply) = self.recorder.submit(request, ExpectedAnswer::Refused(reason)).await;
                }
            }
        }
    }

    /// Sends the next request of the traffic, which is mostly a payment.
    async fn send_next(&mut self) {
        let (caller, call) = self.traffic.next_request(SystemTime::now());
        let is_payment = matches!(call, Call::ReviseBill(_) | Call::Settle(_));
        let expect = match &call {
            Call::ReviseBill(revision) if revision.exact => ExpectedAnswer::Either(&[Reason::NotCovered]),
            Call::Settle(settle) if settle.all_or_nothing => ExpectedAnswer::Either(&[Reason::NotCovered]),
            _ => ExpectedAnswer::Done,
        };

        let (op, reply) = self.recorder.submit((caller, call), expect).await;
        if is_payment {
            self.payments.push(op);
        }
        if let Ok(Outcome::Done(success)) = reply {
            let sent = self.recorder.history.transaction(op);
            self.traffic.record_done(&sent, success.index, success.place);
        }
    }

    /// Pays money into an account in the ledger.
    async fn credit_account(&mut self) {
        let families = self.fixture.families_in_ledger();
        let family = families.choose(&mut self.traffic.rng).expect("the ledger keeps some accounts");
        let fen = self.traffic.rng.random_range(1..=MAX_FEN);
        let request = credit(&family.donor, family.donor_area, fen, SystemTime::now());
        // The history keeps the reply, and a checker judges it.
        let (_op, _reply) = self.recorder.submit(request, ExpectedAnswer::Done).await;
    }

    /// Changes the relation of one of this worker's families, so that nothing else uses it meanwhile. If an
    /// outcome stays unknown, it may be decided later, so the relation is not used again.
    async fn change_relation(&mut self) {
        let Some(family_index) = self.families.choose(&mut self.traffic.rng).copied() else { return };
        let Some(relation) = self.fixture.relations.lock()[family_index].take() else { return };
        let mut family = self.fixture.families[family_index].clone();
        family.relation.clone_from(&relation);
        let Family { donor, beneficiary, .. } = &family;
        let fen = self.traffic.rng.random_range(1..100_000);
        let next = match self.traffic.rng.random_range(0..10) {
            0..6 if self.fixture.is_external(&family) => {
                let funded =
                    family.fund_quota(fen, unique_reference(&mut self.traffic.rng, SystemTime::now()));
                self.submit_until_known(funded, ExpectedAnswer::Done).await.map(|_| relation)
            }
            0..6 => {
                let raised = set_quota(donor, &relation, fen, None);
                self.submit_until_known(raised, ExpectedAnswer::Either(&[Reason::BalanceExceeded]))
                    .await
                    .map(|_| relation)
            }
            6..8 => {
                let reduced = reduce_quota(donor, &relation, fen);
                self.submit_until_known(reduced, ExpectedAnswer::Either(&[Reason::QuotaExceeded]))
                    .await
                    .map(|_| relation)
            }
            _ => {
                let either = if self.traffic.rng.random() { donor } else { beneficiary };
                self.renew(release(either, &relation), donor, beneficiary).await
            }
        };
        self.fixture.relations.lock()[family_index] = next;
    }

    /// Ends a relation, and begins a new one.
    async fn renew(&self, end: Request, donor: &str, beneficiary: &str) -> Option<String> {
        self.submit_until_known(end, ExpectedAnswer::Done).await?.done().ok()?;
        let proposed =
            self.submit_until_known(propose(beneficiary, donor, beneficiary), ExpectedAnswer::Done).await?;
        let relation = proposed.done().ok()?.relation()?.to_owned();
        self.submit_until_known(accept(donor, &relation), ExpectedAnswer::Done).await?.done().ok()?;
        Some(relation)
    }

    /// Sends a request again until its outcome is known, or the load stops.
    async fn submit_until_known(&self, request: Request, expect: ExpectedAnswer) -> Option<Outcome> {
        let (op, mut reply) = self.recorder.submit(request, expect).await;
        loop {
            match reply {
                Ok(Outcome::Unknown(_)) | Err(client::Error::NotSent { .. })
                    if !self.stop.load(Ordering::Relaxed) =>
                {
                    reply = self.recorder.resend(op).await;
                }
                Ok(Outcome::Unknown(_)) | Err(_) => return None,
                Ok(outcome) => return Some(outcome),
            }
        }
    }

    /// Sends an earlier payment again, perhaps while its outcome is unknown.
    async fn resend_payment(&mut self) {
        if let Some(op) = self.payments.choose(&mut self.traffic.rng) {
            self.recorder.resend(*op).await.ok();
        }
    }

    /// Uses the id of an earlier payment for another one.
    async fn reuse_id(&mut self) {
        let paid = self.payments.choose(&mut self.traffic.rng).copied();
        let history = &self.recorder.history;
        let Some(op) = paid.filter(|op| history.is_answered(*op)) else { return };
        let mut other = history.transaction(op);
        // No other payment of the load is that large.
        let amount = yuan(99_999_999).to_string();
        match &mut other.call {
            Some(Call::ReviseBill(revision)) => revision.amount = amount,
            Some(Call::Settle(share)) => share.amount = amount,
            call => unreachable!("{call:?} is no payment"),
        }
        self.recorder.resend(history.begin(other, ExpectedAnswer::Reused)).await.ok();
    }
}
