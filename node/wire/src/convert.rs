//! The traits and macros that convert between the ledger's values and the fields of messages.
//!
//! A transaction type, an event or a group of settings has the same fields in a message as in the ledger. So
//! one line with the field names converts it, and the type of each field selects its [`Read`] and [`Write`]:
//!
//! ```text
//! conversions! { SetRetired { person, retired } }
//! ```

use super::BadField;
use super::text::*;
use ledger::decision::Legs;
use ledger::digest::Digest;
use ledger::id::{FileDigest, InstitutionName, KeyFingerprint};
use ledger::{
    ApplicationId, Area, CaseId, Day, Fen, FileNumber, HoldId, Institution, MedType, Month, OfferId,
    PaymentId, Person, Province, Reference, RefundId, RelationId, RequestId, Stamp, Sum,
};
use prost_types::Timestamp;
use proto::text;

/// A value that can be read from its form in messages.
pub(super) trait Read<M>: Sized {
    fn read(message: &M) -> Result<Self, BadField>;
}

/// A value that can be written in its form in messages.
pub(super) trait Write<M> {
    fn write(&self) -> M;
}

impl From<Problem> for BadField {
    fn from(problem: Problem) -> BadField {
        BadField::new("", problem)
    }
}

/// Converts values that are strings in messages, each with its parser and its formatter.
macro_rules! texts {
    ($($kind:ty: $read:path, $write:path;)*) => {$(
        impl Read<String> for $kind {
            fn read(text: &String) -> Result<$kind, BadField> {
                Ok($read(text)?)
            }
        }

        impl Write<String> for $kind {
            fn write(&self) -> String {
                $write(*self)
            }
        }
    )*};
}

texts! {
    [u8; 16]: parse_uuid, format_uuid;
    RequestId: parse_request_id, format_request_id;
    Person: parse_person, format_person;
    Province: parse_province, format_province;
    Area: parse_area, format_area;
    Institution: parse_institution, format_institution;
    RelationId: parse_relation, format_relation;
    OfferId: parse_offer, format_offer;
    ApplicationId: parse_application, format_application;
    HoldId: parse_hold, format_hold;
    PaymentId: parse_payment, format_payment;
    RefundId: parse_refund, format_refund;
    CaseId: parse_case, format_case;
    FileNumber: parse_file_number, format_file_number;
    MedType: parse_med_type, format_med_type;
    Option<Reference>: parse_reference, format_reference;
    Fen: parse_yuan, format_yuan;
    Sum: parse_sum, format_sum;
    Month: parse_month, format_month;
    Day: parse_day, format_day;
    KeyFingerprint: parse_fingerprint, format_fingerprint;
    FileDigest: parse_file_digest, format_file_digest;
}

impl Read<String> for Reference {
    fn read(text: &String) -> Result<Reference, BadField> {
        Ok(parse_reference(text)?.ok_or("is empty")?)
    }
}

impl Write<String> for Reference {
    fn write(&self) -> String {
        format_reference(Some(*self))
    }
}

impl Read<String> for InstitutionName {
    fn read(text: &String) -> Result<InstitutionName, BadField> {
        Ok(parse_institution_name(text)?)
    }
}

impl Write<String> for InstitutionName {
    fn write(&self) -> String {
        self.as_str().to_owned()
    }
}

impl Write<String> for Digest {
    fn write(&self) -> String {
        format_digest(*self)
    }
}

impl Write<String> for Option<HoldId> {
    fn write(&self) -> String {
        self.map(format_hold).unwrap_or_default()
    }
}

impl Write<String> for Option<ApplicationId> {
    fn write(&self) -> String {
        self.map(format_application).unwrap_or_default()
    }
}

/// Converts numbers and booleans, which have the same or a wider type in messages.
macro_rules! numbers {
    ($($kind:ty, $wide:ty, $problem:literal;)*) => {$(
        impl Read<$wide> for $kind {
            fn read(number: &$wide) -> Result<$kind, BadField> {
                Ok(<$kind>::try_from(*number).map_err(|_| $problem)?)
            }
        }

        impl Write<$wide> for $kind {
            fn write(&self) -> $wide {
                (*self).into()
            }
        }
    )*};
}

impl Read<Vec<String>> for Vec<u64> {
    fn read(numbers: &Vec<String>) -> Result<Vec<u64>, BadField> {
        numbers.iter().map(|number| Ok(number.parse().map_err(|_| "is not a number")?)).collect()
    }
}

impl Write<String> for u64 {
    fn write(&self) -> String {
        self.to_string()
    }
}

impl Read<bytes::Bytes> for Vec<u8> {
    fn read(bytes: &bytes::Bytes) -> Result<Vec<u8>, BadField> {
        Ok(bytes.to_vec())
    }
}

impl Write<bytes::Bytes> for Vec<u8> {
    fn write(&self) -> bytes::Bytes {
        self.clone().into()
    }
}

numbers! {
    bool, bool, "";
    u64, u64, "";
    u32, u32, "";
    u16, u32, "is above 65535";
    u8, u32, "is above 255";
}

impl Read<Timestamp> for Stamp {
    fn read(time: &Timestamp) -> Result<Stamp, BadField> {
        Ok(parse_stamp(time.seconds, time.nanos)?)
    }
}

impl Write<Timestamp> for Stamp {
    fn write(&self) -> Timestamp {
        stamp_to_proto(*self)
    }
}

/// Converts values that are optional in messages. If the ledger requires the value, its absence is an error.
macro_rules! optional_conversions {
    ($($kind:ty: $message:ty;)*) => {$(
        impl Read<Option<$message>> for $kind {
            fn read(part: &Option<$message>) -> Result<$kind, BadField> {
                Read::read(part.as_ref().ok_or("is missing")?)
            }
        }

        impl Write<Option<$message>> for $kind {
            fn write(&self) -> Option<$message> {
                Some(Write::write(self))
            }
        }

        impl Read<Option<$message>> for Option<$kind> {
            fn read(part: &Option<$message>) -> Result<Option<$kind>, BadField> {
                part.as_ref().map(Read::read).transpose()
            }
        }

        impl Write<Option<$message>> for Option<$kind> {
            fn write(&self) -> Option<$message> {
                self.as_ref().map(Write::write)
            }
        }
    )*};
}
pub(super) use optional_conversions;

optional_conversions! {
    Stamp: Timestamp;
    Fen: String;
    Day: String;
    FileNumber: String;
    FileDigest: String;
    Month: String;
    Person: String;
    Area: String;
    Institution: String;
    u16: u32;
    u32: u32;
    u64: u64;
    bool: bool;
}

/// Reads a list. Errors name the position of the item.
pub(super) fn list<T: Read<M>, M>(items: &[M], limit: usize, what: &str) -> Result<Vec<T>, BadField> {
    if items.len() > limit {
        return Err(BadField::new("", text!("names more than {most} {what}", limit, what)));
    }
    let read_item =
        |(index, item): (usize, &M)| T::read(item).map_err(|error| error.within(&format!("[{index}]")));
    items.iter().enumerate().map(read_item).collect()
}

impl<T: Write<M>, M> Write<Vec<M>> for Vec<T> {
    fn write(&self) -> Vec<M> {
        self.iter().map(Write::write).collect()
    }
}

impl<T: Write<M>, M> Write<Vec<M>> for Legs<T> {
    fn write(&self) -> Vec<M> {
        self.iter().map(Write::write).collect()
    }
}

/// Converts structs whose fields have the same names in the ledger and in a message. `by` names a custom
/// reader of a field.
macro_rules! conversions {
    ($($kind:ident { $($field:ident $(by $read:path)?),* $(,)? })*) => {$(
        impl $crate::convert::Read<pb::$kind> for $kind {
            fn read(message: &pb::$kind) -> Result<$kind, BadField> {
                let _ = message;
                Ok($kind { $($field: $crate::convert::conversions!(@read message $field $($read)?)
                    .map_err(|error: BadField| error.within(stringify!($field)))?,)* })
            }
        }

        $crate::convert::write_conversions! { $kind { $($field),* } }
    )*};
    (@read $message:ident $field:ident) => { $crate::convert::Read::read(&$message.$field) };
    (@read $message:ident $field:ident $read:path) => { $read(&$message.$field) };
}
pub(super) use conversions;

/// Converts structs from the ledger to messages only, because clients never send them.
macro_rules! write_conversions {
    ($($kind:ident { $($field:ident),* $(,)? })*) => {$(
        impl $crate::convert::Write<pb::$kind> for $kind {
            fn write(&self) -> pb::$kind {
                pb::$kind { $($field: $crate::convert::Write::write(&self.$field),)* }
            }
        }

        #[cfg(test)]
        $crate::tests::values::random_structs! { $kind { $($field),* } }
    )*};
}
pub(super) use write_conversions;
