//! Every transaction of a message has its own result, whatever becomes of the others.

use crate::nation::{HOSPITAL, Nation};
use crate::support::{form_cluster, wait_for};
use proto::v1::ledger_client::LedgerClient;
use proto::v1::{self as pb, Outcome, Reason};
use tonic::transport::Channel;

/// The results of a message. They are the same for a batch and for a message of a stream.
async fn results(channel: Channel, transactions: Vec<pb::Transaction>) -> Vec<(Outcome, Reason)> {
    let mut stub = LedgerClient::new(channel);
    let batch = pb::SubmitBatchRequest { transactions: transactions.clone(), seal: None };
    let results = stub.submit_batch(batch).await.expect("each has a result").into_inner().results;
    let message = pb::SubmitStreamRequest { sequence: 7, transactions, seal: None };
    let stream = stub.submit_stream(futures::stream::iter([message])).await;
    let response = stream.expect("a stream").into_inner().message().await.expect("an answer");
    assert_eq!(response, Some(pb::SubmitStreamResponse { sequence: 7, results: results.clone() }));
    results.iter().map(|result| (result.outcome(), result.reason())).collect()
}

/// A hospital's refund of a payment that does not exist.
fn refund(payment: &str) -> pb::Transaction {
    let refund = pb::Refund { payment: payment.into(), amount: None };
    pb::Transaction {
        request_id: uuid::Uuid::now_v7().to_string(),
        caller: Some(pb::Caller { who: Some(pb::caller::Who::Institution(HOSPITAL.into())) }),
        call: Some(pb::transaction::Call::Refund(refund)),
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_leader_each_transaction_is_malformed_or_unknown() {
    let dir = tempfile::tempdir().expect("a folder");
    let (mut nodes, client) = form_cluster(dir.path(), &[32_000_001, 41_000_001]).await;
    nodes.pop().expect("the second node").kill().await;
    let survivor = nodes.remove(0);
    // A leader that has not noticed yet that it is alone would put them into its log.
    wait_for("it does not lead", async || (!survivor.consensus().leads()).then_some(())).await;
    let found = results(client.channel(), vec![refund("1-0"), refund("x"), refund("2-0")]).await;
    let outcomes: Vec<Outcome> = found.into_iter().map(|(outcome, _)| outcome).collect();
    assert_eq!(outcomes, [Outcome::Unknown, Outcome::Malformed, Outcome::Unknown]);
    survivor.kill().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_institution_that_sends_too_much_hears_which_transactions_are_malformed() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let channel = nation.client(&node, &[&format!("institution/{HOSPITAL}")]).channel();
    let found = results(channel.clone(), vec![pb::Transaction::default(); 4_000]).await;
    assert!(found.iter().all(|(outcome, _)| *outcome == Outcome::Malformed));
    let found = results(channel, vec![refund("1-0"), refund("x")]).await;
    let refused = (Outcome::Unknown, Reason::Overloaded);
    assert_eq!(found, [refused, (Outcome::Malformed, Reason::InvalidArgument)]);
    node.shutdown().await;
}
