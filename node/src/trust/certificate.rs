//! The certificate of this node, and the revocation lists that nodes exchange.
//!
//! An operator gives a new revocation list to one node. The other nodes compare digests with it
//! every two seconds, and learn then that it has other lists. A node accepts a list if a trusted
//! authority has signed it. It stores the newest list of each authority in its data directory,
//! beside those in the folder of its certificates.

use bytes::Bytes;
use client::proof::tree::sha256;
use client::trust::{CertificateRefused, Holder, Keyring, Keys, Name, NodeConnector, Purpose};
use host::NodeId;
use host::fault::Fault;
use parking_lot::Mutex;
use state::files;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tonic::transport::{Channel, Endpoint};
use x509_parser::num_bigint::BigUint;
use x509_parser::oid_registry::OID_X509_EXT_ISSUER_DISTRIBUTION_POINT;
use x509_parser::prelude::{CertificateRevocationList, FromDer, X509Certificate};

/// The last part of a certificate's life, in which the node warns that it must be renewed.
const EXPIRY_WARNING_PERIOD: Duration = Duration::from_secs(30 * 86_400);

/// The maximum number of revocation lists that are accepted from another node at a time.
const MAX_RECEIVED_LISTS: usize = 256;
/// The maximum size of the revocation lists in the ledger, which is enough for 20,000 certificates.
const MAX_RECORDED_BYTES: usize = 1 << 20;
/// The folder for the lists from other nodes, in the data directory.
pub(crate) const RECEIVED_LISTS: &str = "revoked";

/// The certificate of this node.
#[derive(Debug)]
pub(crate) struct Certificate {
    node: NodeId,
    keyring: Keyring,
    /// The folder of the revocation lists from other nodes.
    received_dir: PathBuf,
    /// The revocation lists, with the keys from which they were computed.
    lists: Mutex<Option<(Arc<Keys>, Arc<RevocationLists>)>>,
    /// The hash of the last lists that were requested from each node.
    requested: Mutex<HashMap<NodeId, Bytes>>,
    /// Held while revocation lists are written.
    write_lock: Mutex<()>,
}

/// The newest revocation lists.
#[derive(Debug, Default)]
struct RevocationLists {
    newest: BTreeMap<Series, IssuedList>,
    hash: Bytes,
    /// Those lists and the ones of intermediate authorities, one after the other.
    recordable: Vec<u8>,
}

/// A revocation list in DER.
#[derive(Debug)]
struct IssuedList {
    issue: Issue,
    der: Bytes,
}

/// Identifies lists that replace one another.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Series {
    public_key: Vec<u8>,
    distribution_point: Vec<u8>,
}

/// Orders the lists of a series, the newest last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Issue {
    /// In seconds since 1970.
    date: i64,
    number: Option<BigUint>,
}

impl Certificate {
    /// Checks that a certificate names this node, and that others will accept it. Fails if the certificate is
    /// not for this node, or no trusted authority has issued it.
    pub(crate) fn open(keyring: &Keyring, node: NodeId, data_dir: &Path) -> Result<Certificate, Fault> {
        let received_dir = data_dir.join(RECEIVED_LISTS);
        let keyring = keyring.with_lists(received_dir.clone());
        let keys = keyring.keys();
        let pair = keys.pair(&Purpose::Node(node));
        let names: Vec<String> = pair.names.iter().map(Name::to_string).collect();
        let path = keyring.folder().join(format!("{}.crt", pair.file));
        let bad = |what: String| Fault::Config {
            what: format!("{} is not a certificate for node/{node}: {what}", path.display()),
            hint: format!("gongji cert request node/{node}"),
        };
        if pair.names != [Name::Node(node)] {
            return Err(bad(format!("it names {}", names.join(", "))));
        }
        match keys.authorities().own(pair) {
            // A new certificate or the right time solves this without a restart.
            Err(refused) if refused.was_good() => {
                tracing::error!(%refused, "other nodes and clients refuse this node's certificate");
            }
            Err(refused) => return Err(bad(refused.to_string())),
            Ok(_) => {}
        }
        let lists = Mutex::default();
        let requested = Mutex::default();
        let write_lock = Mutex::default();
        Ok(Certificate { node, keyring, received_dir, lists, requested, write_lock })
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
    pub(crate) fn warnings(&self) -> Vec<String> {
        let expiry = match self.verify_own().map(|holder| holder.left()) {
            Ok(left) if left < EXPIRY_WARNING_PERIOD => Some(format!(
                "certificate is valid for {} more days: renew it (gongji cert sign)",
                left.as_secs() / 86_400
            )),
            Ok(_) => None,
            Err(refused) => Some(format!("certificate is no longer accepted: {refused}")),
        };
        let unused = self.keyring.trouble();
        let unused = unused.map(|error| format!("a certificate file is ignored: {error}"));
        let too_long = (self.lists().recordable.len() > MAX_RECORDED_BYTES)
            .then(|| "the revocation lists exceed 1 MiB, so backups lack them: keep copies".to_owned());
        expiry.into_iter().chain(self.authority_warning()).chain(unused).chain(too_long).collect()
    }

    /// Nodes ignore the end of a trusted authority's own certificate, but other programs do not.
    fn authority_warning(&self) -> Option<String> {
        let keys = self.keyring.keys();
        let own_end =
            self.expires_at().and_then(|end| end.duration_since(host::clock::time_of_day()).ok())?;
        let authorities =
            keys.authorities().certificates().iter().filter_map(|der| X509Certificate::from_der(der).ok());
        let left =
            authorities.filter_map(|(_, authority)| authority.validity().time_to_expiration()).min()?;
        let days = left.whole_days();
        (left < EXPIRY_WARNING_PERIOD && own_end >= EXPIRY_WARNING_PERIOD)
            .then(|| format!("an authority is valid for {days} more days: replace it (docs/certificates.md)"))
    }

    fn lists(&self) -> Arc<RevocationLists> {
        let keys = self.keyring.keys();
        let mut cached = self.lists.lock();
        match &*cached {
            Some((of, lists)) if Arc::ptr_eq(of, &keys) => lists.clone(),
            _ => {
                let lists = Arc::new(RevocationLists::of(&keys, &[]));
                *cached = Some((keys, lists.clone()));
                lists
            }
        }
    }

    /// The SHA-256 hash of the revocation lists that are in force here.
    pub(crate) fn lists_hash(&self) -> Bytes {
        self.lists().hash.clone()
    }

    /// The revocation lists that are in force here, concatenated.
    pub(crate) fn all_lists(&self) -> Bytes {
        let lists = self.lists();
        lists.newest.values().flat_map(|list| list.der.iter().copied()).collect()
    }

    /// The lists that belong in the ledger, which has these so far. None if they are the same, or too long.
    pub(crate) fn lists_to_record(&self, recorded: &[u8]) -> Option<Vec<u8>> {
        let own = &self.lists().recordable;
        let may_differ = own != recorded && own.len() <= MAX_RECORDED_BYTES;
        may_differ.then(|| RevocationLists::of(&self.keyring.keys(), recorded).recordable)
    }

    /// True if another node should be asked for its revocation lists, which have this hash. It is
    /// asked once for each hash.
    pub(crate) fn should_fetch(&self, node: NodeId, hash: &Bytes) -> bool {
        if hash.is_empty() || *hash == self.lists_hash() {
            return false;
        }
        let previous = self.requested.lock().insert(node, hash.clone());
        previous.as_ref() != Some(hash)
    }

    /// Allows another request to a node that did not answer.
    pub(crate) fn allow_refetch(&self, node: NodeId) {
        self.requested.lock().remove(&node);
    }

    /// Stores the revocation lists of another node that are newer than this node's. Returns their number.
    /// Fails if the data directory cannot be written.
    pub(crate) fn store_newer_lists(&self, lists: &[u8]) -> Result<usize, Fault> {
        let _guard = self.write_lock.lock();
        let keys = self.keyring.keys();
        let ours = self.lists();
        let mut stored = 0;
        for list in split_lists(lists) {
            let Some((series, issue)) = verify_list(&keys, list) else { continue };

            let name = sha256(&[&series.public_key[..], &series.distribution_point].concat());
            let path = self.received_dir.join(format!("{}.crl", hex::encode(&name[..8])));
            let in_force = ours.newest.get(&series).map(|list| list.issue.clone());
            // A list that was accepted a moment ago may not be in force yet.
            let written =
                fs::read(&path).ok().and_then(|list| verify_list(&keys, &list)).map(|(_, issue)| issue);
            if Some(issue) > in_force.max(written) {
                files::make_dir(&self.received_dir)?;
                files::replace(&path, list)?;
                stored += 1;
            }
        }
        Ok(stored)
    }
}

impl RevocationLists {
    /// The newest ones among a node's own lists and further ones.
    fn of(keys: &Keys, further: &[u8]) -> RevocationLists {
        let own = || keys.authorities().lists().iter().map(|list| &list[..]);
        let mut newest: BTreeMap<Series, IssuedList> = BTreeMap::new();
        for list in own().chain(split_lists(further)) {
            let Some((series, issue)) = verify_list(keys, list) else { continue };
            if newest.get(&series).is_none_or(|known| known.issue < issue) {
                newest.insert(series, IssuedList { issue, der: Bytes::copy_from_slice(list) });
            }
        }
        let lists: Vec<&[u8]> = newest.values().map(|list| &list.der[..]).collect();
        let hash = Bytes::copy_from_slice(&sha256(&lists.concat()));
        let of_intermediates: BTreeSet<&[u8]> =
            own().filter(|list| verify_list(keys, list).is_none()).collect();
        let recordable = lists.into_iter().chain(of_intermediates).flatten().copied().collect();
        RevocationLists { newest, hash, recordable }
    }
}

/// The single lists among concatenated ones.
pub(crate) fn split_lists(mut lists: &[u8]) -> impl Iterator<Item = &[u8]> {
    let next = move || {
        let (rest, _) = CertificateRevocationList::from_der(lists).ok()?;
        let list = &lists[..lists.len() - rest.len()];
        lists = rest;
        Some(list)
    };
    std::iter::from_fn(next).take(MAX_RECEIVED_LISTS)
}

/// Gives the data directory of a restored cluster the lists in its ledger, so that they count from its first connection on.
pub(crate) fn restore_lists(lists: &[u8], data_dir: &Path) -> Result<(), Fault> {
    let folder = data_dir.join(RECEIVED_LISTS);
    for (number, list) in split_lists(lists).enumerate() {
        files::make_dir(&folder)?;
        files::replace(&folder.join(format!("restored-{number}.crl")), list)?;
    }
    Ok(())
}

/// Returns the series and the issue of a list, or none if no trusted authority has signed it.
fn verify_list(keys: &Keys, list: &[u8]) -> Option<(Series, Issue)> {
    // The keyring must be able to read the list, too.
    if !client::trust::is_revocation_list(list) {
        return None;
    }
    let (_, list) = CertificateRevocationList::from_der(list).ok()?;
    let authorities = keys.authorities().certificates().iter();
    let mut authorities = authorities.filter_map(|der| Some(X509Certificate::from_der(der).ok()?.1));
    let signer = authorities.find(|authority| {
        authority.subject() == list.issuer() && list.verify_signature(authority.public_key()).is_ok()
    })?;

    let mut points =
        list.extensions().iter().filter(|found| found.oid == OID_X509_EXT_ISSUER_DISTRIBUTION_POINT);
    let point = points.next().map_or_else(Vec::new, |point| point.value.to_vec());
    let series = Series { public_key: signer.public_key().raw.to_vec(), distribution_point: point };
    let issue = Issue { date: list.last_update().timestamp(), number: list.crl_number().cloned() };
    Some((series, issue))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trust::issue::{Authority, DAY, for_this_machine, from_now, read_request_key, request};
    use x509_parser::pem::parse_x509_pem;

    /// Revokes a name. Returns the new list.
    fn revoke(authority: &Authority, folder: &Path) -> Vec<u8> {
        authority.revoke(&"auditor".parse().expect("a name"), None).expect("a list");
        let pem = fs::read(folder.join("ca.crl")).expect("it is written");
        parse_x509_pem(&pem).expect("a list").1.contents
    }

    #[test]
    fn a_newer_list_by_a_trusted_authority_is_taken_and_no_other() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = |name: &str| dir.path().join(name);
        for_this_machine(&path("certs"), &[32_000_001], &[]).expect("certificates");
        let folder = path("certs/32000001");
        let make = |name: &str| {
            let authority = Authority::create(&path(name), "other", from_now(DAY)).expect("an authority");
            fs::write(path(name).join("issued"), "").expect("written");
            authority
        };
        let trusted = make("trusted");
        let stranger = make("stranger");
        // A node may trust several authorities.
        let both =
            [folder.join("ca.crt"), path("trusted/ca.crt")].map(|file| fs::read(file).expect("it is there"));
        fs::write(folder.join("ca.crt"), both.concat()).expect("written");
        let keyring = Keyring::open(&folder).expect("a keyring");
        let certificate = Certificate::open(&keyring, 32_000_001, &path("data")).expect("a certificate");
        fs::create_dir(path("data")).expect("a folder");
        let take = |list: &[u8]| certificate.store_newer_lists(list).expect("written");

        let older = revoke(&trusted, &path("trusted"));
        let newer = revoke(&trusted, &path("trusted"));
        let mut forged = newer.clone();
        *forged.last_mut().expect("a signature") ^= 1;
        assert_eq!(take(&forged), 0, "a signature that is wrong");
        assert_eq!(take(&revoke(&stranger, &path("stranger"))), 0, "by an authority that is not trusted");
        assert_eq!(take(&newer[..newer.len() - 1]), 0, "cut short");
        let both = [newer.as_slice(), &older, b"more"].concat();
        assert_eq!(take(&both), 1, "the newer one, with what stands behind it");
        assert_eq!(take(&newer), 0, "it is there already");
        assert_eq!(take(&older), 0, "an older one");
        let kept =
            fs::read_dir(path("data/revoked")).expect("a folder").map(|file| file.expect("a file").path());
        let kept: Vec<Vec<u8>> = kept.map(|file| fs::read(file).expect("it is there")).collect();
        assert_eq!(kept, [newer]);
    }

    #[test]
    fn a_certificate_is_to_be_renewed_weeks_before_it_ends() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = |name: &str| dir.path().join(name);
        let authority = Authority::create(&path("ca"), "gongji", from_now(100 * DAY)).expect("an authority");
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
            Certificate::open(&keyring, 32_000_001, &path("data")).expect("a certificate").warnings().concat()
        };
        assert_eq!(warning(from_now(31 * DAY)), "");
        let soon = "certificate is valid for 6 more days: renew it (gongji cert sign)";
        assert_eq!(warning(from_now(7 * DAY)), soon);
        let now = from_now(DAY).start;
        let ended = warning(now - 9 * DAY..now - DAY);
        assert!(ended.starts_with("certificate is no longer accepted"), "{ended}");
    }
}
