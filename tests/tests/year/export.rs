//! Compares the exported journal with the answers of the naive model.

use super::history::Entry;
use ledger::{Event, Fen, Outcome};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// The mutual aid that was paid in each month ("2026-10"), less refunds, in fen.
pub type Aid = BTreeMap<String, i128>;

/// Checks that the export has a line for each decision, with its log position, its outcome and its amounts.
pub fn check(journal: &Path, entries: &[Entry]) -> Aid {
    let export = std::fs::read_to_string(journal).expect("the export");
    let mut lines = export.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let mut aid = Aid::new();
    for answer in entries.iter().flat_map(|entry| &entry.answers).filter(|answer| !answer.repeated) {
        let line = lines.next().expect("a line for each decision");
        let position = (text(&line, "index").to_owned(), line["place"].as_u64().unwrap_or_default());
        assert_eq!(position, (answer.position.index.to_string(), answer.position.offset.into()), "{line}");
        let Outcome::Done(events) = &answer.outcome else {
            assert_eq!(line["outcome"], "OUTCOME_REFUSED", "{line}");
            continue;
        };
        assert_eq!(line["outcome"], "OUTCOME_DONE", "{line}");
        assert_eq!(line["events"].as_array().map_or(0, Vec::len), events.len(), "{line}");
        for (event_index, event) in events.iter().enumerate() {
            let (name, sign, own, legs): (_, _, _, Vec<Fen>) = match event {
                Event::Settled { own, legs, .. } => {
                    ("settled", 1, own, legs.iter().map(|leg| leg.amount).collect())
                }
                Event::Refunded { own, legs, .. } => {
                    ("refunded", -1, own, legs.iter().map(|leg| leg.amount).collect())
                }
                Event::RefundUndone { own, legs, .. } => {
                    ("refund_undone", 1, own, legs.iter().map(|leg| leg.amount).collect())
                }
                _ => continue,
            };
            let shown = &line["events"][event_index][name];
            let amounts = shown["legs"].as_array().into_iter().flatten().map(|leg| fen(text(leg, "amount")));
            let legs: Vec<i128> = legs.iter().map(|amount| amount.get().into()).collect();
            assert_eq!(fen(text(shown, "own")), own.get().into(), "{line}");
            assert_eq!(amounts.collect::<Vec<_>>(), legs, "{line}");
            *aid.entry(text(&line, "stamp")[..7].to_owned()).or_default() += sign * legs.iter().sum::<i128>();
        }
    }
    let further = lines.find(|line| line.get("check").is_none());
    assert_eq!(further, None, "the export has more decisions than the history");
    aid
}

/// A text, or "" if it is left out.
fn text<'a>(of: &'a Value, name: &str) -> &'a str {
    of[name].as_str().unwrap_or_default()
}

/// Reads an amount in yuan, such as "-98.60". Returns fen, and 0 for an empty text.
pub fn fen(text: &str) -> i128 {
    let digits: String = text.chars().filter(|letter| *letter != '.').collect();
    if digits.is_empty() { 0 } else { digits.parse().unwrap_or_else(|error| panic!("{text}: {error}")) }
}
