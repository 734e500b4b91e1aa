//! Explains why a text is not TOML, or not the settings that were expected.
//!
//! The parser has dozens of English messages about its grammar. People make few kinds of mistakes, so each kind has a
//! text of the program. No text repeats a value, which could be a secret.

use crate::text::{is_blank, to_half_width};
use toml::de::Error;

/// The number of the line with this byte, from 1.
pub fn line_of(text: &str, at: usize) -> usize {
    text.bytes().take(at).filter(|byte| *byte == b'\n').count() + 1
}

/// The number of the line with a mistake, and its cause.
pub fn explain(text: &str, problem: &Error) -> (usize, String) {
    let number = problem.span().map_or(1, |span| line_of(text, span.start));
    let line = text.lines().nth(number - 1).unwrap_or_default();
    let message = problem.message();
    (number, setting(message).or_else(|| letter(line)).unwrap_or_else(|| grammar(message, line)))
}

/// A mistake in a text that is TOML. The message has names in backticks.
fn setting(message: &str) -> Option<String> {
    let mut names = message.split('`').skip(1).step_by(2);
    Some(match message.split([':', '`']).next()?.trim() {
        "unknown field" => {
            let name = names.next()?;
            let known = names.collect::<Vec<_>>().join(", ");
            tr!("there is no key {name}; the keys are {known}", name, known)
        }
        "missing field" => tr!("this section needs the key {}", names.next()?),
        "invalid socket address syntax" => tr!("write the address like \"127.0.0.1:7704\""),
        "invalid type" if message.ends_with("a boolean") => tr!("write true or false, without quotes"),
        "invalid type" | "invalid value" if message.ends_with("u32") => {
            tr!("write a whole number, without quotes")
        }
        "invalid type" if message.contains("expected a map") || message.contains("expected struct") => {
            tr!("this is the name of a section, such as [institution.H41010000001]")
        }
        "invalid type" => quotes(),
        _ => return None,
    })
}

/// A letter outside of texts and comments that looks like one of TOML, or like nothing.
fn letter(line: &str) -> Option<String> {
    let outside: String = line.split(['"', '\'']).step_by(2).collect();
    outside.split('#').next()?.chars().filter(|letter| !matches!(letter, ' '..='~' | '\t')).find_map(
        |wrong| {
            let right = match wrong {
                _ if is_blank(wrong) => {
                    let code = format!("U+{:04X}", u32::from(wrong));
                    return Some(tr!("the line has the invisible character {code}: type it again", code));
                }
                '“' | '”' | '‘' | '’' => '"',
                '【' => '[',
                '】' => ']',
                '。' => '.',
                _ => to_half_width(&wrong.to_string()).chars().next().filter(char::is_ascii)?,
            };
            Some(tr!("type {right} in place of {wrong}, with an English keyboard", right, wrong))
        },
    )
}

fn grammar(message: &str, line: &str) -> String {
    let line = line.trim();
    let value = line.split_once('=').map(|(_, value)| value.trim());
    match value {
        _ if message.starts_with("duplicate key") => tr!("this key or section is in the file twice"),
        _ if line.starts_with([';', '/']) => tr!("a comment begins with #"),
        _ if line.starts_with('[') => tr!("write the name of a section like [name], alone in its line"),
        _ if message.contains("escape") || message.contains("unicode") => {
            tr!("write a text with backslashes in single quotes")
        }
        None => tr!("write each setting like name = \"value\", in a line of its own"),
        Some(value) if value.is_empty() || value.starts_with('#') => tr!("the value is missing"),
        Some(value) if value.matches('"').count() % 2 == 1 => tr!("a quotation mark is missing"),
        Some(value) if message.contains("key") || value.starts_with(['"', '\'']) => {
            tr!("write each setting like name = \"value\", in a line of its own")
        }
        Some(value) if ["true", "false"].iter().any(|word| value.eq_ignore_ascii_case(word)) => {
            tr!("write true or false in small letters")
        }
        Some(_) => quotes(),
    }
}

fn quotes() -> String {
    tr!("write the value in double quotes")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::in_chinese;
    use crate::language::relayed::is_english;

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
            ("secret_file = \"C:\\Users\\x\"", "single quotes"),
            ("gbk = True", "small letters"),
            ("gbk = 'yes'", "without quotes"),
            ("gkb = true", "no key gkb; the keys are signature, key"),
            ("[institution.H2]", "needs the key signature"),
        ] {
            let text = format!("[institution.H1]\nsignature = 'none'\n{line}\n");
            let problem = toml::from_str::<gateway::Settings>(&text).expect_err(line);
            let (number, english) = explain(&text, &problem);
            assert!(number == 3 && english.contains(cause), "{line}: {number} {english}; {problem}");
            let (_, chinese) = in_chinese(|| explain(&text, &problem));
            assert!(
                !chinese.is_ascii() && !chinese.split(|letter: char| !letter.is_ascii()).any(is_english),
                "{line}: {chinese}"
            );
        }
    }
}
