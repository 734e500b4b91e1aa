//! Distance between the nodes of one machine: a relay in front of a node, which holds all bytes back.
//!
//! It needs no rights. Each connection still has the windows of the loopback, so it shows the delay of a line, and not its
//! width.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The most bytes that are read at once.
const PIECE: usize = 256 << 10;
/// The most pieces on their way in one direction.
const UNDER_WAY: usize = 1_024;

/// Relays. They end when this is dropped.
#[derive(Debug, Default)]
pub struct Relays(JoinSet<()>);

impl Relays {
    /// Starts a relay to this address, with this delay in each direction. Returns its own address.
    ///
    /// # Errors
    /// There is no free port.
    pub async fn before(&mut self, target: SocketAddr, delay: Duration) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind((target.ip(), 0)).await?;
        let address = listener.local_addr()?;
        self.0.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((near, _)) = listener.accept().await {
                connections.spawn(relay(near, target, delay));
                while connections.try_join_next().is_some() {}
            }
        });
        Ok(address)
    }
}

async fn relay(near: TcpStream, target: SocketAddr, delay: Duration) -> io::Result<()> {
    let far = TcpStream::connect(target).await?;
    near.set_nodelay(true).and(far.set_nodelay(true))?;
    let near = near.into_split();
    let far = far.into_split();
    tokio::try_join!(one_way(near.0, far.1, delay), one_way(far.0, near.1, delay)).map(drop)
}

/// Passes on each piece at its own time, so that the delays of several do not add up.
async fn one_way(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: Duration) -> io::Result<()> {
    let (line, mut pieces) = mpsc::channel(UNDER_WAY);
    let read = async move {
        let mut buffer = vec![0; PIECE];
        loop {
            let length = from.read(&mut buffer).await?;
            if length == 0 || line.send((Instant::now() + delay, buffer[..length].to_vec())).await.is_err() {
                return Ok(());
            }
        }
    };
    let write = async move {
        while let Some((due, piece)) = pieces.recv().await {
            tokio::time::sleep_until(due).await;
            to.write_all(&piece).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}
