//! Remembers the masked identity numbers that each clerk has typed most recently, to show them on pages and
//! in items.
//!
//! They come from the desk and not from the browser, so a maker cannot show an approver somebody else's
//! number.

use identity::half_width;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap, VecDeque};

const CARDS_PER_CLERK: usize = 50;

/// The ids of persons with their masks, by the logins of clerks.
#[derive(Default)]
pub struct RecentMaskedNumbers(Mutex<HashMap<String, VecDeque<(String, String)>>>);

impl RecentMaskedNumbers {
    pub fn remember(&self, login: &str, person: &str, mask: &str) {
        let mut clerks = self.0.lock();
        let cards = clerks.entry(login.to_owned()).or_default();
        cards.retain(|(known, _)| known != person);
        cards.push_front((person.to_owned(), mask.to_owned()));
        cards.truncate(CARDS_PER_CLERK);
    }

    pub fn masks_of(&self, login: &str) -> BTreeMap<String, String> {
        self.0.lock().get(login).into_iter().flatten().cloned().collect()
    }
}

/// Hides all but the ends of a number: `320***********0021`.
pub fn mask(number: &str) -> String {
    let signs: Vec<char> = number.chars().map(half_width).filter(char::is_ascii_alphanumeric).collect();
    let (head, tail) = match signs.len() {
        ..6 => (0, 0),
        6..15 => (1, 2),
        15.. => (3, 4),
    };
    let hidden = head..signs.len() - tail;
    signs
        .iter()
        .enumerate()
        .map(|(at, sign)| if hidden.contains(&at) { '*' } else { sign.to_ascii_uppercase() })
        .collect()
}
