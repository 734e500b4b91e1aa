//! The desk and the leader of three nodes are killed in the middle of submissions. Each item is done once.

use super::browser::{Answer, Browser, path_of};
use super::process::DeskProcess;
use crate::family::SUZHOU;
use crate::program::{HANG_TIMEOUT, issue_into};
use client::{Client, Yuan};
use futures::future::join_all;
use node::trust::issue::{self, Authority};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use testbed::cluster::{Cluster, READY_TIMEOUT, Settings};
use testbed::setup;
use tokio::time::{sleep, timeout};
use workload::Plan;

const NODES: [u64; 3] = [11_000_001, 32_000_001, 41_000_001];
/// The number of counters. Each serves one family.
const COUNTERS: usize = 4;
/// The quota with which each family begins, in fen.
const FIRST_QUOTA: u64 = 100_000;
/// The longest time from the release of an item to a kill, in milliseconds.
const MAX_KILL_DELAY_MS: u64 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Victim {
    Desk,
    Leader,
    Both,
}

/// Starts three nodes that require seals, and writes the certificate of a desk.
async fn start_nodes(folder: &Path) -> Cluster {
    let validity = issue::validity_from_now(Duration::from_secs(86_400));
    let authority = Authority::create(&folder.join("ca"), "gongji", validity).expect("an authority");
    let issue =
        |into: &str, names: &str| issue_into(&authority, &folder.join("ca"), &folder.join(into), names);
    issue("certs", "national platform operator province/32");
    issue("desk-32", "desk/32");
    for node in NODES {
        issue(&format!("certs/{node}"), &format!("node/{node}"));
    }
    let settings = Settings {
        program: env!("CARGO_BIN_EXE_gongji").into(),
        folder: folder.to_owned(),
        nodes: NODES.into(),
        voters: NODES.len(),
        flags: ["--seals-from", "1"].map(str::to_owned).into(),
        insecure: false,
        ready_timeout: READY_TIMEOUT,
    };
    Cluster::start(settings).await.expect("a cluster")
}

/// Posts again and again, as an impatient clerk does, until the answer is an item that is not unknown.
async fn insist(browser: &Browser, path: &str, body: Value) -> Value {
    let is_settled = |answer: &Answer| answer.status != 503 && answer.body["state"] != "unknown";
    let settled =
        testbed::poll(2 * HANG_TIMEOUT, async || browser.try_post(path, &body).await.ok().filter(is_settled));
    settled.await.unwrap_or_else(|| panic!("no answer to {path}")).ok()
}

fn in_yuan(fen: u64) -> String {
    Yuan::from_fen(fen).expect("an amount").to_string()
}

/// A counter, and its approver.
struct Counter {
    clerk: Browser,
    approver: Browser,
    relation: String,
    rng: StdRng,
}

impl Counter {
    /// Raises a quota, and takes back some of it with two-person approval, until it is told to stop. Returns
    /// the items, after checking the ledger's sum.
    async fn work(mut self, client: &Client, should_stop: &AtomicBool) -> Vec<Value> {
        let mut items = Vec::new();
        let mut unused = FIRST_QUOTA;
        while !should_stop.load(Ordering::Relaxed) {
            let fen = self.rng.random_range(1..100);
            let amount = in_yuan(fen);
            let transaction = if self.rng.random_bool(0.5) {
                unused += fen;
                json!({"set_quota": {"relation": self.relation, "amount": amount}})
            } else {
                unused -= fen;
                json!({"recall_import": {"relation": self.relation, "amount": amount, "file": "YB-1"}})
            };
            items.push(self.carry_out(transaction).await);
        }
        let relation = client.relation(&self.relation).await.expect("a relation").value;
        assert_eq!(relation.unused, in_yuan(unused));
        items
    }

    async fn carry_out(&self, transaction: Value) -> Value {
        let draft = insist(&self.clerk, "/desk/items", json!({"transactions": [transaction]})).await;
        let mut item = insist(&self.clerk, &format!("{}/send", path_of(&draft)), json!({})).await;
        if item["state"] == "waiting" {
            item = insist(&self.approver, &format!("{}/approve", path_of(&draft)), json!({})).await;
        }
        assert_eq!(item["state"], "done", "{item}");
        item
    }
}

/// Waits until the desk has released some more items.
async fn wait_for_releases(desk: &DeskProcess, more: usize) {
    let releases = || desk.log().matches("state=\"unknown\"").count();
    let wanted = releases() + more;
    let released = async {
        while releases() < wanted {
            sleep(Duration::from_millis(2)).await;
        }
    };
    timeout(2 * HANG_TIMEOUT, released).await.unwrap_or_else(|_| panic!("no progress: {}", desk.log()));
}

async fn kill_and_restart(victim: Victim, desk: &mut DeskProcess, cluster: &mut Cluster, rng: &mut StdRng) {
    let leader = cluster.leader().await.expect("a leader");
    wait_for_releases(desk, rng.random_range(1..=3)).await;
    sleep(Duration::from_millis(rng.random_range(0..=MAX_KILL_DELAY_MS))).await;
    if victim != Victim::Desk {
        cluster.kill(leader);
    }
    if victim != Victim::Leader {
        desk.start().await;
    }
    if victim != Victim::Desk {
        cluster.restart(leader).await.unwrap_or_else(|exit| panic!("{exit}"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_item_is_done_once_although_the_desk_and_the_leader_are_killed() {
    let seed = fuzz::test_seed();
    println!("replay: GONGJI_TEST_SEED={seed} cargo test --workspace --test commands desk::kills");
    let mut rng = StdRng::seed_from_u64(seed);
    let folder = tempfile::tempdir().expect("a folder");
    let mut cluster = start_nodes(folder.path()).await;
    let client = cluster.client(0).within(HANG_TIMEOUT);
    setup::submit(&client, None, workload::register(SUZHOU), &[]).await.expect("an area");
    setup::submit(&client, None, vec![workload::keep_in_ledger("32")], &[]).await.expect("a choice");
    let plan = Plan {
        areas: vec![SUZHOU],
        families: COUNTERS,
        credit: 10 * FIRST_QUOTA,
        quota: FIRST_QUOTA,
        account_ratio: 0.0,
        seed,
    };
    let families = setup::create_families(&client, None, &plan).await.expect("families");
    let addresses: Vec<String> = (0..NODES.len()).map(|node| cluster.address(node)).collect();
    let mut desk = DeskProcess::new(&folder.path().join("desk-32"), "32", &addresses.join(","));
    desk.start().await;

    let should_stop = AtomicBool::new(false);
    let [clerk, approver] = ["li", "wang"].map(|login| desk.browser(login));
    let counters = join_all(families.iter().map(|family| {
        let rng = StdRng::seed_from_u64(rng.random());
        let relation = family.relation.clone();
        Counter { clerk: clerk.clone(), approver: approver.clone(), relation, rng }
            .work(&client, &should_stop)
    }));
    let mut victims = [Victim::Desk, Victim::Desk, Victim::Desk, Victim::Leader, Victim::Both];
    victims.shuffle(&mut rng);
    let killer = async {
        for victim in victims {
            kill_and_restart(victim, &mut desk, &mut cluster, &mut rng).await;
        }
        should_stop.store(true, Ordering::Relaxed);
    };
    let (items, ()) = tokio::join!(counters, killer);

    let items = items.concat();
    assert_each_has_one_decision(&client, &items).await;
    let resumed = desk.log().matches("is sent again").count();
    println!(
        "{} items are done once, {resumed} of them after a restart of the desk: {victims:?}",
        items.len()
    );
}

/// Checks that the clerk's decisions are exactly those that the items name.
async fn assert_each_has_one_decision(client: &Client, items: &[Value]) {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let named = |item: &Value| {
        let result = &item["steps"][0]["result"];
        (format!("{}-{}", text(&result["index"]), result["place"]), text(&item["checker"]["login"]))
    };
    let mut named: Vec<(String, String)> = items.iter().map(named).collect();
    let decisions = client.decisions("staff/320500/li").all().await.expect("a list").into_iter();
    let mut recorded: Vec<(String, String)> =
        decisions.map(|decision| (decision.decision, decision.sender.unwrap_or_default().approver)).collect();
    named.sort();
    recorded.sort();
    assert_eq!(recorded, named);
}
