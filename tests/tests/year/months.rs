//! Checks that the obligations, lines, positions and reports of closed months agree.

use super::export::{Aid, fen};
use client::Client;
use std::collections::BTreeMap;

/// The maximum number of rows of a page.
const PAGE_ROWS: u32 = 1_000;

/// The position of a province in a month, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Balance {
    pub payable: i128,
    pub receivable: i128,
}

/// Checks a closed month. Returns the balances of the provinces.
pub async fn check(client: &Client, month: &str, aid: &Aid) -> BTreeMap<String, Balance> {
    let obligations = client.obligations(month).page_size(PAGE_ROWS).all().await.expect("the obligations");
    let lines = client.clearing(month).page_size(PAGE_ROWS).all().await.expect("the lines");
    let period = client.period(month).await.expect("the month").value;
    let positions = client.positions(month).await.expect("the positions").value;
    let report = client.statistics(month).await.expect("the report").value;

    // A line has the sum of all uses. If it is negative, payer and payee change places.
    let mut pairs: BTreeMap<(&str, &str), i128> = BTreeMap::new();
    for row in &obligations {
        *pairs.entry((&row.payer, &row.payee)).or_default() += fen(&row.owed);
    }
    let mut expected: BTreeMap<(&str, &str), i128> = BTreeMap::new();
    for ((payer, payee), amount) in pairs.into_iter().filter(|(_, amount)| *amount != 0) {
        let pair = if amount < 0 { (payee, payer) } else { (payer, payee) };
        *expected.entry(pair).or_default() += amount.abs();
    }
    let answered: BTreeMap<(&str, &str), i128> =
        lines.iter().map(|line| ((&*line.payer, &*line.payee), fen(&line.amount))).collect();
    assert_eq!(answered, expected, "the lines of {month}, and those of its obligations");

    assert!(period.closed_at.is_some(), "{month} is not closed");
    assert_eq!(
        (period.obligations as usize, period.lines as usize, fen(&period.total)),
        (obligations.len(), lines.len(), expected.values().sum::<i128>()),
        "the figures of {month}"
    );

    let mut by_province: BTreeMap<String, Balance> = BTreeMap::new();
    for ((payer, payee), amount) in expected {
        let payer = &payer[..2];
        let payee = &payee[..2];
        if payer != payee {
            by_province.entry(payer.to_string()).or_default().payable += amount;
            by_province.entry(payee.to_string()).or_default().receivable += amount;
        }
    }
    let mut answered = BTreeMap::new();
    for row in &positions {
        let owes = fen(&row.owes);
        let is_owed = fen(&row.is_owed);
        assert_eq!(fen(&row.net), is_owed - owes, "{row:?}");
        answered.insert(row.province.clone(), Balance { payable: owes, receivable: is_owed });
    }
    assert_eq!(answered, by_province, "the positions of {month}, and those of its obligations");

    let total = report.total.and_then(|total| total.growth).map_or(0, |growth| fen(&growth.amount));
    assert_eq!(
        total,
        aid.get(month).copied().unwrap_or(0),
        "the report of {month}, and the aid in the export"
    );
    by_province
}
