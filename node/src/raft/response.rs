//! Checks the answers of other nodes, and reports their errors to openraft.

use super::message::AppendResponseBody;
use super::types::{self, TypeConfig, VoteBytes};
use openraft::errors::{NetworkError, RPCError, Unreachable};

pub(super) type RpcError = RPCError<TypeConfig>;

/// Reports that the peer cannot be reached. openraft waits a little before it tries again.
pub(super) fn unreachable(error: &(impl std::error::Error + 'static)) -> RpcError {
    RPCError::Unreachable(Unreachable::new(error))
}

/// Reports that the peer returned an error or an invalid response.
pub(super) fn failed(error: &(impl std::error::Error + 'static)) -> RpcError {
    RPCError::Network(NetworkError::new(error))
}

/// Refuses a term far above that of the request. It would be stored, and no higher one could follow.
pub(super) fn check_term(vote: VoteBytes, request_term: u64) -> Result<(), RpcError> {
    if types::is_plausible_term(vote.term, request_term) {
        return Ok(());
    }
    Err(failed(&types::invalid("an answer", format!("its term {} is far above {request_term}", vote.term))))
}

/// Decodes the response to an append request of this term.
pub(super) fn decode_append_response(body: &[u8], term: u64) -> Result<AppendResponseBody, RpcError> {
    let reply: AppendResponseBody =
        types::decode("an append's answer", body).map_err(|error| failed(&error))?;
    if let AppendResponseBody::HigherVote(vote) = &reply {
        check_term(*vote, term)?;
    }
    Ok(reply)
}
