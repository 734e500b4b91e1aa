//! The settings of the autopilot, which are stored in the Raft membership.
//!
//! Each member that may vote carries its part of the settings. So they are replicated and stored with the
//! membership, a removed node's part disappears with it, and no action can be based on outdated settings.

use crate::raft::{AutopilotEligibility, Member, NodeId};
use proto::v1 as pb;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;
use wire::BadField;

/// The rule level from which the programs of all nodes can read the settings.
pub(crate) const MIN_RULE_LEVEL: u16 = 6;
/// The times that an operator may set.
const VALID_DURATIONS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(30 * 86_400);
/// The cooldown, as a multiple of `steady_for`.
const COOLDOWN_FACTOR: u32 = 10;

/// The settings of an autopilot that is on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AutopilotSettings {
    /// The members that may become voters, with their priorities for the lead.
    pub may_vote: BTreeMap<NodeId, u32>,
    /// The time after which an absent voter is replaced.
    pub replace_after: Duration,
    /// The time for which a node must have been healthy before it gets a vote or the lead.
    pub steady_for: Duration,
}

impl AutopilotSettings {
    /// The settings in a membership. None if the autopilot is off.
    pub fn of(members: &BTreeMap<NodeId, Member>) -> Option<AutopilotSettings> {
        let any = members.values().find_map(|member| member.eligibility)?;
        let priorities =
            members.iter().filter_map(|(node, member)| Some((*node, member.eligibility?.lead_priority)));
        Some(AutopilotSettings {
            may_vote: priorities.collect(),
            replace_after: Duration::from_millis(any.replace_after_ms),
            steady_for: Duration::from_millis(any.steady_for_ms),
        })
    }

    /// The priority of a node for the lead. It is 0 if the node is not preferred.
    pub fn lead_priority(&self, node: NodeId) -> u32 {
        self.may_vote.get(&node).copied().unwrap_or(0)
    }

    /// How long the autopilot leaves leadership alone after a running node has lost it or given it up.
    pub fn cooldown(&self) -> Duration {
        self.steady_for * COOLDOWN_FACTOR
    }

    /// Checks and converts the settings in a request.
    pub(crate) fn from_proto(settings: &pb::Autopilot) -> Result<AutopilotSettings, BadField> {
        let mut may_vote = BTreeMap::new();
        for (position, eligible) in settings.may_vote.iter().enumerate() {
            if may_vote.insert(eligible.node, eligible.lead_priority).is_some() {
                return Err(BadField::new(format!("autopilot.may_vote[{position}].node"), "is named twice"));
            }
        }
        if may_vote.is_empty() {
            return Err(BadField::new("autopilot.may_vote", "is missing"));
        }
        Ok(AutopilotSettings {
            may_vote,
            replace_after: validate_duration("autopilot.replace_after_ms", settings.replace_after_ms)?,
            steady_for: validate_duration("autopilot.steady_for_ms", settings.steady_for_ms)?,
        })
    }

    /// The settings as the API has them.
    pub fn to_proto(&self) -> pb::Autopilot {
        let may_vote = self.may_vote.iter();
        pb::Autopilot {
            may_vote: may_vote
                .map(|(&node, &lead_priority)| pb::EligibleNode { node, lead_priority })
                .collect(),
            replace_after_ms: self.replace_after.as_millis() as u64,
            steady_for_ms: self.steady_for.as_millis() as u64,
        }
    }

    fn eligibility(&self, node: NodeId) -> Option<AutopilotEligibility> {
        Some(AutopilotEligibility {
            lead_priority: *self.may_vote.get(&node)?,
            replace_after_ms: self.replace_after.as_millis() as u64,
            steady_for_ms: self.steady_for.as_millis() as u64,
        })
    }
}

/// Returns the members with these settings, or with the autopilot off.
pub(crate) fn with_settings(
    mut members: BTreeMap<NodeId, Member>,
    settings: Option<&AutopilotSettings>,
) -> BTreeMap<NodeId, Member> {
    for (node, member) in &mut members {
        member.eligibility = settings.and_then(|settings| settings.eligibility(*node));
    }
    members
}

fn validate_duration(field: &str, ms: u64) -> Result<Duration, BadField> {
    let time = Duration::from_millis(ms);
    if VALID_DURATIONS.contains(&time) {
        Ok(time)
    } else {
        Err(BadField::new(field, "must be from a second to 30 days"))
    }
}
