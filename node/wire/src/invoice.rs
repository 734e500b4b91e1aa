//! Reads and writes the facts of a payment for the books of its institution. Messages have them as
//! plain fields, with the same names.

mod books;

use super::BadField;
use super::twin::{Read, Write};
use ledger::command::Invoice;
use proto::v1 as pb;

/// A message with facts for the books.
pub(super) trait Books: Sized {
    /// Reads the facts. There is no invoice if none is given.
    fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField>;
    /// Adds the facts.
    fn with_invoice(self, invoice: Option<&Invoice>) -> Self;
}

/// Reads one fact.
fn fact<T: Read<M>, M>(name: &str, message: &M) -> Result<T, BadField> {
    T::read(message).map_err(|bad| bad.within(name))
}

/// There is no invoice without any fact.
fn if_given(invoice: Invoice) -> Option<Box<Invoice>> {
    (invoice != Invoice::default()).then(|| Box::new(invoice))
}
