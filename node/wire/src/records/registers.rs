//! Writes policies, provinces, areas, tariffs and calendars.

use crate::convert::Write;
use crate::enums::*;
use crate::text::*;
use crate::{policy_to_proto, stamp_to_proto};
use ledger::command::Tariff;
use ledger::state::{AreaRecord, CalendarRecord, MergerRecord, ProvinceRecord, TariffRecord};
use ledger::{Area, Policy, Province, Stamp};
use proto::v1::{self as pb, tariff_version};

/// All versions of the policy.
pub fn policies_to_proto(versions: &[(Stamp, Policy)]) -> Vec<pb::PolicyVersion> {
    let version = |(effective, policy): &(Stamp, _)| pb::PolicyVersion {
        effective: Some(stamp_to_proto(*effective)),
        policy: Some(policy_to_proto(policy)),
    };
    versions.iter().map(version).collect()
}

/// A province, as of a certain time.
pub fn province_to_proto(state: &ledger::State, province: Province, record: &ProvinceRecord) -> pb::Province {
    let now = state.time();
    let missing_tariffs = ledger::query::tariffs::missing(state, province)
        .map(|(area, year)| pb::MissingTariff { area: area.write(), year: year.into() });
    let versions = record.scopes.iter().map(|(effective, scope)| pb::ScopeVersion {
        effective: Some(stamp_to_proto(*effective)),
        kinship: write_kinship_scope(*scope),
    });
    let terms = record.terms.iter().map(|(effective, terms)| pb::ProvinceTermsVersion {
        effective: Some(stamp_to_proto(*effective)),
        terms: terms.write(),
    });
    let keeping = record.keeping.iter().flatten().map(|(effective, keeping)| pb::AccountKeepingVersion {
        effective: Some(stamp_to_proto(*effective)),
        outside: keeping.outside,
        application_seconds: keeping.application_seconds,
    });
    pb::Province {
        province: format_province(province),
        kinship: write_kinship_scope(record.kinship_scope_at(now)),
        versions: versions.collect(),
        terms: record.terms_at(now).write(),
        terms_versions: terms.collect(),
        accounts_outside: record.account_keeping_at(now).outside,
        keeping_versions: keeping.collect(),
        missing_tariffs: missing_tariffs.collect(),
    }
}

/// An area, as of a certain time.
pub fn area_to_proto(area: Area, record: &AreaRecord, merger: Option<&MergerRecord>, now: Stamp) -> pb::Area {
    let openings = record.openings.iter().map(|(from, until)| pb::Opening {
        from: Some(stamp_to_proto(*from)),
        until: until.map(stamp_to_proto),
    });
    let terms = record.terms.iter().map(|(effective, terms)| pb::AreaTermsVersion {
        effective: Some(stamp_to_proto(*effective)),
        terms: terms.write(),
    });
    pb::Area {
        area: format_area(area),
        open: record.is_open_at(now),
        pool: merger.map(|merger| merger.pool).write(),
        merged_from: merger.map(|merger| merger.month).write(),
        openings: openings.collect(),
        terms: record.terms_at(now).write(),
        terms_versions: terms.collect(),
    }
}

/// All versions of a tariff, and the current one.
pub fn tariffs_to_proto(
    record: &TariffRecord,
    now: Stamp,
) -> (Option<pb::TariffVersion>, Vec<pb::TariffVersion>) {
    let version = |(effective, tariff): &(Stamp, Tariff)| pb::TariffVersion {
        effective: Some(stamp_to_proto(*effective)),
        tariff: Some(match tariff {
            Tariff::NotOffered => tariff_version::Tariff::NotOffered(pb::NotOffered {}),
            Tariff::AnyAmount => tariff_version::Tariff::AnyAmount(pb::AnyAmount {}),
            Tariff::Exactly(amount) => tariff_version::Tariff::Exactly(format_yuan(*amount)),
        }),
    };
    let current = record.versions.iter().rev().find(|(effective, _)| *effective <= now).map(version);
    (current, record.versions.iter().map(version).collect())
}

/// The calendar of a year.
pub fn calendar_to_proto(year: u16, record: &CalendarRecord) -> pb::Calendar {
    pb::Calendar {
        year: year.into(),
        holidays: record.holidays.iter().copied().map(format_day).collect(),
        workdays: record.workdays.iter().copied().map(format_day).collect(),
    }
}

/// Writes the last outcome of a daily export.
pub fn export_status_to_proto(export: &ledger::query::exports::LastExport) -> pb::ExportStatus {
    pb::ExportStatus {
        office: match export.office {
            ledger::Caller::Agency(area) => area.to_string(),
            ledger::Caller::Province(province) => province.to_string(),
            _ => String::new(),
        },
        table: crate::enums::write_export_table(export.table),
        written_at: export.record.written_at.map(stamp_to_proto),
        succeeded_at: export.record.succeeded_at.map(stamp_to_proto),
        failed_at: export.record.failed_at.map(stamp_to_proto),
    }
}
