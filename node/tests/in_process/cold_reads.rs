//! A read from disk holds up nobody but the one who needs it.

use crate::console::get;
use crate::family::{FATHER, HOSPITAL, SUZHOU, bind, month, populate, yuan};
use crate::fitness::wait_for_metric;
use crate::single_node::{NODE, SingleNode, settings};
use crate::support::{TIMEOUT, wait_for};
use client::{Caller, Insurance};
use node::state::Steps;
use std::sync::{Arc, Mutex, mpsc};

fn stranger(number: usize) -> String {
    format!("6f9619ff-8b86-4011-b42d-{number:012}")
}

/// Holds the next read of records back, until the sender of the channel in it is dropped.
type Gate = Arc<Mutex<Option<mpsc::Receiver<()>>>>;

/// Lets a query begin on an evicted ledger. While its read hangs, a payment and another query must finish.
async fn while_its_read_hangs<T>(cluster: &SingleNode, gate: &Gate, query: impl Future<Output = T>) -> T {
    cluster.node.state().checkpoint().expect("checkpoint");
    let (release, held) = mpsc::channel();
    *gate.lock().unwrap() = Some(held);
    let others = async {
        wait_for("a read from disk", async || gate.lock().unwrap().is_none().then_some(())).await;
        let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
        let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("1.00"))).await;
        assert_eq!(paid.settled().expect("a payment").legs[0].amount, "1.00");
        cluster.client.person(&stranger(150)).await.expect("another query reads, too");
        drop(release);
    };
    tokio::join!(query, others).0
}

/// A family in a ledger that keeps nothing in memory.
async fn start() -> (tempfile::TempDir, SingleNode, Gate) {
    let dir = tempfile::tempdir().expect("a folder");
    let gate = Gate::default();
    let mut settings = settings(NODE, dir.path());
    settings.state.memory_bytes = Some(1);
    // A tick and the index of feeds would read, too.
    settings.tick_interval = 100 * TIMEOUT;
    settings.state.feed_index_interval = 100 * TIMEOUT;
    let closed = gate.clone();
    settings.state.reads.before_read = Steps::new(move |kind| {
        let held = closed.lock().unwrap().take_if(|_| kind == "records");
        if let Some(held) = held {
            assert_eq!(held.recv_timeout(TIMEOUT), Err(mpsc::RecvTimeoutError::Disconnected), "others wait");
        }
    });
    let cluster = SingleNode::with(settings).await;
    populate(&cluster, yuan("100.00")).await;
    bind(&cluster, yuan("50.00")).await;
    (dir, cluster, gate)
}

// One thread runs all tasks, so a read on it would stop them.
#[tokio::test]
async fn a_payment_and_a_query_finish_while_the_read_of_a_query_or_a_dry_run_hangs() {
    let (_dir, cluster, gate) = start().await;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let enrol = |number| suzhou.enrol_person(stranger(number), Insurance::Employee, SUZHOU);
    futures::future::join_all((0..70).map(|number| cluster.done(enrol(number)))).await;
    futures::future::join_all((70..300).map(|number| cluster.done(enrol(number)))).await;

    let found = while_its_read_hangs(&cluster, &gate, cluster.client.person(&stranger(1))).await;
    assert_eq!(found.expect("it is answered").value.person, stranger(1));
    let again = while_its_read_hangs(&cluster, &gate, enrol(2).forecast()).await;
    assert!(format!("{again:?}").contains("PersonEnrolled"), "{again:?}");
    cluster.node.shutdown().await;
}

#[tokio::test]
async fn an_idle_node_whose_reads_hang_is_not_ready() {
    let (_dir, cluster, gate) = start().await;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let enrol = |number| cluster.done(suzhou.enrol_person(stranger(number), Insurance::Employee, SUZHOU));
    enrol(1).await;
    futures::future::join_all((2..70).map(enrol)).await;
    cluster.node.state().checkpoint().expect("checkpoint");

    let (release, held) = mpsc::channel();
    *gate.lock().unwrap() = Some(held);
    let operator = async {
        wait_for("a read from disk", async || gate.lock().unwrap().is_none().then_some(())).await;
        wait_for_metric(&cluster.node, "gongji_unfit{why=\"disk_hangs\"} 1").await;
        assert_eq!(get(&cluster.node, "/readyz").await.code, 503);
        drop(release);
        wait_for_metric(&cluster.node, "gongji_ready 1.0").await;
    };
    // On a slow machine, the query may time out meanwhile.
    let person = stranger(1);
    _ = tokio::join!(cluster.client.person(&person), operator);
    cluster.node.shutdown().await;
}

#[tokio::test]
async fn a_scan_gives_up_its_turn_when_its_caller_has_gone() {
    let (_dir, cluster, gate) = start().await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    futures::future::join_all(
        (0..300).map(|_| cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("0.01")))),
    )
    .await;
    cluster.node.state().checkpoint().expect("checkpoint");

    // There are fewer turns than cores.
    let mut hanging_reads = Vec::new();
    for _ in 0..std::thread::available_parallelism().map_or(1, usize::from).min(32) {
        let (release, held) = mpsc::channel();
        *gate.lock().unwrap() = Some(held);
        hanging_reads.push(release);
        tokio::select! {
            _ = cluster.client.movements(month(&cluster)).all() => panic!("the scan has not needed the disk"),
            () = wait_for("a read from disk", async || gate.lock().unwrap().is_none().then_some(())) => {}
        }
    }
    assert_eq!(cluster.client.aid(month(&cluster)).all().await.expect("it gets a turn").len(), 300);
    drop(hanging_reads);
    cluster.node.shutdown().await;
}
