//! The limits that undoings have from level 9 on.

use super::records::{Destination, RefundPart};
use super::retention::is_in_doubt;
use super::spending::Demand;
use super::{Model, Pocket, Reasons, level};
use ledger::stamp::DAY_MS;
use ledger::{Caller, RefundId, Refusal, RelationId};

impl Model {
    /// The money that undoings may take from a relation's donor.
    pub fn reclaimable(&self, id: RelationId) -> u64 {
        let relation = &self.relations[&id];
        let parts = self.retained(self.first_id(relation.donor)).filter(|part| part.relation == Some(id));
        relation.reclaimable.unwrap_or(parts.map(|part| part.in_account).sum())
    }

    pub(super) fn change_reclaimable(&mut self, id: RelationId, more: i64) {
        if self.rule_level >= level::QUOTA_BOUNDS_UNDOING && self.relations[&id].direct.is_none() {
            self.relation_mut(id).reclaimable = Some(self.reclaimable(id).saturating_add_signed(more));
        }
    }

    /// Reduces or recalls a quota. From level 9 on, the money is out of every undoing's reach.
    pub(super) fn take_back_quota(&mut self, id: RelationId, amount: u64) -> Result<(), Refusal> {
        let is_final = self.rule_level >= level::QUOTA_BOUNDS_UNDOING;
        if is_final && amount > self.usable_quota(id, None) {
            return Err(Refusal::MoneyRetained);
        }
        let donor = self.relations[&id].donor;
        let (reclaimable, retained) =
            (self.relations[&id].reclaimable, self.insured(donor).life.retained.clone());
        self.move_money(amount, Pocket::Quota(id), Pocket::Available(donor));
        if is_final {
            self.relation_mut(id).reclaimable = reclaimable;
            self.insured_mut(donor).life.retained = retained;
        }
        Ok(())
    }

    /// True if a part of a refund would be taken from its quota alone.
    pub(super) fn comes_from_quota(&self, refund: RefundId, relation: RelationId, part: &RefundPart) -> bool {
        matches!(part.to, Destination::Quota(_))
            && self.quota_takes_refunds(relation)
            && self.rest_in_quota(refund, relation).is_none()
    }

    /// True if each relation has been given what an undoing would let it pay (rule `reversal-within-quota`).
    pub(super) fn has_been_given(&self, id: RefundId) -> bool {
        let refund = &self.refunds[&id];
        refund.legs.iter().all(|part| {
            let leg = self.payments[&refund.payment].legs[usize::from(part.leg_index)];
            let relation = &self.relations[&leg.relation];
            let in_quota = match part.to {
                Destination::Quota(_) if self.is_expired(relation) => {
                    self.usable_quota(leg.relation, Some(id))
                }
                Destination::Quota(_) => self.rest_in_quota(id, leg.relation).unwrap_or(0),
                _ => 0,
            };
            let others = self
                .retained(self.first_id(leg.donor))
                .filter(|other| other.refund != id && other.unanswered);
            let promised: u64 = others
                .filter(|other| other.relation == Some(leg.relation))
                .map(|other| other.in_account)
                .sum();
            if relation.direct.is_some() {
                return self.is_within_limit(leg.relation, id, part.amount.get());
            }
            self.comes_from_quota(id, leg.relation, part)
                || part.amount.get() + promised <= self.reclaimable(leg.relation) + in_quota
        })
    }

    /// True within a week of a refund, and later if its parts could be paid anew (rule
    /// `reversal-after-a-week`).
    pub(super) fn may_undo_now(&self, caller: &Caller, id: RefundId) -> bool {
        let refund = &self.refunds[&id];
        if self.now.0.checked_sub(refund.at.0).is_some_and(|age| age < 7 * DAY_MS) {
            return true;
        }
        let payment = &self.payments[&refund.payment];
        let patient = self.first_id(payment.beneficiary);
        let mut reasons = Reasons::new();
        reasons.check_may_act(&self.receiving(self.insured(patient)));
        let is_closed = |code| {
            self.institutions.get(code).is_none_or(|payee| !payee.wallet_open || payee.suspended.is_some())
        };
        let pays = |donor, part: &RefundPart| {
            self.split(&Demand::again(self, payment, donor, part.amount.get())).cash == 0
        };
        let is_payable = |part: &RefundPart| {
            let leg = payment.legs[usize::from(part.leg_index)];
            (self.relations[&leg.relation].direct.is_some() || matches!(part.to, Destination::Quota(_)))
                && self.donors(patient).contains(&leg.relation)
                && pays(leg.donor, part)
        };
        reasons.check().is_ok()
            && !matches!(caller, Caller::Institution(code) if is_closed(code))
            && refund.legs.iter().all(is_payable)
            && refund.own.iter().all(|part| pays(patient, part))
    }

    /// True unless an undoing would overrule a revision (rule `bill-revision`).
    pub(super) fn follows_revision(&self, by_institution: bool, id: RefundId) -> bool {
        let refund = &self.refunds[&id];
        let Some(key) = self.revised_bill(refund.payment) else { return true };
        let last = self.last_payment(key);
        let again = if refund.recovery.is_some() {
            0
        } else {
            refund.legs.iter().map(|part| part.amount.get()).sum()
        };
        (!by_institution || is_in_doubt(&self.payments[&refund.payment]))
            && last == Some(refund.payment)
            && refund.own.is_none()
            && self.aid(last) + again + self.deducted(key) <= self.revisions[&key].0.amount.get()
    }
}
