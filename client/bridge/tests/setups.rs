//! Databases as provinces set them up: behind a pooler, in other encodings, with their own certificates, or
//! too old.

use crate::databases::{Database, PASSWORD, POOL_SIZE};
use crate::nation::Nation;
use crate::province::Province;
use crate::{run, until};
use bridge::error::Exit;
use bridge::procedures::database::{Column, Connection, Table};
use bridge::settings::{DatabaseSettings, Dialect};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio_postgres::{NoTls, SimpleQueryMessage};

/// Takes an account over, and books a payment.
async fn assert_bridge_works(seed: u64, nation: &Nation, province: &Province) {
    province.succeeds("init --example-book").await;
    let families = nation.families(seed, 2, 10_000, 5_000).await;
    let family =
        families.iter().find(|family| family.donor_area.starts_with("32")).expect("one of each province");
    province.open([&family.donor], 10_000).await;
    nation.everybody.set_account_keeping("32", true, 600).await;
    province.check_setup().await;
    province.succeeds("take-over").await;
    nation.everybody.pay(family, 700).await;
    let _bridge = province.run().await;
    province.await_balance(&family.donor, 9_300, 4_300).await;
}

fn without_tls(server: &DatabaseSettings) -> DatabaseSettings {
    DatabaseSettings { ca_file: None, plain: true, ..server.clone() }
}

/// A port beside that of a server, so that the server's certificate fits. Returns it with its settings.
async fn beside(server: &DatabaseSettings) -> (TcpListener, DatabaseSettings) {
    let listener = TcpListener::bind((server.host.as_str(), 0)).await.expect("a port");
    let port = Some(listener.local_addr().expect("an address").port());
    (listener, DatabaseSettings { port, ..server.clone() })
}

/// Relays connections to a server. The first one breaks when the returned sender is dropped.
async fn relay(server: &DatabaseSettings) -> (DatabaseSettings, oneshot::Sender<()>) {
    let (listener, settings) = beside(server).await;
    let address = (server.host.clone(), server.port());
    let (breaker, broken) = oneshot::channel();
    let mut broken = Some(broken);
    tokio::spawn(async move {
        while let Ok((mut near, _)) = listener.accept().await {
            let mut far = TcpStream::connect(&address).await.expect("the server listens");
            let broken = broken.take();
            tokio::spawn(async move {
                tokio::select! {
                    _ = copy_bidirectional(&mut near, &mut far) => {}
                    Some(_) = async { Some(broken?.await) } => {}
                }
            });
        }
    });
    (settings, breaker)
}

/// The ways in which the bridge gives a statement up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    Timeout,
    Dropped,
    Broken,
}

const ENDINGS: &[Ending] = &[Ending::Timeout, Ending::Dropped, Ending::Broken];

/// Lets a transaction hold one row and wait for another, and gives it up. `unlimit` takes the server's own
/// limits away.
async fn assert_locks_are_released(
    direct: &Database,
    server: &DatabaseSettings,
    endings: &[Ending],
    unlimit: &str,
) {
    const WAITS: &str = "UPDATE locked SET touched = 1 WHERE id = 2";
    let mut other = direct.connect().await;
    other
        .script("CREATE TABLE IF NOT EXISTS locked (id BIGINT PRIMARY KEY, touched BIGINT)")
        .await
        .expect("a table");
    other.script("DELETE FROM locked").await.expect("no rows");
    other.script("INSERT INTO locked VALUES (1, 0), (2, 0)").await.expect("rows");
    let waiting = match server.kind {
        Dialect::Postgresql => {
            format!("SELECT query FROM pg_stat_activity WHERE state = 'active' AND query = '{WAITS}'")
        }
        Dialect::Mysql => format!("SELECT id FROM information_schema.processlist WHERE info = '{WAITS}'"),
    };
    let mut blocker = direct.connect().await;
    blocker.begin().await.expect("a transaction");
    blocker.script("UPDATE locked SET touched = 2 WHERE id = 2").await.expect("a lock");

    for &ending in endings {
        let (mut settings, breaker) = match ending {
            Ending::Broken => relay(server).await,
            Ending::Timeout | Ending::Dropped => (server.clone(), oneshot::channel().0),
        };
        if ending == Ending::Timeout {
            settings.timeout = Some(Duration::from_secs(1));
        }
        let mut bridge = None;
        // On a busy machine, the short timeout may strike earlier.
        until("the first lock", async || {
            let lock = async {
                let mut bridge = Connection::open(&settings).await?;
                bridge.begin().await?;
                bridge.script(unlimit).await?;
                bridge.script("UPDATE locked SET touched = 1 WHERE id = 1").await.map(|()| bridge)
            };
            bridge = lock.await.inspect_err(|error| eprintln!("{error}")).ok();
            bridge.is_some()
        })
        .await;
        let mut bridge = bridge.expect("a connection");
        let is_waiting = until("the statement to wait", async || {
            ending == Ending::Timeout || !other.query(&waiting, &[]).await.expect("the sessions").is_empty()
        });
        if ending == Ending::Dropped {
            tokio::select! {
                outcome = bridge.query(WAITS, &[]) => panic!("it has not waited: {outcome:?}"),
                () = is_waiting => {}
            }
            drop(bridge);
        } else {
            let break_it = async {
                is_waiting.await;
                drop(breaker);
            };
            let (outcome, ()) = tokio::join!(bridge.query(WAITS, &[]), break_it);
            assert!(outcome.is_err_and(|error| error.is_transient()), "{ending:?}");
            assert!(bridge.commit().await.is_err(), "{ending:?}");
        }
        until(&format!("the first row to be free after {ending:?}"), async || {
            other.query("SELECT id FROM locked WHERE id = 1 FOR UPDATE NOWAIT", &[]).await.is_ok()
        })
        .await;
    }
    blocker.commit().await.expect("the second row was locked all the time");
    assert!(other.query("SELECT id FROM locked WHERE touched = 1", &[]).await.expect("the rows").is_empty());
}

const POSTGRESQL_UNLIMITED: &str =
    "SET LOCAL statement_timeout = 0; SET LOCAL client_connection_check_interval = 0";
const MYSQL_UNLIMITED: &str = "SET innodb_lock_wait_timeout = 600, wait_timeout = 600";

/// Writes JSON with characters that few encodings have. Returns it as it is stored.
async fn store_rare_characters(settings: &DatabaseSettings, column: &str) -> String {
    let mut database = Connection::open(settings).await.expect("a connection");
    database
        .script(&format!("CREATE TABLE notes (id VARCHAR(8) PRIMARY KEY, body {column})"))
        .await
        .expect("a table");
    let table = Table { name: "notes", columns: &[("id", Column::Word), ("body", Column::Json)] };
    let body = json!({ "file": "浉〔2026〕é𠮷\0\"\\u6d49'" });
    table.insert(&mut database, vec![json!(["a", body.to_string()])]).await.expect(&settings.name);
    let stored = database.row("SELECT CONCAT(body) FROM notes", &[]).await.expect("a row").text(0);
    assert_eq!(serde_json::from_str::<Value>(&stored).expect("JSON"), body);
    stored
}

#[test]
#[ignore = "needs database servers"]
fn postgresql_stores_any_text_and_keeps_no_lock_of_a_statement_that_was_given_up() {
    run(async |_| {
        let database = Database::start(Dialect::Postgresql).await;
        for encoding in ["EUC_CN", "LATIN1", "SQL_ASCII", "UTF8"] {
            let name = format!("in_{}", encoding.to_lowercase());
            let create = format!("CREATE DATABASE {name} ENCODING '{encoding}' TEMPLATE template0");
            database.connect().await.script(&create).await.expect("a database");
            let stored =
                store_rare_characters(&DatabaseSettings { name, ..database.settings.clone() }, "json").await;
            assert_eq!(stored.is_ascii(), encoding != "UTF8", "{stored}");
        }
        assert_locks_are_released(&database, &database.settings, ENDINGS, POSTGRESQL_UNLIMITED).await;
    });
}

#[test]
#[ignore = "needs database servers"]
fn mariadb_stores_any_text_and_keeps_no_lock_of_a_statement_that_was_given_up() {
    run(async |_| {
        let mut database = Database::start(Dialect::Mysql).await;
        database.flags = vec!["--character-set-server=gbk", "--skip-character-set-client-handshake"];
        database.kill();
        database.restart().await;
        database.connect().await.script("ALTER DATABASE book CHARACTER SET gbk").await.expect("changed");
        store_rare_characters(&database.settings, "MEDIUMTEXT CHARACTER SET utf8mb4").await;
        assert_locks_are_released(&database, &database.settings, ENDINGS, MYSQL_UNLIMITED).await;

        // A relay renames the function, so that the server does not know it, as MySQL 5.7 does not.
        let (listener, settings) = beside(&database.settings).await;
        let address = (settings.host.clone(), database.settings.port());
        tokio::spawn(async move {
            let (mut from_bridge, mut to_bridge) = listener.accept().await?.0.into_split();
            let (mut from_server, mut to_server) = TcpStream::connect(address).await?.into_split();
            tokio::spawn(async move { copy(&mut from_server, &mut to_bridge).await });
            let mut bytes = [0; 4_096];
            while let count @ 1.. = from_bridge.read(&mut bytes).await? {
                if let Some(start) = bytes[..count].windows(10).position(|word| word == b"JSON_TABLE") {
                    bytes[start] = b'X';
                }
                to_server.write_all(&bytes[..count]).await?;
            }
            std::io::Result::Ok(())
        });
        let error = Connection::open(&without_tls(&settings)).await.err().expect("a refusal");
        let said = error.to_string();
        assert!(
            error.exit == Exit::Usage && said.contains("lacks JSON_TABLE") && said.contains("by HTTP"),
            "{said}"
        );
    });
}

#[test]
#[ignore = "needs MySQL 8"]
fn mysql_8_works_with_the_certificates_that_it_makes_itself() {
    run(async |seed| {
        let (nation, database) = tokio::join!(Nation::start(1), Database::start_mysql8());
        assert_locks_are_released(&database, &database.settings, ENDINGS, MYSQL_UNLIMITED).await;
        let cipher = database.connect().await.row("SHOW STATUS LIKE 'Ssl_cipher'", &[]).await.expect("a row");
        assert_ne!(cipher.text(1), "");
        assert_bridge_works(seed, &nation, &Province::new(&nation, "32", database)).await;
    });
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn behind_a_pooler_the_bridge_works_and_leaves_nothing_in_its_sessions() {
    run(async |seed| {
        let (nation, database) = tokio::join!(Nation::start(1), Database::start(Dialect::Postgresql));
        let pooler = database.start_pgbouncer().await;
        for server in [&pooler.settings, &without_tls(&pooler.settings)] {
            assert_locks_are_released(
                &database,
                server,
                &[Ending::Timeout, Ending::Dropped],
                POSTGRESQL_UNLIMITED,
            )
            .await;
        }
        // The pooler forwards no cancel request for a client that has gone, so the server's limits stay.
        assert_locks_are_released(&database, &pooler.settings, &[Ending::Broken], "SELECT 1").await;
        let mut pooled = Connection::open(&pooler.settings).await.expect("a connection");
        let limit = pooled.row("SELECT current_setting('statement_timeout')", &[]).await.expect("a row");
        assert_eq!(limit.text(0), "1min", "a statement outside a transaction is bounded");

        let direct = format!("port = {}", database.settings.port());
        let province = Province::new(&nation, "32", database);
        province.set(&direct, &format!("port = {}", pooler.settings.port()));
        assert_bridge_works(seed, &nation, &province).await;

        // Other programs hold all sessions of the pool at once. The pooler itself sets these few for each
        // client.
        let leftovers = "BEGIN; SELECT name FROM pg_settings WHERE source = 'session' \
             AND name NOT IN ('application_name', 'client_encoding', 'TimeZone', 'DateStyle') \
             UNION ALL SELECT name FROM pg_prepared_statements";
        let server = &pooler.settings;
        let address = format!("postgresql://bridge:{PASSWORD}@{}:{}/postgres", server.host, server.port());
        let mut others = Vec::new();
        for _ in 0..POOL_SIZE {
            let (other, connection) = tokio_postgres::connect(&address, NoTls).await.expect("a connection");
            tokio::spawn(connection);
            let answers = other.simple_query(leftovers).await.expect("an answer");
            assert!(
                !answers.iter().any(|answer| matches!(answer, SimpleQueryMessage::Row(_))),
                "{answers:?}"
            );
            others.push(other);
        }
    });
}
