//! Network latency between the nodes of one machine: a relay in front of a node delays all bytes.
//!
//! It needs no privileges. Each connection still has the TCP windows of the loopback interface, so a
//! relay simulates the latency of a link, but not its bandwidth.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The maximum number of bytes that are read at once.
const MAX_CHUNK_BYTES: usize = 256 << 10;
/// The maximum number of chunks in flight in one direction.
const MAX_CHUNKS_IN_FLIGHT: usize = 1_024;

/// Relays. They end when this is dropped.
#[derive(Debug, Default)]
pub struct Relays(JoinSet<()>);

impl Relays {
    /// Starts a relay to this address, with this delay in each direction. Returns its own address.
    ///
    /// # Errors
    /// There is no free port.
    pub async fn listen_for(&mut self, target: SocketAddr, delay: Duration) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind((target.ip(), 0)).await?;
        let address = listener.local_addr()?;
        self.0.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((inbound, _)) = listener.accept().await {
                connections.spawn(relay(inbound, target, delay));
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(address)
    }
}

async fn relay(inbound: TcpStream, target: SocketAddr, delay: Duration) -> io::Result<()> {
    let outbound = TcpStream::connect(target).await?;
    inbound.set_nodelay(true).and(outbound.set_nodelay(true))?;

    let (client_read, client_write) = inbound.into_split();
    let (target_read, target_write) = outbound.into_split();
    let requests = forward(client_read, target_write, delay);
    let responses = forward(target_read, client_write, delay);
    tokio::try_join!(requests, responses).map(drop)
}

/// Forwards each chunk at its own deadline, so that the delays of several do not add up.
async fn forward(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: Duration) -> io::Result<()> {
    let (sender, mut chunks) = mpsc::channel(MAX_CHUNKS_IN_FLIGHT);
    let read = async move {
        let mut buffer = vec![0; MAX_CHUNK_BYTES];
        loop {
            let length = from.read(&mut buffer).await?;
            if length == 0 || sender.send((Instant::now() + delay, buffer[..length].to_vec())).await.is_err()
            {
                return Ok(());
            }
        }
    };
    let write = async move {
        while let Some((due, chunk)) = chunks.recv().await {
            tokio::time::sleep_until(due).await;
            to.write_all(&chunk).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}
