//! A set of revoked certificates that only grows.
//!
//! Revocations are stored as the lists that their authority has signed, so that no node can forge one. A list
//! is added if it revokes something new, and dropped once other lists contain all its revocations. Its date
//! and number do not matter.
//!
//! A suspension (`certificateHold`, here a *hold*) is not a revocation: it lasts until a later list of the
//! same issuer omits it. So an issuer's newest list is also added if it contains or lifts holds, and it is
//! never dropped.
//!
//! The key of an intermediate authority arrives only with a client's certificate, so its lists cannot be
//! verified here. Two such lists are kept for each revocation, in case one is damaged. They have lower
//! limits, so that they cannot crowd out verified lists.

use client::trust::{Authorities, ListSignature};
use std::collections::{BTreeSet, HashMap};
use x509_parser::oid_registry::{
    OID_X509_EXT_AUTHORITY_KEY_IDENTIFIER, OID_X509_EXT_ISSUER_DISTRIBUTION_POINT,
};
use x509_parser::prelude::{CertificateRevocationList, FromDer, ReasonCode, X509Certificate};

/// The maximum number of lists that are read from another node, or from the ledger.
const MAX_LISTS: usize = 1_024;
/// The maximum number of lists that cannot be verified, and their maximum size together.
const MAX_UNVERIFIED_LISTS: usize = 128;
const MAX_UNVERIFIED_BYTES: usize = 2 << 20;

/// What is known of a list's signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SignatureStatus {
    Verified,
    /// No trusted authority has the name of its issuer.
    UnknownIssuer,
    /// A trusted authority has the issuer's name, but did not sign the list.
    Wrong,
}

/// A hash of the issuer, the serial number and the time of a revocation. The time decides which sender
/// signatures stay valid.
type Revocation = [u8; 32];

#[derive(Debug)]
pub(super) struct ParsedRevocationList {
    der: Vec<u8>,
    pub signature: SignatureStatus,
    /// The issuer's name, for messages.
    pub issuer_name: String,
    /// The issuer's name and key, and the part of its certificates that the list covers.
    scope: Vec<u8>,
    /// The time of issue, in seconds since 1970.
    issued: i64,
    revocations: BTreeSet<Revocation>,
    has_holds: bool,
}

impl ParsedRevocationList {
    /// Parses a DER-encoded list. None if certificate verification cannot use it.
    pub fn read(der: &[u8], authorities: &Authorities) -> Option<ParsedRevocationList> {
        let trusted = authorities.certificates();
        let (signature, signer) = match ListSignature::of(der, trusted).ok()? {
            ListSignature::By(signer) => {
                (SignatureStatus::Verified, Some(X509Certificate::from_der(&trusted[signer]).ok()?.1))
            }
            ListSignature::UnknownIssuer => (SignatureStatus::UnknownIssuer, None),
            ListSignature::Wrong => (SignatureStatus::Wrong, None),
        };

        let (_, list) = CertificateRevocationList::from_der(der).ok()?;
        let extension = |id| list.extensions().iter().find(|found| found.oid == id).map(|found| found.value);
        let scope = ledger::codec::encode(&(
            list.issuer().as_raw(),
            signer.as_ref().map(|signer| signer.public_key().raw),
            extension(OID_X509_EXT_AUTHORITY_KEY_IDENTIFIER),
            extension(OID_X509_EXT_ISSUER_DISTRIBUTION_POINT),
        ));
        let (holds, revoked): (Vec<_>, Vec<_>) = list
            .iter_revoked_certificates()
            .partition(|entry| matches!(entry.reason_code(), Some((_, ReasonCode::CertificateHold))));
        let revocations = revoked.into_iter().map(|revoked| {
            let time = revoked.revocation_date.timestamp().to_be_bytes();
            blake3::hash(&[&scope[..], &time, revoked.raw_serial()].concat()).into()
        });
        Some(ParsedRevocationList {
            der: der.to_vec(),
            signature,
            issuer_name: list.issuer().to_string(),
            issued: list.last_update().timestamp(),
            revocations: revocations.collect(),
            has_holds: !holds.is_empty(),
            scope,
        })
    }

    /// How many lists to keep for each revocation: one if this list is verified, otherwise two.
    fn copies_per_revocation(&self) -> usize {
        if self.signature == SignatureStatus::Verified { 1 } else { 2 }
    }
}

#[derive(Debug, Default)]
pub(super) struct RevocationSet {
    /// In the order in which they were added.
    lists: Vec<ParsedRevocationList>,
    /// The number of lists with each revocation.
    copies: HashMap<Revocation, usize>,
}

impl RevocationSet {
    /// Parses concatenated lists into a set. Redundant lists are kept, because another node may trust more
    /// authorities.
    pub fn of(lists: &[u8], authorities: &Authorities) -> RevocationSet {
        let mut set = RevocationSet::default();
        split_lists(lists)
            .filter_map(|der| ParsedRevocationList::read(der, authorities))
            .for_each(|list| set.push(list));
        set
    }

    /// Adds the revocations of a list. Returns true if the set has changed.
    pub fn add(&mut self, list: ParsedRevocationList) -> bool {
        let is_new =
            !self.covers_revocations(&list, list.copies_per_revocation()) || self.changes_holds(&list);
        if !is_new || self.lists().any(|der| der == list.der) || !self.has_room_for(&list) {
            return false;
        }
        self.push(list);
        while let Some(redundant) = self.lists.iter().position(|list| {
            self.covers_revocations(list, list.copies_per_revocation() + 1) && self.is_superseded(list)
        }) {
            for revocation in self.lists.remove(redundant).revocations {
                self.copies.entry(revocation).and_modify(|count| *count -= 1);
            }
        }
        true
    }

    /// True if the set already has this list, or all its revocations and its changes to holds.
    pub fn contains(&self, list: &ParsedRevocationList) -> bool {
        self.lists().any(|der| der == list.der)
            || (self.covers_revocations(list, 1) && !self.changes_holds(list))
    }

    /// The lists in DER.
    pub fn lists(&self) -> impl Iterator<Item = &[u8]> {
        self.lists.iter().map(|list| &list.der[..])
    }

    /// The lists one after the other.
    pub fn concatenated(&self) -> Vec<u8> {
        self.lists().flatten().copied().collect()
    }

    fn push(&mut self, list: ParsedRevocationList) {
        for revocation in &list.revocations {
            *self.copies.entry(*revocation).or_default() += 1;
        }
        self.lists.push(list);
    }

    /// The other lists with the same scope.
    fn lists_with_same_scope(
        &self,
        list: &ParsedRevocationList,
    ) -> impl Iterator<Item = &ParsedRevocationList> {
        self.lists.iter().filter(|other| other.scope == list.scope && other.der != list.der)
    }

    /// True if enough newer lists of the same scope replace this list's holds. A list without holds is also
    /// superseded by equally new lists.
    fn is_superseded(&self, list: &ParsedRevocationList) -> bool {
        let supersedes = |other: &&ParsedRevocationList| {
            other.issued > list.issued || (other.issued == list.issued && !list.has_holds)
        };
        self.lists_with_same_scope(list).filter(supersedes).count() >= list.copies_per_revocation()
    }

    /// True if the list is not superseded, and contains holds or may lift those of an older list.
    fn changes_holds(&self, list: &ParsedRevocationList) -> bool {
        let is_lifted = |other: &ParsedRevocationList| {
            other.has_holds && other.issued < list.issued && !self.is_superseded(other)
        };
        !self.is_superseded(list) && (list.has_holds || self.lists_with_same_scope(list).any(is_lifted))
    }

    fn covers_revocations(&self, list: &ParsedRevocationList, count: usize) -> bool {
        list.revocations.iter().all(|revocation| self.copies.get(revocation) >= Some(&count))
    }

    fn has_room_for(&self, list: &ParsedRevocationList) -> bool {
        if list.signature == SignatureStatus::Verified {
            return self.lists.len() < MAX_LISTS;
        }
        let unverified =
            self.lists.iter().chain([list]).filter(|list| list.signature != SignatureStatus::Verified);
        self.lists.len() < MAX_LISTS
            && unverified.clone().count() <= MAX_UNVERIFIED_LISTS
            && unverified.map(|list| list.der.len()).sum::<usize>() <= MAX_UNVERIFIED_BYTES
    }
}

/// Splits concatenated DER-encoded lists.
pub(super) fn split_lists(mut lists: &[u8]) -> impl Iterator<Item = &[u8]> {
    let next = move || {
        let (rest, _) = CertificateRevocationList::from_der(lists).ok()?;
        let list = &lists[..lists.len() - rest.len()];
        lists = rest;
        Some(list)
    };
    std::iter::from_fn(next).take(MAX_LISTS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trust::issue::{Authority, DAY, validity_from_now};
    use std::time::SystemTime;

    struct Issuer(tempfile::TempDir);

    impl Issuer {
        fn new() -> Issuer {
            let folder = tempfile::tempdir().expect("a folder");
            Authority::create(folder.path(), "gongji", validity_from_now(DAY)).expect("an authority");
            Issuer(folder)
        }

        /// A list with the serial numbers that are bits of `serials`.
        fn list(&self, serials: u64) -> Vec<u8> {
            self.list_on(0, serials, 0)
        }

        /// The same from a day after 1970, which also suspends the serial numbers in `held`.
        fn list_on(&self, day: u32, serials: u64, held: u64) -> Vec<u8> {
            let read = |name| std::fs::read_to_string(self.0.path().join(name)).expect("a file");
            let key = rcgen::KeyPair::from_pem(&read("ca.key")).expect("a key");
            let issuer = rcgen::Issuer::from_ca_cert_pem(&read("ca.crt"), key).expect("an authority");
            let revoked = (0..8).map(|bit| 1_u64 << bit).filter(|serial| (serials | held) & serial != 0);
            let revoked = revoked.map(|serial| rcgen::RevokedCertParams {
                serial_number: serial.into(),
                revocation_time: SystemTime::UNIX_EPOCH.into(),
                reason_code: (held & serial != 0).then_some(rcgen::RevocationReason::CertificateHold),
                invalidity_date: None,
            });
            let list = rcgen::CertificateRevocationListParams {
                this_update: (SystemTime::UNIX_EPOCH + day * DAY).into(),
                next_update: (host::clock::time_of_day() + DAY).into(),
                crl_number: 1.into(),
                issuing_distribution_point: None,
                revoked_certs: revoked.collect(),
                key_identifier_method: rcgen::KeyIdMethod::Sha256,
            };
            list.signed_by(&issuer).expect("a list").der().to_vec()
        }
    }

    fn serials_in<'a>(lists: impl Iterator<Item = &'a [u8]>) -> u64 {
        let lists: Vec<_> =
            lists.map(|der| CertificateRevocationList::from_der(der).expect("a list").1).collect();
        let revoked = lists.iter().flat_map(|list| list.iter_revoked_certificates());
        revoked.fold(0, |all, revoked| all | u64::try_from(revoked.serial()).expect("a small number"))
    }

    #[test]
    fn no_order_of_lists_lifts_a_revocation_even_with_a_damaged_one_among_them() {
        let issuer = Issuer::new();
        let mut lists: Vec<Vec<u8>> = (0..8).map(|serials| issuer.list(serials)).collect();
        let mut damaged = issuer.list(7);
        *damaged.last_mut().expect("a signature") ^= 1;
        lists.push(damaged.clone());
        for authorities in [Authorities::open(issuer.0.path()).expect("trusted"), Authorities::default()] {
            for order in 0..lists.len().pow(3) {
                let given = [order % 9, order / 9 % 9, order / 81].map(|number| &lists[number][..]);
                let mut set = RevocationSet::default();
                for der in given {
                    set.add(ParsedRevocationList::read(der, &authorities).expect("a list"));
                }
                let is_intact = |der: &&[u8]| *der != damaged;
                let expected = serials_in(given.into_iter().filter(is_intact));
                assert_eq!(serials_in(set.lists().filter(is_intact)), expected, "order {order}");
            }
        }
    }

    #[test]
    fn the_list_that_lifts_a_hold_is_kept_in_any_order_and_the_next_one_is_not_needed() {
        let issuer = Issuer::new();
        let trusted = Authorities::open(issuer.0.path()).expect("trusted");
        let read = |der: &[u8]| ParsedRevocationList::read(der, &trusted).expect("a list");
        // The first list stays needed for a revocation that the second one lacks.
        let holding = issuer.list_on(1, 1 | 2, 4);
        let lifting = issuer.list_on(2, 1, 0);
        for order in [[&holding, &lifting], [&lifting, &holding]] {
            let mut set = RevocationSet::default();
            assert!(order.iter().all(|der| set.add(read(der))));
            assert!(set.lists().any(|der| der == lifting));
            assert!(!set.add(read(&issuer.list_on(0, 0, 8))), "an older hold is over");
            assert!(!set.add(read(&issuer.list_on(3, 1, 0))));
            assert!(set.add(read(&issuer.list_on(4, 1, 4))), "a new hold counts");
        }
    }

    #[test]
    fn growing_and_reissued_lists_do_not_pile_up() {
        let issuer = Issuer::new();
        let trusted = Authorities::open(issuer.0.path()).expect("trusted");
        for (authorities, kept) in [(trusted, 1), (Authorities::default(), 2)] {
            let mut set = RevocationSet::default();
            for serials in [0, 1, 3, 7, 15, 15, 15, 15] {
                set.add(ParsedRevocationList::read(&issuer.list(serials), &authorities).expect("a list"));
            }
            assert_eq!(set.lists().count(), kept);
            assert!(!set.add(ParsedRevocationList::read(&issuer.list(3), &authorities).expect("a list")));
        }
    }
}
