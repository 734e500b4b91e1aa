//! The numbers that an audit adds up.

use crate::id::{Area, Position, Province};
use crate::stamp::Month;
use crate::state::{CaseNo, ObligationNo, PaymentNo, PersonNo, RelationNo, Scope, State, Use};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

/// Room for the numbers of an audit: as many as [`cells`] says. All are zero at first.
pub trait Sheet {
    /// Returns a number.
    fn get(&mut self, cell: u64) -> i128;
    /// Changes a number.
    fn set(&mut self, cell: u64, number: i128);
}

impl Sheet for Vec<i128> {
    fn get(&mut self, cell: u64) -> i128 {
        self[cell as usize]
    }

    fn set(&mut self, cell: u64, number: i128) {
        self[cell as usize] = number;
    }
}

/// The numbers of a person.
#[derive(Clone, Copy)]
pub(super) enum OfPerson {
    /// Money that was spent or is being transferred.
    Gone,
    /// Money in quotas and open offers.
    Reserved,
    /// Money of the own account in holds.
    Held,
    Offers,
    Holds,
    /// Credits that have a booking.
    Booked,
    Debited,
    LastMove,
    LastPayment,
    LastAid,
    LastGrant,
}

/// The numbers of a relation.
#[derive(Clone, Copy)]
pub(super) enum OfRelation {
    Used,
    Held,
    Granted,
}

const OF_PERSON: usize = OfPerson::LastGrant as usize + 1;
const OF_RELATION: usize = OfRelation::Granted as usize + 1;
const OF_PAIR: usize = 2 * Use::ALL.len();

impl OfPerson {
    pub(super) fn of(self, person: PersonNo) -> Cell {
        Cell::Person(person, self)
    }
}

impl OfRelation {
    pub(super) fn of(self, relation: RelationNo) -> Cell {
        Cell::Relation(relation, self)
    }
}

/// A number on the sheet.
#[derive(Clone, Copy)]
pub(super) enum Cell {
    Person(PersonNo, OfPerson),
    Relation(RelationNo, OfRelation),
    Refunded(PaymentNo),
    Charged(ObligationNo, Use),
    TakenBack(ObligationNo, Use),
}

/// The first cell of the relations, of the payments and of the obligations, and the number of all.
fn layout(state: &State) -> [usize; 4] {
    let relations = state.persons.len() * OF_PERSON;
    let payments = relations + state.relations.len() * OF_RELATION;
    let obligations = payments + state.payments.len();
    [relations, payments, obligations, obligations + state.obligations.len() * OF_PAIR]
}

/// The number of cells that the audit of a state needs on its sheet.
pub fn cells(state: &State) -> u64 {
    layout(state)[3] as u64
}

/// The numbers for each record.
pub(super) struct Sums<'a> {
    sheet: &'a mut dyn Sheet,
    layout: [usize; 4],
}

impl Sums<'_> {
    pub(super) fn new<'a>(state: &State, sheet: &'a mut dyn Sheet) -> Sums<'a> {
        Sums { sheet, layout: layout(state) }
    }

    fn place(&self, cell: Cell) -> u64 {
        let [relations, payments, obligations, _] = self.layout;
        let debt =
            |pair: ObligationNo, usage: Use| obligations + pair.place() * OF_PAIR + 2 * (usage as usize - 1);
        let place = match cell {
            Cell::Person(person, sum) => person.place() * OF_PERSON + sum as usize,
            Cell::Relation(relation, sum) => relations + relation.place() * OF_RELATION + sum as usize,
            Cell::Refunded(payment) => payments + payment.place(),
            Cell::Charged(pair, usage) => debt(pair, usage),
            Cell::TakenBack(pair, usage) => debt(pair, usage) + 1,
        };
        place as u64
    }

    pub(super) fn get(&mut self, cell: Cell) -> i128 {
        self.sheet.get(self.place(cell))
    }

    pub(super) fn add(&mut self, cell: Cell, amount: i128) {
        if amount != 0 {
            let sum = self.get(cell) + amount;
            self.sheet.set(self.place(cell), sum);
        }
    }

    /// Changes a number, and returns the old one.
    pub(super) fn replace(&mut self, cell: Cell, number: i128) -> i128 {
        let old = self.get(cell);
        self.sheet.set(self.place(cell), number);
        old
    }
}

/// The charged and refunded sums of each obligation.
pub(super) type Lines = BTreeMap<(Month, Area, Area, Use), (u128, u128)>;
/// The sums that were charged when a transfer ended, for refunds that had moved with its balance.
pub(super) type Carried = BTreeMap<(CaseNo, Area, Use), u128>;
/// Net amounts and counts of the statistics, over all months.
pub(super) type Tallies = BTreeMap<(Province, Province, Scope, Use), (i128, i64)>;

/// The sums that are few, whatever the size of the ledger.
#[derive(Default)]
pub(super) struct Totals {
    /// Sums of obligations that are not on the sheet yet.
    pub(super) lines: Lines,
    pub(super) carried: Carried,
    pub(super) tallies: Tallies,
    pub(super) usages: BTreeMap<(Month, Province), u128>,
    /// The open advances of each fund.
    pub(super) drawn: BTreeMap<Province, i128>,
    /// The positions of the remembered requests.
    pub(super) positions: BTreeSet<Position>,
    /// The checksum of the keys that each index must have.
    pub(super) indexes: Vec<u128>,
}
