//! Tests for single transactions, which are sent with the same id and the same bytes until their
//! outcome is known.

use crate::support::{
    FATHER, FakeLedger, FakeNode, Reaction, impatient_client, payment, payment_of_size, refusing_address,
    with_frozen_clock, yield_until,
};
use gongji_client::{Caller, Client, Error, Outcome, Prepared, Reason, RequestId, TRANSACTION_BYTES_MAX};
use proto::status;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::time::Instant;
use tonic::Status;

#[tokio::test]
async fn a_lost_reply_is_asked_for_with_the_same_id_and_the_same_bytes() {
    let ledger = Arc::new(FakeLedger::default());
    let first = FakeNode::start(&ledger, [Reaction::NeverReply]).await;
    let second = FakeNode::start(&ledger, [Reaction::Break, Reaction::Fail(Status::unavailable("no"))]).await;
    let client = impatient_client(&[&first.address, &second.address]);
    let call = payment(&client);
    let request_id = call.request_id();
    let success = call.send().await.expect("answered").done().expect("done");
    assert_eq!(success.request_id, request_id);
    assert!(success.repeated, "it had been decided by the attempt whose reply was lost");
    assert_eq!(ledger.len(), 1, "paid once");
    let sent = ledger.bytes_of(&request_id.to_string());
    assert!(sent.len() >= 3, "both servers were asked: {}", sent.len());
    assert!(sent.iter().all(|bytes| *bytes == sent[0]), "the same bytes");
}

/// A connection can hang for ever without breaking.
#[tokio::test]
async fn a_connection_without_a_reply_in_time_is_made_anew() {
    let ledger = Arc::new(FakeLedger::default());
    // More calls are lost than the client can make within the two seconds for which it keeps a new
    // connection.
    let server = FakeNode::start(&ledger, vec![Reaction::NeverReply; 9]).await;
    let client = impatient_client(&[&server.address]).within(Duration::from_secs(60));
    payment(&client).send().await.expect("answered").done().expect("done");
    assert!(
        server.connections.load(Ordering::Relaxed) > 1,
        "it was asked again where nothing had been heard"
    );
    let server = FakeNode::start(&ledger, vec![Reaction::SkipReply; 9]).await;
    let client = impatient_client(&[&server.address]).within(Duration::from_secs(60));
    client.submitter().submit(payment(&client)).await.expect("answered").done().expect("done");
    assert!(
        server.connections.load(Ordering::Relaxed) > 1,
        "it was asked again where nothing had been heard"
    );
}

#[tokio::test]
async fn sending_a_call_again_never_pays_twice() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&server.address]);
    let call = payment(&client);
    let first = call.send().await.expect("answered").done().expect("done");
    let second = call.send().await.expect("answered").done().expect("done");
    assert_eq!((first.index, first.repeated), (1, false));
    assert_eq!((second.index, second.repeated), (1, true));
    payment(&client).send().await.expect("answered").done().expect("another payment is another request");
    assert_eq!(ledger.len(), 2);
}

#[tokio::test]
async fn a_refusal_is_final_and_has_words() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::Refuse(Reason::NotCovered)]).await;
    let client = impatient_client(&[&server.address]);
    let Outcome::Refused(refusal) = payment(&client).send().await.expect("answered") else {
        panic!("not refused")
    };
    assert_eq!((refusal.reason, refusal.number, refusal.index), (Reason::NotCovered, 605, 1));
    assert_eq!(refusal.zh(), "账户和共济额度不足以全额支付");
    assert!(refusal.to_string().contains("REASON_NOT_COVERED"), "{refusal}");
    assert_eq!(server.calls(), 1, "not retried");
}

#[tokio::test]
async fn a_malformed_field_is_named_and_not_retried() {
    let server = FakeNode::start(&Arc::default(), []).await;
    let client = impatient_client(&[&server.address]);
    let error =
        client.settle(FATHER, "", "98.60".parse().expect("an amount")).send().await.expect_err("malformed");
    assert!(matches!(&error, Error::Malformed { field, .. } if field == "settle.institution"), "{error:?}");
    assert_eq!(error.to_string(), "settle.institution is empty");
    assert_eq!(server.calls(), 1, "not retried");
}

#[tokio::test]
async fn no_leader_is_waited_for() {
    let ledger = Arc::new(FakeLedger::default());
    let no_leader = || Reaction::Fail(status::status(Reason::NoLeader, ""));
    let server = FakeNode::start(&ledger, [no_leader(), no_leader(), no_leader()]).await;
    let success =
        payment(&impatient_client(&[&server.address])).send().await.expect("answered").done().expect("done");
    assert!(!success.repeated);
    assert_eq!(server.calls(), 4);
}

#[tokio::test(start_paused = true)]
async fn after_the_deadline_it_is_unknown_and_may_be_asked_for() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(
        &ledger,
        [Reaction::NeverReply, Reaction::NeverReply, Reaction::NeverReply, Reaction::NeverReply],
    )
    .await;
    let client = impatient_client(&[&server.address]);
    let call = payment(&client).within(Duration::from_millis(300));
    let started = Instant::now();
    // The clock is frozen until the transaction is decided.
    let decided = with_frozen_clock(yield_until(|| ledger.len() == 1));
    let (outcome, ()) = futures::join!(call.send(), decided);
    assert_eq!(outcome.expect("no error"), Outcome::Unknown(call.request_id()));
    assert!(started.elapsed() < Duration::from_secs(2), "the deadline holds: {:?}", started.elapsed());
    // The transaction was decided, so asking for it and sending it again both tell its outcome.
    // (The script may have a step left.)
    let server = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&server.address]);
    let found =
        with_frozen_clock(client.ask_again(call.request_id())).await.expect("answered").done().expect("done");
    assert!(found.repeated);
    assert_eq!(ledger.len(), 1);
}

#[tokio::test]
async fn an_id_that_nobody_knows_stays_unknown() {
    let server = FakeNode::start(&Arc::default(), [Reaction::Fail(Status::unavailable("no"))]).await;
    let client = impatient_client(&[&server.address]);
    let id = RequestId::fresh();
    assert_eq!(client.receipt(id).await.expect("answered"), None);
    // The deadline also passes while a query is in flight.
    for deadline in (50..150).step_by(10).map(Duration::from_millis) {
        // On a slow machine, it may pass before the first answer.
        let answered = async {
            loop {
                match client.within(deadline).ask_again(id).await {
                    Err(Error::NoAnswer { .. }) => {}
                    known => return known,
                }
            }
        };
        let outcome = tokio::time::timeout(Duration::from_secs(60), answered).await.expect("never answered");
        assert_eq!(outcome.expect("answered"), Outcome::Unknown(id));
    }
}

#[tokio::test]
async fn what_reached_nobody_is_an_error_and_not_unknown() {
    let nobody = refusing_address();
    let error = payment(&impatient_client(&[&nobody]).within(Duration::from_millis(300))).send().await;
    assert!(matches!(error, Err(Error::NotSent { .. })), "{error:?}");
    let error = Client::connect([&nobody]).await.expect_err("nobody there");
    assert!(error.to_string().contains(&nobody[7..]), "names the address: {error}");
}

#[tokio::test]
async fn nothing_is_sent_to_a_node_that_needs_https() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("bound"));
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.expect("a connection");
            // TLS answers with an alert.
            stream.write_all(&[21, 3, 3, 0, 2, 2, 70]).await.expect("written");
        }
    });
    let client = impatient_client(&[&address]).within(Duration::from_secs(1));
    let alone = payment(&client).send().await;
    let streamed = client.submitter().submit(payment(&client)).await;
    for error in [alone, streamed] {
        assert!(matches!(error, Err(Error::NotSent { .. })), "{error:?}");
        assert!(error.expect_err("not sent").to_string().contains("this node needs https"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_address_costs_no_call() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let dead = refusing_address();
    let connected =
        with_frozen_clock(Client::connect([dead.as_str(), &server.address])).await.expect("one answers");
    for client in [connected.acting_as(Caller::National), impatient_client(&[&dead, &server.address])] {
        // The client tries the next node at once.
        with_frozen_clock(payment(&client).send()).await.expect("answered").done().expect("done");
    }
}

#[tokio::test]
async fn a_server_that_does_not_allow_it_is_not_asked_again() {
    let server =
        FakeNode::start(&Arc::default(), [Reaction::Fail(Status::permission_denied("not you"))]).await;
    let error = payment(&impatient_client(&[&server.address])).send().await.expect_err("rejected");
    assert!(matches!(error, Error::Rejected { code: tonic::Code::PermissionDenied, .. }), "{error:?}");
    // After an attempt that may have reached a server, the outcome is unknown.
    let acts = [Reaction::Break, Reaction::Fail(Status::permission_denied("not you"))];
    let server = FakeNode::start(&Arc::default(), acts).await;
    let call = payment(&impatient_client(&[&server.address]));
    assert_eq!(call.send().await.expect("no error"), Outcome::Unknown(call.request_id()));
}

#[tokio::test]
async fn an_answer_about_another_transaction_is_not_believed() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::WrongResult]).await;
    let call = payment(&impatient_client(&[&server.address]));
    let success = call.send().await.expect("answered").done().expect("done");
    assert_eq!(success.request_id, call.request_id());
    assert_eq!(ledger.len(), 1);
}

#[tokio::test]
async fn a_batch_answers_each_for_itself() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::Unknown(Reason::OutcomeUnknown), Reaction::Break]).await;
    let client = impatient_client(&[&server.address]);
    let calls =
        [payment(&client), client.settle(FATHER, "", "1.00".parse().expect("an amount")), payment(&client)];
    let batch: Vec<Prepared> = calls.iter().map(Prepared::from).collect();
    let results = client.submit_batch(&batch).await;
    assert!(matches!(&results[0], Ok(Outcome::Done(success)) if success.request_id == calls[0].request_id()));
    assert!(matches!(&results[1], Err(Error::Malformed { field, .. }) if field == "settle.institution"));
    assert!(matches!(&results[2], Ok(Outcome::Done(success)) if success.request_id == calls[2].request_id()));
    assert_eq!(ledger.len(), 2);
    for call in &calls {
        let sent = ledger.bytes_of(&call.request_id().to_string());
        assert_eq!(sent.len(), 3);
        assert!(sent.iter().all(|bytes| *bytes == sent[0]), "the same bytes");
    }
}

#[tokio::test]
async fn addresses_are_checked() {
    for bad in ["", "http://", "http://127.0.0.1", "not an address"] {
        let error = Client::connect_lazy([bad]).expect_err("not usable");
        assert!(matches!(error, Error::Address { .. }), "{bad:?}: {error:?}");
    }
    assert!(Client::connect_lazy(Vec::<String>::new()).is_err());
}

#[tokio::test]
async fn one_that_is_too_large_is_malformed_and_not_sent() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&server.address]);
    for bytes in [TRANSACTION_BYTES_MAX + 1, 5 << 20] {
        let error = client.submit(&payment_of_size(&client, bytes)).await.expect_err("too large");
        assert!(matches!(&error, Error::Malformed { field, .. } if field == "transaction"), "{error:?}");
        assert_eq!(error.to_string(), format!("transaction has {bytes} bytes, at most 1048576"));
    }
    assert_eq!(server.calls(), 0, "not sent");
    let largest = payment_of_size(&client, TRANSACTION_BYTES_MAX);
    client.submit(&largest).await.expect("answered").done().expect("done");
}

#[tokio::test]
async fn a_batch_of_many_bytes_goes_in_several_messages() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, []).await;
    let client = impatient_client(&[&server.address]);
    let mut batch: Vec<Prepared> = (0..12).map(|_| payment_of_size(&client, 500 << 10)).collect();
    batch.insert(5, payment_of_size(&client, TRANSACTION_BYTES_MAX + 1));
    batch.insert(9, payment_of_size(&client, TRANSACTION_BYTES_MAX));
    let results = client.submit_batch(&batch).await;
    for (i, result) in results.into_iter().enumerate() {
        if i == 5 {
            assert!(matches!(&result, Err(Error::Malformed { field, .. }) if field == "transaction"));
        } else {
            let success = result.expect("answered").done().expect("done");
            assert_eq!(success.request_id, batch[i].request_id());
        }
    }
    assert_eq!(ledger.len(), 13);
    assert_eq!(server.calls(), 3, "six, five with the largest among them, and two");
}

#[tokio::test]
async fn an_answer_that_is_too_large_to_take_leaves_it_unknown() {
    let ledger = Arc::new(FakeLedger::default());
    let server = FakeNode::start(&ledger, [Reaction::OversizedReply, Reaction::OversizedReply]).await;
    let client = impatient_client(&[&server.address]).attempting(Duration::from_secs(5));
    let call = payment(&client);
    assert_eq!(call.send().await.expect("no error"), Outcome::Unknown(call.request_id()));
    let other = payment(&client).prepare();
    let results = client.submit_batch(std::slice::from_ref(&other)).await;
    assert!(matches!(&results[0], Ok(Outcome::Unknown(id)) if *id == other.request_id()), "{results:?}");
    assert_eq!(ledger.len(), 2, "both were done");
}

#[tokio::test]
async fn too_early_is_not_final() {
    let ledger = Arc::new(FakeLedger::default());
    // The first copy is delayed. The second one is refused at once, because its id is ahead of ledger time.
    let first = FakeNode::start(&ledger, [Reaction::Delay]).await;
    let second = FakeNode::start(&ledger, [Reaction::Refuse(Reason::RequestTooEarly)]).await;
    let client = impatient_client(&[&first.address, &second.address]);
    let call = payment(&client);
    let Outcome::Refused(refusal) = call.send().await.expect("answered") else { panic!("not refused") };
    assert_eq!(refusal.reason, Reason::RequestTooEarly);
    assert!(!refusal.is_final(), "a copy is still in flight");
    assert_eq!(client.receipt(call.request_id()).await.expect("answered"), None, "it is not remembered");
    // The delayed copy is done after all. Sending the same call again returns its outcome, and pays
    // nothing more.
    ledger.catch_up();
    assert!(call.send().await.expect("answered").done().expect("done").repeated);
    assert_eq!(ledger.len(), 1, "paid once");
    assert_eq!((first.calls(), second.calls()), (1, 3), "not sent again by itself");
}

#[tokio::test]
async fn refusals_are_final_but_for_those_that_are_not_remembered() {
    let ledger = Arc::new(FakeLedger::default());
    for reason in proto::catalogue::CATALOGUE.iter().map(|text| text.number).filter(|number| *number < 9000) {
        let reason = Reason::try_from(reason).expect("of the catalogue");
        let server = FakeNode::start(&ledger, [Reaction::Refuse(reason)]).await;
        let outcome = payment(&impatient_client(&[&server.address])).send().await.expect("answered");
        let Outcome::Refused(refusal) = outcome else { panic!("not refused: {outcome:?}") };
        let remembered =
            !matches!(reason, Reason::RequestTooEarly | Reason::RequestExpired | Reason::NotBegun);
        assert_eq!(refusal.is_final(), remembered, "{reason:?}");
    }
}
