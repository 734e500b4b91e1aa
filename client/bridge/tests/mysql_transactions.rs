//! In MariaDB and MySQL, a transaction or a call can end half way. No call may be booked twice then.

use crate::databases::Database;
use crate::nation::Nation;
use crate::province::Province;
use crate::{run, until};
use bridge::settings::Dialect;
use workload::Family;

const BALANCE: i64 = 100_000;
const QUOTA: i64 = 40_000;
const PAYMENT: i64 = 10_000;
/// The usual way in which a procedure answers for any error.
const HANDLER: &str = "DECLARE EXIT HANDLER FOR SQLEXCEPTION SET answer = 'OTHER';";

/// A province that has taken over the accounts of three donors. Each quota has paid once since, which is not
/// booked yet.
struct Backlog {
    nation: Nation,
    province: Province,
    /// The donors, in the order of the bridge's calls.
    donors: Vec<String>,
}

impl Backlog {
    async fn new(seed: u64, database: Database) -> Backlog {
        let nation = Nation::start(1).await;
        let province = Province::new(&nation, "41", database);
        // The example's DDL would commit what `init` has left open.
        province.succeeds("init").await;
        province.fails("run", 9, "not taken over yet").await;
        province.succeeds("init --example-book").await;
        let families = nation.families(seed, 6, BALANCE.cast_unsigned(), QUOTA.cast_unsigned()).await;
        let ours: Vec<&Family> =
            families.iter().filter(|family| family.donor_area.starts_with("41")).collect();
        let mut donors: Vec<String> = ours.iter().map(|family| family.donor.clone()).collect();
        donors.sort();
        province.open(&donors, BALANCE).await;
        nation.everybody.set_account_keeping("41", true, 600).await;
        province.succeeds("take-over").await;
        for family in ours {
            nation.everybody.pay(family, PAYMENT.cast_unsigned()).await;
        }
        Backlog { nation, province, donors }
    }

    /// Replaces `gongji_spend` by one with these statements before and after its change of the account.
    async fn replace_spend(&self, before: &str, after: &str) {
        let sql = format!(
            "CREATE OR REPLACE PROCEDURE gongji_spend(
               who VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin, fen BIGINT, why TEXT, OUT answer TEXT)
             BEGIN
               {before}
               UPDATE book_accounts SET balance = balance - fen, frozen = frozen - fen WHERE person = who;
               SET answer = IF(ROW_COUNT() = 1, 'OK', 'ACCOUNT_UNKNOWN');
               INSERT INTO book_entries (person, action, amount, reference) VALUES (who, 'spend', fen, why);
               {after}
             END"
        );
        self.province.database.connect().await.script(&sql).await.expect("a procedure");
    }

    async fn assert_booked_once(&self) {
        let sql = "SELECT balance FROM book_accounts";
        let rows = self.province.database.connect().await.query(sql, &[]).await.expect("the book");
        let balances: Vec<i64> = rows.iter().map(|row| row.number(0).expect("fen")).collect();
        assert_eq!(balances, [BALANCE - PAYMENT; 3]);
    }
}

#[test]
#[ignore = "needs database servers"]
fn a_deadlock_that_a_procedure_hides_is_tried_again_and_books_nothing_twice() {
    run(async |seed| {
        let backlog = Backlog::new(seed, Database::start(Dialect::Mysql).await).await;
        let Backlog { nation, province, donors } = &backlog;
        let touch = |donor: &str| format!("UPDATE book_accounts SET minimum = 1 WHERE person = '{donor}'");
        // The first call holds the first account, waits for a signal, and then wants the second account, too.
        let crossing = format!(
            "IF who = '{}' THEN DO GET_LOCK('signal', 100); {}; END IF;",
            donors[0],
            touch(&donors[1])
        );
        backlog.replace_spend(HANDLER, &crossing).await;
        let mut signal = province.database.connect().await;
        signal.script("DO GET_LOCK('signal', 0)").await.expect("the signal is free");

        // A job of the province holds the second account. It has written more than the bridge, which is
        // rolled back.
        let many_rows = "INSERT INTO book_entries (person, action, amount, reference) \
             SELECT 'nobody', 'note', 0, seq FROM seq_1_to_500";
        let mut job = province.database.connect().await;
        for sql in ["START TRANSACTION", many_rows, &touch(&donors[1])] {
            job.script(sql).await.expect(sql);
        }
        let mut bridge = province.run().await;
        let running = |statement: &str| {
            format!(
                "SELECT COUNT(*) FROM information_schema.processlist WHERE info LIKE '{statement}%' AND time_ms > 100"
            )
        };
        province.await_row(&running("DO GET_LOCK"), &["1"]).await;
        let first = touch(&donors[0]);
        let (won, ()) = tokio::join!(job.script(&first), async {
            province.await_row(&running("UPDATE book_accounts"), &["1"]).await;
            drop(signal);
        });
        won.expect("the job wins the deadlock");
        job.script("COMMIT").await.expect("the job ends");

        until("the bridge to meet the deadlock", async || {
            bridge.server.stderr().contains("has ended the transaction")
        })
        .await;
        assert!(bridge.server.try_wait().is_none(), "{}", bridge.server.stderr());
        province.await_idle(&nation.everybody.client).await;
        backlog.assert_booked_once().await;
        assert_eq!(province.assert_reconciled(nation).await, 3 * (QUOTA - PAYMENT));
    });
}

#[test]
#[ignore = "needs database servers"]
fn calls_that_a_procedure_has_committed_are_never_repeated() {
    run(async |seed| {
        let backlog = Backlog::new(seed, Database::start(Dialect::Mysql).await).await;
        let Backlog { nation, province, .. } = &backlog;
        backlog.replace_spend("", "COMMIT;").await;
        let stderr = province.fails("run", 2, "has ended the transaction with a commit").await;
        assert!(stderr.contains("gongji_spend has ended the transaction at gongji:P:"), "{stderr}");

        backlog.replace_spend("", "").await;
        for command in ["run", "take-over", "check", "leave --end-relations"] {
            province.fails(command, 2, "has ended the transaction with a commit").await;
        }

        // The province follows the page. Only the first call was booked.
        let steps = sql_of_the_steps(include_str!("../../../docs/alternatives/bridge-procedures.md"));
        assert_eq!(
            steps,
            sql_of_the_steps(include_str!("../../../docs/zh/alternatives/bridge-procedures.md"))
        );
        let undo = format!(
            "UPDATE book_accounts SET balance = balance + {PAYMENT}, frozen = frozen + {PAYMENT} WHERE person = '{}'",
            backlog.donors[0]
        );
        let mut database = province.database.connect().await;
        for sql in steps.into_iter().chain([undo.as_str(), "DELETE FROM book_entries WHERE action = 'spend'"])
        {
            database.script(sql).await.expect(sql);
        }
        let _bridge = province.run().await;
        province.await_idle(&nation.everybody.client).await;
        backlog.assert_booked_once().await;
        assert_eq!(province.assert_reconciled(nation).await, 3 * (QUOTA - PAYMENT));
    });
}

/// The statements of the block of SQL in a page's numbered list that moves the cursor on.
fn sql_of_the_steps(page: &str) -> Vec<&str> {
    let mut blocks = page
        .split("   ```sql\n")
        .skip(1)
        .map(|block| block.lines().map(str::trim).take_while(|line| *line != "```").collect::<Vec<_>>());
    blocks
        .find(|block| block.iter().any(|line| line.starts_with("UPDATE gongji_cursor")))
        .expect("a block of SQL")
}

#[test]
#[ignore = "needs database servers"]
fn a_call_that_fails_half_way_and_is_refused_changes_nothing() {
    run(async |seed| {
        let backlog = Backlog::new(seed, Database::start(Dialect::Mysql).await).await;
        let Backlog { nation, province, .. } = &backlog;
        backlog.replace_spend(HANDLER, "INSERT INTO no_such_journal VALUES (why);").await;
        let bridge = province.run().await;
        until("three refusals", async || bridge.metric("refused_accounts").await == 3.0).await;

        backlog.replace_spend(HANDLER, "").await;
        province.await_idle(&nation.everybody.client).await;
        backlog.assert_booked_once().await;
    });
}

#[test]
#[ignore = "needs database servers"]
fn the_defaults_of_the_server_do_not_decide_what_is_committed() {
    run(async |seed| {
        let mut database = Database::start(Dialect::Mysql).await;
        database.flags = vec!["--autocommit=0", "--completion-type=RELEASE"];
        database.kill();
        database.restart().await;
        let backlog = Backlog::new(seed, database).await;
        let _bridge = backlog.province.run().await;
        backlog.province.await_idle(&backlog.nation.everybody.client).await;
        backlog.assert_booked_once().await;
    });
}
