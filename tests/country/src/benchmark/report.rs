//! Prints the times of a run beside their floor, and the processor time that the run took.
//!
//! The floor is the sum of the round trips and syncs that follow one another in a settlement with aid, each
//! at the shortest that was measured before the load, so that a busy machine does not raise it:
//!
//! 1. A gateway's dry run is a linearizable read. The province's node asks the leader for a read index, and
//!    the leader has a majority confirm that it still leads. A platform's dry run stays in the province.
//! 2. The payment is forwarded to the leader, and is committed once a majority has synced it. The leader's
//!    own sync runs meanwhile.
//!
//! The commit reaches the donor's province as soon as the result reaches the hospital's, because they are
//! equally far from the leader. So the booking has the same floor. Calls within a province count as nothing:
//! those of the hospital, of the platform, of the own node and of the book.

use super::network::{FOLLOWERS, Network};
use super::plan::{Plan, Route};
use super::probes::Samples;
use crate::deployment::processes::Processes;
use crate::money::{Fen, yuan};
use std::fmt;
use std::time::{Duration, Instant};
use testbed::process::cpu_time;

/// The processor time that each kind of process has used until a moment.
pub struct ProcessorTimes {
    at: Instant,
    by_kind: Vec<(String, Duration)>,
}

impl ProcessorTimes {
    pub async fn read(processes: &Processes, network: &Network) -> ProcessorTimes {
        let delays = network.cpu_time().await;
        let programs = processes.ids().into_iter().filter(|(_, ids)| !ids.is_empty()).map(|(kind, ids)| {
            (format!("{} {kind}", ids.len()), ids.into_iter().map(cpu_time).sum::<Duration>())
        });
        let rest = cpu_time(std::process::id()).saturating_sub(delays);
        let own = [("load generator and mocks".to_owned(), rest), ("delays".to_owned(), delays)];
        ProcessorTimes { at: Instant::now(), by_kind: programs.chain(own).collect() }
    }

    /// The number of cores that each kind has kept busy on average.
    pub fn cores_since(self, earlier: &ProcessorTimes) -> Vec<(String, f64)> {
        let elapsed = self.at - earlier.at;
        let pairs = self.by_kind.into_iter().zip(&earlier.by_kind);
        pairs
            .map(|((kind, time), (_, before))| (kind, time.saturating_sub(*before).div_duration_f64(elapsed)))
            .collect()
    }
}

pub struct Report {
    pub plan: Plan,
    /// The times from the moment at which a message was due until the hospital had its answer.
    pub answers: Vec<Duration>,
    /// The same for patients without a donor.
    pub unaided_answers: Vec<Duration>,
    /// The times from the same moment until the donor's book had the aid.
    pub bookings: Vec<Duration>,
    /// The aid of all settlements, with those of the warm-up.
    pub aid: Fen,
    /// The log entries of the same settlements.
    pub entries: u64,
    pub at_rest: Samples,
    pub under_load: Samples,
    pub cores: Vec<(String, f64)>,
    pub has_kept_leader: bool,
}

/// A percentile in milliseconds.
fn percentile(times: &[Duration], percent: usize) -> f64 {
    let mut sorted = times.to_vec();
    sorted.sort_unstable();
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).map_or(f64::NAN, |time| time.as_secs_f64() * 1e3)
}

impl Report {
    fn write_times(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let province = percentile(&self.at_rest.province_trips, 0);
        let majority = percentile(&self.at_rest.majority_trips, 0);
        let sync = percentile(&self.at_rest.syncs, 0);
        let forecast = province + majority;
        let payment = province + majority + sync;
        let waits_for_dry_run = self.plan.route == Route::Gateway;
        let floor = if waits_for_dry_run { forecast + payment } else { payment };

        writeln!(
            f,
            "{:40}{:>9}{:>9}{:>9}{:>9}{:>13}",
            "ms, from when it was due", "p50", "p99", "longest", "floor", "p99 / floor"
        )?;
        for (end, times) in
            [("to the hospital's answer", &self.answers), ("to the donor's book", &self.bookings)]
        {
            let [p50, p99, longest] = [50, 99, 100].map(|percent| percentile(times, percent));
            writeln!(f, "  {end:38}{p50:9.1}{p99:9.1}{longest:9.1}{floor:9.1}{:13.2}", p99 / floor)?;
        }
        if !self.unaided_answers.is_empty() {
            let [p50, p99, longest] = [50, 99, 100].map(|percent| percentile(&self.unaided_answers, percent));
            writeln!(f, "  {:38}{p50:9.1}{p99:9.1}{longest:9.1}", "to the answer, without a donor")?;
        }
        writeln!(f, "\nthe floor, in ms, from the shortest times before the load")?;
        writeln!(
            f,
            "  payment  {payment:6.1} = {province:.1} to the leader and back + {majority:.1} to a majority and back + {sync:.1} for a sync"
        )?;
        if waits_for_dry_run {
            writeln!(f, "  forecast {forecast:6.1} = the same without a sync")?;
        }
        writeln!(
            f,
            "  The commit reaches the donor's province as soon as the result reaches the hospital's."
        )?;
        writeln!(f, "  Calls within a province count as nothing.")
    }

    fn write_probes(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { at_rest, under_load, .. } = self;
        writeln!(f, "{:40}{:>9}{:>9}{:>9}", "ms, each by itself", "idle p50", "p50", "p99")?;
        for (name, idle, loaded) in [
            ("to the leader and back", &at_rest.province_trips, &under_load.province_trips),
            ("to a majority and back", &at_rest.majority_trips, &under_load.majority_trips),
            ("a sync", &at_rest.syncs, &under_load.syncs),
            ("a linearizable read", &at_rest.reads, &under_load.reads),
        ] {
            let [p50, p99] = [50, 99].map(|percent| percentile(loaded, percent));
            writeln!(f, "  {name:38}{:9.1}{p50:9.1}{p99:9.1}", percentile(idle, 50))?;
        }
        Ok(())
    }

    fn write_processor_times(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let machine = std::thread::available_parallelism().map_or(1, usize::from);
        let total =
            (format!("all, of {machine} cores"), self.cores.iter().map(|(_, cores)| cores).sum::<f64>());
        writeln!(f, "{:40}{:>9}{:>18}", "processor time", "cores", "ms a settlement")?;
        for (kind, cores) in self.cores.iter().chain([&total]) {
            writeln!(f, "  {kind:38}{cores:9.2}{:18.2}", cores * 1e3 / self.plan.rate as f64)?;
        }
        Ok(())
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Plan { rate, seconds, .. } = self.plan;
        let hospitals = self.plan.hospitals();
        let families = self.plan.families();
        let route = match self.plan.route {
            Route::Platform => "by the platforms' own calls",
            Route::Gateway => "through gateways",
        };
        let delays = FOLLOWERS.map(|(_, delay)| delay.as_millis().to_string()).join(", ");
        writeln!(
            f,
            "\n{rate} settlements a second for {seconds} s {route}, at {hospitals} hospitals, for {families} families"
        )?;
        writeln!(f, "the followers are {delays} ms from the leader, one way\n")?;
        self.write_times(f)?;
        writeln!(f)?;
        self.write_probes(f)?;
        writeln!(f)?;
        self.write_processor_times(f)?;
        writeln!(f, "\n{} of {} settlements had aid", self.bookings.len(), rate * seconds)?;
        let per_entry = self.plan.aided_among(self.plan.settlements()) as f64 / self.entries as f64;
        writeln!(f, "a log entry had {per_entry:.1} payments on average")?;
        writeln!(f, "tills, ledger and books agree on {} yuan of aid, with the warm-up", yuan(self.aid))
    }
}
