use super::*;
use crate::Silent;
use crate::kinds::{self, PERSON};
use encoding_rs::GB18030;
use rust_xlsxwriter::Workbook;
use spreadsheet::testing::check_table;
use std::fs;

mod guards;

/// A made-up identity number with zeros at its end, and the right check digit.
const ZEROS: &str = "110101190001190000";

fn open(bytes: &[u8], kind: &'static Kind<'static>) -> Result<Table, String> {
    let key = Some(PersonKey::new("made-up-key"));
    let options = TableOptions { key, odd_numbers: OddNumbers::Refuse, more_columns: Vec::new() };
    let path = std::env::temp_dir().join("table");
    Table::of_input(&path, Input::copy_of(bytes)?, kind, options, &Silent)
        .map_err(|error| format!("{error}: {}", error.why.concat()))
}

/// The person and the balance of a row, or its error.
type Row = Result<(String, i64), String>;

fn read(bytes: impl AsRef<[u8]>) -> Result<Vec<Row>, String> {
    let mut rows = open(bytes.as_ref(), &kinds::BALANCES)?.rows().expect("a pass");
    let mut found = Vec::new();
    while rows.advance().expect("a row") {
        found.extend(
            rows.parse(|rows| Ok((rows.person(PERSON)?.to_string(), rows.non_negative_fen("balance")?)))
                .transpose(),
        );
    }
    Ok(found)
}

#[test]
fn a_book_is_the_same_however_it_was_saved() {
    let sample = "姓名,证件类型,证件号码,余额\n测试甲,01,TEST-ID-000X,1234.50\n测试乙,03,TEST-ID-0002,7.00\n";
    let first = read(sample).expect("rows").remove(0);
    assert_eq!(first, Ok(("5477aa43-fad6-86de-8078-92fa4f49a8eb".into(), 123_450)), "the id at the gateway");
    check_table("load", sample, &|bytes| {
        let rows = read(bytes)?.into_iter().collect::<Result<Vec<_>, _>>()?;
        if rows.is_empty() { Err("it has no rows".into()) } else { Ok(format!("{rows:?}")) }
    });
    for same in [
        "certno,balc\ntest-id-000x,1234.5",
        "身份证号,个人账户余额（元）\nTEST-ID-000X,1234.50\n合计,1234.50",
    ] {
        assert_eq!(read(same), Ok(vec![first.clone()]), "{same}");
    }
}

#[test]
fn headings_are_known_in_both_languages() {
    for (kind, headings, names) in [
        (
            &kinds::BINDINGS,
            "Donor CertNo,被授权人证件号,使用人证件类型,共济人姓名,关系 kinship,since,未导入原因 reject reason",
            "donor_certno beneficiary_certno beneficiary_cert_type kinship since reject_reason",
        ),
        (
            &kinds::BINDINGS,
            "共济人,,被共济人,,关系,建立日期\n姓名,身份证号码,姓名,证件号码,,",
            "donor_certno beneficiary_certno kinship since",
        ),
        (
            &kinds::EXPORT,
            "证件号码 certno,*参保状态（1正常 2暂停）,参保状态名称,PSN_CERT_TYPE,险种,险种代码",
            "certno status cert_type insurance",
        ),
    ] {
        let table = open(format!("{headings}\nTEST-1,TEST-2\n").as_bytes(), kind).expect(headings);
        assert_eq!(table.header().columns().map(|column| column.en).collect::<Vec<_>>().join(" "), names);
    }
}

#[test]
fn other_units_are_never_read_as_yuan() {
    for file in [
        "证件号码,余额（万元）\nTEST-1,1.50\n",
        "证件号码,余额(分)\nTEST-1,150\n",
        "余额表,单位：万元\n证件号码,余额\nTEST-1,1.50\n",
        "证件号码,余额\nTEST-1,1.50\n注：金额单位：万元\n",
        "证件号码,余额,单位\nTEST-1,1.50,万元\n",
    ] {
        for bytes in [file.as_bytes(), &GB18030.encode(file).0[..]] {
            assert!(read(bytes).expect_err(file).contains("export them in yuan"), "{file}");
        }
    }
    let rows = read("证件号码,余额,姓名\nTEST-1,1.50,张万元\nTEST-2,1.5万元,\n").expect("rows");
    assert!(rows[0].is_ok() && rows[1].is_err(), "{rows:?}");
}

#[test]
fn a_ruined_number_is_named_and_never_repeated() {
    for number in ["4.1E+17", "4.10102e+17", "110101190001010000", "110101190001011234.00"] {
        let cause =
            read(format!("certno,balance\n{number},1\n")).expect("a row").remove(0).expect_err(number);
        assert!(cause.contains("has rounded") && !cause.contains(number), "{cause}");
    }
    assert!(read(format!("certno,balance\n{ZEROS},1\n")).expect("a row")[0].is_ok());
    let mut sheets = Workbook::new();
    let sheet = sheets.add_worksheet().write_row(0, 0, ["certno", "balance"]).expect("written");
    sheet.write_row(1, 0, [ZEROS.parse::<f64>().expect("a number"), 1.0]).expect("written");
    let rows = read(sheets.save_to_buffer().expect("a workbook")).expect("a row");
    assert!(rows[0].as_ref().is_err_and(|error| error.contains("has rounded")), "{rows:?}");
    let masked = read("certno,balance\n110101********0000,1\n").expect("a row").remove(0);
    assert!(masked.is_err_and(|error| error.contains("whole number") && !error.contains("110101")));
}

#[test]
fn a_row_without_an_end_is_not_read_into_memory() {
    let file = format!("certno,balance\nTEST-1,1\n\"{}", "x".repeat(5 << 20));
    assert!(read(file).expect_err("no end").contains("below line 2 has no end"));
}

#[test]
fn rejected_rows_are_read_again_as_they_were() {
    let text =
        format!("姓名;证件号码;余额;备注;导出时间\n测试甲;{ZEROS};-1.50;=1+1\n\"测\"\"试\";=\"00123\";2\n");
    let mut sheets = Workbook::new();
    let sheet = sheets.add_worksheet().write_row(0, 0, ["证件号码", "余额", "导出时间"]).expect("written");
    sheet.write_row(1, 0, [ZEROS.parse().expect("a number"), 2.5]).expect("written");
    sheet.write_column(2, 0, ["TEST-1", "TEST-2"]).expect("written");
    sheet.merge_range(2, 1, 3, 1, "7.00", &Default::default()).expect("merged");
    let copied = |bytes: &[u8]| {
        let folder = tempfile::tempdir().expect("a folder");
        let copy = folder.path().join("copy");
        let table = open(bytes, &kinds::BALANCES).expect("a table");
        crate::output::write_rejects(&table, Some(&copy), &Silent, |_| Ok(Some("原因".into())))
            .expect("written");
        fs::read_to_string(copy).expect("a copy")
    };
    let expected = format!(
        "\u{feff}\"姓名\",\"证件号码\",\"余额\",\"备注\",\"导出时间\",\"原行号 source line\",\"未导入原因 reject reason\"\r\n\
         \"测试甲\",\"{ZEROS}\t\",\"-1.50\",\"'=1+1\",\"\",\"2\",\"原因\"\r\n\"测\"\"试\",\"00123\t\",\"2\",\"\",\"\",\"3\",\"原因\"\r\n"
    );
    assert_eq!(copied(&GB18030.encode(&text).0), expected);
    assert_eq!(copied(expected.as_bytes()), expected, "the columns of an earlier load are replaced");
    assert_eq!(read(&expected), read(&text));
    let again = read(copied(&sheets.save_to_buffer().expect("a workbook"))).expect("rows");
    assert!(
        again.len() == 3 && again.iter().all(Result::is_err),
        "a rounded number or a merged amount passes: {again:?}"
    );
}

#[test]
fn a_heading_in_gbk_is_never_taken_for_an_unknown_one() {
    let status = |text: &str| {
        let mut rows = open(&GB18030.encode(text).0, &kinds::EXPORT)?.rows().expect("a pass");
        assert!(rows.advance().expect("a row"));
        Ok::<_, String>(rows.text("status").into_owned())
    };
    assert_eq!(status("certno,area,状态\nTEST-1,1,死亡\n").as_deref(), Ok("死亡"));
    let error = status("certno,area,状态\nTEST-1,1,4\n").expect_err("these bytes are UTF-8 too");
    assert!(error.contains("Name it status"), "{error}");
}
