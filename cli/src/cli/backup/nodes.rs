//! Chooses the node from which a backup is taken. The stale data of a node that is cut off must not count as a fresh backup.

use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Connection, Nodes, connect, connect_to_node, host_and_port};
use crate::show;
use client::trust::Purpose;
use proto::v1::{self, Role};

/// The most log entries that a node may lack to be asked first.
const MAX_LAG_ENTRIES: u64 = 1_000;

/// The result of a request to one of the nodes.
pub(super) struct NodeResult<T> {
    pub value: T,
    /// The result of the command. If no node reaches a leader, their data is saved all the same, but this is an error.
    pub freshness: Result<Exit, CliError>,
}

/// Tries one node after the other until the request succeeds. Nodes that are least important for payments come first.
pub(super) async fn try_each_node<T>(
    nodes: &Nodes,
    mut request: impl AsyncFnMut(&Connection) -> Result<T, CliError>,
) -> Result<NodeResult<T>, CliError> {
    let (node, status) = connect_to_fresh_node(nodes).await?;
    let mut last_error = None;
    for address in addresses_by_preference(&status, host_and_port(&node.address)) {
        let attempt = async {
            let address = node.address_like_own(&address);
            let connection = connect_to_node(&address, node.keyring.as_ref(), &Purpose::Operate).await?;
            request(&connection).await
        };
        let node_errors = [Exit::Unreachable, Exit::NotFound, Exit::NotAllowed].map(Exit::code);
        match attempt.await {
            Err(error) if node_errors.contains(&error.exit) => {
                show::warning(&error.what);
                last_error = Some(error);
            }
            // The other nodes would return the same error.
            result => return Ok(NodeResult { value: result?, freshness: check_fresh(&status) }),
        }
    }
    Err(last_error.unwrap_or_else(|| {
        CliError::new(Exit::Unreachable, tr!("no node can be asked")).next("gongji status")
    }))
}

/// The addresses to try, in order: learners, followers, the leader, nodes that lag, and last the `connected` node if
/// the list lacks it.
fn addresses_by_preference(status: &v1::StatusResponse, connected: &str) -> Vec<String> {
    let mut candidates = Vec::new();
    for node in &status.nodes {
        let rank = match node.role() {
            _ if node.lag > MAX_LAG_ENTRIES => 3,
            Role::Learner => 0,
            Role::Follower | Role::Candidate => 1,
            Role::Leader => 2,
            Role::Unspecified | Role::Down | Role::Unreachable => continue,
        };
        if let Some(member) = &node.member
            && !member.api_address.is_empty()
        {
            candidates.push((rank, node.node, member.api_address.clone()));
        }
    }
    candidates.sort();

    let mut addresses: Vec<String> = candidates.into_iter().map(|(_, _, address)| address).collect();
    if !addresses.iter().any(|address| address == connected) {
        addresses.push(connected.to_owned());
    }
    addresses
}

/// The first node that reaches a leader with a quorum, with its list of the nodes. If there is none, the first that answers.
async fn connect_to_fresh_node(nodes: &Nodes) -> Result<(Connection, v1::StatusResponse), CliError> {
    let first = connect(nodes, Purpose::Operate).await?;
    let status = first.status().await?;
    if check_fresh(&status).is_err() {
        for address in nodes.addresses.iter().filter(|address| **address != first.address) {
            if let Ok(other) = connect_to_node(address, first.keyring.as_ref(), &Purpose::Operate).await
                && let Ok(status) = other.status().await
                && check_fresh(&status).is_ok()
            {
                return Ok((other, status));
            }
        }
    }
    Ok((first, status))
}

/// Fails unless the nodes in this list have a leader and a quorum.
fn check_fresh(status: &v1::StatusResponse) -> Result<Exit, CliError> {
    let has_quorum = status.margin.is_some_and(|margin| margin.spare >= 0);
    if has_quorum && status.nodes.iter().any(|node| node.role() == Role::Leader) {
        return Ok(Exit::Done);
    }
    let message = tr!("no node reaches a leader, so the backups may lack the newest entries");
    Err(CliError::new(Exit::Unreachable, message).next("gongji status"))
}
