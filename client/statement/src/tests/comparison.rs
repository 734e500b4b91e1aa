//! Tests of comparing two statements.

use super::*;
use crate::diff::{ColumnDifference, Diff, RowSum};
use spreadsheet::testing::check_table;

/// The statements of Jiangsu and Henan.
fn two_statements() -> (tempfile::TempDir, tempfile::TempDir) {
    let (stage, _, ours) = jiangsu();
    let theirs = tempfile::tempdir().expect("a folder");
    build(&stage.state, 41, theirs.path());
    (ours, theirs)
}

/// The same page of both.
fn pages(ours: &tempfile::TempDir, theirs: &tempfile::TempDir, page: &str) -> (PathBuf, PathBuf) {
    let path = |dir: &tempfile::TempDir, code| dir.path().join(format!("gongji-2026-10-{code}-{page}.csv"));
    (path(ours, 32), path(theirs, 41))
}

#[test]
fn a_counterparty_s_statement_is_ours_from_the_other_side() {
    let (ours, theirs) = two_statements();
    let found = diff(ours.path(), theirs.path(), 10).expect("two statements");
    assert!(found.iter().all(Diff::is_equal), "{found:?}");
    let [summary, details] = &found[..] else { panic!("two pages") };
    assert!(summary.between.is_some() && details.between.is_some());
    assert!(details.ours.rows == 6 && details.ours.rows == details.theirs.rows);
    assert_eq!(details.ours.fen, details.theirs.fen);
    assert!(details.theirs.skipped > 0, "Henan deals with Anhui, too");
    // The statement equals itself.
    let same = diff(ours.path(), ours.path(), 10).expect("two statements");
    assert!(same.iter().all(|diff| diff.is_equal() && diff.between.is_none() && diff.ours.skipped == 0));
}

/// Saves a sheet like a spreadsheet in China: the displayed text, in GBK.
fn save_as_csv(book: &Path, sheet: &str, file: &Path) {
    let mut book: Xlsx<_> = open_workbook(book).expect("a workbook");
    let shown = |cell: &Data| match cell {
        Data::Float(yuan) => yuan::format_grouped((yuan * 100.0).round() as i128),
        other => other.to_string(),
    };
    let mut csv = csv::Writer::from_writer(Vec::new());
    for row in book.worksheet_range(sheet).expect("a sheet").rows() {
        let cells = row.iter().map(|cell| encoding_rs::GBK.encode(&shown(cell)).0.into_owned());
        csv.write_record(cells).expect("written");
    }
    fs::write(file, csv.into_inner().expect("written")).expect("kept");
}

#[test]
fn a_sheet_of_the_workbook_that_was_saved_as_csv_is_read_back() {
    let (ours, theirs) = two_statements();
    let sheets = [("汇总", "summary"), ("明细", "details")];
    for (statement, province) in [(&ours, 32), (&theirs, 41)] {
        let name = |end: &str| statement.path().join(format!("gongji-2026-10-{province}{end}"));
        for (sheet, page) in sheets {
            let saved = theirs.path().join("saved.csv");
            save_as_csv(&name(".xlsx"), sheet, &saved);
            let our_page = ours.path().join(format!("gongji-2026-10-32-{page}.csv"));
            let found = diff(&our_page, &saved, 10).expect("two pages").remove(0);
            assert!(found.is_equal() && found.ours.rows > 0, "{found:#?}");
            assert_eq!(found.theirs.identity.month.as_deref(), Some("2026-10"));
        }
    }
}

/// Until December 2026, workbooks had a line of Chinese headings and one of English headings.
#[test]
fn a_saved_sheet_of_an_earlier_version_is_read_back() {
    let (ours, theirs) = two_statements();
    for page in ["summary", "details"] {
        let (our_page, their_page) = pages(&ours, &theirs, page);
        let text = fs::read_to_string(their_page).expect("a page");
        let (headings, rows) = text.trim_start_matches('\u{feff}').split_once("\r\n").expect("headings");
        let headings =
            headings.split(',').map(|head| head.trim_matches('"').split_once(' ').expect("two languages"));
        let (chinese, english): (Vec<_>, Vec<_>) = headings.unzip();
        let saved = theirs.path().join("saved.csv");
        let lines =
            ["个人账户共济月度对账单", "2026-10 41 河南", &chinese.join(","), &english.join(","), rows];
        fs::write(&saved, encoding_rs::GBK.encode(&lines.join("\r\n")).0).expect("kept");
        let found = diff(&our_page, &saved, 10).expect("two pages").remove(0);
        assert!(found.is_equal() && found.ours.rows > 0 && found.between.is_some(), "{found:#?}");
    }
}

#[test]
fn planted_differences_are_found_whatever_the_order_of_rows() {
    let (ours, theirs) = two_statements();
    let (our_file, their_file) = pages(&ours, &theirs, "details");
    let text = fs::read_to_string(&their_file).expect("details");
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    let both = |line: &str| line.contains("\"320500\t\"") && line.contains("\"410100\t\"");
    let places: Vec<usize> = (0..lines.len()).filter(|place| both(&lines[*place])).collect();
    let row = |line: &str| line.split(',').nth(2).expect("a name").trim_matches(['"', '\t']).to_owned();
    // One row is added, one has another amount, one has another payer, and one is missing.
    let added = lines[places[3]].replacen(&format!("\"{}\t\"", row(&lines[places[3]])), "\"99999-0-0\t\"", 1);
    lines.push(added);
    lines[places[1]] = lines[places[1]].replacen(".", "9.", 1);
    lines[places[2]] = lines[places[2]].replace("\"320500\t\"", "\"320700\t\"");
    let gone = lines.remove(places[0]);
    for reversed in [false, true] {
        let mut shown = lines.clone();
        if reversed {
            shown[1..].reverse();
        }
        fs::write(&their_file, shown.join("\n")).expect("kept");
        let found = diff(&our_file, &their_file, 10).expect("two pages");
        let [found] = &found[..] else { panic!("one page") };
        assert!(!found.is_equal());
        let counts = [found.only_ours, found.only_theirs, found.different].map(|count| count.rows);
        assert_eq!(counts, [1, 1, 2], "{found:#?}");
        assert_eq!(found.differences.len(), 4);
        assert_eq!(found.differences[0].row, row(&gone));
        let also: Vec<_> = found.differences.iter().flat_map(|line| &line.other_columns).collect();
        assert_eq!(
            also,
            [&ColumnDifference { column: "payer", ours: "320500".into(), theirs: "320700".into() }]
        );
        assert_eq!(found.only_ours.fen, found.differences[0].ours.expect("ours"));
    }
    let few = diff(&our_file, &their_file, 1).expect("two pages");
    assert_eq!((few[0].differences.len(), few[0].different.rows), (1, 2), "counted, though not listed");
}

#[test]
fn a_pair_that_differs_is_found_by_use_where_its_sum_is_the_same() {
    let (ours, theirs) = two_statements();
    let (our_file, their_file) = pages(&ours, &theirs, "summary");
    let text = fs::read_to_string(&their_file).expect("a summary");
    let line = text.lines().find(|line| line.contains("\"320500\t\"")).expect("a pair").to_owned();
    let cells: Vec<&str> = line.split(',').collect();
    let change = |changes: &[(usize, i128)]| {
        let mut cells: Vec<String> = cells.iter().map(|cell| (*cell).to_owned()).collect();
        for (place, fen) in changes {
            cells[*place] = yuan::text(yuan::parse(&cells[*place]).expect("an amount") + fen);
        }
        fs::write(&their_file, text.replace(&line, &cells.join(","))).expect("kept");
        diff(&our_file, &their_file, 10).expect("two pages").remove(0)
    };
    let receivable = 9;
    let institutions = 11;
    let pharmacies = 12;
    assert!(change(&[]).is_equal());
    let found = change(&[(receivable, 1)]);
    assert_eq!(found.different, RowSum { rows: 1, fen: -1 });
    let found = change(&[(institutions, 5), (pharmacies, -5)]);
    assert_eq!(found.different, RowSum { rows: 2, fen: 0 }, "{found:#?}");
    assert!(found.differences.iter().all(|line| line.usage.is_some()));
}

#[test]
fn pages_are_the_same_however_they_were_saved() {
    let (ours, theirs) = two_statements();
    for page in ["details", "summary"] {
        let file = pages(&ours, &theirs, page).0;
        let saved = theirs.path().join("gongji-2026-10-32-saved");
        check_table(
            &format!("statement diff, {page}"),
            &fs::read_to_string(&file).expect("a page"),
            &|bytes| {
                fs::write(&saved, bytes).expect("kept");
                let found = diff(&file, &saved, 10).map_err(|error| error.why.join(" "))?.remove(0);
                // An empty page is that of a province without payments. Every row is reported.
                let empty = || format!("only ours {}", found.only_ours.rows);
                (found.theirs.rows > 0)
                    .then(|| format!("{:?} {}", found.differences, found.theirs.fen))
                    .ok_or_else(empty)
            },
        );
    }
}

#[test]
fn what_cannot_be_compared_says_why() {
    let (ours, theirs) = two_statements();
    let (details, _) = pages(&ours, &theirs, "details");
    let (_, summary) = pages(&ours, &theirs, "summary");
    let error = |ours: &Path, theirs: &Path| diff(ours, theirs, 10).expect_err("no").to_string();
    assert!(error(&details, &summary).contains("different pages"));
    assert!(error(&details, theirs.path()).contains("is a folder"));
    let book = ours.path().join("gongji-2026-10-32.xlsx");
    let compared =
        diff(&book, &theirs.path().join("gongji-2026-10-41.xlsx"), 10).expect("both pages of both");
    assert!(compared.len() == 2 && compared.iter().all(Diff::is_equal), "{compared:?}");
    assert_eq!(diff(&details, &book, 10).expect("the details of both").len(), 1);
    fs::write(theirs.path().join("note.csv"), "a,b\n1,2\n").expect("kept");
    assert!(error(&details, &theirs.path().join("note.csv")).contains("not a page of a statement"));
    assert!(error(&details, &ours.path().join("none.csv")).contains("cannot read"));
    let text = fs::read_to_string(&details).expect("details");
    let changed = theirs.path().join("changed.csv");
    fs::write(&changed, text.replace("2026-10\t", "2026-09\t")).expect("kept");
    assert!(error(&details, &changed).contains("one statement is of 2026-10, the other of 2026-09"));
    fs::write(&changed, text.replace(".00,", ".001,")).expect("kept");
    assert!(error(&details, &changed).contains("column \"金额 amount\""), "{}", error(&details, &changed));
}
