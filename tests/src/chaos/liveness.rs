//! The liveness check: while a healthy quorum can talk, each payment is answered within a bound.
//! The fault `Overload` is here too, because it harms nothing but latency.

use super::fault::Fault;
use super::nemesis::{FaultResult, Nemesis};
use crate::recorder::Recorder;
use client::Client;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};
use testbed::history::ExpectedAnswer;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use workload::{Family, Revision, credit, pharmacy, transaction};

/// The maximum time for a payment. It is several times as long as a cluster needs, because the
/// machine may be busy.
const LIVENESS_BOUND: Duration = Duration::from_secs(40);
/// The pause before each attempt.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// The number of concurrent callers during an overload.
const BULK_CALLERS: usize = 24;
const BULK_BATCH_SIZE: usize = 500;
const MIN_OVERLOAD_DURATION: Duration = Duration::from_secs(2);

impl Nemesis {
    /// Makes one payment after another at these healthy nodes while `work` runs, and one more after it.
    /// Panics if one is not answered within the bound.
    pub(super) async fn check_liveness(
        &self,
        fault: Fault,
        healthy: &[usize],
        work: impl Future<Output = ()>,
    ) {
        let addresses = healthy
            .iter()
            .map(|node_index| format!("http://{}", self.scenario.cluster.member(*node_index).api_address));
        let client = Client::connect_lazy(addresses).expect("good addresses");
        let recorder = Recorder::new(&client, &self.scenario.history);
        let is_over = AtomicBool::new(false);
        let work = async {
            work.await;
            is_over.store(true, Ordering::Relaxed);
        };
        let payments = async {
            let mut count = 0;
            let mut slowest = Duration::ZERO;
            let mut is_last = false;
            while !is_last {
                is_last = is_over.load(Ordering::Relaxed);
                let started = Instant::now();
                let paid = timeout(LIVENESS_BOUND, self.pay(&recorder)).await;
                assert!(
                    paid.is_ok(),
                    "[liveness] a payment has no answer after {LIVENESS_BOUND:?} under {fault:?}, although the nodes {healthy:?} are sound"
                );
                count += 1;
                slowest = slowest.max(started.elapsed());
            }
            eprintln!("{fault:?}: {count} payments were answered, the slowest in {slowest:.1?}");
        };
        tokio::join!(work, payments);
    }

    /// Sends a payment until it is answered.
    async fn pay(&self, recorder: &Recorder) {
        let Family { beneficiary, area, .. } = &self.scenario.fixture.families[1];
        let bill = format!("L{}", recorder.history.sent());
        let request = Revision::first(beneficiary, pharmacy(area), bill, 1).into_request();
        let op = recorder.history.begin(transaction(request), ExpectedAnswer::Done);
        while !recorder.history.is_answered(op) {
            sleep(RETRY_BACKOFF).await;
            recorder.resend(op).await.ok();
        }
    }

    /// Lets many callers send one batch after another, through all nodes. Each batch must be decided in the
    /// end.
    pub(super) async fn overload(&mut self) -> FaultResult {
        let all = self.scenario.cluster.running();
        let _active = self.monitor.activate(Fault::Overload, self.monitor.phases());
        let is_over = Arc::new(AtomicBool::new(false));
        let mut callers = JoinSet::new();
        let families = self.scenario.fixture.families_in_ledger();
        for (node_index, family) in all.iter().cycle().zip(families.into_iter().cycle()).take(BULK_CALLERS) {
            let client = self.scenario.cluster.client(*node_index);
            let history = self.scenario.history.clone();
            let family = family.clone();
            let is_over = is_over.clone();
            callers.spawn(async move {
                while !is_over.load(Ordering::Relaxed) {
                    let request = || credit(&family.donor, family.donor_area, 1, SystemTime::now());
                    let ops: Vec<_> = (0..BULK_BATCH_SIZE)
                        .map(|_| history.begin(transaction(request()), ExpectedAnswer::Done))
                        .collect();
                    history.resolve(&client, &ops).await.unwrap_or_else(|error| panic!("a batch: {error}"));
                }
            });
        }
        self.check_liveness(Fault::Overload, &all, sleep(MIN_OVERLOAD_DURATION)).await;
        self.background_faults(Fault::Overload, &all).await;
        is_over.store(true, Ordering::Relaxed);
        callers.join_all().await;
        Ok(())
    }
}
