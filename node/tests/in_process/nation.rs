//! A nation with its authority, and nodes with certificates.

use crate::single_node::{member, settings};
use crate::support::TIMEOUT;
use client::trust::{Keyring, Name, NodeConnector, Purpose};
use client::{Caller, Client, InstitutionKind};
use node::trust::issue::{Authority, DAY, validity_from_now};
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use rustls::SupportedProtocolVersion;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use std::fs::{self, File};
use std::io::Write;
use std::net::SocketAddr;
use std::ops::Range;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

pub const NODE: u64 = 32_000_001;
pub const PERSON: &str = "0193f5a0-0000-7000-8000-000000000002";
pub const HOSPITAL: &str = "H32050000001";

pub fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

/// A nation with its authority, and nodes with certificates.
pub struct Nation {
    pub dir: TempDir,
    pub authority: Authority,
}

impl Nation {
    pub fn new() -> Nation {
        let dir = tempfile::tempdir().expect("a folder");
        let authority = Authority::create(&dir.path().join("ca"), "gongji", validity_from_now(100 * DAY))
            .expect("an authority");
        Nation { dir, authority }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// A folder with a certificate of these names, by this authority, beside the nation's `ca.crt`.
    pub fn certificate_of(
        &self,
        by: &Authority,
        folder: &str,
        names: &[&str],
        valid: Range<SystemTime>,
    ) -> PathBuf {
        let folder = self.path(folder);
        fs::create_dir_all(&folder).expect("a folder");
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key");
        let names: Vec<Name> = names.iter().map(|text| name(text)).collect();
        let certificate = by.issue(&names, &[], &key, valid).expect("a certificate");
        let mut file = File::options();
        let file = file.write(true).create(true).truncate(true).mode(0o600).open(folder.join("own.key"));
        file.expect("a file").write_all(key.serialize_pem().as_bytes()).expect("written");
        fs::write(folder.join("own.crt"), certificate).expect("written");
        fs::copy(self.path("ca/ca.crt"), folder.join("ca.crt")).expect("copied");
        folder
    }

    pub fn certificate(&self, folder: &str, names: &[&str]) -> PathBuf {
        self.certificate_of(&self.authority, folder, names, validity_from_now(100 * DAY))
    }

    /// A self-made certificate with the name of the nation's authority.
    pub fn false_authority(&self, valid: Range<SystemTime>) -> String {
        let real = fs::read_to_string(self.path("ca/ca.crt")).expect("the authority");
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).expect("a key");
        let name =
            rcgen::Issuer::from_ca_cert_pem(&real, &key).map(|issuer| format!("{issuer:?}")).expect("a name");
        let name =
            name.split('"').find(|part| part.starts_with("gongji authority")).expect("its name").to_owned();
        let mut params = rcgen::CertificateParams::default();
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params.not_before = valid.start.into();
        params.not_after = valid.end.into();
        params.self_signed(&key).expect("a certificate").pem()
    }

    pub fn keyring(&self, names: &[&str]) -> Keyring {
        Keyring::open(self.certificate(&names[0].replace('/', "-"), names)).expect("a keyring")
    }

    pub fn settings(&self) -> Settings {
        self.settings_of(NODE, "node")
    }

    /// The settings of a node with a certificate in this folder.
    pub fn settings_of(&self, node: u64, folder: &str) -> Settings {
        let certificate = self.certificate(folder, &[&format!("node/{node}")]);
        let keyring = Some(Keyring::open(certificate).expect("a keyring"));
        let data = if node == NODE { "data".to_owned() } else { format!("data-{node}") };
        Settings { keyring, ..settings(node, &self.path(&data)) }
    }

    /// A cluster of one node, formed by an operator.
    pub async fn formed(&self) -> Node {
        self.formed_of(vec![self.settings()]).await.remove(0)
    }

    pub async fn formed_of(&self, settings: Vec<Settings>) -> Vec<Node> {
        let mut nodes = Vec::new();
        for settings in settings {
            nodes.push(Node::start(settings).await.expect("it starts"));
        }
        let voters = nodes.iter().map(member).collect();
        let mut operator = ClusterClient::new(self.client(&nodes[0], &["operator"]).channel());
        operator
            .init(pb::InitRequest { voters, policy: crate::single_node::january(), ..Default::default() })
            .await
            .expect("a cluster forms");
        nodes
    }

    /// Registers Suzhou, and [`HOSPITAL`] in it.
    pub async fn register_hospital(&self, node: &Node) {
        let national = self.client(node, &["national"]).acting_as(Caller::National);
        national.register_area("320500").send().await.expect("allowed").done().expect("done");
        let province = self.client(node, &["province/32"]).acting_as(Caller::province("32"));
        let register = province.register_institution(HOSPITAL, InstitutionKind::Hospital, "320500", true);
        register.send().await.expect("allowed").done().expect("done");
    }

    pub fn client(&self, node: &Node, names: &[&str]) -> Client {
        let client = Client::connect_lazy_with(&self.keyring(names), [node.api_address().to_string()]);
        client.expect("an address").within(TIMEOUT)
    }
}

/// Connects to a port of a node with this version of TLS, as a browser or an old program does. The
/// certificate of this end is in `folder`, if it has one.
#[expect(deprecated)] // as in `client::trust`
pub async fn connect(
    nation: &Nation,
    to: SocketAddr,
    version: &'static SupportedProtocolVersion,
    folder: Option<&Path>,
) -> std::io::Result<TlsStream<TcpStream>> {
    let mut roots = rustls::RootCertStore::empty();
    let authority = CertificateDer::from_pem_file(nation.path("ca/ca.crt")).expect("the authority");
    roots.add(authority).expect("a certificate");
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider);
    let config = config.with_protocol_versions(&[version]).expect("a version").with_root_certificates(roots);
    let config = match folder {
        Some(folder) => {
            let certificate = CertificateDer::from_pem_file(folder.join("own.crt")).expect("a certificate");
            let key = PrivateKeyDer::from_pem_file(folder.join("own.key")).expect("a key");
            config.with_client_auth_cert(vec![certificate], key).expect("they belong together")
        }
        None => config.with_no_client_auth(),
    };
    let stream = TcpStream::connect(to).await.expect("it listens");
    let name = ServerName::try_from("localhost").expect("a name");
    TlsConnector::from(Arc::new(config)).connect(name, stream).await
}

/// Returns the result of a TLS handshake, including the node's first bytes.
pub async fn try_handshake(folder: &Path, address: SocketAddr) -> Result<(), String> {
    let keyring = Keyring::open(folder).map_err(|error| error.to_string())?;
    let connector = NodeConnector::new(&keyring, &Purpose::Read, &address.to_string(), None);
    let connected = tokio::time::timeout(TIMEOUT, connector.connect()).await.expect("in time");
    connected.map(drop).map_err(|error| error.to_string())
}
