//! Records of a month: obligations, clearing lines, prepayment funds and statistics.

use super::{State, policy_at};
use crate::command::{DisputeReason, FundLevel};
use crate::id::{Area, FileNumber, Position, Province};
use crate::money::{Fen, Sum};
use crate::stamp::{Month, Stamp};
use crate::{codec, digest::Digest, level};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The purpose of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum Use {
    /// At a medical institution.
    Institution = 1,
    /// At a retail pharmacy.
    Pharmacy = 2,
    /// A resident-insurance premium.
    ResidentPremium = 3,
    /// A long-term-care premium.
    CarePremium = 4,
    /// An unknown kind of service at an institution.
    Other = 5,
}

impl Use {
    /// All uses, in the order of stored keys.
    pub const ALL: [Use; 5] =
        [Use::Institution, Use::Pharmacy, Use::ResidentPremium, Use::CarePremium, Use::Other];

    /// The index in [`Use::ALL`], and in the obligations of a pair of areas.
    pub(crate) const fn index(self) -> usize {
        self as usize - 1
    }
}

/// The distance between the donor's area and the beneficiary's (rule `report-scope`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u8)]
pub enum Scope {
    /// Within one pooling area (同一统筹区内).
    SameArea = 1,
    /// Between areas of one province (省内跨统筹区).
    InProvince = 2,
    /// Between provinces (跨省).
    CrossProvince = 3,
}

impl Scope {
    /// The scope of money from a donor's area to a beneficiary who is insured in `home`.
    pub fn between(donor: Area, home: Area) -> Scope {
        if donor == home {
            Scope::SameArea
        } else if donor.province() == home.province() {
            Scope::InProvince
        } else {
            Scope::CrossProvince
        }
    }
}

/// A debt between two areas. The net debt is `charged` less `refunded`, and may be negative.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObligationRecord {
    /// The sum of payments.
    pub charged: Sum,
    /// The sum of refunds.
    pub refunded: Sum,
}

impl ObligationRecord {
    /// The part of this obligation in the digest of its month.
    pub fn digest(&self, month: Month, payer: Area, payee: Area, usage: Use) -> Digest {
        // These bytes must never change, because provinces compare digests over years.
        const KEY_PREFIX: u8 = 12;
        const VALUE_PREFIX: u8 = 3;

        let mut key = Vec::with_capacity(13);
        key.push(KEY_PREFIX);
        key.extend_from_slice(&month.year.to_be_bytes());
        key.push(month.month);
        key.extend_from_slice(&payer.code().to_be_bytes());
        key.extend_from_slice(&payee.code().to_be_bytes());
        key.push(usage as u8);

        let mut value = Vec::with_capacity(33);
        value.push(VALUE_PREFIX);
        codec::append(self, &mut value);
        Digest::of(&key, &value)
    }

    /// The net debt. If it is negative, the payee owes the payer.
    pub fn net(&self) -> i128 {
        self.charged.get() as i128 - self.refunded.get() as i128 // i128 holds the largest amount 10^22 times
    }
}

/// A month that is closed or being closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeriodRecord {
    /// The position at which the closing began.
    pub begun: Position,
    /// The moment at which the month was closed, or none while ticks are closing it.
    pub closed: Option<Stamp>,
    /// True once all obligations have become lines. The next steps calculate totals and advances.
    pub posted: bool,
    /// The payer and the payee at which the next step continues.
    pub reached: Option<(Area, Area)>,
    /// The number of obligations.
    pub obligations: u32,
    /// The number of clearing lines.
    pub lines: u32,
    /// The sum of the lines.
    pub total: Sum,
    /// The sum of the hashes of its obligations. It never changes once the month is closed.
    pub digest: Digest,
    /// For each province, in their order: the sum that it owes to others, and the sum that others owe to it.
    /// Lines inside a province do not count.
    pub provinces: Vec<(Province, Sum, Sum)>,
    /// The balances of the funds when the closing began, from `level::FUND_GUARANTEE` on.
    #[serde(with = "codec::later")]
    pub fund_balances: Option<Vec<(Province, Fen)>>,
}

/// A clearing line: the total debt of a payer to a payee for a closed month.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearingRecord {
    /// The debt.
    pub amount: Sum,
    /// True if the payer's province has confirmed it.
    pub payer_confirmed: bool,
    /// True if the payee's province has confirmed it.
    pub payee_confirmed: bool,
    /// The amount that the fund of the payer's province advanced when the month was closed.
    pub advanced: Sum,
    /// The amount that the payer has paid.
    pub paid: Sum,
    /// The part of `paid` that went back into the fund. Payments refill it first.
    pub refilled: Sum,
    /// Disputes: the time, the province, the reason and the file number.
    pub disputes: Vec<(Stamp, Province, DisputeReason, FileNumber)>,
    /// A payment that the payer wants to take back, until the payee confirms that.
    #[serde(with = "codec::later")]
    pub recall: Option<Box<Recall>>,
}

/// A pending request to recall a payment of a clearing line (rule `correction-clearing`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recall {
    /// The amount.
    pub amount: Fen,
    /// The case number.
    pub file: FileNumber,
}

impl ClearingRecord {
    /// The part that is not paid yet.
    pub fn outstanding(&self) -> Sum {
        self.amount.saturating_sub(self.paid)
    }
}

/// A province's prepayment fund (预付金). `funded` is always `balance`, `drawn` and `returned`
/// together. The province cannot pay in above the agreed size. If the size is reduced, the fund may
/// still exceed it until its advances are paid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrepaymentRecord {
    /// The agreed size.
    pub size: Fen,
    /// The money in the fund.
    pub balance: Fen,
    /// Advances for clearing lines that are not paid yet.
    pub drawn: Sum,
    /// The total that the province has paid in.
    pub funded: Sum,
    /// The total that has returned to the province.
    pub returned: Sum,
}

impl PrepaymentRecord {
    /// The balance and the advances together.
    pub(crate) fn total(&self) -> Sum {
        self.drawn.plus(self.balance)
    }

    /// Advances a debt, as far as the balance allows. Returns the amount.
    pub(crate) fn advance(&mut self, owed: Sum) -> Fen {
        let amount = min_of(self.balance, owed);
        self.balance = self.balance.checked_sub(amount).expect("no more leaves a fund than its balance");
        self.drawn = self.drawn.plus(amount);
        amount
    }

    /// Puts the payment of an advance back into the fund.
    pub(crate) fn refill(&mut self, amount: Fen) {
        self.drawn = self.drawn.saturating_sub(Sum::from(amount));
        self.balance = self.balance.checked_add(amount).expect("no more than was paid in");
    }
}

/// The share of a fund that the debts of a month need (rule `fund-usage`).
#[derive(Clone, Copy, Debug)]
pub(crate) struct FundShare {
    /// The debts in percent, rounded down. Any debt needs 100 percent of an empty fund.
    pub percent: u64,
    pub level: FundLevel,
}

impl State {
    /// The money against which a province's debts of a month count, or none without a fund. It is the balance
    /// that the closing of the month has found or would find. Below `level::FUND_GUARANTEE`, it is the agreed
    /// size.
    pub(crate) fn fund_capacity(&self, month: Month, province: Province) -> Option<Fen> {
        let fund = self.funds.get(province).filter(|fund| !fund.size.is_zero())?;
        Some(match self.periods.get(month).map(|period| &period.fund_balances) {
            Some(Some(balances)) => balances
                .iter()
                .find(|(other, _)| *other == province)
                .map_or(Fen::ZERO, |(_, balance)| *balance),
            None if self.rule_level() >= level::FUND_GUARANTEE => fund.balance,
            Some(None) | None => fund.size,
        })
    }

    /// The share of its fund that a province needs if it owes this sum for a month, or none without a fund.
    pub(crate) fn fund_share(&self, month: Month, province: Province, owed: Sum) -> Option<FundShare> {
        let capacity = Sum::from(self.fund_capacity(month, province)?);
        let exceeds_fund = owed > capacity;
        let percent = match owed.get().saturating_mul(100).checked_div(capacity.get()) {
            Some(percent) => u64::try_from(percent).unwrap_or(u64::MAX),
            None if exceeds_fund => 100,
            None => 0,
        };
        let level = if exceeds_fund && self.rule_level() >= level::FUND_GUARANTEE {
            FundLevel::Red
        } else {
            policy_at(&self.policies, self.time()).fund_level(percent)
        };
        Some(FundShare { percent, level })
    }
}

/// The smaller of an amount and a sum.
pub(crate) fn min_of(amount: Fen, sum: Sum) -> Fen {
    sum.to_fen().map_or(amount, |sum| sum.min(amount))
}

/// The money from donors of one province to beneficiaries of another, for one scope and one use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TallyRecord {
    /// The sum of payments.
    pub paid: Sum,
    /// The sum of refunds.
    pub refunded: Sum,
    /// The number of payments (人次).
    pub count: u64,
    /// The number of payments whose mutual aid was refunded completely.
    pub count_back: u64,
}
