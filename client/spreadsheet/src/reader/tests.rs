use super::*;
use crate::sheet::ColumnType::{Day, Id, Money, Words};
use crate::sheet::column;

use encoding_rs::GBK;

pub(crate) const PAYMENTS: Kind<'_> = Kind {
    columns: &[
        Column::new("row", Id, &["行号"]),
        Column::new("amount", Money, &["金额"]),
        Column::new("name", Words, &["名称"]),
        Column::new("day", Day, &["日期"]),
    ],
    key: &[&["row"]],
    required: &[&["amount"]],
    ..Kind::PLAIN
};

pub(crate) fn open(file: impl AsRef<[u8]>) -> Result<TableReader, String> {
    TableReader::open(&Input::copy_of(file.as_ref())?, &PAYMENTS)
}

#[test]
fn fuzz_csv() {
    let page = "\u{feff}金额 Amount,行号 row,说明 Words\r\n\"1,234.50\",1,\"a \"\"b\"\"\"\r\n-7.00,2,\r\n";
    let words: &[&[u8]] = &[b"\"", b",", b"\r\n", b"\xef\xbb\xbf", b"-", b"99999999999999999999999999999999"];
    let samples = [page, "Row,Amount,Words\n3,0.10,x\n"];
    let columns = [
        column("", "amount", ColumnType::Money, 8),
        column("", "row", ColumnType::Count, 8),
        column("", "words", ColumnType::Words, 8),
    ];
    let read = |bytes: &[u8]| {
        let mut reader = open(bytes)?;
        while reader.next_cells(&columns)?.is_some() {}
        Ok(())
    };
    let format = fuzz::Format {
        name: "csv",
        test: "--lib fuzz_csv",
        samples: samples.map(|sample| sample.as_bytes().to_vec()).into(),
        dictionary: words,
        fix_checksums: None,
        inputs: 10_000,
        memory_per_byte: 0,
    };
    fuzz::run(&format, |bytes| match read(bytes) {
        Ok(()) => fuzz::Decoded::Canonical(bytes.to_vec()),
        Err(error) => fuzz::Decoded::Refused(error),
    });
}

fn rows(file: impl AsRef<[u8]>) -> Result<Vec<(String, i128)>, String> {
    let mut reader = open(file)?;
    let mut rows = Vec::new();
    while reader.advance()? {
        rows.push((reader.id("row")?.into_owned(), reader.fen("amount")?));
    }
    Ok(rows)
}

#[test]
fn columns_are_found_by_their_english_in_any_order() {
    let file = "\u{feff}金额 Amount,行号 row\r\n\r\n,\r\n\"1,234.5\",\"10-1-0\t\"\r\n7";
    let mut reader = open(file).expect("headings");
    assert!(reader.has("row") && reader.has("amount") && !reader.has("use"));
    assert!(reader.advance().expect("a row"));
    assert_eq!(reader.cell("row"), Ok("10-1-0"));
    assert_eq!(reader.fen("amount"), Ok(123_450));
    assert_eq!(reader.line(), 4, "the line as an editor counts it");
    assert!(reader.advance().expect("a short row"));
    assert_eq!(reader.filled("row").unwrap_err(), "line 5, column \"行号 row\": the cell is empty");
    assert!(!reader.advance().expect("the end"));
}

#[test]
fn a_table_is_read_however_it_was_saved() {
    let table = "某某医院,,\n制表人：张三,,\n行号 row,名称 name,金额 amount\n1-0,药费,\"1,008.60\"\n合计,,\"1,008.60\"\n";
    let expected = Ok(vec![("1-0".to_owned(), 100_860)]);
    assert_eq!(rows(table), expected);
    assert_eq!(rows(GBK.encode(table).0), expected);
    let yuan = "row,金额\n1-0,98.60元\n";
    assert_eq!(rows(GBK.encode(yuan).0), rows(yuan));
    let tabs =
        table.replace(",\"", "\t\"").replace(",,", "\t\t").replace("row,名称 name,", "row\t名称 name\t");
    let tabs = tabs.replace("1-0,", "1-0\t");
    assert_eq!(rows(&tabs), expected, "{tabs}");
    assert_eq!(rows(tabs.replace('\t', ";")), expected);
    let utf16: Vec<u8> = format!("\u{feff}{tabs}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(rows(utf16), expected);
}

#[test]
fn ids_lose_what_protected_them_and_totals_are_passed_over() {
    assert_eq!(rows("row,amount\n1-0,\n"), Ok(vec![("1-0".to_owned(), 0)]), "an empty amount is zero");
    for id in ["\"10-1\t\"", "=\"10-1\"", "\"=\"\"10-1\"\"\"", "'10-1", " 10-1 "] {
        let file = format!("row,amount\n{id},(8.60)\n,\n,合计 total\n小计,1\nTotal,1\n");
        assert_eq!(rows(file), Ok(vec![("10-1".to_owned(), -860)]), "{id}");
    }
}

#[test]
fn what_cannot_be_read_is_named_with_its_place() {
    let error = |file: &str| rows(file).expect_err(file);
    let amount = "line 2, column \"amount\": write an amount in yuan, such as 1234.50";
    for (file, cause) in [
        ("row,amount\n1-0,\"98,60\"\n", amount),
        ("row,amount\n1-0,98,60\n", "line 2 has more cells than headings: is a comma in an amount?"),
        ("row,amount,note\n1-0,1,234.50,\n", "line 2 has more cells than headings: is a comma in an amount?"),
        (
            "row,amount,fee\n1-0,1,2\nrow,fee,amount\n2-0,3,4\n",
            "line 3 has other headings than the table above it: give each table its own file",
        ),
        ("row,amount\n1-0\n", "line 2 ends before column \"amount\""),
        ("title\nrow,amonut\n1-0,1\n", "line 2 has no column amount"),
        (
            "row,amount,Amount\n1-0,1,2\n",
            "there are two columns for the same thing: \"amount\" and \"Amount\"",
        ),
        ("a,b\n1-0,1\n", "no line has the columns row, amount"),
    ] {
        assert_eq!(error(file), cause);
    }
    let chinese = program::i18n::in_chinese(|| error("行号,金\n1-0,1\n"));
    assert!(chinese.contains("缺少 金额（amount）"), "{chinese}");
    assert!(error("PK\u{3}\u{4}…").contains("damaged"));
    assert!(error("\r\n<html><table><tr><td>row").contains("web page"));
}

#[test]
fn no_row_vanishes() {
    let expected = Ok(vec![("1-0".to_owned(), 100), ("2-0".to_owned(), 200)]);
    let table = "row,amount,note\n1-0,1,\"two\nlines\"\n2-0,2,x\n";
    assert_eq!(rows(table), expected);
    assert_eq!(rows(table.replace('\n', "\r")), expected, "line ends of an old Mac");
    assert_eq!(rows(table.replace("2-0,", "row,amount,note\n2-0,")), expected, "headings on every page");
    assert_eq!(rows("x,ｒｏｗ,amount\n,１－０,１．００\n,2—0,￥2\n"), expected, "full-width forms");
    assert_eq!(rows("row,amount\n1-0,1,\n2-0,2,\n"), expected, "a comma at the end of each row");
    let lost = "line 2 has a quotation mark without its end: the lines below it would be lost";
    let open = "row,amount,note\n1-0,1,\"x\n2-0,2,y\n3-0,3,z\n";
    assert_eq!(rows(open).unwrap_err(), lost);
    assert_eq!(rows(open.replace("z", "\"z")).unwrap_err(), lost);
}

#[test]
fn blank_lines_are_counted() {
    for last in ["2-0,x", "2-0,x\n", "2-0,x,\"two\nlines\"\n\n"] {
        let error = rows(format!("row,amount,note\n1-0,1\n\n\n{last}")).expect_err(last);
        assert!(error.starts_with("line 5,"), "{error}");
    }
}

#[test]
fn a_report_is_read_with_its_two_rows_of_headings_and_its_notes() {
    let expected = Ok(vec![("1-0".to_owned(), 100)]);
    for report in [
        "行号,其中,\n,金额,笔数\n1-0,1,1\n行号,其中,\n,金额,笔数\n",
        "行号,金额,患者,\n,,姓名,科室\n1-0,1,甲,内科\n",
        "单位：万州区医院,\n行号,金额（元）\n1-0,1\n合　 计,1\n制表人：,张三,日期：,2026-10-03\n",
        "行号,金额\n1-0,1\n某某市医疗保障局\n2026年10月3日\n已选择 1 行。\n",
        "行号,金额,名称,备注\n1-0,1,三合计划生育服务站,\"共计,\n1,200元,单位：万元\"\n",
        "行号,金额,预算（万元）\n1-0,1,5\n注：1、超过5万元的另行审批\n2、退费为负数\n审核人（签字）：,\n",
    ] {
        assert_eq!(rows(report), expected, "{report}");
    }
    for unclear in ["行号,金额\n1-0,1\n注：补录,药费,3\n", "行号,金额\n注：补录,3元,x\n"] {
        assert!(rows(unclear).is_err(), "{unclear}");
    }
    let below = rows("行号,金额\n注：以下为补录\n2-0,2\n");
    assert_eq!(below, Ok(vec![("2-0".to_owned(), 200)]), "a note ends no table");
}

#[test]
fn another_unit_is_never_read_as_yuan() {
    for (file, line) in [
        ("额度条件表,单位：万元\nrow,amount\n1-0,0.2\n", 1),
        ("2026-10 万 元\nrow,amount\n1-0,0.2\n", 1),
        ("行号,金额（万元）\n1-0,0.2\n", 1),
        ("row,amount (10k)\n1-0,0.2\n", 1),
        ("行号,其中（千元）\n,金额\n1-0,0.2\n", 1),
        ("row,amount,单位:万\n1-0,0.2\n", 1),
        ("row,amount\n,万元\n1-0,0.2\n", 2),
        ("row,amount\n,（万元）\n1-0,0.2\n", 2),
        ("row,amount\n1-0,0.2\n注：金额以万元计\n", 3),
    ] {
        let error = rows(file).expect_err(file);
        assert!(error.starts_with(&format!("line {line}: its amounts are in")), "{file}: {error}");
    }
    let bounds = rows("万元以上大额结算\nrow,amount\n1-0,0.2\n注：超过万元的须复核\n");
    assert_eq!(bounds, Ok(vec![("1-0".to_owned(), 20)]), "a bound is no unit");
}

#[test]
fn the_output_of_a_database_client_is_read() {
    let output = "row,amount\n---,------\n1-0,.5\n2-0,-.25\n\n(2 rows affected)\n";
    assert_eq!(rows(output), Ok(vec![("1-0".to_owned(), 50), ("2-0".to_owned(), -25)]));
}

#[test]
fn a_row_in_another_encoding_than_those_above_it_is_refused() {
    let first = format!("row,amount,name\n{}", "1-0,1,甲\n".repeat(10_000));
    let error = rows([first.as_bytes(), &GBK.encode("2-0,1,死亡\n").0].concat()).expect_err("two encodings");
    assert!(error.starts_with("line 10002 is not UTF-8"), "{error}");
}
