//! Queries for the reconciliation of a day: a stream of payments and refunds that ends with the
//! totals.

use super::{Answered, QueryCall, absent, bad};
use crate::service::visibility::Parties;
use crate::shared::Shared;
use ::ledger::query::reconcile::{DayPage, Detail, Reconciler, Totals, page};
use ::ledger::{Day, Stamp};
use futures::StreamExt;
use proto::status;
use proto::v1::{self as pb, Reason, reconcile_request};
use tokio::sync::mpsc;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The most payments and refunds that are examined in one step.
const STEP: usize = 1_000;

/// The largest difference between the clocks of this node and the leader, in milliseconds.
const CLOCKS_DIFFER_MS: u64 = 60_000;

type ReplySender = mpsc::Sender<Result<pb::ReconcileResponse, Status>>;

/// A request for a reconciliation.
#[derive(Clone, Copy)]
struct Question {
    who: Reconciler,
    day: Day,
    totals_only: bool,
}

impl QueryCall<'_> {
    pub async fn reconcile(&self, asked: pb::ReconcileRequest) -> Answered<BoxStream<pb::ReconcileResponse>> {
        let who = match &asked.who {
            Some(reconcile_request::Who::Institution(code)) => {
                Reconciler::Institution(wire::institution_from_proto("institution", code).map_err(bad)?)
            }
            Some(reconcile_request::Who::Area(code)) => {
                Reconciler::Area(wire::area_from_proto("area", code).map_err(bad)?)
            }
            None => return Err(status::bad_field("who", "is missing: give institution or area")),
        };
        let day = wire::day_from_proto("day", &asked.day).map_err(bad)?;
        self.shared.fresh(asked.consistency.as_ref()).await?;
        let question = Question { who, day, totals_only: asked.totals_only };
        self.check(who, day)?;
        if !asked.totals_only {
            self.note_look(&match who {
                Reconciler::Institution(code) => {
                    format!("the payments of {} on {}", code.as_str(), asked.day)
                }
                Reconciler::Area(area) => format!("the payments of {area} on {}", asked.day),
            });
        }
        let (replies, answers) = mpsc::channel(4);
        let shared = self.shared.clone();
        tokio::spawn(async move {
            if let Err(status) = send_rows(&shared, question, &replies).await {
                // The client may have gone.
                replies.send(Err(status)).await.ok();
            }
        });
        Ok(tokio_stream::wrappers::ReceiverStream::new(answers).boxed())
    }

    /// Refuses unknown codes and future dates, because an empty result would hide a typing error.
    fn check(&self, who: Reconciler, day: Day) -> Result<(), Status> {
        let reader = self.shared.reader()?;
        let (is_known, parties, text) = match who {
            Reconciler::Institution(code) => {
                let is_known = reader.institutions.find(code).is_some();
                (is_known, Parties::institution(code), "the institution is not registered")
            }
            Reconciler::Area(area) => {
                (reader.areas.get(area).is_some(), Parties::area(area), "the area is not registered")
            }
        };
        if !is_known || !self.viewer.is_among(&reader, &parties) {
            return Err(absent(text));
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
    let surely = Stamp(end.0.saturating_add(CLOCKS_DIFFER_MS));
    now >= end || shared.clock.now() >= surely
}

/// Sends the rows of the day step by step, and then the totals.
async fn send_rows(shared: &Shared, question: Question, replies: &ReplySender) -> Result<(), Status> {
    let Question { who, day, totals_only } = question;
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
            (shared.reply_header(&reader), day_over, page(&reader, who, day, after, STEP))
        };
        for row in &rows {
            totals.entry(row.group).or_default().add(row);
        }
        let shown: &[Detail] = if totals_only { &[] } else { &rows };
        let last = next.is_none();
        let ended = totals.iter().filter(|_| last).map(|(group, total)| wire::total_to_proto(group, total));
        let answer = pb::ReconcileResponse {
            header: Some(header),
            rows: shown.iter().map(wire::detail_to_proto).collect(),
            totals: ended.collect(),
            last,
            day_over,
        };
        let worth_telling = last || !shown.is_empty();
        let gone = if worth_telling { replies.send(Ok(answer)).await.is_err() } else { replies.is_closed() };
        if last || gone {
            return Ok(());
        }
        after = next;
    }
}
