//! Writes the extended encoding, for values with fields that were added after a release ([`super::later`]).
//!
//! It differs from bincode in one way: a struct begins with the number of its fields. Trailing fields are
//! omitted if they encode as a single zero byte, as `None` does. So a program can read the structs of older
//! programs, and writes them with the same bytes.
#![allow(clippy::disallowed_types)] // the trait of serde names floats, which are refused here

use super::DecodeError::{self, Layout};
use alloc::vec::Vec;
use core::fmt;
use serde::ser::{self, Serialize};

/// The serde name of the wrapper type around a later field that is set.
pub(super) const LATER_FIELD_TYPE_NAME: &str = "later";

impl ser::Error for DecodeError {
    fn custom<T: fmt::Display>(_: T) -> DecodeError {
        Layout
    }
}

/// Appends a value.
pub(super) fn append<T: Serialize>(value: &T, out: &mut Vec<u8>) {
    value.serialize(Encoder(out)).expect("records are plain data, which always encodes");
}

type EncodeResult = Result<(), DecodeError>;

struct Encoder<'a>(&'a mut Vec<u8>);

impl<'a> Encoder<'a> {
    fn put(self, bytes: &[u8]) -> EncodeResult {
        self.0.extend_from_slice(bytes);
        Ok(())
    }

    fn put_length(self, length: usize) -> Result<Encoder<'a>, DecodeError> {
        self.0.extend_from_slice(&(length as u64).to_le_bytes());
        Ok(self)
    }

    fn put_variant(self, number: u32) -> Result<Encoder<'a>, DecodeError> {
        self.0.extend_from_slice(&number.to_le_bytes());
        Ok(self)
    }

    fn begin_struct(self) -> Result<StructEncoder<'a>, DecodeError> {
        let count_offset = self.0.len();
        self.0.push(0);
        Ok(StructEncoder {
            count_offset,
            field_count: 0,
            kept_fields: 0,
            kept_end: count_offset + 1,
            out: self.0,
        })
    }
}

/// A struct that is being written.
struct StructEncoder<'a> {
    out: &'a mut Vec<u8>,
    /// The offset of the byte with the number of fields.
    count_offset: usize,
    /// The number of fields that were encoded so far.
    field_count: u8,
    /// The number of fields up to the last one that is not a single zero byte. The fields after it are left
    /// out.
    kept_fields: u8,
    /// The offset after that field.
    kept_end: usize,
}

macro_rules! numbers {
    ($($write:ident $kind:ty,)*) => {$(
        fn $write(self, value: $kind) -> EncodeResult {
            self.put(&value.to_le_bytes())
        }
    )*};
}

impl<'a> ser::Serializer for Encoder<'a> {
    type Ok = ();
    type Error = DecodeError;
    type SerializeSeq = Encoder<'a>;
    type SerializeTuple = Encoder<'a>;
    type SerializeTupleStruct = Encoder<'a>;
    type SerializeTupleVariant = Encoder<'a>;
    type SerializeMap = Encoder<'a>;
    type SerializeStruct = StructEncoder<'a>;
    type SerializeStructVariant = StructEncoder<'a>;

    numbers! {
        serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128,
        serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128,
    }

    fn serialize_f32(self, _: f32) -> EncodeResult {
        Err(Layout)
    }

    fn serialize_f64(self, _: f64) -> EncodeResult {
        Err(Layout)
    }

    fn serialize_bool(self, value: bool) -> EncodeResult {
        self.put(&[value.into()])
    }

    fn serialize_char(self, _: char) -> EncodeResult {
        Err(Layout)
    }

    fn serialize_str(self, text: &str) -> EncodeResult {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> EncodeResult {
        self.put_length(bytes.len())?.put(bytes)
    }

    fn serialize_none(self) -> EncodeResult {
        self.put(&[0])
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> EncodeResult {
        self.0.push(1);
        value.serialize(self)
    }

    fn serialize_unit(self) -> EncodeResult {
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> EncodeResult {
        Ok(())
    }

    fn serialize_unit_variant(self, _: &'static str, number: u32, _: &'static str) -> EncodeResult {
        self.serialize_u32(number)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> EncodeResult {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        value: &T,
    ) -> EncodeResult {
        value.serialize(self.put_variant(number)?)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Encoder<'a>, DecodeError> {
        self.put_length(length.ok_or(Layout)?)
    }

    fn serialize_tuple(self, _: usize) -> Result<Encoder<'a>, DecodeError> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Encoder<'a>, DecodeError> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Encoder<'a>, DecodeError> {
        self.put_variant(number)
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Encoder<'a>, DecodeError> {
        self.serialize_seq(length)
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<StructEncoder<'a>, DecodeError> {
        self.begin_struct()
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<StructEncoder<'a>, DecodeError> {
        self.put_variant(number)?.begin_struct()
    }
}

macro_rules! items {
    ($($kind:ident { $($write:ident)* })*) => {$(
        impl ser::$kind for Encoder<'_> {
            type Ok = ();
            type Error = DecodeError;

            $(fn $write<T: Serialize + ?Sized>(&mut self, value: &T) -> EncodeResult {
                value.serialize(Encoder(self.0))
            })*

            fn end(self) -> EncodeResult {
                Ok(())
            }
        }
    )*};
}

items! {
    SerializeSeq { serialize_element }
    SerializeTuple { serialize_element }
    SerializeTupleStruct { serialize_field }
    SerializeTupleVariant { serialize_field }
    SerializeMap { serialize_key serialize_value }
}

macro_rules! fields {
    ($($kind:ident)*) => {$(
        impl ser::$kind for StructEncoder<'_> {
            type Ok = ();
            type Error = DecodeError;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, _: &'static str, value: &T) -> EncodeResult {
                let start = self.out.len();
                value.serialize(Encoder(self.out))?;
                self.field_count += 1;
                if self.out[start..] != [0] {
                    self.kept_fields = self.field_count;
                    self.kept_end = self.out.len();
                }
                Ok(())
            }

            fn end(self) -> EncodeResult {
                self.out.truncate(self.kept_end);
                self.out[self.count_offset] = self.kept_fields;
                Ok(())
            }
        }
    )*};
}

fields! { SerializeStruct SerializeStructVariant }
