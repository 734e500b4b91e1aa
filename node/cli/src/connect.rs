//! Connects to a node. If that fails, the error names the step that failed.

use crate::show;
use client::trust::{NodeConnector, ProblemKind, Purpose};
use client::{Client, Keyring};
use node::host::cause;
use program::i18n::translate;
use program::{CliError, Exit, exit_of};
use proto::Text;
use proto::v1::cluster_client::ClusterClient;
use proto::v1::query_client::QueryClient;
use proto::v1::{self, Reason};
use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use tokio::net::TcpStream;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

/// The timeout of each step of connecting.
const CONNECT_STEP_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout of a call.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause between two rounds of asking nodes that have no ledger yet.
const LEDGER_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The largest response to a query that returns many rows.
const MAX_RESPONSE_BYTES: usize = 64 << 20;

/// The nodes to connect to.
#[derive(Clone, Debug, clap::Args)]
pub struct Nodes {
    /// A node's client address. Give several, repeated or separated by commas, to fall back on
    #[arg(
        long = "addr",
        value_name = "HOST:PORT",
        env = "GONGJI_ADDR",
        value_delimiter = ',',
        default_value = "127.0.0.1:7701",
        global = true
    )]
    pub addresses: Vec<String>,
    /// The folder with your certificates; not needed for http:// addresses of nodes that were
    /// started with --insecure [default: ~/.config/gongji]
    #[arg(long, value_name = "DIR", env = "GONGJI_CERTS", global = true)]
    pub certs: Option<PathBuf>,
}

impl Nodes {
    /// The certificates. None if no address needs them.
    pub fn keyring(&self) -> Result<Option<Keyring>, CliError> {
        if self.addresses.iter().all(|address| address.trim().starts_with("http://")) {
            return Ok(None);
        }
        let keyring = self.certs.as_ref().map_or_else(Keyring::usual, Keyring::open);
        keyring.map(Some).map_err(|error| certificates_error(&error))
    }

    /// Creates a client for these nodes. Connections are made when they are needed.
    pub fn client(&self) -> Result<Client, CliError> {
        let client = match self.keyring()? {
            Some(keyring) => Client::connect_lazy_with(&keyring, &self.addresses),
            None => Client::connect_lazy(&self.addresses),
        };
        client.map_err(|error| CliError::usage(translate(&error.text())).next("--addr 127.0.0.1:7701"))
    }
}

/// The error for an unusable certificate folder. Its hint depends on the cause, and suggests a new key only
/// as a last resort.
pub fn certificates_error(error: &client::Error) -> CliError {
    let unusable = CliError::new(Exit::NotAllowed, translate(&error.text()));
    let client::Error::Certificates { folder, problem } = error else { return unusable };
    let place = folder.display();
    unusable.next(match &problem.kind {
        _ if !folder.exists() => tr!("--certs DIR; `gongji cert --help` explains how to get certificates"),
        ProblemKind::ExposedKey(key) => format!("chmod 600 {}", key.display()),
        ProblemKind::Authority => tr!("copy ca.crt, the certificate of the authority, into {place}", place),
        ProblemKind::PermissionDenied => tr!("run the command as the owner of {place}, and give that user all files in it: sudo chown -R --reference={place} {place}", place, place, place),
        ProblemKind::NoCertificate => {
            tr!("put the certificate that the authority sent back beside its key; for a first one: gongji cert request NAME")
        }
        ProblemKind::ListAlgorithm => tr!("put the new list into {place}; the key can stay as it is", place),
        ProblemKind::DamagedKey => tr!(
            "put a good copy of this key into {place}. Without one, move the key and its certificate away, then: \
             gongji cert request NAME",
            place
        ),
        ProblemKind::KeyMismatch => {
            tr!("put the certificate that was issued for this key into {place}, or the key for which it was requested", place)
        }
        _ => tr!("copy this file into {place} again; the key can stay as it is", place),
    })
}

/// Checks locally that nodes will accept the certificate for `purpose`, because a node would close the
/// connection without explanation.
fn check_own_certificate(keyring: &Keyring, purpose: &Purpose) -> Result<(), CliError> {
    let keys = keyring.keys();
    let pair = keys.pair(purpose);
    let Err(refused) = keys.authorities().own(pair) else { return Ok(()) };
    let cause = match refused {
        _ if refused.is_revoked() => cause::REVOKED,
        _ if refused.was_good() => cause::EXPIRED,
        _ => cause::FOREIGN_AUTHORITY,
    };
    let file = keyring.folder().join(&pair.file);
    let message = tr!("nodes refuse the certificate {}.crt", file.display());
    let why = translate(refused.text());
    let error = CliError::new(Exit::NotAllowed, message).because(why).next(translate(&cause.hint_for(&file)));
    Err(CliError { exit: cause.exit_code, ..error })
}

/// A connection to a node that answers.
#[derive(Clone, Debug)]
pub struct Connection {
    /// The address as it was given.
    pub address: String,
    pub channel: Channel,
    /// The certificates that were used.
    pub keyring: Option<Keyring>,
    /// Selects the certificate to present.
    purpose: Purpose,
}

impl Connection {
    /// The address of another node, with `http://` if this node is reached without TLS.
    pub fn with_same_scheme(&self, address: &str) -> String {
        if self.keyring.is_none() { format!("http://{address}") } else { address.to_owned() }
    }

    /// A client for the calls about the cluster.
    pub fn cluster(&self) -> ClusterClient<Channel> {
        ClusterClient::new(self.channel.clone())
    }

    /// A client for queries with large responses.
    pub fn bulk_query_client(&self) -> QueryClient<Channel> {
        QueryClient::new(self.channel.clone()).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    /// Asks the node about itself. `step` names the command in an error.
    pub async fn server_info(&self, step: &str) -> Result<v1::ServerInfoResponse, CliError> {
        let response = self.cluster().server_info(v1::ServerInfoRequest {}).await;
        Ok(response.map_err(self.call_error(step))?.into_inner())
    }

    /// Like [`Connection::server_info`], but the answer always has the ledger id and the cluster id. A new
    /// node has neither, and clients skip it, so the other nodes are then polled.
    ///
    /// # Errors
    /// This node does not answer, or no node has the ledger within the deadline.
    pub async fn ledger_info(
        &self,
        step: &str,
        nodes: &Nodes,
        deadline: Duration,
    ) -> Result<v1::ServerInfoResponse, CliError> {
        let info = self.server_info(step).await?;
        if !info.ledger.is_empty() {
            return Ok(info);
        }
        let first_with_ledger = async {
            loop {
                for address in &nodes.addresses {
                    if let Ok(node) = connect_to_node(address, self.keyring.as_ref(), &self.purpose).await
                        && let Ok(info) = node.server_info(step).await
                        && !info.ledger.is_empty()
                    {
                        return info;
                    }
                }
                tokio::time::sleep(LEDGER_POLL_INTERVAL).await;
            }
        };
        tokio::time::timeout(deadline, first_with_ledger).await.map_err(|_| {
            CliError::new(Exit::Unreachable, tr!("no node that answers has the ledger yet; nothing was sent"))
                .next(format!("gongji status --addr {}", self.address))
        })
    }

    /// Asks for the status of the cluster.
    pub async fn status(&self) -> Result<v1::StatusResponse, CliError> {
        let response = self.cluster().status(v1::StatusRequest::default()).await;
        Ok(response.map_err(self.call_error("status"))?.into_inner())
    }

    /// The error for a response that this program does not understand.
    pub fn invalid_response(&self, cause: impl std::fmt::Display) -> CliError {
        CliError::new(Exit::WrongCluster, tr!("the answer of {} is not understood", self.address))
            .because(cause)
            .next(tr!("gongji status shows the versions of the nodes; use the same for this program"))
    }

    /// Converts the statuses that this node returns. See [`status_error`].
    pub fn call_error(&self, step: &str) -> impl Fn(Status) -> CliError {
        move |status| status_error(&status, &self.address, step)
    }
}

fn rival_clusters_error(address: &str) -> CliError {
    let what = tr!(
        "the cluster at {address} is running, and so is a restored copy of it at another address",
        address
    );
    CliError::new(Exit::WrongCluster, what).next(tr!(
        "if the copy is a rehearsal, remove its address; if it is the real ledger, stop the old cluster"
    ))
}

/// Connects to the first node that answers, with the certificate for `purpose`. Skips the nodes of a cluster
/// that a restore has replaced.
///
/// # Errors
/// The step that failed. With several addresses, the step for each of them.
pub async fn connect(nodes: &Nodes, purpose: Purpose) -> Result<Connection, CliError> {
    let keyring = nodes.keyring()?;
    if let Some(keyring) = &keyring {
        check_own_certificate(keyring, &purpose)?;
    }
    let mut errors: Vec<CliError> = Vec::new();
    let mut empty_node = None;
    // An invalid address is reported by the loop below.
    let replaced = match nodes.client() {
        Ok(client) => match client.rival_address().await {
            Some(address) => return Err(rival_clusters_error(&address)),
            None => client.replaced_addresses().await,
        },
        Err(_) => Vec::new(),
    };
    for address in &replaced {
        show::warning(&tr!(
            "the node at {address} belongs to a cluster that a restore has replaced: stop that node",
            address
        ));
    }
    for address in nodes.addresses.iter().filter(|address| !replaced.contains(address)) {
        match connect_to_node(address, keyring.as_ref(), &purpose).await {
            // A replacement node that has not joined yet knows no cluster, so use it only as a last resort.
            Ok(connection) if nodes.addresses.len() > 1 && has_no_cluster(&connection).await => {
                empty_node.get_or_insert(connection);
            }
            Ok(connection) => return Ok(connection),
            Err(error) => errors.push(error),
        }
    }
    if let Some(connection) = empty_node {
        return Ok(connection);
    }
    match errors.len() {
        0 => Err(CliError::usage(tr!("no address is given")).next("--addr 127.0.0.1:7701")),
        1 => Err(errors.remove(0)),
        count => {
            let is_refused = errors.iter().any(|error| error.exit == Exit::NotAllowed.code());
            let exit = if is_refused { Exit::NotAllowed } else { Exit::Unreachable };
            let mut all = CliError::new(exit, tr!("cannot reach any of {count} nodes", count))
                .next(tr!("gongji start … on one of them, or --addr with the address of a running node"));
            for error in errors {
                all.why.push(tr!("{}: {}", error.what, error.why.join(&tr!("; "))));
            }
            Err(all)
        }
    }
}

async fn has_no_cluster(node: &Connection) -> bool {
    let info =
        tokio::time::timeout(CONNECT_STEP_TIMEOUT, node.cluster().server_info(v1::ServerInfoRequest {}))
            .await;
    matches!(info, Ok(Ok(info)) if info.get_ref().cluster.is_empty())
}

/// Asks the nodes that are starting for their status. They answer no other call. None if there is no such
/// node.
pub async fn starting_nodes_status(nodes: &Nodes) -> Option<v1::StatusResponse> {
    let keyring = nodes.keyring().ok()?;
    let ask = async |address: &String| {
        let node = open_connection(address, keyring.as_ref(), &Purpose::Operate).await.ok()?;
        tokio::time::timeout(CONNECT_STEP_TIMEOUT, node.status()).await.ok()?.ok()
    };
    let statuses = futures::future::join_all(nodes.addresses.iter().map(ask)).await;
    let is_starting = |status: &v1::StatusResponse| status.margin.is_none();
    statuses.into_iter().flatten().filter(is_starting).reduce(|mut all, status| {
        all.nodes.extend(status.nodes);
        all
    })
}

/// Connects to one node, and checks that it is serving.
pub async fn connect_to_node(
    given: &str,
    keyring: Option<&Keyring>,
    purpose: &Purpose,
) -> Result<Connection, CliError> {
    let connection = open_connection(given, keyring, purpose).await?;
    check_health(host_and_port(given), &connection.channel).await?;
    Ok(connection)
}

async fn open_connection(
    given: &str,
    keyring: Option<&Keyring>,
    purpose: &Purpose,
) -> Result<Connection, CliError> {
    let address = host_and_port(given);
    let stream = connect_tcp(address).await?;

    let keyring = if given.trim().starts_with("http://") { None } else { keyring };
    let connector = keyring.map(|keyring| NodeConnector::new(keyring, purpose, address, None));
    if let Some(connector) = &connector {
        with_timeout(connector.handshake(stream)).await.map_err(|error| tls_error(address, &error))?;
    }

    let channel = open_channel(address, connector).await?;
    let address = given.trim().trim_end_matches('/').to_owned();
    Ok(Connection { address, channel, keyring: keyring.cloned(), purpose: purpose.clone() })
}

/// Checks an address, looks its host up, and opens a TCP connection.
async fn connect_tcp(address: &str) -> Result<TcpStream, CliError> {
    if let Some((scheme, rest)) = address.split_once("://") {
        let message = tr!("{address:?} cannot be used: nodes do not support {scheme}", address, scheme);
        return Err(CliError::usage(message).next(format!("--addr {rest}")));
    }
    let is_address = |(host, port): &(&str, &str)| !host.is_empty() && port.parse::<u16>().is_ok();
    let Some((host, port)) = address.rsplit_once(':').filter(is_address) else {
        return Err(
            CliError::usage(tr!("{address:?} is not an address", address)).next("--addr 127.0.0.1:7701")
        );
    };

    let lookup = with_timeout(tokio::net::lookup_host(address)).await;
    let socket_addresses: Vec<_> = lookup
        .map_err(|error| step_error(address, tr!("name lookup"), &error, format!("getent hosts {host}")))?
        .collect();

    with_timeout(TcpStream::connect(&socket_addresses[..])).await.map_err(|error| {
        let next = match error.kind() {
            io::ErrorKind::ConnectionRefused => {
                tr!("ss -ltn | grep {port} on that machine; when nothing listens there, gongji start …", port)
            }
            _ => tr!("ping {host}; look at the firewalls in between", host),
        };
        step_error(address, tr!("TCP connection"), &error, next)
    })
}

fn tls_error(address: &str, error: &io::Error) -> CliError {
    let next = match error.kind() {
        // A node without certificates answers in clear text, or not at all.
        _ if client::trust::is_not_tls(error) => {
            tr!("if the node was started with --insecure: --addr http://{address}", address)
        }
        io::ErrorKind::TimedOut | io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
            tr!(
                "give a node's address for clients (port 7701 by default); if the node was started with --insecure: --addr http://{address}",
                address
            )
        }
        _ => "gongji cert show".into(),
    };
    // No other node will take this certificate either.
    let is_revoked = client::trust::is_own_certificate_revoked(error);
    let exit = if is_revoked { Exit::NotAllowed } else { Exit::Unreachable };
    CliError { exit: exit.code(), ..step_error(address, tr!("TLS handshake"), error, next) }
}

async fn open_channel(address: &str, connector: Option<NodeConnector>) -> Result<Channel, CliError> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"))
        .map_err(|error| CliError::usage(tr!("{address:?} is not an address", address)).because(error))?
        .connect_timeout(CONNECT_STEP_TIMEOUT)
        .timeout(RESPONSE_TIMEOUT)
        .tcp_nodelay(true);
    let connected = match connector {
        Some(connector) => endpoint.connect_with_connector(connector).await,
        None => endpoint.connect().await,
    };
    connected.map_err(|error| {
let next = tr!(
"give a node's address for clients (port 7701 by default); a node with too many connections closes new ones: try another"
);
step_error(address, tr!("HTTP/2 handshake"), &error, next)
})
}

/// Makes a first call. A connection alone proves little: the system also accepts connections for a process
/// that hangs, and a node with too many connections closes new ones. Any response shows that the node works.
async fn check_health(address: &str, channel: &Channel) -> Result<(), CliError> {
    let mut health = HealthClient::new(channel.clone());
    let response =
        tokio::time::timeout(CONNECT_STEP_TIMEOUT, health.check(HealthCheckRequest::default())).await;
    let cause = match response {
        Err(_) => timed_out(),
        // A node that is starting, or was removed from the cluster, says so.
        Ok(Err(status)) if proto::status::reason_of(&status).is_some() => {
            return Err(status_error(&status, address, "status"));
        }
        Ok(Err(status)) if !matches!(status.code(), Code::Unimplemented | Code::NotFound) => {
            io::Error::other(status.to_string())
        }
        Ok(_) => return Ok(()),
    };
    let next = tr!(
        "try another node; check if the one at {address} hangs or has too many connections; a node with certificates needs https://",
        address
    );
    Err(step_error(address, tr!("first answer"), &cause, next))
}

fn step_error(address: &str, step: String, cause: &(dyn Error + 'static), next: String) -> CliError {
    CliError::new(Exit::Unreachable, tr!("cannot reach {address} ({step})", address, step))
        .because(translate(&Text::of(cause)))
        .next(next)
}

/// An address without its scheme and the last slash.
pub fn host_and_port(address: &str) -> &str {
    address.trim().trim_start_matches("http://").trim_start_matches("https://").trim_end_matches('/')
}

async fn with_timeout<T>(step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(CONNECT_STEP_TIMEOUT, step).await.unwrap_or_else(|_| Err(timed_out()))
}

fn timed_out() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, tr!("no answer within {} s", CONNECT_STEP_TIMEOUT.as_secs()))
}

/// The error for a status that a node returned. `step` is the request: "status", "init".
pub fn status_error(status: &Status, address: &str, step: &str) -> CliError {
    let reason = proto::status::reason_of(status);
    let message = if program::i18n::is_chinese() {
        // `step` has no Chinese translation, so it is left out.
        tr!("the request to {address} has failed: {}", address, status_message(status))
    } else {
        format!("{step} at {address}: {}", status_message(status))
    };
    let (next, exit) = match reason {
        Some(reason) => (program::i18n::hint(reason).to_owned(), exit_of(reason, status.code())),
        None if status.code() == Code::Unimplemented => (
            tr!("the address is that of another service, or of a node's peer port; gongji status --addr …"),
            Exit::WrongCluster,
        ),
        None => (format!("gongji status --addr {address}"), exit_of(Reason::Unspecified, status.code())),
    };
    let mut error = CliError::new(exit, message).next(next);
    if let Some((field, problem)) = proto::status::field_of(status)
        && !status.message().contains(problem.as_str())
    {
        error = error.because(tr!("{field}: {}", field, translate(&problem)));
    }
    error
}

/// The translated message of a status. A message without a translation is prefixed with the explanation of
/// its reason.
fn status_message(status: &Status) -> String {
    let message = status.message();
    if let Some((field, problem)) = proto::status::field_of(status)
        && message == format!("{field}: {problem}")
    {
        return tr!("{field}: {}", program::i18n::chinese(&field).unwrap_or(&field), translate(&problem));
    }
    let translation = translate(&proto::status::message_of(status));
    match proto::status::reason_of(status) {
        _ if message.is_empty() => format!("{:?}", status.code()),
        Some(reason) if message == proto::catalogue::text(reason).en => {
            program::i18n::reason(reason).to_owned()
        }
        Some(reason) if program::i18n::is_chinese() && translation == message => {
            tr!("{}: {said}", program::i18n::reason(reason), message)
        }
        _ => translation,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::net::TcpListener;

    /// Connects to nodes without certificates.
    async fn reach(addresses: &[&str]) -> Result<Connection, CliError> {
        let addresses = addresses.iter().map(|address| format!("http://{address}")).collect();
        super::connect(&Nodes { addresses, certs: None }, Purpose::Read).await
    }

    async fn listener() -> (TcpListener, String) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("its address").to_string();
        (listener, address)
    }

    #[tokio::test]
    async fn the_step_that_failed_is_named() {
        let closed = reach(&["127.0.0.1:1"]).await.unwrap_err();
        assert!(closed.what.contains("cannot reach 127.0.0.1:1 (TCP connection)"), "{closed}");
        assert_eq!(closed.exit, 5);
        let nowhere = reach(&["no-such-host.invalid:7701"]).await.unwrap_err();
        assert!(nowhere.what.contains("(name lookup)"), "{nowhere}");
        assert_eq!(nowhere.next, "getent hosts no-such-host.invalid");
        for bad in ["", "7701", ":7701", "host:port", "host:99999"] {
            assert_eq!(reach(&[bad]).await.unwrap_err().exit, 2, "{bad:?}");
        }
        let both = reach(&["127.0.0.1:1", "http://127.0.0.1:2/"]).await.unwrap_err();
        assert_eq!(both.why.len(), 2, "{both}");
    }

    /// A process that was stopped by SIGSTOP behaves like this. The system accepts its connections,
    /// but nothing answers.
    #[tokio::test]
    async fn a_node_that_hangs_is_passed_over() {
        let (_silent, hanging) = listener().await;
        let (health, service) = tonic_health::server::health_reporter();
        health.set_service_status("", tonic_health::ServingStatus::NotServing).await;
        let (well, address) = listener().await;
        let incoming = tonic::transport::server::TcpIncoming::from(well);
        tokio::spawn(tonic::transport::Server::builder().add_service(service).serve_with_incoming(incoming));
        let connection = reach(&[&hanging, &address]).await.expect("one answers");
        assert_eq!(host_and_port(&connection.address), address);
        let alone = reach(&[&hanging]).await.unwrap_err();
        assert!(alone.exit == 5 && alone.what.contains("(first answer)"), "{alone}");

        // A node with too many connections closes new ones.
        let (full, closing) = listener().await;
        tokio::spawn(async move { while full.accept().await.is_ok() {} });
        let connection = reach(&[&closing, &address]).await.expect("one answers");
        assert_eq!(host_and_port(&connection.address), address);
        let alone = reach(&[&closing]).await.unwrap_err();
        assert!(alone.exit == 5 && alone.next.contains("too many connections"), "{alone}");
    }

    #[tokio::test]
    async fn a_scheme_that_is_not_spoken_is_refused() {
        let error = connect_to_node("grpc://127.0.0.1:7701", None, &Purpose::Read).await.unwrap_err();
        assert!(error.exit == 2 && error.what.contains("grpc"), "{error}");
        assert_eq!(error.next, "--addr 127.0.0.1:7701");
    }

    #[test]
    fn a_status_gives_its_reason_its_hint_and_its_exit_code() {
        let error = status_error(&proto::status::status(Reason::NoLeader, ""), "a:1", "query");
        assert_eq!(error.exit, 5);
        assert!(!error.next.is_empty());
        let problem =
            status_error(&proto::status::bad_field("voters[0].node", "no such province"), "a:1", "init");
        assert_eq!(problem.exit, 2);
        assert!(problem.what.contains("voters[0].node"), "{problem}");
        assert_eq!(status_error(&Status::unimplemented(""), "a:1", "status").exit, 9);
    }

    #[test]
    fn the_problem_of_a_field_is_said_in_chinese() {
        let status = proto::status::bad_field("month", "is not a month, such as \"2026-10\"");
        let message = || status_error(&status, "a:1", "query").what;
        assert_eq!(message(), "query at a:1: month: is not a month, such as \"2026-10\"");
        assert_eq!(
            program::i18n::in_chinese(message),
            "向 a:1 发出的请求未完成：月份：不是月份，例如 2026-10"
        );
    }
}
