//! Texts that keep their template and their values, so that another program can translate them.
//!
//! [`text!`](crate::text) makes a [`Text`], which is used like an English string. A node sends it as a
//! [`v1::Text`] beside the English.

use crate::v1;
use std::error::Error;
use std::fmt::{self, Debug, Display};
use std::ops::Deref;
use std::{cmp, io};

/// Makes a [`Text`]. Each pair of braces takes the next value, and may have a name and the format `:?` or
/// `:.1`: `text!("{count} of {} revoked", count, name)`. A value that is a `Text` is translated, too.
#[macro_export]
macro_rules! text {
    ($template:literal) => { $crate::Text::new($template, &[]) };
    // The block ends the borrows, so that a future with a text can be sent to another thread.
    ($template:literal $(, $value:expr)+ $(,)?) => {{
        #[allow(unused_imports)]
        use $crate::template::AsValue as _;
        $crate::Text::new($template, &[$($value.as_value()),+])
    }};
}

/// An English text with the template and the values from which it was made. It is displayed and compared as
/// its English. One that is made from a string has no template.
#[derive(Clone, Default)]
pub struct Text(Box<v1::Text>);

/// A value for a template.
pub enum Value<'a> {
    /// A number, a name or a path, which is the same in all languages.
    Verbatim(&'a dyn Display),
    /// A part of the sentence.
    Text(&'a Text),
}

/// Makes a value of anything that can be displayed. [`Text::as_value`] takes precedence over it.
pub trait AsValue: Display + Sized {
    /// The value, which is never translated.
    fn as_value(&self) -> Value<'_> {
        Value::Verbatim(self)
    }
}

impl<T: Display> AsValue for T {}

impl Text {
    /// Fills a template with a value for each placeholder. See [`text!`](crate::text).
    pub fn new(template: &str, values: &[Value<'_>]) -> Text {
        let values = placeholders(template).zip(values).map(|(placeholder, value)| match value {
            Value::Text(text) => (*text.0).clone(),
            Value::Verbatim(value) => {
                v1::Text { english: placeholder.display(value), verbatim: true, ..v1::Text::default() }
            }
        });
        let values: Vec<v1::Text> = values.collect();
        let english = fill(template, template, values.iter().map(|value| value.english.clone()));
        v1::Text { english, template: template.to_owned(), values, verbatim: false }.into()
    }

    /// The text of an error. It has a template if the error only wraps a `Text`.
    pub fn of(error: &(dyn Error + 'static)) -> Text {
        Text::among_causes(error, &error.to_string())
    }

    /// The cause of an error that is this English text, or else the text without a template.
    pub(crate) fn among_causes(error: &(dyn Error + 'static), english: &str) -> Text {
        let mut texts = causes(error).filter_map(|cause| cause.downcast_ref::<Text>());
        texts.find(|text| *text == english).cloned().unwrap_or_else(|| english.into())
    }

    /// An English text that a node has sent, with the template beside it if there is one.
    pub fn received(english: String, sent: Option<Box<v1::Text>>) -> Text {
        sent.filter(|sent| sent.english == english).map_or_else(|| english.into(), Text)
    }

    /// What a node sends beside the English. None for a text without values, which is its own template.
    pub fn to_send(&self) -> Option<Box<v1::Text>> {
        (!self.0.values.is_empty()).then(|| self.0.clone())
    }

    /// The English.
    pub fn as_str(&self) -> &str {
        &self.0.english
    }

    /// The English with its template and its values.
    pub fn as_proto(&self) -> &v1::Text {
        &self.0
    }

    /// This text as a part of another one.
    pub fn as_value(&self) -> Value<'_> {
        Value::Text(self)
    }
}

impl v1::NodeStatus {
    /// The sentences of `trouble`. That of an older node is a single one.
    pub fn trouble_notes(&self) -> Vec<Text> {
        if self.notes.is_empty() && !self.trouble.is_empty() {
            return vec![self.trouble.as_str().into()];
        }
        self.notes.iter().cloned().map(Text::from).collect()
    }

    /// Adds sentences to the beginning of `trouble` and of `notes`.
    pub fn prepend_notes(&mut self, notes: impl IntoIterator<Item = Text>) {
        let notes = notes.into_iter().filter(|note| !note.is_empty());
        let notes: Vec<Text> = notes.chain(self.trouble_notes()).collect();
        self.trouble = notes.iter().map(Text::as_str).collect::<Vec<_>>().join("; ");
        self.notes = notes.into_iter().map(|note| *note.0).collect();
    }
}

/// An error and its causes.
pub fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        // `io::Error::source` skips the error that it wraps.
        Some(error) => error.get_ref().map(|inner| inner as &(dyn Error + 'static)),
        None => error.source(),
    })
}

/// A pair of braces in a template: `{name:format}`. Both parts may be empty.
#[derive(Clone, Copy, Debug)]
pub struct Placeholder<'a> {
    /// The part before the colon.
    pub name: &'a str,
    /// The part after the colon.
    pub format: &'a str,
}

impl Placeholder<'_> {
    /// Writes a value in the format of this placeholder.
    pub fn display(self, value: &dyn Display) -> String {
        match self.format {
            "?" => format!("{:?}", value.to_string()),
            ".1" => format!("{value:.1}"),
            _ => value.to_string(),
        }
    }
}

/// The placeholders of a template, in their order.
pub fn placeholders(template: &str) -> impl Iterator<Item = Placeholder<'_>> {
    template.split(['{', '}']).skip(1).step_by(2).map(|inside| {
        let (name, format) = inside.split_once(':').unwrap_or((inside, ""));
        Placeholder { name, format }
    })
}

/// The texts around the placeholders of a template.
pub fn literals(template: &str) -> impl Iterator<Item = &str> {
    template.split(['{', '}']).step_by(2)
}

/// Fills a translation with the values for its English template. Each placeholder takes the first unused
/// value with its name.
pub fn fill(translation: &str, english: &str, values: impl IntoIterator<Item = String>) -> String {
    let mut values: Vec<_> = placeholders(english).map(|placeholder| placeholder.name).zip(values).collect();
    let mut filled = String::new();
    let mut placeholders = placeholders(translation);
    for literal in literals(translation) {
        filled += literal;
        if let Some(placeholder) = placeholders.next()
            && let Some(index) = values.iter().position(|(name, _)| *name == placeholder.name)
        {
            let (_, value) = values.remove(index);
            filled += &value;
        }
    }
    filled
}

impl From<v1::Text> for Text {
    fn from(text: v1::Text) -> Text {
        Text(Box::new(text))
    }
}

impl From<String> for Text {
    fn from(english: String) -> Text {
        v1::Text { english, ..v1::Text::default() }.into()
    }
}

impl From<&str> for Text {
    fn from(english: &str) -> Text {
        english.to_owned().into()
    }
}

impl From<&String> for Text {
    fn from(english: &String) -> Text {
        english.clone().into()
    }
}

impl From<Text> for String {
    fn from(text: Text) -> String {
        text.0.english
    }
}

impl Deref for Text {
    type Target = str;

    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl AsRef<str> for Text {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

impl Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self.as_str(), f)
    }
}

impl Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Debug::fmt(self.as_str(), f)
    }
}

impl Error for Text {}

impl<T: AsRef<str> + ?Sized> PartialEq<T> for Text {
    fn eq(&self, other: &T) -> bool {
        self.as_str() == other.as_ref()
    }
}

impl Eq for Text {}

impl PartialOrd for Text {
    fn partial_cmp(&self, other: &Text) -> Option<cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Text {
    fn cmp(&self, other: &Text) -> cmp::Ordering {
        self.as_str().cmp(other.as_str())
    }
}
