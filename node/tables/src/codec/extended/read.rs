//! The decoder of the extended encoding.

use super::LATER_FIELD_TYPE_NAME;
use crate::codec::DecodeError::{self, Layout};
use serde::de::{self, DeserializeSeed, IntoDeserializer, Visitor, value::U32Deserializer};

/// Bytes that are being read.
pub(in crate::codec) struct Input<'de> {
    pub(in crate::codec) bytes: &'de [u8],
    /// True if there was a later field.
    pub(in crate::codec) has_later_field: bool,
}

impl<'de> Input<'de> {
    /// Reads the next value.
    pub(in crate::codec) fn read_value<T: de::Deserialize<'de>>(&mut self) -> Result<T, DecodeError> {
        T::deserialize(Decoder(self))
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], DecodeError> {
        let (first, rest) = self.bytes.split_first_chunk().ok_or(Layout)?;
        self.bytes = rest;
        Ok(*first)
    }

    /// The length of a list. Every item has at least one byte, so a damaged length is noticed here.
    fn read_length(&mut self) -> Result<usize, DecodeError> {
        let length = u64::from_le_bytes(self.read_array()?);
        usize::try_from(length).ok().filter(|length| *length <= self.bytes.len()).ok_or(Layout)
    }

    fn read_slice(&mut self) -> Result<&'de [u8], DecodeError> {
        let length = self.read_length()?;
        let (first, rest) = self.bytes.split_at(length);
        self.bytes = rest;
        Ok(first)
    }

    /// Reads a struct whose type has `field_count` fields.
    fn read_struct<V: Visitor<'de>>(
        &mut self,
        field_count: usize,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let [present] = self.read_array()?;
        let absent = field_count.checked_sub(present.into()).ok_or(Layout)?;
        visitor.visit_seq(Items { input: self, remaining: present.into(), absent, are_fields: true })
    }
}

struct Decoder<'r, 'de>(&'r mut Input<'de>);

/// The items of a list, or the fields of a struct.
struct Items<'r, 'de> {
    input: &'r mut Input<'de>,
    remaining: usize,
    /// Fields that were left out at the end.
    absent: usize,
    are_fields: bool,
}

impl<'de> de::SeqAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DecodeError> {
        if self.remaining > 0 {
            self.remaining -= 1;
            let before = self.input.bytes;
            let item = seed.deserialize(Decoder(self.input))?;
            let read_len = before.len() - self.input.bytes.len();
            // The encoder leaves out a last field of zero, so these bytes are not canonical.
            if self.are_fields && self.remaining == 0 && before[..read_len] == [0] {
                return Err(Layout);
            }
            return Ok(Some(item));
        }
        if self.absent > 0 {
            self.absent -= 1;
            let mut zero = Input { bytes: &[0], has_later_field: false };
            let item = seed.deserialize(Decoder(&mut zero))?;
            return if zero.bytes.is_empty() { Ok(Some(item)) } else { Err(Layout) };
        }
        Ok(None)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

impl<'de> de::MapAccess<'de> for Items<'_, 'de> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        seed.deserialize(Decoder(self.input))
    }
}

macro_rules! read_numbers {
    ($($read:ident $visit:ident $kind:ty,)*) => {$(
        fn $read<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
            visitor.$visit(<$kind>::from_le_bytes(self.0.read_array()?))
        }
    )*};
}

impl<'de> de::Deserializer<'de> for Decoder<'_, 'de> {
    type Error = DecodeError;

    read_numbers! {
        deserialize_u8 visit_u8 u8, deserialize_u16 visit_u16 u16, deserialize_u32 visit_u32 u32,
        deserialize_u64 visit_u64 u64, deserialize_u128 visit_u128 u128, deserialize_i8 visit_i8 i8,
        deserialize_i16 visit_i16 i16, deserialize_i32 visit_i32 i32, deserialize_i64 visit_i64 i64,
        deserialize_i128 visit_i128 i128,
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.0.read_array()? {
            [byte @ (0 | 1)] => visitor.visit_bool(byte == 1),
            _ => Err(Layout),
        }
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_char(char::from_u32(u32::from_le_bytes(self.0.read_array()?)).ok_or(Layout)?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        match self.0.read_array()? {
            [0] => visitor.visit_none(),
            [1] => visitor.visit_some(self),
            _ => Err(Layout),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_borrowed_str(core::str::from_utf8(self.0.read_slice()?).map_err(|_| Layout)?)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_borrowed_bytes(self.0.read_slice()?)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.0.has_later_field |= name == LATER_FIELD_TYPE_NAME;
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let length = self.0.read_length()?;
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_seq(Items { input: self.0, remaining: length, absent: 0, are_fields: false })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let length = self.0.read_length()?;
        visitor.visit_map(Items { input: self.0, remaining: length, absent: 0, are_fields: false })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.0.read_struct(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        visitor.visit_enum(self)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, DecodeError> {
        Err(Layout)
    }

    serde::forward_to_deserialize_any! { f32 f64 identifier ignored_any }
}

impl<'de> de::EnumAccess<'de> for Decoder<'_, 'de> {
    type Error = DecodeError;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), DecodeError> {
        let number: U32Deserializer<DecodeError> =
            u32::from_le_bytes(self.0.read_array()?).into_deserializer();
        Ok((seed.deserialize(number)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Decoder<'_, 'de> {
    type Error = DecodeError;

    fn unit_variant(self) -> Result<(), DecodeError> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, DecodeError> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, DecodeError> {
        de::Deserializer::deserialize_tuple(self, length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        self.0.read_struct(fields.len(), visitor)
    }
}
