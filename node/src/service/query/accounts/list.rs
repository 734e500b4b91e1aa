//! Sends a list of accounts in parts.
//!
//! A list must be true at one log index, and may take minutes. So it is read from a read view of a
//! checkpoint, not from the state in memory, and payments go on meanwhile.

use crate::listener::Origin;
use crate::service::long_answer::{self, Kind, ResponseSender};
use crate::service::shared::{NodeContext, until_stop};
use crate::service::{fault_status, task_status};
use ::ledger::State;
use proto::status;
use proto::v1::{self as pb, Reason};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The interval of empty keep-alive messages, once the first one is sent.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);

/// A list that is read from the table of persons, step by step.
pub(super) trait AccountList: Send + 'static {
    type Row: Send + 'static;
    type Message: prost::Message + 'static;

    /// Reads what the first message says about the whole list.
    fn begin(&mut self, _state: &State) {}

    /// Adds the rows of some persons, from the one in row `first` on. Returns the row of the next person.
    fn read(&mut self, state: &State, first: usize, rows: &mut Vec<Self::Row>) -> usize;

    fn message(&self, part: ListChunk<Self::Row>) -> Self::Message;
}

/// The fields that the messages of all lists have.
pub(super) struct ListChunk<R> {
    pub header: Option<pb::ReplyHeader>,
    pub rows: Vec<R>,
    pub last: bool,
}

/// Begins to send a list, unless the budget has no room for it.
pub(super) fn open<L: AccountList>(
    shared: &Arc<NodeContext>,
    origin: Origin,
    list: L,
) -> Result<BoxStream<L::Message>, Status> {
    let owned = shared.clone();
    long_answer::open(&shared.limits.answers, origin, Kind::AccountList, async move |sender| {
        tokio::select! {
            result = send_chunks(&owned, list, &sender) => result,
            () = until_stop(owned.stopping.clone()) => Err(status::status(Reason::NodeStopping, "")),
        }
    })
}

/// Sends the index, then the rows step by step, and then the last message.
async fn send_chunks<L: AccountList>(
    shared: &NodeContext,
    mut list: L,
    sender: &ResponseSender<L::Message>,
) -> Result<(), Status> {
    let state = shared.state.clone();
    let mut view =
        host::blocking(move || state.read_view()).await.map_err(task_status)?.map_err(fault_status)?;
    let header = Some(pb::ReplyHeader {
        index: view.applied.index(),
        ledger_time: Some(wire::stamp_to_proto(view.applied.time)),
        ..shared.read(|state| shared.reply_header(state)).await?
    });
    view.read(|state| list.begin(state));
    sender.send(list.message(ListChunk { header, rows: Vec::new(), last: false })).await?;

    let persons = view.read(|state| state.persons.len());
    let mut next = 0;
    let mut last_sent = Instant::now();
    while next < persons {
        let step = host::blocking(move || {
            let mut rows = Vec::new();
            let next = view.read(|state| list.read(state, next, &mut rows));
            (view, list, next, rows)
        });
        let rows;
        (view, list, next, rows) = step.await.map_err(task_status)?;
        if !rows.is_empty() || last_sent.elapsed() >= KEEP_ALIVE_INTERVAL {
            sender.send(list.message(ListChunk { header, rows, last: false })).await?;
            last_sent = Instant::now();
        }
    }
    sender.send(list.message(ListChunk { header, rows: Vec::new(), last: true })).await
}
