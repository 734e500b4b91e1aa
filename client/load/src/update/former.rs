//! Handles the former identity document that a row may name, as when a newborn gets an identity number. An
//! export replaces an id only where a mistake could neither move money nor merge two persons. A clerk at the
//! desk decides the other cases.

use crate::agency::{Agency, EnrolmentState};
use crate::kinds::FORMER_DOCUMENT_COLUMNS;
use crate::table::Rows;
use client::v1;
use identity::{DocumentFault, OddNumbers};
use program::CliError;
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::collections::HashMap;
use uuid::{Bytes, Uuid};

const CARD_DIGITS: usize = 18;

/// A former document.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(super) struct FormerDocument {
    pub id: Bytes,
    is_identity_number: bool,
}

impl FormerDocument {
    /// Reads the current row. None if it names no other document than the person's.
    pub fn read(rows: &Rows, person: Uuid) -> Result<Option<FormerDocument>, String> {
        let Some(document) = rows.if_filled(FORMER_DOCUMENT_COLUMNS.number, |_| {
            rows.document(FORMER_DOCUMENT_COLUMNS, OddNumbers::Admit)
        })?
        else {
            return Ok(None);
        };
        let id = rows.id_of(&document)?;
        let is_no_card = document.oddity().is_some_and(|fault| fault != DocumentFault::CheckDigit);
        if is_no_card && rows.text(FORMER_DOCUMENT_COLUMNS.kind).is_empty() {
            return Err(rows.cell_error(
                FORMER_DOCUMENT_COLUMNS.number,
                &tr!("it is no identity number: give its type in former_cert_type"),
            ));
        }
        let is_identity_number = document.is_identity_card() && document.number().len() == CARD_DIGITS;
        Ok((id != person).then_some(FormerDocument { id: id.into_bytes(), is_identity_number }))
    }
}

/// Maps each former document to the person whom the file names with it. The value is `None` if the file also
/// gives the document to somebody else, or uses it as a current document.
#[derive(Default)]
pub(super) struct FormerDocumentOwners(RefCell<HashMap<Bytes, Option<Bytes>>>);

impl FormerDocumentOwners {
    pub fn add(&self, former: FormerDocument, person: Bytes) {
        self.0.borrow_mut().entry(former.id).or_insert(Some(person)).take_if(|first| *first != person);
    }

    /// Adds a document that a row gives to somebody whose own document cannot be read.
    pub fn add_with_unknown_owner(&self, former: FormerDocument) {
        self.0.borrow_mut().insert(former.id, None);
    }

    /// True if a row of the file names this document as a former one.
    pub fn contains(&self, document: Bytes) -> bool {
        self.0.borrow().contains_key(&document)
    }

    pub fn mark_as_current(&self, person: Bytes) {
        self.0.borrow_mut().entry(person).and_modify(|claim| *claim = None);
    }

    fn has_single_owner(&self, former: FormerDocument) -> bool {
        self.0.borrow().get(&former.id).is_some_and(Option::is_some)
    }
}

/// The former document's record that gets the id of a person unknown to the ledger. `formers` are the
/// enrolled former documents in her rows. The inner error says why the desk must decide.
pub(super) async fn record_for_id_replacement(
    agency: &Agency,
    claims: &FormerDocumentOwners,
    formers: &[(FormerDocument, EnrolmentState)],
) -> Result<Result<v1::Person, String>, CliError> {
    let (former, _) = formers[0];
    let id = Uuid::from_bytes(former.id);
    let record = agency.person(id).await?.filter(|record| agency.scope.insures(record));
    let obstacle = match record {
        _ if former.is_identity_number => tr!("it is an identity number"),
        _ if !claims.has_single_owner(former) || formers.iter().any(|(other, _)| *other != former) => {
            tr!("other rows of the file contradict this one")
        }
        None => tr!("another agency insures its holder"),
        Some(record) if record.person != id.to_string() => tr!("it was already replaced by another document"),
        Some(record) if record.account.is_some() => tr!("its holder has a personal account"),
        Some(record) => return Ok(Ok(record)),
    };
    Ok(Err(needs_clerk_message(&obstacle)))
}

pub(super) fn both_enrolled_message() -> String {
    needs_clerk_message(&tr!("the new document has a record, too"))
}

pub(super) fn would_end_relations_message() -> String {
    needs_clerk_message(&tr!("the row would end its holder's relations"))
}

pub(super) fn replaced_document_message() -> String {
    tr!(
        "the ledger has replaced this document by another one: export the new one; if that is somebody else's, let a clerk free it at the desk (free_id)"
    )
}

fn needs_clerk_message(obstacle: &str) -> String {
    tr!(
        "the former document is in the ledger, and {obstacle}: let a clerk check it, and correct the id at the desk",
        obstacle
    )
}
