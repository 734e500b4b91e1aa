//! Every program opens the data directories of all releases before it.
//!
//! `releases/` has a stopped node of each release, with the digest of its state. Of the version with data
//! format 2, there is an export of the journal. The ignored test at the end adds the data of a new release.

use client::Caller;
use client::v1::RelationState;
use serde_json::Value;
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::harness::run;
use tests::program;
use tests::recorder::Recorder;
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

const SINGLE_NODE: Options =
    Options { voters: 1, learners: 0, snapshot_entries: 100, keep_entries: 100, flags: Vec::new() };

/// The data directory of a release.
fn archive_of(version: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("releases/{version}.tar.gz"))
}

fn tar(arguments: &[&str], archive: &Path, folder: &Path) {
    let output = Command::new("tar").args(arguments).arg(archive).arg("-C").arg(folder).arg(".").status();
    assert!(output.expect("tar").success(), "{}", archive.display());
}

/// Exports the journal of a cluster with one node. Returns the lines before the check line.
fn export(cluster: &Cluster, file: &Path) -> Vec<String> {
    let file_name = file.to_str().expect("UTF-8");
    let output = program::run(["ledger", "export", "--addr", &cluster.address(0), "--out", file_name], b"");
    assert_eq!(output.code, Some(0), "{}", output.stderr);
    let text = fs::read_to_string(file).expect("the export");
    let lines = text.lines().filter(|line| !line.starts_with(r#"{"check""#));
    lines.map(str::to_owned).collect()
}

/// Runs a command that makes the data directory of a new cluster's only node. Returns what it printed.
fn found(cluster: &mut Cluster, command: &[&str]) -> String {
    let free = || TcpListener::bind("127.0.0.1:0").and_then(|port| port.local_addr()).expect("a port");
    let node = &mut cluster.nodes[0];
    node.peers = free().to_string();
    node.clients = free().to_string();
    let data = node.data.display().to_string();
    let node = format!("{}={},{}", node.id, node.peers, node.clients);
    let output = program::run([command, &["--data-dir", &data, "--node", &node]].concat(), b"");
    assert_eq!(output.code, Some(0), "{}", output.stderr);
    output.stdout
}

/// Imports an export into a new cluster, starts it, and audits it. Returns what the command printed.
async fn import(file: &Path) -> (Cluster, String) {
    let mut cluster = Cluster::create(SINGLE_NODE);
    let printed = found(&mut cluster, &["ledger", "import", file.to_str().expect("UTF-8")]);
    cluster.start_node(0).await;
    cluster.converged().await;
    let audit = program::run(["audit", "--addr", &cluster.address(0)], b"");
    assert_eq!(audit.code, Some(0), "{}", audit.stdout + &audit.stderr);
    (cluster, printed)
}

#[test]
#[ignore = "slow"]
fn an_export_gives_the_same_ledger() {
    run(async |seed| {
        let scenario = Scenario::start(seed, SINGLE_NODE).await;
        let folder = scenario.cluster.path().to_path_buf();
        export(&scenario.cluster, &folder.join("begun.jsonl"));
        let (_, printed) = import(&folder.join("begun.jsonl")).await;
        assert!(printed.contains("the digest is that of the export"), "{printed}");

        // An export leaves out repeated requests. They change the digest, but nothing else.
        let load = scenario.load(0, &LoadConfig::default());
        scenario.stop(load, 300).await;
        let lines = export(&scenario.cluster, &folder.join("all.jsonl"));
        let (mut cluster, _) = import(&folder.join("all.jsonl")).await;
        let last: Value = serde_json::from_str(&lines[lines.len() - 1]).expect("a line");
        let month = &last["stamp"].as_str().expect("a time")[..7];
        let mut questions = vec![vec!["obligations", month]];
        for family in &scenario.fixture.families[..5] {
            for person in [&family.donor, &family.beneficiary] {
                questions
                    .extend(["person", "balances", "relations", "history"].map(|what| vec![what, person]));
            }
        }
        for question in questions {
            let answer = |cluster: &Cluster| {
                let address = cluster.address(0);
                let arguments = question.iter().copied();
                let arguments = ["query", "-o", "json", "--addr", &address].into_iter().chain(arguments);
                let output = program::run(arguments, b"");
                assert_eq!(output.code, Some(0), "{}", output.stderr);
                let mut answer: Value = serde_json::from_str(&output.stdout).expect("JSON");
                // The header has the log index, and the new cluster goes on with a higher one.
                answer.as_object_mut().expect("an object").remove("header");
                answer
            };
            assert_eq!(answer(&cluster), answer(&scenario.cluster), "{question:?}");
        }
        assert_eq!(export(&cluster, &folder.join("again.jsonl"))[..lines.len()], lines);

        // Both go on, and a damaged export is refused.
        let recorder = Recorder::new(&cluster.client(0), &History::new());
        recorder.expect_done(&Caller::National, |client| client.register_area("320900")).await;
        cluster.terminate(0).await;
        let text = fs::read_to_string(folder.join("all.jsonl")).expect("the export");
        fs::write(folder.join("all.jsonl"), text.replacen(r#""place":0"#, r#""place":1"#, 1))
            .expect("written");
        let data = folder.join("refused").display().to_string();
        let file = folder.join("all.jsonl").display().to_string();
        let node = "32000009=127.0.0.1:1,127.0.0.1:2";
        let output = program::run(["ledger", "import", &file, "--data-dir", &data, "--node", node], b"");
        assert!(output.code == Some(8) && output.stderr.contains("changed or cut off"), "{output:?}");
    });
}

#[test]
fn the_export_of_an_old_format_gives_a_ledger() {
    run(async |_| {
        let folder = tempfile::tempdir().expect("a folder");
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("releases/format-2.jsonl.gz");
        let file = folder.path().join("format-2.jsonl");
        let text = Command::new("gzip").args(["-dc"]).arg(&archive).output().expect("gzip").stdout;
        fs::write(&file, &text).expect("written");
        let (cluster, _) = import(&file).await;
        let lines = export(&cluster, &folder.path().join("now.jsonl")).len();
        assert!(lines >= String::from_utf8(text).expect("UTF-8").lines().count() - 1);
    });
}

#[test]
fn an_official_case_number_waits_for_the_end_of_the_upgrade() {
    run(async |_| {
        let mut cluster = Cluster::create(SINGLE_NODE);
        let data = cluster.nodes[0].data.clone();
        fs::create_dir(&data).expect("a folder");
        let archive = archive_of("0.1.0");
        tar(&["--extract", "--exclude=expected", "--file"], &archive, &data);
        cluster.allow_copies(0);
        cluster.start_node(0).await;
        cluster.converged().await;
        let address = cluster.address(0);
        let run_command = |command: &[&str], input: &str| {
            let output = program::run([command, &["--addr", &address]].concat(), input.as_bytes());
            (output.code, output.stdout + &output.stderr)
        };
        let hospital = workload::hospital("410100");
        let number = "豫医保罚〔2026〕3号";
        let suspend = format!(
            r#"{{"caller":{{"national":{{}}}},"suspend":{{"party":{{"institution":"{hospital}"}},"reason":"SUSPENSION_REASON_OTHER","file":"{number}"}}}}"#
        );
        for (language, cause) in
            [("en", "official case number, which needs the rules of level 4"), ("zh", "第 4 级规则")]
        {
            let (code, output) = run_command(&["submit", "--lang", language], &suspend);
            assert!(code != Some(0) && output.contains(cause), "{output}");
        }
        let key = program::new_key(cluster.path());
        for (command, input) in
            [(&["upgrade", "finalize", "--person-key", &key][..], ""), (&["submit"], &suspend)]
        {
            let (code, output) = run_command(command, input);
            assert_eq!(code, Some(0), "{output}");
        }
        cluster.terminate(0).await;
        cluster.start_node(0).await;
        cluster.converged().await;
        let (_, output) = run_command(&["query", "institution", &hospital], "");
        assert!(output.contains(number), "{output}");
    });
}

#[test]
fn finalize_records_the_key_and_that_the_ledger_keeps_the_money_that_it_has() {
    run(async |_| {
        let mut cluster = Cluster::create(SINGLE_NODE);
        let data = cluster.nodes[0].data.clone();
        fs::create_dir(&data).expect("a folder");
        tar(&["--extract", "--exclude=expected", "--file"], &archive_of("0.6.0"), &data);
        cluster.allow_copies(0);
        cluster.start_node(0).await;
        cluster.converged().await;
        let address = cluster.address(0);
        let output = program::run(["upgrade", "finalize", "--addr", &address], b"");
        assert!(output.code == Some(2) && output.stderr.contains("--person-key FILE"), "{output:?}");
        let client = cluster.client(0);
        assert!(!client.person_keys().await.expect("keys").value.is_required, "a refusal changes nothing");

        let key = program::new_key(cluster.path());
        let output = program::run(["upgrade", "finalize", "--addr", &address, "--person-key", &key], b"");
        assert_eq!(output.code, Some(0), "{output:?}");
        assert_eq!(client.person_keys().await.expect("keys").value.fingerprints.len(), 1);
        let lacks_tariff = |line: &str| line.contains("set_tariff") && line.contains("410100");
        assert!(output.stdout.lines().any(lacks_tariff), "{output:?}");
        for (province, has_money) in [("32", true), ("65", false)] {
            let record = client.province(province).await.expect("a province").value;
            assert_eq!(record.keeping_versions.len(), usize::from(has_money), "{province}");
            assert!(!record.accounts_outside);
        }
    });
}

/// The release has saved a backup, and has archived the log of payments after it.
#[test]
fn the_backup_of_every_release_can_be_restored_with_its_log() {
    run(async |_| {
        let headings = include_str!("../../CHANGELOG.md").lines().filter_map(|line| line.strip_prefix("## "));
        for version in headings.filter(|version| !version.contains("unreleased")) {
            let mut cluster = Cluster::create(SINGLE_NODE);
            let files = cluster.path().join("files");
            fs::create_dir(&files).expect("a folder");
            tar(&["--extract", "--file"], &archive_of(&format!("backups/{version}")), &files);
            let expected = fs::read_to_string(files.join("expected")).expect("the digest");
            found(&mut cluster, &["restore", "--from", files.join("backups").to_str().expect("UTF-8")]);

            cluster.start_node(0).await;
            assert_eq!(cluster.converged().await.remove(0).digest, expected.trim(), "{version}");
            let audit = program::run(["audit", "--addr", &cluster.address(0)], b"");
            assert_eq!(audit.code, Some(0), "{version}: {}", audit.stdout + &audit.stderr);
        }
    });
}

#[test]
fn the_receipts_the_export_and_the_statements_of_0_1_0_can_be_read() {
    run(async |seed| {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("releases/files/0.1.0");
        let file = |name: &str| folder.join(name).display().to_string();
        let exits_with = |code, arguments: &[&str]| {
            let output = program::run(arguments, b"");
            assert_eq!(output.code, Some(code), "{arguments:?}: {output:?}");
        };
        for proof in ["receipt.tlog-proof", "october.head"] {
            exits_with(0, &["verify", &file(proof), "--witnesses", &file("witnesses")]);
        }
        exits_with(0, &["ledger", "verify", &file("journal.jsonl"), "--certs", &file("")]);
        for page in ["details", "summary"] {
            let page = file(&format!("gongji-2026-10-32-{page}.csv"));
            exits_with(0, &["statement", "diff", &page, &page]);
        }

        // The marks can be read, but this ledger has not closed their month.
        let scenario = Scenario::start(seed, SINGLE_NODE).await;
        let marked = scenario.cluster.path().join("marked.xlsx").display().to_string();
        fs::copy(file("gongji-2026-10-32-marked.xlsx"), &marked).expect("copied");
        exits_with(4, &["statement", "submit", &marked, "--addr", &scenario.cluster.address(0)]);
    });
}

/// Released programs stop at such a request in the log, whoever has sent it.
#[test]
fn a_refused_request_for_newer_rules_stays_out_of_the_log() {
    run(async |_| {
        let mut cluster = Cluster::create(SINGLE_NODE);
        let data = cluster.nodes[0].data.clone();
        fs::create_dir(&data).expect("a folder");
        tar(&["--extract", "--exclude=expected", "--file"], &archive_of("0.2.0"), &data);
        cluster.allow_copies(0);
        cluster.start_node(0).await;
        cluster.converged().await;
        let run_command = |caller: &str, deadline: &str| {
            let line = format!(r#"{{"caller":{caller},{deadline}"activate_rules":{{"level":5}}}}"#);
            let output = program::run(["submit", "--addr", &cluster.address(0)], line.as_bytes());
            serde_json::from_str::<Value>(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
        };
        let nation = r#"{"national":{}}"#;
        let late = r#""not_after":"2020-01-01T00:00:00Z","#;
        assert_eq!(run_command(r#"{"institution":"H41010000001"}"#, "")["reason"], "REASON_NOT_PERMITTED");
        assert_eq!(run_command(nation, late)["reason"], "REASON_DEADLINE_PASSED");
        assert_eq!(run_command(nation, "")["outcome"], "OUTCOME_DONE");
        let lines = export(&cluster, &cluster.path().join("all.jsonl"));
        assert_eq!(lines.iter().filter(|line| line.contains(r#""activate_rules":{"level":5}"#)).count(), 1);
    });
}

#[test]
fn the_data_of_every_release_can_be_opened() {
    run(async |_| {
        let releases = Path::new(env!("CARGO_MANIFEST_DIR")).join("releases");
        let archives = fs::read_dir(releases).expect("the folder").map(|entry| entry.expect("a file").path());
        let is_directory = |path: &PathBuf| path.to_string_lossy().ends_with(".tar.gz");
        let archives: Vec<PathBuf> = archives.filter(is_directory).collect();
        for version in include_str!("../../CHANGELOG.md").lines().filter_map(|line| line.strip_prefix("## "))
        {
            let has_archive = archives.contains(&archive_of(version));
            assert!(has_archive || version.contains("unreleased"), "the data of {version} are missing");
        }
        for (archive, has_state) in archives.iter().flat_map(|archive| [(archive, true), (archive, false)]) {
            let mut cluster = Cluster::create(SINGLE_NODE);
            let data = cluster.nodes[0].data.clone();
            fs::create_dir(&data).expect("a folder");
            tar(&["--extract", "--file"], archive, &data);
            if !has_state {
                // Then the node needs the snapshot and the log.
                fs::remove_dir_all(data.join("sm")).expect("removed");
            }
            let expected = fs::read_to_string(data.join("expected")).expect("the digest");
            fs::remove_file(data.join("expected")).expect("removed");
            cluster.allow_copies(0);
            cluster.start_node(0).await;
            let status = cluster.converged().await.remove(0);
            assert_eq!(status.digest, expected, "{}", archive.display());
            let audit = program::run(["audit", "--addr", &cluster.address(0)], b"");
            assert_eq!(audit.code, Some(0), "{}: {}", archive.display(), audit.stdout + &audit.stderr);
            // The node goes on.
            let recorder = Recorder::new(&cluster.client(0), &History::new());
            recorder.expect_done(&Caller::National, |client| client.register_area("320900")).await;
        }
    });
}

/// 0.4.0 has opened the data of 0.3.0, saved a backup, ended a relation whose 600.00 return late, and
/// archived its log. At rule level 5, no other version computes its digest for that.
#[test]
fn the_data_and_the_backups_of_0_4_0_at_an_older_level_can_be_opened() {
    run(async |_| {
        for source in ["state", "log", "backup"] {
            let mut cluster = Cluster::create(SINGLE_NODE);
            let files = cluster.path().join("files");
            fs::create_dir(&files).expect("a folder");
            tar(&["--extract", "--file"], &archive_of("late-return/0.4.0"), &files);
            let read = |name: &str| fs::read_to_string(files.join(name)).expect("readable");
            if source == "backup" {
                found(&mut cluster, &["restore", "--from", files.join("backups").to_str().expect("UTF-8")]);
            } else {
                if source == "log" {
                    fs::remove_dir_all(files.join("node/sm")).expect("removed");
                }
                fs::rename(files.join("node"), &cluster.nodes[0].data).expect("moved");
                cluster.allow_copies(0);
            }

            cluster.start_node(0).await;
            let status = cluster.converged().await.remove(0);
            // The node's own log does not say which version has applied it.
            assert_eq!(status.digest == read("expected"), source != "log", "from the {source}");
            let relation = cluster.client(0).relation(&read("relation")).await.expect("a relation").value;
            assert_eq!(relation.state(), RelationState::Released, "from the {source}");
            let audit = program::run(["audit", "--addr", &cluster.address(0)], b"");
            assert_eq!(audit.code, Some(0), "from the {source}: {}", audit.stdout + &audit.stderr);
        }
    });
}

/// Keeps the data directory of a node with all kinds of records, under the version of the program.
#[test]
#[ignore = "writes the data of a new release"]
fn keep_the_data_of_this_release() {
    run(async |seed| {
        let output = program::run(["--version"], b"").stdout;
        let archive = archive_of(output.split_whitespace().nth(1).expect("a version"));
        assert!(!archive.exists(), "{} is the data of a release, and never changes", archive.display());
        let mut scenario = Scenario::start(seed, SINGLE_NODE).await;
        let load = scenario.load(0, &LoadConfig::default());
        // The directory gets a snapshot, and log entries after it.
        scenario.wait_for_calls(300).await;
        let backup = scenario.cluster.path().join("all.backup").display().to_string();
        let saved =
            program::run(["backup", "save", "--out", &backup, "--addr", &scenario.cluster.address(0)], b"");
        assert_eq!(saved.code, Some(0), "{}", saved.stderr);
        scenario.stop(load, 300).await;
        let status = scenario.cluster.converged().await.remove(0);
        scenario.cluster.terminate(0).await;
        let data = &scenario.cluster.nodes[0].data;
        fs::write(data.join("expected"), &status.digest).expect("written");
        tar(&["--create", "--gzip", "--sparse", "--file"], &archive, data);
    });
}
