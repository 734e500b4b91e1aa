//! A node goes on when the reader of its log has exited or hangs, and it ends with the documented exit code.

use std::io::PipeReader;
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::chaos::strace::Strace;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::program::{self, CommandOutput};
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

/// The maximum time that a node may take to end.
const EXIT_TIMEOUT: Duration = Duration::from_secs(30);

/// A cluster with the most verbose log. Returns the pipes into which the nodes write it.
async fn start_verbose(seed: u64) -> (Scenario, Vec<PipeReader>) {
    let flags = ["--log-level", "trace,openraft=trace"].map(str::to_owned).to_vec();
    let mut cluster = Cluster::create(Options { flags, ..Options::default() });
    let mut unread = Vec::new();
    for node in &mut cluster.nodes {
        let (reader, log) = std::io::pipe().expect("a pipe");
        node.log = Some(log);
        unread.push(reader);
    }
    (Scenario::with_cluster(seed, cluster.started().await).await, unread)
}

#[test]
#[ignore = "slow"]
fn a_cluster_serves_and_stops_without_a_log_reader() {
    run(async |seed| {
        for stuck in [true, false] {
            let (mut scenario, mut unread) = start_verbose(seed).await;
            let load = scenario.load(0, &LoadConfig::default());
            if !stuck {
                unread.clear();
            }
            for pipe in &unread {
                wait_for(CONVERGE_TIMEOUT, "a full pipe to the log reader", async || {
                    program::is_full(pipe).then_some(())
                })
                .await;
            }
            scenario.wait_for_calls(300).await;
            scenario.stop(load, 300).await;
            scenario.check(300).await.assert_clean("no log reader");
            // The checks have restarted one node.
            for node_index in scenario.cluster.running() {
                assert_eq!(
                    scenario.cluster.terminate(node_index).await.code,
                    Some(0),
                    "node {node_index}, {stuck}"
                );
            }
        }
    });
}

#[test]
#[ignore = "needs strace, and the right to attach it"]
fn a_failed_sync_ends_a_node_without_a_log_reader() {
    run(async |seed| {
        for stuck in [true, false] {
            let (mut scenario, mut unread) = start_verbose(seed).await;
            if !stuck {
                unread.clear();
            }
            let load = scenario.load(0, &LoadConfig { timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
            scenario.wait_for_calls(100).await;
            let leader = scenario.cluster.leader().await;
            let output_file = scenario.cluster.path().join("strace.txt");
            let failing = "inject=fsync,fdatasync:error=EIO";
            let strace = Strace::attach(scenario.cluster.pid(leader), failing, output_file).await;
            let strace = strace.expect("strace attaches");
            let exit = scenario.cluster.server(leader).wait(EXIT_TIMEOUT).await;
            assert_eq!(exit.code, Some(10), "{stuck}");
            drop(strace);
            scenario.cluster.kill(leader);
            scenario.wait_for_calls(100).await;
            scenario.stop(load, 100).await;
        }
    });
}

/// Runs a command in a shell, which returns its exit code.
fn shell(line: &str) -> CommandOutput {
    let mut bash = std::process::Command::new("bash");
    bash.args(["-o", "pipefail", "-c", line]).env("GONGJI", program::gongji());
    program::finish(bash, b"")
}

#[test]
fn a_command_without_an_output_reader_ends_silently() {
    run(async |_| {
        for arguments in [
            &["scheme", "openings", "--from", "2026-12-18", "2026"][..],
            &["scheme", "areas"],
            &["config", "show"],
        ] {
            let (reader, writer) = std::io::pipe().expect("a pipe");
            drop(reader);
            let output = program::command(arguments).stdout(writer).output().expect("it runs");
            // The exit code of a program that was ended by SIGPIPE.
            assert_eq!(
                (output.status.code(), output.stderr.as_slice()),
                (Some(141), &b""[..]),
                "{arguments:?}"
            );
        }
        let full = shell("$GONGJI scheme areas > /dev/full");
        assert_eq!(full.code, Some(10), "{}", full.stderr);
        assert!(full.stderr.contains("cannot write the output"), "{}", full.stderr);
        // The command fails even if nobody reads the error.
        assert_eq!(shell("$GONGJI status --addr http://127.0.0.1:1 2> >(true)").code, Some(5));
    });
}
