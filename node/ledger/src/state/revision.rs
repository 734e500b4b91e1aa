//! The revisions of bills (rule `bill-revision`). Their money is in the records of payments and refunds.

use super::{Payee, PaymentNo, Spent, State};
use crate::id::{Institution, Province, Reference};
use crate::money::Fen;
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
}

impl State {
    /// The last payment of a bill, whichever transaction has made it or brought it back.
    pub fn payment_of_bill(&self, issuer: Issuer, bill: Reference) -> Option<PaymentNo> {
        if let Issuer::Institution(institution) = issuer
            && let Some(Spent::Paid(payment)) = self.invoices.get((institution, bill)).and_then(|found| found.billed)
            // The names of a payment's cancellations lead to it, too.
            && self.payments[payment].bill() == Some(bill)
        {
            return Some(payment);
        }
        self.revisions.get((issuer, bill))?.payment
    }

    /// The last payment of the bill that a payment belongs to. None without a number, and for a premium that no insurer has
    /// presented.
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
