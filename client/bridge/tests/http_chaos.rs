//! Two provinces have the example in Java as their book, one on PostgreSQL and one on MySQL 8. Their own
//! programs and the families spend all the time, while everything fails in turn. Nobody gives a command to a
//! bridge after `take-over`.
//!
//! `GONGJI_TEST_ROUNDS` sets the number of rounds. Each round has every fault, and ends with the judge. A run
//! of several rounds has three nodes, more families, and more combinations of losses.

mod faults;
mod judge;
mod losses;
mod proxy;
mod site;
mod traffic;

use crate::databases::Database;
use crate::example::{self, ExampleBook};
use crate::nation::Nation;
use crate::run;
use bridge::settings::Dialect;
use client::Caller;
use client::v1::{self, transaction::Call};
use faults::Fault;
use futures::future::join_all;
use losses::Loss;
use proxy::Mishap;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use site::Site;
use std::time::{Instant, SystemTime};
use tests::harness::{number_from_env, rng};
use traffic::Traffic;
use workload::Family;

/// The balance and the quota of each account at the changeover.
const OPENING_BALANCE_FEN: u64 = 30_000;
const OPENING_QUOTA_FEN: u64 = 5_000;
const HOLD_MS: u64 = 1_000;

/// The faults that lose nothing of the book or the ledger.
const FAULTS: [Fault; 13] = [
    Fault::KillBridge,
    Fault::KillBook,
    Fault::KillDatabase,
    Fault::KillNode,
    Fault::SecondBridge,
    Fault::Network(Mishap::LostCall),
    Fault::Network(Mishap::LostAnswer),
    Fault::Network(Mishap::Doubled),
    Fault::Network(Mishap::Late),
    Fault::Network(Mishap::Nonsense),
    Fault::Deadlock,
    Fault::LockAccount,
    Fault::LoseStore,
];
const RESTORES: [&[Loss]; 3] = [&[Loss::Book], &[Loss::Ledger], &[Loss::Ledger, Loss::Store]];
const FURTHER_RESTORES: [&[Loss]; 3] =
    [&[Loss::Book, Loss::Store], &[Loss::Book, Loss::Ledger], &[Loss::Book, Loss::Ledger, Loss::Store]];

struct World {
    sites: Vec<Site>,
    nation: Nation,
    rng: StdRng,
    started: Instant,
}

impl World {
    /// Starts everything, and lets both provinces take their accounts over.
    async fn start(seed: u64, voters: usize, families_of_province: usize) -> World {
        let started = Instant::now();
        let start_nation = async {
            let nation = Nation::start(voters).await;
            let count = 2 * (families_of_province + 1);
            let families = nation.families(seed, count, OPENING_BALANCE_FEN, OPENING_QUOTA_FEN).await;
            let policy = nation.everybody.client.policy().await.expect("a policy").value;
            let policy = Some(v1::Policy { hold_ms: HOLD_MS, ..policy });
            let setting = |from: SystemTime| {
                Call::SetPolicy(v1::SetPolicy { effective: Some(from.into()), policy: policy.clone() })
            };
            nation.everybody.set_soon(Caller::National, setting).await;
            let class_path = example::compile(&nation.path().join("classes")).await;
            (nation, families, class_path)
        };
        let ((nation, families, class_path), postgresql, mysql) =
            tokio::join!(start_nation, Database::start(Dialect::Postgresql), Database::start_mysql8());
        // PostgreSQL would look for a deadlock only after a second, when the book has given up.
        let look_sooner = "ALTER ROLE CURRENT_USER SET deadlock_timeout = '500ms'";
        postgresql.connect().await.script(look_sooner).await.expect("a setting");
        let start_site = async |(stream, (code, database)): (u64, (&'static str, Database))| {
            let book = ExampleBook::start(database, nation.path().join(code), &class_path).await;
            let own = families.iter().filter(|family| family.donor_area.starts_with(code));
            Site::start(&nation, code, book, own.cloned().collect::<Vec<Family>>(), rng(seed, stream)).await
        };
        let sites = join_all((1..).zip([("32", postgresql), ("41", mysql)]).map(start_site)).await;
        World { sites, nation, rng: rng(seed, 0), started }
    }

    fn report(&self, step: impl std::fmt::Debug) {
        eprintln!("{:6.1} s: {step:?}", self.started.elapsed().as_secs_f64());
    }

    /// Waits until both provinces fund applications again.
    async fn await_progress(&mut self, traffic: &mut Traffic) {
        join_all(self.sites.iter_mut().map(Site::await_funding)).await;
        traffic.assert_running();
    }

    async fn play_round(&mut self, restores: &mut [&[Loss]]) {
        let mut traffic = Traffic::start(&self.sites, self.rng.random());
        let watches: Vec<_> = self.sites.iter().map(judge::CoverageWatch::start).collect();
        let mut faults = FAULTS;
        faults.shuffle(&mut self.rng);
        for fault in faults {
            self.report(fault);
            faults::inject(self, fault).await;
            self.await_progress(&mut traffic).await;
        }
        join_all(watches.into_iter().map(judge::CoverageWatch::finish)).await;
        self.report("compare, while all work");
        join_all(self.sites.iter().map(Site::compare)).await;

        restores.shuffle(&mut self.rng);
        for losses in restores {
            self.report(&losses);
            losses::inject(self, losses, &traffic).await;
            self.await_progress(&mut traffic).await;
        }
        traffic.stop().await;
        self.report("the judge");
        join_all(self.sites.iter_mut().map(judge::settle)).await;
    }
}

#[test]
#[ignore = "needs MySQL 8, PostgreSQL and Java"]
fn nobody_is_charged_twice_and_the_books_agree_without_help() {
    run(async |seed| {
        let rounds = number_from_env("GONGJI_TEST_ROUNDS", 1);
        let mut restores = RESTORES.to_vec();
        let mut world = if rounds == 1 {
            World::start(seed, 1, 3).await
        } else {
            restores.extend(FURTHER_RESTORES);
            World::start(seed, 3, 6).await
        };
        for _ in 0..rounds {
            world.play_round(&mut restores).await;
        }
        world.report("all relations end");
        join_all(world.sites.iter_mut().map(judge::finish)).await;
        world.nation.audit();
        world.report("the end");
    });
}
