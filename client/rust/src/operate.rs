//! Changes the members of a cluster.

use crate::connect::Client;
use crate::error::Error;
use proto::status;
use proto::v1::Reason;
use proto::v1::cluster_client::ClusterClient;
use std::time::Duration;
use tokio::time::timeout;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// The maximum number of nodes that are tried, following their redirects. Leadership may change meanwhile.
const MAX_ATTEMPTS: usize = 4;

/// The timeout for one node's response. A change waits for a majority of the voters.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);

impl Client {
    /// Asks the leader to change the cluster, with the certificate of an operator. Other nodes
    /// refuse and name the leader. Then `ask` is called again with a client for the leader.
    ///
    /// # Errors
    /// The last node's answer.
    pub async fn operate<T, F>(&self, ask: impl Fn(ClusterClient<Channel>) -> F) -> Result<T, Status>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let mut channel = self.operating().channel();
        for attempt in 1.. {
            let timed_out = |_| {
                Err(Status::deadline_exceeded(
                    "the change may still be made: check the status of the cluster",
                ))
            };
            let response =
                timeout(CHANGE_TIMEOUT, ask(ClusterClient::new(channel))).await.unwrap_or_else(timed_out);
            let leader = match &response {
                Err(status)
                    if status::reason_of(status) == Some(Reason::AskLeader) && attempt < MAX_ATTEMPTS =>
                {
                    status::metadata_of(status, "leader")
                }
                _ => None,
            };
            let Some(leader) = leader else { return response.map(Response::into_inner) };
            let at_leader =
                self.for_node(&leader).map_err(|error: Error| Status::unavailable(error.to_string()))?;
            channel = at_leader.operating().channel();
        }
        unreachable!("the loop returns the last answer")
    }
}
