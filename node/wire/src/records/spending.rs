//! Writes payments, refunds and spending holds.

use super::super::enums::*;
use super::super::events::skipped_to_proto;
use super::super::invoice::Books;
use super::super::text::*;
use super::super::twin::Write;
use super::super::{caller_to_proto, request_id_to_proto, stamp_to_proto};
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
                institution: of_institution(institution),
                med_type: of_med_type(med_type),
                premium: 0,
                premium_year: 0,
            },
            Payee::Premium(premium, year) => PayeeFields {
                institution: String::new(),
                med_type: String::new(),
                premium: of_premium(premium),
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
        payment: of_payment(state.payments.key(payment)),
        beneficiary: format_person(state.current_id(record.beneficiary)),
        institution,
        area: of_area(record.area),
        at: Some(stamp_to_proto(record.at)),
        usage: of_use(record.usage),
        amount: of_yuan(record.amount),
        own: Some(pb::OwnPart {
            area: of_area(record.own.area),
            amount: of_yuan(record.own.amount),
            refunded: of_yuan(record.own.refunded),
        }),
        legs: record
            .legs
            .iter()
            .map(|leg| pb::Leg {
                relation: of_relation(state.relations.key(leg.relation)),
                donor: format_person(state.current_id(state.relations[leg.relation].donor)),
                area: of_area(leg.area),
                amount: of_yuan(leg.amount),
                refunded: of_yuan(leg.refunded),
            })
            .collect(),
        cash: of_yuan(record.cash),
        cash_refunded: of_yuan(record.cash_refunded),
        own_first: record.own_first,
        med_type,
        premium,
        premium_year,
        insurance: of_insurance(record.insurance),
        home: of_area(record.home),
        authorised_at: Some(stamp_to_proto(record.authorised)),
        reinstated: record.reinstated,
        refunded: of_yuan(refunded),
        reversed: record.reversed,
        request_id: paying_request(state, payment).map_or_else(String::new, request_id_to_proto),
        skipped: skipped_to_proto(&record.skipped),
        own_skipped: record.own_skipped.write(),
        cancellations: record
            .cancellations
            .iter()
            .flat_map(|cancellations| &cancellations.all)
            .map(cancellation_to_proto)
            .collect(),
        state: payment_state(record).into(),
        aid: of_sum(record.legs.iter().map(|leg| leg.amount).fold(Sum::ZERO, Sum::plus)),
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

/// The request that paid. Only payments with a reference remember it.
fn paying_request(state: &State, payment: PaymentNo) -> Option<RequestId> {
    let record = &state.payments[payment];
    let Payee::Institution(institution, _) = record.payee else { return None };
    let found = state.invoices.get((institution, record.invoice.as_deref()?.reference?))?;
    found.payments.iter().find(|(paid, _)| *paid == payment).map(|(_, request)| *request)
}

/// A refund, or the reversal of one.
pub fn refund_to_proto(state: &State, refund: RefundNo) -> pb::RefundRecord {
    let record = &state.refunds[refund];
    pb::RefundRecord {
        refund: of_refund(state.refunds.key(refund)),
        payment: of_payment(state.payments.key(record.payment)),
        at: Some(stamp_to_proto(record.at)),
        amount: of_yuan(record.amount),
        cash: of_yuan(record.cash),
        own: record.own.as_ref().map(|part| part_to_proto(state, part)),
        legs: record.legs.iter().map(|part| part_to_proto(state, part)).collect(),
        undoes: record.undoes.map(|undone| of_refund(state.refunds.key(undone))).unwrap_or_default(),
        undone: record.undone,
        recovered_by: record.recovery.as_ref().map(|recovery| caller_to_proto(recovery.by)),
        file: record.recovery.as_ref().map(|recovery| recovery.file).write(),
    }
}

fn part_to_proto(state: &State, part: &RefundPart) -> pb::RefundPart {
    pb::RefundPart {
        leg: part.place.into(),
        amount: of_yuan(part.amount),
        to: Some(match part.to {
            Destination::Quota(area) => refund_part::To::Quota(of_area(area)),
            Destination::Account(area) => refund_part::To::Account(of_area(area)),
            Destination::Transit(case) => refund_part::To::Transit(of_case(state.cases.key(case))),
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
        hold: of_hold(state.holds.key(hold)),
        beneficiary: format_person(state.current_id(record.beneficiary)),
        institution: of_institution(record.institution),
        med_type: of_med_type(record.med_type),
        area: of_area(record.area),
        usage: of_use(record.usage),
        at: Some(stamp_to_proto(record.at)),
        expires_at: Some(stamp_to_proto(record.expires)),
        amount: of_yuan(record.amount),
        own: of_yuan(record.own),
        legs: record
            .legs
            .iter()
            .map(|leg| pb::HeldLeg {
                relation: of_relation(state.relations.key(leg.relation)),
                donor: format_person(state.current_id(state.relations[leg.relation].donor)),
                amount: of_yuan(leg.amount),
            })
            .collect(),
        cash: of_yuan(record.cash),
        own_first: record.own_first,
        state: hold_state as i32,
        payment: payment.map(|payment| of_payment(state.payments.key(payment))).unwrap_or_default(),
        skipped: skipped_to_proto(&record.skipped),
        own_skipped: record.own_skipped.write(),
        ..Default::default()
    }
    .with_invoice(record.invoice.as_deref())
}
