//! An agency's own authority, which issues certificates to its staff, its proxy and its desk.

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DnType, IsCa,
    KeyIdMethod, KeyPair, RevocationReason, RevokedCertParams, SerialNumber, date_time_ymd,
};
use std::fs;
use std::path::{Path, PathBuf};

/// The last year of a certificate that is valid.
const FAR_YEAR: i32 = 2999;

/// An authority whose files begin with its name: `NAME.crt`, `NAME.crl`, and `NAME-HOLDER.crt` with its key.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    prefix: String,
}

impl Authority {
    pub fn new(folder: &Path, name: &str) -> Authority {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        parameters.distinguished_name.push(DnType::CommonName, name);
        let issuer = CertifiedIssuer::self_signed(parameters, KeyPair::generate().expect("a key"));
        let authority =
            Authority { issuer: issuer.expect("signed"), prefix: folder.join(name).display().to_string() };
        authority.write(".crt", &authority.issuer.pem());
        authority.revoke(&[]);
        authority
    }

    /// Issues a certificate, which also fits a server at 127.0.0.1. Returns its file.
    pub fn issue(&self, common_name: &str) -> PathBuf {
        self.issue_until(common_name, FAR_YEAR)
    }

    pub fn issue_until(&self, common_name: &str, year: i32) -> PathBuf {
        let mut parameters = CertificateParams::new(["127.0.0.1".to_owned()]).expect("an address");
        parameters.distinguished_name.push(DnType::CommonName, common_name);
        parameters.serial_number = Some(serial_of(common_name));
        parameters.not_after = date_time_ymd(year, 1, 1);
        let key = KeyPair::generate().expect("a key");
        self.write(&format!("-{common_name}.key"), &key.serialize_pem());
        let certificate = parameters.signed_by(&key, &self.issuer).expect("signed");
        self.write(&format!("-{common_name}.crt"), &certificate.pem())
    }

    /// Writes a list that revokes the certificates with these common names.
    pub fn revoke(&self, common_names: &[&str]) {
        self.publish(2020, None, common_names);
    }

    /// Writes a list of a year that only suspends them.
    pub fn hold(&self, year: i32, common_names: &[&str]) {
        self.publish(year, Some(RevocationReason::CertificateHold), common_names);
    }

    fn publish(&self, year: i32, reason_code: Option<RevocationReason>, common_names: &[&str]) {
        let past = date_time_ymd(year, 1, 1);
        let revoked = |common_name: &&str| RevokedCertParams {
            serial_number: serial_of(common_name),
            revocation_time: past,
            reason_code,
            invalidity_date: None,
        };
        let list = CertificateRevocationListParams {
            this_update: past,
            next_update: date_time_ymd(FAR_YEAR, 1, 1),
            crl_number: SerialNumber::from(1),
            issuing_distribution_point: None,
            revoked_certs: common_names.iter().map(revoked).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        self.write(".crl", &list.signed_by(&self.issuer).and_then(|list| list.pem()).expect("signed"));
    }

    fn write(&self, ending: &str, text: &str) -> PathBuf {
        let path = PathBuf::from(format!("{}{ending}", self.prefix));
        fs::write(&path, text).expect("written");
        path
    }
}

fn serial_of(common_name: &str) -> SerialNumber {
    SerialNumber::from(u64::from(crc32fast::hash(common_name.as_bytes())))
}
