//! Accepts connections at the node's ports: authentication by certificate, authorization of methods, and
//! admission control against overload.
//!
//! Everything that arrives here comes from somebody else's program. It may be broken, slow or hostile.
//! So a connection has to pass three checks before a service sees a call:
//!
//! ```text
//! TCP ──► connections ──► TlsIdentity ──► LimitedRoutes ──► service
//!         too many?       certificate?    permitted? overload?
//! ```
//!
//! 1. `connections` accepts the connection, unless its client already has too many. Each connection needs a
//!    file descriptor of the process, and some must be left for the node itself. A connection that sends
//!    nothing is closed after five seconds.
//! 2. `TlsIdentity` does the TLS handshake, in which both ends check each other's certificate. At the port
//!    for nodes, only certificates of nodes are accepted. The result is an
//!    [`Identity`], which every request carries from now on. Browsers may
//!    come without a certificate, and sign in later. The certificate is checked again while the connection is
//!    open, because it may expire or be revoked.
//! 3. `LimitedRoutes` checks for each call if the client may make it. It also limits the open calls, and
//!    the bytes of messages that have arrived only in part. Administrative calls are recorded in the
//!    [`audit_log`](crate::health::audit_log).
//!
//! # Fair shares
//!
//! Everything that clients can use up is taken from a `Budget`: connections, calls and memory. Clients come
//! in groups, such as the institutions or the provinces. A group may take as much as is still left for all
//! others. So it gets at most half, the next one half of the rest, and capacity always remains for another:
//!
//! ```text
//! budget of 16    first group: at most 8    second: at most 4    third: at most 2 …
//! ```
//!
//! Within a group, the same holds for each client. Clients are distinguished by their certificates, or by
//! their addresses until the handshake has ended, and if the node was started without certificates.
//!
//! # Where to read on
//!
//! * `budget` has the fair shares and the rate limit, and `group` the groups.
//! * `admission` has `LimitedRoutes`, `tls` the handshake, and `connection` the accepted stream.
//! * `log_throttle` limits repeated log lines, without hiding any client that was refused.
//! * `sessions` has the browsers that have signed in.
//! * `http` serves the connections, which speak HTTP/1.1 or HTTP/2. `unread` counts what they have not
//!   written.
//! * [`crate::trust::identity`] has the table of the methods that each kind of holder may call.

mod admission;
mod budget;
mod connection;
mod group;
mod http;
mod sessions;
mod tls;
mod unread;

pub(crate) use admission::{LimitedRoutes, answer_budget_error};
pub(crate) use budget::{Budget, GroupQueues, Origin, Permit, RateLimiter};
pub(crate) use connection::Connection;
pub(crate) use http::serve;
pub(crate) use sessions::{SESSION_LIFETIME, Sessions};
pub(crate) use tls::TlsIdentity;

use crate::health::audit_log::AuditLog;
use crate::trust::identity::Identity;
use client::trust::Holder;
use connection::{FIRST_BYTES_TIMEOUT, FirstBytesTimer};
use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use group::Group;
use program::listener::Accepted;
use program::log::Throttle;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use tls::TlsSession;
use tokio::net::TcpListener;
use tokio::task::{JoinError, JoinSet};
use tokio_util::either::Either;

/// The maximum number of connections from clients, if the process may open enough files.
const MAX_CLIENT_CONNECTIONS: usize = 8_192;
/// A node warns if it has room for fewer connections from clients.
const CLIENT_LIMIT_WARNING_THRESHOLD: usize = 4_096;
/// The maximum number of connections from other nodes, if the process may open enough files. Each of the 31
/// other nodes has three.
const MAX_PEER_CONNECTIONS: usize = 1_024;
/// The maximum number of connections from browsers.
const MAX_BROWSER_CONNECTIONS: usize = 128;

/// The maximum number of connections at each port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ConnectionLimits {
    pub(crate) clients: usize,
    pub(crate) peers: usize,
    pub(crate) browsers: usize,
}

impl ConnectionLimits {
    /// The limits for the number of files that this process may open. Logs a warning if they are low.
    pub(crate) fn of_this_process() -> ConnectionLimits {
        let files = getrlimit(Resource::Nofile).current;
        let count = files.and_then(|files| usize::try_from(files).ok());
        let limits = ConnectionLimits::within(count.unwrap_or(usize::MAX));
        if limits.clients < CLIENT_LIMIT_WARNING_THRESHOLD {
            tracing::warn!(
                files,
                clients = limits.clients,
                "few files may be open, so few clients may connect; raise the hard limit (LimitNOFILE= of systemd, ulimit -Hn)"
            );
        }
        limits
    }

    /// Reserves a quarter of the files for the node itself and for browsers, and a quarter for other nodes.
    fn within(files: usize) -> ConnectionLimits {
        let peers = (files / 4).min(MAX_PEER_CONNECTIONS);
        ConnectionLimits {
            peers,
            clients: (files - files / 4 - peers).min(MAX_CLIENT_CONNECTIONS),
            browsers: (files / 16).min(MAX_BROWSER_CONNECTIONS),
        }
    }
}

/// Raises the soft limit of open files to the hard limit. Most services start with a soft limit of
/// 1024, which is only meant for programs that use `select`.
pub fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    // If the system refuses, `ConnectionLimits` uses the limit as it is.
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum }).ok();
}

/// The other end of a connection. Every request has it among its extensions.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionInfo {
    pub(crate) origin: Origin,
    pub(crate) identity: Identity,
}

impl ConnectionInfo {
    /// The info of a connection whose other end has a certificate.
    pub(crate) fn of_holder(origin: Origin, holder: Arc<Holder>) -> ConnectionInfo {
        ConnectionInfo { origin: origin.with_certificate(&holder), identity: Identity::Named(holder) }
    }
}

/// Accepts up to `max_connections` connections at a port. Further ones are closed, so that their clients try
/// another node.
///
/// The stream never ends. If the process has no free file descriptor, it waits for one. `tls` is
/// this node's certificate. Without it, anybody may connect.
pub(crate) fn connections(
    listener: TcpListener,
    port_name: &'static str,
    max_connections: usize,
    tls: Option<TlsIdentity>,
    audit_log: Arc<AuditLog>,
) -> impl Stream<Item = Connection> + Send {
    let acceptor = Acceptor {
        accepted: program::listener::connections(listener).boxed(),
        port_name,
        budget: Budget::new(max_connections),
        count: 0,
        handshake_failures: Throttle::default(),
        tls,
        audit_log,
        handshakes: JoinSet::new(),
    };
    futures::stream::unfold(acceptor, |mut acceptor| async { Some((acceptor.next().await, acceptor)) })
}

/// The result of a TLS handshake. None if nothing was sent, as by the
/// checks of a load balancer.
type Handshake = Result<Option<Connection>, HandshakeError>;

struct HandshakeError {
    from: IpAddr,
    error: io::Error,
}

/// Accepts the connections of one port, and runs their handshakes concurrently.
struct Acceptor {
    accepted: BoxStream<'static, Accepted>,
    port_name: &'static str,
    budget: Budget,
    /// The number of connections so far.
    count: u64,
    /// Counts by address and error, so that a client that is refused all the time hides no other.
    handshake_failures: Throttle<(IpAddr, String)>,
    tls: Option<TlsIdentity>,
    audit_log: Arc<AuditLog>,
    handshakes: JoinSet<Handshake>,
}

impl Acceptor {
    async fn next(&mut self) -> Connection {
        loop {
            let accepted = tokio::select! {
                Some(accepted) = self.accepted.next() => accepted,
                Some(finished) = self.handshakes.join_next() => match self.finish_handshake(finished) {
                    Some(connection) => return connection,
                    None => continue,
                },
            };
            let address = accepted.address;
            self.count += 1;
            let origin = Origin::new(address, self.count);
            let Some(permit) = self.budget.try_acquire(origin, 1) else {
                self.log_overload(origin);
                continue;
            };

            let opening = Some(FirstBytesTimer::start(FIRST_BYTES_TIMEOUT));
            let Some(tls) = &mut self.tls else {
                let stream = Either::Left(accepted.stream);
                let info = ConnectionInfo { origin, identity: Identity::Anyone };
                return Connection { stream, is_http2: false, info, opening, permit };
            };

            let handshake = tls.handshake(accepted, &self.audit_log);
            self.handshakes.spawn(async move {
                let session = async { handshake?.await };
                let session = session.await.map_err(|error| HandshakeError { from: address, error })?;
                let Some(TlsSession { stream, holder, is_http2 }) = session else { return Ok(None) };
                let info = match holder {
                    Some(holder) => ConnectionInfo::of_holder(origin, Arc::new(holder)),
                    None => ConnectionInfo { origin, identity: Identity::Nobody },
                };
                let stream = Either::Right(Box::new(stream));
                Ok(Some(Connection { stream, is_http2, info, opening, permit }))
            });
        }
    }

    fn log_overload(&self, origin: Origin) {
        tracing::warn!(whom = self.port_name, from = %origin.address, "too many connections: new ones are closed");
    }

    /// Charges a connection to its certificate instead of its address. Closes it if the holder or its group
    /// has too many.
    fn charge_to_certificate(&mut self, connection: Connection) -> Option<Connection> {
        let ConnectionInfo { origin, identity: Identity::Named(_) } = connection.info else {
            return Some(connection);
        };
        let Some(permit) = connection.permit.transfer(origin) else {
            self.log_overload(origin);
            return None;
        };
        Some(Connection { permit, ..connection })
    }

    /// Returns the connection of a finished handshake, or logs why there is none.
    fn finish_handshake(&mut self, finished: Result<Handshake, JoinError>) -> Option<Connection> {
        match finished {
            Ok(Ok(connection)) => self.charge_to_certificate(connection?),
            Ok(Err(HandshakeError { from, error })) => {
                let error = error.to_string();
                if let Some(times) = self.handshake_failures.record((from, error.clone())) {
                    let what = format!("connect to the port for {}", self.port_name);
                    self.audit_log.record(
                        &from.to_string(),
                        &what,
                        &format!("refused {times} times: {error}"),
                    );
                }
                None
            }
            Err(error) => {
                tracing::error!(ended = %error, "a handshake has panicked");
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::SocketAddr;
    use std::time::Duration;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    /// The connections at a port, and its address.
    async fn listening() -> (SocketAddr, BoxStream<'static, Connection>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let dir = tempfile::tempdir().expect("a folder");
        let audit_log = Arc::new(AuditLog::open(dir.path()));
        (address, connections(listener, "tests", 16, None, audit_log).boxed())
    }

    #[test]
    fn files_are_kept_for_the_node_itself() {
        let few = ConnectionLimits { clients: 512, peers: 256, browsers: 64 };
        assert_eq!(ConnectionLimits::within(1_024), few);
        let many = ConnectionLimits {
            clients: MAX_CLIENT_CONNECTIONS,
            peers: MAX_PEER_CONNECTIONS,
            browsers: MAX_BROWSER_CONNECTIONS,
        };
        assert_eq!(ConnectionLimits::within(usize::MAX), many);
        for files in 0..10_000 {
            let limits = ConnectionLimits::within(files);
            assert!(
                files - limits.clients - limits.peers - limits.browsers >= files / 8,
                "{files}: {limits:?}"
            );
        }
    }

    #[tokio::test]
    async fn connections_beyond_the_limit_are_closed_until_another_ends() {
        let (address, mut accepted) = listening().await;
        let mut held = Vec::new();
        for _ in 0..8 {
            let client = TcpStream::connect(address).await.expect("connected");
            held.push((client, accepted.next().await.expect("never ends")));
        }
        let mut ninth = TcpStream::connect(address).await.expect("connected");
        let ended = async { ninth.read(&mut [0]).await };
        tokio::select! {
            _ = accepted.next() => panic!("an address got more than half"),
            read = ended => assert!(!matches!(read, Ok(1..)), "{read:?}"),
        }
        drop(held.pop());
        let _tenth = TcpStream::connect(address).await.expect("connected");
        accepted.next().await.expect("never ends");
    }

    #[tokio::test]
    async fn a_connection_without_its_first_bytes_ends() {
        let (address, mut accepted) = listening().await;
        let mut client = TcpStream::connect(address).await.expect("connected");
        let mut connection = accepted.next().await.expect("never ends");
        assert!(connection.opening.is_some());
        connection.opening = Some(FirstBytesTimer::start(Duration::from_millis(1)));
        client.write_all(b"PRI * HTTP/2.0").await.expect("written");
        let read = connection.read_to_end(&mut Vec::new()).await;
        assert_eq!(read.map_err(|error| error.kind()), Err(io::ErrorKind::TimedOut));
    }
}
