//! An account as the ledger has it, and the targets that follow for the book.

use super::version::Position;
use crate::call::{Action, fen, parse_signed_fen};
use crate::error::{Result, unreadable};
use crate::keeping::millis;
use crate::ledger::time_of;
use client::v1::{BookAccount, PostingKind};
use proto::text;
use serde::{Deserialize, Serialize};

/// An application that has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    pub id: String,
    pub amount: i64,
    /// The time at which it lapses, by the ledger's clock.
    pub lapses_ms: u64,
}

/// The reason why an id no longer belongs to a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Parting {
    WrongNumber,
    UndoneJoin,
}

/// An id that a person has lost, and that may now belong to somebody else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FreedId {
    pub id: String,
    /// The index at which the person has lost it.
    pub index: u64,
    pub parting: Parting,
}

/// An account in the ledger. Amounts are fen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerAccount {
    /// The money that the ledger holds.
    pub total: i64,
    /// The money that has left through the ledger, less that which has come in through it.
    pub spent: i64,
    /// The open applications, oldest first. Only the first one is ever answered, so that all bridges agree on
    /// the amount that may be frozen.
    pub applications: Vec<Application>,
    /// The index at which money last became available for a debit. Cleared when the ledger answers the debit,
    /// and set again when a retention ends.
    pub freed_index: Option<u64>,
    /// True while the ledger pays nothing from the account's quotas.
    pub is_uncovered: bool,
    pub former_ids: Vec<String>,
    pub freed_ids: Vec<FreedId>,
}

/// The call by which a book that is up to date follows an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub action: Action,
    pub amount: i64,
    pub reference: String,
}

/// What the book must show for an account at one place in the feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    pub position: Position,
    /// The ledger's time at that place.
    pub time_ms: u64,
    pub total: i64,
    pub spent: i64,
    /// The application for which the book may have frozen more than the total.
    pub application: Option<Application>,
    pub entry: Option<Entry>,
}

impl Target {
    /// What was spent before the event at this place.
    pub fn spent_before(&self) -> i64 {
        match self.entry {
            Some(Entry { action: Action::Spend, amount, .. }) => self.spent - amount,
            Some(Entry { action: Action::GiveBack, amount, .. }) => self.spent + amount,
            _ => self.spent,
        }
    }
}

impl LedgerAccount {
    /// Converts a row of the ledger's account list, which was read at `index`.
    pub fn listed(row: &BookAccount, index: u64) -> Result<LedgerAccount> {
        let mut applications = Vec::new();
        for open in &row.applications {
            applications.push(Application {
                id: open.application.clone(),
                amount: fen(&open.amount)?,
                lapses_ms: millis(time_of(open.lapses_at)),
            });
        }
        let freed_ids = row.freed_ids.iter().map(|freed| FreedId {
            id: freed.id.clone(),
            index: freed.index,
            parting: if freed.join_undone { Parting::UndoneJoin } else { Parting::WrongNumber },
        });
        Ok(LedgerAccount {
            total: fen(&row.total)?,
            spent: parse_signed_fen(&row.spent)?,
            applications,
            freed_index: (fen(&row.available)? > 0).then_some(index),
            is_uncovered: row.uncovered,
            former_ids: row.former_ids.clone(),
            freed_ids: freed_ids.collect(),
        })
    }

    /// True if the book must show anything but zeros.
    pub fn has_money(&self) -> bool {
        self.total != 0 || self.spent != 0
    }

    pub fn target(&self, position: Position, time_ms: u64, entry: Option<Entry>) -> Target {
        let application = self.applications.first().cloned();
        Target { position, time_ms, total: self.total, spent: self.spent, application, entry }
    }

    /// Applies a posting of the entry with this index. Returns the call that follows from it, if there is
    /// one.
    pub fn post(&mut self, kind: PostingKind, amount: i64, index: u64) -> Result<Option<Action>> {
        let action = match kind {
            PostingKind::Funded => {
                self.total += amount;
                Action::Freeze
            }
            PostingKind::Spent | PostingKind::PaidOut | PostingKind::Sent => {
                self.total -= amount;
                self.spent += amount;
                Action::Spend
            }
            PostingKind::GivenBack | PostingKind::Received | PostingKind::Credited => {
                self.total += amount;
                self.spent -= amount;
                Action::GiveBack
            }
            PostingKind::Debited => {
                self.total -= amount;
                Action::Unfreeze
            }
            PostingKind::Freed => {
                self.freed_index = Some(index);
                return Ok(None);
            }
            PostingKind::Unspecified => return Err(unreadable(text!("a kind of posting"))),
        };
        if self.total == 0 {
            // Nothing is left to debit. The person may leave now, and a debit would be refused for ever.
            self.freed_index = None;
        }
        Ok(Some(action))
    }

    /// Ends an application, and returns it.
    pub fn end_application(&mut self, id: &str) -> Option<Application> {
        let place = self.applications.iter().position(|application| application.id == id)?;
        Some(self.applications.remove(place))
    }

    /// Merges in the account of `former_id`, which has become an alias of this person.
    pub fn absorb(&mut self, person: &str, former_id: &str, former: LedgerAccount) {
        self.total += former.total;
        self.spent += former.spent;
        self.applications.extend(former.applications);
        self.freed_index = self.freed_index.max(former.freed_index);
        self.is_uncovered |= former.is_uncovered;
        self.former_ids.push(former_id.into());
        self.former_ids.extend(former.former_ids);
        self.former_ids.retain(|id| id != person);
        self.freed_ids.extend(former.freed_ids);
    }

    /// Notes that an id no longer leads to this person.
    pub fn lose_id(&mut self, id: &str, index: u64, parting: Parting) {
        self.former_ids.retain(|former| former != id);
        self.freed_ids.push(FreedId { id: id.into(), index, parting });
    }
}
