//! Clients in any language learn the outcome of a call, or that it is unknown.

use bytes::{BufMut, Bytes, BytesMut};
use client::v1::transaction::Call;
use client::v1::{self, SubmitRequest, SubmitStreamRequest, Transaction, WatchRequest};
use client::{Caller, Error, Reason};
use prost::Message;
use proto::status::{metadata_of, reason_of};
use testbed::cluster::CONVERGE_TIMEOUT;
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};
use tokio::net::TcpStream;
use tonic::{Code, Status};

/// Makes a gRPC call by hand, without timers of its own. Returns the status that the server sends. Without a
/// message, only the headers arrive.
async fn raw_call(address: &str, method: &str, message: Option<&impl Message>, deadline: &str) -> Status {
    let stream = TcpStream::connect(address).await.expect("a node");
    let (mut client, connection) = h2::client::handshake(stream).await.expect("HTTP/2");
    let request = tonic::codegen::http::Request::post(format!("http://{address}/gongji.v1.{method}"))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .header("grpc-timeout", deadline);
    let (answer, mut sending) =
        client.send_request(request.body(()).expect("a request"), false).expect("it is sent");
    if let Some(message) = message {
        let mut frame = BytesMut::new();
        frame.put_u8(0);
        frame.put_u32(u32::try_from(message.encoded_len()).expect("a small message"));
        message.encode(&mut frame).expect("there is room");
        // Streams stay open, as if the caller had more to send.
        sending.send_data(frame.freeze(), !method.ends_with("Stream")).expect("it is sent");
    }
    // Nothing leaves before this, so the node cannot end the call between its headers and its message.
    let connection = tokio::spawn(connection);
    let (head, mut body) = answer.await.expect("an answer").into_parts();
    while let Some(chunk) = body.data().await {
        let chunk: Bytes = chunk.expect("a piece");
        body.flow_control().release_capacity(chunk.len()).expect("it was received");
    }
    let trailers = body.trailers().await.expect("an end").unwrap_or(head.headers);
    connection.abort();
    Status::from_header_map(&trailers).expect("a status")
}

fn transaction() -> Transaction {
    let area = v1::RegisterArea { area: "320500".into() };
    workload::transaction((Caller::National, Call::RegisterArea(area)))
}

/// Submits transactions with many deadlines. Returns the number of unknown outcomes.
async fn count_unknown(address: &str, deadlines: &[&str]) -> usize {
    let mut unknown = 0;
    for deadline in deadlines.iter().cycle().take(10 * deadlines.len()) {
        let request = SubmitRequest { transaction: Some(transaction()), seal: None };
        let status = raw_call(address, "Ledger/Submit", Some(&request), deadline).await;
        match (status.code(), reason_of(&status)) {
            (Code::Ok, _) | (Code::Unavailable, Some(Reason::NoLeader)) => {}
            (Code::DeadlineExceeded, Some(Reason::OutcomeUnknown)) => unknown += 1,
            _ => panic!("with a deadline of {deadline}: {status:?}"),
        }
    }
    unknown
}

#[test]
fn an_expired_deadline_is_never_reported_as_cancelled() {
    run(async |_| {
        let mut cluster = Cluster::start(Options::default()).await;
        let leader = cluster.leader().await;
        let address = cluster.nodes[leader].clients.clone();
        count_unknown(&address, &["500u", "2m", "7m", "30m", "2S"]).await;
        let status = raw_call(&address, "Ledger/Submit", None::<&SubmitRequest>, "30m").await;
        assert_eq!(
            (status.code(), reason_of(&status)),
            (Code::DeadlineExceeded, Some(Reason::OutcomeUnknown))
        );
        let watch = WatchRequest { from_index: Some(1), ..Default::default() };
        let status = raw_call(&address, "Ledger/Watch", Some(&watch), "300m").await;
        assert_eq!((status.code(), reason_of(&status)), (Code::DeadlineExceeded, Some(Reason::AnswerLate)));
        let batch = SubmitStreamRequest { sequence: 1, transactions: vec![transaction()], seal: None };
        let status = raw_call(&address, "Ledger/SubmitStream", Some(&batch), "300m").await;
        assert_eq!(
            (status.code(), reason_of(&status)),
            (Code::DeadlineExceeded, Some(Reason::OutcomeUnknown))
        );
        // Without a majority nothing is decided.
        for node_index in cluster.node_indexes().into_iter().filter(|node_index| *node_index != leader) {
            cluster.kill(node_index);
        }
        assert!(count_unknown(&address, &["20m", "50m", "300m"]).await > 0, "no deadline has passed");
    });
}

#[test]
fn a_watch_from_a_future_index_is_refused() {
    run(async |_| {
        let cluster = Cluster::start(Options::default()).await;
        let leader = cluster.leader().await;
        let newest = cluster.converged().await.iter().map(|node| node.applied_index).max().expect("nodes");
        for node_index in cluster.node_indexes() {
            let refused = cluster.client_of(node_index).watch(newest + 1_000).next().await;
            let is_rejected = matches!(
                &refused,
                Err(Error::Rejected { code: Code::OutOfRange, reason: Some(Reason::IndexInFuture), .. })
            );
            assert!(is_rejected, "node {node_index}: {refused:?}");
            let request = WatchRequest { from_index: Some(newest + 1_000), ..Default::default() };
            let status =
                raw_call(&cluster.nodes[node_index].clients, "Ledger/Watch", Some(&request), "60S").await;
            let reported = metadata_of(&status, "newest").and_then(|newest| newest.parse::<u64>().ok());
            assert!(
                reported.is_some_and(|reported| (newest..newest + 1_000).contains(&reported)),
                "{status:?}"
            );
        }
        // Every node waits for the next entry.
        let next = cluster.node_indexes().into_iter().map(|node_index| {
            let mut watch = cluster.client_of(node_index).watch(newest + 1);
            tokio::spawn(async move { watch.next().await })
        });
        let next: Vec<_> = next.collect();
        let address = &cluster.nodes[leader].clients;
        wait_for(CONVERGE_TIMEOUT, "a transaction", async || {
            let request = SubmitRequest { transaction: Some(transaction()), seal: None };
            (raw_call(address, "Ledger/Submit", Some(&request), "5S").await.code() == Code::Ok).then_some(())
        })
        .await;
        for entry in next {
            assert!(entry.await.expect("no panic").expect("an entry").index > newest);
        }
    });
}
