//! Reads and writes the invoice of a payment. In messages, its fields are flattened into the outer message
//! under the same names.

mod books;

use super::BadField;
use super::convert::{Read, Write};
use ledger::command::Invoice;
use proto::v1 as pb;

/// A message with the fields of an invoice.
pub(super) trait HasInvoice: Sized {
    /// Reads the invoice. There is none if no field is set.
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField>;
    /// Sets the fields of the invoice.
    fn with_invoice(self, invoice: Option<&Invoice>) -> Self;
}

/// Reads one field, and names it in errors.
fn read_field<T: Read<M>, M>(name: &str, message: &M) -> Result<T, BadField> {
    T::read(message).map_err(|error| error.within(name))
}

/// Returns none if no field of the invoice is set.
fn non_empty(invoice: Invoice) -> Option<Box<Invoice>> {
    (invoice != Invoice::default()).then(|| Box::new(invoice))
}
