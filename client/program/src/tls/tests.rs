//! Handshakes with servers that have the certificates of the field, and with impostors.

use crate::tls::{Identity, client_config, explain, provider};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer,
    KeyPair, NameConstraints, SigningKey, date_time_ymd,
};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, ServerConfig, SupportedProtocolVersion};
use std::io;
use std::sync::Arc;
use tempfile::NamedTempFile;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio_rustls::{TlsAcceptor, TlsConnector};

const HOST: &str = "db.example";
const SEQUENCE: u8 = 0x30;
const BIT_STRING: u8 = 0x03;

/// A certificate with its key.
struct Holder {
    parameters: CertificateParams,
    certificate: CertificateDer<'static>,
    key: KeyPair,
}

/// The parameters of a certificate that has a common name, and no alternative names.
fn named(common_name: &str) -> CertificateParams {
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name.push(DnType::CommonName, common_name);
    parameters
}

fn with(mut parameters: CertificateParams, change: impl FnOnce(&mut CertificateParams)) -> CertificateParams {
    change(&mut parameters);
    parameters
}

fn authority(common_name: &str) -> CertificateParams {
    with(named(common_name), |own| own.is_ca = IsCa::Ca(BasicConstraints::Unconstrained))
}

fn alternative(name: &str) -> CertificateParams {
    CertificateParams::new([name.to_owned()]).expect("a name")
}

fn expired() -> CertificateParams {
    with(named(HOST), |own| own.not_after = date_time_ymd(2020, 2, 3))
}

/// An element of DER.
fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let length = match u16::try_from(content.len()).expect("a short element").to_be_bytes() {
        [0, low @ ..0x80] => vec![low],
        [0, low] => vec![0x81, low],
        [high, low] => vec![0x82, high, low],
    };
    [&[tag], &length[..], content].concat()
}

/// The elements inside an element of DER.
fn children(parent: &[u8]) -> Vec<&[u8]> {
    use x509_parser::asn1_rs::{Any, FromDer};
    let (_, parent) = Any::from_der(parent).expect("DER");
    let mut rest = parent.data;
    let next = || {
        let (after, _) = Any::from_der(rest).ok()?;
        rest.split_off(..rest.len() - after.len())
    };
    std::iter::from_fn(next).collect()
}

impl Holder {
    fn self_signed(parameters: CertificateParams) -> Holder {
        let key = KeyPair::generate().expect("a key");
        let certificate = parameters.self_signed(&key).expect("a certificate").into();
        Holder { parameters, certificate, key }
    }

    fn sign(&self, parameters: CertificateParams) -> Holder {
        let key = KeyPair::generate().expect("a key");
        let issuer = Issuer::from_params(&self.parameters, &self.key);
        let certificate = parameters.signed_by(&key, &issuer).expect("a certificate").into();
        Holder { parameters, certificate, key }
    }

    /// Signs a certificate of version 1, as `openssl x509 -req` does before OpenSSL 3.2. It has no version
    /// and no extensions.
    fn sign_version_1(&self, parameters: CertificateParams) -> Holder {
        let holder = self.sign(parameters);
        let parts = children(&holder.certificate);
        let signed = element(SEQUENCE, &children(parts[0])[1..7].concat());
        let signature = [vec![0], self.key.sign(&signed).expect("a signature")].concat();
        let whole = [&signed[..], parts[1], &element(BIT_STRING, &signature)].concat();
        Holder { certificate: element(SEQUENCE, &whole).into(), ..holder }
    }

    /// Somebody who shows this certificate without having its key.
    fn impostor(&self) -> Holder {
        Holder { certificate: self.certificate.clone(), ..Holder::self_signed(named(HOST)) }
    }

    /// The certificate as Windows saves it.
    fn file(&self) -> NamedTempFile {
        use base64::prelude::{BASE64_STANDARD, Engine};
        let text = BASE64_STANDARD.encode(&self.certificate);
        file(&format!("\u{feff}-----BEGIN CERTIFICATE-----\r\n{text}\r\n-----END CERTIFICATE-----\r\n"))
    }

    fn server(
        &self,
        version: &'static SupportedProtocolVersion,
        clients: Arc<dyn ClientCertVerifier>,
    ) -> TlsAcceptor {
        let key = self.key.serialize_der().try_into().expect("a key");
        let key = provider().key_provider.load_private_key(key).expect("a key");
        let own = SingleCertAndKey::from(CertifiedKey::new(vec![self.certificate.clone()], key));
        let builder = ServerConfig::builder_with_provider(provider()).with_protocol_versions(&[version]);
        Arc::new(
            builder.expect("a version").with_client_cert_verifier(clients).with_cert_resolver(Arc::new(own)),
        )
        .into()
    }
}

fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().expect("a file");
    std::fs::write(&file, text).expect("written");
    file
}

/// Connects, and reads a byte. Returns the explanation of a failure, or "accepted".
async fn connect(config: ClientConfig, stream: DuplexStream) -> String {
    let name = ServerName::try_from(HOST).expect("a name");
    let read = async { TlsConnector::from(Arc::new(config)).connect(name, stream).await?.read_u8().await };
    match read.await {
        Ok(_) => "accepted".into(),
        // HTTP clients wrap the error once more.
        Err(error) => explain(&io::Error::other(error)).expect("an explanation").to_string(),
    }
}

async fn handshake(config: ClientConfig, server: TlsAcceptor) -> String {
    let (near, far) = duplex(1 << 16);
    let serve = async {
        let mut stream = server.accept(far).await?;
        stream.write_u8(1).await?;
        stream.flush().await.map(|()| stream)
    };
    let (said, served) = tokio::join!(connect(config, near), serve);
    assert_eq!(said == "accepted", served.is_ok(), "{said}");
    said
}

/// Asserts for both versions of TLS what a client says to a server, if it trusts one certificate.
async fn assert_says(case: &str, trusted: &Holder, server: &Holder, words: &str) {
    for version in [&TLS12, &TLS13] {
        let config = client_config(trusted.file().path(), None).expect("a configuration");
        let said = handshake(config, server.server(version, WebPkiClientVerifier::no_client_auth())).await;
        assert!(said.contains(words), "{case}, {version:?}: {said}");
    }
}

#[tokio::test]
async fn the_certificates_of_the_manuals_are_accepted_but_only_with_their_keys() {
    let root = Holder::self_signed(authority("root"));
    let mysql = Holder::self_signed(authority("MySQL_Server_8.0.36_Auto_Generated_CA_Certificate"));
    let signed_by_authorities = [
        ("as on the web", &root, root.sign(alternative(HOST))),
        ("only a common name", &root, root.sign(named("DB.example"))),
        ("version 1", &root, root.sign_version_1(named(HOST))),
        ("MySQL's own", &mysql, mysql.sign(named("MySQL_Server_8.0.36_Auto_Generated_Server_Certificate"))),
    ];
    let trusted_themselves = [
        ("a self-signed authority", Holder::self_signed(authority(HOST))),
        ("another name", root.sign(alternative("other.example"))),
        ("version 1 with another name", root.sign_version_1(named("other"))),
    ];
    let first = signed_by_authorities.iter().map(|(case, trusted, server)| (*case, *trusted, server));
    for (case, trusted, server) in first.chain(trusted_themselves.iter().map(|(case, own)| (*case, own, own)))
    {
        assert_says(case, trusted, server, "accepted").await;
        assert_says(case, trusted, &server.impostor(), "signature of the server is wrong").await;
    }
}

#[tokio::test]
async fn other_certificates_are_refused_with_the_cure() {
    let root = Holder::self_signed(authority("root"));
    let namesake = Holder::self_signed(authority("root"));
    let stranger = Holder::self_signed(authority("stranger"));
    let early = with(named(HOST), |own| own.not_before = date_time_ymd(3000, 1, 2));
    let for_clients =
        with(named(HOST), |own| own.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth]);
    let both_names =
        with(alternative("10.0.0.1"), |own| own.distinguished_name.push(DnType::CommonName, HOST));
    for (case, server, words) in [
        ("another authority", stranger.sign(named(HOST)), "not from a trusted authority"),
        ("self-signed", Holder::self_signed(authority(HOST)), "not from a trusted authority"),
        ("an authority of the same name", namesake.sign(named(HOST)), "signature of the server is wrong"),
        ("the same in version 1", namesake.sign_version_1(named(HOST)), "has X.509 version 1"),
        ("another name", root.sign(named("other")), "for [other], not for db.example"),
        ("the same in version 1", root.sign_version_1(named("other")), "for [other], not for db.example"),
        ("alternative names win", root.sign(both_names), "for [10.0.0.1], not for"),
        ("MySQL's name", root.sign(named("MySQL_Server_8_Auto_Generated_Server_Certificate")), "not for"),
        ("expired", root.sign(expired()), "expired on 2020-02-03"),
        ("the same in version 1", root.sign_version_1(expired()), "expired on 2020-02-03"),
        ("too early", root.sign_version_1(early), "not valid before 3000-01-02"),
        ("for clients", root.sign(for_clients), "not meant for servers"),
    ] {
        assert_says(case, &root, &server, words).await;
    }

    let old = Holder::self_signed(expired());
    assert_says("trusted itself, but expired", &old, &old, "expired on").await;
    let mysql = Holder::self_signed(authority("MySQL_Server_8_Auto_Generated_CA_Certificate"));
    let client = mysql.sign(named("MySQL_Server_8_Auto_Generated_Client_Certificate"));
    assert_says("MySQL's certificate for clients", &mysql, &client, "not for db.example").await;
    let permitted_subtrees = vec![GeneralSubtree::DnsName("other.example".into())];
    let constraints = NameConstraints { permitted_subtrees, excluded_subtrees: Vec::new() };
    let bound = Holder::self_signed(with(authority("bound"), |own| own.name_constraints = Some(constraints)));
    assert_says("beyond the authority's names", &bound, &bound.sign(named(HOST)), "the server's certificate")
        .await;
    assert_says("the same in version 1", &bound, &bound.sign_version_1(named(HOST)), "version 1").await;
}

#[tokio::test]
async fn a_client_certificate_is_shown_and_its_refusal_is_explained() {
    let root = Holder::self_signed(authority("root"));
    let mut roots = RootCertStore::empty();
    roots.add(root.certificate.clone()).expect("an authority");
    let clients =
        WebPkiClientVerifier::builder_with_provider(roots.into(), provider()).build().expect("a verifier");
    let config = |certificate: &Holder, key: &Holder| {
        let cert_file = certificate.file();
        let key_file = file(&key.key.serialize_pem());
        client_config(
            root.file().path(),
            Some(Identity { cert_file: cert_file.path(), key_file: key_file.path() }),
        )
    };
    let ours = root.sign(named("bridge"));
    let foreign = Holder::self_signed(named("bridge"));
    for (config, words) in [
        (config(&ours, &ours), "accepted"),
        (config(&foreign, &foreign), "refuses our client certificate"),
        (client_config(root.file().path(), None), "demands a client certificate"),
    ] {
        for version in [&TLS12, &TLS13] {
            let server = root.sign(named(HOST)).server(version, clients.clone());
            let said = handshake(config.clone().expect("a configuration"), server).await;
            assert!(said.contains(words), "{words}, {version:?}: {said}");
        }
    }

    let old = root.sign_version_1(named("bridge"));
    for (config, words) in [
        (config(&ours, &foreign), "is not the RSA, ECDSA or Ed25519 key"),
        (config(&old, &old), "version 3"),
        (client_config(file("text").path(), None), "has no certificate in PEM"),
    ] {
        let said = config.expect_err(words).to_string();
        assert!(said.contains(words), "{said}");
    }
}

#[tokio::test]
async fn servers_with_other_protocols_are_named() {
    let root = Holder::self_signed(authority("root"));
    let alert = |description: u8| vec![21, 3, 3, 0, 2, 2, description];
    for (answer, words) in [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n".to_vec(), "speaks no TLS"),
        (Vec::new(), "hung up"),
        (alert(70), "no protocol in common"),
        (alert(40), "has ended the handshake"),
    ] {
        let (near, mut far) = duplex(1 << 16);
        far.write_all(&answer).await.and(far.shutdown().await).expect("written");
        let said = connect(client_config(root.file().path(), None).expect("a configuration"), near).await;
        assert!(said.contains(words), "{said}");
    }
    assert_eq!(explain(&io::Error::from(io::ErrorKind::ConnectionRefused)), None);
}

#[tokio::test]
async fn a_server_takes_the_slow_curve_only_from_a_client_without_another() {
    use base64::prelude::{BASE64_STANDARD, Engine};
    let key = KeyPair::generate().expect("a key");
    let params = CertificateParams::new([HOST.to_owned()]).expect("a name");
    let certificate = params.self_signed(&key).expect("a certificate").der().clone();
    let pem = |kind, der: &[u8]| {
        file(&format!("-----BEGIN {kind}-----\n{}\n-----END {kind}-----\n", BASE64_STANDARD.encode(der)))
    };
    let files = [pem("CERTIFICATE", &certificate), pem("PRIVATE KEY", &key.serialize_der())];
    let identity = crate::tls::Identity { cert_file: files[0].path(), key_file: files[1].path() };
    let server = crate::tls::ServerCertificate::read(identity, &[]).expect("a certificate");
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate).expect("a root");
    let slow = rustls::NamedGroup::secp384r1;
    for has_only_slow in [false, true] {
        let mut provider = provider();
        Arc::make_mut(&mut provider).kx_groups.retain(|group| !has_only_slow || group.name() == slow);
        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.expect("versions").with_root_certificates(roots.clone()).with_no_client_auth();
        let (near, far) = duplex(1 << 16);
        let connected = TlsConnector::from(Arc::new(config)).connect(HOST.try_into().expect("a name"), near);
        let (_client, served) = tokio::join!(connected, server.accept(far));
        let group = served.expect("a handshake").get_ref().1.negotiated_key_exchange_group();
        assert_eq!(group.expect("a curve").name() == slow, has_only_slow);
    }
}
