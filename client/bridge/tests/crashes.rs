//! Two provinces spend from their accounts while relatives spend from quotas, and everything is killed in
//! turn.
//!
//! `GONGJI_TEST_APPLICATIONS` sets the least number of applications.

use crate::nation::{Everybody, Nation, refund};
use crate::province::{Province, Running, accounts, book, in_fen};
use crate::{run, until};
use bridge::procedures::database::{Connection, Parameter};
use bridge::settings::DatabaseSettings;
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{self, set_quota::Expiry};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rustix::process::Signal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant, SystemTime};
use tests::harness::{number_from_env, rng};
use tokio::task::JoinSet;
use tokio::time::sleep;
use workload::Family;

/// The balance and the quota of each account at the beginning.
const OPENING_BALANCE_FEN: u64 = 30_000;
const OPENING_QUOTA_FEN: u64 = 5_000;
/// The largest amount of an application or a payment. Accounts often have less.
const MAX_AMOUNT_FEN: u64 = 8_000;
/// The timeout of the bridges' statements. Applications lapse after the same time.
const TIMEOUT_SECONDS: u32 = 2;

#[derive(Default)]
struct Shared {
    applications: AtomicU64,
    /// The checks of rule `outside-changeover` during the run.
    samples: AtomicU64,
    is_over: AtomicBool,
}

/// Lets a family use everything that moves a quota's money. Refusals are fine: the books are checked in any
/// case.
async fn run_family(
    everybody: Everybody,
    mut family: Family,
    mut rng: StdRng,
    shared: Arc<Shared>,
) -> Family {
    let hospital = workload::hospital(family.area);
    let at_counter = |call| (Caller::institution(&hospital), call);
    while !shared.is_over.load(Relaxed) {
        let soon = SystemTime::now() + Duration::from_millis(700);
        let expiry =
            if rng.random_bool(0.15) { Expiry::ExpiresAt(soon.into()) } else { Expiry::Never(v1::Never {}) };
        let apply = workload::set_quota(
            &family.donor,
            &family.relation,
            rng.random_range(1..MAX_AMOUNT_FEN),
            Some(expiry),
        );
        if let Ok(applied) = everybody.ask(apply).await {
            shared.applications.fetch_add(1, Relaxed);
            // On a busy machine, a bridge that lags by the timeout would find every application lapsed, for
            // ever.
            if applied
                .events
                .iter()
                .any(|event| matches!(event.kind, Some(v1::event::Kind::ApplicationLapsed(_))))
            {
                sleep(Duration::from_secs(TIMEOUT_SECONDS.into())).await;
            }
        }
        sleep(Duration::from_millis(rng.random_range(0..400))).await;
        let fen = rng.random_range(2..MAX_AMOUNT_FEN);
        let settle = workload::settle(&family.beneficiary, &hospital, fen);
        match rng.random_range(0..10) {
            0..3 => _ = everybody.ask(settle).await,
            3..6 => {
                let paid = everybody.done(settle).await;
                // A refund after a release goes to the account, not to the quota.
                if rng.random_bool(0.2) {
                    bind_again(&everybody, &mut family).await;
                }
                let refunded = everybody.done(refund(&family, &paid, rng.random_range(1..=fen))).await;
                if rng.random_bool(0.3) {
                    let original = refunded.request_id.to_string();
                    _ = everybody.ask(at_counter(Call::Reverse(v1::Reverse { original }))).await;
                }
            }
            6..8 => {
                let beneficiary = family.beneficiary.clone();
                let institution = hospital.clone();
                let hold = v1::AuthoriseSpend {
                    beneficiary,
                    institution,
                    amount: workload::yuan(fen).to_string(),
                    ..Default::default()
                };
                let Ok(held) = everybody.ask(at_counter(Call::AuthoriseSpend(hold))).await else { continue };
                let hold = held.authorised().expect("a hold").hold.clone();
                let amount = Some(workload::yuan(fen / 2).to_string());
                match rng.random_range(0..3) {
                    0 => {
                        _ = everybody
                            .ask(at_counter(Call::ConfirmSpend(v1::ConfirmSpend { hold, amount })))
                            .await
                    }
                    1 => _ = everybody.ask(at_counter(Call::VoidSpend(v1::VoidSpend { hold }))).await,
                    // The hold times out.
                    _ => {}
                }
            }
            8 => _ = everybody.ask(workload::reduce_quota(&family.donor, &family.relation, fen / 2)).await,
            _ => bind_again(&everybody, &mut family).await,
        }
    }
    family
}

async fn bind_again(everybody: &Everybody, family: &mut Family) {
    everybody.done(workload::release(&family.donor, &family.relation)).await;
    family.relation = everybody.done(family.propose()).await.relation().expect("a relation").into();
    everybody.done(workload::accept(&family.beneficiary, &family.relation)).await;
}

/// Connects again and again, until the database is back.
async fn reconnect(settings: &DatabaseSettings) -> Connection {
    loop {
        match Connection::open(settings).await {
            Ok(database) => return database,
            Err(_) => sleep(Duration::from_millis(200)).await,
        }
    }
}

/// The province's own program. It credits random accounts, and pays from them unless they have too little.
async fn spend_at_home(
    settings: DatabaseSettings,
    donors: Vec<String>,
    mut rng: StdRng,
    shared: Arc<Shared>,
) {
    let mut database = reconnect(&settings).await;
    while !shared.is_over.load(Relaxed) {
        let donor = donors.choose(&mut rng).expect("donors");
        let fen = rng.random_range(1..2 * MAX_AMOUNT_FEN).cast_signed();
        let procedure = if rng.random_bool(0.6) { "book_pay" } else { "book_credit" };
        if book(&mut database, procedure, donor, fen).await.is_err() {
            database = reconnect(&settings).await;
        }
        sleep(Duration::from_millis(150) / donors.len() as u32).await;
    }
}

/// Checks rule `outside-changeover` while everything runs. All money that the ledger has got for a person
/// must be frozen in the book, or booked as spent, or known to be debited. The ledger is read first, and the
/// book in one snapshot.
async fn check_coverage(
    everybody: Everybody,
    settings: DatabaseSettings,
    donors: Vec<String>,
    shared: Arc<Shared>,
) {
    let sql = "SELECT CONCAT(frozen + spent + debited), CONCAT(funded) FROM book_accounts, \
         (SELECT COALESCE(SUM(CASE action WHEN 'spend' THEN amount WHEN 'give_back' THEN -amount END), 0) AS spent \
          FROM book_entries WHERE person = ?) entries, \
         (SELECT COALESCE(SUM(CASE kind WHEN 'DEBITED' THEN amount END), 0) AS debited, \
                 COALESCE(SUM(CASE kind WHEN 'FUNDED' THEN amount END), 0) AS funded \
          FROM gongji_postings WHERE person = ?) postings WHERE person = ?";
    let mut database = reconnect(&settings).await;
    for turn in 0..usize::MAX {
        if shared.is_over.load(Relaxed) {
            return;
        }
        // The ledger answers slowly, so it is asked about one donor of four. For the others, the feed's
        // fundings count.
        let mut credited = in_fen(&account(&everybody, &donors[turn % donors.len()]).await.credited);
        for donor in donors.iter().cycle().skip(turn % donors.len()).take(4) {
            let asked = std::mem::take(&mut credited);
            let Ok(row) = database.query(sql, &[Parameter::Text(donor); 3]).await else {
                database = reconnect(&settings).await;
                continue;
            };
            let [covered, funded] = [0, 1].map(|column| row[0].number(column).expect("fen"));
            let given = asked.max(OPENING_BALANCE_FEN.cast_signed() + funded);
            assert!(
                given <= covered,
                "the ledger has got {given} fen of {donor}, but the book covers only {covered}"
            );
            shared.samples.fetch_add(1, Relaxed);
        }
        sleep(Duration::from_millis(30)).await;
    }
}

async fn account(everybody: &Everybody, donor: &str) -> v1::Account {
    everybody.client.person(donor).await.expect("a donor").value.account.expect("an account")
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// Kills one bridge of a province, or both.
    KillBridges(usize),
    /// Stops a bridge for longer than its database waits, maybe inside a transaction.
    PauseBridge(usize),
    KillDatabase(usize),
    /// Stops a database for longer than its bridges wait.
    PauseDatabase(usize),
    /// Locks half of the accounts of a book for longer than its bridges wait for a lock.
    LockAccounts(usize),
    KillLeader,
    KillNode,
}

struct World {
    /// Two for each province.
    bridges: [[Running; 2]; 2],
    provinces: [Province; 2],
    nation: Nation,
}

impl World {
    async fn inject(&mut self, fault: Fault, rng: &mut StdRng) {
        let downtime = Duration::from_millis(rng.random_range(0..500));
        let long = Duration::from_secs_f64(f64::from(TIMEOUT_SECONDS) + 0.5);
        match fault {
            Fault::KillBridges(index) => {
                let killed = rng.random_range(1..=2);
                self.bridges[index].iter_mut().take(killed).for_each(|bridge| bridge.server.kill());
                sleep(downtime).await;
                for bridge in self.bridges[index].iter_mut().take(killed) {
                    *bridge = self.provinces[index].run().await;
                }
            }
            Fault::PauseBridge(index) => {
                self.bridges[index][1].server.signal(Signal::STOP);
                sleep(long).await;
                self.bridges[index][1].server.signal(Signal::CONT);
            }
            Fault::KillDatabase(index) => {
                self.provinces[index].database.kill();
                sleep(downtime).await;
                self.provinces[index].database.restart().await;
            }
            Fault::PauseDatabase(index) => {
                self.provinces[index].database.signal(Signal::STOP);
                sleep(long).await;
                self.provinces[index].database.signal(Signal::CONT);
            }
            Fault::LockAccounts(index) => {
                let mut job = self.provinces[index].database.connect().await;
                job.script("START TRANSACTION").await.expect("a transaction");
                // The job may lose a deadlock, which is a fault, too.
                if job.script("UPDATE book_accounts SET blocked = false WHERE person < '8'").await.is_ok() {
                    sleep(Duration::from_secs(1) + downtime).await;
                }
            }
            Fault::KillLeader | Fault::KillNode => {
                let cluster = &mut self.nation.cluster;
                let any = rng.random_range(0..3);
                let index = if matches!(fault, Fault::KillNode) {
                    any
                } else {
                    cluster.leader().await.expect("a leader")
                };
                cluster.kill(index);
                sleep(downtime).await;
                cluster.restart(index).await.expect("the node starts again");
            }
        }
    }

    /// Waits until both provinces have funded further applications. No bridge may have ended by itself.
    async fn await_progress(&mut self, applications: f64) {
        for bridges in &mut self.bridges {
            let mut funded = async || {
                let mut sum = 0.0;
                for bridge in bridges.iter_mut() {
                    assert!(
                        bridge.server.try_wait().is_none(),
                        "a bridge has ended: {}",
                        bridge.server.stderr()
                    );
                    sum += bridge.metric("applications_total{end=\"funded\"}").await;
                }
                sum
            };
            let before = funded().await;
            until("applications to be funded again", async || funded().await >= before + applications).await;
        }
    }

    /// Checks each account against the ledger's own sums, once all is quiet. Returns the frozen money.
    async fn check(&self) -> i64 {
        let client = &self.nation.everybody.client;
        let mut frozen = 0;
        let sql = "SELECT b.person, balance, CONCAT(COALESCE(own, 0)) FROM book_accounts b LEFT JOIN (SELECT person, \
             SUM(CASE action WHEN 'credit' THEN amount ELSE -amount END) AS own FROM book_entries \
             WHERE action IN ('credit', 'pay') GROUP BY person) e ON e.person = b.person";
        for province in &self.provinces {
            province.await_idle(client).await;
            frozen += province.assert_reconciled(&self.nation).await;
            let ledger = accounts(client, province.code).await;
            for row in province.database.connect().await.query(sql, &[]).await.expect("the book") {
                let account = &ledger[&row.text(0)];
                let held = in_fen(&account.reserved) + in_fen(&account.available);
                let spent = in_fen(&account.credited) - in_fen(&account.debited) - held;
                let left = OPENING_BALANCE_FEN.cast_signed() + row.number(2).expect("fen") - spent;
                assert!(left >= held, "more was spent or promised than there was: {row:?} {account:?}");
                assert_eq!(row.number(1), Ok(left), "the balance of {account:?}");
            }
        }
        frozen
    }
}

/// Waits until the ledger has nothing left that ends by itself.
async fn await_expiries(everybody: &Everybody, families: &[Family]) {
    for family in families {
        until("holds and expiries", async || {
            let relation = everybody.client.relation(&family.relation).await.expect("a relation").value;
            let expires = relation.expires_at.is_some() && relation.unused != "0.00";
            !expires
                && relation.applications.is_empty()
                && account(everybody, &family.donor).await.reserved == relation.unused
        })
        .await;
    }
}

#[test]
#[ignore = "needs database servers"]
fn no_money_is_spent_twice_or_left_frozen_while_everything_is_killed() {
    run(async |seed| {
        let wanted = number_from_env("GONGJI_TEST_APPLICATIONS", 100);
        let shared = Arc::new(Shared::default());
        let (nation, provinces) = Province::start_both(3).await;
        let everybody = nation.everybody.clone();
        // A family applies five times a second. More than this would leave the bridges no time to catch up
        // after a fault.
        let families = nation
            .families(seed, (wanted / 400).clamp(8, 64) as usize, OPENING_BALANCE_FEN, OPENING_QUOTA_FEN)
            .await;
        let policy =
            Some(v1::Policy { hold_ms: 1_000, ..everybody.client.policy().await.expect("a policy").value });
        let setting = |from: SystemTime| {
            Call::SetPolicy(v1::SetPolicy { effective: Some(from.into()), policy: policy.clone() })
        };
        everybody.set_soon(Caller::National, setting).await;
        let mut programs = JoinSet::new();
        let mut family_tasks = JoinSet::new();
        for (part, province) in (1..).zip(&provinces) {
            let own = families.iter().filter(|family| family.donor_area.starts_with(province.code));
            let donors = own.map(|family| family.donor.clone()).collect::<Vec<_>>();
            let settings = &province.database.settings;
            province.open(&donors, OPENING_BALANCE_FEN.cast_signed()).await;
            everybody.set_account_keeping(province.code, true, TIMEOUT_SECONDS).await;
            province.succeeds("take-over").await;
            province.set("[database]", &format!("[database]\ntimeout = '{TIMEOUT_SECONDS}s'"));
            province.sql("CREATE INDEX gongji_postings_person ON gongji_postings (person)").await;
            programs.spawn(spend_at_home(settings.clone(), donors.clone(), rng(seed, part), shared.clone()));
            programs.spawn(check_coverage(everybody.clone(), settings.clone(), donors, shared.clone()));
        }
        let [one, other] = &provinces;
        let bridges = [[one.run().await, one.run().await], [other.run().await, other.run().await]];
        for (part, family) in (10..).zip(families) {
            family_tasks.spawn(run_family(everybody.clone(), family, rng(seed, part), shared.clone()));
        }
        let mut world = World { bridges, provinces, nation };
        let mut rng = rng(seed, 0);
        let started = Instant::now();

        // Long runs have more applications between two faults.
        let mut faults = 0;
        let between = (wanted / 500).clamp(2, 200) as f64;
        while faults == 0 || shared.applications.load(Relaxed) < wanted {
            let paused = rng.random_range(0..2);
            let mut round = vec![
                Fault::KillLeader,
                Fault::KillNode,
                Fault::PauseBridge(paused),
                Fault::PauseDatabase(1 - paused),
                Fault::LockAccounts(rng.random_range(0..2)),
            ];
            round.extend((0..2).flat_map(|index| [Fault::KillBridges(index), Fault::KillDatabase(index)]));
            round.shuffle(&mut rng);
            for fault in round {
                eprintln!(
                    "{:6.1} s, {} applications: {fault:?}",
                    started.elapsed().as_secs_f64(),
                    shared.applications.load(Relaxed)
                );
                world.inject(fault, &mut rng).await;
                world.await_progress(between).await;
                faults += 1;
                if let Some(Err(error)) = programs.try_join_next() {
                    std::panic::resume_unwind(error.into_panic());
                }
                assert!(
                    family_tasks.try_join_next().is_none(),
                    "a family has got an answer that it did not expect"
                );
            }
        }
        shared.is_over.store(true, Relaxed);
        let families = family_tasks.join_all().await;
        let elapsed = started.elapsed();
        programs.join_all().await;

        await_expiries(&everybody, &families).await;
        let in_force = world.check().await;
        for family in &families {
            everybody.done(workload::release(&family.donor, &family.relation)).await;
        }
        assert_eq!(world.check().await, 0, "money is frozen without a quota");
        world.nation.audit();
        let made = shared.applications.load(Relaxed);
        let samples = shared.samples.load(Relaxed);
        let mut ended = 0;
        for province in &world.provinces {
            let mut database = province.database.connect().await;
            let sql = "SELECT state, COUNT(*) FROM gongji_applications GROUP BY state \
                 UNION ALL SELECT action, COUNT(*) FROM book_entries GROUP BY action";
            let rows = database.query(sql, &[]).await.expect("counts");
            let count = |name: &str| {
                rows.iter().find(|row| row.0[0] == name).map_or(0, |row| row.number(1).expect("a count"))
            };
            eprintln!(
                "{}: {}",
                province.code,
                rows.iter().map(|row| row.0.join(" ")).collect::<Vec<_>>().join(", ")
            );
            assert!(
                ["funded", "pay", "spend", "unfreeze"].iter().all(|name| count(name) > 0),
                "the run has missed something"
            );
            ended += count("funded") + count("declined") + count("lapsed");
        }
        assert_eq!(ended.cast_unsigned(), made, "each application ends once");
        assert!(samples > 0);
        eprintln!(
            "{made} applications, {faults} faults and {samples} samples in {elapsed:.0?}; {in_force} fen were in force at the end"
        );
    });
}
