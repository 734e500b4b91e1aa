//! Bills whose issuers say what should stand.

use super::cancellations::may_be_done;
use super::refunds::refundable;
use super::retention::is_in_doubt;
use super::spending::{Demand, Split, settled, usage};
use super::{Model, PaymentRecord, Reasons, RuleResult, fen};
use ledger::command::{InstitutionKind, Insurance, Invoice, Premium};
use ledger::rules::ReviseBill;
use ledger::state::{Issuer, Payee, Use};
use ledger::{Caller, Event, MedType, PaymentId, Position, RefundId, Refusal};

fn issuer(caller: &Caller) -> Issuer {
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

    fn revised_payment(&self, caller: &Caller, params: &ReviseBill) -> Option<PaymentId> {
        let claimed = match *caller {
            Caller::Institution(institution) => {
                self.billed.get(&(institution, params.bill)).copied().map(PaymentId)
            }
            _ => None,
        };
        let has_bill = |id: &PaymentId| {
            self.payments.get(id).and_then(|payment| payment.invoice.as_ref()?.bill) == Some(params.bill)
        };
        claimed.filter(has_bill).or_else(|| self.revisions.get(&(issuer(caller), params.bill))?.1)
    }

    pub(super) fn revise_bill(
        &mut self,
        at: Position,
        caller: &Caller,
        params: &ReviseBill,
        sent: &ledger::Call,
    ) -> RuleResult {
        let key = (issuer(caller), params.bill);
        let last = self.revised_payment(caller, params);
        let wanted = params.amount.get();
        let standing = self.aid(last);
        self.check_identity_of_bill(caller, params, last, sent)?;
        let is_recovered = last.is_some_and(|id| self.has_standing_recovery(id));
        refuse_if(is_recovered && params.premium.is_none(), Refusal::BillRecovered)?;
        if let Some((known, _)) =
            self.revisions.get(&key).filter(|(known, _)| known.revision >= params.revision)
        {
            let would_differ = wanted != standing && (params.exact || known.amount != params.amount);
            refuse_if(known.revision == params.revision && would_differ, Refusal::BillDiffers)?;
            return Ok(vec![Event::BillRevised { revision: known.revision, aid: fen(standing) }]);
        }
        refuse_if(is_recovered && wanted > standing, Refusal::BillRecovered)?;
        refuse_if(self.is_in_other_hands(caller, params, last), Refusal::BillPaid)?;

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
        let last = Some(PaymentId(at)).filter(|new| self.payments.contains_key(new)).or(last);
        self.revisions.insert(key, (params.clone(), last));

        let aid = self.aid(last);
        let least = if params.exact || params.premium.is_some() { wanted } else { standing.min(wanted) };
        assert!((least..=wanted).contains(&aid), "{params:?} leads from {standing} to {aid}");
        events.push(Event::BillRevised { revision: params.revision, aid: fen(aid) });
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
            self.payments[&id].cancellations.iter().any(may_be_done) || self.stays_recovered(id)
        };
        self.bill_claims(institution, Some(&invoice)).into_iter().any(|claim| Some(PaymentId(claim)) != last)
            || last
                .map(|id| &self.payments[&id])
                .is_some_and(|paid| paid.own.amount != paid.own.refunded || is_in_doubt(paid))
            || params.amount.get() > self.aid(last)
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
        let mut refunds =
            last.into_iter().flat_map(|id| self.recent_refunds(id)).map(|id| (id, &self.refunds[&id]));
        if let Some((id, refund)) = refunds.find(|(_, refund)| !refund.undone && refund.undoes.is_none())
            && refund.own.is_none()
            && standing + refund.amount.get() - refund.cash.get() == params.amount.get()
            && let Ok(events) = self.undo_refund(at, caller, id)
            && !events.is_empty()
        {
            return Ok(events);
        }

        let (payment, split) = self.plan_revision(caller, params)?;
        refuse_if(split.cash > 0 && (params.exact || params.premium.is_some()), Refusal::NotCovered)?;
        let mut events = vec![];
        if let Some(id) = last.filter(|id| refundable(&self.payments[id]) > 0) {
            if params.amount.get() - split.cash <= standing {
                return Ok(events);
            }
            refuse_if(self.is_past_refund_deadline(&self.payments[&id]), Refusal::RefundTooLate)?;
            events.push(self.post_refund(at, id, refundable(&self.payments[&id])));
        }
        let legs = self.pay(PaymentId(at), payment, &split, None);
        if let Some(premium) = params.premium {
            self.premiums.insert((params.beneficiary, premium, params.year), PaymentId(at));
        }
        events.push(settled(at, None, params.premium.map(|premium| (premium, params.year)), &split, legs));
        Ok(events)
    }

    /// The new payment that a revision would make, and its parts.
    pub(super) fn plan_revision(
        &self,
        caller: &Caller,
        params: &ReviseBill,
    ) -> Result<(PaymentRecord, Split), Refusal> {
        let person = params.beneficiary;
        let insured = self.persons.get(&person).ok_or(Refusal::PersonUnknown)?;
        let last = self.revised_payment(caller, params);
        let mut reasons = Reasons::new();
        reasons.check_may_act(&self.receiving(insured));
        let (payee, area, purpose) = match (*caller, params.premium) {
            (Caller::Agency(area), Some(premium)) => {
                let area = self.counts_as(area);
                let may_be_here =
                    insured.life.provisional.is_some() && insured.area.province() == area.province();
                reasons.add_if(insured.area != area && !may_be_here, Refusal::PremiumNotEligible);
                reasons.add_if(
                    (premium, insured.insurance) == (Premium::Resident, Insurance::Employee),
                    Refusal::PremiumNotEligible,
                );
                let paid = self.premium_paid(person, premium, params.year);
                reasons.add_if(paid.is_some() && paid != last, Refusal::PremiumPaid);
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
        let mut payment = self.new_payment(person, payee, area, purpose, params.amount.get());
        payment.invoice = Some(Box::new(invoice(params)));
        Ok((payment, self.split(&Demand::revision(params, area, returning.collect()))))
    }
}
