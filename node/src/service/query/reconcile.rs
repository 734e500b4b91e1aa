//! Queries for the reconciliation of a day: a stream of payments and refunds that ends with the totals.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::listener::Origin;
use crate::service::authorization::{Checked, Parties};
use crate::service::long_answer::{self, Kind, ResponseSender};
use crate::service::shared::NodeContext;
use crate::service::task_status;
use ::ledger::query::reconcile::{DayPage, ReconcileRow, Reconciler, Totals, debts, page};
use ::ledger::state::Issuer;
use ::ledger::{Day, Position, Stamp};
use proto::status;
use proto::v1::{self as pb, Reason, reconcile_request};
use state::miss::retry_blocking;
use std::sync::Arc;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The payments and refunds that are scanned under one read lock.
const ROWS_PER_STEP: usize = 1_000;
/// The maximum number of rows in a message, where a row takes several times as much memory.
const ROWS_PER_MESSAGE: usize = 250;

/// The largest clock skew between this node and the leader that is assumed.
const MAX_CLOCK_SKEW_MS: u64 = 60_000;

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
    ) -> Answered<Checked<BoxStream<pb::ReconcileResponse>>> {
        let who = match &request.who {
            Some(reconcile_request::Who::Institution(code)) => Reconciler::Institution(
                wire::institution_from_proto("institution", code).map_err(invalid_field)?,
            ),
            Some(reconcile_request::Who::Area(code)) if code.len() == 2 => {
                Reconciler::Province(wire::province_from_proto("area", code).map_err(invalid_field)?)
            }
            Some(reconcile_request::Who::Area(code)) => {
                Reconciler::Area(wire::area_from_proto("area", code).map_err(invalid_field)?)
            }
            None => return Err(status::bad_field("who", "is missing: give institution or area")),
        };
        let day = wire::day_from_proto("day", &request.day).map_err(invalid_field)?;
        self.wait_until_fresh(request.consistency.as_ref()).await?;
        let query = ReconcileQuery { who, day, totals_only: request.totals_only };
        let checked = self.check_query(who, day)?;
        if !request.totals_only {
            self.note_access(&match who {
                Reconciler::Institution(code) => {
                    format!("the payments of {} on {}", code.as_str(), request.day)
                }
                Reconciler::Area(area) => format!("the payments of {area} on {}", request.day),
                Reconciler::Province(province) => format!("the payments of {province} on {}", request.day),
            });
        }
        let shared = self.shared.clone();
        let origin = self.viewer.origin;
        let rows = long_answer::open(
            &self.shared.limits.answers,
            origin,
            Kind::Reconciliation,
            async move |sender| send_rows(&shared, origin, query, &sender).await,
        )?;
        Ok(checked.with_covered_answer(rows))
    }

    /// Refuses unknown codes and future dates, because an empty result would hide a typing error.
    fn check_query(&self, who: Reconciler, day: Day) -> Result<Checked, Status> {
        let reader = self.reader()?;
        let (is_known, checked, message) = match who {
            Reconciler::Institution(code) => {
                let is_known = reader.institutions.find(code).is_some();
                (
                    is_known,
                    self.viewer.check_parties(&reader, &Parties::institution(code)),
                    "the institution is not registered, or this certificate may not see its payments",
                )
            }
            Reconciler::Area(area) => (
                reader.areas.get(area).is_some(),
                self.viewer.check_parties(&reader, &Parties::area(area)),
                "the area is not registered, or this certificate may not see its payments",
            ),
            Reconciler::Province(province) => (
                reader.provinces.get(province).is_some(),
                self.viewer.check_issuer(&reader, Issuer::Insurers(province)),
                "the area is not registered, or this certificate may not see its payments",
            ),
        };
        let checked = checked.filter(|_| is_known).ok_or_else(|| not_found(message))?;
        if reader.time().max(self.shared.clock.now()) < day.start() {
            return Err(status::bad_field("day", "is in the future"));
        }
        Ok(checked)
    }
}

/// True once nothing can be added to a day any more.
fn is_day_over(shared: &NodeContext, now: Stamp, day: Day) -> bool {
    let end = day.next().start();
    let end_with_skew = Stamp(end.0.saturating_add(MAX_CLOCK_SKEW_MS));
    now >= end || shared.clock.now() >= end_with_skew
}

struct ScanStep {
    header: pb::ReplyHeader,
    day_over: bool,
    page: DayPage,
    /// Empty except in the last step.
    debts: Vec<pb::Movement>,
}

/// Scans the payments and refunds after a position, outside of the runtime's threads. Clients take turns.
async fn scan(
    shared: &Arc<NodeContext>,
    origin: Origin,
    query: ReconcileQuery,
    after: Option<Position>,
) -> Result<ScanStep, Status> {
    let _turn = shared.limits.scans.turn(origin).await;
    let shared = shared.clone();
    let step = host::blocking(move || {
        retry_blocking(|attempt| {
            let reader = shared.reader(attempt)?;
            let day_over = is_day_over(&shared, reader.time(), query.day);
            let page = page(&reader, query.who, query.day, after, ROWS_PER_STEP);
            let debts = if page.next.is_none() { debts(&reader, query.who, query.day) } else { Vec::new() };
            let debts = debts.iter().map(wire::movement_to_proto).collect();
            Ok(ScanStep { header: shared.reply_header(&reader), day_over, page, debts })
        })
    });
    step.await.map_err(task_status)?
}

/// Sends the rows of the day step by step, and then the totals.
async fn send_rows(
    shared: &Arc<NodeContext>,
    origin: Origin,
    query: ReconcileQuery,
    sender: &ResponseSender<pb::ReconcileResponse>,
) -> Result<(), Status> {
    let mut totals = Totals::new();
    let mut after = None;
    loop {
        if *shared.stopping.borrow() {
            return Err(status::status(Reason::NodeStopping, ""));
        }
        sender.check_open()?;
        // Entries can be applied between two steps.
        let ScanStep { header, day_over, page: DayPage { rows, next }, debts } =
            scan(shared, origin, query, after).await?;
        for row in &rows {
            totals.entry(row.group).or_default().add(row);
        }

        let response = |rows: &[ReconcileRow]| pb::ReconcileResponse {
            header: Some(header),
            rows: rows.iter().map(wire::reconcile_row_to_proto).collect(),
            day_over,
            ..Default::default()
        };
        let shown: &[ReconcileRow] = if query.totals_only { &[] } else { &rows };
        let mut chunks = shown.chunks(ROWS_PER_MESSAGE);
        let last_rows = if next.is_none() { chunks.next_back() } else { None };
        for chunk in chunks {
            sender.send(response(chunk)).await?;
        }
        if next.is_none() {
            let totals =
                totals.iter().map(|(group, total)| wire::reconcile_total_to_proto(group, total)).collect();
            let last = pb::ReconcileResponse {
                totals,
                debts,
                last: true,
                ..response(last_rows.unwrap_or_default())
            };
            return sender.send(last).await;
        }
        after = next;
    }
}
