//! The certificate of this node.

use super::revocations::{RECEIVED_LISTS_FOLDER, Revocations};
use client::trust::{CertificateRefused, Holder, Keyring, Name, NodeConnector, Purpose};
use host::NodeId;
use host::fault::Fault;
use proto::{Text, text};
use std::path::Path;
use std::time::{Duration, SystemTime};
use tonic::transport::{Channel, Endpoint};
use x509_parser::prelude::{FromDer, X509Certificate};

/// The last part of a certificate's life, in which the node warns that it must be renewed.
const EXPIRY_WARNING_PERIOD: Duration = Duration::from_secs(30 * 86_400);

/// The certificate of this node.
#[derive(Debug)]
pub(crate) struct Certificate {
    node: NodeId,
    keyring: Keyring,
    pub revocations: Revocations,
}

impl Certificate {
    /// Checks that a certificate names this node, and that others will accept it. Fails if the certificate is
    /// not for this node, or no trusted authority has issued it.
    pub(crate) fn open(keyring: &Keyring, node: NodeId, data_dir: &Path) -> Result<Certificate, Fault> {
        let received_dir = data_dir.join(RECEIVED_LISTS_FOLDER);
        let keyring = keyring.with_lists(received_dir.clone());
        let keys = keyring.keys();
        let pair = keys.pair(&Purpose::Node(node));
        let names: Vec<String> = pair.names.iter().map(Name::to_string).collect();
        let path = keyring.folder().join(format!("{}.crt", pair.file));
        let bad = |what: Text| Fault::Config {
            what: text!("{} is not a certificate for node/{node}: {what}", path.display(), node, what),
            hint: format!("gongji cert request node/{node}").into(),
        };
        if pair.names != [Name::Node(node)] {
            return Err(bad(text!("it names {}", names.join(", "))));
        }
        match keys.authorities().own(pair) {
            // A new certificate or the right time solves this without a restart.
            Err(refused) if refused.was_good() => {
                tracing::error!(%refused, "other nodes and clients refuse this node's certificate");
            }
            Err(refused) => return Err(bad(refused.text().clone())),
            Ok(_) => {}
        }
        let revocations = Revocations::new(keyring.clone(), received_dir);
        Ok(Certificate { node, keyring, revocations })
    }

    /// The folder of certificates that this one comes from.
    pub(crate) fn keyring(&self) -> &Keyring {
        &self.keyring
    }

    /// Returns a connection to any port of a node. It is made when it is first used.
    pub(crate) fn channel(&self, node: NodeId, endpoint: &Endpoint) -> Channel {
        let address = endpoint.uri().authority().map_or("", |address| address.as_str());
        let purpose = Purpose::Node(self.node);
        endpoint.connect_with_connector_lazy(NodeConnector::new(&self.keyring, &purpose, address, Some(node)))
    }

    /// The certificate as others see it, or the reason why they refuse it.
    fn verify_own(&self) -> Result<Holder, CertificateRefused> {
        let keys = self.keyring.keys();
        keys.authorities().own(keys.pair(&Purpose::Node(self.node)))
    }

    /// The time at which this certificate expires. None if it is refused already.
    pub(crate) fn expires_at(&self) -> Option<SystemTime> {
        self.verify_own().ok().map(|holder| holder.until)
    }

    /// Returns the warnings about this certificate: its expiry, and files that are ignored.
    pub(crate) fn warnings(&self) -> Vec<Text> {
        let expiry = match self.verify_own().map(|holder| holder.left()) {
            Ok(left) if left < EXPIRY_WARNING_PERIOD => Some(text!(
                "certificate is valid for {} more days: renew it (gongji cert sign)",
                left.as_secs() / 86_400
            )),
            Ok(_) => None,
            Err(refused) => Some(text!("certificate is no longer accepted: {refused}", refused.text())),
        };
        let unused = self.keyring.troubles().into_iter();
        let unused = unused.map(|error| text!("a certificate file is ignored: {trouble}", error));
        expiry
            .into_iter()
            .chain(self.authority_warning())
            .chain(unused)
            .chain(self.revocations.warnings())
            .collect()
    }

    /// Warns if a trusted authority's certificate expires soon. Nodes ignore that expiry, but other programs
    /// do not.
    fn authority_warning(&self) -> Option<Text> {
        let keys = self.keyring.keys();
        let own_end =
            self.expires_at().and_then(|end| end.duration_since(host::clock::time_of_day()).ok())?;
        let authorities =
            keys.authorities().certificates().iter().filter_map(|der| X509Certificate::from_der(der).ok());
        let left =
            authorities.filter_map(|(_, authority)| authority.validity().time_to_expiration()).min()?;
        let days = left.whole_days();
        (left < EXPIRY_WARNING_PERIOD && own_end >= EXPIRY_WARNING_PERIOD).then(|| {
            format!("an authority is valid for {days} more days: replace it (docs/operator/certificates.md)")
                .into()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trust::issue::{Authority, DAY, read_request_key, request, validity_from_now};
    use std::fs;

    #[test]
    fn a_certificate_is_to_be_renewed_weeks_before_it_ends() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = |name: &str| dir.path().join(name);
        let authority =
            Authority::create(&path("ca"), "gongji", validity_from_now(100 * DAY)).expect("an authority");
        let name = Name::Node(32_000_001);
        request(&path("certs"), "node", &name).expect("a key");
        fs::copy(path("ca/ca.crt"), path("certs/ca.crt")).expect("copied");
        let key = read_request_key(&path("certs/node.csr")).expect("its request");
        let warning = |valid| {
            let certificate =
                authority.issue(std::slice::from_ref(&name), &[], &key, valid).expect("a certificate");
            fs::write(path("certs/node.crt"), certificate).expect("written");
            let keyring = Keyring::open(path("certs")).expect("a keyring");
            // A node also starts with an expired certificate, so that a new one takes effect at once.
            let certificate = Certificate::open(&keyring, 32_000_001, &path("data")).expect("a certificate");
            certificate.warnings().iter().map(Text::as_str).collect::<String>()
        };
        assert_eq!(warning(validity_from_now(31 * DAY)), "");
        let soon = "certificate is valid for 6 more days: renew it (gongji cert sign)";
        assert_eq!(warning(validity_from_now(7 * DAY)), soon);
        let now = validity_from_now(DAY).start;
        let ended = warning(now - 9 * DAY..now - DAY);
        assert!(ended.starts_with("certificate is no longer accepted"), "{ended}");
    }
}
