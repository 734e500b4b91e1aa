//! Runs the program, and checks its output.

use crate::single_node::{NODE, SingleNode, address, january, member, settings};
use client::trust::Name;
use client::v1::cluster_client::ClusterClient;
use client::v1::{InitRequest, Policy};
use client::{Client, Keyring};
use node::host::clock::Clock;
use node::trust::issue::{self, Authority};
use node::{Node, Settings};
use serde_json::Value;
use std::ffi::OsStr;
use std::path::Path;
use std::time::Duration;

/// The timeout of every wait. Only something that hangs takes that long.
pub const HANG_TIMEOUT: Duration = Duration::from_secs(60);

const CERTIFICATE_LIFETIME: Duration = Duration::from_secs(86_400);

/// The result of a run.
#[derive(Debug)]
pub struct CommandOutput {
    pub code: i32,
    pub out: String,
    pub err: String,
}

impl CommandOutput {
    /// Checks that the program has succeeded, and printed this.
    #[track_caller]
    pub fn done(self, text: &str) -> CommandOutput {
        assert!(self.code == 0 && self.out.contains(text), "{text}: {self:?}");
        self
    }

    /// Checks that the program has ended with this code, and named this error.
    #[track_caller]
    pub fn failed(self, code: i32, text: &str) {
        assert!(self.code == code && self.err.contains(text), "{text}: {self:?}");
    }

    /// Reads the output after this exit code.
    #[track_caller]
    pub fn json(self, code: i32) -> Value {
        assert_eq!(self.code, code, "{self:?}");
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

/// The program in English, without settings from the environment.
pub fn command<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> tokio::process::Command {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_gongji"));
    command.args(arguments).env("GONGJI_LANG", "en").env_remove("GONGJI_ADDR");
    command
}

/// Runs the program.
pub async fn gongji<S: AsRef<OsStr>>(arguments: impl IntoIterator<Item = S>) -> CommandOutput {
    run(command(arguments)).await
}

/// Runs a command to its end.
pub async fn run(command: tokio::process::Command) -> CommandOutput {
    run_within(HANG_TIMEOUT, command).await
}

/// Runs a command whose work grows with the size of the test.
pub async fn run_within(timeout: Duration, mut command: tokio::process::Command) -> CommandOutput {
    command.stdin(std::process::Stdio::null()).kill_on_drop(true);
    let result = tokio::time::timeout(timeout, command.output()).await;
    let output = result.expect("it ends in time").expect("the program runs");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("UTF-8");
    CommandOutput {
        code: output.status.code().expect("no signal ended it"),
        out: text(output.stdout),
        err: text(output.stderr),
    }
}

impl SingleNode {
    /// Starts the only voter of a cluster that has its data already, and waits until it leads.
    pub async fn restart(settings: Settings) -> SingleNode {
        let settings = Settings { expected: node::offline::data_dir::ExpectedDirState::Existing, ..settings };
        let clock = settings.clock.clone();
        let node = Node::start(settings).await.expect("it starts");
        let client = Client::connect([address(&node)]).await.expect("a client");
        wait_until("the node leads", async || client.policy().await.is_ok()).await;
        SingleNode { node, clock, client }
    }

    /// The address for clients.
    pub fn address(&self) -> String {
        address(&self.node)
    }

    /// Runs the program against this node.
    pub async fn gongji<S: AsRef<OsStr>>(&self, arguments: impl IntoIterator<Item = S>) -> CommandOutput {
        let arguments = arguments.into_iter().map(|argument| argument.as_ref().to_os_string());
        gongji(arguments.chain(["--addr".into(), self.address().into()])).await
    }
}

/// A cluster of one node in the folder `node`, and the folder that contains it.
pub async fn start_single_node() -> (tempfile::TempDir, SingleNode) {
    let dir = tempfile::tempdir().expect("a folder");
    let cluster = SingleNode::formed(&dir.path().join("node")).await;
    (dir, cluster)
}

/// The settings of a node whose addresses are known before it starts. Outgoing connections use 127.0.0.1, so
/// its ports stay free.
pub fn with_addresses(node: u64, data_dir: &Path) -> Settings {
    let free = [(); 2].map(|()| std::net::TcpListener::bind("127.0.0.2:0").expect("a port"));
    let [listen_peer, listen_api] = free.map(|port| port.local_addr().expect("an address").to_string());
    Settings { listen_peer, listen_api, ..settings(node, data_dir) }
}

/// A path as an argument.
pub fn text(path: &Path) -> &str {
    path.to_str().expect("a path of ASCII")
}

/// Waits until something holds.
pub async fn wait_until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let held = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(HANG_TIMEOUT, held).await.unwrap_or_else(|_| panic!("never: {what}"));
}

/// Stops nodes, one after the other.
pub async fn shutdown(nodes: impl IntoIterator<Item = Node>) {
    for node in nodes {
        node.shutdown().await;
    }
}

/// Makes a folder with a key, and a certificate for some names with spaces between them.
pub fn issue_into(authority: &Authority, authority_folder: &Path, folder: &Path, names: &str) {
    let names: Vec<Name> = names.split(' ').map(|name| name.parse().expect("a name")).collect();
    issue::request(folder, "own", &names[0]).expect("a key");
    let key = issue::read_request_key(&folder.join("own.csr")).expect("its request");
    let certificate = authority.issue(&names, &[], &key, issue::validity_from_now(CERTIFICATE_LIFETIME));
    std::fs::write(folder.join("own.crt"), certificate.expect("a certificate")).expect("written");
    std::fs::copy(authority_folder.join("ca.crt"), folder.join("ca.crt")).expect("copied");
}

/// A cluster of one node with certificates, and a folder of certificates for each province.
pub struct Secured {
    pub dir: tempfile::TempDir,
    /// Its client may do everything.
    pub cluster: SingleNode,
    authority: Authority,
}

impl Secured {
    pub async fn new() -> Secured {
        Secured::with_clock(Clock::default()).await
    }

    /// The ledger has the policy under which relations need an acceptance.
    pub async fn with_clock(clock: Clock) -> Secured {
        Secured::with_policy(clock, january()).await
    }

    /// Without a policy, the ledger has that of every new cluster.
    pub async fn with_policy(clock: Clock, policy: Option<Policy>) -> Secured {
        let dir = tempfile::tempdir().expect("a folder");
        let path = |name: &str| dir.path().join(name).display().to_string();
        let authority = Authority::create(
            Path::new(&path("ca")),
            "gongji",
            issue::validity_from_now(CERTIFICATE_LIFETIME),
        );
        let authority = authority.expect("an authority");
        let own = format!("node/{NODE}");
        for (folder, names) in [
            ("own", own.as_str()),
            ("certs", "national platform operator province/32 province/41"),
            ("32", "province/32"),
            ("41", "province/41"),
            ("320500", "agency/320500"),
            ("H41010000001", "institution/H41010000001"),
        ] {
            issue_into(&authority, &dir.path().join("ca"), &dir.path().join(folder), names);
        }
        let keyring = Some(Keyring::open(path("own")).expect("a keyring"));
        let settings = Settings { keyring, clock: clock.clone(), ..settings(NODE, Path::new(&path("node"))) };
        let node = Node::start(settings).await.expect("it starts");
        let address = node.api_address().to_string();
        let client = Client::connect_with(&Keyring::open(path("certs")).expect("a keyring"), [address]).await;
        let client = client.expect("a client");
        let request = InitRequest { voters: vec![member(&node)], policy, ..Default::default() };
        ClusterClient::new(client.operating().channel()).init(request).await.expect("a cluster forms");
        Secured { cluster: SingleNode { node, clock, client }, dir, authority }
    }

    /// Saves the backup to which [`Secured::restore`] goes back.
    pub async fn save(&self) {
        _ = std::fs::remove_file(self.path("last.backup"));
        self.run("certs", &["backup", "save", "--out", &self.path("last.backup")]).await.done("saved ");
    }

    /// Loses the node's data, and restores the backup with the node's id, certificate and address.
    pub async fn restore(self) -> Secured {
        let keyring = Some(Keyring::open(self.path("own")).expect("a keyring"));
        let [data_dir, backup] = ["node", "last.backup"].map(|name| self.path(name));
        let Secured { dir, cluster: SingleNode { node, clock, client }, authority } = self;
        let settings = Settings {
            keyring,
            clock: clock.clone(),
            listen_peer: node.peer_address().to_string(),
            listen_api: node.api_address().to_string(),
            expected: node::offline::data_dir::ExpectedDirState::Existing,
            ..settings(NODE, Path::new(&data_dir))
        };
        node.shutdown().await;
        std::fs::remove_dir_all(&data_dir).expect("lost");
        crate::restore::create(&settings, &["restore", "--from", &backup]).await.done("new cluster ");
        let node = Node::start(settings).await.expect("it starts");
        wait_until("the node leads", async || client.policy().await.is_ok()).await;
        Secured { dir, cluster: SingleNode { node, clock, client }, authority }
    }

    /// Makes one more folder of certificates.
    pub fn issue(&self, folder: &str, names: &str) {
        issue_into(&self.authority, &self.dir.path().join("ca"), &self.dir.path().join(folder), names);
    }

    /// The path of a file in the folder.
    pub fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Runs the program with the certificate of a province or an area.
    pub async fn run(&self, who: &str, arguments: &[&str]) -> CommandOutput {
        let address = self.cluster.node.api_address().to_string();
        let certs = self.path(who);
        gongji([arguments, &["--addr", &address, "--certs", &certs]].concat()).await
    }
}

/// Starts the program, which is killed when the result is dropped.
pub fn spawn(arguments: &[&str]) -> tokio::process::Child {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_gongji"));
    command.args(arguments).env("GONGJI_LANG", "en").stdout(std::process::Stdio::null()).kill_on_drop(true);
    command.stderr(std::process::Stdio::null()).spawn().expect("the program runs")
}
