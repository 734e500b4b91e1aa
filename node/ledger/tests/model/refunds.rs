//! Refunds, undone refunds, and reversals.

use super::cancellations::may_be_done;
use super::invoices::payee;
use super::obligations::{Side, is_aid_refunded};
use super::records::{Destination, RefundPart, RefundRecord};
use super::retention::is_in_doubt;
use super::{
    HoldState, Model, PaymentRecord, Pocket, Reasons, RelationPhase, RememberedRequest, RuleResult, fen,
    level,
};
use ledger::command::InsuranceStatus;
use ledger::decision::{First, LegRefunded, Original};
use ledger::stamp::{DAY_MS, Day};
use ledger::state::Payee;
use ledger::{
    Area, Caller, CaseId, Event, HoldId, Outcome, PaymentId, Person, Position, RefundId, Refusal, RelationId,
    RequestId, Stamp,
};
use std::collections::BTreeMap;

/// The same date and time a year later.
fn one_year_later(at: Stamp) -> Stamp {
    let day = at.day();
    let (year, month, date) = day.civil();
    let then = Day::new(year + 1, month, date).or(Day::new(year + 1, 3, 1)).expect("a date");
    Stamp(then.start().0 + (at.0 - day.start().0))
}

pub(super) fn refundable(payment: &PaymentRecord) -> u64 {
    let legs: u64 = payment.legs.iter().map(|leg| leg.amount.get() - leg.refunded.get()).sum();
    let own = payment.own.amount.get() - payment.own.refunded.get();
    own + legs + payment.cash.get() - payment.cash_refunded.get()
}

/// A part of a payment: cash, the own account, or a leg by its index.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Cash,
    Own,
    Leg(usize),
}

/// The reason for which a refund is undone.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Reversal,
    Revision,
    Withdrawal,
}

impl Model {
    pub(super) fn refund(&mut self, at: Position, id: PaymentId, requested: Option<u64>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(requested == Some(0), Refusal::AmountZero);
        let Some(payment) = self.payments.get(&id) else { return reasons.refuse(Refusal::PaymentUnknown) };
        let debt = self.debt(id);
        let left = refundable(payment) + debt;
        let amount = requested.unwrap_or(left);
        // The area's debt comes after the cash, and has no deadline.
        let of_debt = amount.saturating_sub(payment.cash.get() - payment.cash_refunded.get()).min(debt);
        let is_only_debt = of_debt > 0 && of_debt == amount;
        reasons.add_if(!is_only_debt && self.is_past_refund_deadline(payment), Refusal::RefundTooLate);
        if self.rule_level >= level::PREMIUM_YEARS {
            self.check_premium_return(&mut reasons, payment);
        }
        reasons.add_if(left == 0 || amount > left, Refusal::RefundExceedsPayment);
        reasons.check()?;

        let mut events = Vec::from_iter((!is_only_debt).then(|| self.post_refund(at, id, amount - of_debt)));
        let is_recovered = self.refunds_in_force(id).any(|refund| self.refunds[&refund].recovery.is_some());
        if requested.is_none() && !is_only_debt && is_recovered && self.rule_level >= level::WITHDRAWALS {
            self.whole_refunds.insert(RefundId(at));
        }
        if of_debt > 0 {
            self.claims.get_mut(&id).expect("it has a debt").open -= of_debt;
            events.push(Event::DebtSet { payment: id, debt: fen(debt - of_debt) });
        }
        Ok(events)
    }

    /// What the payee has given back of a payment that has no revisions, including the area's debt.
    pub fn refunded_by_payee(&self, id: PaymentId) -> u64 {
        let refunds = self.recent_refunds(id).into_iter().map(|id| &self.refunds[&id]);
        let recovered = refunds.filter(|refund| refund.recovery.is_some() && !refund.undone);
        let recovered: u64 = recovered.map(|refund| refund.amount.get()).sum();
        let payment = &self.payments[&id];
        let of_debt = self.claims.get(&id).map_or(0, |claim| claim.withdrawn - claim.open);
        payment.amount.get() - refundable(payment) - recovered + of_debt
    }

    /// Notes the reasons for which no person can take a premium back.
    fn check_premium_return(&self, reasons: &mut Reasons, payment: &PaymentRecord) {
        if let Payee::Premium(_, year) = payment.payee {
            let status = self.insured(self.first_id(payment.beneficiary)).status;
            reasons.add_if(status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
            reasons.add_if(year <= self.now.month().year, Refusal::RefundTooLate);
        }
    }

    /// True if the policy allows no refund of the payment any more.
    pub(super) fn is_past_refund_deadline(&self, payment: &PaymentRecord) -> bool {
        let days = u64::from(self.policy().refund_days);
        days > 0 && self.now.0 > payment.at.0 + days * DAY_MS
    }

    /// Refunds cash first, then the part that was deducted last.
    pub(super) fn post_refund(&mut self, at: Position, id: PaymentId, amount: u64) -> Event {
        self.post_refund_with(at, id, amount, true)
    }

    /// The row of a cancellation that has found nothing to refund.
    pub(super) fn post_empty_refund(&mut self, at: Position, payment: PaymentId) {
        let record = RefundRecord {
            payment,
            at: self.now,
            amount: fen(0),
            cash: fen(0),
            own: None,
            legs: vec![],
            undoes: None,
            anew: false,
            undone: false,
            recovery: None,
        };
        self.refunds.insert(RefundId(at), record);
    }

    pub(super) fn post_refund_with(
        &mut self,
        at: Position,
        id: PaymentId,
        amount: u64,
        may_refill: bool,
    ) -> Event {
        let payment = self.payments[&id].clone();
        let mut order: Vec<Part> = (0..payment.legs.len()).map(Part::Leg).collect();
        order.insert(if payment.own_first { 0 } else { order.len() }, Part::Own);
        if may_refill || self.rule_level < level::RECOVERIES_ARE_DEDUCTED {
            order.push(Part::Cash);
        }
        let mut remaining = amount;
        let mut cash = 0;
        let mut own = None;
        let mut parts = vec![];
        let mut event_legs = vec![];
        for part in order.into_iter().rev() {
            let payment = &self.payments[&id];
            let (paid, refunded) = match part {
                Part::Cash => (payment.cash, payment.cash_refunded),
                Part::Own => (payment.own.amount, payment.own.refunded),
                Part::Leg(leg_index) => (payment.legs[leg_index].amount, payment.legs[leg_index].refunded),
            };
            let share = remaining.min(paid.get() - refunded.get());
            remaining -= share;
            if share == 0 {
                continue;
            }
            match part {
                Part::Cash => cash = share,
                Part::Own => {
                    let area = payment.own.area;
                    let pocket = Pocket::Spent(id, None);
                    let to =
                        self.refund_to_account(payment.beneficiary, area, &payment.clone(), share, pocket);
                    own = Some(RefundPart { leg_index: 0, amount: fen(share), to });
                }
                Part::Leg(leg_index) => {
                    let to = self.refund_leg(id, leg_index, share, may_refill);
                    let relation = self.payments[&id].legs[leg_index].relation;
                    let to_quota = matches!(to, Destination::Quota(_));
                    parts.push(RefundPart { leg_index: leg_index as u16, amount: fen(share), to });
                    event_legs.push(LegRefunded { relation, amount: fen(share), to_quota });
                }
            }
            self.add_refunded(id, part, share as i128);
        }
        let refund = RefundId(at);
        let own_sum = own.map_or(fen(0), |part| part.amount);
        let record = RefundRecord {
            payment: id,
            at: self.now,
            amount: fen(amount),
            cash: fen(cash),
            own,
            legs: parts.clone(),
            undoes: None,
            anew: false,
            undone: false,
            recovery: None,
        };
        self.refunds.insert(refund, record);
        let payment = self.payments[&id].clone();
        let legs: Vec<(usize, u64)> =
            parts.iter().map(|part| (usize::from(part.leg_index), part.amount.get())).collect();
        self.tally_legs(&payment, &legs, Side::Refunded);
        if !legs.is_empty() && is_aid_refunded(&payment) {
            self.tally_count(&payment, Side::Refunded);
        }
        self.note_premium(id);
        let late = self.now >= one_year_later(payment.at);
        let cash = fen(cash);
        Event::Refunded {
            refund,
            payment: id,
            amount: fen(amount),
            cash,
            legs: event_legs.into(),
            own: own_sum,
            late,
        }
    }

    /// Changes the refunded amount of a part.
    fn add_refunded(&mut self, id: PaymentId, part: Part, more: i128) {
        let payment = self.payments.get_mut(&id).expect("known");
        let refunded = match part {
            Part::Cash => &mut payment.cash_refunded,
            Part::Own => &mut payment.own.refunded,
            Part::Leg(leg_index) => &mut payment.legs[leg_index].refunded,
        };
        *refunded = fen((i128::from(refunded.get()) + more) as u64);
    }

    /// Returns money to the quota if it can take it, and otherwise to the donor's account.
    fn refund_leg(&mut self, id: PaymentId, leg_index: usize, share: u64, may_refill: bool) -> Destination {
        let payment = self.payments[&id].clone();
        let leg = payment.legs[leg_index];
        let pocket = Pocket::Spent(id, Some(leg.relation));
        if !may_refill
            || !self.quota_takes_refunds(leg.relation)
            || share > self.relations[&leg.relation].used
        {
            return self.refund_to_account(leg.donor, leg.area, &payment, share, pocket);
        }
        self.move_money(share, pocket, Pocket::Quota(leg.relation));
        self.relation_mut(leg.relation).used -= share;
        self.cap_imported_quota(leg.relation);
        let keeper = self.insured(leg.donor).account.expect("a donor has an account");
        self.post_obligation(Side::Refunded, leg.area, payment.area, payment.usage, share);
        self.post_obligation(Side::Charged, leg.area, keeper, payment.usage, share);
        Destination::Quota(keeper)
    }

    /// True if money can return to the quota.
    pub(super) fn quota_takes_refunds(&self, relation: RelationId) -> bool {
        let record = &self.relations[&relation];
        let is_over =
            self.is_expired(record) || record.swept && self.rule_level >= level::SWEPT_QUOTAS_STAY_EMPTY;
        record.direct.is_none() && self.is_active(record) && !is_over
    }

    fn refund_to_account(
        &mut self,
        owner: Person,
        paid: Area,
        payment: &PaymentRecord,
        share: u64,
        pocket: Pocket,
    ) -> Destination {
        let owner = self.first_id(owner);
        self.post_obligation(Side::Refunded, paid, payment.area, payment.usage, share);
        self.move_money(share, pocket, self.credit_pocket(owner));
        if let Some(id) = self.transfer_in_transit(owner) {
            // The debt waits for the end of the transfer. Debts of the same area and use are added up.
            let waiting = &mut self.cases.get_mut(&id).expect("known").waiting;
            match waiting.iter_mut().find(|(area, usage, _)| (*area, *usage) == (paid, payment.usage)) {
                Some((_, _, sum)) => *sum = fen(sum.get() + share),
                None => waiting.push((paid, payment.usage, fen(share))),
            }
            waiting.sort();
            return Destination::Transit(id);
        }
        let keeper = self.insured(owner).account.expect("who paid has an account");
        self.post_obligation(Side::Charged, paid, keeper, payment.usage, share);
        Destination::Account(keeper)
    }

    /// The transfer from whose balance a part of a refund is taken back.
    fn transit_of(&self, owner: Person, part: &RefundPart) -> Option<CaseId> {
        let Destination::Transit(case) = part.to else { return None };
        let is_there = self.transfer_in_transit(self.first_id(owner)) == Some(case);
        (is_there && self.rule_level >= level::UNDO_IN_TRANSIT).then_some(case)
    }

    /// Takes a part of a refund out of a transfer again, with the debt that waits for its end.
    fn debit_transit(
        &mut self,
        case: CaseId,
        paid: Area,
        payment: PaymentId,
        leg: Option<RelationId>,
        share: u64,
    ) {
        let PaymentRecord { area, usage, .. } = self.payments[&payment];
        self.move_money(share, Pocket::Transit(case), Pocket::Spent(payment, leg));
        self.post_obligation(Side::Charged, paid, area, usage, share);
        self.cases.get_mut(&case).expect("known").waiting.retain_mut(|(payer, purpose, sum)| {
            *sum = fen(sum.get() - if (*payer, *purpose) == (paid, usage) { share } else { 0 });
            !sum.is_zero()
        });
    }

    /// If a retained part of a refund is taken from the account although its quota goes on, the share of it
    /// that is still in the quota.
    pub(super) fn rest_in_quota(&self, refund: RefundId, id: RelationId) -> Option<u64> {
        let relation = &self.relations[&id];
        let mut parts = self.retained(relation.donor);
        let part = parts.find(|part| part.refund == refund && part.relation == Some(id))?;
        let goes_on = relation.phase == RelationPhase::Active && !self.is_expired(relation);
        (goes_on && (part.in_account > 0 || !self.quota_takes_refunds(id))).then_some(part.in_quota)
    }

    /// True if every part of a refund can be debited again from the quota or the account that received it.
    pub(super) fn can_be_debited_again(&self, id: RefundId) -> bool {
        let record = &self.refunds[&id];
        let payment = &self.payments[&record.payment];
        // Two parts may come from one account, if its owner had two ids.
        let mut taken: BTreeMap<Person, u64> = BTreeMap::new();
        let mut in_account = |owner: Person, amount: u64, freed: u64| {
            let owner = self.first_id(owner);
            let taken = taken.entry(owner).or_default();
            *taken += amount;
            self.transfer_in_transit(owner).is_none() && self.usable(owner, Some(id)) + freed >= *taken
        };
        let legs = record.legs.iter().all(|part| {
            let leg = payment.legs[usize::from(part.leg_index)];
            let relation = &self.relations[&leg.relation];
            if relation.direct.is_some() && self.rule_level < level::UNCONDITIONAL_DIRECT_UNDO {
                // Below level 3, this counts as a new payment from the donor's account.
                let donor = self.insured(relation.donor);
                let beneficiary = self.insured(relation.beneficiary);
                let gives =
                    self.check_donor(donor, true).is_ok() && self.allows_direct_aid(donor, beneficiary);
                return self.is_active(relation)
                    && gives
                    && part.amount.get() <= self.max_payable(leg.relation);
            }
            let unused = self.usable_quota(leg.relation, Some(id));
            if let Some(rest) =
                self.rest_in_quota(id, leg.relation).filter(|_| matches!(part.to, Destination::Quota(_)))
            {
                return unused >= rest && in_account(leg.donor, part.amount.get() - rest, 0);
            }
            match part.to {
                Destination::Transit(_) if self.transit_of(leg.donor, part).is_some() => true,
                Destination::Quota(_)
                    if self.rule_level < level::UNDO_AFTER_QUOTA_ENDED
                        || self.quota_takes_refunds(leg.relation) =>
                {
                    self.quota_takes_refunds(leg.relation) && unused >= part.amount.get()
                }
                Destination::Quota(_) if self.is_expired(relation) => {
                    in_account(leg.donor, part.amount.get(), unused)
                }
                _ => in_account(leg.donor, part.amount.get(), 0),
            }
        });
        legs && record.own.is_none_or(|part| {
            self.transit_of(payment.beneficiary, &part).is_some()
                || in_account(payment.beneficiary, part.amount.get(), 0)
        })
    }

    pub(super) fn undo_refund(
        &mut self,
        at: Position,
        caller: &Caller,
        id: RefundId,
        cause: Cause,
    ) -> RuleResult {
        let first = self.refunds[&id].clone();
        if first.undone {
            return Ok(vec![]);
        }
        let payment = self.payments[&first.payment].clone();
        if payment.reversed {
            return Ok(vec![]);
        }
        let calling_institution =
            if let Caller::Institution(institution) = caller { Some(*institution) } else { None };
        let is_void = self.rule_level >= level::RETENTION && is_in_doubt(&payment);
        if !is_void
            && cause != Cause::Withdrawal
            && payee(&payment)
                .into_iter()
                .chain(calling_institution)
                .any(|institution| self.is_barred_from_payment(institution))
        {
            return Err(Refusal::InstitutionSuspended);
        }
        let slot = match payment.payee {
            Payee::Premium(premium, year)
                if refundable(&payment) == 0 || self.rule_level >= level::TARIFFS_BIND =>
            {
                Some((payment.beneficiary, premium, year))
            }
            _ => None,
        };
        let taken = slot.is_some_and(|(person, premium, year)| {
            self.premiums_paid(person, premium, year).iter().any(|other| *other != first.payment)
        }) || refundable(&payment) == 0
            && payee(&payment).is_some_and(|institution| {
                let last = self.last_payments_of_bill(institution, payment.invoice.as_deref());
                !self.bill_claims(institution, payment.invoice.as_deref()).is_empty()
                    || last.into_iter().any(|other| other != first.payment && self.stays_recovered(other))
            });
        let is_allowed = self.rule_level < level::QUOTA_BOUNDS_UNDOING
            || self.has_been_given(id)
                && self.may_undo_now(caller, id)
                && (cause == Cause::Revision || self.follows_revision(calling_institution.is_some(), id));
        if taken || !is_allowed || !self.can_be_debited_again(id) {
            return Err(Refusal::ReversalImpossible);
        }
        let was_refunded = is_aid_refunded(&payment);
        let mut legs = vec![];
        let mut event_legs = vec![];
        let mut events = vec![];
        let in_quotas = first.legs.iter().filter(|part| matches!(part.to, Destination::Quota(_)));
        let quotas: Vec<RelationId> =
            in_quotas.map(|part| payment.legs[usize::from(part.leg_index)].relation).collect();
        for quota in &quotas {
            let relation = &self.relations[quota];
            if relation.phase == RelationPhase::Active && self.is_expired(relation) && !relation.swept {
                events.push(self.expire(*quota));
            }
        }
        let rests: Vec<(RelationId, u64)> =
            quotas.iter().filter_map(|quota| Some((*quota, self.rest_in_quota(id, *quota)?))).collect();
        let mut from_donors = Vec::from_iter(
            first.legs.iter().map(|part| (payment.legs[usize::from(part.leg_index)].relation, part)),
        );
        from_donors.retain(|(relation, part)| !self.comes_from_quota(id, *relation, part));
        // The retention still tells what an older relation may reclaim.
        from_donors.iter().for_each(|(relation, _)| self.change_reclaimable(*relation, 0));
        self.drop_retained(id);
        for &(relation, rest) in rests.iter().filter(|(_, rest)| *rest > 0) {
            // The money passes through the payment, because other retained money stays where it is.
            let donor = self.relations[&relation].donor;
            let spent = Pocket::Spent(first.payment, Some(relation));
            self.move_money(rest, Pocket::Quota(relation), spent);
            self.move_money(rest, spent, Pocket::Available(donor));
            self.cap_imported_quota(relation);
            let unused = fen(self.unused(relation));
            events.push(Event::QuotaReduced {
                relation,
                amount: fen(rest),
                unused,
                available: fen(self.available(donor)),
            });
        }
        for (relation, part) in from_donors {
            self.change_reclaimable(relation, -part.amount.get().cast_signed());
        }
        for part in &first.legs {
            let leg_index = usize::from(part.leg_index);
            let leg = payment.legs[leg_index];
            let share = part.amount.get();
            self.add_refunded(first.payment, Part::Leg(leg_index), -(share as i128));
            if let Some(case) = self.transit_of(leg.donor, part) {
                self.debit_transit(case, leg.area, first.payment, Some(leg.relation), share);
                legs.push(*part);
                event_legs.push(LegRefunded { relation: leg.relation, amount: part.amount, to_quota: false });
                continue;
            }
            let donor = self.first_id(leg.donor);
            let keeper = self.insured(donor).account.expect("a donor has an account");
            let is_reduced = rests.iter().any(|(relation, _)| *relation == leg.relation);
            let to_quota =
                quotas.contains(&leg.relation) && self.quota_takes_refunds(leg.relation) && !is_reduced;
            let spent = Pocket::Spent(first.payment, Some(leg.relation));
            let to = if to_quota {
                self.draw(leg.relation, share, spent);
                self.relation_mut(leg.relation).used += share;
                Destination::Quota(keeper)
            } else {
                match self.relations[&leg.relation].direct {
                    Some(_) if self.rule_level < level::UNCONDITIONAL_DIRECT_UNDO => {
                        self.draw(leg.relation, share, spent)
                    }
                    _ => self.move_money(share, Pocket::Available(donor), spent),
                }
                Destination::Account(keeper)
            };
            self.post_obligation(Side::Charged, leg.area, payment.area, payment.usage, share);
            self.post_obligation(Side::Refunded, leg.area, keeper, payment.usage, share);
            legs.push(RefundPart { to, ..*part });
            event_legs.push(LegRefunded { relation: leg.relation, amount: part.amount, to_quota });
        }
        let own = first.own.map(|part| {
            let share = part.amount.get();
            self.add_refunded(first.payment, Part::Own, -(share as i128));
            if let Some(case) = self.transit_of(payment.beneficiary, &part) {
                self.debit_transit(case, payment.own.area, first.payment, None, share);
                return part;
            }
            let owner = self.first_id(payment.beneficiary);
            let keeper = self.insured(owner).account.expect("who paid has an account");
            self.move_money(share, Pocket::Available(owner), Pocket::Spent(first.payment, None));
            self.post_obligation(Side::Charged, payment.own.area, payment.area, payment.usage, share);
            self.post_obligation(Side::Refunded, payment.own.area, keeper, payment.usage, share);
            RefundPart { to: Destination::Account(keeper), ..part }
        });
        self.add_refunded(first.payment, Part::Cash, -i128::from(first.cash.get()));
        self.payments.get_mut(&first.payment).expect("known").reinstated = true;
        self.refunds.get_mut(&id).expect("known").undone = true;
        self.note_premium(first.payment);
        let payment = self.payments[&first.payment].clone();
        if let Some(institution) = payee(&payment) {
            self.claim_bill(institution, payment.invoice.as_deref(), first.payment.0);
        }
        let again: Vec<(usize, u64)> =
            legs.iter().map(|part| (usize::from(part.leg_index), part.amount.get())).collect();
        self.tally_legs(&payment, &again, Side::Charged);
        if !again.is_empty() && was_refunded {
            self.tally_count(&payment, Side::Charged);
        }
        let anew = self.rule_level < level::UNCONDITIONAL_DIRECT_UNDO;
        let record = RefundRecord {
            at: self.now,
            own,
            legs,
            undoes: Some(id),
            anew,
            undone: false,
            recovery: None,
            ..first.clone()
        };
        let refund = RefundId(at);
        self.refunds.insert(refund, record);
        events.push(Event::RefundUndone {
            refund,
            undoes: id,
            payment: first.payment,
            amount: first.amount,
            cash: first.cash,
            legs: event_legs.into(),
            own: own.map_or(fen(0), |part| part.amount),
        });
        Ok(events)
    }

    pub(super) fn reverse(
        &mut self,
        at: Position,
        caller: &Caller,
        request: RequestId,
        original: RequestId,
    ) -> RuleResult {
        if original == request {
            return Err(Refusal::NotReversible);
        }
        let id = self.request_key(original, *caller);
        if !self.remembers(&id) {
            let latest = self.now.0 + self.policy().request_ahead_ms;
            let mut reasons = Reasons::new();
            reasons.add_if(original.time_ms() < self.request_cutoff_ms, Refusal::OriginalOutOfWindow);
            reasons.add_if(original.time_ms() > latest, Refusal::OriginalOutOfWindow);
            reasons.check()?;
            let outcome = Outcome::Refused(Refusal::ReversedBeforeArrival, None);
            let first = First { position: at, outcome, reversed_by: Some(at) };
            self.remembered.insert(id, RememberedRequest { sent: None, first, at: self.now });
            return Ok(vec![Event::Reversed { original, found: Original::NotArrived }]);
        }
        let first = self.remembered[&id].first.clone();
        let mut refund_stays = false;
        let mut undone: Vec<Event> = vec![];
        if let Outcome::Done(events) = &first.outcome {
            // The last event is the effect that can be reversed, or says that the
            // request was a reversal itself.
            undone = match events
                .iter()
                .rfind(|event| !matches!(event, Event::Recovered { .. }))
                .ok_or(Refusal::NotReversible)?
            {
                Event::Settled { payment, .. } => {
                    let record = &self.payments[payment];
                    if self.rule_level >= level::PREMIUM_REVERSAL_LIMIT
                        && matches!(caller, Caller::Person(_))
                        && refundable(record) > 0
                    {
                        let mut reasons = Reasons::new();
                        self.check_premium_return(&mut reasons, record);
                        reasons.check()?;
                    }
                    if payee(record).is_some() && !record.reversed && self.has_standing_recovery(*payment) {
                        return Err(Refusal::BillRecovered);
                    }
                    self.reverse_settlement(at, *payment)
                }
                Event::SpendAuthorised { hold, .. } => self.reverse_hold(*hold)?,
                Event::Refunded { refund, payment, .. } => {
                    if matches!(caller, Caller::Institution(_))
                        && !self.refunds[refund].undone
                        && (self.has_standing_recovery(*payment) || self.is_recovered_since(*refund))
                    {
                        return Err(Refusal::BillRecovered);
                    }
                    let is_cancelled = self.payments[payment].cancellations.iter().any(may_be_done);
                    let is_withdrawn =
                        self.refunds[refund].recovery.is_some_and(|found| found.withdrawn.is_some());
                    if self.rule_level >= level::RECOVERIES_ARE_DEDUCTED
                        && (is_cancelled || self.payments[payment].reversed || is_withdrawn)
                        && self.refunds[refund].recovery.is_some()
                        && !self.refunds[refund].undone
                    {
                        return Err(Refusal::ReversalImpossible);
                    }
                    let undone = if is_cancelled {
                        vec![]
                    } else {
                        self.undo_refund(at, caller, *refund, Cause::Reversal)?
                    };
                    refund_stays = undone.is_empty();
                    undone
                }
                _ => return Err(Refusal::NotReversible),
            };
        }
        if !refund_stays && first.reversed_by.is_none() {
            self.remembered.get_mut(&id).expect("remembered").first.reversed_by = Some(at);
        }
        let found = if undone.is_empty() { Original::NoEffect } else { Original::Undone };
        undone.push(Event::Reversed { original, found });
        Ok(undone)
    }

    fn is_recovered_since(&self, refund: RefundId) -> bool {
        let stands = |id: &RefundId| self.refunds[id].recovery.is_some() && !self.refunds[id].undone;
        self.rule_level >= level::RECOVERIES_STAND
            && self.recent_refunds(self.refunds[&refund].payment).iter().any(|id| *id > refund && stands(id))
    }

    pub(super) fn reverse_settlement(&mut self, at: Position, payment: PaymentId) -> Vec<Event> {
        let events = match refundable(&self.payments[&payment]) {
            0 => vec![],
            left => vec![self.post_refund(at, payment, left)],
        };
        self.payments.get_mut(&payment).expect("known").reversed = true;
        self.note_doubt(payment);
        events
    }

    fn reverse_hold(&mut self, hold: HoldId) -> Result<Vec<Event>, Refusal> {
        let record = &self.holds[&hold];
        match record.state {
            HoldState::Confirmed(_) => Err(Refusal::NotReversible),
            HoldState::Held if self.now < record.expires => {
                let amount = record.amount.get();
                Ok(self.release_hold(hold, amount, HoldState::Voided))
            }
            _ => Ok(vec![]),
        }
    }
}
