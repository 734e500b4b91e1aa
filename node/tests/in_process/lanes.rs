//! Under overload, payments have priority over bulk work, and a node tells its clients when to retry.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, bind, month, populate, yuan};
use crate::http::{Http, read};
use crate::support::{client_of, form_cluster, single_node, stop, wait_for};
use client::{Caller, Insurance, Prepared};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use ledger::rules::Tick;
use node::Node;
use node::host::clock;
use node::propose::ProposeError;
use proto::v1::ledger_client::LedgerClient;
use proto::v1::{self as pb, Outcome, Reason};
use serde_json::json;

/// Fills the lane of messages of this length. They stay in its queue until they are dropped, because nobody
/// takes their answers.
fn fill(node: &Node, length: usize) -> Vec<BoxFuture<'_, Option<ProposeError>>> {
    let tick = clock::unsigned_transaction(
        clock::Clock::default().now(),
        ledger::Caller::Node,
        ledger::Call::Tick(Tick),
    );
    let mut held = Vec::new();
    loop {
        let mut message = node.proposer().submit(vec![tick.clone(); length]).map(Result::err).boxed();
        match (&mut message).now_or_never() {
            Some(Some(ProposeError::Overloaded)) => return held,
            Some(other) => assert_eq!(other, None),
            None => held.push(message),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_is_decided_while_overloaded_lanes_send_retry_after() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    bind(&cluster, yuan("200.00")).await;
    let held = (fill(&cluster.node, 1_000), fill(&cluster.node, 64));
    cluster
        .done(cluster.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan("98.60")))
        .await;

    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let credit =
        || suzhou.credit_account(DAUGHTER, yuan("1.00"), month(&cluster)).with_request_id(cluster.id());
    let credits: Vec<pb::Transaction> = (0..100).map(|_| credit().transaction()).collect();
    let mut stub = LedgerClient::new(cluster.client.channel());
    let batch = pb::SubmitBatchRequest { transactions: credits.clone(), seal: None };
    let results = stub.submit_batch(batch.clone()).await.expect("each has a result").into_inner().results;
    let refused = |credit: &pb::Transaction| pb::Result {
        request_id: credit.request_id.clone(),
        outcome: Outcome::Unknown.into(),
        reason: Reason::Overloaded.into(),
        retry_after_ms: Some(250),
        ..Default::default()
    };
    assert_eq!(results, credits.iter().map(refused).collect::<Vec<_>>());
    let single = pb::SubmitRequest { transaction: Some(credits[0].clone()), seal: None };
    let status = stub.submit(single).await.expect_err("its lane is full");
    assert_eq!(proto::status::pause_of(&status), Some(node::propose::RETRY_AFTER));
    assert_eq!(status.metadata().get("grpc-retry-pushback-ms").expect("for gRPC's retries"), "250");

    let wallet = json!({"person": DAUGHTER});
    let one_more =
        json!({"request_id": cluster.id().to_string(), "caller": wallet, "activate_wallet": wallet});
    let several = json!({"transactions": vec![&one_more; 100]});
    for (path, body, code) in
        [("/v1/transactions", &one_more, 429), ("/v1/transactions:batch", &several, 504)]
    {
        let response = Http::of(&cluster.node).await.request("POST", path, &[], body.to_string()).await;
        assert_eq!(response.headers()["retry-after"], "1", "{path}");
        assert_eq!(read(response).await.0, code, "{path}");
    }

    drop(held);
    let results = stub.submit_batch(batch).await.expect("each has a result").into_inner().results;
    assert!(
        results.iter().all(|result| result.outcome() == Outcome::Done && !result.repeated),
        "{results:?}"
    );
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_keeps_the_lane_of_the_payments_that_it_gathers() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, _) = form_cluster(dir.path(), &[32_000_001, 41_000_001]).await;
    let leader = wait_for("a leader", async || nodes.iter().position(|node| node.consensus().leads())).await;
    let held = fill(&nodes[leader], 1_000);
    let hospital = client_of(&nodes[1 - leader]).acting_as(Caller::institution(HOSPITAL));
    let payment = || hospital.settle(FATHER, HOSPITAL, yuan("1.00"));
    // The SDK would hide a refusal by sending again.
    let first_result = async |length| {
        let transactions = (0..length).map(|_| payment().transaction()).collect();
        let batch = pb::SubmitBatchRequest { transactions, seal: None };
        let answer = LedgerClient::new(hospital.channel()).submit_batch(batch).await;
        answer.expect("each has a result").into_inner().results.remove(0)
    };
    assert!(
        matches!(payment().send().await, Ok(client::Outcome::Refused(_))),
        "the follower knows its leader"
    );
    for result in join_all([60; 16].map(&first_result)).await {
        assert_eq!(result.outcome(), Outcome::Refused, "the rules decide it: {result:?}");
    }
    let bulk = first_result(65).await;
    assert_eq!((bulk.reason(), bulk.retry_after_ms), (Reason::Overloaded, Some(250)));
    drop(held);
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_message_keeps_its_order_over_several_entries() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let persons: Vec<String> =
        (0..1_100).map(|number| uuid::Uuid::from_u128(number + 1).to_string()).collect();
    let enrol = |person| {
        suzhou.enrol_person(person, Insurance::Employee, SUZHOU).with_request_id(cluster.id()).into()
    };
    let credit = |person| {
        suzhou.credit_account(person, yuan("1.00"), month(&cluster)).with_request_id(cluster.id()).into()
    };
    let batch: Vec<Prepared> = persons.iter().map(enrol).chain(persons.iter().map(credit)).collect();
    let receipts = suzhou.submit_batch(&batch).await.into_iter();
    let receipts = receipts.map(|answer| answer.expect("answered").done().expect("done"));
    let places: Vec<_> = receipts.map(|success| (success.index, success.place)).collect();
    assert!(places.is_sorted_by(|earlier, later| earlier < later), "{places:?}");
    assert!(places[0].0 < places[2_199].0, "one entry has all");
    cluster.node.shutdown().await;
}
