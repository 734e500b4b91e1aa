//! Queries for the movements of a month.

use super::clearing::AreaFilter;
use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field};
use crate::service::authorization::{Checked, Parties};
use ::ledger::query::movements::{Movement, MovementKind, MovementPage, PageLimits, Sources, page_of};
use ::ledger::state::Selection;
use ::ledger::{Month, Position};
use proto::v1 as pb;

/// The transactions that are scanned under one read lock.
const TRANSACTIONS_PER_STEP: usize = 1_000;
const MAX_STEPS: usize = 10;

impl QueryCall<'_> {
    pub async fn list_movements(
        &self,
        request: pb::ListMovementsRequest,
    ) -> Answered<Checked<pb::ListMovementsResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let province =
            wire::optional_province_from_proto("province", &request.province).map_err(invalid_field)?;
        let AreaFilter { area, own } = self.area_filter(&request.area)?;
        let checked =
            own.map_or_else(|| self.viewer.authorize_provinces(&*self.reader()?, &[province]), Ok)?;
        let province = province.or(area.map(|area| area.province()));
        let filter = format!("movements {} {}{}", request.month, request.province, request.area);
        // The cursor is the position of the last scanned transaction, of any type.
        let after = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        self.note_access(&format!("the payments between areas in {}", request.month));

        self.wait_until_fresh(request.consistency.as_ref()).await?;
        let header = self.shared.reply_header(&self.reader()?);
        let is_wanted = |row: &Movement| {
            (request.with_local || !row.is_local())
                && province.is_none_or(|province| row.concerns(province))
                && (!request.recoveries || row.file.is_some())
        };
        let sources = if request.recoveries { Sources::Refunds } else { Sources::All };
        let selection = match (area, province) {
            (Some(own), _) => self.reader()?.select_areas(|area| area == own),
            (None, Some(own)) => self.reader()?.select_areas(|area| area.province() == own),
            (None, None) => Selection::All,
        };
        let mut found = self.fill_page(month, &selection, sources, is_wanted, after, limit).await?;
        // New entries may have been applied meanwhile. They come after the index in the header, so
        // they are left out.
        let covered = found.rows.partition_point(|row| row.position.index <= header.index);
        if covered < found.rows.len() {
            found.rows.truncate(covered);
            found.next = None;
        }
        found.rows.retain(|row| area.is_none_or(|area| row.payer == area || row.payee == area));
        let state = self.reader()?;
        for row in &mut found.rows {
            let is_payee = || {
                row.kind != MovementKind::Portability
                    && self.viewer.is_party(&state, &Parties::area(row.payee))
            };
            row.file = row.file.filter(|_| is_payee());
        }
        found.rows.retain(|row| !request.recoveries || row.file.is_some());
        let next = found.next.filter(|next| next.index <= header.index);
        let next_page_token = next.map(|next| make_token(&filter, &next));
        Ok(checked.with_covered_answer(pb::ListMovementsResponse {
            header: Some(header),
            with_local: request.with_local,
            movements: found.rows.iter().map(wire::movement_to_proto).collect(),
            next_page_token: next_page_token.unwrap_or_default(),
        }))
    }

    /// Fills a page in several steps, so that entries can be applied in between.
    async fn fill_page(
        &self,
        month: Month,
        selection: &Selection,
        sources: Sources,
        is_wanted: impl Fn(&Movement) -> bool,
        after: Option<Position>,
        limit: usize,
    ) -> Answered<MovementPage> {
        let mut found = MovementPage { rows: Vec::new(), next: after };
        for _ in 0..MAX_STEPS {
            let limits = PageLimits {
                transactions: TRANSACTIONS_PER_STEP,
                rows: limit.saturating_sub(found.rows.len()),
            };
            let MovementPage { rows, next } = self
                .shared
                .scan_step(self.viewer.origin, |state| {
                    page_of(state, month, selection, sources, &is_wanted, found.next, limits)
                })
                .await?;
            found.rows.extend(rows);
            found.next = next;
            if next.is_none() || found.rows.len() >= limit {
                break;
            }
        }
        Ok(found)
    }
}
