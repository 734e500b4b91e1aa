//! JSON objects whose fields keep their order and their text.
//!
//! Programs of hospitals write the same field as a number or as text, and provinces add fields of their
//! own. So a field is read when it is needed, and all others pass through as they were written.

use crate::error::GatewayError;
use client::Yuan;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::value::{RawValue, to_raw_value};
use std::fmt;

/// The largest number of digits before the point. With two decimals, such an amount fits into `i64`.
const MAX_WHOLE_DIGITS: usize = 14;

/// The limit of the fields of an object, because each takes more memory than its text. Messages have about a
/// hundred.
pub const MAX_FIELDS: usize = 4_096;

/// A JSON object.
#[derive(Clone, Default)]
pub struct Fields(Vec<Field>);

#[derive(Clone)]
struct Field {
    name: String,
    /// The value as it was written.
    value: Box<RawValue>,
}

impl Fields {
    /// Reads an object. Returns none for anything else.
    pub fn parse(text: &str) -> Option<Fields> {
        serde_json::from_str(text).ok()
    }

    /// The position of a field. If it occurs twice, the last one counts. Programs in Go and C# write names
    /// with capitals.
    fn position(&self, name: &str) -> Option<usize> {
        let exact = self.0.iter().rposition(|field| field.name == name);
        exact.or_else(|| self.0.iter().rposition(|field| field.name.eq_ignore_ascii_case(name)))
    }

    fn raw(&self, name: &str) -> Option<&str> {
        self.position(name).map(|position| self.0[position].value.get())
    }

    /// The text or the number in a field. Null and empty texts count as absent.
    pub fn text(&self, name: &str) -> Option<String> {
        let raw = self.raw(name)?;
        let text = match raw.as_bytes().first()? {
            b'"' => serde_json::from_str::<String>(raw).ok()?.trim().to_owned(),
            b'-' | b'0'..=b'9' => raw.to_owned(),
            _ => return None,
        };
        if text.is_empty() { None } else { Some(text) }
    }

    /// The text or the number in a field that must be there.
    pub fn required(&self, name: &str) -> Result<String, GatewayError> {
        self.text(name).ok_or_else(|| GatewayError::invalid_field(name, "不能为空"))
    }

    /// The object in a field.
    pub fn object(&self, name: &str) -> Option<Fields> {
        Fields::parse(self.raw(name)?)
    }

    /// The objects in a field with a list, or the only one in a field with an object.
    pub fn list(&self, name: &str) -> Vec<Fields> {
        let Some(raw) = self.raw(name) else { return Vec::new() };
        serde_json::from_str(raw).unwrap_or_else(|_| Fields::parse(raw).into_iter().collect())
    }

    /// The bytes in a field: Base64 text, or a list of numbers.
    pub fn bytes(&self, name: &str) -> Option<Vec<u8>> {
        use base64::Engine;
        match self.text(name) {
            Some(text) => base64::engine::general_purpose::STANDARD.decode(text).ok(),
            // Java writes bytes above 127 as negative numbers.
            None => serde_json::from_str::<Vec<i16>>(self.raw(name)?)
                .ok()?
                .into_iter()
                .map(|byte| u8::try_from(byte & 0xff).ok())
                .collect(),
        }
    }

    /// The amount in a field, in fen: `9`, `"69.6"`, `1200.00`, `-1200.00`, `1E+2`, `".50"`. Zero if it is
    /// absent.
    pub fn fen(&self, name: &str) -> Result<i64, GatewayError> {
        let Some(raw) = self.raw(name) else { return Ok(0) };
        let fen = match self.text(name) {
            Some(text) => parse_fen(&text),
            // Null and a blank text count as absent.
            None if raw.starts_with(['n', '"']) => Some(0),
            None => None,
        };
        fen.ok_or_else(|| GatewayError::invalid_field(name, "不是最多两位小数的金额"))
    }

    /// The amount in a field, which is not below zero.
    pub fn amount(&self, name: &str) -> Result<Yuan, GatewayError> {
        let fen = u64::try_from(self.fen(name)?).ok().and_then(Yuan::from_fen);
        fen.ok_or_else(|| GatewayError::invalid_field(name, "不能是负数"))
    }

    /// Sets a field, in its old position if there is one.
    pub fn set(&mut self, name: &str, value: impl Serialize) {
        let raw = to_raw_value(&value).expect("texts, numbers and objects can be written");
        match self.position(name) {
            Some(position) => self.0[position].value = raw,
            None => self.0.push(Field { name: name.to_owned(), value: raw }),
        }
    }

    /// Sets a field to an amount in fen, as a number with two decimals.
    pub fn set_fen(&mut self, name: &str, fen: i64) {
        self.set(name, RawValue::from_string(yuan(fen)).expect("an amount in yuan is a valid JSON number"));
    }

    /// Adds to an amount in fen. It stays a number or a text, and an absent one stays absent.
    pub fn add_fen(&mut self, name: &str, change: i64) -> Result<(), GatewayError> {
        if self.text(name).is_some() && change != 0 {
            let fen = self.fen(name)? + change;
            match self.raw(name) {
                Some(raw) if raw.starts_with('"') => self.set(name, yuan(fen)),
                _ => self.set_fen(name, fen),
            }
        }
        Ok(())
    }

    /// Sets a field to bytes, in the form that it has: Base64 text, or a list of numbers.
    pub fn set_bytes(&mut self, name: &str, bytes: &[u8]) {
        use base64::Engine;
        match self.raw(name) {
            // Java writes bytes above 127 as negative numbers.
            Some(raw) if raw.starts_with('[') && raw.contains('-') => {
                self.set(name, bytes.iter().map(|byte| byte.cast_signed()).collect::<Vec<i8>>());
            }
            Some(raw) if raw.starts_with('[') => self.set(name, bytes),
            _ => self.set(name, base64::engine::general_purpose::STANDARD.encode(bytes)),
        }
    }

    /// Removes a field.
    pub fn remove(&mut self, name: &str) {
        self.0.retain(|field| field.name != name);
    }

    /// Adds a field.
    pub fn with(mut self, name: &str, value: impl Serialize) -> Fields {
        self.set(name, value);
        self
    }

    /// Adds an amount in fen.
    pub fn with_fen(mut self, name: &str, fen: i64) -> Fields {
        self.set_fen(name, fen);
        self
    }
}

/// Writes an amount in yuan with two decimals.
pub fn yuan(fen: i64) -> String {
    proto::amount::format_signed(fen)
}

/// Reads an amount that is a whole number of fen.
pub fn parse_fen(text: &str) -> Option<i64> {
    let (sign, digits) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let fen = parse_decimal(digits).or_else(|| parse_float(digits))?;
    Some(sign * fen)
}

/// Reads digits with at most two decimals that are not zero.
fn parse_decimal(text: &str) -> Option<i64> {
    let (whole, decimals) = text.split_once('.').unwrap_or((text, "0"));
    let decimals = decimals.trim_end_matches('0');
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if matches!(text, "" | ".")
        || whole.len() > MAX_WHOLE_DIGITS
        || !digits(whole)
        || !digits(decimals)
        || decimals.len() > 2
    {
        return None;
    }
    format!("{whole}{decimals:0<2}").parse().ok()
}

/// Reads a floating-point number as programs print it: `1E+2`, `34.800000000000004`. Its rounding error is
/// removed.
fn parse_float(text: &str) -> Option<i64> {
    const MAX_ROUNDING_ERROR: f64 = 1e-4;
    const MAX_FEN: f64 = 1e15;
    if !text.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let fen = text.parse::<f64>().ok()? * 100.0;
    let whole = fen.round();
    if (fen - whole).abs() < MAX_ROUNDING_ERROR && whole < MAX_FEN { Some(whole as i64) } else { None }
}

impl fmt::Display for Fields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Fields {
    /// Shows only the names of fields, because the values may be names of persons.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|field| &field.name)).finish()
    }
}

impl Serialize for Fields {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.0.len()))?;
        for Field { name, value } in &self.0 {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Fields, D::Error> {
        struct FieldsVisitor;
        impl<'de> Visitor<'de> for FieldsVisitor {
            type Value = Fields;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Fields, A::Error> {
                let mut fields = Vec::new();
                while let Some((name, value)) = map.next_entry()? {
                    if fields.len() == MAX_FIELDS {
                        return Err(serde::de::Error::custom("too many fields"));
                    }
                    fields.push(Field { name, value });
                }
                Ok(Fields(fields))
            }
        }
        deserializer.deserialize_map(FieldsVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_has_many_forms() {
        let read =
            |value: &str| Fields::parse(&format!(r#"{{"a":{value}}}"#)).expect("an object").fen("a").ok();
        for (value, fen) in [
            ("9", 900),
            (r#""69.6""#, 6_960),
            ("1200.00", 120_000),
            (r#"" ""#, 0),
            ("null", 0),
            ("-1.5", -150),
            (r#"".00""#, 0),
            (r#""-.5""#, -50),
            (r#""+5.""#, 500),
            (r#""1.100""#, 110),
            ("1e3", 100_000),
            ("1E+2", 10_000),
            (r#""1E+2""#, 10_000),
            ("-1.05E1", -1_050),
            ("34.800000000000004", 3_480),
            ("0.30000000000000004", 30),
            ("1234567.8900000001", 123_456_789),
            ("-4.5000000000000001e-1", -45),
            ("99999999999999.99", 9_999_999_999_999_999),
        ] {
            assert_eq!(read(value), Some(fen), "{value}");
        }
        for wrong in [
            "0.001",
            "98.605",
            "1e-3",
            "1E+99",
            r#""1,029.53""#,
            r#""inf""#,
            r#""--1""#,
            r#""-.""#,
            "true",
            "[9]",
            "{}",
        ] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
        assert!(Fields::parse(r#"{"a":-1}"#).expect("an object").amount("a").is_err());
    }

    #[test]
    fn unknown_fields_stay_as_they_were_written() {
        let text = r#"{"balc":12.50,"names":["测试"],"deep":{"x":1e2},"balc2":0}"#;
        let mut fields = Fields::parse(text).expect("an object");
        fields.set_fen("balc2", -5);
        assert_eq!(fields.to_string(), text.replace(":0}", ":-0.05}"));
        assert!(!format!("{fields:?}").contains("测试"));
    }

    #[test]
    fn a_name_may_have_capitals() {
        let mut fields = Fields::parse(r#"{"Input":1,"a":2,"A":3}"#).expect("an object");
        assert_eq!([fields.text("input"), fields.text("a")], [Some("1".into()), Some("2".into())]);
        fields.set("input", 4);
        assert_eq!(fields.to_string(), r#"{"Input":4,"a":2,"A":3}"#);
    }

    #[test]
    fn bytes_come_in_three_forms() {
        let fields = Fields::parse(r#"{"a":"UEs=","b":[80,75],"c":[80,-1]}"#).expect("an object");
        assert_eq!(
            ["a", "b", "c"].map(|name| fields.bytes(name).unwrap_or_default()),
            [b"PK".to_vec(), b"PK".to_vec(), vec![80, 255]]
        );
        let mut fields = fields;
        ["a", "b", "c"].iter().for_each(|name| fields.set_bytes(name, &[80, 254]));
        assert_eq!(fields.to_string(), r#"{"a":"UP4=","b":[80,254],"c":[80,-2]}"#);
    }
}
