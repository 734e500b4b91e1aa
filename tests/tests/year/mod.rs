//! Twelve months are closed on a real node. The exported journal, the clearing, the reports and the
//! statements must then agree.
//!
//! [`history`] makes a random history from a seed. Its entries go into the node's log with their own times,
//! so a year takes seconds. Then the program exports the journal, and [`export`] compares it with the answers
//! of the naive model. The node audits its state, [`months`] checks that its answers about each month agree,
//! and [`statements`] compares them with the statements of all provinces.
//!
//! `GONGJI_TEST_TRANSACTIONS` sets the length of the history.

mod export;
mod history;
mod months;
mod statements;

use client::Client;
use history::{Entry, History};
use node::console::ConsoleSettings;
use node::host::clock::{Clock, now};
use node::raft::consensus::RaftSettings;
use node::raft::log::LogSettings;
use node::state::StateSettings;
use node::state::batch::Batch;
use node::{Node, Settings};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tests::harness::{number_from_env, run, wait_for};
use tests::program;

/// The number of transactions, unless `GONGJI_TEST_TRANSACTIONS` sets another.
const TRANSACTIONS: u64 = 5_000;
const NODE: u64 = 32_000_001;
/// The cluster that the first transaction of a random history names.
const CLUSTER: [u8; 16] = [7; 16];

#[test]
#[ignore = "slow"]
fn the_books_of_a_year_agree() {
    run(|seed| async move {
        let folder = tempfile::tempdir().expect("a folder");
        let clock = Clock::default();
        let (node, first) = start(&folder.path().join("node"), clock.clone()).await;
        let history = History::new(seed, number_from_env("GONGJI_TEST_TRANSACTIONS", TRANSACTIONS), first);
        let end = history.entries.last().expect("a history").stamp;
        apply(&node, &history.entries).await;
        // The node goes on where the history ends.
        clock.set_offset_ms(end.0 as i64 - now().0 as i64);

        let address = format!("http://{}", node.api_address());
        let journal = folder.path().join("journal.jsonl");
        gongji(&["ledger", "export", "--addr", &address, "--out", text(&journal)]);
        let aid = export::check(&journal, &history.entries);
        assert!(aid.values().any(|paid| *paid > 0), "nobody has paid for another");
        gongji(&["audit", "--addr", &address]);

        let client = Client::connect([address.clone()]).await.expect("the node answers");
        let mut totals = statements::Totals::default();
        // Some months of a random history have no debts, so there is nothing to mark in them.
        let mut last_with_debts = None;
        for month in &history.months {
            let month = format!("{:04}-{:02}", month.year, month.month);
            let balances = months::check(&client, &month, &aid).await;
            let folder = folder.path().join(&month);
            totals.add(statements::check(&address, &month, &history.provinces, &balances, &folder));
            if !balances.is_empty() {
                last_with_debts = Some(month);
            }
        }
        let last = last_with_debts.expect("a month in which provinces owe one another");
        statements::mark(&address, &client, &last, folder.path()).await;
        println!("{totals:?}");
        assert!(totals.owed > 0 && totals.movements > 0, "the provinces owe one another nothing");
        node.kill().await;
    });
}

/// Starts a node that forms a cluster of its own. Returns the index of its next log entry, too.
async fn start(data_dir: &Path, clock: Clock) -> (Node, u64) {
    let settings = Settings {
        node: NODE,
        data_dir: data_dir.to_path_buf(),
        listen_peer: "127.0.0.1:0".into(),
        listen_api: "127.0.0.1:0".into(),
        console: ConsoleSettings { listen: "127.0.0.1:0".into(), ..ConsoleSettings::default() },
        raft: RaftSettings {
            heartbeat: Duration::from_millis(250),
            election: Duration::from_millis(750),
            snapshot_entries: 5_000,
            keep_entries: 1_000,
        },
        log: LogSettings { cache_bytes: 1 << 20, chunk_bytes: 8 << 20 },
        state: StateSettings::default(),
        clock,
        // The history has ticks of its own.
        tick_interval: Duration::MAX,
        expected: node::offline::data_dir::ExpectedDirState::New,
        moved: Vec::new(),
        keyring: None,
        seals_from: None,
        commit: "",
    };
    let node = Node::start(settings).await.expect("a new node starts");
    node.join(CLUSTER).expect("it belongs to no cluster");
    let member = node.member(node.peer_address().to_string(), node.api_address().to_string());
    let formed = node.consensus().initialize(BTreeMap::from([(NODE, member)])).await;
    formed.expect("a cluster of one node");
    let leads = || async { node.consensus().read_index().await.ok() };
    let last = wait_for(Duration::from_secs(20), "the node to lead", leads).await;
    (node, last + 1)
}

/// Puts the entries into the node's log. Its answers must be those of the naive model.
async fn apply(node: &Node, entries: &[Entry]) {
    let mut proposed = Vec::new();
    for Entry { stamp, transactions, answers } in entries {
        let batch = Batch::new(*stamp, transactions.clone());
        proposed.push((node.consensus().propose(batch).await.expect("the node runs"), answers));
    }
    for (proposal, expected) in proposed {
        let answers = proposal.await.expect("the node runs").expect("the node leads");
        assert_eq!(answers[..], expected[..]);
    }
}

/// Runs the program, which must succeed. Returns its output.
fn gongji(arguments: &[&str]) -> String {
    let output = program::run(arguments, b"");
    assert_eq!(output.code, Some(0), "gongji {arguments:?}: {}{}", output.stdout, output.stderr);
    output.stdout
}

fn text(path: &Path) -> &str {
    path.to_str().expect("a path of ASCII")
}
