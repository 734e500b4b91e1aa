//! A certificate authority for programs and users on this machine. It also generates their keys.

use super::local;
use crate::cli_error::{CliError, from_fault, from_issue_error};
use client::trust::Name;
use node::host::clock::time_of_day;
use node::host::fault::Fault;
use node::trust::issue::{self, Authority, DAY};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The days for which certificates are valid before and after today. The demo begins in the last month.
const VALID_DAYS: u32 = 365;

pub struct LocalAuthority {
    authority: Authority,
    /// Its own certificate.
    ca_file: PathBuf,
}

fn validity() -> Range<SystemTime> {
    time_of_day() - VALID_DAYS * DAY..time_of_day() + VALID_DAYS * DAY
}

impl LocalAuthority {
    /// Opens the authority in the subfolder `authority`, or creates it.
    pub fn open(parent: &Path) -> Result<LocalAuthority, CliError> {
        let folder = parent.join("authority");
        let ca_file = folder.join("ca.crt");
        let authority = match ca_file.exists() {
            true => Authority::open(&folder),
            false => Authority::create(&folder, "demo", validity()),
        };
        Ok(LocalAuthority { authority: authority.map_err(from_issue_error)?, ca_file })
    }

    /// Writes `FILE.key`, `FILE.crt` and `ca.crt` into a folder. `hosts` are the addresses of a server.
    pub fn issue(&self, folder: &Path, file: &str, names: &[Name], hosts: &[String]) -> Result<(), CliError> {
        issue::request(folder, file, &names[0]).map_err(from_issue_error)?;
        let key = issue::read_request_key(&folder.join(format!("{file}.csr"))).map_err(from_issue_error)?;
        let certificate = self.authority.issue(names, hosts, &key, validity()).map_err(from_issue_error)?;
        local::write(folder, &format!("{file}.crt"), &certificate)?;
        let copied = std::fs::copy(&self.ca_file, folder.join("ca.crt"));
        copied.map(drop).map_err(|error| from_fault(Fault::io("write file", folder, error)))
    }
}
