//! Queries for obligations, clearing lines, positions, prepayment funds and statistics.

use super::pagination::{page_rows, read_token, scan_page};
use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::{Checked, Parties};
use ::ledger::query::{clearing, statistics};
use ::ledger::{Area, Province};
use proto::v1 as pb;

/// A filter by the provinces of payer and payee. None matches all.
struct PartyFilter {
    payer: Option<Province>,
    payee: Option<Province>,
    either: Option<Province>,
    area: Option<Area>,
}

impl PartyFilter {
    fn matches(&self, payer: Area, payee: Area) -> bool {
        let has_area = self.area.is_none_or(|area| payer == area || payee == area);
        let payer = payer.province();
        let payee = payee.province();
        has_area
            && self.payer.is_none_or(|province| payer == province)
            && self.payee.is_none_or(|province| payee == province)
            && self.either.is_none_or(|province| payer == province || payee == province)
    }
}

/// An optional filter by area.
pub(super) struct AreaFilter {
    pub area: Option<Area>,
    /// Set if the viewer speaks for that area.
    pub own: Option<Checked>,
}

impl QueryCall<'_> {
    pub(super) fn area_filter(&self, area: &str) -> Answered<AreaFilter> {
        if area.is_empty() {
            return Ok(AreaFilter { area: None, own: None });
        }
        let area = wire::area_from_proto("area", area).map_err(invalid_field)?;
        let own = self.viewer.check_parties(&*self.reader()?, &Parties::area(area));
        Ok(AreaFilter { area: Some(area), own })
    }

    pub async fn list_obligations(
        &self,
        request: pb::ListObligationsRequest,
    ) -> Answered<Checked<pb::ListObligationsResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let AreaFilter { area, own } = self.area_filter(&request.area)?;
        let parties = PartyFilter {
            area,
            payer: wire::optional_province_from_proto("payer_province", &request.payer_province)
                .map_err(invalid_field)?,
            payee: wire::optional_province_from_proto("payee_province", &request.payee_province)
                .map_err(invalid_field)?,
            either: None,
        };
        let checked = own.map_or_else(|| self.viewer.authorize_area_sums(), Ok)?;
        let filter = format!(
            "obligations {} {} {}{}",
            request.month, request.payer_province, request.payee_province, request.area
        );
        let after = read_token::<Option<_>>(&filter, &request.page_token)?.flatten();
        let (reader, header) = self.read_state(request.consistency).await?;
        let (obligations, next_page_token) = scan_page(
            &filter,
            after,
            page_rows(request.page_size),
            |after, limit| clearing::obligations(&reader, month, after, limit),
            |row| (row.payer, row.payee, row.usage),
            |row| parties.matches(row.payer, row.payee).then(|| wire::obligation_to_proto(month, row)),
        );
        Ok(checked.with_covered_answer(pb::ListObligationsResponse { header, obligations, next_page_token }))
    }

    pub async fn list_clearing(
        &self,
        request: pb::ListClearingRequest,
    ) -> Answered<Checked<pb::ListClearingResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let AreaFilter { area, own } = self.area_filter(&request.area)?;
        let parties = PartyFilter {
            area,
            payer: wire::optional_province_from_proto("payer_province", &request.payer_province)
                .map_err(invalid_field)?,
            payee: wire::optional_province_from_proto("payee_province", &request.payee_province)
                .map_err(invalid_field)?,
            either: wire::optional_province_from_proto("province", &request.province)
                .map_err(invalid_field)?,
        };
        let checked = own.map_or_else(|| self.viewer.authorize_area_sums(), Ok)?;
        let pb::ListClearingRequest { payer_province, payee_province, province, .. } = &request;
        let filter = format!(
            "clearing {} {payer_province} {payee_province} {province}{}",
            request.month, request.area
        );
        let after = read_token::<Option<_>>(&filter, &request.page_token)?.flatten();
        let (reader, header) = self.read_state(request.consistency).await?;
        if reader.periods.get(month).is_none_or(|period| period.closed.is_none()) {
            return Err(not_found("the month is not closed: it has obligations, but no lines yet"));
        }
        let (lines, next_page_token) = scan_page(
            &filter,
            after,
            page_rows(request.page_size),
            |after, limit| clearing::lines(&reader, month, after, limit),
            |row| (row.payer, row.payee),
            |row| parties.matches(row.payer, row.payee).then(|| wire::line_to_proto(month, row)),
        );
        Ok(checked.with_covered_answer(pb::ListClearingResponse { header, lines, next_page_token }))
    }

    pub async fn list_province_clearing(
        &self,
        request: pb::ListProvinceClearingRequest,
    ) -> Answered<Checked<pb::ListProvinceClearingResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let checked = self.viewer.authorize_area_sums()?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let lines = clearing::province_lines(&reader, month);
        Ok(checked.with_covered_answer(pb::ListProvinceClearingResponse {
            header,
            lines: lines.into_iter().map(wire::province_line_to_proto).collect(),
        }))
    }

    pub async fn list_positions(
        &self,
        request: pb::ListPositionsRequest,
    ) -> Answered<Checked<pb::ListPositionsResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let found = clearing::positions(&reader, month);
        Ok(Checked::unrestricted(pb::ListPositionsResponse {
            header,
            closed_at: found.closed.map(wire::stamp_to_proto),
            positions: found.provinces.iter().map(wire::province_position_to_proto).collect(),
        }))
    }

    pub async fn get_fund(&self, request: pb::GetFundRequest) -> Answered<Checked<pb::GetFundResponse>> {
        let province = wire::province_from_proto("province", &request.province).map_err(invalid_field)?;
        let checked = self.viewer.authorize_provinces(&*self.reader()?, &[Some(province)])?;
        let month = match request.month.as_str() {
            "" => None,
            month => Some(wire::month_from_proto("month", month).map_err(invalid_field)?),
        };
        let (reader, header) = self.read_state(request.consistency).await?;
        let ledger = reader.ledger.as_ref().ok_or_else(|| not_found("the ledger has not begun"))?;
        let month = month.unwrap_or(ledger.now.month());
        let usage = clearing::fund_usage(&reader, month, province);
        let recommended = clearing::recommended_fund(&reader, province);
        let fund = wire::fund_to_proto(province, month, &usage, &recommended);
        Ok(checked.with_covered_answer(pb::GetFundResponse { header, fund: Some(fund) }))
    }

    pub async fn get_statistics(
        &self,
        request: pb::GetStatisticsRequest,
    ) -> Answered<Checked<pb::GetStatisticsResponse>> {
        let until = wire::month_from_proto("until", &request.until).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let statistics = Some(wire::statistics_to_proto(&statistics::report(&reader, until)));
        Ok(Checked::unrestricted(pb::GetStatisticsResponse { header, statistics }))
    }

    pub async fn get_period(
        &self,
        request: pb::GetPeriodRequest,
    ) -> Answered<Checked<pb::GetPeriodResponse>> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let record = reader.periods.get(month);
        let record = record.ok_or_else(|| not_found("the month is neither closed nor being closed"))?;
        let period = Some(wire::period_to_proto(month, record));
        Ok(Checked::unrestricted(pb::GetPeriodResponse { header, period }))
    }
}
