//! The connection pool of a client: one connection to each node for each certificate, and the node that is
//! preferred until it fails.

pub(crate) mod succession;

use crate::connector::{ConnectionSnapshot, Connector};
use crate::error::Error;
use crate::proof::seal;
use crate::trust::{CONNECT_TIMEOUT, Keyring, NodeConnector, Purpose};
use crate::window::Window;
use bytes::Bytes;
use futures::future::select_ok;
use proto::status;
use proto::v1 as pb;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use succession::{Cluster, ClusterTracker};
use tonic::Status;
use tonic::transport::{Channel, Endpoint};

const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// A connection is closed if a ping is not answered within this time.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(5);
/// The HTTP/2 flow-control window of a stream.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;
/// The HTTP/2 flow-control window of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The nodes of a cluster, and the connections to them.
#[derive(Debug)]
pub(crate) struct Nodes {
    pub addresses: Vec<String>,
    pub keyring: Option<Keyring>,
    pub succession: Arc<ClusterTracker>,
    /// The connections that use each certificate, by the name of its file.
    endpoints: Mutex<HashMap<String, Arc<Endpoints>>>,
}

impl Nodes {
    pub(crate) fn new(addresses: Vec<String>, keyring: Option<Keyring>) -> Nodes {
        let succession = ClusterTracker::new(&addresses, keyring.as_ref());
        Nodes { addresses, keyring, succession, endpoints: Mutex::default() }
    }

    /// A separate pool for one address, sharing the known clusters.
    pub(crate) fn only(&self, address: String) -> Nodes {
        Nodes {
            addresses: vec![address],
            keyring: self.keyring.clone(),
            succession: self.succession.clone(),
            endpoints: Mutex::default(),
        }
    }

    /// Returns the connections with the certificate for a purpose. `preferred` is the node that is
    /// tried first.
    pub(crate) fn endpoints(&self, purpose: Purpose, preferred: usize) -> Result<Arc<Endpoints>, Error> {
        let file = match &self.keyring {
            Some(keyring) => keyring.keys().pair(&purpose).file.clone(),
            None => String::new(),
        };
        let mut cache = self.endpoints.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(endpoints) = cache.get(&file) {
            return Ok(endpoints.clone());
        }

        let slots =
            self.addresses.iter().map(|address| NodeSlot::new(address, self.keyring.as_ref(), &purpose));
        let slots = slots.collect::<Result<Vec<_>, _>>()?;
        let signer = self.keyring.clone().map(|keyring| Signer { keyring, file: file.clone() });
        let preferred = AtomicUsize::new(preferred);
        let endpoints = Arc::new(Endpoints {
            slots,
            preferred,
            signer,
            is_signing: AtomicBool::new(false),
            window: Window::new(),
        });
        cache.insert(file, endpoints.clone());
        Ok(endpoints)
    }
}

#[derive(Debug)]
struct Connection {
    channel: Channel,
    created_at: Instant,
    cluster: KnownCluster,
}

/// The cluster that a node has reported, and the state of the connection at that time. A channel reconnects
/// by itself, and may then reach a different node.
type KnownCluster = Arc<Mutex<Option<(Arc<Cluster>, ConnectionSnapshot)>>>;

/// A node and the connection to it.
#[derive(Debug)]
struct NodeSlot {
    endpoint: Endpoint,
    connector: Connector,
    connection: Mutex<Connection>,
}

/// The connections to all nodes, with the one that is tried first.
#[derive(Debug)]
pub(crate) struct Endpoints {
    slots: Vec<NodeSlot>,
    preferred: AtomicUsize,
    /// None for nodes without certificates.
    signer: Option<Signer>,
    /// True once a node has required signed messages.
    is_signing: AtomicBool,
    /// Limits the bulk work in flight.
    pub window: Window,
}

/// The certificate with which messages are signed.
#[derive(Debug)]
struct Signer {
    keyring: Keyring,
    /// The name of the certificate's file.
    file: String,
}

/// The node to which an attempt goes.
pub(crate) struct Target {
    pub slot: usize,
    pub channel: Channel,
    /// The state of the connection before the attempt.
    pub mark: ConnectionSnapshot,
    cluster: KnownCluster,
}

impl Target {
    /// The node's cluster, if the node has named it on the present connection.
    pub(crate) fn cluster(&self) -> Option<Arc<Cluster>> {
        let known = self.cluster.lock().unwrap_or_else(PoisonError::into_inner);
        known.as_ref().filter(|(_, mark)| self.mark.continues(mark)).map(|(cluster, _)| cluster.clone())
    }

    pub(crate) fn set_cluster(&self, cluster: Arc<Cluster>) {
        *self.cluster.lock().unwrap_or_else(PoisonError::into_inner) = Some((cluster, self.mark.clone()));
    }
}

/// The error of the last node that could not be reached.
pub(crate) struct ConnectError {
    pub slot: usize,
    pub cause: String,
}

impl Endpoints {
    /// The number of the preferred node.
    pub(crate) fn preferred_slot(&self) -> usize {
        self.preferred.load(Ordering::Relaxed)
    }

    /// The preferred node, with its connection.
    pub(crate) fn preferred(&self) -> Target {
        let slot = self.preferred_slot();
        let connection = self.connection(slot);
        Target {
            slot,
            channel: connection.channel.clone(),
            mark: self.slots[slot].connector.mark(),
            cluster: connection.cluster.clone(),
        }
    }

    /// Connects to all nodes at once, and prefers the first one that answers.
    pub(crate) async fn prefer_first_reachable(&self) -> Result<(), ConnectError> {
        let attempts = self.slots.iter().enumerate().map(|(slot, node)| {
            Box::pin(async move {
                match node.connect().await {
                    Ok(_) => Ok(slot),
                    Err(error) => Err(ConnectError { slot, cause: error_chain(&error) }),
                }
            })
        });
        let (slot, _) = select_ok(attempts).await?;
        self.preferred.store(slot, Ordering::Relaxed);
        Ok(())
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

    pub(crate) fn prefer(&self, slot: usize) {
        self.preferred.store(slot % self.slots.len(), Ordering::Relaxed);
    }

    /// Fails over to the next node, unless another call has already done so.
    pub(crate) fn prefer_next(&self, from: usize) {
        let next = (from + 1) % self.slots.len();
        let _ = self.preferred.compare_exchange(from, next, Ordering::Relaxed, Ordering::Relaxed);
    }

    /// True if the client should back off after `failures` failed attempts in a row, the last of which
    /// returned this status.
    ///
    /// The first round over the nodes has no backoff, and each later round has one, because one of the nodes
    /// may be healthy. After the first round, a node that answers with a reason, such as having no leader,
    /// causes a backoff at once: the other nodes would say the same.
    pub(crate) fn should_back_off(&self, failures: usize, last: &Status) -> bool {
        let nodes = self.slots.len();
        failures >= nodes && (status::reason_of(last).is_some() || failures.is_multiple_of(nodes))
    }

    /// True if messages are signed.
    pub(crate) fn is_signing(&self) -> bool {
        self.is_signing.load(Ordering::Relaxed)
    }

    /// Signs all messages from now on. Returns false if there is no certificate.
    pub(crate) fn begin_signing(&self) -> bool {
        self.is_signing.store(self.signer.is_some(), Ordering::Relaxed);
        self.signer.is_some()
    }

    /// Signs the encoded transactions of a message, if a node has required it.
    pub(crate) fn seal(&self, transactions: &mut [Bytes]) -> Option<pb::Seal> {
        if !self.is_signing() {
            return None;
        }
        let Signer { keyring, file } = self.signer.as_ref()?;
        seal(keyring.keys().pair_in_file(file)?, transactions)
    }

    /// The number of nodes.
    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }
}

/// True for the address of a node without certificates.
pub(crate) fn is_insecure(address: &str) -> bool {
    address.starts_with("http://")
}

fn is_loopback(host: &str) -> bool {
    let address = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.to_canonical().is_loopback())
}

/// The settings of a connection to a node. The [`NodeConnector`] adds TLS.
pub(crate) fn endpoint_of(address: &str) -> Result<Endpoint, Error> {
    let unusable = |cause: String| Error::Address { address: address.to_owned(), cause: cause.into() };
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
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES))
}

impl NodeSlot {
    /// Creates the entry of a node. Its connection is made when it is first used.
    fn new(address: &str, keyring: Option<&Keyring>, purpose: &Purpose) -> Result<NodeSlot, Error> {
        let endpoint = endpoint_of(address)?;
        let authority =
            endpoint.uri().authority().map_or_else(String::new, |authority| authority.to_string());
        let tls = match keyring {
            Some(keyring) if !is_insecure(address) => {
                Some(NodeConnector::new(keyring, purpose, &authority, None))
            }
            _ => None,
        };
        let connector = Connector::new(tls);
        let connection = Mutex::new(connect_lazily(&endpoint, &connector));
        Ok(NodeSlot { endpoint, connector, connection })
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
        cluster: KnownCluster::default(),
    }
}

/// Creates a connection that is not pooled, and so closes after its last call.
pub(crate) fn connect_unpooled(address: &str, keyring: Option<&Keyring>) -> Result<Channel, Error> {
    Ok(NodeSlot::new(address, keyring, &Purpose::Read)?.connect_lazily().channel)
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
}
