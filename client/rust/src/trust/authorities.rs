//! Certificate authorities, and the names for which they may issue certificates.

use super::Name;
use super::lists::{DAMAGED_MESSAGE, issued_at, lists_in};
use super::problem::{FolderProblem, ProblemKind};
use proto::{Text, text};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, TrustAnchor, UnixTime};
use rustls::{CertificateError, DistinguishedName, OtherError};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use webpki::{
    CertRevocationList, EndEntityCert, ExpirationPolicy, KeyUsage, OwnedCertRevocationList,
    RevocationOptionsBuilder, RevocationReason, UnknownStatusPolicy, VerifiedPath, anchor_from_trusted_cert,
};

/// The authorities that a program trusts, and the certificates that they have revoked.
#[derive(Debug, Default)]
pub struct Authorities {
    /// Authorities for every name.
    national: Vec<TrustAnchor<'static>>,
    /// Authorities for names within one province. They cannot issue certificates for nodes.
    provincial: BTreeMap<u8, Vec<TrustAnchor<'static>>>,
    revoked: Vec<CertRevocationList<'static>>,
    /// The revocation lists as their authorities have signed them.
    lists: Vec<CertificateRevocationListDer<'static>>,
    /// The positions of the lists whose signatures a check has found wrong.
    wrongly_signed: Mutex<BTreeSet<usize>>,
    certificates: Vec<CertificateDer<'static>>,
}

/// The holder of a certificate that was checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Its names.
    pub names: Vec<Name>,
    /// The certificate's serial number, in hexadecimal digits.
    pub serial: String,
    /// The time at which the certificate expires, or an intermediate one before it.
    pub until: SystemTime,
}

impl Holder {
    /// The time for which the certificate is still valid.
    pub fn left(&self) -> Duration {
        self.until.duration_since(SystemTime::now()).unwrap_or_default()
    }
}

/// The reason why a certificate is refused.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub struct CertificateRefused {
    #[source]
    message: Text,
    /// The coarser reason that TLS can report.
    kind: CertificateError,
}

impl CertificateRefused {
    pub(super) fn new(message: impl Into<Text>) -> CertificateRefused {
        CertificateRefused { message: message.into(), kind: CertificateError::ApplicationVerificationFailure }
    }

    /// The reason, with its template.
    pub fn text(&self) -> &Text {
        &self.message
    }

    /// True if the certificate was revoked.
    pub fn is_revoked(&self) -> bool {
        self.kind == CertificateError::Revoked
    }

    /// True if the certificate has only expired, is not valid yet, or was revoked.
    pub fn was_good(&self) -> bool {
        matches!(
            self.kind,
            CertificateError::Revoked | CertificateError::Expired | CertificateError::NotValidYet
        )
    }

    /// The error with the full reason, for this end.
    pub(super) fn into_local_error(self) -> rustls::Error {
        CertificateError::Other(OtherError(Arc::new(self))).into()
    }

    /// The error that TLS reports to the other end.
    pub(super) fn into_alert(self) -> rustls::Error {
        self.kind.into()
    }
}

/// Whose authorities are the anchors of a certificate's path.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Issuer {
    Nation,
    Province,
}

impl Authorities {
    /// The names of the authorities, as TLS sends them.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        let anchors = self.national.iter().chain(self.provincial.values().flatten());
        anchors.map(|anchor| DistinguishedName::in_sequence(&anchor.subject)).collect()
    }

    /// Reads the authorities and the revocation lists from the files of a folder.
    pub(super) fn of(files: &BTreeMap<String, Vec<u8>>) -> Result<Authorities, FolderProblem> {
        let mut authorities = Authorities::default();
        for (name, bytes) in files {
            authorities.add(name, bytes).map_err(|problem| problem.in_file(name))?;
        }
        if authorities.national.is_empty() {
            let text = "ca.crt, the certificate of the authority, is missing or empty";
            return Err(FolderProblem::new(ProblemKind::Authority, text));
        }
        Ok(authorities)
    }

    fn add(&mut self, name: &str, bytes: &[u8]) -> Result<(), FolderProblem> {
        let province =
            name.strip_suffix(".crt").filter(|stem| stem.len() == 2).and_then(|stem| stem.parse().ok());
        let is_list = name.ends_with(".crl");
        let before = self.entry_count();
        if name == "ca.crt" || province.is_some() {
            for certificate in CertificateDer::pem_slice_iter(bytes) {
                let certificate = certificate.map_err(|_| Text::from(DAMAGED_MESSAGE))?;
                let anchor =
                    anchor_from_trusted_cert(&certificate).map_err(|error| Text::of(&error))?.to_owned();
                self.certificates.push(certificate);
                match province {
                    Some(province) => self.provincial.entry(province).or_default().push(anchor),
                    None => self.national.push(anchor),
                }
            }
        } else if is_list {
            for list in lists_in(bytes).map_err(FolderProblem::of_list)? {
                let parsed = OwnedCertRevocationList::from_der(&list).map_err(|error| Text::of(&error))?;
                self.revoked.push(parsed.into());
                self.lists.push(list);
            }
        } else {
            return Ok(());
        }
        // The file may be in the middle of being copied.
        if self.entry_count() == before { Err(Text::from("it is empty").into()) } else { Ok(()) }
    }

    /// The certificates of all authorities.
    pub fn certificates(&self) -> &[CertificateDer<'static>] {
        &self.certificates
    }

    /// The current revocation lists.
    pub fn lists(&self) -> &[CertificateRevocationListDer<'static>] {
        &self.lists
    }

    /// The lists that name a checked certificate, but were not signed by its issuer. An intermediate
    /// authority's key is known only from such a certificate.
    pub fn wrongly_signed_lists(&self) -> Vec<&CertificateRevocationListDer<'static>> {
        let positions = self.wrongly_signed.lock().unwrap_or_else(PoisonError::into_inner);
        positions.iter().map(|position| &self.lists[*position]).collect()
    }

    /// The same authorities with these revocation lists (DER) in the place of their own. Unreadable ones are
    /// left out.
    pub fn with_only_lists<'a>(&self, lists: impl IntoIterator<Item = &'a [u8]>) -> Authorities {
        let read = |der: &[u8]| {
            let list = CertRevocationList::from(OwnedCertRevocationList::from_der(der).ok()?);
            Some((list, CertificateRevocationListDer::from(der.to_vec())))
        };
        let (revoked, lists) = lists.into_iter().filter_map(read).unzip();
        Authorities {
            national: self.national.clone(),
            provincial: self.provincial.clone(),
            certificates: self.certificates.clone(),
            revoked,
            lists,
            wrongly_signed: Mutex::default(),
        }
    }

    fn entry_count(&self) -> usize {
        self.national.len() + self.provincial.values().map(Vec::len).sum::<usize>() + self.revoked.len()
    }

    /// Checks a certificate for a ledger, and returns its holder. `chain` has the certificate, and
    /// the certificates that were sent with it.
    ///
    /// # Errors
    /// The reason why the certificate is refused.
    pub fn check(
        &self,
        ledger: &str,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Result<Holder, CertificateRefused> {
        self.check_at(ledger, chain, now, usage, |_, _| false)
    }

    /// Checks a certificate like [`check`](Authorities::check), but ignores a list's revocation of it if
    /// `is_excused` returns true.
    fn check_at(
        &self,
        ledger: &str,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
        is_excused: impl Fn(&CertRevocationList<'_>, &EndEntityCert<'_>) -> bool,
    ) -> Result<Holder, CertificateRefused> {
        let (certificate, others) =
            chain.split_first().ok_or_else(|| CertificateRefused::new("no certificate was shown"))?;
        let end_entity = EndEntityCert::try_from(certificate)
            .map_err(|error| CertificateRefused::new(error.to_string()))?;
        let names = names_of(&end_entity, ledger)?;

        // A province's authority may only issue certificates for that province, even if the
        // national authority has signed it.
        let not_through_a_province = |path: &VerifiedPath<'_>| {
            let is_provincial =
                path.intermediate_certificates().any(|certificate| self.is_provincial(&certificate.der()));
            if is_provincial { Err(webpki::Error::UnknownIssuer) } else { Ok(()) }
        };
        // Returns the certificates between this one and its authority.
        let verify = |issuer: Issuer,
                      anchors: &[TrustAnchor<'static>],
                      others: &[CertificateDer<'_>],
                      now,
                      list: Option<&CertRevocationList<'_>>|
         -> Result<Vec<CertificateDer<'static>>, webpki::Error> {
            let lists: Vec<_> = list.into_iter().collect();
            // An outdated revocation list still counts, because a forgotten renewal must not stop
            // the cluster.
            let revocation = RevocationOptionsBuilder::new(&lists).ok().map(|options| {
                let options = options.with_status_policy(UnknownStatusPolicy::Allow);
                options.with_expiration_policy(ExpirationPolicy::Ignore).build()
            });
            let algorithms = super::crypto::signature_algorithms();
            let limit: &dyn Fn(&VerifiedPath<'_>) -> Result<(), webpki::Error> = &not_through_a_province;
            let limit = (issuer == Issuer::Nation).then_some(limit);
            let path =
                end_entity.verify_for_usage(algorithms, anchors, others, now, usage, revocation, limit)?;
            Ok(path.intermediate_certificates().map(|certificate| certificate.der().into_owned()).collect())
        };

        // A province's authority may issue a certificate if all its names are in that province.
        let province =
            names[0].province().filter(|first| names.iter().all(|name| name.province() == Some(*first)));
        let provincial = province.and_then(|province| self.provincial.get(&province));
        let by_nation = verify(Issuer::Nation, &self.national, others, now, None);
        let (issuer, anchors, intermediates) = match (by_nation, provincial) {
            (Ok(intermediates), _) => (Issuer::Nation, &self.national, intermediates),
            (Err(error), None) => return Err(self.refusal(&error, &end_entity)),
            (Err(_), Some(anchors)) => {
                let intermediates = verify(Issuer::Province, anchors, others, now, None);
                (Issuer::Province, anchors, intermediates.map_err(|error| self.refusal(&error, &end_entity))?)
            }
        };

        // Each list is checked by itself, because a list of another authority says nothing here.
        // Only the certificates in the verified path are checked. Otherwise, an attacker could add
        // others and hide behind their errors.
        let is_revoked = |position, list| match verify(issuer, anchors, &intermediates, now, Some(list)) {
            Err(webpki::Error::CertRevoked) => !is_excused(list, &end_entity),
            Err(
                webpki::Error::InvalidCrlSignatureForPublicKey
                | webpki::Error::UnsupportedCrlSignatureAlgorithmForPublicKeyContext(_),
            ) => {
                self.wrongly_signed.lock().unwrap_or_else(PoisonError::into_inner).insert(position);
                false
            }
            _ => false,
        };
        let issuers =
            intermediates.iter().filter_map(|der| Some(EndEntityCert::try_from(der).ok()?.serial().to_vec()));
        let serials: Vec<Vec<u8>> = issuers.chain([end_entity.serial().to_vec()]).collect();
        let is_lifted = |position| {
            self.lists_lifting_suspension(position, &serials)
                .any(|later| verify(issuer, anchors, &intermediates, now, Some(later)).is_ok())
        };
        let mut naming = self.revoked.iter().enumerate().filter(|(_, list)| lists_any_serial(list, &serials));
        if naming.any(|(position, list)| is_revoked(position, list) && !is_lifted(position)) {
            return Err(self.refusal(&webpki::Error::CertRevoked, &end_entity));
        }

        // The library reveals the expiry only in an error, so the certificate is verified for a time after
        // the end of every certificate.
        let far_future = UnixTime::since_unix_epoch(Duration::from_secs(u64::from(u32::MAX) * 64));
        let mut until = match verify(issuer, anchors, &intermediates, far_future, None) {
            Err(webpki::Error::CertExpired { not_after, .. }) => not_after.as_secs(),
            _ => u64::from(u32::MAX),
        };
        for _ in &intermediates {
            let last_moment = UnixTime::since_unix_epoch(Duration::from_secs(until));
            match verify(issuer, anchors, &intermediates, last_moment, None) {
                Err(webpki::Error::CertExpired { not_after, .. }) => until = not_after.as_secs(),
                _ => break,
            }
        }
        let serial = hex::encode(end_entity.serial());
        Ok(Holder { names, serial, until: SystemTime::UNIX_EPOCH + Duration::from_secs(until) })
    }

    /// The lists that lift a suspension: if the list at `position` has only suspended these certificates
    /// (`certificateHold`), its issuer's later lists that omit them. The caller must verify these lists.
    fn lists_lifting_suspension(
        &self,
        position: usize,
        serials: &[Vec<u8>],
    ) -> impl Iterator<Item = &CertRevocationList<'static>> {
        let list = &self.revoked[position];
        let mut entries = serials.iter().filter_map(|serial| list.find_serial(serial).ok()?);
        let is_hold = entries.all(|entry| entry.reason_code == Some(RevocationReason::CertificateHold));
        let held_at = issued_at(&self.lists[position]).ok().filter(|_| is_hold);
        self.revoked.iter().zip(&self.lists).filter_map(move |(other, der)| {
            let is_later = held_at? < issued_at(der).ok()?;
            let has_same_scope = other.issuer() == list.issuer()
                && other.issuing_distribution_point() == list.issuing_distribution_point();
            (is_later && has_same_scope && !lists_any_serial(other, serials)).then_some(other)
        })
    }

    /// Checks the signature of a text at some moment, and the certificate of its key. Returns the
    /// certificate's holder.
    ///
    /// # Errors
    /// The reason why the certificate or the signature is refused.
    pub fn check_signature(
        &self,
        ledger: &str,
        chain: &[CertificateDer<'_>],
        (text, signature): (&[u8], &[u8]),
        time: SystemTime,
    ) -> Result<Holder, CertificateRefused> {
        let time = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        // Signatures from before the revocation are still good.
        let is_revoked_later = |list: &CertRevocationList<'_>, end_entity: &EndEntityCert<'_>| {
            let entry = list.find_serial(end_entity.serial());
            matches!(entry, Ok(Some(entry)) if entry.revocation_date.as_secs() > time.as_secs())
        };
        let moment = UnixTime::since_unix_epoch(time);
        let holder = self.check_at(ledger, chain, moment, KeyUsage::client_auth(), is_revoked_later)?;
        let is_valid =
            chain.first().and_then(|first| EndEntityCert::try_from(first).ok()).is_some_and(|end_entity| {
                super::crypto::signature_algorithms()
                    .iter()
                    .any(|algorithm| end_entity.verify_signature(*algorithm, text, signature).is_ok())
            });
        if is_valid { Ok(holder) } else { Err(CertificateRefused::new("its signature is wrong")) }
    }

    /// True for the certificate of an authority that is trusted for one province only.
    fn is_provincial(&self, certificate: &CertificateDer<'_>) -> bool {
        let key = anchor_from_trusted_cert(certificate).map(|anchor| anchor.subject_public_key_info.to_vec());
        let mut provincial = self.provincial.values().flatten();
        key.is_ok_and(|key| provincial.any(|anchor| anchor.subject_public_key_info.as_ref() == key))
    }

    fn refusal(&self, error: &webpki::Error, certificate: &EndEntityCert<'_>) -> CertificateRefused {
        let (message, kind) = match error {
            webpki::Error::UnknownIssuer => {
                let trusted = self.national.iter().chain(self.provincial.values().flatten());
                let trusted: Vec<String> = trusted.map(|anchor| common_name(&anchor.subject)).collect();
                let issuer = common_name(certificate.issuer());
                let message = text!(
                    "it was issued by {issuer}; the authorities trusted here are {}",
                    issuer,
                    trusted.join(", ")
                );
                (message, CertificateError::UnknownIssuer)
            }
            webpki::Error::CertExpired { .. } => ("it has expired".into(), CertificateError::Expired),
            webpki::Error::CertNotValidYet { .. } => {
                ("it is not valid yet: are the clocks right?".into(), CertificateError::NotValidYet)
            }
            webpki::Error::CertRevoked => ("it was revoked".into(), CertificateError::Revoked),
            other => (other.to_string().into(), CertificateError::BadSignature),
        };
        CertificateRefused { message, kind }
    }
}

fn lists_any_serial(list: &CertRevocationList<'_>, serials: &[Vec<u8>]) -> bool {
    serials.iter().any(|serial| !matches!(list.find_serial(serial), Ok(None)))
}

/// The names of a certificate. There is at least one.
fn names_of(certificate: &EndEntityCert<'_>, ledger: &str) -> Result<Vec<Name>, CertificateRefused> {
    let mut names = Vec::new();
    for uri in certificate.valid_uri_names() {
        let (named_ledger, name) = Name::of_uri(uri)
            .ok_or_else(|| CertificateRefused::new(text!("{uri:?} does not name a ledger", uri)))?;
        if named_ledger != ledger {
            return Err(CertificateRefused::new(text!(
                "it belongs to the ledger {of:?}, not to {ledger:?}",
                named_ledger,
                ledger
            )));
        }
        names.push(name);
    }
    match names.as_slice() {
        [] => Err(CertificateRefused::new("it has no name: gongji cert show prints the expected one")),
        // A node speaks for the clients whose transactions it forwards, so it must not have another role.
        [_, _, ..] if names.iter().any(|name| matches!(name, Name::Node(_))) => {
            Err(CertificateRefused::new("a node's certificate has one name only"))
        }
        _ => Ok(names),
    }
}

/// The ledger of a certificate, and its names.
pub(super) fn own_names(certificate: &CertificateDer<'_>) -> Result<(String, Vec<Name>), Text> {
    let end_entity = EndEntityCert::try_from(certificate).map_err(|error| error.to_string())?;
    let first = end_entity.valid_uri_names().next().and_then(Name::of_uri);
    let ledger = first
        .map(|(ledger, _)| ledger.to_owned())
        .ok_or("it has no name like spiffe://LEDGER/province/32")?;
    let names = names_of(&end_entity, &ledger).map_err(|refused| refused.message)?;
    Ok((ledger, names))
}

/// Returns the ledger of an authority's certificate in PEM.
///
/// # Errors
/// The text is not a certificate, or names no ledger.
pub fn ledger_of(pem: &str) -> Result<String, Text> {
    let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).map_err(|error| error.to_string())?;
    own_names(&certificate).map(|(ledger, _)| ledger)
}

/// The name of the authority that issued a certificate, for messages.
pub(super) fn issuer_of(certificate: &CertificateDer<'_>) -> String {
    EndEntityCert::try_from(certificate)
        .map_or_else(|error| error.to_string(), |end_entity| common_name(end_entity.issuer()))
}

/// The common name (CN) in a distinguished name, for messages.
fn common_name(distinguished: &[u8]) -> String {
    // The object identifier 2.5.4.3. A tag, a length and the text follow.
    const COMMON_NAME_OID: [u8; 5] = [0x06, 0x03, 0x55, 0x04, 0x03];
    let text = distinguished
        .windows(COMMON_NAME_OID.len())
        .position(|part| part == COMMON_NAME_OID)
        .and_then(|at| {
            let [_tag, length, text @ ..] = distinguished.get(at + COMMON_NAME_OID.len()..)? else {
                return None;
            };
            text.get(..usize::from(*length))
        });
    text.map_or_else(
        || "an authority without a name".to_owned(),
        |text| format!("{:?}", String::from_utf8_lossy(text)),
    )
}
