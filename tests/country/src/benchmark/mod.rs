//! The whole way of a settlement as a benchmark: from the hospital's province to its answer, and through
//! the bridge to the donor's book. `scripts/whole-way.sh` runs it with optimised programs.
//!
//! * [`network`] puts seven voters at their distances, and [`population`] has the hospitals and the families.
//! * [`load`] sends settlements at a fixed rate, while [`probes`] time the lines and the disk.
//! * [`platforms`] settles them by a platform's own calls, and [`till`] through gateways.
//! * [`books`] compares the parties' books afterwards, and [`report`] prints the times beside their floor.

mod books;
mod load;
mod network;
mod plan;
mod platforms;
mod population;
mod probes;
mod report;
mod till;

use crate::calendar::Clock;
use crate::deployment::processes::Processes;
use network::Network;
use plan::{Plan, Route};
use platforms::Platforms;
use population::Population;
use probes::Probes;
use report::{ProcessorTimes, Report};
use std::time::Duration;
use tests::harness::{self, number_from_env};

/// The time limit of everything but the load. It only ends a run that hangs.
const TIMEOUT: Duration = Duration::from_secs(1_200);

#[test]
#[ignore = "a benchmark, for optimised programs: scripts/whole-way.sh"]
fn the_whole_way() {
    let _lock = harness::lock_exclusive();
    let route = match std::env::var("GONGJI_TEST_ROUTE").as_deref() {
        Ok("platform") | Err(_) => Route::Platform,
        Ok("gateway") => Route::Gateway,
        Ok(other) => panic!("the route is platform or gateway, and not {other}"),
    };
    let plan = Plan {
        route,
        rate: number_from_env("GONGJI_TEST_RATE", 500) as usize,
        aided_percent: number_from_env("GONGJI_TEST_AIDED_PERCENT", 7) as usize,
        seconds: number_from_env("GONGJI_TEST_SECONDS", 60) as usize,
        warm_up_seconds: 5,
    };
    let report = run(plan);
    assert!(report.has_kept_leader, "the leader has changed, so the floor does not hold");
    assert_eq!(report.bookings.len(), report.answers.len(), "every patient with a donor must have aid");
}

#[test]
#[ignore = "slow"]
fn a_short_run_of_platforms_reaches_the_books() {
    run_briefly(Route::Platform);
}

#[test]
#[ignore = "slow"]
fn a_short_run_through_gateways_reaches_the_books() {
    run_briefly(Route::Gateway);
}

/// Judges no time, because the machine may be busy.
fn run_briefly(route: Route) {
    let _lock = harness::lock_shared();
    let report = run(Plan { route, rate: 10, aided_percent: 50, seconds: 2, warm_up_seconds: 1 });
    assert_eq!([report.answers.len(), report.unaided_answers.len()], [10, 10]);
    assert!(!report.bookings.is_empty(), "no settlement had aid");
}

/// Runs the benchmark, and prints its report. After a failure, the folder with the logs stays.
fn run(plan: Plan) -> Report {
    assert!(plan.rate > 0 && plan.seconds > 0, "the rate and the seconds must be at least 1");
    assert!((1..=100).contains(&plan.aided_percent), "the share with aid must be 1 to 100 percent");
    let mut network = Network::new();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let limit = TIMEOUT + Duration::from_secs(plan.seconds as u64);
    runtime.block_on(harness::within(limit, "the benchmark", measure(plan, &mut network)))
}

async fn measure(plan: Plan, network: &mut Network) -> Report {
    // The system's folder for temporary files may be in memory, where a sync costs nothing.
    let folder = tempfile::Builder::new().prefix("gongji-whole-way-").tempdir_in(env!("CARGO_TARGET_TMPDIR"));
    let folder = folder.expect("a folder").keep();
    eprintln!("starting the country in {}", folder.display());
    let clock = Clock::default();
    let (mut processes, ledger) =
        Processes::start_with(&folder, &clock, &network::voters(), async |cluster| {
            network.connect(cluster).await
        })
        .await;
    network::place_leader(&processes.cluster).await;

    let population = Population::new(plan, &clock);
    population.register(&ledger, &clock).await;
    for province in &population.provinces {
        let own_node = ledger.addresses[network::node_of(province.code)].clone();
        processes.install(&ledger, &[own_node], province, &population.hospitals).await;
    }
    processes.open().await;
    eprintln!("{} families give their quotas", population.families.len());
    population.enrol(&ledger).await;

    let mut probes = Probes::new(network, &ledger, population.provinces[0].code, &folder).await;
    let rest = tokio::time::sleep(Duration::from_secs(plan.warm_up_seconds as u64));
    let ((), at_rest) = probes.during(rest).await;

    eprintln!("measuring {} s after {} s of warm-up", plan.seconds, plan.warm_up_seconds);
    let term = network::place_leader(&processes.cluster).await;
    let first_day = clock.today();
    let first_index = network::committed_index(&processes.cluster).await;
    let before = ProcessorTimes::read(&processes, network).await;
    let (settlements, under_load) = match plan.route {
        Route::Platform => {
            let platforms = Platforms::new(&population, &ledger);
            probes.during(load::send(plan, async |visit| platforms.settle(visit).await)).await
        }
        Route::Gateway => {
            probes
                .during(load::send(plan, async |visit| till::settle(&population, &clock, visit).await))
                .await
        }
    };
    let cores = ProcessorTimes::read(&processes, network).await.cores_since(&before);
    let entries = network::committed_index(&processes.cluster).await.saturating_sub(first_index);
    let has_kept_leader = network::leading_term(&processes.cluster).await == Some(term);

    books::compare(&population, &ledger, &settlements, [first_day, clock.today()]).await;
    let measured = &settlements[plan.warm_up_settlements()..];
    let until_booked =
        |settlement: &load::Settlement| Some(books::booked_at(&population, settlement)? - settlement.due);
    let answers = |has_donor: bool| {
        let chosen = measured.iter().filter(|settlement| settlement.visit.family.is_some() == has_donor);
        chosen.map(|settlement| settlement.answered_at - settlement.due).collect()
    };
    let report = Report {
        plan,
        answers: answers(true),
        unaided_answers: answers(false),
        bookings: measured.iter().filter_map(until_booked).collect(),
        aid: settlements.iter().map(|settlement| settlement.answer.aid).sum(),
        entries,
        at_rest,
        under_load,
        cores,
        has_kept_leader,
    };
    println!("{report}");
    drop(processes);
    std::fs::remove_dir_all(folder).expect("the folder is removed");
    report
}
