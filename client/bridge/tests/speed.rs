//! The benchmark. `docs/reference/benchmarks.md` has its command.

use crate::nation::{Everybody, application};
use crate::province::Province;
use crate::run;
use client::v1::event::Kind;
use futures::future::join_all;
use std::collections::HashMap;
use std::time::{Duration, Instant};
use testbed::setup;
use tests::harness::number_from_env;
use tokio::time::{sleep, sleep_until};
use workload::Family;

/// The applications of a second.
pub const RATE: u32 = 200;

/// Makes applications at fixed times, whatever has become of the earlier ones. Returns, in order, the times
/// from each one's turn until the app's feed shows its quota.
pub async fn apply(everybody: &Everybody, families: &[&Family], applications: u32) -> Vec<Duration> {
    let mut feed = everybody.client.feed(None);
    feed.next().await.expect("a feed");
    let funded = tokio::spawn(async move {
        let mut funded = HashMap::new();
        while funded.len() < applications as usize {
            for event in feed.next().await.expect("a page").events {
                match event.event.and_then(|event| event.kind) {
                    Some(Kind::QuotaFunded(event)) => _ = funded.insert(event.application, Instant::now()),
                    Some(Kind::ApplicationDeclined(_) | Kind::ApplicationLapsed(_)) => {
                        panic!("an application has failed")
                    }
                    _ => {}
                }
            }
        }
        funded
    });
    let started = Instant::now();
    let each = (0..applications).zip(families.iter().cycle()).map(async |(number, family)| {
        let due = started + Duration::from_secs(1) * number / RATE;
        sleep_until(due.into()).await;
        (
            application(
                &everybody.done(workload::set_quota(&family.donor, &family.relation, 100, None)).await,
            ),
            due,
        )
    });
    let made = join_all(each).await;
    let funded = funded.await.expect("all are funded");
    let mut times: Vec<Duration> = made.iter().map(|(id, due)| funded[id] - *due).collect();
    times.sort();
    times
}

#[test]
#[ignore = "a benchmark, for optimised programs"]
fn speed() {
    run(async |seed| {
        let applications = number_from_env("GONGJI_TEST_APPLICATIONS", 6_000) as u32;
        let payments = number_from_env("GONGJI_TEST_PAYMENTS", 100_000) as usize;
        let (nation, provinces) = Province::start_both(3).await;
        let everybody = &nation.everybody;
        let families = nation.families(seed, (payments / 5).clamp(100, 20_000), 100_000, 50_000).await;
        for province in &provinces {
            let own: Vec<&Family> =
                families.iter().filter(|family| family.donor_area.starts_with(province.code)).collect();
            let kind = province.database.settings.kind;
            province.open(own.iter().map(|family| &family.donor), 100_000).await;
            everybody.set_account_keeping(province.code, true, 600).await;
            province.succeeds("take-over").await;

            let bridge = province.run().await;
            crate::until("the bridge", async || bridge.metric("next_index").await > 0.0).await;
            province.await_idle(&everybody.client).await;
            let times = apply(everybody, &own, applications).await;
            let [p50, p99] = [50, 99].map(|percent| times[(times.len() * percent).div_ceil(100) - 1]);
            println!(
                "{kind:?}: {applications} applications at {RATE} a second: p50 {p50:.1?}, p99 {p99:.1?}"
            );
            province.await_idle(&everybody.client).await;
            drop(bridge);

            let pay =
                |family: &&Family| workload::settle(&family.beneficiary, &workload::hospital(family.area), 1);
            let backlog = own.iter().cycle().take(payments).map(pay).collect();
            setup::submit(&everybody.client, None, backlog, &[]).await.expect("payments");
            let started = Instant::now();
            let bridge = province.run().await;
            while bridge.metric("calls_total{procedure=\"spend\"}").await < payments as f64 {
                assert!(
                    started.elapsed() < 10 * crate::WAIT_TIMEOUT,
                    "the bridge does not catch up: {}",
                    bridge.server.stderr()
                );
                sleep(Duration::from_millis(50)).await;
            }
            let elapsed = started.elapsed();
            let events = bridge.metric("events_total").await;
            println!(
                "{kind:?}: {events} events of payments in {elapsed:.1?}: {:.0} a second",
                events / elapsed.as_secs_f64()
            );
            province.await_idle(&everybody.client).await;
            province.assert_reconciled(&nation).await;
        }
    });
}
