//! `gongji status`: shows the nodes of the cluster, the leader, and if all nodes have the same state.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect, starting_nodes_status};
use crate::remote::status::{exit, render};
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
    let status = match connect(&args.nodes, Purpose::Operate).await {
        Ok(node) => {
            let response =
                node.cluster().status(v1::StatusRequest { local: args.local, ..Default::default() }).await;
            response.map_err(node.call_error("status"))?.into_inner()
        }
        Err(error) => starting_nodes_status(&args.nodes).await.ok_or(error)?,
    };
    // One node's status cannot show the quorum.
    let shown = v1::StatusResponse { margin: status.margin.filter(|_| !args.local), ..status.clone() };
    args.output.print(&status, || show::line(render(&shown)));
    Ok(exit(&shown))
}
