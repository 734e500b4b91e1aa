//! Reads the marks that somebody has made in the sheet 清算 of a statement.

use super::diff::{StatementId, area, expected_area};
use super::words;
use crate::cli_error::CliError;
use crate::files::failed;
use crate::table::Records;
use crate::table::workbook::{is_workbook, pages};
use ledger::{Area, FileNumber, Province};
use node::platform::fault::hex;
use proto::v1::DisputeReason;
use ring::digest::{SHA256, digest};
use std::path::Path;

/// The name of the sheet.
pub const SHEET: &str = "清算";

/// The mark of a clearing line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// The amount is right.
    Confirm,
    /// The line is wrong for this reason.
    Dispute(DisputeReason),
    /// The outstanding amount was paid.
    Pay,
}

impl Mark {
    /// All marks, in the order of the list in the workbook.
    pub const ALL: [Mark; 6] = [
        Mark::Confirm,
        Mark::Dispute(DisputeReason::SumDiffers),
        Mark::Dispute(DisputeReason::SettlementUnknown),
        Mark::Dispute(DisputeReason::CountedTwice),
        Mark::Dispute(DisputeReason::Other),
        Mark::Pay,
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
        }
    }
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
    /// The code of these marks: `7f3a-91c2-55d0-9e1b`. It changes with every mark, amount and
    /// number, but not with the order of the rows.
    pub fn code(&self) -> String {
        let mut lines: Vec<String> = self.lines.iter().map(MarkedLine::content).collect();
        lines.sort_unstable();
        let text = format!("{} {}\n{}", self.month, self.province, lines.join("\n"));
        let digits = hex(digest(&SHA256, text.as_bytes()).as_ref());
        [&digits[..4], &digits[4..8], &digits[8..12], &digits[12..16]].join("-")
    }
}

impl MarkedLine {
    fn content(&self) -> String {
        let MarkedLine { payer, payee, amount, outstanding, mark, number, .. } = self;
        format!("{payer} {payee} {amount} {outstanding} {} {number}", mark.word())
    }
}

/// Reads the marked lines of a workbook, or of its sheet 清算 that was saved as csv.
///
/// # Errors
/// The file cannot be read, has no such sheet, or has an incomplete mark.
pub fn read(path: &Path) -> Result<MarkedLines, CliError> {
    let file = std::fs::read(path).map_err(|why| failed("read", path, &why))?;
    lines(&file).map_err(|why| {
        let next = tr!("correct the file, and try again");
        CliError::usage(tr!("cannot read the marks in {}", path.display())).because(why).next(next)
    })
}

fn lines(file: &[u8]) -> Result<MarkedLines, String> {
    let columns: &[&str] = &["mark", "number", "payer", "payee", "line", "outstanding"];
    let mut records = Records::begin(file, &[columns]).map_err(|why| unmarkable(file, &why))?;
    let (mut lines, mut of) = (Vec::<MarkedLine>::new(), None);
    while records.advance()? {
        let (row, number) = (records.line(), records.written("number")?);
        match (records.cell("mark")?.is_empty(), number.is_empty()) {
            (true, true) => continue,
            (true, false) => {
                return Err(tr!("row {row} has the number {number:?}, but no mark", row, number));
            }
            (false, _) if records.cell("payer")?.is_empty() => {
                return Err(tr!(
                    "row {row} has a mark, but is no clearing line: mark each line by itself",
                    row
                ));
            }
            (false, _) => {}
        }
        let mark = |text: &str| words::meant(text.replace(':', "：").as_bytes(), &Mark::ALL, Mark::word);
        let mut line = MarkedLine {
            row,
            payer: records.read("payer", &expected_area(), area)?,
            payee: records.read("payee", &expected_area(), area)?,
            amount: records.fen("line")?,
            outstanding: records.fen("outstanding")?,
            mark: records.read("mark", &tr!("mark from the list, such as 确认"), mark)?,
            number,
        };
        match line.mark {
            Mark::Dispute(_) if line.number.is_empty() => {
                return Err(tr!("row {row} needs the case number of the dispute", row));
            }
            Mark::Dispute(_) => {
                let number = &line.number;
                line.number = case_number(number).ok_or_else(|| {
                    tr!("row {row}: {number:?} is not a case number. Write it like 豫医保异〔2026〕3号, or with 1 to 24 \
                         letters, digits and hyphens", row, number)
                })?;
            }
            Mark::Pay if line.number.is_empty() => {
                return Err(tr!("row {row} needs the bank's reference of the payment", row));
            }
            _ => {}
        }
        let mut identity = StatementId::default();
        identity.of_row(&records)?;
        if *of.get_or_insert_with(|| identity.clone()) != identity {
            return Err(tr!("row {row} belongs to another statement than the rows above it", row));
        }
        if let Some(same) = lines.iter().find(|other| (other.payer, other.payee) == (line.payer, line.payee))
        {
            return Err(tr!("rows {} and {row} mark the same line", same.row, row));
        }
        lines.push(line);
    }
    let StatementId { month: Some(month), province: Some(province), .. } =
        of.ok_or_else(|| tr!("no row of the sheet {SHEET} has a mark", SHEET))?
    else {
        return Err(tr!("the columns 月份 and 省份 are missing"));
    };
    Ok(MarkedLines { month, province, lines })
}

/// A case number as the ledger keeps it. Keyboards have no `〔〕`, so people type other brackets around the year.
fn case_number(typed: &str) -> Option<String> {
    let official = || {
        let text =
            typed.replace(['[', '(', '【', '﹝', '〖'], "〔").replace([']', ')', '】', '﹞', '〗'], "〕");
        FileNumber::new(&text.replace(' ', "")).filter(|number| !number.as_str().is_ascii())
    };
    FileNumber::new(typed).or_else(official).map(|number| number.as_str().to_owned())
}

/// The reason why a file has no lines to mark.
fn unmarkable(file: &[u8], why: &str) -> String {
    let pages = is_workbook(file).then(|| pages(file));
    match pages {
        Some(Err(why)) => why,
        Some(Ok(pages)) if pages.iter().all(|(name, _)| name != SHEET) => {
            tr!("it has no sheet {SHEET}: a preliminary statement has no lines to mark", SHEET)
        }
        _ => tr!("it is not the sheet {SHEET} with all its columns: {why}", SHEET, why),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::saved::check_table;
    use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet};

    fn marked(file: &[u8]) -> Result<MarkedLines, String> {
        lines(file)
    }

    /// Somebody opened the workbook of the golden statement in LibreOffice, marked three lines, and saved it.
    #[test]
    fn a_workbook_that_somebody_has_marked_is_read() {
        let marked = marked(include_bytes!("golden/gongji-2026-10-32-marked.xlsx")).expect("marks");
        assert_eq!((&*marked.month, marked.province.code()), ("2026-10", 32));
        let area = |code| Area::new(code).expect("an area");
        let line = |row, payer, payee, amount, outstanding, mark, number: &str| {
            let (payer, payee, number) = (area(payer), area(payee), number.to_owned());
            MarkedLine { row, payer, payee, amount, outstanding, mark, number }
        };
        let differs = Mark::Dispute(DisputeReason::SumDiffers);
        assert_eq!(
            marked.lines,
            [
                line(4, 320_500, 410_100, 98_000, 28_000, Mark::Pay, "ICBC-20261103-0012"),
                line(5, 340_100, 320_500, 300, 300, Mark::Confirm, ""),
                line(6, 410_300, 320_500, 4_500, 4_500, differs, "JS-2026-17"),
            ]
        );
    }

    const HEADS: &str = "处理,异议案号或银行流水号,月份,省份,付方统筹区,收方统筹区,清算金额,未付金额\n";
    const ROWS: [&str; 2] = [
        "确认,,2026-10,32,320500,410100,980.00,280.00\n",
        "已付款,ICBC-7,2026-10,32,320500,340100,3.00,3.00\n",
    ];

    #[test]
    fn marks_are_the_same_however_they_were_saved() {
        check_table("statement submit", &format!("{HEADS}{}", ROWS.concat()), &|bytes| {
            let marked = marked(bytes)?;
            let lines = marked.lines.iter().map(MarkedLine::content).collect::<Vec<_>>();
            Ok(format!("{} {lines:?}", marked.code()))
        });
    }

    #[test]
    fn the_code_changes_with_everything_but_the_order_of_rows() {
        let code = |rows: &str| marked(format!("{HEADS}{rows}").as_bytes()).expect("marks").code();
        let [one, other] = ROWS;
        let both = format!("{one}{other}");
        assert_eq!(code(&both).len(), "7f3a-91c2-55d0-9e1b".len());
        assert_eq!(code(&format!("{other}{one}")), code(&both));
        for (old, new) in [
            ("确认", "有异议：其他"),
            ("980", "981"),
            ("ICBC-7", "ICBC-8"),
            ("-10,", "-11,"),
            ("410100", "410300"),
        ] {
            assert_ne!(code(&both.replace(old, new).replace("其他,,", "其他,7,")), code(&both), "{new}");
        }
        assert_ne!(code(one), code(&both));
    }

    #[test]
    fn incomplete_marks_are_refused_with_their_row() {
        let problem = |rows: &str| marked(format!("{HEADS}{rows}").as_bytes()).expect_err(rows);
        let [one, other] = ROWS;
        let foreign = other.replace(",32,", ",41,");
        for (rows, why) in [
            (other.replace("ICBC-7", ""), "row 2 needs the bank's reference of the payment"),
            (one.replace("确认", "有异议：其他"), "row 2 needs the case number of the dispute"),
            (other.replace("已付款", ""), "row 2 has the number \"ICBC-7\", but no mark"),
            (one.replace("确认", ""), "no row of the sheet 清算 has a mark"),
            (format!("{one}{one}"), "rows 2 and 3 mark the same line"),
            (format!("{one}{foreign}"), "row 3 belongs to another statement than the rows above it"),
            (
                "确认,,,,,,48.00,48.00\n".to_owned(),
                "row 2 has a mark, but is no clearing line: mark each line by itself",
            ),
            (
                one.replace("确认", "同意"),
                "line 2, column \"处理\": \"同意\" is not a valid mark from the list, such as 确认",
            ),
        ] {
            assert_eq!(problem(&rows), why);
        }
        assert!(marked(b"PK\x03\x04").expect_err("damaged").contains("damaged"));
    }

    #[test]
    fn a_case_number_is_never_what_a_spreadsheet_made_of_it() {
        let marked_with = |write: &dyn Fn(&mut Worksheet)| {
            let mut book = Workbook::new();
            let sheet = book.add_worksheet().set_name(SHEET).expect("a name");
            sheet.write_row(0, 0, HEADS.trim_end().split(',')).expect("written");
            let row = ["有异议：其他", "", "2026-10", "32", "320500", "410100", "980.00", "280.00"];
            sheet.write_row(1, 0, row).expect("written");
            write(sheet);
            marked(&book.save_to_buffer().expect("a workbook"))
        };
        let day = ExcelDateTime::from_ymd(2026, 12, 3).expect("a day");
        let date = Format::new().set_num_format("m-d");
        for (wrong, shown) in [
            (marked_with(&|sheet| drop(sheet.write_datetime_with_format(1, 1, &day, &date))), "2026-12-03"),
            // The date was put into a cell that was text before.
            (marked_with(&|sheet| drop(sheet.write_number(1, 1, 46_359))), "46359"),
            (
                marked_with(&|sheet| drop(sheet.write_number(1, 1, 202_612_010_000_123_456_f64))),
                "202612010000123000",
            ),
        ] {
            let problem = wrong.expect_err("it cannot be known");
            assert!(problem.starts_with("line 2") && problem.contains(shown), "{problem}");
            assert!(problem.contains("Format the cell as text"), "{problem}");
        }
        let csv =
            marked(format!("{HEADS}有异议：其他,2.02612E+17,2026-10,32,320500,410100,9,9\n").as_bytes());
        assert!(csv.expect_err("shortened").contains("Format the cell as text"));

        let good = marked_with(&|sheet| drop(sheet.write_string(1, 1, "１２－3")));
        assert_eq!(good.expect("a text stays as it is").lines[0].number, "12-3");
    }

    #[test]
    fn an_official_case_number_is_read_with_any_brackets() {
        let number = |typed: &str| {
            let row = format!("{HEADS}有异议：其他,{typed},2026-10,32,320500,410100,9,9\n");
            marked(row.as_bytes()).map(|marked| marked.lines[0].number.clone())
        };
        for year in ["〔2026〕", "[2026]", "【2026】", "（２０２６）", "﹝2026﹞", " [2026] "] {
            assert_eq!(number(&format!("豫医保异{year}3号")).as_deref(), Ok("豫医保异〔2026〕3号"));
        }
        for wrong in ["张三的异议", "豫医保异2026年3号", "JS 17"] {
            assert!(number(wrong).expect_err(wrong).contains("is not a case number. Write it like"));
        }
    }
}
