//! Lets a patient go before a bulk load, and refuses work that cannot be decided in time.
//!
//! Each message belongs to one of three [`Lane`]s. A lane admits as many transactions as it has lately decided in
//! [`WORK_MAX`], so nothing that is admitted waits until its caller gives up. The log has only one order, so a payment still
//! waits for the bulk entries that are in flight. They are short for that reason: see [`Lanes::entry_max`].

use super::BATCH_MAX;
use ledger::{Call, Transaction};
use parking_lot::Mutex;
use proto::counted::SHORT_MAX;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time that admitted transactions should wait, apart from round trips.
const WORK_MAX: Duration = Duration::from_millis(500);
/// The time after which a refused caller should come back. The lane still has work then.
pub const PAUSE: Duration = WORK_MAX.checked_div(2).expect("two is not zero");
/// The number of transactions that a lane admits at first, and the least and the most that it ever does.
const ROOM: (usize, usize, usize) = (16 << 10, 4 << 10, 128 << 10);
/// The most transactions of a bulk entry while patients pay, and at other times.
const BULK_ENTRY_MAX: (usize, usize) = (256, 2_048);
/// A bulk entry may have this many transactions for each millisecond that a lone transaction takes. So the round trips
/// of a full message add up to an eighth of a second at most, however slow the lines are.
const PER_MILLISECOND: u128 = 64;
/// The most transactions of other short messages that share the queue of payments.
const BESIDE_PAYMENTS_MAX: usize = BULK_ENTRY_MAX.0;
/// The time for which bulk entries stay short after a payment.
const PATIENTS_GONE: Duration = Duration::from_secs(60);

/// A kind of message. Each kind has a queue and log entries of its own. [`Admission::queue`] makes one exception.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// Short messages with nothing but payments, holds, refunds and reversals.
    Counter,
    /// All other short messages.
    Short,
    /// Long messages.
    Bulk,
}

impl Lane {
    pub(super) const ALL: [Lane; 3] = [Lane::Counter, Lane::Short, Lane::Bulk];

    /// The lane of transactions. `were_short` says that another node has gathered them from short messages.
    ///
    /// The certificate cannot tell, because that of a province speaks for its counters and for its loads.
    pub(super) fn of(transactions: &[Transaction], were_short: bool) -> Lane {
        if transactions.len() > SHORT_MAX && !were_short {
            return Lane::Bulk;
        }
        if transactions.iter().all(|asked| is_at_counter(&asked.call)) { Lane::Counter } else { Lane::Short }
    }
}

fn is_at_counter(call: &Call) -> bool {
    matches!(
        call,
        Call::Settle(_)
            | Call::AuthoriseSpend(_)
            | Call::ConfirmSpend(_)
            | Call::VoidSpend(_)
            | Call::PayPremium(_)
            | Call::Refund(_)
            | Call::Reverse(_)
            | Call::ReversePayment(_)
            | Call::TrackCancellation(_)
    )
}

/// The loads of the lanes. Clones share them.
#[derive(Clone)]
pub(super) struct Lanes(Arc<Mutex<Loads>>);

struct Loads {
    /// For each lane, the admitted transactions that have no answer yet.
    held: [usize; 3],
    /// For each lane, the number of those from which it refuses more.
    room: [usize; 3],
    /// The time of a short message in an idle node: round trips and syncs.
    lone: Option<Duration>,
    /// The arrival of the last message of a counter.
    last_patient: Option<Instant>,
}

impl Lanes {
    pub(super) fn new() -> Lanes {
        Lanes(Arc::new(Mutex::new(Loads { held: [0; 3], room: [ROOM.0; 3], lone: None, last_patient: None })))
    }

    /// Admits a message unless its lane is full. A lane that has any room takes a message of any length.
    pub(super) fn admit(&self, lane: Lane, count: usize) -> Option<Admission> {
        let mut loads = self.0.lock();
        let at = Instant::now();
        if loads.held[lane as usize] >= loads.room[lane as usize] {
            return None;
        }
        let is_lone = lane != Lane::Bulk && loads.held == [0; 3];
        loads.held[lane as usize] += count;
        if lane == Lane::Counter {
            loads.last_patient = Some(at);
        }
        Some(Admission { lanes: self.clone(), lane, count, held: loads.held[lane as usize], is_lone, at })
    }

    /// The most transactions that a leader puts into one log entry of a lane.
    pub(super) fn entry_max(&self, lane: Lane) -> usize {
        if lane != Lane::Bulk {
            return BATCH_MAX;
        }
        let loads = self.0.lock();
        let patients_pay = loads.last_patient.is_some_and(|at| at.elapsed() < PATIENTS_GONE);
        let for_line = loads.lone.unwrap_or_default().as_millis() * PER_MILLISECOND;
        let usual = if patients_pay { BULK_ENTRY_MAX.0 } else { BULK_ENTRY_MAX.1 };
        usize::try_from(for_line).unwrap_or(BATCH_MAX).clamp(usual, BATCH_MAX)
    }
}

/// The place of a message in its lane. Dropping it frees the place.
pub(crate) struct Admission {
    lanes: Lanes,
    pub(super) lane: Lane,
    count: usize,
    /// The transactions in the lane when the message came, with its own.
    held: usize,
    is_lone: bool,
    at: Instant,
}

impl Admission {
    /// The lane in whose queue a leader puts the message. A few short messages go with the payments, because entries of
    /// their own would each cost a sync and a round of messages between nodes.
    pub(super) fn queue(&self) -> Lane {
        if self.lane == Lane::Short && self.held <= BESIDE_PAYMENTS_MAX { Lane::Counter } else { self.lane }
    }

    /// Learns from the time that the message has taken to be decided.
    pub(super) fn decided(&self) {
        let mut loads = self.lanes.0.lock();
        let took = self.at.elapsed();
        // No message is faster than a lone one. One slow lone message may be chance.
        let lone = match loads.lone {
            Some(lone) if took > lone && self.is_lone => lone + (took - lone) / 8,
            Some(lone) => lone.min(took),
            None => took,
        };
        loads.lone = Some(lone);
        let fitting = self.fitting(lone, took);
        let room = &mut loads.room[self.lane as usize];
        *room = (*room).max(fitting.min(2 * self.held)).min(ROOM.2);
    }

    /// The number of transactions that the lane decides in its time, judged by this message.
    fn fitting(&self, lone: Duration, took: Duration) -> usize {
        let allowed = WORK_MAX + 2 * lone.min(WORK_MAX);
        (self.held as f64 * allowed.as_secs_f64() / took.as_secs_f64().max(1e-6)) as usize
    }
}

impl Drop for Admission {
    /// A message that was too slow lessens the room, also if its caller has given up.
    fn drop(&mut self) {
        let mut loads = self.lanes.0.lock();
        loads.held[self.lane as usize] -= self.count;
        let fitting = self.fitting(loads.lone.unwrap_or_default(), self.at.elapsed());
        if fitting < self.held {
            let room = &mut loads.room[self.lane as usize];
            *room = (*room).min(fitting).max(ROOM.1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;
    use tokio::time::advance;

    const MS: Duration = Duration::from_millis(1);

    async fn lone_message(lanes: &Lanes, lane: Lane, takes: Duration) {
        let admission = lanes.admit(lane, 1).expect("the lane is empty");
        advance(takes).await;
        admission.decided();
    }

    /// Offers messages of 1000 without end to a node that needs this long for each. Returns the last one's wait.
    async fn wait_under_overload(lanes: &Lanes, each: Duration) -> Duration {
        let mut queue = VecDeque::new();
        let mut waited = Duration::ZERO;
        for _ in 0..500 {
            queue.extend(std::iter::from_fn(|| lanes.admit(Lane::Bulk, 1_000)));
            advance(each).await;
            let oldest = queue.pop_front().expect("the node never runs out of work");
            oldest.decided();
            waited = oldest.at.elapsed();
        }
        waited
    }

    #[tokio::test(start_paused = true)]
    async fn a_lane_holds_half_a_second_of_work_whatever_the_speed_becomes() {
        let lanes = Lanes::new();
        lone_message(&lanes, Lane::Short, MS).await;
        for each in [10, 80, 5, 40] {
            let waited = wait_under_overload(&lanes, each * MS).await;
            assert!((400..=600).contains(&waited.as_millis()), "{waited:?} at {each} ms a message");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_lane_leaves_the_others_open_and_opens_again() {
        let lanes = Lanes::new();
        let full: Vec<_> = std::iter::from_fn(|| lanes.admit(Lane::Bulk, BATCH_MAX)).collect();
        assert!(lanes.admit(Lane::Counter, 1).is_some() && lanes.admit(Lane::Short, 1).is_some());
        // All callers give up during an outage.
        advance(60_000 * MS).await;
        drop(full);
        assert!(lanes.admit(Lane::Bulk, BATCH_MAX).is_some());
    }

    #[test]
    fn a_few_short_messages_go_with_the_payments_and_a_flood_does_not() {
        let lanes = Lanes::new();
        let admit = |lane| lanes.admit(lane, SHORT_MAX).expect("the lane has room");
        let flood: Vec<_> = (0..100).map(|_| admit(Lane::Short)).collect();
        let beside = flood.iter().filter(|admission| admission.queue() == Lane::Counter);
        assert_eq!(beside.count() * SHORT_MAX, 256);
        assert_eq!([Lane::Counter, Lane::Bulk].map(|lane| admit(lane).queue()), [Lane::Counter, Lane::Bulk]);
        drop(flood);
        assert_eq!(admit(Lane::Short).queue(), Lane::Counter);
    }

    #[tokio::test(start_paused = true)]
    async fn bulk_entries_are_short_while_patients_pay_unless_the_line_is_slow() {
        let lanes = Lanes::new();
        lone_message(&lanes, Lane::Short, MS).await;
        assert_eq!(lanes.entry_max(Lane::Bulk), 2_048);
        lone_message(&lanes, Lane::Counter, MS).await;
        assert_eq!([Lane::Bulk, Lane::Counter].map(|lane| lanes.entry_max(lane)), [256, BATCH_MAX]);
        // A payment that has waited for bulk work says nothing about the line.
        let bulk = lanes.admit(Lane::Bulk, 1_000);
        lone_message(&lanes, Lane::Counter, 900 * MS).await;
        assert_eq!(lanes.entry_max(Lane::Bulk), 256);
        drop(bulk);
        for _ in 0..50 {
            lone_message(&lanes, Lane::Counter, 140 * MS).await;
        }
        assert_eq!(lanes.entry_max(Lane::Bulk), BATCH_MAX);
        lone_message(&lanes, Lane::Counter, MS).await;
        advance(PATIENTS_GONE).await;
        assert_eq!(lanes.entry_max(Lane::Bulk), 2_048);
    }
}
