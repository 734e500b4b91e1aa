//! Reads the other side's records, and compares them with the ledger's.

mod held_rows;

use crate::cli::till_rows;
use crate::cli_error::CliError;
use crate::progress::TerminalObserver;
use held_rows::PendingDifferences;
use ledger::Institution;
use load::{Rows, Table, TableOptions, kinds};
use spreadsheet::text::parse_day;
use std::path::Path;

/// The columns with amounts, in the order of [`Parts::to_array`].
pub const AMOUNT_COLUMNS: [&str; 4] = ["psn_part_amt", "acct_pay", "acct_mulaid_pay", "psn_cash_pay"];
const AID_COLUMN: &str = AMOUNT_COLUMNS[2];

/// A personal share and its parts, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parts {
    /// The whole personal share.
    pub amount: i128,
    /// The part from the person's own account.
    pub own: i128,
    /// The part from mutual aid.
    pub aid: i128,
    pub cash: i128,
}

impl Parts {
    /// The amounts in the order of [`AMOUNT_COLUMNS`].
    pub fn to_array(self) -> [i128; 4] {
        [self.amount, self.own, self.aid, self.cash]
    }

    pub fn from_array([amount, own, aid, cash]: [i128; 4]) -> Parts {
        Parts { amount, own, aid, cash }
    }

    /// Converts the amounts in a hospital's file. In the national interface, the account's part includes the
    /// mutual aid.
    fn from_hospital([amount, account, aid, cash]: [i128; 4]) -> Parts {
        let contains_aid = amount == account + cash;
        Parts { amount, own: if contains_aid { account - aid } else { account }, aid, cash }
    }

    /// The aid alone, as if it were the whole share. None if there is no aid.
    fn aid(self) -> Option<Parts> {
        (self.aid != 0).then_some(Parts { amount: self.aid, own: 0, aid: self.aid, cash: 0 })
    }

    fn plus(self, other: Parts) -> Parts {
        Parts {
            amount: self.amount + other.amount,
            own: self.own + other.own,
            aid: self.aid + other.aid,
            cash: self.cash + other.cash,
        }
    }
}

/// A number of rows, and the sums of their amounts.
#[derive(Clone, Copy, Debug, Default)]
pub struct RowTotals {
    pub rows: u64,
    pub parts: Parts,
}

impl RowTotals {
    pub fn add(&mut self, rows: u64, parts: Parts) {
        self.rows += rows;
        self.parts = self.parts.plus(parts);
    }
}

/// The preferred column for identifying a row.
const SETTLEMENT_COLUMN: &str = "setl_id";

/// Identifies a row of the day.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowIdentity {
    /// The id of the settlement, of the refund, or of its reversal: `1311-0`.
    pub id: String,
    /// The id of the settlement that the row belongs to.
    pub payment: String,
    /// The institution that was paid. Set only when an area is reconciled.
    pub institution: Option<Institution>,
    /// The institution's own ids of the payment: its reference and the bill.
    pub own_ids: [String; 2],
    /// The ids of the payment's cancellations at a platform. Only for a refund.
    pub cancellations: Vec<String>,
    /// True for a refund.
    pub is_refund: bool,
    /// True for the reversal of a refund.
    pub is_undone: bool,
}

impl RowIdentity {
    /// The kind of the row. Empty for a settlement.
    pub fn kind(&self) -> String {
        match (self.is_refund, self.is_undone) {
            (true, _) => format!(" {}", tr!("refund")),
            (false, true) => format!(" {}", tr!("undone refund")),
            (false, false) => String::new(),
        }
    }
}

/// The result of comparing a row (stmt_rslt).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowResult {
    /// Both sides have the same amounts.
    Balanced = 0,
    /// Only the ledger has the row.
    CentreMore = 1,
    /// Only the other side has the row.
    InstitutionMore = 2,
    /// Both sides have the row, with different amounts.
    Differ = 3,
}

impl RowResult {
    /// All results, in the order of their codes.
    const ALL: [RowResult; 4] =
        [RowResult::Balanced, RowResult::CentreMore, RowResult::InstitutionMore, RowResult::Differ];

    /// The official code.
    pub fn code(self) -> u8 {
        self as u8
    }

    /// A description of the result, in both languages.
    pub fn label(self) -> &'static str {
        match self {
            RowResult::Balanced => "平 balanced",
            RowResult::CentreMore => "中心多 centre has more",
            RowResult::InstitutionMore => "机构多 institution has more",
            RowResult::Differ => "数据不一致 data differ",
        }
    }
}

/// A row that differs between the sides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    pub row: RowIdentity,
    /// The ledger's amounts.
    pub centre: Option<Parts>,
    /// The other side's amounts.
    pub theirs: Option<Parts>,
}

impl Difference {
    pub fn result(&self) -> RowResult {
        match (self.centre, self.theirs) {
            (Some(_), None) => RowResult::CentreMore,
            (None, _) => RowResult::InstitutionMore,
            (Some(centre), Some(theirs)) if centre == theirs => RowResult::Balanced,
            (Some(_), Some(_)) => RowResult::Differ,
        }
    }
}

/// The other side's rows, in the order of their ids. A refund may have the id of its payment. An id may have
/// several rows: a payment is refunded in parts, or a bill is paid again after its refund.
#[derive(Clone, Debug, Default)]
pub struct TheirRows(Vec<TheirRow>);

/// A row of the other side. It is small, because a month may have a million.
#[derive(Clone, Debug)]
struct TheirRow {
    id: Box<str>,
    institution: Option<Institution>,
    /// The amounts, in the order of [`AMOUNT_COLUMNS`].
    parts: [i64; 4],
    line: u32,
    /// True once it was compared with a row of the ledger.
    is_matched: bool,
    /// True if the file marks it as a refund.
    is_flagged: bool,
}

/// The settlement that a row refunds.
const ORIGINAL_COLUMN: &str = "init_setl_id";

/// Normalizes an id: a sandbox's becomes its log position, and one like an identity number is hashed as in
/// the ledger. None if unchanged.
fn normalized_id(id: &str) -> Option<String> {
    let hash = || proto::reference::resembles_identity_number(id).then(|| gateway::bill_in_ledger(id));
    gateway::sandbox_position(id).or_else(hash)
}

impl TheirRow {
    /// The id, and true for an amount below zero.
    fn key(&self) -> (&str, bool) {
        (&self.id, self.parts[0] < 0)
    }

    fn parts(&self) -> Parts {
        Parts::from_array(self.parts.map(i128::from))
    }

    fn read(reader: &Rows, aid_only: bool) -> Result<TheirRow, String> {
        let id_column = reader.key_column();
        let id = reader.id(id_column)?;
        let fen = |column| till_rows::fen(reader, column);
        let parts = if aid_only {
            let aid = fen(AID_COLUMN)?;
            // A row without aid is not compared, but its sign shows how the file writes refunds.
            let others = ["psn_part_amt", "medfee_sumamt", "acct_pay"].into_iter().flat_map(fen);
            [[aid].into_iter().chain(others).find(|fen| *fen != 0).unwrap_or(0), 0, aid, 0]
        } else {
            let [amount, account, aid, cash] = AMOUNT_COLUMNS.map(fen);
            [amount?, account?, aid?, cash?]
        };
        if !is_id(id_column, &id) {
            let expected = tr!("an id such as 1311-0: keep the column as text");
            return Err(reader.invalid_cell_error(id_column, &expected));
        }
        // A bill revision has no id of its own, so a refund is matched by its settlement's id.
        let original = (parts[0] < 0).then(|| reader.text(ORIGINAL_COLUMN));
        let id = original.filter(|original| !original.is_empty() && id_column != "msgid").unwrap_or(id);
        let whole = Parts::from_hospital(parts);
        let aid = till_rows::ledger_aid_fen(reader)?;
        // Subtract the platform's own family aid, which the ledger never saw.
        let parts = Parts { amount: whole.amount - (whole.aid - aid), aid, ..whole };
        let parts = parts.to_array().map(|fen| fen as i64); // checked above
        Ok(TheirRow {
            id: normalized_id(&id).map_or_else(|| id.into(), Into::into),
            institution: Institution::new(&reader.text("fixmedins_code")),
            parts,
            line: reader.line().try_into().unwrap_or(u32::MAX),
            is_matched: false,
            is_flagged: till_rows::has_refund_flag(reader)?,
        })
    }
}

impl TheirRows {
    /// Reads a table of at most `max_rows` rows, which needs only the amounts that are compared.
    pub fn read(path: &Path, max_rows: usize, aid_only: bool) -> Result<TheirRows, CliError> {
        let kind = if aid_only { &kinds::AID_OF_SETTLEMENTS } else { &kinds::SETTLEMENTS };
        let table = Table::open(path, kind, TableOptions::for_lookups(None), &TerminalObserver)?;
        if table.count() > max_rows as u64 {
            return Err(table.read_error(tr!(
                "it has more than {} rows: compare a day or an institution at a time, or raise --max-rows",
                max_rows
            )));
        }
        let mut rows = Vec::new();
        table.for_each(|row| TheirRow::read(row, aid_only).map(|row| rows.push(row)))?;
        // Platforms also flag the cancelled settlement. So if refunds are signed, a flagged positive row is a
        // refund only beside an unflagged one.
        let has_signs = rows.iter().any(|row| row.is_flagged && row.parts[0] < 0);
        rows.sort_unstable_by(|left, right| left.id.cmp(&right.id));
        for bill in rows.chunk_by_mut(|left, right| left.id == right.id) {
            if !has_signs || bill.iter().any(|row| !row.is_flagged && row.parts[0] > 0) {
                for refund in bill.iter_mut().filter(|row| row.is_flagged && row.parts[0] > 0) {
                    refund.parts = refund.parts.map(|fen| -fen);
                }
            }
        }
        rows.sort_unstable_by(|left, right| (left.key(), left.line).cmp(&(right.key(), right.line)));
        // Only a payment with an id of the ledger must be unique.
        let duplicates = rows.windows(2).filter(|pair| pair[0].key() == pair[1].key()).map(|pair| &pair[1]);
        let duplicates = duplicates.filter(|row| {
            row.parts[0] >= 0 && table.header().has(SETTLEMENT_COLUMN) && log_position(&row.id).is_some()
        });
        match duplicates.min_by_key(|row| row.line) {
            Some(TheirRow { id, line, .. }) => {
                Err(table.read_error(tr!("line {}: {id} appears twice", line, id)))
            }
            None => Ok(TheirRows(rows)),
        }
    }

    /// Starts a comparison of the aid alone. Rows without aid count on neither side.
    pub fn compare_aid(mut self, max_listed: usize) -> Comparison {
        self.0.retain_mut(|row| {
            let aid = row.parts().aid();
            row.parts = aid.unwrap_or_default().to_array().map(|fen| fen as i64); // it came from this type
            aid.is_some()
        });
        self.0.sort_unstable_by(|left, right| (left.key(), left.line).cmp(&(right.key(), right.line)));
        Comparison { aid_only: true, ..self.compare(max_listed) }
    }

    /// Starts a comparison that lists at most `max_listed` differences.
    pub fn compare(self, max_listed: usize) -> Comparison {
        let mut compared = ComparisonResult::default();
        for row in &self.0 {
            compared.theirs.add(1, row.parts());
        }
        Comparison {
            rows: self.0,
            max_listed,
            aid_only: false,
            compared,
            held: PendingDifferences::default(),
        }
    }
}

/// A running comparison.
pub struct Comparison {
    rows: Vec<TheirRow>,
    max_listed: usize,
    aid_only: bool,
    compared: ComparisonResult,
    held: PendingDifferences,
}

/// The result of a comparison.
#[derive(Clone, Debug, Default)]
pub struct ComparisonResult {
    /// The number of the ledger's rows, and their sums.
    pub centre: RowTotals,
    /// The number of the other side's rows, and their sums.
    pub theirs: RowTotals,
    /// The number of rows for each result, by its code.
    counts: [u64; RowResult::ALL.len()],
    /// The first differences: the ledger's rows in the order of the log, then the other side's.
    pub differences: Vec<Difference>,
}

impl Comparison {
    /// The index of the other side's row for a row of the ledger, if one is still unmatched.
    pub fn find(&self, row: &RowIdentity, parts: Parts) -> Option<usize> {
        let ids = [&row.id].into_iter().chain(&row.own_ids).chain([&row.payment]).chain(&row.cancellations);
        ids.filter(|id| !id.is_empty()).find_map(|id| self.find_by_id(id, row, parts))
    }

    /// The index of an unmatched row with this id and the same sign. A row with the same amounts is
    /// preferred.
    ///
    /// A bill number is unique only within its institution, so a settlement must match the institution. A
    /// refund need not, because a successor may have made it under its own code.
    fn find_by_id(&self, id: &str, row: &RowIdentity, parts: Parts) -> Option<usize> {
        let is_foreign = |index: usize| {
            self.rows[index].institution.zip(row.institution).is_some_and(|(theirs, ours)| theirs != ours)
        };
        let position = normalized_id(id);
        let key = (position.as_deref().unwrap_or(id), parts.amount < 0);
        let first = self.rows.partition_point(|row| row.key() < key);
        let with_key = (first..self.rows.len()).take_while(|index| self.rows[*index].key() == key);
        with_key
            .filter(|index| !self.rows[*index].is_matched && (row.id != row.payment || !is_foreign(*index)))
            .min_by_key(|index| (is_foreign(*index), self.rows[*index].parts() != parts))
    }

    /// Compares a row of the ledger.
    pub fn add_row(&mut self, row: RowIdentity, mut parts: Parts) {
        if self.aid_only {
            let Some(aid) = parts.aid() else { return };
            parts = aid;
        }
        self.compared.centre.add(1, parts);

        let mut theirs = None;
        if let Some(index) = self.find(&row, parts) {
            self.rows[index].is_matched = true;
            theirs = Some(self.rows[index].parts());
        }
        let difference = Difference { row, centre: Some(parts), theirs };
        if theirs.is_none() && self.held.cancel(&difference) {
            self.compared.centre.rows -= 2;
        } else if difference.result() == RowResult::Balanced {
            self.record(difference);
        } else if let Some(oldest) = self.held.push(difference) {
            self.record(oldest);
        }
    }

    /// Ends the comparison after the last row of the ledger.
    pub fn finish(mut self) -> ComparisonResult {
        std::mem::take(&mut self.held).into_rows().for_each(|difference| self.record(difference));
        let mut unmatched = std::mem::take(&mut self.rows);
        unmatched.retain(|row| !row.is_matched);
        unmatched.sort_unstable_by(|left, right| {
            (log_position(&left.id), &left.id, left.line).cmp(&(
                log_position(&right.id),
                &right.id,
                right.line,
            ))
        });
        for theirs in unmatched {
            let row = RowIdentity { id: theirs.id.to_string(), ..RowIdentity::default() };
            self.record(Difference { row, centre: None, theirs: Some(theirs.parts()) });
        }
        self.compared
    }

    fn record(&mut self, difference: Difference) {
        let result = difference.result();
        self.compared.counts[usize::from(result.code())] += 1;
        if result != RowResult::Balanced && self.compared.differences.len() < self.max_listed {
            self.compared.differences.push(difference);
        }
    }
}

impl ComparisonResult {
    /// Each result, with the number of its rows.
    pub fn counts(&self) -> impl Iterator<Item = (RowResult, u64)> {
        RowResult::ALL.into_iter().zip(self.counts)
    }

    /// True if no row differs.
    pub fn is_balanced(&self) -> bool {
        self.differing() == 0
    }

    /// The number of rows that differ.
    pub fn differing(&self) -> u64 {
        self.counts().filter(|(result, _)| *result != RowResult::Balanced).map(|(_, rows)| rows).sum()
    }
}

/// The fewest characters of an id that a platform gives to a settlement.
const MIN_PLATFORM_ID_LENGTH: usize = 8;

/// True for an id of the ledger or of an institution, and false for a date that a spreadsheet has made from
/// one.
fn is_id(column: &str, text: &str) -> bool {
    let letters =
        |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:".contains(&byte));
    let min_length = if column == SETTLEMENT_COLUMN { MIN_PLATFORM_ID_LENGTH } else { 1 };
    log_position(text).is_some() || text.len() >= min_length && letters(text) && parse_day(text).is_none()
}

/// The position of a transaction in the log. Positions sort in the order of the log.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LogPosition {
    index: u64,
    /// The place of the transaction in its log entry.
    place: u32,
}

/// The log position in an id of the ledger.
fn log_position(id: &str) -> Option<LogPosition> {
    let (index, place) = id.split_once('-')?;
    let is_plain = |number: &str| number == "0" || !number.starts_with(['0', '+']);
    if !is_plain(index) || !is_plain(place) {
        return None;
    }
    Some(LogPosition { index: index.parse().ok()?, place: place.parse().ok()? })
}

#[cfg(test)]
mod tests;
