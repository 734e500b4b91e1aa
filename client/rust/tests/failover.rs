//! Failover: the client retries an overloaded node after its delay, waits a whole attempt for a live one, and
//! leaves one early that is unresponsive or cannot decide.

use crate::support::{FakeLedger, FakeNode, Reaction, impatient_client, payment};
use gongji_client::{Client, Error, Outcome, Reason};
use proto::status;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::time::Instant;

const HOUR: Duration = Duration::from_secs(3_600);

/// The ways to send a payment.
#[derive(Clone, Copy, Debug)]
pub enum SendMode {
    Alone,
    InBatch,
    BySubmitter,
}

pub const MODES: [SendMode; 3] = [SendMode::Alone, SendMode::InBatch, SendMode::BySubmitter];

pub async fn pay(client: &Client, mode: SendMode) -> Result<Outcome, Error> {
    match mode {
        SendMode::Alone => payment(client).send().await,
        SendMode::InBatch => client.submit_batch(&[payment(client).into()]).await.remove(0),
        SendMode::BySubmitter => client.submitter().submit(payment(client)).await,
    }
}

/// The address of a node that freezes after the first frame of each connection.
async fn frozen() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    tokio::spawn(async move {
        let mut open = Vec::new();
        while let Ok((mut connection, _)) = listener.accept().await {
            connection.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.expect("empty settings are sent");
            open.push(connection);
        }
    });
    address
}

#[tokio::test]
async fn an_overloaded_node_is_retried_after_its_delay() {
    let retry_after = Duration::from_millis(400);
    for mode in MODES {
        let ledger = Arc::new(FakeLedger::default());
        let busy = match mode {
            SendMode::Alone => Reaction::Fail(status::overloaded(retry_after)),
            SendMode::InBatch | SendMode::BySubmitter => Reaction::Overloaded(retry_after),
        };
        let first = FakeNode::start(&ledger, [busy]).await;
        let second = FakeNode::start(&ledger, []).await;
        let client = impatient_client(&[&first.address, &second.address]).within(HOUR).attempting(HOUR);
        let started = Instant::now();
        pay(&client, mode).await.expect("answered").done().expect("done");
        assert!(started.elapsed() >= retry_after, "{mode:?}");
        assert_eq!((first.calls(), second.calls()), (2, 0), "{mode:?}");
    }
}

#[tokio::test]
async fn a_node_that_stays_overloaded_is_left() {
    let ledger = Arc::new(FakeLedger::default());
    let busy = vec![Reaction::Fail(status::overloaded(Duration::from_millis(1))); 9];
    let first = FakeNode::start(&ledger, busy).await;
    let second = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&first.address, &second.address]).within(HOUR).attempting(HOUR);
    pay(&client, SendMode::Alone).await.expect("answered").done().expect("done");
    assert_eq!((first.calls(), second.calls()), (2, 1));
}

/// A node that is cut off from the others answers in time, and says for as long that there is no leader.
#[tokio::test]
async fn a_node_that_cannot_decide_is_left_at_once() {
    for reason in [Reason::NoLeader, Reason::OutcomeUnknown, Reason::NodeStopping] {
        for mode in MODES {
            let ledger = Arc::new(FakeLedger::default());
            let undecided = match mode {
                SendMode::Alone => Reaction::Fail(status::status(reason, "")),
                SendMode::InBatch | SendMode::BySubmitter => Reaction::Unknown(reason),
            };
            let first = FakeNode::start(&ledger, vec![undecided; 3]).await;
            let second = FakeNode::start(&ledger, []).await;
            let client = impatient_client(&[&first.address, &second.address]).within(HOUR).attempting(HOUR);
            pay(&client, mode).await.expect("answered").done().expect("done");
            assert_eq!((first.calls(), second.calls()), (1, 1), "{mode:?} after {reason:?}");
        }
    }
}

/// Without the liveness probe, the deadline would come first: HTTP/2 gives a connection up after ten seconds.
#[tokio::test]
async fn an_unresponsive_node_is_left_before_the_attempt_ends() {
    let runs = MODES.map(async |mode| {
        let healthy = FakeNode::start(&Arc::default(), []).await;
        let client = impatient_client(&[&frozen().await, &healthy.address])
            .within(Duration::from_secs(9))
            .attempting(HOUR);
        let outcome = pay(&client, mode).await;
        assert!(matches!(outcome, Ok(Outcome::Done(_))), "{mode:?}: {outcome:?}");
    });
    futures::future::join_all(runs).await;
}

/// A follower is such a node while a new leader is elected.
#[tokio::test]
async fn a_node_that_lives_is_waited_for() {
    let runs = MODES.map(async |mode| {
        let ledger = Arc::new(FakeLedger::default());
        let slow = FakeNode::start(&ledger, [Reaction::NeverReply]).await;
        let other = FakeNode::start(&ledger, []).await;
        let client = impatient_client(&[&slow.address, &other.address])
            .within(Duration::from_secs(3))
            .attempting(HOUR);
        let outcome = pay(&client, mode).await;
        assert!(matches!(outcome, Ok(Outcome::Unknown(_))), "{mode:?}: {outcome:?}");
        assert_eq!(other.calls(), 0, "{mode:?}");
    });
    futures::future::join_all(runs).await;
}
