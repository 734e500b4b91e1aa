//! The extended encoding, for values that have later fields ([`super::later`]).
//!
//! It differs from bincode in one thing: a struct begins with the number of its fields. Fields at its end are
//! left out if they are one byte of zero, as an absent value is. So a program reads the structs of older
//! programs, and writes them as they did.

mod read;
mod write;

pub(super) use read::Input;
pub(super) use write::append;

use super::DecodeError;
use core::fmt;
use serde::{de, ser};

/// The name of the type around a later field that is there.
pub(super) const LATER_TYPE_NAME: &str = "later";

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
