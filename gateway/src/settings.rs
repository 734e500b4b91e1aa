//! Settings of the gateway: a TOML file.

use crate::message::{Charset, Quirks};
use crate::person::PersonKey;
use crate::signature::{FAMILIES, Family, Key};
use axum::http::Uri;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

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
    /// `address:port` for monitoring. Without it, the port for hospitals shows the metrics.
    pub monitor_listen: Option<SocketAddr>,
    /// True if messages of institutions without a section go to the platform, without aid.
    pub pass_unlisted: bool,
    /// The most MiB of a request. Files with the payments of a month are the largest.
    pub max_request_mib: u32,
    /// The most requests in progress.
    pub max_requests: u32,
    /// The most connections of hospitals.
    pub max_connections: u32,
    /// The file with the national key of persons.
    pub person_key_file: Option<PathBuf>,
    /// The institutions by their codes. Without any, the gateway listens on this machine only.
    pub institution: BTreeMap<String, InstitutionSettings>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            listen: SocketAddr::from(([127, 0, 0, 1], 7704)),
            upstream: None,
            upstream_ca_file: None,
            tls_cert_file: None,
            tls_key_file: None,
            monitor_listen: None,
            pass_unlisted: false,
            max_request_mib: 64,
            max_requests: 2_000,
            max_connections: 20_000,
            person_key_file: None,
            institution: BTreeMap::new(),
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
}

/// The error of settings that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{}", text.replace("{}", place), cause.as_ref().map(|cause| format!(": {cause}")).unwrap_or_default())]
pub struct BadSettings {
    /// The problem, as a template that can be translated. `{}` stands for the place.
    pub text: &'static str,
    /// The section or the file. May be empty.
    pub place: String,
    /// The error of the operating system.
    pub cause: Option<String>,
}

impl BadSettings {
    pub(crate) fn new(text: &'static str, place: impl ToString) -> BadSettings {
        BadSettings { text, place: place.to_string(), cause: None }
    }
}

/// An institution that may send requests.
#[derive(Clone)]
pub(crate) struct Member {
    /// None if its requests are not signed.
    pub signing: Option<(&'static dyn Family, Key)>,
    pub quirks: Quirks,
}

impl Settings {
    /// Reads the text of a settings file.
    ///
    /// # Errors
    /// It is not TOML, or has a wrong setting. The error names the line.
    pub fn parse(text: &str) -> Result<Settings, BadSettings> {
        toml::from_str(text).map_err(|problem| BadSettings::new("{}", problem.to_string().trim_end()))
    }

    /// Checks that the settings fit each other.
    pub(crate) fn check(&self) -> Result<(), BadSettings> {
        let address = self.upstream.as_ref().map(|address| address.parse::<Uri>().unwrap_or_default());
        match (address.as_ref().map(Uri::scheme_str), &self.upstream_ca_file) {
            (None | Some(Some("http")), None) | (Some(Some("https")), Some(_)) => {}
            (Some(Some("https")), None) => {
                return Err(BadSettings::new("{} needs upstream_ca_file", "https://"));
            }
            (None | Some(Some("http")), Some(_)) => {
                return Err(BadSettings::new("upstream_ca_file needs an upstream with https://", ""));
            }
            _ => return Err(BadSettings::new("upstream must begin with http:// or https://", "")),
        }
        if self.tls_cert_file.is_some() != self.tls_key_file.is_some() {
            return Err(BadSettings::new("set both tls_cert_file and tls_key_file, or neither", ""));
        }
        if self.pass_unlisted && self.upstream.is_none() {
            return Err(BadSettings::new("pass_unlisted needs upstream", ""));
        }
        match self.limits().into_iter().find(|(_, most)| *most == 0) {
            Some((name, _)) => Err(BadSettings::new("{} must be at least 1", name)),
            None => Ok(()),
        }
    }

    fn limits(&self) -> [(&'static str, u32); 3] {
        [
            ("max_request_mib", self.max_request_mib),
            ("max_requests", self.max_requests),
            ("max_connections", self.max_connections),
        ]
    }

    /// The name of a change that a running gateway cannot make.
    pub(crate) fn needs_restart(&self, new: &Settings) -> Option<&'static str> {
        let limits = self.limits().into_iter().zip(new.limits()).map(|(old, new)| (old.0, old != new));
        let changes = [
            ("listen", self.listen != new.listen),
            ("upstream", self.upstream != new.upstream),
            ("monitor_listen", self.monitor_listen != new.monitor_listen),
            ("person_key_file", self.person_key_file != new.person_key_file),
            ("TLS on or off", self.tls_cert_file.is_some() != new.tls_cert_file.is_some()),
        ];
        changes.into_iter().chain(limits).find_map(|(name, has_changed)| has_changed.then_some(name))
    }

    /// Reads the key of persons. A sandbox needs none.
    pub(crate) fn person_key(&self) -> Result<PersonKey, BadSettings> {
        let Some(path) = &self.person_key_file else {
            return Err(BadSettings::new("upstream needs person_key_file", ""));
        };
        secret(path).map(PersonKey::new)
    }

    /// Reads the keys of the institutions. Each one is there once for each of its secrets.
    pub(crate) fn members(&self) -> Result<BTreeMap<String, Vec<Member>>, BadSettings> {
        let is_local = match self.listen.ip() {
            IpAddr::V4(address) => address.is_loopback(),
            IpAddr::V6(address) => address.is_loopback(),
        };
        if self.institution.is_empty() && !is_local {
            let text = "a gateway without [institution.CODE] sections accepts everybody, so it listens on 127.0.0.1 only";
            return Err(BadSettings::new(text, ""));
        }
        let member = |(code, settings): (&String, &InstitutionSettings)| {
            let place = format!("institution.{code}");
            let family = FAMILIES.into_iter().find(|family| family.name() == settings.signature);
            let signing = match (family, &settings.secret_file) {
                (Some(family), Some(path)) => {
                    let id = settings.key.clone().unwrap_or_else(|| code.clone());
                    Some((family, Key { id, secret: secret(path)? }))
                }
                (Some(_), None) => return Err(BadSettings::new("{} needs secret_file", place)),
                (None, _) if settings.signature != "none" => {
                    return Err(BadSettings::new("{}.signature is not tif, csb, x-ca or none", place));
                }
                (None, _) if !is_local => {
                    let text = "{}.signature can only be none if the gateway listens on 127.0.0.1";
                    return Err(BadSettings::new(text, place));
                }
                (None, _) => None,
            };
            let quirks = Quirks {
                infcode_as_text: settings.infcode_as_text,
                charset: if settings.gbk { Charset::Gbk } else { Charset::Utf8 },
                aid_beside_account: settings.aid_beside_account,
                stmt_rslt_as_digit: settings.stmt_rslt_as_digit,
            };
            let mut members = vec![Member { signing: signing.clone(), quirks }];
            if let Some(((family, key), path)) = signing.zip(settings.old_secret_file.as_ref()) {
                members
                    .push(Member { signing: Some((family, Key { secret: secret(path)?, ..key })), quirks });
            }
            Ok((code.clone(), members))
        };
        self.institution.iter().map(member).collect()
    }
}

/// Reads a file that the settings name.
pub(crate) fn read(path: &Path) -> Result<String, BadSettings> {
    fs::read_to_string(path).map_err(|problem| BadSettings {
        cause: Some(problem.to_string()),
        ..BadSettings::new("cannot read {}", path.display())
    })
}

fn secret(path: &Path) -> Result<String, BadSettings> {
    let text = read(path)?;
    // Windows saves texts with a byte order mark, which is no part of the secret.
    match text.trim_start_matches('\u{feff}').trim() {
        "" => Err(BadSettings::new("{} is empty", path.display())),
        text => Ok(text.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_example_on_the_page_is_right() {
        let page = include_str!("../../docs/gateway.md");
        let example = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
        let settings = Settings::parse(example.expect("an example")).expect("settings");
        assert!(settings.upstream.is_some() && settings.institution.len() == 1);
    }

    #[test]
    fn the_example_of_the_package_shows_the_defaults() {
        let example = include_str!("../../node/package/etc/gongji/gateway.example.toml");
        let is_setting = |rest: &&str| rest.starts_with(|letter: char| letter.is_ascii_lowercase());
        let all = example.lines().map(|line| line.strip_prefix('#').filter(is_setting).unwrap_or(line));
        let settings = Settings::parse(&all.collect::<Vec<_>>().join("\n")).expect("settings");
        assert_eq!((settings.check(), settings.limits()), (Ok(()), Settings::default().limits()));
        assert_eq!(Settings::parse(example).expect("settings").check(), Ok(()));
    }

    #[test]
    fn settings_must_fit_each_other() {
        for (text, problem) in [
            ("upstream = 'https://a'", "needs upstream_ca_file"),
            ("upstream = 'http://a'\nupstream_ca_file = 'a'", "with https://"),
            ("upstream = 'a:80'", "must begin"),
            ("upstream = 'http://a b'", "must begin"),
            ("tls_key_file = 'a'", "or neither"),
            ("pass_unlisted = true", "needs upstream"),
            ("max_requests = 0", "max_requests must be"),
        ] {
            let found = Settings::parse(text).expect("settings").check().expect_err(text).to_string();
            assert!(found.contains(problem), "{text}: {found}");
        }
    }

    #[test]
    fn a_secret_is_the_same_however_it_was_saved() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let path = file.path().to_path_buf();
        for text in ["made-up-key", "\u{feff}made-up-key", "\u{feff}made-up-key\r\n", " made-up-key\n"] {
            fs::write(&path, text).expect("written");
            assert_eq!(secret(&path).as_deref(), Ok("made-up-key"), "{text:?}");
        }
        for text in ["", "\u{feff}\r\n"] {
            fs::write(&path, text).expect("written");
            assert!(secret(&path).is_err(), "{text:?}");
        }
    }

    #[test]
    fn strangers_are_heard_on_this_machine_only() {
        let members = |text: &str| {
            let settings = Settings::parse(text).expect("settings");
            settings.members().map(|members| members.len()).map_err(|problem| problem.to_string())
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
