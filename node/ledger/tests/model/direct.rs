//! Direct aid: the beneficiary draws on the donor's account, and there is no quota.

use super::terms::account_area;
use super::{Insured, Model, PaymentRecord, Pocket, Reasons, RuleResult, level};
use ledger::command::DirectLimits;
use ledger::stamp::Month;
use ledger::{Event, Fen, RefundId, Refusal, RelationId};

/// The terms of a direct relation.
#[derive(Clone)]
pub struct DirectAid {
    pub limits: DirectLimits,
    /// The month in which money was last taken, or else the one of the proposal.
    pub month: Month,
    /// The highest monthly limit of each month in which money was taken or the limits were set, from level 10
    /// on.
    pub highest: Vec<(Month, u64)>,
}

/// The most earlier months or days whose use of a limit the ledger keeps, in case time is set back.
const MAX_PERIODS_KEPT: usize = 12;

/// Records that the current month or day of a limit changes from `left` to `to`. Periods in closed months are
/// dropped.
pub(super) fn rotate_period<P: Copy + Eq>(periods: &mut Vec<P>, left: P, to: P, is_open: impl Fn(P) -> bool) {
    if left != to {
        periods.push(left);
        periods.retain(|period| *period != to && is_open(*period));
        periods.drain(..periods.len().saturating_sub(MAX_PERIODS_KEPT));
    }
}

impl Model {
    /// True if both persons belong to one province that allows direct aid, and the ledger keeps its accounts.
    pub(super) fn allows_direct_aid(&self, donor: &Insured, beneficiary: &Insured) -> bool {
        let province = beneficiary.area.province();
        let is_inside = donor.account.is_none_or(|area| self.outside_keeping(area).is_none());
        account_area(donor).province() == province
            && self.province_terms_in_force(province).direct_aid
            && is_inside
    }

    /// Money that was taken from the donor in a month, or is held. Refunds count in the month of their
    /// payment, and so do their reversals. Below level 3, a reversal counted as a new payment.
    pub(super) fn drawn_in_month(&self, id: RelationId, month: Month) -> u64 {
        let paid = |payment: &PaymentRecord| payment.authorised.month() == month;
        let legs = self.payments.values().filter(|payment| paid(payment)).flat_map(|payment| &payment.legs);
        let mut taken: u64 = legs.filter(|leg| leg.relation == id).map(|leg| leg.amount.get()).sum();
        let mut refunded = 0;
        for refund in self.refunds.values() {
            let payment = &self.payments[&refund.payment];
            let parts =
                refund.legs.iter().filter(|part| payment.legs[usize::from(part.leg_index)].relation == id);
            let amount: u64 = parts.map(|part| part.amount.get()).sum();
            match refund.undoes {
                Some(_) if refund.anew && refund.at.month() == month => taken += amount,
                Some(_) if !refund.anew && paid(payment) => taken += amount,
                None if paid(payment) => refunded += amount,
                _ => {}
            }
        }
        let holds = self.open_holds().filter(|hold| self.holds[hold].at.month() == month);
        taken += holds.map(|hold| self.pocket(Pocket::HeldLeg(hold, id))).sum::<u64>();
        taken.saturating_sub(refunded)
    }

    /// The same with the cancellations that wait for their platform, apart from one.
    fn claimed_in_month(&self, id: RelationId, month: Month, except: Option<RefundId>) -> u64 {
        let waiting = self.retained(self.first_id(self.relations[&id].donor)).filter(|part| {
            self.rule_level >= level::LIMITS_BOUND_UNDOING
                && part.unanswered
                && Some(part.refund) != except
                && part.relation == Some(id)
                && self.payments[&self.refunds[&part.refund].payment].authorised.month() == month
        });
        self.drawn_in_month(id, month) + waiting.map(|part| part.in_account).sum::<u64>()
    }

    /// True if an undoing keeps direct aid within the highest limit of its payment's month.
    pub(super) fn is_within_limit(&self, id: RelationId, refund: RefundId, amount: u64) -> bool {
        let month = self.payments[&self.refunds[&refund].payment].authorised.month();
        let mut highest = self.relations[&id].direct.iter().flat_map(|aid| &aid.highest);
        let highest = highest.find(|(known, _)| *known == month);
        highest.is_none_or(|(_, highest)| self.claimed_in_month(id, month, Some(refund)) + amount <= *highest)
    }

    fn note_limit(&mut self, id: RelationId) {
        let (month, is_kept) = (self.now.month(), self.rule_level >= level::LIMITS_BOUND_UNDOING);
        let Some(aid) = self.relation_mut(id).direct.as_mut().filter(|_| is_kept) else { return };
        let limit = aid.limits.month_max.unwrap_or(Fen::MAX).get();
        match aid.highest.iter_mut().find(|(known, _)| *known == month) {
            Some((_, highest)) => *highest = limit.max(*highest),
            None => aid.highest.push((month, limit)),
        }
    }

    /// The most that a relation can give to another payment.
    pub(super) fn max_payable(&self, id: RelationId) -> u64 {
        let relation = &self.relations[&id];
        let Some(aid) = &relation.direct else {
            return if self.is_expired(relation) { 0 } else { self.usable_quota(id, None) };
        };
        let max_of = |limit: Option<Fen>| limit.map_or(u64::MAX, Fen::get);
        let this_month =
            max_of(aid.limits.month_max).saturating_sub(self.claimed_in_month(id, self.now.month(), None));
        // The total of all that was ever spent has a largest amount, too.
        let headroom = Fen::MAX.get() - relation.used - self.held(id);
        self.above_floor(relation.donor).min(max_of(aid.limits.payment_max)).min(this_month).min(headroom)
    }

    /// The reason for which direct aid gives nothing. There is none for quotas, which are just empty.
    pub(super) fn exhaustion_reason(&self, id: RelationId) -> Option<Refusal> {
        let relation = &self.relations[&id];
        relation.direct.as_ref()?;
        let donor = self.insured(relation.donor);
        let beneficiary = self.insured(relation.beneficiary);
        Some(match self.check_donor(donor, true) {
            Err(reason) => reason,
            Ok(()) if self.is_externally_held(relation.donor) => Refusal::AccountOutside,
            Ok(()) if !self.allows_direct_aid(donor, beneficiary) => Refusal::DirectNotAllowed,
            Ok(()) if self.usable(relation.donor, None) == 0 => Refusal::BalanceExceeded,
            Ok(()) if self.above_floor(relation.donor) == 0 => Refusal::BelowFloor,
            Ok(()) => Refusal::DirectLimitReached,
        })
    }

    /// The reason for which a relation gives no more than this part, although its donor may pay.
    pub(super) fn shortfall_reason(&self, id: RelationId, part: u64) -> Option<Refusal> {
        let relation = &self.relations[&id];
        match relation.direct {
            None if part > 0 => None,
            None if self.is_expired(relation) => Some(Refusal::QuotaExpired),
            None if self.unused(id) > 0 => Some(Refusal::MoneyRetained),
            None => (relation.used + self.held(id) > 0).then_some(Refusal::QuotaUsedUp),
            Some(_) if part == 0 => None,
            Some(_) if part == self.usable(relation.donor, None) => Some(Refusal::BalanceExceeded),
            Some(_) if part == self.above_floor(relation.donor) => Some(Refusal::BelowFloor),
            Some(_) => Some(Refusal::DirectLimitReached),
        }
    }

    /// Takes money that a relation gives.
    pub(super) fn draw(&mut self, id: RelationId, amount: u64, to: Pocket) {
        let donor = self.relations[&id].donor;
        let month = self.now.month();
        let open = self.first_open_month;
        let keeps = self.rule_level >= level::LIMIT_USAGE_HISTORY;
        self.note_limit(id);
        let relation = self.relation_mut(id);
        if let Some(aid) = &mut relation.direct {
            if keeps {
                rotate_period(&mut relation.months, aid.month, month, |other| other >= open);
            }
            aid.month = month;
            return self.move_money(amount, Pocket::Available(donor), to);
        }
        self.move_money(amount, Pocket::Quota(id), to);
    }

    pub(super) fn set_direct_limits(&mut self, id: RelationId, limits: DirectLimits) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        let Some(aid) = relation.direct.clone() else { return reasons.refuse(Refusal::RelationKindDiffers) };
        let max_of = |limits: DirectLimits| {
            [limits.payment_max, limits.month_max].map(|max_of| max_of.map_or(u64::MAX, Fen::get))
        };
        if self.rule_level >= level::DONOR_STATUS_CHECKS
            && max_of(limits).into_iter().zip(max_of(aid.limits)).any(|(new, old)| new > old)
        {
            reasons.check_may_give(self.insured(relation.donor), &self.policy());
            self.check_not_suspended(&mut reasons, relation.donor);
        }
        reasons.check()?;
        self.note_limit(id);
        self.relation_mut(id).direct.iter_mut().for_each(|aid| aid.limits = limits);
        self.note_limit(id);
        Ok(vec![Event::DirectLimitsSet { relation: id }])
    }
}
