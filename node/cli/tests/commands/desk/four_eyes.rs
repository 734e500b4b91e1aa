//! The work of the counter that a second person approves.

use super::browser::path_of;
use super::ledger::Ledger;
use crate::family::{DAUGHTER, FATHER};
use serde_json::{Value, json};

fn death(day: &str) -> Value {
    json!([{"register_death": {"person": DAUGHTER}}, {"date_death": {"person": DAUGHTER, "day": day, "file": "YB-2"}}])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_item_waits_for_another_person_of_its_office_and_survives_a_restart() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let [both, li, wang, chief, nanjing] =
        ["both", "li", "wang", "chief", "nanjing"].map(|name| desk.browser(name));
    let second_draft = li.draft(ledger.take_back("20.00")).await;
    let item = both.prepare(ledger.take_back("10.00")).await;
    assert_eq!(item["may"], json!(["withdraw"]));
    desk.start().await;

    assert_eq!(li.try_draft(ledger.take_back("30.00")).await.refused(409, "ITEM_OPEN")["item"], item["id"]);
    li.click("send", &second_draft).await.refused(409, "ITEM_OPEN");
    both.click("approve", &item).await.refused(403, "OWN_ITEM");
    li.click("approve", &item).await.refused(403, "WRONG_ROLE");
    wang.click("withdraw", &item).await.refused(403, "NOT_MAKER");
    nanjing.click("approve", &item).await.refused(404, "NOT_FOUND");
    both.click("send", &item).await.in_state("waiting");
    for (browser, listed, to_approve) in [(&both, 1, 0), (&wang, 1, 1), (&chief, 1, 1), (&nanjing, 0, 0)] {
        assert_eq!(browser.list("inbox").await.len(), listed);
        assert_eq!(browser.get("/desk/me").await.ok()["inbox"], to_approve);
    }
    desk.wait_for_page("/metrics", "gongji_desk_waiting_items 1").await;
    assert_eq!(ledger.unused().await, "400.00");

    let (first, second) = tokio::join!(wang.finish("approve", &item), chief.finish("approve", &item));
    let done = first.in_state("done");
    assert_eq!(done, second.ok());
    both.click("withdraw", &item).await.in_state("done");
    wang.click("reject", &item).await.in_state("done");
    assert_eq!(ledger.unused().await, "390.00");
    let checker = done["checker"]["login"].as_str().expect("a login");
    assert_eq!(ledger.decisions("staff/320500/both").await, [format!("recall_import {checker}")]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_item_that_is_rejected_withdrawn_or_outdated_is_never_sent() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let [li, wang] = ["li", "wang"].map(|login| desk.browser(login));
    let item = li.prepare(ledger.take_back("10.00")).await;
    let rejected =
        wang.post(&format!("{}/reject", path_of(&item)), json!({"note": "<b>材料不全"})).await.ok();
    assert_eq!([&rejected["checker"]["name"], &rejected["checker_note"]], ["王芳", "<b>材料不全"]);
    wang.click("approve", &item).await.in_state("rejected");

    let item = li.prepare(ledger.take_back("10.00")).await;
    li.click("withdraw", &item).await.in_state("withdrawn");
    wang.click("approve", &item).await.in_state("withdrawn");

    let item = li.prepare(ledger.take_back("10.00")).await;
    desk.browser("both").carry_out(ledger.raise("100.00")).await;
    assert_eq!(wang.click("approve", &item).await.in_state("outdated")["outdated_by"], "records");

    let item = li.prepare(ledger.take_back("10.00")).await;
    desk.edit("role = 'counter'", "role = 'viewer'");
    desk.reload().await;
    assert_eq!(wang.click("approve", &item).await.in_state("outdated")["outdated_by"], "maker");
    assert!(ledger.decisions("staff/320500/li").await.is_empty());

    // Whoever wins a race, both are told the truth.
    let both = desk.browser("both");
    let mut done = 0;
    for _ in 0..5 {
        let item = both.prepare(ledger.take_back("1.00")).await;
        let (approved, withdrawn) =
            tokio::join!(wang.finish("approve", &item), both.finish("withdraw", &item));
        let state = approved.ok()["state"].clone();
        assert!(state == "done" || state == "withdrawn", "{state}");
        assert_eq!(withdrawn.ok()["state"], state);
        done += u32::from(state == "done");
    }
    assert_eq!(ledger.unused().await, format!("{}.00", 500 - done));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_city_registers_a_death_with_its_day_and_only_the_province_revokes_it() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let [li, wang, chief] = ["li", "wang", "chief"].map(|login| desk.browser(login));
    let future = li.draft(death("2999-01-01")).await;
    assert_eq!(future["steps"][1]["forecast"]["reason"], "REASON_DATE_IN_FUTURE");
    assert_eq!(future["may"], json!([]));

    let day = format!("{}-02", ledger.month);
    let item = li.prepare(death(&day)).await;
    ledger.spend("50.00").await;
    wang.finish("approve", &item).await.in_state("done");
    let person = async || li.get(&format!("/v1/persons/{DAUGHTER}")).await.ok()["person"].clone();
    assert_eq!(person().await["died_on"], day);
    assert_eq!(ledger.decisions("staff/320500/li").await, ["date_death wang", "register_death wang"]);

    let revoke = |person| json!({"revoke_death": {"person": person, "file": "苏医保〔2026〕3号"}});
    li.try_draft(revoke(FATHER)).await.refused(403, "WRONG_OFFICE");
    desk.browser("nanjing").try_draft(revoke(DAUGHTER)).await.refused(403, "WRONG_OFFICE");
    let item = li.prepare(revoke(DAUGHTER)).await;
    wang.click("approve", &item).await.refused(403, "WRONG_OFFICE");
    chief.finish("approve", &item).await.in_state("done");
    assert_eq!(person().await["status"], "INSURANCE_STATUS_NORMAL");
    assert_eq!(ledger.decisions("staff/32/li").await, ["revoke_death chief"]);

    let new_id = "6f9619ff-8b86-4011-b42d-00c04fc96411";
    let stale = li.prepare(death(&day)).await;
    let item =
        li.prepare(json!({"replace_id": {"person": DAUGHTER, "new_id": new_id, "file": "YB-3"}})).await;
    chief.finish("approve", &item).await.in_state("done");
    assert_eq!(person().await["person"], new_id);
    wang.click("approve", &stale).await.in_state("outdated");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_death_is_outdated_when_it_would_end_other_relations_than_its_approver_reads() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let item = li.prepare(json!({"register_death": {"person": DAUGHTER}})).await;
    li.carry_out(json!({"release_relation": {"relation": ledger.relation}})).await;
    desk.browser("wang").click("approve", &item).await.in_state("outdated");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clerk_cannot_give_past_the_desk() {
    let ledger = Ledger::new().await;
    ledger.secured.issue("li", "staff/320500/li");
    let gift = ["send", "set-quota", "--relation", &ledger.relation, "--amount", "3000"];
    let sent = ledger.secured.run("li", &gift).await;
    assert!(sent.code != 0 && format!("{sent:?}").contains("desk"), "{sent:?}");
    assert_eq!(ledger.unused().await, "400.00");
    ledger
        .secured
        .run("li", &["send", "release-relation", "--relation", &ledger.relation])
        .await
        .done("done");
}
