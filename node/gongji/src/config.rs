//! The settings of a node.
//!
//! A setting can come from four places. A flag of the command wins over an environment variable, then comes
//! the settings file, and then the default. [`keys`] lists all settings, `file` reads the settings file, and
//! [`value`] reads durations and sizes. [`Config`] combines them and remembers the origin of each value. [`syntax`]
//! explains mistakes in a file, and [`memory`] warns of a limit that does not fit the machine.

pub mod file;
pub mod keys;
pub mod memory;
pub mod syntax;
pub mod value;

use crate::cli_error::{CliError, nearest};
use crate::language::chinese;
use crate::provinces::province;
use keys::{KEYS, Key, ValueKind};
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The origin of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValueOrigin {
    /// A flag of the command.
    Flag(String),
    /// An environment variable.
    Variable(String),
    /// A line of the settings file.
    File(PathBuf, usize),
    /// The program's default.
    Default,
}

impl ValueOrigin {
    /// The priority of an origin. Higher ones win.
    const fn priority(&self) -> u8 {
        match self {
            ValueOrigin::Default => 0,
            ValueOrigin::File(..) => 1,
            ValueOrigin::Variable(_) => 2,
            ValueOrigin::Flag(_) => 3,
        }
    }
}

impl fmt::Display for ValueOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ValueOrigin::Flag(flag) => write!(f, "--{flag}"),
            ValueOrigin::Variable(name) => write!(f, "{name}"),
            ValueOrigin::File(path, line) => f.write_str(&tr!("{} line {line}", path.display(), line)),
            ValueOrigin::Default => f.write_str(&tr!("default")),
        }
    }
}

/// A value and its origin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigValue {
    /// The value as it was written.
    pub text: String,
    /// Its origin.
    pub origin: ValueOrigin,
}

/// All settings with their origins. Each value has the right format for its key.
#[derive(Clone, Debug)]
pub struct Config {
    values: BTreeMap<&'static str, ConfigValue>,
}

impl Config {
    /// Combines the settings from all places.
    ///
    /// # Errors
    /// The first invalid value, with its origin.
    pub fn gather(
        flags: &[(&'static str, String)],
        variable: impl Fn(&str) -> Option<String>,
        file: Option<&Path>,
    ) -> Result<Config, CliError> {
        let mut values = BTreeMap::new();
        for key in KEYS {
            if let Some(text) = key.default {
                values.insert(key.name, ConfigValue { text: text.into(), origin: ValueOrigin::Default });
            }
        }
        if let Some(path) = file {
            for line in file::read(path)? {
                let origin = ValueOrigin::File(path.into(), line.line);
                values.insert(line.name, ConfigValue { text: line.text, origin });
            }
        }
        for key in KEYS {
            if let Some(text) = variable(&key.variable()) {
                values.insert(key.name, ConfigValue { text, origin: ValueOrigin::Variable(key.variable()) });
            }
        }
        for (name, text) in flags {
            let flag = name.replace(['.', '_'], "-");
            values.insert(name, ConfigValue { text: text.clone(), origin: ValueOrigin::Flag(flag) });
        }
        // A node id wins over a province and an incarnation of a lower priority. So a replacement
        // can be started with the old settings file.
        if let Some(layer) = values.get("node").map(|given: &ConfigValue| given.origin.priority()) {
            values.retain(|name, given| {
                !matches!(*name, "province" | "incarnation") || given.origin.priority() >= layer
            });
        }
        let config = Config { values };
        config.check()?;
        Ok(config)
    }

    /// A value with its origin.
    pub fn get(&self, name: &str) -> Option<&ConfigValue> {
        self.values.get(name)
    }

    fn check(&self) -> Result<(), CliError> {
        for key in KEYS {
            if let Some(given) = self.get(key.name) {
                check_format(key, &given.text).map_err(|what| self.wrong(key.name, &what))?;
            }
        }
        let heartbeat = self.duration("raft.heartbeat");
        let election = self.election();
        let least = |name, least| (name, self.count(name) >= least, tr!("must be at least {least}", least));
        let checks = [
            ("raft.heartbeat", !heartbeat.is_zero(), tr!("must be longer than 0")),
            ("raft.election", election >= heartbeat * 2, tr!("must be at least twice raft.heartbeat")),
            ("raft.log_chunk", self.size("raft.log_chunk") >= 1 << 20, tr!("must be at least 1MiB")),
            least("raft.snapshot_entries", 1),
            least("state.checkpoint_transactions", 1_000),
            least("state.snapshots_kept", 2),
            ("state.scrub", !self.duration("state.scrub").is_zero(), tr!("must be longer than 0")),
        ];
        if let Some((name, _, what)) = checks.iter().find(|(_, holds, _)| !holds) {
            return Err(self.wrong(name, what));
        }
        if self.get("node").is_some() || self.get("province").is_some() {
            self.node()?;
        }
        Ok(())
    }

    /// The node's id.
    ///
    /// # Errors
    /// The id is missing, or contradicts the province or the incarnation.
    pub fn node(&self) -> Result<u64, CliError> {
        let number = |name: &str| self.get(name).map(|_| self.count(name));
        let id = match (number("node"), number("province"), number("incarnation")) {
            (Some(id), province, incarnation) => {
                let first = id / 1_000_000;
                let last = id % 1_000_000;
                for (name, given, part) in [("province", province, first), ("incarnation", incarnation, last)]
                {
                    if given.is_some_and(|given| given != part) {
                        return Err(self.wrong(name, &tr!("does not match the node id, which is given, too")));
                    }
                }
                id
            }
            (None, Some(province), incarnation) => {
                let incarnation = incarnation.unwrap_or(1);
                if incarnation == 0 || incarnation > 999_999 {
                    return Err(self.wrong("incarnation", &tr!("must be from 1 to 999999")));
                }
                province.saturating_mul(1_000_000).saturating_add(incarnation)
            }
            (None, None, _) => {
                return Err(CliError::usage(tr!("the node has no id: give its province"))
                    .next("gongji start --province 32 --data-dir DIR --new"));
            }
        };
        let name = if self.get("node").is_some() { "node" } else { "province" };
        if province(id / 1_000_000).is_none() {
            let what = tr!("{} is not a province code (11, 12 … 65, 66)", id / 1_000_000);
            return Err(self.wrong(name, &what));
        }
        if id.is_multiple_of(1_000_000) {
            return Err(self.wrong(name, &tr!("the last six digits, the incarnation, must be at least 1")));
        }
        Ok(id)
    }

    /// A required value.
    pub fn required(&self, name: &'static str) -> Result<&str, CliError> {
        self.get(name).map(|given| given.text.as_str()).ok_or_else(|| {
            let key = keys::find(name).expect("only keys of the table are asked for");
            let flag = format!("--{} {}", key.flag(), key.kind.placeholder());
            let next = tr!("{flag}, or {}, or {name} in the settings file", flag, key.variable(), name);
            CliError::usage(tr!("{name} is not set", name))
                .because(chinese(key.help).unwrap_or(key.help))
                .next(next)
        })
    }

    /// A text with a default.
    pub fn text(&self, name: &str) -> &str {
        self.get(name).map_or("", |given| given.text.as_str())
    }

    /// A number with a default. Its format was checked before.
    pub fn count(&self, name: &str) -> u64 {
        value::count(self.text(name)).unwrap_or_default()
    }

    /// A duration with a default. Its format was checked before.
    pub fn duration(&self, name: &str) -> Duration {
        value::duration(self.text(name)).unwrap_or_default()
    }

    /// The election timeout. Its default grows with the heartbeat, so that settings with only a long heartbeat stay valid.
    pub fn election(&self) -> Duration {
        let is_set = self.get("raft.election").is_some_and(|given| given.origin != ValueOrigin::Default);
        let least = if is_set { Duration::ZERO } else { self.duration("raft.heartbeat").saturating_mul(3) };
        self.duration("raft.election").max(least)
    }

    /// A size with a default. Its format was checked before.
    pub fn size(&self, name: &str) -> u64 {
        value::size(self.text(name)).unwrap_or_default()
    }

    fn wrong(&self, name: &str, what: &str) -> CliError {
        match self.get(name) {
            Some(given) => CliError::usage(tr!("{name} = {}: {what}", name, given.text, what))
                .because(tr!("given by {}", given.origin)),
            None => CliError::usage(tr!("{name}: {what}", name, what)),
        }
        .next("gongji config show --origin")
    }
}

/// Finds environment variables that look like misspelt settings, and the names that were probably meant.
///
/// They only cause a warning, because orchestrators such as Kubernetes set variables that begin
/// with the name of a service.
pub fn misspelt_variables(names: impl Iterator<Item = String>) -> Vec<(String, String)> {
    let others = ["CONFIG", "ADDR", "LANG"].map(|name| format!("GONGJI_{name}"));
    let known: Vec<String> = KEYS.iter().map(Key::variable).chain(others).collect();
    names
        .filter(|name| name.starts_with("GONGJI_") && !known.contains(name))
        .filter_map(|name| {
            let right = nearest(&name, known.iter().map(String::as_str)).map(str::to_owned)?;
            (strsim::levenshtein(&name, &right) <= 2).then_some((name, right))
        })
        .collect()
}

fn check_format(key: &Key, text: &str) -> Result<(), String> {
    match key.kind {
        ValueKind::Text | ValueKind::Path if text.is_empty() => Err(tr!("is empty")),
        ValueKind::Text | ValueKind::Path => Ok(()),
        ValueKind::Address => match text.rsplit_once(':') {
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => Ok(()),
            _ => Err(tr!("is not an address; write it like 0.0.0.0:7701")),
        },
        ValueKind::Count => value::count(text).map(drop),
        ValueKind::Duration => value::duration(text).map(drop),
        ValueKind::Size => value::size(text).map(drop),
        ValueKind::Choice(words) if words.contains(&text) => Ok(()),
        ValueKind::Choice(words) => Err(match nearest(text, words.iter().copied()) {
            Some(word) => tr!("did you mean {word}?", word),
            None => tr!("must be one of {}", words.join(", ")),
        }),
    }
}

/// Every setting that has a value, one on each line.
pub fn render(config: &Config, origin: bool) -> String {
    let mut text = String::new();
    let width = KEYS.iter().map(|key| key.name.len()).max().unwrap_or(0);
    for key in KEYS {
        let Some(given) = config.get(key.name) else { continue };
        let is_number = key.kind == ValueKind::Count;
        let value = if is_number { given.text.clone() } else { format!("{:?}", given.text) };
        text += &match origin {
            true => format!("{:width$} = {value:20} # {}\n", key.name, given.origin),
            false => format!("{:width$} = {value}\n", key.name),
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    fn none(_: &str) -> Option<String> {
        None
    }

    fn written(text: &str) -> tempfile::NamedTempFile {
        let mut file = tempfile::NamedTempFile::new().expect("a temporary file");
        file.write_all(text.as_bytes()).expect("written");
        file
    }

    #[test]
    fn a_flag_stands_over_the_environment_over_the_file_over_the_default() {
        let file =
            written("province = 32\n[raft]\nelection = \"3s\"\nheartbeat = \"1s\"\nkeep_entries = 5\n");
        let variable = |name: &str| match name {
            "GONGJI_RAFT_ELECTION" => Some("4s".to_owned()),
            "GONGJI_RAFT_HEARTBEAT" => Some("300ms".to_owned()),
            _ => None,
        };
        let flags = [("raft.heartbeat", "200ms".to_owned())];
        let config = Config::gather(&flags, variable, Some(file.path())).expect("good settings");
        let origin = |name: &str| config.get(name).map(|given| given.origin.clone());
        assert_eq!(config.duration("raft.heartbeat"), Duration::from_millis(200));
        assert_eq!(origin("raft.heartbeat"), Some(ValueOrigin::Flag("raft-heartbeat".into())));
        assert_eq!(origin("raft.election"), Some(ValueOrigin::Variable("GONGJI_RAFT_ELECTION".into())));
        assert_eq!(origin("raft.keep_entries"), Some(ValueOrigin::File(file.path().into(), 5)));
        assert_eq!(origin("listen.api"), Some(ValueOrigin::Default));
        assert_eq!(config.node().map_err(|p| p.to_string()), Ok(32_000_001));
    }

    #[test]
    fn a_wrong_value_names_its_origin() {
        for (name, text) in [
            ("raft.heartbeat", "fast"),
            ("raft.heartbeat", "0s"),
            ("raft.election", "400ms"),
            ("raft.log_cache", "64"),
            ("listen.api", "7701"),
            ("listen.api", "host:99999"),
            ("log.format", "jsno"),
            ("province", "99"),
            ("province", "-1"),
            ("node", "32"),
            ("node", "32000000"),
            ("node", "18446744073709551616"),
            ("data_dir", ""),
        ] {
            let problem = Config::gather(&[(name, text.to_owned())], none, None).unwrap_err();
            let origin = format!("given by --{}", name.replace(['.', '_'], "-"));
            assert!(problem.why.contains(&origin), "{name}={text}: {problem}");
            assert!(problem.what.starts_with(name), "{problem}");
        }
    }

    #[test]
    fn an_id_and_its_parts_must_agree() {
        let both = |province: &str| {
            Config::gather(&[("node", "32000002".into()), ("province", province.into())], none, None)
                .map(|c| c.node())
        };
        assert_eq!(both("32").map(|id| id.ok()).ok().flatten(), Some(32_000_002));
        assert!(both("41").is_err());
    }

    #[test]
    fn an_id_given_by_a_flag_stands_over_its_parts_in_the_file() {
        let file = written("province = 32\nincarnation = 1\n");
        let config = Config::gather(&[("node", "32000002".into())], none, Some(file.path()));
        let config = config.unwrap_or_else(|problem| panic!("{problem}"));
        assert_eq!(config.node().map_err(|problem| problem.to_string()), Ok(32_000_002));
    }

    #[test]
    fn misspelt_variables_are_noticed_and_foreign_ones_are_not() {
        let names = ["GONGJI_RAFT_HEARBEAT", "GONGJI_SERVICE_HOST", "GONGJI_ADDR", "PATH"].map(String::from);
        let found = misspelt_variables(names.into_iter());
        assert_eq!(found, [("GONGJI_RAFT_HEARBEAT".to_owned(), "GONGJI_RAFT_HEARTBEAT".to_owned())]);
    }

    #[test]
    fn the_example_file_names_every_setting_with_its_default() {
        let text = include_str!("../../node.example.toml");
        let render = file::parse(text, "node.example.toml").expect("the example is good");
        let in_comments =
            file::parse(&uncommented(text), "node.example.toml").expect("its comments are good too");
        for key in KEYS {
            let line = render.iter().chain(&in_comments).find(|line| line.name == key.name);
            let line = line.unwrap_or_else(|| panic!("{} is missing", key.name));
            if let Some(default) = key.default {
                assert_eq!(line.text, default, "{}", key.name);
            }
        }
    }

    /// The example with all commented-out settings enabled.
    fn uncommented(text: &str) -> String {
        text.lines()
            .map(|line| match line.strip_prefix('#') {
                Some(setting) if setting.starts_with(|c: char| c.is_ascii_lowercase()) => setting,
                _ => line,
            })
            .collect::<Vec<_>>()
            .join("\n")
    }
}
