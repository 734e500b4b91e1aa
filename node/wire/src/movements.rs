//! Reads and writes obligations and their movements. `gongji statement` reads those that a node has written.

use super::enums::{read_use, write_use};
use super::events::{skipped_from_proto, skipped_to_proto};
use super::invoice::HasInvoice;
use super::text::{
    self, format_area, format_case, format_institution, format_payment, format_position, format_relation,
    format_signed_yuan,
};
use super::{BadField, required_field, stamp_from_proto, stamp_to_proto, with_field_name};
use ledger::Month;
use ledger::query::clearing::Obligation;
use ledger::query::movements::{Movement, MovementKind};
use ledger::state::ObligationRecord;
use proto::v1 as pb;

/// Writes a movement.
pub fn movement_to_proto(movement: &Movement) -> pb::Movement {
    let kind = match movement.kind {
        MovementKind::Payment => pb::MovementKind::Payment,
        MovementKind::Refund => pb::MovementKind::Refund,
        MovementKind::Undoing => pb::MovementKind::Undoing,
        MovementKind::Portability => pb::MovementKind::Portability,
        MovementKind::Debt => pb::MovementKind::Debt,
    };
    pb::Movement {
        position: format_position(movement.position),
        line: movement.line.into(),
        at: Some(stamp_to_proto(movement.at)),
        kind: kind as i32,
        payment: movement.payment.map(format_payment).unwrap_or_default(),
        case: movement.case.map(format_case).unwrap_or_default(),
        payer: format_area(movement.payer),
        payee: format_area(movement.payee),
        usage: write_use(movement.usage),
        amount: format_signed_yuan(movement.fen.into()),
        relation: movement.relation.map(format_relation).unwrap_or_default(),
        institution: movement.institution.map(format_institution).unwrap_or_default(),
        skipped: skipped_to_proto(&movement.skipped),
        file: movement.file.map(text::format_file_number),
        ..Default::default()
    }
    .with_invoice(movement.invoice.as_ref())
}

/// Reads a movement.
pub fn movement_from_proto(movement: &pb::Movement) -> Result<Movement, BadField> {
    let kind = match movement.kind() {
        pb::MovementKind::Payment => MovementKind::Payment,
        pb::MovementKind::Refund => MovementKind::Refund,
        pb::MovementKind::Undoing => MovementKind::Undoing,
        pb::MovementKind::Portability => MovementKind::Portability,
        pb::MovementKind::Debt => MovementKind::Debt,
        pb::MovementKind::Unspecified => return Err(BadField::new("kind", "is not given")),
    };
    let line = u16::try_from(movement.line).map_err(|_| BadField::new("line", "is too large"))?;
    let is_negative = movement.amount.starts_with('-');
    let amount = movement.amount.strip_prefix('-').unwrap_or(&movement.amount);
    let fen = with_field_name("amount", text::parse_yuan(amount))?.get() as i64; // below 2^63
    Ok(Movement {
        file: with_field_name("file", movement.file.as_deref().map(text::parse_file_number).transpose())?,
        position: with_field_name("position", text::parse_position(&movement.position))?,
        line,
        at: stamp_from_proto("at", required_field("at", &movement.at)?)?,
        kind,
        payment: optional_field("payment", &movement.payment, text::parse_payment)?,
        case: optional_field("case", &movement.case, text::parse_case)?,
        payer: with_field_name("payer", text::parse_area(&movement.payer))?,
        payee: with_field_name("payee", text::parse_area(&movement.payee))?,
        usage: read_use("usage", movement.usage)?,
        fen: if is_negative { -fen } else { fen },
        relation: optional_field("relation", &movement.relation, text::parse_relation)?,
        institution: optional_field("institution", &movement.institution, text::parse_institution)?,
        invoice: movement.invoice()?.map(|invoice| *invoice),
        skipped: skipped_from_proto(&movement.skipped)?,
    })
}

fn optional_field<T>(
    field: &str,
    value: &str,
    read: impl Fn(&str) -> Result<T, text::Problem>,
) -> Result<Option<T>, BadField> {
    if value.is_empty() { Ok(None) } else { with_field_name(field, read(value)).map(Some) }
}

/// Reads an obligation and its month.
pub fn obligation_from_proto(obligation: &pb::Obligation) -> Result<(Month, Obligation), BadField> {
    let record = ObligationRecord {
        charged: with_field_name("charged", text::parse_sum(&obligation.charged))?,
        refunded: with_field_name("refunded", text::parse_sum(&obligation.refunded))?,
    };
    let parsed = Obligation {
        payer: with_field_name("payer", text::parse_area(&obligation.payer))?,
        payee: with_field_name("payee", text::parse_area(&obligation.payee))?,
        usage: read_use("usage", obligation.usage)?,
        record,
    };
    Ok((with_field_name("month", text::parse_month(&obligation.month))?, parsed))
}
