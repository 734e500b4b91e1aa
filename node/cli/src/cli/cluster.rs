//! `gongji cluster`: forms a cluster and changes its members.

mod autopilot;
mod check;
mod init;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, RESPONSE_TIMEOUT, connect};
use crate::remote::status;
use crate::show::{self, Output};
use client::Client;
use client::trust::Purpose;
use proto::provinces::{NODE_IDS_PER_PROVINCE, node_label, province};
use proto::v1::cluster_client::ClusterClient;
use proto::v1::{self, Member, Reason};
use std::time::{Duration, Instant};
use tonic::transport::Channel;
use tonic::{Response, Status};

/// The longest time that a command waits for a learner to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The commands of `gongji cluster`.
#[derive(Debug, clap::Subcommand)]
pub enum ClusterCommand {
    /// Forms a cluster, or fills a restored one. Give a voter's address as --addr, and repeat it until all
    /// members are in
    Init {
        #[command(flatten)]
        nodes: Nodes,
        /// A voter: 32000001=10.0.0.1:7700,10.0.0.1:7701 (address for peers, address for clients); repeat it
        #[arg(long = "voter", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member, required = true)]
        voters: Vec<Member>,
        /// A learner; repeat it
        #[arg(long = "learner", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member)]
        learners: Vec<Member>,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Adds a node that holds the whole ledger but does not vote
    AddLearner {
        #[command(flatten)]
        nodes: Nodes,
        /// The node: 44000001=10.0.0.9:7700,10.0.0.9:7701
        #[arg(value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member)]
        member: Member,
        /// Wait until it has caught up, at most ten minutes
        #[arg(long)]
        wait: bool,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Replaces a node whose data is lost by a new node with another id
    Replace {
        #[command(flatten)]
        nodes: Nodes,
        /// The id of the node whose data is lost
        lost: u64,
        /// The new node: 32000002=10.0.0.1:7700,10.0.0.1:7701
        #[arg(value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member)]
        member: Member,
    },
    /// Changes the addresses of a member that has moved
    Move {
        #[command(flatten)]
        nodes: Nodes,
        /// The member and its new addresses: 32000001=10.0.9.1:7700,10.0.9.1:7701
        #[arg(value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member)]
        member: Member,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Turns a learner that has caught up into a voter
    Promote(NodeArgs),
    /// Turns a voter into a learner, which still has the whole ledger
    Demote(NodeArgs),
    /// Removes a learner from the cluster for good
    Remove(NodeArgs),
    /// Transfers leadership to another voter, for example before maintenance of the leader's machine
    HandOver {
        #[command(flatten)]
        nodes: Nodes,
        /// The id of the next leader [default: the most up-to-date voter]
        node: Option<u64>,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Lets the cluster replace absent voters, and return the lead to preferred nodes. Without options, shows
    /// the settings
    Autopilot(autopilot::AutopilotArgs),
    /// Checks that your nodes are members of the cluster at --addr, and prints the commands that are missing
    Check(check::CheckArgs),
    /// Writes a snapshot on the node at --addr
    Snapshot {
        #[command(flatten)]
        nodes: Nodes,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
}

#[derive(Debug, clap::Args)]
pub struct NodeArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The node id
    node: u64,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

/// Reads `32000001=10.0.0.1:7700,10.0.0.1:7701`.
pub fn member(text: &str) -> Result<Member, String> {
    let example = tr!("write it like 32000001=10.0.0.1:7700,10.0.0.1:7701");
    let (node, addresses) = text.split_once('=').ok_or(&example)?;
    let (peer, api) = addresses.split_once(',').ok_or(&example)?;
    let node: u64 =
        node.trim().parse().map_err(|_| tr!("{node:?} is not a node id; {shape}", node, example))?;
    if province(node / NODE_IDS_PER_PROVINCE).is_none() || node.is_multiple_of(NODE_IDS_PER_PROVINCE) {
        return Err(tr!("{node} is not a node id: province code x 1000000 + incarnation", node));
    }
    for address in [peer, api] {
        let is_address =
            |(host, port): &(&str, &str)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0);
        let Some((host, _)) = address.rsplit_once(':').filter(is_address) else {
            return Err(tr!("{address:?} is not an address; {shape}", address, example));
        };
        if host == "0.0.0.0" || host == "[::]" {
            return Err(tr!(
                "nobody can connect to {address}; give the address at which others reach the node",
                address
            ));
        }
    }
    Ok(Member { node, peer_address: peer.into(), api_address: api.into() })
}

pub async fn run(command: ClusterCommand) -> Result<Exit, CliError> {
    match command {
        ClusterCommand::Init { nodes, voters, learners, output } => {
            init::run(&nodes, &voters, &learners, output).await?
        }
        ClusterCommand::AddLearner { nodes, member, wait, output } => {
            let operator = Operator::connect(&nodes).await?;
            let added = member.node;
            let reply = operator.add_learner(&member).await?;
            if wait {
                operator.wait_for_catch_up(&member, reply.index).await?;
            }
            output.print(&reply, || {
                show::line(tr!("{} has been a learner since index {}", node_label(added), reply.index));
                show::next_step(tr!(
                    "gongji status --addr {}, and when its lag is small: gongji cluster promote {added}",
                    operator.node.address,
                    added
                ));
            });
        }
        ClusterCommand::Replace { nodes, lost, member } => replace(&nodes, lost, &member).await?,
        ClusterCommand::Move { nodes, member, output } => {
            let request = v1::MoveRequest { member: Some(member.clone()) };
            let moved = async |mut leader: ClusterClient<Channel>| leader.r#move(request.clone()).await;
            let reply = Operator::connect(&nodes).await?.change("move", moved).await?;
            output.print(&reply, || {
                show::line(tr!(
                    "{} is reached at {} and by clients at {} since index {}",
                    node_label(member.node),
                    member.peer_address,
                    member.api_address,
                    reply.index
                ));
            });
        }
        ClusterCommand::Promote(NodeArgs { nodes, node, output }) => {
            let reply = Operator::connect(&nodes).await?.promote(node).await?;
            let margin = reply.margin.as_ref().map(status::describe_margin).unwrap_or_default();
            output.print(&reply, || {
                show::line(tr!(
                    "{} has been a voter since index {}: {margin}",
                    node_label(node),
                    reply.index,
                    margin
                ));
            });
        }
        ClusterCommand::Demote(NodeArgs { nodes, node, output }) => {
            let operator = Operator::connect(&nodes).await?;
            let reply = operator.demote(node).await?;
            let margin = reply.margin.as_ref().map(status::describe_margin).unwrap_or_default();
            output.print(&reply, || {
                let voter = node_label(node);
                show::line(tr!(
                    "{} has not been a voter since index {}: {margin}",
                    voter,
                    reply.index,
                    margin
                ));
                let address = &operator.node.address;
                show::next_step(tr!("if it is to leave: gongji cluster remove {} --addr {}", node, address));
            });
        }
        ClusterCommand::Remove(NodeArgs { nodes, node, output }) => {
            let reply = Operator::connect(&nodes).await?.remove(node).await?;
            output.print(&reply, || {
                show::line(tr!("{} has not been a member since index {}", node_label(node), reply.index));
                show::next_step(tr!("stop it, and gongji cert revoke node/{}", node));
                show::line(tr!("a machine that takes its place joins as {}", node + 1));
            });
        }
        ClusterCommand::HandOver { nodes, node, output } => {
            let request = v1::HandOverRequest { node: node.unwrap_or(0) };
            let hand_over = async |mut leader: ClusterClient<Channel>| leader.hand_over(request).await;
            let reply = Operator::connect(&nodes).await?.change("hand-over", hand_over).await?;
            output.print(&reply, || show::line(tr!("{} leads", node_label(reply.leader))));
        }
        ClusterCommand::Check(args) => check::run(args).await?,
        ClusterCommand::Autopilot(args) => autopilot::run(args).await?,
        ClusterCommand::Snapshot { nodes, output } => {
            let node = connect(&nodes, Purpose::Operate).await?;
            let response = node.cluster().snapshot(v1::SnapshotRequest {}).await;
            let reply = response.map_err(node.call_error("snapshot"))?.into_inner();
            output.print(&reply, || {
                show::line(tr!(
                    "snapshot of {} up to index {}: {} bytes, digest {}",
                    node.address,
                    reply.index,
                    reply.bytes,
                    reply.digest.get(..8).unwrap_or(&reply.digest)
                ));
            });
        }
    }
    Ok(Exit::Done)
}

/// Adds the new node, makes it a voter if the lost one is, and removes the lost one. After an
/// interruption, the command continues with the first missing step.
async fn replace(nodes: &Nodes, lost: u64, member: &Member) -> Result<(), CliError> {
    let new = member.node;
    if lost == new {
        let next = tr!("start it with an empty data directory as node {}", lost + 1);
        return Err(CliError::usage(tr!("node {lost} cannot take its own place", lost)).next(next));
    }
    let operator = Operator::connect(nodes).await?;
    let members = operator.node.status().await?.nodes;
    let is_member = members.iter().any(|status| status.node == lost);
    if !is_member && members.iter().all(|status| status.node != new) {
        let text = tr!("node {lost} is not a member", lost);
        return Err(operator.node.call_error("replace")(proto::status::status(Reason::MemberUnknown, text)));
    }
    let added = operator.add_learner(member).await?;
    show::line(tr!("{} is a member and is catching up", node_label(new)));
    operator.wait_for_catch_up(member, added.index).await?;
    // The autopilot may have replaced the lost voter meanwhile, so read the members again.
    let members = operator.node.status().await?.nodes;
    if members.iter().any(|status| status.node == lost && status.voter) {
        operator.promote(new).await?;
        show::line(tr!("{} votes", node_label(new)));
        operator.demote(lost).await?;
    }
    if is_member {
        operator.transfer_voter_eligibility(lost, new).await?;
    }
    // The leader accepts an already removed id, but refuses a mistyped one.
    operator.remove(lost).await?;
    show::line(tr!("{} is no longer a member; its id is never used again", node_label(lost)));
    Ok(())
}

/// A connection to a node, and a client for changes of its cluster.
struct Operator {
    node: Connection,
    client: Client,
}

impl Operator {
    async fn connect(nodes: &Nodes) -> Result<Operator, CliError> {
        let node = connect(nodes, Purpose::Operate).await?;
        let single = Nodes { addresses: vec![node.address.clone()], certs: nodes.certs.clone() };
        let client = single.client()?.operating();
        Ok(Operator { node, client })
    }

    /// Asks the leader for a change. `step` is the name of the command.
    async fn change<T, F: Future<Output = Result<Response<T>, Status>>>(
        &self,
        step: &str,
        request: impl Fn(ClusterClient<Channel>) -> F,
    ) -> Result<T, CliError> {
        self.client.operate(request).await.map_err(self.node.call_error(step))
    }

    async fn add_learner(&self, member: &Member) -> Result<v1::AddLearnerResponse, CliError> {
        let request = v1::AddLearnerRequest { member: Some(member.clone()), wait: false };
        self.change("add-learner", async |mut leader| leader.add_learner(request.clone()).await).await
    }

    async fn promote(&self, node: u64) -> Result<v1::PromoteResponse, CliError> {
        self.change("promote", async |mut leader| leader.promote(v1::PromoteRequest { node }).await).await
    }

    async fn demote(&self, node: u64) -> Result<v1::DemoteResponse, CliError> {
        self.change("demote", async |mut leader| leader.demote(v1::DemoteRequest { node }).await).await
    }

    async fn remove(&self, node: u64) -> Result<v1::RemoveResponse, CliError> {
        self.change("remove", async |mut leader| leader.remove(v1::RemoveRequest { node }).await).await
    }

    /// Waits until a new member has applied a log index, even if the leader changes.
    async fn wait_for_catch_up(&self, member: &Member, index: u64) -> Result<(), CliError> {
        let node = member.node;
        let mut client = self.node.cluster();
        let call_error = self.node.call_error("add-learner --wait");
        let started = Instant::now();
        let mut last_response = Instant::now();
        while started.elapsed() < CATCH_UP_TIMEOUT {
            match client.status(v1::StatusRequest::default()).await {
                Ok(members) => {
                    last_response = Instant::now();
                    let members = members.into_inner().nodes.into_iter().find(|status| status.node == node);
                    if members.as_ref().is_some_and(|status| status.applied_index >= index) {
                        return Ok(());
                    }
                    // The queried node may not know the member yet. Adding it again is harmless, and fails if
                    // its id was removed.
                    if members.is_none() {
                        self.add_learner(member).await?;
                    }
                }
                Err(status) if last_response.elapsed() >= RESPONSE_TIMEOUT => return Err(call_error(status)),
                Err(_) => {}
            }
            tokio::time::sleep(CATCH_UP_POLL_INTERVAL).await;
        }
        let text = "the learner was added and is still catching up";
        Err(call_error(proto::status::status(Reason::LearnerBehind, text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_a_node_and_two_addresses() {
        let peer_address = "10.0.0.1:7700".into();
        let api_address = "10.0.0.1:7701".into();
        let right = Member { node: 32_000_001, peer_address, api_address };
        assert_eq!(member("32000001=10.0.0.1:7700,10.0.0.1:7701"), Ok(right));
        let nodes = ["32000001", "x=a:1,b:2", "32=a:1,b:2", "99000001=a:1,b:2", "32000000=a:1,b:2"];
        let addresses = ["32000001=a:1", "32000001=a,b:2", "32000001=0.0.0.0:1,b:2", "32000001=a:0,b:2"];
        for bad in nodes.into_iter().chain(addresses) {
            assert!(member(bad).is_err(), "{bad}");
        }
    }
}
