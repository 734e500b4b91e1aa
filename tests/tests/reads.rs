//! Reads at three levels of consistency from every kind of node, and writes through every node.

use client::v1::consistency::Level;
use client::v1::query_client::QueryClient;
use client::v1::{Consistency as ProtoConsistency, GetPersonRequest};
use client::{Caller, Client, Consistency, Error, Outcome, Prepared, Reason, Success};
use futures::future::join_all;
use std::net::SocketAddr;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::history::ExpectedAnswer;
use tests::cluster::Options;
use tests::harness::{run, wait_for};
use tests::recorder::{AREAS, Recorder};
use tests::scenario::Scenario;
use tests::traffic::LoadConfig;
use tonic::transport::Endpoint;
use workload::{hospital, yuan};

/// Three voters and a learner.
fn with_learner() -> Options {
    Options { learners: 1, ..Options::default() }
}

/// The indexes of all nodes.
const NODES: [usize; 4] = [0, 1, 2, 3];

/// Credits one fen through one node.
async fn credit(scenario: &Scenario, through: &Client) -> Success {
    let family = &scenario.fixture.families[0];
    let recorder = Recorder::new(through, &scenario.history);
    let agency = Caller::agency(family.donor_area);
    recorder.expect_done(&agency, |client| client.credit_account(&family.donor, yuan(1), "2026-10")).await
}

/// A read of the sum that was credited to an account.
struct Credited {
    /// The sum, in fen.
    amount: u64,
    index: u64,
    /// The node that answered.
    node: u64,
}

/// Reads the credits of the first donor.
async fn credited(scenario: &Scenario, client: &Client) -> Result<Credited, client::Error> {
    let read = client.person(&scenario.fixture.families[0].donor).await?;
    let account = read.value.account.expect("a donor has an account");
    let amount: client::Yuan = account.credited.parse().expect("an amount");
    Ok(Credited { amount: amount.fen(), index: read.index, node: read.node })
}

#[test]
fn every_read_level_holds_on_every_node() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, with_learner()).await;
        let clients: Vec<Client> = NODES.map(|node_index| scenario.cluster.client_of(node_index)).to_vec();
        let Credited { amount: start, .. } = credited(&scenario, &clients[0]).await.expect("an answer");
        let mut seen_locally = [0; NODES.len()];
        for round in 1..=24 {
            // Every node accepts writes, and forwards them.
            let success = credit(&scenario, &clients[round % NODES.len()]).await;
            let wanted = start + 2 * round as u64 - 1;
            let level =
                if round % 2 == 0 { Consistency::Linearizable } else { Consistency::AtLeast(success.index) };
            // The reads follow the answer at once, so a node that lags must wait.
            let fresh: Vec<Client> = clients.iter().map(|client| client.reading(level)).collect();
            let answers = join_all(fresh.iter().map(|client| credited(&scenario, client))).await;
            for (node_index, answer) in answers.into_iter().enumerate() {
                let Credited { amount, index, node } = answer.expect("an answer");
                let id = scenario.cluster.nodes[node_index].id;
                assert_eq!((amount, node), (wanted, id), "{level:?} at node {node_index} in round {round}");
                assert!(index >= success.index, "{level:?} shows {index}, behind {}", success.index);
            }
            // A local read may be old. It names its index, and never goes back.
            let success = credit(&scenario, &clients[(round + 1) % NODES.len()]).await;
            let wanted = wanted + 1;
            for node_index in NODES {
                let local = clients[node_index].reading(Consistency::Local);
                let Credited { amount, index, node } = credited(&scenario, &local).await.expect("an answer");
                assert_eq!(node, scenario.cluster.nodes[node_index].id, "another node answered");
                let old = amount < seen_locally[node_index] || amount > wanted;
                assert!(
                    !old,
                    "node {node_index} reads {amount} of {wanted}, and read {} before",
                    seen_locally[node_index]
                );
                assert_eq!(
                    amount == wanted,
                    index >= success.index,
                    "the header's index is not what was read"
                );
                seen_locally[node_index] = amount;
            }
        }
        check_reads(&mut scenario).await;
    });
}

#[test]
fn a_future_index_is_an_error_and_receipts_are_found() {
    run(async |seed| {
        let scenario = Scenario::start(seed, with_learner()).await;
        let reads = NODES.map(|node_index| {
            let address = scenario.cluster.address(node_index);
            let person = scenario.fixture.families[0].donor.clone();
            async move {
                let channel =
                    Endpoint::from_shared(address).expect("an address").connect().await.expect("a node");
                let consistency = Some(ProtoConsistency { level: Some(Level::AtLeast(1 << 40)) });
                QueryClient::new(channel).get_person(GetPersonRequest { person, consistency }).await
            }
        });
        for answer in join_all(reads).await {
            let status = answer.expect_err("nobody has applied that far");
            assert_eq!(proto::status::reason_of(&status), Some(Reason::IndexNotReached), "{status:?}");
        }

        // Every node finds a receipt by its id, and none for an unused id.
        let success = credit(&scenario, &scenario.cluster.client(0)).await;
        let agency = Caller::agency(scenario.fixture.families[0].donor_area);
        for node_index in NODES {
            let client = scenario.cluster.client_of(node_index).acting_as(agency.clone());
            let found = client.receipt(success.request_id).await.expect("an answer");
            let expected = Success { repeated: true, ..success.clone() };
            assert_eq!(found, Some(Outcome::Done(expected)), "at node {node_index}");
            let nothing = client.receipt(client::RequestId::fresh()).await;
            assert!(matches!(nothing, Ok(None)), "at node {node_index}: {nothing:?}");
            // Ids of different callers are independent.
            let other = scenario.cluster.client_of(node_index).acting_as(Caller::agency(AREAS[1]));
            assert_eq!(
                other.receipt(success.request_id).await.expect("an answer"),
                None,
                "at node {node_index}"
            );
        }
    });
}

/// The number of reads that are sent to a paused leader.
const PENDING_READS: usize = 16;
/// The minimum number of bytes of a read: two HTTP/2 frame headers, and a person's id as text.
const MIN_READ_BYTES: usize = 2 * 9 + 36;

/// The number of unread bytes in the sockets at a local address.
fn unread_bytes(address: &str) -> usize {
    let SocketAddr::V4(address) = address.parse().expect("an address") else {
        panic!("{address} is no IPv4")
    };
    // The system's format: the address bytes in memory order, then the port.
    let wanted = format!("{:08X}:{:04X}", u32::from_ne_bytes(address.ip().octets()), address.port());
    let table = std::fs::read_to_string("/proc/net/tcp").expect("the system's table of sockets");
    let waiting = table.lines().skip(1).filter_map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        // For a listening socket this column counts connections, not bytes.
        let ours = words.get(1) == Some(&&*wanted) && words.get(3) != Some(&"0A");
        let (_, received) = words.get(4).filter(|_| ours)?.split_once(':')?;
        usize::from_str_radix(received, 16).ok()
    });
    waiting.sum()
}

#[test]
fn a_paused_leader_serves_no_stale_reads() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, with_learner()).await;
        for round in 0..3 {
            let paused = scenario.cluster.leader().await;
            // This read opens the connection. The SDK sends nothing over a new one until the node has
            // answered there.
            let old = scenario.cluster.client_of(paused).within(CONVERGE_TIMEOUT);
            let before = credited(&scenario, &old).await.expect("an answer").amount;
            scenario.cluster.pause(paused);
            let others: Vec<usize> = NODES.into_iter().filter(|node_index| *node_index != paused).collect();
            let leader = wait_for(CONVERGE_TIMEOUT, "another leader", async || {
                for node_index in &others {
                    let status = scenario.cluster.status(*node_index).await?;
                    if status.leader == status.node && status.voter {
                        return Some(*node_index);
                    }
                }
                None
            })
            .await;
            let success = credit(&scenario, &scenario.cluster.client_of(leader)).await;
            // The reads are sent while the old leader is paused. It answers them when it continues,
            // and still believes that it leads.
            let reads = join_all((0..PENDING_READS).map(|_| credited(&scenario, &old)));
            let wake = async {
                wait_for(CONVERGE_TIMEOUT, "reads that wait at the paused leader", async || {
                    (unread_bytes(&scenario.cluster.nodes[paused].clients) >= PENDING_READS * MIN_READ_BYTES)
                        .then_some(())
                })
                .await;
                scenario.cluster.resume(paused);
            };
            let (answers, ()) = futures::join!(reads, wake);
            for answer in answers {
                let Credited { amount, index, .. } =
                    answer.unwrap_or_else(|error| panic!("round {round}: no answer: {error}"));
                assert_eq!(
                    amount,
                    before + 1,
                    "round {round}: a stale read at index {index}, expected {}",
                    success.index
                );
            }
        }
        check_reads(&mut scenario).await;
    });
}

#[test]
fn one_request_through_all_nodes_at_once_is_done_once() {
    run(async |seed| {
        let mut scenario = Scenario::start(seed, with_learner()).await;
        let load = scenario.load(0, &LoadConfig { callers: 8, ..LoadConfig::default() });
        let clients: Vec<Client> = NODES.map(|node_index| scenario.cluster.client_of(node_index)).to_vec();
        let beneficiary = scenario.fixture.families[1].beneficiary.clone();
        let institution = hospital(AREAS[0]);
        for round in 0..20 {
            let caller = clients[0].acting_as(Caller::institution(&institution));
            let call = caller.settle(&beneficiary, &institution, yuan(100 + round));
            let op = scenario.history.begin(call.transaction(), ExpectedAnswer::Done);
            let attempts = clients.iter().chain(&clients).map(async |client| {
                wait_for(CONVERGE_TIMEOUT, "an answer to every attempt", async || {
                    let send = async |prepared: Prepared| client.submit(&prepared).await;
                    match scenario.history.attempt(op, send).await {
                        Ok(Outcome::Unknown(_)) | Err(Error::NotSent { .. }) => None,
                        reply => Some(reply),
                    }
                })
                .await
            });
            let replies = join_all(attempts).await;
            let firsts = replies
                .iter()
                .filter(|reply| matches!(reply, Ok(Outcome::Done(success)) if !success.repeated));
            let firsts = firsts.count();
            assert!(
                firsts <= 1,
                "{firsts} attempts of one request were each answered as the first: {replies:#?}"
            );
            let dones = replies.iter().filter(|reply| matches!(reply, Ok(Outcome::Done(_)))).count();
            assert_eq!(dones, replies.len(), "an attempt was not answered like the others: {replies:#?}");
        }
        scenario.stop(load, 300).await;
        scenario.check(300).await.assert_clean("one request through all nodes");
    });
}

/// Runs all checks after a short load, because the test itself made only a few calls.
async fn check_reads(scenario: &mut Scenario) {
    let load = scenario.load(9, &LoadConfig::default());
    scenario.wait_for_calls(200).await;
    scenario.stop(load, 200).await;
    scenario.check(200).await.assert_clean("reads");
}
