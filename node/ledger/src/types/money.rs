//! Amounts of money in whole fen. Their arithmetic is checked.

use serde::{Deserialize, Serialize};

/// An amount in fen (1/100 yuan), from 0 to [`Fen::MAX`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u64")]
pub struct Fen(u64);

impl TryFrom<u64> for Fen {
    type Error = &'static str;

    /// Refuses amounts above [`Fen::MAX`], so that they cannot be decoded either.
    fn try_from(fen: u64) -> Result<Fen, &'static str> {
        Fen::new(fen).ok_or("an amount above the largest one")
    }
}

impl Fen {
    /// Zero.
    pub const ZERO: Fen = Fen(0);
    /// The largest amount: numeric(16,2) of the national interface (rule `account-amounts`).
    pub const MAX: Fen = Fen(9_999_999_999_999_999);

    /// The amount, if it is not above [`Fen::MAX`].
    pub const fn new(fen: u64) -> Option<Fen> {
        if fen <= Self::MAX.0 { Some(Fen(fen)) } else { None }
    }

    pub(crate) const fn whole_yuan(yuan: u32) -> Fen {
        Fen(yuan as u64 * 100)
    }

    /// The number of fen.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// True for zero.
    pub const fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// The sum, if it is not above [`Fen::MAX`].
    pub const fn checked_add(self, other: Fen) -> Option<Fen> {
        match self.0.checked_add(other.0) {
            Some(sum) => Fen::new(sum),
            None => None,
        }
    }

    /// The difference, if it is not negative.
    pub const fn checked_sub(self, other: Fen) -> Option<Fen> {
        match self.0.checked_sub(other.0) {
            Some(rest) => Some(Fen(rest)),
            None => None,
        }
    }

    /// The part above another amount, or zero.
    pub const fn saturating_sub(self, other: Fen) -> Fen {
        Fen(self.0.saturating_sub(other.0))
    }

    /// The smaller of two amounts.
    pub fn min(self, other: Fen) -> Fen {
        Ord::min(self, other)
    }
}

/// A sum of many amounts in fen. It may exceed [`Fen::MAX`], so that no payment is ever refused
/// because a monthly total is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Sum(u128);

impl Sum {
    /// Zero.
    pub const ZERO: Sum = Sum(0);

    /// The number of fen.
    pub const fn get(self) -> u128 {
        self.0
    }

    /// A sum of this many fen.
    pub const fn new(fen: u128) -> Sum {
        Sum(fen)
    }

    /// Adds another sum.
    pub const fn plus_sum(self, other: Sum) -> Sum {
        Sum(self.0 + other.0)
    }

    /// Subtracts another sum. The result is 0 if that one is larger.
    pub const fn saturating_sub(self, other: Sum) -> Sum {
        Sum(self.0.saturating_sub(other.0))
    }

    /// The sum as one amount, if it is not larger than [`Fen::MAX`].
    pub fn to_fen(self) -> Option<Fen> {
        u64::try_from(self.0).ok().and_then(Fen::new)
    }

    /// Adds an amount.
    pub const fn plus(self, amount: Fen) -> Sum {
        Sum(self.0 + amount.0 as u128) // 2^128 holds the largest amount 10^22 times
    }
}

impl From<Fen> for Sum {
    fn from(amount: Fen) -> Sum {
        Sum(u128::from(amount.0))
    }
}
