//! Certificates at both ends of every connection.

use crate::nation::{NODE, Nation, try_handshake};
use crate::support::peer_header;
use client::trust::{Keyring, NodeConnector, Purpose};
use node::trust::issue::{Authority, DAY, validity_from_now};
use node::{Node, Settings};
use proto::status::reason_of;
use proto::v1 as pb;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::time::SystemTime;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_has_no_good_certificate_gets_no_answer() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let own = |folder: &str, names: &[&str]| nation.certificate(folder, names);
    let stranger =
        Authority::create(&nation.path("stranger"), "gongji", validity_from_now(DAY)).expect("an authority");
    let other =
        Authority::create(&nation.path("other"), "test", validity_from_now(DAY)).expect("an authority");
    let past = SystemTime::now() - 9 * DAY..SystemTime::now() - DAY;
    let future = SystemTime::now() + DAY..SystemTime::now() + 9 * DAY;
    let by = |by: &Authority, folder: &str, valid| nation.certificate_of(by, folder, &["national"], valid);
    let cases = [
        ("a good one", own("good", &["province/32"]), None),
        ("by a stranger", by(&stranger, "strange", validity_from_now(DAY)), Some("UnknownCA")),
        ("of another ledger", by(&other, "foreign", validity_from_now(DAY)), Some("")),
        ("expired", by(&nation.authority, "past", past), Some("Expired")),
        ("not valid yet", by(&nation.authority, "future", future), Some("Expired")),
        ("a node's with a second name", own("two", &["node/41000001", "national"]), Some("")),
    ];
    for address in [node.api_address(), node.peer_address()] {
        for (what, folder, refused) in &cases {
            // Other nodes have a port of their own, and nobody else speaks there.
            let refused = refused.or((address == node.peer_address()).then_some(""));
            match (try_handshake(folder, address).await, refused) {
                (Ok(()), None) => {}
                (Err(error), Some(word)) => assert!(error.contains(word), "{what}: {error}"),
                (connected, _) => panic!("{what}: {connected:?}"),
            }
        }
        // Without TLS there is nobody to speak with.
        let plain = Endpoint::from_shared(format!("http://{address}")).expect("an address").connect_lazy();
        let response =
            pb::cluster_client::ClusterClient::new(plain).server_info(pb::ServerInfoRequest {}).await;
        assert!(response.is_err_and(|status| reason_of(&status).is_none()));
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provinces_authority_vouches_for_its_own_province_only() {
    let nation = Nation::new();
    let henan =
        Authority::create(&nation.path("henan"), "gongji", validity_from_now(DAY)).expect("an authority");
    let settings = nation.settings();
    fs::copy(nation.path("henan/ca.crt"), nation.path("node/41.crt")).expect("copied");
    let settings =
        Settings { keyring: Some(Keyring::open(nation.path("node")).expect("a keyring")), ..settings };
    let node = Node::start(settings).await.expect("it starts");
    for (names, good) in [
        (&["province/41"][..], true),
        (&["agency/410100", "institution/H41010000001", "operator/41"], true),
        (&["province/32"], false),
        (&["province/41", "province/32"], false),
        (&["national"], false),
        (&["platform"], false),
        (&["operator"], false),
        (&["node/41000001"], false),
    ] {
        let folder =
            nation.certificate_of(&henan, &names[0].replace('/', "-"), names, validity_from_now(DAY));
        let connected = try_handshake(&folder, node.api_address()).await;
        assert_eq!(connected.is_ok(), good, "{names:?}: {connected:?}");
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_speaks_as_itself_only() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let term = node.consensus().term();
    let operator = nation.client(&node, &["operator"]);
    let channel = |names: &[&str]| -> Channel {
        let address = node.peer_address().to_string();
        let connector = NodeConnector::new(&nation.keyring(names), &Purpose::Read, &address, Some(NODE));
        Endpoint::from_shared(format!("http://{address}"))
            .expect("an address")
            .connect_with_connector_lazy(connector)
    };
    for (names, from) in [(["node/41000001"], 11_000_001), (["province/41"], 41_000_001)] {
        let mut peer = pb::peer_client::PeerClient::new(channel(&names));
        let header = Some(peer_header(&operator, from).await);
        let response = peer.vote(pb::VoteRequest { header: header.clone(), ..Default::default() }).await;
        let refused = response.expect_err("it is another one").code();
        // A client does not even get a connection.
        assert!(refused == Code::Unauthenticated || names == ["province/41"], "{names:?}: {refused:?}");
        let response = peer.append(pb::AppendRequest { header, ..Default::default() }).await;
        response.expect_err("it is another one");
    }
    assert_eq!(node.consensus().term(), term);
    // Nor does another node answer in the place of the one that was dialled.
    let address = node.peer_address().to_string();
    let wrong =
        NodeConnector::new(&nation.keyring(&["node/41000001"]), &Purpose::Read, &address, Some(11_000_001));
    let refused = wrong.connect().await.expect_err("it is another node").to_string();
    assert!(refused.contains("node/32000001 answers there, not node/11000001"), "{refused}");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_audit_log_tells_who_administered_the_node() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let request = pb::RemoveRequest { node: 11_000_001 };
    for name in ["operator/41/li.na", "operator"] {
        let operator = nation.client(&node, &[name]);
        let removed = operator.operate(|mut stub| async move { stub.remove(request).await }).await;
        removed.expect_err("there is no such node");
    }
    node.shutdown().await;
    let (lines, broken) = node::health::audit_log::read(&nation.path("data")).expect("a trail");
    assert_eq!(broken, None);
    let lines: Vec<serde_json::Value> =
        lines.iter().map(|line| serde_json::from_str(line).expect("an object")).collect();
    let is_recorded = |who: &str, what: &str, outcome: &str| {
        let fits = |line: &serde_json::Value| {
            let [by, did, ended] =
                ["who", "what", "outcome"].map(|field| line[field].as_str().expect("text"));
            by.starts_with(who) && did.ends_with(what) && ended.contains(outcome)
        };
        lines.iter().any(fits)
    };
    assert!(
        is_recorded("node/32000001", "start", "") && is_recorded("node/32000001", "stop", ""),
        "{lines:?}"
    );
    assert!(is_recorded("operator at 127.0.0.1", "Init", "done"), "{lines:?}");
    assert!(is_recorded("operator/41/li.na at 127.0.0.1", "Remove", "refused"), "{lines:?}");
    assert!(is_recorded("operator at 127.0.0.1", "Remove", "11000001 is not a member"), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_certificate_of_its_own_does_not_start() {
    let nation = Nation::new();
    let open = Settings { keyring: None, listen_api: "0.0.0.0:0".into(), ..nation.settings() };
    let refused = Node::start(open).await.err().expect("anybody could reach it").to_string();
    assert!(refused.contains("gongji cert"), "{refused}");
    let wrong = Keyring::open(nation.certificate("other", &["node/41000001"])).expect("a keyring");
    let refused = Node::start(Settings { keyring: Some(wrong), ..nation.settings() }).await;
    let refused = refused.err().expect("it is another node's").to_string();
    assert!(refused.contains("not a certificate for node/32000001: it names node/41000001"), "{refused}");
    let key = nation.path("node/own.key");
    fs::set_permissions(&key, Permissions::from_mode(0o644)).expect("set");
    let refused = Keyring::open(nation.path("node")).expect_err("every user can read the key").to_string();
    assert!(refused.contains(&format!("chmod 600 {}", key.display())), "{refused}");
}
