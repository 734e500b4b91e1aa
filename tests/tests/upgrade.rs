//! A running cluster is upgraded node by node, goes back, and finishes the upgrade. `scripts/upgrade.sh`
//! builds the programs for these tests.

use client::RequestId;
use serde_json::Value;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;
use testbed::checker;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::server;
use tests::cluster::{Cluster, Options};
use tests::harness::{assert_clean, number_from_env, run_alone, run_alone_within, wait_for};
use tests::program::{self, CommandOutput};
use tests::scenario::Scenario;
use tests::traffic::{Load, LoadConfig};

/// Calls between two restarts.
const CALLS_BETWEEN_RESTARTS: usize = 20;

/// The time limit for a whole cluster. 32 unoptimised nodes take up to 20 minutes on two slow cores.
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(3_600);

const MAX_NODES_WITH_DEFAULT_TIMEOUTS: usize = 9;

/// The newer program. `GONGJI_TEST_BIN` names the older one.
fn next_program() -> PathBuf {
    PathBuf::from(std::env::var_os("GONGJI_TEST_NEXT").expect("the newer program"))
}

/// A load whose clients wait for nodes that restart. All nodes apply each call on this one machine, so a
/// larger cluster gets fewer calls. That keeps the ledger small, which a node reads whole at its first start
/// after an upgrade.
fn load(scenario: &Scenario, part: u64) -> Load {
    let interval = Duration::from_millis(50 * scenario.cluster.nodes.len() as u64);
    scenario.load(part, &LoadConfig { interval, timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() })
}

/// The flags for Raft's timeouts. A leader that shares two cores with 31 other nodes cannot keep the default
/// lease, so that elections follow one another. Small clusters keep each version's defaults.
fn timeout_flags(nodes: usize) -> Vec<String> {
    if nodes <= MAX_NODES_WITH_DEFAULT_TIMEOUTS {
        return Vec::new();
    }
    vec!["--raft-heartbeat=2s".into(), "--raft-election=6s".into()]
}

/// Stops nodes one after another, and starts them with this program.
async fn install(scenario: &mut Scenario, node_indexes: Range<usize>, program: &Path) {
    scenario.cluster.settings.program = program.to_path_buf();
    for node_index in node_indexes {
        let exit = scenario.cluster.terminate(node_index).await;
        assert_eq!(exit.code, Some(0), "{}", exit.stderr);
        scenario.cluster.start_node(node_index).await;
        scenario.wait_for_calls(CALLS_BETWEEN_RESTARTS).await;
    }
}

/// Installs a program under load. Then all nodes must hold the same state.
async fn install_under_load(scenario: &mut Scenario, part: u64, node_indexes: Range<usize>, program: &Path) {
    let load = load(scenario, part);
    install(scenario, node_indexes, program).await;
    load.stop().await;
    assert_clean(&checker::check_digests_equal(&scenario.cluster.converged().await));
}

/// Runs `gongji upgrade` with a node that runs. Returns the exit code and the output.
fn upgrade(scenario: &Scenario, command: &str) -> (Option<i32>, String) {
    let key = program::new_key(scenario.cluster.path());
    let with_key: &[&str] = if command == "finalize" { &["--person-key", &key] } else { &[] };
    let output = run_next(scenario, 0, &[&["upgrade", command], with_key].concat(), "");
    (output.code, output.stdout + &output.stderr)
}

/// Puts the newest rules into force that all nodes know.
async fn finalize(scenario: &Scenario) {
    let level = scenario.cluster.status(0).await.expect("it runs").known_rule_level;
    let (code, text) = upgrade(scenario, "finalize");
    assert!(code == Some(0) && text.contains(&format!("rules of level {level} are in force")), "{text}");
}

/// Checks that a rule level cannot be put into force while some nodes do not know it.
fn assert_stays_out_of_force(scenario: &Scenario, level: u32) {
    let (code, text) = upgrade(scenario, "finalize");
    assert!(code == Some(9) && text.contains("still has version"), "{code:?} {text}");
    // Nobody can bring the new rules into the log now: the older nodes would stop there.
    for (caller, answer) in
        [(r#"{"province":"32"}"#, "NOT_PERMITTED"), (r#"{"national":{}}"#, "upgrade it first")]
    {
        let line = format!(r#"{{"caller":{caller},"activate_rules":{{"level":{level}}}}}"#);
        let output = run_next(scenario, 0, &["submit"], &line);
        assert!(output.stdout.contains(answer), "{output:?}");
    }
}

#[test]
#[ignore = "needs a newer program: run scripts/upgrade.sh"]
fn a_cluster_is_upgraded_under_load_forth_and_back() {
    let next = next_program();
    run_alone_within(CLUSTER_TIMEOUT, async |seed| {
        let nodes = number_from_env("GONGJI_TEST_NODES", 32) as usize;
        let voters = nodes.min(7);
        let options =
            Options { voters, learners: nodes - voters, flags: timeout_flags(nodes), ..Options::default() };
        let mut scenario = Scenario::start(seed, options).await;
        let current = scenario.cluster.settings.program.clone();
        let older = scenario.cluster.status(0).await.expect("it runs").known_rule_level;

        // Half of the nodes are upgraded. The old rules stay in force, and all go back.
        install_under_load(&mut scenario, 0, 0..nodes / 2, &next).await;
        let newer = scenario.cluster.status(0).await.expect("it runs").known_rule_level;
        let has_new_rules = newer > older;
        if has_new_rules {
            assert_stays_out_of_force(&scenario, newer);
        }
        install_under_load(&mut scenario, 1, 0..nodes / 2, &current).await;
        install_under_load(&mut scenario, 2, 0..nodes, &next).await;
        let (code, text) = upgrade(&scenario, "status");
        let advises_finalize = text.contains("next: gongji upgrade finalize");
        assert!(code == Some(0) && advises_finalize == has_new_rules, "{code:?} {text}");
        let more = load(&scenario, 3);
        scenario.stop(more, 500).await;
        scenario.check(500).await.assert_clean("two versions decided alike");
        if !has_new_rules {
            return;
        }

        // From now on, the old program cannot go on.
        let more = load(&scenario, 4);
        scenario.wait_for_calls(CALLS_BETWEEN_RESTARTS).await;
        finalize(&scenario).await;
        scenario.wait_for_calls(CALLS_BETWEEN_RESTARTS).await;
        let last = nodes - 1;
        scenario.cluster.settings.program = current;
        scenario.cluster.terminate(last).await;
        let refused = scenario.cluster.try_start_node(last).await.expect_err("the old program is refused");
        assert_eq!(refused.code, Some(9), "{}", refused.stderr);
        assert!(refused.stderr.contains("install the newer gongji"), "{}", refused.stderr);
        // Nor does it become a member.
        let joining = scenario.cluster.add_node();
        scenario.cluster.start_node(joining).await;
        let member = scenario.cluster.member(joining);
        let member = format!("{}={},{}", member.node, member.peer_address, member.api_address);
        // On a busy machine, the leader's lease can lapse for a moment.
        let added = wait_for(CONVERGE_TIMEOUT, "a leader's answer", async || {
            let added = run_next(&scenario, 0, &["cluster", "add-learner", &member], "");
            (!added.stderr.contains("has no leader now")).then_some(added)
        })
        .await;
        assert!(added.stderr.contains("upgrade its program first"), "{added:?}");
        assert!(added.stderr.contains("Install the newer gongji on that node"), "{added:?}");
        scenario.cluster.terminate(joining).await;
        scenario.cluster.retire(joining);
        scenario.cluster.settings.program = next;
        scenario.cluster.start_node(last).await;
        scenario.stop(more, 500).await;
        let nodes = scenario.cluster.converged().await;
        assert_clean(&checker::check_digests_equal(&nodes));
        let entries = scenario.watcher.entries(nodes[0].digest_index).await.entries;
        let ops = scenario.history.ops();
        assert_clean(&checker::check_acknowledged_once(&ops, &entries));
        assert_clean(&checker::check_all_outcomes_known(&ops));
    });
}

/// Runs a command of the newer program with a node.
fn run_next(scenario: &Scenario, node_index: usize, command: &[&str], input: &str) -> CommandOutput {
    let mut process = server::command(next_program());
    process.args(command).args(["--addr", &scenario.cluster.address(node_index)]);
    program::finish(process, input.as_bytes())
}

/// Checks that every node shows these facts.
fn assert_shown(scenario: &Scenario, what: &str, facts: &[(Vec<&str>, &str)]) {
    for node_index in scenario.cluster.running() {
        for (command, fact) in facts {
            let shown = run_next(scenario, node_index, command, "");
            assert!(shown.stdout.contains(fact), "{what}, node {node_index}, {command:?}: {shown:?}");
        }
    }
}

/// The next version has a number of the till in payments, and the time at which a wallet was opened in
/// persons.
#[test]
#[ignore = "needs a newer program: run scripts/upgrade.sh"]
fn new_fields_are_kept_from_the_upgrade_on() {
    run_alone(async |seed| {
        let mut scenario = Scenario::start(seed, Options::default()).await;
        install_under_load(&mut scenario, 0, 0..3, &next_program()).await;
        let family = scenario.fixture.families[0].clone();
        let agency = family.area;
        let shop = workload::hospital(family.area);
        let person = uuid::Uuid::now_v7();
        let settle = |request: &RequestId, till: u32| {
            format!(
                r#"{{"request_id":"{request}","caller":{{"institution":"{shop}"}},"settle":{{"beneficiary":"{}","institution":"{shop}","amount":"1.00","till":{till}}}}}"#,
                family.beneficiary
            )
        };
        // An old node could not read the field, so it must not come into the log yet.
        let early = run_next(&scenario, 0, &["submit"], &settle(&RequestId::fresh(), 7));
        assert!(format!("{early:?}").contains("needs the rules of level"), "{early:?}");

        finalize(&scenario).await;
        let wallet = format!(
            r#"{{"caller":{{"agency":"{agency}"}},"enrol_person":{{"person":"{person}","insurance":"INSURANCE_EMPLOYEE","area":"{agency}"}}}}
{{"caller":{{"person":"{person}"}},"activate_wallet":{{"person":"{person}"}}}}"#
        );
        let opened = run_next(&scenario, 1, &["submit"], &wallet);
        assert_eq!(opened.code, Some(0), "{opened:?}");
        let mut payments = Vec::new();
        // Two of three nodes pass the payment on to the leader.
        for node_index in 0..3 {
            let line = settle(&RequestId::fresh(), 40 + node_index as u32);
            for repeated in [false, true] {
                let paid = run_next(&scenario, node_index, &["submit"], &line);
                let result: Value = serde_json::from_str(&paid.stdout).expect("a result");
                assert_eq!(result["repeated"].as_bool().unwrap_or_default(), repeated, "{paid:?}");
                payments.push(format!("{}-{}", result["index"].as_str().expect("an index"), result["place"]));
            }
        }
        let person = person.to_string();
        let facts = [
            (vec!["query", "payment", &payments[0], "-o", "json"], r#""till":40"#),
            (vec!["query", "payment", &payments[5], "-o", "json"], r#""till":42"#),
            (vec!["query", "person", &person, "-o", "json"], "wallet_since"),
        ];
        assert_shown(&scenario, "after the upgrade", &facts);

        for node_index in 0..3 {
            scenario.cluster.snapshot(node_index).await;
            scenario.cluster.terminate(node_index).await;
            if node_index == 2 {
                // The node reads its snapshot instead of its checkpoint.
                fs::remove_dir_all(scenario.cluster.nodes[node_index].data.join("sm")).expect("removed");
            }
            scenario.cluster.start_node(node_index).await;
        }
        assert_clean(&checker::check_digests_equal(&scenario.cluster.converged().await));
        assert_shown(&scenario, "after a restart", &facts);
        let journal = scenario.cluster.path().join("journal.jsonl");
        let exported =
            run_next(&scenario, 2, &["ledger", "export", "--out", journal.to_str().expect("UTF-8")], "");
        assert_eq!(exported.code, Some(0), "{exported:?}");
        assert!(fs::read_to_string(&journal).expect("the export").contains(r#""till":41"#));
    });
}

/// Runs a program to its end, however long that takes. Returns its output.
fn run_without_timeout(program: &Path, arguments: &[&str]) -> String {
    let output = server::command(program).args(arguments).output().expect("it starts");
    let text =
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}: {text}");
    eprintln!("{} {}: {}", program.display(), arguments[0], text.lines().last().unwrap_or_default());
    text
}

/// The archived log records the digest after its entries. So the new program must decide the entries from
/// before the upgrade by the old rules, and the later ones by the new rules.
#[test]
#[ignore = "needs a newer program: run scripts/upgrade.sh"]
fn a_backup_from_before_the_upgrade_is_restored_with_the_log_behind_it() {
    let next = next_program();
    run_alone(async |seed| {
        let mut cluster = Cluster::start(Options::default()).await;
        let old = cluster.settings.program.clone();
        let address = cluster.address(0);
        let couples = number_from_env("GONGJI_TEST_COUPLES", 500);
        // A node reads the whole ledger when it starts after an upgrade.
        cluster.settings.ready_timeout += Duration::from_millis(couples);
        let couples = couples.to_string();
        let all: Vec<String> = (0..3).map(|node_index| cluster.address(node_index)).collect();
        let all = all.join(",");
        // The benchmark comes first, because it needs all provinces to keep their accounts in the same way.
        let mix = "settle=70,refund=20,set_quota=10";
        run_without_timeout(
            &old,
            &["bench", "--addr", &all, "--mix", mix, "--couples", &couples, "--seconds", "5"],
        );
        let mut scenario = Scenario::with_cluster(seed, cluster).await;
        let folder = scenario.cluster.path().join("backup");
        fs::create_dir(&folder).expect("a new folder");
        let folder = folder.to_str().expect("UTF-8");
        run_without_timeout(&old, &["backup", "save", "--addr", &address, "--out", folder]);

        install_under_load(&mut scenario, 0, 0..3, &next).await;
        let more = load(&scenario, 1);
        scenario.wait_for_calls(CALLS_BETWEEN_RESTARTS).await;
        finalize(&scenario).await;
        scenario.wait_for_calls(CALLS_BETWEEN_RESTARTS).await;
        scenario.stop(more, 500).await;
        assert_clean(&checker::check_digests_equal(&scenario.cluster.converged().await));
        run_without_timeout(&next, &["backup", "log", "--addr", &address, "--out", folder]);
        let target = scenario.cluster.path().join("restored");
        let node = "11000002=127.0.0.1:7700,127.0.0.1:7701";
        let to = ["--data-dir", target.to_str().expect("UTF-8"), "--node", node];
        let restored = run_without_timeout(&next, &[&["restore", "--from", folder][..], &to].concat());
        assert!(restored.contains("up to log index"), "{restored}");
        run_without_timeout(&next, &["backup", "verify", "--from", folder]);
    });
}
