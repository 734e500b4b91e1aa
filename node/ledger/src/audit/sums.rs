//! The numbers that an audit adds up.

use crate::id::{Area, Position, Province};
use crate::stamp::Month;
use crate::state::{CaseNo, ObligationNo, PaymentNo, PersonNo, RelationNo, Scope, State, Use};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

/// Room for the numbers of an audit: as many as [`worksheet_cells`] says. All are zero at first.
pub trait Worksheet {
    /// Returns a number.
    fn get(&mut self, cell: u64) -> i128;
    /// Changes a number.
    fn set(&mut self, cell: u64, number: i128);
}

impl Worksheet for Vec<i128> {
    fn get(&mut self, cell: u64) -> i128 {
        self[cell as usize]
    }

    fn set(&mut self, cell: u64, number: i128) {
        self[cell as usize] = number;
    }
}

/// The numbers of a person.
#[derive(Clone, Copy)]
pub(super) enum PersonSum {
    /// Money that was spent or is being transferred.
    Spent,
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
pub(super) enum RelationSum {
    Used,
    Held,
    Granted,
}

const CELLS_PER_PERSON: usize = PersonSum::LastGrant as usize + 1;
const CELLS_PER_RELATION: usize = RelationSum::Granted as usize + 1;
const CELLS_PER_PAIR: usize = 2 * Use::ALL.len();

impl PersonSum {
    pub(super) fn of(self, person: PersonNo) -> Cell {
        Cell::Person(person, self)
    }
}

impl RelationSum {
    pub(super) fn of(self, relation: RelationNo) -> Cell {
        Cell::Relation(relation, self)
    }
}

/// A number on the sheet.
#[derive(Clone, Copy)]
pub(super) enum Cell {
    Person(PersonNo, PersonSum),
    Relation(RelationNo, RelationSum),
    Refunded(PaymentNo),
    Charged(ObligationNo, Use),
    Credited(ObligationNo, Use),
}

/// The first cell of the relations, of the payments and of the obligations, and the number of all.
fn layout(state: &State) -> [usize; 4] {
    let relations = state.persons.len() * CELLS_PER_PERSON;
    let payments = relations + state.relations.len() * CELLS_PER_RELATION;
    let obligations = payments + state.payments.len();
    [relations, payments, obligations, obligations + state.obligations.len() * CELLS_PER_PAIR]
}

/// The number of cells that the audit of a state needs on its sheet.
pub fn worksheet_cells(state: &State) -> u64 {
    layout(state)[3] as u64
}

/// The numbers for each record.
pub(super) struct Sums<'a> {
    worksheet: &'a mut dyn Worksheet,
    layout: [usize; 4],
}

impl Sums<'_> {
    pub(super) fn new<'a>(state: &State, worksheet: &'a mut dyn Worksheet) -> Sums<'a> {
        Sums { worksheet, layout: layout(state) }
    }

    fn offset(&self, cell: Cell) -> u64 {
        let [relations, payments, obligations, _] = self.layout;
        let debt = |pair: ObligationNo, usage: Use| {
            obligations + pair.row_id() * CELLS_PER_PAIR + 2 * (usage as usize - 1)
        };
        let offset = match cell {
            Cell::Person(person, sum) => person.row_id() * CELLS_PER_PERSON + sum as usize,
            Cell::Relation(relation, sum) => {
                relations + relation.row_id() * CELLS_PER_RELATION + sum as usize
            }
            Cell::Refunded(payment) => payments + payment.row_id(),
            Cell::Charged(pair, usage) => debt(pair, usage),
            Cell::Credited(pair, usage) => debt(pair, usage) + 1,
        };
        offset as u64
    }

    pub(super) fn get(&mut self, cell: Cell) -> i128 {
        self.worksheet.get(self.offset(cell))
    }

    pub(super) fn add(&mut self, cell: Cell, amount: i128) {
        if amount != 0 {
            let sum = self.get(cell) + amount;
            self.worksheet.set(self.offset(cell), sum);
        }
    }

    /// Changes a number, and returns the old one.
    pub(super) fn replace(&mut self, cell: Cell, number: i128) -> i128 {
        let old = self.get(cell);
        self.worksheet.set(self.offset(cell), number);
        old
    }
}

/// The charged and refunded sums of each obligation.
pub(super) type ObligationSums = BTreeMap<(Month, Area, Area, Use), (u128, u128)>;
/// The sums that were charged when a transfer ended, for refunds that had moved with its balance.
pub(super) type TransferredSums = BTreeMap<(CaseNo, Area, Use), u128>;
/// Net amounts and counts of the statistics, over all months.
pub(super) type Tallies = BTreeMap<(Province, Province, Scope, Use), (i128, i64)>;

/// The sums that are few, whatever the size of the ledger.
#[derive(Default)]
pub(super) struct Totals {
    /// Sums of obligations that are not on the sheet yet.
    pub(super) obligations: ObligationSums,
    pub(super) transferred: TransferredSums,
    pub(super) tallies: Tallies,
    pub(super) usages: BTreeMap<(Month, Province), u128>,
    /// The open advances of each fund.
    pub(super) drawn: BTreeMap<Province, i128>,
    /// The positions of the remembered requests.
    pub(super) positions: BTreeSet<Position>,
    /// The checksum of the keys that each index must have.
    pub(super) indexes: Vec<u128>,
}
