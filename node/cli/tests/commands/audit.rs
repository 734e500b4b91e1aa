//! `gongji audit`, over a running node and over the files of a stopped one.

use crate::family::{DAUGHTER, populate, yuan};
use crate::program::{HANG_TIMEOUT, gongji, start_single_node, text};
use crate::single_node::{NODE, SingleNode, address, sent, settings};
use client::v1::{self, audit_response::Kind};
use client::{Insurance, Reason};
use ledger::{Audit, Fen};
use node::Node;
use node::state::{State, StateSettings};
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

/// Creates money in the files of a stopped node, and keeps every digest valid, so that only an audit finds
/// it.
fn forge(data: &Path) {
    let state = State::open(data, StateSettings::default()).expect("opened");
    state.modify_unlogged(|ledger| {
        let person = ledger.persons.numbers().next().expect("a person");
        let account = ledger.persons[person].account.as_mut().expect("an account");
        account.available =
            account.available.checked_add(Fen::new(1).expect("a fen")).expect("no more than money");
    });
    // This writes a checkpoint, although no entry was applied.
    state.check_disk(&|_| true).expect("written");
    state.close();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_node_is_audited() {
    let (_dir, cluster) = start_single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let index = cluster.index();
    let output = cluster.gongji(["audit"]).await.done("all 19 invariants hold\n");
    assert!(output.out.starts_with(&format!("state of {NODE} 江苏 at index {index}, digest ")), "{output:?}");
    let rows =
        output.out.lines().filter(|line| line.trim_start().starts_with(|c: char| c.is_ascii_digit())).count();
    assert_eq!(rows, Audit::default().checks.len() + 1, "the ledger's, and the disk's: {}", output.out);
    let json = cluster.gongji(["audit", "-o", "json"]).await.json(0);
    assert_eq!(json["index"], index.to_string());
    assert_eq!(json["invariants"].as_array().map(Vec::len), Some(19));
    let checked =
        |number: usize| json["invariants"][number - 1]["checked"].as_str().expect("a number") != "0";
    assert!(checked(1) && checked(18), "persons and the digest were looked at: {json}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_ledger_passes_no_audit() {
    let dir = tempfile::tempdir().expect("a folder");
    let node = Node::start(settings(NODE, dir.path())).await.expect("it starts");
    gongji(["audit", "--addr", &address(&node)]).await.failed(9, "has no ledger to audit");
    node.shutdown().await;
    gongji(["audit", "--data-dir", text(dir.path())]).await.failed(9, "has no ledger to audit");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_node_is_audited_from_its_files_and_what_is_wrong_is_found() {
    let (dir, cluster) = start_single_node().await;
    let data = dir.path().join("node");
    populate(&cluster, yuan("500.00")).await;
    let index = cluster.index();
    let busy = gongji(["audit", "--data-dir", text(&data)]).await;
    assert!(busy.err.contains("in use"), "{busy:?}");
    busy.failed(9, "gongji audit --addr");
    cluster.node.shutdown().await;

    let output = gongji(["audit", "--data-dir", text(&data)]).await;
    output.done(&format!("at index {index}")).done("all 19 invariants hold");
    // The node starts again from what was audited.
    let state = State::open(&data, StateSettings::default()).expect("opened");
    assert_eq!((state.applied().index(), state.recovery_notes().len()), (index, 0));
    state.close();
    drop(state);
    forge(&data);
    let json = gongji(["audit", "--data-dir", text(&data), "-o", "json"]).await.json(8);
    assert!(json["node"] == "32000001" && json["findings"][0]["invariant"] == 1, "{json}");
    let node = Node::start(settings(NODE, &data)).await.expect("no hash finds it");
    let output = gongji(["audit", "--addr", &address(&node)]).await;
    assert_eq!(output.code, 8, "{output:?}");
    assert!(output.out.contains("FINDINGS") && output.out.contains("Person(.."), "{output:?}");
    assert!(!output.out.contains(DAUGHTER), "nobody is named: {output:?}");
    node.shutdown().await;

    gongji(["audit", "--data-dir", text(dir.path())]).await.failed(9, "no VERSION file");
    let nothing = gongji(["audit", "--data-dir", text(&dir.path().join("none"))]).await;
    assert!(nothing.code == 10 && !dir.path().join("none").exists(), "{nothing:?}");
}

/// A state of some thousand records.
async fn enrol_many(cluster: &SingleNode) {
    let agency = cluster.client.acting_as(client::Caller::agency("320500"));
    sent(cluster.national().register_area("320500")).await.done().expect("done");
    for _ in 0..8 {
        let calls: Vec<client::Prepared> = (0..1_000)
            .map(|_| {
                agency.enrol_person(uuid::Uuid::now_v7().to_string(), Insurance::Employee, "320500").into()
            })
            .collect();
        for outcome in cluster.client.submit_batch(&calls).await {
            outcome.expect("sent").done().expect("enrolled");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn audits_take_turns_end_with_their_caller_and_keep_nobody_waiting() {
    let (_dir, cluster) = start_single_node().await;
    enrol_many(&cluster).await;
    let mut stub = v1::cluster_client::ClusterClient::new(cluster.client.channel());
    // A running check of the disk blocks an audit, so the audit lasts as long as this test wants.
    let state = cluster.node.state().clone();
    let (begun, begins) = channel();
    let (done, ends) = channel::<()>();
    let reading = std::thread::spawn(move || {
        let waits = |_| {
            begun.send(()).ok();
            ends.recv().is_ok()
        };
        state.check_disk(&waits).expect("a state").is_none()
    });
    begins.recv().expect("it is read");
    let first = stub.audit(v1::AuditRequest {}).await.expect("begun").into_inner();
    let second = stub.audit(v1::AuditRequest {}).await.expect_err("one at a time");
    assert_eq!(proto::status::reason_of(&second), Some(Reason::AuditUnderWay), "{second}");
    // The node serves meanwhile.
    sent(cluster.national().register_area("320600")).await.done().expect("done");
    // The caller of the first audit goes away, so another audit can start.
    drop(first);
    drop(done);
    assert!(reading.join().expect("no panic"), "it was ended");
    let again = async {
        loop {
            match stub.audit(v1::AuditRequest {}).await {
                Ok(steps) => return steps.into_inner(),
                Err(status) => {
                    assert_eq!(proto::status::reason_of(&status), Some(Reason::AuditUnderWay), "{status}");
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            }
        }
    };
    let mut steps = tokio::time::timeout(HANG_TIMEOUT, again).await.expect("room again");
    let report = loop {
        match steps.message().await.expect("a step").and_then(|step| step.kind) {
            Some(Kind::Report(report)) => break report,
            Some(Kind::Progress(_)) => {}
            None => panic!("no report"),
        }
    };
    assert!(report.findings.is_empty() && report.invariants[0].checked >= 8_000, "{report:?}");
    // A node that stops does not wait for an audit.
    let _under_way = stub.audit(v1::AuditRequest {}).await.expect("begun");
    tokio::time::timeout(HANG_TIMEOUT, cluster.node.shutdown()).await.expect("it stops");
}
