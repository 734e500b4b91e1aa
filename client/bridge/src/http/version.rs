//! The version that each call leaves in an account of the book.
//!
//! To the book, it is a text for optimistic locking. To the bridge, it says how far the account is booked. It
//! is stored in the same transaction as the money, so it stays true if the book is restored, and if the
//! bridge loses its store.

use super::book::Figures;
use client::v1::FeedEvent;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A place in the feed. Places only grow, also across a restore of the ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The log index.
    pub index: u64,
    /// The transaction in its entry.
    pub place: u32,
    /// The event in its transaction.
    pub number: u32,
    /// The posting in its event.
    pub line: u32,
}

impl Position {
    /// The place after all events of an entry.
    pub fn end_of(index: u64) -> Position {
        Position { index, place: u32::MAX, number: u32::MAX, line: u32::MAX }
    }

    /// The place of an event's first posting.
    pub fn of(event: &FeedEvent) -> Option<Position> {
        Position::parse(&format!("{}.0", event.id.replace('-', ".")))
    }

    fn parse(text: &str) -> Option<Position> {
        match text.split('.').collect::<Vec<_>>()[..] {
            [index] => Some(Position::end_of(index.parse().ok()?)),
            [index, place, number, line] => Some(Position {
                index: index.parse().ok()?,
                place: place.parse().ok()?,
                number: number.parse().ok()?,
                line: line.parse().ok()?,
            }),
            _ => None,
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Position { index, place, number, line } = *self;
        if *self == Position::end_of(index) {
            return write!(f, "{index}");
        }
        write!(f, "{index}.{place}.{number}.{line}")
    }
}

/// The first bytes of the hash of some texts, in hexadecimal.
pub fn short_hash(parts: &[&str], bytes: usize) -> String {
    hex::encode(&digest(&SHA256, parts.join("\n").as_bytes()).as_ref()[..bytes])
}

/// The meaning of an account's version. Its text is stored in books, so its form never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version {
    /// The ledger and the person for whom the account was first called. See [`Version::owner`].
    pub owner: String,
    /// The account is booked by the ledger as it was at this place.
    pub position: Position,
    /// The figures that the call has left. If the book reports others, somebody else has changed them.
    pub frozen: i64,
    pub spent: i64,
    /// The application for which a part of the money is frozen.
    pub application: Option<String>,
}

impl Version {
    /// A hash that identifies a person in a ledger, so that the bridge never corrects an account with
    /// somebody else's figures. For an id that was freed before, the hash includes the index of that event.
    pub fn owner(ledger: &str, person: &str, freed_index: Option<u64>) -> String {
        match freed_index {
            None => short_hash(&[ledger, person], 8),
            Some(index) => short_hash(&[ledger, person, &index.to_string()], 8),
        }
    }

    /// The version of an account that no bridge has called. Its figures count as they are.
    pub fn from_opening_figures(owner: String, figures: &Figures) -> Version {
        Version {
            owner,
            position: Position::default(),
            frozen: figures.frozen,
            spent: figures.spent,
            application: None,
        }
    }

    pub fn parse(text: &str) -> Option<Version> {
        let [owner, position, frozen, spent, application] = text.split('/').collect::<Vec<_>>()[..] else {
            return None;
        };
        Some(Version {
            owner: owner.into(),
            position: Position::parse(position)?,
            frozen: frozen.parse().ok()?,
            spent: spent.parse().ok()?,
            application: (application != "-").then(|| application.into()),
        })
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Version { owner, position, frozen, spent, application } = self;
        write!(f, "{owner}/{position}/{frozen}/{spent}/{}", application.as_deref().unwrap_or("-"))
    }
}
