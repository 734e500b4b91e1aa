//! The settings of a node.
//!
//! A setting can come from four places. A flag of the command wins over an environment variable, then comes
//! the settings file, and then the default. [`keys`] lists all settings, and `file` reads the settings file.
//! [`Config`] combines the four places and remembers the origin of each value. [`memory`] fits the node's
//! memory to the machine.

mod file;
pub mod keys;
pub(crate) mod memory;

pub use program::settings::value;

use crate::cli_error::CliError;
use keys::{KEYS, Key, ValueKind};
use program::i18n::chinese;
use program::log::{LogFormat, parse_filter};
use program::settings::invalid_value;
use program::spelling::nearest;
use proto::provinces::NODE_IDS_PER_PROVINCE;
use proto::provinces::province;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The default election timeout is at least this number of heartbeats.
const MIN_DEFAULT_ELECTION_HEARTBEATS: u32 = 3;
const MIN_LOG_CHUNK_BYTES: u64 = 1 << 20;
/// The settings that are counts with a lower limit.
const COUNT_SETTING_MINIMUMS: [(&str, u64); 3] =
    [("raft.snapshot_entries", 1), ("state.checkpoint_transactions", 1_000), ("state.snapshots_kept", 2)];
/// The number of wrong letters up to which an environment variable counts as a misspelt setting.
const MAX_MISSPELT_LETTERS: usize = 2;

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
        let allowed_memory = memory::allowed();
        if let Some(text) = allowed_memory.map(memory::default_setting) {
            values.insert("state.memory", ConfigValue { text, origin: ValueOrigin::Default });
        }
        if let Some(path) = file {
            for setting in file::read(path)? {
                let origin = ValueOrigin::File(path.into(), setting.line);
                values.insert(setting.name, ConfigValue { text: setting.text, origin });
            }
        }
        for key in KEYS {
            if let Some(text) = variable(&key.variable()) {
                values.insert(key.name, ConfigValue { text, origin: ValueOrigin::Variable(key.variable()) });
            }
            if let Some((_, text)) = flags.iter().rfind(|(name, _)| *name == key.name) {
                values.insert(
                    key.name,
                    ConfigValue { text: text.clone(), origin: ValueOrigin::Flag(key.flag()) },
                );
            }
        }

        let mut config = Config { values };
        config.drop_overridden_id_parts();
        config.check_formats()?;
        config.fit_log_into_memory();
        config.merge_monitor_address()?;
        config.check_limits()?;
        allowed_memory.map_or(Ok(()), |allowed| config.check_memory(allowed))?;
        if config.has_id() {
            config.node()?;
        }
        Ok(config)
    }

    /// Lets a node id win over a province and an incarnation of a lower priority. This way, a replacement can
    /// be started with the old settings file.
    fn drop_overridden_id_parts(&mut self) {
        let Some(priority) = self.get("node").map(|id| id.origin.priority()) else { return };
        self.values.retain(|name, value| {
            !matches!(*name, "province" | "incarnation") || value.origin.priority() >= priority
        });
    }

    /// Lowers the default sizes of the log for a node with little memory, which must hold its last file.
    fn fit_log_into_memory(&mut self) {
        let Some(text) = self.optional_size("state.memory").and_then(memory::small_log_setting) else {
            return;
        };
        for (name, value) in &mut self.values {
            if matches!(*name, "raft.log_cache" | "raft.log_chunk") && value.origin == ValueOrigin::Default {
                value.text.clone_from(&text);
            }
        }
    }

    /// Moves `monitor.listen` to `listen.console`, which is the same setting, unless that one has a higher
    /// priority.
    fn merge_monitor_address(&mut self) -> Result<(), CliError> {
        let Some(monitor) = self.values.remove("monitor.listen") else { return Ok(()) };
        match monitor.origin.priority().cmp(&self.values["listen.console"].origin.priority()) {
            Ordering::Greater => _ = self.values.insert("listen.console", monitor),
            Ordering::Less => {}
            Ordering::Equal => {
                return Err(CliError::usage(tr!("monitor.listen and listen.console are the same setting"))
                    .because(tr!("given by {}", monitor.origin))
                    .next(tr!("remove listen.console")));
            }
        }
        Ok(())
    }

    /// A value with its origin.
    pub fn get(&self, name: &str) -> Option<&ConfigValue> {
        self.values.get(name)
    }

    fn check_formats(&self) -> Result<(), CliError> {
        for key in KEYS {
            if let Some(value) = self.get(key.name) {
                check_format(key, &value.text).map_err(|what| self.invalid_value_error(key.name, what))?;
            }
        }
        Ok(())
    }

    fn check_limits(&self) -> Result<(), CliError> {
        for name in ["raft.heartbeat", "state.scrub"] {
            if self.duration(name).is_zero() {
                return Err(self.invalid_value_error(name, tr!("must be longer than 0")));
            }
        }
        if self.election() < self.duration("raft.heartbeat") * 2 {
            return Err(
                self.invalid_value_error("raft.election", tr!("must be at least twice raft.heartbeat"))
            );
        }
        if self.size("raft.log_chunk") < MIN_LOG_CHUNK_BYTES {
            return Err(self.invalid_value_error("raft.log_chunk", tr!("must be at least 1MiB")));
        }
        for (name, minimum) in COUNT_SETTING_MINIMUMS {
            if self.count(name) < minimum {
                return Err(self.invalid_value_error(name, tr!("must be at least {least}", minimum)));
            }
        }
        Ok(())
    }

    /// Refuses too much memory: all voters grow alike, and would be OOM-killed together.
    fn check_memory(&self, allowed: u64) -> Result<(), CliError> {
        if self.size("state.memory").saturating_add(memory::OVERHEAD_BYTES) <= allowed {
            return Ok(());
        }
        let what = tr!(
            "leaves the program less than {}MiB of the {}MiB that the machine or the cgroup allows",
            memory::OVERHEAD_BYTES >> 20,
            allowed >> 20
        );
        let next = if allowed / 2 >= memory::OVERHEAD_BYTES {
            tr!("remove the setting: the node then takes half of that")
        } else {
            tr!("give the node more memory: see docs/operator/hardware.md")
        };
        Err(self.invalid_value_error("state.memory", what).next(next))
    }

    /// True if the node id or the province is set.
    pub fn has_id(&self) -> bool {
        self.get("node").is_some() || self.get("province").is_some()
    }

    /// The node's id.
    ///
    /// # Errors
    /// The id is missing, or contradicts the province or the incarnation.
    pub fn node(&self) -> Result<u64, CliError> {
        let (id, setting) = match self.optional_count("node") {
            Some(id) => (self.check_id_parts(id)?, "node"),
            None => (self.id_from_parts()?, "province"),
        };
        let code = id / NODE_IDS_PER_PROVINCE;
        if province(code).is_none() {
            return Err(
                self.invalid_value_error(setting, tr!("{} is not a province code (11, 12 … 65, 66)", code))
            );
        }
        if id.is_multiple_of(NODE_IDS_PER_PROVINCE) {
            return Err(self.invalid_value_error(
                setting,
                tr!("the last six digits, the incarnation, must be at least 1"),
            ));
        }
        Ok(id)
    }

    /// Returns `id`, unless the setting `province` or `incarnation` contradicts it.
    fn check_id_parts(&self, id: u64) -> Result<u64, CliError> {
        for (name, part) in
            [("province", id / NODE_IDS_PER_PROVINCE), ("incarnation", id % NODE_IDS_PER_PROVINCE)]
        {
            if self.optional_count(name).is_some_and(|number| number != part) {
                return Err(
                    self.invalid_value_error(name, tr!("does not match the node id, which is given, too"))
                );
            }
        }
        Ok(id)
    }

    fn id_from_parts(&self) -> Result<u64, CliError> {
        let Some(province) = self.optional_count("province") else {
            return Err(CliError::usage(tr!("the node has no id: give its province"))
                .next("gongji start --province 32 --data-dir DIR --new"));
        };
        let incarnation = self.optional_count("incarnation").unwrap_or(1);
        if !(1..NODE_IDS_PER_PROVINCE).contains(&incarnation) {
            return Err(self.invalid_value_error("incarnation", tr!("must be from 1 to 999999")));
        }
        Ok(province.saturating_mul(NODE_IDS_PER_PROVINCE).saturating_add(incarnation))
    }

    /// A required value.
    pub fn required(&self, name: &'static str) -> Result<&str, CliError> {
        self.get(name).map(|value| value.text.as_str()).ok_or_else(|| {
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
        self.get(name).map_or("", |value| value.text.as_str())
    }

    /// A number with a default. Its format was checked before.
    pub fn count(&self, name: &str) -> u64 {
        value::count(self.text(name)).unwrap_or_default()
    }

    /// A number without a default.
    pub fn optional_count(&self, name: &str) -> Option<u64> {
        self.get(name).map(|_| self.count(name))
    }

    /// A duration with a default. Its format was checked before.
    pub fn duration(&self, name: &str) -> Duration {
        value::duration(self.text(name)).unwrap_or_default()
    }

    /// The election timeout. Its default grows with the heartbeat, so that settings with only a long
    /// heartbeat stay valid.
    pub fn election(&self) -> Duration {
        let election = self.duration("raft.election");
        if self.values["raft.election"].origin != ValueOrigin::Default {
            return election;
        }
        election.max(self.duration("raft.heartbeat").saturating_mul(MIN_DEFAULT_ELECTION_HEARTBEATS))
    }

    /// A size with a default. Its format was checked before.
    pub fn size(&self, name: &str) -> u64 {
        value::size(self.text(name)).unwrap_or_default()
    }

    /// A size without a default.
    pub fn optional_size(&self, name: &str) -> Option<u64> {
        self.get(name).map(|_| self.size(name))
    }

    pub fn log_format(&self) -> LogFormat {
        if self.text("log.format") == "json" { LogFormat::Json } else { LogFormat::Text }
    }

    /// The error for a setting with an invalid value.
    fn invalid_value_error(&self, name: &str, what: String) -> CliError {
        let value = &self.values[name];
        invalid_value(name, &value.text, what)
            .because(tr!("given by {}", value.origin))
            .next("gongji config show --origin")
    }
}

/// An environment variable that looks like a misspelt setting.
#[derive(Debug, PartialEq, Eq)]
pub struct Misspelling {
    pub name: String,
    /// The name that was probably meant.
    pub right: String,
}

/// Finds environment variables that look like misspelt settings.
///
/// They only cause a warning, because orchestrators such as Kubernetes set variables that begin
/// with the name of a service.
pub fn misspelt_variables(names: impl Iterator<Item = String>) -> Vec<Misspelling> {
    let others = ["CONFIG", "ADDR", "LANG"].map(|name| format!("GONGJI_{name}"));
    let known: Vec<String> = KEYS.iter().map(Key::variable).chain(others).collect();
    let mut misspellings = Vec::new();
    for name in names.filter(|name| name.starts_with("GONGJI_") && !known.contains(name)) {
        if let Some(right) = nearest(&name, known.iter().map(String::as_str))
            && strsim::levenshtein(&name, right) <= MAX_MISSPELT_LETTERS
        {
            misspellings.push(Misspelling { name, right: right.to_owned() });
        }
    }
    misspellings
}

fn check_format(key: &Key, text: &str) -> Result<(), String> {
    match key.kind {
        ValueKind::LogFilter | ValueKind::Path if text.is_empty() => Err(tr!("is empty")),
        ValueKind::Path => Ok(()),
        ValueKind::LogFilter => parse_filter(text).map(drop),
        ValueKind::Address => match text.rsplit_once(':') {
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => Ok(()),
            _ => Err(tr!("is not an address; write it like 0.0.0.0:7701")),
        },
        ValueKind::Count => value::count(text).map(drop),
        ValueKind::Duration => value::duration(text).map(drop),
        ValueKind::Size => value::size(text).map(drop),
        ValueKind::Choice(words) if words.contains(&text) => Ok(()),
        ValueKind::Choice(words) => Err(match nearest(text, words.iter().copied()) {
            Some(word) => tr!("did you mean {right}?", word),
            None => tr!("must be one of {}", words.join(", ")),
        }),
    }
}

/// Whether [`render`] says where each value comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OriginDisplay {
    Shown,
    Hidden,
}

/// Formats every setting that has a value, one on each line.
pub fn render(config: &Config, origins: OriginDisplay) -> String {
    let mut text = String::new();
    let width = KEYS.iter().map(|key| key.name.len()).max().unwrap_or(0);
    for key in KEYS {
        let Some(value) = config.get(key.name) else { continue };
        let literal =
            if key.kind == ValueKind::Count { value.text.clone() } else { format!("{:?}", value.text) };
        text += &if origins == OriginDisplay::Shown {
            format!("{:width$} = {literal:20} # {}\n", key.name, value.origin)
        } else {
            format!("{:width$} = {literal}\n", key.name)
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;

    fn no_variables(_: &str) -> Option<String> {
        None
    }

    fn settings_file(text: &str) -> tempfile::NamedTempFile {
        let mut file = tempfile::NamedTempFile::new().expect("a temporary file");
        file.write_all(text.as_bytes()).expect("written");
        file
    }

    #[test]
    fn a_flag_wins_over_the_environment_over_the_file_over_the_default() {
        let file =
            settings_file("province = 32\n[raft]\nelection = \"3s\"\nheartbeat = \"1s\"\nkeep_entries = 5\n");
        let variable = |name: &str| match name {
            "GONGJI_RAFT_ELECTION" => Some("4s".to_owned()),
            "GONGJI_RAFT_HEARTBEAT" => Some("300ms".to_owned()),
            _ => None,
        };
        let flags = [("raft.heartbeat", "200ms".to_owned())];
        let config = Config::gather(&flags, variable, Some(file.path())).expect("good settings");
        let origin = |name: &str| config.get(name).map(|value| value.origin.clone());
        assert_eq!(config.duration("raft.heartbeat"), Duration::from_millis(200));
        assert_eq!(origin("raft.heartbeat"), Some(ValueOrigin::Flag("raft-heartbeat".into())));
        assert_eq!(origin("raft.election"), Some(ValueOrigin::Variable("GONGJI_RAFT_ELECTION".into())));
        assert_eq!(origin("raft.keep_entries"), Some(ValueOrigin::File(file.path().into(), 5)));
        assert_eq!(origin("listen.api"), Some(ValueOrigin::Default));
        assert_eq!(config.node().map_err(|error| error.to_string()), Ok(32_000_001));
    }

    #[test]
    fn a_node_with_little_memory_has_smaller_log_files_unless_their_size_is_set() {
        let sizes = |flags: &[(&'static str, String)]| {
            let config = Config::gather(flags, no_variables, None).expect("good settings");
            ["raft.log_cache", "raft.log_chunk"].map(|name| config.size(name) >> 20)
        };
        for (memory, mib) in [("16MiB", 16), ("512MiB", 32), ("1GiB", 64)] {
            assert_eq!(sizes(&[("state.memory", memory.into())]), [mib, mib], "{memory}");
        }
        assert_eq!(sizes(&[("state.memory", "16MiB".into()), ("raft.log_chunk", "64MiB".into())]), [16, 64]);
    }

    #[test]
    fn a_wrong_value_names_its_origin() {
        for (name, text) in [
            ("raft.heartbeat", "fast"),
            ("raft.heartbeat", "0s"),
            ("raft.election", "400ms"),
            ("raft.log_cache", "64"),
            ("state.memory", "1000000GiB"),
            ("listen.api", "7701"),
            ("listen.api", "host:99999"),
            ("monitor.listen", "7703"),
            ("log.level", "warning"),
            ("log.level", "info,node=warning"),
            ("log.format", "jsno"),
            ("province", "99"),
            ("province", "-1"),
            ("node", "32"),
            ("node", "32000000"),
            ("node", "18446744073709551616"),
            ("data_dir", ""),
        ] {
            let error = Config::gather(&[(name, text.to_owned())], no_variables, None).unwrap_err();
            let origin = format!("given by --{}", name.replace(['.', '_'], "-"));
            assert!(error.why.contains(&origin), "{name}={text}: {error}");
            assert!(error.what.starts_with(name), "{error}");
        }
    }

    #[test]
    fn the_address_for_monitoring_has_two_names() {
        let console = |text: &str, flags: &[(&'static str, String)]| {
            let file = settings_file(text);
            Config::gather(flags, no_variables, Some(file.path()))
                .map(|config| config.text("listen.console").to_owned())
        };
        assert_eq!(console("monitor.listen = 'a:1'", &[]), Ok("a:1".into()));
        assert_eq!(console("listen.console = 'a:1'", &[]), Ok("a:1".into()));
        assert_eq!(console("monitor.listen = 'a:1'", &[("listen.console", "b:2".into())]), Ok("b:2".into()));
        assert_eq!(console("listen.console = 'a:1'", &[("monitor.listen", "b:2".into())]), Ok("b:2".into()));
        let error = console("monitor.listen = 'a:1'\nlisten.console = 'b:2'", &[]).expect_err("both are set");
        assert_eq!(error.next, "remove listen.console");
    }

    #[test]
    fn an_id_and_its_parts_must_agree() {
        let both = |province: &str| {
            Config::gather(&[("node", "32000002".into()), ("province", province.into())], no_variables, None)
                .map(|config| config.node())
        };
        assert_eq!(both("32").map(|id| id.ok()).ok().flatten(), Some(32_000_002));
        assert!(both("41").is_err());
    }

    #[test]
    fn an_id_given_by_a_flag_wins_over_its_parts_in_the_file() {
        let file = settings_file("province = 32\nincarnation = 1\n");
        let config = Config::gather(&[("node", "32000002".into())], no_variables, Some(file.path()));
        let config = config.unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(config.node().map_err(|error| error.to_string()), Ok(32_000_002));
    }

    #[test]
    fn misspelt_variables_are_noticed_and_foreign_ones_are_not() {
        let names = ["GONGJI_RAFT_HEARBEAT", "GONGJI_SERVICE_HOST", "GONGJI_ADDR", "PATH"].map(String::from);
        let found = misspelt_variables(names.into_iter());
        assert_eq!(
            found,
            [Misspelling { name: "GONGJI_RAFT_HEARBEAT".into(), right: "GONGJI_RAFT_HEARTBEAT".into() }]
        );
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
