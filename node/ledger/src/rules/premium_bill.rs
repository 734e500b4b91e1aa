//! The limits on a premium that an insurer bills (rule `premium-bill`). `ReviseBill` checks them whenever it
//! raises such a bill.

use super::{RuleResult, ensure, ensure_no_refusal, pay_premium};
use crate::command::{Premium, Tariff};
use crate::decision::{Hint, Refusal};
use crate::id::Area;
use crate::level;
use crate::limits::MAX_UNREFUNDED_PREMIUMS;
use crate::money::{Fen, Sum};
use crate::state::{PaymentNo, PersonNo, State};
use alloc::vec::Vec;

/// A premium that an insurer bills.
pub(super) struct PremiumClaim {
    pub person: PersonNo,
    pub area: Area,
    pub premium: Premium,
    pub year: u16,
    /// The amount that the bill would have after the revision.
    pub amount: Fen,
    /// The last payment of the same bill.
    pub last: Option<PaymentNo>,
}

impl PremiumClaim {
    /// The other payments of the premium that count against the tariff: those to the same province, or all of
    /// them once there are `MAX_UNREFUNDED_PREMIUMS`.
    fn payments_against_tariff(&self, state: &State) -> Vec<PaymentNo> {
        let standing = state.unrefunded_premiums(self.person, self.premium, self.year);
        let mut others: Vec<PaymentNo> = standing.filter(|other| Some(*other) != self.last).collect();
        if others.len() < MAX_UNREFUNDED_PREMIUMS {
            others.retain(|other| state.payments[*other].area.province() == self.area.province());
        }
        others.sort_unstable();
        others
    }

    fn tariff(&self, state: &State) -> Tariff {
        pay_premium::tariff(state, self.area, self.premium, self.year)
    }

    /// Checks a claim for which a new payment is made.
    pub(super) fn check_for_new_payment(&self, state: &State) -> RuleResult<()> {
        let is_missing =
            state.rule_level() >= level::PREMIUMS_NEED_TARIFF && self.tariff(state) == Tariff::AnyAmount;
        ensure_no_refusal(&[self.check(state).err(), is_missing.then_some(Refusal::TariffMissing)])
    }

    /// Checks a claim that is met by undoing a refund. That needs no tariff, but must not exceed one that is
    /// set.
    pub(super) fn check(&self, state: &State) -> RuleResult<()> {
        if state.rule_level() < level::TARIFFS_BIND {
            let paid = state.premium_paid(self.person, self.premium, self.year);
            return ensure(paid.is_none() || paid == self.last, Refusal::PremiumPaid);
        }
        ensure(self.year.saturating_sub(state.month.year) <= 1, Refusal::PremiumYearNotOpen)?;
        let rivals = self.payments_against_tariff(state);
        let total = rivals
            .iter()
            .fold(Sum::from(self.amount), |sum, rival| sum.plus(state.payments[*rival].unrefunded()));
        let fits = match self.tariff(state) {
            Tariff::NotOffered => return Err(Refusal::PremiumNotOffered),
            Tariff::AnyAmount => rivals.is_empty(),
            Tariff::Exactly(price) => total <= Sum::from(price) && rivals.len() < MAX_UNREFUNDED_PREMIUMS,
        };
        ensure(fits, if rivals.is_empty() { Refusal::PremiumDiffers } else { Refusal::PremiumPaid })
    }

    /// The payments that leave no room for the claim, or else the tariff.
    pub(super) fn hint(&self, state: &State) -> Option<Hint> {
        let rivals = self.payments_against_tariff(state);
        match self.tariff(state) {
            _ if !rivals.is_empty() => {
                Some(Hint::Earlier(rivals.iter().map(|rival| state.payments.key(*rival).0).collect()))
            }
            Tariff::Exactly(price) => Some(Hint::AtMost(price)),
            Tariff::NotOffered | Tariff::AnyAmount => None,
        }
    }
}
