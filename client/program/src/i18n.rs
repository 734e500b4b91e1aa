//! Translates the texts that people read: they are in English, or in Chinese from one catalogue.
//!
//! English texts stand in the source, in [`tr!`]. The catalogue `zh.toml` has the Chinese for each of them,
//! for the help, and for the texts of libraries. Logs, JSON, and everything else that programs read stay in
//! English. A text that is also logged, or that comes from a node or the SDK, is a [`Text`], which
//! [`translate`] turns into the language of the user.

use proto::Text;
use proto::template::{fill, placeholders};
use proto::v1::{self, Reason};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::env;
use std::fmt::Display;
use std::sync::{LazyLock, OnceLock};

#[cfg(test)]
mod tests;

/// Formats a template in the language of the user. Each pair of braces takes the next value, and may have a
/// name and the format `:?` or `:.1`: `tr!("{count} of {} revoked", count, name)`.
#[macro_export]
macro_rules! tr {
    // The block ends the borrows, so that a future with a text can be sent to another thread.
    ($template:literal $(, $value:expr)* $(,)?) => {{ $crate::i18n::format_template($template, &[$(&$value),*]) }};
}

/// The English texts with their Chinese, by the part of the program that uses them.
const CATALOGUE: &str = include_str!("i18n/zh.toml");

/// The Chinese of each English text.
type Translations = BTreeMap<String, String>;

/// The catalogue, by its parts. The part `api` has the names of fields and values, which come from the
/// protos.
pub static PARTS: LazyLock<BTreeMap<String, Translations>> = LazyLock::new(|| {
    let mut parts: BTreeMap<String, Translations> =
        toml::from_str(CATALOGUE).expect("the catalogue is well-formed");
    let names = proto::CHINESE.iter().map(|(name, chinese)| ((*name).to_owned(), (*chinese).to_owned()));
    parts.insert("api".into(), names.collect());
    parts
});

/// The values of `--lang`. [`choose`] reads them before clap does, because the help needs them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Language {
    Zh,
    En,
}

/// The language that the user has chosen. It is English until [`choose`] has run.
static PROCESS_LANGUAGE: OnceLock<Language> = OnceLock::new();

thread_local! {
    /// The language inside [`in_english`] and [`in_chinese`], which overrides that of the process.
    static THREAD_LANGUAGE: Cell<Option<Language>> = const { Cell::new(None) };
}

/// Chooses the language of the process: that of `--lang`, of `GONGJI_LANG`, or of the locale.
pub fn choose() {
    let arguments: Vec<String> = env::args_os().map(|argument| argument.to_string_lossy().into()).collect();
    PROCESS_LANGUAGE.get_or_init(|| detect(&arguments, |name| env::var(name).ok()));
}

/// Returns the language of the first place that names one.
///
/// The programs write UTF-8. A locale with another encoding could not show Chinese, so it gets English.
fn detect(arguments: &[String], variable: impl Fn(&str) -> Option<String>) -> Language {
    let is_set = |value: &String| !value.is_empty();
    let first_set =
        |names: [&str; 3]| names.into_iter().filter_map(&variable).find(is_set).unwrap_or_default();

    let flags = arguments.iter().enumerate().filter_map(|(index, argument)| match argument.as_str() {
        "--lang" => arguments.get(index + 1).cloned(),
        argument => argument.strip_prefix("--lang=").map(str::to_owned),
    });
    let is_chinese = match flags.chain(variable("GONGJI_LANG")).find(is_set) {
        Some(chosen) => chosen.starts_with("zh"),
        None => {
            let messages = first_set(["LC_ALL", "LC_MESSAGES", "LANG"]);
            let encoding = first_set(["LC_ALL", "LC_CTYPE", "LANG"]).to_ascii_lowercase().replace('-', "");
            messages.starts_with("zh") && encoding.contains(".utf8")
        }
    };
    if is_chinese { Language::Zh } else { Language::En }
}

/// True if texts are translated into Chinese.
pub fn is_chinese() -> bool {
    THREAD_LANGUAGE.get().or(PROCESS_LANGUAGE.get().copied()) == Some(Language::Zh)
}

/// Runs a function whose texts go to the log, and so stay in English.
pub fn in_english<T>(function: impl FnOnce() -> T) -> T {
    in_language(Language::En, function)
}

/// Runs a function whose texts are in Chinese, whatever the language of the process is.
pub fn in_chinese<T>(function: impl FnOnce() -> T) -> T {
    in_language(Language::Zh, function)
}

fn in_language<T>(language: Language, function: impl FnOnce() -> T) -> T {
    let previous = THREAD_LANGUAGE.replace(Some(language));
    let result = function();
    THREAD_LANGUAGE.set(previous);
    result
}

/// Formats a template in the language of the user. See [`tr!`].
pub fn format_template(english: &str, values: &[&dyn Display]) -> String {
    let values = placeholders(english).zip(values).map(|(placeholder, value)| placeholder.display(*value));
    fill(chinese(english).unwrap_or(english), english, values)
}

/// A text in the language of the user. It stays in English as a whole if the catalogue lacks a part of it,
/// unless the Chinese allows an English value there: `{:mixed}`.
pub fn translate(text: &Text) -> String {
    chinese_text(text.as_proto()).unwrap_or_else(|| text.to_string())
}

/// None if the text, or a part of it, would stay in English.
fn chinese_text(text: &v1::Text) -> Option<String> {
    if text.verbatim {
        return Some(text.english.clone());
    }
    if text.template.is_empty() {
        let translation = fixed(&text.english);
        return (!is_english(translation)).then(|| translation.to_owned());
    }
    let translation = chinese(&text.template)?;
    let may_mix = placeholders(translation).any(|placeholder| placeholder.format == "mixed");
    let translate_value =
        |value: &v1::Text| chinese_text(value).or_else(|| may_mix.then(|| value.english.clone()));
    let values: Vec<String> = text.values.iter().map(translate_value).collect::<Option<_>>()?;
    Some(fill(translation, &text.template, values))
}

/// Translates a text without values, such as an error of the operating system.
pub fn fixed(text: &str) -> &str {
    // A single word may be a name that somebody has chosen.
    if !text.contains([' ', ':']) {
        return text;
    }
    chinese(text).unwrap_or(text)
}

/// True for a text with two English words in a row, and without Chinese.
pub fn is_english(text: &str) -> bool {
    let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_lowercase());
    let words: Vec<&str> = text.split(' ').collect();
    let has_chinese = text.contains(|character| character >= '\u{3000}');
    !has_chinese && words.windows(2).any(|pair| pair.iter().all(is_word))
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

/// The Chinese of a text without values, if the user reads Chinese and the catalogue has it.
pub fn chinese(english: &str) -> Option<&'static str> {
    if !is_chinese() {
        return None;
    }
    PARTS.values().find_map(|translations| translations.get(english)).map(String::as_str)
}

/// The Chinese of a value of an enumeration in the API, such as `KINSHIP_SPOUSE`.
pub fn chinese_value(value: &str) -> Option<&'static str> {
    // A value of another form may be a text that a user has written.
    if !is_chinese() || value.contains(char::is_lowercase) || !value.contains('_') {
        return None;
    }
    match Reason::from_str_name(value) {
        Some(reason) => Some(proto::catalogue::text(reason).zh),
        None => chinese(value),
    }
}

/// The half of a bilingual text such as `平 balanced` that is in the language of the user.
pub fn half(bilingual: &str) -> &str {
    let (chinese, english) = bilingual.split_once(' ').unwrap_or((bilingual, bilingual));
    if is_chinese() { chinese } else { english }
}
