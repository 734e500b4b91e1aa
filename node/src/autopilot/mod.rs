//! The autopilot: replaces voters that stay absent, and returns the lead to preferred nodes.
//!
//! Only the leader acts, and only while an operator has turned it on. Nothing in this folder reads a clock or
//! calls another node: `tasks::autopilot` does that. `docs/internals/consensus.md` explains the design.
//!
//! * `settings` has the operator's settings, which are stored in the membership.
//! * `history` turns samples of the members into the times for which they have been absent or sound.
//! * `decision` chooses the next action from both.
//! * `status` is what a node reports about its autopilot.

mod decision;
mod history;
mod settings;
mod status;
#[cfg(test)]
mod tests;

pub(crate) use decision::{Action, decide};
pub(crate) use history::{History, MemberStatuses};
pub use settings::AutopilotSettings;
pub(crate) use settings::{MIN_RULE_LEVEL, with_settings};
pub(crate) use status::AutopilotStatus;
