//! Identifiers. Each has its own type, so that no two can be confused.

use crate::level;
use alloc::string::String;
use core::fmt;
use core::hash::{Hash, Hasher};
use serde::de::{Error, SeqAccess, Visitor};
use serde::ser::SerializeTuple;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A province by its code: the first two digits of GB/T 2260. The XPCC (兵团) is 66.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u8")]
pub struct Province(u8);

impl TryFrom<u8> for Province {
    type Error = &'static str;

    fn try_from(code: u8) -> Result<Province, &'static str> {
        Province::new(code).ok_or("not a province of the scheme")
    }
}

impl Province {
    /// The codes of the 32 provinces of the scheme, in ascending order.
    pub const ALL: [u8; 32] = [
        11, 12, 13, 14, 15, 21, 22, 23, 31, 32, 33, 34, 35, 36, 37, 41, 42, 43, 44, 45, 46, 50, 51, 52, 53,
        54, 61, 62, 63, 64, 65, 66,
    ];

    /// The province with this code, if it belongs to the scheme.
    pub fn new(code: u8) -> Option<Province> {
        Self::ALL.binary_search(&code).ok().map(|_| Province(code))
    }

    /// The two-digit code.
    pub const fn code(self) -> u8 {
        self.0
    }
}

impl fmt::Display for Province {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// A pooling area (统筹区), usually a prefecture, by its six-digit code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u32")]
pub struct Area(u32);

impl TryFrom<u32> for Area {
    type Error = &'static str;

    fn try_from(code: u32) -> Result<Area, &'static str> {
        Area::new(code).ok_or("not an area of the scheme")
    }
}

impl Area {
    /// The smallest code, as a bound of ranges.
    pub(crate) const MIN: Area = Area(110_000);

    /// The lowest code in a province.
    pub(crate) fn first_of(province: Province) -> Area {
        Area(u32::from(province.code()) * 10_000)
    }
    /// The last four digits number the areas of a province.
    const CODES_PER_PROVINCE: u32 = 10_000;

    /// The area with this code, if its first two digits are a province of the scheme.
    pub fn new(code: u32) -> Option<Area> {
        // The code of a province has two digits, so a valid code has six.
        let province = u8::try_from(code / Area::CODES_PER_PROVINCE).ok()?;
        Province::new(province).map(|_| Area(code))
    }

    /// The six-digit code.
    pub const fn code(self) -> u32 {
        self.0
    }

    /// The province that the area lies in.
    pub fn province(self) -> Province {
        Province((self.0 / Area::CODES_PER_PROVINCE) as u8)
    }
}

impl fmt::Display for Area {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:06}", self.0)
    }
}

/// An insured person: an opaque id of 16 bytes, which clients write as a UUID. The ledger knows no
/// names and no identity numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Person(#[serde(with = "crate::codec::sixteen")] pub [u8; 16]);

impl Hash for Person {
    fn hash<H: Hasher>(&self, serializer: &mut H) {
        serializer.write_u128(u128::from_le_bytes(self.0));
    }
}

impl fmt::Debug for Person {
    /// Shows the last two bytes only, so that no log ever identifies a person (rule `person-privacy`).
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Person(..{:02x}{:02x})", self.0[14], self.0[15])
    }
}

/// A designated institution (定点医药机构) by its `fixmedins_code`: H (hospital) or P (pharmacy), and 11 digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "(u64, u32)", into = "(u64, u32)")]
pub struct Institution([u8; 12]);

/// An institution is stored as its twelve bytes, written in two pieces.
impl From<Institution> for (u64, u32) {
    fn from(Institution(code): Institution) -> (u64, u32) {
        let [a, b, c, d, e, f, g, h, i, j, k, l] = code;
        (u64::from_le_bytes([a, b, c, d, e, f, g, h]), u32::from_le_bytes([i, j, k, l]))
    }
}

impl TryFrom<(u64, u32)> for Institution {
    type Error = &'static str;

    fn try_from((head, tail): (u64, u32)) -> Result<Institution, &'static str> {
        let mut code = [0; 12];
        code[..8].copy_from_slice(&head.to_le_bytes());
        code[8..].copy_from_slice(&tail.to_le_bytes());
        Institution::from_bytes(code).ok_or("not the form of an institution code")
    }
}

impl Institution {
    /// The bounds of all codes, for ranges of keys.
    pub(crate) const MIN: Institution = Institution([0; 12]);
    pub(crate) const MAX: Institution = Institution([u8::MAX; 12]);

    /// The institution with this code, if the code is well-formed.
    pub fn new(code: &str) -> Option<Institution> {
        Institution::from_bytes(code.as_bytes().try_into().ok()?)
    }

    fn from_bytes(bytes: [u8; 12]) -> Option<Institution> {
        let [letter, digits @ ..] = bytes;
        let is_valid = matches!(letter, b'H' | b'P') && digits.iter().all(u8::is_ascii_digit);
        is_valid.then_some(Institution(bytes))
    }

    /// The code as text.
    pub fn as_str(&self) -> &str {
        core::str::from_utf8(&self.0).expect("checked to be ASCII when made")
    }

    /// The province in the code. Its digits begin with those of an area or a district.
    pub fn province(&self) -> Option<Province> {
        Province::new(10 * (self.0[1] - b'0') + (self.0[2] - b'0'))
    }

    /// The code as bytes, for keys.
    pub const fn bytes(&self) -> &[u8; 12] {
        &self.0
    }
}

/// A transaction's position in the log. It is also the id of the record that the transaction creates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Position {
    /// The log index of the entry.
    pub index: u64,
    /// The transaction's offset in the entry, from 0.
    pub offset: u16,
}

impl Position {
    /// A position after all transactions.
    pub const MAX: Position = Position { index: u64::MAX, offset: u16::MAX };

    /// The position of the first transaction of a log entry.
    pub const fn first_of(index: u64) -> Position {
        Position { index, offset: 0 }
    }

    /// The next possible position.
    pub fn next(self) -> Position {
        match self.offset.checked_add(1) {
            Some(offset) => Position { offset, ..self },
            None => Position { index: self.index.saturating_add(1), offset: 0 },
        }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.index, self.offset)
    }
}

/// A mutual-aid relation, by the position of its proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RelationId(pub Position);

/// A payment, by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PaymentId(pub Position);

/// An offer that waits for the beneficiary, by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OfferId(pub Position);

/// An application for quota (共济申请), by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ApplicationId(pub Position);

/// A spending hold, by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HoldId(pub Position);

/// A refund or the undoing of one, by its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RefundId(pub Position);

/// A transfer to another province (转移接续), by the position of its application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CaseId(pub Position);

/// The number of a case file that is kept elsewhere, for a suspension or a dispute. It must not contain a
/// name or an identity number, so it has one of two forms (rule `correction-case-number`):
///
/// * A plain number has 1 to 24 ASCII letters, digits and hyphens. It is stored in 24 bytes.
/// * An official number (发文字号) names the office, the year and the document: `豫医保异〔2026〕3号`. It is stored in
///   64 bytes. Its first byte is not ASCII, which tells the two apart.
///
/// Both are padded with zeros.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileNumber([u8; FileNumber::OFFICIAL_FORM_BYTES]);

impl FileNumber {
    const PLAIN_FORM_BYTES: usize = 24;
    const OFFICIAL_FORM_BYTES: usize = 64;

    /// The file number, if it is well-formed.
    pub fn new(text: &str) -> Option<FileNumber> {
        let is_plain = (1..=Self::PLAIN_FORM_BYTES).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        if !is_plain && !Self::is_official(text) {
            return None;
        }
        pad(text).map(FileNumber)
    }

    /// True for the form of an official number: up to 12 Chinese characters, the year, and up to 6 digits.
    fn is_official(text: &str) -> bool {
        let Some(text) = text.strip_suffix('号') else { return false };
        let Some((office, rest)) = text.split_once('〔') else { return false };
        let Some((year, serial)) = rest.split_once('〕') else { return false };
        let serial = serial.strip_prefix('第').unwrap_or(serial);

        (1..=12).contains(&office.chars().count())
            && office.chars().all(|letter| matches!(letter, '\u{4e00}'..='\u{9fff}'))
            && year.len() == 4
            && (1..=6).contains(&serial.len())
            && year.bytes().chain(serial.bytes()).all(|byte| byte.is_ascii_digit())
    }

    /// The number as text.
    pub fn as_str(&self) -> &str {
        unpad(&self.0)
    }

    /// The lowest rule level at which all nodes can read this number.
    pub(crate) fn level(&self) -> u16 {
        let is_plain = self.0[0].is_ascii();
        if is_plain { level::GENESIS } else { level::OFFICIAL_FILE_NUMBERS }
    }

    /// The bytes that are stored. The first byte tells the form, and so the length.
    fn stored_bytes(bytes: &[u8; Self::OFFICIAL_FORM_BYTES]) -> &[u8] {
        if bytes[0].is_ascii() { &bytes[..Self::PLAIN_FORM_BYTES] } else { bytes }
    }
}

impl fmt::Debug for FileNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("FileNumber").field(&Self::stored_bytes(&self.0)).finish()
    }
}

/// Serialises the bytes as a tuple, because a tuple is stored without a length.
impl Serialize for FileNumber {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let bytes = Self::stored_bytes(&self.0);
        let mut tuple = serializer.serialize_tuple(bytes.len())?;
        bytes.iter().try_for_each(|byte| tuple.serialize_element(byte))?;
        tuple.end()
    }
}

impl<'de> Deserialize<'de> for FileNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<FileNumber, D::Error> {
        struct Bytes;
        impl<'de> Visitor<'de> for Bytes {
            type Value = FileNumber;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a file number")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<FileNumber, A::Error> {
                let mut bytes = [0; FileNumber::OFFICIAL_FORM_BYTES];
                let mut read = 0;
                while read < FileNumber::stored_bytes(&bytes).len() {
                    bytes[read] = items.next_element()?.ok_or_else(|| Error::invalid_length(read, &self))?;
                    read += 1;
                }
                FileNumber::new(unpad(&bytes))
                    .filter(|number| number.0 == bytes)
                    .ok_or_else(|| Error::custom("not the form of a file number"))
            }
        }
        deserializer.deserialize_tuple(FileNumber::OFFICIAL_FORM_BYTES, Bytes)
    }
}

/// An institution's own name for a payment, such as its bill number. The ledger stores it without
/// reading it. It has 1 to 64 ASCII letters, digits and `-_./:`, padded with zeros in memory. It
/// must not contain a name or an identity number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reference([u8; 64]);

impl Serialize for Reference {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

/// Parses borrowed text with a function, and says what it should be. Decoding into a `String` would allocate
/// whatever length the input claims.
struct CheckedText<T>(fn(&str) -> Option<T>, &'static str);

impl<T> Visitor<'_> for CheckedText<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.1)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        let CheckedText(parse, what) = self;
        parse(text).ok_or_else(|| E::custom(format_args!("not the form of {what}")))
    }
}

impl<'de> Deserialize<'de> for Reference {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Reference, D::Error> {
        deserializer.deserialize_str(CheckedText(Reference::new, "a reference"))
    }
}

impl Reference {
    /// The bounds of all references, for ranges of keys.
    pub(crate) const MIN: Reference = Reference([0; 64]);
    pub(crate) const MAX: Reference = Reference([u8::MAX; 64]);

    /// The reference, if it is well-formed.
    pub fn new(text: &str) -> Option<Reference> {
        let is_valid = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:".contains(&byte));
        if !is_valid || text.is_empty() {
            return None;
        }
        pad(text).map(Reference)
    }

    /// The reference as text.
    pub fn as_str(&self) -> &str {
        unpad(&self.0)
    }
}

/// The name of an institution (`fixmedins_name`): 1 to 200 characters on one line, without spaces around.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct InstitutionName(String);

impl InstitutionName {
    const MAX_CHARS: usize = 200;

    /// The name, if it is well-formed.
    pub fn new(text: &str) -> Option<InstitutionName> {
        let is_valid = (1..=Self::MAX_CHARS).contains(&text.chars().count())
            && text.trim() == text
            && !text.contains(char::is_control);
        is_valid.then(|| InstitutionName(text.into()))
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl<'de> Deserialize<'de> for InstitutionName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<InstitutionName, D::Error> {
        deserializer.deserialize_str(CheckedText(InstitutionName::new, "the name of an institution"))
    }
}

/// A kind of medical service (`med_type`) with 2 to 8 digits. The first two are the national kind.
/// Provinces add more digits, such as 2101 or 140104.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "u64", into = "u64")]
pub struct MedType([u8; 8]);

/// A kind of service is stored as its eight bytes, written in one piece.
impl From<MedType> for u64 {
    fn from(MedType(bytes): MedType) -> u64 {
        u64::from_le_bytes(bytes)
    }
}

impl TryFrom<u64> for MedType {
    type Error = &'static str;

    fn try_from(bytes: u64) -> Result<MedType, &'static str> {
        let bytes = bytes.to_le_bytes();
        let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let is_valid = digits >= 2 && bytes[digits..].iter().all(|byte| *byte == 0);
        if is_valid { Ok(MedType(bytes)) } else { Err("not the form of a med_type") }
    }
}

impl MedType {
    /// General outpatient care (普通门诊).
    pub const OUTPATIENT: MedType = MedType(*b"11\0\0\0\0\0\0");
    /// Medicine from a pharmacy (药店购药).
    pub const PHARMACY: MedType = MedType(*b"41\0\0\0\0\0\0");

    /// The kind of service, if it is well-formed.
    pub fn new(text: &str) -> Option<MedType> {
        let is_valid = text.len() >= 2 && text.bytes().all(|byte| byte.is_ascii_digit());
        if !is_valid {
            return None;
        }
        pad(text).map(MedType)
    }

    /// The kind as text.
    pub fn as_str(&self) -> &str {
        unpad(&self.0)
    }

    /// The national kind: the first two digits.
    pub fn class(&self) -> u8 {
        (self.0[0] - b'0') * 10 + (self.0[1] - b'0')
    }
}

/// Pads text with zeros, if it fits.
fn pad<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    bytes.get_mut(..text.len())?.copy_from_slice(text.as_bytes());
    Some(bytes)
}

/// The text before the padding, or an empty one if it is not UTF-8.
fn unpad(bytes: &[u8]) -> &str {
    let end = bytes.iter().position(|byte| *byte == 0).unwrap_or(bytes.len());
    core::str::from_utf8(&bytes[..end]).unwrap_or_default()
}

/// A request id: a UUIDv7 that the caller chooses before it sends the request. Its first 48 bits
/// are the time.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RequestId(#[serde(with = "crate::codec::sixteen")] pub [u8; 16]);

impl Hash for RequestId {
    fn hash<H: Hasher>(&self, serializer: &mut H) {
        serializer.write_u128(u128::from_le_bytes(self.0));
    }
}

impl RequestId {
    /// The latest time that fits into an id.
    pub const MAX_TIME_MS: u64 = (1 << 48) - 1;

    /// The smallest id of this time, or of [`RequestId::MAX_TIME_MS`] if that is earlier.
    pub fn earliest_at(time_ms: u64) -> RequestId {
        let mut id = [0; 16];
        id[..6].copy_from_slice(&time_ms.min(Self::MAX_TIME_MS).to_be_bytes()[2..]);
        RequestId(id)
    }

    /// The time in the id, in milliseconds since 1970.
    pub fn time_ms(&self) -> u64 {
        self.0[..6].iter().fold(0, |time, byte| time << 8 | u64::from(*byte))
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, byte) in self.0.iter().enumerate() {
            if matches!(i, 4 | 6 | 8 | 10) {
                f.write_str("-")?;
            }
            write!(f, "{byte:02x}")?;
        }
        Ok(())
    }
}

/// A short hash of a pseudonymisation key, which tells nothing else of the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyFingerprint(pub u32);

/// A hash of the content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileDigest(pub u128);
