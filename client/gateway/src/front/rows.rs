//! The rows in the files of a reconciliation. A file is unpacked once to find the rows that may have aid, and
//! once more to change them. Only a short note of each such row is kept in between.

use crate::archive::{Archive, Packer};
use crate::book;
use crate::budget::Reservation;
use crate::error::GatewayError;
use crate::fields::{parse_fen, yuan};
use crate::ids;
use crate::message::Charset;
use std::hash::{BuildHasher, RandomState};

/// How much of a file is searched for a valid row, to recognise a reconciliation file.
const MAX_PROBE_BYTES: usize = 256 << 10;
/// The most columns allowed after the account column. Provinces add a few, while catalogues have many more.
const MAX_TRAILING_COLUMNS: usize = 8;
/// The longest flag.
const MAX_FLAG_LENGTH: usize = 3;
/// The memory for unpacking and packing one file, and for its lookups.
const MEMORY_PER_FILE_BYTES: usize = 4 << 20;
/// The memory for a candidate with its id and its payment, while their lists grow.
const MEMORY_PER_CANDIDATE_BYTES: usize = 192;

/// The positions of columns in a file.
#[derive(Clone, Copy)]
pub(super) struct Columns {
    setl_id: usize,
    mdtrt_id: usize,
    psn_no: usize,
    total: usize,
    account: usize,
    is_refund: usize,
    /// 1 if the aid is added, and -1 if it is taken away.
    sign: i64,
}

/// The file that hospitals send (9101).
pub(super) const UPLOAD_COLUMNS: Columns =
    Columns { setl_id: 0, mdtrt_id: 1, psn_no: 2, total: 3, account: 5, is_refund: 6, sign: -1 };
/// The file with the platform's amounts where they differ (9102).
pub(super) const DIFFERENCE_COLUMNS: Columns =
    Columns { setl_id: 2, mdtrt_id: 1, psn_no: 0, total: 7, account: 9, is_refund: 5, sign: 1 };

/// A row that may have aid.
pub(super) struct Candidate {
    /// The number of its line.
    pub line: u32,
    pub setl_id: Box<str>,
    /// A hash of its visit, patient and fee. It matches a refund with its settlement, if nothing else
    /// connects them.
    pub visit: u64,
    pub is_refund: bool,
    /// True if its amounts can be read, so that it can be changed.
    pub has_amounts: bool,
}

/// The aid of a row.
pub(super) struct RowAid {
    /// The number of its line.
    pub line: u32,
    pub aid: i64,
}

/// The cells of a line, as they were written. The last one has the line end.
struct Row<'a>(Vec<&'a [u8]>);

impl<'a> Row<'a> {
    fn of(line: &'a [u8]) -> Row<'a> {
        Row(line.split(|byte| *byte == b'\t').collect())
    }

    /// A cell that is a code or a number. `null` is empty.
    fn text(&self, column: usize) -> Option<&'a str> {
        let text = str::from_utf8(self.0.get(column)?).ok()?.trim();
        Some(if text == "null" { "" } else { text })
    }

    fn amount(&self, column: usize) -> Option<i64> {
        let text = self.text(column)?;
        if text.is_empty() { Some(0) } else { parse_fen(text) }
    }
}

/// The amounts of a row, in fen.
struct Amounts {
    /// The whole fee, which is not zero.
    total: i64,
    account: i64,
}

impl Columns {
    fn amounts(&self, row: &Row) -> Option<Amounts> {
        let total = row.amount(self.total).filter(|total| *total != 0)?;
        Some(Amounts { total, account: row.amount(self.account)? })
    }

    /// True if a file has this column layout: one of its first lines has a fee, an account amount and a flag
    /// in the right places.
    pub fn match_file(&self, archive: &mut Archive) -> bool {
        let Ok(mut lines) = archive.lines() else { return false };
        let is_flag =
            |text: &str| text.len() <= MAX_FLAG_LENGTH && text.bytes().all(|byte| byte.is_ascii_digit());
        let mut probed = 0;
        while probed < MAX_PROBE_BYTES
            && let Ok(Some(line)) = lines.next_line()
        {
            let row = Row::of(line.bytes);
            if row.0.len() <= self.account + 1 + MAX_TRAILING_COLUMNS
                && self.amounts(&row).is_some()
                && (row.0.len() <= self.is_refund || row.text(self.is_refund).is_some_and(is_flag))
            {
                return true;
            }
            probed += line.bytes.len();
        }
        false
    }

    /// Lists the rows that may have aid. In an upload, rows with an account amount of zero have none.
    pub fn candidates(
        &self,
        archive: &mut Archive,
        reservation: &mut Reservation,
    ) -> Result<Vec<Candidate>, GatewayError> {
        archive.check_size()?;
        reservation.grow_to(MEMORY_PER_FILE_BYTES)?;
        let hasher = RandomState::new();
        let mut candidates = Vec::new();
        let mut lines = archive.lines()?;
        while let Some(line) = lines.next_line()? {
            let row = Row::of(line.bytes);
            if row.0.len() <= self.account || (self.sign < 0 && row.amount(self.account) == Some(0)) {
                continue;
            }
            reservation
                .grow_to(MEMORY_PER_FILE_BYTES + (candidates.len() + 1) * MEMORY_PER_CANDIDATE_BYTES)?;
            let text = |column: usize| Charset::read(row.0[column]);
            let fee = row.amount(self.total).map(i64::abs);
            candidates.push(Candidate {
                line: line.number,
                setl_id: ids::bill(text(self.setl_id).trim()).into(),
                visit: hasher.hash_one((text(self.mdtrt_id), text(self.psn_no), fee)),
                is_refund: row.text(self.is_refund).is_some_and(book::is_set),
                has_amounts: self.amounts(&row).is_some(),
            });
        }
        Ok(candidates)
    }

    /// Repacks the file with the account amounts of `rows` adjusted by their aid. Every other byte stays as
    /// it is.
    pub fn rewrite(&self, archive: &mut Archive, rows: &[RowAid]) -> Result<Vec<u8>, GatewayError> {
        let mut packer = Packer::new(archive.name())?;
        let mut rows = rows.iter().peekable();
        let mut lines = archive.lines()?;
        while let Some(line) = lines.next_line()? {
            match rows.next_if(|row| row.line == line.number) {
                Some(row) => {
                    packer.write(&self.with_aid(line.bytes, row.aid).ok_or(GatewayError::Unknown)?)?
                }
                None => packer.write(line.bytes)?,
            }
        }
        packer.finish()
    }

    /// A line with its account changed. Returns none if its amounts cannot be read.
    fn with_aid(&self, line: &[u8], aid: i64) -> Option<Vec<u8>> {
        let row = Row::of(line);
        let Amounts { total, account } = self.amounts(&row)?;
        let old = row.0[self.account];
        let line_end = &old[old.trim_ascii_end().len()..];
        let new = [yuan(account + self.sign * total.signum() * aid).as_bytes(), line_end].concat();
        let mut cells = row.0;
        cells[self.account] = &new;
        Some(cells.join(&b'\t'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::archive::{packed, unpacked};
    use crate::budget::{self, MemoryBudget};

    fn archive(text: &[u8]) -> Archive {
        Archive::open(packed(text)).expect("an archive")
    }

    #[test]
    fn a_file_is_told_by_its_rows() {
        let wide = format!("X1\t药品\tT1{}\n", "\t1".repeat(40));
        let narrow = "A00\t霍乱\tA00.0\tnull\tnull\tnull\tnull\tnull\tnull\tnull\t1\n";
        let sent = "结算ID\t就诊ID\t人员\t总额\t基金\t账户\t退费\n\nS1\tM1\tP1\t20\t10\t9.5\t0\r\n";
        let differing = "P1\tM1\tS1\tnull\t000103\t0\t不一致\t20.00\t10.00\t1.00\n";
        for (text, expected) in [
            (wide.as_str(), [false; 2]),
            (narrow, [false; 2]),
            (sent, [true, false]),
            (differing, [false, true]),
        ] {
            let fit = [UPLOAD_COLUMNS, DIFFERENCE_COLUMNS]
                .map(|columns| columns.match_file(&mut archive(text.as_bytes())));
            assert_eq!(fit, expected, "{text}");
        }
    }

    #[test]
    fn only_the_accounts_change() {
        let text = |account: &str, refunded: &str| {
            format!(
                "P\tM\tS1\tnull\t3\t0\t金额不一致\t20\t10\t{account}\r\n\r\nP\tM\tS2\tnull\t3\t1\tnull\t-20\t-10\t{refunded}"
            )
        };
        for charset in [Charset::Utf8, Charset::Gbk] {
            let mut file = archive(&charset.write(text("1", "-1")));
            let rows = [1, 3].map(|line| RowAid { line, aid: 900 });
            let changed = DIFFERENCE_COLUMNS.rewrite(&mut file, &rows).and_then(unpacked);
            assert_eq!(changed, Ok(charset.write(text("10.00", "-10.00"))));
        }
    }

    #[test]
    fn the_rows_of_all_files_share_the_budget() {
        let budget = MemoryBudget::new(1);
        let mut others = budget.reservation();
        others.grow_to((1 << 30) - MEMORY_PER_FILE_BYTES - MEMORY_PER_CANDIDATE_BYTES).expect("it is free");
        let read = |text: &str| {
            let candidates =
                UPLOAD_COLUMNS.candidates(&mut archive(text.as_bytes()), &mut budget.reservation());
            candidates.map(|candidates| candidates[0].setl_id.clone())
        };
        assert_eq!(read("\u{feff}S1\tM\tP\t20\t10\t9\t0\nS2\tM\tP\t20\t10\t0\t0\n"), Ok("S1".into()));
        assert_eq!(read("S1\tM\tP\t20\t10\t9\t0\nS2\tM\tP\t20\t10\t9\t0\n"), Err(budget::exhausted()));
    }
}
