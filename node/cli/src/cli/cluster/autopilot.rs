//! `gongji cluster autopilot`: turns the autopilot on or off, or shows its settings.

use super::Operator;
use crate::cli_error::CliError;
use crate::config::value;
use crate::connect::Nodes;
use crate::remote::status::describe_autopilot;
use crate::show::{self, Output};
use proto::v1;
use std::collections::BTreeMap;
use std::time::Duration;

#[derive(Debug, clap::Args)]
pub struct AutopilotArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// Turn it on, and name the nodes that it may turn into voters, with commas between them
    #[arg(long, value_name = "NODES", value_delimiter = ',')]
    may_vote: Vec<u64>,
    /// The nodes that should lead, the best one first. They may vote, too
    #[arg(long, value_name = "NODES", value_delimiter = ',', requires = "may_vote")]
    prefer_leader: Vec<u64>,
    /// The time after which an absent voter is replaced
    #[arg(long, value_name = "TIME", value_parser = value::duration, default_value = "10m", requires = "may_vote")]
    replace_after: Duration,
    /// The time for which a node must have been healthy before it gets a vote or the lead
    #[arg(long, value_name = "TIME", value_parser = value::duration, default_value = "1m", requires = "may_vote")]
    steady_for: Duration,
    /// Turn it off. The voters and the leader stay as they are
    #[arg(long, conflicts_with_all = ["may_vote", "prefer_leader", "replace_after", "steady_for"])]
    off: bool,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

impl AutopilotArgs {
    /// The settings that the arguments name, if they name any.
    fn settings(&self) -> Option<v1::Autopilot> {
        let mut priorities: BTreeMap<u64, u32> = self.may_vote.iter().map(|node| (*node, 0)).collect();
        priorities.extend(self.prefer_leader.iter().rev().copied().zip(1..));
        let may_vote =
            priorities.into_iter().map(|(node, lead_priority)| v1::EligibleNode { node, lead_priority });
        (!self.may_vote.is_empty()).then(|| v1::Autopilot {
            may_vote: may_vote.collect(),
            replace_after_ms: self.replace_after.as_millis() as u64,
            steady_for_ms: self.steady_for.as_millis() as u64,
        })
    }
}

pub async fn run(args: AutopilotArgs) -> Result<(), CliError> {
    let operator = Operator::connect(&args.nodes).await?;
    let settings = args.settings();
    if settings.is_none() && !args.off {
        let settings = operator.node.status().await?.autopilot;
        let shown = settings.clone().unwrap_or_default();
        args.output.print(&shown, || show::line(describe_autopilot(settings.as_ref())));
        return Ok(());
    }
    let reply = operator.set_autopilot(settings.clone()).await?;
    args.output.print(&reply, || show::line(describe_autopilot(settings.as_ref())));
    Ok(())
}

impl Operator {
    async fn set_autopilot(
        &self,
        autopilot: Option<v1::Autopilot>,
    ) -> Result<v1::SetAutopilotResponse, CliError> {
        let request = v1::SetAutopilotRequest { autopilot };
        self.change("autopilot", async |mut leader| leader.set_autopilot(request.clone()).await).await
    }

    /// Transfers the lost node's entry in the autopilot's `may_vote` list, if it has one, to the new node.
    pub(super) async fn transfer_voter_eligibility(&self, lost: u64, new: u64) -> Result<(), CliError> {
        let Some(mut settings) = self.node.status().await?.autopilot else { return Ok(()) };
        settings.may_vote.retain(|eligible| eligible.node != new);
        let Some(eligible) = settings.may_vote.iter_mut().find(|eligible| eligible.node == lost) else {
            return Ok(());
        };
        eligible.node = new;
        self.set_autopilot(Some(settings)).await.map(drop)
    }
}
