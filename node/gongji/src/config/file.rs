//! Reads the settings file. It is TOML, and each value keeps its line number for errors.

use super::keys::{self, KEYS};
use super::syntax;
use crate::cli_error::{CliError, Exit, nearest};
use crate::text::read_to_string;
use std::fs::File;
use std::path::Path;
use toml::de::{DeTable, DeValue};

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
    parse(&read_text(path)?, &path.display().to_string())
}

/// Reads the text of a settings file.
pub fn read_text(path: &Path) -> Result<String, CliError> {
    File::open(path).and_then(read_to_string).map_err(|problem| {
        let place = path.display();
        CliError::new(Exit::Usage, tr!("cannot read the settings file {place}", place))
            .because(problem)
            .next(format!("ls -l {place}"))
    })
}

/// Reads the text of a settings file. `place` is the name of the file for errors.
pub fn parse(text: &str, place: &str) -> Result<Vec<FileSetting>, CliError> {
    let document = DeTable::parse(text).map_err(|problem| {
        let (line, why) = syntax::explain(text, &problem);
        CliError::usage(tr!("{place} line {line}: not TOML", place, line)).because(why).next(tr!(
            "correct line {line}, then gongji config check {place}",
            line,
            place
        ))
    })?;
    let mut lines = Vec::new();
    let reader = Reader { place, text };
    reader.table(document.get_ref(), "", &mut lines)?;
    Ok(lines)
}

struct Reader<'a> {
    place: &'a str,
    text: &'a str,
}

impl Reader<'_> {
    fn table(&self, table: &DeTable<'_>, above: &str, lines: &mut Vec<FileSetting>) -> Result<(), CliError> {
        for (key, value) in table {
            let name = format!("{above}{}", key.get_ref());
            let line = syntax::line_of(self.text, key.span().start);
            if let DeValue::Table(inner) = value.get_ref()
                && KEYS.iter().any(|key| key.name.starts_with(&format!("{name}.")))
            {
                self.table(inner, &format!("{name}."), lines)?;
                continue;
            }
            let Some(known) = keys::find(&name) else { return Err(self.unknown(&name, line)) };
            let text = match value.get_ref() {
                DeValue::String(text) => text.to_string(),
                DeValue::Integer(number) if number.radix() == 10 => number.as_str().to_owned(),
                _ => {
                    return Err(CliError::usage(tr!(
                        "{} line {line}: {name} must be a text or a whole number",
                        self.place,
                        line,
                        name
                    ))
                    .next(format!("{name} = \"{}\"", known.default.unwrap_or("…"))));
                }
            };
            lines.push(FileSetting { name: known.name, text, line });
        }
        Ok(())
    }

    fn unknown(&self, name: &str, line: usize) -> CliError {
        let problem = CliError::usage(tr!("{} line {line}: {name}: no such key", self.place, line, name));
        match nearest(name, KEYS.iter().map(|key| key.name)) {
            Some(right) => problem.because(tr!("did you mean {right}?", right)),
            None => problem.because(tr!(
                "the keys are {}",
                KEYS.iter().map(|key| key.name).collect::<Vec<_>>().join(", ")
            )),
        }
        .next(tr!("correct line {line}, then gongji config check {}", line, self.place))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::fuzz_reader;
    use crate::saved::check_text;

    #[test]
    fn fuzz_config() {
        let text = "node = 11000001\n[raft]\nheartbeat = \"100ms\"\n";
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
        let path = folder.path().join("node.toml");
        let words: &[&[u8]] = &[b"[", b"]]", b"=", b"\"\"\"", b"{", b"a.b.c.d", b"1979-05-27", b"nan"];
        // The parser keeps every token of the file.
        let per_byte = 256;
        fuzz_reader("config", "--bin gongji fuzz_config", &[text], words, 10_000, per_byte, |bytes| {
            parse(std::str::from_utf8(bytes).map_err(|_| "not UTF-8")?, "x")
                .map_err(|why| why.to_string())?;
            // The values must not cause a panic, either.
            std::fs::write(&path, bytes).expect("written");
            let gathered = crate::config::Config::gather(&[], |_| None, Some(&path));
            gathered.map(drop).map_err(|why| why.to_string().replace(&*path.to_string_lossy(), "x"))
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
            let text = read_to_string(bytes).map_err(|why| why.to_string())?;
            let found = parse(&text, "node.toml").map_err(|why| why.to_string())?;
            if found.is_empty() { Err("it has no setting".into()) } else { Ok(format!("{found:?}")) }
        });
    }

    #[test]
    fn a_misspelt_key_is_told_with_its_line_and_the_right_key() {
        let text = "province = 32\n[raft]\nhearbeat = \"250ms\"\n";
        let problem = parse(text, "/etc/gongji/node.toml").unwrap_err();
        assert_eq!(problem.what, "/etc/gongji/node.toml line 3: raft.hearbeat: no such key");
        assert_eq!(problem.why, ["did you mean raft.heartbeat?"]);
        assert_eq!(problem.exit, 2);
        let table = parse("[rafts]\nheartbeat = \"250ms\"\n", "f").unwrap_err();
        assert!(table.what.contains("f line 1: rafts"), "{table}");
    }

    #[test]
    fn garbage_is_an_error_with_a_line_not_a_panic() {
        let malformed = ["a = = 2", "[raft", "\u{0}"];
        let wrong = ["[1]", "1.5", "true", "0x20"].map(|value| format!("province = {value}"));
        for bad in malformed.into_iter().chain(wrong.iter().map(String::as_str)).chain(["raft = 3"]) {
            let problem = parse(bad, "f").unwrap_err();
            assert!(problem.what.starts_with("f line 1"), "{bad:?}: {problem}");
        }
    }
}
