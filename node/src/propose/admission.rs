//! Admission control: sheds load that cannot be decided in time, with `OVERLOADED`.
//!
//! A [`Lane`] admits as many transactions as it has lately decided in [`TARGET_QUEUE_DELAY`], so nothing that
//! is admitted waits until its caller gives up. The log has only one order, so a payment still waits for the
//! bulk entries in flight. They are short for that reason: see [`AdmissionControl::max_entry_len`].

use super::BATCH_MAX;
use super::lanes::Lane;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time that admitted transactions should wait, apart from round trips.
const TARGET_QUEUE_DELAY: Duration = Duration::from_millis(500);
/// The time after which a refused caller should retry. It is short enough that the lane does not run empty.
pub const RETRY_AFTER: Duration = TARGET_QUEUE_DELAY.checked_div(2).expect("two is not zero");

/// The number of transactions that a lane admits at first.
const INITIAL_LIMIT: usize = 16 << 10;
const MIN_LIMIT: usize = 4 << 10;
const MAX_LIMIT: usize = 128 << 10;

/// The maximum number of transactions of a bulk entry while payments arrive.
const BULK_ENTRY_LEN_WITH_PAYMENTS: usize = 256;
/// The maximum number of transactions of a bulk entry at other times.
const BULK_ENTRY_LEN_WITHOUT_PAYMENTS: usize = 2_048;
/// A bulk entry may have this many transactions for each millisecond of base latency, if that is more than
/// the lengths above. So the round trips of a full message add up to about an eighth of a second.
const BULK_TRANSACTIONS_PER_MS: u128 = 64;
/// The maximum number of transactions of other short messages that share the queue of payments.
const MAX_SHORT_IN_PAYMENT_QUEUE: usize = BULK_ENTRY_LEN_WITH_PAYMENTS;
/// The time for which bulk entries stay short after a payment.
const PAYMENT_ACTIVITY_WINDOW: Duration = Duration::from_secs(60);

/// The smoothing divisor: a slower sample raises the base latency by the difference, divided by this.
const BASE_LATENCY_SMOOTHING: u32 = 8;
/// The minimum latency in calculations, to avoid a division by zero.
const MIN_LATENCY_SECONDS: f64 = 1e-6;

/// Decides which messages are admitted. Clones share their state.
#[derive(Clone)]
pub(super) struct AdmissionControl(Arc<Mutex<LaneLoads>>);

struct LaneLoads {
    /// For each lane, the admitted transactions that have no answer yet.
    in_flight: [usize; Lane::COUNT],
    /// For each lane, the number of transactions in flight at which it refuses more.
    limit: [usize; Lane::COUNT],
    /// The latency of a short message in an idle node, which consists of round trips and syncs.
    base_latency: Option<Duration>,
    /// The arrival of the last message in the lane of payments.
    last_payment: Option<Instant>,
}

impl AdmissionControl {
    pub(super) fn new() -> AdmissionControl {
        AdmissionControl(Arc::new(Mutex::new(LaneLoads {
            in_flight: [0; Lane::COUNT],
            limit: [INITIAL_LIMIT; Lane::COUNT],
            base_latency: None,
            last_payment: None,
        })))
    }

    /// Admits a message unless its lane is full. A lane below its limit takes a message of any length.
    pub(super) fn admit(&self, lane: Lane, count: usize) -> Option<AdmissionPermit> {
        let mut loads = self.0.lock();
        let admitted_at = Instant::now();
        if loads.in_flight[lane as usize] >= loads.limit[lane as usize] {
            return None;
        }

        let was_idle = lane != Lane::Bulk && loads.in_flight == [0; Lane::COUNT];
        loads.in_flight[lane as usize] += count;
        if lane == Lane::Payment {
            loads.last_payment = Some(admitted_at);
        }
        Some(AdmissionPermit {
            control: self.clone(),
            lane,
            count,
            in_flight: loads.in_flight[lane as usize],
            was_idle,
            admitted_at,
        })
    }

    /// The maximum number of transactions that a leader puts into one log entry of a lane.
    pub(super) fn max_entry_len(&self, lane: Lane) -> usize {
        if lane != Lane::Bulk {
            return BATCH_MAX;
        }
        let loads = self.0.lock();
        let has_recent_payments = loads.last_payment.is_some_and(|at| at.elapsed() < PAYMENT_ACTIVITY_WINDOW);
        let for_latency = loads.base_latency.unwrap_or_default().as_millis() * BULK_TRANSACTIONS_PER_MS;
        let usual =
            if has_recent_payments { BULK_ENTRY_LEN_WITH_PAYMENTS } else { BULK_ENTRY_LEN_WITHOUT_PAYMENTS };
        usize::try_from(for_latency).unwrap_or(BATCH_MAX).clamp(usual, BATCH_MAX)
    }
}

/// The permit of an admitted message. Dropping it frees the message's share of its lane.
pub(crate) struct AdmissionPermit {
    control: AdmissionControl,
    pub(super) lane: Lane,
    count: usize,
    /// The transactions in flight in the lane when the message was admitted, including its own.
    in_flight: usize,
    /// True if the message is short, and all lanes were empty.
    was_idle: bool,
    admitted_at: Instant,
}

impl AdmissionPermit {
    /// The lane in whose queue a leader puts the message. A few short messages go with the payments, because
    /// entries of their own would each cost a sync and a round of messages between nodes.
    pub(super) fn queue(&self) -> Lane {
        if self.lane == Lane::Short && self.in_flight <= MAX_SHORT_IN_PAYMENT_QUEUE {
            Lane::Payment
        } else {
            self.lane
        }
    }

    /// Updates the base latency from the latency of this message, and raises its lane's limit if it was fast.
    pub(super) fn record_decided(&self) {
        let mut loads = self.control.0.lock();
        let latency = self.admitted_at.elapsed();

        // Any faster message lowers the base latency. Only one in an idle node raises it, and only a little,
        // because it may be an outlier.
        let base_latency = match loads.base_latency {
            Some(base_latency) if latency > base_latency && self.was_idle => {
                base_latency + (latency - base_latency) / BASE_LATENCY_SMOOTHING
            }
            Some(base_latency) => base_latency.min(latency),
            None => latency,
        };
        loads.base_latency = Some(base_latency);

        // A sample raises the limit to at most twice the load that it was measured with.
        let capacity = self.estimated_capacity(base_latency, latency).min(2 * self.in_flight);
        let limit = &mut loads.limit[self.lane as usize];
        *limit = (*limit).max(capacity).min(MAX_LIMIT);
    }

    /// The number of transactions that the lane decides within the target delay, judged by this message.
    fn estimated_capacity(&self, base_latency: Duration, latency: Duration) -> usize {
        let allowed = TARGET_QUEUE_DELAY + 2 * base_latency.min(TARGET_QUEUE_DELAY);
        let latency_seconds = latency.as_secs_f64().max(MIN_LATENCY_SECONDS);
        (self.in_flight as f64 * allowed.as_secs_f64() / latency_seconds) as usize
    }
}

impl Drop for AdmissionPermit {
    /// A message that was too slow lowers its lane's limit, also if its caller has given up.
    fn drop(&mut self) {
        let mut loads = self.control.0.lock();
        loads.in_flight[self.lane as usize] -= self.count;

        let base_latency = loads.base_latency.unwrap_or_default();
        let capacity = self.estimated_capacity(base_latency, self.admitted_at.elapsed());
        if capacity < self.in_flight {
            let limit = &mut loads.limit[self.lane as usize];
            *limit = (*limit).min(capacity).max(MIN_LIMIT);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::counted::SHORT_MAX;
    use std::collections::VecDeque;
    use tokio::time::advance;

    const MS: Duration = Duration::from_millis(1);

    async fn single_message(control: &AdmissionControl, lane: Lane, takes: Duration) {
        let admission = control.admit(lane, 1).expect("the lane is empty");
        advance(takes).await;
        admission.record_decided();
    }

    /// Offers messages of 1000 without end to a node that needs this long for each. Returns the last one's
    /// wait.
    async fn wait_under_overload(control: &AdmissionControl, each: Duration) -> Duration {
        let mut queue = VecDeque::new();
        let mut waited = Duration::ZERO;
        for _ in 0..500 {
            queue.extend(std::iter::from_fn(|| control.admit(Lane::Bulk, 1_000)));
            advance(each).await;
            let oldest = queue.pop_front().expect("the node never runs out of work");
            oldest.record_decided();
            waited = oldest.admitted_at.elapsed();
        }
        waited
    }

    #[tokio::test(start_paused = true)]
    async fn a_lane_holds_half_a_second_of_work_whatever_the_speed_becomes() {
        let control = AdmissionControl::new();
        single_message(&control, Lane::Short, MS).await;
        for each in [10, 80, 5, 40] {
            let waited = wait_under_overload(&control, each * MS).await;
            assert!((400..=600).contains(&waited.as_millis()), "{waited:?} at {each} ms a message");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_lane_leaves_the_others_open_and_opens_again() {
        let control = AdmissionControl::new();
        let full: Vec<_> = std::iter::from_fn(|| control.admit(Lane::Bulk, BATCH_MAX)).collect();
        assert!(control.admit(Lane::Payment, 1).is_some() && control.admit(Lane::Short, 1).is_some());
        // All callers give up during an outage.
        advance(60_000 * MS).await;
        drop(full);
        assert!(control.admit(Lane::Bulk, BATCH_MAX).is_some());
    }

    #[test]
    fn a_few_short_messages_go_with_the_payments_and_a_flood_does_not() {
        let control = AdmissionControl::new();
        let admit = |lane| control.admit(lane, SHORT_MAX).expect("the lane has room");
        let flood: Vec<_> = (0..100).map(|_| admit(Lane::Short)).collect();
        let beside = flood.iter().filter(|admission| admission.queue() == Lane::Payment);
        assert_eq!(beside.count() * SHORT_MAX, 256);
        assert_eq!([Lane::Payment, Lane::Bulk].map(|lane| admit(lane).queue()), [Lane::Payment, Lane::Bulk]);
        drop(flood);
        assert_eq!(admit(Lane::Short).queue(), Lane::Payment);
    }

    #[tokio::test(start_paused = true)]
    async fn bulk_entries_are_short_while_patients_pay_unless_the_link_is_slow() {
        let control = AdmissionControl::new();
        single_message(&control, Lane::Short, MS).await;
        assert_eq!(control.max_entry_len(Lane::Bulk), 2_048);
        single_message(&control, Lane::Payment, MS).await;
        assert_eq!([Lane::Bulk, Lane::Payment].map(|lane| control.max_entry_len(lane)), [256, BATCH_MAX]);
        // A payment that has waited for bulk work says nothing about the link.
        let bulk = control.admit(Lane::Bulk, 1_000);
        single_message(&control, Lane::Payment, 900 * MS).await;
        assert_eq!(control.max_entry_len(Lane::Bulk), 256);
        drop(bulk);
        for _ in 0..50 {
            single_message(&control, Lane::Payment, 140 * MS).await;
        }
        assert_eq!(control.max_entry_len(Lane::Bulk), BATCH_MAX);
        single_message(&control, Lane::Payment, MS).await;
        advance(PAYMENT_ACTIVITY_WINDOW).await;
        assert_eq!(control.max_entry_len(Lane::Bulk), 2_048);
    }
}
