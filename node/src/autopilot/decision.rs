//! The decision of the autopilot, as a pure function of its settings and the leader's history.

use super::history::{Condition, History};
use super::settings::AutopilotSettings;
use crate::raft::NodeId;
use crate::trust::identity::province_code;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

/// A step that the leader takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Gives the vote of an absent voter to a learner, in one joint change.
    Replace { voter: NodeId, learner: NodeId },
    /// Finishes a change of the voters that was interrupted, whoever has begun it.
    Finish,
    /// Transfers the leadership.
    HandOver { to: NodeId },
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Action::Replace { voter, learner } => {
                write!(f, "replace the absent voter node/{voter} by node/{learner}")
            }
            Action::Finish => write!(f, "finish an interrupted change of the voters"),
            Action::HandOver { to } => write!(f, "hand the lead to node/{to}"),
        }
    }
}

/// What the leader does next, and what it cannot do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Decision {
    pub action: Option<Action>,
    /// The voters that are due for replacement, but that no learner can replace.
    pub without_candidate: BTreeSet<NodeId>,
}

/// Decides the next action.
pub(crate) fn decide(settings: &AutopilotSettings, history: &History) -> Decision {
    let status = history.status();
    let is_settled = history.membership_age() >= settings.steady_for;

    if let Some(to) = successor_of_outgoing_leader(settings, history) {
        return Decision { action: Some(Action::HandOver { to }), ..Decision::default() };
    }
    if status.joint {
        // The second step of a joint change follows the first at once, unless the change was interrupted.
        let is_interrupted = status.is_membership_inherited() || is_settled;
        let is_committed = status.membership.is_some_and(|at| at.index <= status.committed);
        let action = (is_interrupted && is_committed).then_some(Action::Finish);
        return Decision { action, ..Decision::default() };
    }
    // An operator who has just changed the members may have further steps to take.
    if !is_settled {
        return Decision::default();
    }

    let mut decision = Decision::default();
    let is_due =
        |voter: &NodeId| history.has_had_condition_for(*voter, Condition::Absent, settings.replace_after);
    for voter in status.voters.iter().copied().filter(is_due) {
        if let Some(learner) = best_replacement_learner(settings, history, voter) {
            decision.action.get_or_insert(Action::Replace { voter, learner });
        } else {
            decision.without_candidate.insert(voter);
        }
    }
    decision.action =
        decision.action.or_else(|| Some(Action::HandOver { to: preferred_leader(settings, history)? }));
    decision
}

/// The voter to transfer leadership to, if this leader is being replaced. A replaced voter may come back and
/// win an election before the change is finished, and would then lead as a learner.
fn successor_of_outgoing_leader(settings: &AutopilotSettings, history: &History) -> Option<NodeId> {
    let status = history.status();
    if status.voters.contains(&status.node) {
        return None;
    }
    let sound = status
        .voters
        .iter()
        .filter(|voter| history.has_had_condition_for(**voter, Condition::Sound, Duration::ZERO));
    sound.copied().max_by_key(|voter| settings.lead_priority(*voter))
}

/// The best learner to replace a voter: steadily healthy, from the province with the fewest voters, and then
/// by priority.
fn best_replacement_learner(
    settings: &AutopilotSettings,
    history: &History,
    absent: NodeId,
) -> Option<NodeId> {
    let voters = &history.status().voters;
    let other_voters_beside = |learner: NodeId| {
        voters
            .iter()
            .filter(|voter| **voter != absent && province_code(**voter) == province_code(learner))
            .count()
    };
    // No province may get half of the voters, because its loss would stop payments.
    let makes_province_vital = |learner: NodeId| {
        province_code(learner) != province_code(absent)
            && (other_voters_beside(learner) + 1) * 2 >= voters.len()
    };
    let learners = settings.may_vote.keys().copied().filter(|node| !voters.contains(node));
    learners
        .filter(|learner| history.has_had_condition_for(*learner, Condition::Sound, settings.steady_for))
        .filter(|learner| !makes_province_vital(*learner))
        .min_by_key(|learner| (other_voters_beside(*learner), Reverse(settings.lead_priority(*learner))))
}

/// The steady voter with the highest priority, if that is above the leader's.
fn preferred_leader(settings: &AutopilotSettings, history: &History) -> Option<NodeId> {
    // The reason for the last change of leader may still hold: an operator's choice, or a fault that shows
    // only on a leader.
    if history.was_lead_lost_within(settings.cooldown()) {
        return None;
    }
    let status = history.status();
    let steady = status
        .voters
        .iter()
        .filter(|voter| history.has_had_condition_for(**voter, Condition::Sound, settings.steady_for));
    let best = steady.copied().max_by_key(|voter| settings.lead_priority(*voter))?;
    (settings.lead_priority(best) > settings.lead_priority(status.node)).then_some(best)
}
