//! Writes the published report, and the reconciliation of a day.

use super::spending::PayeeFields;
use crate::enums::*;
use crate::events::skipped_to_proto;
use crate::invoice::HasInvoice;
use crate::stamp_to_proto;
use crate::text::*;
use ledger::Month;
use ledger::query::reconcile::{ClearingType, Group, Parts, ReconcileRow, Total};
use ledger::query::statistics::{Figure, Report, ReportLine};
use proto::v1 as pb;

/// The report from January to a month.
pub fn statistics_to_proto(report: &Report) -> pb::Statistics {
    let line = |line: &ReportLine| Some(line_to_proto(line));
    let provinces = report.provinces.iter().map(|(province, figures)| pb::StatisticsProvince {
        province: format_province(*province),
        line: line(figures),
    });
    pb::Statistics {
        from: format_month(Month { month: 1, ..report.until }),
        until: format_month(report.until),
        total: line(&report.total),
        same_area: line(&report.same_area),
        in_province: line(&report.in_province),
        cross_province: line(&report.cross_province),
        institution: line(&report.institution),
        pharmacy: line(&report.pharmacy),
        premium: line(&report.premium),
        other: line(&report.other),
        residual: line(&report.residual),
        provinces: provinces.collect(),
        top_by_count: report.top_by_count.iter().copied().map(format_province).collect(),
        top_by_amount: report.top_by_amount.iter().copied().map(format_province).collect(),
        lacks_direct_aid_of: report.lacks_direct_aid_of.iter().copied().map(format_province).collect(),
    }
}

fn line_to_proto(line: &ReportLine) -> pb::StatisticsLine {
    pb::StatisticsLine { sum: Some(figure_to_proto(&line.sum)), growth: Some(figure_to_proto(&line.growth)) }
}

fn figure_to_proto(figure: &Figure) -> pb::Figure {
    pb::Figure {
        // Saturate on overflow. Real counts are far smaller.
        count: i64::try_from(figure.count).unwrap_or(if figure.count < 0 { i64::MIN } else { i64::MAX }),
        amount: format_signed_yuan(figure.fen),
        count_in_wan: figure.count_in_wan().to_string(),
        count_in_yi: figure.count_in_yi().to_string(),
        amount_in_wan: figure.amount_in_wan().to_string(),
        amount_in_yi: figure.amount_in_yi().to_string(),
    }
}

/// A row of the reconciliation.
pub fn reconcile_row_to_proto(row: &ReconcileRow) -> pb::ReconcileRow {
    let PayeeFields { institution, med_type, premium, premium_year } = (&row.payee).into();
    pb::ReconcileRow {
        position: format_position(row.position),
        payment: format_payment(row.payment),
        refund: row.refund.map(format_refund).unwrap_or_default(),
        at: Some(stamp_to_proto(row.at)),
        institution,
        med_type,
        premium,
        premium_year,
        insurance: write_insurance(row.group.insurance),
        clearing_type: write_clearing_type(row.group.clearing),
        is_refund: row.group.refund,
        parts: Some(reconcile_parts_to_proto(&row.parts)),
        skipped: skipped_to_proto(&row.skipped),
        file: row.file.map(format_file_number),
        area: row.area.to_string(),
        beneficiary: row.insured.map(crate::text::format_person).unwrap_or_default(),
        standing_aid: crate::text::format_signed_yuan(row.standing_aid.get().into()),
        ..Default::default()
    }
    .with_invoice(row.invoice.as_ref())
}

/// A total of the reconciliation.
pub fn reconcile_total_to_proto(group: &Group, total: &Total) -> pb::ReconcileTotal {
    pb::ReconcileTotal {
        insurance: write_insurance(group.insurance),
        clearing_type: write_clearing_type(group.clearing),
        is_refund: group.refund,
        count: total.count,
        parts: Some(reconcile_parts_to_proto(&total.parts)),
    }
}

fn reconcile_parts_to_proto(parts: &Parts) -> pb::ReconcileParts {
    pb::ReconcileParts {
        amount: format_signed_yuan(parts.amount),
        own: format_signed_yuan(parts.own),
        aid: format_signed_yuan(parts.aid),
        cash: format_signed_yuan(parts.cash),
    }
}

fn write_clearing_type(clearing: ClearingType) -> i32 {
    (match clearing {
        ClearingType::Outpatient => pb::ClearingType::Outpatient,
        ClearingType::Inpatient => pb::ClearingType::Inpatient,
        ClearingType::Pharmacy => pb::ClearingType::Pharmacy,
        ClearingType::Deferred => pb::ClearingType::Deferred,
        ClearingType::ResidentPremium => pb::ClearingType::ResidentPremium,
        ClearingType::CarePremium => pb::ClearingType::CarePremium,
    }) as i32
}
