//! The ledger is restored, and the desk sends again what that has lost.

use super::browser::{Browser, path_of};
use super::ledger::Ledger;
use crate::family::{DAUGHTER, SUZHOU, yuan};
use crate::program::wait_until;
use client::{Caller, Insurance, Side};
use serde_json::{Value, json};

const SON: &str = "6f9619ff-8b86-4011-b42d-00c04fc96401";

impl Ledger {
    async fn restore(self) -> Ledger {
        Ledger { secured: self.secured.restore().await, ..self }
    }

    /// Waits until the desk of Jiangsu is ticked off the checklist.
    async fn wait_for_desk(&self) {
        let is_ticked = async || {
            let output = self.secured.run("32", &["catch-up"]).await;
            output.out.contains("[x] desk-") || output.code == 0
        };
        wait_until("the desk has repeated its work", is_ticked).await;
    }

    /// Starts the desk of Jiangsu, and saves a backup that has it on the checklist.
    async fn desk_and_backup(&self) -> super::process::DeskProcess {
        let desk = self.desk("32").await;
        let is_known = async || !self.decisions("staff/32/catch-up").await.is_empty();
        wait_until("the ledger knows the desk", is_known).await;
        self.secured.save().await;
        desk
    }

    async fn report_bills(&self) {
        for province in ["32", "41"] {
            self.secured.run(province, &["catch-up", "--done", "bills"]).await;
        }
    }

    fn release(&self) -> Value {
        json!({"release_relation": {"relation": self.relation}})
    }
}

async fn state_of(clerk: &Browser, item: &Value) -> Value {
    clerk.get(&path_of(item)).await.ok()["state"].take()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lost_items_are_sent_again_once_and_in_their_order() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_and_backup().await;
    let li = desk.browser("li");
    let cluster = &ledger.secured.cluster;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    cluster.done(suzhou.enrol_person(SON, Insurance::Resident, SUZHOU)).await;
    cluster.done(suzhou.activate_wallet(SON)).await;
    li.carry_out(ledger.raise("10.00")).await;
    ledger.secured.save().await;
    li.carry_out(ledger.raise("20.00")).await;
    li.carry_out(ledger.release()).await;
    let proposal = json!({"donor": DAUGHTER, "beneficiary": SON, "kinship": "KINSHIP_CHILD"});
    let bound = li.carry_out(json!({"propose_relation": proposal})).await;
    let lost = bound["steps"][0]["result"]["events"][0]["relation_proposed"]["relation"].clone();
    li.carry_out(json!({"accept_relation": {"relation": lost}})).await;
    li.carry_out(json!({"set_quota": {"relation": lost, "amount": "70.00"}})).await;
    let mut before = ledger.decisions("staff/320500/li").await;
    // A restored ledger does not know the transaction types of the decisions in its backup.
    before.last_mut().expect("the first quota").clear();

    desk.kill();
    let ledger = ledger.restore().await;
    assert_eq!(ledger.unused().await, "410.00");
    let early = ledger.secured.run("32", &["catch-up", "--done", "bills"]).await;
    assert!(early.code == 8 && early.out.contains("[ ] desk-"), "{early:?}");
    desk.start().await;
    let has_begun = async || ledger.decisions("staff/320500/li").await.len() > 1;
    wait_until("the first item is sent again", has_begun).await;
    desk.start().await;
    ledger.wait_for_desk().await;

    let client = &ledger.secured.cluster.client;
    let relations = client.relations(DAUGHTER, Side::Donor).all().await.expect("a list");
    assert!(relations[0].relation != lost && relations[0].unused == "70.00", "{relations:?}");
    assert_eq!(ledger.decisions("staff/320500/li").await, before);
    assert!(li.list("lost").await.is_empty());

    desk.start().await;
    li.carry_out(json!({"set_quota": {"relation": relations[0].relation, "amount": "1.00"}})).await;
    before.insert(0, "set_quota".into());
    assert_eq!(ledger.decisions("staff/320500/li").await, before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_release_waits_for_the_bills_that_had_spent_its_quota() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk_and_backup().await;
    let li = desk.browser("li");
    ledger.spend("300.00").await;
    let release = li.carry_out(ledger.release()).await;

    let ledger = ledger.restore().await;
    wait_until("the release is lost", async || state_of(&li, &release).await == "lost").await;
    assert_eq!(li.list("lost").await, [release["id"].clone()]);
    ledger.spend("300.00").await;
    wait_until("it is done again", async || state_of(&li, &release).await == "done").await;
    let relation = ledger.secured.cluster.client.relation(&ledger.relation).await.expect("a relation").value;
    assert_eq!([relation.used, relation.unused], ["900.00", "0.00"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_refused_now_is_listed_and_a_mistake_is_left_out() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_and_backup().await;
    let li = desk.browser("li");
    let mistake = li.carry_out(ledger.raise("5.00")).await;
    let gift = li.carry_out(ledger.raise("1000.00")).await;
    desk.kill();

    let ledger = ledger.restore().await;
    let cluster = &ledger.secured.cluster;
    let daughter = cluster.acting_as(Caller::person(DAUGHTER));
    cluster.done(daughter.set_quota(&ledger.relation, yuan("3500.00"))).await;
    desk.edit("tls_cert_file", &format!("not_repeated = [{}]\ntls_cert_file", mistake["id"]));
    desk.start().await;
    ledger.report_bills().await;
    ledger.wait_for_desk().await;

    assert_eq!([state_of(&li, &mistake).await, state_of(&li, &gift).await], ["withdrawn", "refused"]);
    assert_eq!(li.list("lost").await, [gift["id"].clone(), mistake["id"].clone()]);
    assert_eq!(ledger.unused().await, "3900.00");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_restore_hides_no_loss_from_a_desk_that_was_down() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk_and_backup().await;
    desk.browser("li").carry_out(ledger.raise("20.00")).await;
    desk.kill();
    let ledger = ledger.restore().await;
    ledger.spend("1.00").await;
    ledger.secured.save().await;

    let ledger = ledger.restore().await;
    desk.start().await;
    ledger.wait_for_desk().await;
    assert_eq!(ledger.unused().await, "419.00");
}
