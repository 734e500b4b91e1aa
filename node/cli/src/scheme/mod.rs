//! `gongji scheme`: prints the published areas and rules of the scheme, and the terms of areas from a
//! file, as transactions.
//!
//! The output is input for `gongji submit`. Only [`start`] and [`key`] send anything, so an operator can read
//! and change the lines first. Effective dates must not be in the past, so the operator chooses them.

pub mod key;
pub mod start;
pub mod tariffs;
mod terms;

use crate::cli_error::{CliError, Exit};
use crate::json;
use anyhow::Result;
use clap::ValueEnum;
use ledger::{Policy, Stamp};
use node::host::clock;
use proto::provinces::{PROVINCES, areas};
use serde_json::{Value, json};
use spreadsheet::read_file;
use spreadsheet::text::parse_day;
use std::io::{self, Write};
use std::path::PathBuf;

/// The provinces with open areas on 4 February 2025. There were 117 areas in all. The complete
/// lists were published only for Hebei, Henan, Anhui, Tibet, Sichuan and Hubei, where all areas
/// were open. For the other eight provinces, all areas are printed.
const FEBRUARY_2025_PROVINCES: [u64; 14] = [13, 15, 31, 32, 34, 37, 41, 42, 44, 50, 51, 52, 54, 62];

/// The provinces known to be in the pilot of December 2024. It had 31 areas in 9 provinces, and their list
/// was never published.
const PILOT_2024_PROVINCES: [u64; 5] = [13, 32, 34, 37, 41];
/// The two pilot areas known outside those provinces: Linxia and Gannan in Gansu.
const PILOT_2024_AREAS: [&str; 2] = ["622900", "623000"];

const SOON_DELAY_MS: u64 = 60_000;
/// The delay that `--from now` means, which suffices for a pipe.
const NOW_DELAY_MS: u64 = 10_000;

/// The commands of `gongji scheme`.
#[derive(Debug, clap::Subcommand)]
pub enum SchemeCommand {
    /// Starts the scheme in a new ledger, or for further provinces: the key's fingerprint, open areas, and
    /// externally held accounts
    Start(start::StartArgs),
    /// Records the fingerprint of the pseudonymisation key, so that programs refuse any other key
    Key(key::KeyArgs),
    /// Registers pooling areas. The list has one area per prefecture: change it where a province
    /// pools otherwise
    Areas {
        #[command(flatten)]
        only: Provinces,
    },
    /// Opens areas for cross-province aid from a date on
    Openings {
        /// The stage of the rollout
        #[arg(value_enum)]
        stage: Stage,
        #[command(flatten)]
        only: Provinces,
        /// The date from which the areas are open (+08:00). Today, or soon, means in one minute, and now in
        /// ten seconds
        #[arg(long, value_name = "YYYY-MM-DD", value_parser = date_or_soon)]
        from: String,
    },
    /// Sets the rules of the scheme from a date on
    Policy {
        /// The stage of the rollout
        #[arg(value_enum)]
        stage: PolicyStage,
        /// The date from which the rules are in force (+08:00). Today, or soon, means in one minute, and now
        /// in ten seconds
        #[arg(long, value_name = "YYYY-MM-DD", value_parser = date_or_soon)]
        from: String,
    },
    /// Says from a date on who keeps the accounts of a province
    Keeping {
        /// The keeper: outside for the province's own book, or ledger
        #[arg(value_enum)]
        keeper: AccountKeeper,
        /// The province, by its two digits
        #[arg(long, value_name = "NN", value_parser = crate::remote::scope::province)]
        province: String,
        /// The date from which this is in force (+08:00). Today, or soon, means in one minute, and now in ten
        /// seconds
        #[arg(long, value_name = "YYYY-MM-DD", value_parser = date_or_soon)]
        from: String,
        /// The seconds after which an application for quota lapses [default: unchanged, at first 600]
        #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..=86_400))]
        application_seconds: Option<u32>,
    },
    /// Sets the terms for quotas in areas, from a csv file
    #[command(after_help = TERMS_HELP)]
    Terms {
        /// The file, with a row for each area
        #[arg(value_name = "CSV")]
        file: PathBuf,
    },
}

const TERMS_HELP: &str = "\
The file needs all these columns, in any order. An empty cell takes the default.
  area       the pooling area, by its six digits
  from       the date from which the terms are in force (+08:00). Today means in one minute
  floor      the amount in yuan that a donor's account must keep when a quota is set
  here       yes if quotas pay for the area's insured at its own institutions (the default)
  elsewhere  yes if quotas pay for them in other areas (the default)
  premiums   yes if quotas pay their premiums (the default)
  late       yes if the unused quota of an ended relation returns at the end of the next month; no is the default";

/// The provinces whose areas are printed.
#[derive(Debug, clap::Args)]
pub struct Provinces {
    /// Only these provinces, by their two digits; repeat it, or separate them by commas
    #[arg(long = "province", value_name = "NN", value_delimiter = ',')]
    provinces: Vec<u64>,
}

impl Provinces {
    /// The areas of these provinces, or all.
    fn areas(&self) -> Result<impl Iterator<Item = &'static str>, CliError> {
        let is_known = |code: &u64| PROVINCES.iter().any(|province| province.code == *code);
        if let Some(unknown) = self.provinces.iter().find(|code| !is_known(code)) {
            let error = CliError::usage(tr!("no province has the code {unknown}", unknown));
            return Err(error.next("gongji scheme areas"));
        }
        let is_wanted =
            |area: &&str| self.provinces.is_empty() || self.provinces.contains(&province_of(area));
        Ok(areas().map(|(area, _)| area).filter(is_wanted))
    }
}

/// The keeper of a province's accounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum AccountKeeper {
    Outside,
    Ledger,
}

/// A stage of the rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Stage {
    /// The pilot of December 2024: the provinces that were named, as an example
    #[value(name = "2024-12")]
    Pilot,
    /// 4 February 2025: 14 provinces
    #[value(name = "2025-02")]
    February2025,
    /// 2026: all provinces
    #[value(name = "2026")]
    Nation,
}

/// A stage of the published rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum PolicyStage {
    /// The pilot of the wallet: offers wait until 06:00, at most three a day and 2,000.00 each, and
    /// none from 22:00 to 06:00
    #[value(name = "2024-12")]
    Pilot,
    /// January 2026: no limits and no closed hours
    #[value(name = "2026-01")]
    Nation,
    /// The second wallet, since 16 October 2026: a donor binds a relative alone, and quotas can only
    /// be raised
    #[value(name = "2026-10")]
    SecondWallet,
}

/// Prints the transactions.
pub fn run(command: SchemeCommand) -> Result<Exit> {
    let transactions: Vec<Value> = match command {
        SchemeCommand::Start(args) => return crate::cli::block_on(start::run(&args)),
        SchemeCommand::Key(args) => return crate::cli::block_on(key::run(&args)),
        SchemeCommand::Areas { only } => {
            only.areas()?.map(|area| national("register_area", &json!({ "area": area }))).collect()
        }
        SchemeCommand::Openings { stage, only, from } => {
            let open = only.areas()?.filter(|area| stage.opens(area));
            open.map(|area| national("set_area_open", &json!({ "area": area, "from": from }))).collect()
        }
        SchemeCommand::Policy { stage, from } => {
            let policy = json::to_json_with_defaults(&node::wire::policy_to_proto(&match stage {
                PolicyStage::Pilot => Policy::PILOT_2024,
                PolicyStage::Nation => Policy::NATIONAL_2026,
                PolicyStage::SecondWallet => Policy::OCTOBER_2026,
            }));
            vec![national("set_policy", &json!({ "effective": from, "policy": policy }))]
        }
        SchemeCommand::Keeping { keeper, province, from, application_seconds } => {
            let outside = keeper == AccountKeeper::Outside;
            let mut body = json!({ "province": province, "effective": from, "outside": outside });
            if let Some(seconds) = application_seconds {
                body["application_seconds"] = json!(seconds);
            }
            vec![json!({ "caller": { "province": province }, "set_account_keeping": body })]
        }
        SchemeCommand::Terms { file } => read_file(&file, terms::transactions)?,
    };
    let mut out = io::stdout().lock();
    for line in transactions {
        writeln!(out, "{line}")?;
    }
    Ok(Exit::Done)
}

impl Stage {
    /// True if an area was open at this stage.
    pub fn opens(self, area: &str) -> bool {
        match self {
            Stage::Pilot => {
                PILOT_2024_PROVINCES.contains(&province_of(area)) || PILOT_2024_AREAS.contains(&area)
            }
            Stage::February2025 => FEBRUARY_2025_PROVINCES.contains(&province_of(area)),
            Stage::Nation => true,
        }
    }
}

fn province_of(area: &str) -> u64 {
    area[..2].parse().unwrap_or_default()
}

/// A transaction of the national agency. `gongji submit` adds the request id.
fn national(call: &str, body: &Value) -> Value {
    json!({ "caller": { "national": {} }, call: body })
}

/// The moment from which a setting for this day is in force.
fn effective_time(date: &str) -> String {
    effective_time_as_of(date, clock::now())
}

/// The beginning of a day in the scheme's time zone. The ledger refuses a moment in the past, so today begins
/// soon.
fn effective_time_as_of(date: &str, now: Stamp) -> String {
    if date == node::wire::format_day(now.day()) { soon(now) } else { format!("{date}T00:00:00+08:00") }
}

/// A moment that leaves the time to submit a line.
fn soon(now: Stamp) -> String {
    node::wire::stamp_to_proto(now.plus_ms(SOON_DELAY_MS)).to_string()
}

fn date(text: &str) -> Result<String, String> {
    parse_day(text).ok_or_else(|| tr!("is not a date like 2026-12-01"))
}

/// Parses a date (as the start of that day), "now" or "soon" into a timestamp.
pub fn date_or_soon(text: &str) -> Result<String, String> {
    match text {
        "now" => Ok(node::wire::stamp_to_proto(clock::now().plus_ms(NOW_DELAY_MS)).to_string()),
        "soon" => Ok(soon(clock::now())),
        text => date(text).map(|date| effective_time(&date)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::provinces::{area_name, node_label};

    #[test]
    fn every_area_is_of_a_province_once_and_every_province_has_one() {
        let codes: Vec<&str> = areas().map(|(code, _)| code).collect();
        assert!(codes.is_sorted_by(|a, b| a < b), "by code, each once");
        for code in &codes {
            let code: u32 = code.parse().expect("six digits");
            assert!(ledger::Area::new(code).is_some(), "{code}");
        }
        assert!(PROVINCES.len() == 32 && PROVINCES.windows(2).all(|two| two[0].code < two[1].code));
        for province in PROVINCES {
            assert_eq!(province_of(province.area), province.code);
            assert!(codes.iter().any(|code| province_of(code) == province.code), "{province:?}");
            assert!(codes.contains(&province.area), "{province:?}");
        }
        assert_eq!(area_name("320500"), Some("苏州"));
        assert_eq!(node_label(32_000_001), "32000001 江苏");
        assert_eq!(codes.len(), 344);
    }

    #[test]
    fn stages_open_more_and_more() {
        let count = |stage: Stage| areas().filter(|(area, _)| stage.opens(area)).count();
        assert_eq!(
            (count(Stage::Pilot), count(Stage::February2025), count(Stage::Nation)),
            (11 + 13 + 16 + 16 + 18 + 2, 177, 344)
        );
    }

    #[test]
    fn today_begins_in_a_minute() {
        // 07:00 on 2 January 1970 in Beijing.
        let now = Stamp(23 * 3_600_000);
        assert_eq!(effective_time_as_of("1970-01-02", now), "1970-01-01T23:01:00Z");
        assert_eq!(effective_time_as_of("1970-01-03", now), "1970-01-03T00:00:00+08:00");
    }

    #[test]
    fn a_date_is_a_day_of_the_calendar() {
        assert_eq!(date("2026-12-01"), Ok("2026-12-01".to_owned()));
        for wrong in
            ["", "2026-02-29", "2026-13-01", "1/2/2026", "26-1-1", "2026-12-01T00:00:00Z", "+026-12-01"]
        {
            assert!(date(wrong).is_err(), "{wrong}");
        }
    }
}
