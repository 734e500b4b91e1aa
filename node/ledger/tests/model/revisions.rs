//! Bills whose issuers say what should stand.

use super::cancellations::may_be_done;
use super::disbursements::Waiver;
use super::records::RefundRecord;
use super::refunds::refundable;
use super::retention::is_in_doubt;
use super::spending::{Demand, Split, settled, usage};
use super::{Model, PaymentRecord, Reasons, RuleResult, fen, level};
use ledger::command::{InstitutionKind, Insurance, Invoice, Premium, Tariff};
use ledger::decision::Skipped;
use ledger::rules::ReviseBill;
use ledger::state::{Issuer, Payee, Recoveries, Use};
use ledger::{Caller, Event, MedType, PaymentId, Person, Position, RefundId, Refusal};

pub type BillKey = (Issuer, ledger::Reference);

/// A revision that has found no more aid than its bill had.
#[derive(Clone)]
pub struct Shortfall {
    pub revision: u32,
    pub position: Position,
    pub patient: Person,
    pub reasons: Vec<Skipped>,
}

pub fn issuer(caller: &Caller) -> Issuer {
    match *caller {
        Caller::Institution(institution) => Issuer::Institution(institution),
        Caller::Agency(area) => Issuer::Insurers(area.province()),
        _ => panic!("{caller:?} issues no bills"),
    }
}

fn invoice(params: &ReviseBill) -> Invoice {
    let &ReviseBill { bill, reference, total, fund, .. } = params;
    Invoice { bill: Some(bill), reference, total, fund, ..Invoice::default() }
}

fn refuse_if(applies: bool, reason: Refusal) -> Result<(), Refusal> {
    if applies { Err(reason) } else { Ok(()) }
}

impl Model {
    pub fn aid(&self, payment: Option<PaymentId>) -> u64 {
        let legs = payment.iter().flat_map(|id| &self.payments[id].legs);
        legs.map(|leg| leg.amount.get() - leg.refunded.get()).sum()
    }

    pub fn last_payment(&self, key @ (issuer, bill): BillKey) -> Option<PaymentId> {
        let claimed = match issuer {
            Issuer::Institution(institution) => self.billed.get(&(institution, bill)).copied().map(PaymentId),
            Issuer::Insurers(_) => None,
        };
        let has_bill = |id: &PaymentId| {
            self.payments.get(id).and_then(|payment| payment.invoice.as_ref()?.bill) == Some(bill)
        };
        claimed.filter(has_bill).or_else(|| self.revisions.get(&key)?.1)
    }

    /// The bill of a payment, if it has revisions. A premium from the app may have the number of an insurer's
    /// bill.
    pub fn revised_bill(&self, id: PaymentId) -> Option<BillKey> {
        let payment = &self.payments[&id];
        let bill = payment.invoice.as_ref()?.bill?;
        let key = match payment.payee {
            Payee::Institution(institution, _) => (Issuer::Institution(institution), bill),
            Payee::Premium(..) => {
                let key = (Issuer::Insurers(payment.area.province()), bill);
                let last =
                    self.last_payment(key).filter(|last| *last >= id).map(|last| &self.payments[&last])?;
                ((last.beneficiary, last.payee) == (payment.beneficiary, payment.payee)).then_some(key)?
            }
        };
        self.revisions.contains_key(&key).then_some(key)
    }

    /// The payment under which lists show this one: the last of its bill, if that has taken its place.
    pub fn row_of(&self, id: PaymentId) -> PaymentId {
        let payment = &self.payments[&id];
        let key = match payment.payee {
            Payee::Institution(code, _) => payment
                .invoice
                .as_ref()
                .and_then(|invoice| invoice.bill)
                .map(|bill| (Issuer::Institution(code), bill)),
            Payee::Premium(..) => self.revised_bill(id),
        };
        let patient = |id| self.first_id(self.payments[&id].beneficiary);
        let last = key.and_then(|key| self.last_payment(key));
        last.filter(|last| refundable(payment) == 0 && patient(*last) == patient(id)).unwrap_or(id)
    }

    /// The recoveries of a bill that the donors have got.
    pub(super) fn recoveries(&self, key: BillKey) -> Option<Recoveries> {
        let last = self.last_payment(key).filter(|_| self.rule_level >= level::RECOVERIES_ARE_DEDUCTED)?;
        let mut found = self.replaced_recoveries.get(&key).copied();
        let refunds = self.recent_refunds(last).into_iter().rev().map(|id| &self.refunds[&id]);
        let refunds = Vec::from_iter(refunds.filter(|refund| !refund.undone && refund.undoes.is_none()));
        let aid = |refund: &RefundRecord| refund.legs.iter().map(|part| part.amount.get()).sum::<u64>();
        // The payment's history is played again.
        let mut net = self.aid(Some(last)) + refunds.iter().copied().map(aid).sum::<u64>();
        for refund in refunds {
            if refund.recovery.is_some() {
                let earlier = found.map_or(0, |found| found.sum.get());
                found = Some(Recoveries { sum: fen(earlier + aid(refund)), ceiling: fen(net + earlier) });
            }
            net -= aid(refund);
        }
        found
    }

    /// What the institution loses by the recoveries of a bill: those that were not withdrawn.
    pub(super) fn deducted(&self, key: BillKey) -> u64 {
        let withdrawn =
            self.last_payment(key).and_then(|last| self.claims.get(&last)).map_or(0, |claim| claim.aid);
        self.recoveries(key).map_or(0, |recoveries| recoveries.sum.get().saturating_sub(withdrawn))
    }

    /// What the donors are to pay after a revision. They pay before the area does, but never what they have
    /// got back.
    fn wanted(&self, caller: &Caller, params: &ReviseBill) -> u64 {
        let key = (issuer(caller), params.bill);
        let most = self.recoveries(key).map_or(u64::MAX, |found| found.ceiling.get() - found.sum.get());
        params.amount.get().saturating_sub(self.deducted(key)).min(most)
    }

    /// A bill's aid before recoveries.
    pub fn stated(&self, key: BillKey) -> u64 {
        let claimed =
            self.last_payment(key).and_then(|last| self.claims.get(&last)).map_or(0, |claim| claim.open);
        // The rest of a claim is money of the own account.
        let most = self.recoveries(key).map_or(0, |recoveries| recoveries.sum.get());
        let recovered = most.min(self.deducted(key) + claimed);
        match self.aid(self.last_payment(key)) {
            0 => self.revisions.get(&key).map_or(recovered, |(last, _)| recovered.min(last.amount.get())),
            net => net + recovered,
        }
    }

    fn bill_revised(&self, key: BillKey) -> Event {
        let aid = self.stated(key);
        let recovered = Some(fen(aid - self.aid(self.last_payment(key)))).filter(|part| !part.is_zero());
        Event::BillRevised { revision: self.revisions[&key].0.revision, aid: fen(aid), recovered }
    }

    pub(super) fn revise_bill(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ReviseBill,
        sent: &ledger::Call,
    ) -> RuleResult {
        let key = (issuer(caller), params.bill);
        let last = self.last_payment((issuer(caller), params.bill));
        let wanted = self.wanted(caller, params);
        let recoveries = self.recoveries(key);
        let standing = self.aid(last);
        let claimed = self.stated(key) - standing;
        self.check_identity_of_bill(caller, params, last, sent)?;
        let is_recovered = last.is_some_and(|id| self.has_standing_recovery(id));
        refuse_if(is_recovered && params.premium.is_none(), Refusal::BillRecovered)?;
        if let Some((known, _)) =
            self.revisions.get(&key).filter(|(known, _)| known.revision >= params.revision)
        {
            let would_differ =
                params.amount.get() != self.stated(key) && (params.exact || known.amount != params.amount);
            refuse_if(known.revision == params.revision && would_differ, Refusal::BillDiffers)?;
            return Ok(vec![self.bill_revised(key)]);
        }
        refuse_if(is_recovered && wanted > standing, Refusal::BillRecovered)?;
        let is_exact = params.exact || params.premium.is_some();
        refuse_if(
            is_exact && recoveries.is_some_and(|found| params.amount > found.ceiling),
            Refusal::BillRecovered,
        )?;
        refuse_if(self.is_in_other_hands(caller, params, last), Refusal::BillPaid)?;
        let could_claim_more =
            last.and_then(|last| self.claims.get(&last)).is_some_and(|claim| claim.open < claim.withdrawn);
        let is_suspended = matches!(*caller, Caller::Institution(code) if self.is_barred_from_payment(code));
        refuse_if(
            is_suspended && could_claim_more && params.amount.get() > self.stated(key),
            Refusal::InstitutionSuspended,
        )?;

        let mut events = vec![];
        if wanted > standing {
            events = self.raise_bill(at, caller, params, last)?;
        } else if let Some(id) = last.filter(|_| wanted < standing) {
            let payment = &self.payments[&id];
            refuse_if(self.is_past_refund_deadline(payment), Refusal::RefundTooLate)?;
            let cash = payment.cash.get() - payment.cash_refunded.get();
            events.push(self.post_refund(at, id, cash + standing - wanted));
            self.retain(RefundId(at), None);
        }
        let former = last;
        let last = Some(PaymentId(at)).filter(|new| self.payments.contains_key(new)).or(last);
        self.revisions.insert(key, (params.clone(), last));
        self.replaced_recoveries
            .extend(recoveries.filter(|_| last == Some(PaymentId(at))).map(|found| (key, found)));
        if let Some((former, last)) = former.zip(last) {
            self.renew_claim(former, last);
        }

        let aid = self.aid(last);
        let least = if is_exact { wanted } else { standing.min(wanted) };
        assert!((least..=wanted).contains(&aid), "{params:?} leads from {standing} to {aid}");
        let waiver = |payment| Waiver { payment, at: self.now, from: claimed, to: self.stated(key) - aid };
        let waiver = last.map(waiver).filter(|it| it.from != it.to && self.rule_level >= level::PAYMENT_RUNS);
        self.waivers.extend(waiver.map(|waiver| (at, waiver)));
        events.push(self.bill_revised(key));
        Ok(events)
    }

    fn check_identity_of_bill(
        &self,
        caller: &Caller,
        params: &ReviseBill,
        last: Option<PaymentId>,
        sent: &ledger::Call,
    ) -> Result<(), Refusal> {
        let last = last.map(|id| &self.payments[&id]);
        let mut reasons = Reasons::new();
        if let Caller::Institution(institution) = caller {
            reasons.add_if(!self.institutions.contains_key(institution), Refusal::InstitutionUnknown);
        }
        if let (&Caller::Agency(area), Some(premium)) = (caller, params.premium) {
            reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
            let named = (self.counts_as(area), Payee::Premium(premium, params.year));
            reasons.add_if(
                last.is_some_and(|paid| (self.counts_as(paid.area), paid.payee) != named),
                Refusal::BillDiffers,
            );
        }
        let is_other = last.is_some_and(|paid| self.first_id(paid.beneficiary) != params.beneficiary);
        let records = last.into_iter().flat_map(|paid| self.records(self.first_id(paid.beneficiary)));
        let mut lost = records.flat_map(|record| &self.insured(record).life.lost);
        let was_hers =
            lost.any(|lost| matches!(sent, ledger::Call::ReviseBill(sent) if sent.beneficiary == lost.id));
        reasons.add_if(is_other && !(params.amount.is_zero() && was_hers), Refusal::BillDiffers);
        reasons.check()
    }

    fn is_in_other_hands(&self, caller: &Caller, params: &ReviseBill, last: Option<PaymentId>) -> bool {
        let Caller::Institution(institution) = *caller else { return false };
        let invoice = invoice(params);
        let is_barred = |id: PaymentId| {
            let deducts = Some(id) == last && self.rule_level >= level::RECOVERIES_ARE_DEDUCTED;
            self.payments[&id].cancellations.iter().any(may_be_done)
                || if deducts { self.has_too_many_refunds(id) } else { self.stays_recovered(id) }
        };
        self.bill_claims(institution, Some(&invoice)).into_iter().any(|claim| Some(PaymentId(claim)) != last)
            || last
                .map(|id| &self.payments[&id])
                .is_some_and(|paid| paid.own.amount != paid.own.refunded || is_in_doubt(paid))
            || self.wanted(caller, params) > self.aid(last)
                && self.last_payments_of_bill(institution, Some(&invoice)).into_iter().any(is_barred)
    }

    fn raise_bill(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ReviseBill,
        last: Option<PaymentId>,
    ) -> RuleResult {
        let standing = self.aid(last);
        let wanted = self.wanted(caller, params);
        let mut against = Reasons::new();
        if let (&Caller::Agency(area), level::TARIFFS_BIND.., Some(_)) = (caller, self.rule_level, last) {
            self.check_tariff(&mut against, self.counts_as(area), params, last, wanted);
        }
        let mut refunds =
            last.into_iter().flat_map(|id| self.recent_refunds(id)).map(|id| (id, &self.refunds[&id]));
        if let Some((id, refund)) = refunds.find(|(_, refund)| !refund.undone && refund.undoes.is_none())
            && refund.own.is_none()
            && refund.recovery.is_none()
            && standing + refund.amount.get() - refund.cash.get() == wanted
            && against.check().is_ok()
            && let Ok(events) = self.undo_refund(at, caller, id, super::refunds::Cause::Revision)
            && !events.is_empty()
        {
            return Ok(events);
        }

        let (payment, split) = self.plan_revision(caller, params)?;
        refuse_if(split.cash > 0 && (params.exact || params.premium.is_some()), Refusal::NotCovered)?;
        let mut events = vec![];
        if let Some(id) = last.filter(|id| refundable(&self.payments[id]) > 0) {
            if wanted - split.cash <= standing {
                self.note_shortfall(at, caller, params, &split);
                return Ok(events);
            }
            refuse_if(self.is_past_refund_deadline(&self.payments[&id]), Refusal::RefundTooLate)?;
            events.push(self.post_refund(at, id, refundable(&self.payments[&id])));
        }
        let legs = self.pay(PaymentId(at), payment, &split, None);
        self.note_premium(PaymentId(at));
        events.push(settled(at, None, params.premium.map(|premium| (premium, params.year)), &split, legs));
        Ok(events)
    }

    fn note_shortfall(&mut self, position: Position, caller: &Caller, params: &ReviseBill, split: &Split) {
        if self.rule_level >= level::REVISION_REASONS {
            let quotas = split.payers().filter(|id| self.relations[id].direct.is_none());
            let mut reasons = split.skipped.clone();
            reasons.extend(quotas.map(|relation| Skipped { relation, reason: Refusal::QuotaUsedUp }));
            let shortfall =
                Shortfall { revision: params.revision, position, patient: params.beneficiary, reasons };
            self.shortfalls.insert((issuer(caller), params.bill), shortfall);
        }
    }

    /// The new payment that a revision would make, and its parts.
    pub(super) fn plan_revision(
        &self,
        caller: &Caller,
        params: &ReviseBill,
    ) -> Result<(PaymentRecord, Split), Refusal> {
        let person = params.beneficiary;
        let insured = self.persons.get(&person).ok_or(Refusal::PersonUnknown)?;
        let last = self.last_payment((issuer(caller), params.bill));
        let wanted = self.wanted(caller, params);
        let mut reasons = Reasons::new();
        reasons.check_may_act(&self.receiving(insured));
        let (payee, area, purpose) = match (*caller, params.premium) {
            (Caller::Agency(area), Some(premium)) => {
                let area = self.counts_as(area);
                let may_be_here =
                    insured.life.provisional.is_some() && insured.area.province() == area.province();
                let is_insured_here = (insured.area == area || may_be_here)
                    && (premium, insured.insurance) != (Premium::Resident, Insurance::Employee);
                let waits = premium == Premium::Resident && self.waits_as_resident(params.beneficiary);
                reasons.add_if(!is_insured_here && !waits, Refusal::PremiumNotEligible);
                self.check_tariff(&mut reasons, area, params, last, wanted);
                let has_no_amount = self.tariff(area, premium, params.year) == Tariff::AnyAmount;
                reasons.add_if(
                    has_no_amount && self.rule_level >= level::PREMIUMS_NEED_TARIFF,
                    Refusal::TariffMissing,
                );
                let purpose = if premium == Premium::Care { Use::CarePremium } else { Use::ResidentPremium };
                (Payee::Premium(premium, params.year), area, purpose)
            }
            (Caller::Institution(code), _) => {
                let institution = &self.institutions[&code];
                reasons.add_if(!institution.wallet_open, Refusal::InstitutionClosed);
                reasons.add_if(institution.suspended.is_some(), Refusal::InstitutionSuspended);
                let usual = if institution.kind == InstitutionKind::Pharmacy {
                    MedType::PHARMACY
                } else {
                    MedType::OUTPATIENT
                };
                let service = params.med_type.unwrap_or(usual);
                (
                    Payee::Institution(code, service),
                    self.counts_as(institution.area),
                    usage(institution.kind, &service),
                )
            }
            _ => panic!("{caller:?} issues no such bill"),
        };
        reasons.check()?;

        let legs = last.iter().flat_map(|id| &self.payments[id].legs);
        let returning = legs.map(|leg| (leg.relation, leg.amount.get() - leg.refunded.get()));
        let returning =
            returning.filter(|(id, rest)| self.quota_takes_refunds(*id) && *rest <= self.relations[id].used);
        let mut payment = self.new_payment(person, payee, area, purpose, wanted);
        payment.invoice = Some(Box::new(invoice(params)));
        Ok((payment, self.split(&Demand::revision(params, wanted, area, returning.collect()))))
    }
}
