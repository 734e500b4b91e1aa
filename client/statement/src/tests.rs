//! Tests of small statements: golden files, workbooks that are read back, and statements with
//! intended differences.

mod comparison;
#[path = "../../../node/ledger/tests/stage/mod.rs"]
mod stage;

use crate::data::{ClosedMonth, CrossBorder, Span, StateDigest, StatementData, sum_to_fen};
use crate::diff::diff;
use crate::{Report, StatementWriter, workbook};
use calamine::{Data, Range, Reader, Xlsx, open_workbook};
use ledger::digest::Digest;
use ledger::query::clearing;
use ledger::query::movements::{PageLimits, page};
use ledger::{Area, Month, Province, State, Sum};
use spreadsheet::yuan;
use stage::Stage;
use std::fs;
use std::path::{Path, PathBuf};
use wire::{format_digest, line_to_proto};

const OCTOBER: Month = Month { year: 2026, month: 10 };
const EVERYTHING: PageLimits = PageLimits { transactions: usize::MAX - 1, rows: usize::MAX };

/// The story of a family in four provinces. It has payments of several uses, refunds, a reversed
/// refund, a move within a province and a move to another one. Then the month is closed, advanced,
/// confirmed and partly paid.
const STORY: &str = "at 2026-10-02 09:00
    world
    insure mother resident zhengzhou 0
    insure son employee suzhou 500000
    insure daughter employee hefei 500000
    insure uncle employee luoyang 500000
    relate R1 son mother parent 100000
    relate R2 daughter mother parent 50000
    relate R3 uncle mother sibling 20000
    adjust-prepayment province=32 size=900000
    fund-prepayment province=32 amount=60000
    at 2026-10-03 10:22
    settle as=P1 beneficiary=mother institution=hospital amount=120000
    settle as=P2 beneficiary=mother institution=pharmacy amount=33333
    pay-premium as=P3 beneficiary=mother premium=resident year=2027 amount=1000
    at 2026-10-12 23:59
    settle as=P4 beneficiary=uncle institution=clinic amount=4510
    settle as=P5 beneficiary=son institution=drugstore amount=6005
    settle as=P9 beneficiary=daughter institution=hospital amount=800
    refund as=F1 id=F1 payment=P1 amount=25000
    refund as=F2 id=F2 payment=P2 amount=333
    reverse as=U2 original=F2
    settle as=P7 beneficiary=mother institution=hospital amount=1000
    settle as=P8 beneficiary=mother institution=pharmacy amount=2000
    at 2026-10-20 08:00
    move-within-province person=uncle to=zhengzhou
    refund as=F4 payment=P4 amount=10
    set-insurance-status person=daughter status=stopped
    apply-transfer as=C person=daughter to=suzhou
    accept-transfer case=C
    send-transfer case=C
    refund as=F5 payment=P9 amount=300
    receive-transfer case=C
    complete-transfer as=E case=C
    at 2026-11-02 09:00
    settle as=P6 beneficiary=mother institution=hospital amount=700";

const CLOSE: &str = "close-period month=2026-10
    confirm-clearing month=2026-10 payer=suzhou payee=zhengzhou amount=98000 by=32
    confirm-clearing month=2026-10 payer=suzhou payee=zhengzhou amount=98000 by=41
    pay-clearing month=2026-10 payer=suzhou payee=zhengzhou amount=70000";

fn golden_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/golden").join(name)
}

fn assert_golden(name: &str, actual: &str) {
    spreadsheet::testing::assert_golden(&golden_file(name), actual);
}

fn play(stage: &mut Stage, story: &str) {
    for line in story.lines().map(str::trim) {
        let out = stage.run(&[line]).unwrap_or_else(|error| panic!("{line}: {error}"));
        assert!(!out.contains("refused"), "{line}: {out}");
    }
}

fn stage(stories: &[&str]) -> Stage {
    let mut stage = Stage::new();
    stories.iter().for_each(|story| play(&mut stage, story));
    stage
}

/// The data that a node would return.
fn facts(state: &State, province: u8) -> StatementData {
    let province = Province::new(province).expect("a province");
    let concerns = |payer: Area, payee: Area| [payer.province(), payee.province()].contains(&province);
    let mut obligations = clearing::obligations(state, OCTOBER, None, usize::MAX);
    let digests = obligations.iter().map(|obligation| {
        obligation.record.digest(OCTOBER, obligation.payer, obligation.payee, obligation.usage)
    });
    let digest = digests.fold(Digest::default(), Digest::plus);
    let count = obligations.len() as u64;
    obligations.retain(|obligation| concerns(obligation.payer, obligation.payee));
    let positions = clearing::positions(state, OCTOBER);
    let position = positions.provinces.iter().find(|position| position.province == province);
    let mut lines = clearing::lines(state, OCTOBER, None, usize::MAX);
    lines.retain(|line| concerns(line.payer, line.payee));
    let mut closed = state.periods.get(OCTOBER).map(|period| ClosedMonth {
        at: period.closed.expect("closed in one step"),
        digest: format_digest(period.digest),
        recomputed_digest: format_digest(digest),
        obligations: u64::from(period.obligations),
        obligations_read: count,
        lines: Vec::new(),
        disputes: Default::default(),
    });
    for line in &lines {
        closed.as_mut().and_then(|closed| closed.add(&line_to_proto(OCTOBER, line))).expect("a line");
    }
    StatementData {
        month: OCTOBER,
        owner: province.into(),
        cluster: "7c1e0000-0000-4000-8000-000000000001".into(),
        read_indexes: Span::of(100),
        state_digest: StateDigest { hex: "5b".repeat(32), index: 100 },
        closed,
        obligations,
        is_consistent: true,
        position: position.map_or_else(CrossBorder::default, |position| CrossBorder {
            payable: sum_to_fen(position.owes),
            receivable: sum_to_fen(position.owed),
        }),
    }
}

fn write(state: &State, data: StatementData, dir: &Path, max_detail_rows: u64) -> Report {
    let movements = page(state, OCTOBER, Some(data.owner.province), None, EVERYTHING);
    let mut statement = StatementWriter::create(data, dir).expect("files begin");
    statement.max_detail_rows = max_detail_rows;
    for movement in &movements.rows {
        statement.write_movement(movement).expect("a row is written");
    }
    statement.finish().expect("files are written")
}

fn build(state: &State, province: u8, dir: &Path) -> Report {
    write(state, facts(state, province), dir, workbook::MAX_DETAIL_ROWS)
}

/// Adds an amount to the first obligation.
fn charge(data: &mut StatementData, fen: i128) {
    let charged = &mut data.obligations[0].record.charged;
    *charged = charged.plus_sum(Sum::new(fen as u128));
}

/// The statement of Jiangsu for the closed month, and its folder.
fn jiangsu() -> (Stage, Report, tempfile::TempDir) {
    let stage = stage(&[STORY, CLOSE]);
    let dir = tempfile::tempdir().expect("a folder");
    let report = build(&stage.state, 32, dir.path());
    (stage, report, dir)
}

fn workbook(dir: &tempfile::TempDir, name: &str) -> Xlsx<std::io::BufReader<fs::File>> {
    open_workbook(dir.path().join(name)).expect("a workbook")
}

fn read(dir: &Path, name: &str) -> String {
    fs::read_to_string(dir.join(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
}

#[test]
fn a_closed_month_is_stated_to_the_byte() {
    let (stage, report, dir) = jiangsu();
    for item in &report.items {
        assert_ne!(item.agrees(), Some(false), "{item:?}");
    }
    assert!(report.agrees() && report.items.iter().filter(|item| item.agrees() == Some(true)).count() == 10);
    let ends = ["-check.csv", "-details.csv", "-payees.csv", "-provinces.csv", "-summary.csv", ".xlsx"];
    let names = ends.map(|end| format!("gongji-2026-10-32{end}"));
    assert_eq!(fs::read_dir(dir.path()).expect("a folder").count(), names.len() + 1, "and the list of them");
    for name in &names[..5] {
        assert_golden(name, &read(dir.path(), name));
    }
    // The same statement in another folder has the same bytes, even in the workbook.
    let again = tempfile::tempdir().expect("a folder");
    build(&stage.state, 32, again.path());
    for name in names {
        assert!(dir.path().join(&name).exists(), "{name}");
        assert_eq!(fs::read(dir.path().join(&name)).ok(), fs::read(again.path().join(&name)).ok(), "{name}");
    }
}

#[test]
fn a_file_that_somebody_has_changed_is_never_replaced() {
    let (stage, first, dir) = jiangsu();
    let again = |index| {
        let data = StatementData { read_indexes: Span::of(index), ..facts(&stage.state, 32) };
        let kept = write(&stage.state, data, dir.path(), workbook::MAX_DETAIL_ROWS).moved_aside;
        kept.iter()
            .map(|moved| moved.to.file_name().expect("a name").display().to_string())
            .collect::<Vec<_>>()
    };
    assert!(first.moved_aside.is_empty() && again(101).is_empty(), "the program's own files are replaced");
    for number in 1..=2 {
        for end in [".xlsx", "-summary.csv"] {
            fs::write(dir.path().join(format!("gongji-2026-10-32{end}")), format!("marks {number}"))
                .expect("written");
        }
        let kept = [
            format!("gongji-2026-10-32-summary-kept-{number}.csv"),
            format!("gongji-2026-10-32-kept-{number}.xlsx"),
        ];
        assert_eq!(again(101 + number), kept);
    }
    assert_eq!(read(dir.path(), "gongji-2026-10-32-kept-1.xlsx"), "marks 1");
    assert_eq!(read(dir.path(), "gongji-2026-10-32-summary-kept-2.csv"), "marks 2");
    // Without the list, nobody knows who has written a file with other bytes.
    fs::remove_file(dir.path().join(".gongji-2026-10-32.sha256")).expect("removed");
    assert_eq!(again(200), ["gongji-2026-10-32-check-kept-1.csv", "gongji-2026-10-32-kept-3.xlsx"]);
}

#[test]
fn an_open_month_says_so_on_every_page() {
    let stage = stage(&[STORY]);
    let dir = tempfile::tempdir().expect("a folder");
    let report = build(&stage.state, 41, dir.path());
    assert!(report.agrees(), "{:?}", report.items);
    let summary = read(dir.path(), "gongji-2026-10-41-open-summary.csv");
    assert_golden("gongji-2026-10-41-open-summary.csv", &summary);
    for name in ["summary", "provinces", "details", "check"] {
        let page = read(dir.path(), &format!("gongji-2026-10-41-open-{name}.csv"));
        assert!(page.contains("未关账 PRELIMINARY"), "{name}: {page}");
        // All rows do, except for those of the check page.
        let rows =
            page.lines().skip(1).filter(|line| name == "check" || line.contains("PRELIMINARY")).count();
        assert_eq!(rows, page.lines().count() - 1, "{name}");
    }
    let mut book = workbook(&dir, "gongji-2026-10-41-open.xlsx");
    assert_eq!(book.sheet_names(), ["对账单", "汇总", "明细", "核对", "拨付"], "there are no lines to mark");
    for sheet in book.sheet_names() {
        let cells = book.worksheet_range(&sheet).expect("a sheet");
        let subject = cells.get((1, 0)).expect("a subject");
        assert_eq!(subject, "河南省　2026年10月（未关账，仅供参考）", "{sheet}");
    }
    // While the month changes, sums of two log indexes are shown but not compared.
    let data = StatementData { is_consistent: false, ..facts(&stage.state, 41) };
    let moving = write(&stage.state, data, dir.path(), workbook::MAX_DETAIL_ROWS);
    let compared = moving.items.iter().filter(|item| item.expected.is_some()).count();
    assert_eq!(compared, 1, "{:?}", moving.items);
}

/// The cells of a column, found by its heading.
fn column<'a>(cells: &'a Range<Data>, name: &str) -> Vec<&'a Data> {
    let place = cells.rows().nth(2).and_then(|headings| headings.iter().position(|head| *head == *name));
    let place = place.unwrap_or_else(|| panic!("no column {name}"));
    cells.rows().skip(3).map(|row| &row[place]).collect()
}

/// The sheets of a workbook as people see them, with a line for each row.
fn shown(book: &mut Xlsx<impl std::io::Read + std::io::Seek>) -> String {
    let mut text = String::new();
    for sheet in book.sheet_names() {
        text += &format!("# {sheet}\n");
        for row in book.worksheet_range(&sheet).expect("a sheet").rows() {
            let cells: Vec<String> = row.iter().map(ToString::to_string).collect();
            text += &format!("{}\n", cells.join(" | ").trim_end_matches([' ', '|']));
        }
    }
    text
}

#[test]
fn the_workbook_has_chinese_sheets_with_text_ids_and_the_same_sums() {
    let (_, report, dir) = jiangsu();
    let mut book = workbook(&dir, "gongji-2026-10-32.xlsx");
    assert_golden("gongji-2026-10-32-workbook.txt", &shown(&mut book));

    let details = book.worksheet_range("明细").expect("details");
    for name in ["行号", "业务号", "付方统筹区", "收方统筹区", "结算号", "共济关系", "省份"]
    {
        for cell in column(&details, name) {
            assert!(matches!(cell, Data::String(_) | Data::Empty), "{name}: {cell:?}");
        }
    }
    assert!(column(&details, "日期").iter().all(|cell| matches!(cell, Data::DateTime(_))));
    let fen = |cell: &&Data| match cell {
        Data::Float(yuan) => (yuan * 100.0).round() as i128,
        Data::Int(yuan) => i128::from(*yuan) * 100,
        Data::Empty => 0,
        other => panic!("{other:?} is no amount"),
    };
    let lines = report.totals.obligations.values();
    assert_eq!(column(&details, "金额").len() as u64, report.totals.rows);
    let sum = column(&details, "金额").iter().map(fen).sum::<i128>();
    assert_eq!(sum, lines.map(|turnover| turnover.net()).sum());
}

#[test]
fn the_payment_order_alone_is_the_sheet_of_the_workbook() {
    let (stage, _, dir) = jiangsu();
    let name =
        crate::write_payment_order(&facts(&stage.state, 32), dir.path()).expect("the order is written");
    assert_eq!(name, "gongji-2026-10-32-order.xlsx");
    let order = shown(&mut workbook(&dir, &name));
    assert!(order.starts_with("# 付款单\n") && order.contains("河南省"), "{order}");
    assert!(shown(&mut workbook(&dir, "gongji-2026-10-32.xlsx")).contains(&order));
}

#[test]
fn a_recall_that_waits_is_in_the_sheets_of_both_sides() {
    let recall = "recall-clearing month=2026-10 payer=suzhou payee=zhengzhou amount=5000 file=YB-9";
    let stage = stage(&[STORY, CLOSE, "activate-rules level=5", recall]);
    let dir = tempfile::tempdir().expect("a folder");
    for province in [32, 41] {
        assert!(build(&stage.state, province, dir.path()).agrees());
        let mut book = workbook(&dir, &format!("gongji-2026-10-{province}.xlsx"));
        let lines = book.worksheet_range("清算").expect("the lines");
        let mut recalls = column(&lines, "待确认的撤回");
        recalls.retain(|cell| **cell != Data::Empty);
        assert_eq!(recalls, [&Data::Float(50.0); 2], "the line and its total");
        let notes = shown(&mut book).matches("付方已申请撤回付款 50.00 元").count();
        assert_eq!(notes, 2, "on both sheets that are signed");
    }
}

#[test]
fn details_beyond_what_a_sheet_takes_are_in_the_csv_only() {
    let stage = stage(&[STORY, CLOSE]);
    let dir = tempfile::tempdir().expect("a folder");
    let report = write(&stage.state, facts(&stage.state, 32), dir.path(), 3);
    assert!(report.totals.rows > 3);
    let mut book = workbook(&dir, "gongji-2026-10-32.xlsx");
    let details = book.worksheet_range("明细").expect("details");
    let note = details.get((3, 0)).expect("a note").to_string();
    assert!(note.contains("gongji-2026-10-32-details.csv") && details.height() == 4, "{note}");
}

#[test]
fn amounts_beyond_what_a_spreadsheet_keeps_are_text() {
    let stage = stage(&[STORY, CLOSE]);
    let dir = tempfile::tempdir().expect("a folder");
    // LibreOffice prints the second one as 10,000,000,000,000.00 if it is a number.
    for (fen, shown) in [
        (99_999_999_999_999, Data::Float(999_999_999_999.99)),
        (999_999_999_999_999, Data::String("9,999,999,999,999.99".into())),
        (i128::from(u64::MAX), Data::String("184,467,440,737,095,516.15".into())),
    ] {
        let mut large = facts(&stage.state, 32);
        let line = &mut large.closed.as_mut().expect("closed").lines[0];
        line.amount = fen;
        line.advanced = fen;
        let report = write(&stage.state, large, dir.path(), workbook::MAX_DETAIL_ROWS);
        assert!(!report.agrees(), "what was changed is noticed");
        let cover = workbook(&dir, "gongji-2026-10-32.xlsx").worksheet_range("对账单").expect("the cover");
        assert!(cover.cells().any(|(.., cell)| *cell == shown), "{shown}: {cover:?}");
        assert_eq!(yuan::parse_lenient(&shown.to_string()), Some(fen));
    }
}

#[test]
fn what_does_not_agree_is_reported() {
    let stage = stage(&[STORY, CLOSE]);
    let dir = tempfile::tempdir().expect("a folder");
    type Corruption = fn(&mut StatementData);
    let corruptions: [(usize, Corruption); 6] = [
        (3, |data| charge(data, 1)), // the sum, the obligation itself, and its line
        (1, |data| data.position.payable += 1),
        (1, |data| data.closed.as_mut().expect("closed").recomputed_digest = "00".into()),
        (1, |data| data.closed.as_mut().expect("closed").obligations_read += 1),
        (1, |data| data.closed.as_mut().expect("closed").lines[0].amount += 1),
        (1, |data| data.closed.as_mut().expect("closed").lines[0].paid += 1_000_000),
    ];
    for (number, corrupt) in corruptions {
        let mut wrong = facts(&stage.state, 32);
        corrupt(&mut wrong);
        let report = write(&stage.state, wrong, dir.path(), workbook::MAX_DETAIL_ROWS);
        let found: Vec<_> = report.items.iter().filter(|item| item.agrees() == Some(false)).collect();
        assert_eq!(found.len(), number, "{found:?}");
    }
    // One movement is missing.
    let mut statement = StatementWriter::create(facts(&stage.state, 32), dir.path()).expect("files begin");
    let all = page(&stage.state, OCTOBER, Some(Province::new(32).expect("Jiangsu")), None, EVERYTHING);
    for movement in &all.rows[1..] {
        statement.write_movement(movement).expect("a row is written");
    }
    assert!(!statement.finish().expect("files are written").agrees());
}

#[test]
fn fuzz_statements() {
    let golden = |page: &str| golden_file(&format!("gongji-2026-10-32-{page}.csv"));
    // The headings stay as they are in most inputs. Otherwise, most of them would have unknown columns.
    let first_lines = |page: &str| {
        let text = fs::read_to_string(golden(page)).expect("a golden file");
        text.split_inclusive('\n').take(3).collect::<String>()
    };
    let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    let place = folder.path().join("theirs.csv");
    let [summary, details] = ["summary", "details"].map(|page| {
        let ours = folder.path().join(golden(page).file_name().expect("a name"));
        fs::write(&ours, first_lines(page)).expect("written");
        ours
    });
    let words: &[&[u8]] = &[b"\"", b",", b"\r\n", b"-", b"320500", b"24-0-0", b"9999999999999999999999.99"];
    let format = fuzz::Format {
        name: "statement",
        test: "--lib fuzz_statements",
        samples: vec![first_lines("summary").into_bytes(), first_lines("details").into_bytes()],
        dictionary: words,
        fix_checksums: None,
        inputs: 300,
        memory_per_byte: 0,
    };
    // Each input is a file that is opened several times.
    fuzz::run(&format, |bytes| {
        fs::write(&place, bytes).expect("written");
        let compare_with = |ours: &Path| diff(ours, &place, 5).map(drop);
        match compare_with(&summary).or_else(|error| compare_with(&details).map_err(|_| error)) {
            Ok(()) => fuzz::Decoded::Canonical(bytes.to_vec()),
            Err(error) => {
                fuzz::Decoded::Refused(error.to_string().replace(&*folder.path().to_string_lossy(), ""))
            }
        }
    });
}
