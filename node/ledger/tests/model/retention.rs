//! Money that stays within reach while its refund may be undone.

use super::cancellations::may_be_done;
use super::records::Destination;
use super::{Model, PaymentRecord, fen, level};
use ledger::stamp::DAY_MS;
use ledger::{Event, PaymentId, Person, RefundId, RelationId, Stamp};

const WEEK_MS: u64 = 7 * DAY_MS;
/// The most refunds that an account retains.
const MAX_RETAINED: usize = 64;

/// A part of a refund.
#[derive(Clone, Copy)]
pub struct Retained {
    pub refund: RefundId,
    pub relation: Option<RelationId>,
    pub in_quota: u64,
    pub in_account: u64,
    pub until: Stamp,
    pub unanswered: bool,
}

impl Retained {
    fn counts(&self, now: Stamp) -> bool {
        (now.0 + 1..=now.0 + WEEK_MS).contains(&self.until.0)
    }
}

/// True if the platform may have cancelled a payment, and has not said so.
pub(super) fn is_in_doubt(payment: &PaymentRecord) -> bool {
    let cancellations = &payment.cancellations;
    !payment.reversed
        && cancellations.iter().any(may_be_done)
        && cancellations.iter().all(|one| !one.confirmed)
}

impl Model {
    /// The parts that a person's account retains now.
    pub fn retained(&self, person: Person) -> impl Iterator<Item = &Retained> {
        let all = self.persons.get(&person).into_iter().flat_map(|insured| &insured.life.retained);
        all.filter(|retained| retained.counts(self.now))
    }

    /// The available money that may be debited or paid out.
    pub fn removable(&self, person: Person) -> u64 {
        self.available(person).saturating_sub(self.retained(person).map(|retained| retained.in_account).sum())
    }

    /// The available money that may be spent, or taken by the undoing of a refund.
    pub(super) fn usable(&self, person: Person, undone: Option<RefundId>) -> u64 {
        let doubtful =
            self.retained(person).filter(|retained| retained.unanswered && Some(retained.refund) != undone);
        self.available(person).saturating_sub(doubtful.map(|retained| retained.in_account).sum())
    }

    /// The same for a quota.
    pub(super) fn usable_quota(&self, id: RelationId, undone: Option<RefundId>) -> u64 {
        let doubtful = self.retained(self.relations[&id].donor).filter(|retained| {
            retained.unanswered && retained.relation == Some(id) && Some(retained.refund) != undone
        });
        self.unused(id).saturating_sub(doubtful.map(|retained| retained.in_quota).sum())
    }

    /// The retained money that is still in a quota.
    pub fn retained_in_quota(&self, id: RelationId) -> u64 {
        let parts = self.retained(self.relations[&id].donor).filter(|retained| retained.relation == Some(id));
        parts.map(|retained| retained.in_quota).sum()
    }

    /// True if money would leave the province that is retained.
    pub(super) fn must_stay(&self, person: Person) -> bool {
        self.has_money(person) && self.retained(person).next().is_some()
    }

    /// True if a payment has one cancellation that never had an answer, and all its money is still retained.
    pub fn must_be_undoable(&self, id: PaymentId) -> bool {
        let payment = &self.payments[&id];
        let is_retained = |refund| {
            // A refund of cash alone has no retention that would end.
            self.now.0.saturating_sub(self.refunds[&refund].at.0) < 7 * DAY_MS
                && self.receivers(refund).into_iter().all(|(person, relation, ..)| {
                    self.retained(person).any(|part| part.refund == refund && part.relation == relation)
                })
        };
        let is_first = matches!(payment.cancellations[..], [only] if only.number.is_none() && !only.reversed);
        // Below level 10, another cancellation may have claimed the money (rule `earlier-claims`).
        self.rule_level >= 10
            && is_first
            && is_in_doubt(payment)
            && payment
                .cancelled_by
                .is_some_and(|refund| is_retained(refund) && self.follows_revision(true, refund))
    }

    /// The persons who have the parts of a refund, each with the relation, the amount and its destination.
    fn receivers(&self, id: RefundId) -> Vec<(Person, Option<RelationId>, u64, Destination)> {
        let refund = &self.refunds[&id];
        let payment = &self.payments[&refund.payment];
        let legs = refund.legs.iter().map(|part| {
            let leg = payment.legs[usize::from(part.leg_index)];
            (self.first_id(leg.donor), Some(leg.relation), part.amount.get(), part.to)
        });
        let own =
            refund.own.map(|part| (self.first_id(payment.beneficiary), None, part.amount.get(), part.to));
        legs.chain(own).collect()
    }

    /// Retains a refund. `request_ms` is the time of its request id, and none for a cancellation.
    pub(super) fn retain(&mut self, refund: RefundId, request_ms: Option<u64>) {
        let week = self.now.0 + WEEK_MS;
        let forgotten = |time: u64| time.max(self.now.0) + self.policy().request_window_ms + 1;
        let until = Stamp(request_ms.map_or(week, forgotten).min(week));
        for (person, relation, amount, to) in self.receivers(refund) {
            let applies = self.rule_level >= level::RETENTION
                && (request_ms.is_none() || self.is_externally_held(person));
            if applies && self.retained(person).count() < MAX_RETAINED {
                let in_quota = if matches!(to, Destination::Quota(_)) { amount } else { 0 };
                let in_account = amount - in_quota;
                let retained = Retained { refund, relation, in_quota, in_account, until, unanswered: false };
                self.insured_mut(person).life.retained.push(retained);
            }
        }
    }

    /// Changes the parts of a refund that are retained. Those for which `change` returns false are dropped.
    fn change_retained(&mut self, refund: RefundId, change: impl Fn(&mut Retained) -> bool) {
        let now = self.now;
        for (person, ..) in self.receivers(refund) {
            let all = &mut self.insured_mut(person).life.retained;
            all.retain_mut(|retained| retained.refund != refund || !retained.counts(now) || change(retained));
        }
    }

    pub(super) fn note_doubt(&mut self, id: PaymentId) {
        let payment = &self.payments[&id];
        let unanswered = is_in_doubt(payment);
        if let Some(refund) = payment.cancelled_by {
            let now = self.now;
            for (person, ..) in self.receivers(refund) {
                let is_there = |part: &Retained| {
                    part.in_account <= self.usable(person, None)
                        && part.relation.is_none_or(|id| part.in_quota <= self.usable_quota(id, None))
                };
                let lacks = |part: &Retained| part.refund == refund && !part.unanswered && !is_there(part);
                let claims = unanswered && !(self.rule_level >= 10 && self.retained(person).any(lacks));
                let all = self.insured_mut(person).life.retained.iter_mut();
                all.filter(|part| part.refund == refund && part.counts(now))
                    .for_each(|part| part.unanswered = claims);
            }
        }
    }

    pub(super) fn drop_retained(&mut self, refund: RefundId) {
        self.change_retained(refund, |_| false);
    }

    /// Notes that so much money has gone from a quota to its donor. Retained money goes last, and of that the
    /// money of unanswered cancellations first.
    pub(super) fn note_release(&mut self, id: RelationId, released: u64) {
        let mut gone = self.retained_in_quota(id).saturating_sub(self.unused(id)).min(released);
        let now = self.now;
        let all = &mut self.insured_mut(self.relations[&id].donor).life.retained;
        let mut parts: Vec<_> =
            all.iter_mut().filter(|part| part.relation == Some(id) && part.counts(now)).collect();
        parts.sort_by_key(|part| !part.unanswered);
        for part in parts {
            let amount = gone.min(part.in_quota);
            gone -= amount;
            part.in_quota -= amount;
            part.in_account += amount;
        }
    }

    /// Drops the retentions that are over, in a tick.
    pub(super) fn sweep_retained(&mut self) -> Vec<Event> {
        let now = self.now;
        let mut due = vec![];
        for (id, insured) in &mut self.persons {
            let over = insured.life.retained.iter().filter(|retained| !retained.counts(now));
            due.extend(over.map(|retained| (retained.until, insured.number, *id)).min());
            insured.life.retained.retain(|retained| retained.counts(now));
        }
        due.sort();
        let told = due
            .into_iter()
            .filter(|(.., person)| self.is_externally_held(*person) && self.removable(*person) > 0);
        told.map(|(.., person)| Event::RetentionEnded { person, amount: fen(self.removable(person)) })
            .collect()
    }
}
