//! The default loads take the route that the manual recommends: bills as revisions, paid from externally held
//! accounts.

use tests::bills::{Case, Cases};
use tests::cluster::Options;
use tests::harness::{lock_shared, run};
use tests::scenario::Scenario;
use tests::sim::command::replay_command;
use tests::sim::config::SimConfig;
use tests::sim::run::run_seed;
use tests::sim::trace::TraceMode;
use tests::traffic::LoadConfig;

/// Enough for the rarest case to occur some twenty times.
const TRANSACTIONS: usize = 1_500;

fn assert_is_recommended_route(cases: &Cases) {
    use Case::{Cancelled, Late, PaidExternally, PaidFromLedger, RefundedInPart, Repeated, Settled, Undone};
    eprintln!("{cases:?}");
    for case in [PaidExternally, RefundedInPart, Cancelled, Undone, Late, Repeated, Settled] {
        assert!(cases.contains_key(&case), "{case:?} never occurs: {cases:?}");
    }
    for other in [PaidFromLedger, Settled] {
        assert!(cases.get(&other) < cases.get(&PaidExternally), "{other:?} prevails: {cases:?}");
    }
}

#[test]
fn real_nodes_get_revisions_with_externally_held_accounts() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, Options { voters: 1, ..Options::default() }).await;
        let load = scenario.load(0, &LoadConfig::default());
        scenario.stop(load, TRANSACTIONS).await;
        let report = scenario.check(TRANSACTIONS).await;
        report.assert_clean("the default load");
        assert_is_recommended_route(&report.cases);
    });
}

#[test]
#[ignore = "slow"]
fn most_seeds_of_the_simulation_have_revisions_with_externally_held_accounts() {
    let _lock = lock_shared();
    let seeds: Vec<u64> = (1..=100).filter(|seed| SimConfig::from_seed(*seed).has_revisions).collect();
    assert!((70..100).contains(&seeds.len()), "{} of 100 seeds have revisions", seeds.len());

    let mut cases = Cases::new();
    for seed in &seeds[..3] {
        eprintln!("{}", replay_command(*seed));
        for (case, count) in run_seed(*seed, TraceMode::Last).cases {
            *cases.entry(case).or_default() += count;
        }
    }
    assert_is_recommended_route(&cases);
}
