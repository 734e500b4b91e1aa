//! Settings of the gateway: a TOML file.

use crate::message::{Charset, Habits};
use crate::person::PersonKey;
use crate::signature::{FAMILIES, Family, Key};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

/// The settings of the gateway.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// `address:port` for hospitals. Port 0 takes a free port.
    pub listen: SocketAddr,
    /// The address of the platform. Without it, the gateway is a sandbox.
    pub upstream: Option<String>,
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
    pub signs: Option<(&'static dyn Family, Key)>,
    pub habits: Habits,
}

impl Settings {
    /// Reads the text of a settings file.
    ///
    /// # Errors
    /// It is not TOML, or has a wrong setting. The error names the line.
    pub fn parse(text: &str) -> Result<Settings, BadSettings> {
        toml::from_str(text).map_err(|problem| BadSettings::new("{}", problem.to_string().trim_end()))
    }

    /// Reads the key of persons. A sandbox needs none.
    pub(crate) fn person_key(&self) -> Result<PersonKey, BadSettings> {
        let Some(path) = &self.person_key_file else {
            return Err(BadSettings::new("upstream needs person_key_file", ""));
        };
        secret(path).map(PersonKey::new)
    }

    /// Reads the keys of the institutions.
    pub(crate) fn members(&self) -> Result<BTreeMap<String, Member>, BadSettings> {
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
            let signs = match (family, &settings.secret_file) {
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
            let habits = Habits {
                infcode_as_text: settings.infcode_as_text,
                charset: if settings.gbk { Charset::Gbk } else { Charset::Utf8 },
                aid_beside_account: settings.aid_beside_account,
                stmt_rslt_as_digit: settings.stmt_rslt_as_digit,
            };
            Ok((code.clone(), Member { signs, habits }))
        };
        self.institution.iter().map(member).collect()
    }
}

fn secret(path: &PathBuf) -> Result<String, BadSettings> {
    let read = fs::read_to_string(path);
    let text = read.map_err(|problem| BadSettings {
        cause: Some(problem.to_string()),
        ..BadSettings::new("cannot read {}", path.display())
    })?;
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
