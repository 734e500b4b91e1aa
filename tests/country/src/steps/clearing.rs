//! A month is closed, confirmed and paid, at the desks of the nation and the provinces.

use crate::calendar;
use crate::country::Country;
use crate::deployment::desk::Clerk;
use crate::deployment::ledger::Role;
use crate::deployment::programs::Invocation;
use crate::money::{self, Fen, fen, items, text, yuan};
use crate::pages::{StatementRow, read_page};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Cursor;
use tests::program;
use time::Date;

pub const PAYMENT_RECALLED: &str = "the payment of a clearing line is recalled, and entered again";

pub async fn clear(country: &mut Country, first_day: Date) {
    let month = calendar::month(first_day);
    country.demand(&Role::Nation, "close_period", json!({"month": month})).await;
    let provinces: Vec<&str> = country.provinces.iter().map(|province| province.code).collect();
    let mut lines = BTreeMap::new();
    for province in &provinces {
        lines.insert(*province, confirm(country, &month, province).await);
    }
    for (province, lines) in lines {
        let mut payments = Vec::new();
        for line in lines.iter().filter(|line| text(&line["payer"]).starts_with(province)) {
            let paid = pay_part_by_chance(country, line).await;
            payments.push(about(line, fen(&line["amount"]) - paid));
        }
        country.demand_together(&Role::Province(province), "pay_clearing", &payments).await;
    }

    let mut statements = BTreeMap::new();
    for province in provinces {
        let [others, payees] = statement(country, &month, province).await;
        let others: BTreeMap<String, StatementRow> =
            others.into_iter().map(|row| (row["their province"].clone(), row)).collect();
        statements.insert(province, others);
        for premium in payees.iter().filter(|row| row["institution"].is_empty()) {
            *country.bank_accounts.entry(province.to_owned()).or_default() += money::parse(&premium["due"]);
        }
        super::payment_runs::pay_institutions(country, &month, province).await;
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

fn finance(province: &'static str) -> Clerk {
    Clerk { office: province, role: Clerk::FINANCE }
}

/// A province confirms all its lines of a month. Returns them.
async fn confirm(country: &mut Country, month: &str, province: &'static str) -> Vec<Value> {
    let clerk = finance(province);
    let path = format!("/v1/months/{month}/clearing?province={province}");
    let lines = items(&country.desk(clerk).get(clerk, &path).await.json()["lines"]).to_vec();
    let amounts: Vec<Value> = lines.iter().map(|line| about(line, fen(&line["amount"]))).collect();
    country.demand_together(&Role::Province(province), "confirm_clearing", &amounts).await;
    lines
}

/// The fields of a transaction about a clearing line.
fn about(line: &Value, amount: Fen) -> Value {
    json!({"month": line["month"], "payer": line["payer"], "payee": line["payee"], "amount": yuan(amount)})
}

/// Now and then, a part of a line is marked in a sheet for `gongji statement submit`, recalled at the desk,
/// and marked again with the same reference. Returns what has been paid.
async fn pay_part_by_chance(country: &mut Country, line: &Value) -> Fen {
    let payer = country.province(text(&line["payer"])).code;
    let payee = country.province(text(&line["payee"])).code;
    let amount = fen(&line["amount"]);
    let part = if country.chance(0.1) { amount / 3 } else { 0 };
    if part > 0 {
        approve_part_payment(country, payer, line, part).await;
        let mut recall = about(line, part);
        recall["file"] = country.case_number().into();
        country.demand(&Role::Province(payer), "recall_clearing", recall).await;
        country.demand(&Role::Province(payee), "confirm_recall", about(line, part)).await;
        approve_part_payment(country, payer, line, part).await;
        country.story.counts.add(PAYMENT_RECALLED);
    }
    part
}

/// One person marks a part payment in the sheet of lines, and another one approves it by its code.
async fn approve_part_payment(country: &mut Country, province: &'static str, line: &Value, part: Fen) {
    let [month, payer, payee, amount] = ["month", "payer", "payee", "amount"].map(|name| text(&line[name]));
    let part = yuan(part);
    let sheet = format!(
        "处理,异议案号或银行流水号,部分付款金额,月份,省份,付方统筹区,收方统筹区,清算金额,未付金额\n\
         部分付款,B-{payer}-{payee},{part},{month},{province},{payer},{payee},{amount},{amount}\n"
    );
    let file = country.folder.join(format!("marks-{month}-{province}.csv")).display().to_string();
    std::fs::write(&file, sheet).expect("written");
    let shown = statement_command(country, province, &["submit", &file, "-o", "json"]).await;
    let shown: Value = serde_json::from_str(&shown).expect("JSON");
    statement_command(country, province, &["submit", &file, "--approve", text(&shown["code"])]).await;
    country.tell(format!("province {province} approves the part payment of {part} from {payer} to {payee}"));
}

/// Runs `gongji statement` with the certificate of a province's staff.
async fn statement_command(country: &Country, province: &'static str, arguments: &[&str]) -> String {
    let certs = country.ledger.certificates.folder_of(&Role::Province(province).name());
    let nodes = country.ledger.addresses.join(",");
    let invocation = Invocation::new(program::gongji(), &[&"statement"]).and(arguments);
    invocation.and(&["--certs", &certs.to_string_lossy(), "--addr", &nodes]).run(&country.clock).await
}

/// Downloads the statement of a province, and returns its rows about other provinces and about its payees.
async fn statement(country: &Country, month: &str, province: &'static str) -> [Vec<StatementRow>; 2] {
    let clerk = finance(province);
    let download = country.desk(clerk).get(clerk, &format!("/desk/statements/{month}/files.zip")).await;
    let mut files = zip::ZipArchive::new(Cursor::new(download.success())).expect("an archive");
    ["provinces", "payees"].map(|page| {
        read_page(files.by_name(&format!("gongji-{month}-{province}-{page}.csv")).expect("a page"))
    })
}
