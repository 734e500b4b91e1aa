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
const CHUNK: usize = 16 << 10;
/// The most chunks in flight in one direction of a connection.
const UNDER_WAY: usize = 64;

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
    Pass,
    /// Break the connection, and close new ones at once.
    Refuse,
    /// Hold them back while the rule applies. Connections open, but transfer nothing.
    Hold,
    /// Lose them, and all later bytes of the same connection. It hangs for ever and never breaks.
    Lose,
    /// Delay them.
    Late(Duration),
    /// Limit them to so many bytes a second.
    Slow(u32),
    /// Cut one chunk in this number in half, and break its connection.
    Break(u32),
    /// Flip a bit in one chunk in this number.
    Flip(u32),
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
    barred: Mutex<Vec<(LinkEnd, LinkEnd)>>,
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
            barred: Mutex::default(),
            changed: watch::Sender::new(()),
            effects: AtomicU64::new(0),
            open: Mutex::default(),
            rng: Mutex::new(StdRng::seed_from_u64(seed)),
        };
        Proxy { shared: Arc::new(shared), listeners: Arc::default() }
    }

    /// Opens a listener in front of a node's address, and returns its address. With `peers`,
    /// accepts connections from nodes only.
    pub async fn listen_before(&self, place: usize, address: &str, peers: bool) -> String {
        let target: SocketAddr = address.parse().expect("a node's address");
        let listener = TcpListener::bind((target.ip(), 0)).await.expect("a port of the system's choice");
        let at = listener.local_addr().expect("a listener's address");
        let shared = self.shared.clone();
        self.listeners.lock().spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                // Fails if the connection has ended before it was accepted.
                let Ok((stream, _)) = listener.accept().await else { continue };
                connections.spawn(shared.clone().serve(stream, at, target, place, peers));
                while connections.try_join_next().is_some() {}
            }
        });
        at.to_string()
    }

    /// Sets the rule of these directions.
    pub fn set(&self, ways: &[(LinkEnd, LinkEnd)], rule: Rule) {
        let mut rules = self.shared.rules.lock();
        rules.extend(ways.iter().map(|way| (*way, rule)));
        drop(rules);
        self.shared.changed.send_replace(());
    }

    /// Breaks the open connections between these ends, and returns their number.
    pub fn close_connections(&self, ways: &[(LinkEnd, LinkEnd)]) -> usize {
        let mut closed = 0;
        self.shared.open.lock().retain(|(from, to, connection)| {
            let open = !connection.is_finished();
            let hit = open && (ways.contains(&(*from, *to)) || ways.contains(&(*to, *from)));
            if hit {
                connection.abort();
                closed += 1;
            }
            open && !hit
        });
        closed
    }

    /// Breaks the connections that the first end of a pair has opened to the second. New ones transfer nothing.
    pub fn bar(&self, calls: &[(LinkEnd, LinkEnd)]) {
        self.shared.barred.lock().extend(calls);
        for (from, to, connection) in self.shared.open.lock().iter() {
            if calls.contains(&(*from, *to)) {
                connection.abort();
            }
        }
    }

    /// Removes all rules and bars.
    pub fn clear_rules(&self) {
        self.shared.barred.lock().clear();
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
        at: SocketAddr,
        target: SocketAddr,
        place: usize,
        peers: bool,
    ) {
        let SocketAddr::V4(at) = at else { return };
        // Everybody dials a dead node again and again, and finding a dialer takes milliseconds of processor time.
        let Ok(mut onward) = TcpStream::connect(target).await else { return };
        let Some(from) = self.find_dialer(&stream, at, peers).await else { return };
        let to = LinkEnd::Node(place);
        if [self.rule(from, to), self.rule(to, from)].contains(&Rule::Refuse) {
            self.count_effect();
            return;
        }
        let mut changed = self.changed.subscribe();
        let is_barred = || self.barred.lock().contains(&(from, to));
        if is_barred() {
            drop(onward);
            while is_barred() {
                self.count_effect();
                changed.changed().await.ok();
            }
            let Ok(again) = TcpStream::connect(target).await else { return };
            onward = again;
        }
        stream.set_nodelay(true).ok();
        onward.set_nodelay(true).ok();
        let (near_read, near_write) = stream.into_split();
        let (far_read, far_write) = onward.into_split();
        let shared = self.clone();
        let mut pumps = JoinSet::new();
        let handle = pumps.spawn(async move {
            let there = shared.forward(from, to, near_read, far_write);
            let back = shared.forward(to, from, far_read, near_write);
            // An error in one direction ends both.
            tokio::try_join!(there, back).ok();
        });
        self.open.lock().push((from, to, handle));
        // The connection has ended or was broken.
        pumps.join_next().await;
    }

    async fn find_dialer(&self, stream: &TcpStream, at: SocketAddrV4, peers: bool) -> Option<LinkEnd> {
        const LOOKS: usize = 100;
        for _ in 0..LOOKS {
            // A connection that was reset has no address.
            let Ok(SocketAddr::V4(from)) = stream.peer_addr() else { return None };
            let processes = self.processes.clone();
            let found = tokio::task::spawn_blocking(move || dialer::find(from, at, &processes)).await.ok()?;
            match found {
                Dialer::Node(place) => return Some(LinkEnd::Node(place)),
                _ if !peers => return Some(LinkEnd::Outside),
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
        let (sender, mut queue) = mpsc::channel::<(Instant, Vec<u8>)>(UNDER_WAY);
        let reading = async move {
            loop {
                let mut chunk = vec![0; CHUNK];
                let length = read.read(&mut chunk).await?;
                if length == 0 {
                    return Ok(());
                }
                chunk.truncate(length);
                let mut due = Instant::now();
                if let Rule::Late(by) = self.rule(from, to) {
                    self.count_effect();
                    due += by;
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
                    Rule::Pass | Rule::Late(_) | Rule::Hold => {}
                    Rule::Lose => {
                        self.count_effect();
                        while queue.recv().await.is_some() {}
                        return Ok(());
                    }
                    Rule::Refuse => {
                        self.count_effect();
                        return Err(io::ErrorKind::ConnectionReset.into());
                    }
                    Rule::Slow(rate) => {
                        self.count_effect();
                        let span = chunk.len() as f64 / f64::from(rate);
                        tokio::time::sleep(Duration::from_secs_f64(span)).await;
                    }
                    Rule::Break(one_in) => {
                        if chunk.len() > 1 && self.one_in(one_in) {
                            self.count_effect();
                            write.write_all(&chunk[..chunk.len() / 2]).await?;
                            return Err(io::ErrorKind::ConnectionReset.into());
                        }
                    }
                    Rule::Flip(one_in) => {
                        if self.one_in(one_in) {
                            self.count_effect();
                            let (at, bit) = {
                                let mut rng = self.rng.lock();
                                (rng.random_range(0..chunk.len()), rng.random_range(0..8))
                            };
                            chunk[at] ^= 1 << bit;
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
