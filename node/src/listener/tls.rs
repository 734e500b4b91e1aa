//! The TLS handshake at a port, which authenticates the other end by its certificate.

use super::Group;
use super::connection::{FIRST_BYTES_TIMEOUT, SecureStream};
use crate::health::audit_log::AuditLog;
use crate::raft::NodeId;
use client::trust::{Audience, Checked, Holder, KeyUsage, Keyring, Keys, Name, Purpose, server_config};
use program::listener::Accepted;
use rustls::ServerConfig;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;
use tokio::net::TcpSocket;
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;

/// The kernel's send buffer for a connection of an institution. It would grow to megabytes for each of
/// thousands of connections that are not read.
const INSTITUTION_SEND_BUFFER_BYTES: u32 = 64 << 10;

/// The result of a successful TLS handshake.
pub(super) struct TlsSession {
    pub(super) stream: SecureStream,
    /// None for a browser without a trusted certificate.
    pub(super) holder: Option<Holder>,
    pub(super) is_http2: bool,
}

/// The certificate that this node uses at a port.
pub(crate) struct TlsIdentity {
    node: NodeId,
    keyring: Keyring,
    audience: Audience,
    current: Option<CachedConfig>,
}

/// The TLS settings, and the certificates from which they were built.
struct CachedConfig {
    keys: Arc<Keys>,
    config: Arc<ServerConfig>,
}

impl TlsIdentity {
    pub(crate) fn new(node: NodeId, keyring: Keyring, audience: Audience) -> TlsIdentity {
        TlsIdentity { node, keyring, audience, current: None }
    }

    /// Starts a TLS handshake with the current certificate. It has no result if the other end sends nothing.
    pub(super) fn handshake(
        &mut self,
        accepted: Accepted,
        audit_log: &AuditLog,
    ) -> io::Result<impl Future<Output = io::Result<Option<TlsSession>>> + Send + use<>> {
        let keys = self.keyring.keys();
        let pair = keys.pair(&Purpose::Node(self.node));
        let config = match &self.current {
            Some(cached) if Arc::ptr_eq(&cached.keys, &keys) => cached.config.clone(),
            _ => {
                let config = Arc::new(server_config(&keys, pair, self.audience).map_err(io::Error::other)?);
                if self.current.is_some() {
                    let node = format!("node/{}", self.node);
                    audit_log.record(&node, "read the certificates again", "in force");
                }
                self.current = Some(CachedConfig { keys: keys.clone(), config: config.clone() });
                config
            }
        };

        let keyring = self.keyring.clone();
        let ledger = pair.ledger.clone();
        let audience = self.audience;
        Ok(async move {
            let handshake =
                accepted.handshake(FIRST_BYTES_TIMEOUT, |stream| TlsAcceptor::from(config).accept(stream));
            let Some(stream) = handshake.await? else { return Ok(None) };

            let (socket, session) = stream.get_ref();
            let socket = socket.as_fd().try_clone_to_owned()?;
            let chain = session.peer_certificates().map(<[_]>::to_vec);
            // The certificate of a browser may be for something else.
            let is_trusted = |chain: &Vec<_>| {
                Checked::new((), &keyring, &ledger, Some(chain), KeyUsage::client_auth()).is_ok()
            };
            let chain = chain.filter(|chain| audience != Audience::Browsers || is_trusted(chain));
            let is_http2 = session.alpn_protocol() == Some(b"h2");
            if chain.is_none() && audience == Audience::Browsers {
                return Ok(Some(TlsSession { stream: Either::Left(stream), holder: None, is_http2 }));
            }

            let checked = Checked::new(stream, &keyring, &ledger, chain.as_deref(), KeyUsage::client_auth());
            let (stream, holder) = checked.map_err(io::Error::other)?;
            if audience == Audience::Nodes && !matches!(holder.names[..], [Name::Node(_)]) {
                return Err(io::Error::other(format!("{} is not a node", holder.names[0])));
            }
            if Group::of(&holder.names) == Some(Group::Institutions) {
                limit_send_buffer(socket)?;
            }
            Ok(Some(TlsSession { stream: Either::Right(stream), holder: Some(holder), is_http2 }))
        })
    }
}

fn limit_send_buffer(socket: OwnedFd) -> io::Result<()> {
    TcpSocket::from_std_stream(socket.into()).set_send_buffer_size(INSTITUTION_SEND_BUFFER_BYTES)
}
