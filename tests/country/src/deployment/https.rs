//! HTTP over TLS, for the parties' own clients and servers.

use super::certificates::KeyPair;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::client::legacy;
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

/// A client with its own connections.
#[derive(Clone)]
pub struct Client(legacy::Client<program::tls::Connector, Full<Bytes>>);

impl Client {
    pub fn new(ca_file: &Path, own: Option<&KeyPair>) -> Client {
        let identity =
            own.map(|own| program::tls::Identity { cert_file: &own.cert_file, key_file: &own.key_file });
        let config =
            program::tls::client_config(ca_file, identity).unwrap_or_else(|_| panic!("read {ca_file:?}"));
        let connector = program::tls::Connector::new(Some(Arc::new(config).into()));
        Client(legacy::Client::builder(TokioExecutor::new()).build(connector))
    }

    /// Returns the status and the body of the answer, or none if the connection has failed.
    pub async fn send(&self, request: Request<Bytes>) -> Option<(StatusCode, Bytes)> {
        let response = self.0.request(request.map(Full::new)).await.ok()?;
        Some((response.status(), response.into_body().collect().await.ok()?.to_bytes()))
    }
}

/// Serves until the runtime ends, and returns the address. If `client` is there, only its holder may connect.
///
/// `answer` gets the path and the JSON of a request. If it returns none, the connection is closed. It goes on
/// working when the client has gone, as a real server does.
pub async fn serve<A, F>(own: &KeyPair, client: Option<&KeyPair>, answer: A) -> String
where
    A: Fn(hyper::http::request::Parts, Value) -> F + Clone + Send + Sync + 'static,
    F: Future<Output = Option<Bytes>> + Send + 'static,
{
    let acceptor = TlsAcceptor::from(Arc::new(server_config(own, client)));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("https://{}", listener.local_addr().expect("an address"));
    let service = service_fn(move |request: Request<Incoming>| {
        let answer = answer.clone();
        async move {
            let (head, body) = request.into_parts();
            let body = body.collect().await.map_err(|_| "the request breaks off")?;
            // Health checks have no body.
            let Ok(message) = serde_json::from_slice(&body.to_bytes()) else {
                return Ok(Response::default());
            };
            let reply = tokio::spawn(answer(head, message)).await.ok().flatten();
            reply.map(|reply| Response::new(Full::new(reply))).ok_or("there is no answer")
        }
    });
    tokio::spawn(async move {
        loop {
            let (stream, _) = listener.accept().await.expect("a connection");
            stream.set_nodelay(true).expect("an option of TCP");
            let handshake = acceptor.accept(stream);
            let service = service.clone();
            // Connections fail whenever a client is killed.
            tokio::spawn(async move {
                let stream = TokioIo::new(handshake.await.ok()?);
                http1::Builder::new().serve_connection(stream, service).await.ok()
            });
        }
    });
    url
}

fn server_config(own: &KeyPair, client: Option<&KeyPair>) -> ServerConfig {
    let certificate = |pair: &KeyPair| CertificateDer::from_pem_file(&pair.cert_file).expect("a certificate");
    let verifier = client.map_or_else(WebPkiClientVerifier::no_client_auth, |client| {
        let mut roots = RootCertStore::empty();
        roots.add(certificate(client)).expect("a root");
        WebPkiClientVerifier::builder_with_provider(roots.into(), program::tls::provider())
            .build()
            .expect("a verifier")
    });
    let key = PrivateKeyDer::from_pem_file(&own.key_file).expect("a key");
    let builder = ServerConfig::builder_with_provider(program::tls::provider_without_p384())
        .with_safe_default_protocol_versions();
    let builder = builder.expect("ring supports TLS").with_client_cert_verifier(verifier);
    builder.with_single_cert(vec![certificate(own)], key).expect("the key fits")
}
