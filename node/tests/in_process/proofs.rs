//! Decisions that are proved with the signatures of the nodes, and checked without them.

use crate::nation::{HOSPITAL, Nation};
use crate::single_node::{NODE, SingleNode, member, settings};
use crate::support::{TIMEOUT, client_of, damage, form_cluster, peer_header, status_of, stop, wait_for};
use client::proof::{Proof, Proved, WitnessPolicy};
use client::{Caller, Client, Error, InstitutionKind};
use ledger::codec;
use node::state::{LogId, files};
use node::{Node, Settings};
use prost::Message;
use proto::v1 as pb;
use proto::v1::cluster_client::ClusterClient;
use proto::v1::peer_client::PeerClient;
use std::path::Path;
use std::time::Duration;

const NODES: [u64; 3] = [11_000_001, 32_000_001, 41_000_001];

/// The public keys of these nodes. Nodes have one as soon as they have hashed their first entry.
async fn policy(nodes: &[Node]) -> WitnessPolicy {
    let mut keys = Vec::new();
    for node in nodes {
        let mut stub = ClusterClient::new(client_of(node).channel());
        let key = async || {
            let info = stub.server_info(pb::ServerInfoRequest {}).await.expect("an answer").into_inner();
            info.witness_key.parse().ok()
        };
        keys.push(wait_for("it has a key", key).await);
    }
    WitnessPolicy::of_nodes(&keys).parse().expect("a policy")
}

/// Proves a decision, and checks the text of the proof.
async fn proved(client: &Client, witnesses: &WitnessPolicy, index: u64, place: u32) -> Proved {
    let proof = client.clone().within(TIMEOUT).prove(index, place).await.expect("it is proved").to_string();
    proof.parse::<Proof>().expect("a proof").verify(witnesses).expect("it holds")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_proves_exactly_the_decisions_that_clients_get() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, client) = form_cluster(dir.path(), &NODES).await;
    let national = client.acting_as(Caller::National);
    let calls = [320_100, 320_200, 320_300].map(|area| national.register_area(area.to_string()).prepare());
    client.submit_batch(&calls[..1]).await.remove(0).expect("decided").done().expect("done");
    // The first one is repeated, so it is no decision of the second entry.
    for outcome in client.submit_batch(&calls).await {
        outcome.expect("decided").done().expect("done");
    }
    let witnesses = policy(&nodes).await;
    let last = nodes[0].state().applied().index();
    let mut watch = client.watch(1).with_transactions();
    let mut count = 0;
    while let Some(entry) = watch.next_until(last).await.expect("entries") {
        for decision in entry.decisions {
            let receipt = decision.outcome.clone().done().expect("done");
            let prover = client_of(&nodes[count % 3]);
            let proved = proved(&prover, &witnesses, receipt.index, receipt.place).await;
            let theirs = client::Decision::from_proto(proved.decision).expect("a decision");
            assert_eq!(format!("{theirs:?}"), format!("{decision:?}"));
            assert!(proved.quorum.signed.len() >= 2, "{:?}", proved.quorum);
            count += 1;
        }
    }
    assert!(count >= 4, "{count} decisions");
    let nothing = client.prove(last + 1, 0).await.expect_err("it does not exist");
    assert!(matches!(nothing, Error::Absent { .. }), "{nothing:?}");
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restarted_node_continues_what_it_has_signed_and_repairs_its_tree() {
    let dir = tempfile::tempdir().expect("a folder");
    let SingleNode { node, client, .. } = SingleNode::formed(dir.path()).await;
    let witnesses = policy(std::slice::from_ref(&node)).await;
    let register = async |client: &Client, area: u32| {
        let sent = client.acting_as(Caller::National).register_area(area.to_string()).send().await;
        sent.expect("decided").done().expect("done")
    };
    let first = register(&client, 320_100).await;
    let before = proved(&client, &witnesses, first.index, first.place).await;
    node.shutdown().await;
    damage(&dir.path().join("tree/0"));

    let settings = Settings { expected: Default::default(), ..settings(NODE, dir.path()) };
    let node = Node::start(settings).await.expect("it starts");
    let client = client_of(&node).within(TIMEOUT);
    let second = register(&client, 320_200).await;
    let after = proved(&client, &witnesses, second.index, second.place).await;
    assert!(after.head.size > before.head.size);
    let again = proved(&client, &witnesses, first.index, first.place).await;
    assert_eq!((again.decision.encode_to_vec(), again.head), (before.decision.encode_to_vec(), after.head));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joined_by_a_snapshot_proves_the_whole_history() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let mut first = settings(NODE, dirs[0].path());
    first.raft.keep_entries = 5;
    let cluster = SingleNode::with(first).await;
    cluster.register_areas(40).await;
    let mut stub = ClusterClient::new(cluster.client.channel());
    stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
    let purged = async || (status_of(&cluster.client).await.log_entries < 20).then_some(());
    wait_for("the log is purged", purged).await;
    let joined = Node::start(settings(41_000_001, dirs[1].path())).await.expect("it starts");
    let request = pb::AddLearnerRequest { member: Some(member(&joined)), wait: true };
    stub.add_learner(request).await.expect("it joins");
    let done = cluster.done(cluster.national().register_area("330100")).await;
    let nodes = [cluster.node, joined];
    let witnesses = policy(&nodes).await;
    let client = client_of(&nodes[1]);
    assert_eq!(proved(&client, &witnesses, done.index, done.place).await.quorum.signed, ["32", "41"]);
    wait_for("it is backfilled", async || nodes[1].state().journal_gaps().is_empty().then_some(())).await;
    assert_eq!(proved(&client, &witnesses, 3, 0).await.quorum.signed, ["32", "41"]);
    assert_eq!(nodes[1].state().repair_count(), 0, "its tree was built again");
    stop(nodes.into()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forged_record_of_another_node_is_not_backfilled() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
    let mut first = settings(NODE, dirs[0].path());
    first.raft.keep_entries = 5;
    let cluster = SingleNode::with(first).await;
    cluster.register_areas(40).await;
    let mut stub = ClusterClient::new(cluster.client.channel());
    stub.snapshot(pb::SnapshotRequest {}).await.expect("a snapshot");
    let last = cluster.node.state().applied().index();
    cluster.client.clone().within(TIMEOUT).prove(last, 0).await.expect("all entries are in the tree");
    let forged = backdate_first_record(dirs[0].path());
    let purged = async || (status_of(&cluster.client).await.log_entries < 20).then_some(());
    wait_for("the log is purged", purged).await;

    let joined = Node::start(settings(41_000_001, dirs[1].path())).await.expect("it starts");
    let request = pb::AddLearnerRequest { member: Some(member(&joined)), wait: true };
    stub.add_learner(request).await.expect("it joins");
    wait_for("it has the snapshot", async || (joined.state().applied().index() >= last).then_some(())).await;
    let only_forged_is_left = async || {
        let gaps = joined.state().journal_gaps();
        assert!(!gaps.is_empty(), "it has taken the forged record");
        gaps.iter().all(|gap| gap.last == forged).then_some(())
    };
    wait_for("the other entries are backfilled", only_forged_is_left).await;
    let trouble = status_of(&client_of(&joined)).await.trouble;
    assert!(trouble.contains(&format!("its journal lacks entries 1 to {forged}")), "{trouble}");
    stop(vec![cluster.node, joined]).await;
}

/// Changes the time of the journal's first record, with a matching checksum. Returns its index.
fn backdate_first_record(dir: &Path) -> u64 {
    const SEGMENT_HEAD_BYTES: usize = 36;
    let (_, path) = files::list(&dir.join("journal")).expect("a folder").remove(0);
    let mut record = std::fs::read(&path).expect("a segment").split_off(SEGMENT_HEAD_BYTES);
    // The fields are the length, the checksum, the index and the time.
    record.truncate(8 + u32::from_le_bytes(record[..4].try_into().expect("a length")) as usize);
    record[16] ^= 1;
    let checksum = files::crc_of(&[&record[..4], &record[8..]]);
    record[4..8].copy_from_slice(&checksum);
    files::overwrite(&path, SEGMENT_HEAD_BYTES as u64, &record).expect("written");
    u64::from_le_bytes(record[8..16].try_into().expect("an index"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_decision_is_proved_only_to_those_who_may_see_it() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let client = |text: &str| nation.client(&node, &[text]);
    let done = client("national").acting_as(Caller::National).register_area("320500").send().await;
    done.expect("allowed").done().expect("done");
    let province = client("province/32").acting_as(Caller::province("32"));
    let registered =
        province.register_institution(HOSPITAL, InstitutionKind::Hospital, "320500", true).send().await;
    let registered = registered.expect("allowed").done().expect("done");
    for (text, sees) in
        [("auditor", true), ("province/32", true), ("province/41", false), ("agency/320500", false)]
    {
        match client(text).prove(registered.index, registered.place).await {
            Ok(_) => assert!(sees, "{text}"),
            Err(error) => assert!(!sees && matches!(error, Error::Absent { .. }), "{text}: {error}"),
        }
    }
    node.shutdown().await;
}

/// The kind of a log entry, as nodes store and send it.
#[derive(serde::Serialize)]
enum EntryKind {
    #[allow(dead_code)] // the others are numbered after it
    Blank,
    Normal {
        bytes: u32,
        crc: u32,
    },
}

/// A former member that claims to be the leader of a later term.
struct ByzantineLeader {
    term: u64,
    id: u64,
}

impl ByzantineLeader {
    /// Appends an entry that registers an area to a node's log. Returns the index of that entry.
    async fn append(&self, node: &Node, area: &str) -> u64 {
        let ByzantineLeader { term, id } = *self;
        let client = client_of(node).acting_as(Caller::National);
        let call = client.register_area(area).transaction();
        let transaction = node::wire::transaction_from_proto(&call).expect("well-formed");
        let applied = node.state().applied();
        let stamp = ledger::Stamp(applied.time.0 + 1);
        let batch = node::state::batch::Batch::new(stamp, vec![transaction]);
        let log = LogId { term, node: id, index: applied.index() + 1 };
        let kind =
            EntryKind::Normal { bytes: batch.bytes().len() as u32, crc: crc32fast::hash(batch.bytes()) };
        let entry = codec::encode(&(log, kind));
        let length = entry.len() as u32;
        let head = codec::encode(&((term, id, true), applied.log, Some(log), 1_u32));
        let body = [
            &(head.len() as u32).to_le_bytes()[..],
            &head,
            &length.to_le_bytes(),
            &(!length).to_le_bytes(),
            &crc32fast::hash(&entry).to_le_bytes(),
            &entry,
            batch.bytes(),
        ];
        let peer = PeerClient::connect(format!("http://{}", node.peer_address())).await;
        let request =
            pb::AppendRequest { header: Some(peer_header(&client, id).await), body: body.concat().into() };
        peer.expect("it listens").append(request).await.expect("it believes the leader");
        applied_by(std::slice::from_ref(node), log.index).await;
        log.index
    }
}

/// Waits until all of these nodes have applied an entry.
async fn applied_by(nodes: &[Node], index: u64) {
    let applied = async || nodes.iter().all(|node| node.state().applied().index() >= index).then_some(());
    wait_for("the entry is applied", applied).await;
}

/// Three nodes that have applied the same entries. The last one is stopped, and a Byzantine leader uses its
/// id.
async fn with_byzantine_leader(dir: &Path) -> (Vec<Node>, ByzantineLeader) {
    let (mut nodes, client) = form_cluster(dir, &NODES).await;
    let done = client.acting_as(Caller::National).register_area("320100").send().await;
    applied_by(&nodes, done.expect("decided").done().expect("done").index).await;
    policy(&nodes).await;
    let byzantine = ByzantineLeader { term: nodes[0].consensus().term() + 10, id: NODES[2] };
    nodes.pop().expect("three nodes").shutdown().await;
    (nodes, byzantine)
}

/// Asks a node for the proof of a decision that it believes in. It cannot get one.
async fn not_proved(node: &Node, index: u64) {
    let client = client_of(node).within(Duration::from_secs(3));
    let refused = client.prove(index, 0).await.expect_err("only one node believes in it");
    assert!(matches!(refused, Error::NoAnswer { .. }), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_keeps_two_histories_is_found_out() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, byzantine) = with_byzantine_leader(dir.path()).await;
    let index = byzantine.append(&nodes[0], "320200").await;
    assert_eq!(byzantine.append(&nodes[1], "320300").await, index);
    let warned = async || {
        // Neither entry can be proved, because each node only signs its own history.
        not_proved(&nodes[0], index).await;
        let status = status_of(&client_of(&nodes[0])).await;
        status.warnings.contains(&pb::Warning::History.into()).then_some(status.trouble)
    };
    let notes = wait_for("it warns", warned).await;
    assert!(notes.contains(&format!("node 32000001 has signed, from log index {index} on")), "{notes}");
    not_proved(&nodes[1], index).await;
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invented_decision_is_signed_by_nobody_else() {
    let dir = tempfile::tempdir().expect("a folder");
    let (nodes, byzantine) = with_byzantine_leader(dir.path()).await;
    // Only one node believes in it.
    let index = byzantine.append(&nodes[1], "320200").await;
    not_proved(&nodes[1], index).await;
    stop(nodes).await;
}
