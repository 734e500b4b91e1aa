//! The client and its connections to the nodes of a cluster.

use crate::caller::Caller;
use crate::connector::{ConnectionMark, Connector};
use crate::error::Error;
use crate::proof::seal;
use crate::trust::{CONNECT_TIMEOUT, Keyring, NodeConnector, Purpose};
use crate::window::Window;
use bytes::Bytes;
use futures::future::select_ok;
use proto::status;
use proto::v1 as pb;
use proto::v1::consistency::Level;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

/// Interval and timeout of HTTP/2 pings.
const KEEP_ALIVE: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(5));
/// HTTP/2 flow-control windows of a stream and of a connection, in bytes.
const WINDOWS: (u32, u32) = (4 << 20, 16 << 20);
/// The most bytes of an answer.
pub(crate) const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// The consistency of a query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// Sees everything that was acknowledged before the query.
    #[default]
    Linearizable,
    /// Sees at least this log index. With the index of a receipt, you read your own writes.
    AtLeast(u64),
    /// Sees whatever the node has applied.
    Local,
}

impl From<Consistency> for Option<pb::Consistency> {
    fn from(consistency: Consistency) -> Option<pb::Consistency> {
        let level = match consistency {
            Consistency::Linearizable => Level::Linearizable(pb::Linearizable {}),
            Consistency::AtLeast(index) => Level::AtLeast(index),
            Consistency::Local => Level::Local(pb::Local {}),
        };
        Some(pb::Consistency { level: Some(level) })
    }
}

/// A client for the nodes of a cluster. Clones are cheap and share their connections.
///
/// Any node will do, because nodes forward transactions to their leader. If you give several nodes,
/// the client moves on to the next one when a node does not answer.
///
/// Each connection uses one certificate of the client's [`Keyring`]: the one for the caller that
/// the client is [acting as](Client::acting_as).
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) endpoints: Arc<Endpoints>,
    pub(crate) nodes: Arc<Nodes>,
    pub(crate) caller: Option<Caller>,
    pub(crate) consistency: Consistency,
    pub(crate) settings: ConnectSettings,
}

/// Time limits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConnectSettings {
    /// The limit for a call with all its attempts.
    pub deadline: Duration,
    /// The limit for one attempt. Then the next node is tried.
    pub attempt_timeout: Duration,
    /// True if messages are so long that a node may be silent while they travel.
    pub is_bulk: bool,
}

impl Client {
    /// Connects to a cluster by the addresses of some of its nodes, such as "10.32.0.5:7701".
    /// Returns as soon as one node answers. The other connections are made when they are needed.
    ///
    /// The certificates come from the [usual folder](Keyring::usual). An address that begins with
    /// `http://` is used without certificates, for nodes that were started with `--insecure`.
    pub async fn connect<A: AsRef<str>>(addresses: impl IntoIterator<Item = A>) -> Result<Client, Error> {
        Client::connect_lazy(addresses)?.wait_for_any_node().await
    }

    /// Connects to a cluster with other certificates. See [`connect`](Client::connect).
    pub async fn connect_with<A: AsRef<str>>(
        keyring: &Keyring,
        addresses: impl IntoIterator<Item = A>,
    ) -> Result<Client, Error> {
        Client::connect_lazy_with(keyring, addresses)?.wait_for_any_node().await
    }

    /// Creates a client without waiting for an answer. Connections are made when they are needed.
    ///
    /// Must be called within a Tokio runtime. Otherwise, it fails with [`Error::NotSent`].
    pub fn connect_lazy<A: AsRef<str>>(addresses: impl IntoIterator<Item = A>) -> Result<Client, Error> {
        let addresses: Vec<String> =
            addresses.into_iter().map(|address| address.as_ref().to_owned()).collect();
        addresses.iter().try_for_each(|address| endpoint_of(address).map(drop))?;
        let uses_tls = addresses.iter().any(|address| !is_insecure(address));
        Client::of(if uses_tls { Some(Keyring::usual()?) } else { None }, addresses)
    }

    /// Creates a client with other certificates. See [`connect_lazy`](Client::connect_lazy).
    pub fn connect_lazy_with<A: AsRef<str>>(
        keyring: &Keyring,
        addresses: impl IntoIterator<Item = A>,
    ) -> Result<Client, Error> {
        let addresses = addresses.into_iter().map(|address| address.as_ref().to_owned()).collect();
        Client::of(Some(keyring.clone()), addresses)
    }

    fn of(keyring: Option<Keyring>, addresses: Vec<String>) -> Result<Client, Error> {
        if tokio::runtime::Handle::try_current().is_err() {
            return Err(Error::NotSent {
                cause: "the client needs a Tokio runtime, and there is none here".into(),
            });
        }
        if addresses.is_empty() {
            return Err(Error::Address { address: String::new(), cause: "at least one is needed".into() });
        }
        let nodes = Nodes { addresses, keyring, endpoints: Mutex::default() };
        Ok(Client {
            endpoints: nodes.endpoints(Purpose::Read, 0)?,
            nodes: Arc::new(nodes),
            caller: None,
            consistency: Consistency::default(),
            settings: ConnectSettings {
                deadline: Duration::from_secs(15),
                attempt_timeout: Duration::from_secs(4),
                is_bulk: false,
            },
        })
    }

    /// Returns when one of the nodes answers.
    async fn wait_for_any_node(self) -> Result<Client, Error> {
        let attempts = self.endpoints.slots.iter().enumerate().map(|(number, slot)| {
            Box::pin(async move {
                slot.connect().await.map(|_| number).map_err(|error| (number, error_chain(&error)))
            })
        });
        let first_connected = select_ok(attempts).await.map(|(slot, _)| slot);
        match first_connected {
            Ok(slot) => {
                self.endpoints.preferred.store(slot, Ordering::Relaxed);
                Ok(self)
            }
            Err((slot, cause)) => {
                let address = &self.nodes.addresses[slot];
                Err(Error::NotSent {
                    cause: format!("none of the addresses answers; the last error, from {address}: {cause}"),
                })
            }
        }
    }

    /// Returns a client that acts as a caller, with the certificate for that caller. Transactions
    /// need a caller.
    pub fn acting_as(&self, caller: Caller) -> Client {
        let endpoints = self.nodes.endpoints(Purpose::Caller(caller.clone()), self.endpoints.preferred().0);
        // The addresses were checked when the client was made.
        let endpoints = endpoints.unwrap_or_else(|_| self.endpoints.clone());
        Client { caller: Some(caller), endpoints, ..self.clone() }
    }

    /// Returns a client with the certificate for the caller of a transaction.
    pub fn sending(&self, transaction: &crate::v1::Transaction) -> Client {
        let caller = transaction.caller.clone().and_then(|caller| Caller::from_proto(Some(caller)));
        caller.map_or_else(|| self.clone(), |caller| self.acting_as(caller))
    }

    /// True if both clients use the same certificate. Then their transactions may share a message.
    pub fn shares_connections(&self, other: &Client) -> bool {
        Arc::ptr_eq(&self.endpoints, &other.endpoints)
    }

    /// Returns a client with the certificate of an operator.
    pub fn operating(&self) -> Client {
        let endpoints = self
            .nodes
            .endpoints(Purpose::Operate, self.endpoints.preferred().0)
            .unwrap_or_else(|_| self.endpoints.clone());
        Client { endpoints, ..self.clone() }
    }

    /// Returns a client for one node.
    pub(crate) fn for_node(&self, address: &str) -> Result<Client, Error> {
        let address =
            if self.nodes.keyring.is_none() { format!("http://{address}") } else { address.to_owned() };
        let nodes = Nodes {
            addresses: vec![address],
            keyring: self.nodes.keyring.clone(),
            endpoints: Mutex::default(),
        };
        Ok(Client { endpoints: nodes.endpoints(Purpose::Read, 0)?, nodes: Arc::new(nodes), ..self.clone() })
    }

    /// Returns a client that reads with this consistency. The default is linearizable.
    pub fn reading(&self, consistency: Consistency) -> Client {
        Client { consistency, ..self.clone() }
    }

    /// Returns a client with another deadline for each call with all its attempts. The default is
    /// 15 s.
    pub fn within(&self, deadline: Duration) -> Client {
        let settings = ConnectSettings { deadline, ..self.settings };
        Client { settings, ..self.clone() }
    }

    /// Returns a client with another limit for one attempt, after which the next node is tried. The
    /// default is 4 s. A node that shows no sign of life is left after 1.5 s, if there is another one.
    pub fn attempting(&self, attempt_timeout: Duration) -> Client {
        let settings = ConnectSettings { attempt_timeout, ..self.settings };
        Client { settings, ..self.clone() }
    }

    /// The connection to the currently preferred node. Use it with the generated clients of
    /// [`proto::v1`](crate::v1), for methods that this SDK does not wrap.
    pub fn channel(&self) -> Channel {
        self.endpoints.preferred().1
    }
}

/// The nodes of a cluster, and the connections to them.
#[derive(Debug)]
pub(crate) struct Nodes {
    addresses: Vec<String>,
    keyring: Option<Keyring>,
    /// The connections that use each certificate, by the name of its file.
    endpoints: Mutex<HashMap<String, Arc<Endpoints>>>,
}

impl Nodes {
    /// Returns the connections with the certificate for a purpose. `preferred` is the node that is
    /// tried first.
    fn endpoints(&self, purpose: Purpose, preferred: usize) -> Result<Arc<Endpoints>, Error> {
        let file = self
            .keyring
            .as_ref()
            .map_or_else(String::new, |keyring| keyring.keys().pair(&purpose).file.clone());
        let mut cache = self.endpoints.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(endpoints) = cache.get(&file) {
            return Ok(endpoints.clone());
        }
        let slots = self.addresses.iter().map(|address| Slot::new(address, self.keyring.as_ref(), &purpose));
        let slots = slots.collect::<Result<Vec<_>, _>>()?;
        let signer = self.keyring.clone().map(|keyring| (keyring, file.clone()));
        let preferred = AtomicUsize::new(preferred);
        let endpoints = Arc::new(Endpoints {
            slots,
            preferred,
            signer,
            is_sealing: AtomicBool::new(false),
            window: Window::new(),
        });
        cache.insert(file, endpoints.clone());
        Ok(endpoints)
    }
}

/// A connection, and the time when it was made.
#[derive(Debug)]
struct Connection {
    channel: Channel,
    created_at: Instant,
}

/// A node and the connection to it.
#[derive(Debug)]
struct Slot {
    endpoint: Endpoint,
    connector: Connector,
    connection: Mutex<Connection>,
}

/// The connections to all nodes, with the one that is tried first.
#[derive(Debug)]
pub(crate) struct Endpoints {
    slots: Vec<Slot>,
    preferred: AtomicUsize,
    /// The certificates, and the name of the one that is used. None for nodes without certificates.
    signer: Option<(Keyring, String)>,
    /// True once a node has required signed messages.
    is_sealing: AtomicBool,
    /// Limits the bulk work under way.
    pub window: Window,
}

impl Endpoints {
    /// The number of the preferred node, and the connection to it as it is now.
    pub(crate) fn preferred(&self) -> (usize, Channel, ConnectionMark) {
        let slot = self.preferred.load(Ordering::Relaxed);
        (slot, self.channel(slot), self.slots[slot].connector.mark())
    }

    /// The connection to a node.
    pub(crate) fn channel(&self, slot: usize) -> Channel {
        self.connection(slot).channel.clone()
    }

    fn connection(&self, slot: usize) -> MutexGuard<'_, Connection> {
        self.slots[slot].connection.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Replaces the connection to a node that did not reply in time, because a connection can hang
    /// for ever without breaking. A connection younger than the connect timeout is kept: another
    /// caller may have just replaced it.
    pub(crate) fn reconnect(&self, slot: usize) {
        let mut connection = self.connection(slot);
        if connection.created_at.elapsed() > CONNECT_TIMEOUT {
            *connection = self.slots[slot].connect_lazily();
        }
    }

    /// Prefers the next node, unless another call has already done so.
    pub(crate) fn prefer_next(&self, from: usize) {
        let next = (from + 1) % self.slots.len();
        let _ = self.preferred.compare_exchange(from, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// True if the client should pause after `failures` failed attempts in a row, the last of which
    /// returned this status.
    ///
    /// The first round over the nodes has no pauses, and each later round has one, because one of
    /// the nodes may be well. After the first round, a node that answers with a reason, such as
    /// having no leader, causes a pause at once: the other nodes would say the same.
    pub(crate) fn should_back_off(&self, failures: usize, last: &Status) -> bool {
        let nodes = self.slots.len();
        failures >= nodes && (status::reason_of(last).is_some() || failures.is_multiple_of(nodes))
    }

    /// True if messages are signed.
    pub(crate) fn is_sealing(&self) -> bool {
        self.is_sealing.load(Ordering::Relaxed)
    }

    /// Signs all messages from now on. Returns false if there is no certificate.
    pub(crate) fn begin_sealing(&self) -> bool {
        self.is_sealing.store(self.signer.is_some(), Ordering::Relaxed);
        self.signer.is_some()
    }

    /// Signs the encoded transactions of a message, if a node has required it.
    pub(crate) fn seal(&self, transactions: &mut [Bytes]) -> Option<pb::Seal> {
        let (keyring, file) = self.signer.as_ref().filter(|_| self.is_sealing())?;
        seal(keyring.keys().in_file(file)?, transactions)
    }

    /// The number of nodes.
    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }
}

/// True for the address of a node without certificates.
fn is_insecure(address: &str) -> bool {
    address.starts_with("http://")
}

/// True for a host name or an address of this machine.
fn is_loopback(host: &str) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.to_canonical().is_loopback())
}

/// The settings of a connection to a node. The [`NodeConnector`] adds TLS.
fn endpoint_of(address: &str) -> Result<Endpoint, Error> {
    let unusable = |cause: String| Error::Address { address: address.to_owned(), cause };
    let authority =
        address.trim_start_matches("http://").trim_start_matches("https://").trim_end_matches('/');
    if authority.contains("://") {
        return Err(unusable(
            "it must begin with https://, or with http:// for nodes without certificates".into(),
        ));
    }
    let endpoint = Endpoint::from_shared(format!("http://{authority}"))
        .map_err(|error| unusable(error_chain(&error)))?;
    if endpoint.uri().port().is_none() {
        return Err(unusable("it has no port, as in 10.32.0.5:7701".into()));
    }
    if is_insecure(address) && !is_loopback(endpoint.uri().host().unwrap_or_default()) {
        return Err(unusable(
            "http:// is not encrypted, and only works for nodes on this machine; leave it out".into(),
        ));
    }
    Ok(endpoint
        .tcp_nodelay(true)
        .http2_keep_alive_interval(KEEP_ALIVE.0)
        .keep_alive_timeout(KEEP_ALIVE.1)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(WINDOWS.0)
        .initial_connection_window_size(WINDOWS.1))
}

impl Slot {
    /// Creates the entry of a node. Its connection is made when it is first used.
    fn new(address: &str, keyring: Option<&Keyring>, purpose: &Purpose) -> Result<Slot, Error> {
        let endpoint = endpoint_of(address)?;
        let authority =
            endpoint.uri().authority().map_or_else(String::new, |authority| authority.to_string());
        let uses_tls = keyring.filter(|_| !is_insecure(address));
        let tls = uses_tls.map(|keyring| NodeConnector::new(keyring, purpose, &authority, None));
        let connector = Connector::new(tls);
        let connection = Mutex::new(connect_lazily(&endpoint, &connector));
        Ok(Slot { endpoint, connector, connection })
    }

    fn connect_lazily(&self) -> Connection {
        connect_lazily(&self.endpoint, &self.connector)
    }

    async fn connect(&self) -> Result<Channel, tonic::transport::Error> {
        self.endpoint.connect_with_connector(self.connector.clone()).await
    }
}

fn connect_lazily(endpoint: &Endpoint, connector: &Connector) -> Connection {
    Connection {
        channel: endpoint.connect_with_connector_lazy(connector.clone()),
        created_at: Instant::now(),
    }
}

/// An error with its causes, in one line.
fn error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let message = error.to_string();
        if !text.ends_with(&message) {
            text.push_str(": ");
            text.push_str(&message);
        }
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clear_text_stays_on_this_machine() {
        for host in ["localhost", "127.0.0.1", "127.3.2.1", "[::1]", "[::ffff:127.0.0.1]"] {
            assert!(is_loopback(host), "{host}");
        }
        for host in ["", "10.0.0.1", "[::]", "0.0.0.0", "localhost.example", "[::ffff:10.0.0.1]"] {
            assert!(!is_loopback(host), "{host}");
        }
    }

    #[tokio::test]
    async fn only_http_is_spoken() {
        assert!(Client::connect_lazy(["http://127.0.0.1:7701"]).is_ok());
        for address in ["grpc://127.0.0.1:7701", "HTTP://127.0.0.1:7701"] {
            let refused = Client::of(None, vec![address.into()]);
            assert!(
                matches!(&refused, Err(Error::Address { cause, .. }) if cause.contains("https")),
                "{refused:?}"
            );
        }
    }

    #[test]
    fn without_a_runtime_there_is_an_error_and_no_panic() {
        assert!(matches!(Client::connect_lazy(["http://127.0.0.1:7701"]), Err(Error::NotSent { .. })));
    }
}
