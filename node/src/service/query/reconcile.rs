//! Queries for the reconciliation of a day: a stream of payments and refunds that ends with the
//! totals.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::Parties;
use crate::shared::Shared;
use ::ledger::query::reconcile::{DayPage, ReconcileRow, Reconciler, Totals, page};
use ::ledger::{Day, Stamp};
use futures::StreamExt;
use proto::status;
use proto::v1::{self as pb, Reason, reconcile_request};
use tokio::sync::mpsc;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The payments and refunds that are scanned under one read lock.
const ROWS_PER_STEP: usize = 1_000;

/// The largest clock skew between this node and the leader that is assumed.
const MAX_CLOCK_SKEW_MS: u64 = 60_000;

type ResponseSender = mpsc::Sender<Result<pb::ReconcileResponse, Status>>;

/// A request for a reconciliation.
#[derive(Clone, Copy)]
struct ReconcileQuery {
    who: Reconciler,
    day: Day,
    totals_only: bool,
}

impl QueryCall<'_> {
    pub async fn reconcile(
        &self,
        request: pb::ReconcileRequest,
    ) -> Answered<BoxStream<pb::ReconcileResponse>> {
        let who = match &request.who {
            Some(reconcile_request::Who::Institution(code)) => Reconciler::Institution(
                wire::institution_from_proto("institution", code).map_err(invalid_field)?,
            ),
            Some(reconcile_request::Who::Area(code)) => {
                Reconciler::Area(wire::area_from_proto("area", code).map_err(invalid_field)?)
            }
            None => return Err(status::bad_field("who", "is missing: give institution or area")),
        };
        let day = wire::day_from_proto("day", &request.day).map_err(invalid_field)?;
        self.shared.wait_until_fresh(request.consistency.as_ref()).await?;
        let query = ReconcileQuery { who, day, totals_only: request.totals_only };
        self.check_query(who, day)?;
        if !request.totals_only {
            self.note_access(&match who {
                Reconciler::Institution(code) => {
                    format!("the payments of {} on {}", code.as_str(), request.day)
                }
                Reconciler::Area(area) => format!("the payments of {area} on {}", request.day),
            });
        }
        let (sender, receiver) = mpsc::channel(4);
        let shared = self.shared.clone();
        tokio::spawn(async move {
            if let Err(status) = send_rows(&shared, query, &sender).await {
                // The client may have gone.
                sender.send(Err(status)).await.ok();
            }
        });
        Ok(tokio_stream::wrappers::ReceiverStream::new(receiver).boxed())
    }

    /// Refuses unknown codes and future dates, because an empty result would hide a typing error.
    fn check_query(&self, who: Reconciler, day: Day) -> Result<(), Status> {
        let reader = self.shared.reader()?;
        let (is_known, parties, message) = match who {
            Reconciler::Institution(code) => {
                let is_known = reader.institutions.find(code).is_some();
                (
                    is_known,
                    Parties::institution(code),
                    "the institution is not registered, or this certificate may not see its payments",
                )
            }
            Reconciler::Area(area) => (
                reader.areas.get(area).is_some(),
                Parties::area(area),
                "the area is not registered, or this certificate may not see its payments",
            ),
        };
        if !is_known || !self.viewer.is_party(&reader, &parties) {
            return Err(not_found(message));
        }
        if reader.time().max(self.shared.clock.now()) < day.start() {
            return Err(status::bad_field("day", "is in the future"));
        }
        Ok(())
    }
}

/// True once nothing can be added to a day any more.
fn is_over(shared: &Shared, now: Stamp, day: Day) -> bool {
    let end = day.next().start();
    let end_with_skew = Stamp(end.0.saturating_add(MAX_CLOCK_SKEW_MS));
    now >= end || shared.clock.now() >= end_with_skew
}

/// Sends the rows of the day step by step, and then the totals.
async fn send_rows(shared: &Shared, query: ReconcileQuery, sender: &ResponseSender) -> Result<(), Status> {
    let ReconcileQuery { who, day, totals_only } = query;
    let mut totals = Totals::new();
    let mut after = None;
    loop {
        if *shared.stopping.borrow() {
            return Err(status::status(Reason::NodeStopping, ""));
        }
        // Entries can be applied between two steps.
        let (header, day_over, DayPage { rows, next }) = {
            let reader = shared.reader()?;
            let day_over = is_over(shared, reader.time(), day);
            (shared.reply_header(&reader), day_over, page(&reader, who, day, after, ROWS_PER_STEP))
        };

        for row in &rows {
            totals.entry(row.group).or_default().add(row);
        }
        let shown: &[ReconcileRow] = if totals_only { &[] } else { &rows };
        let last = next.is_none();
        let final_totals =
            totals.iter().filter(|_| last).map(|(group, total)| wire::total_to_proto(group, total));
        let response = pb::ReconcileResponse {
            header: Some(header),
            rows: shown.iter().map(wire::reconcile_row_to_proto).collect(),
            totals: final_totals.collect(),
            last,
            day_over,
        };
        let has_content = last || !shown.is_empty();
        let is_client_gone =
            if has_content { sender.send(Ok(response)).await.is_err() } else { sender.is_closed() };
        if last || is_client_gone {
            return Ok(());
        }
        after = next;
    }
}
