//! Counts the payments of the last two minutes, for consoles.
//!
//! The ledger keeps payments in the order of time, so they are counted when somebody asks. Each is
//! counted once, however many consoles are open. Without a console, they cost nothing.

use host::fault::Fault;
use ledger::state::PaymentRecord;
use ledger::{Province, Stamp, Sum};
use parking_lot::Mutex;
use state::State;
use state::miss::Attempt;
use std::collections::BTreeMap;

/// The number of seconds that are shown.
pub(crate) const ACTIVITY_SECONDS: u64 = 120;
/// The window for payments by province, in seconds.
const PROVINCE_WINDOW_SECONDS: u64 = 30;
/// The window for flows of mutual aid between provinces, in seconds.
const FLOW_WINDOW_SECONDS: u64 = 60;
/// The maximum number of payments that are counted under one lock of the ledger, which keeps entries from
/// being applied.
const PAYMENTS_PER_LOCK: usize = 10_000;

/// The payments of the last two minutes, as far as they were counted.
#[derive(Debug, Default)]
pub(crate) struct Activity(Mutex<Counters>);

#[derive(Debug, Default)]
struct Counters {
    /// The number of payments in the ledger that were counted, or were too old.
    payments: usize,
    /// The payments by second of ledger time.
    seconds: BTreeMap<u64, SecondCounts>,
}

/// The payments of one second.
#[derive(Debug, Default)]
struct SecondCounts {
    payments: u32,
    /// The number of payments by the province where they were made.
    provinces: BTreeMap<Province, u32>,
    flows: Flows,
}

/// The mutual aid by the provinces of donor and payee: its sum, and the number of payments.
pub(crate) type Flows = BTreeMap<(Province, Province), (Sum, u32)>;

/// The payments of the last complete seconds.
#[derive(Debug)]
pub(crate) struct RecentPayments {
    /// The number of payments in each second, the newest last.
    pub(crate) by_second: Vec<u32>,
    /// The number of payments by the province where they were made.
    pub(crate) provinces: BTreeMap<Province, u32>,
    pub(crate) flows: Flows,
}

impl SecondCounts {
    fn add(&mut self, payment: &PaymentRecord) {
        let payee = payment.area.province();
        self.payments += 1;
        *self.provinces.entry(payee).or_default() += 1;
        for leg in payment.legs.iter().filter(|leg| leg.area.province() != payee) {
            let (sum, payments) = self.flows.entry((leg.area.province(), payee)).or_default();
            *sum = sum.plus(leg.amount);
            *payments += 1;
        }
    }
}

impl Counters {
    /// Counts the payments since the last call, and forgets those before the second `oldest`.
    fn catch_up(&mut self, state: &State, attempt: Attempt, oldest: u64) -> Result<(), Fault> {
        loop {
            let reader = state.reader(attempt)?;
            let old = reader.payments.partition_point(|payment| payment.at.0 / 1_000 < oldest);
            let known = self.payments.max(old);
            self.payments = known;
            for payment in reader.payments.records_from(known).take(PAYMENTS_PER_LOCK) {
                self.seconds.entry(payment.at.0 / 1_000).or_default().add(payment);
                self.payments += 1;
            }
            if self.payments < known + PAYMENTS_PER_LOCK {
                break;
            }
        }
        self.seconds = self.seconds.split_off(&oldest);
        Ok(())
    }
}

impl Activity {
    /// The payments of the last seconds that were complete at this moment.
    pub(crate) fn recent(
        &self,
        state: &State,
        attempt: Attempt,
        now: Stamp,
    ) -> Result<RecentPayments, Fault> {
        let until = now.0 / 1_000;
        let from = until.saturating_sub(ACTIVITY_SECONDS);
        let mut counters = self.0.lock();
        counters.catch_up(state, attempt, from)?;
        let seconds = &counters.seconds;
        let by_second = (from..until).map(|second| seconds.get(&second).map_or(0, |second| second.payments));
        let mut provinces = BTreeMap::new();
        let mut flows = Flows::new();
        for (_, second) in seconds.range(until.saturating_sub(PROVINCE_WINDOW_SECONDS)..until) {
            for (province, payments) in &second.provinces {
                *provinces.entry(*province).or_default() += payments;
            }
        }
        for (_, second) in seconds.range(until.saturating_sub(FLOW_WINDOW_SECONDS)..until) {
            for (pair, (amount, payments)) in &second.flows {
                let (sum, count) = flows.entry(*pair).or_default();
                *sum = sum.plus_sum(*amount);
                *count += payments;
            }
        }
        Ok(RecentPayments { by_second: by_second.collect(), provinces, flows })
    }
}
