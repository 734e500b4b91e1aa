//! Reads the marks that somebody has made in the sheets 清算 and 付款单 of a statement.

mod orders;

use crate::columns::LINES;
use crate::data::Parties;
use crate::diff::{StatementId, expected_area, parse_area};
use crate::words;
use ledger::{Area, FileNumber, Province};
use program::CliError;
use proto::v1::DisputeReason;
use ring::digest::{SHA256, digest};
use spreadsheet::yuan;
use spreadsheet::{Input, Kind, TableReader, sheet_names};
use std::collections::HashMap;
use std::path::Path;

/// The name of the sheet of lines.
pub const LINES_SHEET: &str = "清算";
/// The name of the payment order.
pub const ORDER_SHEET: &str = "付款单";

/// Has no key column, so that a mark in a total row is detected too.
const LINES_KIND: Kind<'_> = Kind {
    columns: LINES,
    required: &[&["mark"], &["number"], &["payer"], &["payee"], &["line"], &["outstanding"]],
    ..Kind::PLAIN
};

/// The mark of a clearing line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// The amount is right.
    Confirm,
    /// The line is wrong for this reason.
    Dispute(DisputeReason),
    /// The outstanding amount was paid.
    Pay,
    /// A part of it was paid.
    PayPart,
}

impl Mark {
    /// All marks, in the order of the list in the workbook.
    pub const ALL: [Mark; 7] = [
        Mark::Confirm,
        Mark::Dispute(DisputeReason::SumDiffers),
        Mark::Dispute(DisputeReason::SettlementUnknown),
        Mark::Dispute(DisputeReason::CountedTwice),
        Mark::Dispute(DisputeReason::Other),
        Mark::Pay,
        Mark::PayPart,
    ];

    /// The word in the workbook.
    pub fn word(self) -> &'static str {
        match self {
            Mark::Confirm => "确认",
            Mark::Dispute(DisputeReason::SumDiffers) => "有异议：金额不符",
            Mark::Dispute(DisputeReason::SettlementUnknown) => "有异议：结算不明",
            Mark::Dispute(DisputeReason::CountedTwice) => "有异议：重复计算",
            Mark::Dispute(DisputeReason::Other | DisputeReason::Unspecified) => "有异议：其他",
            Mark::Pay => "已付款",
            Mark::PayPart => "部分付款",
        }
    }

    pub fn is_payment(self) -> bool {
        matches!(self, Mark::Pay | Mark::PayPart)
    }
}

/// The two cells that somebody has filled in for a row.
#[derive(Clone)]
struct MarkEntry {
    mark: Mark,
    /// The case number of a dispute, or the bank's reference of a payment.
    number: String,
}

/// A clearing line with a mark.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarkedLine {
    /// Its row in the sheet, from 1.
    pub row: u64,
    pub payer: Area,
    pub payee: Area,
    /// The amount in fen.
    pub amount: i128,
    /// The outstanding amount in fen.
    pub outstanding: i128,
    pub mark: Mark,
    /// The amount in fen that this mark pays. Zero unless the mark is a payment.
    pub paid: i128,
    /// The case number of a dispute, or the bank's reference of a payment.
    pub number: String,
}

/// The marked lines of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarkedLines {
    /// The month: `2026-10`.
    pub month: String,
    /// The province of the statement.
    pub province: Province,
    /// The lines, in the order of the sheet.
    pub lines: Vec<MarkedLine>,
}

impl MarkedLines {
    /// A short hash of these marks: `7f3a-91c2-55d0-9e1b`. It changes with every mark, amount and number, but
    /// not with the order of the rows.
    pub fn code(&self) -> String {
        let mut lines: Vec<String> = self.lines.iter().map(MarkedLine::content).collect();
        lines.sort_unstable();
        let text = format!("{} {}\n{}", self.month, self.province, lines.join("\n"));
        let digits = hex::encode(digest(&SHA256, text.as_bytes()).as_ref());
        [&digits[..4], &digits[4..8], &digits[8..12], &digits[12..16]].join("-")
    }
}

impl MarkedLine {
    fn content(&self) -> String {
        let MarkedLine { payer, payee, amount, outstanding, mark, paid, number, .. } = self;
        let part = if *mark == Mark::PayPart { paid.to_string() } else { String::new() };
        format!("{payer} {payee} {amount} {outstanding} {}{part} {number}", mark.word())
    }
}

/// Reads the marked lines of a workbook, or of its sheet 清算 that was saved as csv.
///
/// # Errors
/// The file cannot be read, has no such sheet, or has an incomplete mark.
pub fn read(path: &Path) -> Result<MarkedLines, CliError> {
    let marked = Input::open(path).and_then(|input| read_lines(&input));
    marked.map_err(|error| {
        let next = tr!("correct the file, and try again");
        CliError::usage(tr!("cannot read the marks in {}", path.display())).because(error).next(next)
    })
}

fn read_lines(input: &Input) -> Result<MarkedLines, String> {
    let in_order_sheet = |why: String| tr!("sheet {ORDER_SHEET}: {why}", ORDER_SHEET, why);
    let mut orders = orders::read(input).map_err(in_order_sheet)?;
    let mut reader =
        TableReader::open(input, &LINES_KIND).map_err(|cause| explain_missing_sheet(input, &cause))?;

    let mut lines = Vec::new();
    let mut marked_rows = HashMap::new();
    let mut statement = None;
    while reader.advance()? {
        let Some(line) = read_line(&reader, &mut orders)? else { continue };
        let row = line.row;

        let mut identity = StatementId::default();
        identity.read_from_row(&reader)?;
        if *statement.get_or_insert_with(|| identity.clone()) != identity {
            return Err(tr!("row {row} belongs to another statement than the rows above it", row));
        }
        if let Some(earlier_row) = marked_rows.insert((line.payer, line.payee), row) {
            return Err(tr!("rows {} and {row} mark the same line", earlier_row, row));
        }
        lines.push(line);
    }

    orders::check(&orders, statement.as_ref()).map_err(in_order_sheet)?;
    let statement = statement.ok_or_else(|| tr!("no row of the sheet {SHEET} has a mark", LINES_SHEET))?;
    let StatementId { month: Some(month), province: Some(province), .. } = statement else {
        return Err(tr!("the columns 月份 and 省份 are missing"));
    };
    Ok(MarkedLines { month, province, lines })
}

/// The current row, if it has a mark of its own or one from the payment order.
fn read_line(reader: &TableReader, orders: &mut [orders::Order]) -> Result<Option<MarkedLine>, String> {
    let row = reader.line();
    let own_entry = read_mark(reader)?;
    let is_line = !reader.cell("payer")?.is_empty();
    if !is_line && own_entry.is_some() {
        return Err(tr!("row {row} has a mark, but is no clearing line: mark each line by itself", row));
    }
    if !is_line || own_entry.is_none() && orders.is_empty() {
        return Ok(None);
    }

    let payer = reader.read("payer", expected_area, parse_area)?;
    let payee = reader.read("payee", expected_area, parse_area)?;
    let entry = orders::effective_mark(orders, reader, Parties { payer, payee }, own_entry)?;
    let Some(MarkEntry { mark, number }) = entry else { return Ok(None) };

    let amount = reader.fen("line")?;
    let outstanding = reader.fen("outstanding")?;
    let paid = paid_amount(reader, mark, outstanding)?;
    Ok(Some(MarkedLine { row, payer, payee, amount, outstanding, mark, paid, number }))
}

fn read_mark(reader: &TableReader) -> Result<Option<MarkEntry>, String> {
    let row = reader.line();
    let number = reader.free_text("number")?;
    if reader.cell("mark")?.is_empty() {
        let part = partial_payment(reader)?;
        if !number.is_empty() {
            return Err(tr!("row {row} has the number {number:?}, but no mark", row, number));
        }
        if part != 0 {
            return Err(tr!("row {row} has the amount of a part payment, but not the mark 部分付款", row));
        }
        return Ok(None);
    }

    let parse_mark = |text: &str| words::parse(&text.replace(':', "："), &Mark::ALL, Mark::word);
    let mark = reader.read("mark", || tr!("a mark from the list, such as 确认"), parse_mark)?;
    let number = match mark {
Mark::Dispute(_) if number.is_empty() => return Err(tr!("row {row} needs the case number of the dispute", row)),
Mark::Dispute(_) => case_number(&number).ok_or_else(|| {
            tr!(
                "row {row}: {number:?} is not a case number. Write it like 豫医保异〔2026〕3号, or with 1 to 24 \
                 letters, digits and hyphens",
                row,
                number
            )
})?,
Mark::Pay | Mark::PayPart if number.is_empty() => return Err(tr!("row {row} needs the bank's reference of the payment", row)),
Mark::Confirm | Mark::Pay | Mark::PayPart => number,
};
    Ok(Some(MarkEntry { mark, number }))
}

/// The amount in the column for a part payment. Statements of earlier versions have none.
fn partial_payment(reader: &TableReader) -> Result<i128, String> {
    if reader.has("part") { reader.fen("part") } else { Ok(0) }
}

/// The amount that the mark of the current row pays.
fn paid_amount(reader: &TableReader, mark: Mark, outstanding: i128) -> Result<i128, String> {
    let row = reader.line();
    match (mark, partial_payment(reader)?) {
        (Mark::PayPart, part) if (1..=outstanding).contains(&part) => Ok(part),
        (Mark::PayPart, _) => Err(tr!(
            "row {row} needs the amount that was paid in the column 部分付款金额, from 0.01 to {}",
            row,
            yuan::format_grouped(outstanding)
        )),
        (Mark::Pay, part) if part == 0 || part == outstanding => Ok(outstanding),
        (_, 0) => Ok(0),
        (_, _) => Err(tr!("row {row} has the amount of a part payment, but not the mark 部分付款", row)),
    }
}

/// A case number as the ledger keeps it. Keyboards have no `〔〕`, so people type other brackets around the
/// year.
fn case_number(typed: &str) -> Option<String> {
    let official = || {
        let text =
            typed.replace(['[', '(', '【', '﹝', '〖'], "〔").replace([']', ')', '】', '﹞', '〗'], "〕");
        FileNumber::new(&text.replace(' ', "")).filter(|number| !number.as_str().is_ascii())
    };
    FileNumber::new(typed).or_else(official).map(|number| number.as_str().to_owned())
}

/// The reason why a file has no lines to mark.
fn explain_missing_sheet(input: &Input, cause: &str) -> String {
    match sheet_names(input) {
        Err(error) => error,
        Ok(Some(names)) if names.iter().all(|name| name != LINES_SHEET) => {
            tr!("it has no sheet {SHEET}: a preliminary statement has no lines to mark", LINES_SHEET)
        }
        _ => tr!("it is not the sheet {SHEET} with all its columns: {why}", LINES_SHEET, cause),
    }
}

#[cfg(test)]
mod tests;
