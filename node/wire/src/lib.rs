//! Converts between the messages of the API and the types of the ledger. No other module does this.
//!
//! The API and the ledger describe the same things in different ways. A message has strings and optional
//! fields, so that clients in any language can write it. The ledger has types whose values are always valid,
//! so that a rule never sees an invalid value:
//!
//! ```text
//! message                                     ledger
//! settle { beneficiary: "0193f5a0-…"          Settle(Spend { beneficiary: Person(…),
//!          amount: "98.60"                                   amount: Fen 9860,
//!          … }                                               … })
//! ```
//!
//! The two also evolve separately. Old and new clients use the API, and the log keeps the ledger's types for
//! ever. This module is the only link between them.
//!
//! # From clients to the ledger
//!
//! A message may be malformed. Then the conversion fails with a [`BadField`], and the request never enters
//! the log. The error names the field by its path, and the problem as the end of a sentence:
//! `transactions[3].settle.amount is missing`. It never repeats the value, which could be somebody's identity
//! number.
//!
//! Each value has only one valid form. `"98.60"` is an amount, and `"98.6"` is not. So a request that is sent
//! again has the same meaning and the same bytes.
//!
//! # From the ledger to clients
//!
//! These conversions always succeed. They use `match` without a `_` arm, so the compiler names the missing
//! conversion when the ledger gets a new transaction type, event or refusal.
//!
//! # Where to read on
//!
//! * `text` reads and writes single values: ids, codes, amounts and dates. `enums` converts enums.
//! * `convert` has the traits and macros that convert a message field by field.
//! * `calls` converts transactions, in both directions.
//! * `events` and `answers` convert the results of transactions, and `feed` the parties of events.
//! * `records`, `movements` and `policy` convert the records that queries return.
//! * [`json`] reads and writes messages as JSON.
//! * `proto/gongji/v1/` defines the messages, and `node/ledger/src/types/` the types.

mod answers;
mod calls;
mod convert;
mod enums;
mod events;
mod feed;
mod invoice;
pub mod json;
mod movements;
mod policy;
mod records;
mod text;
pub mod transaction_types;

#[cfg(test)]
mod tests;

pub use answers::*;
pub use calls::{MAX_CALENDAR_DAYS, MAX_PRIORITY_ORDER_LEN};
pub use events::event_to_proto;
pub use feed::*;
pub use movements::*;
pub use policy::{policy_from_proto, policy_to_proto};
pub use records::*;
pub use text::{
    NOT_A_CASE_NUMBER, NOT_A_DAY, NOT_AN_AMOUNT, NOT_IN_CALENDAR, format_day, format_digest,
    format_fingerprint, format_institution, format_month, format_person, format_signed_yuan, format_yuan,
    parse_fingerprint, parse_institution_name, stamp_to_proto,
};

use calls::call_from_proto;
pub use calls::call_to_proto;
use ledger::command::Premium;
use ledger::{
    ApplicationId, Area, Caller, CaseId, Day, Fen, HoldId, Institution, Month, OfferId, PaymentId, Person,
    Position, Province, Reference, RefundId, RelationId, RequestId, Sender, Stamp, Transaction,
};
use prost_types::Timestamp;
use proto::v1::{self as pb, caller::Who};
use proto::{Text, text};
use text::{Problem, format_area, format_province, format_request_id, format_uuid};

/// The longest signature, in bytes.
pub const MAX_SIGNATURE_BYTES: usize = 512;

/// The error for a malformed request. Its text never repeats the value, which could be somebody's
/// identity number.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field} {problem}")]
pub struct BadField {
    /// The path of the field: "settle.amount".
    pub field: String,
    /// The problem, as the end of a sentence that begins with the field.
    pub problem: Text,
}

impl BadField {
    /// Creates the error for a field.
    pub fn new(field: impl Into<String>, problem: impl Into<Text>) -> BadField {
        BadField { field: field.into(), problem: problem.into() }
    }

    /// Adds the name of the outer message: `error.within("transactions[3]")`.
    pub fn within(mut self, outer: &str) -> BadField {
        if !self.field.is_empty() && !self.field.starts_with('[') {
            self.field.insert(0, '.');
        }
        self.field.insert_str(0, outer);
        self
    }
}

impl From<BadField> for tonic::Status {
    fn from(error: BadField) -> tonic::Status {
        proto::status::bad_field(&error.field, error.problem)
    }
}

/// Adds the name of the field to a problem.
fn with_field_name<T>(field: &str, value: Result<T, Problem>) -> Result<T, BadField> {
    value.map_err(|error| BadField::new(field, error))
}

/// Returns a required part of a message.
fn required_field<'a, T>(field: &str, part: &'a Option<T>) -> Result<&'a T, BadField> {
    part.as_ref().ok_or_else(|| BadField::new(field, "is missing"))
}

// ---- From messages to the ledger ----

/// Reads a transaction.
pub fn transaction_from_proto(transaction: &pb::Transaction) -> Result<Transaction, BadField> {
    if transaction.signature.len() > MAX_SIGNATURE_BYTES {
        return Err(BadField::new("signature", text!("is longer than {most} bytes", MAX_SIGNATURE_BYTES)));
    }
    Ok(Transaction {
        request: with_field_name("request_id", text::parse_request_id(&transaction.request_id))?,
        caller: caller_from_proto(transaction.caller.as_ref())?,
        not_after: optional_stamp_from_proto("not_after", &transaction.not_after)?,
        signature: transaction.signature.to_vec(),
        call: call_from_proto(required_field("call", &transaction.call)?)?,
    })
}

/// Defines parsers for the fields of queries. Their errors name the field.
macro_rules! field_readers {
    ($($name:ident, $read:ident: $kind:ident;)*) => {$(
        #[doc = concat!("A `", stringify!($kind), "`, of a field.")]
        pub fn $name(field: &str, value: &str) -> Result<$kind, BadField> {
            with_field_name(field, text::$read(value))
        }
    )*};
}

field_readers! {
    request_id_from_proto, parse_request_id: RequestId;
    person_from_proto, parse_person: Person;
    relation_from_proto, parse_relation: RelationId;
    payment_from_proto, parse_payment: PaymentId;
    offer_from_proto, parse_offer: OfferId;
    application_from_proto, parse_application: ApplicationId;
    hold_from_proto, parse_hold: HoldId;
    refund_from_proto, parse_refund: RefundId;
    case_from_proto, parse_case: CaseId;
    position_from_proto, parse_position: Position;
    amount_from_proto, parse_yuan: Fen;
    institution_from_proto, parse_institution: Institution;
    province_from_proto, parse_province: Province;
    area_from_proto, parse_area: Area;
    month_from_proto, parse_month: Month;
    day_from_proto, parse_day: Day;
}

/// Reads a year.
pub fn year_from_proto(field: &str, year: u32) -> Result<u16, BadField> {
    with_field_name(field, text::parse_year(year))
}

/// Reads a premium.
pub fn premium_from_proto(field: &str, number: i32) -> Result<Premium, BadField> {
    enums::read_premium(field, number)
}

/// Reads the kind and the status of an insurance. None if either is not given.
pub fn insurance_from_proto(
    insurance: i32,
    status: i32,
) -> Option<(ledger::command::Insurance, ledger::command::InsuranceStatus)> {
    enums::read_insurance("", insurance).ok().zip(enums::read_insurance_status("", status).ok())
}

/// Writes the kind and the status of an insurance.
pub fn insurance_to_proto(
    insurance: ledger::command::Insurance,
    status: ledger::command::InsuranceStatus,
) -> (i32, i32) {
    (enums::write_insurance(insurance), enums::write_insurance_status(status))
}

/// Reads a province for a filter. An empty field means all provinces.
pub fn optional_province_from_proto(field: &str, province: &str) -> Result<Option<Province>, BadField> {
    if province.is_empty() {
        Ok(None)
    } else {
        with_field_name(field, text::parse_province(province)).map(Some)
    }
}

/// Reads an institution's own reference for a payment.
pub fn reference_from_proto(field: &str, reference: &str) -> Result<Reference, BadField> {
    with_field_name(field, text::parse_reference(reference))?.ok_or_else(|| BadField::new(field, "is empty"))
}

/// Reads a sender from an exported record.
pub fn sender_from_proto(sender: &pb::Sender) -> Result<Sender, BadField> {
    Ok(Sender {
        name: reference_from_proto("name", &sender.name)?,
        serial: with_field_name("serial", text::parse_reference(&sender.serial))?,
        staff: with_field_name("staff", text::parse_reference(&sender.staff))?,
        approver: with_field_name("approver", text::parse_reference(&sender.approver))?,
    })
}

/// Reads a cluster's id.
pub fn cluster_from_proto(field: &str, cluster: &str) -> Result<[u8; 16], BadField> {
    with_field_name(field, text::parse_uuid(cluster))
}

/// Reads the field `caller`.
pub fn caller_from_proto(caller: Option<&pb::Caller>) -> Result<Caller, BadField> {
    let caller = caller.ok_or_else(|| BadField::new("caller", "is missing"))?;
    Ok(match required_field("caller", &caller.who)? {
        Who::National(pb::National {}) => Caller::National,
        Who::Province(code) => {
            Caller::Province(with_field_name("caller.province", text::parse_province(code))?)
        }
        Who::Agency(code) => Caller::Agency(with_field_name("caller.agency", text::parse_area(code))?),
        Who::Institution(code) => {
            Caller::Institution(with_field_name("caller.institution", text::parse_institution(code))?)
        }
        Who::Person(id) => Caller::Person(with_field_name("caller.person", text::parse_person(id))?),
        Who::Auditor(pb::Auditor {}) => Caller::Auditor,
        Who::Node(pb::Node {}) => Caller::Node,
    })
}

/// Reads a time.
pub fn stamp_from_proto(field: &str, stamp: &Timestamp) -> Result<Stamp, BadField> {
    with_field_name(field, text::parse_stamp(stamp.seconds, stamp.nanos))
}

fn optional_stamp_from_proto(field: &str, stamp: &Option<Timestamp>) -> Result<Option<Stamp>, BadField> {
    stamp.as_ref().map(|stamp| stamp_from_proto(field, stamp)).transpose()
}

// ---- From the ledger to messages ----

/// Writes a transaction.
pub fn transaction_to_proto(transaction: &Transaction) -> pb::Transaction {
    pb::Transaction {
        request_id: format_request_id(transaction.request),
        caller: Some(caller_to_proto(transaction.caller)),
        not_after: transaction.not_after.map(stamp_to_proto),
        signature: transaction.signature.clone().into(),
        call: Some(call_to_proto(&transaction.call)),
    }
}

/// Writes a caller.
pub fn caller_to_proto(caller: Caller) -> pb::Caller {
    let who = match caller {
        Caller::National => Who::National(pb::National {}),
        Caller::Province(province) => Who::Province(format_province(province)),
        Caller::Agency(area) => Who::Agency(format_area(area)),
        Caller::Institution(institution) => Who::Institution(format_institution(institution)),
        Caller::Person(person) => Who::Person(format_person(person)),
        Caller::Auditor => Who::Auditor(pb::Auditor {}),
        Caller::Node => Who::Node(pb::Node {}),
    };
    pb::Caller { who: Some(who) }
}

/// Writes a sender.
pub fn sender_to_proto(sender: &Sender) -> pb::Sender {
    pb::Sender {
        name: sender.name.as_str().to_owned(),
        serial: text::format_reference(sender.serial),
        staff: text::format_reference(sender.staff),
        approver: text::format_reference(sender.approver),
    }
}

/// Writes a request id.
pub fn request_id_to_proto(request: RequestId) -> String {
    format_request_id(request)
}

/// Writes a cluster's id.
pub fn cluster_to_proto(cluster: [u8; 16]) -> String {
    format_uuid(cluster)
}
