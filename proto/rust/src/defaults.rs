//! Fills in the defaults of a transaction, which gives its canonical form.
//!
//! Senders sign their transactions in this form, because nodes and auditors can rebuild the same bytes from
//! the log.

use crate::v1::{self as pb, transaction::Call};

/// The usual kind of treatment at a pharmacy.
const PHARMACY_MED_TYPE: &str = "41";
/// The usual kind of treatment at other institutions.
const OUTPATIENT_MED_TYPE: &str = "11";

const NANOS_PER_MILLISECOND: i32 = 1_000_000;

/// Fills in what a client may leave out, and cuts the fractions of a millisecond off its deadline.
pub fn fill(transaction: &mut pb::Transaction) {
    if let Some(deadline) = &mut transaction.not_after {
        deadline.nanos -= deadline.nanos % NANOS_PER_MILLISECOND;
    }
    match &mut transaction.call {
        Some(Call::Settle(payload)) => {
            payload.use_own_account.get_or_insert(true);
            fill_spending_defaults(
                &payload.institution,
                &payload.beneficiary,
                &mut payload.credential,
                &mut payload.med_type,
            );
        }
        Some(Call::AuthoriseSpend(payload)) => {
            payload.use_own_account.get_or_insert(true);
            fill_spending_defaults(
                &payload.institution,
                &payload.beneficiary,
                &mut payload.credential,
                &mut payload.med_type,
            );
        }
        Some(Call::PayPremium(payload)) => {
            payload.use_own_account.get_or_insert(true);
        }
        Some(Call::BookCredit(payload)) if payload.kind == 0 => {
            payload.set_kind(pb::CreditKind::Contribution)
        }
        // Clear the default table, so that the canonical bytes are the same at every rule level.
        Some(Call::ReportExport(payload)) if payload.table() == pb::ExportTable::Persons => {
            payload.set_table(pb::ExportTable::Unspecified);
        }
        Some(Call::SetDirectLimits(payload)) => {
            payload.limits.get_or_insert_default();
        }
        Some(Call::SetPolicy(pb::SetPolicy { policy: Some(payload), .. })) => {
            fill_default_amount(&mut payload.raise_max)
        }
        Some(Call::SetAreaTerms(pb::SetAreaTerms { terms: Some(payload), .. })) => {
            fill_default_amount(&mut payload.floor);
            for pays in [&mut payload.pays_here, &mut payload.pays_elsewhere, &mut payload.pays_premiums] {
                pays.get_or_insert(true);
            }
        }
        _ => {}
    }
}

fn fill_default_amount(amount: &mut String) {
    if amount.is_empty() {
        "0.00".clone_into(amount);
    }
}

fn fill_spending_defaults(
    institution: &str,
    beneficiary: &str,
    credential: &mut Option<pb::Credential>,
    med_type: &mut String,
) {
    credential.get_or_insert_with(|| pb::Credential {
        kind: pb::CredentialKind::ElectronicCode.into(),
        holder: beneficiary.to_owned(),
    });
    if med_type.is_empty() {
        *med_type =
            if institution.starts_with('P') { PHARMACY_MED_TYPE } else { OUTPATIENT_MED_TYPE }.to_owned();
    }
}
