//! The extended encoding, for values with fields that were added after a release ([`super::later`]).
//!
//! It differs from bincode in one way: a struct begins with the number of its fields. Trailing fields are
//! omitted if they encode as a single zero byte, as `None` does. So a program can read the structs of older
//! programs, and writes them with the same bytes.

mod read;
mod write;

pub(super) use read::Input;
pub(super) use write::append;

use super::DecodeError;
use core::fmt;
use serde::{de, ser};

/// The serde name of the wrapper type around a later field that is set.
pub(super) const LATER_FIELD_TYPE_NAME: &str = "later";

impl ser::Error for DecodeError {
    fn custom<T: fmt::Display>(_: T) -> DecodeError {
        DecodeError::Layout
    }
}

impl de::Error for DecodeError {
    fn custom<T: fmt::Display>(_: T) -> DecodeError {
        DecodeError::Layout
    }
}
