//! Writes payments, refunds and spending holds.

use crate::convert::Write;
use crate::enums::*;
use crate::events::skipped_to_proto;
use crate::invoice::HasInvoice;
use crate::text::*;
use crate::{caller_to_proto, request_id_to_proto, stamp_to_proto};
use ledger::state::{
    Cancellation, Destination, HoldNo, HoldState, Payee, PaymentNo, PaymentRecord, RefundNo, RefundPart,
};
use ledger::{Fen, RequestId, State, Sum};
use proto::v1::{self as pb, refund_part};

/// The fields that name the payee.
pub(super) struct PayeeFields {
    pub institution: String,
    pub med_type: String,
    pub premium: i32,
    pub premium_year: u32,
}

impl From<&Payee> for PayeeFields {
    fn from(payee: &Payee) -> PayeeFields {
        match *payee {
            Payee::Institution(institution, med_type) => PayeeFields {
                institution: format_institution(institution),
                med_type: format_med_type(med_type),
                premium: 0,
                premium_year: 0,
            },
            Payee::Premium(premium, year) => PayeeFields {
                institution: String::new(),
                med_type: String::new(),
                premium: write_premium(premium),
                premium_year: year.into(),
            },
        }
    }
}

/// A settlement or a premium.
pub fn payment_to_proto(state: &State, payment: PaymentNo) -> pb::Payment {
    let record = &state.payments[payment];
    let PayeeFields { institution, med_type, premium, premium_year } = (&record.payee).into();
    let refunded = record.amount.checked_sub(record.unrefunded()).unwrap_or(Fen::ZERO);
    pb::Payment {
        payment: format_payment(state.payments.key(payment)),
        beneficiary: format_person(state.current_id(record.beneficiary)),
        institution,
        area: format_area(record.area),
        at: Some(stamp_to_proto(record.at)),
        usage: write_use(record.usage),
        amount: format_yuan(record.amount),
        own: Some(pb::OwnPart {
            area: format_area(record.own.area),
            amount: format_yuan(record.own.amount),
            refunded: format_yuan(record.own.refunded),
        }),
        legs: record
            .legs
            .iter()
            .map(|leg| pb::Leg {
                relation: format_relation(state.relations.key(leg.relation)),
                donor: format_person(state.current_id(state.relations[leg.relation].donor)),
                area: format_area(leg.area),
                amount: format_yuan(leg.amount),
                refunded: format_yuan(leg.refunded),
            })
            .collect(),
        cash: format_yuan(record.cash),
        cash_refunded: format_yuan(record.cash_refunded),
        own_first: record.own_first,
        med_type,
        premium,
        premium_year,
        insurance: write_insurance(record.insurance),
        home: format_area(record.home),
        authorised_at: Some(stamp_to_proto(record.authorised)),
        reinstated: record.reinstated,
        refunded: format_yuan(refunded),
        reversed: record.reversed,
        request_id: payment_request_id(state, payment).map_or_else(String::new, request_id_to_proto),
        skipped: skipped_to_proto(&record.skipped),
        own_skipped: record.own_skipped.write(),
        cancellations: record
            .cancellations
            .iter()
            .flat_map(|cancellations| &cancellations.all)
            .map(cancellation_to_proto)
            .collect(),
        state: payment_state(record).into(),
        revised: ledger::query::bill::is_revised(state, payment),
        aid: format_sum(record.legs.iter().map(|leg| leg.amount).fold(Sum::ZERO, Sum::plus)),
        ..Default::default()
    }
    .with_invoice(record.invoice.as_deref())
}

fn cancellation_to_proto(cancellation: &Cancellation) -> pb::Cancellation {
    pb::Cancellation {
        reference: cancellation.reference.write(),
        number: cancellation.number.write(),
        booked_on: cancellation.booked_on.write(),
        unanswered: cancellation.unanswered.into(),
        confirmed: cancellation.confirmed,
        reversed: cancellation.reversed,
    }
}

/// The state of a settlement.
pub fn payment_state(record: &PaymentRecord) -> pb::PaymentState {
    match record.unrefunded() {
        _ if record.reversed => pb::PaymentState::Reversed,
        left if left == record.amount => pb::PaymentState::Paid,
        left if left.is_zero() => pb::PaymentState::Refunded,
        _ => pb::PaymentState::PartlyRefunded,
    }
}

/// The id of the request that made a payment. It is recorded only for payments with a reference.
fn payment_request_id(state: &State, payment: PaymentNo) -> Option<RequestId> {
    let record = &state.payments[payment];
    let Payee::Institution(institution, _) = record.payee else { return None };
    let found = state.invoices.get((institution, record.invoice.as_deref()?.reference?))?;
    found.payments.iter().find(|(paid, _)| *paid == payment).map(|(_, request)| *request)
}

/// A refund, or the reversal of one.
pub fn refund_to_proto(state: &State, refund: RefundNo) -> pb::RefundRecord {
    let record = &state.refunds[refund];
    pb::RefundRecord {
        refund: format_refund(state.refunds.key(refund)),
        payment: format_payment(state.payments.key(record.payment)),
        at: Some(stamp_to_proto(record.at)),
        amount: format_yuan(record.amount),
        cash: format_yuan(record.cash),
        own: record.own.as_ref().map(|part| refund_part_to_proto(state, part)),
        legs: record.legs.iter().map(|part| refund_part_to_proto(state, part)).collect(),
        undoes: record.undoes.map(|undone| format_refund(state.refunds.key(undone))).unwrap_or_default(),
        undone: record.undone,
        recovered_by: record.recovery.as_ref().map(|recovery| caller_to_proto(recovery.by)),
        file: record.recovery.as_ref().map(|recovery| recovery.file).write(),
        withdrawal: record.recovery.as_ref().and_then(|recovery| recovery.withdrawn).write(),
        partial: false,
    }
}

fn refund_part_to_proto(state: &State, part: &RefundPart) -> pb::RefundPart {
    pb::RefundPart {
        leg: part.place.into(),
        amount: format_yuan(part.amount),
        to: Some(match part.to {
            Destination::Quota(area) => refund_part::To::Quota(format_area(area)),
            Destination::Account(area) => refund_part::To::Account(format_area(area)),
            Destination::Transit(case) => refund_part::To::Transit(format_case(state.cases.key(case))),
        }),
    }
}

/// A spending hold.
pub fn hold_to_proto(state: &State, hold: HoldNo) -> pb::Hold {
    let record = &state.holds[hold];
    let (hold_state, payment) = match record.state {
        HoldState::Held => (pb::HoldState::Held, None),
        HoldState::Confirmed(payment) => (pb::HoldState::Confirmed, Some(payment)),
        HoldState::Voided => (pb::HoldState::Voided, None),
        HoldState::TimedOut => (pb::HoldState::TimedOut, None),
    };
    pb::Hold {
        hold: format_hold(state.holds.key(hold)),
        beneficiary: format_person(state.current_id(record.beneficiary)),
        institution: format_institution(record.institution),
        med_type: format_med_type(record.med_type),
        area: format_area(record.area),
        usage: write_use(record.usage),
        at: Some(stamp_to_proto(record.at)),
        expires_at: Some(stamp_to_proto(record.expires)),
        amount: format_yuan(record.amount),
        own: format_yuan(record.own),
        legs: record
            .legs
            .iter()
            .map(|leg| pb::HeldLeg {
                relation: format_relation(state.relations.key(leg.relation)),
                donor: format_person(state.current_id(state.relations[leg.relation].donor)),
                amount: format_yuan(leg.amount),
            })
            .collect(),
        cash: format_yuan(record.cash),
        own_first: record.own_first,
        state: hold_state as i32,
        payment: payment.map(|payment| format_payment(state.payments.key(payment))).unwrap_or_default(),
        skipped: skipped_to_proto(&record.skipped),
        own_skipped: record.own_skipped.write(),
        ..Default::default()
    }
    .with_invoice(record.invoice.as_deref())
}
