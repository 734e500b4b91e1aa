//! Every node gets the history that it is set to keep. Until then, clients and `gongji recover` take it from
//! the others.

use client::{Decision, Outcome};
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::program;
use tests::scenario::{Scenario, stream_of};
use tests::traffic::LoadConfig;

const KEEP_ENTRIES: u64 = 5;

/// Stops the notary's thread when it begins. It has the lowest priority, so a busy machine gives it no time.
const STARVED_NOTARY: &str = r#"
#include <pthread.h>
#include <string.h>
#include <unistd.h>

int pthread_setname_np(pthread_t thread, const char *name) {
    while (strcmp(name, "notary") == 0) pause();
    return 0;
}
"#;

fn create_cluster() -> Cluster {
    Cluster::create(Options { keep_entries: KEEP_ENTRIES, ..Options::default() })
}

/// A cluster in which a follower has come back by a snapshot.
struct Absence {
    scenario: Scenario,
    absent: usize,
    /// An entry that the follower has missed, with a decision in its first place.
    missed: u64,
    /// The last entry.
    last: u64,
}

impl Absence {
    /// The follower comes back with these flags.
    async fn with_flags(seed: u64, flags: &[&str]) -> Absence {
        Absence::in_cluster(seed, create_cluster(), flags).await
    }

    async fn in_cluster(seed: u64, cluster: Cluster, flags: &[&str]) -> Absence {
        let mut scenario = Scenario::with_cluster(seed, cluster.started().await).await;
        let absent = (scenario.cluster.leader().await + 1) % 3;
        let before = scenario.cluster.converged().await[0].applied_index;
        scenario.cluster.terminate(absent).await;
        let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        let is_long = async || (scenario.history.last_index() > before + 100).then_some(());
        wait_for(3 * CONVERGE_TIMEOUT, "a long absence", is_long).await;
        scenario.stop(load, 200).await;

        let cluster = &mut scenario.cluster;
        for node_index in cluster.others(absent) {
            wait_for(CONVERGE_TIMEOUT, "a purged log", async || {
                cluster.snapshot(node_index).await;
                cluster.status(node_index).await.filter(|status| status.log_entries < 4 * KEEP_ENTRIES)
            })
            .await;
        }
        cluster.nodes[absent].flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
        cluster.start_node(absent).await;
        let last = cluster.converged().await[0].applied_index;
        let entries = stream_of(cluster, cluster.others(absent)[0], last).await.entries;
        // A repeated request is no decision, so some entries have none in their first place.
        let is_first =
            |decision: &Decision| matches!(&decision.outcome, Outcome::Done(success) if success.place == 0);
        let missed =
            entries.iter().find(|entry| entry.index > before + 10 && entry.decisions.iter().any(is_first));
        Absence { absent, missed: missed.expect("an entry").index, last, scenario }
    }
}

/// Waits until a node has fetched entries, and wants no more.
async fn wait_for_backfill(cluster: &Cluster, node_index: usize) {
    wait_for(CONVERGE_TIMEOUT, "the end of the backfill", async || {
        let has_begun = cluster.nodes[node_index].data.join("backfill").exists();
        cluster
            .status(node_index)
            .await
            .filter(|status| has_begun && !status.trouble.contains("its journal lacks"))
    })
    .await;
}

/// Runs `gongji recover` with the directories of some stopped nodes, but only for its report.
fn recovery_report(cluster: &Cluster, node_indexes: &[usize]) -> String {
    let mut command =
        program::command(["recover", "--node", "32000002=127.0.0.1:1,127.0.0.1:2", "--data-dir"]);
    command.arg(cluster.path().join("recovered"));
    for node_index in node_indexes {
        command.arg("--from").arg(&cluster.nodes[*node_index].data);
    }
    let output = program::finish(command, b"");
    assert_eq!(output.code, Some(2), "{output:?}");
    output.stdout
}

#[test]
fn a_node_that_caught_up_by_a_snapshot_gets_the_whole_history() {
    run(async |seed| {
        let Absence { mut scenario, absent, missed, last } = Absence::with_flags(seed, &[]).await;
        let cluster = &mut scenario.cluster;
        wait_for_backfill(cluster, absent).await;
        cluster.client_of(absent).prove(missed, 0).await.expect("a receipt");

        // It needs no other node for that history any more, even after a crash.
        cluster.kill_all();
        assert!(!recovery_report(cluster, &[absent]).contains("MISSING FROM THE HISTORY"));
        cluster.start_together(&cluster.node_indexes()).await;
        assert!(stream_of(cluster, absent, last).await.from <= 1);
        scenario.check(200).await.assert_clean("a gap was filled");
    });
}

#[test]
fn a_gap_is_filled_on_machines_that_are_never_idle() {
    run(async |seed| {
        let mut cluster = create_cluster();
        let runner = program::with_library(cluster.path(), "starved", STARVED_NOTARY).expect("a C compiler");
        for node in &mut cluster.nodes {
            node.runner = runner.clone();
        }
        let Absence { scenario, absent, last, .. } = Absence::in_cluster(seed, cluster, &[]).await;
        wait_for_backfill(&scenario.cluster, absent).await;
        assert!(stream_of(&scenario.cluster, absent, last).await.from <= 1);
    });
}

#[test]
fn a_node_with_a_limit_gets_the_newest_entries_and_clients_find_the_others() {
    run(async |seed| {
        let flags = ["--state-journal-keep=8KiB"];
        let Absence { mut scenario, absent, missed, last } = Absence::with_flags(seed, &flags).await;
        let cluster = &mut scenario.cluster;
        wait_for_backfill(cluster, absent).await;
        assert!(node::state::files::dir_size(&cluster.nodes[absent].data.join("backfill")) <= 8 << 10);
        assert!(stream_of(cluster, absent, last).await.from > missed);

        let alone = cluster.client_of(absent).prove(missed, 0).await.expect_err("it lacks the entry");
        assert!(alone.to_string().contains("not kept here"), "{alone}");
        cluster.client(absent).prove(missed, 0).await.expect("another node has it");
        cluster.client(absent).watch(missed).next().await.expect("another node has it");

        cluster.kill_all();
        let other = (absent + 1) % 3;
        assert!(recovery_report(cluster, &[absent]).contains("MISSING FROM THE HISTORY"));
        assert!(!recovery_report(cluster, &[other, absent]).contains("MISSING FROM THE HISTORY"));
    });
}
