//! Queries for what areas pay their institutions.

use super::clearing::AreaFilter;
use super::pagination::{make_token, page_rows, read_token, truncate_page};
use super::{Answered, QueryCall, invalid_field};
use crate::service::authorization::Checked;
use ledger::query::disbursements;
use ledger::{Area, Month, Province, State};
use proto::v1 as pb;

/// The month and the areas that a request names, which its viewer may see.
struct Payers {
    month: Month,
    province: Province,
    area: Option<Area>,
    checked: Checked,
    /// The filter of page tokens.
    filter: String,
}

impl Payers {
    /// The areas that count as the named ones in the month, in order.
    fn areas(&self, state: &State) -> Vec<Area> {
        let is_named = |area: &Area| {
            area.province() == self.province
                && self.area.is_none_or(|named| named == state.effective_area_in(*area, self.month))
        };
        state.areas.iter().map(|(area, _)| *area).filter(is_named).collect()
    }
}

impl QueryCall<'_> {
    fn payers(&self, list: &str, month: &str, province: &str, area: &str) -> Answered<Payers> {
        let filter = format!("{list} {month} {province} {area}");
        let month = wire::month_from_proto("month", month).map_err(invalid_field)?;
        let AreaFilter { area, own } = self.area_filter(area)?;
        let province = match area {
            Some(area) => area.province(),
            None => wire::province_from_proto("province", province).map_err(invalid_field)?,
        };
        let checked =
            own.map_or_else(|| self.viewer.authorize_provinces(&*self.reader()?, &[Some(province)]), Ok)?;
        Ok(Payers { month, province, area, checked, filter })
    }

    pub async fn list_payment_runs(
        &self,
        request: pb::ListPaymentRunsRequest,
    ) -> Answered<Checked<pb::ListPaymentRunsResponse>> {
        let payers = self.payers("payment runs", &request.month, &request.province, &request.area)?;
        let after: Option<Area> = read_token(&payers.filter, &request.page_token)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let mut areas = payers.areas(&reader);
        areas.retain(|area| Some(*area) > after && reader.effective_area_in(*area, payers.month) == *area);
        let (areas, next_page_token) =
            truncate_page(areas, page_rows(request.page_size), &payers.filter, |area| area);
        let payment_runs =
            areas.into_iter().map(|area| wire::payment_run_to_proto(&reader, area, payers.month)).collect();
        let answer = pb::ListPaymentRunsResponse { header, payment_runs, next_page_token };
        Ok(payers.checked.with_covered_answer(answer))
    }

    pub async fn list_payee_accounts(
        &self,
        request: pb::ListPayeeAccountsRequest,
    ) -> Answered<Checked<pb::ListPayeeAccountsResponse>> {
        let payers = self.payers("payee accounts", &request.month, &request.province, &request.area)?;
        let after = read_token(&payers.filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (reader, header) = self.read_state(request.consistency).await?;
        let found = disbursements::accounts(&reader, &payers.areas(&reader), after).take(limit + 1).collect();
        let (found, next_page_token) = truncate_page(found, limit, &payers.filter, |(key, _)| key);
        let payee_accounts = found
            .iter()
            .map(|(key, account)| wire::payee_account_to_proto(&reader, payers.month, *key, account))
            .collect();
        let answer = pb::ListPayeeAccountsResponse { header, payee_accounts, next_page_token };
        Ok(payers.checked.with_covered_answer(answer))
    }

    pub async fn list_disbursements(
        &self,
        request: pb::ListDisbursementsRequest,
    ) -> Answered<Checked<pb::ListDisbursementsResponse>> {
        let payers = self.payers("disbursements", &request.month, &request.province, &request.area)?;
        let after = read_token(&payers.filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (reader, header) = self.read_state(request.consistency).await?;
        let areas = payers.areas(&reader);
        let found = disbursements::of_month(&reader, payers.month, &areas, after).take(limit + 1).collect();
        let (found, next_page_token) = truncate_page(found, limit, &payers.filter, |(key, _)| key);
        let disbursements =
            found.iter().map(|(key, record)| wire::disbursement_to_proto(*key, record)).collect();
        let answer = pb::ListDisbursementsResponse { header, disbursements, next_page_token };
        Ok(payers.checked.with_covered_answer(answer))
    }

    pub async fn list_reductions(
        &self,
        request: pb::ListReductionsRequest,
    ) -> Answered<Checked<pb::ListReductionsResponse>> {
        let payers = self.payers("lowered bills", &request.month, &request.province, &request.area)?;
        let after = read_token(&payers.filter, &request.page_token)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let limit = page_rows(request.page_size);
        let page = disbursements::reductions(&reader, payers.month, &payers.areas(&reader), after, limit);
        let answer = pb::ListReductionsResponse {
            header,
            reductions: page.bills.iter().map(wire::reduction_to_proto).collect(),
            next_page_token: page.next.map(|next| make_token(&payers.filter, &next)).unwrap_or_default(),
        };
        Ok(payers.checked.with_covered_answer(answer))
    }
}
