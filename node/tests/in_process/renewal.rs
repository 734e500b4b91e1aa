//! Certificates that are renewed or revoked while they are in use.

use crate::nation::{NODE, Nation, PERSON, name, try_handshake};
use crate::support::{TIMEOUT, stop, wait_for};
use client::trust::{Keyring, NodeConnector, Purpose};
use client::{Caller, Client, Outcome};
use node::trust::issue::DAY;
use proto::v1 as pb;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revoked_certificate_ends_its_connection_and_nobody_elses() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let gone = nation.client(&node, &["province/41"]);
    let stays = nation.client(&node, &["province/32"]);
    let status = async |client: &Client| {
        let mut stub = pb::cluster_client::ClusterClient::new(client.channel());
        stub.server_info(pb::ServerInfoRequest {}).await
    };
    status(&gone).await.expect("it is served");
    status(&stays).await.expect("it is served");
    assert_eq!(nation.authority.revoke(&name("province/41"), None).expect("revoked"), 1);
    fs::copy(nation.path("ca/ca.crl"), nation.path("node/ca.crl")).expect("copied");
    let cut = async || {
        status(&stays).await.expect("others are served");
        status(&gone).await.err()
    };
    wait_for("it is cut off", cut).await;
    let gone = nation.path("province-41");
    let refused = try_handshake(&gone, node.api_address()).await.expect_err("for good");
    assert!(refused.contains("Revoked"), "{refused}");
    // Another certificate behind it, by a false authority of the same name and out of date, hides nothing.
    let own = fs::read_to_string(gone.join("own.crt")).expect("its certificate");
    let false_one = nation.false_authority(SystemTime::now() - 9 * DAY..SystemTime::now() - DAY);
    fs::write(gone.join("own.crt"), own + &false_one).expect("written");
    let refused = try_handshake(&gone, node.api_address()).await.expect_err("for good");
    assert!(refused.contains("Revoked"), "{refused}");
    status(&stays).await.expect("others are served");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_are_renewed_and_revoked_under_load_without_a_failed_call() {
    let nation = Nation::new();
    let folders = [(NODE, "node"), (11_000_001, "node-11"), (41_000_001, "node-41")];
    let settings = folders.map(|(node, folder)| nation.settings_of(node, folder)).to_vec();
    let nodes = nation.formed_of(settings).await;
    let addresses: Vec<String> = nodes.iter().map(|node| node.api_address().to_string()).collect();
    let done = Arc::new(AtomicBool::new(false));
    let load = ["national", "province/32", "platform"].map(|who| {
        let client = Client::connect_lazy_with(&nation.keyring(&[who]), &addresses).expect("addresses");
        let caller = match who {
            "national" => Caller::National,
            "platform" => Caller::person(PERSON),
            _ => Caller::province("32"),
        };
        let client = client.within(TIMEOUT).acting_as(caller);
        let done = done.clone();
        tokio::spawn(async move {
            let mut calls = 0;
            while !done.load(Ordering::Relaxed) {
                // The ledger's answer is a refusal, which is an answer.
                let outcome = client.activate_wallet(PERSON).send().await.expect("a call does not fail");
                assert!(!matches!(outcome, Outcome::Unknown { .. }), "{outcome:?}");
                calls += 1;
            }
            calls
        })
    });
    let stolen = nation.certificate("stolen", &["province/41"]);
    let serial = |folder: &str| {
        let keys = Keyring::open(nation.path(folder)).expect("a keyring").keys();
        keys.authorities().own(keys.pair(&Purpose::Read)).expect("it is good").serial
    };
    let old = folders.map(|(_, folder)| serial(folder));
    let shown = async |address: &str| {
        let connector = NodeConnector::new(&nation.keyring(&["auditor"]), &Purpose::Read, address, None);
        connector.connect().await.expect("it is served").chain()[0].to_vec()
    };
    for ((node, folder), address) in folders.iter().zip(&addresses) {
        let before = shown(address).await;
        nation.certificate(folder, &[&format!("node/{node}")]);
        wait_for("the new one is shown", async || (shown(address).await != before).then_some(())).await;
    }
    // The old ones are revoked, and that of a client. One node gets the list, and the others fetch it from
    // there.
    for ((node, _), serial) in folders.iter().zip(&old) {
        let name = name(&format!("node/{node}"));
        assert_eq!(nation.authority.revoke(&name, Some(serial)).expect("revoked"), 1);
    }
    assert_eq!(nation.authority.revoke(&name("province/41"), None).expect("revoked"), 1);
    fs::copy(nation.path("ca/ca.crl"), nation.path("node-11/ca.crl")).expect("copied");
    for node in &nodes {
        let refused = async || {
            try_handshake(&stolen, node.api_address()).await.err().filter(|error| error.contains("Revoked"))
        };
        wait_for("every node refuses it", refused).await;
    }
    // Every node has come together with the others again, and decides.
    let last = nodes[0].consensus().status().last_log;
    for node in &nodes {
        let caught_up = async || (node.state().applied().index() > last).then_some(());
        wait_for("it applies what is decided", caught_up).await;
    }
    done.store(true, Ordering::Relaxed);
    for load in load {
        assert!(load.await.expect("no call fails") > 0);
    }
    stop(nodes).await;
    let (lines, _) = node::health::audit_log::read(&nation.path("data")).expect("a trail");
    assert!(lines.iter().any(|line| line.contains("revocation list")), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_certificate_counts_without_a_restart_and_a_wrong_one_does_not() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let keyring = Keyring::open(nation.path("node")).expect("a keyring");
    let shown = async || {
        let keyring = Keyring::open(nation.certificate("auditor", &["auditor"])).expect("a keyring");
        let connector = NodeConnector::new(&keyring, &Purpose::Read, &node.api_address().to_string(), None);
        let stream = connector.connect().await.expect("it is served");
        stream.chain()[0].to_vec()
    };
    let first = shown().await;
    let held = nation.client(&node, &["national"]);
    held.policy().await.expect("it is served");
    // A pair of somebody else is copied there by mistake.
    let wrong = nation.certificate("wrong", &["province/32"]);
    for file in ["own.crt", "own.key"] {
        fs::copy(wrong.join(file), nation.path("node").join(file)).expect("copied");
    }
    let noticed = async || {
        keyring.keys();
        keyring.trouble().filter(|trouble| trouble.contains("other names"))
    };
    wait_for("the mistake is noticed", noticed).await;
    assert!(shown().await == first, "the old one stays");
    nation.certificate("node", &[&format!("node/{NODE}")]);
    wait_for("the new one is shown", async || (shown().await != first).then_some(())).await;
    held.policy().await.expect("its connection goes on");
    node.shutdown().await;
}
