//! The issuer of a bill states how much of it relatives should pay (rules `bill-revision`, `bill-change` and
//! `premium-bill`).
//!
//! The ledger compares that amount with the bill's last payment, and settles the difference with ordinary
//! payments and refunds. So a bill has at most one payment that is not refunded in full.

use super::insurer::CurrentInsurance;
use super::pay::{self, Charge, Plan};
use super::premium_bill::PremiumClaim;
use super::refunding::{RefundWindow, refund_payment};
use super::undo_refund::{UndoReason, undo_refund};
use super::{
    RuleResult, TransactionType, debt, done, ensure, invoice, is_payee_blocked, pay_premium, retention,
};
use crate::command::{
    Caller, Credential, CredentialKind, InstitutionKind, Insurance, Invoice, Premium, Spend,
};
use crate::decision::{Event, Events, Refusal, Skipped};
use crate::id::{Institution, MedType, Person, Reference};
use crate::level;
use crate::money::Fen;
use crate::state::{BillAid, Issuer, Payee, PaymentNo, RefundNo, RevisionRecord, Shortfall, State, Waiver};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// One revision of a bill. Institutions revise bills for personal shares, and agencies revise bills for
/// premiums.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReviseBill {
    /// The number of the bill.
    pub bill: Reference,
    /// The number of the revision.
    pub revision: u32,
    /// The patient, or the insured person.
    pub beneficiary: Person,
    /// The maximum amount of aid, before recoveries. Zero undoes the bill.
    pub amount: Fen,
    /// True if the donors must pay exactly `amount`.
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

impl TransactionType for ReviseBill {
    fn permits(&self, caller: &Caller) -> bool {
        self.issuer(caller).is_some()
    }

    fn level(&self) -> u16 {
        level::BILL_REVISIONS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ReviseBill { bill, revision, amount, .. } = self;
        let issuer = self.issuer(caller).ok_or(Refusal::NotPermitted)?;
        let standing = state.bill_aid(issuer, bill);
        let known = state.revisions.get((issuer, bill)).copied();
        self.ensure_same_bill(state, caller, standing.last)?;
        if let Some(known) = known.filter(|known| known.revision >= revision) {
            if let Some(last) = standing.last.filter(|_| self.premium.is_none()) {
                invoice::ensure_not_recovered(state, last)?;
            }
            let is_repeated = amount == standing.stated || amount == known.amount && !self.exact;
            ensure(known.revision > revision || is_repeated, Refusal::BillDiffers)?;
            return done(bill_revised_event(known.revision, standing));
        }
        self.ensure_changeable(state, issuer, standing)?;

        // Each branch may refuse, but only before it changes the state.
        let next_payment = state.payments.next_number();
        let net = standing.net_of(amount);
        let mut events = match standing.last {
            last if net > standing.net => self.raise_aid(state, caller, last, net)?,
            Some(last) => lower_aid(state, last, net)?,
            None => Events::new(),
        };

        let (payment, replaced) = match state.payments.next_number() == next_payment {
            true => (standing.last, known.and_then(|known| known.replaced)),
            false => (Some(next_payment), standing.recoveries),
        };
        *state.revisions.get_or_default((issuer, bill)) =
            RevisionRecord { revision, amount, payment, replaced };
        if let (Some(former), Some(last)) = (standing.last, payment) {
            debt::update_after_revision(state, former, last);
        }
        let revised = state.bill_aid(issuer, bill);
        note_waiver(state, standing, revised);
        events.push(bill_revised_event(revision, revised));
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

    /// The revision's kind of service, or the default for this kind of institution.
    pub(crate) fn med_type_or_default(&self, kind: InstitutionKind) -> MedType {
        self.med_type.unwrap_or(match kind {
            InstitutionKind::Pharmacy => MedType::PHARMACY,
            InstitutionKind::Hospital => MedType::OUTPATIENT,
        })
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

    /// Refuses new aid for a recovered bill, a bill that another transaction type still controls, and a
    /// higher debt to a suspended institution.
    fn ensure_changeable(&self, state: &State, issuer: Issuer, standing: BillAid) -> RuleResult<()> {
        let BillAid { last, net, recoveries, .. } = standing;
        let is_raised = standing.net_of(self.amount) > net;
        if let Some(last) = last.filter(|_| is_raised || self.premium.is_none()) {
            invoice::ensure_not_recovered(state, last)?;
        }
        let is_new_aid = recoveries.is_some_and(|recoveries| self.amount > recoveries.ceiling);
        ensure(!is_new_aid || !self.exact && self.premium.is_none(), Refusal::BillRecovered)?;
        let Issuer::Institution(institution) = issuer else { return Ok(()) };
        let invoice = self.invoice();
        let own = last.map(|last| state.payments.key(last).0);
        let is_claimed = invoice::claims(state, institution, Some(&invoice)).any(|claim| Some(claim) != own);
        let is_barred = is_raised && invoice::bars_revision(state, institution, &invoice, last);
        let is_busy = last
            .map(|last| &state.payments[last])
            .is_some_and(|paid| paid.own.refunded < paid.own.amount || paid.awaits_platform());
        ensure(!is_claimed && !is_barred && !is_busy, Refusal::BillPaid)?;
        let has_waived =
            last.and_then(|last| state.debts.get(last)).is_some_and(|debt| !debt.waived.is_zero());
        let raises_debt = has_waived && self.amount > standing.stated;
        ensure(!raises_debt || !is_payee_blocked(state, institution), Refusal::InstitutionSuspended)
    }

    /// Raises the aid to `net`. Prefers to undo the last refund if that gives the amount, because its money
    /// is retained even after a relation has ended. Otherwise, a new payment replaces the last one.
    fn raise_aid(&self, state: &mut State, caller: &Caller, last: Option<PaymentNo>, net: Fen) -> RuleResult {
        let is_within_tariff =
            || self.premium_claim(state, caller).is_none_or(|claim| claim.check(state).is_ok());
        if let Some(refund) = last.and_then(|last| refund_to_undo(state, last, net))
            && (state.rule_level() < level::TARIFFS_BIND || is_within_tariff())
            && let Ok(undone) = undo_refund(state, caller, refund, UndoReason::Revision)
        {
            return Ok(undone);
        }

        let bill = self.new_charge(state, caller)?;
        let plan = pay::plan(state, &bill)?;
        let mut events = Events::new();
        if let Some(replaced) = bill.replaces {
            let aid = net.checked_sub(plan.cash).expect("cash is a part of the amount");
            if aid <= state.payments[replaced].standing_aid() {
                self.note_shortfall(state, caller, &bill, plan);
                return Ok(events);
            }
            events.push(refund_payment(state, replaced, None, RefundWindow::Enforced)?);
        }

        // From here on it must succeed.
        if let Payee::Premium(premium, year) = bill.payee {
            state.add_premium((bill.beneficiary, premium, year), state.payments.next_number());
        }
        events.push(pay::pay(state, bill, plan));
        Ok(events)
    }

    /// Records why a new payment would not give more aid than the bill already has.
    fn note_shortfall(&self, state: &mut State, caller: &Caller, bill: &Charge, plan: Plan) {
        let Some(issuer) = self.issuer(caller).filter(|_| state.rule_level() >= level::REVISION_REASONS)
        else {
            return;
        };
        let quotas = plan.parts.iter().filter(|part| state.relations[part.relation].direct.is_none());
        let used_up = quotas.map(|part| Skipped {
            relation: state.relations.key(part.relation),
            reason: Refusal::QuotaUsedUp,
        });
        let skipped = plan.skipped.iter().copied().chain(used_up).collect();
        let shortfall = Shortfall {
            revision: self.revision,
            position: state.position,
            beneficiary: bill.beneficiary,
            skipped,
        };
        state.shortfalls.set((issuer, self.bill), shortfall);
    }

    /// Checks that the amount, less recoveries, can be paid anew, and returns its bill.
    pub(super) fn new_charge(&self, state: &State, caller: &Caller) -> RuleResult<Charge> {
        let standing = state.bill_aid(self.issuer(caller).ok_or(Refusal::NotPermitted)?, self.bill);
        let replaces = standing.last.filter(|last| !state.payments[*last].unrefunded().is_zero());
        let bill = match *caller {
            Caller::Institution(institution) => self.personal_share_charge(state, institution)?,
            _ => self.premium_charge(state, caller)?,
        };
        Ok(Charge {
            amount: standing.net_of(self.amount),
            invoice: Some(Box::new(self.invoice())),
            replaces,
            ..bill
        })
    }

    /// The premium that this revision bills. None for a personal share, and for an unknown person.
    pub(super) fn premium_claim(&self, state: &State, caller: &Caller) -> Option<PremiumClaim> {
        let (&Caller::Agency(area), Some(premium)) = (caller, self.premium) else { return None };
        let standing = state.bill_aid(self.issuer(caller)?, self.bill);
        Some(PremiumClaim {
            person: state.find_person(self.beneficiary)?,
            area: state.effective_area(area),
            premium,
            year: self.year,
            amount: standing.net_of(self.amount),
            last: standing.last,
        })
    }

    fn personal_share_charge(&self, state: &State, institution: Institution) -> RuleResult<Charge> {
        let kind =
            state.institutions.get(institution).map_or(InstitutionKind::Hospital, |record| record.kind);
        let spend = Spend {
            beneficiary: self.beneficiary,
            credential: Credential { kind: CredentialKind::ElectronicCode, holder: self.beneficiary },
            institution,
            med_type: self.med_type_or_default(kind),
            amount: self.amount,
            use_own_account: false,
            all_or_nothing: self.exact,
            quota_first: false,
            // The number of the bill is checked already.
            invoice: None,
        };
        pay::check_spend(state, &spend)
    }

    /// The billing insurer's area overrides that of a provisional enrolment.
    fn premium_charge(&self, state: &State, caller: &Caller) -> RuleResult<Charge> {
        let beneficiary = pay::require_spender(state, self.beneficiary)?;
        let claim = self.premium_claim(state, caller).ok_or(Refusal::NotPermitted)?;
        let PremiumClaim { area, premium, year, amount, .. } = claim;
        let person = &state.persons[beneficiary];
        // While an employee is between jobs, an area that cannot enrol her as a resident yet may still
        // collect her premium.
        let is_waiting = state.rule_level() >= level::BINDINGS_KEEP_RELATIONS
            && premium == Premium::Resident
            && CurrentInsurance::of(state, beneficiary).is_between_jobs();
        let usage =
            pay_premium::usage(premium, if is_waiting { Insurance::Resident } else { person.insurance })?;
        let home = state.home_area(beneficiary);
        let insures = home == area || person.is_provisional() && home.province() == area.province();
        ensure(insures || is_waiting, Refusal::PremiumNotEligible)?;
        claim.check_for_new_payment(state)?;
        Ok(Charge {
            beneficiary,
            payee: Payee::Premium(premium, year),
            area,
            usage,
            amount,
            use_own_account: false,
            only_relation: None,
            all_or_nothing: true,
            quota_first: false,
            invoice: None,
            replaces: None,
        })
    }
}

/// Records a change of the recovered aid that a bill claims (rule `disbursement-claim`).
fn note_waiver(state: &mut State, before: BillAid, after: BillAid) {
    let [from, to] = [before, after].map(|aid| aid.stated.saturating_sub(aid.net));
    if let Some(payment) = after.last.filter(|_| from != to && state.rule_level() >= level::PAYMENT_RUNS) {
        state.waivers.set(state.position, Waiver { payment, at: state.now, from, to });
    }
}

/// Refunds the aid above `net`. The payment's cash goes with it, because a refund takes that first.
fn lower_aid(state: &mut State, last: PaymentNo, net: Fen) -> RuleResult {
    let paid = &state.payments[last];
    if paid.standing_aid() == net {
        return Ok(Events::new());
    }
    let excess = paid.unrefunded().checked_sub(net).expect("the aid is above the amount");
    let refunded = refund_payment(state, last, Some(excess), RefundWindow::Enforced)?;
    retention::begin_for_cancellation(state);
    done(refunded)
}

/// The last refund in force, if undoing it brings the aid to `net`. A revision never undoes a recovery.
fn refund_to_undo(state: &State, last: PaymentNo, net: Fen) -> Option<RefundNo> {
    let paid = &state.payments[last];
    let refund = state.standing_refunds(last).next()?;
    let record = &state.refunds[refund];
    let fits = paid.standing_aid().checked_add(record.aid())? == net;
    (fits && record.own.is_none() && record.recovery.is_none() && !paid.reversed).then_some(refund)
}

fn bill_revised_event(revision: u32, BillAid { stated, net, .. }: BillAid) -> Event {
    Event::BillRevised {
        revision,
        aid: stated,
        recovered: stated.checked_sub(net).filter(|part| !part.is_zero()),
    }
}
