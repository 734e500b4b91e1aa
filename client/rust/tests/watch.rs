//! Tests for watches, feeds and queries.

use crate::support::{FakeLedger, FakeNode, Reaction, WatchScript, entry, refusing_address};
use futures::StreamExt;
use gongji_client::{Caller, Client, Consistency, Error, Feed, Outcome, Payee, Reason, Side};
use proto::status;
use proto::v1::consistency::Level;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

fn ledger_with_entries(indexes: impl IntoIterator<Item = u64>) -> Arc<FakeLedger> {
    let ledger = Arc::new(FakeLedger::default());
    *ledger.entries.lock().expect("not poisoned") = indexes.into_iter().map(entry).collect();
    ledger
}

fn script(fake: &FakeNode, break_after: impl Into<VecDeque<usize>>, repeat: u64, oldest: u64) {
    *fake.watch.lock().expect("not poisoned") =
        WatchScript { break_after: break_after.into(), repeat, oldest };
}

fn impatient_client(servers: &[&FakeNode]) -> Client {
    let client = Client::connect_lazy(servers.iter().map(|server| &server.address)).expect("addresses");
    client.within(Duration::from_secs(5)).attempting(Duration::from_millis(300))
}

#[tokio::test]
async fn a_watch_resumes_over_nodes_without_gap_or_repetition() {
    let indexes: Vec<u64> = (1..=100).filter(|index| index % 7 != 0).collect();
    let ledger = ledger_with_entries(indexes.clone());
    let first = FakeNode::start(&ledger, []).await;
    let second = FakeNode::start(&ledger, []).await;
    // Streams break after a few entries or at once, and repeat some entries at the start.
    script(&first, [3, 0, 10], 5, 0);
    script(&second, [1, 20], 2, 0);
    let mut watch = impatient_client(&[&first, &second]).watch(1);
    let mut seen = Vec::new();
    while seen.len() < indexes.len() {
        let entry = timeout(Duration::from_secs(5), watch.next()).await.expect("goes on").expect("no error");
        assert!(
            matches!(&entry.decisions[0].outcome, Outcome::Done(success) if success.index == entry.index)
        );
        seen.push(entry.index);
    }
    assert_eq!(seen, indexes);
    assert_eq!(watch.next_index(), Some(101));
    assert!(first.calls() + second.calls() >= 6, "it did break");
}

#[tokio::test]
async fn a_watch_starts_where_it_is_told() {
    let ledger = ledger_with_entries(1..=20);
    let server = FakeNode::start(&ledger, []).await;
    let watch = impatient_client(&[&server]).watch(15);
    let entries: Vec<_> =
        watch.into_stream().take(6).map(|entry| entry.expect("no error").index).collect().await;
    assert_eq!(entries, [15, 16, 17, 18, 19, 20]);
}

#[tokio::test]
async fn a_watch_carries_transactions_when_asked_to() {
    let ledger = ledger_with_entries(1..=3);
    let first = FakeNode::start(&ledger, []).await;
    let second = FakeNode::start(&ledger, []).await;
    let mut plain = impatient_client(&[&first]).watch(1);
    assert_eq!(plain.next().await.expect("an entry").decisions[0].transaction, None);
    // The next node may still have these entries.
    script(&first, [1], 0, 0);
    let mut watch = impatient_client(&[&first, &second]).watch(1).with_transactions();
    for index in 1..=3 {
        let entry = timeout(Duration::from_secs(5), watch.next()).await.expect("goes on").expect("no error");
        let decision = &entry.decisions[0];
        let transaction = decision.transaction.as_ref().expect("what was asked");
        assert_eq!(
            (entry.index, &transaction.request_id),
            (index, &decision.outcome.request_id().to_string())
        );
    }
}

#[tokio::test]
async fn a_watch_ends_behind_an_index_and_goes_on_from_there() {
    let ledger = ledger_with_entries([1, 2, 5, 6]);
    let server = FakeNode::start(&ledger, []).await;
    let mut watch = impatient_client(&[&server]).watch(1);
    let mut seen = Vec::new();
    while let Some(entry) = watch.next_until(3).await.expect("no error") {
        seen.push(entry.index);
    }
    assert_eq!((seen, watch.next_index()), (vec![1, 2], Some(5)));
    assert_eq!(watch.next_until(3).await.expect("no error"), None);
    assert_eq!(watch.next().await.expect("no error").index, 5);
}

#[tokio::test]
async fn what_one_node_no_longer_keeps_another_may() {
    let ledger = ledger_with_entries(1..=20);
    let first = FakeNode::start(&ledger, []).await;
    let second = FakeNode::start(&ledger, []).await;
    script(&first, [], 0, 10);
    let mut watch = impatient_client(&[&first, &second]).watch(5);
    assert_eq!(watch.next().await.expect("the second keeps it").index, 5);
    script(&second, [], 0, 12);
    let error = impatient_client(&[&first, &second]).watch(5).next().await.expect_err("nobody keeps it");
    assert!(matches!(error, Error::Compacted { wanted: 5, oldest: 10 | 12 }), "{error:?}");
}

#[tokio::test]
async fn a_feed_has_whole_entries_once_however_its_streams_break() {
    let indexes: Vec<u64> = (1..=40).filter(|index| index % 7 != 0).collect();
    let ledger = ledger_with_entries(indexes.clone());
    let first = FakeNode::start(&ledger, []).await;
    let second = FakeNode::start(&ledger, []).await;
    // Streams break within entries, between them and at once, and repeat some entries at the start.
    script(&first, [4, 0, 17], 2, 0);
    script(&second, [2, 30], 0, 0);
    let mut feed = impatient_client(&[&first, &second]).feed(Some(1));
    let mut seen = Vec::new();
    let mut next = 1;
    while next <= 40 {
        let page = timeout(Duration::from_secs(5), feed.next()).await.expect("goes on").expect("no error");
        assert!(page.events.iter().all(|event| (next..page.next).contains(&event.index)), "{page:?}");
        seen.extend(page.events.into_iter().map(|event| event.id));
        next = page.next;
        assert_eq!(seen.len(), 3 * indexes.iter().filter(|index| **index < next).count());
    }
    let ids = indexes.iter().flat_map(|index| (0..3).map(move |number| format!("{index}-0-{number}")));
    assert_eq!(seen, ids.collect::<Vec<_>>());
    assert!(first.calls() + second.calls() >= 6, "it did break");
}

/// The first events of a feed.
async fn first_events(mut feed: Feed) -> Result<Vec<u64>, Error> {
    loop {
        let page = timeout(Duration::from_secs(5), feed.next()).await.expect("goes on")?;
        if !page.events.is_empty() {
            return Ok(page.events.iter().map(|event| event.index).collect());
        }
    }
}

#[tokio::test]
async fn a_feed_leaves_nodes_that_cannot_send_it() {
    let ledger = ledger_with_entries(1..=20);
    let old = FakeNode::start(&ledger, [Reaction::Fail(Status::unimplemented(""))]).await;
    let alone = FakeNode::start(&ledger, [Reaction::Fail(status::status(Reason::NoLeader, ""))]).await;
    let short = FakeNode::start(&ledger, []).await;
    let whole = FakeNode::start(&ledger, []).await;
    script(&short, [], 0, 10);
    let found = first_events(impatient_client(&[&old, &alone, &short, &whole]).feed(Some(5))).await;
    assert_eq!((found.expect("the last one can")[0], whole.calls()), (5, 1));
    script(&whole, [], 0, 12);
    let error =
        first_events(impatient_client(&[&short, &whole]).feed(Some(5))).await.expect_err("nobody keeps it");
    assert!(matches!(error, Error::Compacted { wanted: 5, oldest: 10 | 12 }), "{error:?}");
}

#[tokio::test]
async fn a_feed_that_skips_unreachable_nodes_reports_the_gap_of_the_others() {
    let short = FakeNode::start(&ledger_with_entries(1..=20), []).await;
    script(&short, [], 0, 10);
    let dead = refusing_address();
    let client = Client::connect_lazy([dead.as_str(), &short.address]).expect("addresses");
    let events = first_events(client.feed(Some(5)).skipping_unreachable_nodes());
    let error = timeout(Duration::from_secs(10), events).await.expect("it does not wait").expect_err("a gap");
    assert!(matches!(error, Error::Compacted { wanted: 5, oldest: 10 }), "{error:?}");
}

#[tokio::test]
async fn queries_carry_their_consistency_and_fail_over() {
    let no = Reaction::Fail(status::status(Reason::IndexNotReached, ""));
    let first = FakeNode::start(&Arc::default(), [no]).await;
    let second = FakeNode::start(&Arc::default(), [Reaction::Fail(Status::unavailable("no"))]).await;
    let client = impatient_client(&[&first, &second]);
    let read = client.reading(Consistency::AtLeast(1311)).person("somebody").await.expect("answered");
    assert_eq!((read.index, read.node, read.age), (1311, 32_000_001, Duration::from_millis(20)));
    assert_eq!(read.value.person, "somebody");
    client.reading(Consistency::Local).person("somebody").await.expect("answered");
    client.person("somebody").await.expect("answered");
    let levels: Vec<Level> = first
        .consistencies
        .lock()
        .expect("not poisoned")
        .iter()
        .filter_map(|consistency| consistency.level)
        .collect();
    assert!(levels.contains(&Level::AtLeast(1311)));
    assert!(matches!(levels.last(), Some(Level::Linearizable(_))));
    let error = client.balances("nobody").await.expect_err("absent");
    assert!(matches!(error, Error::Absent { .. }), "{error:?}");
}

#[tokio::test]
async fn a_query_without_a_response_says_so() {
    let server =
        FakeNode::start(&Arc::default(), (0..100).map(|_| Reaction::Fail(Status::unavailable("no")))).await;
    let client = impatient_client(&[&server]).within(Duration::from_millis(100));
    let error = client.person("somebody").await.expect_err("no answer");
    assert!(matches!(error, Error::NoAnswer { .. }), "{error:?}");
}

#[tokio::test]
async fn pages_are_read_to_the_end() {
    let server = FakeNode::start(&Arc::default(), []).await;
    let client = impatient_client(&[&server]);
    let mut pages = client.relations("somebody", Side::Donor).page_size(3);
    let mut sizes = Vec::new();
    while let Some(page) = pages.next().await.expect("answered") {
        sizes.push(page.value.len());
    }
    assert_eq!(sizes, [3, 3, 1]);
    let all = client.relations("somebody", Side::Donor).page_size(2).all().await.expect("answered");
    assert_eq!(all.last().map(|relation| relation.relation.as_str()), Some("6-0"));
    assert_eq!(all.len(), 7);
    assert!(client.obligations("2026-10").payer("32").payee("41").all().await.expect("answered").is_empty());
}

#[tokio::test]
async fn a_day_without_totals_is_read_again() {
    let server =
        FakeNode::start(&Arc::default(), [Reaction::Fail(Status::unavailable("no")), Reaction::Break]).await;
    let client = impatient_client(&[&server]);
    let payee = Payee::Institution("H41010000001".into());
    let day = client.reconcile(payee.clone(), "2026-10-03").await.expect("answered");
    let payments: Vec<&str> = day.value.rows.iter().map(|row| row.payment.as_str()).collect();
    assert_eq!(payments, ["1-0", "2-0", "3-0"], "nothing of the broken answers is left");
    assert_eq!((day.value.totals[0].count, day.index), (3, 1311));
    let totals = client.reconcile_totals(payee, "2026-10-03").await.expect("answered");
    assert_eq!(totals.value, day.value.totals);
}

#[tokio::test]
async fn a_dry_run_is_an_outcome_that_sends_nothing() {
    let server = FakeNode::start(&Arc::default(), []).await;
    let client = impatient_client(&[&server]).acting_as(Caller::institution("H41010000001"));
    let payment = client.settle("somebody", "H41010000001", "98.60".parse().expect("an amount"));
    let outcome = payment.forecast().await.expect("answered").value;
    assert!(matches!(outcome, Outcome::Refused(no) if no.reason == Reason::NotCovered));
    assert_eq!(server.ledger.len(), 0);
}
