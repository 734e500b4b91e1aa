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
//! A service decides nothing about the ledger. It translates between a client and the parts of the node that
//! do the work. A payment shows the steps of a call:
//!
//! 1. `listener` has accepted the connection, and has checked that the holder of its certificate may call
//!    this method at all.
//! 2. [`ledger`] passes the message to `submit`, which converts it with [`wire`]. A malformed one is refused
//!    here.
//! 3. `authorization` checks that the sender speaks for the caller in the transaction. A hospital cannot send
//!    payments of another one.
//! 4. [`crate::propose`] brings the transaction into the log, and returns the answer of the ledger.
//! 5. The answer is converted back. A refusal by a rule is an answer too, not an error.
//!
//! A query first waits until this node's state is fresh enough for the client: see [`crate::read`]. Then it
//! reads through a `Reader`, which no entry can change meanwhile. Records that the client may not see are
//! reported as missing, so that nobody can find out if they exist.
//!
//! # Authorization
//!
//! `crate::trust::identity` has the permissions of each certificate for each method. `authorization` decides
//! for which callers a sender may act, and which records it may read. `person_key` refuses a client with
//! another pseudonymisation key.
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
//! Errors have reasons from the catalogue in `proto/gongji/v1/reason.proto`. The most important difference is
//! between "not done" and "unknown". A client may repeat a call that was not done as a new one. After an
//! unknown outcome, it must send the same request id again. [`deadline`] makes sure that a call that ends
//! late counts as unknown.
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
//! * `shared` has the parts of the node that the services use, and `limits` what they ration.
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
pub(crate) mod limits;
mod long_answer;
pub(crate) mod metrics;
mod node_status;
pub mod peer;
mod person_key;
mod prove;
pub mod query;
mod redaction;
pub(crate) mod rest;
mod revocations;
mod sender;
pub(crate) mod serve;
pub(crate) mod shared;
pub(crate) mod starting;
mod submit;
mod subscription;
mod watch;

use disk_space::check_free_space;

use crate::read::ReadError;
use ::ledger::{Caller, Transaction};
use host::TaskError;
use host::fault::Fault;
use proto::status;
use proto::v1::{self as pb, Reason};
use tonic::{Response, Status};

/// The maximum size of one message from a client.
pub const MAX_API_MESSAGE_BYTES: usize = 4 << 20;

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

impl From<ReadError> for Status {
    fn from(error: ReadError) -> Status {
        match &error {
            ReadError::NoLeader => status::status(Reason::NoLeader, ""),
            ReadError::Lagging { wanted, applied } => {
                let metadata = [("wanted", &*wanted.to_string()), ("applied", &applied.to_string())];
                status::with_metadata(Reason::IndexNotReached, error.to_string(), &metadata)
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
