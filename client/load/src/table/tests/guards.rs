//! Plays every guard against every kind of table, in csv and in xlsx. The rows are made from the declaration
//! alone.

use super::open;
use crate::kinds::{ALL, COMMON_COLUMNS};
use rust_xlsxwriter::{Format, Workbook, Worksheet};
use spreadsheet::Kind;
use spreadsheet::sheet::{Column, ColumnType};

/// A table of one kind. The first row has the headings.
#[derive(Clone)]
struct Sample {
    kind: &'static Kind<'static>,
    columns: Vec<Column>,
    cells: Vec<Vec<String>>,
}

impl Sample {
    /// A row for each of these keys. Of the columns that may stand for a part of the key, it has only the
    /// first.
    fn new(kind: &'static Kind<'static>, keys: &[u32]) -> Sample {
        let is_other_key = |column: &Column| kind.key.iter().any(|names| names[1..].contains(&column.en));
        let columns: Vec<Column> = kind
            .columns
            .iter()
            .chain(&COMMON_COLUMNS[..2])
            .copied()
            .filter(|column| !is_other_key(column))
            .collect();
        let cell = |column: &Column, key: u32| match column.kind {
            _ if column.en == "vali_flag" => "1".to_owned(),
            ColumnType::Document => format!("TEST-{key}"),
            ColumnType::Id => format!("N{key}"),
            ColumnType::Money => "1.50".to_owned(),
            ColumnType::Day => "2026-10-03 09:00:00".to_owned(),
            _ => "01".to_owned(),
        };
        let headings = columns.iter().map(|column| column.en.to_owned()).collect();
        let rows = keys.iter().map(|key| columns.iter().map(|column| cell(column, *key)).collect());
        Sample { kind, cells: [headings].into_iter().chain(rows).collect(), columns }
    }

    fn position(&self, name: &str) -> usize {
        self.cells[0].iter().position(|heading| heading == name).expect("a column")
    }

    fn of_type(&self, kind: ColumnType) -> Vec<Column> {
        self.columns.iter().copied().filter(|column| column.kind == kind).collect()
    }

    fn set(&self, row: usize, name: &str, text: &str) -> Sample {
        let mut sample = self.clone();
        sample.cells[row][self.position(name)] = text.to_owned();
        sample
    }

    /// Puts a column before the others.
    fn with_column(&self, heading: &str, text: &str) -> Sample {
        let mut sample = self.clone();
        sample.cells.iter_mut().for_each(|row| row.insert(0, text.to_owned()));
        sample.cells[0][0] = heading.to_owned();
        sample
    }

    fn with_row(&self, cells: &[&str]) -> Sample {
        let mut sample = self.clone();
        sample.cells.push(cells.iter().map(|cell| (*cell).to_owned()).collect());
        sample
    }

    fn csv(&self) -> Vec<u8> {
        self.cells.iter().map(|row| row.join(",") + "\n").collect::<String>().into_bytes()
    }

    fn xlsx(&self, change: impl FnOnce(&mut Worksheet)) -> Vec<u8> {
        let mut book = Workbook::new();
        change(book.add_worksheet().write_row_matrix(0, 0, &self.cells).expect("written"));
        book.save_to_buffer().expect("a workbook")
    }

    /// What becomes of each row of a file, and the number of totals and notes; or the error for the whole
    /// file.
    fn verdicts_of(&self, file: &[u8]) -> String {
        let table = match open(file, self.kind) {
            Ok(table) => table,
            Err(error) => return format!("refused: {error}"),
        };
        let mut rows = table.rows().expect("a pass");
        let mut verdicts = String::new();
        while rows.advance().expect("a row") {
            verdicts += match rows.parse(|_| Ok(())) {
                Ok(Some(())) => "read ",
                Ok(None) => "skipped ",
                Err(_) => "rejected ",
            };
        }
        format!("{verdicts}+{}", table.remarks())
    }

    /// The verdicts, which must be the same in both formats.
    fn verdicts(&self) -> String {
        let verdicts = self.verdicts_of(&self.csv());
        assert_eq!(verdicts, self.verdicts_of(&self.xlsx(|_| {})), "{:?}", self.cells);
        verdicts
    }

    #[track_caller]
    fn assert_refused(&self, cause: &str) {
        let verdicts = self.verdicts();
        assert!(
            verdicts.starts_with("refused") && verdicts.contains(cause),
            "{:?}: {verdicts}",
            self.cells[0]
        );
    }
}

#[test]
fn every_guard_holds_for_every_kind() {
    for (name, kind) in ALL {
        println!("{name}");
        let two = Sample::new(kind, &[1, 2]);
        assert_eq!(two.verdicts(), "read read +0");
        only_rows_without_a_key_are_totals(&two);
        rows_of_one_key_agree(&Sample::new(kind, &[1, 2, 1]));
        no_merged_amount_is_read(&Sample::new(kind, &[1, 2, 3]));
        unread_columns_hide_nothing(&two);
        no_rounded_id_is_read(&two);
        two.set(2, "exported_at", "2098-01-05 02:00:00").assert_refused("in the future");
        invalid_bytes_are_named(&two);
        endless_rows_are_refused(&two);
    }
}

fn only_rows_without_a_key_are_totals(two: &Sample) {
    for text in ["合计", "违规费用共计3200元", "三合计划生育服务站", "Total", "注：已核对"]
    {
        assert_eq!(two.with_column("备注", text).verdicts(), "read read +0", "{text}");
    }
    let mut without_key = two.with_column("备注", "合计").with_column("姓名", "测试甲");
    without_key.cells[2].truncate(2);
    assert!(without_key.verdicts().ends_with("+0"), "a remark has made a total of a row that lacks its key");
    let numbered = two.with_column("序号", "1");
    assert_eq!(numbered.with_row(&["合计"]).with_row(&["制表人：张三"]).verdicts(), "read read +2");
}

/// The first row and the last one have the same key.
fn rows_of_one_key_agree(three: &Sample) {
    let kind = three.kind;
    for void in [1, 3] {
        let mut expected = ["read"; 3];
        // A command that weighs the rows of a key, and reads the void ones, sees both.
        if !(kind.has_several_rows && kind.reads_void_rows) {
            expected[void - 1] = "skipped";
        }
        assert_eq!(three.set(void, "vali_flag", "0").verdicts(), expected.join(" ") + " +0");
    }
    let is_key =
        |column: &&Column| kind.key.concat().contains(&column.en) || column.en.ends_with("cert_type");
    for column in kind.columns.iter().filter(|column| !is_key(column)) {
        let expected = if kind.has_several_rows { "read read read +0" } else { "rejected read rejected +0" };
        assert_eq!(three.set(3, column.en, "7").verdicts(), expected, "{}", column.en);
    }
    let repeated = match (kind.has_several_rows, three.of_type(ColumnType::Money).is_empty()) {
        (true, _) => "read",
        (false, true) => "skipped",
        (false, false) => "rejected",
    };
    assert_eq!(three.verdicts(), format!("read read {repeated} +0"));
}

fn no_merged_amount_is_read(three: &Sample) {
    for column in three.of_type(ColumnType::Money) {
        let position = three.position(column.en) as u16;
        let file =
            three.xlsx(|sheet| drop(sheet.merge_range(1, position, 2, position, "3.00", &Format::new())));
        assert_eq!(three.verdicts_of(&file), "rejected rejected read +0", "{}", column.en);
    }
}

fn unread_columns_hide_nothing(two: &Sample) {
    for heading in ["姓名", "单位名称", "有效地址", "终止备注", "注册资金（万元）", "gend", "remark"]
    {
        assert_eq!(two.with_column(heading, "已终止").verdicts(), "read read +0", "{heading}");
    }
    for heading in
        ["协议状态", "是否暂停", "解除日期", "有效期至", "bindStatus", "end_date", "del_flag", "审核结果"]
    {
        match two.kind.required {
            [] => assert_eq!(two.with_column(heading, "1").verdicts(), "read read +0"),
            _ => two.with_column(heading, "1").assert_refused(heading),
        }
    }
    for clue in two.of_type(ColumnType::Money).iter().flat_map(|column| column.clues) {
        let heading = format!("上期{clue}甲");
        two.with_column(&heading, "1.00").assert_refused(&heading);
    }
}

fn no_rounded_id_is_read(two: &Sample) {
    let is_former = |column: &Column| column.en == crate::kinds::FORMER_DOCUMENT_COLUMNS.number;
    for column in [two.of_type(ColumnType::Id), two.of_type(ColumnType::Document)].concat() {
        // A former document that cannot be read must hold back the person's other rows, so the update reads
        // it itself.
        if is_former(&column) {
            continue;
        }
        for rounded in ["4.1E+17", "4.10102e+17", "410100270109.0", "110101190001010000"] {
            assert_eq!(
                two.set(2, column.en, rounded).verdicts(),
                "read rejected +0",
                "{} {rounded}",
                column.en
            );
        }
        let file = two.xlsx(|sheet| {
            drop(sheet.write_number(2, two.position(column.en) as u16, 110_101_190_001_190_016_f64))
        });
        assert_eq!(two.verdicts_of(&file), "read rejected +0", "{}", column.en);
    }
    for column in two.of_type(ColumnType::Id) {
        assert_eq!(two.set(2, column.en, "'110101190001010000").verdicts(), "read read +0", "{}", column.en);
    }
}

fn invalid_bytes_are_named(two: &Sample) {
    let file = two.with_column("姓名", "测试甲").csv();
    let last = file.windows(3).rposition(|bytes| bytes == "甲".as_bytes()).expect("a name");
    let verdicts = two.verdicts_of(&[&file[..last + 2], &file[last + 3..]].concat());
    assert!(verdicts.contains("line 3 is not UTF-8"), "{verdicts}");
}

fn endless_rows_are_refused(two: &Sample) {
    let verdicts = two.verdicts_of(&[two.csv(), b"\"".to_vec(), vec![b'x'; 5 << 20]].concat());
    assert!(verdicts.contains("below line 3 has no end"), "{verdicts}");
}
