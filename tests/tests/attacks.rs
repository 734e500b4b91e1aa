//! One hostile client attacks the leader in every way that needs no secret. Other clients must not notice.

use client::v1::cluster_client::ClusterClient;
use client::v1::ledger_client::LedgerClient;
use client::v1::{BackupRequest, ReadLogRequest, Role, ServerInfoRequest, WatchRequest};
use client::{Caller, Client};
use futures::future::join_all;
use proto::v1::PeerHeader;
use std::future::Future;
use std::path::Path;
use std::time::{Duration, Instant};
use tests::attack::{ConnectionFlood, HostileCalls, MAX_MESSAGE_BYTES, endless_snapshot, unread_calls};
use tests::cluster::{Cluster, Options};
use tests::corruption;
use tests::harness::run_alone;
use tests::program;
use tests::scenario::Scenario;
use tonic::Code;
use workload::{hospital, yuan};

/// The limit of open files of many services.
const FILE_LIMIT: u64 = 1_024;
/// The maximum memory that all attacks may cost a node.
const MAX_EXTRA_MEMORY_BYTES: u64 = 512 << 20;
/// The most that an attack may slow down other calls. Without the node's limits they fail, or take seconds.
const MAX_SLOWDOWN: f64 = 3.0;
/// The number of measurements. A busy machine is slow for a while, but not in all of them.
const ROUNDS: usize = 8;

/// The attacked leader, and a well-behaved client.
struct Target {
    scenario: Scenario,
    node_index: usize,
    client: Client,
    memory_before: u64,
}

/// The median and the ninth decile, in seconds.
type Quantiles = [f64; 2];

impl Target {
    fn process(&self) -> String {
        format!("/proc/{}", self.scenario.cluster.pid(self.node_index))
    }

    fn memory(&self) -> u64 {
        testbed::process::memory(self.scenario.cluster.pid(self.node_index)).current
    }

    fn files(&self) -> usize {
        std::fs::read_dir(format!("{}/fd", self.process())).expect("the node runs").count()
    }

    /// Measures payments and reads of well-behaved clients. All must be answered.
    async fn quantiles(&self) -> Quantiles {
        let times = (0..8).map(|number| async move {
            let family = &self.scenario.fixture.families[number];
            let institution = hospital(family.area);
            let caller = self.client.acting_as(Caller::institution(&institution));
            let mut times = Vec::new();
            for _ in 0..25 {
                let started = Instant::now();
                let paid = caller.settle(&family.beneficiary, &institution, yuan(1)).send().await;
                drop(paid.expect("a payment is decided during an attack"));
                self.client.person(&family.donor).await.expect("a read is answered during an attack");
                times.push(started.elapsed().as_secs_f64());
            }
            times
        });
        let mut times = join_all(times).await.concat();
        times.sort_by(f64::total_cmp);
        [times[times.len() / 2], times[times.len() * 9 / 10]]
    }

    /// Measures other clients before and during an attack.
    async fn measure_under<T>(&self, name: &str, attack: impl Future<Output = T>) -> T {
        let mut before = self.quantiles().await;
        let attack = attack.await;
        for round in 1..=ROUNDS {
            let during = self.quantiles().await;
            let slowdown: Vec<f64> =
                during.iter().zip(before).map(|(during, before)| during / before).collect();
            let memory = self.memory();
            eprintln!(
                "{name}: median {:.1} ms, {:.1} times as before; ninth decile {:.1} times; {} MiB, {} files",
                during[0] * 1e3,
                slowdown[0],
                slowdown[1],
                memory >> 20,
                self.files()
            );
            assert!(
                memory < self.memory_before + MAX_EXTRA_MEMORY_BYTES,
                "{name} takes {} MiB",
                memory >> 20
            );
            assert!(self.files() < FILE_LIMIT as usize * 7 / 8, "{name} leaves no files for the node itself");
            if slowdown.iter().all(|slowdown| *slowdown <= MAX_SLOWDOWN) {
                return attack;
            }
            assert!(round < ROUNDS, "{name} slows down others: {slowdown:?} times");
            // The machine may have become slower since the first measurement.
            before = before.map(|quantile| quantile * 1.1);
        }
        attack
    }
}

async fn target(seed: u64) -> Target {
    let mut cluster = Cluster::create(Options::default());
    cluster.nodes.iter_mut().for_each(|node| node.runner = program::with_file_limit(FILE_LIMIT));
    let scenario = Scenario::with_cluster(seed, cluster.started().await).await;
    let node_index = scenario.cluster.leader().await;
    // Entries for the watches.
    let agency = Caller::agency(scenario.fixture.families[0].donor_area);
    let submitter = scenario.cluster.client_of(node_index).acting_as(agency.clone());
    for _ in 0..20 {
        let donor = &scenario.fixture.families[0].donor;
        let credits =
            (0..200).map(|_| async { submitter.credit_account(donor, yuan(1), "2026-10").send().await });
        join_all(credits).await.into_iter().for_each(|credited| drop(credited.expect("a decision")));
    }
    let client = scenario.cluster.client_of(node_index);
    let mut target = Target { scenario, node_index, client, memory_before: 0 };
    let limits = std::fs::read_to_string(format!("{}/limits", target.process())).expect("the node runs");
    let soft = limits.lines().find(|line| line.starts_with("Max open files")).expect("a limit");
    assert_eq!(
        soft.split_whitespace().nth(3),
        Some("1024"),
        "the node raises its soft limit to the hard one"
    );
    target.memory_before = target.memory();
    target
}

#[test]
#[ignore = "slow"]
fn one_hostile_client_slows_down_nobody_else() {
    run_alone(async |seed| {
        let target = target(seed).await;
        let node = &target.scenario.cluster.nodes[target.node_index];
        let clients = node.clients.clone();
        let peers = node.peers.clone();

        let flood = target.measure_under("silent connections", ConnectionFlood::start(&clients)).await;
        let at_peers = target.measure_under("silent peers", ConnectionFlood::start(&peers)).await;
        // A snapshot needs files too.
        target.scenario.cluster.snapshot(target.node_index).await;
        drop((flood, at_peers));

        let from_the_beginning =
            WatchRequest { from_index: Some(1), with_transactions: true, ..Default::default() };
        let watch =
            unread_calls(&clients, 1_100, async |at| LedgerClient::new(at).watch(from_the_beginning).await);
        let (watches, refused) = target.measure_under("unread watches", watch).await;
        assert!(!watches.is_empty() && refused > 0, "{} watches, {refused} refused", watches.len());
        drop(watches);
        let read = unread_calls(&clients, 1_100, async |at| {
            ClusterClient::new(at).read_log(ReadLogRequest { from: 1, ..Default::default() }).await
        });
        let (logs, refused) = target.measure_under("unread logs", read).await;
        assert!(!logs.is_empty() && refused > 0, "{} logs, {refused} refused", logs.len());
        drop(logs);
        let back_up =
            unread_calls(&clients, 300, async |at| ClusterClient::new(at).backup(BackupRequest {}).await);
        drop(target.measure_under("unread backups", back_up).await);

        // The last byte is missing.
        let unfinished = MAX_MESSAGE_BYTES as usize + 4;
        let submit = HostileCalls::open(&clients, "/gongji.v1.Ledger/SubmitBatch", unfinished, 4, 17);
        let mut calls = target.measure_under("unfinished messages", submit).await;
        calls.wait_for_refusal(Code::ResourceExhausted).await;
        drop(calls);
        let append = HostileCalls::open(&peers, "/gongji.v1.Peer/Append", unfinished, 4, 17);
        let mut calls = target.measure_under("unfinished messages to the port for peers", append).await;
        calls.wait_for_refusal(Code::ResourceExhausted).await;
        drop(calls);

        let silent = HostileCalls::open(&clients, "/gongji.v1.Ledger/Submit", 0, 10, 1_000);
        let mut calls = target.measure_under("silent calls", silent).await;
        calls.wait_for_refusal(Code::ResourceExhausted).await;
        drop(calls);
        drop(target.measure_under("calls that are taken back", HostileCalls::cancelled(&clients)).await);
        drop(target.measure_under("long lists", HostileCalls::long_lists(&clients, 2)).await);
        target.measure_under("snapshots without an end", endless_snapshots(&target, &peers)).await;

        target.measure_under("none", async {}).await;
        let status = target.scenario.cluster.status(target.node_index).await.expect("the node answers");
        assert_ne!(status.role(), Role::Unspecified);
    });
}

/// Sends snapshots that never end, have a gap, or are larger than the disk.
async fn endless_snapshots(target: &Target, peers: &str) {
    let cluster = &target.scenario.cluster;
    let id = uuid::Uuid::parse_str(&cluster.id).expect("a cluster's id");
    let other = cluster.nodes[(target.node_index + 1) % cluster.nodes.len()].id;
    let info = cluster.stub(target.node_index).server_info(ServerInfoRequest {}).await.expect("an answer");
    let header = PeerHeader {
        cluster: id.into_bytes().to_vec().into(),
        from: other,
        to: cluster.nodes[target.node_index].id,
        instance: info.into_inner().instance,
        ..PeerHeader::default()
    };
    let begin = async |name: String, offset, total_bytes| {
        let sent = endless_snapshot(peers, header.clone(), name, offset, total_bytes);
        // A node that accepts the first chunk waits for the next one.
        tokio::time::timeout(Duration::from_secs(2), sent).await
    };
    for (offset, total_bytes, refused) in
        [(500 << 30, 1 << 40, Code::ResourceExhausted), (64 << 20, 80 << 20, Code::InvalidArgument)]
    {
        let status =
            begin("hole".into(), offset, total_bytes).await.expect("an answer").expect_err("it is refused");
        assert_eq!(status.code(), refused, "{status}");
    }
    let snapshots = (0..12).map(|number| begin(format!("endless-{number}"), 0, 8 << 20));
    let ended = join_all(snapshots).await;
    assert!(
        ended
            .iter()
            .any(|ended| matches!(ended, Ok(Err(status)) if status.code() == Code::ResourceExhausted))
    );
    let data: &Path = &cluster.nodes[target.node_index].data;
    let parts: Vec<u64> = corruption::files(&data.join("snap"))
        .into_iter()
        .filter_map(|(path, length)| path.extension().is_some_and(|end| end == "part").then_some(length))
        .collect();
    assert!(parts.len() <= 2 && parts.iter().sum::<u64>() <= 16 << 20, "left of them: {parts:?}");
}
