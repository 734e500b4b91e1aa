//! The premiums that stand, and the limits of an insurer's bill.

use super::refunds::refundable;
use super::{Model, Reasons, level};
use ledger::command::{Premium, Tariff};
use ledger::decision::Hint;
use ledger::rules::ReviseBill;
use ledger::state::Payee;
use ledger::{Area, PaymentId, Person, Refusal};

/// The most payments of one premium.
const MAX_STANDING: usize = 16;

impl Model {
    /// The payments of a premium, under any id of the person.
    pub(super) fn premiums_paid(&self, person: Person, premium: Premium, year: u16) -> Vec<PaymentId> {
        let person = self.first_id(person);
        let keys = [person]
            .into_iter()
            .chain(self.insured(person).life.joined.clone())
            .map(|id| (id, premium, year));
        let of_key = |key| {
            self.premiums.get(&key).into_iter().chain(self.further_premiums.get(&key).into_iter().flatten())
        };
        keys.flat_map(of_key).copied().collect()
    }

    pub(super) fn premium_paid(&self, person: Person, premium: Premium, year: u16) -> Option<PaymentId> {
        self.premiums_paid(person, premium, year).first().copied()
    }

    /// Notes whether a payment stands, if it is one of a premium.
    pub(super) fn note_premium(&mut self, id: PaymentId) {
        let payment = &self.payments[&id];
        let Payee::Premium(premium, year) = payment.payee else { return };
        let key = (payment.beneficiary, premium, year);
        let mut further = self.further_premiums.remove(&key).unwrap_or_default();
        if refundable(payment) == 0 {
            further.retain(|other| *other != id);
            self.premiums.retain(|_, other| *other != id);
        } else if !further.contains(&id) && *self.premiums.entry(key).or_insert(id) != id {
            further.push(id);
        }
        self.further_premiums.extend((!further.is_empty()).then_some((key, further)));
    }

    /// The payments of other bills that count against an insurer's bill.
    fn rivals(&self, area: Area, params: &ReviseBill, last: Option<PaymentId>) -> Vec<PaymentId> {
        let mut others =
            self.premiums_paid(params.beneficiary, params.premium.expect("a premium"), params.year);
        others.retain(|id| Some(*id) != last);
        let is_full = others.len() >= MAX_STANDING;
        others.retain(|id| is_full || self.payments[id].area.province() == area.province());
        others.sort();
        others
    }

    /// Notes the reasons against an insurer's bill of which `amount` would stand.
    pub(super) fn check_tariff(
        &self,
        reasons: &mut Reasons,
        area: Area,
        params: &ReviseBill,
        last: Option<PaymentId>,
        amount: u64,
    ) {
        let premium = params.premium.expect("a premium");
        if self.rule_level < level::TARIFFS_BIND {
            let paid = self.premium_paid(params.beneficiary, premium, params.year);
            return reasons.add_if(paid.is_some() && paid != last, Refusal::PremiumPaid);
        }
        let rivals = self.rivals(area, params, last);
        let paid: u64 = rivals.iter().map(|id| refundable(&self.payments[id])).sum();
        let tariff = self.tariff(area, premium, params.year);
        let is_above = match tariff {
            Tariff::Exactly(price) => paid + amount > price.get() || rivals.len() >= MAX_STANDING,
            _ => paid > 0,
        };
        reasons.add_if(params.year > self.now.month().year + 1, Refusal::PremiumYearNotOpen);
        reasons.add_if(tariff == Tariff::NotOffered, Refusal::PremiumNotOffered);
        reasons.add_if(is_above && paid > 0, Refusal::PremiumPaid);
        reasons.add_if(is_above, Refusal::PremiumDiffers);
    }

    pub(super) fn tariff_hint(
        &self,
        area: Area,
        params: &ReviseBill,
        last: Option<PaymentId>,
    ) -> Option<Hint> {
        match (&self.rivals(area, params, last)[..], self.tariff(area, params.premium?, params.year)) {
            _ if self.rule_level < level::TARIFFS_BIND => None,
            ([], Tariff::Exactly(price)) => Some(Hint::AtMost(price)),
            (rivals, _) => Some(Hint::Earlier(rivals.iter().map(|id| id.0).collect())),
        }
    }
}
