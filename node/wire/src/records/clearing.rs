//! Writes obligations, months, clearing lines, positions and prepayment funds.

use crate::enums::*;
use crate::stamp_to_proto;
use crate::text::*;
use ledger::query::clearing::{
    ClearingLine, FundUsage, Obligation, ProvinceLine, ProvincePosition, RecommendedFund,
};
use ledger::state::PeriodRecord;
use ledger::{FundLevel, Month, Province, Sum};
use proto::v1 as pb;

/// The obligation of a payer's area to a payee's area for a month and a use.
pub fn obligation_to_proto(month: Month, obligation: &Obligation) -> pb::Obligation {
    let Obligation { payer, payee, usage, record } = *obligation;
    pb::Obligation {
        month: format_month(month),
        payer: format_area(payer),
        payee: format_area(payee),
        usage: write_use(usage),
        charged: format_sum(record.charged),
        refunded: format_sum(record.refunded),
        owed: format_difference(record.charged, record.refunded),
    }
}

/// A month that is closed or being closed.
pub fn period_to_proto(month: Month, record: &PeriodRecord) -> pb::Period {
    pb::Period {
        month: format_month(month),
        begun: format_position(record.begun),
        closed_at: record.closed.map(stamp_to_proto),
        obligations: record.obligations,
        lines: record.lines,
        total: format_sum(record.total),
        digest: format_digest(record.digest),
    }
}

/// A line of a closed month.
pub fn line_to_proto(month: Month, line: &ClearingLine) -> pb::ClearingLine {
    let ClearingLine { payer, payee, record } = line;
    let disputes = record.disputes.iter().map(|(at, province, reason, file)| pb::Dispute {
        at: Some(stamp_to_proto(*at)),
        province: format_province(*province),
        reason: write_dispute_reason(*reason),
        file: format_file_number(*file),
    });
    pb::ClearingLine {
        month: format_month(month),
        payer: format_area(*payer),
        payee: format_area(*payee),
        amount: format_sum(record.amount),
        payer_confirmed: record.payer_confirmed,
        payee_confirmed: record.payee_confirmed,
        advanced: format_sum(record.advanced),
        paid: format_sum(record.paid),
        refilled: format_sum(record.refilled),
        outstanding: format_sum(record.outstanding()),
        disputes: disputes.collect(),
        recall: record.recall.as_ref().map(|recall| format_yuan(recall.amount)),
    }
}

/// The lines from one province to another, added up.
pub fn province_line_to_proto(line: ((Province, Province), ProvinceLine)) -> pb::ProvinceLine {
    let ((payer, payee), ProvinceLine { amount, paid, lines, payer_confirmed, payee_confirmed, disputed }) =
        line;
    pb::ProvinceLine {
        payer: format_province(payer),
        payee: format_province(payee),
        amount: format_sum(amount),
        paid: format_sum(paid),
        outstanding: format_sum(amount.saturating_sub(paid)),
        lines,
        payer_confirmed,
        payee_confirmed,
        disputed,
    }
}

/// The number of recent payments in a province.
pub fn province_activity_to_proto((province, payments): (Province, u32)) -> pb::ProvinceActivity {
    pb::ProvinceActivity { province: format_province(province), payments }
}

/// The sum and the number of recent payments with money from one province in another.
pub fn flow_to_proto(((payer, payee), (sum, payments)): ((Province, Province), (Sum, u32))) -> pb::Flow {
    pb::Flow {
        payer: format_province(payer),
        payee: format_province(payee),
        amount: format_sum(sum),
        payments,
    }
}

/// The payables and receivables of a province towards other provinces.
pub fn province_position_to_proto(position: &ProvincePosition) -> pb::ProvincePosition {
    pb::ProvincePosition {
        province: format_province(position.province),
        owes: format_sum(position.owes),
        is_owed: format_sum(position.owed),
        net: format_signed_yuan(position.net()),
    }
}

/// A province's prepayment fund.
pub fn fund_to_proto(
    province: Province,
    month: Month,
    usage: &FundUsage,
    recommended: &RecommendedFund,
) -> pb::Fund {
    let level = match usage.level {
        FundLevel::Normal => pb::FundLevel::Normal,
        FundLevel::Yellow => pb::FundLevel::Yellow,
        FundLevel::Red => pb::FundLevel::Red,
    };
    pb::Fund {
        province: format_province(province),
        size: format_yuan(usage.fund.size),
        balance: format_yuan(usage.fund.balance),
        drawn: format_sum(usage.fund.drawn),
        funded: format_sum(usage.fund.funded),
        returned: format_sum(usage.fund.returned),
        month: format_month(month),
        used: format_sum(usage.used),
        percent: usage.percent,
        level: level as i32,
        recommended: format_sum(recommended.size),
        recommended_months: recommended.months.into(),
    }
}
