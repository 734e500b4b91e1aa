//! Suppresses repeated warnings. The first one is written, and similar ones are only counted. Their number is written
//! once a minute.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The interval of the lines with the number of repetitions.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);
/// The number of characters of a warning's message, and of its fields, that such a line quotes.
const MAX_QUOTED_CHARS: usize = 160;
/// The limit of the kinds of warnings that are counted at the same time. Further kinds are always written.
const MAX_KINDS: usize = 1_000;

/// Counts similar warnings and errors. They have the same fields and the same message, without its
/// digits, because times, indexes and terms differ each time.
#[derive(Clone, Default)]
pub struct Repeats(Arc<Mutex<BTreeMap<String, Repetition>>>);

/// The repetitions of one kind of warning since it was last written.
#[derive(Clone, Debug)]
struct Repetition {
    since: Instant,
    times: u64,
    level: Level,
    text: String,
}

impl Repeats {
    /// Counts a warning. Returns true for the first one of its kind, which must be written.
    fn record(&self, level: Level, EventText { message, fields }: EventText, now: Instant) -> bool {
        let mut key: String = message.chars().filter(|character| !character.is_ascii_digit()).collect();
        key.push_str(&fields);

        let mut kinds = self.0.lock();
        if let Some(kind) = kinds.get_mut(&key) {
            kind.times += 1;
            return false;
        }
        if kinds.len() < MAX_KINDS {
            let text =
                message.chars().take(MAX_QUOTED_CHARS).chain(fields.chars().take(MAX_QUOTED_CHARS)).collect();
            kinds.insert(key, Repetition { since: now, times: 0, level, text });
        }
        true
    }

    /// Takes the repetitions that must be written now. Forgets warnings that were not repeated.
    fn take_due(&self, now: Instant) -> Vec<Repetition> {
        let mut due = Vec::new();
        self.0.lock().retain(|_, kind| {
            if now.duration_since(kind.since) < REPORT_INTERVAL {
                return true;
            }
            if kind.times == 0 {
                return false;
            }
            due.push(kind.clone());
            kind.since = now;
            kind.times = 0;
            true
        });
        due
    }

    /// Writes the numbers of repetitions that are due.
    pub fn report(&self) {
        for Repetition { level, text, times, .. } in self.take_due(Instant::now()) {
            match level {
                Level::ERROR => {
                    tracing::error!(times, "repeated within a minute: {text}")
                }
                _ => tracing::warn!(times, "repeated within a minute: {text}"),
            }
        }
    }
}

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _context: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN || metadata.target() == module_path!() {
            return true;
        }
        let mut text = EventText::default();
        event.record(&mut text);
        self.record(*metadata.level(), text, Instant::now())
    }
}

/// An event's message and its other fields.
#[derive(Default)]
struct EventText {
    message: String,
    fields: String,
}

impl Visit for EventText {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing to a string cannot fail.
        _ = match field.name() {
            "message" => write!(self.message, "{value:?}"),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_of_a_kind_is_written_and_the_others_are_counted() {
        let repeats = Repeats::default();
        let start = Instant::now();
        let is_written = |message: &str, node: u64, second| {
            let text = EventText { message: message.to_owned(), fields: format!(" node={node}") };
            repeats.record(Level::WARN, text, start + Duration::from_secs(second))
        };
        let due = |second| repeats.take_due(start + Duration::from_secs(second));

        assert!(is_written("no answer to entry 17", 1, 0));
        assert!(!is_written("no answer to entry 18", 1, 1));
        assert!(!is_written("no answer to entry 19", 1, 2));
        assert!(is_written("no answer to entry 17", 2, 3), "another node is another kind");
        assert!(due(59).is_empty());
        let reports: Vec<_> =
            due(60).into_iter().map(|report| (report.level, report.text, report.times)).collect();
        assert_eq!(reports, [(Level::WARN, "no answer to entry 17 node=1".to_owned(), 2)]);

        // It is still being repeated, so only its number is written.
        assert!(!is_written("no answer to entry 20", 1, 61));
        assert_eq!(due(120).len(), 1);

        // It was not repeated for a while, so the next one is written again.
        assert!(due(180).is_empty());
        assert!(is_written("no answer to entry 21", 1, 181));
        assert!(is_written("no answer to entry 21", 2, 182));
    }
}
