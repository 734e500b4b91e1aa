//! Neither a node without the ledger nor a client with a wrong key leads to an answer that looks like "no
//! aid".

use crate::family::{FATHER, HOSPITAL, bind, populate, yuan};
use crate::http::Http;
use crate::single_node::{address, settings};
use crate::support::{client_of, form_cluster, single_node, stop, wait_for};
use client::v1::SetPersonKeys;
use client::{Client, Consistency, Error, KeyStatus, Reason};
use node::Node;
use serde_json::{Value, json};

const STRANGER: &str = "6f9619ff-8b86-4011-b42d-00c04fc96499";
const OLD_KEY: &str = "0000000a";
const NEW_KEY: &str = "0000000b";

/// The paths and bodies with which a platform settles a bill.
fn calls_of_a_platform(request_id: &str) -> [(&'static str, Value); 4] {
    let revision = json!({"bill": "B1", "revision": 1, "beneficiary": FATHER, "amount": "10.00"});
    let bill =
        json!({"request_id": request_id, "caller": {"institution": HOSPITAL}, "revise_bill": revision});
    [
        ("/v2/donors:check", json!({"person": FATHER})),
        ("/v2/transactions:forecast?consistency.local=", bill.clone()),
        ("/v2/transactions:forecast", bill.clone()),
        ("/v2/transactions", bill),
    ]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_sends_every_caller_to_the_others() {
    let (dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let new = Node::start(settings(41_000_001, &dir.path().join("new"))).await.expect("it starts");

    let mut http = Http::of(&new).await;
    for (path, body) in calls_of_a_platform(&cluster.id().to_string()) {
        let (code, answer) = http.post(path, &[], &body).await;
        assert_eq!(code, 503, "{path}: {answer}");
    }
    let (code, answer) = http.get(&format!("/v2/persons/{FATHER}?consistency.local=")).await;
    assert_eq!((code, &answer["error"]["reason"]), (503, &json!("REASON_NOT_FORMED")));

    let client = Client::connect_lazy([address(&new), address(&cluster.node)]).expect("addresses");
    client.reading(Consistency::Local).person(FATHER).await.expect("the second node has him");
    new.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_founded_its_own_ledger_is_passed_over() {
    let (_stray_dir, stray) = single_node().await;
    let mut http = Http::of(&stray.node).await;
    for (path, body) in calls_of_a_platform(&stray.id().to_string()) {
        let (code, answer) = http.post(path, &[(proto::KEY_FINGERPRINT, OLD_KEY)], &body).await;
        assert_eq!(code, 503, "{path}: {answer}");
    }
    assert_eq!(stray.client.key_status(OLD_KEY).await.expect("an answer"), KeyStatus::NoneRecorded);

    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, real) = form_cluster(dir.path(), &[11_000_001, 44_000_001]).await;
    let ledger = real.server_info().await.expect("an answer").ledger;
    for node in &nodes {
        let has_it = async || client_of(node).server_info().await.ok().filter(|info| info.ledger == ledger);
        wait_for("the ledger's id", has_it).await;
    }
    let client = Client::connect_lazy([&stray.node, &nodes[0], &nodes[1]].map(address)).expect("addresses");
    assert_eq!(client.server_info().await.expect("an answer").ledger, ledger);
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_is_refused_once_the_ledger_has_only_others() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    bind(&cluster, yuan("200.00")).await;
    let record = async |keys: &[&str]| {
        let fingerprints = keys.iter().map(ToString::to_string).collect();
        cluster.done(cluster.national().call(SetPersonKeys { fingerprints })).await;
    };
    let status = async |key| cluster.client.key_status(key).await.expect("an answer");

    assert_eq!(status(OLD_KEY).await, KeyStatus::NoneRecorded);
    record(&[OLD_KEY, NEW_KEY]).await;
    assert_eq!([status(OLD_KEY).await, status(NEW_KEY).await], [KeyStatus::Recorded; 2]);
    let finds = async |key, person| cluster.client.with_person_key(key).check_donors(person).await.is_ok();
    assert!(finds(OLD_KEY, STRANGER).await && finds(NEW_KEY, FATHER).await);
    assert!(!finds(NEW_KEY, STRANGER).await, "her id may not have been changed yet");
    record(&[NEW_KEY]).await;
    assert_eq!(status(OLD_KEY).await, KeyStatus::Foreign);
    let refused = cluster.client.with_person_key(OLD_KEY).check_donors(FATHER).await;
    assert!(
        matches!(refused, Err(Error::Rejected { reason: Some(Reason::WrongPersonKey), .. })),
        "{refused:?}"
    );

    let mut http = Http::of(&cluster.node).await;
    for (path, body) in calls_of_a_platform(&cluster.id().to_string()) {
        for (key, reason) in [(OLD_KEY, "REASON_WRONG_PERSON_KEY"), ("secret", "REASON_INVALID_ARGUMENT")] {
            let (code, answer) = http.post(path, &[(proto::KEY_FINGERPRINT, key)], &body).await;
            assert_eq!((code, &answer["error"]["reason"]), (400, &json!(reason)), "{path}");
        }
        let (code, answer) = http.post(path, &[(proto::KEY_FINGERPRINT, NEW_KEY)], &body).await;
        assert_eq!(code, 200, "{path}: {answer}");
        assert_ne!(answer["result"]["repeated"], true, "a refusal changes nothing");
    }
}
