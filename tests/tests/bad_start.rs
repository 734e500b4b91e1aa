//! Mistakes of operators. Each must lead to a clear error with the location, the next command and the
//! documented exit code. Nothing may be lost.

use client::RequestId;
use client::v1::{self, InitRequest};
use rustix::fs::{Mode, OFlags};
use rustix::process::Signal;
use serde_json::Value;
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::server::{Exit, Server};
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tests::program::{self, CommandOutput};
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;
use workload::hospital;

/// Checks that an error names the problem, its location and the next command, and shows no internals.
#[track_caller]
fn assert_clear_error(code: Option<i32>, stderr: &str, expected_code: i32, words: &[&str]) {
    assert_eq!(code, Some(expected_code), "{stderr}");
    let message = stderr.split("error: ").nth(1).unwrap_or_else(|| panic!("no error is told: {stderr:?}"));
    for word in words {
        assert!(message.contains(word), "{word:?} is missing in:\n{stderr}");
    }
    assert!(message.contains("\n  try: "), "no next command in:\n{stderr}");
    assert!(!stderr.contains("panicked") && !stderr.contains("RUST_BACKTRACE"), "{stderr}");
}

#[track_caller]
fn assert_exit_error(exit: &Exit, expected_code: i32, words: &[&str]) {
    assert_clear_error(exit.code, &exit.stderr, expected_code, words);
}

fn start(data: &Path, more: &[&str]) -> CommandOutput {
    let data = data.display().to_string();
    let mut arguments = vec!["start", "--new", "--insecure", "--stop-with-stdin", "--data-dir", &data];
    arguments.extend(["--listen-peer", "127.0.0.1:0", "--listen-api", "127.0.0.1:0"]);
    arguments.extend(more);
    program::run(arguments, b"")
}

#[test]
fn wrong_settings_are_named_with_the_right_ones() {
    run(async |_| {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path().join("data");
        let file = folder.path().join("node.toml");
        let path = file.display().to_string();
        let cases = [
            (
                "province = 32\n\n[raft]\nhearbeat = \"100ms\"\n",
                &["line 4", "raft.hearbeat", "raft.heartbeat"][..],
            ),
            ("provinse = 32\n", &["line 1", "provinse", "province"]),
            ("province = 32\n[raft]\nelection = \"soon\"\n", &["line 3", "raft.election", "soon"]),
            ("province = 99\n", &["line 1", "99"]),
            ("province = 32\n[raft\n", &["line 2"]),
            ("province = 32\n[raft]\nheartbeat = \"2s\"\nelection = \"3s\"\n", &["raft.election", "twice"]),
        ];
        for (text, words) in cases {
            std::fs::write(&file, text).expect("written");
            let output = start(&data, &["--config", &path]);
            assert_clear_error(output.code, &output.stderr, 2, words);
            assert!(output.stderr.contains(&path), "the file is not named:\n{}", output.stderr);
            assert!(!data.exists(), "a directory was made for wrong settings");
        }
        let output = start(&data, &["--province", "32", "--raft-election", "x"]);
        assert_clear_error(output.code, &output.stderr, 2, &["raft.election", "--raft-election"]);
        let output = start(&data, &["--config", "/nowhere/node.toml"]);
        assert_clear_error(output.code, &output.stderr, 2, &["/nowhere/node.toml"]);
        let output = start(&data, &[]);
        assert_clear_error(output.code, &output.stderr, 2, &["province"]);
        let output = start(&data, &["--provinse", "32"]);
        assert_eq!(output.code, Some(2), "{}", output.stderr);
        assert!(output.stderr.contains("--province"), "the right flag is not named:\n{}", output.stderr);
        let output = program::run(["start", "--province", "32"], b"");
        assert_clear_error(output.code, &output.stderr, 2, &["data_dir", "--data-dir"]);
    });
}

#[test]
fn a_directory_that_cannot_be_used_is_named() {
    run(async |_| {
        let folder = tempfile::tempdir().expect("a folder");
        // Root may write to read-only files, but not to these.
        let file = folder.path().join("file");
        std::fs::write(&file, b"somebody's").expect("written");
        for path in [file.clone(), file.join("below"), Path::new("/proc/gongji").to_path_buf()] {
            let output = start(&path, &["--province", "32"]);
            assert_clear_error(output.code, &output.stderr, 10, &[&path.display().to_string()]);
        }
        assert_eq!(std::fs::read(&file).expect("still there"), b"somebody's");
        // A folder with other contents is not used.
        let foreign = folder.path().join("foreign");
        std::fs::create_dir(&foreign).expect("made");
        std::fs::write(foreign.join("thesis.txt"), b"years of work").expect("written");
        let output = start(&foreign, &["--province", "32"]);
        assert_clear_error(output.code, &output.stderr, 9, &[&foreign.display().to_string()]);
        assert_eq!(std::fs::read_dir(&foreign).expect("still there").count(), 1, "something was left there");
    });
}

#[test]
fn a_port_in_use_is_named() {
    run(async |_| {
        let folder = tempfile::tempdir().expect("a folder");
        let data = folder.path().join("data").display().to_string();
        let taken = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = taken.local_addr().expect("its address").to_string();
        let base = ["start", "--insecure", "--stop-with-stdin", "--province", "32", "--data-dir", &data];
        for (ours, other) in [("--listen-api", "--listen-peer"), ("--listen-peer", "--listen-api")] {
            let output =
                program::run(base.iter().copied().chain([ours, &address, other, "127.0.0.1:0"]), b"");
            assert_clear_error(output.code, &output.stderr, 5, &[&address]);
        }
    });
}

#[test]
fn a_node_that_reads_its_data_says_so_and_can_be_stopped() {
    run(async |_| {
        let mut cluster = Cluster::start(Options { voters: 1, learners: 0, ..Options::default() }).await;
        cluster.terminate(0).await;
        let node = &cluster.nodes[0];
        // The start takes for as long as nobody writes into this pipe.
        let current = node.data.join("sm/CURRENT");
        let aside = cluster.path().join("CURRENT");
        std::fs::rename(&current, &aside).expect("moved aside");
        rustix::fs::mkfifoat(rustix::fs::CWD, &current, Mode::RWXU).expect("a pipe");
        let id = node.id.to_string();
        let data = node.data.display().to_string();
        let mut command = program::command(["start", "--insecure", "--node", &id, "--data-dir", &data]);
        command.args(["--listen-peer", "127.0.0.1:0", "--listen-console", "127.0.0.1:0"]);
        command.args(["--listen-api", &node.clients]);
        let mut server = Server::start(command, &cluster.path().join("slow.log"), None).expect("it runs");
        let open = || rustix::fs::open(&current, OFlags::WRONLY | OFlags::NONBLOCK, Mode::empty()).ok();
        let _pipe = wait_for(CONVERGE_TIMEOUT, "the node reads its state", async || open()).await;
        let status = program::run(["status", "--addr", &cluster.address(0)], b"");
        assert!(status.code != Some(0) && status.stdout.contains("it reads its files"), "{status:?}");
        let audit = program::run(["audit", "--addr", &cluster.address(0)], b"");
        assert!(audit.code != Some(0) && audit.stderr.contains("is starting"), "{audit:?}");
        server.signal(Signal::TERM);
        let exit = server.wait(CONVERGE_TIMEOUT).await;
        assert!(exit.code == Some(0) && exit.stderr.contains("before the node was ready"), "{exit}");
        std::fs::rename(&aside, &current).expect("put back");
        cluster.start_node(0).await;
    });
}

#[test]
fn a_node_does_not_open_foreign_data() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let load =
            scenario.load(0, &LoadConfig { timeout: Duration::from_secs(15), ..LoadConfig::default() });
        scenario.wait_for_calls(100).await;

        // Two processes with one data directory.
        let data = scenario.cluster.nodes[0].data.clone();
        let id = scenario.cluster.nodes[0].id.to_string();
        let other = scenario.cluster.nodes[1].id.to_string();
        let output = start(&data, &["--node", &id]);
        assert_clear_error(output.code, &output.stderr, 9, &[&data.display().to_string(), "in use"]);

        // The directory of another node.
        scenario.cluster.kill(0);
        let output = start(&data, &["--node", &other]);
        assert_clear_error(output.code, &output.stderr, 9, &[&data.display().to_string(), &id, &other]);
        scenario.cluster.start_node(0).await;

        // A node of another cluster with its own ledger, but with the address and id of a member.
        let leader = scenario.cluster.leader().await;
        let node_index = (leader + 1) % 3;
        scenario.cluster.kill(node_index);
        let ours = scenario.cluster.nodes[node_index].data.clone();
        let aside = scenario.cluster.path().join("aside");
        std::fs::rename(&ours, &aside).expect("moved aside");
        let mut foreign = Cluster::create(Options { voters: 1, ..Options::default() });
        foreign.nodes[0].id = scenario.cluster.nodes[node_index].id;
        foreign.start_node(0).await;
        let member = foreign.member(0);
        let request = InitRequest { voters: vec![member], ..InitRequest::default() };
        let formed = foreign.stub(0).init(request).await.expect("a cluster of one").into_inner();
        assert_ne!(formed.cluster, scenario.cluster.id);
        foreign.terminate(0).await;
        std::fs::rename(&foreign.nodes[0].data, &ours).expect("moved in");
        let entered = scenario.cluster.try_start_node(node_index).await;
        if let Err(exit) = entered {
            assert_exit_error(&exit, 9, &[&ours.display().to_string()]);
        } else {
            scenario.wait_for_calls(100).await;
            let overview = scenario.cluster.overview(node_index).await.expect("it answers");
            assert_eq!(overview.cluster, formed.cluster, "it changed its cluster");
            let status = scenario.cluster.status(node_index).await.expect("it answers");
            let theirs = scenario.cluster.status(leader).await.expect("it answers");
            assert_ne!(status.digest, theirs.digest, "it received another cluster's ledger");
            let seen = scenario.cluster.overview(leader).await.expect("it answers");
            let seen = seen.nodes.iter().find(|node| node.node == status.node).expect("a member").role();
            assert_eq!(seen, v1::Role::Unreachable, "the cluster accepts a foreign node");
            let again = scenario.cluster.stub(node_index).init(InitRequest::default()).await;
            assert!(again.is_err(), "a cluster is formed twice");
            scenario.cluster.kill(node_index);
        }
        std::fs::remove_dir_all(&ours).expect("removed");
        std::fs::rename(&aside, &ours).expect("moved back");
        scenario.cluster.start_node(node_index).await;
        scenario.stop(load, 200).await;
        scenario.check(200).await.assert_clean("foreign directories");
    });
}

#[test]
fn commands_name_the_step_that_failed() {
    run(async |seed| {
        let scenario = Scenario::start(seed, Options::default()).await;
        let node = &scenario.cluster.nodes[0];
        let address = scenario.cluster.address(0);
        let nowhere = TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("its address");
        let nowhere = format!("http://{nowhere}");
        let output = program::run(["status", "--addr", &nowhere], b"");
        assert_clear_error(output.code, &output.stderr, 5, &[nowhere.trim_start_matches("http://"), "TCP"]);
        let output = program::run(["status", "--addr", "http://nowhere"], b"");
        assert_clear_error(output.code, &output.stderr, 2, &["nowhere"]);
        let output = program::run(["status", "--addr", &format!("http://{}", node.peers)], b"");
        assert_clear_error(output.code, &output.stderr, 9, &[&node.peers]);
        let voter = format!("{}={},{}", node.id, node.peers, node.clients);
        let output = program::run(["cluster", "init", "--addr", &address, "--voter", &voter], b"");
        assert_clear_error(output.code, &output.stderr, 9, &[&node.clients]);
        let output =
            program::run(["query", "--addr", &address, "person", &RequestId::fresh().to_string()], b"");
        assert_clear_error(output.code, &output.stderr, 4, &[]);
        let output = program::run(["query", "--addr", &address, "person", "x"], b"");
        assert_clear_error(output.code, &output.stderr, 2, &["person"]);
        let output = program::run(["status", "--addr", &address], b"");
        assert_eq!(output.code, Some(0), "{}", output.stderr);
        for node in &scenario.cluster.nodes {
            assert!(output.stdout.contains(&node.id.to_string()), "{}", output.stdout);
        }
    });
}

#[test]
fn malformed_lines_are_reported_and_skipped() {
    run(async |seed| {
        let scenario = Scenario::start(seed, Options::default()).await;
        let family = &scenario.fixture.families[0];
        let institution = hospital(family.area);
        let beneficiary = &family.beneficiary;
        let settle = |amount: &str, id: &str| {
            format!(
                r#"{{"request_id":"{id}","caller":{{"institution":"{institution}"}},"settle":{{"beneficiary":"{beneficiary}","institution":"{institution}","amount":"{amount}"}}}}"#
            )
        };
        let [first, negative, zero, last] = std::array::from_fn(|_| RequestId::fresh().to_string());
        let lines = [
            settle("1.00", &first),
            "nonsense".into(),
            settle("-1.00", &negative),
            String::new(),
            r#"{"setle":{}}"#.into(),
            settle("0.00", &zero),
            "{".repeat(100_000),
            settle("2.00", &last),
            settle("2.00", &last),
        ];
        let address = &scenario.cluster.address(1);
        let output = program::run(["submit", "--addr", address], lines.join("\n").as_bytes());
        assert_eq!(output.code, Some(2), "{}", output.stderr);
        for (number, word) in [(2, ""), (3, "amount"), (5, "setle"), (7, "")] {
            let line = output.stderr.lines().find(|line| line.starts_with(&format!("line {number}:")));
            let line = line.unwrap_or_else(|| panic!("line {number} is not reported:\n{}", output.stderr));
            assert!(line.contains(word), "{line}");
        }
        let results: Vec<Value> =
            output.stdout.lines().map(|line| serde_json::from_str(line).expect("a result is JSON")).collect();
        let outcomes: Vec<&str> = results.iter().filter_map(|result| result["outcome"].as_str()).collect();
        let done = "OUTCOME_DONE";
        let refused = "OUTCOME_REFUSED";
        let malformed = "OUTCOME_MALFORMED";
        assert_eq!(
            outcomes,
            [done, malformed, malformed, malformed, refused, malformed, done, done],
            "{}",
            output.stdout
        );
        assert_eq!(results[4]["reason"], "REASON_AMOUNT_ZERO");
        assert_eq!(
            (results[6]["request_id"].as_str(), results[7]["repeated"].as_bool()),
            (Some(&*last), Some(true))
        );
        assert_eq!(results[6]["index"], results[7]["index"], "done twice");
        wait_for(CONVERGE_TIMEOUT, "all nodes at one index", async || {
            Some(scenario.cluster.converged().await)
        })
        .await;
    });
}
