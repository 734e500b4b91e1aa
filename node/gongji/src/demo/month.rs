//! The demo's ledger begins in the last month, because only a month that is over can be closed.

use super::narrator::Narrator;
use crate::cli_error::{CliError, from_fault, from_testbed};
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{ClosePeriod, SetPolicy};
use country::{Family, Traffic, TrafficProfile, month_of};
use ledger::Policy;
use node::platform::clock::time_of_day;
use node::platform::fault::Fault;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use testbed::cluster::Cluster;
use testbed::history::History;
use testbed::setup::submit;

const DAY: Duration = Duration::from_secs(86_400);

/// The month before this one, and the clocks of the nodes while they show it.
pub struct LastMonth {
    /// The month, such as "2026-11".
    pub name: String,
    /// The demo's history, for calls of that month.
    pub history: History,
    /// The file from which nodes read the offset of their clocks.
    clock_file: PathBuf,
}

impl LastMonth {
    /// Sets the clocks back for nodes that start with these flags.
    pub fn begin(folder: &Path, flags: &mut Vec<String>, history: &History) -> Result<LastMonth, CliError> {
        let lag = clock_lag(time_of_day());
        let clock_file = folder.join("clock");
        let written = std::fs::write(&clock_file, format!("-{}", lag.as_millis()));
        written.map_err(|error| Fault::io("write file", &clock_file, error)).map_err(from_fault)?;
        flags.extend(["--clock-ahead".to_owned(), clock_file.display().to_string()]);
        let history = history.with_clock_lag(lag);
        Ok(LastMonth { name: month_of(history.now()), history, clock_file })
    }

    /// Sends as many requests as there are families.
    pub async fn pay(
        &self,
        cluster: &Cluster,
        families: &Arc<[Family]>,
        profile: &TrafficProfile,
        seed: u64,
    ) -> Result<(), CliError> {
        let mut traffic = Traffic::new(families.clone(), profile.clone(), !seed);
        let requests = families.iter().map(|_| traffic.next_request(self.history.now())).collect();
        submit(&cluster.client(0), Some(&self.history), requests, super::load::ALLOWED_REFUSALS)
            .await
            .map_err(from_testbed)?;
        Ok(())
    }

    /// Lets the rules of October 2026 begin a day later, which is before today.
    pub async fn announce_rules(&self, cluster: &Cluster) -> Result<(), CliError> {
        let effective = Some((self.history.now() + DAY).into());
        let policy = Some(node::wire::policy_to_proto(&Policy::OCTOBER_2026));
        let set = (Caller::National, Call::SetPolicy(SetPolicy { effective, policy }));
        submit(&cluster.client(0), Some(&self.history), vec![set], &[]).await.map_err(from_testbed)?;
        Ok(())
    }

    /// Brings the cluster to today, and closes the month.
    pub async fn close(
        &self,
        cluster: &mut Cluster,
        history: &History,
        narrator: &Narrator,
    ) -> Result<(), CliError> {
        // Running nodes would see their clocks jump one after the other, and take the first ones for skewed.
        cluster.kill_all();
        std::fs::remove_file(&self.clock_file)
            .map_err(|error| Fault::io("remove file", &self.clock_file, error))
            .map_err(from_fault)?;
        cluster.start_all().await.map_err(from_testbed)?;
        let month = &self.name;
        let close = (Caller::National, Call::ClosePeriod(ClosePeriod { month: month.clone() }));
        submit(&cluster.client(0), Some(history), vec![close], &[]).await.map_err(from_testbed)?;
        narrator.line(tr!(
            "all nodes start again with today's date, and the national agency closes {month}",
            month
        ));
        Ok(())
    }
}

/// The time by which the clocks are set back: to the last day but one of the last month, so that the
/// month does not end at the next midnight.
fn clock_lag(now: SystemTime) -> Duration {
    let mut lag = DAY;
    while month_of(now - lag) == month_of(now) {
        lag += DAY;
    }
    lag + DAY
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_any_hour_the_ledger_begins_in_the_last_month_with_a_day_left() {
        // Midnight in China on 1 December 2026.
        let december = SystemTime::UNIX_EPOCH + Duration::from_secs(1_796_054_400);
        for hour in 0..31 * 24 {
            let now = december + DAY / 24 * hour;
            let then = now - clock_lag(now);
            assert_eq!([month_of(then), month_of(then + DAY)], ["2026-11"; 2], "hour {hour}");
        }
    }
}
