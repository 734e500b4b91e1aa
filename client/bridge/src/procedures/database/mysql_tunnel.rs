//! TLS for MariaDB and MySQL with our own check of the server's certificate.
//!
//! mysql_async takes no verifier, and its own refuses the certificates that these servers usually have. So it
//! talks to a Unix socket of this process, and the tunnel asks the server for TLS in its place. That request
//! is one more packet of the login, so the tunnel renumbers the packets until the login has ended. From then
//! on, it copies bytes.

use super::{connection_error, database_error};
use crate::error::Result;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy, split};
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio::task::AbortHandle;
use tokio_rustls::TlsConnector;

/// The capability `CLIENT_SSL`, as a bit of the second byte of the capabilities.
const TLS_BIT: u8 = 0x08;
/// The request for TLS consists of so many bytes from the start of the client's first packet.
const TLS_REQUEST_BYTES: usize = 32;
/// The distance in the greeting from the end of the server's version to the second byte of the capabilities.
const GREETING_TLS_OFFSET: usize = 15;
const MAX_LOGIN_BYTES: usize = 1 << 16;
/// The first bytes of the server's packets.
const OK_PACKET_HEADER: u8 = 0x00;
const ERROR_PACKET_HEADER: u8 = 0xff;
/// The packet by which `caching_sha2_password` announces an OK. The client does not answer it.
const FAST_AUTH_PACKET: [u8; 2] = [0x01, 0x03];

struct Packet {
    number: u8,
    payload: Vec<u8>,
}

fn not_mysql() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "not the protocol of MySQL")
}

async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Packet> {
    let [low, middle, high, number] = stream.read_u32().await?.to_be_bytes();
    let length = u32::from_le_bytes([low, middle, high, 0]) as usize;
    if length > MAX_LOGIN_BYTES {
        return Err(not_mysql());
    }
    let mut payload = vec![0; length];
    stream.read_exact(&mut payload).await?;
    Ok(Packet { number, payload })
}

async fn write(stream: &mut (impl AsyncWrite + Unpin), number: u8, payload: &[u8]) -> io::Result<()> {
    let [low, middle, high, ..] = payload.len().to_le_bytes();
    stream.write_all(&[&[low, middle, high, number], payload].concat()).await?;
    stream.flush().await
}

fn offers_tls(greeting: &[u8]) -> bool {
    let version_end = greeting.iter().position(|byte| *byte == 0);
    version_end
        .and_then(|end| greeting.get(end + GREETING_TLS_OFFSET))
        .is_some_and(|byte| byte & TLS_BIT != 0)
}

/// The local end of a tunnel: a Unix socket that waits for the driver to connect.
pub(super) struct TunnelListener {
    listener: UnixListener,
    /// The socket's name in Linux's abstract namespace, which needs no file.
    pub name: String,
}

impl TunnelListener {
    pub fn new() -> Result<TunnelListener> {
        let name = format!("\0gongji-bridge-{:016x}", RandomState::new().hash_one(()));
        let listener = UnixListener::bind(&name).map_err(|error| connection_error(&error))?;
        Ok(TunnelListener { listener, name })
    }

    /// Accepts the driver. Other processes can reach the socket, too, and are turned away.
    async fn accept(&self) -> io::Result<UnixStream> {
        loop {
            let (stream, _) = self.listener.accept().await?;
            if stream.peer_cred()?.pid() == Some(std::process::id().cast_signed()) {
                return Ok(stream);
            }
        }
    }

    /// Relays the driver's login to a server. Returns the task that relays all further traffic until one side
    /// closes. There is no task if the server has refused the connection at once, which the driver reports.
    pub async fn connect(self, host: &str, port: u16, tls: Arc<ClientConfig>) -> Result<Option<AbortHandle>> {
        let io_error = |error: io::Error| connection_error(&error);
        let mut driver = self.accept().await.map_err(io_error)?;
        let mut server = TcpStream::connect((host, port)).await.map_err(io_error)?;
        server.set_nodelay(true).map_err(io_error)?;
        let greeting = read(&mut server).await.map_err(io_error)?;
        let is_refusal = greeting.payload.first() == Some(&ERROR_PACKET_HEADER);
        if !is_refusal && !offers_tls(&greeting.payload) {
            return Err(database_error(program::tls::no_tls_message()));
        }
        write(&mut driver, greeting.number, &greeting.payload).await.map_err(io_error)?;
        if is_refusal {
            return Ok(None);
        }
        let server = log_in(&mut driver, server, host, tls).await.map_err(io_error)?;
        Ok(Some(tokio::spawn(relay_traffic(driver, server)).abort_handle()))
    }
}

/// Switches to TLS, and passes the packets of the login on. Nothing of user or password leaves before the
/// server is verified.
async fn log_in(
    driver: &mut UnixStream,
    mut server: TcpStream,
    host: &str,
    tls: Arc<ClientConfig>,
) -> io::Result<tokio_rustls::client::TlsStream<TcpStream>> {
    let mut request = read(driver).await?;
    let head = request.payload.get_mut(..TLS_REQUEST_BYTES).ok_or_else(not_mysql)?;
    head[1] |= TLS_BIT;
    write(&mut server, request.number, head).await?;
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let mut server = TlsConnector::from(tls).connect(name, server).await?;
    write(&mut server, request.number.wrapping_add(1), &request.payload).await?;
    loop {
        let answer = read(&mut server).await?;
        write(driver, answer.number.wrapping_sub(1), &answer.payload).await?;
        if matches!(answer.payload.first(), Some(&(OK_PACKET_HEADER | ERROR_PACKET_HEADER))) {
            return Ok(server);
        }
        if answer.payload != FAST_AUTH_PACKET {
            let request = read(driver).await?;
            write(&mut server, request.number.wrapping_add(1), &request.payload).await?;
        }
    }
}

/// Copies bytes until one side ends. The driver then finds its socket closed, and reports that.
async fn relay_traffic(mut driver: UnixStream, server: impl AsyncRead + AsyncWrite) {
    let (mut from_driver, mut to_driver) = driver.split();
    let (mut from_server, mut to_server) = split(server);
    tokio::select! {
        // The server's last packet may say why it closes.
        biased;
        _ = copy(&mut from_server, &mut to_driver) => {}
        _ = copy(&mut from_driver, &mut to_server) => {}
    }
}
