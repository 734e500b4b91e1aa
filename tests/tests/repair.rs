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
use tests::log_damage::entry_records;
use tests::scenario::{Scenario, stream_of};
use tests::traffic::LoadConfig;
use tests::{bad_sector, program};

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
#[ignore = "slow"]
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
            // One of these bytes lies in a part, not between two.
            for next in [0, 17, 40] {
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
        let mut command = [
            "recover",
            "--data-dir",
            &new,
            "--node",
            "32000002=127.0.0.1:1,127.0.0.1:2",
            "--accept-loss",
            "--no-backups",
        ]
        .map(str::to_owned)
        .to_vec();
        for node_index in 0..3 {
            for next in [0, 17, 40] {
                flip_in(cluster, node_index, "gen-1/parts/", |length| {
                    length * (node_index as u64 + 1) / 4 + next
                });
            }
            // An arbitrary byte of the log may belong to a commit record, which a recovery does not need.
            let entries = entry_records(&cluster.nodes[node_index].data);
            let entry = &entries[entries.len() * (node_index + 1) / 4];
            flip(&entry.path, entry.offset).expect("flipped");
            std::fs::remove_dir_all(cluster.nodes[node_index].data.join("journal")).expect("removed");
            command.extend(["--from".into(), cluster.nodes[node_index].data.display().to_string()]);
        }
        let alone = program::run(&command[..9], b"");
        assert!(alone.code == Some(8) && alone.stderr.contains("another node's data directory"), "{alone:?}");
        let output = program::run(&command, b"");
        assert!(output.code == Some(0) && output.stdout.contains(&digest[..8]), "{digest}: {output:?}");
    });
}

/// Makes a bad sector in the middle of a file with this pattern, and returns its path. It takes the largest
/// or the newest one, which is in use.
fn make_bad_sector(cluster: &Cluster, node_index: usize, pattern: &str) -> PathBuf {
    let found = files_with(cluster, node_index, pattern).into_iter();
    let (path, length) = match pattern {
        "1/parts/" | ".seg" | ".keys" => found.max_by_key(|(_, length)| *length),
        _ => found.max(),
    }
    .unwrap_or_else(|| panic!("no file {pattern}"));
    let middle = length.saturating_sub(bad_sector::MARKER.len() as u64) / 2;
    bad_sector::make(&path, middle);
    if pattern == "1/parts/" {
        // One of two places lies in a part, not between two.
        bad_sector::make(&path, middle + 40);
    }
    path
}

/// An idle cluster, and a follower whose disk can have bad sectors.
async fn scenario_with_bad_disk(seed: u64, flags: &[&str]) -> (Scenario, usize) {
    let mut scenario = idle_scenario(seed).await;
    let cluster = &mut scenario.cluster;
    let runner = bad_sector::runner(cluster.path()).expect("a C compiler");
    let node_index = (cluster.leader().await + 1) % 3;
    cluster.terminate(node_index).await;
    cluster.nodes[node_index].runner = [runner, vec![bad_sector::WHOLE_BLOCKS.into()]].concat();
    cluster.nodes[node_index].flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
    cluster.start_node(node_index).await;
    sign_history(cluster, node_index).await;
    (scenario, node_index)
}

/// Waits until a node has signed a head, for which it needs its tree and its key.
async fn sign_history(cluster: &Cluster, node_index: usize) {
    let client = cluster.client_of(node_index);
    wait_for(CONVERGE_TIMEOUT, "a signed head", async || client.head(0).await.ok()).await;
}

#[test]
fn the_scrubber_mends_a_bad_sector_in_every_kind_of_file() {
    const KINDS: [&str; 15] = [
        "1/parts/",
        ".seg",
        "MARK",
        "CURRENT",
        ".runs",
        ".owner",
        "LIST",
        "VERSION",
        "VOTE",
        "MEMBERS",
        "tree/0",
        "tree/signed",
        "witness",
        ".keys",
        "1/pages/",
    ];
    run(async |seed| {
        let (mut scenario, node_index) = scenario_with_bad_disk(seed, &["--state-scrub=200ms"]).await;
        let cluster = &mut scenario.cluster;
        for kind in KINDS {
            let path = make_bad_sector(cluster, node_index, kind);
            wait_for(CONVERGE_TIMEOUT, format!("{} to be mended", path.display()), async || {
                (!bad_sector::is_among(&path, 0..u64::MAX)).then_some(())
            })
            .await;
            wait_for_scrub(cluster, node_index, kind).await;
        }
        assert!(cluster.server(node_index).stderr().contains("an unreadable block is discarded"));
        assert_audited(cluster);
        scenario.check(200).await.assert_clean("bad sectors in a running node");
    });
}

#[test]
fn a_reader_gets_an_unreadable_part_from_another_node_without_a_restart() {
    run(async |seed| {
        let (mut scenario, node_index) = scenario_with_bad_disk(seed, &[]).await;
        let cluster = &mut scenario.cluster;
        make_bad_sector(cluster, node_index, "1/parts/");
        assert_audited(cluster);
        let stderr = cluster.server(node_index).stderr();
        assert!(stderr.contains("mended from another node") && !stderr.contains("starts anew"), "{stderr}");
    });
}

#[test]
fn a_node_starts_with_a_bad_sector_in_every_kind_of_file() {
    const ROUNDS: [&[&str]; 5] = [
        &["MARK", ".runs", "VOTE", "tree/0", "trail/", "trail-ends/"],
        &[".seg", ".keys", "LIST", "witness"],
        &["1/pages/"],
        &["index/db", "MEMBERS"],
        &["CURRENT"],
    ];
    run(async |seed| {
        let (mut scenario, node_index) = scenario_with_bad_disk(seed, &[]).await;
        let cluster = &mut scenario.cluster;
        // sled may write into its bad block without a read, and a write that fails stops a node.
        cluster.nodes[node_index].runner.pop();
        for kinds in ROUNDS {
            cluster.snapshot(node_index).await;
            cluster.terminate(node_index).await;
            for kind in kinds {
                make_bad_sector(cluster, node_index, kind);
            }
            cluster.start_node(node_index).await;
            let applied = cluster.converged().await[0].applied_index;
            wait_for(CONVERGE_TIMEOUT, format!("the whole journal after {kinds:?}"), async || {
                (stream_of(cluster, node_index, applied).await.from <= 1).then_some(())
            })
            .await;
            sign_history(cluster, node_index).await;
        }
        let stderr = std::fs::read_to_string(cluster.stderr_path(node_index)).expect("the log of all starts");
        assert!(
            stderr.contains("lost lines of the admin log") && !stderr.contains("cannot be written"),
            "{stderr}"
        );
        assert_audited(cluster);
        scenario.check(200).await.assert_clean("bad sectors in a stopped node");
    });
}

#[test]
fn a_node_starts_anew_to_repair_itself_after_a_package_has_replaced_its_program() {
    run(async |seed| {
        let mut scenario = idle_scenario(seed).await;
        let cluster = &mut scenario.cluster;
        let node_index = (cluster.leader().await + 1) % 3;
        let installed = cluster.path().join("installed").display().to_string();
        cluster.terminate(node_index).await;
        let install = format!("cp \"$0\" {installed} && exec {installed} \"$@\"");
        cluster.nodes[node_index].runner = vec!["sh".into(), "-c".into(), install];
        cluster.nodes[node_index].flags.push("--state-scrub=200ms".into());
        cluster.start_node(node_index).await;

        std::fs::remove_file(&installed).expect("removed");
        std::fs::write(&installed, "another version").expect("written");
        flip_in(cluster, node_index, ".keys", |length| length / 3);
        wait_for(CONVERGE_TIMEOUT, "the node to start anew", async || {
            cluster.status(node_index).await.filter(|status| status.trouble.contains("started anew"))
        })
        .await;
    });
}
