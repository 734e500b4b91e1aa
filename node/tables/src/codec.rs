//! Encodes stored values: a version byte, and then bincode with fixed-width integers. No other file uses
//! bincode. One decoder of our own reads it and the extended encoding (`codec/read.rs`), because a
//! cache miss must also get past the records before the wanted one.
//!
//! A struct may get more fields after a release ([`later`]). Only values in which such a field is set take
//! the extended encoding, [`EXTENDED_VERSION`]. All others keep their bytes, so programs without these fields
//! can read them.
//!
//! Every value has exactly one encoding, and decoding checks that all bytes were used.

mod extended;
mod read;
#[cfg(test)]
mod tests;

use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;
use read::{Input, Malformed};
use serde::de::{DeserializeOwned, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

/// The version byte of stored values. A number is never reused for another layout.
pub const VERSION: u8 = 4;

/// The version byte of values in which a field added after a release is set.
pub const EXTENDED_VERSION: u8 = 5;

/// The largest value that is decoded, in bytes.
pub const MAX_VALUE_BYTES: usize = 16 << 20;

/// The reason why bytes are not a value of the expected type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecodeError {
    /// There are no bytes, or this program does not know their version.
    Version(Option<u8>),
    /// The bytes do not have the layout of their version.
    Layout,
    /// This number of bytes is left over after the value.
    Trailing(usize),
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DecodeError::Version(None) => write!(f, "an empty value"),
            DecodeError::Version(Some(version)) => {
                write!(
                    f,
                    "format version {version}, this binary reads versions {VERSION} and {EXTENDED_VERSION}"
                )
            }
            DecodeError::Layout => write!(f, "a value that does not decode"),
            DecodeError::Trailing(bytes) => write!(f, "{bytes} bytes too many behind a value"),
        }
    }
}

impl core::error::Error for DecodeError {}

impl From<Malformed> for DecodeError {
    fn from(_: Malformed) -> DecodeError {
        DecodeError::Layout
    }
}

/// Appends a value without a version byte, unless it needs the extended encoding.
pub fn append<T: Serialize>(value: &T, out: &mut Vec<u8>) {
    if !try_append_bincode(value, out) {
        out.push(EXTENDED_VERSION);
        extended::append(value, out);
    }
}

/// Appends a value as bincode. Returns false, and appends nothing, if a `later` field is set.
fn try_append_bincode<T: Serialize>(value: &T, out: &mut Vec<u8>) -> bool {
    let start = out.len();
    let is_encoded =
        bincode::serde::encode_into_writer(value, VecWriter(out), bincode::config::legacy()).is_ok();
    if !is_encoded {
        out.truncate(start);
    }
    is_encoded
}

/// Writes into the vector directly, which saves a second buffer.
struct VecWriter<'a>(&'a mut Vec<u8>);

impl bincode::enc::write::Writer for VecWriter<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

/// A serde adapter that stores sixteen bytes as one `u128`. The encoding is the same as byte by byte, but
/// much faster.
pub mod sixteen {
    use serde::{Deserialize, Deserializer, Serializer};

    /// Writes the bytes.
    pub fn serialize<S: Serializer>(bytes: &[u8; 16], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u128(u128::from_le_bytes(*bytes))
    }

    /// Reads the bytes.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u8; 16], D::Error> {
        u128::deserialize(deserializer).map(u128::to_le_bytes)
    }
}

/// A serde adapter that copies a byte string at once, which is much faster than byte by byte.
pub mod raw {
    use core::fmt;
    use serde::de::Visitor;
    use serde::{Deserializer, Serializer};
    use smallvec::SmallVec;

    /// Writes the bytes.
    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    /// Reads the bytes.
    pub fn deserialize<'de, D: Deserializer<'de>, const N: usize>(
        deserializer: D,
    ) -> Result<SmallVec<u8, N>, D::Error> {
        struct Bytes<const N: usize>;

        impl<const N: usize> Visitor<'_> for Bytes<N> {
            type Value = SmallVec<u8, N>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("bytes")
            }

            fn visit_bytes<E>(self, bytes: &[u8]) -> Result<SmallVec<u8, N>, E> {
                Ok(SmallVec::from(bytes))
            }
        }

        deserializer.deserialize_bytes(Bytes)
    }
}

/// Decodes a list type other than `Vec`. That type's own decoder would preallocate whatever length the input
/// claims.
pub fn list<
    'de,
    L: Default + Extend<T> + IntoIterator<Item = T>,
    T: Deserialize<'de>,
    D: Deserializer<'de>,
>(
    deserializer: D,
) -> Result<L, D::Error> {
    struct Items<L, T>(L, PhantomData<T>);

    impl<'de, L: Extend<T>, T: Deserialize<'de>> Visitor<'de> for Items<L, T> {
        type Value = L;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list")
        }

        fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<L, A::Error> {
            while let Some(item) = items.next_element()? {
                self.0.extend([item]);
            }
            Ok(self.0)
        }
    }

    deserializer.deserialize_seq(Items(L::default(), PhantomData))
}

/// A serde adapter for a *later field*: an optional field that was added at the end of a struct after a
/// release.
///
/// ```text
/// #[serde(with = "codec::later")]
/// pub ward: Option<Ward>,
/// ```
///
/// Rules may set it only from a new rule level on, at which all nodes know the field.
pub mod later {
    use super::extended;
    use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error};

    // `is_human_readable` tells the two encodings apart: it is true for the extended one, and false for
    // bincode.

    /// The value of a later field that is set.
    #[derive(Deserialize)]
    #[serde(rename = "later")]
    struct LaterField<T>(T);

    /// Writes the field. If it is set, bincode fails, and the caller falls back to the extended encoding.
    ///
    /// # Errors
    /// The field is set, and the serializer is bincode's.
    pub fn serialize<T: Serialize, S: Serializer>(
        value: &Option<T>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match value {
            _ if serializer.is_human_readable() => value.serialize(serializer),
            None => serializer.serialize_unit(),
            Some(_) => Err(S::Error::custom(extended::LATER_FIELD_TYPE_NAME)),
        }
    }

    /// Reads the field.
    ///
    /// # Errors
    /// The bytes are not a value of its type.
    pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<T>, D::Error> {
        if !deserializer.is_human_readable() {
            return Ok(None);
        }
        Ok(Option::deserialize(deserializer)?.map(|LaterField(value)| value))
    }
}

/// Decodes a value from exactly these bytes, without a version.
pub fn from_bytes<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    read_exactly::<false, _>(bytes, Input::read_value)
}

/// Encodes a value, with the version byte first.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    let mut out = Vec::with_capacity(64);
    encode_into(value, &mut out);
    out
}

/// Appends a value, with the version byte first. A caller that reserves enough capacity avoids reallocations.
pub fn encode_into<T: Serialize>(value: &T, out: &mut Vec<u8>) {
    append_all(core::iter::once(value), out);
}

/// Appends many bytes after a short prefix, in small blocks.
///
/// glibc copies larger blocks with an instruction that is 25 times slower on AMD's processors if source and
/// destination have nearly the same offset in their pages.
pub fn copy_into(bytes: &[u8], out: &mut Vec<u8>) {
    const MAX_FAST_COPY_BYTES: usize = 2 << 10;
    for block in bytes.chunks(MAX_FAST_COPY_BYTES) {
        out.extend_from_slice(block);
    }
}

/// Decodes a value from exactly these bytes, with the version byte first.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => from_bytes(rest),
        Some((&EXTENDED_VERSION, rest)) => read_exactly::<true, _>(rest, Input::read_value),
        _ => Err(DecodeError::Version(bytes.first().copied())),
    }
}

/// Lets `read` decode the bytes after a version, and checks that it has used them all.
fn read_exactly<'a, const IS_EXTENDED: bool, T>(
    bytes: &'a [u8],
    read: impl FnOnce(&mut Input<'a, IS_EXTENDED>) -> Result<T, Malformed>,
) -> Result<T, DecodeError> {
    if bytes.len() > MAX_VALUE_BYTES {
        return Err(DecodeError::Layout);
    }
    let mut input = Input::new(bytes);
    let value = read(&mut input)?;
    match input.bytes.len() {
        // A value without a later field must be in bincode, so that it has only one encoding.
        0 if input.has_later_field || !IS_EXTENDED => Ok(value),
        0 => Err(DecodeError::Layout),
        trailing => Err(DecodeError::Trailing(trailing)),
    }
}

/// Appends one version byte, and then all records. If one of them needs the extended encoding, all get it.
pub(crate) fn append_all<'a, T: Serialize + 'a>(
    records: impl Iterator<Item = &'a T> + Clone,
    out: &mut Vec<u8>,
) {
    let start = out.len();
    out.push(VERSION);
    if !records.clone().all(|record| try_append_bincode(record, out)) {
        out.truncate(start);
        out.push(EXTENDED_VERSION);
        for record in records {
            extended::append(record, out);
        }
    }
}

/// Decodes the records of [`append_all`]. It fails if there are more than 64, because a record of one byte
/// may take hundreds in memory.
pub(crate) fn decode_all<T: DeserializeOwned>(bytes: &[u8]) -> Result<Vec<T>, DecodeError> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => read_exactly::<false, _>(rest, |input| read_records(input, u64::MAX)),
        Some((&EXTENDED_VERSION, rest)) => {
            read_exactly::<true, _>(rest, |input| read_records(input, u64::MAX))
        }
        _ => Err(DecodeError::Version(bytes.first().copied())),
    }
}

/// Decodes those records of [`append_all`] whose bits are set in `wanted`. The bytes after the last one are
/// not checked.
pub(crate) fn decode_some<T: DeserializeOwned>(bytes: &[u8], wanted: u64) -> Result<Vec<T>, DecodeError> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => Ok(read_records(&mut Input::<false>::new(rest), wanted)?),
        Some((&EXTENDED_VERSION, rest)) => Ok(read_records(&mut Input::<true>::new(rest), wanted)?),
        _ => Err(DecodeError::Version(bytes.first().copied())),
    }
}

fn read_records<const IS_EXTENDED: bool, T: DeserializeOwned>(
    input: &mut Input<'_, IS_EXTENDED>,
    mut wanted: u64,
) -> Result<Vec<T>, Malformed> {
    let mut records = Vec::with_capacity(wanted.count_ones() as usize);
    while wanted != 0 && !input.bytes.is_empty() {
        let record = input.read_value()?;
        if wanted & 1 == 1 {
            records.push(record);
        }
        wanted >>= 1;
    }
    Ok(records)
}
