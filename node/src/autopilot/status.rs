//! What a node reports about its autopilot: to operators, and to the next leader.

use super::decision::Action;
use super::settings::AutopilotSettings;
use crate::raft::consensus::Role;
use crate::raft::{NodeId, RaftStatus};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// The numbers of actions that have succeeded since the node's start.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ActionCounts {
    pub replacements: u64,
    pub finished_changes: u64,
    pub hand_overs: u64,
}

/// The autopilot of one node.
#[derive(Debug, Default)]
pub(crate) struct AutopilotStatus {
    pub done: ActionCounts,
    /// On the leader: the voters that it would replace if it had a candidate.
    pub without_candidate: BTreeSet<NodeId>,
    /// The settings that were last seen.
    settings: Option<AutopilotSettings>,
    /// The term in which the node led when it was last seen.
    leading_term: Option<u64>,
    lead_lost_at: Option<Instant>,
}

impl AutopilotStatus {
    /// Records whether the node leads, and returns the time since it last lost leadership. A change of the
    /// settings clears that time.
    pub fn observe_lead(&mut self, now: Instant, status: &RaftStatus) -> Option<Duration> {
        let settings = AutopilotSettings::of(&status.members);
        if settings != self.settings {
            self.settings = settings;
            self.lead_lost_at = None;
        }
        let leading_term = (status.role == Role::Leader).then_some(status.term);
        if self.leading_term.is_some() && self.leading_term != leading_term {
            self.lead_lost_at = Some(now);
        }
        self.leading_term = leading_term;
        self.lead_lost_at.map(|at| now - at)
    }

    /// Counts an action that has succeeded.
    pub fn count(&mut self, action: Action) {
        match action {
            Action::Replace { .. } => self.done.replacements += 1,
            Action::Finish => self.done.finished_changes += 1,
            Action::HandOver { .. } => self.done.hand_overs += 1,
        }
    }
}
