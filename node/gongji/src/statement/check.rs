//! The check page of a statement. It shows the origin of the figures, compares all sums that must
//! be equal, and lists the hash of each file.

use super::details::MovementTotals;
use super::facts::{Closed, Facts, clock, fen};
use super::summary::Pair;
use super::words;
use crate::files::Written;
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
pub struct Item {
    /// Its subject, in both languages.
    pub name: &'static str,
    /// The value that was found.
    pub found: String,
    /// The expected value. None if there is nothing to compare.
    pub should: Option<String>,
}

impl Item {
    fn plain(name: &'static str, found: impl ToString) -> Item {
        Item { name, found: found.to_string(), should: None }
    }

    fn compared(name: &'static str, found: impl ToString, should: impl ToString) -> Item {
        Item { name, found: found.to_string(), should: Some(should.to_string()) }
    }

    /// An amount, which is only compared if both sides were read at one log index.
    fn amount(name: &'static str, found: i128, should: i128, compared: bool) -> Item {
        Item { name, found: yuan::grouped(found), should: compared.then(|| yuan::grouped(should)) }
    }

    /// True if the values are equal. None if there is nothing to compare.
    pub fn agrees(&self) -> Option<bool> {
        self.should.as_ref().map(|should| *should == self.found)
    }
}

/// All values of the page. `files` are the files written before it.
pub fn items(facts: &Facts, pairs: &[Pair], tally: &MovementTotals, files: &[Written]) -> Vec<Item> {
    let mut items = description(facts, tally);
    let add = |sum: (i128, i128), (charged, refunded): (i128, i128)| (sum.0 + charged, sum.1 + refunded);
    let sums = facts.obligations.iter().map(amounts).fold((0, 0), add);
    let (charged, refunded) = tally.lines.values().copied().fold((0, 0), add);
    // An open month changes while it is read, so only values of one log index can be compared.
    let still = facts.closed.is_some() || facts.still;
    let names = match still {
        true => [
            "明细付款合计＝账本付款合计 movements charged = obligations charged",
            "明细退费合计＝账本退费合计 movements refunded = obligations refunded",
        ],
        false => [
            "明细付款合计（未核对） movements charged (not compared)",
            "明细退费合计（未核对） movements refunded (not compared)",
        ],
    };
    items.push(Item::amount(names[0], charged, sums.0, still));
    items.push(Item::amount(names[1], refunded, sums.1, still));
    if still {
        items.push(Item::compared(
            "明细与账本不符的清算项数 lines whose movements differ from their obligation",
            differing(facts, tally),
            0,
        ));
    }
    // An area reads only its own obligations, and the ledger has totals only of provinces.
    let is_area = facts.owner.area.is_some();
    items.extend(positions(facts, pairs, still).into_iter().skip(if is_area { 2 } else { 0 }));
    if let Some(closed) = &facts.closed {
        items.extend(closing(closed, pairs));
        items.extend(digests(closed).into_iter().filter(|_| !is_area));
    }
    items.extend(files.iter().map(|file| Item {
        name: "文件校验码（SHA-256） sha-256 of a file",
        found: format!("{} {}", file.sha256, file.name),
        should: None,
    }));
    items
}

fn description(facts: &Facts, tally: &MovementTotals) -> Vec<Item> {
    let status = match &facts.closed {
        Some(closed) => {
            let (day, time) = clock(closed.at);
            format!("{day} {time} 已关账 closed")
        }
        None => "未关账 PRELIMINARY: the month is open".to_owned(),
    };
    let reach = tally.reach.map_or("–".to_owned(), |(first, last)| format!("{first} … {last}"));
    let (first, last) = facts.read;
    let (digest, index) = &facts.state;
    let mut items = vec![
        Item::plain("月份 month", facts.month()),
        Item::plain("状态 status", status),
        Item::plain(
            "省份 province",
            format!("{} {}", facts.owner.province, words::province(facts.owner.province)),
        ),
        Item::plain("金额单位 amounts in", "元 CNY"),
        Item::plain("账本编号 cluster", &facts.cluster),
        Item::plain(
            "取数时账本序号 read at index",
            if first == last { first.to_string() } else { format!("{first} … {last}") },
        ),
    ];
    match facts.owner.area {
        Some(area) => items.push(Item::plain("统筹区 area", format!("{area} {}", words::area(area)))),
        None => items.extend([
            Item::plain("全国账本校验码 digest of the whole state", digest),
            Item::plain("该校验码的账本序号 index of that digest", index),
        ]),
    }
    items.extend([
        Item::plain("明细业务号起止 transactions of the movements", reach),
        Item::plain("明细笔数 movements", tally.rows),
    ]);
    if let Some(closed) = &facts.closed {
        items.push(Item::plain("本月校验码 digest of the month", &closed.digest));
    }
    items
}

/// The number of clearing lines whose movements do not add up to the ledger's amount.
fn differing(facts: &Facts, tally: &MovementTotals) -> usize {
    let mut sums = tally.lines.clone();
    let wrong = |obligation: &&Obligation| {
        let name = (obligation.payer, obligation.payee, obligation.usage);
        sums.remove(&name).unwrap_or_default() != amounts(obligation)
    };
    facts.obligations.iter().filter(wrong).count() + sums.len()
}

/// The charged and the refunded amount.
fn amounts(obligation: &Obligation) -> (i128, i128) {
    (fen(obligation.record.charged), fen(obligation.record.refunded))
}

/// The payables and receivables of the province, compared with the ledger's.
fn positions(facts: &Facts, pairs: &[Pair], still: bool) -> [Item; 3] {
    let across = || pairs.iter().filter(|pair| !pair.is_inside());
    let payable: i128 = across().map(|pair| pair.payable.amount).sum();
    let receivable: i128 = across().map(|pair| pair.receivable.amount).sum();
    let by_use: i128 = across().flat_map(|pair| pair.by_use).sum();
    let (owes, owed) = facts.position;
    let payables = "跨省应付合计＝账本中本省应付 payable across = what the province owes";
    let receivables = "跨省应收合计＝账本中本省应收 receivable across = what the province is owed";
    let nets = "分用途净额合计＝应收－应付 net by use = receivable - payable";
    [
        Item::amount(payables, payable, owes, still),
        Item::amount(receivables, receivable, owed, still),
        Item::amount(nets, by_use, receivable - payable, true),
    ]
}

/// The clearing lines that must be paid.
fn closing(closed: &Closed, pairs: &[Pair]) -> Vec<Item> {
    let sides: BTreeMap<_, _> = pairs
        .iter()
        .flat_map(|pair| {
            [((pair.ours, pair.theirs), &pair.payable), ((pair.theirs, pair.ours), &pair.receivable)]
        })
        .collect();
    let wrong = sides.values().filter(|side| side.line.map_or(0, |line| line.amount) != side.amount).count();
    let over =
        closed.lines.iter().filter(|line| line.paid > line.amount || line.advanced > line.amount).count();
    vec![
        Item::compared("清算金额有误的清算项数 lines that differ from their obligations", wrong, 0),
        Item::compared("已付或垫付过多的清算项数 lines paid or advanced beyond their amount", over, 0),
    ]
}

/// The obligations of all provinces, compared with those at the close.
fn digests(closed: &Closed) -> [Item; 2] {
    [
        Item::compared(
            "全国应付记录条数＝关账时条数 obligations of all provinces = those frozen",
            closed.obligations_read,
            closed.obligations,
        ),
        Item::compared(
            "重新计算的本月校验码＝关账时校验码 digest of all obligations = digest of the month",
            &closed.digest_read,
            &closed.digest,
        ),
    ]
}

pub fn sheet(items: &[Item]) -> Sheet {
    let row = |item: &Item| {
        let agrees = item.agrees().map(|agrees| if agrees { "是 yes" } else { "否 NO" });
        vec![
            text(item.name),
            text(item.found.clone()),
            item.should.clone().map_or(Cell::Blank, text),
            agrees.map_or(Cell::Blank, text),
        ]
    };
    Sheet { name: "check", columns: CHECK, rows: items.iter().map(row).collect() }
}
