//! The demo's ledger begins in the last month, because only a month that is over can be closed.

use super::roles::{JIANGSU, SUZHOU, ZHENGZHOU};
use crate::cli_error::{CliError, from_fault, from_testbed};
use client::Caller;
use client::v1::transaction::Call;
use client::v1::{SetAccountKeeping, SetPolicy};
use ledger::Policy;
use node::host::clock::time_of_day;
use node::host::fault::Fault;
use proto::provinces::Province;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use testbed::cluster::Cluster;
use testbed::history::History;
use testbed::setup::{create_families, register, submit};
use workload::{Family, Plan, Request, hospital, month_of, settle};

/// The number of families all over the country.
const FAMILIES: usize = 360;
/// The number of further families in Suzhou and Zhengzhou, so that the two owe each other money with any
/// number of provinces.
const STORY_AREA_FAMILIES: usize = 40;
/// The first balance of each donor's account, the first quota of each relation, and the largest bill, in fen.
const CREDIT_FEN: u64 = 1_000 * 100;
const QUOTA_FEN: u64 = 400 * 100;
const MAX_BILL_FEN: u64 = 120 * 100;
const DAY: Duration = Duration::from_secs(86_400);

/// The previous month, which the demo simulates by setting the nodes' clocks back.
pub struct LastMonth {
    /// The month, such as "2026-11".
    pub name: String,
    /// The demo's history, for calls of that month.
    history: History,
    /// The file from which nodes read the offset of their clocks.
    clock_file: PathBuf,
}

impl LastMonth {
    /// Adds the flags that start nodes with their clocks set back to last month.
    pub fn begin(folder: &Path, flags: &mut Vec<String>, history: &History) -> Result<LastMonth, CliError> {
        let lag = clock_lag(time_of_day());
        let clock_file = folder.join("clock");
        let written = std::fs::write(&clock_file, format!("-{}", lag.as_millis()));
        written.map_err(|error| Fault::io("write file", &clock_file, error)).map_err(from_fault)?;
        flags.extend(["--clock-ahead".to_owned(), clock_file.display().to_string()]);
        let history = history.with_clock_lag(lag);
        Ok(LastMonth { name: month_of(history.now()), history, clock_file })
    }

    /// Lets families join and pay a bill each. Then it brings the cluster to today, and returns the families.
    pub async fn simulate(
        &self,
        cluster: &mut Cluster,
        provinces: &[Province],
        seed: u64,
    ) -> Result<Arc<[Family]>, CliError> {
        let families = self.populate(cluster, provinces, seed).await.map_err(from_testbed)?;
        // Stop all nodes first. Running nodes would see their clocks jump one by one, and treat the first
        // ones as skewed.
        cluster.kill_all();
        std::fs::remove_file(&self.clock_file)
            .map_err(|error| Fault::io("remove file", &self.clock_file, error))
            .map_err(from_fault)?;
        cluster.start_all().await.map_err(from_testbed)?;
        Ok(families.into())
    }

    async fn populate(
        &self,
        cluster: &Cluster,
        provinces: &[Province],
        seed: u64,
    ) -> Result<Vec<Family>, testbed::Error> {
        let client = cluster.client(0);
        let history = Some(&self.history);
        let areas: Vec<&str> = provinces.iter().map(|province| province.area).collect();
        register(&client, history, &areas).await?;

        let plan = Plan {
            areas,
            families: FAMILIES,
            credit: CREDIT_FEN,
            quota: QUOTA_FEN,
            account_ratio: 0.0,
            seed,
        };
        let mut families = create_families(&client, history, &plan).await?.to_vec();
        let plan =
            Plan { areas: vec![SUZHOU, ZHENGZHOU], families: STORY_AREA_FAMILIES, seed: !seed, ..plan };
        families.extend_from_slice(&create_families(&client, history, &plan).await?);

        let mut rng = SmallRng::seed_from_u64(seed);
        let pay = |family: &Family| {
            settle(&family.beneficiary, &hospital(family.area), rng.random_range(1..=MAX_BILL_FEN))
        };
        submit(
            &client,
            history,
            families.iter().map(pay).chain(self.scheduled_setting_requests()).collect(),
            &[],
        )
        .await?;
        Ok(families)
    }

    /// The requests that, one day later (still before today), put the rules of October 2026 in force and make
    /// Jiangsu's accounts externally held.
    fn scheduled_setting_requests(&self) -> [Request; 2] {
        let effective = Some((self.history.now() + DAY).into());
        let policy = Some(node::wire::policy_to_proto(&Policy::OCTOBER_2026));
        let keeping = SetAccountKeeping {
            province: JIANGSU.into(),
            effective,
            outside: true,
            application_seconds: None,
        };
        [
            (Caller::National, Call::SetPolicy(SetPolicy { effective, policy })),
            (Caller::province(JIANGSU), Call::SetAccountKeeping(keeping)),
        ]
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
