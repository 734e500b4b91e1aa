//! The benchmark of a book by HTTP. `docs/reference/benchmarks.md` has its command.

use crate::memory_book::MemoryProvince;
use crate::nation::{Everybody, Nation};
use crate::province::Running;
use crate::{speed, until};
use bridge::call::Action;
use std::collections::HashMap;
use std::time::{Duration, Instant};
use testbed::setup;
use tests::harness::number_from_env;
use tokio::task::JoinSet;
use tokio::time::{sleep, sleep_until};
use workload::Family;

/// The time that the book takes for a call.
const CALL_TIME: Duration = Duration::from_millis(20);
/// The payments of a second.
const RATE: u32 = 1_500;
const DONORS: usize = 10_000;

fn resident_mib(bridge: &Running) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", bridge.server.id())).expect("it runs");
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).expect("its memory");
    line.trim().trim_end_matches(" kB").parse::<u64>().expect("a number") / 1024
}

/// Makes payments at fixed times. Returns the time at which each was due, by its id.
async fn pay(everybody: &Everybody, families: &[Family], payments: u32) -> HashMap<String, Instant> {
    let started = Instant::now();
    let mut tasks = JoinSet::new();
    for (number, family) in (0..payments).zip(families.iter().cycle()) {
        let due = started + Duration::from_secs(1) * number / RATE;
        sleep_until(due.into()).await;
        let everybody = everybody.clone();
        let family = family.clone();
        tasks.spawn(async move {
            (everybody.pay(&family, 1).await.settled().expect("a payment").payment.clone(), due)
        });
    }
    tasks.join_all().await.into_iter().collect()
}

fn percentiles(mut times: Vec<Duration>) -> String {
    times.sort();
    let [p50, p99, most] = [50, 99, 100].map(|percent| times[(times.len() * percent).div_ceil(100) - 1]);
    format!("p50 {p50:.0?}, p99 {p99:.0?}, at most {most:.0?}")
}

#[test]
#[ignore = "a benchmark, for optimised programs"]
fn a_slow_book_keeps_up() {
    crate::run(async |seed| {
        let seconds = number_from_env("GONGJI_TEST_SECONDS", 60) as u32;
        let payments = seconds * RATE;
        let nation = Nation::start(3).await;
        let everybody = &nation.everybody;
        let province = MemoryProvince::start(&nation, CALL_TIME).await;
        let mut families = nation.families(seed, 2 * DONORS, 50_000, 50_000).await;
        families.retain(|family| family.donor_area.starts_with("32"));
        families.iter().for_each(|family| province.book.lock().open(&family.donor, 50_000));
        everybody.set_account_keeping("32", true, 600).await;
        province.expect(&["take-over", "--adjust-balances"], 0, "taken over").await;
        province.book.lock().journal.clear();
        let bridge = province.run().await;
        let await_spends = async |count: u32| {
            let metric = "calls_total{procedure=\"spend\"}";
            until("the payments", async || bridge.metric(metric).await >= f64::from(count)).await;
        };

        let sample_memory = async {
            let mut samples = Vec::new();
            for _ in 0..6 {
                sleep(Duration::from_secs(1) * seconds / 6).await;
                samples.push(resident_mib(&bridge));
            }
            samples
        };
        let applicants: Vec<&Family> = families.iter().rev().collect();
        let (due, applications, memory) = tokio::join!(
            pay(everybody, &families, payments),
            speed::apply(everybody, &applicants, seconds * speed::RATE),
            sample_memory
        );
        await_spends(payments).await;
        let journal = std::mem::take(&mut province.book.lock().journal);
        let lags = journal.iter().filter(|booked| booked.call.action == Action::Spend).map(|booked| {
            let (payment, _) = booked.call.reference["gongji:P:".len()..].rsplit_once('-').expect("an event");
            booked.at - due[payment]
        });
        println!(
            "{payments} payments at {RATE} a second, until the book has them: {}",
            percentiles(lags.collect())
        );
        println!(
            "{} applications beside them, until the quota: {}",
            applications.len(),
            percentiles(applications)
        );
        println!("the bridge's memory meanwhile, in MiB: {memory:?}");

        province.book.lock().is_down = true;
        let mut memory = Vec::new();
        for _ in 0..4 {
            let settle =
                |family: &Family| workload::settle(&family.beneficiary, &workload::hospital(family.area), 1);
            let backlog = families.iter().cycle().take(payments as usize / 2).map(settle).collect();
            setup::submit(&everybody.client, None, backlog, &[]).await.expect("payments");
            let index = everybody.client.province("32").await.expect("the province").index;
            until("the feed", async || bridge.metric("next_index").await > index as f64).await;
            memory.push(resident_mib(&bridge));
        }
        println!("while the book is down and {} payments pile up: {memory:?}", 2 * payments);
        province.book.lock().is_down = false;
        let started = Instant::now();
        await_spends(2 * payments).await;
        await_spends(3 * payments).await;
        println!(
            "they are booked at {:.0} a second",
            f64::from(2 * payments) / started.elapsed().as_secs_f64()
        );
        province.expect(&["compare"], 0, "the books agree").await;
    });
}
