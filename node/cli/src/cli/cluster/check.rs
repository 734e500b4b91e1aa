//! `gongji cluster check`: verifies that the given nodes are members of a cluster, and prints the commands
//! still needed to make them so.

use super::member;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect, connect_to_node};
use crate::show;
use client::trust::Purpose;
use futures::future::join_all;
use proto::provinces::NODE_IDS_PER_PROVINCE;
use proto::v1::{Member, NodeStatus, Role, ServerInfoResponse, StatusResponse};

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("intended").required(true).multiple(true)))]
pub struct CheckArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// A node that must vote; repeat it
    #[arg(long = "voter", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member, group = "intended")]
    voters: Vec<Member>,
    /// A node that must not vote; repeat it
    #[arg(long = "learner", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member, group = "intended")]
    learners: Vec<Member>,
    /// A node that may have either role; repeat it
    #[arg(long = "member", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member, group = "intended")]
    members: Vec<Member>,
}

/// A member and its intended role.
struct IntendedMember {
    member: Member,
    is_voter: Option<bool>,
}

pub(super) async fn run(args: CheckArgs) -> Result<(), CliError> {
    let by_role = [(args.voters, Some(true)), (args.learners, Some(false)), (args.members, None)];
    let intended: Vec<IntendedMember> = by_role
        .into_iter()
        .flat_map(|(members, is_voter)| {
            members.into_iter().map(move |member| IntendedMember { member, is_voter })
        })
        .collect();
    let first = connect(&args.nodes, Purpose::Operate).await?;
    let cluster = first.server_info("check").await?.cluster;
    if cluster.is_empty() {
        return Err(CliError::new(Exit::NotFound, tr!("no node at these addresses is in a cluster"))
            .next("gongji status"));
    }
    let known = join_all(args.nodes.addresses.iter().map(|address| fetch_server_info(&first, address))).await;
    let mut nodes: Vec<_> = known.into_iter().flatten().collect();
    for IntendedMember { member, .. } in &intended {
        let (node, info) = fetch_server_info(&first, &first.with_same_scheme(&member.api_address)).await?;
        if info.node != member.node {
            let message = tr!(
                "node {found} answers at {address}, and not {node}",
                info.node,
                node.address,
                member.node
            );
            return Err(CliError::new(Exit::WrongCluster, message).next("gongji status"));
        }
        nodes.push((node, info));
    }
    nodes.retain(|(_, info)| !info.cluster.is_empty());
    if let Some((_, other)) = nodes.iter().find(|(_, info)| info.cluster != cluster) {
        let message = tr!(
            "node {node} is in cluster {other}, but {address} is in cluster {cluster}",
            other.node,
            other.cluster,
            first.address,
            cluster
        );
        return Err(CliError::new(Exit::WrongCluster, message)
            .next(tr!("check the addresses; after a restore, stop the node that is in the old cluster, and run gongji rejoin for it")));
    }

    let status = current_status(&nodes).await?;
    let is_member = |node| status.nodes.iter().any(|member| member.node == node);
    let is_removed =
        |node| !is_member(node) && nodes.iter().any(|(_, info)| info.node == node && info.applied_index > 0);
    if let Some(IntendedMember { member, .. }) = intended.iter().find(|one| is_removed(one.member.node)) {
        return Err(CliError::new(Exit::WrongCluster, tr!("node {lost} is not a member", member.node))
            .next(tr!("start it with an empty data directory as node {}", member.node + 1)));
    }
    let commands = missing_commands(&status, &intended);
    if !commands.is_empty() {
        commands
            .iter()
            .for_each(|command| show::line(format!("gongji cluster {command} --addr {}", first.address)));
        return Err(CliError::new(Exit::Differs, tr!("the members are not as intended"))
            .next(tr!("the national operator runs these commands; a replaced node can never come back")));
    }
    let is_ours = |node: &&NodeStatus| intended.iter().any(|one| one.member.node == node.node);
    if let Some(silent) = status.nodes.iter().filter(is_ours).find(|node| node.role() == Role::Unreachable) {
        let message = tr!("node {node} is a member, but the cluster does not reach it", silent.node);
        return Err(CliError::new(Exit::Unreachable, message).because(&silent.trouble).next("gongji status"));
    }
    show::line(tr!("all nodes are members of cluster {cluster}, as intended", cluster));
    Ok(())
}

async fn fetch_server_info(
    like: &Connection,
    address: &str,
) -> Result<(Connection, ServerInfoResponse), CliError> {
    let node = connect_to_node(address, like.keyring.as_ref(), &Purpose::Operate).await?;
    let info = node.server_info("check").await?;
    Ok((node, info))
}

/// The members by a node that follows a leader.
async fn current_status(nodes: &[(Connection, ServerInfoResponse)]) -> Result<StatusResponse, CliError> {
    let mut error = CliError::new(Exit::Unreachable, tr!("no leader")).next("gongji status");
    for (node, _) in nodes {
        match node.status().await {
            Ok(status) if status.nodes.iter().any(|node| node.role() == Role::Leader) => return Ok(status),
            Ok(_) => {}
            Err(cause) => error = cause,
        }
    }
    Err(error)
}

/// The arguments of `gongji cluster` that make the members as intended.
fn missing_commands(status: &StatusResponse, intended: &[IntendedMember]) -> Vec<String> {
    let is_listed = |node: &NodeStatus| intended.iter().any(|one| one.member.node == node.node);
    let mut dead: Vec<&NodeStatus> =
        status.nodes.iter().filter(|node| node.role() == Role::Unreachable && !is_listed(node)).collect();
    let mut commands = Vec::new();
    for IntendedMember { member, is_voter } in intended {
        let id = member.node;
        let argument = format!("{id}={},{}", member.peer_address, member.api_address);
        let present = status.nodes.iter().find(|node| node.node == id);
        let shares_address = |old: &NodeStatus, new: &Member| {
            old.member.as_ref().is_some_and(|old| old.peer_address == new.peer_address)
        };
        let is_orphan = |old: &NodeStatus| {
            old.node / NODE_IDS_PER_PROVINCE == id / NODE_IDS_PER_PROVINCE
                && intended.iter().all(|one| !shares_address(old, &one.member))
                && present.is_none_or(|new| old.voter && !new.voter && old.node < id)
        };
        let predecessor = dead
            .iter()
            .position(|old| shares_address(old, member))
            .or_else(|| dead.iter().position(|old| is_orphan(old)));
        if let Some(position) = predecessor {
            commands.push(format!("replace {} {argument}", dead.remove(position).node));
            continue;
        }

        match present {
            None => commands.push(format!("add-learner --wait {argument}")),
            Some(node) if node.role() == Role::Unreachable && !shares_address(node, member) => {
                commands.push(format!("move {argument}"))
            }
            Some(_) => {}
        }
        let is_piloted =
            status.autopilot.iter().flat_map(|autopilot| &autopilot.may_vote).any(|node| node.node == id);
        match (present.is_some_and(|node| node.voter), is_voter.filter(|_| !is_piloted)) {
            (false, Some(true)) => commands.push(format!("promote {id}")),
            (true, Some(false)) => commands.push(format!("demote {id}")),
            _ => {}
        }
    }
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_difference_has_its_command() {
        let node = |text: &str, role: Role, voter| {
            let member = member(text).expect("a member");
            NodeStatus {
                node: member.node,
                member: Some(member),
                role: role.into(),
                voter,
                ..Default::default()
            }
        };
        let nodes = vec![
            node("11000001=a:1,a:2", Role::Leader, true),
            node("32000001=b:1,b:2", Role::Learner, false),
            node("41000001=c:1,c:2", Role::Unreachable, true),
            node("44000001=d:1,d:2", Role::Unreachable, false),
            node("44000002=d:1,d:2", Role::Follower, true),
        ];
        let status = StatusResponse { nodes, ..Default::default() };
        for (text, is_voter, expected) in [
            ("11000001=a:1,a:2", None, ""),
            ("11000001=a:1,a:2", Some(false), "demote 11000001"),
            ("32000001=b:1,b:2", Some(true), "promote 32000001"),
            ("32000002=e:1,e:2", Some(true), "add-learner --wait 32000002=e:1,e:2; promote 32000002"),
            ("41000001=e:1,e:2", None, "move 41000001=e:1,e:2"),
            ("41000002=c:1,c:2", None, "replace 41000001 41000002=c:1,c:2"),
            ("41000002=e:1,e:2", None, "replace 41000001 41000002=e:1,e:2"),
            ("44000002=d:1,d:2", Some(true), "replace 44000001 44000002=d:1,d:2"),
        ] {
            let intended = [IntendedMember { member: member(text).expect("a member"), is_voter }];
            assert_eq!(missing_commands(&status, &intended).join("; "), expected);
        }
    }
}
