//! `gongji console`: prints a link to a node's console.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect, host_and_port};
use client::trust::Purpose;
use proto::v1::OpenConsoleRequest;
use std::net::{IpAddr, SocketAddr};

pub async fn run(nodes: &Nodes) -> Result<Exit, CliError> {
    let node = connect(nodes, Purpose::Read).await?;
    let response = node.cluster().open_console(OpenConsoleRequest {}).await;
    let link = response.map_err(node.call_error("open console"))?.into_inner();
    let host = host_and_port(&node.address).rsplit_once(':').map_or("", |(host, _)| host);
    let address = browser_address(&link.address, host);
    if link.secret.is_empty() {
        println!("http://{address}/");
        return Ok(Exit::Done);
    }
    println!("https://{address}/sign-in?link={}", link.secret);
    eprintln!(
        "{}",
        tr!("It works once, within five minutes. The browser may see what your certificate allows.")
    );
    let is_local = |host: &str| host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback()) || host == "localhost";
    if let Some((console, port)) =
        address.rsplit_once(':').filter(|(console, _)| is_local(console) && !is_local(host))
    {
        let command = format!("ssh -L {port}:{console}:{port} {host}");
        eprintln!(
            "{}",
            tr!("The console listens on the node's machine only. To reach it: {command}", command)
        );
    }
    Ok(Exit::Done)
}

/// The address of a console for a browser. `host` is the host at which the node was reached.
fn browser_address(listen_address: &str, host: &str) -> String {
    match listen_address.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_unspecified() => format!("{host}:{}", address.port()),
        _ => listen_address.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_console_at_every_address_is_reached_like_its_node() {
        assert_eq!(browser_address("0.0.0.0:7703", "10.0.32.1"), "10.0.32.1:7703");
        assert_eq!(browser_address("[::]:7703", "node.example"), "node.example:7703");
        assert_eq!(browser_address("127.0.0.1:7703", "10.0.32.1"), "127.0.0.1:7703");
    }
}
