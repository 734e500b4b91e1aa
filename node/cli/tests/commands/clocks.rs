//! Clocks that are skewed by days, and messages with terms and stamps far in the future.

use crate::program::{gongji, shutdown, text, wait_until};
use crate::single_node::{address, form, settings};
use client::{Caller, Client, Outcome, Reason};
use ledger::codec;
use node::host::clock::Clock;
use node::raft::clocks::describe_skew;
use node::state::LogId;
use node::{Node, Settings};
use proto::v1 as pb;
use std::path::Path;

const DAY_MS: i64 = 86_400_000;

/// Three voters, each with a clock of its own, and a client of all.
struct ThreeVoters {
    nodes: Vec<Node>,
    clocks: Vec<Clock>,
    client: Client,
    areas: u32,
}

impl ThreeVoters {
    async fn formed(dir: &Path) -> ThreeVoters {
        let mut nodes = Vec::new();
        let mut clocks = Vec::new();
        for id in [11_000_001, 12_000_001, 13_000_001] {
            let clock = Clock::default();
            let settings = Settings { clock: clock.clone(), ..settings(id, &dir.join(id.to_string())) };
            nodes.push(Node::start(settings).await.expect("a fresh node starts"));
            clocks.push(clock);
        }
        form(&nodes).await;
        let addresses = nodes.iter().map(address);
        let client = Client::connect(addresses).await.expect("the nodes listen");
        ThreeVoters { nodes, clocks, client: client.acting_as(Caller::National), areas: 0 }
    }

    /// Submits a transaction that the ledger accepts at any time.
    async fn register_area(&mut self) -> Outcome {
        self.areas += 1;
        let area = (320_100 + self.areas).to_string();
        self.client.register_area(area).send().await.expect("a well-formed call")
    }

    fn leader(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.consensus().leads())
    }

    async fn until(&self, what: &str, holds: impl Fn(&ThreeVoters) -> bool) {
        wait_until(what, async || holds(self)).await;
    }

    /// The time by which ledger time is ahead of the time of day, as each node sees it.
    fn ledger_ahead_ms(&self) -> Vec<i64> {
        self.nodes.iter().map(|node| node.consensus().ledger_ahead_ms()).collect()
    }

    /// The output of `gongji status`, asked of a node.
    async fn status(&self, node: usize) -> String {
        gongji(["status", "--addr", &address(&self.nodes[node])]).await.done("").out
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_clock_is_days_off_does_not_lead_and_does_no_harm() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut voters = ThreeVoters::formed(dir.path()).await;
    for days in [3, -400] {
        voters.until("a leader", |voters| voters.leader().is_some()).await;
        let wrong = voters.leader().expect("one leads");
        voters.clocks[wrong].set_offset_ms(days * DAY_MS);
        let outcome = voters.register_area().await;
        assert!(matches!(outcome, Outcome::Done(_)), "{days} days: {outcome:?}");
        voters.until("another leader", |voters| voters.leader().is_some_and(|leader| leader != wrong)).await;
        for node in &voters.nodes {
            let skew_ms = node.consensus().ledger_ahead_ms();
            assert!(
                skew_ms < 60_000,
                "ledger time is {} with a clock {days} days ahead",
                describe_skew(skew_ms)
            );
        }
        let shown = voters.status((wrong + 1) % 3).await;
        let expected = format!("clock is {}: set it", describe_skew(days * DAY_MS));
        assert!(shown.contains(&expected), "{shown}");
        // Its reads and dry runs go by the right time, too.
        let own = Client::connect([address(&voters.nodes[wrong])]).await.expect("it serves");
        let forecast = own.acting_as(Caller::National).register_area("320199").forecast().await;
        assert!(matches!(&forecast, Ok(read) if matches!(read.value, Outcome::Done(_))), "{forecast:?}");

        voters.clocks[wrong].set_offset_ms(0);
        let is_right = |voters: &ThreeVoters| voters.nodes[wrong].consensus().clock_skew_ms().abs() < 1_000;
        voters.until("a right clock", is_right).await;
        assert!(!voters.status(wrong).await.contains("clock"), "it is right again");
    }
    shutdown(voters.nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ledger_time_that_all_clocks_moved_ahead_is_set_back() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut voters = ThreeVoters::formed(dir.path()).await;
    let expired = |outcome: &Outcome| matches!(outcome, Outcome::Refused(refusal) if refusal.reason == Reason::RequestExpired);
    voters.clocks.iter().for_each(|clock| clock.set_offset_ms(3 * DAY_MS));
    let outcome = voters.register_area().await;
    assert!(expired(&outcome), "its id is three days old: {outcome:?}");
    voters.clocks.iter().for_each(|clock| clock.set_offset_ms(0));
    let outcome = voters.register_area().await;
    assert!(expired(&outcome), "right clocks alone do not help: {outcome:?}");
    voters
        .until("all see it", |voters| voters.ledger_ahead_ms().iter().all(|skew_ms| *skew_ms > DAY_MS))
        .await;
    let shown = voters.status(0).await;
    assert!(shown.contains("ledger time is 3 days ahead of the time of day"), "{shown}");

    let file = dir.path().join("back.jsonl");
    std::fs::write(&file, "{\"caller\":{\"national\":{}},\"set_time_back\":{}}\n").expect("a file");
    let address = address(&voters.nodes[1]);
    gongji(["submit", "--addr", &address, "--file", text(&file)]).await.done("time_set_back");

    let outcome = voters.register_area().await;
    assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    voters
        .until("all see it", |voters| voters.ledger_ahead_ms().iter().all(|skew_ms| *skew_ms < 1_000))
        .await;
    let shown = voters.status(0).await;
    assert!(!shown.contains("ledger time"), "{shown}");
    gongji(["audit", "--addr", &address]).await.done("");
    shutdown(voters.nodes).await;
}

/// A Raft vote.
#[derive(Clone, Copy)]
struct Vote {
    term: u64,
    node: u64,
    /// True if a quorum has granted it.
    is_committed: bool,
}

impl Vote {
    fn of_leader(term: u64, node: u64) -> Vote {
        Vote { term, node, is_committed: true }
    }

    fn of_candidate(term: u64, node: u64) -> Vote {
        Vote { term, node, is_committed: false }
    }

    /// The fields in the order in which they are sent.
    fn to_wire(self) -> (u64, u64, bool) {
        (self.term, self.node, self.is_committed)
    }
}

/// Encodes an append request. With `previous` and `stamp` it has one entry, whose batch is empty.
fn append(vote: Vote, previous: Option<LogId>, stamp: Option<u64>) -> Vec<u8> {
    let Vote { term, node, .. } = vote;
    let head = codec::encode(&(vote.to_wire(), previous, None::<LogId>, u32::from(stamp.is_some())));
    let mut out = (head.len() as u32).to_le_bytes().to_vec();
    out.extend(head);
    if let (Some(stamp), Some(previous)) = (stamp, previous) {
        let batch = codec::encode(&(stamp, Vec::<u8>::new()));
        let log_id = LogId { term, node, index: previous.index + 1 };
        // The tag 1 marks an entry with transactions.
        let head = codec::encode(&(log_id, 1_u32, batch.len() as u32, crc32fast::hash(&batch)));
        let length = head.len() as u32;
        for word in [length, !length, crc32fast::hash(&head)] {
            out.extend(word.to_le_bytes());
        }
        out.extend(head);
        out.extend(batch);
    }
    out
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_message_moves_terms_or_ledger_time_far_ahead() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut voters = ThreeVoters::formed(dir.path()).await;
    assert!(matches!(voters.register_area().await, Outcome::Done(_)));
    let leader = voters.leader().expect("one leads");
    let from = voters.nodes[leader].id();
    let victim = &voters.nodes[(leader + 1) % 3];
    let status = voters.nodes[leader].consensus().status();
    let reached = status.last_log;
    voters.until("a follower that has everything", |_| victim.state().applied().index() == reached).await;

    let address = format!("http://{}", victim.peer_address());
    let mut peer = pb::peer_client::PeerClient::connect(address).await.expect("the node listens");
    let mut info = pb::cluster_client::ClusterClient::new(voters.client.channel());
    let server_info = info.server_info(pb::ServerInfoRequest {}).await.expect("an answer").into_inner();
    let cluster = uuid::Uuid::parse_str(&server_info.cluster).expect("a cluster's id");
    let cluster = bytes::Bytes::copy_from_slice(cluster.as_bytes());
    let instance = bytes::Bytes::copy_from_slice(&status.members[&victim.id()].instance);
    let header = || {
        let cluster = cluster.clone();
        let instance = instance.clone();
        Some(pb::PeerHeader { cluster, from, to: victim.id(), instance, promise: None })
    };
    for term in [u64::MAX, u64::MAX / 2, status.term + 2_000_000] {
        let body = append(Vote::of_leader(term, from), None, None).into();
        let answer = peer.append(pb::AppendRequest { header: header(), body }).await;
        let message = answer.expect_err("no such term was reached").message().to_string();
        assert!(message.contains("is far above"), "{message}");
        let vote = Vote::of_candidate(term, from);
        let vote_body: bytes::Bytes = codec::encode(&(vote.to_wire(), None::<LogId>, true)).into();
        let answer = peer.vote(pb::VoteRequest { header: header(), body: vote_body.clone() }).await;
        assert!(answer.expect_err("no such term was reached").message().contains("is far above"));
        let answer = peer.pre_vote(pb::PreVoteRequest { header: header(), body: vote_body }).await;
        assert!(answer.expect_err("no such term was reached").message().contains("is far above"));
    }

    let last = victim.state().applied().log;
    let in_2099 = 4_070_908_800_000;
    let body: bytes::Bytes = append(Vote::of_leader(status.term, from), last, Some(in_2099)).into();
    let answer = peer.append(pb::AppendRequest { header: header(), body: body.clone() }).await;
    let message = answer.expect_err("nobody has such a clock").message().to_string();
    assert!(message.contains("is stamped") && message.contains("days ahead of the time"), "{message}");
    let stream = tokio_stream::iter([pb::AppendStreamRequest { header: header(), sequence: 1, body }]);
    let mut answers = peer.append_stream(stream).await.expect("a stream").into_inner();
    let message = answers.message().await.expect_err("the same on a stream").message().to_string();
    assert!(message.contains("is stamped"), "{message}");

    assert_eq!(victim.consensus().term(), status.term, "nothing of it was stored");
    assert_eq!(victim.consensus().status().last_log, reached);
    assert!(matches!(voters.register_area().await, Outcome::Done(_)));
    shutdown(voters.nodes).await;
}
