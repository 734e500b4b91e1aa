//! A busy node is waited for as long as it asks, a living one for a whole attempt, and a silent one hardly at all.

use crate::support::{Act, Book, Fake, payment, quick};
use client::{Client, Error, Outcome};
use proto::status;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::time::Instant;

const HOUR: Duration = Duration::from_secs(3_600);

/// The ways to send a payment.
#[derive(Clone, Copy, Debug)]
enum Way {
    Alone,
    InBatch,
    BySubmitter,
}

const WAYS: [Way; 3] = [Way::Alone, Way::InBatch, Way::BySubmitter];

async fn pay(client: &Client, way: Way) -> Result<Outcome, Error> {
    match way {
        Way::Alone => payment(client).send().await,
        Way::InBatch => client.submit_batch(&[payment(client).into()]).await.remove(0),
        Way::BySubmitter => client.submitter().submit(payment(client)).await,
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
async fn a_busy_node_is_asked_again_after_its_pause() {
    let pause = Duration::from_millis(400);
    for way in WAYS {
        let book = Arc::new(Book::default());
        let busy = match way {
            Way::Alone => Act::Say(status::overloaded(pause)),
            Way::InBatch | Way::BySubmitter => Act::Busy(pause),
        };
        let first = Fake::start(&book, [busy]).await;
        let second = Fake::start(&book, []).await;
        let client = quick(&[&first.address, &second.address]).within(HOUR).attempting(HOUR);
        let begun = Instant::now();
        pay(&client, way).await.expect("answered").done().expect("done");
        assert!(begun.elapsed() >= pause, "{way:?}");
        assert_eq!((first.calls(), second.calls()), (2, 0), "{way:?}");
    }
}

#[tokio::test]
async fn a_node_that_stays_busy_is_left() {
    let book = Arc::new(Book::default());
    let busy = vec![Act::Say(status::overloaded(Duration::from_millis(1))); 9];
    let first = Fake::start(&book, busy).await;
    let second = Fake::start(&book, []).await;
    let client = quick(&[&first.address, &second.address]).within(HOUR).attempting(HOUR);
    pay(&client, Way::Alone).await.expect("answered").done().expect("done");
    assert_eq!((first.calls(), second.calls()), (2, 1));
}

/// Without the check for a sign of life, the deadline would come first: HTTP/2 gives a connection up after ten seconds.
#[tokio::test]
async fn a_silent_node_is_left_before_the_attempt_ends() {
    let each = WAYS.map(async |way| {
        let sound = Fake::start(&Arc::default(), []).await;
        let client =
            quick(&[&frozen().await, &sound.address]).within(Duration::from_secs(9)).attempting(HOUR);
        let outcome = pay(&client, way).await;
        assert!(matches!(outcome, Ok(Outcome::Done(_))), "{way:?}: {outcome:?}");
    });
    futures::future::join_all(each).await;
}

/// A follower is such a node while a new leader is elected.
#[tokio::test]
async fn a_node_that_lives_is_waited_for() {
    let each = WAYS.map(async |way| {
        let book = Arc::new(Book::default());
        let slow = Fake::start(&book, [Act::Lose]).await;
        let other = Fake::start(&book, []).await;
        let client = quick(&[&slow.address, &other.address]).within(Duration::from_secs(3)).attempting(HOUR);
        let outcome = pay(&client, way).await;
        assert!(matches!(outcome, Ok(Outcome::Unknown(_))), "{way:?}: {outcome:?}");
        assert_eq!(other.calls(), 0, "{way:?}");
    });
    futures::future::join_all(each).await;
}
