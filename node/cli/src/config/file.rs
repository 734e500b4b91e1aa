//! Reads the settings file. It is TOML, and each value keeps its line number for errors.

use super::keys::{self, KEYS};
use crate::cli_error::CliError;
use program::settings::SettingsFile;
use std::path::Path;
use toml::de::{DeTable, DeValue};

const CHECK_COMMAND: &str = "gongji config check";

/// A setting in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileSetting {
    pub name: &'static str,
    /// Its value, as text.
    pub text: String,
    /// Its line number, from 1.
    pub line: usize,
}

/// Reads a settings file.
///
/// # Errors
/// The file cannot be read, is not TOML, or has an unknown key. The error names the file, the line
/// and the most similar key.
pub fn read(path: &Path) -> Result<Vec<FileSetting>, CliError> {
    settings(&SettingsFile::read(path, CHECK_COMMAND)?)
}

/// Parses the text of a settings file with this name.
#[cfg(test)]
pub fn parse(text: &str, name: &str) -> Result<Vec<FileSetting>, CliError> {
    settings(&SettingsFile { name: name.into(), text: text.into(), check_command: CHECK_COMMAND })
}

fn settings(file: &SettingsFile) -> Result<Vec<FileSetting>, CliError> {
    let mut settings = Vec::new();
    collect(file, &file.table()?, "", &mut settings)?;
    Ok(settings)
}

/// Adds the settings of a table and of the tables in it. Their names begin with `prefix`.
fn collect(
    file: &SettingsFile,
    table: &DeTable<'_>,
    prefix: &str,
    settings: &mut Vec<FileSetting>,
) -> Result<(), CliError> {
    for (key, value) in table {
        let name = format!("{prefix}{}", key.get_ref());
        let line = file.line_of(key.span().start);
        let section = format!("{name}.");
        if let DeValue::Table(inner) = value.get_ref()
            && KEYS.iter().any(|key| key.name.starts_with(&section))
        {
            collect(file, inner, &section, settings)?;
            continue;
        }

        let Some(key) = keys::find(&name) else {
            let known: Vec<&str> = KEYS.iter().map(|key| key.name).collect();
            return Err(file.unknown_key(line, &name, &known));
        };
        let text = match value.get_ref() {
            DeValue::String(text) => text.to_string(),
            DeValue::Integer(number) if number.radix() == 10 => number.as_str().to_owned(),
            _ => {
                let error = file.error(line, tr!("{name} must be a text or a whole number", name));
                return Err(error.next(format!("{name} = \"{}\"", key.default.unwrap_or("…"))));
            }
        };
        settings.push(FileSetting { name: key.name, text, line });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::fuzz_reader;
    use program::text::read_to_string;
    use spreadsheet::testing::check_text;

    #[test]
    fn fuzz_config() {
        let text = "node = 11000001\n[raft]\nheartbeat = \"100ms\"\n";
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
        let path = folder.path().join("node.toml");
        let words: &[&[u8]] = &[b"[", b"]]", b"=", b"\"\"\"", b"{", b"a.b.c.d", b"1979-05-27", b"nan"];
        // The parser keeps every token of the file.
        let per_byte = 256;
        fuzz_reader("config", "--lib fuzz_config", &[text], words, 10_000, per_byte, |bytes| {
            parse(std::str::from_utf8(bytes).map_err(|_| "not UTF-8")?, "x")
                .map_err(|error| error.to_string())?;
            // The values must not cause a panic, either.
            std::fs::write(&path, bytes).expect("written");
            let gathered = crate::config::Config::gather(&[], |_| None, Some(&path));
            gathered.map(drop).map_err(|error| error.to_string().replace(&*path.to_string_lossy(), "x"))
        });
    }

    #[test]
    fn values_come_with_their_lines() {
        let text = "province = 32\n\n[raft]\nheartbeat = \"250ms\"\n";
        let lines = parse(text, "node.toml").expect("good file");
        let found: Vec<_> = lines.iter().map(|line| (line.name, line.text.as_str(), line.line)).collect();
        assert_eq!(found, [("province", "32", 1), ("raft.heartbeat", "250ms", 4)]);
    }

    #[test]
    fn settings_are_the_same_however_they_were_saved() {
        let text = "# 江苏的节点\nprovince = 32\n\n[raft]\nheartbeat = \"250ms\"\n";
        check_text("settings", text, &|bytes| {
            let text = read_to_string(bytes).map_err(|error| error.to_string())?;
            let found = parse(&text, "node.toml").map_err(|error| error.to_string())?;
            if found.is_empty() { Err("it has no setting".into()) } else { Ok(format!("{found:?}")) }
        });
    }

    #[test]
    fn a_misspelt_key_is_reported_with_its_line_and_the_right_key() {
        let text = "province = 32\n[raft]\nhearbeat = \"250ms\"\n";
        let error = parse(text, "/etc/gongji/node.toml").unwrap_err();
        assert_eq!(error.what, "/etc/gongji/node.toml line 3: raft.hearbeat: no such key");
        assert_eq!(error.why, ["did you mean raft.heartbeat?"]);
        assert_eq!(error.exit, 2);
        let table = parse("[rafts]\nheartbeat = \"250ms\"\n", "f").unwrap_err();
        assert!(table.what.contains("f line 1: rafts"), "{table}");
    }

    #[test]
    fn garbage_is_an_error_with_a_line_not_a_panic() {
        let malformed = ["a = = 2", "[raft", "\u{0}"];
        let wrong = ["[1]", "1.5", "true", "0x20"].map(|value| format!("province = {value}"));
        for bad in malformed.into_iter().chain(wrong.iter().map(String::as_str)).chain(["raft = 3"]) {
            let error = parse(bad, "f").unwrap_err();
            assert!(error.what.starts_with("f line 1"), "{bad:?}: {error}");
        }
    }
}
