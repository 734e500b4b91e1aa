//! The commands that change nothing: `check` and `balances`.

use super::database::{Connection, Parameter};
use super::follow::{Bridge, check_cursor};
use super::plan::Phase;
use super::store::{self, Answer, Cursor};
use crate::call::{Action, UNKNOWN_PERSON};
use crate::error::{BridgeError, Exit, Result};
use crate::ledger::{check_ledger, ledger_error};
use crate::settings::{DatabaseSettings, Dialect, Settings};
use language::{message, tr};
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Tries everything that the bridge needs, and prints a line for each thing that works.
pub async fn check(settings: Settings, server: DatabaseSettings, print: impl Fn(String)) -> Result<()> {
    print(tr!("settings: province {}", settings.province));
    let bridge = Bridge::new(settings, server)?;

    let mut database = bridge.database().await?;
    let server = &bridge.server;
    print(if server.plain {
        tr!("database: {host}:{port}, WITHOUT TLS", server.host, server.port())
    } else {
        tr!("database: {host}:{port}, with TLS", server.host, server.port())
    });
    check_durability(&mut database).await?;
    let cursor = Cursor::read(&mut database, &bridge.ledger.province).await?;
    print(tr!("tables: {state}, at index {index}", cursor.phase.word(), cursor.as_of()));
    check_procedures(&mut database).await?;
    print(tr!("procedures: gongji_freeze, gongji_spend, gongji_give_back, gongji_unfreeze"));

    let status = check_ledger(&bridge.settings, &bridge.ledger, &print).await?;
    let client = &bridge.ledger.client;
    if matches!(cursor.phase, Phase::New | Phase::HandedBack) {
        client.feed(None).next().await.map_err(ledger_error)?;
        print(tr!("feed: open; next: gongji-bridge take-over"));
    } else {
        check_cursor(&cursor, &status)?;
        client.feed(Some(cursor.next_index.cast_unsigned())).next().await.map_err(ledger_error)?;
        print(tr!("feed: goes on at the cursor"));
    }
    Ok(())
}

/// Calls each procedure for a person without an account, and rolls the call back. Each must refuse it.
async fn check_procedures(database: &mut Connection) -> Result<()> {
    for action in Action::ALL {
        database.begin().await?;
        let answers = store::call(
            database,
            &[store::call_row(UNKNOWN_PERSON, *action, 1, "gongji:check", store::OnRefusal::Continue)],
        )
        .await?;
        database.roll_back().await?;
        if !matches!(answers[..], [Answer::Refused(_)]) {
            let what = message!("gongji_{} answers OK for a person who has no account", action.word());
            return Err(BridgeError::new(Exit::Usage, what).next(message!("let it answer ACCOUNT_UNKNOWN")));
        }
    }
    Ok(())
}

/// Fails if the database may forget a freeze that it has confirmed.
async fn check_durability(database: &mut Connection) -> Result<()> {
    let (sql, wanted, setting) = match database.dialect() {
        Dialect::Postgresql => ("SELECT current_setting('fsync')", ["on"; 2], "fsync = on"),
        Dialect::Mysql => {
            ("SELECT @@innodb_flush_log_at_trx_commit", ["1", "3"], "innodb_flush_log_at_trx_commit = 1")
        }
    };
    if wanted.contains(&database.row(sql, &[]).await?.text(0).as_str()) {
        return Ok(());
    }
    Err(BridgeError::new(Exit::Differs, message!("the database may lose a committed freeze in a crash"))
        .next(message!("set {setting}", setting)))
}

/// Writes the rows of a view as csv, from one snapshot. Returns their index. The file appears only when it is complete.
pub async fn balances(settings: &Settings, server: &DatabaseSettings, view: &str, out: &Path) -> Result<i64> {
    // The name of a view cannot be a bound parameter, so it must not be able to change the statement.
    let is_name = |part: &str| {
        !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    if !view.split('.').all(is_name) {
        return Err(BridgeError::new(
            Exit::Usage,
            message!("--view must be a name of letters, digits and _"),
        ));
    }

    let mut database = Connection::open(server).await?;
    match database.dialect() {
        Dialect::Postgresql => {
            database.script("START TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY").await?
        }
        Dialect::Mysql => {
            database.script("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ").await?;
            database.script("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY").await?;
        }
    }
    let cursor = Cursor::read(&mut database, &settings.province.to_string()).await?;
    cursor.check_usable(&cursor.cluster)?;

    let write_error = |error| {
        BridgeError::new(Exit::InputOutput, message!("cannot write {}", out.display())).because(error)
    };
    let mut partial = out.as_os_str().to_owned();
    partial.push(".partial");
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&partial);
    let mut file = BufWriter::new(file.map_err(write_error)?);
    writeln!(file, "person,amount").map_err(write_error)?;
    let sql =
        format!("SELECT person, CONCAT(amount) FROM {view} WHERE person > ? ORDER BY person LIMIT 10000");
    let mut after = String::new();
    loop {
        let rows = database.query(&sql, &[Parameter::Text(&after)]).await?;
        let Some(last) = rows.last() else { break };
        after = last.text(0);
        rows.iter().try_for_each(|row| writeln!(file, "{}", row.0.join(","))).map_err(write_error)?;
    }
    file.flush().and_then(|()| fs::rename(&partial, out)).map_err(write_error)?;
    Ok(cursor.as_of())
}
