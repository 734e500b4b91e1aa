//! The table `[database]` of the settings, for a book with stored procedures.

use super::{DEFAULT_TIMEOUT, invalid_setting, read_text};
use crate::error::{BridgeError, Exit, Result};
use program::settings::value;
use proto::text;
use serde::Deserialize;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

/// The bits of a file's mode that give rights to all users.
const WORLD_ACCESS_BITS: u32 = 0o007;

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
    /// The timeout of a connection attempt and of a statement.
    #[serde(default, deserialize_with = "value::deserialize_duration")]
    pub timeout: Option<Duration>,
}

impl DatabaseSettings {
    pub fn port(&self) -> u16 {
        self.port.unwrap_or(match self.kind {
            Dialect::Postgresql => 5432,
            Dialect::Mysql => 3306,
        })
    }

    pub fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(DEFAULT_TIMEOUT)
    }

    /// Reads the password. Each connection does, so a new password needs no restart.
    pub fn password(&self) -> Result<Option<String>> {
        let Some(path) = &self.password_file else { return Ok(None) };
        let text = read_text(path)?;
        if fs::metadata(path).is_ok_and(|file| file.permissions().mode() & WORLD_ACCESS_BITS != 0) {
            let error = BridgeError::new(Exit::Usage, text!("everybody may read {}", path.display()));
            return Err(error.next(format!("chmod o= {}", path.display())));
        }
        match text.trim_end_matches(['\r', '\n']) {
            "" => Err(invalid_setting(text!("{} is empty", path.display()))),
            password => Ok(Some(password.to_owned())),
        }
    }
}
