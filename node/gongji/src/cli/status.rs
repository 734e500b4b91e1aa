//! `gongji status`: shows the nodes of the cluster, the leader, and if all nodes have the same
//! state.

use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Nodes, reach};
use crate::remote::status::{exit, page};
use crate::show::{self, Output};
use client::trust::Purpose;
use proto::v1;

#[derive(Debug, clap::Args)]
pub struct StatusArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// Show only the status of the node that is asked
    #[arg(long)]
    local: bool,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub async fn run(args: StatusArgs) -> Result<Exit, CliError> {
    let node = reach(&args.nodes, Purpose::Operate).await?;
    let asked = node.cluster().status(v1::StatusRequest { local: args.local, ..Default::default() }).await;
    let status = asked.map_err(node.refused("status"))?.into_inner();
    // One node alone says nothing about the quorum.
    let shown = v1::StatusResponse { margin: status.margin.filter(|_| !args.local), ..status.clone() };
    args.output.print(&status, || show::line(page(&shown)));
    Ok(exit(&shown))
}
