//! Checks that a state is consistent, by 18 invariants. For example, the credits of an account are
//! always equal to the money that is available, frozen, held, spent, paid out and debited.
//!
//! ```
//! let state = ledger::State::new();
//! let report = ledger::audit(&state);
//! assert!(report.is_clean(), "{report}");
//! ```
//!
//! Rules keep sums in records, because adding up all payments for each decision would take too long. A
//! relation knows how much of its quota was used, and an obligation how much an area owes. If a rule forgets
//! to update such a sum, nothing fails at once: money is just wrong from then on. The audit finds this.
//!
//! It trusts no sum. It reads all payments, holds and refunds, adds up everything again, and compares:
//!
//! ```text
//! payment 1   30.00 from relation 7 ─┐
//! payment 2   20.00 from relation 7 ─┼─► 45.00 ══? relation 7: used 45.00
//! refund 1    −5.00 to relation 7   ─┘
//! ```
//!
//! Tables are scanned in order, in steps. Between two steps, the [`StateSource`] may evict records from
//! memory. The audit keeps a few sums for each person, relation and payment on a [`Worksheet`], which may be
//! a file. So it needs little memory for a ledger of any size.
//!
//! [`Invariant`] lists everything that is checked, with fixed numbers. A violation becomes a [`Finding`],
//! which names the record. The audit changes nothing, and it does not stop at the first finding.
//!
//! Operators start it with `gongji audit`, for a running node or for the files
//! of a stopped one. The tests run it after random transactions.
//!
//! # Where to read on
//!
//! * `report` has the invariants and the report.
//! * `steps` has the passes and the order of their checks, and `sums` the numbers on the worksheet.
//! * `keys` checks that each record is found by its key.
//! * `persons` checks persons, relations, offers and transfers.
//! * `bookings` checks debits, credits with references, applications and moves.
//! * `corrections` checks later ids, joined persons, deaths, successors and mergers.
//! * `spending` checks payments, refunds, holds and requests, and `bills` that none is paid twice.
//! * `clearing` checks obligations, clearing, funds and statistics.
//! * `disbursements` checks the accounts of institutions.
//! * `node/src/offline/audit.rs` reads the state from the disk, and compares it with the one in memory.

mod bills;
mod bookings;
mod clearing;
mod corrections;
mod disbursements;
mod history;
mod keys;
mod persons;
mod report;
mod spending;
mod steps;
mod sums;

pub use report::{Audit, Finding, Invariant};
pub use steps::{Pass, StateSource, audit_in_steps};
pub use sums::{Worksheet, worksheet_cell_count};

use crate::id::Area;
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::State;
use sums::{InMemoryTotals, WorksheetSums};

/// Checks a whole state in memory.
pub fn audit(mut state: &State) -> Audit {
    let mut worksheet = alloc::vec![0; worksheet_cell_count(state) as usize]; // nodes have 64 bits
    let passes = Pass::ALL.map(|pass| audit_in_steps(pass, &mut state, &mut worksheet));
    Audit::combine(passes).expect("a state in memory never cancels the audit")
}

/// The context of one step of an audit.
struct Auditor<'a, 'b> {
    state: &'a State,
    audit: &'a mut Audit,
    sums: &'a mut WorksheetSums<'b>,
    totals: &'a mut InMemoryTotals,
}

fn signed(amount: Fen) -> i128 {
    i128::from(amount.get())
}

impl Auditor<'_, '_> {
    /// True if the moment is between genesis and the latest ledger time.
    fn is_possible_time(&self, at: Stamp) -> bool {
        let begun = self.state.ledger.as_ref().map_or(Stamp(0), |ledger| ledger.begun);
        begun <= at && at <= self.state.time().max(self.state.past.latest)
    }

    /// True if two moments are in order. Those from before a setback of ledger time need not be.
    fn are_in_order(&self, earlier: Stamp, later: Stamp) -> bool {
        earlier <= later || earlier <= self.state.past.latest
    }

    /// True if the area was open at this moment. Openings cannot be set for the past, so the
    /// answer never changes.
    fn was_open(&self, area: Area, at: Stamp) -> bool {
        let areas = &self.state.areas;
        // Money may have been held before a merger, and paid after it.
        let merged =
            || areas.iter().any(|(other, record)| self.are_same_area(*other, area) && record.is_open_at(at));
        areas.get(area).is_some_and(|record| record.is_open_at(at)) || merged()
    }

    /// True if two areas are the same, or have been merged.
    fn are_same_area(&self, first: Area, second: Area) -> bool {
        let pool = |area| self.state.effective_area_in(area, self.state.latest_month());
        first == second || pool(first) == pool(second)
    }

    fn was_aid_open_between(&self, first: Area, second: Area, at: Stamp) -> bool {
        first.province() == second.province() || self.was_open(first, at) && self.was_open(second, at)
    }
}
