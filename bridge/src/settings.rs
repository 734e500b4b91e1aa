//! The settings of the bridge: a TOML file.

use crate::error::{BridgeError, Exit, Result};
use serde::Deserialize;
use std::fmt::Display;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tracing_subscriber::filter::LevelFilter;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The province, by its two digits.
    pub province: u8,
    pub ledger: LedgerSettings,
    pub database: DatabaseSettings,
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

/// The protocol and the SQL of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Dialect {
    Postgresql,
    #[serde(alias = "mariadb")]
    Mysql,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DatabaseSettings {
    pub kind: Dialect,
    /// The name or address that the server's certificate must have.
    pub host: String,
    /// The default is the usual port of the kind.
    pub port: Option<u16>,
    pub name: String,
    pub user: String,
    pub password_file: Option<PathBuf>,
    /// The authorities that may have signed the server's certificate, as PEM.
    pub ca_file: Option<PathBuf>,
    /// True for a connection without TLS.
    #[serde(default)]
    pub plain: bool,
    /// The time limit of a connection attempt and of a statement.
    #[serde(default = "usual_timeout")]
    pub timeout_seconds: u64,
}

fn usual_timeout() -> u64 {
    10
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MonitorSettings {
    /// The address of `/metrics` and `/healthz`. Port 0 takes a free port.
    pub listen: SocketAddr,
    /// The health check fails if the bridge is further behind the ledger.
    pub lag_seconds: u64,
}

impl Default for MonitorSettings {
    fn default() -> MonitorSettings {
        MonitorSettings { listen: SocketAddr::from(([127, 0, 0, 1], 7705)), lag_seconds: 30 }
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct LogSettings {
    pub level: String,
    pub format: LogFormat,
}

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings { level: "info".into(), format: LogFormat::Text }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    Text,
    Json,
}

/// The error of a setting.
pub fn invalid_setting(problem: impl Display) -> BridgeError {
    BridgeError::new(Exit::Usage, problem).next("docs/bridge.md explains each setting")
}

/// Reads a text file. Windows saves texts with a byte order mark, which is left out.
pub fn read_text(path: &Path) -> Result<String> {
    let text = fs::read_to_string(path)
        .map_err(|why| invalid_setting(format!("cannot read {}: {why}", path.display())))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

impl Settings {
    /// Reads and checks a file. Paths in it count from its folder.
    pub fn read(path: &Path) -> Result<Settings> {
        let text = read_text(path)?;
        // The library's own text would quote the line, which may be a password in the wrong place.
        let mut settings: Settings = toml::from_str(&text).map_err(|problem| {
            let before = problem.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            invalid_setting(format!(
                "{} line {}: {}",
                path.display(),
                before.split('\n').count(),
                problem.message()
            ))
        })?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let database = &mut settings.database;
        let files = [&mut settings.ledger.certs, &mut database.password_file, &mut database.ca_file];
        for file in files.into_iter().flatten() {
            *file = folder.join(&*file);
        }
        match settings.problem() {
            Some(problem) => Err(invalid_setting(format!("{}: {problem}", path.display()))),
            None => Ok(settings),
        }
    }

    fn problem(&self) -> Option<&'static str> {
        let ledger = &self.ledger;
        let database = &self.database;
        let is_secured = ledger.nodes.iter().any(|node| !node.starts_with("http://"));
        let problems = [
            (!(11..=99).contains(&self.province), "province must have two digits, such as 32"),
            (ledger.nodes.is_empty(), "ledger.nodes needs at least one address"),
            (
                is_secured && ledger.certs.is_none(),
                "ledger.certs must name the folder of the province's certificate",
            ),
            (
                database.host.is_empty() || database.host.starts_with('/'),
                "database.host must be a name or an address",
            ),
            (
                !database.plain && database.ca_file.is_none(),
                "database.ca_file must name the authority of the database's certificate, unless database.plain is true",
            ),
            (
                database.plain && database.ca_file.is_some(),
                "database.plain and database.ca_file exclude each other",
            ),
            (
                !(1..=3_600).contains(&database.timeout_seconds),
                "database.timeout_seconds must be from 1 to 3600",
            ),
            (
                !(10..=86_400).contains(&self.monitor.lag_seconds),
                "monitor.lag_seconds must be from 10 to 86400",
            ),
            (self.log.level.parse::<LevelFilter>().is_err(), "log.level must be error, warn, info or debug"),
        ];
        problems.into_iter().find_map(|(is_wrong, problem)| is_wrong.then_some(problem))
    }
}

impl DatabaseSettings {
    pub fn port(&self) -> u16 {
        self.port.unwrap_or(match self.kind {
            Dialect::Postgresql => 5432,
            Dialect::Mysql => 3306,
        })
    }

    pub fn timeout(&self) -> Duration {
        Duration::from_secs(self.timeout_seconds)
    }

    /// Reads the password. Each connection does, so a new password needs no restart.
    pub fn password(&self) -> Result<Option<String>> {
        let Some(path) = &self.password_file else { return Ok(None) };
        let text = read_text(path)?;
        if fs::metadata(path).is_ok_and(|file| file.permissions().mode() & 0o007 != 0) {
            let problem = BridgeError::new(Exit::Usage, format!("everybody may read {}", path.display()));
            return Err(problem.next(format!("chmod o= {}", path.display())));
        }
        match text.trim_end_matches(['\r', '\n']) {
            "" => Err(invalid_setting(format!("{} is empty", path.display()))),
            password => Ok(Some(password.to_owned())),
        }
    }
}
