//! Connections that end when the certificate at the other end expires or is revoked.

use super::keyring::RELOAD_INTERVAL;
use super::{CertificateRefused, Holder, Keyring, Keys};
use rustls::pki_types::{CertificateDer, UnixTime};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Instant, SystemTime};
use std::{fmt, io};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use webpki::KeyUsage;

/// A connection that ends when the certificate at its other end expires or is revoked.
pub struct Checked<S> {
    stream: S,
    keyring: Keyring,
    /// The authorities that were used for the last check.
    keys: Arc<Keys>,
    ledger: String,
    chain: Vec<CertificateDer<'static>>,
    usage: KeyUsage,
    expires_at: SystemTime,
    last_check: Instant,
    /// The keyring's `pin_count` at the last check.
    pin_count: u64,
}

impl<S> fmt::Debug for Checked<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a connection within the ledger {}", self.ledger)
    }
}

impl<S> Checked<S> {
    /// Checks the certificate at the other end of a connection, and returns its holder. `ledger` is the
    /// ledger of this end's certificate. `usage` is the required usage of the other end's certificate.
    ///
    /// # Errors
    /// The reason why the certificate is refused.
    pub fn new(
        stream: S,
        keyring: &Keyring,
        ledger: &str,
        chain: Option<&[CertificateDer<'_>]>,
        usage: KeyUsage,
    ) -> Result<(Checked<S>, Holder), CertificateRefused> {
        let pin_count = keyring.pin_count();
        let keys = keyring.keys();
        let chain: Vec<_> = chain.unwrap_or_default().iter().map(|der| der.clone().into_owned()).collect();
        let holder = keys.authorities().check(ledger, &chain, UnixTime::now(), usage)?;
        let keyring = keyring.clone();
        let ledger = ledger.to_owned();
        let expires_at = holder.until;
        let last_check = Instant::now();
        Ok((
            Checked { stream, keyring, keys, ledger, chain, usage, expires_at, last_check, pin_count },
            holder,
        ))
    }

    /// The certificate at the other end, and those that were sent with it.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.chain
    }

    /// Checks the certificate again, once a second and as soon as lists are pinned.
    fn check(&mut self) -> io::Result<()> {
        let pin_count = self.keyring.pin_count();
        if pin_count == self.pin_count && self.last_check.elapsed() < RELOAD_INTERVAL {
            return Ok(());
        }
        let keys = self.keyring.keys();
        if !Arc::ptr_eq(&keys, &self.keys) {
            let checked = keys.authorities().check(&self.ledger, &self.chain, UnixTime::now(), self.usage);
            checked.map_err(io::Error::other)?;
            self.keys = keys;
        }
        if SystemTime::now() > self.expires_at {
            return Err(io::Error::other("the certificate has expired"));
        }
        self.last_check = Instant::now();
        self.pin_count = pin_count;
        Ok(())
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Checked<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check()?;
        Pin::new(&mut self.stream).poll_read(cx, into)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Checked<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        self.check()?;
        Pin::new(&mut self.stream).poll_write(cx, from)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.check()?;
        Pin::new(&mut self.stream).poll_write_vectored(cx, from)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
