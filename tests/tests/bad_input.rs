//! Malformed input on both ports. The sender must get a clear error that names the field, and other
//! clients must not notice.

use client::v1::ledger_client::LedgerClient;
use client::v1::peer_client::PeerClient;
use client::v1::transaction::Call;
use client::v1::{self, SubmitBatchRequest, SubmitRequest, Transaction};
use client::{Caller, Reason};
use proto::counted::{BATCH_MAX, Counted};
use proto::encoded::{EncodedBatch, EncodedResults};
use proto::status::{field_of, reason_of};
use rand::{Rng, RngExt};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::ExpectedAnswer;
use tests::cluster::Options;
use tests::harness::{rng, run};
use tests::scenario::Scenario;
use tests::traffic::{Load, LoadConfig};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};

const HOSPITAL: &str = "H32050000001";
const SOMEBODY: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";

/// A cluster under a light load.
async fn start_under_load(seed: u64) -> (Scenario, Load) {
    let scenario = Scenario::start(seed, Options::default()).await;
    // The timeout is long, so that only a forgotten request can reach it, not a slow machine.
    let load =
        scenario.load(0, &LoadConfig { callers: 4, timeout: CONVERGE_TIMEOUT, ..LoadConfig::default() });
    scenario.wait_for_calls(50).await;
    (scenario, load)
}

/// Checks that the load continues, that no node has ended, and that all promises are kept.
async fn assert_undisturbed(mut scenario: Scenario, load: Load, what: &str) {
    scenario.wait_for_calls(100).await;
    scenario.stop(load, 150).await;
    for node_index in 0..3 {
        assert!(scenario.cluster.server(node_index).try_wait().is_none(), "node {node_index} has ended");
        let stderr = scenario.cluster.server(node_index).stderr();
        assert!(!stderr.contains("panicked"), "node {node_index} panicked:\n{stderr}");
    }
    assert!(scenario.history.unknown().is_empty(), "another client's transaction had no answer");
    scenario.check(150).await.assert_clean(what);
}

async fn channel(address: &str) -> Channel {
    Endpoint::from_shared(format!("http://{address}")).expect("an address").connect().await.expect("a node")
}

fn transaction_of(call: Call) -> Transaction {
    workload::transaction((Caller::institution(HOSPITAL), call))
}

fn settle(beneficiary: &str, institution: &str, amount: &str) -> Transaction {
    let beneficiary = beneficiary.into();
    let institution = institution.into();
    let amount = amount.into();
    transaction_of(Call::Settle(v1::Settle { beneficiary, institution, amount, ..v1::Settle::default() }))
}

/// Malformed transactions, each with the field that the error must name. The tests of
/// `node/wire/src/` have many more.
fn malformed() -> Vec<(Transaction, &'static str)> {
    let good = || settle(SOMEBODY, HOSPITAL, "1.00");
    // Only nodes may advance the ledger's clock.
    let node = v1::Caller { who: Some(v1::caller::Who::Node(v1::Node {})) };
    let accept = Call::AcceptRelation(v1::AcceptRelation { relation: "1-65536".into() });
    vec![
        (Transaction { caller: Some(node), ..good() }, "caller.node"),
        (Transaction { caller: None, ..good() }, "caller"),
        (Transaction { request_id: "7".into(), ..good() }, "request_id"),
        (Transaction { signature: vec![7; 513].into(), ..good() }, "signature"),
        (Transaction { call: None, ..good() }, "call"),
        (transaction_of(accept), "accept_relation.relation"),
        (settle(SOMEBODY, HOSPITAL, "-1.00"), "settle.amount"),
        (settle("410105196001010011", HOSPITAL, "1.00"), "settle.beneficiary"),
        (settle(SOMEBODY, "H3205000000１", "1.00"), "settle.institution"),
    ]
}

/// Checks that a status is a refusal that names the field.
fn assert_names_field(status: &Status, field: &str, what: &str) {
    assert_eq!(status.code(), Code::InvalidArgument, "{what}: {status:?}");
    assert_eq!(reason_of(status), Some(Reason::InvalidArgument), "{what}: {status:?}");
    let (found, problem) = field_of(status).unwrap_or_else(|| panic!("{what}: no field in {status:?}"));
    assert!(
        found.ends_with(field) || found.contains(&format!(".{field}.")),
        "{what}: names {found}, not {field}"
    );
    assert!(!problem.is_empty() && status.message().contains(problem.as_str()), "{what}: {status:?}");
}

#[test]
fn malformed_transactions_are_rejected_by_field() {
    run(async |seed| {
        let (scenario, load) = start_under_load(seed).await;
        let mut stub = LedgerClient::new(channel(&scenario.cluster.nodes[0].clients).await);
        for (transaction, field) in malformed() {
            let what = format!("{:?}", transaction.call);
            let response =
                stub.submit(SubmitRequest { transaction: Some(transaction.clone()), seal: None }).await;
            let status = response.expect_err(&what);
            assert_names_field(&status, field, &what);
            // A malformed transaction does not block the others in its batch. The ledger refuses
            // those, because it does not know the person.
            let good = [settle(SOMEBODY, HOSPITAL, "1.00"), settle(SOMEBODY, HOSPITAL, "2.00")];
            for transaction in &good {
                scenario.history.begin(transaction.clone(), ExpectedAnswer::Refused(Reason::PersonUnknown));
            }
            let [first, last] = good;
            let batch = vec![first, transaction, last];
            let ids: Vec<String> = batch.iter().map(|sent| sent.request_id.clone()).collect();
            let response = stub.submit_batch(SubmitBatchRequest { transactions: batch, seal: None }).await;
            let results = response.expect("a batch has an answer").into_inner().results;
            let outcomes: Vec<v1::Outcome> = results.iter().map(v1::Result::outcome).collect();
            assert_eq!(
                outcomes,
                [v1::Outcome::Refused, v1::Outcome::Malformed, v1::Outcome::Refused],
                "{what}"
            );
            assert!(results.iter().map(|result| &result.request_id).eq(&ids), "{what}: {results:?}");
            assert_eq!(results[0].reason(), Reason::PersonUnknown, "{what}");
            assert!(
                results[1].field.ends_with(field) && !results[1].problem.is_empty(),
                "{what}: {:?}",
                results[1]
            );
        }
        let status =
            stub.submit(SubmitRequest { transaction: None, seal: None }).await.expect_err("nothing is asked");
        assert_names_field(&status, "transaction", "an empty request");
        // Bytes that are no transaction fail the whole message. The history would show a decision on the
        // other one.
        let good = prost::Message::encode_to_vec(&settle(SOMEBODY, HOSPITAL, "3.00"));
        let batch = EncodedBatch { transactions: vec![good.into(), vec![0x0a, 1, 0xff].into()], seal: None };
        let mut raw = tonic::client::Grpc::new(channel(&scenario.cluster.nodes[0].clients).await);
        raw.ready().await.expect("a node");
        let path = "/gongji.v1.Ledger/SubmitBatch".parse().expect("a path");
        let codec = Counted::<EncodedBatch, EncodedResults>::default();
        let status = raw.unary(tonic::Request::new(batch), path, codec).await.expect_err("not UTF-8");
        assert!(status.message().contains("Transaction.request_id"), "{status:?}");
        assert_undisturbed(scenario, load, "malformed transactions").await;
    });
}

#[test]
fn large_messages_are_rejected() {
    run(async |seed| {
        let (scenario, load) = start_under_load(seed).await;
        let mut stub = LedgerClient::new(channel(&scenario.cluster.nodes[1].clients).await);
        let huge = Transaction { signature: vec![7; 5 << 20].into(), ..settle(SOMEBODY, HOSPITAL, "1.00") };
        let status =
            stub.submit(SubmitRequest { transaction: Some(huge), seal: None }).await.expect_err("5 MiB");
        assert!(matches!(status.code(), Code::OutOfRange | Code::ResourceExhausted), "{status:?}");
        assert!(status.message().contains("large") && status.message().contains("4194304"), "{status:?}");
        let many = vec![settle("", "", ""); BATCH_MAX + 1];
        let status = stub
            .submit_batch(SubmitBatchRequest { transactions: many, seal: None })
            .await
            .expect_err("one too many");
        assert_names_field(&status, "transactions", "one transaction too many");
        assert!(status.message().contains("more than 8190"), "{status:?}");
        // The connection must still work.
        let status =
            stub.submit(SubmitRequest { transaction: None, seal: None }).await.expect_err("nothing is asked");
        assert_names_field(&status, "transaction", "an empty request");
        assert_undisturbed(scenario, load, "large messages").await;
    });
}

/// Garbage that may arrive at a port.
fn garbage(seed: u64) -> Vec<Vec<u8>> {
    let mut random = vec![0; 64 << 10];
    rng(seed, 3).fill_bytes(&mut random);
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    let mut frames = preface.to_vec();
    frames.extend(&random[..4_096]);
    // A SETTINGS frame, and a HEADERS frame that claims to have sixteen megabytes.
    let mut oversize = preface.to_vec();
    oversize.extend([0, 0, 0, 4, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 1, 4, 0, 0, 0, 1]);
    vec![
        Vec::new(),
        vec![0],
        random,
        b"GET / HTTP/1.1\r\nHost: gongji\r\n\r\n".to_vec(),
        b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03".to_vec(),
        preface[..10].to_vec(),
        frames,
        oversize,
        "医保钱包\n".as_bytes().repeat(1_000),
    ]
}

#[test]
fn garbage_on_both_ports_disturbs_nobody() {
    run(async |seed| {
        let (scenario, load) = start_under_load(seed).await;
        let mut half_open = Vec::new();
        for node in &scenario.cluster.nodes {
            for address in [&node.clients, &node.peers] {
                for bytes in garbage(seed) {
                    let mut stream = TcpStream::connect(address).expect("a port");
                    stream.set_read_timeout(Some(Duration::from_millis(20))).expect("a limit above zero");
                    // The node may close the connection early.
                    stream.write_all(&bytes).ok();
                    let mut answer = [0; 1];
                    stream.read_exact(&mut answer).ok();
                    half_open.push(stream);
                }
            }
        }
        // Valid gRPC messages with meaningless contents.
        let mut random = rng(seed, 4);
        for (node_index, node) in scenario.cluster.nodes.iter().enumerate() {
            let info = scenario.cluster.stub(node_index).server_info(v1::ServerInfoRequest {}).await;
            let instance = info.expect("a node that answers").into_inner().instance;
            let mut peers = PeerClient::new(channel(&node.peers).await);
            let from = scenario.cluster.nodes[0].id;
            let to = node.id;
            let ours = uuid::Uuid::parse_str(&scenario.cluster.id).expect("a cluster's id");
            let right = || {
                let cluster = ours.as_bytes().to_vec().into();
                let instance = instance.clone();
                v1::PeerHeader { cluster, from, to, instance, promise: None }
            };
            for _ in 0..8 {
                let mut body = vec![0; random.random_range(0..512)];
                random.fill_bytes(&mut body);
                let header = right();
                let vote = v1::VoteRequest { header: Some(header), body: body.into() };
                let status = peers.vote(vote).await.expect_err("no vote request");
                assert_eq!(status.code(), Code::InvalidArgument, "{status:?}");
            }
            let cases = [
                (v1::PeerHeader { cluster: vec![7; 16].into(), ..right() }, Reason::WrongCluster),
                (v1::PeerHeader { to: to + 1, ..right() }, Reason::WrongNode),
                (v1::PeerHeader { instance: vec![7; 16].into(), ..right() }, Reason::WrongInstance),
            ];
            for (header, reason) in cases {
                let request =
                    v1::NodeStatusRequest { header: Some(header), digest_index: 0, digest_only: false };
                let status = peers.node_status(request).await.expect_err("not for this node");
                assert_eq!(reason_of(&status), Some(reason), "{status:?}");
            }
            // A client at the port for peers gets an error.
            let mut lost = LedgerClient::new(channel(&node.peers).await);
            let status = lost
                .submit(SubmitRequest { transaction: None, seal: None })
                .await
                .expect_err("the port for peers");
            assert_eq!(status.code(), Code::Unimplemented, "{status:?}");
        }
        assert_undisturbed(scenario, load, "garbage on both ports").await;
        drop(half_open);
    });
}
