//! Direct aid: the beneficiary draws on the donor's account, and there is no quota.

use super::terms::kept_in;
use super::{Human, Model, PaymentRecord, Pocket, Reasons, RuleResult};
use ledger::command::DirectLimits;
use ledger::stamp::Month;
use ledger::{Event, Fen, Refusal, RelationId};

/// The terms of a direct relation.
#[derive(Clone, Copy)]
pub struct Aid {
    pub limits: DirectLimits,
    /// The month in which money was last taken, or else the one of the proposal.
    pub month: Month,
}

/// Notes the month or the day that is left for another. The ledger keeps the use of twelve that are not closed.
pub(super) fn turn<P: Copy + Eq>(kept: &mut Vec<P>, left: P, to: P, is_open: impl Fn(P) -> bool) {
    if left != to {
        kept.push(left);
        kept.retain(|one| *one != to && is_open(*one));
        kept.drain(..kept.len().saturating_sub(12));
    }
}

impl Model {
    /// True if both persons belong to one province that allows direct aid, and the ledger keeps its accounts.
    pub(super) fn may_draw(&self, donor: &Human, beneficiary: &Human) -> bool {
        let province = beneficiary.area.province();
        let is_inside = donor.account.is_none_or(|area| self.own_book(area).is_none());
        kept_in(donor).province() == province && self.terms_of(province).direct_aid && is_inside
    }

    /// Money that was taken from the donor in a month, or is held. Refunds count in the month of their
    /// payment, and so does who undoes them. Before level 3, that took the money anew.
    pub(super) fn drawn(&self, id: RelationId, month: Month) -> u64 {
        let paid = |bill: &PaymentRecord| bill.authorised.month() == month;
        let legs = self.bills.values().filter(|bill| paid(bill)).flat_map(|bill| &bill.legs);
        let mut taken: u64 = legs.filter(|leg| leg.relation == id).map(|leg| leg.amount.get()).sum();
        let mut back = 0;
        for refund in self.refunds.values() {
            let bill = &self.bills[&refund.payment];
            let parts = refund.legs.iter().filter(|part| bill.legs[usize::from(part.place)].relation == id);
            let amount: u64 = parts.map(|part| part.amount.get()).sum();
            match refund.undoes {
                Some(_) if refund.anew && refund.at.month() == month => taken += amount,
                Some(_) if !refund.anew && paid(bill) => taken += amount,
                None if paid(bill) => back += amount,
                _ => {}
            }
        }
        let holds = self.open_holds().filter(|hold| self.holds[hold].at.month() == month);
        taken += holds.map(|hold| self.pocket(Pocket::HeldLeg(hold, id))).sum::<u64>();
        taken.saturating_sub(back)
    }

    /// The most that a relation can give to another payment.
    pub(super) fn reach(&self, id: RelationId) -> u64 {
        let bond = &self.bonds[&id];
        let Some(aid) = &bond.aid else {
            return if self.is_expired(bond) { 0 } else { self.unused(id) };
        };
        let most = |limit: Option<Fen>| limit.map_or(u64::MAX, Fen::get);
        let this_month = most(aid.limits.month_max).saturating_sub(self.drawn(id, self.now.month()));
        // The total of all that was ever spent has a largest amount, too.
        let room = Fen::MAX.get() - bond.used - self.held(id);
        self.above_floor(bond.donor).min(most(aid.limits.payment_max)).min(this_month).min(room)
    }

    /// The reason for which direct aid gives nothing. There is none for quotas, which are just empty.
    pub(super) fn exhausted(&self, id: RelationId) -> Option<Refusal> {
        let bond = &self.bonds[&id];
        bond.aid?;
        let donor = self.human(bond.donor);
        let beneficiary = self.human(bond.beneficiary);
        Some(match self.pays(donor, true) {
            Err(reason) => reason,
            Ok(()) if self.is_outside(bond.donor) => Refusal::AccountOutside,
            Ok(()) if !self.may_draw(donor, beneficiary) => Refusal::DirectNotAllowed,
            Ok(()) if self.available(bond.donor) == 0 => Refusal::BalanceExceeded,
            Ok(()) if self.above_floor(bond.donor) == 0 => Refusal::BelowFloor,
            Ok(()) => Refusal::DirectLimitReached,
        })
    }

    /// The reason for which a relation gives no more than this part, although its donor may pay.
    pub(super) fn falls_short(&self, id: RelationId, part: u64) -> Option<Refusal> {
        let bond = &self.bonds[&id];
        match bond.aid {
            None if part > 0 => None,
            None if self.is_expired(bond) => Some(Refusal::QuotaExpired),
            None => (bond.used + self.held(id) > 0).then_some(Refusal::QuotaUsedUp),
            Some(_) if part == 0 => None,
            Some(_) if part == self.available(bond.donor) => Some(Refusal::BalanceExceeded),
            Some(_) if part == self.above_floor(bond.donor) => Some(Refusal::BelowFloor),
            Some(_) => Some(Refusal::DirectLimitReached),
        }
    }

    /// Takes money that a relation gives.
    pub(super) fn draw(&mut self, id: RelationId, amount: u64, to: Pocket) {
        let donor = self.bonds[&id].donor;
        let month = self.now.month();
        let open = self.clearing;
        let keeps = self.rule_level >= 5;
        let bond = self.bond_mut(id);
        if let Some(aid) = &mut bond.aid {
            if keeps {
                turn(&mut bond.months, aid.month, month, |other| other >= open);
            }
            aid.month = month;
            return self.shift(amount, Pocket::Available(donor), to);
        }
        self.shift(amount, Pocket::Quota(id), to);
    }

    pub(super) fn set_direct_limits(&mut self, id: RelationId, limits: DirectLimits) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        let Some(aid) = bond.aid else { return reasons.stop(Refusal::RelationKindDiffers) };
        let most = |limits: DirectLimits| {
            [limits.payment_max, limits.month_max].map(|most| most.map_or(u64::MAX, Fen::get))
        };
        if self.rule_level >= 5 && most(limits).into_iter().zip(most(aid.limits)).any(|(new, old)| new > old)
        {
            reasons.giving(self.human(bond.donor), &self.policy());
        }
        reasons.end()?;
        self.bond_mut(id).aid = Some(Aid { limits, ..aid });
        Ok(vec![Event::DirectLimitsSet { relation: id }])
    }
}
