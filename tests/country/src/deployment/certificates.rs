//! The national authority, which gives each role a certificate of its own, and those of the provinces'
//! servers and staff.

use client::trust::Name;
use node::trust::issue::{self, Authority};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The national key for persons' ids.
pub const PERSON_KEY: &str = "a-made-up-key-for-the-persons-of-this-test";

const VALIDITY: Duration = Duration::from_secs(365 * 86_400);

/// The files of a certificate and its key.
#[derive(Clone, Debug)]
pub struct KeyPair {
    pub cert_file: PathBuf,
    pub key_file: PathBuf,
}

impl KeyPair {
    fn at(stem: &Path) -> KeyPair {
        KeyPair { cert_file: stem.with_extension("crt"), key_file: stem.with_extension("key") }
    }

    /// The certificate of a client of the ledger, in its folder.
    pub fn of_client(folder: &Path) -> KeyPair {
        KeyPair::at(&folder.join("client"))
    }

    /// Makes a certificate for this machine, which the other end of its connections pins.
    pub fn self_signed(stem: &Path) -> KeyPair {
        let signing_key = new_key();
        let params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("an address");
        let made = rcgen::CertifiedKey {
            cert: params.self_signed(&signing_key).expect("a certificate"),
            signing_key,
        };
        let files = KeyPair::at(stem);
        fs::write(&files.cert_file, made.cert.pem()).expect("written");
        write_secret(&files.key_file, &made.signing_key.serialize_pem());
        files
    }
}

/// An agency's own authority for its staff. The nodes do not know it.
pub struct StaffAuthority {
    folder: PathBuf,
    issuer: CertifiedIssuer<'static, rcgen::KeyPair>,
}

impl StaffAuthority {
    pub fn create(folder: &Path) -> StaffAuthority {
        let mut params = named("staff authority");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, new_key());
        let authority = StaffAuthority { folder: folder.to_owned(), issuer: issuer.expect("an authority") };
        fs::write(authority.ca_file(), authority.issuer.pem()).expect("written");
        authority
    }

    pub fn ca_file(&self) -> PathBuf {
        self.folder.join("staff-ca.crt")
    }

    /// Makes a personal certificate.
    pub fn issue(&self, login: &str) -> KeyPair {
        let mut params = named(login);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        let key = new_key();
        let files = KeyPair::at(&self.folder.join(login.replace('.', "-")));
        fs::write(&files.cert_file, params.signed_by(&key, &self.issuer).expect("issued").pem())
            .expect("written");
        write_secret(&files.key_file, &key.serialize_pem());
        files
    }
}

fn named(common_name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params
}

/// Writes a file that only its owner can read.
pub fn write_secret(file: &Path, secret: &str) {
    use std::os::unix::fs::PermissionsExt;
    fs::write(file, secret).expect("written");
    fs::set_permissions(file, fs::Permissions::from_mode(0o600)).expect("the owner may change the mode");
}

#[derive(Clone, Debug)]
pub struct Certificates {
    root: PathBuf,
}

impl Certificates {
    /// Makes the authority, and the operator's certificate where the cluster looks for it.
    pub fn create(root: &Path) -> Certificates {
        Authority::create(&root.join("authority"), "gongji", issue::validity_from_now(VALIDITY))
            .expect("an authority");
        let certificates = Certificates { root: root.to_owned() };
        certificates.issue(&root.join("certs"), "client", "operator", &[]);
        certificates
    }

    pub fn issue_for_node(&self, node: u64, host: &str) {
        self.issue(&self.root.join(format!("certs/{node}")), "node", &format!("node/{node}"), &[host.into()]);
    }

    /// The folder that has the certificate with a name, such as `gateway/32`, and no other.
    pub fn folder_of(&self, name: &str) -> PathBuf {
        let folder = self.root.join("roles").join(name);
        if !folder.exists() {
            self.issue(&folder, "client", name, &[]);
        }
        folder
    }

    /// The serial number of the certificate with a name, from the authority's own list.
    pub fn serial_of(&self, name: &str) -> String {
        let issued = fs::read_to_string(self.root.join("authority/issued")).expect("the list");
        let line = issued.lines().find(|line| line.split_whitespace().any(|word| word == name));
        line.and_then(|line| line.split_whitespace().next()).expect("it was issued").to_owned()
    }

    fn issue(&self, folder: &Path, file: &str, name: &str, hosts: &[String]) {
        let name: Name = name.parse().expect("a name");
        issue::request(folder, file, &name).expect("a key");
        let key = issue::read_request_key(&folder.join(file).with_extension("csr")).expect("a request");
        let authority = Authority::open(&self.root.join("authority")).expect("the authority");
        let certificate = authority.issue(&[name], hosts, &key, issue::validity_from_now(VALIDITY));
        fs::write(folder.join(file).with_extension("crt"), certificate.expect("issued")).expect("written");
        fs::copy(self.root.join("authority/ca.crt"), folder.join("ca.crt")).expect("copied");
    }
}

/// P-256, like the keys of `gongji cert`. The library's default, P-384, would dominate the benchmark's
/// handshakes.
fn new_key() -> rcgen::KeyPair {
    rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key")
}
