//! Disks whose reads fail or hang, although no stored byte changes.

use crate::log_repair::monitor;
use client::Consistency;
use client::v1::Fitness;
use std::path::PathBuf;
use testbed::cluster::{CONVERGE_TIMEOUT, READY_TIMEOUT};
use tests::cluster::{Cluster, Options};
use tests::corruption::files;
use tests::failing_disk::FailingDisk;
use tests::harness::{run, wait_for, within};
use tests::program;
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

/// Three voters with snapshots, and a log that begins behind them. They keep next to no records in memory.
async fn start(seed: u64) -> (Scenario, FailingDisk) {
    let flags = vec!["--state-memory=1MiB".to_owned()];
    let mut cluster = Cluster::create(Options { keep_entries: 5, flags, ..Options::default() });
    let disk = FailingDisk::new(cluster.path()).expect("a C compiler");
    cluster.nodes.iter_mut().for_each(|node| node.runner.clone_from(&disk.runner));
    let scenario = Scenario::with_cluster(seed, cluster.started().await).await;
    let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
    scenario.stop(load, 200).await;
    scenario.cluster.converged().await;
    for node_index in 0..3 {
        scenario.cluster.snapshot(node_index).await;
    }
    (scenario, disk)
}

fn stored(cluster: &Cluster, folder: &str) -> Vec<(PathBuf, u64)> {
    cluster.nodes.iter().flat_map(|node| files(&node.data.join(folder))).collect()
}

#[test]
fn no_node_gives_up_anything_while_its_disk_blinks() {
    run(async |seed| {
        let (mut scenario, disk) = start(seed).await;
        let cluster = &mut scenario.cluster;
        cluster.kill_all();
        let snapshots = stored(cluster, "snap");
        let everything = cluster.nodes[0].data.display().to_string();
        for part in [&*everything, "/sm/", "/snap/", "/index/", "/keys/", "/log/", "/journal/"] {
            let _outage = disk.fail(part);
            let exit = cluster.try_start_node(0).await.expect_err(part);
            // The service is started again after this code.
            assert_eq!(exit.code, Some(10), "{part}: {}", exit.stderr);
            assert_eq!(stored(cluster, "quarantine"), [], "{part}");
            assert_eq!(stored(cluster, "snap"), snapshots, "{part}");
        }
        cluster.start_together(&[0, 1, 2]).await;
        assert!(cluster.converged().await.iter().all(|status| status.repairs == 0));
        assert_eq!(stored(cluster, "quarantine"), []);
        scenario.check(200).await.assert_clean("a blink");
    });
}

#[test]
fn a_node_whose_reads_hang_still_tells_its_status() {
    const CALLERS: usize = 700;
    run(async |seed| {
        let (mut scenario, disk) = start(seed).await;
        // After a start, no record is in memory.
        scenario.cluster.terminate(0).await;
        scenario.cluster.start_node(0).await;
        scenario.cluster.converged().await;
        let outage = disk.hang(&scenario.cluster.nodes[0].data.display().to_string());
        let load = scenario.load(1, &LoadConfig::default());
        let cluster = &scenario.cluster;
        let is_unfit = async || {
            let fitness = cluster.status(0).await?.fitness();
            matches!(fitness, Fitness::NotApplying | Fitness::DiskHangs).then_some(())
        };
        wait_for(READY_TIMEOUT, "the node calling itself unfit", is_unfit).await;

        // More callers wait for the ledger than the node has threads.
        let clients: Vec<_> = (0..CALLERS / 50)
            .map(|_| cluster.client_of(0).reading(Consistency::Local).within(READY_TIMEOUT / 20))
            .collect();
        futures::future::join_all(clients.iter().cycle().take(CALLERS).map(|client| client.policy())).await;
        let livez = within(READY_TIMEOUT, "/livez", monitor(cluster, 0, "/livez")).await;
        assert!(livez.starts_with("HTTP/1.1 200"), "{livez}");
        let status = program::run(["status", "--addr", &cluster.address(0)], b"");
        assert!(
            status.stdout.contains("check its disk") || status.stdout.contains("check the disk"),
            "{status:?}"
        );

        drop(outage);
        scenario.stop(load, 300).await;
        scenario.check(300).await.assert_clean("hung reads");
    });
}
