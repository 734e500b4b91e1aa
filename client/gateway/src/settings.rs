//! Settings of the gateway: a TOML file.

use crate::message::{Charset, Quirks};
use crate::signature::{FAMILIES, Family, Key};
use axum::http::Uri;
use identity::PersonKey;
use program::CliError;
use program::log::LogSettings;
use program::monitor::MonitorSettings;
use program::settings::{SettingsFile, value};
use program::tr;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

const CHECK_COMMAND: &str = "gongji gateway --check --config";
pub(crate) const MIB: u64 = 1 << 20;
const DEFAULT_MAX_REQUEST_BYTES: u64 = 64 * MIB;

/// The settings of the gateway.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// `address:port` for hospitals. Port 0 takes a free port.
    pub listen: SocketAddr,
    /// The address of the platform. Without it, the gateway is a sandbox.
    pub upstream: Option<String>,
    /// The authorities of the platform's certificate, if its address begins with `https://`.
    pub upstream_ca_file: Option<PathBuf>,
    /// The gateway's certificate for hospitals, and those of its authorities. With it, they must use TLS.
    pub tls_cert_file: Option<PathBuf>,
    /// The key of this certificate.
    pub tls_key_file: Option<PathBuf>,
    /// True if a proxy encrypts the connections that leave this machine, so that the gateway may do without
    /// TLS.
    pub plain: bool,
    /// True if messages of institutions without a section go to the platform, without aid.
    pub pass_unlisted: bool,
    /// The `setl_id` of each settlement whose aid the ledger has lost and not marked as lost. Their
    /// cancellations are refused.
    pub hold_cancellations: Vec<String>,
    /// Further words with which the platform refuses to cancel a settlement that is cancelled already.
    pub already_cancelled: Vec<String>,
    /// The limit of a request's size in bytes. Files with the payments of a month are the largest requests.
    #[serde(deserialize_with = "value::deserialize_size")]
    pub max_request_size: Option<u64>,
    /// The limit of requests in progress.
    pub max_requests: u32,
    /// The limit of connections of hospitals.
    pub max_connections: u32,
    /// The file with the national key of persons.
    pub person_key_file: Option<PathBuf>,
    /// The institutions by their codes. Without any, the gateway listens on this machine only.
    pub institution: BTreeMap<String, InstitutionSettings>,
    /// The section `[monitor]`. Without its port, the one for hospitals shows the metrics.
    pub monitor: MonitorSettings,
    /// The section `[log]`.
    pub log: LogSettings,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            listen: SocketAddr::from(([127, 0, 0, 1], 7704)),
            upstream: None,
            upstream_ca_file: None,
            tls_cert_file: None,
            tls_key_file: None,
            plain: false,
            pass_unlisted: false,
            hold_cancellations: Vec::new(),
            already_cancelled: Vec::new(),
            max_request_size: None,
            max_requests: 2_000,
            max_connections: 20_000,
            person_key_file: None,
            institution: BTreeMap::new(),
            monitor: MonitorSettings::default(),
            log: LogSettings::default(),
        }
    }
}

/// The settings of an institution.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InstitutionSettings {
    /// `tif`, `csb`, `x-ca` or `none`.
    signature: String,
    /// The name of the key, if it is not the institution's code.
    key: Option<String>,
    /// The file with the secret.
    secret_file: Option<PathBuf>,
    /// The file with a second secret, which is accepted while the institution changes to the first.
    old_secret_file: Option<PathBuf>,
    /// True if `infcode` is a text instead of a number.
    #[serde(default)]
    infcode_as_text: bool,
    /// True if answers are in GBK instead of UTF-8.
    #[serde(default)]
    gbk: bool,
    /// True if the program adds `acct_pay` and `acct_mulaid_pay`. False if the aid is a part of `acct_pay`.
    #[serde(default)]
    aid_beside_account: bool,
    /// True if `stmt_rslt` is `0` instead of `000000`.
    #[serde(default)]
    stmt_rslt_as_digit: bool,
    /// False if the platform checks `input` against `cainfo`. The default is true.
    input_unsigned: Option<bool>,
}

/// An institution that may send requests, with one of its secrets.
#[derive(Clone)]
pub(crate) struct ListedInstitution {
    /// None if its requests are not signed.
    pub signing: Option<Signing>,
    pub quirks: Quirks,
}

/// The way in which an institution signs its requests.
#[derive(Clone)]
pub(crate) struct Signing {
    pub family: &'static dyn Family,
    pub key: Key,
}

impl Settings {
    /// Reads a settings file. Relative paths in it count from the working directory.
    ///
    /// # Errors
    /// It cannot be read, is not TOML, or has a wrong key or value. The error names the line.
    pub fn read(path: &Path) -> Result<Settings, CliError> {
        SettingsFile::read(path, CHECK_COMMAND)?.parse()
    }

    /// Parses the text of a settings file.
    ///
    /// # Errors
    /// Those of [`Settings::read`].
    pub fn parse(text: &str) -> Result<Settings, CliError> {
        SettingsFile { name: "gateway.toml".into(), text: text.into(), check_command: CHECK_COMMAND }.parse()
    }

    /// The address of the port for monitoring, if there is one.
    pub fn monitor_address(&self) -> Option<SocketAddr> {
        self.monitor.listen
    }

    pub(crate) fn max_request_bytes(&self) -> u64 {
        self.max_request_size.unwrap_or(DEFAULT_MAX_REQUEST_BYTES)
    }

    /// Checks that the settings fit each other.
    pub(crate) fn check(&self) -> Result<(), CliError> {
        self.check_upstream()?;
        if self.tls_cert_file.is_some() != self.tls_key_file.is_some() {
            return Err(invalid(tr!("set both tls_cert_file and tls_key_file, or neither")));
        }
        self.check_encryption()?;
        if self.hold_cancellations.iter().any(|held| held == "*") {
            return Err(CliError::usage(tr!("hold_cancellations takes single bills only"))
                .because(tr!("after a restore, the ledger tells the gateway which cancellations to hold"))
                .next(tr!("remove \"*\" from hold_cancellations")));
        }
        if self.already_cancelled.iter().any(|phrase| phrase.trim().is_empty()) {
            return Err(invalid(tr!("already_cancelled has an empty text, which every refusal contains")));
        }
        match self.limits().into_iter().find(|(_, limit)| *limit == 0) {
            Some((name, _)) => Err(invalid(tr!("{} must be at least 1", name))),
            None => Ok(()),
        }
    }

    fn check_upstream(&self) -> Result<(), CliError> {
        let is_https = match &self.upstream {
            None if self.pass_unlisted => return Err(invalid(tr!("pass_unlisted needs upstream"))),
            None => false,
            Some(address) => match address.parse::<Uri>().unwrap_or_default().scheme_str() {
                Some("http") => false,
                Some("https") => true,
                _ => return Err(invalid(tr!("upstream must begin with http:// or https://"))),
            },
        };
        match (is_https, &self.upstream_ca_file) {
            (true, None) => Err(invalid(tr!("{} needs upstream_ca_file", "https://"))),
            (false, Some(_)) => Err(invalid(tr!("upstream_ca_file needs an upstream with https://"))),
            _ => Ok(()),
        }
    }

    /// Messages have names and identity numbers, so they leave this machine only by TLS or through a declared
    /// proxy.
    fn check_encryption(&self) -> Result<(), CliError> {
        if self.plain {
            return Ok(());
        }
        if self.tls_cert_file.is_none() && !self.listen.ip().is_loopback() {
            return Err(CliError::usage(tr!(
                "hospitals would send identity numbers to {} without TLS",
                self.listen
            ))
            .next(tr!(
                "set tls_cert_file and tls_key_file; behind a proxy that does TLS, set plain = true"
            )));
        }
        let upstream = self.upstream.as_ref().and_then(|address| address.parse::<Uri>().ok());
        match upstream.filter(|upstream| upstream.scheme_str() == Some("http")).as_ref().and_then(Uri::host) {
            Some(host) if !is_this_machine(host) => Err(CliError::usage(tr!(
                "the gateway would send identity numbers to {host} without TLS",
                host
            ))
            .next(tr!(
                "begin upstream with https://; if a proxy or a tunnel encrypts the line, set plain = true"
            ))),
            _ => Ok(()),
        }
    }

    fn limits(&self) -> [(&'static str, u64); 3] {
        [
            ("max_request_size", self.max_request_bytes()),
            ("max_requests", self.max_requests.into()),
            ("max_connections", self.max_connections.into()),
        ]
    }

    /// The name of the first changed setting that takes effect only after a restart.
    pub(crate) fn needs_restart(&self, new: &Settings) -> Option<&'static str> {
        let mut changes = vec![
            ("listen", self.listen != new.listen),
            ("upstream", self.upstream != new.upstream),
            ("monitor.listen", self.monitor_address() != new.monitor_address()),
            ("person_key_file", self.person_key_file != new.person_key_file),
            ("TLS on or off", self.tls_cert_file.is_some() != new.tls_cert_file.is_some()),
            ("[log]", self.log != new.log),
        ];
        for ((_, old_limit), (name, new_limit)) in self.limits().into_iter().zip(new.limits()) {
            changes.push((name, old_limit != new_limit));
        }
        changes.into_iter().find(|(_, has_changed)| *has_changed).map(|(name, _)| name)
    }

    /// Reads the key for persons. A sandbox needs none.
    pub(crate) fn person_key(&self) -> Result<PersonKey, CliError> {
        let Some(path) = &self.person_key_file else {
            return Err(invalid(tr!("upstream needs person_key_file")));
        };
        read_secret(path).map(PersonKey::new)
    }

    /// Reads the keys of the institutions. Each institution is there once for each of its secrets.
    pub(crate) fn members(&self) -> Result<BTreeMap<String, Vec<ListedInstitution>>, CliError> {
        let is_local = self.listen.ip().is_loopback();
        if self.institution.is_empty() && !is_local {
            return Err(invalid(tr!(
                "a gateway without [institution.CODE] sections accepts everybody, so it listens on 127.0.0.1 only"
            )));
        }
        let mut members = BTreeMap::new();
        for (code, institution) in &self.institution {
            members.insert(code.clone(), institution.members(code, is_local)?);
        }
        Ok(members)
    }
}

impl InstitutionSettings {
    /// Reads the secrets, and returns a member for each. `is_local` is true if the gateway listens on this
    /// machine only.
    fn members(&self, code: &str, is_local: bool) -> Result<Vec<ListedInstitution>, CliError> {
        let section = format!("institution.{code}");
        let quirks = Quirks {
            infcode_as_text: self.infcode_as_text,
            charset: if self.gbk { Charset::Gbk } else { Charset::Utf8 },
            aid_beside_account: self.aid_beside_account,
            stmt_rslt_as_digit: self.stmt_rslt_as_digit,
            is_input_signed: self.input_unsigned == Some(false),
        };
        if self.signature == "none" {
            if !is_local {
                return Err(invalid(tr!(
                    "{}.signature can only be none if the gateway listens on 127.0.0.1",
                    section
                )));
            }
            return Ok(vec![ListedInstitution { signing: None, quirks }]);
        }

        let Some(family) = FAMILIES.into_iter().find(|family| family.name() == self.signature) else {
            return Err(invalid(tr!("{}.signature is not tif, csb, x-ca or none", section)));
        };
        if self.secret_file.is_none() {
            return Err(invalid(tr!("{} needs secret_file", section)));
        }
        let mut members = Vec::new();
        for path in self.secret_file.iter().chain(&self.old_secret_file) {
            let key = Key { id: self.key.as_deref().unwrap_or(code).to_owned(), secret: read_secret(path)? };
            members.push(ListedInstitution { signing: Some(Signing { family, key }), quirks });
        }
        Ok(members)
    }
}

fn is_this_machine(host: &str) -> bool {
    host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// The error for settings that cannot be used.
pub(crate) fn invalid(what: String) -> CliError {
    CliError::usage(what).next(tr!("docs/alternatives/gateway-operation.md explains each setting"))
}

fn read_file(path: &Path) -> Result<String, CliError> {
    program::text::read_unicode(path)
        .map_err(|error| invalid(tr!("cannot read {}", path.display())).because(error))
}

fn read_secret(path: &Path) -> Result<String, CliError> {
    match read_file(path)?.trim() {
        "" => Err(invalid(tr!("{} is empty", path.display()))),
        text => Ok(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn the_example_on_the_page_is_right() {
        let page = include_str!("../../../docs/alternatives/gateway-operation.md");
        let example = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
        let settings = Settings::parse(example.expect("an example")).expect("settings");
        assert!(settings.upstream.is_some() && settings.institution.len() == 1);
        assert_eq!(settings.check(), Ok(()));
    }

    #[test]
    fn the_example_of_the_package_shows_the_defaults() {
        let example = include_str!("../../../scripts/package/etc/gongji/gateway.example.toml");
        let is_setting = |rest: &&str| rest.starts_with(|letter: char| letter.is_ascii_lowercase());
        let all = example.lines().map(|line| line.strip_prefix('#').filter(is_setting).unwrap_or(line));
        let settings = Settings::parse(&all.collect::<Vec<_>>().join("\n")).expect("settings");
        assert_eq!((settings.check(), settings.limits()), (Ok(()), Settings::default().limits()));
        assert_eq!(Settings::parse(example).expect("settings").check(), Ok(()));
    }

    #[test]
    fn settings_must_fit_each_other() {
        for (text, error) in [
            ("upstream = 'https://a'", "needs upstream_ca_file"),
            ("upstream = 'http://a'\nupstream_ca_file = 'a'", "with https://"),
            ("upstream = 'a:80'", "must begin"),
            ("upstream = 'http://a b'", "must begin"),
            ("tls_key_file = 'a'", "or neither"),
            ("pass_unlisted = true", "needs upstream"),
            ("hold_cancellations = ['S1', '*']", "remove \"*\""),
            ("already_cancelled = [' ']", "empty text"),
            ("max_requests = 0", "max_requests must be"),
            ("max_request_size = '0B'", "max_request_size must be"),
        ] {
            let found = Settings::parse(text).expect("settings").check().expect_err(text).to_string();
            assert!(found.contains(error), "{text}: {found}");
        }
    }

    #[test]
    fn only_loopback_and_a_declared_proxy_do_without_tls() {
        let check = |text: &str| Settings::parse(text).expect("settings").check();
        for open in ["listen = '0.0.0.0:7704'", "upstream = 'http://10.0.32.9:8080'"] {
            assert!(check(open).expect_err(open).to_string().contains("plain = true"));
            assert_eq!(check(&format!("plain = true\n{open}")), Ok(()));
        }
        for safe in [
            "listen = '0.0.0.0:7704'\ntls_cert_file = 'a'\ntls_key_file = 'b'",
            "upstream = 'http://localhost:8080'",
            "upstream = 'http://[::1]:8080'",
        ] {
            assert_eq!(check(safe), Ok(()), "{safe}");
        }
    }

    #[test]
    fn only_some_changes_need_a_restart() {
        let older = Settings::parse("max_request_size = '2MiB'\n[monitor]\nlisten = '127.0.0.1:1'")
            .expect("settings");
        assert_eq!(older.max_request_bytes(), 2 << 20);
        assert_eq!(older.monitor_address(), "127.0.0.1:1".parse().ok());
        assert_eq!(older.needs_restart(&older), None);
        let verbose = Settings::parse("log.level = 'debug'").expect("settings");
        assert_eq!(Settings::default().needs_restart(&verbose), Some("[log]"));
    }

    #[test]
    fn a_secret_is_the_same_however_it_was_saved() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let path = file.path().to_path_buf();
        for text in ["made-up-key", "\u{feff}made-up-key", "\u{feff}made-up-key\r\n", " made-up-key\n"] {
            fs::write(&path, text).expect("written");
            assert_eq!(read_secret(&path).as_deref(), Ok("made-up-key"), "{text:?}");
        }
        for text in ["", "\u{feff}\r\n"] {
            fs::write(&path, text).expect("written");
            assert!(read_secret(&path).is_err(), "{text:?}");
        }
    }

    #[test]
    fn unsigned_requests_are_accepted_on_this_machine_only() {
        let members = |text: &str| {
            let settings = Settings::parse(text).expect("settings");
            settings.members().map(|members| members.len()).map_err(|error| error.to_string())
        };
        assert_eq!(members(""), Ok(0));
        assert!(members("listen = '0.0.0.0:7704'").is_err());
        let open = "[institution.H41010000001]\nsignature = 'none'";
        assert_eq!(members(open), Ok(1));
        assert!(members(&format!("listen = '0.0.0.0:7704'\n{open}")).is_err());
        assert!(members(&open.replace("none", "csb")).unwrap_err().contains("secret_file"));
        assert!(members(&open.replace("none", "sm2")).unwrap_err().contains("tif, csb, x-ca"));
        assert!(Settings::parse("listn = 1").unwrap_err().to_string().contains("listn"));
    }
}
