//! The client: how it connects to a cluster, and its settings.

use crate::caller::Caller;
use crate::endpoints::{ConnectError, Endpoints, Nodes, endpoint_of, is_insecure};
use crate::error::Error;
use crate::metadata::Metadata;
use crate::trust::{Keyring, Name, Purpose};
use proto::v1 as pb;
use proto::v1::consistency::Level;
use proto::{Text, text};
use std::sync::Arc;
use std::time::Duration;
use tonic::transport::Channel;

/// The default deadline of a call with all its attempts.
const DEFAULT_DEADLINE: Duration = Duration::from_secs(15);
const DEFAULT_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(4);

/// The consistency of a query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// Sees everything that was acknowledged before the query.
    #[default]
    Linearizable,
    /// Sees at least this log index. Pass the index of a transaction's result to read your own writes.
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
/// Any node will do, because nodes forward transactions to their leader. If you give several nodes, the
/// client moves on to the next one when a node does not answer. Once it has seen a restored cluster at one of
/// its addresses, it sends nothing to the cluster that the restore has replaced.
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
    /// The staff names and the key fingerprint that are sent with each call.
    pub(crate) metadata: Metadata,
}

/// The timeouts of a client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConnectSettings {
    /// The deadline for a call with all its attempts.
    pub deadline: Duration,
    /// The timeout of one attempt. Then the client fails over to the next node.
    pub attempt_timeout: Duration,
    /// True if messages are so long that a node may send nothing while they travel. That turns off the
    /// liveness probe.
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

    /// The earliest expiry time among this client's currently valid certificates. It is 1970 if none is
    /// valid, and `None` if the client uses no certificates.
    pub fn certificate_expiry(&self) -> Option<std::time::SystemTime> {
        let keys = self.nodes.keyring.as_ref()?.keys();
        let ends =
            keys.pairs().filter_map(|pair| keys.authorities().own(pair).ok()).map(|holder| holder.until);
        Some(ends.min().unwrap_or(std::time::UNIX_EPOCH))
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
        Client::of_nodes(Nodes::new(addresses, keyring))
    }

    fn of_nodes(nodes: Nodes) -> Result<Client, Error> {
        Ok(Client {
            endpoints: nodes.endpoints(Purpose::Read, 0)?,
            nodes: Arc::new(nodes),
            caller: None,
            consistency: Consistency::default(),
            metadata: Metadata::default(),
            settings: ConnectSettings {
                deadline: DEFAULT_DEADLINE,
                attempt_timeout: DEFAULT_ATTEMPT_TIMEOUT,
                is_bulk: false,
            },
        })
    }

    async fn wait_for_any_node(self) -> Result<Client, Error> {
        match self.endpoints.prefer_first_reachable().await {
            Ok(()) => Ok(self),
            Err(ConnectError { slot, cause }) => {
                let address = &self.nodes.addresses[slot];
                Err(Error::NotSent {
                    cause: text!(
                        "none of the addresses answers; the last error, from {address}: {cause}",
                        address,
                        Text::from(cause)
                    ),
                })
            }
        }
    }

    /// Returns a client that acts as a caller, with the certificate for that caller. Transactions
    /// need a caller.
    pub fn acting_as(&self, caller: Caller) -> Client {
        let endpoints =
            self.nodes.endpoints(Purpose::Caller(caller.clone()), self.endpoints.preferred_slot());
        // The addresses were checked when the client was made.
        let endpoints = endpoints.unwrap_or_else(|_| self.endpoints.clone());
        Client { caller: Some(caller), endpoints, ..self.clone() }
    }

    /// Returns a client that names the clerk for whom an agency's program sends its transactions. The ledger
    /// records this [login](crate::trust::is_login) beside the certificate.
    pub fn sent_by(&self, login: &str) -> Client {
        Client { metadata: self.metadata.with(proto::STAFF, login), ..self.clone() }
    }

    /// Returns a client that names the second person, who has approved its transactions.
    pub fn approved_by(&self, login: &str) -> Client {
        Client { metadata: self.metadata.with(proto::APPROVER, login), ..self.clone() }
    }

    /// Returns a client that makes every call under the name of a member of staff or of a reader, with
    /// exactly that person's rights. This needs the certificate of the agency's desk, such as `desk/32`.
    pub fn on_behalf_of(&self, name: &Name) -> Client {
        Client { metadata: self.metadata.with(proto::ON_BEHALF_OF, &name.to_string()), ..self.clone() }
    }

    /// Returns a client that states the fingerprint of the pseudonymisation key with which you compute the
    /// ids of persons. If the ledger has only other keys, each call fails with
    /// [`WrongPersonKey`](crate::Reason::WrongPersonKey).
    pub fn with_person_key(&self, fingerprint: &str) -> Client {
        Client { metadata: self.metadata.with(proto::KEY_FINGERPRINT, fingerprint), ..self.clone() }
    }

    /// Returns a client with the certificate for the caller of a transaction.
    pub fn sending(&self, transaction: &crate::v1::Transaction) -> Client {
        match Caller::from_proto(transaction.caller.clone()) {
            Some(caller) => self.acting_as(caller),
            None => self.clone(),
        }
    }

    /// True if both clients use the same certificate, and name the same staff and key. Then their
    /// transactions may share a message.
    pub fn shares_connections(&self, other: &Client) -> bool {
        Arc::ptr_eq(&self.endpoints, &other.endpoints) && self.metadata == other.metadata
    }

    /// Returns a client with the certificate of an operator.
    pub fn operating(&self) -> Client {
        let endpoints = self
            .nodes
            .endpoints(Purpose::Operate, self.endpoints.preferred_slot())
            .unwrap_or_else(|_| self.endpoints.clone());
        Client { endpoints, ..self.clone() }
    }

    /// Returns a client with connections of its own to the first of the addresses. It never fails over.
    pub fn first_node(&self) -> Result<Client, Error> {
        Client::of_nodes(self.nodes.only(self.nodes.addresses[0].clone()))
    }

    /// Returns a single-node client, like `first_node`, for each of the addresses, in their order.
    pub fn each_node(&self) -> Result<Vec<Client>, Error> {
        let addresses = self.nodes.addresses.iter();
        addresses.map(|address| Client::of_nodes(self.nodes.only(address.clone()))).collect()
    }

    /// Sends further calls first to the node at this position among the addresses, until it fails. This also
    /// holds for all clients that share these connections.
    pub fn prefer_node(&self, position: usize) {
        self.endpoints.prefer(position);
    }

    /// Returns a client for one node.
    pub(crate) fn for_node(&self, address: &str) -> Result<Client, Error> {
        let address =
            if self.nodes.keyring.is_none() { format!("http://{address}") } else { address.to_owned() };
        let nodes = self.nodes.only(address);
        Ok(Client { endpoints: nodes.endpoints(Purpose::Read, 0)?, nodes: Arc::new(nodes), ..self.clone() })
    }

    /// Returns a client that reads with this consistency. The default is linearizable.
    pub fn reading(&self, consistency: Consistency) -> Client {
        Client { consistency, ..self.clone() }
    }

    /// Returns a client with another deadline for each call with all its attempts. The default is 15 s.
    pub fn within(&self, deadline: Duration) -> Client {
        let settings = ConnectSettings { deadline, ..self.settings };
        Client { settings, ..self.clone() }
    }

    /// Returns a client with another timeout for one attempt, after which it fails over to the next node. The
    /// default is 4 s. If there is another node, it leaves an unresponsive one after 1.5 s.
    pub fn attempting(&self, attempt_timeout: Duration) -> Client {
        let settings = ConnectSettings { attempt_timeout, ..self.settings };
        Client { settings, ..self.clone() }
    }

    /// The connection to the currently preferred node. Use it with the generated clients of
    /// [`proto::v1`](crate::v1), for methods that this SDK does not wrap. Such calls neither fail over nor
    /// check the node's cluster.
    pub fn channel(&self) -> Channel {
        self.endpoints.preferred().channel
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
