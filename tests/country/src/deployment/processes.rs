//! Starts the nodes, the gateways and the bridges, kills them, and moves their clocks.

use super::certificates::{Certificates, KeyPair, PERSON_KEY, write_secret};
use super::https;
use super::ledger::{Ledger, Role};
use super::programs::{Invocation, Service};
use crate::calendar::Clock;
use crate::parties::book;
use crate::parties::hospital::{Balancer, Hospital};
use crate::parties::platform;
use crate::parties::province::{OwnSystems, Province};
use futures::future::join_all;
use rand::RngExt;
use rand::rngs::StdRng;
use rustix::process::Signal;
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use testbed::cluster::{Cluster, READY_TIMEOUT, Settings};
use tests::program;

const NODES: [u64; 3] = [32_000_001, 41_000_001, 44_000_001];
const GATEWAYS_PER_PROVINCE: usize = 2;

/// The processes that one kill ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    Node,
    AllNodes,
    Gateways,
    Bridges,
}

impl Victim {
    /// All victims, each with its weight. Nodes are rare, because an election takes seconds.
    pub const ALL: [(Victim, u32); 4] =
        [(Victim::Node, 4), (Victim::AllNodes, 1), (Victim::Gateways, 20), (Victim::Bridges, 10)];
}

/// A gateway or a bridge.
struct Daemon {
    invocation: Invocation,
    log: PathBuf,
    kind: Kind,
    running: Option<Service>,
}

enum Kind {
    Gateway(Balancer),
    Bridge { province: &'static str },
}

impl Daemon {
    fn kill(&mut self) {
        let Some(mut service) = self.running.take() else { return };
        if let Some(exit) = service.server.try_wait() {
            panic!("the process of {} has ended by itself: {exit}", self.log.display());
        }
        if let Kind::Gateway(balancer) = &self.kind {
            balancer.remove(service.address("gateway"));
        }
    }

    /// Starts it, unless it runs.
    async fn start(&mut self, clock: &Clock) {
        if self.running.is_some() {
            return;
        }
        let service = self.invocation.start(clock, &self.log).await;
        if let Kind::Gateway(balancer) = &self.kind {
            balancer.add(service.address("gateway"));
        }
        self.running = Some(service);
    }
}

pub struct Processes {
    folder: PathBuf,
    clock: Clock,
    pub cluster: Cluster,
    daemons: Vec<Daemon>,
    /// The commands with which the bridges take the accounts over, until they have run.
    take_overs: Vec<Invocation>,
}

impl Processes {
    /// Forms a cluster of three voters that reach one another directly.
    pub async fn start(folder: &Path, clock: &Clock) -> (Processes, Ledger) {
        Processes::start_with(folder, clock, &NODES, async |_| {}).await
    }

    /// Forms a cluster of these voters. `connect` may put proxies in front of them, once they have their
    /// addresses.
    pub async fn start_with(
        folder: &Path,
        clock: &Clock,
        nodes: &[u64],
        connect: impl AsyncFnOnce(&mut Cluster),
    ) -> (Processes, Ledger) {
        let certificates = Certificates::create(folder);
        let clock_flags = vec!["--clock-ahead".into(), folder.join("clock").display().to_string()];
        let settings = Settings {
            program: program::gongji().to_owned(),
            folder: folder.to_owned(),
            nodes: nodes.to_vec(),
            voters: nodes.len(),
            flags: if clock.is_ahead() { clock_flags } else { Vec::new() },
            insecure: false,
            ready_timeout: READY_TIMEOUT,
        };
        let mut cluster = Cluster::create(settings).expect("the certificates exist");
        for node in &cluster.nodes {
            certificates.issue_for_node(node.id, node.clients.split(':').next().expect("a host"));
        }
        set_node_clocks(folder, clock);
        cluster.start_all().await.expect("the nodes start");
        connect(&mut cluster).await;
        cluster.form().await.expect("a cluster");

        let addresses = (0..nodes.len()).map(|node| cluster.address(node)).collect();
        let ledger = Ledger::new(certificates, addresses, clock.clone());
        let processes = Processes {
            folder: folder.to_owned(),
            clock: clock.clone(),
            cluster,
            daemons: Vec::new(),
            take_overs: Vec::new(),
        };
        (processes, ledger)
    }

    /// Serves the platform and the book of a province, and sets up its gateways and its bridge for the next
    /// morning. They call the nodes at these addresses.
    pub async fn install(
        &mut self,
        ledger: &Ledger,
        addresses: &[String],
        province: &Province,
        hospitals: &[Hospital],
    ) {
        let Some(systems) = &province.systems else { return };
        let folder = self.folder.join(format!("province-{}", province.code));
        fs::create_dir(&folder).expect("a folder");

        let certs = ledger.certificates.folder_of(&format!("gateway/{}", province.code));
        let config = gateway_settings(&folder, systems, province.code, hospitals).await;
        let nodes = addresses.join(",");
        let gateways = if province.calls_ledger() { 0 } else { GATEWAYS_PER_PROVINCE };
        for number in 0..gateways {
            let invocation = Invocation::new(
                program::gongji(),
                &[&"gateway", &"--config", &config, &"--certs", &certs, &"--addr", &nodes],
            );
            let log = folder.join(format!("gateway-{number}.log"));
            let kind = Kind::Gateway(systems.gateways.clone());
            self.daemons.push(Daemon { invocation, log, kind, running: None });
        }

        let own = KeyPair::self_signed(&folder.join("book"));
        let bridge = KeyPair::self_signed(&folder.join("bridge"));
        let book = systems.book.clone();
        let url =
            https::serve(&own, Some(&bridge), move |head, call| book::answer(book.clone(), head, call)).await;
        let certs = ledger.certificates.folder_of(&format!("bridge/{}", province.code));
        let config = folder.join("bridge.toml");
        let settings = format!(
            "province = {}\nmonitor.listen = '127.0.0.1:0'\n[ledger]\nnodes = {addresses:?}\ncerts = {certs:?}\n[book]\n\
             url = '{url}/gongji'\nca_file = 'book.crt'\ncert_file = 'bridge.crt'\nkey_file = 'bridge.key'\nstore = 'store'\n",
            province.code,
        );
        fs::write(&config, settings).expect("written");
        self.take_overs.push(self.bridge(province.code, &["take-over"]));
        let kind = Kind::Bridge { province: province.code };
        self.daemons.push(Daemon {
            invocation: self.bridge(province.code, &["run"]),
            log: folder.join("bridge.log"),
            kind,
            running: None,
        });
    }

    /// Lets a night pass, after which the clocks show a later day. Gateways and bridges read theirs at the
    /// start.
    pub async fn pass_night(&mut self, ledger: &Ledger, day: time::Date) {
        self.daemons.iter_mut().for_each(Daemon::kill);
        self.clock.jump_to(day);
        set_node_clocks(&self.folder, &self.clock);
        // This changes nothing, and is decided only once ledger time has jumped, too.
        let nothing = json!({"original": client::RequestId::at(self.clock.now()).to_string()});
        ledger.submit(&Role::Nation, "reverse", &nothing).await.expect("any request can be reversed");
        self.open().await;
    }

    /// Lets new bridges take their accounts over, and starts all gateways and bridges.
    pub async fn open(&mut self) {
        for take_over in std::mem::take(&mut self.take_overs) {
            take_over.run(&self.clock).await;
        }
        self.start_daemons().await;
    }

    pub async fn save_backup(&self, ledger: &Ledger) {
        let backup = self.folder.join("last.backup");
        let operator = ledger.certificates.folder_of("operator");
        let nodes = ledger.addresses.join(",");
        let save = Invocation::new(
            program::gongji(),
            &[&"backup", &"save", &"--out", &backup, &"--certs", &operator],
        );
        save.and(&["--addr", &nodes]).run(&self.clock).await;
    }

    /// Loses all nodes, and restores the backup on a new one. Returns the address of that node.
    ///
    /// The bridges and one gateway go on running. The other gateway is restarted, and so forgets which bills
    /// had aid.
    pub async fn restore_from_backup(&mut self, ledger: &Ledger) -> String {
        self.daemons
            .iter_mut()
            .filter(|daemon| matches!(daemon.kind, Kind::Gateway(_)))
            .take(1)
            .for_each(Daemon::kill);
        self.cluster.kill_all();
        let backup = self.folder.join("last.backup");

        let (new, founder) = self.add_successor(ledger, self.node_of(&NODES[0].to_string()[..2]));
        let node = &self.cluster.nodes[new];
        let restore =
            Invocation::new(program::gongji(), &[&"restore", &"--from", &backup, &"--data-dir", &node.data]);
        restore.and(&["--node", &founder]).run(&self.clock).await;
        self.cluster.restart(new).await.expect("the restored node starts");
        self.cluster.address(new)
    }

    /// Creates a node with the addresses of a lost one. Returns its index, and its argument for commands.
    fn add_successor(&mut self, ledger: &Ledger, lost: usize) -> (usize, String) {
        let lost = self.cluster.member(lost);
        let new = self.cluster.add_node(lost.node + 1);
        let node = &mut self.cluster.nodes[new];
        node.peers = lost.peer_address;
        node.clients = lost.api_address;
        ledger.certificates.issue_for_node(node.id, node.clients.split(':').next().expect("a host"));
        (new, format!("{}={},{}", node.id, node.peers, node.clients))
    }

    /// Loses a province's node, and starts an empty one. Returns the command that puts it in the place of the
    /// lost one.
    pub async fn start_successor(&mut self, ledger: &Ledger, province: &str) -> Invocation {
        let lost = self.node_of(province);
        self.cluster.kill(lost);
        let (new, member) = self.add_successor(ledger, lost);
        self.cluster.restart(new).await.expect("the new node starts");
        let operator = ledger.certificates.folder_of("operator");
        let replace = Invocation::new(program::gongji(), &[&"cluster", &"replace", &"--certs", &operator]);
        let other = self.cluster.address((lost + 1) % NODES.len());
        replace.and(&["--addr", &other, &self.cluster.nodes[lost].id.to_string(), &member])
    }

    /// Lets a province's node hang or go on. Its connections stay open.
    pub fn signal(&self, province: &str, signal: Signal) {
        self.cluster.signal(self.node_of(province), signal);
    }

    /// The newest node of a province.
    fn node_of(&self, province: &str) -> usize {
        self.cluster
            .nodes
            .iter()
            .rposition(|node| node.id.to_string().starts_with(province))
            .expect("it has a node")
    }

    /// The address of a province's node, and of its successors.
    pub fn address_of(&self, province: &str) -> String {
        self.cluster.address(self.node_of(province))
    }

    /// The ids of the running processes, by the name of their kind.
    pub fn ids(&self) -> [(&'static str, Vec<u32>); 3] {
        let nodes = self.cluster.running().into_iter().map(|node| self.cluster.pid(node)).collect();
        let daemons = |is_wanted: fn(&Kind) -> bool| {
            let wanted = self.daemons.iter().filter(|daemon| is_wanted(&daemon.kind));
            wanted.filter_map(|daemon| Some(daemon.running.as_ref()?.server.id())).collect()
        };
        [
            ("nodes", nodes),
            ("gateways", daemons(|kind| matches!(kind, Kind::Gateway(_)))),
            ("bridges", daemons(|kind| matches!(kind, Kind::Bridge { .. }))),
        ]
    }

    /// A command of a province's bridge.
    pub fn bridge(&self, province: &str, words: &[&str]) -> Invocation {
        let config = self.folder.join(format!("province-{province}/bridge.toml"));
        Invocation::new(program::gongji_bridge(), &[&"--config", &config]).and(words)
    }

    pub fn kill_bridge(&mut self, code: &str) {
        let is_named =
            |daemon: &&mut Daemon| matches!(daemon.kind, Kind::Bridge { province } if province == code);
        self.daemons.iter_mut().filter(is_named).for_each(Daemon::kill);
    }

    pub fn lose_store(&mut self, province: &str) {
        self.kill_bridge(province);
        fs::remove_dir_all(self.folder.join(format!("province-{province}/store")))
            .expect("the store is removed");
    }

    pub async fn start_daemons(&mut self) {
        join_all(self.daemons.iter_mut().map(|daemon| daemon.start(&self.clock))).await;
    }

    /// Kills processes, and starts them again.
    pub async fn kill_and_restart(&mut self, victim: Victim, rng: &mut StdRng) {
        let nodes = self.cluster.running();
        match victim {
            Victim::AllNodes if nodes.len() > 1 => {
                self.cluster.kill_all();
                nodes.iter().for_each(|node| self.cluster.spawn(*node).expect("the program runs"));
                for node in nodes {
                    self.cluster.ready(node).await.expect("the node starts");
                }
            }
            Victim::Node | Victim::AllNodes => {
                let node = nodes[rng.random_range(0..nodes.len())];
                self.cluster.kill(node);
                self.cluster.restart(node).await.expect("the node starts");
            }
            Victim::Gateways | Victim::Bridges => {
                for daemon in &mut self.daemons {
                    if matches!(daemon.kind, Kind::Gateway(_)) == (victim == Victim::Gateways) {
                        daemon.kill();
                    }
                }
                self.start_daemons().await;
            }
        }
    }
}

fn set_node_clocks(folder: &Path, clock: &Clock) {
    fs::write(folder.join("clock"), clock.lead().as_millis().to_string()).expect("written");
}

/// Serves a platform, and writes the settings of the gateways in front of it. Returns their file.
async fn gateway_settings(
    folder: &Path,
    systems: &OwnSystems,
    province: &str,
    hospitals: &[Hospital],
) -> PathBuf {
    let own = KeyPair::self_signed(&folder.join("platform"));
    let served = systems.platform.clone();
    let url = https::serve(&own, None, move |_, message| platform::answer(served.clone(), message)).await;
    let KeyPair { cert_file, key_file } = KeyPair::self_signed(&folder.join("gateway"));
    systems.gateways.trust(&cert_file);
    let person_key = folder.join("person.key");
    write_secret(&person_key, PERSON_KEY);

    let mut settings = format!(
        "listen = '127.0.0.1:0'\ntls_cert_file = {cert_file:?}\ntls_key_file = {key_file:?}\n\
         upstream = '{url}'\nupstream_ca_file = {:?}\nperson_key_file = {person_key:?}\n",
        own.cert_file
    );
    for hospital in hospitals.iter().filter(|hospital| hospital.area.starts_with(province)) {
        for code in hospital.possible_codes() {
            let secret = folder.join(format!("{code}.key"));
            write_secret(&secret, &Hospital::secret(&code));
            settings += &format!("[institution.{code}]\nsignature = '{}'\n", hospital.signature.0);
            settings += &format!("secret_file = {secret:?}\n");
        }
    }
    let file = folder.join("gateway.toml");
    fs::write(&file, settings).expect("written");
    file
}
