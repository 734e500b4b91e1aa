//! Writes values of the form with later fields.
#![allow(clippy::disallowed_types)] // the trait of serde names floats, which are refused here

use crate::codec::DecodeError::{self, Layout};
use alloc::vec::Vec;
use serde::ser::{self, Serialize};

/// Appends a value.
pub(in crate::codec) fn append<T: Serialize>(value: &T, out: &mut Vec<u8>) {
    value.serialize(Writer(out)).expect("records are plain data, which always encodes");
}

type Written = Result<(), DecodeError>;

struct Writer<'a>(&'a mut Vec<u8>);

impl<'a> Writer<'a> {
    fn put(self, bytes: &[u8]) -> Written {
        self.0.extend_from_slice(bytes);
        Ok(())
    }

    fn length(self, length: usize) -> Result<Writer<'a>, DecodeError> {
        self.0.extend_from_slice(&(length as u64).to_le_bytes());
        Ok(self)
    }

    fn variant(self, number: u32) -> Result<Writer<'a>, DecodeError> {
        self.0.extend_from_slice(&number.to_le_bytes());
        Ok(self)
    }

    fn fields(self) -> Result<Fields<'a>, DecodeError> {
        let at = self.0.len();
        self.0.push(0);
        Ok(Fields { at, seen: 0, kept: (0, at + 1), out: self.0 })
    }
}

/// A struct that is being written.
struct Fields<'a> {
    out: &'a mut Vec<u8>,
    /// The place of the number of fields.
    at: usize,
    seen: u8,
    /// The number of fields up to the last one that is kept, and the place behind it.
    kept: (u8, usize),
}

macro_rules! numbers {
    ($($write:ident $kind:ty,)*) => {$(
        fn $write(self, value: $kind) -> Written {
            self.put(&value.to_le_bytes())
        }
    )*};
}

impl<'a> ser::Serializer for Writer<'a> {
    type Ok = ();
    type Error = DecodeError;
    type SerializeSeq = Writer<'a>;
    type SerializeTuple = Writer<'a>;
    type SerializeTupleStruct = Writer<'a>;
    type SerializeTupleVariant = Writer<'a>;
    type SerializeMap = Writer<'a>;
    type SerializeStruct = Fields<'a>;
    type SerializeStructVariant = Fields<'a>;

    numbers! {
        serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128,
        serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128,
    }

    fn serialize_f32(self, _: f32) -> Written {
        Err(Layout)
    }

    fn serialize_f64(self, _: f64) -> Written {
        Err(Layout)
    }

    fn serialize_bool(self, value: bool) -> Written {
        self.put(&[value.into()])
    }

    fn serialize_char(self, value: char) -> Written {
        self.serialize_u32(value.into())
    }

    fn serialize_str(self, text: &str) -> Written {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Written {
        self.length(bytes.len())?.put(bytes)
    }

    fn serialize_none(self) -> Written {
        self.put(&[0])
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Written {
        self.0.push(1);
        value.serialize(self)
    }

    fn serialize_unit(self) -> Written {
        Ok(())
    }

    fn serialize_unit_struct(self, _: &'static str) -> Written {
        Ok(())
    }

    fn serialize_unit_variant(self, _: &'static str, number: u32, _: &'static str) -> Written {
        self.serialize_u32(number)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Written {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        value: &T,
    ) -> Written {
        value.serialize(self.variant(number)?)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Writer<'a>, DecodeError> {
        self.length(length.ok_or(Layout)?)
    }

    fn serialize_tuple(self, _: usize) -> Result<Writer<'a>, DecodeError> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Writer<'a>, DecodeError> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Writer<'a>, DecodeError> {
        self.variant(number)
    }

    fn serialize_map(self, length: Option<usize>) -> Result<Writer<'a>, DecodeError> {
        self.serialize_seq(length)
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Fields<'a>, DecodeError> {
        self.fields()
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        number: u32,
        _: &'static str,
        _: usize,
    ) -> Result<Fields<'a>, DecodeError> {
        self.variant(number)?.fields()
    }
}

macro_rules! items {
    ($($kind:ident { $($write:ident)* })*) => {$(
        impl ser::$kind for Writer<'_> {
            type Ok = ();
            type Error = DecodeError;

            $(fn $write<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
                value.serialize(Writer(self.0))
            })*

            fn end(self) -> Written {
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
        impl ser::$kind for Fields<'_> {
            type Ok = ();
            type Error = DecodeError;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, _: &'static str, value: &T) -> Written {
                let start = self.out.len();
                value.serialize(Writer(self.out))?;
                self.seen += 1;
                if self.out[start..] != [0] {
                    self.kept = (self.seen, self.out.len());
                }
                Ok(())
            }

            fn end(self) -> Written {
                self.out.truncate(self.kept.1);
                self.out[self.at] = self.kept.0;
                Ok(())
            }
        }
    )*};
}

fields! { SerializeStruct SerializeStructVariant }
