//! Requests that must not stop a node.

use crate::single_node::settings;
use crate::support::{TIMEOUT, form_cluster, peer_header, single_node, stop, wait_for};
use ledger::rules::Tick;
use ledger::{Call, Caller, RequestId, Transaction, codec};
use node::Node;
use node::state::batch::SignedTransactions;
use proto::v1::{self as pb, Reason};

fn transaction(caller: Caller, call: Call) -> Transaction {
    let request = RequestId(uuid::Uuid::now_v7().into_bytes());
    Transaction { request, caller, not_after: None, signature: Vec::new(), call }
}

/// The digests of all nodes at one index, once all have applied it.
async fn digests(nodes: &[Node]) -> Vec<[u8; 32]> {
    let index = nodes.iter().map(|node| node.state().applied().index()).max().unwrap_or(0);
    let digests = async || nodes.iter().map(|node| node.state().digest_at(index)).collect();
    wait_for("all nodes apply what one has applied", digests).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_token_of_another_list_is_refused_and_wedges_nothing() {
    let (_dir, cluster) = single_node().await;
    let mut stub = pb::query_client::QueryClient::new(cluster.client.channel());
    let month = "2026-11".to_string();
    let filter = crc32fast::hash(format!("obligations {month}  ").as_bytes());
    let elsewhere = codec::encode(&Some(ledger::Position { index: 7, offset: 0 }));
    let place: String = hex::encode(elsewhere);
    let page_token = format!("{filter:08x}{place}");
    let request = pb::ListObligationsRequest { month, page_size: 1, page_token, ..Default::default() };
    let response = tokio::time::timeout(TIMEOUT, stub.list_obligations(request)).await;
    let status = response.expect("an answer in time").expect_err("the token leads out of the obligations");
    assert_eq!(proto::status::reason_of(&status), Some(Reason::PageTokenInvalid), "{status}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn more_transactions_than_an_entry_holds_are_not_proposed_for_a_peer() {
    let (_dir, cluster) = single_node().await;
    let many: Vec<Transaction> = (0..65_537).map(|_| transaction(Caller::Node, Call::Tick(Tick))).collect();
    let transactions = codec::encode(&SignedTransactions::from(many)).into();
    let header = Some(peer_header(&cluster.client, cluster.node.id()).await);
    let stub = pb::peer_client::PeerClient::connect(format!("http://{}", cluster.node.peer_address())).await;
    let mut stub = stub.expect("it listens").max_encoding_message_size(64 << 20);
    let request = pb::ProposeRequest { header, hops: 1, transactions, ..Default::default() };
    let status = stub.propose(request).await.expect_err("too many for one entry");
    assert_eq!(proto::status::reason_of(&status), Some(Reason::Overloaded), "{status}");
    cluster.done(cluster.national().register_area("320900")).await;
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_largest_transactions_that_a_node_accepts_are_decoded_by_every_follower() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, client) = form_cluster(dir.path(), &[11_000_001, 12_000_001, 13_000_001]).await;
    let person = uuid::Uuid::now_v7().to_string();
    let largest = || pb::Transaction {
        request_id: uuid::Uuid::now_v7().to_string(),
        caller: Some(pb::Caller { who: Some(pb::caller::Who::Person(person.clone())) }),
        signature: vec![7; 512].into(),
        call: Some(pb::transaction::Call::SetPriority(pb::SetPriority {
            beneficiary: person.clone(),
            // Short names: few bytes in the message, many in the entry.
            order: vec!["1-0".to_string(); node::wire::MAX_PRIORITY_ORDER_LEN],
        })),
        ..Default::default()
    };
    // As many as one message takes, from several callers at once, so that they may be gathered.
    let count =
        (node::service::MAX_API_MESSAGE_BYTES * 9 / 10 / prost::Message::encoded_len(&largest())).min(1_000);
    let calls = (0..12).map(|_| {
        let mut stub = pb::ledger_client::LedgerClient::new(client.channel());
        let batch =
            pb::SubmitBatchRequest { transactions: (0..count).map(|_| largest()).collect(), seal: None };
        async move {
            // A slow node refuses some of them at first.
            for _ in 0..100 {
                let results = stub.submit_batch(batch.clone()).await.expect("an answer").into_inner().results;
                if results[0].outcome() != pb::Outcome::Unknown {
                    return results;
                }
                tokio::time::sleep(4 * node::propose::RETRY_AFTER).await;
            }
            panic!("they are never decided")
        }
    });
    for results in futures::future::join_all(calls).await {
        assert_eq!(results.len(), count);
        assert!(results.iter().all(|result| result.outcome() == pb::Outcome::Refused), "nobody is enrolled");
    }
    let digests = digests(&nodes).await;
    assert!(digests.iter().all(|digest| *digest == digests[0]), "{digests:?}");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_state_whose_log_is_lost_does_not_start() {
    let (dir, cluster) = single_node().await;
    let id = cluster.node.id();
    cluster.node.shutdown().await;
    std::fs::remove_dir_all(dir.path().join("log")).expect("the log is there");
    let started = Node::start(settings(id, dir.path())).await;
    // Without its votes, it could vote twice in a term.
    let error = started.err().expect("it must not start").to_string();
    assert!(error.contains("log") && error.contains("new node id"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rules_that_the_program_does_not_know_are_refused_before_they_stop_a_node() {
    let (_dir, cluster) = single_node().await;
    let level = ledger::level::LATEST;
    let refused = cluster.national().activate_rules(level + 1).send().await.expect_err("unknown rules");
    let client::Error::Malformed { field, .. } = refused else { panic!("{refused:?}") };
    assert_eq!(field, "activate_rules.level");
    cluster.done(cluster.national().activate_rules(level)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signature_stays_out_of_the_log() {
    let (_dir, cluster) = single_node().await;
    let mut stub = pb::ledger_client::LedgerClient::new(cluster.client.channel());
    let mut transaction = pb::Transaction {
        request_id: uuid::Uuid::now_v7().to_string(),
        caller: Some(pb::Caller { who: Some(pb::caller::Who::National(pb::National {})) }),
        signature: vec![7; 512].into(),
        call: Some(pb::transaction::Call::RegisterArea(pb::RegisterArea { area: "320900".into() })),
        ..Default::default()
    };
    for repeated in [false, true, true] {
        let message = pb::SubmitRequest { transaction: Some(transaction.clone()), seal: None };
        let result = stub.submit(message).await.expect("it is decided").into_inner().result;
        let result = result.expect("a result");
        assert!(result.outcome() == pb::Outcome::Done && result.repeated == repeated, "{result:?}");
        transaction.signature = bytes::Bytes::new();
    }
    let page = cluster.node.state().journal_read(1, usize::MAX).expect("the journal");
    let logged = page.entries.iter().flat_map(|entry| entry.batch.content().expect("an entry").1);
    let logged: Vec<&Transaction> =
        logged.filter(|logged| matches!(logged.call, Call::RegisterArea(_))).collect();
    assert!(logged.len() == 3 && logged.iter().all(|logged| logged.signature.is_empty()), "{logged:?}");
}
