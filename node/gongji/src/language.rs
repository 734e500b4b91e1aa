//! The language of the program: English, or Chinese from one catalogue.
//!
//! English texts stand in the source, in [`tr!`]. The catalogue `language/zh.toml` has the Chinese
//! for each of them, for the help, and for the texts of libraries. [`relayed`] translates texts that
//! arrive finished. Logs, JSON, and everything else that programs read stay as they are.

use proto::v1::Reason;
use std::collections::BTreeMap;
use std::env;
use std::fmt::Display;
use std::sync::{LazyLock, OnceLock};

/// Fills a template in the language of the user. Each pair of braces takes the next value, and may have a
/// name and the form `:?` or `:.1`: `tr!("{count} of {} revoked", count, name)`.
macro_rules! tr {
    // The block ends the borrows, so that a future with a text can be sent to another thread.
    ($template:literal $(, $value:expr)* $(,)?) => {{ $crate::language::format_template($template, &[$(&$value),*]) }};
}

pub mod relayed;
#[cfg(test)]
mod tests;

/// The English texts with their Chinese, by the part of the program that uses them.
const CATALOGUE: &str = include_str!("language/zh.toml");

/// English texts with their Chinese.
type Texts = BTreeMap<String, String>;

/// The values of `--lang`. [`choose`] reads them before clap does, because the help needs them.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Language {
    Zh,
    En,
}

static CHINESE: OnceLock<bool> = OnceLock::new();
/// The catalogue: the texts of each part of the program. The names of fields and values come from the protos.
pub static PARTS: LazyLock<BTreeMap<String, Texts>> = LazyLock::new(|| {
    let mut parts: BTreeMap<String, Texts> = toml::from_str(CATALOGUE).expect("the catalogue is well-formed");
    let names = proto::CHINESE.iter().map(|(name, chinese)| ((*name).to_owned(), (*chinese).to_owned()));
    parts.insert("api".into(), names.collect());
    parts
});

/// Chooses the language: that of `--lang`, of `GONGJI_LANG`, or of the locale.
pub fn choose() {
    let arguments: Vec<String> = env::args().collect();
    // Only the first choice counts.
    CHINESE.set(is_zh(&arguments, |name| env::var(name).ok())).ok();
}

/// True if the first place that names a language names Chinese.
///
/// The program writes UTF-8. A locale with another encoding could not show Chinese, so it gets English.
fn is_zh(arguments: &[String], variable: impl Fn(&str) -> Option<String>) -> bool {
    let flags = arguments.iter().enumerate().filter_map(|(place, argument)| match argument.as_str() {
        "--lang" => arguments.get(place + 1).cloned(),
        argument => argument.strip_prefix("--lang=").map(str::to_owned),
    });
    let is_named = |name: &String| !name.is_empty();
    if let Some(chosen) = flags.chain(variable("GONGJI_LANG")).find(is_named) {
        return chosen.starts_with("zh");
    }
    let first = |names: [&str; 3]| names.into_iter().filter_map(&variable).find(is_named).unwrap_or_default();
    let letters = first(["LC_ALL", "LC_CTYPE", "LANG"]).to_ascii_lowercase().replace('-', "");
    first(["LC_ALL", "LC_MESSAGES", "LANG"]).starts_with("zh") && letters.contains(".utf8")
}

/// True if the program speaks Chinese.
pub fn is_chinese() -> bool {
    #[cfg(test)]
    if tests::IN_CHINESE.get() {
        return true;
    }
    CHINESE.get() == Some(&true)
}

#[cfg(test)]
pub use tests::in_chinese;

/// Fills a template in the language of the user. See [`tr!`].
pub fn format_template(english: &str, values: &[&dyn Display]) -> String {
    let values = placeholders(english).zip(values).map(|((name, form), value)| match form {
        "?" => (name, format!("{:?}", value.to_string())),
        ".1" => (name, format!("{value:.1}")),
        _ => (name, value.to_string()),
    });
    fill(chinese(english).unwrap_or(english), values.collect())
}

/// The texts around the braces of a template.
pub fn literals(template: &str) -> impl Iterator<Item = &str> {
    template.split(['{', '}']).step_by(2)
}

/// The name and the form in each pair of braces of a template. Both may be empty.
pub fn placeholders(template: &str) -> impl Iterator<Item = (&str, &str)> {
    template.split(['{', '}']).skip(1).step_by(2).map(|hole| hole.split_once(':').unwrap_or((hole, "")))
}

/// Puts each value into the first free hole with its name.
fn fill(template: &str, mut values: Vec<(&str, String)>) -> String {
    let mut filled = String::new();
    let mut placeholders = placeholders(template);
    for text in literals(template) {
        filled += text;
        let place =
            placeholders.next().and_then(|(name, _)| values.iter().position(|(given, _)| *given == name));
        filled.extend(place.map(|place| values.remove(place).1));
    }
    filled
}

/// The explanation of a reason. Its Chinese is in the protos.
pub fn reason(reason: Reason) -> &'static str {
    let text = proto::catalogue::text(reason);
    if is_chinese() { text.zh } else { text.en }
}

/// The advice for a reason.
pub fn hint(reason: Reason) -> &'static str {
    let text = proto::catalogue::text(reason);
    if is_chinese() { text.hint_zh } else { text.hint_en }
}

/// The Chinese of a fixed text, if the program speaks Chinese and the catalogue has it.
pub fn chinese(english: &str) -> Option<&'static str> {
    is_chinese().then(|| PARTS.values().find_map(|texts| texts.get(english)))?.map(String::as_str)
}

/// The Chinese of a value of an enumeration in the API, such as `KINSHIP_SPOUSE`.
pub fn chinese_value(value: &str) -> Option<&'static str> {
    // Other values may be texts of users.
    if !is_chinese() || value.contains(char::is_lowercase) || !value.contains('_') {
        return None;
    }
    let reason = Reason::from_str_name(value).map(|reason| proto::catalogue::text(reason).zh);
    reason.or_else(|| chinese(value))
}

/// The half of a text such as `平 balanced` in the language of the user.
pub fn half(both: &str) -> &str {
    let (chinese, english) = both.split_once(' ').unwrap_or((both, both));
    if is_chinese() { chinese } else { english }
}
