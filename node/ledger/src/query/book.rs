//! What a province's own book must show for each account (rule `outside-book`).
//!
//! None of it is stored: it is derived from the accounts and their bookings. While the province's accounts
//! are externally held, every later list can be computed from one list and the [feed](super::feed) that
//! follows it.

use crate::decision::ProvinceSpent;
use crate::id::{ApplicationId, Area, Person, Position, Province};
use crate::money::{Fen, Sum};
use crate::stamp::Stamp;
use crate::state::{Account, LostId, PersonNo, RecordNo, State};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

/// An account as the book must show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BookAccount {
    /// The owner's current id.
    pub person: Person,
    /// The other ids that lead to the owner.
    pub former_ids: BTreeSet<Person>,
    /// The ids that the owner has lost, oldest first, limited to those that the province's feed has reported.
    /// The book may still have the account under one of them.
    pub freed_ids: BTreeSet<LostId>,
    /// The money that the book must have frozen. It is zero unless the account is externally held by this
    /// province.
    pub total: Sum,
    /// The part of the total that waits for the province's debit.
    pub available: Fen,
    /// The fen that the book must have spent for the ledger, less those that it got back.
    pub spent: i128,
    /// The applications that wait for the province, the oldest first.
    pub applications: Vec<OpenApplication>,
    /// True if the account's quotas do not pay (rule `outside-coverage`).
    pub uncovered: bool,
    /// The account's office and pooling area, if this province's book holds it.
    pub areas: Option<[Area; 2]>,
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
    /// The area that kept the account when it was made.
    pub area: Area,
    /// Like `area`, but ignoring mergers.
    pub office: Area,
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
pub fn is_externally_held(state: &State, province: Province) -> bool {
    state.provinces.get(province).is_some_and(|record| record.account_keeping_at(state.time()).outside)
}

/// The accounts that a province keeps or has kept, starting at row `first` of the persons table. The page
/// ends with the person at whom `max_records` records have been read.
///
/// An account that has left is listed even if all its figures are zero. A bridge that has lost its store
/// would otherwise not learn that the book must unfreeze its last quota.
pub fn page(state: &State, province: Province, first: usize, max_records: usize) -> Page {
    let mut reader = BookAccountReader { state, province, records_read: 0 };
    let mut rows = Vec::new();
    let persons = state.persons_for_book(province, first, max_records);
    state.persons.prefetch_numbers(&persons);
    for person in persons {
        rows.extend(reader.account(person));
        // Each person counts, so the loop ends by itself only after the last one.
        if reader.records_read >= max_records {
            return Page { rows, next: person.row_id() + 1 };
        }
    }
    Page { rows, next: state.persons.len() }
}

/// Reads the accounts of one province, and counts its work.
struct BookAccountReader<'a> {
    state: &'a State,
    province: Province,
    records_read: usize,
}

impl BookAccountReader<'_> {
    /// The row of a person, if the list has one.
    fn account(&mut self, person: PersonNo) -> Option<BookAccount> {
        let state = self.state;
        let record = &state.persons[person];
        self.records_read += 1 + record.life().ids.len() + record.life().joined.len();
        if record.life().joined_to.is_some() {
            return None;
        }
        let mut freed_ids = state.lost_ids(person);
        freed_ids.retain(|lost| self.was_id_loss_in_feed(person, lost));
        let mut areas =
            state.records_of(person).flat_map(|record| state.account_areas_until(record, Position::MAX));
        let was_kept_here = record.account.is_some() && areas.any(|area| self.is_in_province(area));
        if !was_kept_here && freed_ids.is_empty() {
            return None;
        }

        let account = record.account.unwrap_or(Account::empty(record.area));
        let is_frozen_here =
            was_kept_here && self.is_in_province(account.area) && is_externally_held(state, self.province);
        let (available, total) = if is_frozen_here {
            (account.available, Sum::from(account.available).plus(account.reserved).plus(account.held))
        } else {
            (Fen::ZERO, Sum::ZERO)
        };
        let spent = self.net_fundings(person) - total.get() as i128; // three amounts fit
        Some(BookAccount {
            person: state.current_id(person),
            former_ids: state.former_ids(person),
            freed_ids,
            total,
            available,
            spent,
            applications: self.applications(person),
            uncovered: is_frozen_here && record.life().uncovered.is_some(),
            areas: is_frozen_here.then(|| [account.area, state.effective_area(account.area)]),
        })
    }

    /// True if the province's feed has reported the loss of this id. A bridge distinguishes an id's
    /// successive holders by the losses that it knows of, so the list and the feed must report the same ones.
    fn was_id_loss_in_feed(&self, person: PersonNo, lost: &LostId) -> bool {
        let state = self.state;
        let position = lost.position;
        let loser = state.records_of(person).find(|record| state.persons[*record].lost_ids().contains(lost));
        let loser = loser.expect("one of the person's records has lost the id");
        let records = [position.next(), position].into_iter().flat_map(|at| state.records_before(loser, at));
        let books = records.flat_map(|record| state.account_areas_until(record, position));
        // The event names the current id. Before, that may have led to a record which this transaction has
        // joined.
        let named = state.person_before(state.id_before(loser, position.next()), position);
        let insurers =
            named.into_iter().chain([loser]).map(|record| state.areas_before(record, position).insurance);
        books.chain(insurers).any(|area| self.is_in_province(area))
    }

    fn is_in_province(&self, area: Area) -> bool {
        area.province() == self.province
    }

    /// The fen that the book has frozen for all records of a person, less those that it has unfrozen.
    fn net_fundings(&mut self, person: PersonNo) -> i128 {
        let state = self.state;
        self.records_read += state.records_of(person).flat_map(|record| state.bookings_of(record)).count();
        let entries = state.book_totals_by_province(person);
        entries.iter().find(|entry| entry.province == self.province).map_or(0, ProvinceSpent::fen)
    }

    /// The open applications that a donor has made in the province.
    fn applications(&mut self, donor: PersonNo) -> Vec<OpenApplication> {
        let state = self.state;
        let mut open = Vec::new();
        for (_, relation) in state.relations_by_donor.range((donor, RecordNo::MIN)..=(donor, RecordNo::MAX)) {
            for number in state.applications_of(relation) {
                self.records_read += 1;
                let office = state.area_applied_to(number);
                let area = state.effective_area_in(office, state.applications[number].made.month());
                if self.is_in_province(area) {
                    let record = &state.applications[number];
                    let application = state.applications.key(number);
                    open.push(OpenApplication {
                        application,
                        amount: record.amount,
                        lapses: record.lapses,
                        area,
                        office,
                    });
                }
            }
        }
        open.sort_unstable();
        open
    }
}
