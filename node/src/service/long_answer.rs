//! Sends a streaming response (a *long answer*): a watch, a feed, a list, a reconciliation, a backup or the
//! log.
//!
//! All of them take their memory from one budget, `Limits::answers`, which also covers the responses that
//! connections have not written yet. A stream reserves its memory when it begins, or is refused. A task then
//! produces the messages as fast as the client reads them. If the client reads none for [`READ_TIMEOUT`], the
//! task frees everything, and ends the stream with an error. Messages are lost only at the end, so a client
//! that resumes after the last message that it has read misses nothing.

use crate::listener::{Budget, Origin, Permit, answer_budget_error};
use futures::StreamExt;
use futures::stream::{self, BoxStream};
use parking_lot::Mutex;
use prost::Message;
use proto::status;
use proto::v1::Reason;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tonic::Status;

/// The time that a client may take to read one message.
const READ_TIMEOUT: Duration = Duration::from_secs(120);
/// A decoded message takes up to this many times its encoded size in memory.
const DECODED_SIZE_FACTOR: usize = 8;

/// The kinds of long answers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    /// A watch or a feed.
    Subscription,
    Reconciliation,
    /// A backup, or the log for its archive.
    Backup,
    AccountList,
}

impl Kind {
    /// The memory that an answer reserves when it begins.
    fn reserved_bytes(self) -> usize {
        match self {
            // Most pages are small. A larger one needs more: see `ResponseSender::send_page`.
            Kind::Subscription => 128 << 10,
            Kind::Reconciliation => 1 << 20,
            Kind::Backup => 4 << 20,
            // A list also holds a view of a checkpoint, which keeps its files on disk.
            Kind::AccountList => 16 << 20,
        }
    }
}

/// The sending half of a streaming response.
pub(super) struct ResponseSender<M> {
    messages: mpsc::Sender<Result<M, Status>>,
    budget: Budget,
    origin: Origin,
    kind: Kind,
    /// The memory of the encoder's buffer, which keeps the size of the largest message.
    buffer: Permit,
}

/// Begins a long answer, unless the budget has no room for it. `produce` sends the messages.
pub(super) fn open<M, F>(
    budget: &Budget,
    origin: Origin,
    kind: Kind,
    produce: impl FnOnce(ResponseSender<M>) -> F,
) -> Result<BoxStream<'static, Result<M, Status>>, Status>
where
    M: Send + 'static,
    F: Future<Output = Result<(), Status>> + Send + 'static,
{
    let permit = budget.try_acquire(origin, kind.reserved_bytes()).ok_or_else(answer_budget_error)?;
    let (sender, receiver) = mpsc::channel(1);
    let buffer = budget.charge(origin, 0);
    let produced =
        produce(ResponseSender { messages: sender.clone(), budget: budget.clone(), origin, kind, buffer });
    let receiver = Arc::new(Mutex::new(receiver));
    let unread = Arc::downgrade(&receiver);
    host::spawn(async move {
        let _permit = permit;
        let Err(status) = produced.await else { return };
        if status::reason_of(&status) != Some(Reason::AnswerLate) {
            // Gives the client time to read a pending message. Otherwise, it is dropped below.
            timeout(READ_TIMEOUT, sender.reserve()).await.ok();
        }
        // The error replaces an unread message. The client may disconnect at any time.
        if let Some(receiver) = unread.upgrade() {
            receiver.lock().try_recv().ok();
            sender.try_send(Err(status)).ok();
        }
    });
    Ok(stream::poll_fn(move |cx| receiver.lock().poll_recv(cx)).boxed())
}

impl<M: Message> ResponseSender<M> {
    /// Sends a message that fits into the reserved memory. Returns when the client's connection has taken it.
    pub(super) async fn send(&self, message: M) -> Result<(), Status> {
        let taken = async {
            self.messages.send(Ok(message)).await.ok()?;
            self.messages.reserve().await.ok().map(drop)
        };
        match timeout(READ_TIMEOUT, taken).await {
            Ok(taken) => taken.ok_or_else(client_gone),
            Err(_) => Err(status::status(Reason::AnswerLate, "the answer was not read in time")),
        }
    }

    /// Sends messages of any size. Fails if they exceed the reserved memory, and the budget is exhausted.
    ///
    /// The budget may be overdrawn, because a log entry cannot be read in parts, and may be larger than the
    /// client's share.
    pub(super) async fn send_page(&mut self, messages: Vec<M>) -> Result<(), Status> {
        let lengths: Vec<usize> = messages.iter().map(Message::encoded_len).collect();
        let bytes = lengths.iter().sum::<usize>() * DECODED_SIZE_FACTOR;
        let mut _permit = None;
        if bytes > self.kind.reserved_bytes() {
            _permit = Some(self.budget.try_overdraw(self.origin, bytes).ok_or_else(answer_budget_error)?);
            let largest = lengths.into_iter().fold(self.buffer.units(), usize::max);
            self.buffer = self.budget.charge(self.origin, largest);
        }
        for message in messages {
            self.send(message).await?;
        }
        Ok(())
    }

    /// Fails if the client has gone. This is for long work during which nothing is sent.
    pub(super) fn check_open(&self) -> Result<(), Status> {
        if self.messages.is_closed() { Err(client_gone()) } else { Ok(()) }
    }
}

fn client_gone() -> Status {
    Status::cancelled("the client has gone")
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::sleep;

    type Answer<M> = BoxStream<'static, Result<M, Status>>;

    fn origin() -> Origin {
        Origin::new([192, 0, 2, 1].into(), 1)
    }

    fn numbers(budget: &Budget) -> Result<Answer<u64>, Status> {
        open(budget, origin(), Kind::Reconciliation, async |sender| {
            for number in 0..5 {
                sender.send(number).await?;
            }
            Ok(())
        })
    }

    async fn error_of<M: std::fmt::Debug>(answer: &mut Answer<M>) -> Option<Reason> {
        let status = answer.next().await.expect("an error").expect_err("no further message");
        assert!(answer.next().await.is_none());
        status::reason_of(&status)
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_client_gets_everything() {
        let budget = Budget::new(4 << 20);
        let mut answer = numbers(&budget).expect("room");
        for number in 0..5 {
            sleep(READ_TIMEOUT - Duration::from_secs(1)).await;
            assert_eq!(answer.next().await.expect("a message").expect("no error"), number);
        }
        assert!(answer.next().await.is_none());
        assert_eq!(budget.used(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_stops_reading_loses_its_room_and_finds_an_error_without_a_gap_before_it() {
        let budget = Budget::new(4 << 20);
        let mut answer = numbers(&budget).expect("room");
        assert_eq!(answer.next().await.expect("a message").expect("no error"), 0);
        let refused = numbers(&budget).err().expect("the connection has its quarter");
        assert_eq!(status::reason_of(&refused), Some(Reason::Overloaded));

        sleep(READ_TIMEOUT + Duration::from_secs(1)).await;
        assert_eq!(budget.used(), 0);
        assert_eq!(error_of(&mut answer).await, Some(Reason::AnswerLate));
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_page_needs_some_room_and_a_small_one_needs_none() {
        let budget = Budget::new(4 << 20);
        let page_of = |bytes: usize| {
            let produce =
                async move |mut sender: ResponseSender<_>| sender.send_page(vec![vec![7_u8; bytes]]).await;
            open(&budget, origin(), Kind::Subscription, produce).expect("room")
        };
        let [mut first, mut large, mut small] = [8 << 20, 100 << 10, 1 << 10].map(page_of);
        assert_eq!(error_of(&mut large).await, Some(Reason::Overloaded), "the first page has all the room");
        assert_eq!(small.next().await.expect("a message").expect("no error").len(), 1 << 10);
        assert_eq!(first.next().await.expect("a message").expect("no error").len(), 8 << 20);
        assert!(first.next().await.is_none() && small.next().await.is_none());
        assert_eq!(budget.used(), 0);
    }
}
