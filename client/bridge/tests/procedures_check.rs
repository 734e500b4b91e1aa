//! `check` passes a book with procedures only after it has tried the province's own payment on frozen money.

use crate::databases::Database;
use crate::nation::Nation;
use crate::province::Province;
use crate::{run, until};
use bridge::settings::Dialect;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

const PERSON: &str = "00000000-0000-4000-8000-000000000001";
const CLOSED: &str = "00000000-0000-4000-8000-000000000002";

/// Runs `check` with a command that asks this test to pay 0.01 yuan, if the account fulfils a condition.
async fn check(province: &Province, condition: &str, more: &str, code: i32, words: &str) {
    let script = province.config.with_extension("sh");
    let asked = province.config.with_extension("asked");
    let text = format!("#!/bin/sh\ntouch {asked:?}\nwhile [ -e {asked:?} ]; do sleep 0.05; done\n");
    fs::write(&script, text).expect("written");
    fs::set_permissions(&script, Permissions::from_mode(0o700)).expect("changed");
    let sql = format!(
        "UPDATE book_accounts SET frozen = LEAST(frozen, balance - 1), balance = balance - 1 \
         WHERE person = '{PERSON}' AND {condition}"
    );
    let pay = async {
        loop {
            until("the command", async || asked.exists()).await;
            province.sql(&sql).await;
            fs::remove_file(&asked).expect("removed");
        }
    };
    let arguments = format!("check --account {PERSON} --pay-command {}{more}", script.display());
    tokio::select! {
        output = province.finish(&arguments) => {
            let has_words = output.stdout.contains(words) || output.stderr.contains(words);
            assert!(output.code == Some(code) && has_words, "{arguments} must say {words:?}: {output:?}");
        }
        () = pay => {}
    }
}

async fn examine(province: &Province) {
    const RIGHT: &str = "balance > frozen";
    check(province, RIGHT, "", 2, "the book has no such account").await;
    province.open([&PERSON.to_owned(), &CLOSED.to_owned()], 10_000).await;
    province.fails("check", 8, "could be spent twice").await;
    province.fails(&format!("check --account {PERSON}"), 8, "could be spent twice").await;
    check(province, "TRUE", "", 8, "the province's own payment spends frozen money").await;
    check(province, "FALSE", "", 2, "pays nothing").await;
    check(province, RIGHT, "", 0, "floors: NOT EXAMINED").await;
    province.await_balance(PERSON, 9_998, 0).await;

    let whole = format!(" --floor 10.00 --closed-account {CLOSED}");
    check(province, RIGHT, &whole, 8, "exactly at the floor").await;
    province.sql(&format!("UPDATE book_accounts SET minimum = 1000 WHERE person = '{PERSON}'")).await;
    check(province, RIGHT, &whole, 8, "a closed account must decline").await;
    province.sql(&format!("UPDATE book_accounts SET blocked = TRUE WHERE person = '{CLOSED}'")).await;
    check(province, RIGHT, &whole, 0, "they decline applications").await;
    province.await_balance(CLOSED, 10_000, 0).await;

    // The procedures reach a table that a crash may damage, without naming it.
    let (table, words) = match province.database.settings.kind {
        Dialect::Postgresql => {
            ("ALTER TABLE real_accounts SET UNLOGGED", "ALTER TABLE real_accounts SET LOGGED")
        }
        Dialect::Mysql => ("ALTER TABLE real_accounts ENGINE = MyISAM", "a rollback has not undone a freeze"),
    };
    for sql in [
        "ALTER TABLE book_accounts RENAME TO real_accounts",
        "CREATE VIEW book_accounts AS SELECT * FROM real_accounts",
    ] {
        province.sql(sql).await;
    }
    check(province, RIGHT, "", 0, "does not take it").await;
    province.sql(table).await;
    check(province, RIGHT, "", 8, words).await;
}

#[test]
#[ignore = "needs database servers"]
fn the_check_tries_the_provinces_own_payment() {
    run(async |_| {
        let (_nation, [one, other]) = Province::start_both(1).await;
        tokio::join!(examine(&one), examine(&other));
    });
}

#[test]
#[ignore = "needs database servers"]
fn a_standby_that_may_lack_freezes_fails_the_check() {
    run(async |_| {
        let (nation, mut database) = tokio::join!(Nation::start(1), Database::start(Dialect::Mysql));
        database.flags.extend(["--log-bin", "--sync-binlog=1", "--log-bin-trust-function-creators"]);
        database.kill();
        database.restart().await;
        let province = Province::new(&nation, "32", database);
        province.succeeds("init --example-book").await;
        province.open([&PERSON.to_owned()], 10_000).await;
        check(&province, "balance > frozen", "", 8, "commits wait for no standby").await;
        check(&province, "balance > frozen", " --no-failover", 0, "does not take it").await;
    });
}
