//! Queries for policies, provinces, areas, institutions, tariffs, calendars, keys and the last restore.

use super::pagination::{page_rows, read_token, truncate_page};
use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::{Checked, Parties};
use ledger::Caller;
use ledger::query::catch_up;
use proto::v1 as pb;
use state::miss::overlap;

const MAX_LOST_BILLS: usize = 100;

impl QueryCall<'_> {
    pub async fn list_institutions(
        &self,
        request: pb::ListInstitutionsRequest,
    ) -> Answered<Checked<pb::ListInstitutionsResponse>> {
        let province = wire::province_from_proto("province", &request.province).map_err(invalid_field)?;
        let filter = format!("institutions {province}");
        let after = read_token::<Option<usize>>(&filter, &request.page_token)?.flatten();
        let limit = page_rows(request.page_size);
        let (reader, header) = self.read_state(request.consistency).await?;
        let first = after.map_or(0, |last| last.saturating_add(1));
        let found = reader.institutions_of(province, first).take(limit + 1).collect();
        let (found, next_page_token) = truncate_page(found, limit, &filter, |last| Some(last.row_id()));
        let institutions = overlap(found, |number| wire::institution_to_proto(&reader, number));
        Ok(Checked::unrestricted(pb::ListInstitutionsResponse { header, institutions, next_page_token }))
    }

    pub async fn get_policy(
        &self,
        request: pb::GetPolicyRequest,
    ) -> Answered<Checked<pb::GetPolicyResponse>> {
        let (reader, header) = self.read_state(request.consistency).await?;
        if reader.ledger.is_none() {
            return Err(not_found("the ledger has not begun"));
        }
        let policy = Some(wire::policy_to_proto(&reader.policy));
        let versions = wire::policies_to_proto(&reader.policies);
        Ok(Checked::unrestricted(pb::GetPolicyResponse { header, policy, versions }))
    }

    pub async fn get_person_keys(
        &self,
        request: pb::GetPersonKeysRequest,
    ) -> Answered<Checked<pb::GetPersonKeysResponse>> {
        let (reader, header) = self.read_state(request.consistency).await?;
        if reader.ledger.is_none() {
            return Err(not_found("the ledger has not begun"));
        }
        let fingerprints = reader.person_keys.get(()).into_iter().flatten();
        let keys = pb::PersonKeys {
            fingerprints: fingerprints.map(|key| wire::format_fingerprint(*key)).collect(),
            is_required: reader.rule_level() >= ledger::level::PERSON_KEYS,
        };
        Ok(Checked::unrestricted(pb::GetPersonKeysResponse { header, keys: Some(keys) }))
    }

    pub async fn get_restore(
        &self,
        request: pb::GetRestoreRequest,
    ) -> Answered<Checked<pb::GetRestoreResponse>> {
        let (reader, header) = self.read_state(request.consistency).await?;
        if reader.ledger.is_none() {
            return Err(not_found("the ledger has not begun"));
        }
        let mut lost_bills = Vec::new();
        let mut withdrawn_at = None;
        let mut own_institution = None;
        let mut own_provinces: Vec<u8> = self.viewer.identity().gateway_provinces().collect();
        if !request.institution.is_empty() {
            let institution =
                wire::institution_from_proto("institution", &request.institution).map_err(invalid_field)?;
            own_institution = Some(institution);
            if let Some(record) = reader.institutions.get(institution) {
                own_provinces = vec![record.area.province().code()];
            }
            if self.viewer.is_party(&reader, &Parties::institution(institution)) {
                let bills = catch_up::lost_bills(&reader, institution).take(MAX_LOST_BILLS);
                lost_bills.extend(bills.map(|bill| bill.as_str().to_owned()));
                withdrawn_at = catch_up::withdrawn_at(&reader, institution).map(wire::stamp_to_proto);
            }
        }
        let province = Some(&request.province).filter(|code| !code.is_empty());
        let province = province.map(|code| wire::province_from_proto("province", code));
        let province = province.transpose().map_err(invalid_field)?;
        own_provinces.extend(province.map(|province| province.code()));
        let restore = self.shared.restore.get(&reader).map(|restore| {
            let losses = if own_institution.is_none() { restore.losses(&reader) } else { Vec::new() };
            let awaited = own_institution.filter(|code| restore.awaits_reconciliation(&reader, *code));
            let mut provinces = restore.provinces_catching_up(&reader);
            let catching_up = provinces.iter().map(ToString::to_string).collect();
            // A gateway's claims must not be held up by another province's data loss in an earlier restore.
            provinces.retain(|province| own_provinces.is_empty() || own_provinces.contains(&province.code()));
            pb::Restore {
                lost_bills,
                withdrawn_at,
                restored_at: Some(wire::stamp_to_proto(restore.at)),
                lost_after: Some(wire::stamp_to_proto(
                    restore.unrecovered_since(&reader, &provinces, awaited),
                )),
                awaits_file: awaited.is_some(),
                catching_up,
                losses: losses.into_iter().map(loss_to_proto).collect(),
                resumed_index: restore.resumed_index(),
                checklist: province.and_then(|code| restore.checklist(&reader, code)).map(checklist_to_proto),
            }
        });
        Ok(Checked::unrestricted(pb::GetRestoreResponse { header, restore }))
    }

    pub async fn get_province(
        &self,
        request: pb::GetProvinceRequest,
    ) -> Answered<Checked<pb::GetProvinceResponse>> {
        let province = wire::province_from_proto("province", &request.province).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let record = reader.provinces.get(province);
        let record = record.ok_or_else(|| not_found("the province is not registered"))?;
        let province = Some(wire::province_to_proto(&reader, province, record));
        Ok(Checked::unrestricted(pb::GetProvinceResponse { header, province }))
    }

    pub async fn get_area(&self, request: pb::GetAreaRequest) -> Answered<Checked<pb::GetAreaResponse>> {
        let area = wire::area_from_proto("area", &request.area).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let record = reader.areas.get(area).ok_or_else(|| not_found("the area is not registered"))?;
        let area = Some(wire::area_to_proto(area, record, reader.mergers.get(area), reader.time()));
        Ok(Checked::unrestricted(pb::GetAreaResponse { header, area }))
    }

    pub async fn get_tariff(
        &self,
        request: pb::GetTariffRequest,
    ) -> Answered<Checked<pb::GetTariffResponse>> {
        let area = wire::area_from_proto("area", &request.area).map_err(invalid_field)?;
        let premium = wire::premium_from_proto("premium", request.premium).map_err(invalid_field)?;
        let year = wire::year_from_proto("year", request.year).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let record = reader.tariffs.get((area, premium, year));
        // A missing tariff is a valid answer, because it has a meaning for both premiums.
        let (current, versions) = match record {
            Some(record) => wire::tariffs_to_proto(record, reader.time()),
            None => (None, Vec::new()),
        };
        Ok(Checked::unrestricted(pb::GetTariffResponse { header, current, versions }))
    }

    pub async fn get_calendar(
        &self,
        request: pb::GetCalendarRequest,
    ) -> Answered<Checked<pb::GetCalendarResponse>> {
        let year = wire::year_from_proto("year", request.year).map_err(invalid_field)?;
        let (reader, header) = self.read_state(request.consistency).await?;
        let unset = "no calendar of this year is set: Monday to Friday are working days";
        let record = reader.calendars.get(year).ok_or_else(|| not_found(unset))?;
        let calendar = Some(wire::calendar_to_proto(year, record));
        Ok(Checked::unrestricted(pb::GetCalendarResponse { header, calendar }))
    }
}

fn loss_to_proto(loss: catch_up::Loss) -> pb::Loss {
    let lost_after = Some(wire::stamp_to_proto(loss.after));
    pb::Loss { from_index: loss.indexes.start, resumed_index: loss.indexes.end, lost_after }
}

fn checklist_to_proto(checklist: catch_up::Checklist) -> pb::Checklist {
    let program = |catch_up::Program { office, name, has_repeated, settled_losses }| {
        let office = match office {
            Caller::Agency(area) => area.to_string(),
            Caller::Province(province) => province.to_string(),
            _ => String::new(),
        };
        pb::ProgramReport {
            office,
            program: name.as_str().to_owned(),
            has_repeated,
            settled_losses: settled_losses as u32,
        }
    };
    pb::Checklist {
        programs: checklist.programs.into_iter().map(program).collect(),
        has_bills: checklist.late_institutions.is_empty(),
        late_institutions: checklist.late_institutions.iter().map(|code| code.as_str().to_owned()).collect(),
        awaits_book: checklist.awaits_book,
    }
}
