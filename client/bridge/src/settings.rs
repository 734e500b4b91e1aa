//! The settings of the bridge: a TOML file.

mod book;
mod database;

pub use book::BookSettings;
pub use database::{DatabaseSettings, Dialect};

use crate::error::{BridgeError, Exit, Result};
use program::CliError;
use program::log::{LevelFilter, LogSettings, Targets, parse_filter};
use program::settings::{SettingsFile, invalid_value, value};
use program::tr;
use proto::{Text, text};
use serde::Deserialize;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

const CHECK_COMMAND: &str = "gongji-bridge check --config";
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);
const TIMEOUT_RANGE: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(3_600);
const DEFAULT_MAX_LAG: Duration = Duration::from_secs(30);
const MAX_LAG_RANGE: RangeInclusive<Duration> = Duration::from_secs(10)..=Duration::from_secs(86_400);
/// The crates whose events are logged. Libraries stay silent, because the drivers would log the parameters of
/// statements.
const LOGGED_CRATES: [&str; 3] = ["bridge", "gongji_bridge", "program"];

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The province, by its two digits.
    pub province: u8,
    pub ledger: LedgerSettings,
    /// A book by HTTP. Exactly one of `book` and `database` is there.
    pub book: Option<BookSettings>,
    /// A book with stored procedures.
    pub database: Option<DatabaseSettings>,
    #[serde(default)]
    pub monitor: MonitorSettings,
    #[serde(default)]
    pub log: LogSettings,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LedgerSettings {
    /// The addresses of nodes.
    pub nodes: Vec<String>,
    /// The folder with the province's certificate. Only nodes without certificates need none.
    pub certs: Option<PathBuf>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MonitorSettings {
    /// The address of `/metrics`, `/livez` and `/readyz`. Port 0 takes a free port.
    pub listen: SocketAddr,
    /// The bridge is not ready while its lag behind the ledger is longer.
    #[serde(deserialize_with = "value::deserialize_duration")]
    pub max_lag: Option<Duration>,
}

impl Default for MonitorSettings {
    fn default() -> MonitorSettings {
        MonitorSettings { listen: SocketAddr::from(([127, 0, 0, 1], 7705)), max_lag: None }
    }
}

impl MonitorSettings {
    pub fn max_lag(&self) -> Duration {
        self.max_lag.unwrap_or(DEFAULT_MAX_LAG)
    }
}

/// The error for a file that the settings name.
pub fn invalid_setting(what: Text) -> BridgeError {
    BridgeError::new(Exit::Usage, what).next(text!("docs/province/bridge.md explains each setting"))
}

/// Reads a file that the settings name.
pub fn read_text(path: &Path) -> Result<String> {
    program::text::read_unicode(path)
        .map_err(|error| invalid_setting(text!("cannot read {}", path.display())).because(error))
}

fn database_problem(database: &DatabaseSettings) -> Option<String> {
    Some(if database.host.is_empty() || database.host.starts_with('/') {
        tr!("database.host must be a name or an address")
    } else if !database.plain && database.ca_file.is_none() {
        tr!(
            "database.ca_file must name the authority of the database's certificate, unless database.plain is true"
        )
    } else if database.plain && database.ca_file.is_some() {
        tr!("database.plain and database.ca_file exclude each other")
    } else if !TIMEOUT_RANGE.contains(&database.timeout()) {
        tr!("database.timeout must be from 1 to 3600 seconds")
    } else {
        return None;
    })
}

impl Settings {
    /// Reads and checks a file. Relative paths in it count from its folder.
    pub fn read(path: &Path) -> std::result::Result<Settings, CliError> {
        let mut settings: Settings = SettingsFile::read(path, CHECK_COMMAND)?.parse()?;
        settings.check().map_err(|error| error.because(tr!("given by {}", path.display())))?;

        let folder = path.parent().unwrap_or(Path::new(""));
        let mut files = vec![&mut settings.ledger.certs];
        if let Some(book) = &mut settings.book {
            book.store = folder.join(&book.store);
            files.extend([&mut book.ca_file, &mut book.cert_file, &mut book.key_file]);
        }
        if let Some(database) = &mut settings.database {
            files.extend([&mut database.password_file, &mut database.ca_file]);
        }
        for file in files.into_iter().flatten() {
            *file = folder.join(&*file);
        }
        Ok(settings)
    }

    fn check(&self) -> std::result::Result<(), CliError> {
        let Settings { ledger, book, database, monitor, log, .. } = self;
        let needs_certificate = ledger.nodes.iter().any(|node| !node.starts_with("http://"));
        let error = if !(11..=99).contains(&self.province) {
            CliError::usage(tr!("province must have two digits, such as 32"))
        } else if ledger.nodes.is_empty() {
            CliError::usage(tr!("ledger.nodes needs at least one address"))
        } else if needs_certificate && ledger.certs.is_none() {
            CliError::usage(tr!("ledger.certs must name the folder of the province's certificate"))
        } else if book.is_some() == database.is_some() {
            CliError::usage(tr!("the settings need either [book] or [database]"))
        } else if let Some(problem) = book.as_ref().and_then(BookSettings::problem) {
            CliError::usage(problem)
        } else if let Some(problem) = database.as_ref().and_then(database_problem) {
            CliError::usage(problem)
        } else if !MAX_LAG_RANGE.contains(&monitor.max_lag()) {
            CliError::usage(tr!("monitor.max_lag must be from 10 to 86400 seconds"))
        } else if let Err(what) = parse_filter(&log.level) {
            invalid_value("log.level", &log.level, what)
        } else {
            return Ok(());
        };
        Err(error.next(tr!("docs/province/bridge.md explains each setting")))
    }

    /// The filter of `log.level`, which [`Settings::read`] has checked, for the bridge's own crates. Errors
    /// always pass it.
    pub fn log_filter(&self) -> Targets {
        let wanted = parse_filter(&self.log.level).unwrap_or_default();
        let default_level = wanted.default_level().unwrap_or(LevelFilter::ERROR);
        let mut filter = Targets::new()
            .with_targets(LOGGED_CRATES.map(|name| (name, default_level.max(LevelFilter::ERROR))));
        for (module, level) in wanted {
            if LOGGED_CRATES.iter().any(|name| module.starts_with(name)) {
                filter = filter.with_target(module, level.max(LevelFilter::ERROR));
            }
        }
        filter
    }
}
