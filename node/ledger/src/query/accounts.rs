//! The accounts that an area or a province keeps, and their sums.

use crate::command::InsuranceStatus;
use crate::id::{Area, Person, Province};
use crate::money::Sum;
use crate::state::{Account, PersonNo, State};
use alloc::vec::Vec;

/// The keeper of some accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeper {
    /// One area.
    Area(Area),
    /// All areas of a province.
    Province(Province),
}

impl Keeper {
    fn has(self, state: &State, area: Area) -> bool {
        match self {
            Keeper::Area(own) => state.agencies_of(area).contains(&own),
            Keeper::Province(province) => area.province() == province,
        }
    }
}

/// A part of a keeper's list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The accounts, in the order of their owners' enrolment. Ids and areas are the current ones.
    pub rows: Vec<(Person, Account)>,
    /// The number of the page's persons whom the keeper insures, with or without an account.
    pub insured: u64,
    /// The next page's first row in the persons table, or the table's length after the last page.
    pub next: usize,
}

/// Reads up to `limit` persons of a keeper, from a row of their table on.
pub fn page(state: &State, keeper: Keeper, first: usize, limit: usize) -> Page {
    let areas = state.areas_where(|area| keeper.has(state, area));
    let persons: Vec<PersonNo> = state.persons_in(&areas, first).take(limit).collect();
    state.persons.prefetch_numbers(&persons);
    let last = persons.last().filter(|_| persons.len() == limit);
    let next = last.map_or(state.persons.len(), |last| last.row_id() + 1);
    let mut page = Page { rows: Vec::new(), insured: 0, next };
    for person in persons {
        let record = &state.persons[person];
        if record.life().joined_to.is_some() {
            continue;
        }
        let has_ended = matches!(record.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased);
        page.insured += u64::from(!has_ended && keeper.has(state, record.area));
        if let Some(account) = record.account.filter(|account| keeper.has(state, account.area)) {
            page.rows
                .push((state.current_id(person), Account { area: state.account_area(person), ..account }));
        }
    }
    page
}

/// The number of the accounts in a list, and the sums of their balances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AccountSums {
    /// The number of accounts.
    pub count: u64,
    /// Money that owners can spend or freeze.
    pub available: Sum,
    /// Money that is frozen for relations.
    pub reserved: Sum,
    /// The owners' own money that is held.
    pub held: Sum,
    /// All credits.
    pub credited: Sum,
    /// All debits.
    pub debited: Sum,
    /// The number of persons whom the keeper insures.
    pub insured: u64,
}

impl AccountSums {
    /// Adds an account.
    pub fn add(&mut self, account: &Account) {
        self.count += 1;
        self.available = self.available.plus(account.available);
        self.reserved = self.reserved.plus(account.reserved);
        self.held = self.held.plus(account.held);
        self.credited = self.credited.plus(account.credited);
        self.debited = self.debited.plus(account.debited.unwrap_or_default());
    }
}
