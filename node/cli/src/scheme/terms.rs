//! Reads the terms of areas from a csv file.

use super::{effective_time, national};
use serde_json::{Value, json};
use spreadsheet::sheet::Column;
use spreadsheet::sheet::ColumnType::{Day, Money, Words};
use spreadsheet::text::parse_day;
use spreadsheet::{Input, Kind, TableReader, yuan};

const TERMS: Kind<'_> = Kind {
    columns: &[
        Column::new("area", Words, &["统筹区", "统筹区代码"]),
        Column::new("from", Day, &["生效日期"]),
        Column::new("floor", Money, &["保留金额", "安全保障基线"]),
        Column::new("here", Words, &["本地使用"]),
        Column::new("elsewhere", Words, &["异地使用"]),
        Column::new("premiums", Words, &["缴纳保费"]),
        Column::new("late", Words, &["次月退回"]),
    ],
    key: &[&["area"]],
    required: &[&["from"], &["floor"], &["here"], &["elsewhere"], &["premiums"], &["late"]],
    ..Kind::PLAIN
};

/// Reads a file as transactions.
pub fn transactions(file: &Input) -> Result<Vec<Value>, String> {
    let mut reader = TableReader::open(file, &TERMS)?;
    let mut transactions = Vec::new();
    while reader.advance()? {
        let area = reader.read(
            "area",
            || tr!("the six digits of a pooling area, such as 320500"),
            |text| node::wire::area_from_proto("area", text).ok().map(|area| area.to_string()),
        )?;
        let from = reader.read("from", || tr!("a day with the year first, such as 2025-03-01"), parse_day)?;
        let floor = reader.fen("floor")?;
        if floor < 0 {
            return Err(reader.cell_error("floor", &tr!("the amount is negative")));
        }
        let flag = |name, default| {
            reader.if_filled(name, |name| reader.flag(name)).map(|flag| flag.unwrap_or(default))
        };
        let terms = json!({
            "floor": yuan::text(floor),
            "pays_here": flag("here", true)?,
            "pays_elsewhere": flag("elsewhere", true)?,
            "pays_premiums": flag("premiums", true)?,
            "returns_late": flag("late", false)?,
        });
        let body = json!({ "area": area, "effective": effective_time(&from), "terms": terms });
        transactions.push(national("set_area_terms", &body));
    }
    if transactions.is_empty() {
        return Err(tr!("it has the headings, but no row below them"));
    }
    Ok(transactions)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::v1;
    use spreadsheet::testing::check_table;

    fn transactions(file: &[u8]) -> Result<Vec<Value>, String> {
        super::transactions(&Input::copy_of(file)?)
    }

    const HEADINGS: &str = "统筹区 area,from,floor,here,elsewhere,premiums,late\n";

    #[test]
    fn each_row_is_a_transaction() {
        let file =
            format!("{HEADINGS}320500,2026-12-01,\"1,000.00\",yes,否 no,,是\n410100,2026-12-01,,,,no,\n");
        let lines = transactions(file.as_bytes()).expect("rows");
        let terms = lines.iter().map(|line| {
            let read: v1::Transaction = crate::json::read(&line.to_string()).expect("well-formed");
            match read.call {
                Some(v1::transaction::Call::SetAreaTerms(set)) => (set.area, set.terms.expect("terms")),
                other => panic!("{other:?}"),
            }
        });
        let expected = |floor: &str, yes: [bool; 4]| v1::AreaTerms {
            floor: floor.into(),
            pays_here: Some(yes[0]),
            pays_elsewhere: Some(yes[1]),
            pays_premiums: Some(yes[2]),
            returns_late: yes[3],
        };
        assert_eq!(
            terms.collect::<Vec<_>>(),
            [
                ("320500".to_owned(), expected("1000.00", [true, false, true, true])),
                ("410100".to_owned(), expected("0.00", [true, true, false, false])),
            ]
        );
    }

    #[test]
    fn dates_and_answers_are_read_as_spreadsheets_save_them() {
        let file = |row: &str| transactions(format!("{HEADINGS}{row}").as_bytes()).expect(row);
        let expected = file("320500,2027-02-03,1000,yes,no,yes,no\n");
        for row in [
            "320500,2027/2/3,\"1,000.00\",Y,N,TRUE,FALSE\n",
            "３２０５００,2027年2月3日,￥1000,是,否,√,×\n",
            "320500\t,2027.2.3,1000元,1,0,,\n",
        ] {
            assert_eq!(file(row), expected, "{row}");
        }
        let headings = "统筹区代码,生效日期,保留金额（元）,本地使用,异地使用,缴纳保费,次月退回\n";
        let chinese = transactions(format!("{headings}320500,2027-02-03,1000,是,否,是,否\n").as_bytes());
        assert_eq!(chinese.expect("a row"), expected);
        assert!(transactions(HEADINGS.as_bytes()).expect_err("nothing").contains("no row below"));
    }

    #[test]
    fn terms_are_the_same_however_they_were_saved() {
        let file = format!(
            "{HEADINGS}320500,2027-02-13,1000.50,yes,no,yes,no\n410100,2027-12-01,200.00,no,yes,no,yes\n"
        );
        check_table("scheme terms", &file, &|bytes| Ok(format!("{:?}", transactions(bytes)?)));
    }

    #[test]
    fn a_wrong_cell_is_named() {
        let error = |row: &str| transactions(format!("{HEADINGS}{row}").as_bytes()).expect_err("wrong");
        assert!(error("990000,2026-12-01,0,,,,").contains("column \"统筹区 area\""));
        assert!(error("320500,2026-2-30,0,,,,").contains("column \"from\""));
        assert!(error("320500,2026-12-01,-1,,,,").contains("the amount is negative"));
        assert!(error("320500,2026-12-01,0,maybe,,,").contains("column \"here\""));
    }
}
