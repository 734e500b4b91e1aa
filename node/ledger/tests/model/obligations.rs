//! Debts between areas, and the statistics.

use super::{Model, PaymentRecord};
use ledger::stamp::Month;
use ledger::state::{Scope, Use};
use ledger::{Area, Province};
use std::collections::BTreeMap;

/// Charged and refunded sums, by month, payer, payee and use.
pub type Obligations = BTreeMap<(Month, Area, Area, Use), (u128, u128)>;

/// Sums and counts of payments and refunds, by month, donor's province, beneficiary's province,
/// scope and use.
pub type Tallies = BTreeMap<(Month, Province, Province, Scope, Use), [u128; 4]>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Charged,
    Refunded,
}

fn scope(donor: Area, home: Area) -> Scope {
    match (donor == home, donor.province() == home.province()) {
        (true, _) => Scope::SameArea,
        (false, true) => Scope::InProvince,
        (false, false) => Scope::CrossProvince,
    }
}

/// The total that a province owes others.
pub fn total_owed(debts: &BTreeMap<(Province, Province), u128>, province: Province) -> u128 {
    debts.iter().filter(|((payer, _), _)| *payer == province).map(|(_, owed)| owed).sum()
}

impl Model {
    pub(super) fn post_obligation(&mut self, side: Side, payer: Area, payee: Area, usage: Use, amount: u64) {
        let payer = self.counts_as(payer);
        let payee = self.counts_as(payee);
        if payer == payee || amount == 0 {
            return;
        }
        let sums = self.obligations.entry((self.now.month(), payer, payee, usage)).or_default();
        match side {
            Side::Charged => sums.0 += u128::from(amount),
            Side::Refunded => sums.1 += u128::from(amount),
        }
    }

    /// The debts between provinces if the month closed now, including these additional
    /// payments.
    pub fn debts(&self, month: Month, more: &[(Area, Area, u64)]) -> BTreeMap<(Province, Province), u128> {
        let mut nets: BTreeMap<(Area, Area), i128> = BTreeMap::new();
        for ((at, payer, payee, _), (charged, refunded)) in &self.obligations {
            if *at == month {
                *nets.entry((*payer, *payee)).or_default() += *charged as i128 - *refunded as i128;
            }
        }
        for (payer, payee, amount) in more {
            *nets.entry((*payer, *payee)).or_default() += i128::from(*amount);
        }
        let mut debts = BTreeMap::new();
        for ((payer, payee), net) in nets {
            let (payer, payee) = if net < 0 { (payee, payer) } else { (payer, payee) };
            if payer.province() != payee.province() && net != 0 {
                *debts.entry((payer.province(), payee.province())).or_default() += net.unsigned_abs();
            }
        }
        debts
    }

    fn tally(&mut self, donor: Province, payment: &PaymentRecord, scope: Scope, line: usize, amount: u128) {
        let key = (self.now.month(), donor, payment.home.province(), scope, payment.usage);
        self.tallies.entry(key).or_default()[line] += amount;
    }

    /// Adds legs, by place and amount, to the payments (line 0) or to the refunds (line 1).
    pub(super) fn tally_legs(&mut self, payment: &PaymentRecord, legs: &[(usize, u64)], line: usize) {
        for (place, amount) in legs {
            let donor = payment.legs[*place].area;
            self.tally(donor.province(), payment, scope(donor, payment.home), line, u128::from(*amount));
        }
    }

    /// Adds one to the count of payments (line 2) or of refunds (line 3).
    pub(super) fn tally_count(&mut self, payment: &PaymentRecord, line: usize) {
        let mut largest: Option<(u64, Area)> = None;
        let mut widest = Scope::SameArea;
        for leg in &payment.legs {
            if largest.is_none_or(|(amount, _)| leg.amount.get() > amount) {
                largest = Some((leg.amount.get(), leg.area));
            }
            widest = widest.max(scope(leg.area, payment.home));
        }
        if let Some((_, donor)) = largest {
            self.tally(donor.province(), payment, widest, line, 1);
        }
    }
}

/// True if all money of donors was refunded.
pub(super) fn is_aid_refunded(payment: &PaymentRecord) -> bool {
    payment.legs.iter().all(|leg| leg.amount == leg.refunded)
}
