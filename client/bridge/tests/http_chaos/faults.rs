//! The faults that lose nothing of the book or the ledger. Each strikes both provinces, and lasts until it
//! has had an effect.

use super::World;
use super::judge;
use super::proxy::Mishap;
use super::site::{Bridge, Site};
use crate::until;
use bridge::settings::Dialect;
use futures::future::join_all;
use rand::RngExt;
use std::time::Duration;
use tokio::time::sleep;

/// The share of the calls that have a mishap, and the number of them that ends the fault.
const MISHAP_RATIO: f64 = 0.5;
const MISHAPS: u64 = 3;

#[derive(Clone, Copy, Debug)]
pub enum Fault {
    KillBridge,
    KillBook,
    KillDatabase,
    /// Kills the leader, or any node.
    KillNode,
    /// Starts a second bridge, which may stay during the next faults.
    SecondBridge,
    Network(Mishap),
    Deadlock,
    LockAccount,
    LoseStore,
}

pub async fn inject(world: &mut World, fault: Fault) {
    for site in &mut world.sites {
        // The effect of some faults shows only in the first bridge's calls, which a second bridge would take
        // over.
        let may_stay = !matches!(fault, Fault::Network(_) | Fault::LockAccount | Fault::SecondBridge);
        if !may_stay || site.rng.random_bool(0.3) {
            site.second = None;
        }
    }
    let sites = world.sites.iter_mut();
    match fault {
        Fault::KillBridge => drop(join_all(sites.map(kill_bridge)).await),
        Fault::KillBook => drop(join_all(sites.map(kill_book)).await),
        Fault::KillDatabase => drop(join_all(sites.map(kill_database)).await),
        Fault::KillNode => kill_node(world).await,
        Fault::SecondBridge => drop(join_all(sites.map(start_second_bridge)).await),
        Fault::Network(mishap) => drop(join_all(sites.map(|site| disturb(site, mishap))).await),
        Fault::Deadlock => drop(join_all(sites.map(deadlock)).await),
        Fault::LockAccount => drop(join_all(sites.map(lock_account)).await),
        Fault::LoseStore => drop(join_all(sites.map(lose_store)).await),
    }
}

/// Kills the first bridge, and starts it again once the ledger has payments that it has missed.
async fn kill_bridge(site: &mut Site) {
    site.contribute(&site.witness.donor, 100).await;
    site.fund_witness(100).await;
    site.first = None;
    site.everybody.pay(&site.witness, 100).await;
    sleep(Duration::from_millis(site.rng.random_range(0..500))).await;
    site.first = Some(site.run(Bridge::First).await);
    judge::await_witness(site).await;
}

/// Deletes the store under the running bridge, and then lets it start without one.
async fn lose_store(site: &mut Site) {
    assert!(site.delete_store(), "the bridge has a store");
    site.await_funding().await;
    site.first = None;
    site.delete_store();
    site.everybody.pay(&site.witness, 100).await;
    site.first = Some(site.run(Bridge::First).await);
    judge::await_witness(site).await;
}

async fn kill_book(site: &mut Site) {
    let before = site.proxy.seen().unreachable;
    site.book.kill();
    until("a call to fail", async || site.proxy.seen().unreachable > before).await;
    site.book.restart().await;
}

async fn kill_database(site: &mut Site) {
    let failures = |site: &Site| site.book.log().lines().count();
    let before = failures(site);
    site.book.database.kill();
    until("the book to miss its database", async || failures(site) > before).await;
    site.book.database.restart().await;
}

async fn kill_node(world: &mut World) {
    let cluster = &mut world.nation.cluster;
    let mut index = world.rng.random_range(0..cluster.nodes.len());
    if world.rng.random_bool(0.7) {
        index = cluster.leader().await.expect("a leader");
    }
    cluster.kill(index);
    assert!(cluster.status(index).await.is_none(), "the node is down");
    sleep(Duration::from_millis(world.rng.random_range(0..500))).await;
    cluster.restart(index).await.expect("the node starts again");
}

async fn start_second_bridge(site: &mut Site) {
    let second = site.run(Bridge::Second).await;
    let freezes = async || second.metric("calls_total{procedure=\"freeze\"}").await;
    until("the second bridge to freeze", async || freezes().await >= 3.0).await;
    site.second = Some(second);
}

async fn disturb(site: &mut Site, mishap: Mishap) {
    let count = |site: &Site| site.proxy.seen().mishaps.get(&mishap).copied().unwrap_or_default();
    let before = count(site);
    site.proxy.disturb(&[mishap], MISHAP_RATIO);
    until(&format!("{mishap:?} in {}", site.code), async || {
        site.assert_bridges_run();
        count(site) >= before + MISHAPS
    })
    .await;
    site.proxy.calm();
}

/// Another program locks the entries, and then wants the accounts, until the database has rolled back a call
/// of the book.
async fn deadlock(site: &mut Site) {
    let kind = site.book.database.settings.kind;
    let (lock_entries, state) = match kind {
        // PostgreSQL rolls back the transaction that looks for the deadlock first.
        Dialect::Postgresql => {
            ("SET LOCAL deadlock_timeout = '1min'; LOCK TABLE entries IN EXCLUSIVE MODE", "SQLSTATE 40P01")
        }
        // MySQL rolls back the smaller one.
        Dialect::Mysql => ("UPDATE entries SET amount = amount + 1", "SQLSTATE 40001"),
    };
    let deadlocks = |site: &Site| site.book.log().matches(state).count();
    let before = deadlocks(site);
    until(&format!("a deadlock in {}", site.code), async || {
        let mut other = site.book.database.connect().await;
        let pause = Duration::from_millis(site.rng.random_range(100..400));
        let attempt = async {
            if kind == Dialect::Mysql {
                // At this level, it also locks the gaps into which the book inserts.
                other.script("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ").await?;
            }
            other.script("START TRANSACTION").await?;
            other.script(lock_entries).await?;
            sleep(pause).await;
            other.query("SELECT person FROM accounts FOR UPDATE", &[]).await?;
            other.script("ROLLBACK").await
        };
        if let Err(error) = attempt.await {
            assert!(error.to_string().to_lowercase().contains("deadlock"), "{error}");
        }
        deadlocks(site) > before
    })
    .await;
}

/// Another program holds the lock of one account. The other accounts go on, and this one catches up
/// afterwards.
async fn lock_account(site: &mut Site) {
    let donor = site.witness.donor.clone();
    site.contribute(&donor, 100).await;
    site.fund_witness(100).await;
    let mut other = site.book.database.connect().await;
    other.script("START TRANSACTION").await.expect("a transaction");
    let lock = format!("SELECT person FROM accounts WHERE person = '{donor}' FOR UPDATE");
    other.query(&lock, &[]).await.expect("the lock");

    let refusals = |site: &Site| site.proxy.seen().unavailable.get(&donor).copied().unwrap_or_default();
    let before = refusals(site);
    site.everybody.pay(&site.witness, 100).await;
    until("the book to give up a call", async || refusals(site) > before).await;
    for _ in 0..2 {
        site.await_funding().await;
    }
    other.script("ROLLBACK").await.expect("the lock ends");
    judge::await_witness(site).await;
}
