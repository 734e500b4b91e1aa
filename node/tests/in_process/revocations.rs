//! Nothing lifts a revocation: no older list, no unreadable one, no new leader and no restore. A later list
//! lifts a hold.

use crate::nation::{NODE, Nation, name, try_handshake};
use crate::single_node::member;
use crate::support::{status_of, stop, wait_for};
use client::{Caller, Client, Keyring};
use node::offline::backup::{Founder, recover};
use node::raft::Member;
use node::trust::issue::{Authority, DAY, validity_from_now};
use node::{Node, Settings};
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};
use x509_parser::pem::parse_x509_pem;

const OTHER: u64 = 41_000_001;

async fn is_revoked(holder: &Path, node: &Node) -> bool {
    try_handshake(holder, node.api_address()).await.is_err_and(|error| error.contains("Revoked"))
}

async fn wait_until_revoked(holder: &Path, nodes: &[Node]) {
    for node in nodes {
        wait_for("the revocation counts", async || is_revoked(holder, node).await.then_some(())).await;
    }
}

/// Revokes a name at the authority in a folder, and gives its list to the node of another folder.
fn revoke(nation: &Nation, authority: &str, holder: &str, node: &str) {
    let folder = nation.path(authority);
    assert_eq!(
        Authority::open(&folder).expect("an authority").revoke(&name(holder), None).expect("a list"),
        1
    );
    fs::copy(folder.join("ca.crl"), nation.path(node).join("ca.crl")).expect("copied");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_list_of_an_older_copy_of_the_authority_only_adds() {
    let nation = Nation::new();
    let nodes = nation.formed_of(vec![nation.settings(), nation.settings_of(OTHER, "other")]).await;
    let first = nation.certificate("first", &["province/41"]);
    let second = nation.certificate("second", &["province/44"]);
    let third = nation.certificate("third", &["province/45"]);
    let issued = fs::read(nation.path("ca/issued")).expect("read");
    revoke(&nation, "ca", "province/41", "node");
    wait_until_revoked(&first, &nodes).await;

    fs::write(nation.path("ca/issued"), issued).expect("written");
    revoke(&nation, "ca", "province/44", "node");
    wait_until_revoked(&second, &nodes).await;
    // A further list shows that each node has read its folders since it stored the second one.
    revoke(&nation, "ca", "province/45", "node");
    wait_until_revoked(&third, &nodes).await;
    for node in &nodes {
        assert!(is_revoked(&first, node).await);
    }
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreadable_file_blocks_no_revocation_and_an_unreadable_list_no_start() {
    let nation = Nation::new();
    let nodes = nation.formed_of(vec![nation.settings(), nation.settings_of(OTHER, "other")]).await;
    let stolen = nation.certificate("stolen", &["province/41"]);
    for file in ["other/41.crl", "other/41.crt"] {
        fs::write(nation.path(file), [0x30, 0]).expect("written");
    }
    revoke(&nation, "ca", "province/41", "node");
    wait_until_revoked(&stolen, &nodes).await;
    stop(nodes).await;

    let settings = nation.settings();
    fs::write(nation.path("node/ca.crl"), "").expect("written");
    let keyring = Some(Keyring::open_despite_bad_lists(nation.path("node")).expect("a keyring"));
    let node = Node::start(Settings { keyring, ..settings }).await.expect("it starts");
    assert!(is_revoked(&stolen, &node).await);
    let operator = nation.client(&node, &["operator"]);
    let warns = async || status_of(&operator).await.trouble.contains("ca.crl: it is empty").then_some(());
    wait_for("a warning names the file", warns).await;
    stop(vec![node]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_refuses_a_revoked_certificate_before_it_is_a_member() {
    let nation = Nation::new();
    let leader = nation.formed().await;
    let stolen = nation.certificate("stolen", &["national"]);
    revoke(&nation, "ca", "national", "node");
    wait_until_revoked(&stolen, std::slice::from_ref(&leader)).await;
    let listed = async || {
        leader.state().offline_reader().ok()?.restrictions.get(())?.revocation_lists.first().copied()
    };
    wait_for("the leader passes the list on", listed).await;

    // The connection is open before the node has any list, and no message waits in it.
    let new = Node::start(nation.settings_of(OTHER, "other")).await.expect("it starts");
    let keyring = Keyring::open(&stolen).expect("a keyring");
    let client = Client::connect_lazy_with(&keyring, [new.api_address().to_string()]).expect("an address");
    let mut connection = ClusterClient::new(client.channel());
    connection.server_info(pb::ServerInfoRequest {}).await.expect("the node does not know better yet");

    let request = pb::AddLearnerRequest { member: Some(member(&new)), wait: false };
    let mut operator = ClusterClient::new(nation.client(&leader, &["operator"]).channel());
    let call = client.acting_as(Caller::National).within(Duration::from_secs(1)).register_area("320100");
    let join = async {
        operator.add_learner(request).await.expect("it joins");
        connection.server_info(pb::ServerInfoRequest {}).await
    };
    let (info, sent) = tokio::join!(join, call.send());
    assert!(info.is_err() && is_revoked(&stolen, &new).await, "{info:?}");
    assert!(leader.state().offline_reader().expect("a ledger").areas.is_empty(), "{sent:?}");
    stop(vec![new, leader]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_with_sm2_reaches_all_nodes_and_the_status_names_each_one_with_sha_1() {
    let nation = Nation::new();
    let settings = vec![nation.settings(), nation.settings_of(OTHER, "other")];
    let holder = nation.certificate("holder", &["gateway/32"]);
    let put = |path: &str, text: &str| fs::write(nation.path(path), text).expect("written");
    put("holder/own.crt", include_str!("lists/sm2-holder.crt"));
    put("holder/own.key", include_str!("lists/holder.key"));
    for file in ["node/32.crt", "other/32.crt"] {
        put(file, include_str!("lists/sm2.crt"));
    }
    let nodes = nation.formed_of(settings).await;
    for node in &nodes {
        wait_for("it is valid", async || try_handshake(&holder, node.api_address()).await.ok()).await;
    }
    put("node/32.crl", include_str!("lists/sm2.crl"));
    wait_until_revoked(&holder, &nodes).await;

    let files = ["41.crl", "44.crl"];
    files.iter().for_each(|file| put(&format!("node/{file}"), include_str!("lists/sha1.crl")));
    let refused = Keyring::open(nation.path("node")).expect_err("no client takes such a list");
    assert!(refused.to_string().contains("SHA-1"), "{refused}");
    let operator = nation.client(&nodes[0], &["operator"]);
    wait_for("the status names both files", async || {
        let trouble = status_of(&operator).await.trouble;
        let is_named = |file: &&str| trouble.contains(&format!("{file}: its signature has an algorithm"));
        (files.iter().all(is_named) && !trouble.contains("wrong signature")).then_some(())
    })
    .await;
    stop(nodes).await;
}

/// A list in the name of the nation's authority, from a day after 1970 and by a key, which suspends the
/// holders in some folders.
fn list_of_holds(nation: &Nation, key: &str, day: u32, holders: &[&Path]) -> String {
    let read = |path| fs::read_to_string(nation.path(path)).expect("a file");
    let key = rcgen::KeyPair::from_pem(&read(key)).expect("a key");
    let issuer = rcgen::Issuer::from_ca_cert_pem(&read("ca/ca.crt"), key).expect("an authority");
    let hold = |holder: &&Path| {
        let (_, pem) = parse_x509_pem(&fs::read(holder.join("own.crt")).expect("a file")).expect("PEM");
        rcgen::RevokedCertParams {
            serial_number: pem.parse_x509().expect("a certificate").raw_serial().to_vec().into(),
            revocation_time: SystemTime::UNIX_EPOCH.into(),
            reason_code: Some(rcgen::RevocationReason::CertificateHold),
            invalidity_date: None,
        }
    };
    let list = rcgen::CertificateRevocationListParams {
        this_update: (SystemTime::UNIX_EPOCH + day * DAY).into(),
        next_update: validity_from_now(DAY).end.into(),
        crl_number: u64::from(day).into(),
        issuing_distribution_point: None,
        revoked_certs: holders.iter().map(hold).collect(),
        key_identifier_method: rcgen::KeyIdMethod::Sha256,
    };
    list.signed_by(&issuer).and_then(|list| list.pem()).expect("a list")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_later_list_of_its_authority_lifts_a_hold_and_does_so_at_all_nodes() {
    let nation = Nation::new();
    let nodes = nation.formed_of(vec![nation.settings(), nation.settings_of(OTHER, "other")]).await;
    let mislaid = nation.certificate("mislaid", &["province/41"]);
    let put = |path: &str, list: String| fs::write(nation.path(path), list).expect("written");
    put("node/held.crl", list_of_holds(&nation, "ca/ca.key", 2, &[&mislaid]));
    wait_until_revoked(&mislaid, &nodes).await;

    put("node/older.crl", list_of_holds(&nation, "ca/ca.key", 1, &[]));
    put("node/forged.crl", list_of_holds(&nation, "mislaid/own.key", 3, &[]));
    let keys = Keyring::open(nation.path("node")).expect("a keyring").keys();
    let holder = Keyring::open(&mislaid).expect("a keyring").keys();
    assert!(keys.authorities().own(holder.pairs().next().expect("a certificate")).is_err());

    // The first node keeps the file with the hold.
    put("other/ca.crl", list_of_holds(&nation, "ca/ca.key", 3, &[]));
    for node in &nodes {
        wait_for("the hold is lifted", async || try_handshake(&mislaid, node.api_address()).await.ok()).await;
    }
    stop(nodes).await;
}

/// An authority in the folder `issuing`, whose certificate the nation has signed.
fn intermediate(nation: &Nation) -> Authority {
    Authority::create(&nation.path("issuing"), "gongji", validity_from_now(DAY)).expect("an authority");
    let read = |path| fs::read_to_string(nation.path(path)).expect("a file");
    let key = |path| rcgen::KeyPair::from_pem(&read(path)).expect("a key");
    let root = rcgen::Issuer::from_ca_cert_pem(&read("ca/ca.crt"), key("ca/ca.key")).expect("an authority");
    let mut params = rcgen::CertificateParams::default();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    params.subject_alt_names =
        vec![rcgen::SanType::URI("spiffe://gongji/national".try_into().expect("a name"))];
    let signed = params.signed_by(&key("issuing/ca.key"), &root).expect("a certificate");
    fs::write(nation.path("issuing/ca.crt"), signed.pem()).expect("written");
    Authority::open(&nation.path("issuing")).expect("an authority")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_list_of_an_intermediate_authority_reaches_the_leader_and_outlasts_a_restore() {
    let nation = Nation::new();
    let nodes = nation.formed_of(vec![nation.settings(), nation.settings_of(OTHER, "other")]).await;
    let stolen =
        nation.certificate_of(&intermediate(&nation), "stolen", &["province/41"], validity_from_now(DAY));
    let chain = ["stolen/own.crt", "issuing/ca.crt"].map(|file| fs::read(nation.path(file)).expect("read"));
    fs::write(stolen.join("own.crt"), chain.concat()).expect("written");
    try_handshake(&stolen, nodes[0].api_address()).await.expect("it is valid");

    let leader = status_of(&nation.client(&nodes[0], &["operator"])).await.leader;
    revoke(&nation, "issuing", "province/41", if leader == NODE { "other" } else { "node" });
    wait_until_revoked(&stolen, &nodes).await;
    let recorded = async || {
        nodes[0].state().offline_reader().ok()?.restrictions.get(())?.revocation_lists.first().copied()
    };
    wait_for("the ledger has the list", recorded).await;
    stop(nodes).await;

    let settings = recovered(&nation, "data");
    fs::remove_dir_all(settings.data_dir.join("revoked")).expect("only the ledger has the list now");
    let node = Node::start(settings).await.expect("it starts");
    assert!(is_revoked(&stolen, &node).await);
    stop(vec![node]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_status_names_a_wrongly_signed_list_of_an_intermediate_authority() {
    let nation = Nation::new();
    let nodes = nation.formed_of(vec![nation.settings()]).await;
    let stolen =
        nation.certificate_of(&intermediate(&nation), "stolen", &["province/41"], validity_from_now(DAY));
    let chain = ["stolen/own.crt", "issuing/ca.crt"].map(|file| fs::read(nation.path(file)).expect("read"));
    fs::write(stolen.join("own.crt"), chain.concat()).expect("written");
    revoke(&nation, "issuing", "province/41", "stolen");
    let list = fs::read(stolen.join("ca.crl")).expect("a list");
    fs::remove_file(stolen.join("ca.crl")).expect("removed");
    let mut list = parse_x509_pem(&list).expect("PEM").1.contents;
    *list.last_mut().expect("a signature") ^= 1;
    fs::write(nation.path("node/issuing.crl"), list).expect("written");

    let operator = nation.client(&nodes[0], &["operator"]);
    wait_for("the status names the list", async || {
        try_handshake(&stolen, nodes[0].api_address()).await.expect("the list revokes nothing");
        status_of(&operator).await.trouble.contains("wrong signature").then_some(())
    })
    .await;
    stop(nodes).await;
}

/// Recovers a node's directory. Returns the settings of the new node, which has no list of its own.
fn recovered(nation: &Nation, data: &str) -> Settings {
    let settings = Settings { expected: Default::default(), ..nation.settings_of(NODE + 1, "successor") };
    let member = Member { peer: "127.0.0.1:1".into(), api: "127.0.0.1:2".into(), ..Member::default() };
    let founder =
        Founder { data_dir: settings.data_dir.clone(), node: NODE + 1, member, ..Founder::default() };
    tokio::task::block_in_place(|| recover(&[nation.path(data)], &founder, None, false)).expect("restored");
    settings
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_without_a_quorum_outlasts_the_recovery() {
    let nation = Nation::new();
    let mut nodes = nation.formed_of(vec![nation.settings(), nation.settings_of(OTHER, "other")]).await;
    // A leader would put the list into its own log.
    let leader = status_of(&nation.client(&nodes[0], &["operator"])).await.leader;
    stop(vec![nodes.remove(usize::from(leader != NODE))]).await;
    let (follower, data) =
        if leader == NODE { ("other", format!("data-{OTHER}")) } else { ("node", "data".into()) };
    let stolen = nation.certificate("stolen", &["province/41"]);
    revoke(&nation, "ca", "province/41", follower);
    wait_for("the node has stored the list", async || {
        fs::read_dir(nation.path(&data).join("revoked")).ok()?.next()
    })
    .await
    .expect("a file");
    stop(nodes).await;

    let node = Node::start(recovered(&nation, &data)).await.expect("it starts");
    assert!(is_revoked(&stolen, &node).await);
    stop(vec![node]).await;
}
