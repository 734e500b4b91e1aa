//! Nodes repair corrupt files without an operator, while they run and when they start.

use client::v1::NodeStatus;
use rand::RngExt;
use rand::seq::IndexedRandom;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::cluster::{Cluster, Options};
use tests::corruption::files;
use tests::harness::{number_from_env, run, wait_for};
use tests::program;
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

fn flip(path: &Path, offset: u64) -> std::io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset)?;
    file.write_all_at(&[byte[0] ^ 1 << (offset % 8)], offset)
}

/// The files of a node whose paths contain this pattern, with their lengths. A running node may remove
/// some meanwhile.
fn files_with(cluster: &Cluster, node_index: usize, pattern: &str) -> Vec<(PathBuf, u64)> {
    let data = &cluster.nodes[node_index].data;
    let has =
        |path: &Path| path.strip_prefix(data).is_ok_and(|path| path.to_string_lossy().contains(pattern));
    files(data).into_iter().filter(|(path, _)| has(path)).collect()
}

/// Waits for a whole round of the scrubber that began after now, and left no damage unrepaired.
async fn wait_for_scrub(cluster: &mut Cluster, node_index: usize, what: &str) -> NodeStatus {
    let mut ends = Vec::new();
    loop {
        let is_new = |status: &NodeStatus| status.scrubbed_at.is_some_and(|at| !ends.contains(&at));
        let status =
            testbed::poll(CONVERGE_TIMEOUT, async || cluster.status(node_index).await.filter(is_new)).await;
        let Some(status) = status.filter(|_| ends.len() < 100) else {
            panic!("node {node_index} needs a person after {what}:\n{}", cluster.server(node_index).stderr());
        };
        ends.extend(status.scrubbed_at);
        if ends.len() > 2 && !status.trouble.contains("not mended") {
            return status;
        }
    }
}

fn assert_audited(cluster: &Cluster) {
    for node_index in cluster.running() {
        let output = program::run(["audit", "--addr", &cluster.address(node_index)], b"");
        assert_eq!(output.code, Some(0), "node {node_index}: {output:?}");
    }
}

#[test]
fn bits_flip_under_load_and_no_node_needs_a_person() {
    // Each kind of file in turn, because the journal and the log have most of the bytes. The empty pattern
    // matches any file.
    const KINDS: [&str; 12] = [
        "parts/", "pages/", ".keys", ".seg", ".wal", "LIST", "tree/", "MARK", "VERSION", "VOTE", "witness",
        "",
    ];
    run(async |seed| {
        let flags = ["--state-scrub=500ms", "--raft-log-chunk=1MiB"].map(str::to_owned).to_vec();
        let options = Options { snapshot_entries: 200, keep_entries: 2_000, flags, ..Options::default() };
        let mut scenario = Scenario::start(seed, options).await;
        let load =
            scenario.load(0, &LoadConfig { callers: 4, timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        let mut noticed = BTreeMap::<&str, u64>::new();
        for node_index in 0..3 {
            scenario.cluster.snapshot(node_index).await;
        }
        for kind in KINDS.iter().cycle().take(number_from_env("GONGJI_TEST_BITS", 12) as usize) {
            scenario.wait_for_calls(20).await;
            let cluster = &mut scenario.cluster;
            let rng = &mut scenario.rng;
            let node_index = rng.random_range(0..3);
            let before = cluster.server(node_index).stderr().matches("damaged data").count();
            let Some((path, length)) = files_with(cluster, node_index, kind).choose(rng).cloned() else {
                continue;
            };
            let offset = rng.random_range(0..length);
            if flip(&path, offset).is_ok() {
                wait_for_scrub(cluster, node_index, &format!("byte {offset} of {}", path.display())).await;
                let after = cluster.server(node_index).stderr().matches("damaged data").count();
                *noticed.entry(kind).or_default() += u64::from(after > before);
            }
        }
        eprintln!("flipped bits that were met before their bytes were outdated: {noticed:?}");
        assert!(noticed.values().sum::<u64>() >= 3, "{noticed:?}");
        scenario.stop(load, 200).await;
        assert_audited(&scenario.cluster);
        scenario.check(200).await.assert_clean("bits flipped");
    });
}

/// An idle cluster with a snapshot after the last payment on each node. Its scrubber is too slow to help.
async fn idle_scenario(seed: u64) -> Scenario {
    let scenario = Scenario::start(seed, Options { keep_entries: 5, ..Options::default() }).await;
    let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
    scenario.stop(load, 200).await;
    scenario.cluster.converged().await;
    for node_index in 0..3 {
        scenario.cluster.snapshot(node_index).await;
    }
    scenario
}

/// Flips a bit in the largest of a node's files with this pattern. `offset_in` gets the file's length.
fn flip_in(cluster: &Cluster, node_index: usize, pattern: &str, offset_in: impl Fn(u64) -> u64) {
    let (path, length) = files_with(cluster, node_index, pattern)
        .into_iter()
        .max_by_key(|(_, length)| *length)
        .expect("a file");
    flip(&path, offset_in(length)).expect("flipped");
}

#[test]
fn each_voter_has_another_damaged_part_and_its_readers_wait_for_it() {
    run(async |seed| {
        let mut scenario = idle_scenario(seed).await;
        for node_index in 0..3 {
            // One of two bytes lies in a part, not between two.
            for next in [0, 40] {
                flip_in(&scenario.cluster, node_index, "gen-1/parts/", |length| {
                    length * (node_index as u64 + 1) / 4 + next
                });
            }
        }
        assert_audited(&scenario.cluster);
        for status in scenario.cluster.converged().await {
            assert!(status.repairs > 0 && status.trouble.contains("mended from another node"), "{status:?}");
        }
        scenario.check(200).await.assert_clean("a part of each voter was damaged");
    });
}

#[test]
fn a_node_that_was_damaged_while_it_was_stopped_repairs_itself_when_it_starts() {
    type OffsetIn = fn(u64) -> u64;
    let middle: OffsetIn = |length| length / 2;
    let end: OffsetIn = |length| length - 1;
    run(async |seed| {
        let mut scenario = idle_scenario(seed).await;
        for (pattern, offset_in, expected) in [
            (&["pages/"][..], (|_| 60) as OffsetIn, "mended with the snapshot of another node"),
            (&[".wal"], |_| 10, "written again entry by entry"),
            (&[".wal"], end, "written again entry by entry"),
            (&["VOTE"], middle, "written again from the log"),
            (&["LIST", "CURRENT"], |_| 9, "mended with the snapshot of another node"),
        ] {
            let cluster = &mut scenario.cluster;
            let node_index = (cluster.leader().await + 1) % 3;
            cluster.converged().await;
            cluster.snapshot(node_index).await;
            wait_for(CONVERGE_TIMEOUT, "its log is purged", async || {
                cluster.status(node_index).await.filter(|status| status.log_entries < 20)
            })
            .await;
            cluster.terminate(node_index).await;
            // A snapshot has hard links to some of these files, and a second flip would undo the first.
            let found = pattern.iter().flat_map(|pattern| files_with(cluster, node_index, pattern));
            for (path, length) in found.filter(|(path, _)| !path.to_string_lossy().contains(".pages/pages")) {
                flip(&path, offset_in(length)).expect("flipped");
            }
            cluster.start_node(node_index).await;
            let stderr = cluster.server(node_index).stderr();
            assert!(stderr.contains(expected), "{pattern:?}:\n{stderr}");
            let load = scenario.load(offset_in(99), &LoadConfig::default());
            scenario.wait_for_calls(30).await;
            load.stop().await;
        }
        assert_audited(&scenario.cluster);
        scenario.check(200).await.assert_clean("stopped nodes were damaged");
    });
}

#[test]
fn a_cluster_with_damage_in_every_directory_is_recovered_from_all_of_them() {
    run(async |seed| {
        let mut scenario = idle_scenario(seed).await;
        let cluster = &mut scenario.cluster;
        let digest = cluster.converged().await.remove(0).digest;
        cluster.kill_all();
        let new = cluster.path().join("recovered").display().to_string();
        let mut command =
            ["recover", "--data-dir", &new, "--node", "32000002=127.0.0.1:1,127.0.0.1:2", "--accept-loss"]
                .map(str::to_owned)
                .to_vec();
        for node_index in 0..3 {
            for next in [0, 40] {
                flip_in(cluster, node_index, "gen-1/parts/", |length| {
                    length * (node_index as u64 + 1) / 4 + next
                });
            }
            flip_in(cluster, node_index, ".wal", |length| length * (node_index as u64 + 1) / 4);
            std::fs::remove_dir_all(cluster.nodes[node_index].data.join("journal")).expect("removed");
            command.extend(["--from".into(), cluster.nodes[node_index].data.display().to_string()]);
        }
        let alone = program::run(&command[..8], b"");
        assert!(alone.code == Some(8) && alone.stderr.contains("another node's data directory"), "{alone:?}");
        let output = program::run(&command, b"");
        assert!(output.code == Some(0) && output.stdout.contains(&digest[..8]), "{digest}: {output:?}");
    });
}
