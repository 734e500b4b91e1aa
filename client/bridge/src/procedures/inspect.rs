//! The commands that book nothing for the ledger: `check` and `balances`.

use super::account::{Obstacle, Trouble};
use super::bridge::Bridge;
use super::calls::{self, Answer, OnRefusal};
use super::cursor::{Cursor, VERSION};
use super::database::{Connection, Parameter};
use super::durability::{self, Failover};
use super::plan::Phase;
use super::store::Waiting;
use super::{examination, schema};
use crate::call::{Action, UNKNOWN_PERSON};
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::examination::{TestAccount, conclude};
use crate::ledger::{check_ledger, ledger_error};
use crate::settings::{DatabaseSettings, Dialect, Settings};
use program::tr;
use proto::text;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

/// The view of the province's own book, unless another one is named.
const BOOK_VIEW: &str = "book_balances";
const BRIDGE_VIEW: &str = "gongji_balances";
const SNAPSHOT_PAUSE: Duration = Duration::from_millis(50);

/// Tries everything that the bridge needs, and prints a line for each thing that works.
pub(super) async fn check(
    settings: Settings,
    server: DatabaseSettings,
    account: Option<TestAccount>,
    failover: Failover,
    print: impl Fn(String),
) -> Result<()> {
    print(tr!("settings: province {}", settings.province));
    let bridge = Bridge::new(settings, server)?;

    let mut database = bridge.database().await?;
    let server = &bridge.server;
    print(if server.plain {
        tr!("database: {host}:{port}, WITHOUT TLS", server.host, server.port())
    } else {
        tr!("database: {host}:{port}, with TLS", server.host, server.port())
    });
    durability::check(&mut database, failover).await?;
    let cursor = Cursor::read(&mut database, &bridge.ledger.province).await?;
    print(tr!("tables: {state}, at index {index}", cursor.phase.word(), cursor.reflected_index()));
    check_procedures(&mut database).await?;
    print(tr!("procedures: gongji_freeze, gongji_spend, gongji_give_back, gongji_unfreeze"));
    if let Some(account) = &account {
        examination::examine(&mut database, account, &print).await?;
    }

    let status = check_ledger(&bridge.settings, &bridge.ledger, &print).await?;
    let client = &bridge.ledger.client;
    if matches!(cursor.phase, Phase::New | Phase::HandedBack) {
        client.feed(None).next().await.map_err(ledger_error)?;
        print(tr!("feed: open; next: gongji-bridge take-over"));
    } else if cursor.is_succeeded_by(&status) {
        cursor.check_ledger(&status)?;
        print(tr!("feed: the ledger was restored, and the bridge will follow it"));
    } else {
        cursor.check_ledger(&status)?;
        client.feed(Some(cursor.next_index.cast_unsigned())).next().await.map_err(ledger_error)?;
        print(tr!("feed: goes on at the cursor"));
    }
    conclude(account.as_ref(), &print)
}

/// Calls each procedure for a person without an account, and rolls the call back. Each must refuse it.
async fn check_procedures(database: &mut Connection) -> Result<()> {
    if calls::routine_version(database).await? != Some(VERSION) {
        let error = BridgeError::new(Exit::WrongState, text!("the routine gongji_call is outdated"));
        return Err(error.next("gongji-bridge init"));
    }
    let reference = "gongji:check";
    for action in Action::ALL {
        database.begin().await?;
        let call = calls::row(UNKNOWN_PERSON, *action, 1, reference, OnRefusal::Continue);
        let answer = calls::send(database, &[call]).await?.pop();
        durability::check_transaction(database).await?;
        database.roll_back().await?;

        let action = action.word();
        return Err(match answer {
            Some(Answer::NotDone(Obstacle::Refused(_), _)) => continue,
            Some(Answer::Done) => {
                let what = text!("gongji_{} answers OK for a person who has no account", action);
                BridgeError::new(Exit::Usage, what).next(text!("let it answer ACCOUNT_UNKNOWN"))
            }
            Some(Answer::TransactionEnded) => {
                BridgeError::new(Exit::Usage, text!("gongji_{action} has ended the transaction", action))
                    .next(text!("remove COMMIT, ROLLBACK and DDL from the procedures"))
            }
            Some(Answer::NotDone(Obstacle::Trouble(Trouble::BadAnswer), _)) => {
                let what = text!(
                    "gongji_{action} has answered {reference} with neither OK nor a known reason",
                    action,
                    reference
                );
                BridgeError::new(Exit::InputOutput, what)
                    .next(text!("docs/alternatives/bridge-procedures.md lists the answers"))
            }
            Some(Answer::NotDone(_, words)) => {
                let what =
                    text!("gongji_{action} has failed for {reference}: {words}", action, reference, words);
                BridgeError::new(Exit::InputOutput, what)
            }
            Some(Answer::Waits | Answer::Later) | None => unreadable(text!("the answer of gongji_call")),
        });
    }
    Ok(())
}

/// Begins a snapshot. Calls that the bridge has not tried yet would show as differences, so it waits a while
/// for a moment without any.
async fn begin_snapshot(database: &mut Connection, patience: Duration) -> Result<()> {
    let started = Instant::now();
    loop {
        match database.dialect() {
            Dialect::Postgresql => {
                database.script("START TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY").await?
            }
            Dialect::Mysql => {
                database.script("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ").await?;
                database.script("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY").await?;
            }
        }
        if Waiting::count(database).await?.untried == 0 || started.elapsed() >= patience {
            return Ok(());
        }
        database.roll_back().await?;
        tokio::time::sleep(SNAPSHOT_PAUSE).await;
    }
}

/// Writes the rows of a view as csv, from one snapshot. Prints their index. The file appears only when it is
/// complete.
pub async fn balances(
    settings: &Settings,
    server: &DatabaseSettings,
    view: Option<&str>,
    out: &Path,
    print: impl Fn(String),
) -> Result<()> {
    // The name of a view cannot be a bound parameter, so it must not be able to change the statement.
    let is_name = |part: &str| {
        !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    if view.is_some_and(|view| !view.split('.').all(is_name)) {
        return Err(BridgeError::new(Exit::Usage, text!("--view must be a name of letters, digits and _")));
    }

    let mut database = Connection::open(server).await?;
    let view = match view {
        Some(view) => view,
        None if schema::columns(&mut database, BOOK_VIEW).await?.is_empty() => BRIDGE_VIEW,
        None => BOOK_VIEW,
    };
    let (header, values) = if schema::columns(&mut database, view).await?.iter().any(|name| name == "spent") {
        ("person,amount,spent", "person, CONCAT(amount), CONCAT(COALESCE(spent, 0))")
    } else {
        ("person,amount", "person, CONCAT(amount)")
    };
    begin_snapshot(&mut database, server.timeout()).await?;
    let cursor = Cursor::read(&mut database, &settings.province.to_string()).await?;
    cursor.check_phase()?;

    let write_error =
        |error| BridgeError::new(Exit::InputOutput, text!("cannot write {}", out.display())).because(error);
    let mut partial = out.as_os_str().to_owned();
    partial.push(".partial");
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&partial);
    let mut file = BufWriter::new(file.map_err(write_error)?);
    writeln!(file, "{header}").map_err(write_error)?;
    let sql = format!("SELECT {values} FROM {view} WHERE person > ? ORDER BY person LIMIT 10000");
    let mut after = String::new();
    loop {
        let rows = database.query(&sql, &[Parameter::Text(&after)]).await?;
        let Some(last) = rows.last() else { break };
        after = last.text(0);
        rows.iter().try_for_each(|row| writeln!(file, "{}", row.0.join(","))).map_err(write_error)?;
    }
    file.flush().and_then(|()| fs::rename(&partial, out)).map_err(write_error)?;
    print(cursor.reflected_index().to_string());

    if view.rsplit('.').next().is_some_and(|name| name.eq_ignore_ascii_case(BRIDGE_VIEW)) {
        let what = text!("the file comes from the bridge's own tables, so it proves nothing about the book");
        let next =
            text!("create the view book_balances: see \"Compare\" in docs/alternatives/bridge-procedures.md");
        return Err(BridgeError::new(Exit::Differs, what).next(next));
    }
    Ok(())
}
