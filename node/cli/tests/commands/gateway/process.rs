//! A gateway's process with its files, a hospital that sends to it, and a platform behind it.

use crate::single_node::SingleNode;
use client::v1::SetPersonKeys;
use gateway::PersonKey;
use gateway::signature::{Family, Key, Tif};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustix::process::Signal;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use testbed::server::{self, Server};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};

pub const TIMEOUT: Duration = Duration::from_secs(120);
/// The pseudonymisation key.
pub const KEY: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
/// The words in each message that must never be logged.
pub const PRIVATE: [&str; 2] = ["测试甲", "TEST-ID-7"];

#[expect(deprecated, reason = "the workspace has no other provider")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(tokio_rustls::rustls::crypto::ring::default_provider())
}

/// A certificate for 127.0.0.1 from an authority of its own.
pub struct Identity {
    pub acceptor: TlsAcceptor,
    pub connector: TlsConnector,
}

impl Identity {
    /// Writes `NAME.crt`, `NAME.key` and `NAME-ca.crt`.
    pub fn new(folder: &Path, name: &str) -> Identity {
        let mut parameters = CertificateParams::default();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority =
            CertifiedIssuer::self_signed(parameters, KeyPair::generate().expect("a key")).expect("signed");
        let key = KeyPair::generate().expect("a key");
        let parameters = CertificateParams::new(["127.0.0.1".to_owned()]);
        let own = parameters.expect("an address").signed_by(&key, &authority).expect("signed");
        for (end, text) in [(".crt", own.pem()), (".key", key.serialize_pem()), ("-ca.crt", authority.pem())]
        {
            fs::write(folder.join(format!("{name}{end}")), text).expect("written");
        }
        let server = ServerConfig::builder_with_provider(provider());
        let server = server.with_safe_default_protocol_versions().expect("versions").with_no_client_auth();
        let server =
            server.with_single_cert(vec![own.der().clone()], key.serialize_der().try_into().expect("a key"));
        let mut roots = RootCertStore::empty();
        roots.add(authority.der().clone()).expect("an authority");
        let client = ClientConfig::builder_with_provider(provider());
        let client =
            client.with_safe_default_protocol_versions().expect("versions").with_root_certificates(roots);
        Identity {
            acceptor: Arc::new(server.expect("a pair")).into(),
            connector: Arc::new(client.with_no_client_auth()).into(),
        }
    }
}

/// A platform that answers everything with the status in the channel. With 0, its answers wait.
pub async fn platform(tls: Option<TlsAcceptor>) -> (String, watch::Sender<u16>) {
    async fn answer(
        stream: impl AsyncRead + AsyncWrite + Unpin,
        mut status: watch::Receiver<u16>,
    ) -> Option<()> {
        let mut stream = BufReader::new(stream);
        let mut head = String::new();
        while stream.read_line(&mut head).await.ok()? > 2 {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        stream.read_exact(&mut vec![0; length.unwrap_or(0)]).await.ok()?;
        let status = *status.wait_for(|status| *status > 0).await.ok()?;
        let answer = format!(
            "HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: 13\r\n\r\n{{\"infcode\":0}}"
        );
        stream.write_all(answer.as_bytes()).await.ok()?;
        stream.shutdown().await.ok()
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let scheme = if tls.is_some() { "https" } else { "http" };
    let address = format!("{scheme}://{}", listener.local_addr().expect("an address"));
    let (sender, status) = watch::channel(200);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let tls = tls.clone();
            let status = status.clone();
            tokio::spawn(async move {
                match tls {
                    Some(tls) => answer(tls.accept(stream).await.ok()?, status).await,
                    None => answer(stream, status).await,
                }
            });
        }
    });
    (address, sender)
}

/// A request with a body and further headers.
pub fn post(headers: &str, body: &str) -> String {
    format!(
        "POST / HTTP/1.1\r\nhost: a\r\nconnection: close\r\ncontent-length: {}\r\n{headers}\r\n{body}",
        body.len()
    )
}

/// The part of a message that identifies its institution.
pub enum IdentifiedBy {
    /// The key of the signature, and `fixmedins_code` in the body.
    KeyAndCode,
    KeyOnly,
}

/// A query of an institution, signed at some time.
pub fn signed_at(institution: &str, secret: &str, at: SystemTime, identified_by: IdentifiedBy) -> String {
    let code = match identified_by {
        IdentifiedBy::KeyAndCode => format!(r#""fixmedins_code":"{institution}","#),
        IdentifiedBy::KeyOnly => String::new(),
    };
    let [name, number] = PRIVATE;
    let body = format!(
        r#"{{"infno":"1101","msgid":"1",{code}"input":{{"data":{{"psn_name":"{name}","certno":"{number}"}}}}}}"#
    );
    let headers = Tif.sign(&Key { id: institution.into(), secret: secret.into() }, body.as_bytes(), at, "n");
    post(
        &headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect::<Vec<_>>().concat(),
        &body,
    )
}

pub fn signed(institution: &str, secret: &str) -> String {
    signed_at(institution, secret, SystemTime::now(), IdentifiedBy::KeyAndCode)
}

/// Sends a request, and returns all that comes back. It is empty if the handshake fails.
pub async fn send(address: String, tls: Option<TlsConnector>, request: String) -> String {
    async fn exchange(mut stream: impl AsyncRead + AsyncWrite + Unpin, request: &str) -> String {
        stream.write_all(request.as_bytes()).await.expect("the whole request is taken");
        stream.flush().await.expect("it is sent");
        let mut answer = Vec::new();
        // The answer counts, however the connection ends.
        _ = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut answer)).await.expect("an end");
        String::from_utf8_lossy(&answer).into_owned()
    }
    let stream = TcpStream::connect(address).await.expect("the gateway listens");
    let Some(tls) = tls else { return exchange(stream, &request).await };
    match tls.connect("127.0.0.1".try_into().expect("an address"), stream).await {
        Ok(stream) => exchange(stream, &request).await,
        Err(_) => String::new(),
    }
}

/// Lets the ledger have this pseudonymisation key alone.
pub async fn record_key(one: &SingleNode, key: &str) {
    let fingerprints = vec![PersonKey::new(key).fingerprint()];
    one.done(one.national().call(SetPersonKeys { fingerprints })).await;
}

/// Writes the settings.
pub fn configure(folder: &Path, upstream: &str, more: &str) {
    fs::write(folder.join("person.key"), KEY).expect("written");
    fs::set_permissions(folder.join("person.key"), PermissionsExt::from_mode(0o600)).expect("its mode");
    let usual = "listen = '127.0.0.1:0'\nmonitor.listen = '127.0.0.1:0'\nperson_key_file = 'person.key'";
    fs::write(folder.join("gateway.toml"), format!("{usual}\nupstream = '{upstream}'\n{more}"))
        .expect("written");
}

/// The section of an institution. Its secret is in a file whose name is the secret.
pub fn section(folder: &Path, institution: &str, secret: &str) -> String {
    fs::write(folder.join(secret), secret).expect("written");
    format!("[institution.{institution}]\nsignature = 'tif'\nsecret_file = '{secret}'\n")
}

pub fn command(folder: &Path, arguments: &[&str]) -> std::process::Command {
    let mut command = server::command(env!("CARGO_BIN_EXE_gongji"));
    command.args(["gateway", "--config", "gateway.toml"]).args(arguments).current_dir(folder);
    command
}

/// A gateway that runs.
pub struct GatewayProcess {
    pub server: Server,
    pub address: String,
    monitor: String,
    /// The hospital's trust in the gateway.
    pub tls: Option<TlsConnector>,
}

impl GatewayProcess {
    pub async fn start(folder: &Path, ledger: &str) -> GatewayProcess {
        GatewayProcess::start_with(folder, &["--addr", ledger]).await
    }

    pub async fn start_with(folder: &Path, flags: &[&str]) -> GatewayProcess {
        let command = command(folder, &[flags, &["--log-format", "json"]].concat());
        let mut server = Server::start(command, &folder.join("log"), None).expect("the program runs");
        let line = server.ready(TIMEOUT).await.unwrap_or_else(|exit| panic!("{exit}"));
        let value =
            |name: &str| line.split(' ').find_map(|word| word.strip_prefix(name)).expect(name).to_owned();
        GatewayProcess { server, address: value("gateway="), monitor: value("monitor="), tls: None }
    }

    pub async fn send(&self, request: String) -> String {
        send(self.address.clone(), self.tls.clone(), request).await
    }

    /// Sends a request, and checks that the answer has these words.
    pub async fn assert_response(&self, request: String, words: &[&str]) {
        let answer = self.send(request).await;
        assert!(
            words.iter().all(|word| answer.contains(word)),
            "{words:?}: {answer}\n{}",
            self.server.stderr()
        );
    }

    /// Waits until a page for monitoring has these words.
    pub async fn wait_for_page(&self, page: &str, words: &[&str]) -> String {
        let request = format!("GET {page} HTTP/1.0\r\n\r\n");
        let fetch = || send(self.monitor.clone(), None, request.clone());
        let probe = async || Some(fetch().await).filter(|text| words.iter().all(|word| text.contains(word)));
        match testbed::poll(TIMEOUT, probe).await {
            Some(text) => text,
            None => panic!("{words:?}: {}\n{}", fetch().await, self.server.stderr()),
        }
    }

    /// Waits until a line of the log has these words.
    pub async fn wait_for_log(&self, words: &[&str]) {
        let has_all = |line: &str| words.iter().all(|word| line.contains(word));
        let found =
            testbed::poll(TIMEOUT, async || self.server.stderr().lines().any(has_all).then_some(())).await;
        assert!(found.is_some(), "{words:?}: {}", self.server.stderr());
    }

    /// Has the settings read again, and waits for the line about it.
    pub async fn reload(&self) {
        let count = || self.server.stderr().matches("reloaded").count();
        let before = count();
        self.server.signal(Signal::HUP);
        let done = testbed::poll(TIMEOUT, async || (count() > before).then_some(())).await;
        assert!(done.is_some(), "{}", self.server.stderr());
    }
}
