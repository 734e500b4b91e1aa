//! Builds any transaction type or event from the names of its fields.
//!
//! Scripts, stored samples and random transactions need values of all transaction types. A [`Source`] says
//! what a field holds. So a new transaction type needs no code in any of them.

use serde::de::value::{Error, SeqDeserializer, U32Deserializer};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, Visitor};
use serde::forward_to_deserialize_any;

pub type Result<T> = std::result::Result<T, Error>;

/// The values of fields. `kind` is the name of the field's type if it has one of its own, such as `Person`,
/// and else that of its number, such as `u32` for areas.
pub trait Source {
    /// A struct with this name begins.
    fn begin(&mut self, _name: &str) {}
    /// A number, a person, a moment or an id. Months are counted from the year 0, and positions have their
    /// offset in the last 16 bits.
    fn number(&mut self, field: &str, kind: &str) -> Result<u128>;
    /// A code or a reference.
    fn text(&mut self, field: &str, kind: &str) -> Result<String>;
    /// One of these variants.
    fn choice(&mut self, field: &str, variants: &'static [&'static str]) -> Result<usize>;
    /// The length of a list.
    fn length(&mut self, field: &str) -> usize;
    /// True if a field that may be absent is there.
    fn has(&mut self, field: &str) -> bool;
}

/// Builds a value.
pub fn build<'de, T: Deserialize<'de>>(source: &mut impl Source) -> Result<T> {
    T::deserialize(Field { source, name: "", kind: "" })
}

pub fn error(error: impl std::fmt::Display) -> Error {
    de::Error::custom(error)
}

struct Field<'s, S> {
    source: &'s mut S,
    name: &'static str,
    kind: &'static str,
}

impl<S: Source> Field<'_, S> {
    fn number<T: TryFrom<u128>>(&mut self, kind: &'static str) -> Result<T> {
        let kind = if self.kind.is_empty() { kind } else { self.kind };
        let number = self.source.number(self.name, kind)?;
        T::try_from(number).map_err(|_| error(format!("{number} is too large for `{}`", self.name)))
    }
}

macro_rules! numbers {
    ($($method:ident $visit:ident $kind:ident)*) => {$(
        fn $method<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value> {
            visitor.$visit(self.number::<$kind>(stringify!($kind))?)
        }
    )*};
}

impl<'de, S: Source> Deserializer<'de> for Field<'_, S> {
    type Error = Error;

    numbers! {
        deserialize_u8 visit_u8 u8
        deserialize_u16 visit_u16 u16
        deserialize_u32 visit_u32 u32
        deserialize_u64 visit_u64 u64
        deserialize_u128 visit_u128 u128
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value> {
        Err(error(format!("`{}` has a type that is not known here", self.name)))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_bool(self.source.number(self.name, "bool")? != 0)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_str(&self.source.text(self.name, self.kind)?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.source.has(self.name) { visitor.visit_some(self) } else { visitor.visit_none() }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, kind: &'static str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(Field { kind, ..self })
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let pair = |number: u128, unit: u128| {
            SeqDeserializer::new([(number / unit) as u64, (number % unit) as u64].into_iter())
        };
        match name {
            "Position" => visitor.visit_seq(pair(self.source.number(self.name, name)?, 1 << 16)),
            "RawMonth" => {
                let months = self.source.number(self.name, "Month")?;
                visitor.visit_seq(pair(months / 12 * 100 + months % 12 + 1, 100))
            }
            _ => {
                self.source.begin(name);
                visitor.visit_seq(Items { source: self.source, names: fields.iter().copied() })
            }
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let length = self.source.length(self.name);
        visitor.visit_seq(Items { source: self.source, names: std::iter::repeat_n(self.name, length) })
    }

    /// Institutions are stored as two numbers, and other codes as their bytes.
    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        let is_institution = [self.name, self.kind]
            .iter()
            .any(|name| name.eq_ignore_ascii_case("institution") || *name == "successor");
        if length == 2 && !is_institution {
            return visitor
                .visit_seq(Items { source: self.source, names: std::iter::repeat_n(self.name, length) });
        }
        let kind = if is_institution { "Institution" } else { self.kind };
        let mut bytes = self.source.text(self.name, kind)?.into_bytes();
        if !is_institution {
            bytes.resize(length, 0);
            return visitor.visit_seq(SeqDeserializer::new(bytes.into_iter()));
        }
        bytes.resize(16, 0);
        let (first, last) = bytes.split_at(8);
        let parts = [first, last].map(|part| u64::from_le_bytes(part.try_into().expect("eight bytes")));
        visitor.visit_seq(SeqDeserializer::new(parts.into_iter()))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let chosen = self.source.choice(self.name, variants)?;
        visitor.visit_enum(Variant { chosen, field: Field { kind: variants[chosen], ..self } })
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 f32 f64 char string bytes byte_buf unit map tuple_struct identifier ignored_any
    }
}

/// The fields of a struct, or the items of a list.
struct Items<'s, S, N> {
    source: &'s mut S,
    names: N,
}

impl<'de, S: Source, N: Iterator<Item = &'static str>> de::SeqAccess<'de> for Items<'_, S, N> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        let Some(name) = self.names.next() else { return Ok(None) };
        seed.deserialize(Field { source: &mut *self.source, name, kind: "" }).map(Some)
    }
}

struct Variant<'s, S> {
    chosen: usize,
    field: Field<'s, S>,
}

impl<'de, S: Source> de::EnumAccess<'de> for Variant<'_, S> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self)> {
        let number: U32Deserializer<Error> = de::IntoDeserializer::into_deserializer(self.chosen as u32);
        Ok((seed.deserialize(number)?, self))
    }
}

impl<'de, S: Source> de::VariantAccess<'de> for Variant<'_, S> {
    type Error = Error;

    fn unit_variant(self) -> Result<()> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value> {
        // The type of the value says more than the variant, except for institutions.
        let kind = if self.field.kind == "Institution" { "Institution" } else { "" };
        seed.deserialize(Field { kind, ..self.field })
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value> {
        self.field.deserialize_tuple(length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        visitor.visit_seq(Items { source: self.field.source, names: fields.iter().copied() })
    }
}
