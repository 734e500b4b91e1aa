//! Waits for the responses of peers, validates them, and converts errors for openraft.

use crate::raft::message::AppendResponseBody;
use crate::raft::types::{self, TypeConfig, VoteBytes};
use openraft::errors::{NetworkError, RPCError, Unreachable};
use std::time::Duration;

pub(super) type RpcError = RPCError<TypeConfig>;

/// Reports that the peer cannot be reached. openraft backs off before it retries.
pub(super) fn unreachable_error(error: &(impl std::error::Error + 'static)) -> RpcError {
    RPCError::Unreachable(Unreachable::new(error))
}

/// Reports that the peer returned an error or an invalid response.
pub(super) fn peer_failed_error(error: &(impl std::error::Error + 'static)) -> RpcError {
    RPCError::Network(NetworkError::new(error))
}

/// Waits for the response to a call.
pub(super) async fn await_response<T>(
    timeout: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, tonic::Status>>,
) -> Result<T, RpcError> {
    match tokio::time::timeout(timeout, call).await {
        Ok(Ok(response)) => Ok(response.into_inner()),
        Ok(Err(status)) => Err(unreachable_error(&status)),
        Err(elapsed) => Err(unreachable_error(&elapsed)),
    }
}

/// Refuses a term far above that of the request. It would be stored, and no higher one could follow.
pub(super) fn check_term(vote: VoteBytes, request_term: u64) -> Result<(), RpcError> {
    if types::is_plausible_term(vote.term, request_term) {
        return Ok(());
    }
    Err(peer_failed_error(&types::invalid(
        "an answer",
        format!("its term {} is far above {request_term}", vote.term),
    )))
}

/// Decodes the response to an append request of this term.
pub(super) fn decode_append_response(body: &[u8], term: u64) -> Result<AppendResponseBody, RpcError> {
    let reply: AppendResponseBody =
        types::decode("an append's answer", body).map_err(|error| peer_failed_error(&error))?;
    if let AppendResponseBody::HigherVote(vote) = &reply {
        check_term(*vote, term)?;
    }
    Ok(reply)
}
