//! Checks that the calls of all clients are linearizable.
//!
//! A transaction takes effect at its log position, and a read at the index that it shows. In this
//! order, nothing may be answered before an earlier call was sent. An attempt without an answer
//! proves nothing until the log shows its effect.

use super::{IdempotencyKey, Position, Violations, is_reversed_before_arrival, position};
use crate::history::{Attempt, Op};
use client::RequestId;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// The times of a linearizable read that was answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedRead {
    /// The time of the request, since the start of the history.
    pub invoked: Duration,
    /// The time of the answer.
    pub returned: Duration,
    /// The log index of the answer.
    pub index: u64,
}

/// A call with the log position at which it took effect.
struct TimedEffect {
    /// Reads come after the entry that they show.
    position: Position,
    invoked: Duration,
    returned: Duration,
    /// None for a read.
    request: Option<RequestId>,
}

/// Checks that the log order agrees with real time: a call that was answered before another was
/// sent comes first.
pub fn check_real_time_order(ops: &[Op], reads: &[TimedRead]) -> Violations {
    let mut effects: Vec<TimedEffect> = reads.iter().map(read_effect).collect();
    effects.extend(transaction_effects(ops));
    effects.sort_by_key(|effect| (effect.position, effect.invoked));

    let mut violations = Violations::new();
    // The effect that was invoked last among those at earlier positions.
    let mut latest: Option<&TimedEffect> = None;
    // All reads at one index have the same position.
    for same_position in effects.chunk_by(|left, right| left.position == right.position) {
        for TimedEffect { position, returned, request, .. } in same_position {
            if let Some(earlier) = latest
                && *returned < earlier.invoked
            {
                violations.push(format!(
                    "{} at {position:?} was answered at {returned:?}, but stands after {}, which was sent later, at {:?}",
                    describe(*request),
                    describe(earlier.request),
                    earlier.invoked
                ));
            }
        }
        if let Some(last) = same_position.last()
            && latest.is_none_or(|latest| last.invoked > latest.invoked)
        {
            latest = Some(last);
        }
    }
    violations
}

fn read_effect(read: &TimedRead) -> TimedEffect {
    TimedEffect {
        position: (read.index, u32::MAX),
        invoked: read.invoked,
        returned: read.returned,
        request: None,
    }
}

/// Returns an effect for each position at which a transaction was answered.
fn transaction_effects(ops: &[Op]) -> Vec<TimedEffect> {
    let mut ops_by_identity: HashMap<IdempotencyKey, Vec<&Op>> = HashMap::new();
    for op in ops {
        ops_by_identity.entry((op.caller.clone(), op.request)).or_default().push(op);
    }

    let mut effects = Vec::new();
    for op in ops {
        let answers = earliest_answers(op);
        let has_one_position = answers.len() == 1;
        for mut effect in answers.into_values() {
            if op.answers().any(is_reversed_before_arrival) {
                // This refusal has the position of the reversal, so its send time does not constrain later
                // positions.
                effect.invoked = Duration::ZERO;
            } else if has_one_position {
                // The first attempt may have been decided, even if another client sent it.
                let same_id = ops_by_identity[&(op.caller.clone(), op.request)].iter();
                let copies = same_id.filter(|other| other.transaction == op.transaction);
                let invocations = copies.flat_map(|other| &other.attempts).map(|attempt| attempt.invoked);
                effect.invoked = invocations.min().unwrap_or(effect.invoked);
            }
            effects.push(effect);
        }
    }
    effects
}

/// Returns the earliest times of the attempts that were answered at each position. There can be
/// several positions, because a refusal that the ledger does not record is decided anew each time.
fn earliest_answers(op: &Op) -> BTreeMap<Position, TimedEffect> {
    let mut answers = BTreeMap::new();
    for Attempt { invoked, returned, reply } in &op.attempts {
        let Some(position) = reply.as_ref().ok().and_then(position) else { continue };
        let first =
            TimedEffect { position, invoked: *invoked, returned: *returned, request: Some(op.request) };
        let effect = answers.entry(position).or_insert(first);
        effect.invoked = effect.invoked.min(*invoked);
        effect.returned = effect.returned.min(*returned);
    }
    answers
}

fn describe(request: Option<RequestId>) -> String {
    request.map_or_else(|| "a read".into(), |request| request.to_string())
}
