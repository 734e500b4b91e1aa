//! Attacks by one hostile client that has no secret. Each goes on until it is dropped.

use crate::harness::wait_for;
use bytes::Bytes;
use client::v1::ServerInfoRequest;
use client::v1::cluster_client::ClusterClient;
use futures::StreamExt;
use http_body::Frame;
use http_body_util::StreamBody;
use proto::v1::peer_client::PeerClient;
use proto::v1::{InstallSnapshotRequest, PeerHeader};
use std::convert::Infallible;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

/// The attacker's address. Other callers use another one.
const SOURCE_ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(127, 9, 9, 9));
/// The maximum time a node may take to close an unwanted connection or to answer a hostile call.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// Connections to open: more than the files that a node may open by default.
const CONNECTIONS: usize = 1_100;
/// A connection that is closed sooner was turned away. One that is closed later had been silent for too long.
const REJECTED_WITHIN: Duration = Duration::from_secs(2);
/// The largest message that the API port accepts.
pub const MAX_MESSAGE_BYTES: u32 = 4 << 20;

/// Silent connections, as many as the node accepts.
#[derive(Debug)]
pub struct ConnectionFlood {
    rejected: Arc<AtomicUsize>,
    _connecting: JoinSet<()>,
}

impl ConnectionFlood {
    /// Connects again and again, and waits until the node turns connections away.
    pub async fn start(address: &str) -> ConnectionFlood {
        let address: SocketAddr = address.parse().expect("a node's address");
        let rejected = Arc::new(AtomicUsize::new(0));
        let count = rejected.clone();
        let mut connecting = JoinSet::new();
        connecting.spawn(async move {
            let mut open: Vec<(Instant, TcpStream)> = Vec::new();
            loop {
                open.retain(|(since, stream)| {
                    let is_closed = is_closed(stream);
                    if is_closed && since.elapsed() < REJECTED_WITHIN {
                        count.fetch_add(1, Ordering::Relaxed);
                    }
                    !is_closed
                });
                for _ in open.len()..CONNECTIONS.min(open.len() + 100) {
                    let socket = TcpSocket::new_v4().expect("a socket");
                    socket.bind((SOURCE_ADDRESS, 0).into()).expect("an address of this machine");
                    open.push((Instant::now(), socket.connect(address).await.expect("a connection")));
                }
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        });
        let flood = ConnectionFlood { rejected, _connecting: connecting };
        wait_for(RESPONSE_TIMEOUT, "a node that turns connections away", async || {
            (flood.rejected.load(Ordering::Relaxed) > 0).then_some(())
        })
        .await;
        flood
    }
}

/// Returns true once the node has closed the connection. Skips the first frames, which every HTTP/2
/// server sends.
fn is_closed(stream: &TcpStream) -> bool {
    loop {
        match stream.try_read(&mut [0; 64]) {
            Ok(1..) => {}
            Ok(0) => return true,
            Err(error) => return error.kind() != ErrorKind::WouldBlock,
        }
    }
}

async fn channel(address: &str) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).expect("a node's address");
    endpoint.local_address(Some(SOURCE_ADDRESS)).connect().await.expect("a connection")
}

/// Starts a call with these bytes as its body, and leaves the body open.
async fn start_call(mut channel: Channel, path: &'static str, bytes: Vec<u8>) -> Option<Code> {
    let chunks: Vec<_> = bytes.chunks(16 << 10).map(Bytes::copy_from_slice).collect();
    let frames = futures::stream::iter(chunks).map(|chunk| Ok::<_, Infallible>(Frame::data(chunk)));
    let body = Body::new(StreamBody::new(frames.chain(futures::stream::pending())));
    let request =
        http::Request::post(path).header("content-type", "application/grpc").header("te", "trailers");
    futures::future::poll_fn(|cx| Service::<http::Request<Body>>::poll_ready(&mut channel, cx)).await.ok()?;
    let answer = channel.call(request.body(body).expect("a request")).await.ok()?;
    Status::from_header_map(answer.headers()).map(|status| status.code())
}

/// The length prefix of a gRPC message.
fn length_prefix(length: u32) -> Vec<u8> {
    [&[0][..], &length.to_be_bytes()].concat()
}

/// Calls that go on until they are dropped.
#[derive(Debug)]
pub struct HostileCalls(JoinSet<Option<Code>>);

impl HostileCalls {
    /// Opens calls with so many bytes of a message that never ends.
    pub async fn open(
        address: &str,
        path: &'static str,
        bytes: usize,
        connections: usize,
        calls_per_connection: usize,
    ) -> HostileCalls {
        let mut calls = JoinSet::new();
        let mut message = length_prefix(MAX_MESSAGE_BYTES);
        message.resize(bytes, 0);
        for _ in 0..connections {
            let channel = channel(address).await;
            for _ in 0..calls_per_connection {
                calls.spawn(start_call(channel.clone(), path, message.clone()));
            }
        }
        HostileCalls(calls)
    }

    /// Sends messages full of empty transactions, again and again.
    pub async fn long_lists(address: &str, callers: usize) -> HostileCalls {
        let mut calls = JoinSet::new();
        let message =
            [length_prefix(MAX_MESSAGE_BYTES), [0x0a, 0].repeat(MAX_MESSAGE_BYTES as usize / 2)].concat();
        for _ in 0..callers {
            let channel = channel(address).await;
            let message = message.clone();
            calls.spawn(async move {
                loop {
                    let path = "/gongji.v1.Ledger/SubmitBatch";
                    let refused = start_call(channel.clone(), path, message.clone()).await;
                    assert_eq!(refused, Some(Code::InvalidArgument), "a list of 2 million");
                    tokio::time::sleep(Duration::from_millis(200)).await;
                }
            });
        }
        HostileCalls(calls)
    }

    /// Cancels calls as soon as they are made, again and again.
    pub async fn cancelled(address: &str) -> HostileCalls {
        let mut calls = JoinSet::new();
        let address = address.to_owned();
        calls.spawn(async move {
            loop {
                let mut stub = ClusterClient::new(channel(&address).await);
                // After a while the node closes such a connection.
                for _ in 0..1_000 {
                    let call = stub.server_info(ServerInfoRequest {});
                    tokio::time::timeout(Duration::from_micros(50), call).await.ok();
                }
            }
        });
        HostileCalls(calls)
    }

    /// Waits until the node has refused a call with this code.
    pub async fn wait_for_refusal(&mut self, code: Code) {
        let refused = async {
            while let Some(ended) = self.0.join_next().await {
                if ended.expect("an attack does not panic") == Some(code) {
                    return;
                }
            }
            panic!("all calls ended, and none with {code:?}");
        };
        tokio::time::timeout(RESPONSE_TIMEOUT, refused)
            .await
            .unwrap_or_else(|_| panic!("no call ended with {code:?}"));
    }
}

/// Makes calls and never reads their responses. Returns the open calls and the number of refused ones.
pub async fn unread_calls<T>(
    address: &str,
    count: usize,
    call: impl AsyncFn(Channel) -> Result<T, Status>,
) -> (Vec<T>, usize) {
    let mut open = Vec::new();
    let mut refused = 0;
    let mut connection = channel(address).await;
    for number in 0..count {
        if number % 20 == 0 {
            connection = channel(address).await;
        }
        match tokio::time::timeout(RESPONSE_TIMEOUT, call(connection.clone())).await.expect("an answer") {
            Ok(answers) => open.push(answers),
            Err(status) => {
                assert_eq!(status.code(), Code::ResourceExhausted, "{status}");
                refused += 1;
            }
        }
    }
    (open, refused)
}

/// Starts to send a snapshot that never ends. Returns the node's error if it refuses.
pub async fn endless_snapshot(
    address: &str,
    header: PeerHeader,
    name: String,
    offset: u64,
    total_bytes: u64,
) -> Result<(), Status> {
    let chunk = Bytes::from(vec![7; 512 << 10]);
    let request = InstallSnapshotRequest {
        header: Some(header),
        snapshot: name,
        total_bytes,
        offset,
        crc32: crc32fast::hash(&chunk),
        chunk,
        ..InstallSnapshotRequest::default()
    };
    let chunks = futures::stream::iter([request]).chain(futures::stream::pending());
    PeerClient::new(channel(address).await).install_snapshot(chunks).await.map(drop)
}
