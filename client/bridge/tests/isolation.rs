//! One account's trouble stays with that account.

use crate::nation::Nation;
use crate::province::{Province, book};
use crate::{run, until};
use bridge::settings::Dialect;
use client::v1::ApplicationState;
use workload::Family;

/// Lets `gongji_spend` do something else after its work for the donors whom the table `faults` names.
async fn install_faults(province: &Province) {
    province.sql("CREATE TABLE faults (donor VARCHAR(36), fault VARCHAR(16))").await;
    let work = "UPDATE book_accounts SET balance = balance - fen, frozen = frozen - fen WHERE person = who; \
         INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'spend', fen, why);";
    let procedure = match province.database.settings.kind {
        Dialect::Postgresql => format!(
            "CREATE OR REPLACE FUNCTION gongji_spend(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql AS $$
             BEGIN {work}
               CASE (SELECT fault FROM faults WHERE donor = who)
                 WHEN 'ERROR' THEN RAISE 'Li Na is sealed';
                 WHEN 'BAD_ANSWER' THEN RETURN 'OK,OK';
                 WHEN 'ABORTED' THEN PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(100);
                 ELSE RETURN 'OK';
               END CASE;
             END $$"
        ),
        Dialect::Mysql => format!(
            "CREATE OR REPLACE PROCEDURE gongji_spend(
               who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why TEXT, OUT answer TEXT)
             BEGIN {work}
               CASE (SELECT fault FROM faults WHERE BINARY donor = who)
                 WHEN 'ERROR' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'Li Na is sealed';
                 WHEN 'BAD_ANSWER' THEN SET answer = 'OK,OK';
                 WHEN 'ABORTED' THEN ROLLBACK; SET answer = 'OTHER';
                 ELSE SET answer = 'OK';
               END CASE;
             END"
        ),
    };
    province.sql(&procedure).await;
}

async fn story(nation: &Nation, province: &Province, families: Vec<&Family>) {
    let everybody = &nation.everybody;
    let [healthy, applying, locked, faulty @ ..] = &families[..] else { panic!("too few families") };
    province.open(families.iter().map(|family| &family.donor), 100_000).await;
    everybody.set_account_keeping(province.code, true, 600).await;
    province.succeeds("take-over").await;

    install_faults(province).await;
    let faults = faulty.iter().zip(["ERROR", "BAD_ANSWER", "ABORTED"]);
    for (family, fault) in faults.clone() {
        province.sql(&format!("INSERT INTO faults VALUES ('{}', '{fault}')", family.donor)).await;
    }
    let mut job = province.database.connect().await;
    job.script("START TRANSACTION").await.expect("a transaction");
    for family in [applying, locked] {
        let sql = format!("UPDATE book_accounts SET minimum = 1 WHERE person = '{}'", family.donor);
        job.script(&sql).await.expect("a lock");
    }
    // All of this arrives in one batch.
    let waiting = everybody.apply(applying, 1_000).await;
    for family in [healthy, locked].into_iter().chain(faulty) {
        everybody.pay(family, 5_000).await;
    }
    let bridge = province.run().await;

    for (family, answer) in faults.chain([(applying, "LOCKED"), (locked, "LOCKED")]) {
        let sql = format!("SELECT answer FROM gongji_waiting WHERE person = '{}'", family.donor);
        province.await_row(&sql, &[answer]).await;
    }
    let answered = everybody.await_application(&everybody.apply(healthy, 2_000).await).await;
    assert_eq!(answered.state(), ApplicationState::Funded);
    assert_eq!(book(&mut province.database.connect().await, "book_pay", &healthy.donor, 100).await, Ok(true));
    province.await_balance(&healthy.donor, 94_900, 37_000).await;
    province.await_row("SELECT COUNT(*) FROM book_entries WHERE action = 'spend'", &["1"]).await;
    until("five waiting accounts", async || bridge.metric("waiting_accounts").await == 5.0).await;
    assert_eq!(bridge.metric("uncovered_accounts").await + bridge.metric("refused_accounts").await, 0.0);
    let log = bridge.server.stderr();
    assert!(!log.contains("Li Na") && families.iter().all(|family| !log.contains(&family.donor)), "{log}");

    job.script("ROLLBACK").await.expect("the end");
    province.sql("DELETE FROM faults").await;
    // A new bridge tries all calls at once.
    drop(bridge);
    let _bridge = province.run().await;
    assert_eq!(everybody.await_application(&waiting).await.state(), ApplicationState::Funded);
    province.await_idle(&everybody.client).await;
    assert_eq!(province.assert_reconciled(nation).await, 6 * 40_000 - 5 * 5_000 + 3_000);
}

#[test]
#[ignore = "needs database servers"]
fn accounts_that_are_locked_or_fail_wait_while_all_others_go_on() {
    run(async |seed| {
        let (nation, provinces) = Province::start_both(1).await;
        let families = nation.families(seed, 12, 100_000, 40_000).await;
        let stories = provinces.iter().map(|province| {
            let own = families.iter().filter(|family| family.donor_area.starts_with(province.code));
            story(&nation, province, own.collect())
        });
        futures::future::join_all(stories).await;
    });
}
