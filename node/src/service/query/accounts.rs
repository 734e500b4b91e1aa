//! Queries for the accounts of an area or a province, and for the entry that has used a reference.
//!
//! A list must be true at one log index, and may take minutes. So it is read from a read view of a
//! checkpoint, not from the state in memory, and payments go on meanwhile.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::Parties;
use crate::service::{fault_status, task_status};
use crate::shared::{Shared, until_stop};
use ::ledger::Caller;
use ::ledger::query::accounts::{AccountSums, Keeper, accounts};
use ::ledger::state::BookingName;
use futures::StreamExt;
use proto::status;
use proto::v1::{self as pb, Reason, list_accounts_request};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The persons that are examined in one step. A message has no more rows.
const PERSONS_PER_STEP: usize = 4_096;
/// The interval of empty keep-alive messages, once the first one is sent.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
/// The time that a client may take to read one message. Meanwhile, it holds one of the few permits for lists.
const SEND_TIMEOUT: Duration = Duration::from_secs(120);

type ResponseSender = mpsc::Sender<Answered<pb::ListAccountsResponse>>;

impl QueryCall<'_> {
    pub async fn get_booking(&self, request: pb::GetBookingRequest) -> Answered<pb::GetBookingResponse> {
        let area = wire::area_from_proto("area", &request.area).map_err(invalid_field)?;
        let reference = wire::reference_from_proto("reference", &request.reference).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        // The reference stays the area's when the person has left.
        let is_own = self.viewer.is_party(&state, &Parties::area(area));
        let record = state.bookings.get((area, BookingName::Reference(reference)));
        let record = record.filter(|record| is_own || self.viewer.may_see(&state, record.person));
        let record = record.ok_or_else(|| not_found("the area has not used this reference"))?;
        self.note_access_to(&state, record.person);
        let booking = Some(wire::booking_to_proto(&state, area, Some(reference), record));
        Ok(pb::GetBookingResponse { header, booking })
    }

    pub async fn list_accounts(
        &self,
        request: pb::ListAccountsRequest,
    ) -> Answered<BoxStream<pb::ListAccountsResponse>> {
        let keeper = match &request.keeper {
            Some(list_accounts_request::Keeper::Area(code)) => {
                Keeper::Area(wire::area_from_proto("area", code).map_err(invalid_field)?)
            }
            Some(list_accounts_request::Keeper::Province(code)) => {
                Keeper::Province(wire::province_from_proto("province", code).map_err(invalid_field)?)
            }
            None => return Err(status::bad_field("keeper", "is missing: give area or province")),
        };
        self.shared.wait_until_fresh(request.consistency.as_ref()).await?;
        self.check_keeper(keeper)?;
        self.note_access(&match keeper {
            Keeper::Area(area) => format!("the accounts of {area}"),
            Keeper::Province(province) => format!("the accounts of {province}"),
        });
        let permit = self.shared.account_lists.clone().try_acquire_owned();
        let permit = permit
            .map_err(|_| status::status(Reason::Overloaded, "too many lists of accounts are being read"))?;

        let (sender, receiver) = mpsc::channel(1);
        let shared = self.shared.clone();
        platform::spawn(async move {
            let result = tokio::select! {
                result = send_accounts(&shared, keeper, request.totals_only, &sender) => result,
                () = until_stop(shared.stopping.clone()) => Err(status::status(Reason::NodeStopping, "")),
            };
            drop((permit, shared));
            if let Err(status) = result {
                // The client may have gone.
                sender.send(Err(status)).await.ok();
            }
        });
        Ok(ReceiverStream::new(receiver).boxed())
    }

    /// Refuses the accounts of others. Refuses unknown codes, too, because an empty list would hide a typing
    /// error.
    fn check_keeper(&self, keeper: Keeper) -> Answered<()> {
        let state = self.shared.reader()?;
        let (caller, is_known, message) = match keeper {
            Keeper::Area(area) => {
                (Caller::Agency(area), state.areas.get(area).is_some(), "the area is not registered")
            }
            Keeper::Province(code) => (
                Caller::Province(code),
                state.provinces.get(code).is_some(),
                "the province is not registered",
            ),
        };
        if !self.viewer.reads_for(&state, &caller) {
            let message =
                "accounts are listed for the area that keeps them, its province, the nation and auditors";
            return Err(status::status(Reason::CallerNotYours, message));
        }
        if is_known { Ok(()) } else { Err(not_found(message)) }
    }
}

/// Sends the index, then the rows step by step, and then the totals.
async fn send_accounts(
    shared: &Shared,
    keeper: Keeper,
    totals_only: bool,
    sender: &ResponseSender,
) -> Answered<()> {
    let state = shared.state.clone();
    let mut view =
        platform::blocking(move || state.read_view()).await.map_err(task_status)?.map_err(fault_status)?;
    let header = Some(pb::ReplyHeader {
        index: view.applied.index(),
        ledger_time: Some(wire::stamp_to_proto(view.applied.time)),
        ..shared.reply_header(&shared.reader()?)
    });
    let send = async |rows, totals: Option<pb::AccountTotals>| {
        let message = pb::ListAccountsResponse { header, rows, last: totals.is_some(), totals };
        match timeout(SEND_TIMEOUT, sender.send(Ok(message))).await {
            Ok(sent) => sent.map_err(|_| Status::cancelled("the client has gone")),
            Err(_) => Err(status::status(Reason::AnswerLate, "the list was not read in time")),
        }
    };
    send(Vec::new(), None).await?;

    let persons = view.read(|state| state.persons.len());
    let mut sums = AccountSums::default();
    let mut last_sent = Instant::now();
    for first in (0..persons).step_by(PERSONS_PER_STEP) {
        let step = platform::blocking(move || {
            let mut rows = Vec::new();
            view.read(|state| {
                for (person, account) in accounts(state, keeper, first..persons.min(first + PERSONS_PER_STEP))
                {
                    sums.add(&account);
                    if !totals_only {
                        rows.push(wire::account_row_to_proto(person, &account));
                    }
                }
            });
            (view, sums, rows)
        });
        let rows;
        (view, sums, rows) = step.await.map_err(task_status)?;
        if !rows.is_empty() || last_sent.elapsed() >= KEEP_ALIVE_INTERVAL {
            send(rows, None).await?;
            last_sent = Instant::now();
        }
    }
    send(Vec::new(), Some(wire::account_sums_to_proto(&sums))).await
}
