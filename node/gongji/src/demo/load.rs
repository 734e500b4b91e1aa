//! Many people pay at once, and the leader is killed in the middle. Later, some of them go on paying.

use super::say::{Progress, Say};
use crate::cli_error::{CliError, Exit};
use crate::provinces::node_label;
use client::v1::Transaction;
use client::{Client, Outcome, Prepared, Reason, Submitter};
use country::{Family, Habits, Traffic, credit, set_quota};
use node::platform::clock::time_of_day;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use testbed::cluster::{CONVERGE_MAX, Cluster};
use testbed::history::{Expect, History};
use tokio::task::JoinSet;

/// Callers at once.
const CALLERS: u64 = 128;
/// After so long without an answer a caller calls the outcome unknown. Short, so that a killed leader shows.
const DEADLINE: Duration = Duration::from_millis(800);
/// The load's parts: before the kill, then with the new leader alone, then with the killed node again.
const BEFORE: Duration = Duration::from_millis(2_000);
const WITHOUT: Duration = Duration::from_millis(1_500);
const AFTER: Duration = Duration::from_millis(1_500);
/// The usual time of an election, for the length of the progress bar.
const ELECTION: Duration = Duration::from_millis(1_500);
/// The interval at which the progress bar moves.
const TICK: Duration = Duration::from_millis(100);
/// The pause between two payments while the demo stays up.
const PAUSE: Duration = Duration::from_millis(30);
/// After so many payments, a donor's account and quota get the money for as many.
const PAYMENTS_PER_CREDIT: u64 = 10;
/// The rules that may refuse a transaction of the load, because the money is spent.
pub const SPENT: &[Reason] = &[Reason::NotCovered, Reason::BalanceExceeded];

/// Runs the load, kills the leader, brings it back, and asks again about everything that is
/// unknown. Returns the killed node's place.
pub async fn run(
    cluster: &mut Cluster,
    families: &Arc<[Family]>,
    habits: &Habits,
    seed: u64,
    history: &History,
    say: &Say,
) -> Result<usize, CliError> {
    let client = cluster.client(0);
    let submitter = client.within(DEADLINE).submitter();
    let stop = Arc::new(AtomicBool::new(false));
    let mut callers = JoinSet::new();
    for number in 0..CALLERS {
        let traffic = Traffic::new(families.clone(), habits.clone(), seed + number);
        callers.spawn(call(submitter.clone(), traffic, history.clone(), stop.clone()));
    }
    let mut progress = Progress::new(BEFORE + ELECTION + WITHOUT + AFTER);
    let began = Instant::now();
    watch(&mut progress, began, BEFORE, history).await;

    let killed = leader(cluster).await?;
    let label = |cluster: &Cluster, place: usize| node_label(cluster.nodes[place].id);
    cluster.kill(killed);
    let died = Instant::now();
    progress.line(&tr!("{} leads and is killed (SIGKILL)", label(cluster, killed)));
    let next = leader(cluster).await?;
    progress.line(&tr!("{} leads after {} ms", label(cluster, next), died.elapsed().as_millis()));
    watch(&mut progress, began, WITHOUT, history).await;

    let started = Instant::now();
    let node = cluster.nodes[killed].id;
    cluster.restart(killed).await.map_err(|exit| testbed::Error::NotStarted { node, exit })?;
    progress.line(&tr!(
        "{} is started again on its directory ({} ms) and catches up",
        label(cluster, killed),
        started.elapsed().as_millis()
    ));
    watch(&mut progress, began, AFTER, history).await;
    stop.store(true, Ordering::Relaxed);
    while let Some(ended) = callers.join_next().await {
        ended.map_err(|error| CliError::new(Exit::Bug, tr!("a caller ended early: {error}", error)))?;
    }
    progress.end();
    let unknown = history.unknown();
    history.settle(&client, &unknown).await?;
    say.line(tr!(
        "{} requests in {:.1} s, {} of them unknown at first because the leader died",
        history.sent(),
        began.elapsed().as_secs_f64(),
        unknown.len()
    ));
    Ok(killed)
}

/// Lets people pay, one after another, for as long as the demo stays up.
pub async fn go_on(client: Client, families: &Arc<[Family]>, habits: &Habits, seed: u64) {
    let submitter = client.submitter();
    let mut traffic = Traffic::new(families.clone(), habits.clone(), seed + CALLERS);
    for family in families.iter().cycle() {
        let fen = PAYMENTS_PER_CREDIT * habits.amount_max / 2;
        let paid_in = credit(&family.donor, family.donor_area, fen, time_of_day());
        for ask in [paid_in, set_quota(&family.donor, &family.relation, fen, None)] {
            // Without a leader, this fails, and the next family gets money.
            submitter.submit(prepared(&country::transaction(ask))).await.ok();
        }
        for _ in 0..PAYMENTS_PER_CREDIT {
            tokio::time::sleep(PAUSE).await;
            let transaction = country::transaction(traffic.ask(time_of_day()));
            if let Ok(Outcome::Done(receipt)) = submitter.submit(prepared(&transaction)).await {
                traffic.done(&transaction, receipt.index, receipt.place);
            }
        }
    }
}

fn prepared(transaction: &Transaction) -> Prepared {
    Prepared::new(transaction).expect("a fresh request id is well-formed")
}

async fn leader(cluster: &Cluster) -> Result<usize, testbed::Error> {
    cluster.leader().await.ok_or(testbed::Error::TooLate { what: "a leader", limit: CONVERGE_MAX })
}

/// One caller: asks, waits for the answer, asks again.
async fn call(submitter: Submitter, mut traffic: Traffic, history: History, stop: Arc<AtomicBool>) {
    while !stop.load(Ordering::Relaxed) {
        let transaction = country::transaction(traffic.ask(time_of_day()));
        let op = history.begin(transaction.clone(), Expect::Either(SPENT));
        if let Ok(Outcome::Done(receipt)) = history.attempt(op, |prepared| submitter.submit(prepared)).await {
            traffic.done(&transaction, receipt.index, receipt.place);
        }
    }
}

/// Lets the load run for a while, and shows how far it is.
async fn watch(progress: &mut Progress, began: Instant, length: Duration, history: &History) {
    let until = Instant::now() + length;
    while Instant::now() < until {
        tokio::time::sleep(TICK).await;
        progress.at(began.elapsed(), tr!("{} requests answered", history.answered()));
    }
}
