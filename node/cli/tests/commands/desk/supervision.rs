//! What keeps one clerk from giving an account away unseen.

use super::ledger::Ledger;
use super::process::PROXY;
use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, yuan};
use client::Caller;
use client::v1::Insurance;
use serde_json::{Value, json};
use std::fs;

fn ids(found: &Value) -> Vec<&Value> {
    found["items"].as_array().expect("a list").iter().map(|item| &item["id"]).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_gift_waits_however_it_is_split_and_so_does_a_second_spouse() {
    let ledger = Ledger::new().await;
    let cluster = &ledger.secured.cluster;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let mut desk = ledger.desk_via("32", &ledger.address());
    desk.edit("data_dir", "approve_gifts_above = '100.00'\ndata_dir");
    desk.start().await;
    let [li, both, wang] = ["li", "both", "wang"].map(|login| desk.browser(login));
    let donors = [1, 2].map(|number| uuid::Uuid::from_u128(number).to_string());
    for donor in &donors {
        cluster.done(suzhou.enrol_person(donor, Insurance::Employee, SUZHOU)).await;
        cluster.done(suzhou.credit_account(donor, yuan("900.00"), &ledger.month)).await;
        cluster.done(suzhou.activate_wallet(donor)).await;
    }
    let marry = |donor| json!({"propose_relation": {"donor": donor, "beneficiary": FATHER, "kinship": "KINSHIP_SPOUSE"}});
    let bound = li.carry_out(marry(&donors[0])).await;
    li.prepare(marry(&donors[1])).await;
    let relation = format!("{}-0", bound["steps"][0]["result"]["index"].as_str().expect("an index"));
    cluster.done(cluster.acting_as(Caller::person(FATHER)).accept_relation(&relation)).await;

    // Two clerks give from two donors at the same moment.
    let first = li.draft(ledger.raise("60.00")).await;
    let second = both.draft(json!({"set_quota": {"relation": relation, "amount": "40.01"}})).await;
    assert_eq!([&first["needs_approval"], &second["needs_approval"]], [false, false]);
    let (first, second) = tokio::join!(li.finish("send", &first), both.finish("send", &second));
    let mut items = [first.ok(), second.ok()];
    items.sort_by_key(|item| item["state"].to_string());
    assert_eq!([&items[0]["state"], &items[1]["state"]], ["done", "waiting"]);
    wang.finish("approve", &items[1]).await.in_state("done");
    desk.start().await;
    li.prepare(ledger.raise("0.01")).await;
    assert_eq!(ledger.unused().await, "460.00");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_setting_one_clerk_gives_5000_yuan_at_most() {
    let ledger = Ledger::new().await;
    let cluster = &ledger.secured.cluster;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    cluster.done(suzhou.credit_account(DAUGHTER, yuan("80000.00"), &ledger.month)).await;
    let desk = ledger.desk("32").await;
    let li = desk.browser("li");
    li.carry_out(ledger.raise("2500.00")).await;
    li.carry_out(ledger.raise("2500.00")).await;
    let unused = ledger.unused().await;
    li.prepare(ledger.raise("0.01")).await;
    assert_eq!(ledger.unused().await, unused);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_ids_of_both_parties_neither_reset_the_threshold_nor_hide_earlier_items() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_via("32", &ledger.address());
    desk.edit("data_dir", "approve_gifts_above = '100.00'\ndata_dir");
    desk.start().await;
    let [li, wang] = ["li", "wang"].map(|login| desk.browser(login));
    let first = li.carry_out(ledger.raise("60.00")).await;
    let [hers, his] = [1, 2].map(|number| uuid::Uuid::from_u128(number).to_string());
    let freed = li.prepare(json!({"free_id": {"id": DAUGHTER, "new_id": hers, "file": "YB-1"}})).await;
    wang.finish("approve", &freed).await.in_state("done");
    let cluster = &ledger.secured.cluster;
    let replace = client::v1::ReplaceId { person: FATHER.into(), new_id: his, file: "YB-2".into() };
    cluster.done(cluster.national().call(replace)).await;

    let second = li.prepare(ledger.raise("40.01")).await;
    assert_eq!(second["concern"]["sum"], "100.01");
    let listed = li.list(&format!("person&id={hers}")).await;
    assert_eq!(listed, [&second, &freed, &first].map(|item| item["id"].clone()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn supervisors_find_the_work_of_their_office_and_nobody_else_lists_it() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let [li, both, auditor, nanjing] = ["li", "both", "auditor", "nanjing"].map(|login| desk.browser(login));
    let raised = both.carry_out(ledger.raise("5.00")).await;
    let recalled = li.prepare(ledger.take_back("1.00")).await;
    auditor.click("approve", &recalled).await.refused(403, "WRONG_ROLE");
    both.finish("approve", &recalled).await.in_state("done");
    let closed = both.carry_out(json!({"deactivate_wallet": {"person": DAUGHTER}})).await;
    li.draft(ledger.raise("7.00")).await;

    let all = [&closed["id"], &recalled["id"], &raised["id"]];
    for (filter, expected) in [
        (json!({}), &all[..]),
        (json!({"clerk": "both"}), &all[..]),
        (json!({"clerk": "李娜"}), &all[1..2]),
        (json!({"term": " yb-1"}), &all[1..2]),
        (json!({"term": "B-"}), &all[1..2]),
        (json!({"term": FATHER}), &all[1..]),
        (json!({"before": recalled["id"]}), &all[2..]),
        (json!({"until": 1_000}), &[]),
    ] {
        assert_eq!(ids(&auditor.post("/desk/search", filter.clone()).await.ok()), expected, "{filter}");
        assert!(ids(&nanjing.post("/desk/search", filter).await.ok()).is_empty());
    }
    li.post("/desk/search", json!({})).await.refused(403, "WRONG_ROLE");
    li.get("/desk/risks/2026-10").await.refused(403, "WRONG_ROLE");
    let suspend = json!({"suspend": {"party": {"institution": HOSPITAL}, "reason": "SUSPENSION_REASON_OTHER", "file": "A"}});
    li.try_draft(suspend).await.refused(403, "WRONG_OFFICE");
    desk.browser_with(Some(&desk.proxy_authority.issue(PROXY)))
        .with("x-remote-user: 查询员 007")
        .get("/desk/me")
        .await
        .ok();

    // One query of the ledger finds what a clerk has made and approved, with any size of page.
    for rows in 1..=3 {
        let pages = ledger.secured.cluster.client.decisions("staff/320500/both").page_size(rows);
        let transaction_types: Vec<String> =
            pages.all().await.expect("a list").into_iter().map(|decision| decision.verb).collect();
        assert_eq!(transaction_types, ["deactivate_wallet", "recall_import", "set_quota"]);
    }
    assert!(ledger.decisions("staff/320100/both").await.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn staff_learn_before_any_form_whether_a_colleague_could_approve_it() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_via("32", &ledger.address());
    desk.edit("chief = { office = '32'", "chief = { office = '320100'");
    desk.edit("province = { office = '32', role = 'counter' }", "");
    desk.start().await;
    for (login, expected) in [("wang", [true, false]), ("chief", [true, false]), ("finance", [false, false])]
    {
        let me = desk.browser(login).get("/desk/me").await.ok();
        assert_eq!([&me["has_approver"], &me["has_provincial_approver"]], expected, "{login}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_store_learns_from_the_ledger_what_was_done_since() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let [li, wang, chief] = ["li", "wang", "chief"].map(|login| desk.browser(login));
    let [store, backup] = ["data/items.redb", "backup"].map(|name| desk.folder.join(name));
    // The same work was done before, which does not count.
    wang.finish("approve", &li.prepare(ledger.take_back("10.00")).await).await.in_state("done");
    let item = li.prepare(ledger.take_back("10.00")).await;
    for (from, to, approver) in [(&store, &backup, &wang), (&backup, &store, &chief)] {
        desk.kill();
        fs::copy(from, to).expect("copied");
        desk.start().await;
        assert_eq!(approver.finish("approve", &item).await.in_state("done")["checker"]["login"], "wang");
        assert_eq!(ledger.unused().await, "380.00");
    }
}
