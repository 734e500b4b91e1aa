//! The issuer of a bill says what relatives should be paying of it (rules `bill-revision`, `bill-change` and `premium-bill`).
//!
//! The ledger compares that with the bill's last payment, and makes up the difference with the usual records. So a bill has
//! one payment at most that is not refunded in full.

use super::pay::{self, Bill};
use super::refunding::{RefundWindow, refund_payment};
use super::undo_refund::undo_refund;
use super::{RuleResult, Verb, done, ensure, invoice, pay_premium, retention};
use crate::command::{Caller, Credential, CredentialKind, InstitutionKind, Invoice, Premium, Spend};
use crate::decision::{Event, Events, Refusal};
use crate::id::{Area, Institution, MedType, Person, Reference};
use crate::level;
use crate::money::Fen;
use crate::state::{Issuer, Payee, PaymentNo, RefundNo, RevisionRecord, State};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// One revision of a bill. An institution sends those of personal shares, and an agency those of premiums.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviseBill {
    /// The number of the bill.
    pub bill: Reference,
    /// The number of the revision.
    pub revision: u32,
    /// The patient, or the insured person.
    pub beneficiary: Person,
    /// The most that relatives should pay. Zero undoes the bill.
    pub amount: Fen,
    /// True if they must pay exactly that.
    pub exact: bool,
    /// The premium. None for a personal share.
    pub premium: Option<Premium>,
    /// The year of the premium.
    pub year: u16,
    /// The kind of service, unless it is the institution's usual one.
    pub med_type: Option<MedType>,
    /// The issuer's own name for a new payment.
    pub reference: Option<Reference>,
    /// The whole fee.
    pub total: Option<Fen>,
    /// The part that the insurance fund paid.
    pub fund: Option<Fen>,
}

impl Verb for ReviseBill {
    fn permits(&self, caller: &Caller) -> bool {
        self.issuer(caller).is_some()
    }

    fn level(&self) -> u16 {
        level::BILL_REVISIONS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ReviseBill { bill, revision, amount, .. } = self;
        let issuer = self.issuer(caller).ok_or(Refusal::NotPermitted)?;
        let last = state.payment_of_bill(issuer, bill);
        let standing = aid_of(state, last);
        self.ensure_same_bill(state, caller, last)?;
        if let Some(known) = state.revisions.get((issuer, bill)).filter(|known| known.revision >= revision) {
            if let Some(last) = last.filter(|_| self.premium.is_none()) {
                // Its sender would book the smaller aid, and finance would deduct the recovery once more.
                invoice::ensure_not_recovered(state, last)?;
            }
            let is_repeated = amount == standing || amount == known.amount && !self.exact;
            ensure(known.revision > revision || is_repeated, Refusal::BillDiffers)?;
            return done(Event::BillRevised { revision: known.revision, aid: standing });
        }
        self.ensure_changeable(state, issuer, last)?;

        // Each of these may refuse, but only before its first change.
        let next_payment = state.payments.next_number();
        let mut events = match last {
            _ if amount > standing => self.raise(state, caller, last)?,
            Some(last) => self.lower(state, last)?,
            None => Events::new(),
        };

        let payment = if state.payments.next_number() == next_payment { last } else { Some(next_payment) };
        *state.revisions.get_or_default((issuer, bill)) = RevisionRecord { revision, amount, payment };
        events.push(Event::BillRevised { revision, aid: aid_of(state, payment) });
        Ok(events)
    }
}

impl ReviseBill {
    pub(crate) fn issuer(&self, caller: &Caller) -> Option<Issuer> {
        match (*caller, self.premium) {
            (Caller::Institution(institution), None) => Some(Issuer::Institution(institution)),
            (Caller::Agency(area), Some(_)) => Some(Issuer::Insurers(area.province())),
            _ => None,
        }
    }

    fn invoice(&self) -> Invoice {
        let &ReviseBill { bill, reference, total, fund, .. } = self;
        Invoice { bill: Some(bill), reference, total, fund, ..Invoice::default() }
    }

    /// Refuses an unknown issuer, and a number that another bill has. Zero may name an id that the payment's
    /// beneficiary has lost since.
    fn ensure_same_bill(&self, state: &State, caller: &Caller, last: Option<PaymentNo>) -> RuleResult<()> {
        match *caller {
            Caller::Institution(code) => {
                ensure(state.institutions.get(code).is_some(), Refusal::InstitutionUnknown)?
            }
            Caller::Agency(area) => ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?,
            _ => {}
        }
        let Some(paid) = last.map(|last| &state.payments[last]) else { return Ok(()) };
        if let (&Caller::Agency(area), Some(premium)) = (caller, self.premium) {
            let is_same_area = state.effective_area(area) == state.effective_area(paid.area);
            ensure(is_same_area && paid.payee == Payee::Premium(premium, self.year), Refusal::BillDiffers)?;
        }
        let person = state.owner(paid.beneficiary);
        let has_lost_id = || state.lost_ids(person).iter().any(|lost| lost.id == self.beneficiary);
        ensure(
            state.find_person(self.beneficiary) == Some(person) || self.amount.is_zero() && has_lost_id(),
            Refusal::BillDiffers,
        )
    }

    /// Refuses a bill that was recovered, or that other transaction types have in hand.
    fn ensure_changeable(&self, state: &State, issuer: Issuer, last: Option<PaymentNo>) -> RuleResult<()> {
        let is_raised = self.amount > aid_of(state, last);
        // An insurer may follow its own refund.
        if let Some(last) = last.filter(|_| is_raised || self.premium.is_none()) {
            invoice::ensure_not_recovered(state, last)?;
        }
        let Issuer::Institution(institution) = issuer else { return Ok(()) };
        let invoice = self.invoice();
        let own = last.map(|last| state.payments.key(last).0);
        let is_claimed = invoice::claims(state, institution, Some(&invoice)).any(|claim| Some(claim) != own);
        let is_barred = is_raised && invoice::barred_by(state, institution, Some(&invoice)).is_some();
        let is_busy = last
            .map(|last| &state.payments[last])
            .is_some_and(|paid| paid.own.refunded < paid.own.amount || paid.awaits_platform());
        ensure(!is_claimed && !is_barred && !is_busy, Refusal::BillPaid)
    }

    /// Refunds the aid above the amount. The payment's cash goes with it, because a refund takes that first.
    fn lower(&self, state: &mut State, last: PaymentNo) -> RuleResult {
        let paid = &state.payments[last];
        if paid.standing_aid() == self.amount {
            return Ok(Events::new());
        }
        let excess = paid.unrefunded().checked_sub(self.amount).expect("the aid is above the amount");
        let refunded = refund_payment(state, last, Some(excess), RefundWindow::Enforced)?;
        retention::begin_for_cancellation(state);
        done(refunded)
    }

    /// Undoes the last refund if that gives the amount, because its money is retained even after a relation has ended.
    /// Otherwise, a new payment replaces the last one.
    fn raise(&self, state: &mut State, caller: &Caller, last: Option<PaymentNo>) -> RuleResult {
        if let Some(refund) = last.and_then(|last| self.fitting_refund(state, last))
            && let Ok(undone) = undo_refund(state, caller, refund)
        {
            return Ok(undone);
        }

        let bill = self.new_bill(state, caller)?;
        let plan = pay::plan(state, &bill)?;
        let mut events = Events::new();
        if let Some(replaced) = bill.replaces {
            let aid = self.amount.checked_sub(plan.cash).expect("cash is a part of the amount");
            if aid <= state.payments[replaced].standing_aid() {
                return Ok(events);
            }
            events.push(refund_payment(state, replaced, None, RefundWindow::Enforced)?);
        }

        // From here on it must succeed.
        if let Payee::Premium(premium, year) = bill.payee {
            state.premiums.set((bill.beneficiary, premium, year), state.payments.next_number());
        }
        events.push(pay::pay(state, bill, plan));
        Ok(events)
    }

    /// The last refund in force, if undoing it brings the aid to the amount.
    fn fitting_refund(&self, state: &State, last: PaymentNo) -> Option<RefundNo> {
        let paid = &state.payments[last];
        let is_in_force =
            |refund: &RefundNo| state.refunds[*refund].undoes.is_none() && !state.refunds[*refund].undone;
        let refund = invoice::recent_refunds(state, last).find(is_in_force)?;
        let record = &state.refunds[refund];
        let aid =
            record.legs.iter().try_fold(paid.standing_aid(), |aid, part| aid.checked_add(part.amount))?;
        (aid == self.amount && record.own.is_none() && !paid.reversed).then_some(refund)
    }

    /// Checks that the amount can be paid anew, and returns its bill.
    pub(super) fn new_bill(&self, state: &State, caller: &Caller) -> RuleResult<Bill> {
        let last = self.issuer(caller).and_then(|issuer| state.payment_of_bill(issuer, self.bill));
        let replaces = last.filter(|last| !state.payments[*last].unrefunded().is_zero());
        match (*caller, self.premium) {
            (Caller::Institution(institution), _) => self.personal_share(state, institution, replaces),
            (Caller::Agency(area), Some(premium)) => {
                self.premium_bill(state, state.effective_area(area), premium, replaces)
            }
            _ => Err(Refusal::NotPermitted),
        }
    }

    fn personal_share(
        &self,
        state: &State,
        institution: Institution,
        replaces: Option<PaymentNo>,
    ) -> RuleResult<Bill> {
        let usual = match state.institutions.get(institution).map(|record| record.kind) {
            Some(InstitutionKind::Pharmacy) => MedType::PHARMACY,
            _ => MedType::OUTPATIENT,
        };
        let spend = Spend {
            beneficiary: self.beneficiary,
            credential: Credential { kind: CredentialKind::ElectronicCode, holder: self.beneficiary },
            institution,
            med_type: self.med_type.unwrap_or(usual),
            amount: self.amount,
            use_own_account: false,
            all_or_nothing: self.exact,
            quota_first: false,
            // The number of the bill is checked already.
            invoice: None,
        };
        Ok(Bill { invoice: Some(Box::new(self.invoice())), replaces, ..pay::check_spend(state, &spend)? })
    }

    /// The insurer knows the year and the amount, so no tariff applies. It also knows the area better than a binding did.
    fn premium_bill(
        &self,
        state: &State,
        area: Area,
        premium: Premium,
        replaces: Option<PaymentNo>,
    ) -> RuleResult<Bill> {
        let beneficiary = pay::require_spender(state, self.beneficiary)?;
        let person = &state.persons[beneficiary];
        let usage = pay_premium::usage(premium, person.insurance)?;
        let home = state.home_area(beneficiary);
        let insures = home == area || person.is_provisional() && home.province() == area.province();
        ensure(insures, Refusal::PremiumNotEligible)?;
        let paid = state.premium_paid(beneficiary, premium, self.year);
        ensure(paid.is_none() || paid == replaces, Refusal::PremiumPaid)?;
        Ok(Bill {
            beneficiary,
            payee: Payee::Premium(premium, self.year),
            area,
            usage,
            amount: self.amount,
            use_own_account: false,
            only_relation: None,
            all_or_nothing: true,
            quota_first: false,
            invoice: Some(Box::new(self.invoice())),
            replaces,
        })
    }
}

fn aid_of(state: &State, payment: Option<PaymentNo>) -> Fen {
    payment.map_or(Fen::ZERO, |payment| state.payments[payment].standing_aid())
}
