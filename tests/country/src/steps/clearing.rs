//! A month is closed, confirmed and paid, by the statements that the provinces write.

use crate::calendar;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::deployment::programs::Invocation;
use crate::money::{self, Fen, fen, items, text, yuan};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tests::program;
use time::Date;

pub const PAYMENT_RECALLED: &str = "the payment of a clearing line is recalled, and entered again";

/// A row of a statement about another province, by the English parts of its headings.
type StatementRow = BTreeMap<String, String>;

pub async fn clear(country: &mut Country, first_day: Date) {
    let month = calendar::month(first_day);
    country.demand(&Role::Nation, "close_period", json!({"month": month})).await;
    let provinces: Vec<&str> = country.provinces.iter().map(|province| province.code).collect();
    let mut lines = Vec::new();
    for province in &provinces {
        let role = Role::Province(province);
        let listed = country.read(&role, &format!("/v1/months/{month}/clearing?province={province}")).await;
        for line in items(&listed["lines"]) {
            country.demand(&role, "confirm_clearing", about(line, fen(&line["amount"]))).await;
            lines.extend(text(&line["payer"]).starts_with(province).then(|| line.clone()));
        }
    }
    for line in &lines {
        pay(country, line).await;
    }

    let mut statements = BTreeMap::new();
    for province in provinces {
        statements.insert(province, statement(country, &month, province).await);
    }
    for (province, rows) in &statements {
        for (other, row) in rows {
            let amount = |heading: &str| money::parse(&row[heading]);
            let theirs =
                statements[other.as_str()].get(*province).map(|row| money::parse(&row["receivable"]));
            assert_eq!(
                Some(amount("payable")),
                theirs,
                "the statements of {province} and {other} for {month}"
            );
            assert_eq!(
                amount("payable paid"),
                amount("payable"),
                "what {province} has paid to {other} for {month}"
            );
        }
        let net = rows.values().map(|row| money::parse(&row["receivable"]) - money::parse(&row["payable"]));
        country.statements.insert((month.clone(), province), net.sum());
    }
}

/// The fields of a transaction about a clearing line.
fn about(line: &Value, amount: Fen) -> Value {
    json!({"month": line["month"], "payer": line["payer"], "payee": line["payee"], "amount": yuan(amount)})
}

/// Pays a line in two parts. The first one may be recalled.
async fn pay(country: &mut Country, line: &Value) {
    let payer = Role::Province(country.province(text(&line["payer"])).code);
    let payee = Role::Province(country.province(text(&line["payee"])).code);
    let amount = fen(&line["amount"]);
    let part = amount / 3;
    if part > 0 {
        country.demand(&payer, "pay_clearing", about(line, part)).await;
    }
    if part > 0 && country.chance(0.2) {
        let mut recall = about(line, part);
        recall["file"] = country.case_number().into();
        country.demand(&payer, "recall_clearing", recall).await;
        country.demand(&payee, "confirm_recall", about(line, part)).await;
        country.demand(&payer, "pay_clearing", about(line, part)).await;
        country.story.counts.add(PAYMENT_RECALLED);
    }
    country.demand(&payer, "pay_clearing", about(line, amount - part)).await;
}

/// Writes the statement of a province, and returns its rows by the other provinces.
async fn statement(country: &Country, month: &str, province: &'static str) -> BTreeMap<String, StatementRow> {
    let folder = country.folder.join("statements");
    let certs = country.ledger.certificates.folder_of(&Role::Province(province).name());
    let nodes = country.ledger.addresses.join(",");
    let build = Invocation::new(
        program::gongji(),
        &[
            &"statement",
            &"build",
            &month,
            &"--province",
            &province,
            &"--out",
            &folder,
            &"--certs",
            &certs,
            &"--addr",
            &nodes,
        ],
    );
    build.run(&country.clock).await;

    let file = folder.join(format!("gongji-{month}-{province}-provinces.csv"));
    let mut reader = csv::Reader::from_path(file).expect("a statement");
    let english = |heading: &str| heading.split_once(' ').expect("two languages").1.to_owned();
    let headings: Vec<String> = reader.headers().expect("headings").iter().map(english).collect();
    let rows = reader.records().map(|record| {
        let cells = record.expect("a row").iter().map(|cell| cell.trim().to_owned()).collect::<Vec<_>>();
        let row: StatementRow = headings.iter().cloned().zip(cells).collect();
        (row["their province"].clone(), row)
    });
    rows.collect()
}
