//! The decoder of both encodings. They differ only in how a struct begins.

use super::extended::LATER_FIELD_TYPE_NAME;
use core::fmt;
use serde::de::{self, DeserializeSeed, IntoDeserializer, Visitor, value::U32Deserializer};

/// The bytes are no value of their type. It has no details, so that results stay in registers.
#[derive(Debug)]
pub(super) struct Malformed;

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        super::DecodeError::Layout.fmt(f)
    }
}

impl core::error::Error for Malformed {}

impl de::Error for Malformed {
    fn custom<T: fmt::Display>(_: T) -> Malformed {
        Malformed
    }
}

/// Bytes that are being read, in bincode or in the extended encoding.
pub(super) struct Input<'de, const IS_EXTENDED: bool> {
    pub(super) bytes: &'de [u8],
    /// True if there was a later field.
    pub(super) has_later_field: bool,
}

impl<'de, const IS_EXTENDED: bool> Input<'de, IS_EXTENDED> {
    pub(super) fn new(bytes: &'de [u8]) -> Self {
        Input { bytes, has_later_field: false }
    }

    /// Reads the next value.
    #[inline]
    pub(super) fn read_value<T: de::Deserialize<'de>>(&mut self) -> Result<T, Malformed> {
        T::deserialize(self)
    }

    #[inline]
    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        let (first, rest) = self.bytes.split_first_chunk().ok_or(Malformed)?;
        self.bytes = rest;
        Ok(*first)
    }

    /// The length of a list. Every item has at least one byte, so a damaged length is noticed here.
    #[inline]
    fn read_length(&mut self) -> Result<usize, Malformed> {
        let length = u64::from_le_bytes(self.read_array()?);
        usize::try_from(length).ok().filter(|length| *length <= self.bytes.len()).ok_or(Malformed)
    }

    #[inline]
    fn read_slice(&mut self) -> Result<&'de [u8], Malformed> {
        let length = self.read_length()?;
        self.bytes.split_off(..length).ok_or(Malformed)
    }

    /// Reads a struct whose type has `field_count` fields.
    #[inline]
    fn read_struct<V: Visitor<'de>>(
        &mut self,
        field_count: usize,
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        if !IS_EXTENDED {
            return visitor.visit_seq(Items { input: self, remaining: field_count });
        }
        let [present] = self.read_array()?;
        if usize::from(present) > field_count {
            return Err(Malformed);
        }
        visitor.visit_seq(Fields { input: self, present })
    }
}

/// The items of a list or a tuple, or the fields of a struct in bincode.
struct Items<'r, 'de, const IS_EXTENDED: bool> {
    input: &'r mut Input<'de, IS_EXTENDED>,
    remaining: usize,
}

impl<'de, const IS_EXTENDED: bool> de::SeqAccess<'de> for Items<'_, 'de, IS_EXTENDED> {
    type Error = Malformed;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Malformed> {
        let Some(remaining) = self.remaining.checked_sub(1) else { return Ok(None) };
        self.remaining = remaining;
        seed.deserialize(&mut *self.input).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

impl<'de, const IS_EXTENDED: bool> de::MapAccess<'de> for Items<'_, 'de, IS_EXTENDED> {
    type Error = Malformed;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, Malformed> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Malformed> {
        seed.deserialize(&mut *self.input)
    }
}

/// The fields of a struct in the extended encoding. Each one after the last stored one is a zero byte.
struct Fields<'r, 'de, const IS_EXTENDED: bool> {
    input: &'r mut Input<'de, IS_EXTENDED>,
    /// The stored fields that are not read yet.
    present: u8,
}

impl<'de, const IS_EXTENDED: bool> de::SeqAccess<'de> for Fields<'_, 'de, IS_EXTENDED> {
    type Error = Malformed;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Malformed> {
        let mut zero = Input::new(&[0]);
        let input = if self.present == 0 { &mut zero } else { &mut *self.input };
        let before = input.bytes;
        let field = seed.deserialize(&mut *input)?;
        if self.present <= 1 {
            // The encoder leaves out exactly those last fields that are a zero byte.
            let is_zero = before.len() - input.bytes.len() == 1 && before[0] == 0;
            if is_zero != (self.present == 0) {
                return Err(Malformed);
            }
        }
        self.present = self.present.saturating_sub(1);
        Ok(Some(field))
    }
}

macro_rules! read_numbers {
    ($($read:ident $visit:ident $kind:ty,)*) => {$(
        #[inline]
        fn $read<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
            visitor.$visit(<$kind>::from_le_bytes(self.read_array()?))
        }
    )*};
}

impl<'de, const IS_EXTENDED: bool> de::Deserializer<'de> for &mut Input<'de, IS_EXTENDED> {
    type Error = Malformed;

    read_numbers! {
        deserialize_u8 visit_u8 u8, deserialize_u16 visit_u16 u16, deserialize_u32 visit_u32 u32,
        deserialize_u64 visit_u64 u64, deserialize_u128 visit_u128 u128, deserialize_i8 visit_i8 i8,
        deserialize_i16 visit_i16 i16, deserialize_i32 visit_i32 i32, deserialize_i64 visit_i64 i64,
        deserialize_i128 visit_i128 i128,
    }

    #[inline]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        match self.read_array()? {
            [byte @ (0 | 1)] => visitor.visit_bool(byte == 1),
            _ => Err(Malformed),
        }
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        match self.read_array()? {
            [0] => visitor.visit_none(),
            [1] => visitor.visit_some(self),
            _ => Err(Malformed),
        }
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        visitor.visit_borrowed_str(core::str::from_utf8(self.read_slice()?).map_err(|_| Malformed)?)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        self.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        visitor.visit_borrowed_bytes(self.read_slice()?)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        self.has_later_field |= name == LATER_FIELD_TYPE_NAME;
        visitor.visit_newtype_struct(self)
    }

    #[inline]
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        let length = self.read_length()?;
        self.deserialize_tuple(length, visitor)
    }

    #[inline]
    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Malformed> {
        visitor.visit_seq(Items { input: self, remaining: length })
    }

    #[inline]
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Malformed> {
        let length = self.read_length()?;
        visitor.visit_map(Items { input: self, remaining: length })
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        self.read_struct(fields.len(), visitor)
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        visitor.visit_enum(self)
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Malformed> {
        Err(Malformed)
    }

    fn is_human_readable(&self) -> bool {
        IS_EXTENDED
    }

    serde::forward_to_deserialize_any! { char f32 f64 identifier ignored_any }
}

impl<'de, const IS_EXTENDED: bool> de::EnumAccess<'de> for &mut Input<'de, IS_EXTENDED> {
    type Error = Malformed;
    type Variant = Self;

    #[inline]
    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), Malformed> {
        let number: U32Deserializer<Malformed> = u32::from_le_bytes(self.read_array()?).into_deserializer();
        Ok((seed.deserialize(number)?, self))
    }
}

impl<'de, const IS_EXTENDED: bool> de::VariantAccess<'de> for &mut Input<'de, IS_EXTENDED> {
    type Error = Malformed;

    fn unit_variant(self) -> Result<(), Malformed> {
        Ok(())
    }

    #[inline]
    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Malformed> {
        seed.deserialize(self)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Malformed> {
        de::Deserializer::deserialize_tuple(self, length, visitor)
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Malformed> {
        self.read_struct(fields.len(), visitor)
    }
}
