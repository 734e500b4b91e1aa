//! Nodes in this process, and a client of one of them. The tests of the program use this file, too.

use client::{Call, Caller, Client, Outcome, RequestId, Success, TransactionType};
use node::console::ConsoleSettings;
use node::host::clock::Clock;
use node::raft::consensus::RaftSettings;
use node::raft::log::LogSettings;
use node::state::StateSettings;
use node::{Node, Settings};
use proto::v1 as pb;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The node's id.
pub const NODE: u64 = 32_000_001;

/// A node's settings, with ports that the system chooses.
pub fn settings(node: u64, data_dir: &Path) -> Settings {
    Settings {
        node,
        data_dir: data_dir.to_path_buf(),
        listen_peer: "127.0.0.1:0".into(),
        listen_api: "127.0.0.1:0".into(),
        console: ConsoleSettings { listen: "127.0.0.1:0".into(), ..ConsoleSettings::default() },
        raft: RaftSettings {
            // The timeouts are long, so that a busy machine causes no election.
            heartbeat: Duration::from_millis(300),
            election: Duration::from_secs(3),
            snapshot_entries: 5_000,
            keep_entries: 1_000,
        },
        log: LogSettings { cache_bytes: 1 << 20, chunk_bytes: 8 << 20 },
        state: StateSettings::default(),
        clock: Clock::default(),
        tick_interval: node::server::TICK_INTERVAL,
        expected: node::offline::data_dir::ExpectedDirState::New,
        moved: Vec::new(),
        keyring: None,
        seals_from: None,
        commit: "",
    }
}

/// A node as a member of the cluster.
pub fn member(node: &Node) -> pb::Member {
    let peer_address = node.peer_address().to_string();
    let api_address = node.api_address().to_string();
    pb::Member { node: node.id(), peer_address, api_address }
}

/// The client address of a node that requires no certificates.
pub fn address(node: &Node) -> String {
    format!("http://{}", node.api_address())
}

/// The policy under which relations need an acceptance, and quotas can be reduced.
pub fn january() -> Option<pb::Policy> {
    Some(node::wire::policy_to_proto(&ledger::Policy::NATIONAL_2026))
}

/// Lets the ledger keep the accounts of those of these provinces that have not chosen.
#[allow(dead_code)] // not every test program calls it
pub async fn keep_in_ledger(client: &Client, provinces: &[&str]) {
    let national = client.acting_as(Caller::National);
    for province in provinces {
        let choice = national.set_account_keeping(*province, std::time::UNIX_EPOCH, false);
        drop(choice.send().await.expect("answered"));
    }
}

/// Forms a cluster of fresh nodes, and returns a client of the first.
pub async fn form(nodes: &[Node]) -> Client {
    let client = Client::connect([address(&nodes[0])]).await.expect("it listens");
    let voters = nodes.iter().map(member).collect();
    let mut stub = pb::cluster_client::ClusterClient::new(client.channel());
    stub.init(pb::InitRequest { voters, policy: january(), ..Default::default() })
        .await
        .expect("a cluster forms");
    client
}

/// A cluster of one node, its clock, and a client of it.
pub struct SingleNode {
    pub node: Node,
    pub clock: Clock,
    pub client: Client,
}

impl SingleNode {
    /// Starts a node with the default settings, and forms a cluster of it.
    pub async fn formed(data_dir: &Path) -> SingleNode {
        SingleNode::with(settings(NODE, data_dir)).await
    }

    /// Starts a node with these settings, and forms a cluster of it.
    pub async fn with(settings: Settings) -> SingleNode {
        let clock = settings.clock.clone();
        let node = Node::start(settings).await.expect("a fresh node starts");
        let client = form(std::slice::from_ref(&node)).await;
        SingleNode { node, clock, client }
    }

    /// A client that acts as this caller.
    pub fn acting_as(&self, caller: Caller) -> Client {
        self.client.acting_as(caller)
    }

    /// A client that acts as the national agency.
    pub fn national(&self) -> Client {
        self.acting_as(Caller::National)
    }

    /// The applied index.
    pub fn index(&self) -> u64 {
        self.node.state().applied().index()
    }

    /// The time by the node's clock.
    pub fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.clock.now().0)
    }

    /// Sets an area's resident premium of a year, and lets it take effect.
    pub async fn set_tariff(&self, area: &str, year: u16, amount: &str) {
        let soon = self.now() + Duration::from_secs(1);
        let tariff = self.national().set_tariff(area, client::Premium::Resident, year, soon);
        self.done(tariff.exactly(amount.parse().expect("an amount"))).await;
        self.later(Duration::from_secs(2));
    }

    /// Advances the node's clock.
    pub fn later(&self, by: Duration) {
        set(&self.clock, self.clock.now().0 + by.as_millis() as u64);
    }

    /// A request id of the node's own time.
    pub fn id(&self) -> RequestId {
        uuid::Uuid::from_bytes(self.clock.request_id().0).to_string().parse().expect("a UUIDv7")
    }

    /// The outcome of a call that is made at the node's own time.
    pub async fn send<V: TransactionType>(&self, call: Call<V>) -> Outcome {
        sent(call.with_request_id(self.id())).await
    }

    /// The receipt of a call that is made at the node's own time.
    pub async fn done<V: TransactionType>(&self, call: Call<V>) -> Success {
        self.send(call).await.done().expect("done")
    }

    /// Registers `count` areas, each in its own transaction.
    pub async fn register_areas(&self, count: u32) {
        for number in 0..count {
            let outcome = sent(self.national().register_area((320_100 + number).to_string())).await;
            assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        }
    }
}

/// Sets a clock to a time of day, in milliseconds since 1970.
pub fn set(clock: &Clock, ms: u64) {
    clock.set_offset_ms(ms as i64 - node::host::clock::now().0 as i64);
}

/// Sends a call, and returns its outcome.
pub async fn sent<V: TransactionType>(call: Call<V>) -> Outcome {
    call.send().await.expect("a well-formed call")
}
