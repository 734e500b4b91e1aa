//! Revocation lists: their files, their signatures and their dates.
//!
//! Signatures are verified with the same library and algorithms as certificates. So a list that passes here
//! also takes effect when certificates are checked.

use super::crypto::signature_algorithms;
use der::asn1::{AnyRef, BitStringRef, GeneralizedTime, UtcTime};
use der::{Decode, Reader, SliceReader, Tag};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, SignatureVerificationAlgorithm, TrustAnchor,
};
use std::time::Duration;
use webpki::{
    BorrowedCertRevocationList, CertRevocationList, OwnedCertRevocationList, RawPublicKeyEntity,
    anchor_from_trusted_cert, spki_for_anchor,
};

const NOT_A_LIST_MESSAGE: &str =
    "it is damaged, or no full list of version 2, for which OpenSSL needs the setting crlnumber";
pub(super) const BAD_ALGORITHM_MESSAGE: &str = "its signature has an algorithm that is not accepted, such as SHA-1, so it revokes nothing: have the list signed with SHA-256 or SM3";

/// The message for a PEM file that cannot be read. The library's own message would list its bytes.
pub(super) const DAMAGED_MESSAGE: &str = "it is damaged or cut off";

/// The result of checking a revocation list's signature against some authorities.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListSignature {
    /// The authority at this position has signed the list.
    By(usize),
    /// None of them has the name of the list's issuer.
    UnknownIssuer,
    /// One of them has that name, and none has signed the list.
    Wrong,
}

impl ListSignature {
    /// Checks the signature of a list in DER.
    ///
    /// # Errors
    /// The reason why the list revokes nothing, whoever has signed it.
    pub fn of(list: &[u8], authorities: &[CertificateDer<'_>]) -> Result<ListSignature, &'static str> {
        let signed = SignedList::read(list)?;
        let list = CertRevocationList::from(
            BorrowedCertRevocationList::from_der(list).map_err(|_| NOT_A_LIST_MESSAGE)?,
        );
        let mut signature = ListSignature::UnknownIssuer;
        for (position, authority) in authorities.iter().enumerate() {
            let Ok(authority) = anchor_from_trusted_cert(authority) else { continue };
            if authority.subject.as_ref() == list.issuer() {
                if signed.is_signed_by(&authority) {
                    return Ok(ListSignature::By(position));
                }
                signature = ListSignature::Wrong;
            }
        }
        Ok(signature)
    }
}

struct SignedList<'a> {
    body: &'a [u8],
    algorithm: &'a [u8],
    signature: &'a [u8],
}

impl<'a> SignedList<'a> {
    /// Reads a list that the check of certificates can use.
    fn read(list: &'a [u8]) -> Result<SignedList<'a>, &'static str> {
        OwnedCertRevocationList::from_der(list).map_err(|_| NOT_A_LIST_MESSAGE)?;
        let signed = SignedList::split(list).map_err(|_| NOT_A_LIST_MESSAGE)?;
        if signed.algorithms().next().is_some() { Ok(signed) } else { Err(BAD_ALGORITHM_MESSAGE) }
    }

    fn split(list: &'a [u8]) -> der::Result<SignedList<'a>> {
        let mut parts = SliceReader::new(AnyRef::from_der(list)?.value())?;
        Ok(SignedList {
            body: parts.tlv_bytes()?,
            algorithm: AnyRef::decode(&mut parts)?.value(),
            signature: BitStringRef::decode(&mut parts)?.raw_bytes(),
        })
    }

    /// The accepted algorithms with the list's identifier. The key decides among them.
    fn algorithms(&self) -> impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm> {
        let accepted = signature_algorithms().iter().copied();
        accepted.filter(|algorithm| algorithm.signature_alg_id().as_ref() == self.algorithm)
    }

    fn is_signed_by(&self, authority: &TrustAnchor<'_>) -> bool {
        RawPublicKeyEntity::try_from(&spki_for_anchor(authority)).is_ok_and(|key| {
            self.algorithms()
                .any(|algorithm| key.verify_signature(algorithm, self.body, self.signature).is_ok())
        })
    }
}

/// The time at which a list was issued (`thisUpdate`), since 1970.
pub(super) fn issued_at(list: &[u8]) -> der::Result<Duration> {
    let mut fields = SliceReader::new(AnyRef::from_der(SignedList::split(list)?.body)?.value())?;
    for _field in ["version", "algorithm", "issuer"] {
        fields.tlv_bytes()?;
    }
    Ok(match Tag::peek(&fields)? {
        Tag::UtcTime => UtcTime::decode(&mut fields)?.to_unix_duration(),
        _ => GeneralizedTime::decode(&mut fields)?.to_unix_duration(),
    })
}

/// The revocation lists in a file, of which there is at least one.
pub(super) fn lists_in(file: &[u8]) -> Result<Vec<CertificateRevocationListDer<'static>>, &'static str> {
    // Authorities publish revocation lists in DER, which begins with a sequence. PEM begins with a dash.
    let lists: Vec<CertificateRevocationListDer<'static>> = match file.first() {
        Some(0x30) => vec![file.to_vec().into()],
        _ => CertificateRevocationListDer::pem_slice_iter(file)
            .collect::<Result<_, _>>()
            .map_err(|_| DAMAGED_MESSAGE)?,
    };
    lists.iter().try_for_each(|list| SignedList::read(list).map(drop))?;
    if lists.is_empty() { Err("it is empty") } else { Ok(lists) }
}

/// True if the bytes are exactly one revocation list in DER, with an accepted algorithm.
pub fn is_revocation_list(der: &[u8]) -> bool {
    SignedList::read(der).is_ok()
}
