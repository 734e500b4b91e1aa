use super::*;
use crate::reader::tests::open;
use rust_xlsxwriter::{ExcelDateTime, Format, Formula, Worksheet};
use std::io::{self, Cursor};

const HEADINGS: [&str; 3] = ["row", "name", "amount"];

/// A workbook with a table of two rows in the sheet 明细, after a change.
fn workbook_with(change: impl Fn(&mut rust_xlsxwriter::Workbook)) -> Vec<u8> {
    let mut book = rust_xlsxwriter::Workbook::new();
    let sheet = book.add_worksheet().set_name("明细").expect("a name");
    sheet.write_row_matrix(0, 0, [HEADINGS, ["1-0", "甲", "1.50"], ["2-0", "乙", "2"]]).expect("written");
    change(&mut book);
    book.save_to_buffer().expect("a workbook")
}

fn sheet_with(
    change: impl Fn(&mut Worksheet) -> Result<&mut Worksheet, rust_xlsxwriter::XlsxError>,
) -> Vec<u8> {
    workbook_with(|book| _ = book.worksheet_from_index(0).and_then(&change).expect("written"))
}

fn rows(file: &[u8]) -> Result<String, String> {
    let mut reader = open(file)?;
    let mut rows = Vec::new();
    while reader.advance()? {
        rows.push(format!("{} {} {}", reader.id("row")?, reader.cell("name")?, reader.fen("amount")?));
    }
    Ok(rows.join(", "))
}

const ROWS: &str = "1-0 甲 150, 2-0 乙 200";

fn first_sheet_csv(file: &[u8]) -> Result<String, String> {
    let csv = Workbook::open(&Input::copy_of(file)?)?.expect("a workbook").sheet_csv(0)?;
    Ok(io::read_to_string(csv).expect("a text").replace('"', ""))
}

/// A workbook as other programs write it, with this XML for its rows, its shared texts and its settings.
fn handwritten_workbook(rows: &str, texts: &str, settings: &str) -> Vec<u8> {
    let link = |kind: &str, to: &str| {
        format!(
            r#"<Relationships><Relationship Id="{kind}" Type="a/relationships/{kind}" Target="{to}"/></Relationships>"#
        )
    };
    let mut file = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, xml) in [
        ("_rels/.rels", link("officeDocument", "xl/workbook.xml")),
        (
            "xl\\workbook.xml",
            format!(
                r#"<x:workbook><x:sheets><x:sheet name="A" q:id="worksheet"/></x:sheets>{settings}</x:workbook>"#
            ),
        ),
        ("xl/_rels/workbook.xml.rels", format!("\u{feff}{}", link("worksheet", "/xl/worksheets/Sheet.xml"))),
        ("xl/worksheets/sheet.xml", format!("<x:worksheet><x:sheetData>{rows}</x:sheetData></x:worksheet>")),
        ("xl/sharedStrings.xml", format!("<sst uniqueCount=\"99999999999\">{texts}</sst>")),
    ] {
        let stored =
            zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
        file.start_file(name, stored).expect("a part");
        file.write_all(xml.as_bytes()).expect("written");
    }
    file.finish().expect("an archive").into_inner()
}

#[test]
fn numbers_and_dates_are_marked() {
    let day = ExcelDateTime::from_ymd(2026, 12, 3).expect("a day");
    let file = sheet_with(|sheet| {
        sheet.write_string(4, 0, "12-3\nx")?;
        sheet.write_datetime_with_format(4, 1, &day, &Format::new().set_num_format("m-d"))?;
        sheet.write_number(4, 2, 0.1 + 0.2)?.write_number(4, 3, 202_612_010_000_123_456_f64)?;
        sheet.write_number_with_format(4, 4, 17, &Format::new().set_num_format("00000"))
    });
    let text = first_sheet_csv(&file).expect("a page");
    assert!(
        text.ends_with("\n\n12-3 x,\u{2}2026-12-03,\u{1}0.3,\u{1}202612010000123000,\u{1}00017\n"),
        "{text}"
    );
}

#[test]
fn formats_say_what_a_number_is() {
    for (shown, codes) in [
        (
            NumberFormat::Plain,
            &["General", "#,##0.00_ ;[Red]-#,##0.00_ ", "0.00\"days\"", "0.00E+00", "[$RMB] 0.00", "@"][..],
        ),
        (NumberFormat::Plain, &["0!.0,\"万元\"", "0\\.0000\"万\"", "0.00,,\"百万\"", "0.00\"元\""]),
        (NumberFormat::Unit("万"), &["0.00\"万元\"", "#,##0.00\\万"]),
    ] {
        codes.iter().for_each(|code| assert_eq!(NumberFormat::from_code(code), shown, "{code}"));
    }
    let large = Format::new().set_num_format("0.00\"万元\"");
    let error =
        rows(&sheet_with(|sheet| sheet.write_number_with_format(1, 2, 0.2, &large))).expect_err("no yuan");
    assert!(error.starts_with("line 2, column \"amount\": write an amount"), "{error}");
    let error = rows(&sheet_with(|sheet| sheet.set_name("明细（万元）"))).expect_err("no yuan");
    assert!(error.contains("are in 万元"), "{error}");
}

#[test]
fn the_xml_of_other_programs_is_read() {
    let texts = "<si><t/></si><si><r><rPr><b/></rPr><t>A&amp;</t></r><r><t>&#66;_x000D_C</t></r><rPh><t>x</t></rPh></si>";
    let rows = r#"<x:row/><x:row><x:c t="s"><x:v>1</x:v></x:c><x:c/><x:c t="b"><x:v>1</x:v></x:c></x:row>
        <x:row r="4"><x:c r="B4" t="d"><x:v>2026-10-03T00:00:00</x:v></x:c><x:c t="str"><x:f>A1</x:f><x:v/></x:c>
        <x:c t="inlineStr"><x:is><x:t><![CDATA[<1>]]></x:t></x:is></x:c></x:row>"#;
    assert_eq!(
        first_sheet_csv(&handwritten_workbook(rows, texts, "")).as_deref(),
        Ok("\nA&B C,,true\n\n,\u{2}2026-10-03,,<1>\n")
    );
    for wrong in
        [r#"<row><c t="s"><v>2</v></c></row>"#, r#"<c r="A2"><v>1</v></c><c r="A1"><v>1</v></c>"#, "<row><c>"]
    {
        assert_eq!(first_sheet_csv(&handwritten_workbook(wrong, texts, "")), Err(damaged()));
    }
    let mut file = handwritten_workbook("<row><c><v>98.60</v></c></row>", "", "");
    let amount = file.windows(5).position(|bytes| bytes == b"98.60").expect("it is not compressed");
    file[amount] = b'1';
    assert_eq!(first_sheet_csv(&file), Err(damaged()), "a changed byte is noticed");
}

#[test]
fn a_formula_without_its_result_is_named() {
    let sum = |row, column, result: &str| {
        sheet_with(|sheet| sheet.write_formula(row, column, Formula::new("=1+1").set_result(result)))
    };
    let error = rows(&sum(2, 2, "0")).expect_err("the spreadsheet shows 2");
    assert!(error.starts_with("line 3, column \"amount\": it has a formula without a result"), "{error}");
    assert_eq!(rows(&sum(2, 2, "2")).as_deref(), Ok(ROWS));
    let total = sheet_with(|sheet| sheet.write_string(3, 0, "合  计")?.write_formula(3, 2, "=SUM(C2:C3)"));
    assert_eq!(rows(&total).as_deref(), Ok(ROWS), "nobody needs the total");
    let formulas = "<row><c><f>1-1</f><v>0</v></c><c><f>1+1</f></c></row>";
    assert_eq!(
        first_sheet_csv(&handwritten_workbook(formulas, "", "<calcPr/>")),
        Ok(format!("{NUMBER_MARKER}0,{UNCALCULATED}\n"))
    );
}

#[test]
fn what_stands_beside_the_table_is_no_part_of_it() {
    let stray = sheet_with(|sheet| {
        sheet.write(1_048_575, 16_383, 1)?.write(1, 5, "已核对")?.write(9, 4, 7)?.set_row_hidden(2)
    });
    assert_eq!(rows(&stray).as_deref(), Ok(ROWS));
    let with_copy = |book: &mut rust_xlsxwriter::Workbook| {
        let copy = book.add_worksheet().set_name("旧").expect("a name").set_hidden(true);
        copy.write_row_matrix(0, 0, [HEADINGS, ["9-0", "丙", "9"]]).expect("written");
    };
    assert_eq!(rows(&workbook_with(with_copy)).as_deref(), Ok(ROWS));
    let misspelled = workbook_with(|book| {
        with_copy(book);
        book.worksheet_from_index(0).and_then(|sheet| sheet.write(0, 2, "amonut")).expect("written");
    });
    let cause = "line 1 has no column amount; the sheet \"旧\" has all columns, but is hidden";
    assert_eq!(rows(&misspelled), Err(cause.into()));
}

#[test]
fn a_list_on_two_sheets_is_refused_with_both_names() {
    let with_sheet = |cells: &[&[&str]]| {
        rows(&workbook_with(|book| {
            let sheet = book.add_worksheet().set_name("续").expect("a name");
            sheet.write_row_matrix(0, 0, cells.iter().map(|row| row.iter().copied())).expect("written");
        }))
    };
    let row: &[&str] = &["3-0", "丙", "9"];
    for second in [&[&HEADINGS, row][..], &[row], &[&["第 2 页"], &[], &["3-0", "丙", ""], row]] {
        let error = with_sheet(second).expect_err("half of the list");
        assert!(["\"明细\"", "\"续\"", "all rows"].iter().all(|part| error.contains(part)), "{error}");
    }
    for other in [&[&["payment", "payer", "fee"][..], row][..], &[&["人数", "2"], &["2026-10-03"]], &[]] {
        assert_eq!(with_sheet(other).as_deref(), Ok(ROWS), "{other:?}");
    }
}

#[test]
fn merged_cells_repeat_a_text_but_no_amount() {
    let plain = Format::new();
    let name =
        sheet_with(|sheet| sheet.merge_range(1, 1, 2, 1, "甲", &plain)?.write(2, 1, "nobody sees this"));
    assert_eq!(rows(&name).as_deref(), Ok("1-0 甲 150, 2-0 甲 200"));
    let error =
        rows(&sheet_with(|sheet| sheet.merge_range(1, 2, 2, 2, "3.50", &plain))).expect_err("once or twice");
    assert!(error.starts_with("line 2, column \"amount\": several rows share"), "{error}");
    let two_rows = sheet_with(|sheet| {
        sheet.merge_range(0, 0, 1, 0, "row", &plain)?.merge_range(0, 1, 0, 2, "其中", &plain)?;
        sheet.write_row(1, 1, ["name", "amount"])
    });
    assert_eq!(rows(&two_rows).as_deref(), Ok("2-0 乙 200"));
}

/// The samples are one table that LibreOffice 7.4 has saved in each format, the csv in GBK.
#[test]
fn each_format_is_read_as_an_office_writes_it() {
    let sample = |format| std::fs::read(format!("{}/samples/table.{format}", env!("CARGO_MANIFEST_DIR")));
    let mut files = Vec::from(["csv", "ods", "xls", "xlsx"].map(|format| sample(format).expect(format)));
    // Excel and WPS keep their theme in an xls file as a zip archive.
    let mut with_theme = [files[2].clone(), sheet_with(|sheet| Ok(sheet))].concat();
    with_theme.resize(with_theme.len().next_multiple_of(512), 0);
    files.push(with_theme);

    for file in files {
        let mut reader = open(file).expect("headings");
        let mut rows = Vec::new();
        while reader.advance().expect("a row") {
            let day = reader.read("day", String::new, crate::text::parse_day).expect("a day");
            let (name, fen) =
                (reader.cell("name").expect("a name"), reader.fen("amount").expect("an amount"));
            rows.push(format!("{} {name} {fen} {day}", reader.id("row").expect("an id")));
        }
        assert_eq!(rows, ["1-0 状态 100860 2026-10-03", "2-0 死亡 -50 2026-10-04"]);
    }
}

/// LibreOffice 7.4 has saved the samples, except `formula.xls`, which the library xlwt has written without a
/// result.
#[test]
fn what_another_format_than_xlsx_does_not_show_is_refused() {
    for (names, cause) in [
        (&["zeros.xls", "zeros.ods", "unit.xls", "unit.ods"][..], "has a number format"),
        (&["merged.ods"], "it has merged cells"),
        (&["formula.xls"], "line 2, column \"amount\": it has a formula without a result"),
        (&["full.xls"], "a sheet fills all 65536 rows"),
    ] {
        for name in names {
            let file = std::fs::read(format!("{}/samples/{name}", env!("CARGO_MANIFEST_DIR"))).expect(name);
            let error = rows(&file).expect_err(name);
            assert!(error.contains(cause), "{name}: {error}");
        }
    }
}

#[test]
fn a_small_file_is_refused_before_it_expands() {
    let ods = |rows: &str| {
        let mut file = zip::ZipWriter::new(Cursor::new(Vec::new()));
        file.start_file("content.xml", zip::write::SimpleFileOptions::default()).expect("a part");
        write!(file, "<table:table>{rows}</table:table>").expect("written");
        file.finish().expect("an archive").into_inner()
    };
    let row = |times: u32, cells: &str| {
        format!(r#"<table:table-row table:number-rows-repeated="{times}">{cells}</table:table-row>"#)
    };
    let cell = |text: &str| {
        format!(r#"<table:table-cell office:value-type="string"><text:p>{text}</text:p></table:table-cell>"#)
    };
    let gap = r#"<table:table-cell table:number-columns-repeated="90"/>"#;
    let shared = |bytes| format!("<si><t>{}</t></si>", "x".repeat(bytes));
    let copies = format!("<row>{}</row>", r#"<c t="s"><v>0</v></c>"#.repeat(1_000));
    for (file, cause) in [
        (ods(&(row(1_000_000, gap) + &row(1, &(gap.to_owned() + &cell("x"))))), "delete stray cells"),
        (ods(&row(1_000_000, &cell(&"x".repeat(2_000)))), "too large"),
        (handwritten_workbook(&copies, &shared(2 << 20), ""), "more than 1 MiB"),
        (handwritten_workbook(&copies, &shared(30_000), ""), "too large"),
    ] {
        let error = rows(&file).expect_err(cause);
        assert!(error.contains(cause), "{error}");
    }
}
