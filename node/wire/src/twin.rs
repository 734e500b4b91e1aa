//! The forms of the ledger's values in messages. Everything else follows from them.
//!
//! A verb, an event or a group of settings has the same fields in a message as in the ledger. So one line
//! with their names converts it, and the type of each field chooses the form:
//!
//! ```text
//! twins! { SetRetired { person, retired } }
//! ```

use super::text::*;
use super::{BadField, stamp_to_proto};
use ledger::decision::Legs;
use ledger::digest::Digest;
use ledger::{
    ApplicationId, Area, CaseId, Day, Fen, FileNumber, HoldId, Institution, MedType, Month, OfferId,
    PaymentId, Person, Province, Reference, RefundId, RelationId, RequestId, Stamp, Sum,
};
use prost_types::Timestamp;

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

/// Texts. An amount that is not given has no text.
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
    [u8; 16]: uuid, of_uuid;
    RequestId: request_id, of_request_id;
    Person: person, format_person;
    Province: province, of_province;
    Area: area, of_area;
    Institution: institution, of_institution;
    RelationId: relation, of_relation;
    OfferId: offer, of_offer;
    ApplicationId: application, of_application;
    HoldId: hold, of_hold;
    PaymentId: payment, of_payment;
    RefundId: refund, of_refund;
    CaseId: case, of_case;
    FileNumber: file, of_file;
    MedType: med_type, of_med_type;
    Option<Reference>: reference, of_reference;
    Fen: yuan, of_yuan;
    Sum: sum, of_sum;
    Month: month, format_month;
    Day: day, format_day;
}

impl Read<String> for Reference {
    fn read(text: &String) -> Result<Reference, BadField> {
        Ok(reference(text)?.ok_or("is empty")?)
    }
}

impl Write<String> for Reference {
    fn write(&self) -> String {
        of_reference(Some(*self))
    }
}

impl Write<String> for Digest {
    fn write(&self) -> String {
        format_digest(*self)
    }
}

impl Write<String> for Option<HoldId> {
    fn write(&self) -> String {
        self.map(of_hold).unwrap_or_default()
    }
}

impl Write<String> for Option<ApplicationId> {
    fn write(&self) -> String {
        self.map(of_application).unwrap_or_default()
    }
}

/// Values that messages have as they are, or in a wider type.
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

numbers! {
    bool, bool, "";
    u64, u64, "";
    u32, u32, "";
    u16, u32, "is above 65535";
    u8, u32, "is above 255";
}

impl Read<Timestamp> for Stamp {
    fn read(time: &Timestamp) -> Result<Stamp, BadField> {
        Ok(stamp(time.seconds, time.nanos)?)
    }
}

impl Write<Timestamp> for Stamp {
    fn write(&self) -> Timestamp {
        stamp_to_proto(*self)
    }
}

/// Parts of messages that may be absent. A part that must be there is an error if it is not.
macro_rules! parts {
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
pub(super) use parts;

parts! {
    Stamp: Timestamp;
    Fen: String;
    Day: String;
    FileNumber: String;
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
pub(super) fn list<T: Read<M>, M>(items: &[M], most: usize, what: &str) -> Result<Vec<T>, BadField> {
    if items.len() > most {
        return Err(BadField::new("", format!("names more than {most} {what}")));
    }
    let one = |(place, item): (usize, &M)| T::read(item).map_err(|bad| bad.within(&format!("[{place}]")));
    items.iter().enumerate().map(one).collect()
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

/// Converts groups of fields that have the same names in the ledger and in a message. `by` names the
/// reader of a field that has rules of its own.
macro_rules! twins {
    ($($kind:ident { $($field:ident $(by $read:path)?),* $(,)? })*) => {$(
        impl $crate::twin::Read<pb::$kind> for $kind {
            fn read(it: &pb::$kind) -> Result<$kind, BadField> {
                let _ = it;
                Ok($kind { $($field: $crate::twin::twins!(@read it $field $($read)?)
                    .map_err(|bad: BadField| bad.within(stringify!($field)))?,)* })
            }
        }

        $crate::twin::writes! { $kind { $($field),* } }
    )*};
    (@read $it:ident $field:ident) => { $crate::twin::Read::read(&$it.$field) };
    (@read $it:ident $field:ident $read:path) => { $read(&$it.$field) };
}
pub(super) use twins;

/// Writes groups of fields that only nodes write.
macro_rules! writes {
    ($($kind:ident { $($field:ident),* $(,)? })*) => {$(
        impl $crate::twin::Write<pb::$kind> for $kind {
            fn write(&self) -> pb::$kind {
                pb::$kind { $($field: $crate::twin::Write::write(&self.$field),)* }
            }
        }

        #[cfg(test)]
        $crate::tests::values::random_structs! { $kind { $($field),* } }
    )*};
}
pub(super) use writes;
