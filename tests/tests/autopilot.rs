//! Nine nodes with five voters lose one voter after another for good, under load. The autopilot replaces
//! each, and nothing acknowledged is lost.
//!
//! The longest pause is printed. It is a failure only with `GONGJI_TEST_MAX_PAUSE_MS`, because a busy machine
//! makes any pause longer. The simulation checks the same bound in its own time.

use rand::RngExt;
use rand::seq::IteratorRandom;
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::History;
use tests::cluster::{Cluster, Options};
use tests::corruption::roomy_folder;
use tests::harness::{number_from_env, run, wait_for};
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

const VOTERS: usize = 5;
const LEARNERS: usize = 4;
/// The number of calls before each loss, and after the last replacement.
const CALLS_BETWEEN_LOSSES: usize = 100;

/// The longest time in which no transaction was answered, from the answer to a call on.
fn longest_pause(history: &History, first_call: usize) -> Duration {
    let ops = history.ops();
    let answered = ops[first_call..].iter().filter(|op| op.answers().next().is_some());
    let mut times: Vec<Duration> = answered.filter_map(|op| Some(op.attempts.last()?.returned)).collect();
    times.sort();
    times.windows(2).map(|pair| pair[1] - pair[0]).max().expect("the load has answers")
}

#[test]
#[ignore = "slow"]
fn four_destroyed_voters_are_replaced_without_a_person() {
    run(async |seed| {
        let options = Options { voters: VOTERS, learners: LEARNERS, ..Options::default() };
        let cluster = Cluster::create_in(roomy_folder(), options).started().await;
        let mut scenario = Scenario::with_cluster(seed, cluster).await;
        let all = scenario.cluster.id_list(&scenario.cluster.running());
        scenario.cluster.set_autopilot(&["--may-vote", &all, "--replace-after=3s", "--steady-for=1s"]).await;

        let first_call = scenario.history.ops().len();
        let config = LoadConfig { callers: 8, interval: Duration::from_millis(50), ..LoadConfig::default() };
        let load = scenario.load(0, &config);
        let loss_of_leader = scenario.rng.random_range(0..LEARNERS);
        for loss in 0..LEARNERS {
            scenario.wait_for_calls(CALLS_BETWEEN_LOSSES).await;
            let voters = scenario.cluster.voters().await;
            let leader = scenario.cluster.leader().await;
            let any_voter = voters.into_iter().choose(&mut scenario.rng).expect("there are voters");
            let victim = if loss == loss_of_leader { leader } else { any_voter };
            scenario.cluster.retire(victim);
            std::fs::remove_dir_all(&scenario.cluster.nodes[victim].data).expect("its disk is destroyed");

            let voters = scenario.cluster.wait_until_replaced(victim).await;
            eprintln!("node {victim} is destroyed while node {leader} leads; then {voters:?} vote");
            assert_eq!(voters.len(), VOTERS);
        }
        wait_for(CONVERGE_TIMEOUT, "a cluster in which two may fail", async || {
            let margin = scenario.cluster.overview(scenario.cluster.leader().await).await?.margin?;
            (margin.spare == 2).then_some(())
        })
        .await;
        scenario.wait_for_calls(CALLS_BETWEEN_LOSSES).await;
        scenario.stop(load, 500).await;

        let pause = longest_pause(&scenario.history, first_call);
        eprintln!("{LEARNERS} voters were replaced; the longest pause took {pause:.2?}");
        scenario.check(500).await.assert_clean("voters destroyed");
        assert!(pause <= Duration::from_millis(number_from_env("GONGJI_TEST_MAX_PAUSE_MS", u64::MAX)));
    });
}
