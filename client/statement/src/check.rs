//! The check page of a statement. It shows the origin of the figures, compares all sums that must
//! be equal, and lists the hash of each file.

use crate::data::{ClosedMonth, LocalTime, Parties, Span, StatementData, Turnover};
use crate::details::MovementTotals;
use crate::summary::AreaPair;
use crate::words;
use program::files::WrittenFile;
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;
use std::collections::BTreeMap;

/// The headings of the page.
pub const CHECK_COLUMNS: &[Column] = &[
    column("项目", "item", ColumnType::Words, 36),
    column("内容", "found", ColumnType::Id, 42),
    column("应为", "should be", ColumnType::Id, 42),
    column("相符", "agrees", ColumnType::Words, 6),
];

/// One line of the page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckItem {
    /// The label, in Chinese and English.
    pub name: &'static str,
    /// The value that was found.
    pub found: String,
    /// The expected value. None if there is nothing to compare.
    pub expected: Option<String>,
}

impl CheckItem {
    fn uncompared(name: &'static str, found: impl ToString) -> CheckItem {
        CheckItem { name, found: found.to_string(), expected: None }
    }

    fn compared(name: &'static str, found: impl ToString, expected: impl ToString) -> CheckItem {
        CheckItem { name, found: found.to_string(), expected: Some(expected.to_string()) }
    }

    fn amount(name: &'static str, found: i128, expected: i128) -> CheckItem {
        CheckItem::compared(name, yuan::format_grouped(found), yuan::format_grouped(expected))
    }

    /// An amount that is only compared if both sides were read at one log index.
    fn amount_if_comparable(
        name: &'static str,
        found: i128,
        expected: i128,
        is_comparable: bool,
    ) -> CheckItem {
        if is_comparable {
            CheckItem::amount(name, found, expected)
        } else {
            CheckItem::uncompared(name, yuan::format_grouped(found))
        }
    }

    /// True if the values are equal. None if there is nothing to compare.
    pub fn agrees(&self) -> Option<bool> {
        self.expected.as_ref().map(|expected| *expected == self.found)
    }
}

/// All items of the page. `files` are the files that were written before it.
pub fn items(
    data: &StatementData,
    pairs: &[AreaPair],
    totals: &MovementTotals,
    files: &[WrittenFile],
) -> Vec<CheckItem> {
    // An open month changes while it is read, so only values of one log index can be compared.
    let is_comparable = data.closed.is_some() || data.is_consistent;
    // An area reads only its own obligations, and the ledger has positions only of provinces.
    let is_province = data.owner.area.is_none();

    let mut items = description_items(data, totals);
    items.extend(movement_items(data, totals, is_comparable));

    let across = || pairs.iter().filter(|pair| !pair.is_inside());
    let payable: i128 = across().map(|pair| pair.payable.amount).sum();
    let receivable: i128 = across().map(|pair| pair.receivable.amount).sum();
    if is_province {
        let name = "跨省应付合计＝账本中本省应付 payable across = what the province owes";
        items.push(CheckItem::amount_if_comparable(name, payable, data.position.payable, is_comparable));
        let name = "跨省应收合计＝账本中本省应收 receivable across = what the province is owed";
        items.push(CheckItem::amount_if_comparable(
            name,
            receivable,
            data.position.receivable,
            is_comparable,
        ));
    }
    let by_use: i128 = across().flat_map(|pair| pair.by_use).sum();
    let name = "分用途净额合计＝应收－应付 net by use = receivable - payable";
    items.push(CheckItem::amount(name, by_use, receivable - payable));

    if let Some(closed) = &data.closed {
        items.extend(closing_items(closed, pairs));
        if is_province {
            items.extend(digest_items(closed));
        }
    }

    for file in files {
        items.push(CheckItem::uncompared(
            "文件校验码（SHA-256） sha-256 of a file",
            format!("{} {}", file.sha256, file.name),
        ));
    }
    items
}

/// The items that say what the statement is about, and where its figures come from.
fn description_items(data: &StatementData, totals: &MovementTotals) -> Vec<CheckItem> {
    let status = match &data.closed {
        Some(closed) => format!("{} 已关账 closed", LocalTime::of(closed.at)),
        None => "未关账 PRELIMINARY: the month is open".to_owned(),
    };
    let indexes = match data.read_indexes {
        span if span.is_single() => span.first.to_string(),
        Span { first, last } => format!("{first} … {last}"),
    };
    let province = data.owner.province;
    let mut items = vec![
        CheckItem::uncompared("月份 month", data.month()),
        CheckItem::uncompared("状态 status", status),
        CheckItem::uncompared("省份 province", format!("{province} {}", words::province(province))),
        CheckItem::uncompared("金额单位 amounts in", "元 CNY"),
        CheckItem::uncompared("账本编号 cluster", &data.cluster),
        CheckItem::uncompared("取数时账本序号 read at index", indexes),
    ];

    match data.owner.area {
        Some(area) => {
            items.push(CheckItem::uncompared("统筹区 area", format!("{area} {}", words::area(area))))
        }
        None => items.extend([
            CheckItem::uncompared("全国账本校验码 digest of the whole state", &data.state_digest.hex),
            CheckItem::uncompared("该校验码的账本序号 index of that digest", data.state_digest.index),
        ]),
    }

    let transactions = match totals.range {
        Some(Span { first, last }) => format!("{first} … {last}"),
        None => "–".to_owned(),
    };
    items.push(CheckItem::uncompared("明细业务号起止 transactions of the movements", transactions));
    items.push(CheckItem::uncompared("明细笔数 movements", totals.rows));
    if let Some(closed) = &data.closed {
        items.push(CheckItem::uncompared("本月校验码 digest of the month", &closed.digest));
    }
    items
}

/// The sums of the movements, compared with the ledger's obligations.
fn movement_items(data: &StatementData, totals: &MovementTotals, is_comparable: bool) -> Vec<CheckItem> {
    let found = totals.obligations.values().copied().fold(Turnover::default(), Turnover::plus);
    if !is_comparable {
        return vec![
            CheckItem::uncompared(
                "明细付款合计（未核对） movements charged (not compared)",
                yuan::format_grouped(found.charged),
            ),
            CheckItem::uncompared(
                "明细退费合计（未核对） movements refunded (not compared)",
                yuan::format_grouped(found.refunded),
            ),
        ];
    }

    let expected = data.obligations.iter().map(Turnover::of).fold(Turnover::default(), Turnover::plus);
    let charged = "明细付款合计＝账本付款合计 movements charged = obligations charged";
    let refunded = "明细退费合计＝账本退费合计 movements refunded = obligations refunded";
    let differing = "明细与账本不符的清算项数 lines whose movements differ from their obligation";
    vec![
        CheckItem::amount(charged, found.charged, expected.charged),
        CheckItem::amount(refunded, found.refunded, expected.refunded),
        CheckItem::compared(differing, count_differing_obligations(data, totals), 0),
    ]
}

/// The number of obligations whose movements do not add up to the ledger's amounts, or that the ledger lacks.
fn count_differing_obligations(data: &StatementData, totals: &MovementTotals) -> usize {
    let mut unmatched = totals.obligations.clone();
    let mut differing = 0;
    for obligation in &data.obligations {
        let parties = Parties { payer: obligation.payer, payee: obligation.payee };
        if unmatched.remove(&(parties, obligation.usage)).unwrap_or_default() != Turnover::of(obligation) {
            differing += 1;
        }
    }
    differing + unmatched.len()
}

/// The clearing lines of a closed month, compared with their obligations and their payments.
fn closing_items(closed: &ClosedMonth, pairs: &[AreaPair]) -> [CheckItem; 2] {
    let mut sides = BTreeMap::new();
    for pair in pairs {
        let outgoing = Parties { payer: pair.ours, payee: pair.theirs };
        sides.insert(outgoing, &pair.payable);
        sides.insert(outgoing.reversed(), &pair.receivable);
    }
    let differing = sides.values().filter(|side| side.line.map_or(0, |line| line.amount) != side.amount);
    let overpaid = closed.lines.iter().filter(|line| line.paid > line.amount || line.advanced > line.amount);
    [
        CheckItem::compared(
            "清算金额有误的清算项数 lines that differ from their obligations",
            differing.count(),
            0,
        ),
        CheckItem::compared(
            "已付或垫付过多的清算项数 lines paid or advanced beyond their amount",
            overpaid.count(),
            0,
        ),
    ]
}

/// Compares all provinces' obligations with those at the month's close.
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

/// Lays the items out as a page.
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
    Sheet { name: "check", columns: CHECK_COLUMNS, rows: items.iter().map(row).collect() }
}
