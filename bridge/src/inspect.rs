//! The commands that change nothing: `check` and `balances`.

use crate::database::{Connection, Parameter};
use crate::error::{BridgeError, Exit, Result};
use crate::follow::{Bridge, check_cursor};
use crate::ledger::{Ledger, ledger_error};
use crate::plan::{Action, Phase};
use crate::settings::{Dialect, Settings};
use crate::store::{self, Answer, Cursor};
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The id of a person who has no account.
const UNKNOWN_PERSON: &str = "00000000-0000-0000-0000-000000000000";

/// Tries everything that the bridge needs, and says each thing that works.
pub async fn check(settings: Settings, print: impl Fn(String)) -> Result<()> {
    print(format!("settings: province {}", settings.province));
    let bridge = Bridge::new(settings)?;
    let settings = &bridge.settings;
    let province = &bridge.ledger.province;
    let mut database = bridge.database().await?;
    let secured = if settings.database.plain { "WITHOUT TLS" } else { "with TLS" };
    print(format!("database: {}:{}, {secured}", settings.database.host, settings.database.port()));
    check_durability(&mut database).await?;
    let cursor = Cursor::read(&mut database, province).await?;
    print(format!("tables: {}, at index {}", cursor.phase.word(), cursor.as_of()));
    for action in [Action::Freeze, Action::Spend, Action::GiveBack, Action::Unfreeze] {
        database.begin().await?;
        let answers =
            store::call(&mut database, &[store::call_row(UNKNOWN_PERSON, action, 1, "gongji:check", false)])
                .await?;
        database.roll_back().await?;
        if !matches!(answers[..], [Answer::Refused(_)]) {
            let problem = format!("gongji_{} answers OK for a person who has no account", action.word());
            return Err(BridgeError::new(Exit::Usage, problem).next("let it answer ACCOUNT_UNKNOWN"));
        }
    }
    print("procedures: gongji_freeze, gongji_spend, gongji_give_back, gongji_unfreeze".into());

    let status = bridge.ledger.status().await?;
    for node in &settings.ledger.nodes {
        let mut single_node = settings.clone();
        single_node.ledger.nodes = vec![node.clone()];
        match Ledger::open(&single_node)?.identify().await {
            Ok((cluster, _)) if cluster == status.cluster => {
                print(format!("node {node}: accepts province/{province}"))
            }
            Ok(_) => {
                let problem = BridgeError::new(
                    Exit::WrongState,
                    format!("{node} belongs to another cluster than the other nodes"),
                );
                return Err(problem.next("correct ledger.nodes"));
            }
            Err(problem) => print(format!("node {node}: DOES NOT ANSWER: {}", problem.what)),
        }
    }
    let keeper = if status.is_outside() { "outside" } else { "inside" };
    print(format!("ledger: at index {}, the accounts are {keeper}", status.index));
    let is_in_use = !matches!(cursor.phase, Phase::New | Phase::HandedBack);
    if is_in_use {
        check_cursor(&cursor, &status)?;
    }
    let from = is_in_use.then_some(cursor.next_index.cast_unsigned());
    bridge.ledger.client.feed(from).next().await.map_err(ledger_error)?;
    print(
        if is_in_use { "feed: goes on at the cursor" } else { "feed: open; next: gongji-bridge take-over" }
            .into(),
    );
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
    Err(BridgeError::new(Exit::Differs, "the database may lose a committed freeze in a crash")
        .next(format!("set {setting}")))
}

/// Writes the rows of a view as csv, from one snapshot. Returns their index. The file appears only when it is complete.
pub async fn balances(settings: &Settings, view: &str, out: &Path) -> Result<i64> {
    // A name cannot be bound.
    let is_name = |part: &str| {
        !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    if !view.split('.').all(is_name) {
        return Err(BridgeError::new(Exit::Usage, "--view must be a name of letters, digits and _"));
    }
    let mut database = Connection::open(&settings.database).await?;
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
    let write_error = |error: std::io::Error| {
        BridgeError::new(Exit::InputOutput, format!("cannot write {}: {error}", out.display()))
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
