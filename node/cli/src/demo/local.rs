//! The files, ports and HTTP clients with which the demo's parties reach each other on this machine.

use crate::cli_error::{CliError, Exit, from_fault};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, Response, StatusCode};
use hyper_util::client::legacy;
use hyper_util::rt::TokioExecutor;
use node::host::fault::Fault;
use program::tls::Connector;
use serde_json::Value;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use tokio::net::TcpListener;

const MAX_ANSWER_BYTES: usize = 1 << 20;

/// Writes a file, and makes its folder if that is missing. Returns its path.
pub fn write(folder: &Path, name: &str, text: &str) -> Result<PathBuf, CliError> {
    let path = folder.join(name);
    let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&path, text));
    written.map_err(|error| from_fault(Fault::io("write file", &path, error)))?;
    Ok(path)
}

/// Quotes a path for a TOML file. It uses a JSON string, because TOML has the same escapes.
pub fn quote_path_for_toml(path: &Path) -> Value {
    path.to_string_lossy().into()
}

/// Opens a free port.
pub async fn listen() -> Result<(TcpListener, SocketAddr), CliError> {
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let failed =
        |error| CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", any_port)).because(error);
    let listener = TcpListener::bind(any_port).await.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    Ok((listener, address))
}

/// Serves at a free port for as long as the demo runs. Returns the URL.
pub async fn serve(routes: Router) -> Result<String, CliError> {
    let (listener, address) = listen().await?;
    tokio::spawn(axum::serve(listener, routes).into_future());
    Ok(format!("http://{address}"))
}

/// A client with its own connections.
#[derive(Clone)]
pub struct HttpClient(legacy::Client<Connector, Body>);

impl HttpClient {
    pub fn new(connector: Connector) -> HttpClient {
        HttpClient(legacy::Client::builder(TokioExecutor::new()).build(connector))
    }

    /// Returns none if the connection has failed.
    pub async fn send(&self, request: Request<Body>) -> Option<Response<Body>> {
        Some(self.0.request(request).await.ok()?.map(Body::new))
    }

    /// Returns none unless a whole answer in JSON has arrived.
    pub async fn json(&self, request: Request<Body>) -> Option<(StatusCode, Value)> {
        let (head, body) = self.send(request).await?.into_parts();
        let body = to_bytes(body, MAX_ANSWER_BYTES).await.ok()?;
        Some((head.status, serde_json::from_slice(&body).ok()?))
    }
}

/// The content of a JSON string. Any other value gives an empty string.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
