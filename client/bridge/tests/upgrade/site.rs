//! The programs of a province, each of either release: two gateways in front of its platform, and a bridge
//! with its book.

use super::platform::Platform;
use super::till::Balancer;
use crate::WAIT_TIMEOUT;
use crate::databases::Database;
use crate::nation::Nation;
use crate::province::Province;
use bridge::settings::Dialect;
use client::Keyring;
use rustix::process::Signal;
use std::path::{Path, PathBuf};
use std::process::Command;
use testbed::server::{self, Server};
use tests::program::{self, CommandOutput};

/// The exit code of a bridge that cannot use the tables.
const WRONG_STATE: i32 = 9;
/// No application lapses while a bridge is stopped.
const APPLICATION_SECONDS: u32 = 600;

/// The programs of a version. `gongji-bridge` lies beside `gongji`.
#[derive(Clone)]
pub struct Release {
    pub name: &'static str,
    pub program: PathBuf,
}

async fn finish(command: Command, input: &str) -> CommandOutput {
    let input = input.to_owned();
    tokio::task::spawn_blocking(move || program::finish(command, input.as_bytes())).await.expect("it ends")
}

/// Runs a command that must succeed. Returns its output.
async fn succeeds(command: Command, input: &str) -> String {
    let line = format!("{command:?}");
    let output = finish(command, input).await;
    assert_eq!(output.code, Some(0), "{line}: {}{}", output.stdout, output.stderr);
    output.stdout
}

impl Release {
    /// The release that `GONGJI_TEST_BIN` names. The nodes begin with it.
    pub fn older() -> Release {
        Release { name: "older", program: program::gongji().to_path_buf() }
    }

    pub fn newer() -> Release {
        let program = std::env::var_os("GONGJI_TEST_NEXT").expect("the newer program");
        Release { name: "newer", program: program.into() }
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = server::command(&self.program);
        command.args(arguments);
        command
    }

    /// Runs a command that needs no node.
    pub async fn gongji(&self, arguments: &[&str], input: &str) -> String {
        succeeds(self.command(arguments), input).await
    }

    /// Runs a command with the certificates of the nation and the operator.
    pub async fn operate(&self, nation: &Nation, arguments: &[&str]) -> String {
        let mut command = self.command(arguments);
        command.env("GONGJI_ADDR", nation.addresses().join(","));
        command.env("GONGJI_CERTS", nation.cluster.keyring().map(Keyring::folder).expect("certificates"));
        succeeds(command, "").await
    }
}

pub struct Site {
    pub area: &'static str,
    pub platform: Platform,
    pub balancer: Balancer,
    gateways: [Option<Server>; 2],
    bridge: Option<Server>,
    pub province: Province,
    gateway_config: PathBuf,
    nodes: String,
    certs: PathBuf,
}

/// Starts a service. Returns it with the line that says that it is ready.
async fn start(command: Command, log: &Path) -> (Server, String) {
    let mut server = Server::start(command, log, None).expect("the program is built");
    let line = server.ready(WAIT_TIMEOUT).await.unwrap_or_else(|exit| panic!("{}: {exit}", log.display()));
    (server, line)
}

/// Stops a service as systemd does.
async fn stop(mut server: Server) {
    server.signal(Signal::TERM);
    let exit = server.wait(WAIT_TIMEOUT).await;
    assert_eq!(exit.code, Some(0), "{exit}");
}

impl Site {
    /// Creates the example book, and starts the platform and both gateways. `key` is the file of the key for
    /// persons.
    pub async fn start(nation: &Nation, area: &'static str, key: &str, release: &Release) -> Site {
        let code = &area[..2];
        let province = Province::new(nation, code, Database::start(Dialect::Postgresql).await);
        // The older programs do not know the name of a bridge.
        province.set(&format!("{:?}", nation.bridge_certs(code)), &format!("{:?}", nation.certs(code)));
        let platform = Platform::default();
        let upstream = platform.serve().await;
        let gateway_config = nation.path().join(format!("gateway-{code}.toml"));
        let settings =
            format!("listen = '127.0.0.1:0'\nupstream = '{upstream}'\nperson_key_file = '{key}'\n");
        std::fs::write(&gateway_config, settings).expect("written");
        let mut site = Site {
            area,
            platform,
            balancer: Balancer::default(),
            gateways: [None, None],
            bridge: None,
            province,
            gateway_config,
            nodes: nation.addresses().join(","),
            certs: nation.certs(code),
        };
        succeeds(site.bridge_command(release, &["init", "--example-book"]), "").await;
        for gateway in 0..site.gateways.len() {
            site.install_gateway(gateway, release).await;
        }
        site
    }

    /// A command of `gongji` with the province's own certificate.
    fn gongji_command(&self, release: &Release, arguments: &[&str]) -> Command {
        let mut command = release.command(arguments);
        command.env("GONGJI_ADDR", &self.nodes).env("GONGJI_CERTS", &self.certs);
        command
    }

    fn bridge_command(&self, release: &Release, arguments: &[&str]) -> Command {
        let mut command = server::command(release.program.with_file_name("gongji-bridge"));
        command.arg("--config").arg(&self.province.config).args(arguments);
        command
    }

    /// Restarts a gateway with a release, and with the settings that it had. The other one serves meanwhile.
    pub async fn install_gateway(&mut self, gateway: usize, release: &Release) {
        self.balancer.remove(gateway);
        if let Some(server) = self.gateways[gateway].take() {
            stop(server).await;
        }
        let mut command = self.gongji_command(release, &["gateway", "--config"]);
        command.arg(&self.gateway_config);
        let (server, line) =
            start(command, &self.gateway_config.with_extension(format!("{gateway}.log"))).await;
        let address = line.split(' ').find_map(|word| word.strip_prefix("gateway=")).expect("an address");
        self.balancer.add(gateway, address);
        self.gateways[gateway] = Some(server);
    }

    /// Moves the accounts out of the ledger, and starts the bridge.
    pub async fn take_over(&mut self, nation: &Nation, release: &Release) {
        nation.everybody.set_account_keeping(self.province.code, true, APPLICATION_SECONDS).await;
        succeeds(self.bridge_command(release, &["take-over"]), "").await;
        self.start_bridge(release).await;
    }

    pub async fn start_bridge(&mut self, release: &Release) {
        let log = self.province.config.with_extension("log");
        let (server, _) = start(self.bridge_command(release, &["run"]), &log).await;
        self.bridge = Some(server);
    }

    pub async fn stop_bridge(&mut self) {
        stop(self.bridge.take().expect("the bridge runs")).await;
    }

    /// Upgrades the bridge's tables, and then the view of the book.
    pub async fn upgrade_tables(&self, release: &Release) {
        succeeds(self.bridge_command(release, &["init"]), "").await;
        assert!(self.can_use_tables(release).await);
        succeeds(self.bridge_command(release, &["init", "--example-book"]), "").await;
    }

    async fn can_use_tables(&self, release: &Release) -> bool {
        finish(self.bridge_command(release, &["check"]), "")
            .await
            .stdout
            .contains("feed: goes on at the cursor")
    }

    /// Checks that a bridge either can use the tables, or ends with this advice and without a change.
    pub async fn assert_uses_only_own_tables(&self, release: &Release, advice: &str) {
        if self.can_use_tables(release).await {
            return eprintln!("both bridges use the same tables");
        }
        let mut database = self.province.database.connect().await;
        let sql =
            "SELECT version, next_index, commits, (SELECT COUNT(*) FROM book_entries) FROM gongji_cursor";
        let before = database.row(sql, &[]).await.expect("the cursor");
        let refused = finish(self.bridge_command(release, &["run"]), "").await;
        assert!(refused.code == Some(WRONG_STATE) && refused.stderr.contains(advice), "{refused:?}");
        assert_eq!(database.row(sql, &[]).await, Ok(before));
    }

    /// Runs the daily comparison of the book with the ledger.
    pub async fn compare(&self, release: &Release) {
        let file = self.province.config.with_extension("csv").display().to_string();
        let index = succeeds(self.bridge_command(release, &["balances", "--out", &file]), "").await;
        assert!(std::fs::read_to_string(&file).expect("a file").starts_with("person,amount,spent\n"));
        let arguments = ["accounts", "compare", "--theirs", &file, "--as-of", index.trim()];
        succeeds(self.gongji_command(release, &arguments), "").await;
    }

    pub fn assert_running(&mut self) {
        for server in self.gateways.iter_mut().chain([&mut self.bridge]).flatten() {
            if let Some(exit) = server.try_wait() {
                panic!("a program of {} has ended: {exit}", self.area);
            }
        }
    }
}
