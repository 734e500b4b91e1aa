//! Writes the results of transactions.

use super::text::{of_position, of_yuan};
use super::twin::Write;
use super::*;
use ledger::{Answer, Hint, Outcome};
use proto::v1::hint;

/// The result of a decided transaction.
pub fn answer_to_proto(request: RequestId, answer: &Answer) -> pb::Result {
    let (outcome, reason, hint, events) = match &answer.outcome {
        Outcome::Done(events) => {
            let outcome =
                if answer.reversed_by.is_some() { pb::Outcome::Reversed } else { pb::Outcome::Done };
            (outcome, 0, None, events.iter().map(event_to_proto).collect())
        }
        Outcome::Refused(refusal, hint) => {
            let hint = hint.as_ref().map(hint_to_proto);
            (pb::Outcome::Refused, i32::from(refusal.number()), hint, Vec::new())
        }
    };
    let first = answer.first.as_deref().map(|first| answer_to_proto(request, &first.clone().into()));
    pb::Result {
        request_id: of_request_id(request),
        outcome: outcome as i32,
        reason,
        index: answer.position.index,
        place: u32::from(answer.position.offset),
        repeated: answer.repeated,
        events,
        field: String::new(),
        problem: String::new(),
        reversed_by: answer.reversed_by.map(of_position).unwrap_or_default(),
        first: first.map(Box::new),
        hint,
        retry_after_ms: None,
    }
}

/// The nearest request that would have been possible.
fn hint_to_proto(hint: &Hint) -> pb::Hint {
    let kind = match hint {
        Hint::AtMost(amount) | Hint::Frozen(amount, _) => hint::Kind::AtMost(of_yuan(*amount)),
        Hint::Exactly(amount) => hint::Kind::Exactly(of_yuan(*amount)),
        Hint::Missing(amount, _) => hint::Kind::Missing(of_yuan(*amount)),
        Hint::From(moment) => hint::Kind::From(stamp_to_proto(*moment)),
        Hint::Earlier(records) => hint::Kind::Earlier(pb::EarlierRecords {
            ids: records.iter().copied().map(of_position).collect(),
        }),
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
        problem: error.problem,
        ..pb::Result::default()
    }
}

/// The result of a transaction in a batch that was not decided in time, or whose outcome is
/// unknown.
pub fn unknown_to_proto(request: RequestId, reason: pb::Reason) -> pb::Result {
    pb::Result {
        request_id: of_request_id(request),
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
