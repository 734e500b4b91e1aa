//! The queries behind the risk report. They scan the payments of a month.

mod aid;
mod evidence;
mod rules;

use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field};
use ::ledger::query::movements::position_range;
use ::ledger::state::{PaymentNo, State};
use ::ledger::{Month, PaymentId};
use evidence::Review;
use proto::status;
use proto::v1::{self as pb, Reason};
use std::collections::{BTreeMap, BTreeSet};

/// The payments that are examined under one read lock.
const PAYMENTS_PER_STEP: usize = 64;
/// The most steps of one call.
const STEPS_PER_PAGE: usize = 128;
/// The most risks of a page, so that it fits into a message with all evidence.
const MAX_RISKS: usize = 200;

/// A page of a scan, before its rows are read.
struct Scan {
    header: Option<pb::ReplyHeader>,
    month: Month,
    filter: String,
    /// The row numbers of the payments that are left.
    payments: std::ops::Range<usize>,
}

impl QueryCall<'_> {
    pub async fn list_aid(&self, request: pb::ListAidRequest) -> Answered<pb::ListAidResponse> {
        let mut scan =
            self.begin_scan("aid", &request.month, &request.page_token, request.consistency).await?;
        let parts_of = |state: &State, payment| aid::parts(state, &self.viewer, payment);
        let (parts, next_page_token) = self.scan(&mut scan, page_rows(request.page_size), parts_of).await?;
        Ok(pb::ListAidResponse { header: scan.header, parts, next_page_token })
    }

    pub async fn list_risks(&self, request: pb::ListRisksRequest) -> Answered<pb::ListRisksResponse> {
        let mut scan =
            self.begin_scan("risks", &request.month, &request.page_token, request.consistency).await?;
        let month = scan.month;
        let mut examined = BTreeMap::new();
        // A person is listed at the first payment of the evidence, and so only once.
        let risks_of = |state: &State, payment: PaymentNo| {
            let record = &state.payments[payment];
            let relations = record.legs.iter().map(|leg| &state.relations[leg.relation]);
            let persons = relations.flat_map(|relation| [relation.beneficiary, relation.donor]);
            let mut risks = Vec::new();
            for person in persons.map(|person| state.owner(person)).collect::<BTreeSet<_>>() {
                let found = examined
                    .entry(person)
                    .or_insert_with(|| Review::new(state, &self.viewer, month)?.examine(person));
                risks.extend(
                    found.iter().filter(|(first, _)| *first == payment).map(|(_, risk)| risk.clone()),
                );
            }
            risks
        };
        let (risks, next_page_token) =
            self.scan(&mut scan, page_rows(request.page_size).min(MAX_RISKS), risks_of).await?;
        Ok(pb::ListRisksResponse { header: scan.header, risks, next_page_token })
    }

    async fn begin_scan(
        &self,
        what: &str,
        month: &str,
        token: &str,
        consistency: Option<pb::Consistency>,
    ) -> Answered<Scan> {
        let filter = format!("the {what} of {month}");
        let month = wire::month_from_proto("month", month).map_err(invalid_field)?;
        if !self.viewer.identity().sees_senders() {
            return Err(status::status(Reason::CallerNotYours, "risks are shown to agencies and auditors"));
        }
        let next = read_token::<u32>(&filter, token)?.unwrap_or(0) as usize;
        let (state, header) = self.read_state(consistency).await?;
        let row_at = |position| state.payments.numbers_before(PaymentId(position)).len();
        let payments =
            position_range(&state, month).map_or(0..0, |(begin, end)| row_at(begin).max(next)..row_at(end));
        drop(state);
        self.note_access(&filter);
        Ok(Scan { header, month, filter, payments })
    }

    /// Returns the rows of the next payments, and the token of the next page.
    async fn scan<R>(
        &self,
        scan: &mut Scan,
        limit: usize,
        mut rows_of: impl FnMut(&State, PaymentNo) -> Vec<R>,
    ) -> Answered<(Vec<R>, String)> {
        let left = &mut scan.payments;
        let mut rows = Vec::new();
        for _ in 0..STEPS_PER_PAGE {
            if left.start >= left.end || rows.len() >= limit {
                break;
            }
            let end = left.end.min(left.start + PAYMENTS_PER_STEP);
            let step = self.shared.scan_step(self.viewer.origin, |state| {
                let payments = state.payments.within(left.start..end);
                // Relations and persons may lie anywhere on disk.
                let legs = payments.clone().flat_map(|(_, _, record)| &record.legs);
                let relations = state.relations.fetch(legs.map(|leg| leg.relation));
                state
                    .persons
                    .fetch(relations.iter().flat_map(|relation| [relation.donor, relation.beneficiary]));
                for (payment, ..) in payments {
                    rows.extend(rows_of(state, payment));
                    left.start += 1;
                    if rows.len() >= limit {
                        break;
                    }
                }
            });
            step.await?;
        }
        let token = if left.start < left.end {
            make_token(&scan.filter, &(left.start as u32))
        } else {
            String::new()
        };
        Ok((rows, token))
    }
}
