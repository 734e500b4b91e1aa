//! A relation and its money, as the donor notes them.

use crate::money::Fen;
use std::ops::RangeInclusive;
use time::Date;

#[derive(Clone, Debug, Default)]
pub struct Relation {
    pub id: String,
    pub donor: usize,
    pub beneficiary: usize,
    pub is_active: bool,
    pub unused: Fen,
    pub used: Fen,
    pub expires: Option<Date>,
    /// The number of times that quota has returned to the donor.
    pub reductions: u32,
    /// Refunds that were undone after a reduction. The quota or the account has given them back, depending on
    /// the second.
    pub uncertain: Fen,
    pub application: Option<Application>,
}

/// A request for quota whose answer the donor has not seen yet.
#[derive(Clone, Debug)]
pub struct Application {
    pub id: String,
    pub amount: Fen,
    pub expires: Option<Date>,
    pub area: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub struct Leg {
    pub relation: usize,
    pub amount: Fen,
}

/// The part of a refund that belongs to one leg.
#[derive(Clone, Copy, Debug)]
pub struct Returned {
    pub leg: usize,
    pub amount: Fen,
    /// The relation's number of reductions then, if the quota has taken it.
    pub to_quota: Option<u32>,
}

/// Unused quota that stays frozen after its relation. Retained refunds in it return at once.
pub struct LateReturn {
    pub donor: usize,
    pub amount: RangeInclusive<Fen>,
    pub day: Date,
}

impl Relation {
    pub fn is_open(&self, today: Date) -> bool {
        self.is_active && self.expires.is_none_or(|day| today < day)
    }

    pub fn grant(&mut self, amount: Fen, expires: Option<Date>) {
        self.unused += amount;
        self.expires = expires;
    }

    pub fn reduce(&mut self, amount: Fen) {
        self.unused -= amount;
        self.reductions += 1;
    }

    pub fn spend(&mut self, amount: Fen) {
        self.unused -= amount;
        self.used += amount;
    }
}

pub fn total(legs: &[Leg]) -> Fen {
    legs.iter().map(|leg| leg.amount).sum()
}
