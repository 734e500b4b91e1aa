//! Lets months go by: draws the working days, their steps and the kills from a seed, and calls the judge.

use crate::calendar::{self, Clock};
use crate::country::{Country, RECOVERY_TIME};
use crate::deployment::desk::Desk;
use crate::deployment::processes::{Processes, Victim};
use crate::expected::enrolment::GAP_MONTHS;
use crate::steps::{self, STEPS, Step, appeals, clearing, exports, founding, ids};
use crate::story::Counts;
use crate::{judge, operator, replacement, restore};
use futures::FutureExt;
use futures::future::join_all;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::time::{Duration, Instant};
use tests::harness;
use time::Date;

const WORKING_DAYS_PER_MONTH: usize = 3;
/// The judge comes after each round.
const ROUNDS_PER_DAY: usize = 2;
const STEPS_PER_ROUND: usize = 30;
/// Steps of this weight or more occur in every seed.
const COMMON_WEIGHT: u32 = 10;
/// The share of the steps in the middle of which processes are killed.
const KILL_PROBABILITY: f64 = 0.06;
/// The day of the following month on which the last one is cleared. No refund can be undone by then.
const LAST_DAY: i64 = 10;
/// The time limit of a seed. It only ends one that hangs.
const SEED_TIMEOUT: Duration = Duration::from_secs(1_200);

struct Run {
    country: Country,
    processes: Processes,
    /// The steps with their weights in this seed.
    mix: Vec<(&'static Step, u32)>,
    rng: StdRng,
}

/// The kinds of steps and of trouble that a long run must meet.
pub fn expected_kinds() -> Vec<String> {
    let kills = Victim::ALL.map(|(victim, _)| kill_kind(victim));
    STEPS
        .iter()
        .map(|step| step.name.to_owned())
        .chain(kills)
        .chain(
            operator::MISHAPS
                .into_iter()
                .chain([
                    operator::NEW_ACCOUNT,
                    restore::desks::REPEATED,
                    restore::REENTERED,
                    restore::LISTED,
                    restore::RESENT,
                    steps::till::LOST_BILL_HELD,
                ])
                .map(String::from),
        )
        .chain(steps::rare_outcomes())
        .collect()
}

fn kill_kind(victim: Victim) -> String {
    format!("killed: {victim:?}")
}

/// A seed has more of some steps, and none of some rare ones, so that no kind of step always hides another.
fn draw_weight(step: &Step, rng: &mut StdRng) -> u32 {
    let factors = if step.weight < COMMON_WEIGHT { [0, 2, 4] } else { [1, 2, 3] };
    step.weight * factors.choose(rng).expect("a factor")
}

/// Plays a seed. After a failure, the folder with the logs and the whole story stays.
pub async fn play(seed: u64, months: usize) -> Counts {
    let mut folder = tempfile::Builder::new().prefix("gongji-country-").tempdir().expect("a folder");
    let clock = Clock::default();
    // The ledger is founded on the eve of the first month, so that a merger can begin with it.
    clock
        .jump_to(calendar::add_days(calendar::first_of_next_month(calendar::add_days(clock.today(), 2)), -1));
    let (processes, ledger) = Processes::start(folder.path(), &clock).await;
    let country = founding::parties(harness::rng(seed, 0), clock, folder.path(), ledger);
    let mut rng = harness::rng(seed, 1);
    let mix = STEPS.iter().map(|step| (step, draw_weight(step, &mut rng))).collect();
    let mut run = Run { country, processes, mix, rng };

    let months = harness::within(SEED_TIMEOUT, format!("seed {seed}"), run.all_months(months));
    if let Err(panic) = AssertUnwindSafe(months).catch_unwind().await {
        std::fs::write(folder.path().join("story.txt"), run.country.story.whole()).expect("written");
        folder.disable_cleanup(true);
        eprintln!("seed {seed}: the logs and story.txt are kept in {}", folder.path().display());
        resume_unwind(panic);
    }
    run.country.story.counts.clone()
}

impl Run {
    async fn all_months(&mut self, months: usize) {
        let eve = self.country.clock.today();
        let mut first = calendar::add_days(eve, 1);
        founding::register(&mut self.country).await;
        founding::plan_mergers(&mut self.country).await;
        let Country { ledger, provinces, hospitals, .. } = &self.country;
        for province in provinces {
            let mut addresses = ledger.addresses.clone();
            // Each province names its own node first.
            addresses.sort_by_key(|address| *address != self.processes.address_of(province.code));
            self.processes.install(ledger, &addresses, province, hospitals).await;
        }

        let mut last_month = None;
        for number in 1..=months {
            let mut offsets = (1..28).sample(&mut self.rng, WORKING_DAYS_PER_MONTH);
            offsets.sort_unstable();
            for &offset in &offsets {
                self.begin_day(calendar::add_days(first, offset)).await;
                if self.country.people.is_empty() {
                    let month = serde_json::json!({"month": calendar::month(eve)});
                    self.country
                        .demand(&crate::deployment::ledger::Role::Nation, "close_period", month)
                        .await;
                    founding::populate(&mut self.country).await;
                }
                if let Some((month, told)) = last_month.take() {
                    clearing::clear(&mut self.country, month).await;
                    judge::compare_banks(&self.country, &told);
                }
                self.work().await;
                if number == 1 && offset == offsets[0] {
                    replacement::trouble_each_node(&mut self.country, &mut self.processes).await;
                }
                if number == months && offset == offsets[WORKING_DAYS_PER_MONTH - 2] {
                    restore::lose_and_restore(&mut self.country, &mut self.processes).await;
                }
            }
            judge::compare_days(&self.country, first).await;
            last_month = Some((first, judge::told(&self.country)));
            first = calendar::first_of_next_month(first);
        }

        self.country.are_tills_closed = true;
        self.begin_day(calendar::add_days(first, LAST_DAY)).await;
        let (month, told) = last_month.expect("a month has passed");
        clearing::clear(&mut self.country, month).await;
        judge::compare_banks(&self.country, &told);
        appeals::win_all(&mut self.country).await;
        // The first round ends the former insurances, and the second begins the present ones. That may end
        // the last relation of a donor between jobs, for whom there is a third.
        for _ in 0..3 {
            exports::catch_up(&mut self.country).await;
        }
        judge::compare_registers(&self.country);
        judge::compare_books(&mut self.country).await;
        judge::compare_items(&self.country).await;

        let waiting = steps::jobs::waiting(&self.country);
        if !waiting.is_empty() {
            self.begin_day(calendar::add_months(
                calendar::add_days(self.country.clock.today(), 1),
                GAP_MONTHS,
            ))
            .await;
            steps::jobs::end_gaps(&mut self.country, &waiting).await;
            judge::compare_books(&mut self.country).await;
        }

        // The month of the last appeals pays what they have won.
        if calendar::first_of_month(self.country.clock.today()) == first {
            self.begin_day(calendar::first_of_next_month(first)).await;
        }
        clearing::clear(&mut self.country, first).await;
        judge::compare_banks(&self.country, &judge::told(&self.country));
    }

    async fn begin_day(&mut self, day: Date) {
        self.country.desks.iter().for_each(Desk::kill);
        self.processes.pass_night(&self.country.ledger, day).await;
        join_all(self.country.desks.iter().map(Desk::restart)).await;
        self.country.days.push(day);
        self.country.story.begin_step();
        self.country.note_morning();
        judge::compare_books(&mut self.country).await;
        if self.country.chance(0.5) {
            exports::catch_up(&mut self.country).await;
        }
        self.country.story.begin_step();
        ids::enrol_true_owners(&mut self.country).await;
        self.country.story.begin_step();
    }

    async fn work(&mut self) {
        for _ in 0..ROUNDS_PER_DAY {
            for _ in 0..STEPS_PER_ROUND {
                self.step().await;
            }
            judge::compare_books(&mut self.country).await;
        }
        judge::compare_days(&self.country, self.country.clock.today()).await;
        judge::compare_items(&self.country).await;
    }

    async fn step(&mut self) {
        let Run { country, processes, mix, rng } = self;
        let (step, _) = mix.choose_weighted(rng, |(_, weight)| *weight).expect("there are steps");
        let (victim, _) =
            *Victim::ALL.choose_weighted(rng, |(_, weight)| *weight).expect("there are victims");
        let victim = rng.random_bool(KILL_PROBABILITY).then_some(victim);
        let kill = async {
            let Some(victim) = victim else { return };
            tokio::time::sleep(Duration::from_micros(1 << rng.random_range(9..17))).await;
            processes.kill_and_restart(victim, rng).await;
        };

        let kills_nodes = matches!(victim, Some(Victim::Node | Victim::AllNodes));
        if kills_nodes {
            country.disturbed_until = Some(Instant::now() + SEED_TIMEOUT);
        }
        country.story.begin_step();
        let (happened, ()) = tokio::join!((step.take)(country), kill);
        if happened.is_some() {
            country.story.counts.add(step.name);
        }
        if let Some(victim) = victim {
            country.tell(format!("during this step, {}", kill_kind(victim)));
            country.story.counts.add(kill_kind(victim));
        }
        country.run_timer().await;
        operator::attend(country, processes).await;
        if kills_nodes {
            judge::compare_books(country).await;
            country.disturbed_until = Some(Instant::now() + RECOVERY_TIME);
        }
    }
}
