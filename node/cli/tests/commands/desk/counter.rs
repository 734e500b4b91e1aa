//! The work that one clerk finishes alone.

use super::browser::{Browser, PAGE_HEADERS, path_of};
use super::ledger::Ledger;
use super::process::PERSON_KEY;
use crate::family::{DAUGHTER, FATHER, ZHENGZHOU, yuan};
use client::Caller;
use futures::future::join_all;
use gateway::PersonKey;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// The example of GB 11643.
const CARD: &str = "11010519491231002X";
/// The same with a wrong check digit.
const ODD_CARD: &str = "110105194912310021";

/// Binds the holder of the card to the daughter. The relative is new to the ledger, and insured in an area.
async fn bind_card(clerk: &Browser, area: &str) -> (Value, Value) {
    let person =
        clerk.post("/desk/identify", json!({"type": "01", "number": CARD})).await.ok()["person"].clone();
    let enrolment = json!({"insurance": "INSURANCE_RESIDENT", "area": area});
    let proposal = json!({"donor": DAUGHTER, "beneficiary": person, "kinship": "KINSHIP_PARENT", "beneficiary_enrolment": enrolment});
    let item = clerk.carry_out(json!({"enrol_and_propose": proposal})).await;
    let events = item["steps"][0]["result"]["events"].as_array().expect("events");
    let relation =
        events.iter().find_map(|event| event["relation_proposed"].get("relation")).expect("a relation");
    (person, relation.clone())
}

/// True if a file in a folder, or below it, has a text.
fn has_text(folder: &Path, text: &str) -> bool {
    let mut paths = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    paths.any(|path| match fs::read(&path) {
        Ok(bytes) => String::from_utf8_lossy(&bytes).contains(text),
        Err(_) => has_text(&path, text),
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_card_becomes_an_id_and_its_number_goes_nowhere() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let (person, relation) = bind_card(&li, ZHENGZHOU).await;
    assert_eq!(person, PersonKey::new(PERSON_KEY).person("01", CARD));
    let odd = li.post("/desk/identify", json!({"number": ODD_CARD, "allow_odd": true})).await.ok();
    assert_eq!(odd["is_odd"], true);
    li.get(&format!("/v1/persons/{DAUGHTER}")).await.ok();

    let with_note = |note: String| json!({"transactions": [ledger.raise("1.00")], "note": note});
    let recall = |file: String| json!({"recall_import": {"relation": relation, "file": file}});
    let typo = |value: Value| json!({"propose_relation": {"donor": DAUGHTER, "kinship": value}});
    for (answer, reason, field) in [
        (li.post("/desk/identify", json!({"number": ODD_CARD})).await, "CHECK_DIGIT", json!("number")),
        (li.post("/desk/identify", json!({"number": "110105****1231002X"})).await, "MASKED", json!("number")),
        (li.post("/desk/identify", json!({"allow_odd": CARD})).await, "MALFORMED", Value::Null),
        (li.post("/desk/items", with_note(format!("本人{CARD}。"))).await, "IDENTITY_NUMBER", json!("note")),
        (li.try_draft(recall(format!("A-{CARD}"))).await, "IDENTITY_NUMBER", json!("file")),
        (
            li.try_draft(json!({"activate_wallet": {"person": CARD}})).await,
            "IDENTITY_NUMBER",
            json!("person"),
        ),
        (li.try_draft(json!({"activate_wallet": {CARD: 1}})).await, "MALFORMED", json!("***")),
        (li.try_draft(typo(ODD_CARD.into())).await, "MALFORMED", json!("kinship")),
        (li.get(&format!("/v1/persons/{CARD}/balances")).await, "IDENTITY_NUMBER", Value::Null),
        (li.get(&format!("/v1/decisions?staff=%31{}", &CARD[1..])).await, "IDENTITY_NUMBER", Value::Null),
    ] {
        let error = answer.refused(400, reason);
        assert!(error["field"] == field && !error.to_string().contains("1231002"), "{error}");
    }
    let reference = "回单 202610300000123456";
    assert_eq!(li.post("/desk/items", with_note(reference.into())).await.ok()["note"], reference);
    desk.browser(CARD).get("/desk/me").await.refused(403, "UNKNOWN_LOGIN");
    fs::remove_file(desk.folder.join(format!("staff-{CARD}.crt"))).expect("removed");

    desk.server().signal(Signal::TERM);
    assert_eq!(desk.server().wait(crate::program::HANG_TIMEOUT).await.code, Some(0));
    let Ledger { secured, .. } = ledger;
    secured.cluster.node.shutdown().await;
    let folder = secured.dir.path();
    assert!(!has_text(folder, &CARD[..17]));
    assert!(
        has_text(&desk.folder.join("data"), reference)
            && has_text(&folder.join("node/trail"), "staff/320500/li")
    );
    let log = desk.log();
    assert!(log.contains("login=\"li\"") && !log.contains(DAUGHTER) && !log.contains("李娜"), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clerk_does_only_the_work_of_her_role_and_her_city() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let [li, nanjing] = ["li", "nanjing"].map(|login| desk.browser(login));
    for name in ["查询员 007", "wang", "finance"] {
        desk.browser(name).try_draft(ledger.raise("1.00")).await.refused(403, "WRONG_ROLE");
    }
    let credit = json!({"credit_account": {"person": DAUGHTER, "amount": "1.00"}});
    li.try_draft(credit).await.refused(403, "VERB_NOT_OFFERED");
    let mut as_province = ledger.raise("1.00");
    as_province["caller"] = json!({"province": "32"});
    li.try_draft(as_province).await.refused(400, "MALFORMED");
    li.try_draft(json!([ledger.raise("1.00"), ledger.take_back("1.00")])).await.refused(400, "ITEM_MIXED");
    li.try_draft(json!([])).await.refused(400, "ITEM_SIZE");

    assert_eq!(nanjing.get(&format!("/v1/persons/{DAUGHTER}")).await.status, 404);
    let foreign = nanjing.draft(ledger.raise("1.00")).await;
    assert_eq!(foreign["steps"][0]["forecast"]["reason"], "REASON_NOT_PERMITTED");
    assert!(foreign["may"] == json!([]) && foreign["steps"][0]["forecast"]["reason_text"]["zh"].is_string());
    nanjing.click("send", &foreign).await.refused(409, "FORECAST_REFUSED");

    let draft = li.draft(ledger.raise("10.00")).await;
    desk.browser("both").click("send", &draft).await.refused(404, "NOT_FOUND");
    let done = li.finish("send", &draft).await.in_state("done");
    assert_eq!(done["steps"][0]["transaction"]["caller"], json!({"agency": "320500"}));
    nanjing.get(&path_of(&done)).await.refused(404, "NOT_FOUND");
    desk.browser("chief").get(&path_of(&done)).await.ok();
    desk.browser("province").carry_out(ledger.raise("20.00")).await;

    li.draft(ledger.raise("5.00")).await;
    assert_eq!(li.list("mine").await, [done["id"].clone()]);
    assert_eq!(ledger.unused().await, "430.00");
    assert_eq!(ledger.decisions("staff/320500/li").await, ["set_quota"]);
    assert_eq!(ledger.decisions("staff/32/province").await, ["set_quota"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mistake_names_its_field_in_both_languages() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let date = |day: &str, file: &str| json!({"date_death": {"person": DAUGHTER, "day": day, "file": file}});
    let enrolment = json!({"insurance": "INSURANCE_RESIDENT", "area": "4101"});
    let proposal = json!({"donor": DAUGHTER, "beneficiary": FATHER, "kinship": "KINSHIP_PARENT", "beneficiary_enrolment": enrolment});
    for (transaction, field, english, chinese) in [
        (ledger.raise("5"), "amount", "with two decimals", "金额应以元为单位"),
        (ledger.raise(""), "amount", "amount is empty", "金额为空"),
        (date("2026-02-30", "A-1"), "day", "such as 2026-10-03", "有效日期"),
        (date("2026-02-03", "A 1"), "file", "letters, digits and hyphens", "案号应为"),
        (json!({"enrol_and_propose": proposal}), "beneficiary_enrolment.area", "six digits", "统筹区"),
    ] {
        let error = li.try_draft(transaction).await.refused(400, "MALFORMED");
        let has = |language: &str, words| error["reason_text"][language].to_string().contains(words);
        assert!(error["field"] == field && has("en", english) && has("zh", chinese), "{error}");
    }
    let long = json!({"transactions": [ledger.raise("1.00")], "note": "长".repeat(201)});
    assert_eq!(li.post("/desk/items", long).await.refused(400, "NOTE_TOO_LONG")["field"], "note");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_click_raises_a_quota_once_whether_it_is_doubled_or_cut_off() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let draft = li.draft(ledger.raise("1.00")).await;
    let mut answers = join_all([(); 6].map(|()| li.finish("send", &draft))).await;
    answers.push(li.click("send", &draft).await);
    let items: Vec<Value> = answers.into_iter().map(|answer| answer.in_state("done")).collect();
    assert!(items.iter().all(|item| *item == items[0]));

    // These are several tabs with the same form.
    let drafts = join_all([(); 4].map(|()| li.draft(ledger.raise("10.00")))).await;
    join_all(drafts.iter().map(|draft| li.click("send", draft))).await;
    join_all(drafts.iter().map(|draft| li.outcome(draft))).await;
    let mut states = Vec::new();
    for draft in &drafts {
        states.push(li.finish("send", draft).await.ok()["state"].to_string());
    }
    states.sort();
    assert_eq!(states.concat(), r#""done""outdated""outdated""outdated""#);

    let draft = li.draft(ledger.raise("100.00")).await;
    let mut connection = li.connect().await.expect("connected");
    connection.send(&format!("POST {}/send", path_of(&draft)), PAGE_HEADERS, "").await.expect("sent");
    drop(connection);
    li.finish("send", &draft).await.in_state("done");
    assert_eq!(ledger.unused().await, "511.00");
    assert_eq!(ledger.decisions("staff/320500/li").await, ["set_quota"; 3]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_draft_is_outdated_when_its_money_would_differ() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let release = json!({"release_relation": {"relation": ledger.relation}});
    let stale_release = li.draft(release.clone()).await;
    let raise = li.draft(ledger.raise("1.00")).await;
    ledger.spend("50.00").await;
    assert_eq!(li.click("send", &stale_release).await.in_state("outdated")["outdated_by"], "records");
    li.finish("send", &raise).await.in_state("done");
    li.carry_out(release).await;

    let (person, relation) = bind_card(&li, "320500").await;
    li.carry_out(json!({"activate_wallet": {"person": person}})).await;
    li.carry_out(json!({"accept_relation": {"relation": relation}})).await;
    li.carry_out(json!({"set_quota": {"relation": relation, "amount": "100.00"}})).await;
    let cluster = &ledger.secured.cluster;
    let year = cluster.clock.now().month().year + 1;
    cluster.set_tariff("320500", year, "400.00").await;
    let premium = json!({"pay_premium": {"beneficiary": person, "premium": "PREMIUM_RESIDENT", "year": year, "amount": "400.00"}});
    let cash = |item: &Value, part: &str| item["steps"][0][part]["events"][0]["settled"]["cash"].clone();
    let stale_premium = li.draft(premium.clone()).await;
    assert_eq!(cash(&stale_premium, "forecast"), "300.00", "{stale_premium}");
    let relation = relation.as_str().expect("an id");
    cluster.done(cluster.acting_as(Caller::person(DAUGHTER)).set_quota(relation, yuan("50.00"))).await;
    li.click("send", &stale_premium).await.in_state("outdated");
    assert_eq!(cash(&li.carry_out(premium).await, "result"), "250.00");
}
