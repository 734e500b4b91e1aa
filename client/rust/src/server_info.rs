//! What the nodes say about themselves and their clusters.

use crate::connect::Client;
use crate::endpoints::succession::SERVER_INFO_PATH;
use crate::error::Error;
use crate::retry::RetryError;
use crate::unary::unary;
use proto::v1 as pb;
use tokio::time::Instant;

impl Client {
    /// Those of the addresses whose nodes belong to a cluster that a restore has replaced. The client sends
    /// them nothing.
    pub async fn replaced_addresses(&self) -> Vec<String> {
        self.nodes.succession.replaced_addresses().await
    }

    /// The address of an original cluster that is still running, although another address has a restored copy
    /// of it. Either may be the real one, so the client uses neither.
    pub async fn rival_address(&self) -> Option<String> {
        self.nodes.succession.rival_address().await
    }

    /// Asks the node that this client uses about itself and its cluster.
    pub async fn server_info(&self) -> Result<pb::ServerInfoResponse, Error> {
        let deadline = Instant::now() + self.settings.deadline;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            unary(channel, SERVER_INFO_PATH, self.request(pb::ServerInfoRequest {}, timeout)).await
        });
        attempts.await.map_err(RetryError::into_error)
    }
}
