//! The hints of refusals: the nearest request that would have been possible.

use super::quotas::{is_closed, next_at};
use super::refunds::refundable;
use super::spending::{Demand, Split};
use super::{Model, RelationPhase, fen, in_force, level};
use ledger::command::{PayoutReason, Spend, Tariff};
use ledger::decision::{Hint, UnknownParty};
use ledger::rules::*;
use ledger::{Area, Call, Caller, Person, Position, Reference, Refusal, RelationId, Stamp};

fn missing(split: Split) -> Hint {
    Hint::Missing(fen(split.cash), split.skipped)
}

/// The relations of a donor that the hint of a debit looks at.
const MAX_RELATIONS_IN_HINT: usize = 256;

impl Model {
    pub(super) fn hint(&self, caller: &Caller, call: &Call, refusal: Refusal) -> Option<Hint> {
        let at_most = |amount| Some(Hint::AtMost(fen(amount)));
        match (call, refusal) {
            (
                Call::SetQuota(SetQuota { relation, .. }) | Call::FundQuota(FundQuota { relation, .. }),
                Refusal::RaiseTooLarge | Refusal::BalanceExceeded | Refusal::BelowFloor,
            ) => {
                let donor = self.relations[relation].donor;
                let max_amount = self.largest_raise(self.insured(donor)).unwrap_or(u64::MAX);
                at_most(if self.is_externally_held(donor) {
                    max_amount
                } else {
                    max_amount.min(self.above_floor(donor))
                })
            }
            (Call::DebitAccount(params), Refusal::BalanceExceeded) => Some(self.frozen_hint(params.person)),
            (Call::SendTransfer(params), Refusal::MoneyRetained) => {
                self.retained_until(self.cases[&params.case].person)
            }
            (
                Call::EnrolPerson(EnrolPerson { person, .. }) | Call::UndoJoin(UndoJoin { person, .. }),
                Refusal::MoneyRetained,
            ) => self.retained_until(*person),
            (Call::ProposeRelation(params), Refusal::MoneyRetained) => {
                let of_donor = self.why_not_moved(caller, params.donor, params.donor_enrolment);
                self.retained_until(of_donor.map_or(params.beneficiary, |_| params.donor))
            }
            (Call::BookCredit(params), Refusal::ReferenceUsed) => {
                self.first_use(params.person, params.reference)
            }
            (Call::DebitAccount(params), Refusal::ReferenceUsed) => {
                self.first_use(params.person, params.reference)
            }
            (Call::FundQuota(params), Refusal::ReferenceUsed) => {
                self.first_use(self.relations[&params.relation].donor, params.reference)
            }
            (Call::FundApplication(params), Refusal::ReferenceUsed) => {
                let relation = self.applications[&params.application].relation;
                self.first_use(self.relations[&relation].donor, params.reference)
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
            ) => self.next_opening(*relation).map(Hint::From),
            (Call::AcceptOffer(AcceptOffer { offer, .. }), Refusal::AreaClosed) => {
                self.next_opening(self.offers[offer].relation).map(Hint::From)
            }
            (Call::ImportQuota(ImportQuota { relation, .. }), Refusal::BalanceExceeded) => {
                at_most(self.usable(self.relations[relation].donor, None))
            }
            (Call::ReduceQuota(ReduceQuota { relation, .. }), Refusal::QuotaExceeded) => {
                at_most(self.unused(*relation))
            }
            (
                Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. })
                | Call::ImportRelation(ImportRelation { donor, beneficiary, .. }),
                Refusal::RelationExists,
            ) => {
                let mut relations = self.relations.iter();
                let standing = relations.find(|(_, relation)| {
                    let between = (relation.donor, relation.beneficiary) == (*donor, *beneficiary);
                    between && (relation.phase == RelationPhase::Active || self.is_pending(relation))
                });
                standing.map(|(id, _)| Hint::Earlier(vec![id.0]))
            }
            (Call::ProposeRelation(params), Refusal::PersonUnknown) => {
                let lacks = |person, named: Option<_>| !self.persons.contains_key(person) && named.is_none();
                let lacks_donor = lacks(&params.donor, params.donor_enrolment);
                self.unknown_party(lacks_donor, lacks(&params.beneficiary, params.beneficiary_enrolment))
            }
            // The agency insures the donor.
            (Call::ImportRelation(_), Refusal::PersonUnknown) => self.unknown_party(false, true),
            (Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)), _) => {
                self.spend_hint(spend, refusal)
            }
            (Call::PayPremium(params), Refusal::NotCovered) => {
                let area = self.insured(params.beneficiary).area;
                Some(missing(self.split(&Demand::premium(self, caller, params, area))))
            }
            (Call::ReviseBill(params), Refusal::NotCovered) => {
                Some(missing(self.plan_revision(caller, params).ok()?.1))
            }
            (Call::ReviseBill(params), Refusal::PremiumPaid | Refusal::PremiumDiffers) => {
                let Caller::Agency(area) = *caller else { panic!("only insurers get here") };
                let last = self.last_payment((ledger::state::Issuer::Insurers(area.province()), params.bill));
                self.tariff_hint(self.counts_as(area), params, last)
            }
            (
                Call::ReduceQuota(ReduceQuota { relation, .. })
                | Call::RecallImport(RecallImport { relation, .. }),
                Refusal::MoneyRetained,
            ) => self.retained_until(self.relations[relation].donor),
            (Call::PayPremium(params), Refusal::PremiumDiffers) => {
                match self.tariff(self.insured(params.beneficiary).area, params.premium, params.year) {
                    Tariff::Exactly(amount)
                        if !matches!(caller, Caller::Person(_))
                            && self.rule_level >= level::PREMIUMS_NEED_TARIFF =>
                    {
                        Some(Hint::AtMost(amount))
                    }
                    Tariff::Exactly(amount) => Some(Hint::Exactly(amount)),
                    other => panic!("nothing differs from {other:?}"),
                }
            }
            (Call::PayPremium(params), Refusal::PremiumPaid) => {
                let paid = self.premium_paid(params.beneficiary, params.premium, params.year)?;
                Some(Hint::Earlier(vec![paid.0]))
            }
            (Call::PayPremium(params), Refusal::PremiumNotOffered) => {
                let prices = self.tariffs.get(&(
                    self.insured(params.beneficiary).area,
                    params.premium,
                    params.year,
                ))?;
                let offered = |at: &Stamp| in_force(prices, *at) != Some(&Tariff::NotOffered);
                let later = prices.iter().map(|(from, _)| *from).filter(|from| *from > self.now);
                later.filter(offered).min().map(Hint::From)
            }
            (Call::ReversePayment(ReversePayment { reference }), Refusal::ReferenceAmbiguous) => {
                let Caller::Institution(institution) = *caller else { panic!("only institutions get here") };
                let payments = self.reversible(institution, *reference).into_iter();
                let payments: Vec<Position> = payments.map(|id| id.0).collect();
                if payments.is_empty() { None } else { Some(Hint::Earlier(payments)) }
            }
            (Call::ConfirmSpend(ConfirmSpend { hold, .. }), Refusal::HoldExceeded) => {
                Some(Hint::AtMost(self.holds[hold].amount))
            }
            (Call::Refund(Refund { payment, .. }), Refusal::RefundExceedsPayment) => {
                at_most(refundable(&self.payments[payment]) + self.debt(*payment))
            }
            (Call::Recover(Recover { payment, .. }), Refusal::RefundExceedsPayment) => {
                at_most(self.recoverable(&self.payments[payment]))
            }
            (Call::Payout(Payout { person, reason, .. }), Refusal::PayoutExceedsBalance) => {
                match (self.removable(*person), reason) {
                    (1.., PayoutReason::Estate) => Some(Hint::Exactly(fen(self.removable(*person)))),
                    (max_amount, _) => at_most(max_amount),
                }
            }
            (Call::ConfirmClearing(params), Refusal::LineDiffers) => {
                self.lines[&(params.month, params.payer, params.payee)].amount.to_fen().map(Hint::Exactly)
            }
            (Call::PayClearing(params), Refusal::LineExceeded) => {
                let line = &self.lines[&(params.month, params.payer, params.payee)];
                at_most((line.amount.get() - line.paid.get()) as u64)
            }
            (Call::FundPrepayment(params), Refusal::FundExceeded) => {
                let fund = self.funds.get(&params.province)?;
                at_most(
                    u128::from(fund.size.get()).saturating_sub(fund.balance.get() as u128 + fund.drawn.get())
                        as u64,
                )
            }
            (_, Refusal::CorrectionTooLarge) => at_most(self.max_correction(call)),
            (Call::ConfirmRecall(params), Refusal::RecallDiffers) => self.lines
                [&(params.month, params.payer, params.payee)]
                .recall
                .as_ref()
                .map(|recall| Hint::Exactly(recall.amount)),
            (Call::ClosePeriod(ClosePeriod { month }), Refusal::PeriodNotOver) => {
                Some(Hint::From(month.next().start()))
            }
            _ => None,
        }
    }

    fn unknown_party(&self, lacks_donor: bool, lacks_beneficiary: bool) -> Option<Hint> {
        let party = match (lacks_donor, lacks_beneficiary) {
            (true, true) => UnknownParty::Both,
            (true, false) => UnknownParty::Donor,
            (false, _) => UnknownParty::Beneficiary,
        };
        (self.rule_level >= level::UNKNOWN_PARTY_HINTS).then_some(Hint::Unknown(party))
    }

    fn retained_until(&self, person: Person) -> Option<Hint> {
        self.retained(person).map(|retained| retained.until).max().map(Hint::From)
    }

    fn first_use(&self, person: Person, reference: Reference) -> Option<Hint> {
        self.booking_with_reference(person, reference).map(|at| Hint::Earlier(vec![at]))
    }

    /// The available money, and the relations that have not ended and hold more.
    fn frozen_hint(&self, donor: Person) -> Hint {
        let given = self.open_relations(donor).into_iter().filter(|id| self.relations[id].donor == donor);
        let holds =
            |id: &RelationId| self.unused(*id) + self.held(*id) > 0 || !self.open_offers(*id).is_empty();
        Hint::Frozen(fen(self.removable(donor)), given.take(MAX_RELATIONS_IN_HINT).filter(holds).collect())
    }

    fn spend_hint(&self, spend: &Spend, refusal: Refusal) -> Option<Hint> {
        match refusal {
            Refusal::BillPaid => {
                let earlier = self.bill_conflicts(spend);
                earlier.first().map(|at| Hint::Earlier(vec![*at]))
            }
            Refusal::NotCovered => {
                let area = self.counts_as(self.institutions[&spend.institution].area);
                Some(missing(self.split(&Demand::at_institution(spend, area))))
            }
            _ => None,
        }
    }

    /// The first moment from now on at which both areas of a relation are known to be open.
    fn next_opening(&self, id: RelationId) -> Option<Stamp> {
        let relation = &self.relations[&id];
        let areas = [self.insured(relation.donor).area, self.insured(relation.beneficiary).area];
        let open = |at: Stamp| areas.iter().all(|area: &Area| self.is_open_at(*area, at));
        let starts = areas.iter().flat_map(|area| &self.areas[area]).map(|(from, _)| *from);
        starts.filter(|from| *from > self.now && open(*from)).min()
    }
}
