//! Tests for many callers on one stream.

use crate::support::{
    FATHER, FakeLedger, FakeNode, HOSPITAL, Reaction, impatient_client, payment, payment_of_size,
    refusing_address, with_frozen_clock, yield_until,
};
use futures::future::join_all;
use gongji_client::{Client, Error, Outcome, Prepared, Reason, Submitter, TRANSACTION_BYTES_MAX};
use proto::status;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

/// Never gives up an attempt by itself. So a repeated answer means that the stream has broken.
fn without_attempt_timeout(address: &str) -> Client {
    let long = Duration::from_secs(60);
    impatient_client(&[address]).within(long).attempting(long)
}

/// Submits many payments at once, and returns their outcomes.
async fn pay_concurrently(client: &Client, callers: usize) -> Vec<Result<Outcome, Error>> {
    submit_all(&client.submitter(), (0..callers).map(|_| payment(client).prepare())).await
}

/// Submits all of them at once. Their outcomes come in the same order.
async fn submit_all(
    submitter: &Submitter,
    calls: impl IntoIterator<Item = Prepared>,
) -> Vec<Result<Outcome, Error>> {
    join_all(calls.into_iter().map(|call| submitter.submit(call))).await
}

#[tokio::test]
async fn many_callers_share_a_few_messages() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let outcomes = pay_concurrently(&impatient_client(&[&server.address]), 5000).await;
    let ids: HashSet<_> =
        outcomes.into_iter().map(|done| done.expect("answered").done().expect("done").request_id).collect();
    assert_eq!(ids.len(), 5000);
    assert_eq!(ledger.len(), 5000);
    assert!(server.calls() <= 100, "gathered into batches: {}", server.calls());
}

#[tokio::test(start_paused = true)]
async fn a_lone_caller_does_not_wait_for_others() {
    let server = FakeNode::start(&Arc::default(), []).await;
    let client = impatient_client(&[&server.address]);
    let submitter = client.submitter();
    // An idle submitter does not wait before it sends.
    with_frozen_clock(async {
        for _ in 0..20 {
            submitter.submit(payment(&client)).await.expect("answered").done().expect("done");
        }
    })
    .await;
}

#[tokio::test]
async fn a_broken_stream_is_resent_with_the_same_bytes_and_paid_once() {
    let ledger = Arc::new(FakeLedger::default());
    let first = FakeNode::start(&ledger, [Reaction::Break, Reaction::NeverReply]).await;
    let second = FakeNode::start(&ledger, [Reaction::Fail(Status::unavailable("no")), Reaction::Break]).await;
    let outcomes = pay_concurrently(&impatient_client(&[&first.address, &second.address]), 300).await;
    let mut repeated = 0;
    for outcome in outcomes {
        let success = outcome.expect("answered").done().expect("done");
        repeated += usize::from(success.repeated);
        let sent = ledger.bytes_of(&success.request_id.to_string());
        assert!(sent.iter().all(|bytes| *bytes == sent[0]), "the same bytes");
    }
    assert!(repeated > 0, "some had been decided on a stream that broke");
    assert_eq!(ledger.len(), 300, "each once");
}

#[tokio::test]
async fn undecided_ones_are_asked_again_within_the_deadline() {
    let ledger = Arc::new(FakeLedger::default());
    let unknown = || Reaction::Unknown(Reason::NoLeader);
    let server = FakeNode::start(&ledger, [unknown(), unknown(), unknown()]).await;
    for outcome in pay_concurrently(&impatient_client(&[&server.address]), 10).await {
        outcome.expect("answered").done().expect("done");
    }
    assert_eq!(ledger.len(), 10);
}

#[tokio::test]
async fn each_gets_its_own_answer() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::Refuse(Reason::AreaClosed)]).await;
    let client = impatient_client(&[&server.address]);
    let submitter = client.submitter();
    let malformed = client.settle(FATHER, "", "98.60".parse().expect("an amount"));
    let error = submitter.submit(malformed).await.expect_err("malformed");
    assert!(matches!(error, Error::Malformed { field, .. } if field == "settle.institution"));
    let call = client.settle(FATHER, HOSPITAL, "98.60".parse().expect("an amount"));
    let success = submitter.submit(&call).await.expect("answered").done().expect("done");
    assert_eq!(success.request_id, call.request_id());
}

#[tokio::test(start_paused = true)]
async fn a_deadline_makes_it_unknown_and_the_others_go_on() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::NeverReply]).await;
    let client = impatient_client(&[&server.address])
        .within(Duration::from_millis(100))
        .attempting(Duration::from_secs(1));
    let submitter = client.submitter();
    let call = payment(&client);
    let started = Instant::now();
    // The payment is done, but its caller does not learn it.
    let (outcome, ()) =
        futures::join!(submitter.submit(&call), with_frozen_clock(yield_until(|| ledger.len() == 1)));
    assert_eq!(outcome.expect("no error"), Outcome::Unknown(call.request_id()));
    let elapsed_ms = started.elapsed().as_millis();
    assert!((100..=120).contains(&elapsed_ms), "deadlines are looked at every 20 ms: {elapsed_ms}");
    // The stream hangs behind the lost batch and is replaced. Then a later caller is served.
    sleep(Duration::from_millis(1100)).await;
    with_frozen_clock(submitter.submit(payment(&client))).await.expect("answered").done().expect("done");
}

#[tokio::test]
async fn what_is_reported_as_not_sent_does_not_leave_when_the_connection_is_made() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let client =
        impatient_client(&[&address]).within(Duration::from_millis(100)).attempting(Duration::from_secs(60));
    let submitter = client.submitter();
    let call = payment(&client);
    let result = submitter.submit(&call).await;
    assert!(matches!(result, Err(Error::NotSent { .. })), "{result:?}");
    // Only now does the node accept the connection that has waited all the time.
    tokio::spawn(async move {
        while let Ok((mut inbound, _)) = listener.accept().await {
            let outbound = tokio::net::TcpStream::connect(server.address.trim_start_matches("http://")).await;
            tokio::io::copy_bidirectional(&mut inbound, &mut outbound.expect("the node")).await.ok();
        }
    });
    while !matches!(submitter.submit(payment(&client)).await, Ok(Outcome::Done(_))) {}
    assert_eq!(ledger.bytes_of(&call.request_id().to_string()).len(), 0);
}

/// After a broken connection, the next one is made after a backoff, which grows each time.
#[tokio::test]
async fn the_client_backs_off_from_a_node_that_hangs_up() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let connections = Arc::new(AtomicUsize::new(0));
    let counted = connections.clone();
    let hanging_up = tokio::spawn(async move {
        while listener.accept().await.is_ok() {
            counted.fetch_add(1, Ordering::Relaxed);
        }
    });
    let client = impatient_client(&[&address]).within(Duration::from_secs(1));
    let result = client.submitter().submit(payment(&client)).await;
    assert!(matches!(result, Ok(Outcome::Unknown(_)) | Err(Error::NotSent { .. })), "{result:?}");
    hanging_up.abort();
    let connections = connections.load(Ordering::Relaxed);
    // Ten delays of at least 5, 10, 20 ms and so on are more than the deadline.
    assert!((2..=20).contains(&connections), "connected {connections} times in a second");
}

#[tokio::test(start_paused = true)]
async fn a_full_queue_makes_callers_wait_and_nobody_wait_for_ever() {
    let server = FakeNode::start(&Arc::default(), (0..50).map(|_| Reaction::NeverReply)).await;
    let client = impatient_client(&[&server.address])
        .within(Duration::from_millis(300))
        .attempting(Duration::from_secs(60));
    let started = Instant::now();
    let payments = (0..200).map(|_| payment(&client).prepare());
    for outcome in submit_all(&client.submitter_of(4), payments).await {
        assert!(matches!(outcome, Ok(Outcome::Unknown(_)) | Err(Error::NotSent { .. })), "{outcome:?}");
    }
    assert!(started.elapsed() < Duration::from_secs(2), "{:?}", started.elapsed());
}

#[tokio::test]
async fn a_mistaken_answer_is_not_believed() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::WrongResult]).await;
    for outcome in pay_concurrently(&impatient_client(&[&server.address]), 20).await {
        outcome.expect("answered").done().expect("done");
    }
    assert_eq!(ledger.len(), 20);
}

#[tokio::test]
async fn idle_and_ended_servers_are_found_again() {
    let ledger = Arc::new(FakeLedger::default());
    let going = Reaction::Fail(status::status(Reason::NodeStopping, ""));
    let first = FakeNode::start(&ledger, [going]).await;
    let second = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&first.address, &second.address]);
    let submitter = client.submitter();
    for _ in 0..3 {
        submitter.submit(payment(&client)).await.expect("answered").done().expect("done");
    }
    assert_eq!((first.calls(), second.calls()), (1, 3));
}

/// Submits payments one after the other, each in a batch of its own, without waiting for answers.
/// `sent` waits until a certain number has arrived.
async fn submit_in_sequence(
    client: &Client,
    callers: usize,
    sent: impl AsyncFn(usize),
) -> JoinSet<(Prepared, Result<Outcome, Error>)> {
    let submitter = client.submitter();
    let mut tasks = JoinSet::new();
    for number in 1..=callers {
        let submitter = submitter.clone();
        let call = payment(client).prepare();
        tasks.spawn(async move { (call.clone(), submitter.submit(call).await) });
        sent(number).await;
    }
    tasks
}

#[tokio::test(start_paused = true)]
async fn what_was_on_a_stream_that_broke_is_never_called_not_sent() {
    // The reason for the end of the stream says nothing about the batches before.
    let ends = [
        Status::out_of_range("decoded message length too large"),
        Status::invalid_argument("no"),
        Status::failed_precondition("no"),
        Status::permission_denied("no"),
        status::status(Reason::NodeStopping, ""),
        status::status(Reason::NoLeader, ""),
        status::bad_field("transactions", "1001 in one message, at most 1000"),
    ];
    for end in ends {
        let ledger = Arc::new(FakeLedger::default());
        // The last batch ends the stream, and nothing is known about the others afterwards.
        let no_leader = || Reaction::Fail(status::status(Reason::NoLeader, ""));
        let acts = (0..7).map(|_| Reaction::SkipReply).chain([Reaction::Fail(end.clone())]);
        let server = FakeNode::start(&ledger, acts.chain((0..1000).map(|_| no_leader()))).await;
        let client = impatient_client(&[&server.address])
            .within(Duration::from_secs(10))
            .attempting(Duration::from_secs(60));
        let sent = async |number| with_frozen_clock(yield_until(|| server.calls() == number)).await;
        for (call, outcome) in submit_in_sequence(&client, 8, sent).await.join_all().await {
            assert_eq!(outcome.expect("may be done"), Outcome::Unknown(call.request_id()), "{end:?}");
        }
        assert_eq!(ledger.len(), 7, "done, all but the last");
        assert!(server.calls() > 8, "asked again after {end:?}");
    }
}

#[tokio::test]
async fn what_was_never_on_a_connection_is_not_sent() {
    let one = refusing_address();
    let other = refusing_address();
    let client = impatient_client(&[&one, &other]).within(Duration::from_millis(200));
    let apart = async |_| sleep(Duration::from_millis(10)).await;
    let not_sent = |outcome: &Result<Outcome, Error>| match outcome {
        Err(Error::NotSent { cause }) => cause.contains("Unavailable"),
        // On a slow machine, the deadline may come before the refusal. Then the outcome is unknown.
        Ok(Outcome::Unknown(_)) => false,
        other => panic!("{other:?}"),
    };
    let refused = async {
        while !submit_in_sequence(&client, 8, apart)
            .await
            .join_all()
            .await
            .iter()
            .all(|(_, outcome)| not_sent(outcome))
        {}
    };
    timeout(Duration::from_secs(60), refused).await.expect("always unknown");
}

#[tokio::test]
async fn one_that_is_too_large_is_malformed_and_does_not_break_the_stream() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let client = without_attempt_timeout(&server.address);
    let sizes = [200, TRANSACTION_BYTES_MAX + 1, 5 << 20, TRANSACTION_BYTES_MAX, 200];
    let outcomes = submit_all(&client.submitter(), sizes.map(|bytes| payment_of_size(&client, bytes))).await;
    for (bytes, outcome) in sizes.into_iter().zip(outcomes) {
        if bytes <= TRANSACTION_BYTES_MAX {
            assert!(!outcome.expect("answered").done().expect("done").repeated, "the stream held");
            continue;
        }
        let error = outcome.expect_err("too large");
        assert!(matches!(&error, Error::Malformed { field, .. } if field == "transaction"), "{error:?}");
        assert!(error.to_string().contains("at most 1048576"), "{error}");
    }
    assert_eq!(ledger.len(), 3);
}

#[tokio::test]
async fn a_full_batch_stays_below_what_a_server_takes() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let client = without_attempt_timeout(&server.address);
    let payments = (0..40).map(|_| payment_of_size(&client, 300 << 10));
    for outcome in submit_all(&client.submitter(), payments).await {
        assert!(!outcome.expect("answered").done().expect("done").repeated, "the stream held");
    }
    assert_eq!(ledger.len(), 40);
}
