//! Random calls about spending, premiums, refunds and reversals.

use super::withdrawals::contested;
use super::world::{amount, institution, med_type, person};
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{HoldRecord, HoldState, Leg, Model, PaymentRecord, RelationPhase};
use ledger::command::{
    CancellationStep, Credential, CredentialKind, Insurance, Invoice, Premium, Spend, Tariff,
};
use ledger::rules::{
    AuthoriseSpend, ConfirmSpend, PayPremium, Refund, Reverse, ReversePayment, Settle, TrackCancellation,
    VoidSpend,
};
use ledger::state::Payee;
use ledger::{Call, Caller, Day, Fen, HoldId, Institution, PaymentId, Person, Position, Reference};

impl Sender {
    pub(super) fn spending_call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        match plan.transaction_type {
            TransactionType::Settle => {
                let spend = self.pick_spend(model, plan);
                (Caller::Institution(spend.institution), Call::Settle(Settle(spend)))
            }
            TransactionType::AuthoriseSpend => {
                let spend = self.pick_spend(model, plan);
                (Caller::Institution(spend.institution), Call::AuthoriseSpend(AuthoriseSpend(spend)))
            }
            TransactionType::ConfirmSpend | TransactionType::VoidSpend => self.hold(model, plan),
            TransactionType::PayPremium => self.premium(model, plan),
            TransactionType::Refund => {
                let [payment_kind_pick, payment_pick, amount_kind_pick, amount_pick, ..] = plan.picks;
                let recent: Vec<PaymentId> = model.payments.keys().rev().take(14).copied().collect();
                let travelling = self.paid_by_transferring_persons(model);
                let payment = match payment_kind_pick {
                    0..120 if !travelling.is_empty() => {
                        travelling[usize::from(payment_pick) % travelling.len()]
                    }
                    0..248 if !recent.is_empty() => recent[usize::from(payment_pick) % recent.len()],
                    0..252 => PaymentId(Position { index: u64::MAX, offset: 0 }),
                    252.. => PaymentId(Position { index: 0, offset: 0 }),
                };
                let payment =
                    contested(model, payment_pick).filter(|_| payment_kind_pick % 3 == 1).unwrap_or(payment);
                let record = model.payments.get(&payment);
                let by = match record.map(|record| record.payee) {
                    Some(Payee::Institution(institution, _)) => {
                        let successor = model.institutions[&institution]
                            .successor()
                            .filter(|_| amount_pick.is_multiple_of(2));
                        Caller::Institution(successor.unwrap_or(institution))
                    }
                    Some(Payee::Premium(..)) => Caller::Person(record.expect("it has a payee").beneficiary),
                    None => Caller::Institution(institution(payment_pick)),
                };
                let amount = (amount_kind_pick > 90).then(|| match record {
                    Some(record) if amount_kind_pick < 200 => {
                        amount_near_boundary(&refundable_parts(record, model.debt(payment)), amount_pick)
                    }
                    _ => self.pick_part(record.map_or(0, |record| record.amount.get()), amount_pick),
                });
                (by, Call::Refund(Refund { payment, amount }))
            }
            TransactionType::ReversePayment => {
                let [reference_kind_pick, subject_pick, bill_pick, ..] = plan.picks;
                let is_found = |(institution, name): &(_, _)| {
                    !model.payments_with_reference(*institution, *name).is_empty()
                };
                let used: Vec<_> = model.invoiced().into_iter().filter(is_found).collect();
                let (institution, reference) = match reference_kind_pick {
                    0..235 if !used.is_empty() => used[usize::from(subject_pick) % used.len()],
                    _ => (institution(subject_pick), bill_number(bill_pick)),
                };
                (Caller::Institution(institution), Call::ReversePayment(ReversePayment { reference }))
            }
            TransactionType::TrackCancellation => cancellation(model, plan),
            TransactionType::Reverse => {
                let (by, original) = self.pick_original(model, plan.picks);
                (by, Call::Reverse(Reverse { original }))
            }
            other => panic!("{other:?} is no transaction type of spending"),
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
    fn beneficiary(&self, model: &Model, person_pick: u8, kind_pick: u8) -> Person {
        let active = model.relations.iter().filter(|(_, relation)| relation.phase == RelationPhase::Active);
        let rich = active.filter(|(id, _)| kind_pick > 120 || model.unused(**id) > 0);
        let active: Vec<Person> = rich.map(|(_, relation)| relation.beneficiary).collect();
        match kind_pick {
            0..190 if !active.is_empty() => active[usize::from(person_pick) % active.len()],
            _ => self.pick_person(model, person_pick),
        }
    }

    pub(super) fn pick_spend(&self, model: &Model, plan: &RequestPlan) -> Spend {
        let [
            person_pick,
            institution_pick,
            amount_pick,
            flags_pick,
            person_kind_pick,
            credential_pick,
            variation,
            invoice_pick,
        ] = plan.picks;
        let dead = self
            .pick_person_where(model, person_pick, |model, id| model.insured(id).life.death.is_some())
            .filter(|_| person_kind_pick > 225);
        let beneficiary = dead.unwrap_or_else(|| self.beneficiary(model, person_pick, person_kind_pick));
        let mut invoice = self.invoice(model, invoice_pick);
        if let Some(invoice) =
            invoice.as_mut().filter(|_| model.rule_level >= 5 && (dead.is_some() || credential_pick < 40))
        {
            invoice.treated_on =
                Some(Day(model.now.day().0 + 1 - [0, 1, 1, 2, 9, 40, 40][usize::from(credential_pick) % 7]));
            invoice.booked_as = variation.is_multiple_of(2).then(|| bill_number(variation / 2));
            invoice.booked_on = variation.is_multiple_of(3).then(|| model.now.day());
        }
        let holder = if credential_pick > 248 { person(credential_pick) } else { beneficiary };
        let kinds = [
            CredentialKind::ElectronicCode,
            CredentialKind::IdentityCard,
            CredentialKind::SocialSecurityCard,
        ];
        let institution =
            institution(if variation > 245 || model.institutions.contains_key(&institution(6)) {
                institution_pick
            } else {
                institution_pick % 6
            });
        // A bill whose payment was recovered or cancelled comes again, if possible under a successor's code.
        let taken = bill_taken_back(model).filter(|_| variation % 16 == 1);
        let institution = taken.map_or(institution, |(code, _)| code);
        if let (Some(invoice), Some((_, bill))) = (&mut invoice, taken) {
            invoice.bill = Some(bill);
        }
        let usual = if institution.as_str().starts_with('P') { 1 } else { 0 };
        Spend {
            beneficiary,
            credential: Credential { kind: kinds[usize::from(credential_pick) % 3], holder },
            institution,
            med_type: med_type(if variation < 180 { usual } else { variation }),
            amount: amount(amount_pick),
            use_own_account: !flags_pick.is_multiple_of(3),
            all_or_nothing: flags_pick.is_multiple_of(5),
            quota_first: invoice_pick.is_multiple_of(5),
            invoice,
        }
    }

    fn hold(&self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [hold_kind_pick, hold_pick, amount_kind_pick, amount_pick, ..] = plan.picks;
        let held = model.holds.iter().rev().filter(|(_, hold)| hold.state == HoldState::Held);
        let held = held.filter(|(_, hold)| hold_kind_pick < 60 || model.now < hold.expires).take(6);
        let held: Vec<HoldId> = held.map(|(id, _)| *id).collect();
        let recent: Vec<HoldId> = model.holds.keys().rev().take(6).copied().collect();
        let hold = match hold_kind_pick {
            0..220 if !held.is_empty() => held[usize::from(hold_pick) % held.len()],
            0..248 if !recent.is_empty() => recent[usize::from(hold_pick) % recent.len()],
            0..252 => HoldId(Position { index: u64::MAX, offset: 0 }),
            // Uses the id of a payment as that of a hold.
            252.. => {
                HoldId(model.payments.keys().next_back().map_or(Position { index: 0, offset: 0 }, |id| id.0))
            }
        };
        let record = model.holds.get(&hold);
        let paid = model.payments.get(&PaymentId(hold.0)).map(|payment| match payment.payee {
            Payee::Institution(institution, _) => institution,
            Payee::Premium(..) => institution(hold_pick),
        });
        let by = Caller::Institution(
            record.map(|record| record.institution).or(paid).unwrap_or(institution(hold_pick)),
        );
        let amount = (amount_kind_pick > 110).then(|| match record {
            Some(record) if amount_kind_pick < 200 => amount_near_boundary(&held_parts(record), amount_pick),
            _ => self.pick_part(record.map_or(0, |record| record.amount.get()), amount_pick),
        });
        match plan.transaction_type {
            TransactionType::ConfirmSpend => (by, Call::ConfirmSpend(ConfirmSpend { hold, amount })),
            _ => (by, Call::VoidSpend(VoidSpend { hold })),
        }
    }

    fn premium(&self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [person_pick, premium_pick, terms_pick, amount_pick, variation, caller_pick, ..] = plan.picks;
        let unconfirmed = model.persons.iter().find(|(_, insured)| insured.life.provisional.is_some());
        let unconfirmed = unconfirmed.filter(|_| model.rule_level >= 8 && variation < 64).map(|(id, _)| *id);
        let beneficiary = unconfirmed.unwrap_or_else(|| self.beneficiary(model, person_pick, variation));
        let resident =
            model.persons.get(&beneficiary).is_some_and(|insured| insured.insurance == Insurance::Resident);
        let premium = if resident && premium_pick < 160 || premium_pick > 235 {
            Premium::Resident
        } else {
            Premium::Care
        };
        let year = 2026 + [0, 0, 1, 1, 1, 2, 3, 4][usize::from(terms_pick) % 8];
        let tariff = model.persons.get(&beneficiary).map(|insured| model.tariff(insured.area, premium, year));
        let amount = match tariff {
            Some(Tariff::Exactly(price)) if amount_pick < 220 => price,
            _ => amount(amount_pick),
        };
        let use_own_account = !terms_pick.is_multiple_of(3);
        let all_or_nothing = terms_pick.is_multiple_of(7);
        let call = Call::PayPremium(PayPremium {
            beneficiary,
            premium,
            year,
            amount,
            use_own_account,
            all_or_nothing,
            quota_first: variation.is_multiple_of(5),
            invoice: self.invoice(model, variation),
        });
        let donors = model.donors(beneficiary);
        let donor = donors.get(usize::from(caller_pick) % donors.len().max(1));
        // Below level 6, only the insured may pay, so others try it rarely.
        let tries_other = model.rule_level >= 6 || caller_pick.is_multiple_of(8);
        let by = match (caller_pick, donor, model.persons.get(&beneficiary)) {
            (0..110, Some(relation), _) if tries_other => Caller::Person(model.relations[relation].donor),
            (110..160, _, Some(insured)) if tries_other => Caller::Agency(insured.area),
            _ => Caller::Person(beneficiary),
        };
        (by, call)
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

/// The newest code of an institution, and the last of its bills whose payment was recovered or cancelled.
fn bill_taken_back(model: &Model) -> Option<(Institution, Reference)> {
    model.refunds.values().rev().take(30).find_map(|refund| {
        let payment = &model.payments[&refund.payment];
        let Payee::Institution(code, _) = payment.payee else { return None };
        let bill = payment.invoice.as_ref()?.bill?;
        let is_taken = refund.recovery.is_some() || !payment.cancellations.is_empty();
        is_taken.then(|| (model.institutions[&code].successor().unwrap_or(code), bill))
    })
}

/// A step of a cancellation, usually for a payment that has one already.
fn cancellation(model: &Model, plan: &RequestPlan) -> (Caller, Call) {
    use CancellationStep::{Confirmed, Failed, Reversed, Sent, Withdrawn};
    let [payment_kind_pick, payment_pick, reference_pick, step_pick, number_pick, ..] = plan.picks;
    let newest = || model.payments.iter().rev();
    let begun =
        newest().find(|(_, payment)| !payment.cancellations.is_empty()).filter(|_| payment_kind_pick < 170);
    // Without this preference, a cancellation whose money has been spent again would seldom be withdrawn.
    let stuck =
        newest().find(|(_, payment)| payment_kind_pick.is_multiple_of(2) && model.stays_cancelled(payment));
    let contested = contested(model, payment_pick).filter(|_| payment_kind_pick % 8 == 1);
    let found = contested
        .and_then(|id| model.payments.get_key_value(&id))
        .or(stuck)
        .or(begun)
        .or_else(|| newest().nth(usize::from(payment_pick) % 6));
    let steps = [Sent, Sent, Failed, Confirmed, Confirmed, Withdrawn, Reversed];
    let payment = found.map_or(PaymentId(Position { index: u64::MAX, offset: 0 }), |(id, _)| *id);
    let by = match found.map(|(_, record)| record.payee) {
        Some(Payee::Institution(institution, _)) => institution,
        _ => institution(payment_pick),
    };
    let call = TrackCancellation {
        payment,
        reference: bill_number(u8::from(reference_pick > 200)),
        step: if stuck.is_some() { Withdrawn } else { steps[usize::from(step_pick) % 7] },
        number: (number_pick < 220).then(|| bill_number(number_pick % 3)),
        booked_on: number_pick.is_multiple_of(2).then(|| model.now.day()),
    };
    (Caller::Institution(by), call.into())
}

/// One of 16 names. They are both numbers of bills and references.
pub(super) fn bill_number(pick: u8) -> Reference {
    Reference::new(&format!("B-{}", pick % 16)).expect("a reference")
}

/// The parts of a payment that are not refunded yet, in the order of a refund.
fn refundable_parts(payment: &PaymentRecord, debt: u64) -> Vec<u64> {
    let own = payment.own.amount.get() - payment.own.refunded.get();
    let mut parts: Vec<u64> = payment.legs.iter().map(|leg| leg.amount.get() - leg.refunded.get()).collect();
    parts.insert(if payment.own_first { 0 } else { parts.len() }, own);
    parts.extend((debt > 0).then_some(debt));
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
