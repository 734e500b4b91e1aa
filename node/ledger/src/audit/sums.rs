//! The running sums of an audit. Those that grow with the ledger lie on a worksheet, and the others in
//! memory.

use crate::id::{Area, Institution, Position, Province};
use crate::stamp::Month;
use crate::state::{CaseNo, InstitutionNo, ObligationNo, PaymentNo, PersonNo, RelationNo, Scope, State, Use};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// Storage for the running sums of an audit, with [`worksheet_cell_count`] cells. All are zero at first.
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

/// The running sums of a person.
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
    /// No sum, but the numbers of the donor and the beneficiary.
    Parties,
    Used,
    Held,
    Granted,
}

const CELLS_PER_PERSON: usize = PersonSum::LastGrant as usize + 1;
const CELLS_PER_RELATION: usize = RelationSum::Granted as usize + 1;
const CELLS_PER_AREA_PAIR: usize = 2 * Use::ALL.len();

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

/// A number on the worksheet.
#[derive(Clone, Copy)]
pub(super) enum Cell {
    Person(PersonNo, PersonSum),
    Relation(RelationNo, RelationSum),
    Refunded(PaymentNo),
    Charged(ObligationNo, Use),
    Credited(ObligationNo, Use),
}

/// The first cell of each section of the worksheet. The section of the persons begins at 0.
struct WorksheetLayout {
    relations: usize,
    payments: usize,
    obligations: usize,
    /// The number of all cells.
    end: usize,
}

impl WorksheetLayout {
    fn of(state: &State) -> WorksheetLayout {
        let relations = state.persons.len() * CELLS_PER_PERSON;
        let payments = relations + state.relations.len() * CELLS_PER_RELATION;
        let obligations = payments + state.payments.len();
        let end = obligations + state.obligations.len() * CELLS_PER_AREA_PAIR;
        WorksheetLayout { relations, payments, obligations, end }
    }
}

/// The number of cells that the audit of a state needs on its worksheet.
pub fn worksheet_cell_count(state: &State) -> u64 {
    WorksheetLayout::of(state).end as u64
}

/// The running sums of each record, on the worksheet.
pub(super) struct WorksheetSums<'a> {
    worksheet: &'a mut dyn Worksheet,
    layout: WorksheetLayout,
}

impl WorksheetSums<'_> {
    pub(super) fn new<'a>(state: &State, worksheet: &'a mut dyn Worksheet) -> WorksheetSums<'a> {
        WorksheetSums { worksheet, layout: WorksheetLayout::of(state) }
    }

    fn offset(&self, cell: Cell) -> u64 {
        let WorksheetLayout { relations, payments, obligations, .. } = self.layout;
        let debt = |pair: ObligationNo, usage: Use| {
            obligations + pair.row_id() * CELLS_PER_AREA_PAIR + 2 * usage.index()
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

/// The sums of one obligation, in fen.
#[derive(Default)]
pub(super) struct ObligationSum {
    pub(super) charged: u128,
    pub(super) refunded: u128,
}

/// The sums of obligations by month, payer, payee and use.
pub(super) type ObligationSums = BTreeMap<(Month, Area, Area, Use), ObligationSum>;

/// The sums that were charged when a transfer ended, for refunds that had moved with its balance.
pub(super) type TransferredRefundSums = BTreeMap<(CaseNo, Area, Use), u128>;

/// An amount and a count of the statistics, net of refunds and over all months.
#[derive(Default, PartialEq)]
pub(super) struct NetTally {
    pub(super) fen: i128,
    pub(super) count: i64,
}

/// The statistics by the donor's province, the beneficiary's province, scope and use.
pub(super) type Tallies = BTreeMap<(Province, Province, Scope, Use), NetTally>;

/// The positions of the remembered requests, with one bit for each.
#[derive(Default)]
pub(super) struct PositionSet(BTreeMap<(u64, u16), u64>);

impl PositionSet {
    /// Adds a position. Returns true if it is new.
    pub(super) fn insert(&mut self, Position { index, offset }: Position) -> bool {
        let word = self.0.entry((index, offset / 64)).or_default();
        let before = *word;
        *word |= 1 << (offset % 64);
        *word != before
    }
}

/// The small running sums, which are kept in memory.
#[derive(Default)]
pub(super) struct InMemoryTotals {
    /// Sums of obligations that are not on the worksheet yet.
    pub(super) obligations: ObligationSums,
    pub(super) transferred: TransferredRefundSums,
    pub(super) tallies: Tallies,
    pub(super) usages: BTreeMap<(Month, Province), u128>,
    /// The open advances of each fund.
    pub(super) drawn: BTreeMap<Province, i128>,
    /// The sum and the number of disbursements, less those that the accounts of institutions have.
    pub(super) disbursed: BTreeMap<Province, (i128, i64)>,
    /// The payments that must claim a bill, less those that do.
    pub(super) unclaimed_bills: i64,
    /// The institutions that were looked up. Each has many payments.
    pub(super) institutions: BTreeMap<Institution, Option<InstitutionNo>>,
    pub(super) positions: PositionSet,
    /// The rows after those that the last requests have created.
    pub(super) next_payment: usize,
    pub(super) next_relation: usize,
    /// The checksum of the keys that each index must have.
    pub(super) indexes: Vec<u128>,
}
