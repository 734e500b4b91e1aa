//! Messages that their senders have signed, and transactions that a node has invented.

use crate::nation::{HOSPITAL, NODE, Nation, name};
use crate::single_node;
use crate::support::{TIMEOUT, damage, peer_header, status_of, stop, wait_for};
use client::proof::{check_seal, may_sign, transaction_hash};
use client::trust::{Authorities, Keyring, NodeConnector, Purpose};
use client::{Caller, Client, Error, InstitutionKind};
use ledger::codec;
use node::state::batch::SignedTransactions;
use node::trust::issue::{Authority, DAY, validity_from_now};
use node::{Node, Settings};
use proto::v1 as pb;
use std::fs;
use std::time::{Duration, SystemTime};
use tonic::transport::Endpoint;

/// Three nodes. Those for which `needs` is true need signatures from this log index on.
async fn formed(nation: &Nation, from: u64, needs: [bool; 3]) -> Vec<Node> {
    let settings = [11_000_001, 32_000_001, 41_000_001].into_iter().zip(needs).map(|(node, needs)| {
        Settings { seals_from: needs.then_some(from), ..nation.settings_of(node, &format!("node-{node}")) }
    });
    nation.formed_of(settings.collect()).await
}

/// The leader's place among the nodes.
async fn leader(nodes: &[Node]) -> usize {
    wait_for("somebody leads", async || nodes.iter().position(|node| node.consensus().leads())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn senders_sign_once_a_node_asks_for_it_and_anybody_can_check_that() {
    let nation = Nation::new();
    let nodes = formed(&nation, 1, [true; 3]).await;
    let national = nation.client(&nodes[0], &["national"]).acting_as(Caller::National);
    let province = nation.client(&nodes[1], &["province/32"]).acting_as(Caller::province("32"));
    national.register_area("320500").send().await.expect("signed").done().expect("done");
    // A malformed transaction does not spoil the signature over the others.
    let institution =
        |code: &str| province.register_institution(code, InstitutionKind::Hospital, "320500", true);
    let calls = [institution(HOSPITAL), institution("H3205"), institution("H32050000002")];
    let calls = calls.map(|call| call.prepare());
    let outcomes = province.submit_batch(&calls).await;
    assert!(matches!(outcomes[1], Err(Error::Malformed { .. })), "{outcomes:?}");
    let mut done = outcomes.into_iter().flatten().map(|outcome| outcome.done().expect("done"));
    let last = done.next_back().expect("two are done");
    let streamed = province.submitter().submit(institution("H32050000003")).await;
    let streamed = streamed.expect("signed").done().expect("done");

    let auditor = nation.client(&nodes[2], &["auditor"]);
    let authorities = Authorities::open(nation.path("ca")).expect("the authority");
    let mut watch = auditor.watch(1).with_transactions().with_seals();
    let mut signed = Vec::new();
    let mut last_signature = None;
    while let Some(entry) = watch.next_until(streamed.index).await.expect("entries") {
        for seal in &entry.seals {
            let hashes = seal.hashes.as_chunks::<32>().0;
            let check = |hashes: &[_]| check_seal(seal, hashes, &authorities, "gongji", entry.time);
            let signer = check(hashes).expect("it holds");
            for decision in &entry.decisions {
                let hash = transaction_hash(decision.transaction.as_ref().expect("a transaction"));
                assert!(hashes.contains(&hash) && may_sign(&signer.names, &decision.caller));
                signed.push(signer.names[0].to_string());
            }
            let mut changed = hashes.to_vec();
            changed[0][0] ^= 1;
            check(&changed).expect_err("another transaction");
            last_signature = Some((seal.clone(), hashes.to_vec()));
        }
    }
    assert_eq!(signed, ["national", "province/32", "province/32", "province/32"]);
    // Each node has checked all of that before it signs the history.
    let proof = auditor.prove(last.index, last.place).await.expect("it is proved");
    assert!(!proof.to_string().is_empty());

    // Messages that are on their way during a revocation do not look invented.
    nation.authority.revoke(&name("province/32"), None).expect("revoked");
    let authorities = Authorities::open(nation.path("ca")).expect("the authority");
    let (seal, hashes) = last_signature.expect("the province has signed");
    let check = |after: u64| {
        let time = SystemTime::now() + Duration::from_secs(after);
        check_seal(&seal, &hashes, &authorities, "gongji", time)
    };
    check(30).expect("the nodes may not know it yet");
    check(3_600).expect_err("it was revoked an hour before");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stolen_node_cannot_forward_what_it_has_invented() {
    let nation = Nation::new();
    // The ports ask for signatures before the log needs them, because messages wait until they are in the
    // log.
    let nodes = formed(&nation, 1_000, [true; 3]).await;
    let place = leader(&nodes).await;
    let leader = &nodes[place];
    let thief = &nodes[(place + 1) % 3];
    let client = nation.client(leader, &["national"]).acting_as(Caller::National);
    let invented = client.register_area("320500").transaction();
    let invented = node::wire::transaction_from_proto(&invented).expect("well-formed");
    let keyring = Keyring::open(nation.path(&format!("node-{}", thief.id()))).expect("its own certificate");
    let address = leader.peer_address().to_string();
    let purpose = Purpose::Node(thief.id());
    let connector = NodeConnector::new(&keyring, &purpose, &address, Some(leader.id()));
    let channel = Endpoint::from_shared(format!("http://{address}")).expect("an address");
    let channel = channel.connect_with_connector(connector).await.expect("a member may connect");
    let transactions = codec::encode(&SignedTransactions::from(vec![invented])).into();
    let header = Some(peer_header(&client, thief.id()).await);
    let request = pb::ProposeRequest { header, hops: 1, transactions, ..Default::default() };
    let refused =
        pb::peer_client::PeerClient::new(channel).propose(request).await.expect_err("nobody has signed it");
    assert_eq!(proto::status::reason_of(&refused), Some(pb::Reason::SealMissing), "{refused:?}");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn honest_nodes_sign_no_history_with_an_invented_transaction_and_name_it() {
    let nation = Nation::new();
    // One node needs no signatures. It is made the leader, so it can bring anything into the log.
    let nodes = formed(&nation, 1, [false, true, true]).await;
    let hand_over = async || {
        let place = leader(&nodes).await;
        // Another election may come first.
        nodes[place].consensus().transfer_leadership(Some(nodes[0].id()), TIMEOUT).await.ok();
        nodes[0].consensus().leads().then_some(())
    };
    wait_for("it leads", hand_over).await;
    let client = nation.client(&nodes[0], &["national"]).acting_as(Caller::National);
    let invented = client.register_area("320500").send().await.expect("accepted").done().expect("done");
    let refused = client.clone().within(Duration::from_secs(3)).prove(invented.index, invented.place).await;
    assert!(matches!(refused, Err(Error::NoAnswer { .. })), "{refused:?}");
    let honest = nation.client(&nodes[1], &["operator"]);
    let warned = async || {
        let status = status_of(&honest).await;
        status.warnings.contains(&pb::Warning::History.into()).then_some(status.trouble)
    };
    let notes = wait_for("it warns", warned).await;
    assert!(notes.contains(&format!("log entry {} may be invented", invented.index)), "{notes}");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tree_is_repaired_although_its_senders_certificates_have_a_new_authority() {
    let nation = Nation::new();
    let settings = Settings { seals_from: Some(1), ..nation.settings() };
    let node = nation.formed_of(vec![settings]).await.remove(0);
    let national = nation.client(&node, &["national"]).acting_as(Caller::National);
    let done = national.register_area("320500").send().await.expect("signed").done().expect("done");
    national.prove(done.index, done.place).await.expect("it is proved");
    node.shutdown().await;

    damage(&nation.path("data/tree/0"));
    let other = Authority::create(&nation.path("other"), "gongji", validity_from_now(100 * DAY))
        .expect("an authority");
    let keyring = |folder: &str, name: &str| {
        let folder = nation.certificate_of(&other, folder, &[name], validity_from_now(100 * DAY));
        fs::copy(nation.path("other/ca.crt"), folder.join("ca.crt")).expect("copied");
        Keyring::open(folder).expect("a keyring")
    };
    let settings = Settings {
        keyring: Some(keyring("new-node", &format!("node/{NODE}"))),
        seals_from: Some(1),
        expected: Default::default(),
        ..single_node::settings(NODE, &nation.path("data"))
    };
    let node = Node::start(settings).await.expect("it starts");
    let keyring = keyring("new-national", "national");
    let client = Client::connect_lazy_with(&keyring, [node.api_address().to_string()]);
    let national = client.expect("an address").within(TIMEOUT).acting_as(Caller::National);
    let done = national.register_area("320600").send().await.expect("signed").done().expect("done");
    national.prove(done.index, done.place).await.expect("the older signatures were checked before");
    node.shutdown().await;
}
