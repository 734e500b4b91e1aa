use super::*;
use rust_xlsxwriter::{ExcelDateTime, Format, Workbook, Worksheet};
use spreadsheet::testing::check_table;

fn marked(file: &[u8]) -> Result<MarkedLines, String> {
    read_lines(&Input::copy_of(file)?)
}

/// Somebody opened the workbook of the golden statement in LibreOffice, marked three lines, and saved it.
#[test]
fn a_workbook_that_somebody_has_marked_is_read() {
    let marked = marked(include_bytes!("../golden/gongji-2026-10-32-marked.xlsx")).expect("marks");
    assert_eq!((&*marked.month, marked.province.code()), ("2026-10", 32));
    let area = |code| Area::new(code).expect("an area");
    let line = |row, payer, payee, amount, outstanding, mark, number: &str| {
        let payer = area(payer);
        let payee = area(payee);
        let number = number.to_owned();
        let paid = if mark == Mark::Pay { outstanding } else { 0 };
        MarkedLine { row, payer, payee, amount, outstanding, mark, paid, number }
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

const HEADINGS: &str = "处理,异议案号或银行流水号,月份,省份,付方统筹区,收方统筹区,清算金额,未付金额\n";
const ROWS: [&str; 2] =
    ["确认,,2026-10,32,320500,410100,980.00,280.00\n", "已付款,ICBC-7,2026-10,32,320500,340100,3.00,3.00\n"];

#[test]
fn marks_are_the_same_however_they_were_saved() {
    check_table("statement submit", &format!("{HEADINGS}{}", ROWS.concat()), &|bytes| {
        let marked = marked(bytes)?;
        let lines = marked.lines.iter().map(MarkedLine::content).collect::<Vec<_>>();
        Ok(format!("{} {lines:?}", marked.code()))
    });
}

#[test]
fn the_code_changes_with_everything_but_the_order_of_rows() {
    let code = |rows: &str| marked(format!("{HEADINGS}{rows}").as_bytes()).expect("marks").code();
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
    let error = |rows: &str| marked(format!("{HEADINGS}{rows}").as_bytes()).expect_err(rows);
    let [one, other] = ROWS;
    let foreign = other.replace(",32,", ",41,");
    for (rows, cause) in [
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
        (one.replace("确认", "同意"), "line 2, column \"处理\": write a mark from the list, such as 确认"),
    ] {
        assert_eq!(error(&rows), cause);
    }
    assert!(marked(b"PK\x03\x04").expect_err("damaged").contains("damaged"));
}

#[test]
fn a_case_number_is_never_what_a_spreadsheet_made_of_it() {
    let marked_with = |write: &dyn Fn(&mut Worksheet)| {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet().set_name(LINES_SHEET).expect("a name");
        sheet.write_row(0, 0, HEADINGS.trim_end().split(',')).expect("written");
        let row = ["有异议：其他", "", "2026-10", "32", "320500", "410100", "980.00", "280.00"];
        sheet.write_row(1, 0, row).expect("written");
        write(sheet);
        marked(&book.save_to_buffer().expect("a workbook"))
    };
    let day = ExcelDateTime::from_ymd(2026, 12, 3).expect("a day");
    let date = Format::new().set_num_format("m-d");
    for wrong in [
        marked_with(&|sheet| drop(sheet.write_datetime_with_format(1, 1, &day, &date))),
        // The date was put into a cell that was text before.
        marked_with(&|sheet| drop(sheet.write_number(1, 1, 46_359))),
        marked_with(&|sheet| drop(sheet.write_number(1, 1, 202_612_010_000_123_456_f64))),
    ] {
        let error = wrong.expect_err("it cannot be known");
        assert!(error.starts_with("line 2") && error.ends_with("as text"), "{error}");
    }
    let csv = marked(format!("{HEADINGS}有异议：其他,2.02612E+17,2026-10,32,320500,410100,9,9\n").as_bytes());
    assert!(csv.expect_err("shortened").ends_with("as text"));

    let good = marked_with(&|sheet| drop(sheet.write_string(1, 1, "１２－3")));
    assert_eq!(good.expect("a text stays as it is").lines[0].number, "12-3");
}

#[test]
fn an_official_case_number_is_read_with_any_brackets() {
    let number = |typed: &str| {
        let row = format!("{HEADINGS}有异议：其他,{typed},2026-10,32,320500,410100,9,9\n");
        marked(row.as_bytes()).map(|marked| marked.lines[0].number.clone())
    };
    for year in ["〔2026〕", "[2026]", "【2026】", "（２０２６）", "﹝2026﹞", " [2026] "] {
        assert_eq!(number(&format!("豫医保异{year}3号")).as_deref(), Ok("豫医保异〔2026〕3号"));
    }
    for wrong in ["张三的异议", "豫医保异2026年3号", "JS 17"] {
        assert!(number(wrong).expect_err(wrong).contains("is not a case number. Write it like"));
    }
}

/// A workbook with the sheets 清算 and 付款单. Cells lie between commas.
fn both_sheets(
    lines: &[&str],
    orders: &[&str],
    change: impl Fn(&mut Worksheet),
) -> Result<Vec<String>, String> {
    let headings =
        "处理,异议案号或银行流水号,部分付款金额,方向,付方统筹区,收方统筹区,清算金额,未付金额,确认情况,异议";
    let order = "处理,银行流水号,方向,对方省份代码,清算金额,付给收方,归还预付金";
    let mut book = Workbook::new();
    for (name, headings, rows) in [(LINES_SHEET, headings, lines), (ORDER_SHEET, order, orders)] {
        let sheet = book.add_worksheet().set_name(name).expect("a name");
        sheet.write_row(0, 0, format!("{headings},月份,省份").split(',')).expect("written");
        for (number, row) in (1..).zip(rows) {
            sheet.write_row(number, 0, format!("{row},2026-10,32").split(',')).expect("written");
        }
    }
    change(book.worksheet_from_index(0).expect("a sheet"));
    let marked = marked(&book.save_to_buffer().expect("a workbook"))?;
    let describe =
        |line: &MarkedLine| format!("{} {} {} {}", line.payee, line.mark.word(), line.paid, line.number);
    Ok(marked.lines.iter().map(describe).collect())
}

const LINES: [&str; 4] = [
    ",,,应付,320500,410100,650,600,双方已确认,",
    ",,,应付,320500,410300,300,300,收方已确认,1",
    ",,,应付,320500,410400,50,50,未确认,",
    ",,,应付,320500,340100,7,7,双方已确认,",
];

#[test]
fn one_mark_stands_for_the_lines_of_a_province() {
    let read = |lines: &[&str], order: &str| both_sheets(lines, &[order, ",,应付,34,7,7,0"], |_| {});
    let confirm = "确认,,应付,41,1000,250,350";
    let pay = "已付款,GH-7,应付,41,1000,250,350";
    assert_eq!(
        read(&LINES, confirm).expect("marks"),
        ["410100 确认 0 ", "410400 确认 0 "],
        "not the disputed line"
    );
    assert_eq!(read(&LINES, pay).expect("marks"), ["410100 已付款 60000 GH-7"], "what both have confirmed");
    let disputed = ["有异议：其他,Y-1,,应付,320500,410100,650,600,双方已确认,", LINES[1], LINES[2]];
    assert_eq!(read(&disputed, confirm).expect("marks"), ["410100 有异议：其他 0 Y-1", "410400 确认 0 "]);
    for (lines, order, cause) in [
        (&disputed[..], pay, "row 2 has a mark of its own, and is paid by row 2 of the sheet 付款单"),
        (&LINES[1..], confirm, "row 2 has 1,000.00, and its lines in the sheet 清算 have 350.00"),
        (
            &LINES[..],
            "已付款,GH-7,应付,41,1000,250,0",
            "row 2 has 250.00, and its lines in the sheet 清算 have 600.00",
        ),
        (&LINES[..], "已付款,GH-7,应收,41,0,,", "row 2 has nothing to pay"),
        (&LINES[..], "有异议：其他,Y-1,应付,41,1000,250,350", "row 2 can only be marked 确认 or 已付款"),
        (&LINES[..], "确认,,应付合计,,1000,250,350", "row 2 has a mark, but is a total"),
    ] {
        let error = read(lines, order).expect_err(cause);
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn a_part_payment_has_its_amount() {
    let read = |mark: &str| both_sheets(&[&LINES[0].replacen(",,", mark, 1)], &[], |_| {});
    assert_eq!(read("部分付款,GH-7,￥500").expect("a mark"), ["410100 部分付款 50000 GH-7"]);
    for wrong in ["部分付款,GH-7,", "部分付款,GH-7,600.01", "部分付款,GH-7,-1"] {
        assert!(read(wrong).expect_err(wrong).ends_with("from 0.01 to 600.00"), "{wrong}");
    }
    for wrong in ["已付款,GH-7,500", "确认,,500", ",,500"] {
        assert!(read(wrong).expect_err(wrong).ends_with("but not the mark 部分付款"), "{wrong}");
    }
    let code = |part: &str| {
        let file = format!("部分付款金额,{HEADINGS}{part},{}", ROWS[1].replace("已付款", "部分付款"));
        marked(file.as_bytes()).expect("a mark").code()
    };
    assert_ne!(code("1"), code("2"));
}

#[test]
fn a_mark_in_merged_cells_counts_for_each_of_their_rows() {
    let merge =
        |sheet: &mut Worksheet| _ = sheet.merge_range(1, 0, 3, 0, "确认", &Format::new()).expect("merged");
    assert_eq!(
        both_sheets(&LINES, &[], merge).expect("marks"),
        ["410100 确认 0 ", "410300 确认 0 ", "410400 确认 0 "]
    );
}
