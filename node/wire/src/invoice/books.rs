// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

#![allow(clippy::needless_update, reason = "some messages have only a part of the facts")]

use super::{BadField, Books, Invoice, Write, fact, if_given, pb};

impl Books for pb::Settle {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            treated_on: fact("treated_on", &self.treated_on)?,
            booked_as: fact("booked_as", &self.booked_as)?,
            booked_on: fact("booked_on", &self.booked_on)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
            self.treated_on = invoice.treated_on.write();
            self.booked_as = invoice.booked_as.write();
            self.booked_on = invoice.booked_on.write();
        }
        self
    }
}

impl Books for pb::AuthoriseSpend {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            treated_on: fact("treated_on", &self.treated_on)?,
            booked_as: fact("booked_as", &self.booked_as)?,
            booked_on: fact("booked_on", &self.booked_on)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
            self.treated_on = invoice.treated_on.write();
            self.booked_as = invoice.booked_as.write();
            self.booked_on = invoice.booked_on.write();
        }
        self
    }
}

impl Books for pb::PayPremium {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
        }
        self
    }
}

impl Books for pb::Payment {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            treated_on: fact("treated_on", &self.treated_on)?,
            booked_as: fact("booked_as", &self.booked_as)?,
            booked_on: fact("booked_on", &self.booked_on)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
            self.treated_on = invoice.treated_on.write();
            self.booked_as = invoice.booked_as.write();
            self.booked_on = invoice.booked_on.write();
        }
        self
    }
}

impl Books for pb::Movement {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
        }
        self
    }
}

impl Books for pb::Hold {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
        }
        self
    }
}

impl Books for pb::ReconcileRow {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(if_given(Invoice {
            reference: fact("reference", &self.reference)?,
            bill: fact("bill", &self.bill)?,
            total: fact("total", &self.total)?,
            fund: fact("fund", &self.fund)?,
            ..Invoice::default()
        }))
    }

    fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {
        if let Some(invoice) = invoice {
            self.reference = invoice.reference.write();
            self.bill = invoice.bill.write();
            self.total = invoice.total.write();
            self.fund = invoice.fund.write();
        }
        self
    }
}

#[cfg(test)]
crate::tests::values::random_structs! { Invoice { reference, bill, total, fund, treated_on, booked_as, booked_on } }
