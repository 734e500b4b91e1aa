//! Voters repair their logs from one another, also while all of them are starting, and drop nothing that may
//! be committed.

use client::v1::{Fitness, Insurance, NodeStatus, StatusRequest, Warning};
use client::{Caller, Client};
use std::fs::File;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::log_damage::{EntryDamage, ScatteredDamage, entry_records, log_files, tear_last_write};
use tests::recorder::Recorder;
use tests::scenario::{Scenario, stream_of};
use tests::traffic::LoadConfig;
use tests::{bad_sector, program};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use workload::yuan;

const AREA: &str = "320500";
const PERSON: &str = "0a000000-0000-4000-8000-00000000000d";
const ALL: [usize; 3] = [0, 1, 2];

#[test]
fn all_voters_repair_their_logs_at_once_without_a_snapshot() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let runner = bad_sector::runner(scenario.cluster.path()).expect("a C compiler");
        let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        wait_for(CONVERGE_TIMEOUT * 3, "a log with room for three bad sectors", async || {
            (scenario.history.last_index() > 200).then_some(())
        })
        .await;
        scenario.stop(load, 200).await;

        let cluster = &mut scenario.cluster;
        for (kind, torn) in [(Some(EntryDamage::FlippedBit), 0), (None, 2), (Some(EntryDamage::BadSector), 3)]
        {
            let committed = cluster.converged().await[0].applied_index;
            cluster.kill_all();
            let mut damage = ScatteredDamage::among(1..=committed);
            for (node_index, node) in cluster.nodes.iter_mut().enumerate() {
                node.runner.clone_from(&runner);
                if let Some(kind) = kind {
                    damage.strike(&node.data, kind, &mut scenario.rng).expect("an entry of its own");
                }
                if node_index < torn {
                    tear_last_write(&node.data, &mut scenario.rng);
                }
            }
            cluster.start_together(&ALL).await;
            for (node_index, status) in cluster.converged().await.into_iter().enumerate() {
                let is_damaged = kind.is_some() || node_index < torn;
                assert_eq!(
                    status.trouble.contains("entry by entry"),
                    is_damaged,
                    "{kind:?}, {torn}: {status:?}"
                );
                assert!(!status.trouble.contains("snapshot"), "{kind:?}, {torn}: {status:?}");
                assert!(stream_of(cluster, node_index, committed).await.from <= 1, "its journal has a gap");
            }
        }
        scenario.check(200).await.assert_clean("all logs were damaged");
    });
}

#[test]
fn a_torn_write_does_not_wait_for_an_absent_voter() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let cluster = &mut scenario.cluster;
        cluster.converged().await;
        let absent = (cluster.leader().await + 1) % 3;
        cluster.kill(absent);
        let leader = cluster.leader().await;
        let torn = 3 - leader - absent;
        cluster.kill(torn);
        tear_last_write(&cluster.nodes[torn].data, &mut scenario.rng);
        cluster.start_node(torn).await;

        let recorder = Recorder::new(&cluster.client(leader), &scenario.history);
        recorder.expect_done(&Caller::National, |client| client.register_area("659000")).await;
        cluster.start_node(absent).await;
        assert!(cluster.converged().await[torn].trouble.contains("entry by entry"));
    });
}

#[test]
fn a_voter_fetches_the_lost_first_file_of_its_log() {
    run(async |seed| {
        let flags = vec!["--raft-log-chunk=1MiB".to_owned()];
        let mut scenario = Scenario::start(seed, Options { flags, ..Options::default() }).await;
        let data = scenario.cluster.nodes[1].data.clone();
        let load =
            scenario.load(0, &LoadConfig { callers: 64, timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
        wait_for(CONVERGE_TIMEOUT * 6, "a second file", async || (log_files(&data).len() > 1).then_some(()))
            .await;
        scenario.stop(load, 200).await;

        let cluster = &mut scenario.cluster;
        cluster.converged().await;
        cluster.kill(1);
        std::fs::remove_file(&log_files(&data)[0]).expect("removed");
        cluster.start_node(1).await;
        assert!(cluster.converged().await[1].trouble.contains("entry by entry"));
        assert!(entry_records(&data).iter().any(|record| record.index == 1), "the first entry is not back");
        scenario.check(200).await.assert_clean("the first file of a log was lost");
    });
}

/// A stopped cluster whose last payment is on two of its three voters.
struct BareQuorum {
    cluster: Cluster,
    leader: usize,
    follower: usize,
    absent: usize,
    /// The log index of the payment.
    index: u64,
}

impl BareQuorum {
    async fn stopped() -> BareQuorum {
        let mut cluster = Cluster::start(Options::default()).await;
        let history = History::new();
        let recorder = Recorder::new(&cluster.client(0), &history);
        recorder.expect_done(&Caller::National, |client| client.register_area(AREA)).await;
        let choose = |client: &Client| client.set_account_keeping(&AREA[..2], std::time::UNIX_EPOCH, false);
        recorder.expect_done(&Caller::National, choose).await;
        let enrol = |client: &Client| client.enrol_person(PERSON, Insurance::Employee, AREA);
        recorder.expect_done(&Caller::agency(AREA), enrol).await;
        cluster.converged().await;
        let absent = (cluster.leader().await + 1) % 3;
        cluster.kill(absent);

        let credit = |client: &Client| client.credit_account(PERSON, yuan(50_000), "2026-12");
        recorder.expect_done(&Caller::agency(AREA), credit).await;
        let index = history.last_index();
        // The record of the payment's commit reaches the disks with the next entry.
        recorder.expect_done(&Caller::National, |client| client.register_area("320100")).await;
        let leader = cluster.leader().await;
        cluster.kill_all();
        BareQuorum { cluster, leader, follower: 3 - leader - absent, absent, index }
    }

    /// Cuts a node's log off within the payment, as a torn write would.
    fn cut_off_payment(&self, node_index: usize) {
        let records = entry_records(&self.cluster.nodes[node_index].data);
        let payment = records.into_iter().rfind(|record| record.index == self.index).expect("the payment");
        let file = File::options().write(true).open(payment.path).expect("the log");
        file.set_len(payment.offset + 10).expect("cut");
    }

    /// Waits until a starting node says something. Panics if it takes part instead.
    async fn wait_for_note(&self, node_index: usize, note: &str) -> NodeStatus {
        wait_for(CONVERGE_TIMEOUT, note, async || {
            let request = StatusRequest { local: true, ..Default::default() };
            let status =
                self.cluster.stub(node_index).status(request).await.ok()?.into_inner().nodes.pop()?;
            assert_eq!(status.fitness(), Fitness::Starting, "it takes part without the payment: {status:?}");
            status.trouble.contains(note).then_some(status)
        })
        .await
    }
}

/// The response of a node's port for monitoring.
pub async fn monitor(cluster: &Cluster, node_index: usize, path: &str) -> String {
    let mut stream =
        tokio::net::TcpStream::connect(&cluster.nodes[node_index].console).await.expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("a response");
    response
}

#[test]
fn a_voter_whose_log_was_cut_short_waits_for_the_payment_and_can_be_seen_meanwhile() {
    run(async |_| {
        let mut quorum = BareQuorum::stopped().await;
        quorum.cut_off_payment(quorum.follower);
        let BareQuorum { leader, follower, absent, index, .. } = quorum;
        quorum.cluster.start_node(absent).await;
        quorum.cluster.spawn(follower).expect("the program runs");
        let note = format!("for these voters: {}", quorum.cluster.nodes[leader].id);
        quorum.wait_for_note(follower, &note).await;

        let cluster = &mut quorum.cluster;
        assert!(monitor(cluster, follower, "/livez").await.starts_with("HTTP/1.1 200"));
        let readiness = monitor(cluster, follower, "/readyz").await;
        assert!(readiness.starts_with("HTTP/1.1 503") && readiness.contains("it is starting"), "{readiness}");
        let metrics = monitor(cluster, follower, "/metrics").await;
        for line in [
            "gongji_ready 0",
            r#"gongji_unfit{why="starting"} 1"#,
            r#"gongji_start_phase{phase="waiting"} 1"#,
        ] {
            assert!(metrics.contains(line), "{line}: {metrics}");
        }
        let own = program::run(["status", "--addr", &cluster.address(follower)], b"");
        assert!(own.code != Some(0) && own.stdout.contains("its log is damaged"), "{own:?}");
        // The command goes on to the next address, whose node asks the starting one.
        let both = format!("{},{}", cluster.address(follower), cluster.address(absent));
        wait_for(CONVERGE_TIMEOUT, "the status of all nodes with the note", async || {
            let all = program::run(["status", "--addr", &both], b"").stdout;
            (all.contains("need 2 of 3") && all.contains(&note)).then_some(())
        })
        .await;

        cluster.start_node(leader).await;
        cluster.ready(follower).await.expect("it gets the payment");
        cluster.converged().await;
        let entries = stream_of(cluster, absent, index).await.entries;
        assert!(entries.iter().any(|entry| entry.index == index && !entry.decisions.is_empty()));
    });
}

#[test]
fn a_payment_that_no_voter_can_read_is_not_dropped() {
    run(async |_| {
        let mut quorum = BareQuorum::stopped().await;
        // Only the mark of the last sync shows that the payment may be committed.
        quorum.cut_off_payment(quorum.follower);
        quorum.cut_off_payment(quorum.leader);
        for node_index in ALL {
            quorum.cluster.spawn(node_index).expect("the program runs");
        }
        for node_index in [quorum.leader, quorum.follower] {
            quorum.wait_for_note(node_index, "no voter can read").await;
        }
    });
}

#[test]
fn a_node_whose_history_was_overruled_says_so_and_the_others_warn() {
    run(async |_| {
        let quorum = BareQuorum::stopped().await;
        quorum.cut_off_payment(quorum.follower);
        let BareQuorum { mut cluster, leader, follower, absent, .. } = quorum;
        // The follower has no trace of the payment.
        let data = &cluster.nodes[follower].data;
        std::fs::remove_file(data.join("SYNCED")).expect("removed");
        std::fs::remove_dir_all(data.join("journal")).expect("removed");
        cluster.start_together(&[follower, absent]).await;
        cluster.converged().await;

        cluster.spawn(leader).expect("the program runs");
        let exit = cluster.wait_for_exit(leader).await;
        assert!(exit.code == Some(8) && exit.stderr.contains("keep this node's directory"), "{exit}");
        wait_for(CONVERGE_TIMEOUT, "the warning of another node", async || {
            let status = cluster.status(absent).await?;
            let has_warning = status.warnings().any(|warning| warning == Warning::History);
            (has_warning && status.trouble.contains("PAYMENTS MAY BE LOST")).then_some(())
        })
        .await;
    });
}
