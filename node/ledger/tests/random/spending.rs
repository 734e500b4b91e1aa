//! Random calls about spending, premiums, refunds and reversals.

use super::world::{amount, institution, med_type, person};
use super::{RequestPlan, Sender, Verb};
use crate::model::{HoldRecord, HoldState, Leg, Model, PaymentRecord, RelationPhase};
use ledger::command::{
    CancellationStep, Credential, CredentialKind, Insurance, Invoice, Premium, Spend, Tariff,
};
use ledger::rules::{
    AuthoriseSpend, ConfirmSpend, PayPremium, Refund, Reverse, ReversePayment, Settle, TrackCancellation,
    VoidSpend,
};
use ledger::state::Payee;
use ledger::{Call, Caller, Day, Fen, HoldId, PaymentId, Person, Position, Reference};

impl Sender {
    pub(super) fn spending_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, ..] = plan.picks;
        match plan.verb {
            Verb::Settle => {
                let spend = self.pick_spend(model, plan);
                (Caller::Institution(spend.institution), Call::Settle(Settle(spend)))
            }
            Verb::AuthoriseSpend => {
                let spend = self.pick_spend(model, plan);
                (Caller::Institution(spend.institution), Call::AuthoriseSpend(AuthoriseSpend(spend)))
            }
            Verb::ConfirmSpend | Verb::VoidSpend => self.hold(model, plan),
            Verb::PayPremium => self.premium(model, plan),
            Verb::Refund => {
                let recent: Vec<PaymentId> = model.payments.keys().rev().take(14).copied().collect();
                let travelling = self.paid_by_transferring_persons(model);
                let payment = match a {
                    0..120 if !travelling.is_empty() => travelling[usize::from(b) % travelling.len()],
                    0..248 if !recent.is_empty() => recent[usize::from(b) % recent.len()],
                    0..252 => PaymentId(Position { index: u64::MAX, offset: 0 }),
                    252.. => PaymentId(Position { index: 0, offset: 0 }),
                };
                let record = model.payments.get(&payment);
                let by = match record.map(|record| record.payee) {
                    Some(Payee::Institution(institution, _)) => {
                        let successor =
                            model.institutions[&institution].successor().filter(|_| d.is_multiple_of(2));
                        Caller::Institution(successor.unwrap_or(institution))
                    }
                    Some(Payee::Premium(..)) => Caller::Person(record.expect("it has a payee").beneficiary),
                    None => Caller::Institution(institution(b)),
                };
                let amount = (c > 90).then(|| match record {
                    Some(record) if c < 200 => amount_near_boundary(&refundable_parts(record), d),
                    _ => self.pick_part(record.map_or(0, |record| record.amount.get()), d),
                });
                (by, Call::Refund(Refund { payment, amount }))
            }
            Verb::ReversePayment => {
                let is_found = |(institution, name): &(_, _)| {
                    !model.payments_with_reference(*institution, *name).is_empty()
                };
                let used: Vec<_> = model.invoiced().into_iter().filter(is_found).collect();
                let (institution, reference) = match a {
                    0..235 if !used.is_empty() => used[usize::from(b) % used.len()],
                    _ => (institution(b), bill_number(c)),
                };
                (Caller::Institution(institution), Call::ReversePayment(ReversePayment { reference }))
            }
            Verb::TrackCancellation => cancellation(model, plan),
            Verb::Reverse => {
                let (by, original) = self.pick_original(model, plan.picks);
                (by, Call::Reverse(Reverse { original }))
            }
            other => panic!("{other:?} is no verb of spending"),
        }
    }

    /// Payments whose refund would go to an account that is being transferred, or was.
    fn paid_by_transferring_persons(&self, model: &Model) -> Vec<PaymentId> {
        let cases = model.cases.values().rev().take(4);
        let who: Vec<Person> = cases.map(|case| case.person).collect();
        let payments = model.payments.iter().rev().filter(|(_, payment)| {
            let leg = |leg: &Leg| leg.refunded < leg.amount && who.contains(&leg.donor);
            let own = payment.own.refunded < payment.own.amount && who.contains(&payment.beneficiary);
            own || payment.legs.iter().any(leg)
        });
        payments.take(6).map(|(id, _)| *id).collect()
    }

    /// Usually a beneficiary with donors, and often with quotas that have money.
    fn beneficiary(&self, model: &Model, pick: u8, any: u8) -> Person {
        let active = model.relations.iter().filter(|(_, relation)| relation.phase == RelationPhase::Active);
        let rich = active.filter(|(id, _)| any > 120 || model.unused(**id) > 0);
        let active: Vec<Person> = rich.map(|(_, relation)| relation.beneficiary).collect();
        match any {
            0..190 if !active.is_empty() => active[usize::from(pick) % active.len()],
            _ => self.pick_person(model, pick),
        }
    }

    fn pick_spend(&self, model: &Model, plan: &RequestPlan) -> Spend {
        let [a, b, c, d, e, f, g, h] = plan.picks;
        let dead = self
            .pick_person_where(model, a, |model, id| model.insured(id).life.death.is_some())
            .filter(|_| e > 225);
        let beneficiary = dead.unwrap_or_else(|| self.beneficiary(model, a, e));
        let mut invoice = self.invoice(model, h);
        if let Some(invoice) =
            invoice.as_mut().filter(|_| model.rule_level >= 5 && (dead.is_some() || f < 40))
        {
            invoice.treated_on =
                Some(Day(model.now.day().0 + 1 - [0, 1, 1, 2, 9, 40, 40][usize::from(f) % 7]));
            invoice.booked_as = g.is_multiple_of(2).then(|| bill_number(g / 2));
            invoice.booked_on = g.is_multiple_of(3).then(|| model.now.day());
        }
        let holder = if f > 248 { person(f) } else { beneficiary };
        let kinds = [
            CredentialKind::ElectronicCode,
            CredentialKind::IdentityCard,
            CredentialKind::SocialSecurityCard,
        ];
        let institution =
            institution(if g > 245 || model.institutions.contains_key(&institution(6)) { b } else { b % 6 });
        let usual = if institution.as_str().starts_with('P') { 1 } else { 0 };
        Spend {
            beneficiary,
            credential: Credential { kind: kinds[usize::from(f) % 3], holder },
            institution,
            med_type: med_type(if g < 180 { usual } else { g }),
            amount: amount(c),
            use_own_account: !d.is_multiple_of(3),
            all_or_nothing: d.is_multiple_of(5),
            quota_first: h.is_multiple_of(5),
            invoice,
        }
    }

    fn hold(&self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, ..] = plan.picks;
        let held = model.holds.iter().rev().filter(|(_, hold)| hold.state == HoldState::Held);
        let held = held.filter(|(_, hold)| a < 60 || model.now < hold.expires).take(6);
        let held: Vec<HoldId> = held.map(|(id, _)| *id).collect();
        let recent: Vec<HoldId> = model.holds.keys().rev().take(6).copied().collect();
        let hold = match a {
            0..220 if !held.is_empty() => held[usize::from(b) % held.len()],
            0..248 if !recent.is_empty() => recent[usize::from(b) % recent.len()],
            0..252 => HoldId(Position { index: u64::MAX, offset: 0 }),
            // Uses the id of a payment as that of a hold.
            252.. => {
                HoldId(model.payments.keys().next_back().map_or(Position { index: 0, offset: 0 }, |id| id.0))
            }
        };
        let record = model.holds.get(&hold);
        let paid = model.payments.get(&PaymentId(hold.0)).map(|payment| match payment.payee {
            Payee::Institution(institution, _) => institution,
            Payee::Premium(..) => institution(b),
        });
        let by =
            Caller::Institution(record.map(|record| record.institution).or(paid).unwrap_or(institution(b)));
        let amount = (c > 110).then(|| match record {
            Some(record) if c < 200 => amount_near_boundary(&held_parts(record), d),
            _ => self.pick_part(record.map_or(0, |record| record.amount.get()), d),
        });
        match plan.verb {
            Verb::ConfirmSpend => (by, Call::ConfirmSpend(ConfirmSpend { hold, amount })),
            _ => (by, Call::VoidSpend(VoidSpend { hold })),
        }
    }

    fn premium(&self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [a, b, c, d, e, ..] = plan.picks;
        let beneficiary = self.beneficiary(model, a, e);
        let resident =
            model.persons.get(&beneficiary).is_some_and(|insured| insured.insurance == Insurance::Resident);
        let premium = if resident && b < 160 || b > 235 { Premium::Resident } else { Premium::Care };
        let year = 2026 + [0, 0, 1, 1, 1, 2, 3, 4][usize::from(c) % 8];
        let tariff = model.persons.get(&beneficiary).map(|insured| model.tariff(insured.area, premium, year));
        let amount = match tariff {
            Some(Tariff::Exactly(price)) if d < 220 => price,
            _ => amount(d),
        };
        let use_own_account = !c.is_multiple_of(3);
        let all_or_nothing = c.is_multiple_of(7);
        let call = Call::PayPremium(PayPremium {
            beneficiary,
            premium,
            year,
            amount,
            use_own_account,
            all_or_nothing,
            quota_first: e.is_multiple_of(5),
            invoice: self.invoice(model, e),
        });
        (Caller::Person(beneficiary), call)
    }

    fn invoice(&self, model: &Model, pick: u8) -> Option<Box<Invoice>> {
        // Fields that this function does not set get arbitrary values.
        let mut invoice: Invoice = self.any(model, pick);
        invoice.reference = pick.is_multiple_of(2).then(|| bill_number(pick / 16));
        invoice.bill = pick.is_multiple_of(3).then(|| bill_number(pick / 6));
        invoice.total = Some(amount(pick));
        invoice.treated_on = None;
        invoice.booked_as = None;
        invoice.booked_on = None;
        invoice.fund = pick.is_multiple_of(7).then(|| amount(pick / 2));
        (pick < 230).then(|| Box::new(invoice))
    }
}

/// A step of a cancellation, usually for a payment that has one already.
fn cancellation(model: &Model, plan: &RequestPlan) -> (Caller, Call) {
    use CancellationStep::{Confirmed, Failed, Reversed, Sent, Withdrawn};
    let [a, b, c, d, e, ..] = plan.picks;
    let newest = || model.payments.iter().rev();
    let begun = newest().find(|(_, payment)| !payment.cancellations.is_empty()).filter(|_| a < 170);
    // Without this preference, a cancellation whose money has been spent again would seldom be withdrawn.
    let stuck = newest().find(|(_, payment)| a.is_multiple_of(2) && model.stays_cancelled(payment));
    let found = stuck.or(begun).or_else(|| newest().nth(usize::from(b) % 6));
    let steps = [Sent, Sent, Failed, Confirmed, Confirmed, Withdrawn, Reversed];
    let payment = found.map_or(PaymentId(Position { index: u64::MAX, offset: 0 }), |(id, _)| *id);
    let by = match found.map(|(_, record)| record.payee) {
        Some(Payee::Institution(institution, _)) => institution,
        _ => institution(b),
    };
    let call = TrackCancellation {
        payment,
        reference: bill_number(u8::from(c > 200)),
        step: if stuck.is_some() { Withdrawn } else { steps[usize::from(d) % 7] },
        number: (e < 220).then(|| bill_number(e % 3)),
        booked_on: e.is_multiple_of(2).then(|| model.now.day()),
    };
    (Caller::Institution(by), call.into())
}

/// One of 16 names. They are both numbers of bills and references.
fn bill_number(pick: u8) -> Reference {
    Reference::new(&format!("B-{}", pick % 16)).expect("a reference")
}

/// The parts of a payment that are not refunded yet, in the order of a refund.
fn refundable_parts(payment: &PaymentRecord) -> Vec<u64> {
    let own = payment.own.amount.get() - payment.own.refunded.get();
    let mut parts: Vec<u64> = payment.legs.iter().map(|leg| leg.amount.get() - leg.refunded.get()).collect();
    parts.insert(if payment.own_first { 0 } else { parts.len() }, own);
    parts.push(payment.cash.get() - payment.cash_refunded.get());
    parts.reverse();
    parts
}

/// The parts of a hold, in the order of deduction.
fn held_parts(hold: &HoldRecord) -> Vec<u64> {
    let mut parts: Vec<u64> = hold.legs.iter().map(|leg| leg.amount.get()).collect();
    parts.insert(if hold.own_first { 0 } else { parts.len() }, hold.own.get());
    parts.push(hold.cash.get());
    parts
}

/// An amount that ends at the end of a part, or next to it.
fn amount_near_boundary(parts: &[u64], pick: u8) -> Fen {
    let sum: u64 = parts.iter().take(1 + usize::from(pick) % parts.len()).sum();
    let beside = match pick {
        0..180 => sum,
        180..220 => sum + 1,
        220.. => sum.saturating_sub(1),
    };
    Fen::new(beside).unwrap_or(Fen::MAX)
}
