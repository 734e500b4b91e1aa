//! The public keys with which the nodes sign the ledger's history.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, RESPONSE_TIMEOUT, connect, connect_to_node, host_and_port, status_error};
use client::proof::{WitnessKey, WitnessPolicy};
use client::trust::{NodeConnector, Purpose};
use proto::v1::{self, cluster_client::ClusterClient};
use tonic::transport::Endpoint;

/// Asks every node for its public key. A node cannot answer for another one, because its certificate is
/// checked.
///
/// # Errors
/// A node does not answer. A list without its key would let too few provinces prove something.
pub async fn policy(nodes: &Nodes) -> Result<String, CliError> {
    let first = connect(nodes, Purpose::Read).await?;
    let mut keys: Vec<WitnessKey> = Vec::new();
    for member in first.status().await?.nodes.into_iter().filter_map(|node| node.member) {
        let address = first.with_same_scheme(&member.api_address);
        // This first connection gives a precise error. The second one also checks the node's id in its
        // certificate.
        let connection = connect_to_node(&address, first.keyring.as_ref(), &Purpose::Read).await?;
        let channel = match &first.keyring {
            None => connection.channel,
            Some(keyring) => {
                let address = host_and_port(&address);
                let endpoint = Endpoint::from_shared(format!("http://{address}"));
                let endpoint =
                    endpoint.map_err(|error| CliError::usage(error.to_string()))?.timeout(RESPONSE_TIMEOUT);
                let connector = NodeConnector::new(keyring, &Purpose::Read, address, Some(member.node));
                endpoint.connect_with_connector_lazy(connector)
            }
        };
        let response = ClusterClient::new(channel).server_info(v1::ServerInfoRequest {}).await;
        let key = response
            .map_err(|status| status_error(&status, &address, "server-info"))?
            .into_inner()
            .witness_key;
        let key = key.parse().ok().filter(|key: &WitnessKey| key.node() == Some(member.node));
        keys.push(key.ok_or_else(|| {
            CliError::new(Exit::Unreachable, tr!("node {} has no key yet", member.node))
                .next(tr!("try again in a minute"))
        })?);
    }
    Ok(WitnessPolicy::of_nodes(&keys))
}
