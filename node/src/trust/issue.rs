//! Issues and revokes certificates, for `gongji cert` and for clusters on one machine.
//!
//! A certificate authority is a folder with five files. `ca.crt` is its certificate, and `ca.key` its secret
//! key. `issued` has a line for each certificate, `keys` has the fingerprint of its key, and `ca.crl` is the
//! revocation list.

use client::proof::tree::sha256;
use client::trust::Name;
use host::clock;
use proto::{Text, text};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DnType, ExtendedKeyUsagePurpose,
    IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData,
    RevokedCertParams, SanType, SerialNumber, SubjectPublicKeyInfo,
};
use state::files;
use std::collections::HashSet;
use std::fmt::{Display, Write as _};
use std::fs::{self, OpenOptions};
use std::io::Write;
use std::ops::Range;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use uuid::Uuid;
use x509_parser::pem::parse_x509_pem;
use x509_parser::prelude::{FromDer, X509CertificationRequest};

/// A day, for the validity of certificates.
pub const DAY: Duration = Duration::from_secs(86_400);
/// The validity period of certificates for tests, demos and benchmarks. It is very long, because they may run
/// with a simulated clock.
fn unlimited_validity() -> Range<SystemTime> {
    // From 2000 to 2100.
    from_unix_seconds(946_684_800)..from_unix_seconds(4_102_444_800)
}

fn from_unix_seconds(seconds: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)
}

/// Six random hexadecimal digits.
fn random_suffix() -> String {
    hex::encode(&Uuid::now_v7().into_bytes()[13..])
}

/// An error with the step that failed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct IssueError(pub Text);

fn error_at_step<E: Display>(step: impl Display) -> impl FnOnce(E) -> IssueError {
    move |cause| IssueError(format!("{step}: {cause}").into())
}

fn read_error(path: impl Display, why: impl Into<Text>) -> IssueError {
    IssueError(text!("read {path}: {why}", path, why.into()))
}

fn write_error(path: &Path, why: impl Display) -> IssueError {
    IssueError(text!("write {path}: {why}", path.display(), Text::from(why.to_string())))
}

/// A validity period that ends `time` from now. It starts an hour ago, to allow for clocks that are slightly
/// behind.
pub fn validity_from_now(time: Duration) -> Range<SystemTime> {
    let now = clock::time_of_day();
    now - Duration::from_secs(3_600)..now + time
}

fn to_date_time(time: SystemTime) -> impl Into<time::OffsetDateTime> {
    time::OffsetDateTime::from(time)
}

/// A certificate authority.
pub struct Authority {
    folder: PathBuf,
    /// The ledger that its certificates are for.
    ledger: String,
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Creates an authority in a folder. Fails if the folder already has an authority, or cannot be written.
    pub fn create(folder: &Path, ledger: &str, valid: Range<SystemTime>) -> Result<Authority, IssueError> {
        let key = new_key()?;
        let mut params = CertificateParams::default();
        // The random digits tell two authorities of the same name apart in errors.
        let name = format!("{ledger} authority {}", random_suffix());
        params.distinguished_name.push(DnType::CommonName, name);
        params.subject_alt_names = vec![uri(&Name::National, ledger)?];
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.not_before = to_date_time(valid.start).into();
        params.not_after = to_date_time(valid.end).into();
        params.serial_number = Some(serial());
        let certificate =
            params.self_signed(&key).map_err(error_at_step("make the authority's certificate"))?.pem();
        fs::create_dir_all(folder).map_err(error_at_step(format!("make {}", folder.display())))?;
        write_new(&folder.join("ca.crt"), 0o666, &certificate)?;
        write_new(&folder.join("ca.key"), 0o600, &key.serialize_pem())?;
        Authority::open(folder)
    }

    /// Opens an authority. Fails if a file is missing or damaged.
    pub fn open(folder: &Path) -> Result<Authority, IssueError> {
        let certificate = read(&folder.join("ca.crt"))?;
        let key = KeyPair::from_pem(&read(&folder.join("ca.key"))?).map_err(error_at_step("read ca.key"))?;
        let ledger = client::trust::ledger_of(&certificate).map_err(|why| read_error("ca.crt", why))?;
        let issuer = Issuer::from_ca_cert_pem(&certificate, key).map_err(error_at_step("read ca.crt"))?;
        Ok(Authority { folder: folder.to_owned(), ledger, certificate, issuer })
    }

    /// The ledger that its certificates are for.
    pub fn ledger(&self) -> &str {
        &self.ledger
    }

    /// The nodes that have ever got a certificate. Fails if the list of certificates cannot be read.
    pub fn certified_nodes(&self) -> Result<std::collections::BTreeSet<u64>, IssueError> {
        let issued = read(&self.folder.join("issued"))?;
        Ok(issued
            .split([' ', ',', '\n'])
            .filter_map(|name| name.strip_prefix("node/")?.parse().ok())
            .collect())
    }

    /// Issues a certificate with these names for a public key. `hosts` are host names and addresses, for
    /// programs that identify a node by them. Fails if the certificate cannot be created, the list of issued
    /// certificates cannot be written, or a certificate of this key was revoked: somebody else may have the
    /// key.
    pub fn issue(
        &self,
        names: &[Name],
        hosts: &[String],
        key: &impl PublicKeyData,
        valid: Range<SystemTime>,
    ) -> Result<String, IssueError> {
        let step = "make the certificate";
        if let Some(serial) = self.revoked_serial(&fingerprint(key))? {
            return Err(IssueError(text!(
                "make the certificate: the certificate {serial} of the same key was revoked, so the holder needs a new key",
                serial
            )));
        }

        let first = names.first().map(Name::to_string).unwrap_or_default();
        let local = ["localhost", "127.0.0.1"].map(str::to_owned);
        let is_node = names.iter().any(|name| matches!(name, Name::Node(_)));
        let hosts: Vec<String> = local.into_iter().filter(|_| is_node).chain(hosts.iter().cloned()).collect();
        let mut params = CertificateParams::new(hosts).map_err(error_at_step(step))?;
        for name in names {
            params.subject_alt_names.push(uri(name, &self.ledger)?);
        }
        params.distinguished_name.push(DnType::CommonName, first);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth];
        params.not_before = to_date_time(valid.start).into();
        params.not_after = to_date_time(valid.end).into();
        let serial = serial();
        params.serial_number = Some(serial.clone());
        params.use_authority_key_identifier_extension = true;
        let certificate = params.signed_by(key, &self.issuer).map_err(error_at_step(step))?;

        let names: Vec<String> = names.iter().map(Name::to_string).collect();
        let until = valid.end.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        let number = hex::encode(serial.to_bytes());
        self.append_line("keys", &format!("{number} {}\n", fingerprint(key)))?;
        self.append_line("issued", &format!("{number} {until} {}\n", names.join(",")))?;
        Ok(certificate.pem())
    }

    /// Adds a line to a file of the authority.
    fn append_line(&self, file: &str, line: &str) -> Result<(), IssueError> {
        let path = self.folder.join(file);
        let file = OpenOptions::new().append(true).create(true).open(&path);
        let written = file.and_then(|mut file| file.write_all(line.as_bytes()));
        written.map_err(|why| write_error(&path, why))
    }

    /// The serial number of a revoked certificate with this key, if there is one. Certificates issued by
    /// gongji's first release are not found, because that release did not record keys.
    fn revoked_serial(&self, fingerprint: &str) -> Result<Option<String>, IssueError> {
        let path = self.folder.join("keys");
        if !path.exists() {
            return Ok(None);
        }
        let keys = read(&path)?;
        let issued = read(&self.folder.join("issued"))?;
        let revoked = issued.lines().filter(|line| line.split(' ').nth(3).is_some());
        let revoked: HashSet<&str> = revoked.filter_map(|line| line.split(' ').next()).collect();
        let mut same =
            keys.lines().filter_map(|line| line.split_once(' ')).filter(|(_, key)| *key == fingerprint);
        Ok(same.find(|(serial, _)| revoked.contains(serial)).map(|(serial, _)| serial.to_owned()))
    }

    /// Revokes all certificates with a name, or only the one with a certain serial number, and writes a new
    /// revocation list. Returns the number of revoked certificates. Fails if the lists cannot be read or
    /// written.
    pub fn revoke(&self, name: &Name, serial: Option<&str>) -> Result<usize, IssueError> {
        let issued = read(&self.folder.join("issued"))?;
        let mut lines: Vec<String> = issued.lines().map(str::to_owned).collect();
        // Nodes up to 0.5.0 keep the newest list. So the new one must be newer than the last one, even if the
        // clock has gone back.
        let last_revocation =
            lines.iter().filter_map(|line| line.split(' ').nth(3)?.parse().ok()).max().map(from_unix_seconds);
        let now = clock::time_of_day()
            .max(last_revocation.map_or(SystemTime::UNIX_EPOCH, |at| at + Duration::from_secs(1)));

        // A line has the serial number, the expiry, the names, and the time of the revocation if there was
        // one.
        let mut revoked = Vec::new();
        let mut count = 0;
        for line in &mut lines {
            let [number, _, names, rest @ ..] = &line.split(' ').collect::<Vec<_>>()[..] else { continue };
            let wanted = serial.is_none_or(|serial| serial == *number);
            let named = wanted && names.split(',').any(|found| found == name.to_string());
            let Ok(number) = u128::from_str_radix(number, 16) else { continue };
            let since = match rest.first().and_then(|seconds| seconds.parse().ok()) {
                Some(seconds) => from_unix_seconds(seconds),
                None if named => {
                    count += 1;
                    now
                }
                None => continue,
            };
            revoked.push(RevokedCertParams {
                serial_number: SerialNumber::from_slice(&number.to_be_bytes()),
                revocation_time: to_date_time(since).into(),
                reason_code: None,
                invalidity_date: None,
            });
            if rest.is_empty() {
                let seconds = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
                _ = write!(line, " {seconds}");
            }
        }

        let number = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_millis() as u64;
        let list = CertificateRevocationListParams {
            this_update: to_date_time(now).into(),
            next_update: to_date_time(now + 30 * DAY).into(),
            crl_number: SerialNumber::from(number),
            issuing_distribution_point: None,
            revoked_certs: revoked,
            key_identifier_method: KeyIdMethod::Sha256,
        };
        let list = list
            .signed_by(&self.issuer)
            .and_then(|list| list.pem())
            .map_err(error_at_step("make the list"))?;
        write(&self.folder.join("issued"), &(lines.join("\n") + "\n"))?;
        write(&self.folder.join("ca.crl"), &list)?;
        Ok(count)
    }
}

fn uri(name: &Name, ledger: &str) -> Result<SanType, IssueError> {
    Ok(SanType::URI(name.uri(ledger).try_into().map_err(error_at_step("write the name"))?))
}

fn new_key() -> Result<KeyPair, IssueError> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(error_at_step("make a key"))
}

fn serial() -> SerialNumber {
    let mut bytes = Uuid::now_v7().into_bytes();
    // The number must be positive and always have the same length.
    bytes[0] = bytes[0] & 0x3f | 0x40;
    SerialNumber::from_slice(&bytes)
}

fn read(path: &Path) -> Result<String, IssueError> {
    fs::read_to_string(path).map_err(|why| read_error(path.display(), why.to_string()))
}

/// Replaces a file as a whole, or not at all.
fn write(path: &Path, text: &str) -> Result<(), IssueError> {
    files::replace(path, text.as_bytes()).map_err(|why| write_error(path, why))
}

/// Creates a file with these access rights.
fn write_new(path: &Path, mode: u32, text: &str) -> Result<(), IssueError> {
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|why| write_error(path, why))
}

/// The fingerprint of a public key, in eight groups that two people can compare by telephone.
pub fn fingerprint(key: &impl PublicKeyData) -> String {
    let hash = sha256(&key.subject_public_key_info());
    hash[..16].chunks(2).map(hex::encode).collect::<Vec<_>>().join(" ")
}

/// Creates a key in a folder, and a request for its certificate. Returns the key's fingerprint. `file` is the
/// name of both files without their extensions. Fails if a key with this name exists, or the folder cannot be
/// written.
pub fn request(folder: &Path, file: &str, name: &Name) -> Result<String, IssueError> {
    fs::create_dir_all(folder).map_err(error_at_step(format!("make {}", folder.display())))?;
    let key = new_key()?;
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name.to_string());
    let request = params.serialize_request(&key).and_then(|request| request.pem());
    let request = request.map_err(error_at_step("make the request"))?;
    write_new(&folder.join(format!("{file}.key")), 0o600, &key.serialize_pem())?;
    write(&folder.join(format!("{file}.csr")), &request)?;
    Ok(fingerprint(&key))
}

/// Reads the public key of a request. The rest of the request is ignored, because its sender can write
/// anything there. Fails if the file is not a request, or is not signed with its key.
pub fn read_request_key(path: &Path) -> Result<SubjectPublicKeyInfo, IssueError> {
    let step = format!("read {}", path.display());
    let text = read(path)?;
    let malformed = || error_at_step(&step)(rcgen::Error::CouldNotParseCertificationRequest);
    let (_, pem) = parse_x509_pem(text.as_bytes()).map_err(|_| malformed())?;
    let (_, request) = X509CertificationRequest::from_der(&pem.contents).map_err(|_| malformed())?;
    let signed = request.verify_signature().map_err(|_| rcgen::Error::InvalidCertificationRequestSignature);
    signed.map_err(error_at_step(&step))?;
    SubjectPublicKeyInfo::from_der(request.certification_request_info.subject_pki.raw)
        .map_err(error_at_step(&step))
}

/// The folder in which [`for_this_machine`] puts the certificates for the roles in the demo.
pub const DEMO_CERT_FOLDER: &str = "story";
const DEMO_CERT_NAMES: [&str; 5] =
    ["staff/320500/clerk", "staff/410100/clerk", "gateway/41", "platform", "auditor"];

/// Creates all certificates for a local cluster, unless they exist: one for each node, in a folder named
/// after its id, a client certificate with all rights, and one for each role in the demo. The authority's key
/// is deleted at the end. `hosts` are additional addresses of the nodes. Fails if the folder cannot be
/// written.
pub fn for_this_machine(folder: &Path, nodes: &[u64], hosts: &[String]) -> Result<(), IssueError> {
    if folder.join("ca.crt").exists() {
        return Ok(());
    }
    let authority_dir = folder.join("authority");
    let authority =
        Authority::create(&authority_dir, &format!("local-{}", random_suffix()), unlimited_validity())?;
    let issue_into = |folder: &Path, file: &str, names: &[Name], hosts: &[String]| {
        let key = new_key()?;
        let certificate = authority.issue(names, hosts, &key, unlimited_validity())?;
        fs::create_dir_all(folder).map_err(error_at_step(format!("make {}", folder.display())))?;
        write_new(&folder.join(format!("{file}.key")), 0o600, &key.serialize_pem())?;
        write(&folder.join(format!("{file}.crt")), &certificate)?;
        write(&folder.join("ca.crt"), &authority.certificate)
    };
    for node in nodes {
        issue_into(&folder.join(node.to_string()), "node", &[Name::Node(*node)], hosts)?;
    }
    for name in DEMO_CERT_NAMES {
        let file = name.replace('/', "-");
        issue_into(&folder.join(DEMO_CERT_FOLDER), &file, &[name.parse().expect("a well-formed name")], &[])?;
    }
    let provinces = ledger::Province::ALL.into_iter().map(Name::Province);
    let operator = Name::Operator { province: None, person: None };
    let others = [Name::National, Name::Platform, Name::Auditor, operator];
    let everybody: Vec<Name> = others.into_iter().chain(provinces).collect();
    issue_into(folder, "client", &everybody, &[])?;
    fs::remove_dir_all(&authority_dir).map_err(error_at_step("forget the authority"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Java's keytool asks for an identifier of the key.
    #[test]
    fn the_extensions_of_a_request_are_ignored() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("device.csr");
        let key = new_key().expect("a key");
        let mut params = CertificateParams::default();
        params.custom_extensions =
            vec![rcgen::CustomExtension::from_oid_content(&[2, 5, 29, 14], vec![4, 1, 7])];
        let request = params.serialize_request(&key).and_then(|request| request.pem()).expect("a request");
        fs::write(&path, request).expect("written");
        assert_eq!(fingerprint(&read_request_key(&path).expect("its key")), fingerprint(&key));
    }

    #[test]
    fn a_key_whose_certificate_was_revoked_gets_no_other() {
        let dir = tempfile::tempdir().expect("a folder");
        let authority = Authority::create(&dir.path().join("ca"), "gongji", validity_from_now(DAY))
            .expect("an authority");
        let name: Name = "operator/32/li.na".parse().expect("a name");
        let ask = |file: &str| {
            request(dir.path(), file, &name).expect("a key");
            read_request_key(&dir.path().join(format!("{file}.csr"))).expect("its request")
        };
        let sign = |key: &SubjectPublicKeyInfo| {
            authority.issue(std::slice::from_ref(&name), &[], key, validity_from_now(DAY))
        };
        let stolen = ask("stolen");
        sign(&stolen).expect("a certificate");
        sign(&stolen).expect("it is renewed");
        assert_eq!(authority.revoke(&name, None).expect("revoked"), 2);
        let refused = sign(&stolen).expect_err("a thief may have the key").to_string();
        assert!(refused.contains("of the same key was revoked"), "{refused}");
        sign(&ask("new")).expect("a new key");
    }
}
