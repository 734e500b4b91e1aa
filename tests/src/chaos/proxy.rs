//! A TCP proxy in front of every node, which causes partitions and other network faults.
//!
//! Each direction of each link has its own rule, which applies to all connections between the two
//! ends, whoever opened them. A block applies only to the connections that one end opens.

use super::dialer::{self, Dialer};
use crate::cluster::Processes;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::collections::HashMap;
use std::io;
use std::net::{SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;

/// The maximum number of bytes that are forwarded at once.
const MAX_CHUNK_BYTES: usize = 16 << 10;
/// The maximum number of chunks in flight in one direction of a connection.
const MAX_CHUNKS_IN_FLIGHT: usize = 64;

/// The callers from which a listener accepts connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Callers {
    NodesOnly,
    Anyone,
}

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LinkEnd {
    Node(usize),
    /// Clients and operators.
    Outside,
}

/// One direction between two ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Link {
    pub from: LinkEnd,
    pub to: LinkEnd,
}

impl Link {
    /// The direction from clients and operators to a node.
    pub fn from_outside(node_index: usize) -> Link {
        Link { from: LinkEnd::Outside, to: LinkEnd::Node(node_index) }
    }

    pub fn reversed(self) -> Link {
        Link { from: self.to, to: self.from }
    }
}

/// The fate of the bytes from one end to another.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Rule {
    /// Forward them.
    #[default]
    Forward,
    /// Break the connection, and close new ones at once.
    Refuse,
    /// Hold them back while the rule applies. Connections open, but transfer nothing.
    Hold,
    /// Drop them, and all later bytes of the same connection. It hangs for ever and never breaks.
    Drop,
    /// Delay them.
    Delay(Duration),
    /// Limit them to so many bytes a second.
    Throttle(u32),
    /// Cut one chunk in this number in half, and break its connection.
    Truncate(u32),
    /// Flip a bit in one chunk in this number.
    Corrupt(u32),
}

/// The proxy of a cluster. Clones share one proxy, which ends with the last of them.
#[derive(Clone)]
pub struct Proxy {
    shared: Arc<ProxyState>,
    listeners: Arc<Mutex<JoinSet<()>>>,
}

/// Bytes that were read, and the time at which they are written.
struct Chunk {
    due: Instant,
    bytes: Vec<u8>,
}

/// A connection that the proxy forwards.
struct Connection {
    /// The direction in which it was opened.
    link: Link,
    task: AbortHandle,
}

struct ProxyState {
    processes: Processes,
    rules: Mutex<HashMap<Link, Rule>>,
    /// The directions in which new connections transfer nothing.
    blocked: Mutex<Vec<Link>>,
    changed: watch::Sender<()>,
    effects: AtomicU64,
    open: Mutex<Vec<Connection>>,
    rng: Mutex<StdRng>,
}

impl Proxy {
    /// Creates a proxy without rules.
    pub fn new(seed: u64, processes: Processes) -> Proxy {
        let shared = ProxyState {
            processes,
            rules: Mutex::default(),
            blocked: Mutex::default(),
            changed: watch::Sender::new(()),
            effects: AtomicU64::new(0),
            open: Mutex::default(),
            rng: Mutex::new(StdRng::seed_from_u64(seed)),
        };
        Proxy { shared: Arc::new(shared), listeners: Arc::default() }
    }

    /// Opens a listener in front of a node's address, and returns its address.
    pub async fn listen_for(&self, node_index: usize, address: &str, callers: Callers) -> String {
        let target: SocketAddr = address.parse().expect("a node's address");
        let listener = TcpListener::bind((target.ip(), 0)).await.expect("a port of the system's choice");
        let listen_address = listener.local_addr().expect("a listener's address");
        let shared = self.shared.clone();
        self.listeners.lock().spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                // Fails if the connection has ended before it was accepted.
                let Ok((stream, _)) = listener.accept().await else { continue };
                connections.spawn(shared.clone().serve(stream, listen_address, target, node_index, callers));
                while connections.try_join_next().is_some() {}
            }
        });
        listen_address.to_string()
    }

    /// Sets the rule of these directions.
    pub fn set(&self, links: &[Link], rule: Rule) {
        let mut rules = self.shared.rules.lock();
        rules.extend(links.iter().map(|link| (*link, rule)));
        drop(rules);
        self.shared.changed.send_replace(());
    }

    /// Breaks the open connections between these ends, and returns their number.
    pub fn close_connections(&self, links: &[Link]) -> usize {
        let mut closed = 0;
        self.shared.open.lock().retain(|Connection { link, task }| {
            if task.is_finished() {
                return false;
            }
            if !links.contains(link) && !links.contains(&link.reversed()) {
                return true;
            }
            task.abort();
            closed += 1;
            false
        });
        closed
    }

    /// Breaks the connections that were opened in these directions. New ones transfer nothing.
    pub fn block(&self, links: &[Link]) {
        self.shared.blocked.lock().extend(links);
        for connection in self.shared.open.lock().iter() {
            if links.contains(&connection.link) {
                connection.task.abort();
            }
        }
    }

    /// Heals the network: removes all rules and blocks.
    pub fn clear_rules(&self) {
        self.shared.blocked.lock().clear();
        self.shared.rules.lock().clear();
        self.shared.changed.send_replace(());
    }

    /// The number of times that a rule has taken effect.
    pub fn effects(&self) -> u64 {
        self.shared.effects.load(Ordering::Relaxed)
    }
}

impl ProxyState {
    fn rule(&self, link: Link) -> Rule {
        self.rules.lock().get(&link).copied().unwrap_or_default()
    }

    fn count_effect(&self) {
        self.effects.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns true with a probability of one in so many.
    fn draw_chance(&self, one_in: u32) -> bool {
        self.rng.lock().random_ratio(1, one_in)
    }

    /// Serves a connection until it ends.
    async fn serve(
        self: Arc<ProxyState>,
        stream: TcpStream,
        listen_address: SocketAddr,
        target: SocketAddr,
        node_index: usize,
        callers: Callers,
    ) {
        let SocketAddr::V4(listen_address) = listen_address else { return };
        // Everybody dials a dead node again and again, and finding a dialer takes milliseconds of processor
        // time.
        let Ok(mut upstream) = TcpStream::connect(target).await else { return };
        let Some(from) = self.find_dialer(&stream, listen_address, callers).await else { return };
        let link = Link { from, to: LinkEnd::Node(node_index) };
        if [self.rule(link), self.rule(link.reversed())].contains(&Rule::Refuse) {
            self.count_effect();
            return;
        }

        let mut changed = self.changed.subscribe();
        let is_blocked = || self.blocked.lock().contains(&link);
        if is_blocked() {
            drop(upstream);
            while is_blocked() {
                self.count_effect();
                changed.changed().await.ok();
            }
            let Ok(reconnected) = TcpStream::connect(target).await else { return };
            upstream = reconnected;
        }

        stream.set_nodelay(true).ok();
        upstream.set_nodelay(true).ok();
        let (client_read, client_write) = stream.into_split();
        let (upstream_read, upstream_write) = upstream.into_split();
        let shared = self.clone();
        let mut pumps = JoinSet::new();
        let handle = pumps.spawn(async move {
            let outbound = shared.forward(link, client_read, upstream_write);
            let inbound = shared.forward(link.reversed(), upstream_read, client_write);
            // An error in one direction ends both.
            tokio::try_join!(outbound, inbound).ok();
        });
        self.open.lock().push(Connection { link, task: handle });
        // The connection has ended or was broken.
        pumps.join_next().await;
    }

    async fn find_dialer(
        &self,
        stream: &TcpStream,
        listen_address: SocketAddrV4,
        callers: Callers,
    ) -> Option<LinkEnd> {
        const MAX_LOOKUPS: usize = 100;
        for _ in 0..MAX_LOOKUPS {
            // A connection that was reset has no address.
            let Ok(SocketAddr::V4(from)) = stream.peer_addr() else { return None };
            let processes = self.processes.clone();
            let found = tokio::task::spawn_blocking(move || dialer::find(from, listen_address, &processes))
                .await
                .ok()?;
            match found {
                Dialer::Node(node_index) => return Some(LinkEnd::Node(node_index)),
                _ if callers == Callers::Anyone => return Some(LinkEnd::Outside),
                Dialer::Gone => return None,
                // A node that has just started may not be known yet.
                Dialer::Unknown => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
        None
    }

    /// Forwards one direction of a connection. A queue lies between reading and writing, so that the
    /// delays of several chunks do not add up.
    async fn forward(&self, link: Link, read: OwnedReadHalf, write: OwnedWriteHalf) -> io::Result<()> {
        let (sender, queue) = mpsc::channel(MAX_CHUNKS_IN_FLIGHT);
        tokio::try_join!(self.read_chunks(link, read, sender), self.write_chunks(link, queue, write))
            .map(drop)
    }

    async fn read_chunks(
        &self,
        link: Link,
        mut read: OwnedReadHalf,
        queue: mpsc::Sender<Chunk>,
    ) -> io::Result<()> {
        loop {
            let mut bytes = vec![0; MAX_CHUNK_BYTES];
            let length = read.read(&mut bytes).await?;
            if length == 0 {
                return Ok(());
            }
            bytes.truncate(length);

            let mut due = Instant::now();
            if let Rule::Delay(delay) = self.rule(link) {
                self.count_effect();
                due += delay;
            }
            if queue.send(Chunk { due, bytes }).await.is_err() {
                return Ok(());
            }
        }
    }

    async fn write_chunks(
        &self,
        link: Link,
        mut queue: mpsc::Receiver<Chunk>,
        mut write: OwnedWriteHalf,
    ) -> io::Result<()> {
        let mut changed = self.changed.subscribe();
        while let Some(Chunk { due, mut bytes }) = queue.recv().await {
            tokio::time::sleep_until(due).await;
            self.wait_while_held(link, &mut changed).await?;

            match self.rule(link) {
                Rule::Drop => {
                    self.count_effect();
                    while queue.recv().await.is_some() {}
                    return Ok(());
                }
                Rule::Refuse => {
                    self.count_effect();
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
                Rule::Throttle(bytes_per_second) => {
                    self.count_effect();
                    let seconds = bytes.len() as f64 / f64::from(bytes_per_second);
                    tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
                }
                Rule::Truncate(one_in) if bytes.len() > 1 && self.draw_chance(one_in) => {
                    self.count_effect();
                    write.write_all(&bytes[..bytes.len() / 2]).await?;
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
                Rule::Corrupt(one_in) if self.draw_chance(one_in) => {
                    self.count_effect();
                    self.flip_bit(&mut bytes);
                }
                Rule::Forward | Rule::Delay(_) | Rule::Hold | Rule::Truncate(_) | Rule::Corrupt(_) => {}
            }
            write.write_all(&bytes).await?;
        }
        write.shutdown().await
    }

    async fn wait_while_held(&self, link: Link, changed: &mut watch::Receiver<()>) -> io::Result<()> {
        let mut is_counted = false;
        loop {
            // A change after this line ends the wait below.
            changed.borrow_and_update();
            if self.rule(link) != Rule::Hold {
                return Ok(());
            }
            if !is_counted {
                self.count_effect();
                is_counted = true;
            }
            changed.changed().await.map_err(io::Error::other)?;
        }
    }

    fn flip_bit(&self, bytes: &mut [u8]) {
        let mut rng = self.rng.lock();
        let offset = rng.random_range(0..bytes.len());
        bytes[offset] ^= 1 << rng.random_range(0..8);
    }
}
