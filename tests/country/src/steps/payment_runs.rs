//! A province pays its institutions for a closed month. Some transfers fail, and some debts are repaid.

use crate::country::Country;
use crate::deployment::desk::Clerk;
use crate::deployment::ledger::Role;
use crate::money::{self, fen, items, text};
use crate::pages::read_page;
use crate::parties::clerks::{Request, Team};
use crate::parties::rows::institution;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;

pub const TRANSFER_FAILED: &str = "a transfer to an institution fails, and is in the next run";

/// Has runs until no institution has anything to get.
pub async fn pay_institutions(country: &mut Country, month: &str, province: &'static str) {
    let maker = Clerk { office: province, role: Clerk::FINANCE };
    let team = Team { maker, approver: Some(Clerk { office: province, role: Clerk::APPROVER }) };
    let path = format!("/desk/payees/{month}");
    loop {
        let payees = country.desk(maker).get(maker, &path).await.json();
        assert_eq!(payees["obstacles"], json!([]), "the payees of {province} for {month}");
        if payees["orders"] == 0 {
            return note_balances(country, province, &payees).await;
        }
        let run = Request { path: format!("{path}/run"), body: json!({}) };
        country.demand_item(team, "order_disbursement", run).await;
        if fen(&payees["to_pay"]) == 0 {
            continue;
        }
        let id = &country.sent_items.last().expect("the run").id;
        let file = country.desk(maker).get(maker, &format!("/desk/runs/{id}/csv")).await.success();
        let (answer, sum) = transfer(country, &file);
        assert_eq!(sum, fen(&payees["to_pay"]), "the file and the headline of {province} for {month}");
        let body = json!({"content": BASE64_STANDARD.encode(answer)});
        country
            .demand_item(team, "report_disbursement", Request { path: format!("{path}/results"), body })
            .await;
    }
}

/// The bank carries out the file of a run. Returns its answer, and the sum of the file.
fn transfer(country: &mut Country, file: &[u8]) -> (String, money::Fen) {
    let mut answer = "拨付单号,金额,结果\n".to_owned();
    let mut sum = 0;
    for row in read_page(file) {
        let amount = money::parse(&row["amount"]);
        let has_failed = country.chance(0.15);
        if has_failed {
            country.story.counts.add(TRANSFER_FAILED);
        } else {
            *country.bank_accounts.entry(institution(&row["institution"]).to_owned()).or_default() += amount;
        }
        sum += amount;
        answer +=
            &format!("{},{},{}\n", row["reference"], row["amount"], if has_failed { "失败" } else { "成功" });
    }
    (answer, sum)
}

/// Notes what is held back and what is owed. Now and then, an institution repays its debt instead.
async fn note_balances(country: &mut Country, province: &'static str, payees: &serde_json::Value) {
    country.unsettled.retain(|(of, _), _| *of != province);
    for row in items(&payees["rows"]) {
        let payee = institution(text(&row["institution"])).to_owned();
        let (held, debt) = (fen(&row["held"]), fen(&row["debt"]));
        assert!(held == 0 || row["suspension"].is_string(), "only a suspension holds money back: {row}");
        if debt > 0 && country.chance(0.3) {
            let (code, area, file) = (&row["institution"], &row["area"], country.case_number());
            let fields = json!({"institution": code, "area": area, "amount": row["debt"], "repaid": true, "file": file});
            country.demand(&Role::Province(province), "adjust_disbursement", fields).await;
            *country.bank_accounts.entry(payee).or_default() -= debt;
        } else {
            *country.unsettled.entry((province, payee)).or_default() += held - debt;
        }
    }
}
