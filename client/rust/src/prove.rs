//! Requests proofs of decisions, and of the ledger's history.

use crate::connect::Client;
use crate::error::Error;
use crate::proof::{Continuation, Proof, Unreadable};
use crate::retry::RetryError;
use crate::unary::MAX_RESPONSE_BYTES;
use proto::v1 as pb;
use std::str::FromStr;
use tokio::time::Instant;
use tonic::Status;

impl Client {
    /// Gets the proof of the decision with the offset `place` in the log entry `index`. [`Proof::verify`]
    /// checks it without any node, and its text can be saved as a file for others.
    ///
    /// # Errors
    /// This client may not see the decision, there is none, or too few nodes sign it in time.
    pub async fn prove(&self, index: u64, place: u32) -> Result<Proof, Error> {
        let deadline = Instant::now() + self.settings.deadline;
        let request = pb::ProveRequest { index, place };
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let ledger = pb::ledger_client::LedgerClient::new(channel);
            let mut ledger = ledger.max_decoding_message_size(MAX_RESPONSE_BYTES);
            parse_proof(&ledger.prove(self.request(request, timeout)).await?.into_inner().proof)
        });
        attempts.await.map_err(RetryError::into_error)
    }

    /// Gets the newest head of the ledger's history, with the proof that it continues an earlier one with
    /// `since` log entries. Without an earlier head, pass 0: every head continues the empty tree.
    /// [`Continuation::verify`] checks it.
    ///
    /// # Errors
    /// There is no such earlier head, or too few nodes sign in time.
    pub async fn head(&self, since: u64) -> Result<Continuation, Error> {
        let deadline = Instant::now() + self.settings.deadline;
        let request = pb::GetHeadRequest { since };
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let mut ledger = pb::ledger_client::LedgerClient::new(channel);
            parse_proof(&ledger.get_head(self.request(request, timeout)).await?.into_inner().head)
        });
        attempts.await.map_err(RetryError::into_error)
    }
}

fn parse_proof<T: FromStr<Err = Unreadable>>(text: &str) -> Result<T, Status> {
    text.parse().map_err(|error| Status::unknown(format!("the node's proof cannot be read: {error}")))
}
