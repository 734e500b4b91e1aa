//! A desk's process, with its files and its staff.

use super::authority::Authority;
use super::browser::Browser;
use crate::gateway::process::send;
use crate::program::{HANG_TIMEOUT, wait_until};
use rustix::process::Signal;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use testbed::server::{self, Server};
use tokio::sync::watch;

pub const PROXY: &str = "sso.example";
pub const PERSON_KEY: &str = "made-up-key-that-is-too-long-to-be-guessed";

/// The staff of Jiangsu: two cities, and the province's own office.
const JIANGSU: &str = "
[staff]
li = { name = '李娜', office = '320500', role = 'counter' }
wang = { name = '王芳', office = '320500', role = 'approver' }
both = { office = '320500', role = ['counter', 'approver'] }
viewer = { office = '320500', role = 'viewer', common_name = '查询员 007' }
auditor = { office = '32', role = 'auditor' }
city-finance = { office = '320500', role = 'finance' }
nanjing = { office = '320100', role = ['counter', 'approver'] }
province = { office = '32', role = 'counter' }
finance = { office = '32', role = 'finance' }
chief = { office = '32', role = 'approver' }
";
const NATION: &str = "
[staff]
finance = { office = 'national', role = 'finance' }
chief = { office = 'national', role = 'approver' }
";

pub struct DeskProcess {
    pub folder: PathBuf,
    /// The arguments that name the nodes and the certificates for them.
    pub ledger: Vec<String>,
    pub staff_authority: Authority,
    pub proxy_authority: Authority,
    server: Option<Server>,
    address: watch::Sender<String>,
    monitor: String,
}

impl DeskProcess {
    /// Writes the files of a desk into a folder that has its certificate for the ledger.
    pub fn new(folder: &Path, office: &str, nodes: &str) -> DeskProcess {
        let ledger = ["--addr", nodes, "--certs", crate::program::text(folder)].map(str::to_owned).into();
        let folder = folder.join("desk");
        fs::create_dir_all(&folder).expect("a folder");
        Authority::new(&folder, "web").issue("desk");
        crate::person::write_key(folder.join("person.key"), PERSON_KEY);
        let (key, staff) =
            if office == "32" { ("person_key_file = 'person.key'", JIANGSU) } else { ("", NATION) };
        let settings = format!(
            "listen = '127.0.0.1:0'\noffice = '{office}'\ndata_dir = 'data'\n{key}\n\
             tls_cert_file = 'web-desk.crt'\ntls_key_file = 'web-desk.key'\n\
             certificates = {{ ca_file = 'staff.crt', crl_file = 'staff.crl' }}\n\
             proxy = {{ ca_file = 'proxy.crt', common_name = '{PROXY}' }}\n\
             monitor.listen = '127.0.0.1:0'\nlog.level = 'info,desk=debug'\n{staff}"
        );
        fs::write(folder.join("desk.toml"), settings).expect("written");
        DeskProcess {
            ledger,
            staff_authority: Authority::new(&folder, "staff"),
            proxy_authority: Authority::new(&folder, "proxy"),
            folder,
            server: None,
            address: watch::Sender::default(),
            monitor: String::new(),
        }
    }

    /// The command of the desk. It ignores SIGXFSZ, so that a limit on files acts like a full disk.
    pub fn command(&self) -> Command {
        let mut command = server::command("sh");
        command.args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_gongji")]);
        command.args(["desk", "--config", "desk.toml"]).args(&self.ledger).current_dir(&self.folder);
        command
    }

    /// Starts the desk. One that runs is killed first.
    pub async fn start(&mut self) {
        self.kill();
        let mut command = self.command();
        command.args((!self.folder.join("log").exists()).then_some("--new"));
        let mut server = Server::start(command, &self.folder.join("log"), None).expect("it runs");
        let line = server.ready(HANG_TIMEOUT).await.unwrap_or_else(|exit| panic!("{exit}"));
        let addresses = line.strip_prefix("ready desk=").and_then(|rest| rest.split_once(" monitor="));
        let (address, monitor) = addresses.expect("two addresses");
        self.address.send_replace(address.to_owned());
        self.monitor = monitor.to_owned();
        self.server = Some(server);
    }

    /// Kills the desk with SIGKILL. Browsers forget its port, which somebody else may take.
    pub fn kill(&mut self) {
        self.address.send_replace(String::new());
        self.server = None;
    }

    pub fn server(&mut self) -> &mut Server {
        self.server.as_mut().expect("the desk runs")
    }

    /// The log of all its runs.
    pub fn log(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.folder.join("log")).expect("a log")).into_owned()
    }

    /// Replaces a text in the settings.
    pub fn edit(&self, old: &str, new: &str) {
        let path = self.folder.join("desk.toml");
        let settings = fs::read_to_string(&path).expect("settings");
        assert!(settings.contains(old), "{old}");
        fs::write(path, settings.replacen(old, new, 1)).expect("written");
    }

    /// Has the settings read again, and waits for the line about it.
    pub async fn reload(&mut self) {
        let before = self.log().matches("reloaded").count();
        self.server().signal(Signal::HUP);
        wait_until("the reload", async || self.log().matches("reloaded").count() > before).await;
    }

    /// Waits until a page for monitoring has a text, and returns the page.
    pub async fn wait_for_page(&self, path: &str, text: &str) -> String {
        let fetch = || send(self.monitor.clone(), None, format!("GET {path} HTTP/1.0\r\n\r\n"));
        match testbed::poll(HANG_TIMEOUT, async || Some(fetch().await).filter(|page| page.contains(text)))
            .await
        {
            Some(page) => page,
            None => panic!("{text}: {}\n{}", fetch().await, self.log()),
        }
    }

    /// A browser with the certificate in a file, or without any.
    pub fn browser_with(&self, cert_file: Option<&Path>) -> Browser {
        let key_file = cert_file.map(|file| file.with_extension("key"));
        let identity = cert_file.zip(key_file.as_deref());
        let identity = identity.map(|(cert_file, key_file)| program::tls::Identity { cert_file, key_file });
        let tls = program::tls::client_config(&self.folder.join("web.crt"), identity).expect("certificates");
        Browser { address: self.address.subscribe(), tls, headers: String::new() }
    }

    /// A browser with a personal certificate.
    pub fn browser(&self, common_name: &str) -> Browser {
        self.browser_with(Some(&self.staff_authority.issue(common_name)))
    }
}
