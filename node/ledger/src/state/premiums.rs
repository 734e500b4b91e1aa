//! The payments of premiums that are not refunded in full (rules `premium-once` and `premium-bill`).

use super::{PaymentNo, PersonNo, State};
use crate::command::Premium;
use alloc::vec::Vec;

/// A record of a person, a kind of premium, and a year.
type PremiumKey = (PersonNo, Premium, u16);

impl State {
    /// The payments of a premium that are not refunded in full, under all records of the person.
    pub(crate) fn unrefunded_premiums(
        &self,
        record: PersonNo,
        premium: Premium,
        year: u16,
    ) -> impl Iterator<Item = PaymentNo> {
        self.records_of(self.owner(record)).flat_map(move |record| {
            let key = (record, premium, year);
            self.premiums.get(key).into_iter().chain(self.further_premiums.get(key).unwrap_or_default())
        })
    }

    /// Any one of `unrefunded_premiums`.
    pub(crate) fn premium_paid(&self, record: PersonNo, premium: Premium, year: u16) -> Option<PaymentNo> {
        self.unrefunded_premiums(record, premium, year).next()
    }

    /// Records a payment of a premium, unless it is recorded already.
    pub(crate) fn add_premium(&mut self, key: PremiumKey, payment: PaymentNo) {
        if self.further_premiums.get(key).is_some_and(|further| further.contains(&payment)) {
            return;
        }
        match self.premiums.get(key) {
            Some(first) if first != payment => self.further_premiums.get_or_default(key).push(payment),
            _ => self.premiums.set(key, payment),
        }
    }

    /// Notes that a payment is refunded in full.
    pub(crate) fn remove_premium(&mut self, key: PremiumKey, payment: PaymentNo) {
        if self.premiums.get(key) == Some(payment) {
            return self.premiums.remove(key);
        }
        let further = self.further_premiums.get(key).into_iter().flatten();
        let further: Vec<PaymentNo> = further.filter(|other| *other != payment).collect();
        if further.is_empty() {
            self.further_premiums.remove(key)
        } else {
            self.further_premiums.set(key, further)
        }
    }
}
