//! The check page of a statement. It shows the origin of the figures, compares all sums that must
//! be equal, and lists the hash of each file.

use super::data::{ClosedMonth, StatementData, day_and_time, fen};
use super::details::MovementTotals;
use super::summary::AreaPair;
use super::words;
use crate::files::WrittenFile;
use crate::table::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use crate::yuan;
use ledger::query::clearing::Obligation;
use std::collections::BTreeMap;

/// The headings of the page.
pub const CHECK: &[Column] = &[
    column("项目", "item", ColumnType::Words, 36),
    column("内容", "found", ColumnType::Id, 42),
    column("应为", "should be", ColumnType::Id, 42),
    column("相符", "agrees", ColumnType::Words, 6),
];

/// One line of the page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckItem {
    /// Its subject, in both languages.
    pub name: &'static str,
    /// The value that was found.
    pub found: String,
    /// The expected value. None if there is nothing to compare.
    pub expected: Option<String>,
}

impl CheckItem {
    fn plain(name: &'static str, found: impl ToString) -> CheckItem {
        CheckItem { name, found: found.to_string(), expected: None }
    }

    fn compared(name: &'static str, found: impl ToString, expected: impl ToString) -> CheckItem {
        CheckItem { name, found: found.to_string(), expected: Some(expected.to_string()) }
    }

    /// An amount, which is only compared if both sides were read at one log index.
    fn amount(name: &'static str, found: i128, expected: i128, compared: bool) -> CheckItem {
        CheckItem {
            name,
            found: yuan::format_grouped(found),
            expected: compared.then(|| yuan::format_grouped(expected)),
        }
    }

    /// True if the values are equal. None if there is nothing to compare.
    pub fn agrees(&self) -> Option<bool> {
        self.expected.as_ref().map(|expected| *expected == self.found)
    }
}

/// All values of the page. `files` are the files written before it.
pub fn items(
    data: &StatementData,
    pairs: &[AreaPair],
    totals: &MovementTotals,
    files: &[WrittenFile],
) -> Vec<CheckItem> {
    let mut items = description_items(data, totals);
    let add = |sum: (i128, i128), (charged, refunded): (i128, i128)| (sum.0 + charged, sum.1 + refunded);
    let ledger_sums = data.obligations.iter().map(amounts).fold((0, 0), add);
    let (charged, refunded) = totals.lines.values().copied().fold((0, 0), add);
    // An open month changes while it is read, so only values of one log index can be compared.
    let is_consistent = data.closed.is_some() || data.is_consistent;
    let names = match is_consistent {
        true => [
            "明细付款合计＝账本付款合计 movements charged = obligations charged",
            "明细退费合计＝账本退费合计 movements refunded = obligations refunded",
        ],
        false => [
            "明细付款合计（未核对） movements charged (not compared)",
            "明细退费合计（未核对） movements refunded (not compared)",
        ],
    };
    items.push(CheckItem::amount(names[0], charged, ledger_sums.0, is_consistent));
    items.push(CheckItem::amount(names[1], refunded, ledger_sums.1, is_consistent));
    if is_consistent {
        items.push(CheckItem::compared(
            "明细与账本不符的清算项数 lines whose movements differ from their obligation",
            count_differing_lines(data, totals),
            0,
        ));
    }
    // An area reads only its own obligations, and the ledger has totals only of provinces.
    let is_area = data.owner.area.is_some();
    items.extend(position_items(data, pairs, is_consistent).into_iter().skip(if is_area { 2 } else { 0 }));
    if let Some(closed) = &data.closed {
        items.extend(closing_items(closed, pairs));
        items.extend(digest_items(closed).into_iter().filter(|_| !is_area));
    }
    items.extend(files.iter().map(|file| CheckItem {
        name: "文件校验码（SHA-256） sha-256 of a file",
        found: format!("{} {}", file.sha256, file.name),
        expected: None,
    }));
    items
}

fn description_items(data: &StatementData, totals: &MovementTotals) -> Vec<CheckItem> {
    let status = match &data.closed {
        Some(closed) => {
            let (day, time) = day_and_time(closed.at);
            format!("{day} {time} 已关账 closed")
        }
        None => "未关账 PRELIMINARY: the month is open".to_owned(),
    };
    let range = totals.range.map_or("–".to_owned(), |(first, last)| format!("{first} … {last}"));
    let (first, last) = data.read_indexes;
    let (digest, index) = &data.state_digest;
    let mut items = vec![
        CheckItem::plain("月份 month", data.month()),
        CheckItem::plain("状态 status", status),
        CheckItem::plain(
            "省份 province",
            format!("{} {}", data.owner.province, words::province(data.owner.province)),
        ),
        CheckItem::plain("金额单位 amounts in", "元 CNY"),
        CheckItem::plain("账本编号 cluster", &data.cluster),
        CheckItem::plain(
            "取数时账本序号 read at index",
            if first == last { first.to_string() } else { format!("{first} … {last}") },
        ),
    ];
    match data.owner.area {
        Some(area) => items.push(CheckItem::plain("统筹区 area", format!("{area} {}", words::area(area)))),
        None => items.extend([
            CheckItem::plain("全国账本校验码 digest of the whole state", digest),
            CheckItem::plain("该校验码的账本序号 index of that digest", index),
        ]),
    }
    items.extend([
        CheckItem::plain("明细业务号起止 transactions of the movements", range),
        CheckItem::plain("明细笔数 movements", totals.rows),
    ]);
    if let Some(closed) = &data.closed {
        items.push(CheckItem::plain("本月校验码 digest of the month", &closed.digest));
    }
    items
}

/// The number of clearing lines whose movements do not add up to the ledger's amount.
fn count_differing_lines(data: &StatementData, totals: &MovementTotals) -> usize {
    let mut sums = totals.lines.clone();
    let differs = |obligation: &&Obligation| {
        let name = (obligation.payer, obligation.payee, obligation.usage);
        sums.remove(&name).unwrap_or_default() != amounts(obligation)
    };
    data.obligations.iter().filter(differs).count() + sums.len()
}

/// The charged and the refunded amount.
fn amounts(obligation: &Obligation) -> (i128, i128) {
    (fen(obligation.record.charged), fen(obligation.record.refunded))
}

/// The payables and receivables of the province, compared with the ledger's.
fn position_items(data: &StatementData, pairs: &[AreaPair], is_consistent: bool) -> [CheckItem; 3] {
    let across = || pairs.iter().filter(|pair| !pair.is_inside());
    let payable: i128 = across().map(|pair| pair.payable.amount).sum();
    let receivable: i128 = across().map(|pair| pair.receivable.amount).sum();
    let by_use: i128 = across().flat_map(|pair| pair.by_use).sum();
    let (owes, owed) = data.position;
    let payables = "跨省应付合计＝账本中本省应付 payable across = what the province owes";
    let receivables = "跨省应收合计＝账本中本省应收 receivable across = what the province is owed";
    let nets = "分用途净额合计＝应收－应付 net by use = receivable - payable";
    [
        CheckItem::amount(payables, payable, owes, is_consistent),
        CheckItem::amount(receivables, receivable, owed, is_consistent),
        CheckItem::amount(nets, by_use, receivable - payable, true),
    ]
}

/// The clearing lines that must be paid.
fn closing_items(closed: &ClosedMonth, pairs: &[AreaPair]) -> Vec<CheckItem> {
    let sides: BTreeMap<_, _> = pairs
        .iter()
        .flat_map(|pair| {
            [((pair.ours, pair.theirs), &pair.payable), ((pair.theirs, pair.ours), &pair.receivable)]
        })
        .collect();
    let differs =
        sides.values().filter(|side| side.line.map_or(0, |line| line.amount) != side.amount).count();
    let overpaid =
        closed.lines.iter().filter(|line| line.paid > line.amount || line.advanced > line.amount).count();
    vec![
        CheckItem::compared("清算金额有误的清算项数 lines that differ from their obligations", differs, 0),
        CheckItem::compared(
            "已付或垫付过多的清算项数 lines paid or advanced beyond their amount",
            overpaid,
            0,
        ),
    ]
}

/// The obligations of all provinces, compared with those at the close.
fn digest_items(closed: &ClosedMonth) -> [CheckItem; 2] {
    [
        CheckItem::compared(
            "全国应付记录条数＝关账时条数 obligations of all provinces = those frozen",
            closed.obligations_read,
            closed.obligations,
        ),
        CheckItem::compared(
            "重新计算的本月校验码＝关账时校验码 digest of all obligations = digest of the month",
            &closed.recomputed_digest,
            &closed.digest,
        ),
    ]
}

pub fn sheet(items: &[CheckItem]) -> Sheet {
    let row = |item: &CheckItem| {
        let agrees = item.agrees().map(|agrees| if agrees { "是 yes" } else { "否 NO" });
        vec![
            text(item.name),
            text(item.found.clone()),
            item.expected.clone().map_or(Cell::Blank, text),
            agrees.map_or(Cell::Blank, text),
        ]
    };
    Sheet { name: "check", columns: CHECK, rows: items.iter().map(row).collect() }
}
