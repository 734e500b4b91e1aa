//! Sends the transactions of the cluster itself.

use crate::propose::Proposer;
use crate::raft::NodeId;
use host::clock::unsigned_transaction;
use ledger::{Call, Caller, Outcome, Reference, Sender, Stamp};
use state::batch::SignedTransactions;

/// Sends a transaction in the name of a node. Returns true if it was done.
pub(super) async fn submit(proposer: &Proposer, node: NodeId, now: Stamp, call: Call) -> bool {
    let transaction = unsigned_transaction(now, Caller::Node, call);
    let name = Reference::new(&format!("node/{node}")).expect("the name of a node is short");
    let answers =
        proposer.submit(SignedTransactions::from(vec![transaction]).sent_by(Sender::named(name))).await;
    answers.is_ok_and(|answers| answers.iter().any(|answer| matches!(answer.outcome, Outcome::Done(_))))
}
