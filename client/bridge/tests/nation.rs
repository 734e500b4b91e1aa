//! A cluster with certificates, in which the people of two provinces help each other.

use crate::WAIT_TIMEOUT;
use client::trust::{Job, Name};
use client::v1::transaction::Call;
use client::v1::{
    ApplicationState, DebitAccount, DebitReason, InitRequest, Member, ServerInfoRequest, SetAccountKeeping,
    event,
};
use client::{Caller, Client, Keyring, Outcome, Prepared, Reason, RequestId, Submitter, Success};
use node::trust::issue::{self, Authority};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use tempfile::TempDir;
use testbed::cluster::{Cluster, READY_TIMEOUT, Settings};
use testbed::setup;
use tests::corruption::copy_folder;
use tests::program;
use workload::{Family, Plan, Request};

/// An area of each province.
pub const AREAS: [&str; 2] = ["320500", "410100"];

/// The nodes. After a panic, their folder stays.
pub struct Nation {
    pub cluster: Cluster,
    pub everybody: Everybody,
    folder: TempDir,
}

/// A client with a certificate for all roles.
#[derive(Clone)]
pub struct Everybody {
    pub client: Client,
    submitter: Submitter,
}

fn issue_certificate(authority: &Authority, root: &Path, folder: &str, file: &str, names: &[Name]) {
    let folder = root.join(folder);
    issue::request(&folder, file, &names[0]).expect("a key");
    let key = issue::read_request_key(&folder.join(file).with_extension("csr")).expect("a request");
    let certificate =
        authority.issue(names, &[], &key, issue::validity_from_now(Duration::from_secs(90 * 86_400)));
    fs::write(folder.join(file).with_extension("crt"), certificate.expect("a certificate")).expect("written");
    fs::copy(root.join("authority/ca.crt"), folder.join("ca.crt")).expect("copied");
}

impl Nation {
    /// Starts voters, and opens the areas.
    pub async fn start(voters: usize) -> Nation {
        let (folder, settings) = Nation::prepare(voters);
        let nation = Nation::of(Cluster::start(settings).await.expect("a cluster"), folder);
        setup::register(&nation.everybody.client, None, &AREAS).await.expect("areas");
        nation
    }

    /// Starts the only voter of a cluster from a copy of its data directory.
    pub async fn open(data: &Path) -> Nation {
        let (folder, settings) = Nation::prepare(1);
        let mut cluster = Cluster::create(settings).expect("certificates");
        copy_folder(data, &cluster.nodes[0].data);
        cluster.nodes[0].flags.push("--copied".into());
        cluster.start_all().await.expect("the data open");
        cluster.converged().await.expect("the node leads");
        Nation::of(cluster, folder)
    }

    /// Makes the folder of the nodes, with all certificates.
    fn prepare(voters: usize) -> (TempDir, Settings) {
        let folder = tempfile::Builder::new().prefix("gongji-bridge-").tempdir().expect("a temporary folder");
        let root = folder.path();
        let nodes = [32_000_001, 41_000_001, 11_000_001][..voters].to_vec();
        let valid = issue::validity_from_now(Duration::from_secs(365 * 86_400));
        let authority = Authority::create(&root.join("authority"), "gongji", valid).expect("an authority");
        let operator = Name::Operator { province: None, person: None };
        let all = [Name::National, Name::Platform, operator, Name::Province(32), Name::Province(41)];
        issue_certificate(&authority, root, "certs", "client", &all);
        for node in &nodes {
            issue_certificate(&authority, root, &format!("certs/{node}"), "node", &[Name::Node(*node)]);
        }
        for province in [32, 41] {
            let names =
                [("province", Name::Province(province)), ("bridge", Name::Job(Job::Bridge(province)))];
            for (folder, name) in names {
                issue_certificate(&authority, root, &format!("{folder}-certs-{province}"), folder, &[name]);
            }
        }
        let settings = Settings {
            program: program::gongji().to_path_buf(),
            folder: root.to_path_buf(),
            nodes,
            voters,
            flags: Vec::new(),
            insecure: false,
            ready_timeout: READY_TIMEOUT,
        };
        (folder, settings)
    }

    fn of(cluster: Cluster, folder: TempDir) -> Nation {
        let client = cluster.client(0).within(WAIT_TIMEOUT);
        Nation { cluster, everybody: Everybody { submitter: client.submitter(), client }, folder }
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The folder with the certificate of a province alone.
    pub fn certs(&self, province: &str) -> PathBuf {
        self.path().join(format!("province-certs-{province}"))
    }

    /// The folder with the certificate of a province's bridge alone.
    pub fn bridge_certs(&self, province: &str) -> PathBuf {
        self.path().join(format!("bridge-certs-{province}"))
    }

    pub fn addresses(&self) -> Vec<String> {
        (0..self.cluster.nodes.len()).map(|index| self.cluster.address(index)).collect()
    }

    /// Creates families while the accounts are inside. Donors take turns between the areas.
    pub async fn families(&self, seed: u64, families: usize, credit: u64, quota: u64) -> Vec<Family> {
        let plan = Plan { areas: AREAS.to_vec(), families, credit, quota, account_ratio: 0.0, seed };
        setup::create_families(&self.everybody.client, None, &plan).await.expect("families").to_vec()
    }

    /// Runs `gongji` with a folder of certificates. Returns its output, and panics if it fails.
    pub fn gongji(&self, certs: &Path, arguments: &[&str]) -> String {
        let mut command = program::command(arguments);
        command.args(["--addr", &self.cluster.address(0)]).env("GONGJI_CERTS", certs);
        let output = program::finish(command, b"");
        assert_eq!(output.code, Some(0), "gongji {arguments:?}: {}{}", output.stdout, output.stderr);
        output.stdout
    }

    /// Runs `gongji` as the operator.
    fn operate(&self, arguments: &[&str]) {
        self.gongji(self.cluster.keyring().map(Keyring::folder).expect("certificates"), arguments);
    }

    pub fn audit(&self) {
        self.operate(&["audit"]);
    }

    /// Saves a backup, and returns its file.
    pub fn save_backup(&self) -> PathBuf {
        let file = self.path().join(format!("{}.backup", self.cluster.nodes[0].id));
        self.operate(&["backup", "save", "--out", &file.to_string_lossy()]);
        file
    }

    /// Starts a node that has a cluster but no ledger, like a learner before its first snapshot. Returns its
    /// address.
    pub async fn start_node_without_ledger(&mut self) -> String {
        let id = 32_000_099;
        let authority = Authority::open(&self.path().join("authority")).expect("the authority");
        issue_certificate(&authority, self.path(), &format!("certs/{id}"), "node", &[Name::Node(id)]);
        let index = self.cluster.add_node(id);
        self.cluster.restart(index).await.expect("the node starts");
        // An `init` that fails at a wrong peer address leaves the node so.
        let peer_address = self.cluster.nodes[index].console.clone();
        let voters = vec![Member { peer_address, ..self.cluster.member(index) }];
        let mut node = self.cluster.stub(index);
        node.init(InitRequest { voters, ..Default::default() }).await.expect_err("no peer answers");
        let info = node.server_info(ServerInfoRequest {}).await.expect("an answer").into_inner();
        assert!(!info.cluster.is_empty() && info.ledger.is_empty(), "{info:?}");
        self.cluster.address(index)
    }

    /// Kills all nodes, and forms a new cluster from a backup. Its nodes have the next ids, and the same
    /// addresses.
    pub async fn restore(&mut self, backup: &Path) {
        self.cluster.kill_all();
        let root = self.folder.path();
        let authority = Authority::open(&root.join("authority")).expect("the authority");
        let mut members = Vec::new();
        for node in &mut self.cluster.nodes {
            node.id += 1;
            node.data = root.join(format!("node-{}", node.id));
            issue_certificate(
                &authority,
                root,
                &format!("certs/{}", node.id),
                "node",
                &[Name::Node(node.id)],
            );
            members.push(format!("{}={},{}", node.id, node.peers, node.clients));
        }
        let mut restore = program::command(["restore", "--node", &members[0], "--from"]);
        restore.arg(backup).arg("--data-dir").arg(&self.cluster.nodes[0].data);
        let output = program::finish(restore, b"");
        assert_eq!(output.code, Some(0), "{output:?}");
        self.cluster.start_all().await.expect("the nodes start");
        let restored = self.cluster.client_of(0).within(WAIT_TIMEOUT);
        restored.province("32").await.expect("the restored node leads");
        for (node, member) in self.cluster.nodes.iter().zip(&members).skip(1) {
            self.operate(&["cluster", "add-learner", "--wait", member]);
            self.operate(&["cluster", "promote", &node.id.to_string()]);
        }
    }
}

impl Drop for Nation {
    fn drop(&mut self) {
        self.cluster.kill_all();
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            eprintln!("the data and the logs of nodes and bridges are kept in {}", self.path().display());
        }
    }
}

/// Gives a request a fresh id.
pub fn prepare(request: Request) -> Prepared {
    Prepared::new(&workload::transaction(request)).expect("a fresh id")
}

/// The id of the application that a transaction has made.
pub fn application(success: &Success) -> String {
    let made = success.events.iter().find_map(|event| match &event.kind {
        Some(event::Kind::ApplicationMade(made)) => Some(made.application.clone()),
        _ => None,
    });
    made.expect("the accounts are outside")
}

impl Everybody {
    /// Sends a request until it is decided.
    pub async fn ask(&self, ask: Request) -> Result<Success, Reason> {
        self.send(prepare(ask)).await
    }

    /// The same for a request that has its id already.
    pub async fn send(&self, prepared: Prepared) -> Result<Success, Reason> {
        match self.submitter.submit(prepared).await {
            Ok(Outcome::Done(success) | Outcome::Reversed { success, .. }) => Ok(success),
            Ok(Outcome::Refused(refused)) => Err(refused.reason),
            other => panic!("no decision: {other:?}"),
        }
    }

    pub async fn done(&self, ask: Request) -> Success {
        self.ask(ask.clone()).await.unwrap_or_else(|reason| panic!("{reason:?}: {ask:?}"))
    }

    /// Sends a setting with the nearest date that has not passed on arrival, and waits for that date.
    pub async fn set_soon(&self, caller: Caller, setting: impl Fn(SystemTime) -> Call) {
        for doubled in 0..16 {
            let from = SystemTime::now() + Duration::from_millis(100 << doubled);
            match self.ask((caller.clone(), setting(from))).await {
                Err(Reason::EffectiveInPast) => {}
                Err(reason) => panic!("{reason:?}"),
                Ok(_) => {
                    return crate::until("the date", async || {
                        SystemTime::now() > from + Duration::from_millis(50)
                    })
                    .await;
                }
            }
        }
        panic!("every date has passed on arrival");
    }

    /// Changes the keeper of a province's accounts.
    pub async fn set_account_keeping(&self, province: &str, outside: bool, application_seconds: u32) {
        let setting = |from: SystemTime| {
            let effective = Some(from.into());
            let application_seconds = Some(application_seconds);
            Call::SetAccountKeeping(SetAccountKeeping {
                province: province.into(),
                effective,
                outside,
                application_seconds,
            })
        };
        self.set_soon(Caller::province(province), setting).await;
    }

    /// The donor applies for quota. Returns the application's id.
    pub async fn apply(&self, family: &Family, fen: u64) -> String {
        application(&self.done(workload::set_quota(&family.donor, &family.relation, fen, None)).await)
    }

    /// Waits for the end of an application.
    pub async fn await_application(&self, id: &str) -> client::v1::Application {
        let read = async || self.client.application(id).await.expect("it exists").value;
        crate::until("the end of an application", async || read().await.state() != ApplicationState::Open)
            .await;
        read().await
    }

    /// Checks that a bridge has left nothing to debit in an account. All that is available there is a
    /// retained refund.
    pub async fn assert_all_retained(&self, province: &str, person: &str) {
        let debit = DebitAccount {
            person: person.into(),
            amount: None,
            reason: DebitReason::Returned.into(),
            reference: format!("judge:{}", RequestId::fresh()),
        };
        let outcome = self.ask((Caller::province(province), Call::DebitAccount(debit))).await;
        assert_eq!(outcome.err(), Some(Reason::BalanceExceeded), "money waits in the ledger for {person}");
    }

    /// The beneficiary pays at the hospital of the own area.
    pub async fn pay(&self, family: &Family, fen: u64) -> Success {
        self.done(workload::settle(&family.beneficiary, &workload::hospital(family.area), fen)).await
    }
}

/// The hospital gives a part of a payment back.
pub fn refund(family: &Family, paid: &Success, fen: u64) -> Request {
    let payment = paid.settled().expect("a payment").payment.clone();
    let refund = client::v1::Refund { payment, amount: Some(workload::yuan(fen).to_string()) };
    (Caller::institution(workload::hospital(family.area)), Call::Refund(refund))
}
