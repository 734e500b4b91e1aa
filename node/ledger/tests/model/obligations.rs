//! Debts between areas, and the statistics.

use super::{Model, PaymentRecord};
use ledger::stamp::Month;
use ledger::state::{Scope, Use};
use ledger::{Area, Province};
use std::collections::BTreeMap;

/// The sums by month, payer, payee and use.
pub type Obligations = BTreeMap<(Month, Area, Area, Use), ObligationSums>;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ObligationSums {
    pub charged: u128,
    pub refunded: u128,
}

/// The statistics by month, donor's province, beneficiary's province, scope and use.
pub type Tallies = BTreeMap<(Month, Province, Province, Scope, Use), Tally>;

#[derive(Clone, Copy, Default)]
pub struct Tally {
    pub paid: u128,
    pub refunded: u128,
    /// The number of payments.
    pub count: u64,
    /// The number of payments whose aid was refunded in full.
    pub count_back: u64,
}

/// The side of an obligation or a tally to which an amount is added.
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
            Side::Charged => sums.charged += u128::from(amount),
            Side::Refunded => sums.refunded += u128::from(amount),
        }
    }

    /// The debts between provinces if the month closed now, including these additional payments.
    pub fn debts(&self, month: Month, more: &[(Area, Area, u64)]) -> BTreeMap<(Province, Province), u128> {
        let mut nets: BTreeMap<(Area, Area), i128> = BTreeMap::new();
        for ((at, payer, payee, _), ObligationSums { charged, refunded }) in &self.obligations {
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

    fn tally_mut(&mut self, donor: Province, payment: &PaymentRecord, scope: Scope) -> &mut Tally {
        let key = (self.now.month(), donor, payment.home.province(), scope, payment.usage);
        self.tallies.entry(key).or_default()
    }

    /// Adds the amounts of legs, each given with its index in the payment, to the statistics.
    pub(super) fn tally_legs(&mut self, payment: &PaymentRecord, legs: &[(usize, u64)], side: Side) {
        for &(leg_index, amount) in legs {
            let donor = payment.legs[leg_index].area;
            let tally = self.tally_mut(donor.province(), payment, scope(donor, payment.home));
            match side {
                Side::Charged => tally.paid += u128::from(amount),
                Side::Refunded => tally.refunded += u128::from(amount),
            }
        }
    }

    /// Counts a payment, or takes its count back (rule `report-scope`).
    pub(super) fn tally_count(&mut self, payment: &PaymentRecord, side: Side) {
        let mut largest: Option<(u64, Area)> = None;
        let mut widest = Scope::SameArea;
        for leg in &payment.legs {
            if largest.is_none_or(|(amount, _)| leg.amount.get() > amount) {
                largest = Some((leg.amount.get(), leg.area));
            }
            widest = widest.max(scope(leg.area, payment.home));
        }
        if let Some((_, donor)) = largest {
            let tally = self.tally_mut(donor.province(), payment, widest);
            match side {
                Side::Charged => tally.count += 1,
                Side::Refunded => tally.count_back += 1,
            }
        }
    }
}

/// True if all money of donors was refunded.
pub(super) fn is_aid_refunded(payment: &PaymentRecord) -> bool {
    payment.legs.iter().all(|leg| leg.amount == leg.refunded)
}
