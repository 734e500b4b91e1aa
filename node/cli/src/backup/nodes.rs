//! Chooses the node from which a backup is taken. The stale data of a node that is cut off must not count as
//! a fresh backup.

use crate::backup::Error;
use crate::connect::{Connection, Nodes, connect, connect_to_node, host_and_port};
use crate::show;
use client::trust::{Name, Purpose};
use futures::{Stream, TryStreamExt};
use program::{CliError, Exit};
use proto::v1::{self, Role};
use std::time::{Duration, Instant};
use tokio::time::timeout;
use tonic::Status;

/// A node that lags by more log entries than this is tried after the others.
const MAX_LAG_ENTRIES: u64 = 1_000;
/// The time that a node gets to apply what the leader has applied.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait for a message during a backup. While a node writes a snapshot, it sends one every second.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a request to one of the nodes.
pub(crate) struct NodeResult<T> {
    pub value: T,
    /// The leader's log index before the request. An error if no node has reached it: the data is still
    /// saved, but may be stale.
    pub freshness: Result<u64, Error>,
}

/// Tries one node after the other until the request succeeds. Nodes that are least important for payments
/// come first.
pub(crate) async fn try_each_node<T>(
    nodes: &Nodes,
    mut request: impl AsyncFnMut(&Connection) -> Result<T, Error>,
) -> Result<NodeResult<T>, Error> {
    let (node, status) = connect_to_fresh_node(nodes).await?;
    let mut last_error = None;
    let addresses = addresses_by_preference(
        &status,
        &node.server_info("backup").await.map_err(Error::Node)?,
        host_and_port(&node.address),
    );
    for address in &addresses {
        let attempt = async {
            let is_last = addresses.last() == Some(address);
            let address = node.with_same_scheme(address);
            let connection = connect_to_node(&address, node.keyring.as_ref(), &Purpose::Operate)
                .await
                .map_err(Error::Node)?;
            let freshness = match leader_applied_index(&status) {
                Ok(index) if is_last => wait_for_index(&connection, index).await,
                Ok(index) => Ok(wait_for_index(&connection, index).await?),
                Err(error) => Err(error),
            };
            Ok::<_, Error>(NodeResult { value: request(&connection).await?, freshness })
        };
        match attempt.await {
            Err(error @ (Error::Node(_) | Error::LogCompacted(_) | Error::OtherHistory(_))) => {
                show::warning(error.summary());
                last_error = Some(error);
            }
            // The other nodes would return the same error.
            result => return result,
        }
    }
    Err(last_error.unwrap_or_else(|| {
        Error::Node(CliError::new(Exit::Unreachable, tr!("no node can be asked")).next("gongji status"))
    }))
}

/// The next message of a stream from a node.
pub(crate) async fn next_message<T>(
    stream: &mut (impl Stream<Item = Result<T, Status>> + Unpin),
    node: &Connection,
) -> Result<Option<T>, Error> {
    let next = timeout(IDLE_TIMEOUT, stream.try_next()).await.map_err(|_| Error::no_answer(node))?;
    next.map_err(|status| Error::from_status(&status, node))
}

async fn wait_for_index(node: &Connection, index: u64) -> Result<u64, Error> {
    let started = Instant::now();
    while node.server_info("backup").await.map_err(Error::Node)?.applied_index < index {
        if started.elapsed() > CATCH_UP_TIMEOUT {
            let message = tr!("the node at {address} lacks the newest entries", node.address);
            return Err(Error::Node(CliError::new(Exit::Unreachable, message).next("gongji status")));
        }
        tokio::time::sleep(CATCH_UP_TIMEOUT / 100).await;
    }
    Ok(index)
}

/// True if the caller's certificate lets it take backups from a node.
fn may_operate(info: &v1::ServerInfoResponse, node: u64) -> bool {
    let covers = |name: &String| match name.parse() {
        Ok(Name::Operator { province: Some(own), .. }) => {
            u64::from(own) == node / proto::provinces::NODE_IDS_PER_PROVINCE
        }
        _ => true,
    };
    info.names.is_empty() || info.names.iter().any(covers)
}

/// The addresses to try, in order: learners, followers, the leader, nodes that lag, and last the `connected`
/// node if the list lacks it.
fn addresses_by_preference(
    status: &v1::StatusResponse,
    info: &v1::ServerInfoResponse,
    connected: &str,
) -> Vec<String> {
    let mut candidates = Vec::new();
    for node in status.nodes.iter().filter(|node| may_operate(info, node.node)) {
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
    // If the caller may operate no node, try the connected one anyway, because its refusal explains the
    // problem.
    let has_own_node = status.nodes.iter().any(|node| may_operate(info, node.node));
    if (!has_own_node || may_operate(info, info.node))
        && !addresses.iter().any(|address| address == connected)
    {
        addresses.push(connected.to_owned());
    }
    addresses
}

/// The first node that reaches a leader with a quorum, with its list of the nodes. If there is none, the
/// first that answers.
async fn connect_to_fresh_node(nodes: &Nodes) -> Result<(Connection, v1::StatusResponse), Error> {
    let first = connect(nodes, Purpose::Operate).await?;
    let status = first.status().await?;
    if leader_applied_index(&status).is_err() {
        for address in nodes.addresses.iter().filter(|address| **address != first.address) {
            if let Ok(other) = connect_to_node(address, first.keyring.as_ref(), &Purpose::Operate).await
                && let Ok(status) = other.status().await
                && leader_applied_index(&status).is_ok()
            {
                return Ok((other, status));
            }
        }
    }
    Ok((first, status))
}

/// The last index that the leader has applied. Fails unless the nodes in this list have a leader and a
/// quorum.
fn leader_applied_index(status: &v1::StatusResponse) -> Result<u64, Error> {
    let has_quorum = status.margin.is_some_and(|margin| margin.spare >= 0);
    let leaders = status.nodes.iter().filter(|node| has_quorum && node.role() == Role::Leader);
    if let Some(index) = leaders.map(|leader| leader.applied_index).max() {
        return Ok(index);
    }
    let message = tr!("no node reaches a leader, so the backups may lack the newest entries");
    Err(Error::Node(CliError::new(Exit::Unreachable, message).next("gongji status")))
}
