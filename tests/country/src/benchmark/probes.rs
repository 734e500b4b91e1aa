//! Times the things for which a settlement must wait, each by itself.

use super::network::{self, MAJORITY_DELAY, Network, PROVINCE_DELAY};
use crate::deployment::ledger::{Ledger, Role};
use client::{Client, Keyring};
use std::cell::Cell;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// About the size of a log entry with a few payments.
const ENTRY_BYTES: usize = 1_024;

#[derive(Default)]
pub struct Samples {
    /// Round trips between a province and the leader.
    pub province_trips: Vec<Duration>,
    /// Round trips between the leader and a majority of the voters.
    pub majority_trips: Vec<Duration>,
    /// Appends to a file beside those of the nodes, each with its sync.
    pub syncs: Vec<Duration>,
    /// Linearizable reads at a province's node. A gateway's dry run is one.
    pub reads: Vec<Duration>,
}

pub struct Probes {
    province_line: TcpStream,
    majority_line: TcpStream,
    file: Arc<File>,
    province: &'static str,
    reader: Client,
}

impl Probes {
    pub async fn new(
        network: &mut Network,
        ledger: &Ledger,
        province: &'static str,
        folder: &Path,
    ) -> Probes {
        let certs = ledger.certificates.folder_of(&Role::Province(province).reader_name());
        let keyring = Keyring::open(&certs).expect("a certificate");
        let own_node = &ledger.addresses[network::node_of(province)];
        Probes {
            province_line: echo_line(network, PROVINCE_DELAY).await,
            majority_line: echo_line(network, MAJORITY_DELAY).await,
            file: Arc::new(File::create(folder.join("probe")).expect("a file")),
            province,
            reader: Client::connect_lazy_with(&keyring, [own_node]).expect("an address"),
        }
    }

    /// Takes one sample after the other until some work is done, and at least one of each kind.
    pub async fn during<T>(&mut self, work: impl Future<Output = T>) -> (T, Samples) {
        let is_done = Cell::new(false);
        let work = async {
            let result = work.await;
            is_done.set(true);
            result
        };
        let sample = async {
            let mut samples = Samples::default();
            while samples.reads.is_empty() || !is_done.get() {
                samples.province_trips.push(round_trip(&mut self.province_line).await);
                samples.majority_trips.push(round_trip(&mut self.majority_line).await);
                samples.syncs.push(sync(self.file.clone()).await);
                samples.reads.push(self.read().await);
            }
            samples
        };
        tokio::join!(work, sample)
    }

    /// A read that fails counts with the time until then.
    async fn read(&self) -> Duration {
        let started = Instant::now();
        if let Err(error) = self.reader.province(self.province).await {
            eprintln!("a read has failed: {error}");
        }
        started.elapsed()
    }
}

/// A connection through a relay like those of the nodes, to a server that returns what it gets.
async fn echo_line(network: &mut Network, delay: Duration) -> TcpStream {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = network.line_to(listener.local_addr().expect("an address"), delay).await;
    let line = TcpStream::connect(address).await.expect("the relay listens");
    let (mut far_end, _) = listener.accept().await.expect("the relay connects");
    tokio::spawn(async move {
        let (mut from, mut to) = far_end.split();
        tokio::io::copy(&mut from, &mut to).await.ok()
    });
    line
}

async fn round_trip(line: &mut TcpStream) -> Duration {
    let started = Instant::now();
    line.write_u8(0).await.expect("the line takes a byte");
    line.read_u8().await.expect("the byte comes back");
    started.elapsed()
}

async fn sync(file: Arc<File>) -> Duration {
    let append = move || {
        let started = Instant::now();
        (&*file).write_all(&[1; ENTRY_BYTES]).and_then(|()| file.sync_data()).expect("written");
        started.elapsed()
    };
    tokio::task::spawn_blocking(append).await.expect("it ends")
}
