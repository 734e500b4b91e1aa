//! Writes the results of transactions.

use super::convert::Write;
use super::text::{format_position, format_yuan};
use super::*;
use ledger::{Answer, Hint, Outcome};
use prost::Message;
use proto::v1::hint;

/// The result of a decided transaction.
pub fn answer_to_proto(request: RequestId, answer: &Answer) -> pb::Result {
    let first = answer.first.as_deref().map(|first| answer_to_proto(request, &first.clone().into()));
    let mut result = pb::Result {
        request_id: format_request_id(request),
        index: answer.position.index,
        place: u32::from(answer.position.offset),
        repeated: answer.repeated,
        reversed_by: answer.reversed_by.map(format_position).unwrap_or_default(),
        first: first.map(Box::new),
        ..pb::Result::default()
    };
    match &answer.outcome {
        Outcome::Done(events) => {
            let is_reversed = answer.reversed_by.is_some();
            result.set_outcome(if is_reversed { pb::Outcome::Reversed } else { pb::Outcome::Done });
            result.events = events.iter().map(event_to_proto).collect();
        }
        Outcome::Refused(refusal, hint) => {
            result.set_outcome(pb::Outcome::Refused);
            result.reason = i32::from(refusal.number());
            result.hint = hint.as_ref().map(hint_to_proto);
        }
    }
    result
}

/// Converts the hint of a refusal, such as the largest amount that would have been accepted.
fn hint_to_proto(hint: &Hint) -> pb::Hint {
    let kind = match hint {
        Hint::AtMost(amount) | Hint::Frozen(amount, _) => hint::Kind::AtMost(format_yuan(*amount)),
        Hint::Exactly(amount) => hint::Kind::Exactly(format_yuan(*amount)),
        Hint::Missing(amount, _) => hint::Kind::Missing(format_yuan(*amount)),
        Hint::From(moment) => hint::Kind::From(stamp_to_proto(*moment)),
        Hint::Earlier(records) => hint::Kind::Earlier(pb::EarlierRecords {
            ids: records.iter().copied().map(format_position).collect(),
        }),
        Hint::Unknown(party) => hint::Kind::UnknownParty(party.write()),
    };
    let skipped = match hint {
        Hint::Missing(_, skipped) => skipped.write(),
        _ => Vec::new(),
    };
    let frozen_for = match hint {
        Hint::Frozen(_, relations) => relations.write(),
        _ => Vec::new(),
    };
    pb::Hint { kind: Some(kind), skipped, frozen_for }
}

/// The result of a malformed transaction in a batch.
pub fn malformed_to_proto(request_id: String, error: BadField) -> pb::Result {
    pb::Result {
        request_id,
        outcome: pb::Outcome::Malformed as i32,
        reason: pb::Reason::InvalidArgument as i32,
        field: error.field,
        problem_text: error.problem.to_send(),
        problem: error.problem.into(),
        ..pb::Result::default()
    }
}

/// The result of a transaction in a batch that was not decided in time, or whose outcome is unknown.
pub fn unknown_outcome_to_proto(request: RequestId, reason: pb::Reason) -> pb::Result {
    pb::Result {
        request_id: format_request_id(request),
        outcome: pb::Outcome::Unknown as i32,
        reason: reason as i32,
        ..pb::Result::default()
    }
}

/// A decided transaction, as watches show it.
pub fn decision_to_proto(caller: Caller, request: RequestId, answer: &Answer) -> pb::Decision {
    pb::Decision {
        caller: Some(caller_to_proto(caller)),
        result: Some(answer_to_proto(request, answer)),
        transaction: None,
    }
}

/// Appends the encoded `Result` of a decided transaction.
pub fn append_result(request: RequestId, answer: &Answer, out: &mut Vec<u8>) {
    answer_to_proto(request, answer).encode(out).expect("encoding into a vector cannot run out of space");
}

/// Appends the encoded `Decision` with its transaction. Nodes hash and sign these bytes, so they must never
/// change.
pub fn append_decision(transaction: &Transaction, answer: &Answer, out: &mut Vec<u8>) {
    let mut decision = decision_to_proto(transaction.caller, transaction.request, answer);
    decision.transaction = Some(transaction_to_proto(transaction));
    decision.encode(out).expect("encoding into a vector cannot run out of space");
}
