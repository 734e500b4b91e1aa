//! The month's end.

use super::ledger::Ledger;
use crate::family::{SUZHOU, ZHENGZHOU};
use client::{Caller, DisputeReason};
use serde_json::{Value, json};

/// A transaction type about the line in which Suzhou owes Zhengzhou 600.00.
fn about_line(ledger: &Ledger, transaction_type: &str, amount: &str) -> Value {
    json!({transaction_type: {"month": ledger.month, "payer": SUZHOU, "payee": ZHENGZHOU, "amount": amount}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_nation_closes_a_month_and_a_province_confirms_and_pays_once() {
    let ledger = Ledger::new().await;
    let month = &ledger.month;
    let nation = ledger.desk("national").await;
    let desk = ledger.desk("32").await;
    let [finance, chief, wang] = ["finance", "chief", "wang"].map(|login| desk.browser(login));
    let confirm = about_line(&ledger, "confirm_clearing", "600.00");
    assert_eq!(finance.draft(confirm.clone()).await["may"], json!([]));

    let close = json!({"close_period": {"month": month}});
    finance.try_draft(close.clone()).await.refused(403, "WRONG_OFFICE");
    let item = nation.browser("finance").prepare(close).await;
    nation.browser("chief").finish("approve", &item).await.in_state("done");
    nation
        .browser("chief")
        .post("/desk/identify", json!({"number": "1"}))
        .await
        .refused(409, "NO_PERSON_KEY");

    let city = desk.browser("city-finance");
    city.try_draft(confirm.clone()).await.refused(403, "WRONG_OFFICE");
    let own_lines = city.get(&format!("/v1/months/{month}/clearing?area={SUZHOU}")).await.ok();
    assert_eq!(own_lines["lines"][0]["amount"], "600.00");
    finance.try_draft(json!([confirm, confirm])).await.refused(400, "ITEM_MIXED");

    let cluster = &ledger.secured.cluster;
    let henan = cluster.acting_as(Caller::province("41"));
    let item = finance.prepare(confirm).await;
    assert_eq!(chief.list(&format!("open&month={month}")).await, [item["id"].clone()]);
    assert!(chief.list("open&month=2020-01").await.is_empty());
    wang.click("approve", &item).await.refused(404, "NOT_FOUND");
    cluster.done(henan.confirm_clearing(month, SUZHOU, ZHENGZHOU, "600.00")).await;
    chief.finish("approve", &item).await.in_state("done");

    let pay = about_line(&ledger, "pay_clearing", "100.00");
    let item = finance.prepare(pay.clone()).await;
    finance.try_draft(about_line(&ledger, "pay_clearing", "5.00")).await.refused(409, "ITEM_OPEN");
    cluster.done(henan.dispute_clearing(month, SUZHOU, ZHENGZHOU, DisputeReason::Other, "YY-1")).await;
    chief.click("approve", &item).await.in_state("outdated");

    let stale = finance.draft(pay.clone()).await;
    chief.finish("approve", &finance.prepare(pay).await).await.in_state("done");
    finance.click("send", &stale).await.in_state("outdated");

    // Several steps go in one batch, in their order.
    let mut recall = about_line(&ledger, "recall_clearing", "100.00");
    recall["recall_clearing"]["file"] = "YB-4".into();
    let item = finance.prepare(json!([about_line(&ledger, "pay_clearing", "50.00"), recall])).await;
    let done = chief.finish("approve", &item).await.in_state("done");
    assert_eq!(done["steps"][1]["result"]["events"][0]["recall_asked"]["amount"], "100.00", "{done}");
    assert_eq!(cluster.client.clearing(month).all().await.expect("lines")[0].paid, "150.00");
    let transaction_types =
        ["recall_clearing chief", "pay_clearing chief", "pay_clearing chief", "confirm_clearing chief"];
    assert_eq!(ledger.decisions("staff/32/finance").await, transaction_types);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bank_reference_marks_a_line_once_and_another_line_with_a_warning() {
    let ledger = Ledger::new().await;
    let cluster = &ledger.secured.cluster;
    cluster.done(cluster.national().close_period(&ledger.month)).await;
    for province in ["32", "41"] {
        let agency = cluster.acting_as(Caller::province(province));
        cluster.done(agency.confirm_clearing(&ledger.month, SUZHOU, ZHENGZHOU, "600.00")).await;
    }
    let desk = ledger.desk("32").await;
    let [finance, chief] = ["finance", "chief"].map(|login| desk.browser(login));
    let mark = async |payee: &str, reference: &str| {
        let mut pay = about_line(&ledger, "pay_clearing", "200.00");
        pay["pay_clearing"]["payee"] = payee.into();
        finance.post("/desk/items", json!({"transactions": [pay], "references": {"41": reference}})).await
    };

    // An item that was rejected has marked nothing.
    let rejected = finance.click("send", &mark(ZHENGZHOU, "GH-1").await.ok()).await.in_state("waiting");
    chief.click("reject", &rejected).await.in_state("rejected");
    let first = finance.click("send", &mark(ZHENGZHOU, "GH-1").await.ok()).await.in_state("waiting");
    assert_eq!(first["same_references"], json!({}));
    chief.finish("approve", &first).await.in_state("done");

    let error = mark(ZHENGZHOU, "ｇｈ－1").await.refused(409, "REFERENCE_USED");
    assert_eq!(json!([error["field"], error["item"]]), json!(["reference-41", first["id"]]));
    assert_eq!(mark("410300", "GH-1").await.ok()["same_references"], json!({"GH-1": first["id"]}));
    assert_eq!(mark(ZHENGZHOU, "GH-2").await.ok()["same_references"], json!({}));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_step_of_a_long_item_gets_its_own_dry_run() {
    let ledger = Ledger::new().await;
    let cluster = &ledger.secured.cluster;
    cluster.done(cluster.national().close_period(&ledger.month)).await;
    let desk = ledger.desk("32").await;
    let line = |number: u32| {
        let mut line = about_line(&ledger, "confirm_clearing", "600.00");
        line["confirm_clearing"]["payee"] = (410_100 + number).to_string().into();
        line
    };
    let finance = desk.browser("finance");
    finance.try_draft((0..5_001).map(line).collect()).await.refused(400, "ITEM_SIZE");
    let draft = finance.draft((0..40).map(line).collect()).await;
    let outcome = |step: usize| draft["steps"][step]["forecast"]["outcome"].clone();
    assert_eq!([0, 1, 39].map(outcome), ["OUTCOME_DONE", "OUTCOME_REFUSED", "OUTCOME_REFUSED"]);
    assert_eq!(draft["may"], json!([]));
}
