// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

#![allow(clippy::needless_update, reason = "some messages have only some fields of an invoice")]

use super::{BadField, HasInvoice, Invoice, Write, non_empty, pb, read_field};

impl HasInvoice for pb::Settle {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
            treated_on: read_field("treated_on", &self.treated_on)?,
            booked_as: read_field("booked_as", &self.booked_as)?,
            booked_on: read_field("booked_on", &self.booked_on)?,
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

impl HasInvoice for pb::AuthoriseSpend {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
            treated_on: read_field("treated_on", &self.treated_on)?,
            booked_as: read_field("booked_as", &self.booked_as)?,
            booked_on: read_field("booked_on", &self.booked_on)?,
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

impl HasInvoice for pb::PayPremium {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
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

impl HasInvoice for pb::ReviseBill {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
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

impl HasInvoice for pb::Payment {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
            treated_on: read_field("treated_on", &self.treated_on)?,
            booked_as: read_field("booked_as", &self.booked_as)?,
            booked_on: read_field("booked_on", &self.booked_on)?,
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

impl HasInvoice for pb::Movement {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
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

impl HasInvoice for pb::Hold {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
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

impl HasInvoice for pb::ReconcileRow {
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {
        Ok(non_empty(Invoice {
            reference: read_field("reference", &self.reference)?,
            bill: read_field("bill", &self.bill)?,
            total: read_field("total", &self.total)?,
            fund: read_field("fund", &self.fund)?,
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
