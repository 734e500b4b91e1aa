//! What the own book of a province must show for each account (rule `outside-book`).
//!
//! Nothing of it is stored: it follows from the accounts and their bookings. While the province keeps its
//! accounts outside, a list and the [feed](super::feed) behind it give every later list.

use crate::id::{ApplicationId, Area, Person, Position, Province};
use crate::money::{Fen, Sum};
use crate::stamp::Stamp;
use crate::state::{Booked, BookingName, BookingNo, PersonNo, RecordNo, State};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::cmp::Reverse;

/// The beginning of the references of a bridge. Its debits count even while the ledger keeps the accounts,
/// because it makes some just before a changeover and just after a hand-back.
const BRIDGE_PREFIX: &str = "gongji:";

/// An account as the book must show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BookAccount {
    /// The owner's current id.
    pub person: Person,
    /// The other ids that lead to the owner.
    pub former_ids: BTreeSet<Person>,
    /// The money that the book must have frozen. It is zero unless the province keeps the account outside.
    pub total: Sum,
    /// The part of the total that waits for the province's debit.
    pub available: Fen,
    /// The fen that the book must have spent for the ledger, less those that it got back.
    pub spent: i128,
    /// The applications that wait for the province, the oldest first.
    pub applications: Vec<OpenApplication>,
    /// True if the account's quotas do not pay (rule `outside-coverage`).
    pub uncovered: bool,
}

/// An application that has not ended, although its time may have passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenApplication {
    /// Its id.
    pub application: ApplicationId,
    /// The amount.
    pub amount: Fen,
    /// From this moment on, it cannot be answered.
    pub lapses: Stamp,
}

/// A part of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The accounts, in the order of their owners' enrolment.
    pub rows: Vec<BookAccount>,
    /// The row of the persons at which the next page begins. After the last page, it is their number.
    pub next: usize,
}

/// True if the province keeps its accounts in its own book at the time of the state.
pub fn is_outside(state: &State, province: Province) -> bool {
    state.provinces.get(province).is_some_and(|record| record.keeping_at(state.time()).outside)
}

/// The accounts of a province from a row of the persons on, and those that have left something in it. The page
/// ends with the person at whom `max_records` records have been read.
pub fn page(state: &State, province: Province, first: usize, max_records: usize) -> Page {
    let mut reader = Reader { state, province, records_read: 0 };
    let mut page = Page { rows: Vec::new(), next: first };
    for (person, ..) in
        state.persons.within(first..state.persons.len().min(first.saturating_add(max_records)))
    {
        page.rows.extend(reader.account(person));
        page.next += 1;
        if reader.records_read >= max_records {
            break;
        }
    }
    page
}

/// Reads the accounts of one province, and counts its work.
struct Reader<'a> {
    state: &'a State,
    province: Province,
    records_read: usize,
}

impl Reader<'_> {
    /// The row of a person, if the list has one.
    fn account(&mut self, person: PersonNo) -> Option<BookAccount> {
        let state = self.state;
        let record = &state.persons[person];
        self.records_read += 1 + record.life().ids.len() + record.life().joined.len();
        let account = record.account.filter(|_| record.life().joined_to.is_none())?;
        let mut areas =
            state.records_of(person).flat_map(|record| state.account_areas_until(record, Position::MAX));
        if !areas.any(|area| self.has(area)) {
            return None;
        }

        let is_kept_here = self.has(account.area);
        let is_frozen_here = is_kept_here && is_outside(state, self.province);
        let (available, total) = if is_frozen_here {
            (account.available, Sum::from(account.available).plus(account.reserved).plus(account.held))
        } else {
            (Fen::ZERO, Sum::ZERO)
        };
        let spent = self.net_fundings(person) - total.get() as i128; // three amounts fit
        let applications = self.applications(person);
        (is_kept_here || spent != 0 || !applications.is_empty()).then(|| BookAccount {
            person: state.current_id(person),
            former_ids: state.former_ids(person),
            total,
            available,
            spent,
            applications,
            uncovered: is_frozen_here && record.life().uncovered.is_some(),
        })
    }

    fn has(&self, area: Area) -> bool {
        area.province() == self.province
    }

    /// The fen that the book has frozen for all records of a person, less those that it has unfrozen.
    fn net_fundings(&mut self, person: PersonNo) -> i128 {
        let state = self.state;
        let mut net = 0;
        for record in state.records_of(person) {
            let all = (record, Reverse(RecordNo::MAX))..=(record, Reverse(RecordNo::MIN));
            for (_, Reverse(booking)) in state.bookings_by_person.range(all) {
                self.records_read += 1;
                net += self.frozen_by(booking);
            }
        }
        net
    }

    /// The fen that a booking has frozen in the book. They are negative for a debit.
    fn frozen_by(&self, booking: BookingNo) -> i128 {
        let (area, name) = self.state.bookings.key(booking);
        let record = &self.state.bookings[booking];
        let is_of_bridge = matches!(name, BookingName::Reference(reference) if reference.as_str().starts_with(BRIDGE_PREFIX));
        let amount = i128::from(record.amount.get());
        match record.booked {
            _ if !self.has(area) => 0,
            Booked::Funding => amount,
            Booked::Debit(_)
                if is_of_bridge || self.state.was_kept_outside(area, record.at, record.position) =>
            {
                -amount
            }
            Booked::Debit(_) | Booked::Credit(_) => 0,
        }
    }

    /// The open applications that a donor has made in the province.
    fn applications(&mut self, donor: PersonNo) -> Vec<OpenApplication> {
        let state = self.state;
        let mut open = Vec::new();
        for (_, relation) in state.relations_by_donor.range((donor, RecordNo::MIN)..=(donor, RecordNo::MAX)) {
            for number in state.applications_of(relation) {
                self.records_read += 1;
                if self.has(state.area_applied_to(number)) {
                    let record = &state.applications[number];
                    let application = state.applications.key(number);
                    open.push(OpenApplication { application, amount: record.amount, lapses: record.lapses });
                }
            }
        }
        open.sort_unstable();
        open
    }
}
