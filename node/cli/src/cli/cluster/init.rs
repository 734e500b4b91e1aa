//! `gongji cluster init`: forms a cluster, and adds the members that it lacks. It goes on where an earlier
//! run has ended.

use super::Operator;
use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::show::{self, Output};
use node::offline::backup::Restore;
use proto::provinces::node_label;
use proto::v1::{self, Member, Reason};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tonic::{Code, Status};

/// The time for which a change is tried again while the cluster has no leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

pub(super) async fn run(
    nodes: &Nodes,
    voters: &[Member],
    learners: &[Member],
    output: Output,
) -> Result<(), CliError> {
    let operator = Operator::connect(nodes).await?;
    let (reply, voting) = form_cluster(&operator, voters).await?;
    let mut missing = Vec::new();
    for member in voters.iter().chain(learners).filter(|member| !voting.contains(&member.node)) {
        if let Err(error) = add(&operator, member, voters.contains(member)).await {
            missing.push((member.node, error));
        }
    }
    if let Some((_, first)) = missing.first() {
        let members = voters.len() + learners.len();
        let mut error =
            CliError::new(Exit::Differs, tr!("{} of {} members are not in yet", missing.len(), members))
                .next(tr!("start these nodes, after gongji rejoin if the cluster was restored, and run the same command again"));
        error.exit = first.exit;
        error.why.extend(
            missing.iter().map(|(node, error)| format!("{}: {}", node_label(*node), error.summary())),
        );
        return Err(error);
    }
    output.print(&reply, || {
        show::line(tr!(
            "cluster {} is formed: {} voters, {} learners",
            reply.cluster,
            voters.len(),
            learners.len()
        ));
        show::next_step(format!("gongji status --addr {}", operator.node.address));
    });
    Ok(())
}

/// Forms the cluster, unless it has these voters already, or is a restored cluster with some of them. Returns
/// the response and the ids of the current voters.
async fn form_cluster(
    operator: &Operator,
    voters: &[Member],
) -> Result<(v1::InitResponse, BTreeSet<u64>), CliError> {
    let wanted: BTreeSet<u64> = voters.iter().map(|member| member.node).collect();
    let request = v1::InitRequest { voters: voters.to_vec(), ..Default::default() };
    let refusal = match operator.node.cluster().init(request).await {
        Ok(reply) => return Ok((reply.into_inner(), wanted)),
        Err(refusal) => refusal,
    };
    if proto::status::reason_of(&refusal) == Some(Reason::AlreadyFormed) {
        let status = operator.node.status().await?;
        let voting: BTreeSet<u64> =
            status.nodes.iter().filter(|node| node.voter).map(|node| node.node).collect();
        let is_restored = Restore::of(&status.cluster).is_some();
        if voting == wanted || is_restored && !voting.is_empty() && voting.is_subset(&wanted) {
            return Ok((v1::InitResponse { cluster: status.cluster, genesis_index: 0 }, voting));
        }
    }
    Err(operator.node.call_error("init")(refusal))
}

/// Adds a node unless it is a member, and promotes it if it is to vote.
async fn add(operator: &Operator, member: &Member, is_voter: bool) -> Result<(), CliError> {
    let client = &operator.client;
    let request = v1::AddLearnerRequest { member: Some(member.clone()), wait: false };
    let add = async || client.operate(async |mut leader| leader.add_learner(request.clone()).await).await;
    let added = retry_transient(add).await.map_err(operator.node.call_error("add-learner"))?;
    if is_voter {
        operator.wait_for_catch_up(member, added.index).await?;
        let request = v1::PromoteRequest { node: member.node };
        let promote = async || client.operate(async |mut leader| leader.promote(request).await).await;
        retry_transient(promote).await.map_err(operator.node.call_error("promote"))?;
    }
    Ok(())
}

/// Repeats a change while the cluster elects a leader, or the node that is asked restarts.
async fn retry_transient<T>(change: impl AsyncFn() -> Result<T, Status>) -> Result<T, Status> {
    let passes = |status: &Status| match proto::status::reason_of(status) {
        Some(reason) => matches!(
            reason,
            Reason::NoLeader
                | Reason::AskLeader
                | Reason::MembershipChanging
                | Reason::LearnerBehind
                | Reason::NodeStarting
        ),
        None => matches!(
            status.code(),
            Code::Unavailable | Code::Unknown | Code::Cancelled | Code::DeadlineExceeded
        ),
    };
    let started = Instant::now();
    loop {
        match change().await {
            Err(status) if passes(&status) && started.elapsed() < LEADER_TIMEOUT => {
                tokio::time::sleep(RETRY_INTERVAL).await
            }
            result => return result,
        }
    }
}
