//! A cluster on hosts with latency and slow links, which `scripts/hosts.sh` makes. Payments come at a
//! fixed rate through all provinces, and the leader is killed again and again. No acknowledged payment may
//! be lost, and every node must catch up. The test also measures the bytes of a payment on the network.

use client::v1::{NodeStatus, Role};
use futures::future::join_all;
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, SystemTime};
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster, READY_TIMEOUT, Settings};
use testbed::entries::EntryStream;
use testbed::history::{ExpectedAnswer, History, OpId};
use testbed::setup::{create_families, register};
use testbed::{checker, process};
use tests::harness::{assert_clean, lock_exclusive, number_from_env, seed, wait_for};
use tests::program;
use tests::recorder::{AREAS, Recorder};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use workload::{Kind, Plan, RequestMix, Traffic, TrafficProfile};

/// The timeout of a call, and of each of its attempts.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// Settings with which 32 nodes fit on one machine, and restart quickly.
const FLAGS: &str = "--state-memory 256MiB --state-checkpoint-transactions 100000";
/// The maximum time for a node to catch up after the load.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3_600);
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The directions in the result of [`bytes`].
const RECEIVED: usize = 0;
const SENT: usize = 1;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs hosts: run scripts/hosts.sh"]
async fn nothing_is_lost_on_hosts_with_delays() {
    let hosts = std::env::var("GONGJI_TEST_HOSTS").expect("scripts/hosts.sh has made hosts");
    let is_slow: Vec<bool> = hosts.split_whitespace().map(|host| host.contains(':')).collect();
    let (slow, fast): (Vec<usize>, Vec<usize>) =
        (0..is_slow.len()).partition(|node_index| is_slow[*node_index]);
    let number = |name, default| u32::try_from(number_from_env(name, default)).expect("a smaller number");
    let rate = number("GONGJI_TEST_RATE", 1_500);
    let kills = number("GONGJI_TEST_KILLS", 10);
    let round = Duration::from_secs(number_from_env("GONGJI_TEST_SECONDS", 60));
    let _lock = lock_exclusive();
    let seed = seed();
    let folder = tempfile::Builder::new().prefix("gongji-hosts-").tempdir().expect("a folder").keep();
    eprintln!("seed {seed}, hosts {hosts}; after a failure, the nodes' data stay in {}", folder.display());

    let mut cluster =
        start(&folder, is_slow.len(), fast.len().min(number("GONGJI_TEST_VOTERS", 7) as usize)).await;
    let history = History::new();
    let client = cluster.client(0).within(CALL_TIMEOUT).attempting(CALL_TIMEOUT);
    let areas = AREAS.to_vec();
    let credit = 1_000_000_000;
    let quota = 500_000_000;
    let plan = Plan { areas, families: 1_000, credit, quota, account_ratio: 0.0, seed };
    register(&client, Some(&history), &AREAS).await.expect("areas");
    let families = create_families(&client, Some(&history), &plan).await.expect("families");
    let setup_ops = history.sent();
    let setup_index = history.last_index();
    let mix = RequestMix(vec![(Kind::Settle, 1)]);
    let traffic = Traffic::new(
        families,
        TrafficProfile { mix, max_amount: 30_000, all_or_nothing_ratio: 0.0, unusual_ratio: 0.0 },
        seed,
    );
    // All nodes share one machine. If it lags by seconds, early retries would keep it overloaded.
    let client_of =
        |node_index: &usize| cluster.client(*node_index).within(CALL_TIMEOUT).attempting(CALL_TIMEOUT);
    let callers = fast.iter().map(|node_index| Recorder::new(&client_of(node_index), &history));

    let started = Instant::now();
    let payments = (round * kills * rate).as_secs();
    let load = tokio::spawn(pay(callers.collect(), traffic, rate, payments));
    for kill in 0..kills {
        // The bytes are counted between the kills, while no node with a fast link has to catch up.
        sleep_until(started + round * kill + round / 4).await;
        let first = leader(&cluster).await;
        let measured =
            measure(&cluster, &history, first, &fast, started + round * kill + round * 3 / 4).await;
        let last = leader(&cluster).await;
        eprintln!("{}", if first == last { &measured } else { "the leader has changed by itself" });
        cluster.kill(last);
        let killed = Instant::now();
        leader(&cluster).await;
        let at = (killed - started).as_secs();
        let leaderless = killed.elapsed();
        cluster.restart(last).await.unwrap_or_else(|exit| panic!("host {} does not start: {exit}", last + 1));
        eprintln!(
            "{at} s: killed host {}; a new leader after {leaderless:.1?}, back after {:.1?}",
            last + 1,
            killed.elapsed()
        );
    }
    let unanswered = load.await.expect("the load ends");
    eprintln!("{} of {payments} payments had no answer in {CALL_TIMEOUT:?}", unanswered.len());
    assert!(unanswered.len() as u64 <= payments / 100, "the cluster has not kept up with the rate");
    history.resolve(&client, &unanswered).await.expect("every payment is decided in the end");

    let ended = Instant::now();
    let last = history.last_index();
    for node_index in slow {
        let applied = catch_up(&cluster, node_index, last).await;
        eprintln!(
            "host {} was at index {applied} of {last}, and caught up in {:.0?}",
            node_index + 1,
            ended.elapsed()
        );
    }
    let nodes = wait_for(CONVERGE_TIMEOUT, "all nodes at one index", async || {
        let nodes: Vec<NodeStatus> =
            statuses(&cluster, 0..is_slow.len()).await.into_iter().collect::<Option<_>>()?;
        let index = nodes.iter().map(|node| node.last_log_index).max()?.max(last);
        nodes.iter().all(|node| node.digest_index == index).then_some(nodes)
    })
    .await;
    assert_clean(&checker::check_digests_equal(&nodes));
    let index = nodes[0].digest_index;
    eprintln!("{} nodes have the digest {} at index {index}", nodes.len(), nodes[0].digest);

    // The checks need the memory of the other nodes.
    (cluster.settings.voters..nodes.len()).for_each(|node_index| cluster.kill(node_index));
    let stream = EntryStream::read(&cluster.client_of(0), index).await.expect("the ledger");
    assert_eq!(stream.from, 1, "the first host has the whole journal");
    drop(cluster);
    let ops = history.ops();
    let entries = stream.entries;
    assert_clean(&checker::check_stream_in_order("the first host", &entries));
    assert_clean(&checker::check_acknowledged_once(&ops, &entries));
    assert_clean(&checker::check_only_client_requests(&ops, &entries));
    assert_clean(&checker::check_outcomes_as_expected(&ops));
    assert_clean(&checker::check_workload_progress(&entries, setup_index, payments as usize, &["Settled"]));
    let mut waited: Vec<Duration> =
        ops[setup_ops..].iter().map(|op| op.attempts[0].returned - op.attempts[0].invoked).collect();
    waited.sort_unstable();
    let [p50, p99, max] = [50, 99, 100].map(|percent| waited[(waited.len() - 1) * percent / 100]);
    eprintln!("{payments} payments stand once; latency: p50 {p50:.0?}, p99 {p99:.1?}, max {max:.1?}");
    std::fs::remove_dir_all(folder).expect("the nodes' data are removed");
}

/// Starts a node with certificates on each host, and forms a cluster. The first hosts vote.
async fn start(folder: &Path, hosts: usize, voters: usize) -> Cluster {
    let provinces = ledger::Province::ALL.get(..hosts).expect("a province for each host");
    let nodes: Vec<u64> = provinces.iter().map(|code| u64::from(*code) * 1_000_000 + 1).collect();
    let addresses: Vec<String> = (1..=hosts).map(|host| format!("10.0.0.{host}")).collect();
    node::trust::issue::for_this_machine(&folder.join("certs"), &nodes, &addresses).expect("certificates");
    let flags = std::env::var("GONGJI_TEST_FLAGS").unwrap_or(FLAGS.into());
    let settings = Settings {
        program: program::gongji().to_path_buf(),
        folder: folder.to_path_buf(),
        nodes,
        voters,
        flags: flags.split_whitespace().map(str::to_owned).collect(),
        insecure: false,
        ready_timeout: READY_TIMEOUT,
    };
    let mut cluster = Cluster::create(settings).expect("the certificates are there");
    for ((host, node), address) in (1..).zip(&mut cluster.nodes).zip(addresses) {
        node.peers = format!("{address}:7700");
        node.clients = format!("{address}:7701");
        node.runner = ["ip", "netns", "exec", &format!("host{host}")].map(str::to_owned).to_vec();
    }
    cluster.start_all().await.unwrap_or_else(|error| panic!("{error}"));
    cluster.form().await.unwrap_or_else(|error| panic!("{error}"));
    cluster
}

/// Sends payments at a fixed rate, whether earlier ones are answered or not. Returns those without an answer.
async fn pay(callers: Vec<Recorder>, mut traffic: Traffic, rate: u32, payments: u64) -> Vec<OpId> {
    let started = Instant::now();
    let mut calls = JoinSet::new();
    let mut unanswered = Vec::new();
    for (number, caller) in (0..payments).zip(callers.into_iter().cycle()) {
        sleep_until(started + Duration::from_secs(number) / rate).await;
        let request = traffic.next_request(SystemTime::now());
        calls.spawn(async move {
            let (op, _) = caller.submit(request, ExpectedAnswer::Done).await;
            (!caller.history.is_answered(op)).then_some(op)
        });
        while let Some(ended) = calls.try_join_next() {
            unanswered.extend(ended.expect("a call ends"));
        }
    }
    unanswered.extend(calls.join_all().await.into_iter().flatten());
    unanswered
}

/// Asks nodes side by side, because each answer takes several round trips.
async fn statuses(cluster: &Cluster, node_indexes: Range<usize>) -> Vec<Option<NodeStatus>> {
    join_all(node_indexes.map(|node_index| cluster.status(node_index))).await
}

/// Waits for a leader that a majority of the voters follows.
async fn leader(cluster: &Cluster) -> usize {
    wait_for(CONVERGE_TIMEOUT, "a leader", async || {
        let voters = statuses(cluster, 0..cluster.settings.voters).await;
        let followers = |id| voters.iter().flatten().filter(|voter| voter.leader == id).count();
        let leads =
            |voter: &NodeStatus| voter.role() == Role::Leader && 2 * followers(voter.node) > voters.len();
        voters.iter().position(|voter| voter.as_ref().is_some_and(leads))
    })
    .await
}

/// Waits until a node has applied an index. Returns the index that it had at first.
async fn catch_up(cluster: &Cluster, node_index: usize, index: u64) -> u64 {
    let applied = async || cluster.status(node_index).await.map(|status| status.applied_index);
    let first = wait_for(CONVERGE_TIMEOUT, "a status over the slow link", applied).await;
    wait_for(CATCH_UP_TIMEOUT, format!("host {} to catch up", node_index + 1), async || {
        sleep(CATCH_UP_POLL_INTERVAL).await;
        applied().await.filter(|applied| *applied >= index)
    })
    .await;
    first
}

/// The bytes that a node's host has received and sent, with the headers of IP, TCP and TLS.
fn bytes(cluster: &Cluster, node_index: usize) -> [u64; 2] {
    let table = std::fs::read_to_string(format!("/proc/{}/net/dev", cluster.pid(node_index)));
    let table = table.unwrap_or_else(|_| panic!("the node of host {} has ended", node_index + 1));
    let row = table.lines().find_map(|line| line.trim_start().strip_prefix("eth0:")).expect("an interface");
    [0, 8].map(|column| {
        row.split_whitespace().nth(column).and_then(|count| count.parse().ok()).expect("a count")
    })
}

/// Counts payments and bytes until a moment, and describes them.
async fn measure(
    cluster: &Cluster,
    history: &History,
    leader: usize,
    fast: &[usize],
    until: Instant,
) -> String {
    let count =
        || cluster.running().into_iter().map(|node_index| bytes(cluster, node_index)).collect::<Vec<_>>();
    let started = Instant::now();
    let answered = history.answered();
    let before = count();
    sleep_until(until).await;
    let seconds = started.elapsed().as_secs_f64();
    let payments = (history.answered() - answered) as f64;
    let after = count();
    let per_payment = |node_index: usize, direction: usize| {
        (after[node_index][direction] - before[node_index][direction]) as f64 / payments
    };
    let followers: Vec<usize> = fast.iter().copied().filter(|node_index| *node_index != leader).collect();
    let mean = |direction| {
        followers.iter().map(|node_index| per_payment(*node_index, direction)).sum::<f64>()
            / followers.len() as f64
    };
    let memory: u64 = cluster
        .running()
        .into_iter()
        .map(|node_index| process::memory(cluster.pid(node_index)).current)
        .sum();
    format!(
        "{:.0} payments a second; bytes a payment: the leader sends {:.0} ({:.0} a follower) and receives {:.0}, \
         a follower receives {:.0} and sends {:.0}; all nodes take {} MiB",
        payments / seconds,
        per_payment(leader, SENT),
        per_payment(leader, SENT) / (after.len() - 1) as f64,
        per_payment(leader, RECEIVED),
        mean(RECEIVED),
        mean(SENT),
        memory >> 20
    )
}
