//! Sender signatures, which prove which system has sent the transactions of a message.
//!
//! The signature's certificate names the system. The transactions, each as the ledger stores it, are the
//! leaves of a [tree](super::tree), and the sender signs the tree's root. So one signature covers thousands
//! of transactions.

use super::tree::{TreeHash, leaf_hash, root};
use crate::caller::Caller;
use crate::trust::{Authorities, CertificateKeyPair, CertificateRefused, Holder, Name};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use prost::Message;
use proto::v1 as pb;
use std::time::{Duration, SystemTime};

/// A sender's certificate may be invalid for this long before or after the time of a message.
const VALIDITY_TOLERANCE: Duration = Duration::from_secs(600);

/// The hash of a transaction, as a sender signs it. All defaults must be filled in.
pub fn transaction_hash(transaction: &pb::Transaction) -> TreeHash {
    leaf_hash(&transaction.encode_to_vec())
}

/// The text that a sender signs.
pub(super) fn signed_text(transactions: &[TreeHash]) -> String {
    let Ok(root) = root(transactions, transactions.len() as u64);
    format!("gongji/seal/v1\n{}\n{}\n", transactions.len(), BASE64_STANDARD.encode(root))
}

/// Signs the encoded transactions of a message. Fills in their defaults first, so they may get longer. None
/// if the key cannot sign.
pub(crate) fn seal(pair: &CertificateKeyPair, transactions: &mut [Bytes]) -> Option<pb::Seal> {
    let mut hashes = Vec::with_capacity(transactions.len());
    for bytes in transactions {
        let mut transaction = pb::Transaction::decode(bytes.clone()).ok()?;
        proto::defaults::fill(&mut transaction);
        *bytes = transaction.encode_to_vec().into();
        hashes.push(leaf_hash(bytes));
    }
    let signature = pair.sign(signed_text(&hashes).as_bytes())?;
    Some(pb::Seal {
        signature: signature.into(),
        certificates: pair.certificates().map(|certificate| certificate.to_vec().into()).collect(),
        hashes: Vec::new().into(),
    })
}

/// Checks a sender signature at the time of its message. Returns the sender.
///
/// The certificate must be valid within ten minutes of that time, because clocks differ, and nodes learn of a
/// revocation a little later. Without this tolerance, a message that was in transit at that moment would look
/// forged for ever.
///
/// # Errors
/// The reason why the signature or the certificate is refused.
pub fn check_seal(
    seal: &pb::Seal,
    transactions: &[TreeHash],
    authorities: &Authorities,
    ledger: &str,
    time: SystemTime,
) -> Result<Holder, CertificateRefused> {
    let certificates: Vec<_> =
        seal.certificates.iter().map(|certificate| (&certificate[..]).into()).collect();
    let signed = signed_text(transactions);
    let check =
        |time| authorities.check_signature(ledger, &certificates, (signed.as_bytes(), &seal.signature), time);
    match check(time) {
        Err(refused) if refused.was_good() => check(time - VALIDITY_TOLERANCE)
            .or_else(|_| check(time + VALIDITY_TOLERANCE))
            .map_err(|_| refused),
        checked => checked,
    }
}

/// True if a system with these names may sign transactions of a caller.
///
/// An agency may sign for all institutions of its province. So its signatures stay valid after an institution
/// has moved to another area. A bridge may sign only some of its province's transactions, which
/// [`may_sign_call`] knows.
pub fn may_sign(names: &[Name], caller: &Caller) -> bool {
    let shares_province = |name: &Name| match (name, caller) {
        (Name::Agency(area), Caller::Institution(code)) => {
            code.get(1..3).is_some_and(|province| area.to_string().starts_with(province))
        }
        _ => false,
    };
    names.iter().any(|name| name.speaks_for(caller) || shares_province(name))
}

/// True if one of these names may sign this type of call for this caller.
pub fn may_sign_call(names: &[Name], caller: &Caller, call: &pb::transaction::Call) -> bool {
    names.iter().any(|name| match (name, caller, call) {
        (
            Name::Job(crate::trust::Job::Gateway(province)),
            Caller::Agency(area),
            pb::transaction::Call::ReviseBill(_),
        ) => area.starts_with(&province.to_string()),
        (Name::Job(job), ..) => job.includes(call) && name.speaks_for(caller),
        _ => may_sign(std::slice::from_ref(name), caller),
    })
}
