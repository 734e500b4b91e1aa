//! Turns the autopilot on or off, for operators. Like a change of the members, only the leader does this.

use super::ClusterService;
use super::members::{ChangeRequest, membership_changing_error, unknown_member};
use crate::autopilot::{AutopilotSettings, MIN_RULE_LEVEL, with_settings};
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use tonic::Status;

impl ClusterService {
    pub(super) async fn handle_set_autopilot(
        &self,
        ChangeRequest { request, operator }: ChangeRequest<pb::SetAutopilotRequest>,
    ) -> Result<pb::SetAutopilotResponse, Status> {
        let settings = request.autopilot.as_ref().map(AutopilotSettings::from_proto).transpose()?;
        self.check_is_leader()?;
        if settings.is_some() {
            self.check_programs_know_autopilot().await?;
        }
        let raft_status = self.shared.consensus.status();
        let mut named = settings.iter().flat_map(|settings| settings.may_vote.keys());
        if let Some(node) = named.find(|node| !raft_status.members.contains_key(node)) {
            return Err(unknown_member(*node));
        }

        let members = with_settings(raft_status.members.clone(), settings.as_ref());
        let committed = self.shared.consensus.set_members(members, &raft_status).await;
        let index = committed.map_err(|error| membership_changing_error(&error))?;
        // Makes this node's autopilot see the new settings before the operator's next command can transfer
        // leadership.
        self.shared.tasks.autopilot.track_time_since_leading();

        let change = describe(settings.as_ref());
        tracing::info!(change, by = operator, index, "the autopilot is set");
        if let Some(audit_log) = &self.shared.audit_log {
            audit_log.record(&operator, &change, &format!("at index {index}"));
        }
        Ok(pb::SetAutopilotResponse { index })
    }

    /// Refuses the settings while a node may run, or go back to, a program that cannot read them.
    async fn check_programs_know_autopilot(&self) -> Result<(), Status> {
        self.shared.wait_until_fresh(None).await?;
        if self.shared.state.rule_level() >= MIN_RULE_LEVEL {
            return Ok(());
        }
        let message = text!(
            "the autopilot needs the rules of level {level}: upgrade all nodes, then gongji upgrade finalize",
            MIN_RULE_LEVEL
        );
        Err(status::status(Reason::MemberTooOld, message))
    }
}

/// Describes the settings for the audit log.
fn describe(settings: Option<&AutopilotSettings>) -> String {
    let Some(AutopilotSettings { may_vote, replace_after, steady_for }) = settings else {
        return "autopilot off".into();
    };
    format!(
        "autopilot on: replace after {replace_after:?}, steady for {steady_for:?}, nodes and lead priorities {may_vote:?}"
    )
}
