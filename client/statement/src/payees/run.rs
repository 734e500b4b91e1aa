//! The file of a payment run, which goes to the bank, and the bank's answer.

use super::Standing;
use crate::list::List;
use crate::words;
use proto::v1::{self, DisbursementState};
use spreadsheet::sheet::{Cell, Column, ColumnType, column, text};
use spreadsheet::{Input, Kind, TableReader, yuan};
use std::collections::BTreeMap;

const REFERENCE: Column = Column {
    aliases: &["业务参考号", "客户流水号", "企业流水号"],
    ..column("拨付单号", "reference", ColumnType::Id, 32)
};
const AMOUNT: Column = Column {
    aliases: &["交易金额", "付款金额", "支付金额"],
    ..column("金额", "amount", ColumnType::Money, 16)
};
const RESULT: Column = Column {
    aliases: &["处理结果", "交易结果", "支付结果", "交易状态", "状态"],
    ..column("结果", "result", ColumnType::Entry, 10)
};

const COLUMNS: &[Column] = &[
    REFERENCE,
    column("月份", "month", ColumnType::Id, 9),
    column("统筹区", "area", ColumnType::Id, 9),
    column("统筹区名称", "area name", ColumnType::Words, 12),
    column("机构编码", "institution", ColumnType::Id, 15),
    column("机构名称", "name", ColumnType::Typed, 36),
    AMOUNT,
    RESULT,
];

/// The bank's answer. The file of the run is one, once its last column is filled in.
const ANSWER: Kind<'static> = Kind {
    columns: &[REFERENCE, AMOUNT, RESULT],
    key: &[&["reference"]],
    required: &[&["amount"], &["result"]],
    ..Kind::PLAIN
};

const RESULT_WORDS: &[(DisbursementState, &[&str])] = &[
    (DisbursementState::Paid, &["paid", "成功", "已付", "已支付", "支付成功", "交易成功", "处理成功"]),
    (
        DisbursementState::Failed,
        &["failed", "失败", "支付失败", "交易失败", "处理失败", "退回", "退票", "退汇"],
    ),
    (DisbursementState::Ordered, &["", "pending", "处理中"]),
];

/// The text by which a bank names a disbursement: `410100-202610-H41010000001-3`.
pub fn reference(area: &str, month: &str, institution: &str, ordinal: u32) -> String {
    format!("{area}-{}-{institution}-{ordinal}", month.replace('-', ""))
}

/// The reference of a disbursement.
pub fn reference_of(row: &v1::Disbursement) -> String {
    reference(&row.area, &row.month, &row.institution, row.ordinal)
}

/// The layout of the file, with its subject.
pub fn list(subject: String) -> List {
    List { title: "拨付清单", subject, columns: COLUMNS }
}

/// The cells of a disbursement in the file.
pub fn cells(standing: &Standing, row: &v1::Disbursement) -> Vec<Cell> {
    let area_name = wire::area_from_proto("", &row.area).map(words::full_area_name).unwrap_or_default();
    vec![
        text(reference_of(row)),
        text(row.month.clone()),
        text(row.area.clone()),
        text(area_name),
        text(row.institution.clone()),
        text(standing.name(&row.institution).to_owned()),
        yuan::parse(&row.amount).map_or(Cell::Blank, Cell::Money),
        Cell::Blank,
    ]
}

/// Reads the bank's answer about a month's disbursements. Returns the results that the ledger lacks.
///
/// # Errors
/// A row does not fit the ledger or another row. Then nothing of the file counts.
pub fn read_answer(input: &Input, known: &[v1::Disbursement]) -> Result<Vec<v1::ReportDisbursement>, String> {
    let known: BTreeMap<String, &v1::Disbursement> =
        known.iter().map(|row| (reference_of(row), row)).collect();
    let mut results: BTreeMap<String, DisbursementState> = BTreeMap::new();
    let mut table = TableReader::open(input, &ANSWER)?;
    while table.advance()? {
        let reference = table.id(table.filled("reference")?)?.trim().to_uppercase();
        let Some(row) = known.get(&reference) else {
            return Err(table.cell_error("reference", &tr!("no payment run of this month and office has it")));
        };
        if Some(table.fen("amount")?) != yuan::parse(&row.amount) {
            return Err(table.cell_error("amount", &tr!("the run has ordered {} yuan", row.amount)));
        }
        let result = table.word("result", || tr!("paid or failed"), RESULT_WORDS)?;
        if result == DisbursementState::Ordered {
            continue;
        }
        if ![DisbursementState::Ordered, result].contains(&row.state()) {
            let cause = tr!("another result is recorded. If that one is wrong, record an adjustment");
            return Err(table.cell_error("result", &cause));
        }
        if results.insert(reference, result).is_some() {
            let cause = tr!("an earlier row has it, too. Ask the bank whether it has paid twice");
            return Err(table.cell_error("reference", &cause));
        }
    }
    let report = |(reference, result): (String, DisbursementState)| {
        let row = known[&reference];
        (row.state() == DisbursementState::Ordered).then(|| v1::ReportDisbursement {
            institution: row.institution.clone(),
            area: row.area.clone(),
            month: row.month.clone(),
            ordinal: row.ordinal,
            failed: result == DisbursementState::Failed,
        })
    };
    Ok(results.into_iter().filter_map(report).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads rows about a hospital's disbursements 1 to 3 of 10.00 each. The third one has failed.
    fn read(rows: &[(u32, &str, &str)]) -> Result<Vec<(u32, bool)>, String> {
        let states = [DisbursementState::Ordered, DisbursementState::Ordered, DisbursementState::Failed];
        let known = states.into_iter().zip(1..).map(|(state, ordinal)| v1::Disbursement {
            area: "410100".into(),
            month: "2026-10".into(),
            institution: "H41010000001".into(),
            ordinal,
            amount: "10.00".into(),
            state: state.into(),
            ..Default::default()
        });
        let mut file = "业务参考号,交易金额,交易状态\n".to_owned();
        for (ordinal, amount, result) in rows {
            file += &format!("410100-202610-H41010000001-{ordinal},{amount},{result}\n");
        }
        let reports = read_answer(&Input::copy_of(file.as_bytes())?, &known.collect::<Vec<_>>())?;
        Ok(reports.iter().map(|report| (report.ordinal, report.failed)).collect())
    }

    #[test]
    fn only_new_results_are_reported() {
        assert_eq!(
            read(&[(1, "10", "成功"), (2, "10.00", "退票"), (3, "10", "失败")]),
            Ok(vec![(1, false), (2, true)])
        );
        assert_eq!(read(&[(1, "10", "处理中"), (2, "10", "")]), Ok(vec![]));
    }

    #[test]
    fn a_row_that_does_not_fit_refuses_the_file() {
        for (row, cause) in [
            ((4, "10", "成功"), "no payment run"),
            ((2, "100", "成功"), "has ordered 10.00"),
            ((2, "10", "不成功"), "paid or failed"),
            ((3, "10", "成功"), "another result"),
            ((1, "10", "成功"), "paid twice"),
        ] {
            let error = read(&[(1, "10", "成功"), row]).expect_err(cause);
            assert!(error.contains(cause), "{error}");
        }
    }
}
