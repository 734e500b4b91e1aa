//! Many people pay at once, and the leader is killed in the middle. Later, some of them go on paying.

use super::narrator::progress_bar;
use super::roles::SUZHOU;
use crate::cli_error::{CliError, Exit, from_testbed};
use client::v1::Transaction;
use client::{Client, Outcome, Prepared, Reason, Submitter};
use indicatif::ProgressBar;
use node::host::clock::time_of_day;
use proto::provinces::node_label;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster};
use testbed::history::{ExpectedAnswer, History};
use tokio::task::JoinSet;
use workload::{Family, Traffic, TrafficProfile, credit, set_quota};

/// The number of concurrent callers.
const CALLERS: u64 = 128;
/// The timeout of a call, after which its outcome is unknown. It is short, so that the kill of the
/// leader causes some unknown outcomes.
const CALL_TIMEOUT: Duration = Duration::from_millis(800);
/// The three phases of the load: before the leader is killed, while it is down, and after its restart.
const TIME_BEFORE_KILL: Duration = Duration::from_millis(2_000);
const TIME_WHILE_DOWN: Duration = Duration::from_millis(1_500);
const TIME_AFTER_RESTART: Duration = Duration::from_millis(1_500);
/// The usual time of an election, for the length of the progress bar.
const TYPICAL_ELECTION_TIME: Duration = Duration::from_millis(1_500);
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);
const PAYMENT_INTERVAL: Duration = Duration::from_millis(30);
/// The payments per top-up of a donor's account and quota.
const PAYMENTS_PER_CREDIT: u64 = 10;
/// The rules that may refuse a transaction of the load, because the money is spent, or Jiangsu's bridge is
/// behind.
const ALLOWED_REFUSALS: &[Reason] = &[Reason::NotCovered, Reason::BalanceExceeded, Reason::ApplicationsFull];

/// Runs the load, kills the leader, restarts it, and retries every request whose outcome is unknown.
/// Returns the index of the killed node.
pub async fn run(
    cluster: &mut Cluster,
    families: &Arc<[Family]>,
    profile: &TrafficProfile,
    seed: u64,
    history: &History,
) -> Result<usize, CliError> {
    let client = cluster.client(0);
    let submitter = client.within(CALL_TIMEOUT).submitter();
    let stop = Arc::new(AtomicBool::new(false));
    let mut callers = JoinSet::new();
    for number in 0..CALLERS {
        let traffic = Traffic::new(families.clone(), profile.clone(), seed + number);
        callers.spawn(run_caller(submitter.clone(), traffic, history.clone(), stop.clone()));
    }
    let progress =
        progress_bar(TIME_BEFORE_KILL + TYPICAL_ELECTION_TIME + TIME_WHILE_DOWN + TIME_AFTER_RESTART);
    let load_started = Instant::now();
    run_for(&progress, load_started, TIME_BEFORE_KILL, history).await;

    let killed = leader(cluster).await.map_err(from_testbed)?;
    let label = |cluster: &Cluster, node_index: usize| node_label(cluster.nodes[node_index].id);
    cluster.kill(killed);
    let died = Instant::now();
    let new_leader = leader(cluster).await.map_err(from_testbed)?;
    let election = tr!(
        "{} is killed (SIGKILL), and {} leads after {} ms",
        label(cluster, killed),
        label(cluster, new_leader),
        died.elapsed().as_millis()
    );
    progress.suspend(|| println!("  {election}"));
    run_for(&progress, load_started, TIME_WHILE_DOWN, history).await;

    let node = cluster.nodes[killed].id;
    cluster
        .restart(killed)
        .await
        .map_err(|exit| testbed::Error::NotStarted { node, exit })
        .map_err(from_testbed)?;
    run_for(&progress, load_started, TIME_AFTER_RESTART, history).await;
    stop.store(true, Ordering::Relaxed);
    while let Some(result) = callers.join_next().await {
        result.map_err(|error| CliError::new(Exit::Bug, tr!("a caller ended early: {error}", error)))?;
    }
    progress.finish_and_clear();
    // Retry in chunks. On a busy machine, a single batch may time out on every attempt, and each retry would
    // add to the nodes' load.
    for unknown in history.unknown().chunks(CALLERS as usize) {
        history.resolve(&client, unknown).await.map_err(from_testbed)?;
    }
    Ok(killed)
}

/// Sends payments, one after another, for as long as the demo stays up. Jiangsu's donors are left out, so
/// that visitors find their own payments in its book and clearing.
pub async fn keep_paying(client: Client, families: &[Family], profile: &TrafficProfile, seed: u64) {
    let families: Arc<[Family]> =
        families.iter().filter(|family| family.donor_area != SUZHOU).cloned().collect();
    let submitter = client.submitter();
    let mut traffic = Traffic::new(families.clone(), profile.clone(), seed + CALLERS);
    for family in families.iter().cycle() {
        let fen = PAYMENTS_PER_CREDIT * profile.max_amount / 2;
        let paid_in = credit(&family.donor, family.donor_area, fen, time_of_day());
        for request in [paid_in, set_quota(&family.donor, &family.relation, fen, None)] {
            // Without a leader, this fails, and the next family gets money.
            submitter.submit(prepared(&workload::transaction(request))).await.ok();
        }
        for _ in 0..PAYMENTS_PER_CREDIT {
            tokio::time::sleep(PAYMENT_INTERVAL).await;
            let transaction = workload::transaction(traffic.next_request(time_of_day()));
            if let Ok(Outcome::Done(success)) = submitter.submit(prepared(&transaction)).await {
                traffic.record_done(&transaction, success.index, success.place);
            }
        }
    }
}

fn prepared(transaction: &Transaction) -> Prepared {
    Prepared::new(transaction).expect("a fresh request id is well-formed")
}

async fn leader(cluster: &Cluster) -> Result<usize, testbed::Error> {
    cluster.leader().await.ok_or(testbed::Error::Timeout { what: "a leader", limit: CONVERGE_TIMEOUT })
}

async fn run_caller(submitter: Submitter, mut traffic: Traffic, history: History, stop: Arc<AtomicBool>) {
    while !stop.load(Ordering::Relaxed) {
        let transaction = workload::transaction(traffic.next_request(time_of_day()));
        let op = history.begin(transaction.clone(), ExpectedAnswer::Either(ALLOWED_REFUSALS));
        if let Ok(Outcome::Done(success)) = history.attempt(op, |prepared| submitter.submit(prepared)).await {
            traffic.record_done(&transaction, success.index, success.place);
        }
    }
}

/// Lets the load run for a while, and shows how far it is.
async fn run_for(progress: &ProgressBar, load_started: Instant, duration: Duration, history: &History) {
    let deadline = Instant::now() + duration;
    while Instant::now() < deadline {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        progress.set_position(load_started.elapsed().as_millis() as u64);
        progress.set_message(tr!("{} requests answered", history.answered()));
    }
}
