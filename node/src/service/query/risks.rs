//! The query behind the risk report. It scans the payments of a month.

mod aid;

use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field};
use ::ledger::PaymentId;
use ::ledger::query::movements::position_range;
use proto::status;
use proto::v1::{self as pb, Reason};
use std::ops::Range;

/// The payments that are examined under one read lock.
const PAYMENTS_PER_STEP: usize = 64;
/// The most steps of one call.
const STEPS_PER_PAGE: usize = 128;

impl QueryCall<'_> {
    pub async fn list_aid(&self, request: pb::ListAidRequest) -> Answered<pb::ListAidResponse> {
        let filter = format!("the aid of {}", request.month);
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        if !self.viewer.identity().sees_senders() {
            return Err(status::status(Reason::CallerNotYours, "risks are shown to agencies and auditors"));
        }
        let next = read_token::<u32>(&filter, &request.page_token)?.unwrap_or(0) as usize;
        let (mut left, header) = {
            let (state, header) = self.read_state(request.consistency).await?;
            let row_at = |position| state.payments.numbers_before(PaymentId(position)).len();
            let rows = position_range(&state, month).map(|(begin, end)| row_at(begin).max(next)..row_at(end));
            (rows.unwrap_or_default(), header)
        };
        self.note_access(&filter);

        let parts = self.scan_aid(&mut left, page_rows(request.page_size)).await?;
        let next_page_token =
            if left.is_empty() { String::new() } else { make_token(&filter, &(left.start as u32)) };
        Ok(pb::ListAidResponse { header, parts, next_page_token })
    }

    /// Returns the rows of the next payments, and takes their row numbers out of those that are left.
    async fn scan_aid(&self, left: &mut Range<usize>, limit: usize) -> Answered<Vec<pb::AidPart>> {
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
                    rows.extend(aid::parts(state, self.viewer, payment));
                    left.start += 1;
                    if rows.len() >= limit {
                        break;
                    }
                }
            });
            step.await?;
        }
        Ok(rows)
    }
}
