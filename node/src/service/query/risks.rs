//! The query behind the risk report. It reads the payments of a month that concern the viewer's areas.

mod aid;

use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field};
use crate::service::authorization::{Checked, Parties};
use ::ledger::query::movements::position_range;
use ::ledger::state::Selection;
use ::ledger::{Position, State};
use proto::status;
use proto::v1::{self as pb, Reason};
use std::ops::Range;

/// The payments that are examined under one read lock.
const PAYMENTS_PER_STEP: usize = 64;
const STEPS_PER_PAGE: usize = 128;

impl QueryCall<'_> {
    pub async fn list_aid(&self, request: pb::ListAidRequest) -> Answered<Checked<pb::ListAidResponse>> {
        let filter = format!("the aid of {}", request.month);
        let next = read_token::<Position>(&filter, &request.page_token)?.unwrap_or_default();
        let ((checked, selection, positions), header) = {
            let (state, header) = self.read_state(request.consistency).await?;
            (self.supervised_scope(&state, &request.month)?, header)
        };
        let applied = Position::first_of(header.map_or(0, |header| header.index) + 1);
        let mut left = positions.start.max(next)..positions.end.min(applied);
        self.note_access(&filter);

        let parts = self.scan_aid(&selection, &mut left, page_rows(request.page_size)).await?;
        let next_page_token = if left.is_empty() { String::new() } else { make_token(&filter, &left.start) };
        Ok(checked.with_covered_answer(pb::ListAidResponse { header, parts, next_page_token }))
    }

    /// Selects the areas that the viewer supervises, and the range of positions in `month`.
    pub fn supervised_scope(
        &self,
        state: &State,
        month: &str,
    ) -> Answered<(Checked, Selection, Range<Position>)> {
        let month = wire::month_from_proto("month", month).map_err(invalid_field)?;
        let Some(checked) = self.viewer.check_supervisor("") else {
            return Err(status::status(Reason::CallerNotYours, "risks are shown to agencies and auditors"));
        };
        let selection = match self.viewer.identity().may_read_all() {
            true => Selection::All,
            false => state.select_areas(|area| self.viewer.is_party(state, &Parties::area(area))),
        };
        let (begin, end) = position_range(state, month).unwrap_or_default();
        Ok((checked, selection, begin..end))
    }

    /// Returns the rows of the next payments in the range `left`, and advances its start past them.
    async fn scan_aid(
        &self,
        selection: &Selection,
        left: &mut Range<Position>,
        limit: usize,
    ) -> Answered<Vec<pb::AidPart>> {
        let mut rows = Vec::new();
        for _ in 0..STEPS_PER_PAGE {
            if left.is_empty() || rows.len() >= limit {
                break;
            }
            let step = self.shared.scan_step(self.viewer.origin, |state| {
                let payments = state.select_payments(selection, left.clone(), PAYMENTS_PER_STEP);
                // Batches the reads, which are scattered on disk.
                let records = state.payments.fetch(payments.iter().copied());
                let legs = records.iter().flat_map(|record| &record.legs);
                let relations = state.relations.fetch(legs.map(|leg| leg.relation));
                state
                    .persons
                    .fetch(relations.iter().flat_map(|relation| [relation.donor, relation.beneficiary]));
                for &payment in &payments {
                    if rows.len() >= limit {
                        return;
                    }
                    rows.extend(aid::parts(state, self.viewer, payment));
                    left.start = state.payments.key(payment).0.next();
                }
                if payments.len() < PAYMENTS_PER_STEP {
                    left.start = left.end;
                }
            });
            step.await?;
        }
        Ok(rows)
    }
}
