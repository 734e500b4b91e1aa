//! Refunds, undone refunds, and reversals.

use super::books::{Side, aid_is_back};
use super::cancellations::may_be_done;
use super::invoices::payee;
use super::records::{Destination, RefundPart, RefundRecord};
use super::{HoldState, Memo, Model, PaymentRecord, Phase, Pocket, Reasons, RuleResult, fen};
use ledger::command::InsuranceStatus;
use ledger::decision::{First, LegRefunded, Original};
use ledger::stamp::{DAY_MS, Day};
use ledger::state::Payee;
use ledger::{
    Area, Caller, Event, HoldId, Outcome, PaymentId, Person, Position, RefundId, Refusal, RelationId,
    RequestId, Stamp,
};
use std::collections::BTreeMap;

/// The same date and time a year later.
fn year_on(at: Stamp) -> Stamp {
    let day = at.day();
    let (year, month, date) = day.civil();
    let then = Day::new(year + 1, month, date).or(Day::new(year + 1, 3, 1)).expect("a date");
    Stamp(then.start().0 + (at.0 - day.start().0))
}

pub(super) fn left(bill: &PaymentRecord) -> u64 {
    let legs: u64 = bill.legs.iter().map(|leg| leg.amount.get() - leg.refunded.get()).sum();
    let own = bill.own.amount.get() - bill.own.refunded.get();
    own + legs + bill.cash.get() - bill.cash_refunded.get()
}

/// A part of a payment: cash, the own account, or a leg by its place.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Cash,
    Own,
    Leg(usize),
}

impl Model {
    pub(super) fn refund(&mut self, at: Position, id: PaymentId, wish: Option<u64>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(wish == Some(0), Refusal::AmountZero);
        let Some(bill) = self.bills.get(&id) else { return reasons.stop(Refusal::PaymentUnknown) };
        reasons.when(self.is_old(bill), Refusal::RefundTooLate);
        if let (Payee::Premium(_, year), true) = (bill.payee, self.rule_level >= 5) {
            let status = self.human(self.whole(bill.beneficiary)).status;
            reasons.when(status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
            reasons.when(year <= self.now.month().year, Refusal::RefundTooLate);
        }
        let left = left(bill);
        reasons.when(left == 0 || wish.is_some_and(|wish| wish > left), Refusal::RefundExceedsPayment);
        reasons.end()?;
        Ok(vec![self.give_back(at, id, wish.unwrap_or(left))])
    }

    /// True if the policy allows no refund of the payment any more.
    pub(super) fn is_old(&self, bill: &PaymentRecord) -> bool {
        let days = u64::from(self.policy().refund_days);
        days > 0 && self.now.0 > bill.at.0 + days * DAY_MS
    }

    /// Refunds cash first, then the part that was deducted last.
    pub(super) fn give_back(&mut self, at: Position, id: PaymentId, amount: u64) -> Event {
        let bill = self.bills[&id].clone();
        let mut order: Vec<Part> = (0..bill.legs.len()).map(Part::Leg).collect();
        order.insert(if bill.own_first { 0 } else { order.len() }, Part::Own);
        order.push(Part::Cash);
        let mut rest = amount;
        let mut cash = 0;
        let mut own = None;
        let mut parts = vec![];
        let mut said = vec![];
        for part in order.into_iter().rev() {
            let bill = &self.bills[&id];
            let (paid, back) = match part {
                Part::Cash => (bill.cash, bill.cash_refunded),
                Part::Own => (bill.own.amount, bill.own.refunded),
                Part::Leg(place) => (bill.legs[place].amount, bill.legs[place].refunded),
            };
            let share = rest.min(paid.get() - back.get());
            rest -= share;
            if share == 0 {
                continue;
            }
            match part {
                Part::Cash => cash = share,
                Part::Own => {
                    let area = bill.own.area;
                    let pocket = Pocket::Spent(id, None);
                    let to = self.back_to_account(bill.beneficiary, area, &bill.clone(), share, pocket);
                    own = Some(RefundPart { place: 0, amount: fen(share), to });
                }
                Part::Leg(place) => {
                    let to = self.back_to_leg(id, place, share);
                    let relation = self.bills[&id].legs[place].relation;
                    let to_quota = matches!(to, Destination::Quota(_));
                    parts.push(RefundPart { place: place as u16, amount: fen(share), to });
                    said.push(LegRefunded { relation, amount: fen(share), to_quota });
                }
            }
            self.note_back(id, part, share as i128);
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
        let bill = self.bills[&id].clone();
        let legs: Vec<(usize, u64)> =
            parts.iter().map(|part| (usize::from(part.place), part.amount.get())).collect();
        self.tally_legs(&bill, &legs, 1);
        if !legs.is_empty() && aid_is_back(&bill) {
            self.tally_count(&bill, 3);
        }
        if let (0, Payee::Premium(premium, year)) = (left(&bill), bill.payee) {
            self.premiums.remove(&(bill.beneficiary, premium, year));
        }
        let late = self.now >= year_on(bill.at);
        let cash = fen(cash);
        Event::Refunded {
            refund,
            payment: id,
            amount: fen(amount),
            cash,
            legs: said.into(),
            own: own_sum,
            late,
        }
    }

    /// Changes the refunded amount of a part.
    fn note_back(&mut self, id: PaymentId, part: Part, more: i128) {
        let bill = self.bills.get_mut(&id).expect("known");
        let back = match part {
            Part::Cash => &mut bill.cash_refunded,
            Part::Own => &mut bill.own.refunded,
            Part::Leg(place) => &mut bill.legs[place].refunded,
        };
        *back = fen((i128::from(back.get()) + more) as u64);
    }

    /// Returns money to the quota if it can take it, and otherwise to the donor's account.
    fn back_to_leg(&mut self, id: PaymentId, place: usize, share: u64) -> Destination {
        let bill = self.bills[&id].clone();
        let leg = bill.legs[place];
        let pocket = Pocket::Spent(id, Some(leg.relation));
        if !self.quota_lives(leg.relation) || share > self.bonds[&leg.relation].used {
            return self.back_to_account(leg.donor, leg.area, &bill, share, pocket);
        }
        self.shift(share, pocket, Pocket::Quota(leg.relation));
        self.bond_mut(leg.relation).used -= share;
        self.limit_historic(leg.relation);
        let keeper = self.human(leg.donor).account.expect("a donor has an account");
        self.book(Side::Refunded, leg.area, bill.area, bill.usage, share);
        self.book(Side::Charged, leg.area, keeper, bill.usage, share);
        Destination::Quota(keeper)
    }

    /// True if money can return to the quota.
    pub(super) fn quota_lives(&self, relation: RelationId) -> bool {
        let bond = &self.bonds[&relation];
        bond.aid.is_none() && self.is_alive(bond) && !self.is_expired(bond)
    }

    fn back_to_account(
        &mut self,
        owner: Person,
        paid: Area,
        bill: &PaymentRecord,
        share: u64,
        pocket: Pocket,
    ) -> Destination {
        let owner = self.whole(owner);
        self.book(Side::Refunded, paid, bill.area, bill.usage, share);
        self.shift(share, pocket, self.inbox(owner));
        if let Some(id) = self.under_way(owner) {
            // The debt waits for the end of the transfer. Debts of the same area and
            // use are added up.
            let waiting = &mut self.cases.get_mut(&id).expect("known").waiting;
            match waiting.iter_mut().find(|(area, usage, _)| (*area, *usage) == (paid, bill.usage)) {
                Some((_, _, sum)) => *sum = fen(sum.get() + share),
                None => waiting.push((paid, bill.usage, fen(share))),
            }
            waiting.sort();
            return Destination::Transit(id);
        }
        let keeper = self.human(owner).account.expect("who paid has an account");
        self.book(Side::Charged, paid, keeper, bill.usage, share);
        Destination::Account(keeper)
    }

    /// True if every part of a refund is still where it went.
    pub(super) fn is_there(&self, record: &RefundRecord) -> bool {
        let bill = &self.bills[&record.payment];
        // Two parts may come from one account, if its owner had two ids.
        let mut taken: BTreeMap<Person, u64> = BTreeMap::new();
        let mut in_account = |owner: Person, amount: u64, freed: u64| {
            let owner = self.whole(owner);
            let taken = taken.entry(owner).or_default();
            *taken += amount;
            self.under_way(owner).is_none() && self.available(owner) + freed >= *taken
        };
        let legs = record.legs.iter().all(|part| {
            let leg = bill.legs[usize::from(part.place)];
            let bond = &self.bonds[&leg.relation];
            if bond.aid.is_some() && self.rule_level < 3 {
                // This was like another payment from the donor's account.
                let donor = self.human(bond.donor);
                let beneficiary = self.human(bond.beneficiary);
                let gives = self.pays(donor, true).is_ok() && self.may_draw(donor, beneficiary);
                return self.is_alive(bond) && gives && part.amount.get() <= self.reach(leg.relation);
            }
            match part.to {
                Destination::Quota(_) if self.rule_level < 5 || self.quota_lives(leg.relation) => {
                    self.quota_lives(leg.relation) && self.unused(leg.relation) >= part.amount.get()
                }
                Destination::Quota(_) if self.is_expired(bond) => {
                    in_account(leg.donor, part.amount.get(), self.unused(leg.relation))
                }
                _ => in_account(leg.donor, part.amount.get(), 0),
            }
        });
        legs && record.own.is_none_or(|part| in_account(bill.beneficiary, part.amount.get(), 0))
    }

    pub(super) fn undo_refund(&mut self, at: Position, caller: &Caller, id: RefundId) -> RuleResult {
        let first = self.refunds[&id].clone();
        if first.undone {
            return Ok(vec![]);
        }
        let bill = self.bills[&first.payment].clone();
        if bill.reversed {
            return Ok(vec![]);
        }
        let asker = if let Caller::Institution(shop) = caller { Some(*shop) } else { None };
        if payee(&bill).into_iter().chain(asker).any(|shop| self.gets_nothing(shop)) {
            return Err(Refusal::InstitutionSuspended);
        }
        let slot = match bill.payee {
            Payee::Premium(premium, year) if left(&bill) == 0 => Some((bill.beneficiary, premium, year)),
            _ => None,
        };
        let taken = slot
            .is_some_and(|(person, premium, year)| self.premium_paid(person, premium, year).is_some())
            || left(&bill) == 0
                && payee(&bill).is_some_and(|shop| !self.claimed(shop, bill.invoice.as_deref()).is_empty());
        if taken || !self.is_there(&first) {
            return Err(Refusal::ReversalImpossible);
        }
        let was_back = aid_is_back(&bill);
        let mut legs = vec![];
        let mut said = vec![];
        let mut events = vec![];
        for part in &first.legs {
            let place = usize::from(part.place);
            let leg = bill.legs[place];
            let share = part.amount.get();
            let donor = self.whole(leg.donor);
            let keeper = self.human(donor).account.expect("a donor has an account");
            let bond = &self.bonds[&leg.relation];
            let was_quota = matches!(part.to, Destination::Quota(_));
            let to_quota = was_quota && self.quota_lives(leg.relation);
            if was_quota && bond.phase == Phase::Living && self.is_expired(bond) && !bond.swept {
                events.push(self.expire(leg.relation));
            }
            let spent = Pocket::Spent(first.payment, Some(leg.relation));
            let to = if to_quota {
                self.draw(leg.relation, share, spent);
                self.bond_mut(leg.relation).used += share;
                Destination::Quota(keeper)
            } else {
                match self.bonds[&leg.relation].aid {
                    Some(_) if self.rule_level < 3 => self.draw(leg.relation, share, spent),
                    _ => self.shift(share, Pocket::Available(donor), spent),
                }
                Destination::Account(keeper)
            };
            self.book(Side::Charged, leg.area, bill.area, bill.usage, share);
            self.book(Side::Refunded, leg.area, keeper, bill.usage, share);
            self.note_back(first.payment, Part::Leg(place), -(share as i128));
            legs.push(RefundPart { to, ..*part });
            said.push(LegRefunded { relation: leg.relation, amount: part.amount, to_quota });
        }
        let own = first.own.map(|part| {
            let share = part.amount.get();
            let owner = self.whole(bill.beneficiary);
            let keeper = self.human(owner).account.expect("who paid has an account");
            self.shift(share, Pocket::Available(owner), Pocket::Spent(first.payment, None));
            self.book(Side::Charged, bill.own.area, bill.area, bill.usage, share);
            self.book(Side::Refunded, bill.own.area, keeper, bill.usage, share);
            self.note_back(first.payment, Part::Own, -(share as i128));
            RefundPart { to: Destination::Account(keeper), ..part }
        });
        self.note_back(first.payment, Part::Cash, -i128::from(first.cash.get()));
        self.bills.get_mut(&first.payment).expect("known").reinstated = true;
        self.refunds.get_mut(&id).expect("known").undone = true;
        if let Some(slot) = slot {
            self.premiums.insert(slot, first.payment);
        }
        let bill = self.bills[&first.payment].clone();
        if let Some(shop) = payee(&bill) {
            self.claim(shop, bill.invoice.as_deref(), first.payment.0);
        }
        let again: Vec<(usize, u64)> =
            legs.iter().map(|part| (usize::from(part.place), part.amount.get())).collect();
        self.tally_legs(&bill, &again, 0);
        if !again.is_empty() && was_back {
            self.tally_count(&bill, 2);
        }
        let anew = self.rule_level < 3;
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
            legs: said.into(),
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
        let id = (original, *caller);
        if !self.remembers(&id) {
            let latest = self.now.0 + self.policy().request_ahead_ms;
            let mut reasons = Reasons::new();
            reasons.when(original.time_ms() < self.edge, Refusal::OriginalOutOfWindow);
            reasons.when(original.time_ms() > latest, Refusal::OriginalOutOfWindow);
            reasons.end()?;
            let outcome = Outcome::Refused(Refusal::ReversedBeforeArrival, None);
            let first = First { position: at, outcome, reversed_by: Some(at) };
            self.memory.insert(id, Memo { sent: None, first, at: self.now });
            return Ok(vec![Event::Reversed { original, found: Original::NotArrived }]);
        }
        let first = self.memory[&id].first.clone();
        let mut stands = false;
        let mut undone: Vec<Event> = vec![];
        if let Outcome::Done(events) = &first.outcome {
            // The last event is the effect that can be reversed, or says that the
            // request was a reversal itself.
            undone = match events
                .iter()
                .rfind(|event| !matches!(event, Event::Recovered { .. }))
                .ok_or(Refusal::NotReversible)?
            {
                Event::Settled { payment, .. } => self.unpay(at, *payment),
                Event::SpendAuthorised { hold, .. } => self.unhold(*hold)?,
                Event::Refunded { refund, payment, .. } => {
                    let is_cancelled = self.bills[payment].cancellations.iter().any(may_be_done);
                    let undone = if is_cancelled { vec![] } else { self.undo_refund(at, caller, *refund)? };
                    stands = undone.is_empty();
                    undone
                }
                _ => return Err(Refusal::NotReversible),
            };
        }
        if !stands && first.reversed_by.is_none() {
            self.memory.get_mut(&id).expect("remembered").first.reversed_by = Some(at);
        }
        let found = if undone.is_empty() { Original::NoEffect } else { Original::Undone };
        undone.push(Event::Reversed { original, found });
        Ok(undone)
    }

    pub(super) fn unpay(&mut self, at: Position, payment: PaymentId) -> Vec<Event> {
        let events = match left(&self.bills[&payment]) {
            0 => vec![],
            left => vec![self.give_back(at, payment, left)],
        };
        self.bills.get_mut(&payment).expect("known").reversed = true;
        events
    }

    fn unhold(&mut self, hold: HoldId) -> Result<Vec<Event>, Refusal> {
        let record = &self.holds[&hold];
        match record.state {
            HoldState::Confirmed(_) => Err(Refusal::NotReversible),
            HoldState::Held if self.now < record.expires => {
                let amount = record.amount.get();
                Ok(self.give_back_hold(hold, amount, HoldState::Voided))
            }
            _ => Ok(vec![]),
        }
    }
}
