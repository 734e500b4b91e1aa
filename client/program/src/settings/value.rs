//! Parses durations and sizes as people write them: `250ms`, `10m`, `64MiB`. Errors have an example.

use crate::tr;
use serde::de::{Deserialize, Deserializer, Error};
use std::time::Duration;

/// Units of time in milliseconds.
const TIME_UNITS: &[(&str, u64)] =
    &[("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];

/// Units of size in bytes.
const SIZE_UNITS: &[(&str, u64)] = &[
    ("KiB", 1 << 10),
    ("MiB", 1 << 20),
    ("GiB", 1 << 30),
    ("kB", 1_000),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("B", 1),
];

/// The messages with which the deserializers below fail. They quote no value.
pub(super) const INVALID_DURATION: &str = "invalid duration";
pub(super) const INVALID_SIZE: &str = "invalid size";

/// Parses a duration: digits and a unit.
pub fn duration(text: &str) -> Result<Duration, String> {
    parse_with_unit(text, TIME_UNITS)
        .map(Duration::from_millis)
        .ok_or_else(|| tr!("{text:?} is not a duration; write it like 250ms, 2s, 10m, 1h", text))
}

/// Parses a size in bytes: digits and a unit.
pub fn size(text: &str) -> Result<u64, String> {
    parse_with_unit(text, SIZE_UNITS)
        .ok_or_else(|| tr!("{text:?} is not a size; write it like 512KiB, 64MiB, 1GiB", text))
}

/// Parses a whole number. `_` may separate its digits.
pub fn count(text: &str) -> Result<u64, String> {
    let digits = text.replace('_', "");
    digits.parse().map_err(|_| tr!("{text:?} is not a whole number; write it like 100000", text))
}

/// Deserializes an optional duration: `#[serde(default, deserialize_with = "value::deserialize_duration")]`.
pub fn deserialize_duration<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Duration>, D::Error> {
    let text = String::deserialize(deserializer).unwrap_or_default();
    duration(&text).map(Some).map_err(|_| D::Error::custom(INVALID_DURATION))
}

/// Deserializes an optional size in bytes, like [`deserialize_duration`].
pub fn deserialize_size<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    let text = String::deserialize(deserializer).unwrap_or_default();
    size(&text).map(Some).map_err(|_| D::Error::custom(INVALID_SIZE))
}

fn parse_with_unit(text: &str, units: &[(&str, u64)]) -> Option<u64> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '_')?;
    let (digits, unit) = text.split_at(end);
    let (_, factor) = units.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim()))?;
    digits.replace('_', "").parse::<u64>().ok()?.checked_mul(*factor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_a_unit() {
        assert_eq!(duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(duration("10m"), Ok(Duration::from_secs(600)));
        assert_eq!(duration("1_000 s"), Ok(Duration::from_secs(1000)));
        for invalid in
            ["250", "", "ms", "-1s", "1.5s", "3 weeks", "99999999999999999999s", "18446744073709551615h"]
        {
            assert!(duration(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn sizes_have_a_unit() {
        assert_eq!(size("64MiB"), Ok(64 << 20));
        assert_eq!(size("64 mib"), Ok(64 << 20));
        assert_eq!(size("1GB"), Ok(1_000_000_000));
        for invalid in ["64", "64M", "MiB", "-1B", "99999999999GiB"] {
            assert!(size(invalid).is_err(), "{invalid}");
        }
    }
}
