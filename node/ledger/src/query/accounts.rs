//! The accounts that an area or a province keeps, and their sums.

use crate::command::InsuranceStatus;
use crate::id::{Area, Person, Province};
use crate::money::Sum;
use crate::state::{Account, State};
use core::ops::Range;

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

/// The number of persons in this range of rows whom a keeper insures, with or without an account.
pub fn count_insured(state: &State, keeper: Keeper, range: Range<usize>) -> u64 {
    let insured = state.persons.within(range).filter(|(.., record)| {
        record.life().joined_to.is_none()
            && !matches!(record.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased)
            && keeper.has(state, record.area)
    });
    insured.count() as u64
}

/// The accounts of a keeper in this range of rows of the persons, in the order of their enrolment. Ids and
/// areas are the current ones.
pub fn accounts(
    state: &State,
    keeper: Keeper,
    range: Range<usize>,
) -> impl Iterator<Item = (Person, Account)> {
    let persons = state.persons.within(range).filter(|(.., record)| record.life().joined_to.is_none());
    persons.filter_map(move |(person, _, record)| {
        let account = record.account.filter(|account| keeper.has(state, account.area))?;
        Some((state.current_id(person), Account { area: state.account_area(person), ..account }))
    })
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
