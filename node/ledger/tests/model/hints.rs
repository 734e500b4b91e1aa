//! The hints of refusals: the nearest request that would have been possible.

use super::quotas::{is_closed, next_at};
use super::spending::{Split, Wish};
use super::undo::left;
use super::{Model, Phase, fen, in_force};
use ledger::command::{PayoutReason, Spend, Tariff};
use ledger::decision::Hint;
use ledger::rules::*;
use ledger::{Area, Call, Caller, Person, Position, Reference, Refusal, RelationId, Stamp};

fn missing(split: Split) -> Hint {
    Hint::Missing(fen(split.cash), split.skipped)
}

/// The relations of a donor that the hint of a debit looks at.
const LOOKED_AT: usize = 256;

impl Model {
    pub(super) fn hint(&self, caller: &Caller, call: &Call, refusal: Refusal) -> Option<Hint> {
        let at_most = |amount| Some(Hint::AtMost(fen(amount)));
        match (call, refusal) {
            (
                Call::SetQuota(SetQuota { relation, .. }) | Call::FundQuota(FundQuota { relation, .. }),
                Refusal::RaiseTooLarge | Refusal::BalanceExceeded | Refusal::BelowFloor,
            ) => {
                let donor = self.bonds[relation].donor;
                let most = self.largest_raise(self.human(donor)).unwrap_or(u64::MAX);
                at_most(if self.is_outside(donor) { most } else { most.min(self.above_floor(donor)) })
            }
            (Call::DebitAccount(wish), Refusal::BalanceExceeded) => Some(self.frozen(wish.person)),
            (Call::BookCredit(wish), Refusal::ReferenceUsed) => self.first_use(wish.person, wish.reference),
            (Call::DebitAccount(wish), Refusal::ReferenceUsed) => self.first_use(wish.person, wish.reference),
            (Call::FundQuota(wish), Refusal::ReferenceUsed) => {
                self.first_use(self.bonds[&wish.relation].donor, wish.reference)
            }
            (Call::FundApplication(wish), Refusal::ReferenceUsed) => {
                let relation = self.applications[&wish.application].relation;
                self.first_use(self.bonds[&relation].donor, wish.reference)
            }
            (Call::SetQuota(_) | Call::FundQuota(_), Refusal::ClosedHours) => {
                Some(Hint::From(next_at(self.now, self.policy().closed_until_minute)))
            }
            (Call::SetQuota(_) | Call::FundQuota(_), Refusal::RaisesExhausted) => {
                let midnight = self.now.day().next().start();
                let policy = self.policy();
                let hour = policy.closed_until_minute;
                let from = if is_closed(&policy, midnight) { next_at(midnight, hour) } else { midnight };
                Some(Hint::From(from))
            }
            (
                Call::SetQuota(SetQuota { relation, .. })
                | Call::ImportQuota(ImportQuota { relation, .. })
                | Call::FundQuota(FundQuota { relation, .. }),
                Refusal::AreaClosed,
            ) => self.next_passage(*relation).map(Hint::From),
            (Call::AcceptOffer(AcceptOffer { offer, .. }), Refusal::AreaClosed) => {
                self.next_passage(self.offers[offer].relation).map(Hint::From)
            }
            (Call::ImportQuota(ImportQuota { relation, .. }), Refusal::BalanceExceeded) => {
                at_most(self.available(self.bonds[relation].donor))
            }
            (Call::ReduceQuota(ReduceQuota { relation, .. }), Refusal::QuotaExceeded) => {
                at_most(self.unused(*relation))
            }
            (
                Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. })
                | Call::ImportRelation(ImportRelation { donor, beneficiary, .. }),
                Refusal::RelationExists,
            ) => {
                let mut bonds = self.bonds.iter();
                let standing = bonds.find(|(_, bond)| {
                    let between = (bond.donor, bond.beneficiary) == (*donor, *beneficiary);
                    between && (bond.phase == Phase::Living || self.waits(bond))
                });
                standing.map(|(id, _)| Hint::Earlier(vec![id.0]))
            }
            (Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)), _) => {
                self.counter_hint(spend, refusal)
            }
            (Call::PayPremium(wish), Refusal::NotCovered) => {
                let area = self.human(wish.beneficiary).area;
                Some(missing(self.split(&Wish::premium(wish, area))))
            }
            (Call::PayPremium(wish), Refusal::PremiumDiffers) => {
                match self.tariff(self.human(wish.beneficiary).area, wish.premium, wish.year) {
                    Tariff::Exactly(amount) => Some(Hint::Exactly(amount)),
                    other => panic!("nothing differs from {other:?}"),
                }
            }
            (Call::PayPremium(wish), Refusal::PremiumPaid) => {
                let paid = self.premium_paid(wish.beneficiary, wish.premium, wish.year)?;
                Some(Hint::Earlier(vec![paid.0]))
            }
            (Call::PayPremium(wish), Refusal::PremiumNotOffered) => {
                let prices =
                    self.tariffs.get(&(self.human(wish.beneficiary).area, wish.premium, wish.year))?;
                let offered = |at: &Stamp| in_force(prices, *at) != Some(&Tariff::NotOffered);
                let later = prices.iter().map(|(from, _)| *from).filter(|from| *from > self.now);
                later.filter(offered).min().map(Hint::From)
            }
            (Call::ReversePayment(ReversePayment { reference }), Refusal::ReferenceAmbiguous) => {
                let Caller::Institution(shop) = *caller else { panic!("only institutions get here") };
                let payments = self.reversible(shop, *reference).into_iter();
                let payments: Vec<Position> = payments.map(|id| id.0).collect();
                if payments.is_empty() { None } else { Some(Hint::Earlier(payments)) }
            }
            (Call::ConfirmSpend(ConfirmSpend { hold, .. }), Refusal::HoldExceeded) => {
                Some(Hint::AtMost(self.holds[hold].amount))
            }
            (
                Call::Refund(Refund { payment, .. }) | Call::Recover(Recover { payment, .. }),
                Refusal::RefundExceedsPayment,
            ) => at_most(left(&self.bills[payment])),
            (Call::Payout(Payout { person, reason, .. }), Refusal::PayoutExceedsBalance) => {
                match (self.available(*person), reason) {
                    (1.., PayoutReason::Estate) => Some(Hint::Exactly(fen(self.available(*person)))),
                    (most, _) => at_most(most),
                }
            }
            (Call::ConfirmClearing(wish), Refusal::LineDiffers) => {
                self.lines[&(wish.month, wish.payer, wish.payee)].amount.amount().map(Hint::Exactly)
            }
            (Call::PayClearing(wish), Refusal::LineExceeded) => {
                let line = &self.lines[&(wish.month, wish.payer, wish.payee)];
                at_most((line.amount.get() - line.paid.get()) as u64)
            }
            (Call::FundPrepayment(wish), Refusal::FundExceeded) => {
                let fund = self.funds.get(&wish.province)?;
                at_most(
                    u128::from(fund.size.get()).saturating_sub(fund.balance.get() as u128 + fund.drawn.get())
                        as u64,
                )
            }
            (_, Refusal::CorrectionTooLarge) => at_most(self.correctable(call)),
            (Call::ConfirmRecall(wish), Refusal::RecallDiffers) => self.lines
                [&(wish.month, wish.payer, wish.payee)]
                .recall
                .as_ref()
                .map(|asked| Hint::Exactly(asked.amount)),
            (Call::ClosePeriod(ClosePeriod { month }), Refusal::PeriodNotOver) => {
                Some(Hint::From(month.next().start()))
            }
            _ => None,
        }
    }

    fn first_use(&self, person: Person, reference: Reference) -> Option<Hint> {
        self.booked_as(person, reference).map(|at| Hint::Earlier(vec![at]))
    }

    /// The available money, and the relations that have not ended and hold more.
    fn frozen(&self, donor: Person) -> Hint {
        let given = self.standing(donor).into_iter().filter(|id| self.bonds[id].donor == donor);
        let holds =
            |id: &RelationId| self.unused(*id) + self.held(*id) > 0 || !self.open_offers(*id).is_empty();
        Hint::Frozen(fen(self.available(donor)), given.take(LOOKED_AT).filter(holds).collect())
    }

    fn counter_hint(&self, spend: &Spend, refusal: Refusal) -> Option<Hint> {
        match refusal {
            Refusal::BillPaid => {
                let earlier = self.in_the_way(spend);
                earlier.first().map(|at| Hint::Earlier(vec![*at]))
            }
            Refusal::NotCovered => {
                let area = self.counts_as(self.shops[&spend.institution].area);
                Some(missing(self.split(&Wish::counter(spend, area))))
            }
            _ => None,
        }
    }

    /// The first moment from now on at which both areas of a relation are known to be open.
    fn next_passage(&self, id: RelationId) -> Option<Stamp> {
        let bond = &self.bonds[&id];
        let areas = [self.human(bond.donor).area, self.human(bond.beneficiary).area];
        let open = |at: Stamp| areas.iter().all(|area: &Area| self.is_open_at(*area, at));
        let starts = areas.iter().flat_map(|area| &self.areas[area]).map(|(from, _)| *from);
        starts.filter(|from| *from > self.now && open(*from)).min()
    }
}
