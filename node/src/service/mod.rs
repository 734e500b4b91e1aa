//! The gRPC services of a node.
//!
//! A node has a port for clients and one for other nodes. Each service belongs to one of them:
//!
//! ```text
//! port for clients   Ledger    submit transactions, ask for receipts, watch what is decided
//!                    Query     read the ledger
//!                    Cluster   for operators: form the cluster, change its members, take backups
//! port for nodes     Peer      Raft's messages, forwarded transactions, snapshots
//! ```
//!
//! A service decides nothing about the ledger. It translates between a client and the parts of the
//! node that do the work. A payment shows the steps of a call:
//!
//! 1. `listener` has accepted the connection, and has checked that the holder of its certificate may
//!    call this method at all.
//! 2. [`ledger`] passes the message to `submit`, which converts it with [`wire`]. A malformed one
//!    is refused here.
//! 3. `authorization` checks that the sender speaks for the caller in the transaction. A hospital cannot
//!    send payments of another one.
//! 4. [`crate::propose`] brings the transaction into the log, and returns the answer of the ledger.
//! 5. The answer is converted back. A refusal by a rule is an answer too, not an error.
//!
//! A query first waits until this node's state is fresh enough for the client: see [`crate::read`].
//! Then it reads through a `Reader`, which no entry can change meanwhile. Records that the client may
//! not see are reported as missing, so that nobody can find out if they exist.
//!
//! # Authorization
//!
//! `crate::trust::identity` has the permissions of each certificate for each method. `authorization` decides
//! for which callers a sender may act, and which records it may read.
//!
//! # Overload
//!
//! A node that is overloaded refuses work with `Reason::Overloaded`, and does not queue it without bound.
//! Admission control has three stages:
//!
//! 1. `listener` limits connections, open calls and buffered bytes, with a fair share for each client and
//!    each group of clients. `long_answer` does the same for streams, and ends those that are not read.
//! 2. `submit` applies the rate limit of institutions, and limits the undecided transactions of each client.
//! 3. [`crate::propose`] has a bounded queue for each lane. If it is full, `submit` sheds the message and
//!    tells the client when to retry. The SDK turns that into backpressure on its callers.
//!
//! # Errors
//!
//! Errors have reasons from the catalogue in `proto/gongji/v1/reason.proto`. The most important
//! difference is between "not done" and "unknown". A client may repeat a call that was not done as a
//! new one. After an unknown outcome, it must send the same request id again. [`deadline`] makes sure
//! that a call that ends late counts as unknown.
//!
//! # Where to read on
//!
//! * [`ledger`], [`query`], [`cluster`] and [`peer`] have one service each. Start with [`ledger`].
//! * `cluster/members`, `node_status`, `metrics`, `backup` and `audit` do the work of operators' calls.
//! * `watch` sends decisions to their callers, and `feed` sends events to their parties. Each is a
//!   `subscription` to the journal.
//! * `peer/serve_snapshot` serves snapshots and their parts to peers. `peer/receive_snapshot` and
//!   `peer/fetch_parts` are the receiving side.
//! * `prove` proves decisions with signatures of the other nodes.
//! * `starting` answers at all ports while the node starts.
//! * `serve` puts the services behind the two ports. `rest` also answers HTTP requests with them.

mod activation;
mod audit;
mod authorization;
mod backup;
pub mod cluster;
pub mod deadline;
mod disk_space;
mod feed;
pub mod ledger;
mod long_answer;
pub(crate) mod metrics;
pub(crate) mod node_status;
pub mod peer;
mod prove;
pub mod query;
mod redaction;
pub(crate) mod rest;
mod revocations;
mod sender;
pub(crate) mod serve;
pub(crate) mod starting;
mod submit;
mod subscription;
mod watch;

use disk_space::check_free_space;

use crate::read::{Freshness, ReadError};
use crate::shared::Shared;
use crate::trust::seal::SealCheck;
use ::ledger::rules::ActivateRules;
use ::ledger::{Call, Caller, Transaction, needs_signature};
use host::TaskError;
use host::fault::Fault;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::batch::SealedTransactions;
use state::{JournalPage, Reader, State};
use std::time::Duration;
use tonic::{Response, Status};

/// The maximum size of one message from a client.
pub const MAX_API_MESSAGE_BYTES: usize = 4 << 20;

/// Messages need a seal this many log entries before the log does, because other entries may be appended
/// while a message waits to be proposed.
const SEAL_LEAD_ENTRIES: u64 = 10_000;

/// The timeout of a readiness check.
const READY_TIMEOUT: Duration = Duration::from_secs(2);

/// The response to a call.
type Reply<T> = Result<Response<T>, Status>;

/// Reads a client's transaction. Clients cannot send transactions for the cluster itself.
fn parse_client_transaction(message: &pb::Transaction) -> Result<Transaction, wire::BadField> {
    let transaction = wire::transaction_from_proto(message)?;
    match transaction.caller {
        Caller::Node => Err(wire::BadField::new("caller.node", "is for the cluster itself, not for clients")),
        _ => Ok(transaction),
    }
}

impl Shared {
    /// Prepares the transactions of an unsealed message for the log. Their `signature` field is cleared,
    /// because nobody checks it and the log would keep it for ever. It stays if the ledger has remembered the
    /// request's answer with it.
    fn strip_signatures(&self, mut transactions: Vec<Transaction>) -> SealedTransactions {
        if transactions.iter().any(|transaction| !transaction.signature.is_empty())
            // If the state is gone, the node stops and reports the reason elsewhere.
            && let Ok(reader) = self.state.reader()
            && reader.rule_level() >= ::ledger::level::IGNORED_SIGNATURES
        {
            for transaction in &mut transactions {
                if !needs_signature(&reader, transaction) {
                    transaction.signature.clear();
                }
            }
        }
        transactions.into()
    }

    /// True if this node has applied the activation of a rule level.
    fn is_level_active(&self, level: u16) -> bool {
        level == ::ledger::level::GENESIS || self.state.rule_level() >= level
    }

    /// Refuses transactions that a node with an older program could not read: see [`ActivateRules`].
    fn check_rule_level(&self, call: &Call) -> Result<(), wire::BadField> {
        if let Call::ActivateRules(ActivateRules { level }) = call
            && *level > ::ledger::level::LATEST
        {
            let known = ::ledger::level::LATEST;
            let message = format!("is not known here: this program knows levels up to {known}");
            return Err(wire::BadField::new("activate_rules.level", message));
        }
        let level = call.level();
        if self.is_level_active(level) {
            return Ok(());
        }
        let field = match call {
            Call::Suspend(_) => "suspend.file",
            Call::LiftSuspension(_) => "lift_suspension.file",
            Call::DisputeClearing(_) => "dispute_clearing.file",
            _ => {
                let message =
                    format!("needs the rules of level {level}: finish the upgrade of all nodes first");
                return Err(wire::BadField::new("call", message));
            }
        };
        let message = format!(
            "is an official case number, which needs the rules of level {level}: finish the upgrade of all nodes \
             first, or write it like 2026-3"
        );
        Err(wire::BadField::new(field, message))
    }
}

impl From<ReadError> for Status {
    fn from(error: ReadError) -> Status {
        match &error {
            ReadError::NoLeader => status::status(Reason::NoLeader, ""),
            ReadError::Lagging { wanted, applied } => {
                let metadata = [("wanted", &*wanted.to_string()), ("applied", &applied.to_string())];
                status::with_metadata(Reason::IndexNotReached, &error.to_string(), &metadata)
            }
        }
    }
}

/// Converts a fault to a status. Clients do not get the text of a fault, so it is logged.
fn fault_status(fault: Fault) -> Status {
    tracing::error!(%fault, "a request could not be answered");
    status::status(Reason::NodeUnwell, "")
}

/// The status for a task that has ended without its result.
fn task_status(error: TaskError) -> Status {
    Status::internal(error.to_string())
}

fn freshness(consistency: Option<&pb::Consistency>) -> Freshness {
    use pb::consistency::Level;
    match consistency.and_then(|consistency| consistency.level.as_ref()) {
        None | Some(Level::Linearizable(_)) => Freshness::Linearizable,
        Some(Level::AtLeast(index)) => Freshness::AtLeast(*index),
        Some(Level::Local(_)) => Freshness::Local,
    }
}

impl Shared {
    /// The ledger as this node has applied it.
    fn reader(&self) -> Result<Reader<'_>, Status> {
        self.state.reader().map_err(fault_status)
    }

    /// Reads the ledger, with as many attempts as the reads from disk take.
    async fn read<T>(&self, mut read: impl FnMut(&Reader<'_>) -> T) -> Result<T, Status> {
        state::miss::retry(|| std::future::ready(self.reader().map(|reader| read(&reader)))).await
    }

    /// One short step of a long query. Clients take turns, and a query whose caller has gone ends before its next step.
    async fn scan_step<T>(
        &self,
        origin: crate::listener::Origin,
        read: impl FnMut(&Reader<'_>) -> T,
    ) -> Result<T, Status> {
        let _turn = self.scans.turn(origin).await;
        tokio::task::yield_now().await;
        self.read(read).await
    }

    /// Reads a page of the journal, and converts it, outside of the runtime's threads. Fails if the entries
    /// were compacted away.
    async fn read_journal<T: Send + 'static>(
        &self,
        from: u64,
        max_bytes: usize,
        convert: impl FnOnce(&State, JournalPage) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let state = self.state.clone();
        let read = host::blocking(move || {
            let page = state.journal_read(from, max_bytes).map_err(fault_status)?;
            if let Some((_, missing)) = page.missing {
                let oldest = (missing + 1).to_string();
                let message = format!("entries before {oldest} are not kept here: ask another node");
                return Err(status::with_metadata(Reason::IndexCompacted, &message, &[("oldest", &oldest)]));
            }
            convert(&state, page)
        });
        read.await.map_err(task_status)?
    }

    /// Returns the verifier of seals if messages must be sealed now. The genesis entry needs no seal.
    fn required_seal_check(&self) -> Option<&SealCheck> {
        let expected_index = *self.applied.borrow() + SEAL_LEAD_ENTRIES;
        let seals = self
            .seals
            .as_deref()
            .filter(|seals| seals.demanded_from().is_some_and(|from| expected_index >= from))?;
        let has_genesis = self.state.applied().time.0 > 0;
        has_genesis.then_some(seals)
    }

    /// True if this node is fit, and can decide transactions and answer every query now, by itself or through
    /// the leader.
    pub(crate) async fn is_ready(&self) -> bool {
        let is_fresh =
            matches!(tokio::time::timeout(READY_TIMEOUT, self.wait_until_fresh(None)).await, Ok(Ok(())));
        is_fresh && self.fitness() == pb::Fitness::Fit
    }

    /// Waits until this node's state has the requested consistency. The default is linearizable.
    async fn wait_until_fresh(&self, consistency: Option<&pb::Consistency>) -> Result<(), Status> {
        Ok(self.reads.wait(freshness(consistency)).await?)
    }
}
