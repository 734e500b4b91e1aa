//! The revisions of bills (rule `bill-revision`). Their money is in the records of payments and refunds.

use super::{DebtRecord, Payee, PaymentNo, PersonNo, RefundNo, RefundRecord, Spent, State};
use crate::codec;
use crate::decision::Skipped;
use crate::id::{Institution, Position, Province, Reference};
use crate::level;
use crate::limits::MAX_REFUNDS_EXAMINED;
use crate::money::Fen;
use alloc::vec::Vec;
use core::iter::successors;
use serde::{Deserialize, Serialize};

/// The party within which the number of a bill is unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Issuer {
    /// An institution, under one of its codes.
    Institution(Institution),
    /// The insurers of a province, so that a merger of areas does not change it.
    Insurers(Province),
}

/// The highest revision of a bill.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionRecord {
    /// Its number.
    pub revision: u32,
    /// The amount that it has asked for.
    pub amount: Fen,
    /// The last payment of the bill.
    pub payment: Option<PaymentNo>,
    /// The recoveries of the payments that the last one has replaced.
    #[serde(with = "codec::later")]
    pub replaced: Option<Recoveries>,
}

/// Why a revision that asked for more aid moved no money. If a revision makes a payment, the payment records
/// the reasons instead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shortfall {
    /// The number of the revision.
    pub revision: u32,
    /// Its position.
    pub position: Position,
    /// The patient.
    pub beneficiary: PersonNo,
    /// The relations that its payment would have skipped, and then the quotas that it would have used up.
    pub skipped: Vec<Skipped>,
}

/// What agencies have taken back of a bill (rule `correction-recovery`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recoveries {
    /// The donors' part of all recoveries.
    pub sum: Fen,
    /// The bill's aid at the time of the last recovery. No revision can raise the aid above it.
    pub ceiling: Fen,
}

/// The aid of a bill.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BillAid {
    pub last: Option<PaymentNo>,
    /// The aid before recoveries, as revisions state it.
    pub stated: Fen,
    /// What the donors are paying.
    pub net: Fen,
    pub recoveries: Option<Recoveries>,
    /// The part of the recoveries that was not withdrawn, and that nobody pays.
    pub deducted: Fen,
}

impl BillAid {
    /// What the donors would pay if a revision stated this amount.
    pub(crate) fn net_of(&self, amount: Fen) -> Fen {
        let Some(Recoveries { sum, ceiling }) = self.recoveries else { return amount };
        // Lowering the amount first reduces the area's debt for withdrawn recoveries.
        amount.saturating_sub(self.deducted).min(ceiling.saturating_sub(sum))
    }
}

fn plus(sum: Fen, amount: Fen) -> Fen {
    sum.checked_add(amount).expect("no more than the aid that a bill has had")
}

impl State {
    /// The refunds and undoings of a payment, the newest first.
    pub(crate) fn refunds_of(&self, payment: PaymentNo) -> impl Iterator<Item = RefundNo> {
        successors(self.payments[payment].last_refund, |refund| self.refunds[*refund].previous)
    }

    /// The refunds in force among a payment's last `MAX_REFUNDS_EXAMINED`, the newest first.
    pub(crate) fn standing_refunds(&self, payment: PaymentNo) -> impl Iterator<Item = RefundNo> {
        self.refunds_of(payment).take(MAX_REFUNDS_EXAMINED).filter(|refund| self.refunds[*refund].stands())
    }

    /// The aid of a bill. Recoveries count from `level::RECOVERIES_ARE_DEDUCTED` on.
    pub(crate) fn bill_aid(&self, issuer: Issuer, bill: Reference) -> BillAid {
        self.aid_of(self.payment_of_bill(issuer, bill), self.revisions.get((issuer, bill)))
    }

    /// The aid of a bill with this last payment and this highest revision.
    pub(crate) fn aid_of(&self, last: Option<PaymentNo>, revision: Option<&RevisionRecord>) -> BillAid {
        let net = last.map_or(Fen::ZERO, |last| self.payments[last].standing_aid());
        let recoveries = last
            .filter(|_| self.rule_level() >= level::RECOVERIES_ARE_DEDUCTED)
            .and_then(|last| self.recoveries(last, revision.and_then(|revision| revision.replaced)));
        let recovered = recoveries.map_or(Fen::ZERO, |recoveries| recoveries.sum);
        let debt = last.and_then(|last| self.debts.get(last));
        let deducted = recovered.saturating_sub(debt.map_or(Fen::ZERO, |debt| debt.aid));
        // A debt may include money of the own account, which is no aid.
        let gross = plus(net, plus(deducted, debt.map_or(Fen::ZERO, DebtRecord::claim)).min(recovered));
        let bound = revision.filter(|_| net.is_zero() || debt.is_some());
        let stated = bound.map_or(gross, |revision| gross.min(revision.amount).max(net));
        BillAid { last, stated, net, recoveries, deducted }
    }

    /// The recoveries of a bill's last payment, added to those of the payments that it has `replaced`.
    fn recoveries(&self, last: PaymentNo, replaced: Option<Recoveries>) -> Option<Recoveries> {
        let refunds = || self.standing_refunds(last).map(|refund| &self.refunds[refund]);
        let is_recovery = |refund: &&RefundRecord| refund.recovery.is_some();
        if !refunds().any(|refund| is_recovery(&refund)) {
            return replaced;
        }
        let earlier = replaced.map_or(Fen::ZERO, |replaced| replaced.sum);
        let sum = refunds().filter(is_recovery).map(RefundRecord::aid).fold(earlier, plus);
        let refunded_since = refunds().take_while(|refund| !is_recovery(refund)).map(RefundRecord::aid);
        let ceiling = refunded_since.fold(plus(self.payments[last].standing_aid(), sum), plus);
        Some(Recoveries { sum, ceiling })
    }

    /// The issuer and the number of a payment's bill, if the bill can be revised.
    pub(crate) fn bill_of(&self, payment: PaymentNo) -> Option<(Issuer, Reference)> {
        let record = &self.payments[payment];
        let issuer = match record.payee {
            Payee::Institution(institution, _) => Issuer::Institution(institution),
            Payee::Premium(..) => {
                self.last_of_same_bill(payment).map(|_| Issuer::Insurers(record.area.province()))?
            }
        };
        Some((issuer, record.bill()?))
    }

    /// The highest revision of a payment's bill.
    pub(crate) fn revision_of(&self, payment: PaymentNo) -> Option<&RevisionRecord> {
        self.revisions.get(self.bill_of(payment)?)
    }

    /// The payment that keeps this payment's recoveries: the payment itself, or its latest replacement by a
    /// revision.
    pub(crate) fn latest_replacement(&self, payment: PaymentNo) -> PaymentNo {
        self.revision_of(payment).and_then(|_| self.last_of_same_bill(payment)).unwrap_or(payment)
    }

    /// The last payment of a bill, whichever transaction has made it or brought it back.
    pub fn payment_of_bill(&self, issuer: Issuer, bill: Reference) -> Option<PaymentNo> {
        if let Issuer::Institution(institution) = issuer
            && let Some(Spent::Paid(payment)) = self.invoices.get((institution, bill)).and_then(|found| found.billed)
            // This table also maps the references of cancellations to their payment.
            && self.payments[payment].bill() == Some(bill)
        {
            return Some(payment);
        }
        self.revisions.get((issuer, bill))?.payment
    }

    /// The last payment of the bill that a payment belongs to. None if it has no bill number, or is a premium
    /// that no insurer has billed.
    pub fn last_of_same_bill(&self, payment: PaymentNo) -> Option<PaymentNo> {
        let record = &self.payments[payment];
        match record.payee {
            Payee::Institution(institution, _) => {
                self.payment_of_bill(Issuer::Institution(institution), record.bill()?)
            }
            Payee::Premium(..) => {
                let last = self.payment_of_bill(Issuer::Insurers(record.area.province()), record.bill()?)?;
                // A premium from the app may have the same number.
                let presented = &self.payments[last];
                let is_same = (presented.beneficiary, presented.payee) == (record.beneficiary, record.payee);
                (is_same && last >= payment).then_some(last)
            }
        }
    }
}
