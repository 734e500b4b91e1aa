//! Limits how often an event is logged: the first one of its kind is written, and then one in each minute.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::time::{Duration, Instant};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The shortest time between two lines about one kind of event.
const INTERVAL: Duration = Duration::from_secs(60);
/// The number of kinds that are counted separately. Further ones share a counter.
const MAX_KINDS: usize = 1_024;

/// Counts events by their kind.
pub struct Throttle<K>(Mutex<BTreeMap<Option<K>, LastLine>>);

/// The last line about one kind of event.
struct LastLine {
    at: Instant,
    /// The events since then.
    suppressed: u64,
}

impl<K> Default for Throttle<K> {
    fn default() -> Self {
        Throttle(Mutex::default())
    }
}

impl<K: Ord> Throttle<K> {
    /// Counts an event. If it is time for a line, returns the number of events of its kind since the last
    /// one.
    pub fn record(&self, kind: K) -> Option<u64> {
        self.record_at(Some(kind), Instant::now())
    }

    fn record_at(&self, mut kind: Option<K>, now: Instant) -> Option<u64> {
        let mut kinds = self.0.lock();
        if kinds.len() >= MAX_KINDS && !kinds.contains_key(&kind) {
            kinds.retain(|kind, last| kind.is_none() || now - last.at < INTERVAL);
            kind = kind.filter(|_| kinds.len() < MAX_KINDS);
        }
        if let Some(last) = kinds.get_mut(&kind).filter(|last| now - last.at < INTERVAL) {
            last.suppressed += 1;
            return None;
        }
        let last = kinds.insert(kind, LastLine { at: now, suppressed: 0 });
        Some(1 + last.map_or(0, |last| last.suppressed))
    }
}

/// Throttles all warnings and errors of the log.
impl<S: Subscriber> Layer<S> for Throttle<EventKind> {
    fn event_enabled(&self, event: &Event<'_>, _context: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN || metadata.target() == module_path!() {
            return true;
        }
        let mut kind = EventKind::default();
        event.record(&mut kind);
        let due = self.record(kind);
        if let Some(times @ 2..) = due {
            tracing::warn!(times, "the next line has repeated since it was last written");
        }
        due.is_some()
    }
}

/// An event's fields, and its message without digits, because times, indexes and terms differ each time.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EventKind(String);

impl Visit for EventKind {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        match field.name() {
            "message" => {
                self.0.extend(format!("{value:?}").chars().filter(|letter| !letter.is_ascii_digit()))
            }
            // Writing to a string cannot fail.
            name => _ = write!(self.0, " {name}={value:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tracing_subscriber::layer::SubscriberExt;

    #[test]
    fn each_kind_has_a_line_in_a_minute_and_a_crowd_shares_one() {
        let throttle = Throttle::default();
        let start = Instant::now();
        let record =
            |kind: usize, second| throttle.record_at(Some(kind), start + Duration::from_secs(second));
        assert_eq!([record(0, 0), record(0, 1), record(1, 2), record(0, 59)], [Some(1), None, Some(1), None]);
        assert_eq!([record(0, 60), record(0, 61)], [Some(3), None]);
        assert_eq!((2..3 * MAX_KINDS).filter_map(|kind| record(kind, 61)).count(), MAX_KINDS - 1);
        assert_eq!([record(9_000, 200), record(9_001, 200)], [Some(1), Some(1)]);
    }

    #[test]
    fn warnings_that_differ_only_in_the_digits_of_their_message_are_written_once() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let lines = tracing_subscriber::fmt().with_writer(Arc::new(file.reopen().expect("opened"))).finish();
        tracing::subscriber::with_default(lines.with(Throttle::<EventKind>::default()), || {
            for (entry, node) in [(17, 1), (18, 1), (17, 2)] {
                tracing::warn!(node, "no answer to entry {entry}");
                tracing::info!("tick");
            }
        });
        let log = std::fs::read_to_string(file.path()).expect("the log");
        assert_eq!(
            ["entry 17", "entry 18", "tick"].map(|text| log.matches(text).count()),
            [2, 0, 3],
            "{log}"
        );
    }
}
