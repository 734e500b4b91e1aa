//! Checks that the calls of all clients are linearizable.
//!
//! A transaction takes effect at its log position, and a read at the index that it shows. In this
//! order, nothing may be answered before an earlier call was sent. An attempt without an answer
//! proves nothing until the log shows its effect.

use super::{Identity, Position, Violations, is_reversed_before_arrival, position};
use crate::history::Op;
use client::RequestId;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// The times of a linearizable read that was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadTime {
    /// The time of the request, since the start of the history.
    pub invoked: Duration,
    /// The time of the answer.
    pub returned: Duration,
    /// The log index of the answer.
    pub index: u64,
}

/// A call with its effect.
struct Effect {
    /// Reads come after the entry that they show.
    position: Position,
    invoked: Duration,
    returned: Duration,
    /// None for a read.
    request: Option<RequestId>,
}

/// Checks that the log order agrees with real time: a call that was answered before another was
/// sent comes first.
pub fn real_time(ops: &[Op], reads: &[ReadTime]) -> Violations {
    let mut effects: Vec<Effect> = reads
        .iter()
        .map(|read| Effect {
            position: (read.index, u32::MAX),
            invoked: read.invoked,
            returned: read.returned,
            request: None,
        })
        .collect();
    let mut ops_by_identity: HashMap<Identity, Vec<&Op>> = HashMap::new();
    for op in ops {
        ops_by_identity.entry((op.caller.clone(), op.request)).or_default().push(op);
    }
    for op in ops {
        // A refusal that the ledger does not remember stands where that attempt was decided.
        let mut answers: BTreeMap<Position, (Duration, Duration)> = BTreeMap::new();
        for attempt in &op.attempts {
            if let Some(position) = attempt.reply.as_ref().ok().and_then(position) {
                let times = answers.entry(position).or_insert((attempt.invoked, attempt.returned));
                *times = (times.0.min(attempt.invoked), times.1.min(attempt.returned));
            }
        }
        let has_one_position = answers.len() == 1;
        for (position, (invoked, returned)) in answers {
            let invoked = if op.answers().any(is_reversed_before_arrival) {
                // Its position is that of its reversal, and so does not limit later ones.
                Duration::ZERO
            } else if has_one_position {
                // The first attempt may have been decided, even if another client sent it.
                let same = ops_by_identity[&(op.caller.clone(), op.request)].iter();
                let same = same.filter(|other| other.transaction == op.transaction);
                let sent = same.flat_map(|other| &other.attempts).map(|attempt| attempt.invoked);
                sent.min().unwrap_or(invoked)
            } else {
                invoked
            };
            effects.push(Effect { position, invoked, returned, request: Some(op.request) });
        }
    }
    effects.sort_by_key(|effect| (effect.position, effect.invoked));
    let mut violations = Violations::new();
    let mut latest: Option<&Effect> = None;
    // All reads at one index have the same position.
    for same_position in effects.chunk_by(|left, right| left.position == right.position) {
        for Effect { position, returned, request, .. } in same_position {
            if let Some(earlier) = latest.filter(|earlier| *returned < earlier.invoked) {
                violations.push(format!(
                    "{} at {position:?} was answered at {returned:?}, but stands after {}, which was sent later, at {:?}",
                    describe(*request),
                    describe(earlier.request),
                    earlier.invoked
                ));
            }
        }
        let last =
            same_position.last().filter(|last| latest.is_none_or(|latest| last.invoked > latest.invoked));
        latest = last.or(latest);
    }
    violations
}

fn describe(request: Option<RequestId>) -> String {
    request.map_or_else(|| "a read".into(), |request| request.to_string())
}
