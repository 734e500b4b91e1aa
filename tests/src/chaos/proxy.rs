//! A proxy in front of every node. All connections go through it, and each direction of each link
//! has its own rule. A rule applies to all connections between two ends, whoever opened them. A bar
//! applies to those that one end opens.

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

/// The most bytes that are forwarded at once.
const MAX_CHUNK_BYTES: usize = 16 << 10;
/// The most chunks in flight in one direction of a connection.
const MAX_CHUNKS_IN_FLIGHT: usize = 64;

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LinkEnd {
    Node(usize),
    /// Clients and operators.
    Outside,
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
    /// Lose them, and all later bytes of the same connection. It hangs for ever and never breaks.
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

struct ProxyState {
    processes: Processes,
    rules: Mutex<HashMap<(LinkEnd, LinkEnd), Rule>>,
    /// Connections that transfer nothing, as (dialer, listener).
    blocked: Mutex<Vec<(LinkEnd, LinkEnd)>>,
    changed: watch::Sender<()>,
    effects: AtomicU64,
    open: Mutex<Vec<(LinkEnd, LinkEnd, AbortHandle)>>,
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

    /// Opens a listener in front of a node's address, and returns its address. With `peers`,
    /// accepts connections from nodes only.
    pub async fn listen_for(&self, node_index: usize, address: &str, peers_only: bool) -> String {
        let target: SocketAddr = address.parse().expect("a node's address");
        let listener = TcpListener::bind((target.ip(), 0)).await.expect("a port of the system's choice");
        let listen_address = listener.local_addr().expect("a listener's address");
        let shared = self.shared.clone();
        self.listeners.lock().spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                // Fails if the connection has ended before it was accepted.
                let Ok((stream, _)) = listener.accept().await else { continue };
                connections.spawn(shared.clone().serve(
                    stream,
                    listen_address,
                    target,
                    node_index,
                    peers_only,
                ));
                while connections.try_join_next().is_some() {}
            }
        });
        listen_address.to_string()
    }

    /// Sets the rule of these directions.
    pub fn set(&self, links: &[(LinkEnd, LinkEnd)], rule: Rule) {
        let mut rules = self.shared.rules.lock();
        rules.extend(links.iter().map(|link| (*link, rule)));
        drop(rules);
        self.shared.changed.send_replace(());
    }

    /// Breaks the open connections between these ends, and returns their number.
    pub fn close_connections(&self, links: &[(LinkEnd, LinkEnd)]) -> usize {
        let mut closed = 0;
        self.shared.open.lock().retain(|(from, to, connection)| {
            let open = !connection.is_finished();
            let hit = open && (links.contains(&(*from, *to)) || links.contains(&(*to, *from)));
            if hit {
                connection.abort();
                closed += 1;
            }
            open && !hit
        });
        closed
    }

    /// Breaks the connections that the first end of a pair has opened to the second. New ones transfer nothing.
    pub fn block(&self, calls: &[(LinkEnd, LinkEnd)]) {
        self.shared.blocked.lock().extend(calls);
        for (from, to, connection) in self.shared.open.lock().iter() {
            if calls.contains(&(*from, *to)) {
                connection.abort();
            }
        }
    }

    /// Removes all rules and bars.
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
    fn rule(&self, from: LinkEnd, to: LinkEnd) -> Rule {
        self.rules.lock().get(&(from, to)).copied().unwrap_or_default()
    }

    fn count_effect(&self) {
        self.effects.fetch_add(1, Ordering::Relaxed);
    }

    fn one_in(&self, one_in: u32) -> bool {
        self.rng.lock().random_ratio(1, one_in)
    }

    /// Serves a connection until it ends.
    async fn serve(
        self: Arc<ProxyState>,
        stream: TcpStream,
        listen_address: SocketAddr,
        target: SocketAddr,
        node_index: usize,
        peers_only: bool,
    ) {
        let SocketAddr::V4(listen_address) = listen_address else { return };
        // Everybody dials a dead node again and again, and finding a dialer takes milliseconds of processor time.
        let Ok(mut upstream) = TcpStream::connect(target).await else { return };
        let Some(from) = self.find_dialer(&stream, listen_address, peers_only).await else { return };
        let to = LinkEnd::Node(node_index);
        if [self.rule(from, to), self.rule(to, from)].contains(&Rule::Refuse) {
            self.count_effect();
            return;
        }
        let mut changed = self.changed.subscribe();
        let is_blocked = || self.blocked.lock().contains(&(from, to));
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
            let outbound = shared.forward(from, to, client_read, upstream_write);
            let inbound = shared.forward(to, from, upstream_read, client_write);
            // An error in one direction ends both.
            tokio::try_join!(outbound, inbound).ok();
        });
        self.open.lock().push((from, to, handle));
        // The connection has ended or was broken.
        pumps.join_next().await;
    }

    async fn find_dialer(
        &self,
        stream: &TcpStream,
        listen_address: SocketAddrV4,
        peers_only: bool,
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
                _ if !peers_only => return Some(LinkEnd::Outside),
                Dialer::Gone => return None,
                // A node that has just started may not be known yet.
                Dialer::Unknown => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
        None
    }

    /// Forwards one direction of a connection.
    async fn forward(
        &self,
        from: LinkEnd,
        to: LinkEnd,
        mut read: OwnedReadHalf,
        mut write: OwnedWriteHalf,
    ) -> io::Result<()> {
        let (sender, mut queue) = mpsc::channel::<(Instant, Vec<u8>)>(MAX_CHUNKS_IN_FLIGHT);
        let reading = async move {
            loop {
                let mut chunk = vec![0; MAX_CHUNK_BYTES];
                let length = read.read(&mut chunk).await?;
                if length == 0 {
                    return Ok(());
                }
                chunk.truncate(length);
                let mut due = Instant::now();
                if let Rule::Delay(delay) = self.rule(from, to) {
                    self.count_effect();
                    due += delay;
                }
                if sender.send((due, chunk)).await.is_err() {
                    return Ok(());
                }
            }
        };
        let writing = async move {
            let mut changed = self.changed.subscribe();
            while let Some((due, mut chunk)) = queue.recv().await {
                tokio::time::sleep_until(due).await;
                let mut held = false;
                while {
                    changed.borrow_and_update();
                    self.rule(from, to) == Rule::Hold
                } {
                    if !held {
                        self.count_effect();
                    }
                    held = true;
                    changed.changed().await.map_err(io::Error::other)?;
                }
                match self.rule(from, to) {
                    Rule::Forward | Rule::Delay(_) | Rule::Hold => {}
                    Rule::Drop => {
                        self.count_effect();
                        while queue.recv().await.is_some() {}
                        return Ok(());
                    }
                    Rule::Refuse => {
                        self.count_effect();
                        return Err(io::ErrorKind::ConnectionReset.into());
                    }
                    Rule::Throttle(rate) => {
                        self.count_effect();
                        let seconds = chunk.len() as f64 / f64::from(rate);
                        tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
                    }
                    Rule::Truncate(one_in) => {
                        if chunk.len() > 1 && self.one_in(one_in) {
                            self.count_effect();
                            write.write_all(&chunk[..chunk.len() / 2]).await?;
                            return Err(io::ErrorKind::ConnectionReset.into());
                        }
                    }
                    Rule::Corrupt(one_in) => {
                        if self.one_in(one_in) {
                            self.count_effect();
                            let (offset, bit) = {
                                let mut rng = self.rng.lock();
                                (rng.random_range(0..chunk.len()), rng.random_range(0..8))
                            };
                            chunk[offset] ^= 1 << bit;
                        }
                    }
                }
                write.write_all(&chunk).await?;
            }
            write.shutdown().await
        };
        tokio::try_join!(reading, writing).map(drop)
    }
}
