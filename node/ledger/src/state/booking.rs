//! Bookings, which are the debits, fundings and referenced credits of accounts, and the history of persons'
//! moves between areas.

use super::{BookingNo, MoveNo, PersonNo, RecordNo, State};
use crate::command::{CreditKind, DebitReason};
use crate::decision::ProvinceSpent;
use crate::id::{Area, Position, Province, Reference};
use crate::level;
use crate::money::{Fen, Sum};
use crate::stamp::Stamp;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::cmp::Reverse;
use serde::{Deserialize, Serialize};

/// The prefix of a bridge's references. A bridge's debits count as the book's even while the ledger keeps the
/// accounts, because it makes some just before a changeover and just after the accounts return to the ledger.
const BRIDGE_REFERENCE_PREFIX: &str = "gongji:";

/// The key of a booking within its area.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum BookingKey {
    /// The reference that an agency gave it.
    Reference(Reference),
    /// The position of the transaction in which the ledger returned money automatically.
    Position(Position),
    /// Like `Position`, for a second account in the same area, because a binding can move both its parties.
    Second(Position),
}

/// The direction of a booking, with its reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Booked {
    /// A credit.
    Credit(CreditKind),
    /// A credit that was frozen for a quota at once.
    Funding,
    /// A debit.
    Debit(DebitReason),
}

/// A debit, a funding, or a credit with a reference (rule `account-reference`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookingRecord {
    /// The account's owner.
    pub person: PersonNo,
    /// The direction and the reason.
    pub booked: Booked,
    /// The amount.
    pub amount: Fen,
    /// The position of the transaction.
    pub position: Position,
    /// Ledger time.
    pub at: Stamp,
}

/// The areas of a person at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Areas {
    /// The area of insurance.
    pub insurance: Area,
    /// The area that keeps the account, or that of the insurance if there is no account.
    pub account: Area,
}

/// A change of a person's areas. The old areas are kept, because an event belongs to the areas at its own
/// time (rule `report-areas`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveRecord {
    /// The person.
    pub person: PersonNo,
    /// The areas before the change.
    pub left: Areas,
    /// The person's change before this one.
    pub previous: Option<MoveNo>,
    /// The change of the other party, if a binding has moved both.
    #[serde(with = "crate::codec::later")]
    pub second: Option<Box<MoveRecord>>,
    /// The time of the change, from `level::MOVE_TIMES` on.
    #[serde(with = "crate::codec::later")]
    pub at: Option<Stamp>,
}

impl MoveRecord {
    /// The move of this person: `self`, or its `second`.
    pub(crate) fn of(&self, person: PersonNo) -> &MoveRecord {
        self.second.as_deref().filter(|second| second.person == person).unwrap_or(self)
    }
}

impl State {
    /// The bookings of one record, the newest first.
    pub(crate) fn bookings_of(&self, record: PersonNo) -> impl Iterator<Item = BookingNo> {
        let all = (record, Reverse(RecordNo::MAX))..=(record, Reverse(RecordNo::MIN));
        self.bookings_by_person.range(all).map(|(_, Reverse(booking))| booking)
    }

    /// The money that the book of each province has frozen and unfrozen for all records of a person (rule
    /// `outside-book`).
    pub(crate) fn book_totals_by_province(&self, person: PersonNo) -> Vec<ProvinceSpent> {
        let mut books: BTreeMap<Province, ProvinceSpent> = BTreeMap::new();
        for booking in self.records_of(person).flat_map(|record| self.bookings_of(record)) {
            let province = self.bookings.key(booking).0.province();
            let empty = ProvinceSpent { province, funded: Sum::ZERO, debited: Sum::ZERO };
            let book = books.entry(province).or_insert(empty);
            let record = &self.bookings[booking];
            match record.booked {
                Booked::Funding => book.funded = book.funded.plus(record.amount),
                Booked::Debit(_) if self.is_in_book(booking) => {
                    book.debited = book.debited.plus(record.amount)
                }
                Booked::Debit(_) | Booked::Credit(_) => {}
            }
        }
        books.into_values().collect()
    }

    /// True if this booking is also recorded in a province's own book.
    fn is_in_book(&self, booking: BookingNo) -> bool {
        let (area, name) = self.bookings.key(booking);
        let record = &self.bookings[booking];
        matches!(name, BookingKey::Reference(reference) if reference.as_str().starts_with(BRIDGE_REFERENCE_PREFIX))
            || self.was_externally_held(area, record.at, record.position)
    }

    /// The areas of a person before the transaction at this position. Changes below `level::MOVE_HISTORY` are
    /// not known.
    pub fn areas_before(&self, person: PersonNo, position: Position) -> Areas {
        let since = self.moves_of(person).take_while(|change| self.moves.key(*change) >= position);
        since.last().map_or(self.persons[person].areas(), |change| self.moves[change].of(person).left)
    }

    /// The time at which a person's areas have last changed, if the ledger knows it.
    pub fn moved_at(&self, person: PersonNo) -> Option<Stamp> {
        self.moves[self.persons[person].moved?].at
    }

    /// The changes of a person's areas, the newest first. The audit also calls this on corrupt states, so it
    /// follows only links to earlier records, and cannot loop.
    pub(crate) fn moves_of(&self, person: PersonNo) -> impl Iterator<Item = MoveNo> {
        let earlier = move |change: &MoveNo| {
            self.moves[*change].of(person).previous.filter(|previous| previous < change)
        };
        core::iter::successors(self.persons[person].moved, earlier)
    }

    /// The areas that have kept a record's account before a position, or insured the person if there was no
    /// account. There may be duplicates.
    pub(crate) fn account_areas_until(
        &self,
        record: PersonNo,
        position: Position,
    ) -> impl Iterator<Item = Area> {
        let earlier = self.moves_of(record).filter(move |change| self.moves.key(*change) < position);
        let left = earlier.map(move |change| self.moves[change].of(record).left.account);
        core::iter::once(self.areas_before(record, position).account).chain(left)
    }

    /// Records a move if the person's areas now differ from those that the person has `left`.
    pub(crate) fn record_move(&mut self, person: PersonNo, left: Areas) {
        let record = &self.persons[person];
        if record.areas() == left {
            return;
        }
        if self.rule_level() >= level::MOVE_HISTORY {
            let at = (self.rule_level() >= level::MOVE_TIMES).then_some(self.now);
            let moved = MoveRecord { person, left, previous: record.moved, second: None, at };
            let change = match self.moves.find(self.position) {
                Some(change) => {
                    self.moves[change].second = Some(Box::new(moved));
                    change
                }
                None => self.moves.add(self.position, moved),
            };
            self.moves_by_area.add((left.account, person, change));
            self.end_stop_after_move(person, left);
            self.persons[person].moved = Some(change);
        }
        self.index_areas(person, left);
    }
}
