//! Writes ordinary payments at a counter and their results, without a message in between.
//!
//! Most transactions are such payments or their refunds. Each is answered, and every node hashes all of them. prost would
//! make fifteen texts for each, and measure every message several times. It writes everything else, and tests compare the
//! bytes.

use super::enums::of_credential_kind;
use super::text::{short_position, short_uuid, short_yuan};
use super::{answer_to_proto, caller_to_proto, event_to_proto, transaction_to_proto};
use ledger::command::{Credential, Invoice, Spend};
use ledger::decision::{LegPaid, LegRefunded};
use ledger::rules::Settle;
use ledger::{Answer, Call, Caller, Event, Fen, Outcome, Position, RequestId, Transaction};
use prost::Message;
use proto::v1 as pb;

/// Appends the encoded `Decision` with its transaction.
pub fn append_decision(transaction: &Transaction, answer: &Answer, out: &mut Vec<u8>) {
    let mut to = Writer(out);
    to.message(1, |to| caller(to, transaction.caller));
    to.message(2, |to| append_result(transaction.request, answer, to.0));
    to.message(3, |to| match payment(transaction) {
        Some((spend, invoice)) => {
            to.text(1, short_uuid(transaction.request.0).as_bytes());
            to.message(2, |to| caller(to, transaction.caller));
            to.message(25, |to| settle(to, spend, &invoice));
        }
        None => to.fields_of(&transaction_to_proto(transaction)),
    });
}

/// Appends the encoded `Result` of a decided transaction.
pub fn append_result(request: RequestId, answer: &Answer, out: &mut Vec<u8>) {
    let mut to = Writer(out);
    let Answer { position, outcome: Outcome::Done(events), repeated: false, reversed_by: None, first: None } =
        answer
    else {
        return to.fields_of(&answer_to_proto(request, answer));
    };
    to.text(1, short_uuid(request.0).as_bytes());
    to.number(2, pb::Outcome::Done as u64);
    to.number(4, position.index);
    to.number(5, position.offset.into());
    for one in events {
        to.message(7, |to| event(to, one));
    }
}

fn event(to: &mut Writer<'_>, event: &Event) {
    match *event {
        Event::Settled {
            payment,
            hold: None,
            premium: None,
            own,
            ref legs,
            cash,
            ref skipped,
            own_skipped: None,
        } if skipped.is_empty() => {
            to.message(17, |to| {
                to.position(1, payment.0);
                to.yuan(2, own);
                for &LegPaid { relation, amount, unused } in legs {
                    to.message(3, |to| {
                        to.position(1, relation.0);
                        to.yuan(2, amount);
                        to.yuan(3, unused);
                    });
                }
                to.yuan(4, cash);
            });
        }
        Event::Refunded { refund, payment, amount, cash, ref legs, own, late } => to.message(18, |to| {
            to.position(1, payment.0);
            to.yuan(2, amount);
            to.yuan(3, cash);
            for &LegRefunded { relation, amount, to_quota } in legs {
                to.message(4, |to| {
                    to.position(1, relation.0);
                    to.yuan(2, amount);
                    to.number(3, to_quota.into());
                });
            }
            to.yuan(5, own);
            to.position(6, refund.0);
            to.number(7, late.into());
        }),
        _ => to.fields_of(&event_to_proto(event)),
    }
}

fn caller(to: &mut Writer<'_>, caller: Caller) {
    match caller {
        Caller::Institution(institution) => to.text(4, institution.bytes()),
        _ => to.fields_of(&caller_to_proto(caller)),
    }
}

/// The parts of a transaction, if it is an ordinary payment.
fn payment(transaction: &Transaction) -> Option<(&Spend, Invoice)> {
    let Transaction { request: _, caller: _, not_after: None, signature, call: Call::Settle(Settle(spend)) } =
        transaction
    else {
        return None;
    };
    let invoice = spend.invoice.as_deref().copied().unwrap_or_default();
    let Invoice { reference, bill, total, fund, .. } = invoice;
    let is_known = invoice == Invoice { reference, bill, total, fund, ..Invoice::default() };
    (signature.is_empty() && is_known).then_some((spend, invoice))
}

fn settle(to: &mut Writer<'_>, spend: &Spend, invoice: &Invoice) {
    // All fields are named, so that a new one cannot be forgotten.
    let Spend {
        beneficiary,
        credential,
        institution,
        med_type,
        amount,
        use_own_account,
        all_or_nothing,
        quota_first,
        invoice: _,
    } = *spend;
    let Credential { kind, holder } = credential;
    to.text(1, short_uuid(beneficiary.0).as_bytes());
    to.text(2, institution.bytes());
    to.yuan(3, amount);
    to.key(4, 0);
    to.varint(use_own_account.into());
    to.number(5, all_or_nothing.into());
    to.message(6, |to| {
        to.number(1, of_credential_kind(kind) as u64);
        to.text(2, short_uuid(holder.0).as_bytes());
    });
    to.text(7, med_type.as_str().as_bytes());
    if let Some(reference) = &invoice.reference {
        to.text(8, reference.as_str().as_bytes());
    }
    to.number(9, quota_first.into());
    if let Some(bill) = &invoice.bill {
        to.text(10, bill.as_str().as_bytes());
    }
    for (field, amount) in [(11, invoice.total), (12, invoice.fund)] {
        if let Some(amount) = amount {
            to.yuan(field, amount);
        }
    }
}

/// Appends the fields of a message. Values that are the default are left out.
struct Writer<'a>(&'a mut Vec<u8>);

impl Writer<'_> {
    fn varint(&mut self, mut number: u64) {
        while number >= 0x80 {
            self.0.push(number as u8 | 0x80);
            number >>= 7;
        }
        self.0.push(number as u8);
    }

    fn key(&mut self, field: u64, kind: u64) {
        self.varint(field << 3 | kind);
    }

    fn number(&mut self, field: u64, number: u64) {
        if number != 0 {
            self.key(field, 0);
            self.varint(number);
        }
    }

    fn text(&mut self, field: u64, text: &[u8]) {
        if !text.is_empty() {
            self.key(field, 2);
            self.varint(text.len() as u64);
            self.0.extend_from_slice(text);
        }
    }

    fn yuan(&mut self, field: u64, amount: Fen) {
        self.text(field, short_yuan(amount).as_bytes());
    }

    fn position(&mut self, field: u64, position: Position) {
        self.text(field, short_position(position).as_bytes());
    }

    fn fields_of(&mut self, message: &impl Message) {
        message.encode_raw(self.0);
    }

    /// Appends a message inside this one. Its length is known at its end, and mostly has one byte.
    fn message(&mut self, field: u64, write: impl FnOnce(&mut Writer<'_>)) {
        self.key(field, 2);
        let at = self.0.len();
        self.0.push(0);
        write(self);
        let mut length = self.0.len() - at - 1;
        let mut place = at;
        while length >= 0x80 {
            self.0[place] = length as u8 | 0x80;
            place += 1;
            self.0.insert(place, 0);
            length >>= 7;
        }
        self.0[place] = length as u8;
    }
}
