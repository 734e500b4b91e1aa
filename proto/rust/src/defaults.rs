//! Fills in the defaults of a transaction, which gives its canonical form.
//!
//! Senders sign their transactions in this form, because nodes and auditors can rebuild the same bytes from
//! the log.

use crate::v1::{self as pb, transaction::Call};

/// The usual kind of treatment at a pharmacy.
const PHARMACY: &str = "41";
/// The usual kind of treatment at other institutions.
const OUTPATIENT: &str = "11";

const NANOS_PER_MILLISECOND: i32 = 1_000_000;

/// Fills in what a client may leave out, and cuts the fractions of a millisecond off its deadline.
pub fn fill(transaction: &mut pb::Transaction) {
    if let Some(deadline) = &mut transaction.not_after {
        deadline.nanos -= deadline.nanos % NANOS_PER_MILLISECOND;
    }
    match &mut transaction.call {
        Some(Call::Settle(verb)) => {
            verb.use_own_account.get_or_insert(true);
            fill_spend(&verb.institution, &verb.beneficiary, &mut verb.credential, &mut verb.med_type);
        }
        Some(Call::AuthoriseSpend(verb)) => {
            verb.use_own_account.get_or_insert(true);
            fill_spend(&verb.institution, &verb.beneficiary, &mut verb.credential, &mut verb.med_type);
        }
        Some(Call::PayPremium(verb)) => {
            verb.use_own_account.get_or_insert(true);
        }
        Some(Call::BookCredit(verb)) if verb.kind == 0 => verb.set_kind(pb::CreditKind::Contribution),
        // The default stays out, so that the bytes are those of every rule level.
        Some(Call::ReportExport(verb)) if verb.table() == pb::ExportTable::Persons => {
            verb.set_table(pb::ExportTable::Unspecified);
        }
        Some(Call::SetDirectLimits(verb)) => {
            verb.limits.get_or_insert_default();
        }
        Some(Call::SetPolicy(pb::SetPolicy { policy: Some(verb), .. })) => fill_amount(&mut verb.raise_max),
        Some(Call::SetAreaTerms(pb::SetAreaTerms { terms: Some(verb), .. })) => {
            fill_amount(&mut verb.floor);
            for pays in [&mut verb.pays_here, &mut verb.pays_elsewhere, &mut verb.pays_premiums] {
                pays.get_or_insert(true);
            }
        }
        _ => {}
    }
}

fn fill_amount(amount: &mut String) {
    if amount.is_empty() {
        "0.00".clone_into(amount);
    }
}

fn fill_spend(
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
        *med_type = if institution.starts_with('P') { PHARMACY } else { OUTPATIENT }.to_owned();
    }
}
