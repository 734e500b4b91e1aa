//! Buffers differences, because a later ledger row may cancel one out. For a reversed settlement or a refused
//! cancellation, the ledger has two opposite rows, and a till has none.

use super::Difference;
use std::collections::{BTreeMap, BTreeSet};

/// The most buffered differences. This many indicate a wrong file, so a few missed cancellations do not
/// matter.
const CAPACITY: usize = 100_000;

/// A payment, the amounts of one of its rows, and the number of that row.
type Key = (String, [i128; 4], u64);

#[derive(Default)]
pub struct PendingDifferences {
    rows: BTreeMap<u64, Difference>,
    /// The keys of the buffered rows that only the ledger has.
    unmatched: BTreeSet<Key>,
    count: u64,
}

fn key(difference: &Difference, sign: i128, number: u64) -> Key {
    (
        difference.row.payment.clone(),
        difference.centre.unwrap_or_default().to_array().map(|fen| sign * fen),
        number,
    )
}

impl PendingDifferences {
    /// Holds a difference. Returns the oldest one if there is no more room.
    pub fn push(&mut self, difference: Difference) -> Option<Difference> {
        self.count += 1;
        if difference.theirs.is_none() {
            self.unmatched.insert(key(&difference, 1, self.count));
        }
        self.rows.insert(self.count, difference);
        let (number, oldest) = (self.rows.len() > CAPACITY).then(|| self.rows.pop_first())??;
        self.unmatched.remove(&key(&oldest, 1, number));
        Some(oldest)
    }

    /// Drops a row of the same payment with the opposite amounts. Returns false if there is none.
    pub fn cancel(&mut self, difference: &Difference) -> bool {
        let opposite =
            self.unmatched.range(key(difference, -1, 0)..=key(difference, -1, u64::MAX)).next().cloned();
        opposite.is_some_and(|key @ (.., number)| {
            self.unmatched.remove(&key) && self.rows.remove(&number).is_some()
        })
    }

    /// The differences in the order in which they came.
    pub fn into_rows(self) -> impl Iterator<Item = Difference> {
        self.rows.into_values()
    }
}
