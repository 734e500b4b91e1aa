//! The driver for MariaDB and MySQL.

use super::mysql_tunnel::TunnelListener;
use super::{
    Failure, Outcome, Parameter, Row, connection_error, database_error, no_tables, supported_servers_advice,
    unsuitable_server,
};
use crate::error::Result;
use crate::settings::DatabaseSettings;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, Opts, OptsBuilder, Params, Value};
use proto::text;
use rustls::ClientConfig;
use std::sync::Arc;
use tokio::task::AbortHandle;

const NO_SUCH_TABLE: u16 = 1146;
/// The numbers of the errors for SQL that a server does not know, or does not support.
const UNKNOWN_SQL: [u16; 2] = [1064, 1235];

/// The time by which a session may be idle for longer than the timeout of a statement.
const IDLE_MARGIN_SECONDS: i64 = 2;
const STATEMENT_CACHE_CAPACITY: usize = 64;

pub(super) struct MysqlDriver(Conn);

/// Where a server is, and how to log in.
struct Address {
    options: Opts,
    tls: Option<Arc<ClientConfig>>,
}

pub(super) struct MysqlCanceller {
    address: Address,
    /// The id of the session, and the address and port from which the server sees it come. After a restart or
    /// a failover, the id alone may be that of somebody else.
    session: Option<(u64, String)>,
    tunnel: Option<AbortHandle>,
}

fn failure(error: Error) -> Failure {
    let Error::Server(answer) = error else { return Failure::Unanswered(connection_error(&error)) };
    let error = database_error(format!("{} (error {})", answer.message, answer.code));
    Failure::Answered(if answer.code == NO_SUCH_TABLE && answer.message.starts_with("Table") {
        no_tables()
    } else if UNKNOWN_SQL.contains(&answer.code) {
        error.next(supported_servers_advice())
    } else {
        error
    })
}

impl Address {
    /// Returns a new connection, and the task of its tunnel if it has TLS.
    async fn connect(&self) -> Result<(Conn, Option<AbortHandle>)> {
        let options = OptsBuilder::from_opts(self.options.clone());
        let Some(tls) = self.tls.clone() else {
            return Ok((Conn::new(options).await.map_err(failure)?, None));
        };
        let entrance = TunnelListener::new()?;
        let options = options.socket(Some(&entrance.name));
        let connection = async { Ok(Conn::new(options).await.map_err(failure)?) };
        let tunnel = entrance.connect(self.options.ip_or_hostname(), self.options.tcp_port(), tls);
        tokio::try_join!(connection, tunnel)
    }
}

impl MysqlCanceller {
    /// Ends the whole session, because a procedure's handler could catch the end of a statement. That needs
    /// no privilege.
    pub(super) async fn cancel(&self) -> Result<()> {
        self.tunnel.iter().for_each(AbortHandle::abort);
        let Some((id, origin)) = &self.session else { return Ok(()) };
        let (mut connection, _) = self.address.connect().await?;
        let sql = "SELECT id FROM information_schema.processlist WHERE id = ? AND host = ?";
        if connection.exec_first::<u64, _, _>(sql, (id, origin)).await.map_err(failure)?.is_some() {
            connection.query_drop(format!("KILL CONNECTION {id}")).await.map_err(failure)?;
        }
        Ok(connection.disconnect().await.map_err(failure)?)
    }
}

/// Fails for a server without `JSON_TABLE`, such as MySQL 5.7. Servers that imitate MySQL may name any
/// version.
async fn check_sql(connection: &mut Conn) -> Result<()> {
    let sql = "SELECT item FROM JSON_TABLE('[1]', '$[*]' COLUMNS (item BIGINT PATH '$')) AS given";
    match connection.query_drop(sql).await {
        Err(Error::Server(answer)) if UNKNOWN_SQL.contains(&answer.code) => {
            let (major, minor, patch) = connection.server_version();
            let version = format!("{major}.{minor}.{patch}");
            Err(unsuitable_server(text!("the server, of version {version}, lacks JSON_TABLE", version)))
        }
        outcome => Ok(outcome.map_err(failure)?),
    }
}

/// The session as the server lists it. None if it does not list it, or not to this user.
async fn own_session(connection: &mut Conn) -> Result<Option<(u64, String)>> {
    let sql = "SELECT id, host FROM information_schema.processlist WHERE id = CONNECTION_ID()";
    match connection.query_first::<mysql_async::Row, _>(sql).await {
        Err(Error::Server(_)) => Ok(None),
        outcome => Ok(outcome.map_err(failure)?.and_then(|row| mysql_async::from_row_opt(row).ok())),
    }
}

impl MysqlDriver {
    pub(super) async fn open(
        settings: &DatabaseSettings,
        password: Option<String>,
        tls: Option<ClientConfig>,
    ) -> Result<(MysqlDriver, MysqlCanceller)> {
        let options = OptsBuilder::default()
            .ip_or_hostname(&settings.host)
            .tcp_port(settings.port())
            .db_name(Some(&settings.name))
            .user(Some(&settings.user))
            .pass(password)
            .stmt_cache_size(STATEMENT_CACHE_CAPACITY)
            .prefer_socket(false);
        let address = Address { options: options.into(), tls: tls.map(Arc::new) };
        let (mut connection, tunnel) = address.connect().await?;
        check_sql(&mut connection).await?;
        let session = own_session(&mut connection).await?;
        let canceller = MysqlCanceller { address, session, tunnel };
        let mut driver = MysqlDriver(connection);

        // The server may be set to ignore the character set of the login.
        driver.script("SET NAMES utf8mb4 COLLATE utf8mb4_general_ci").await?;
        driver.script("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED").await?;
        // The server may have other defaults, under which a statement outside a transaction is never
        // committed.
        driver.script("SET SESSION autocommit = 1, completion_type = 'NO_CHAIN'").await?;
        // The server ends the transaction of a bridge that hangs. A bridge that runs is never idle for so
        // long.
        let limits = "SET SESSION innodb_lock_wait_timeout = ?, lock_wait_timeout = ?, wait_timeout = ?";
        let seconds = settings.timeout().as_secs_f64().ceil() as i64;
        driver
            .query(limits, &[seconds, seconds, seconds + IDLE_MARGIN_SECONDS].map(Parameter::Number))
            .await?;
        Ok((driver, canceller))
    }

    pub(super) async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Outcome<Vec<Row>> {
        let values = parameters.iter().map(|parameter| match *parameter {
            Parameter::Text(text) => Value::from(text),
            Parameter::Number(number) => Value::Int(number),
        });
        let values = if parameters.is_empty() { Params::Empty } else { Params::Positional(values.collect()) };
        let rows: Vec<mysql_async::Row> = self.0.exec(sql, values).await.map_err(failure)?;
        Ok(rows.into_iter().map(|row| Row(row.unwrap().into_iter().map(text).collect())).collect())
    }

    pub(super) async fn script(&mut self, sql: &str) -> Outcome<()> {
        let statements = sql.split_once("DELIMITER //\n").map_or(sql, |(_, statements)| statements);
        for statement in statements.split(" //\n").filter(|statement| !statement.trim().is_empty()) {
            self.0.query_drop(statement).await.map_err(failure)?;
        }
        Ok(())
    }
}

fn text(value: Value) -> String {
    match value {
        Value::NULL => String::new(),
        Value::Bytes(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        other => other.as_sql(true),
    }
}
