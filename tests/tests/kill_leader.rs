//! The leader is killed under load, again and again. Nothing acknowledged may be lost, nothing may
//! be done twice, and all nodes must hold the same state.

use std::time::Instant;
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::cluster::Options;
use tests::harness::{number_from_env, run, wait_for};
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;

/// The number of calls between two faults.
const CALLS_BETWEEN_FAULTS: usize = 300;

#[test]
fn nothing_is_lost_when_leaders_are_killed() {
    run(async |seed| {
        let kills = number_from_env("GONGJI_TEST_KILLS", 4);
        let mut scenario = Scenario::start(seed, Options::default()).await;
        let load = scenario.load(0, &LoadConfig::default());
        let mut leaderless = Vec::new();
        for kill in 0..kills {
            scenario.wait_for_calls(CALLS_BETWEEN_FAULTS).await;
            let leader = scenario.cluster.leader().await;
            scenario.cluster.kill(leader);
            let killed = Instant::now();
            scenario.cluster.leader().await;
            leaderless.push(killed.elapsed());
            // Every second time it returns only after the others have made progress.
            if kill % 2 == 0 {
                scenario.wait_for_calls(CALLS_BETWEEN_FAULTS).await;
            }
            scenario.cluster.start_node(leader).await;
            let restarted = scenario.cluster.member(leader).node;
            wait_for(CONVERGE_TIMEOUT, format!("node {restarted} to follow again"), async || {
                let status = scenario.cluster.status(leader).await?;
                (status.leader != 0).then_some(())
            })
            .await;
        }
        scenario.wait_for_calls(CALLS_BETWEEN_FAULTS).await;
        scenario.stop(load, 1_000).await;
        let longest = leaderless.iter().max().copied().unwrap_or_default();
        eprintln!("{kills} kills; without a leader for at most {longest:.1?}");
        scenario.check(1_000).await.assert_clean("leaders killed");
    });
}
