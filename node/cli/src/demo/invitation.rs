//! The end of the demo's output: what a visitor can do while it stays up.

use super::family::Family;
use super::local;
use super::narrator::Narrator;
use super::roles::{self, HOSPITAL};
use crate::cli_error::CliError;
use gateway::Gateway;
use std::path::Path;
use testbed::cluster::Cluster;
use tokio::net::TcpListener;

/// Prints the environment variables for other programs, a sample payment command, and the page's address.
pub fn print(cluster: &Cluster, family: &Family, page: &str, links: &[String], narrator: &Narrator) {
    let certs = cluster.keyring().expect("the demo has certificates").folder();
    narrator.heading(&tr!("The demo stays up until Ctrl-C. Other commands and programs reach it with:"));
    narrator.line(format!("export GONGJI_ADDR={}", roles::addresses(cluster).join(",")));
    narrator.line(format!("export GONGJI_CERTS={}", shell_word(certs)));
    narrator.line(format!("export PATIENT={}", family.father));

    narrator.heading(&tr!("If your browser is on another machine, run this there:"));
    let addresses = links.iter().map(String::as_str).chain([page]).filter_map(|url| url.split('/').nth(2));
    let forwards: Vec<String> = addresses.map(|address| format!("-L {address}:{address}")).collect();
    narrator.line(format!("ssh -N {} HOST", forwards.join(" ")));

    narrator.heading(&tr!(
        "Pay as the hospital, in another terminal. The page shows it in Jiangsu's book and in this month's clearing:"
    ));
    // The command uses the first node, which drills never kill. Each run has a new bill number, and so pays
    // again.
    narrator.line(format!(
        "{} send revise-bill --addr {} --certs {} --bill B$(date +%s%N) --revision 1 --beneficiary {} --amount 20",
        program(),
        cluster.address(0),
        shell_word(&HOSPITAL.certs(cluster)),
        family.father
    ));
    narrator.print_boxed(&tr!("Open {page}/ in a browser", page));
}

/// Starts a sandbox gateway for hospital software, and prints a sample payment command.
pub async fn open_sandbox(cluster: &Cluster, narrator: &Narrator) -> Result<(), CliError> {
    let settings = gateway::Settings::default();
    // Another gateway may have the usual port.
    let (listener, address) = match TcpListener::bind(settings.listen).await {
        Ok(listener) => (listener, settings.listen),
        Err(_) => local::listen().await?,
    };
    tokio::spawn(Gateway::new(cluster.client(0), &settings)?.serve(listener, std::future::pending()));
    narrator.heading(&tr!(
        "It also speaks the national platform's interface (docs/alternatives/gateway.md). A test person pays:"
    ));
    narrator.line(format!("curl -s http://{address}/fsi/api -d '{}'", gateway::example()));
    Ok(())
}

/// A command that starts this program from any folder.
pub fn program() -> String {
    let name = std::env::args().next().unwrap_or_else(|| "gongji".into());
    match std::env::current_exe() {
        Ok(path) if name.contains('/') => shell_word(&path),
        _ => shell_word(Path::new(&name)),
    }
}

fn shell_word(path: &Path) -> String {
    shlex::try_quote(&path.to_string_lossy()).expect("a path has no null byte").into_owned()
}
