//! Reads the settings file of a service. It is TOML, and may be saved in any of the usual encodings.
//!
//! An error names the file, the line, the mistake, and the command that checks the file again. [`value`]
//! parses durations and sizes, and `syntax` explains the errors of the parser.

mod syntax;
pub mod value;

use crate::removed;
use crate::spelling::nearest;
use crate::text::read_to_string;
use crate::tr;
use crate::{CliError, Exit};
use rustix::io::Errno;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use std::fs::File;
use std::path::Path;
use toml::de::DeTable;

/// The text of a settings file, with the context for its error messages.
#[derive(Clone, Debug)]
pub struct SettingsFile {
    pub name: String,
    pub text: String,
    /// The command that checks a file, up to the file's name: `gongji config check`.
    pub check_command: &'static str,
}

impl SettingsFile {
    pub fn read(path: &Path, check_command: &'static str) -> Result<SettingsFile, CliError> {
        let name = path.display().to_string();
        match File::open(path).and_then(read_to_string) {
            Ok(text) => Ok(SettingsFile { name, text, check_command }),
            Err(error) => {
                // The exit code matters: a service is not restarted after a usage error, but must be after a
                // disk error.
                let is_disk_error = Errno::from_io_error(&error) == Some(Errno::IO);
                let exit = if is_disk_error { Exit::InputOutput } else { Exit::Usage };
                let message = tr!("cannot read the settings file {place}", name);
                Err(CliError::new(exit, message).because(error).next(format!("ls -l {name}")))
            }
        }
    }

    /// Parses the file as TOML. Each key and value keeps its position.
    pub fn table(&self) -> Result<DeTable<'_>, CliError> {
        DeTable::parse(&self.text).map(toml::Spanned::into_inner).map_err(|error| {
            let line = self.line_of_error(&error);
            let text = self.text.lines().nth(line - 1).unwrap_or_default();
            self.error(line, tr!("not TOML")).because(syntax::explain_syntax_error(error.message(), text))
        })
    }

    /// Parses the file into a type of settings.
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, CliError> {
        self.table()?;
        toml::from_str(&self.text).map_err(|error| {
            let line = self.line_of_error(&error);
            match syntax::unknown_key(error.message()) {
                Some((name, known)) => self.unknown_key(line, name, &known),
                None => self.error(line, syntax::explain_value(error.message())),
            }
        })
    }

    /// The number of the line that has the byte at an offset, from 1.
    pub fn line_of(&self, offset: usize) -> usize {
        self.text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1
    }

    fn line_of_error(&self, error: &toml::de::Error) -> usize {
        error.span().map_or(1, |span| self.line_of(span.start))
    }

    /// Creates the error for a mistake in a line.
    pub fn error(&self, line: usize, what: impl Display) -> CliError {
        let command = format!("{} {}", self.check_command, self.name);
        CliError::usage(tr!("{} line {line}: {what}", self.name, line, what)).next(tr!(
            "correct line {line}, then {command}",
            line,
            command
        ))
    }

    /// Creates the error for a key that does not exist. It names the key that was probably meant, or else all
    /// keys.
    pub fn unknown_key(&self, line: usize, name: &str, known: &[&str]) -> CliError {
        let suggestion = nearest(name, known.iter().copied());
        self.error(line, tr!("{name}: no such key", name)).because(match (removed::step(name), suggestion) {
            (Some(step), _) => step,
            (None, Some(right)) => tr!("did you mean {right}?", right),
            (None, None) => tr!("the keys are {}", known.join(", ")),
        })
    }
}

/// Creates the error for a setting whose value cannot be used.
pub fn invalid_value(name: &str, value: impl Display, what: impl Display) -> CliError {
    CliError::usage(tr!("{name} = {}: {what}", name, value, what))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::{in_chinese, is_english};
    use crate::log::LogFormat;
    use serde::Deserialize;
    use std::collections::BTreeMap;
    use std::net::SocketAddr;
    use std::time::Duration;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "most fields are only parsed")]
    struct Section {
        signature: String,
        key: Option<String>,
        gbk: Option<bool>,
        port: Option<u16>,
        listen: Option<SocketAddr>,
        nodes: Option<Vec<String>>,
        format: Option<LogFormat>,
        #[serde(default, deserialize_with = "value::deserialize_duration")]
        timeout: Option<Duration>,
        #[serde(default, deserialize_with = "value::deserialize_size")]
        size: Option<u64>,
    }

    fn parse(line: &str) -> Result<BTreeMap<String, Section>, CliError> {
        let text = format!("[first]\nsignature = 'none'\n{line}\n");
        SettingsFile { name: "a.toml".into(), text, check_command: "gongji check" }.parse()
    }

    #[test]
    fn durations_and_sizes_have_units() {
        let settings = parse("timeout = '750ms'\nsize = '8GiB'").expect("settings");
        assert_eq!(settings["first"].timeout, Some(Duration::from_millis(750)));
        assert_eq!(settings["first"].size, Some(8 << 30));
    }

    #[test]
    fn mistakes_are_explained_in_both_languages() {
        for (line, cause) in [
            ("key = “a”", "type \" in place of “"),
            ("key ＝ 'a'", "type = in place of ＝"),
            ("【raft】", "type [ in place of 【"),
            ("key\u{3000}= 'a'", "invisible character U+3000"),
            ("key = 250ms # 心跳：毫秒", "in double quotes"),
            ("key = 江苏", "in double quotes"),
            ("key = 1", "in double quotes"),
            ("key = \"a", "quotation mark is missing"),
            ("key =", "value is missing"),
            ("key: 'a'", "like name = "),
            ("key = 'a';", "like name = "),
            ("; a remark", "begins with #"),
            ("[raft", "like [name]"),
            ("signature = 'csb'", "twice"),
            ("key = \"C:\\Users\\x\"", "single quotes"),
            ("gbk = True", "small letters"),
            ("gbk = 'SECRET'", "without quotes"),
            ("port = 'SECRET'", "whole number"),
            ("port = 70000", "out of range"),
            ("listen = 'SECRET'", "write the address like"),
            ("nodes = 'SECRET'", "write a list"),
            ("format = 'SECRET'", "must be one of text, json"),
            ("timeout = 10", "write a duration"),
            ("size = 'SECRET'", "write a size"),
            ("timout = '1s'", "timout: no such key: did you mean timeout?"),
            ("lag_seconds = 3", "lag_seconds: no such key: lag_seconds was removed: use max_lag"),
            ("xyz = 'SECRET'", "xyz: no such key: the keys are signature, key"),
            ("[second]", "needs the key signature"),
        ] {
            let error = parse(line).expect_err(line);
            let english = error.summary();
            assert!(english.starts_with("a.toml line 3: ") && english.contains(cause), "{line}: {english}");
            assert!(!english.contains("SECRET"), "{english}");
            assert_eq!(error.next, "correct line 3, then gongji check a.toml");

            let chinese = in_chinese(|| parse(line)).expect_err(line).summary();
            let has_english = chinese.split(|character: char| !character.is_ascii()).any(is_english);
            assert!(!chinese.is_ascii() && !has_english, "{line}: {chinese}");
        }
    }
}
