//! The driver for PostgreSQL.
//!
//! A pooler such as PgBouncer may give each transaction another session. So statements have no names, and all
//! settings end with their transaction.

use super::postgresql_cancel::PostgresqlCanceller;
use super::{
    Failure, Outcome, Parameter, Row, connection_error, database_error, no_tables, supported_servers_advice,
    unsuitable_server,
};
use crate::error::{BridgeError, Result, with_causes};
use crate::settings::DatabaseSettings;
use proto::text;
use rustls::ClientConfig;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinHandle;
use tokio_postgres::config::{SslMode, TargetSessionAttrs};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Config, Connection, NoTls, Socket};
use tokio_postgres_rustls::MakeRustlsConnect;

pub(super) const BEGIN: &str = "START TRANSACTION ISOLATION LEVEL READ COMMITTED";
/// The first version with all that the bridge uses, as its major and minor number.
const OLDEST_VERSION: [u32; 2] = [9, 6];

pub(super) struct PostgresqlDriver {
    client: Client,
    /// The task that owns the socket.
    task: JoinHandle<()>,
    /// The statements that set the limits of a transaction.
    limits: String,
    in_transaction: bool,
    pub(super) has_unicode: bool,
}

impl Drop for PostgresqlDriver {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Converts an error of the driver. It drops the details, because they quote rows.
fn failure(error: tokio_postgres::Error) -> Failure {
    let Some(answer) = error.as_db_error() else { return Failure::Unanswered(connection_error(&error)) };
    let error = database_error(format!("{} (SQLSTATE {})", answer.message(), answer.code().code()));
    Failure::Answered(match *answer.code() {
        // The error was raised inside a procedure.
        _ if answer.where_().is_some() => error,
        SqlState::UNDEFINED_TABLE => no_tables(),
        SqlState::SYNTAX_ERROR | SqlState::FEATURE_NOT_SUPPORTED => error.next(supported_servers_advice()),
        _ => error,
    })
}

/// Converts the error of a connection attempt. The library distinguishes these causes only in its message
/// text.
fn connect_error(error: tokio_postgres::Error) -> BridgeError {
    let words = with_causes(&error);
    if words.ends_with("server does not support TLS") {
        database_error(program::tls::no_tls_message())
    } else if words.contains("authentication error: unsupported") {
        database_error(words).next(supported_servers_advice())
    } else {
        failure(error).into()
    }
}

/// The statements that set a transaction's limits. They let the server end the transaction of a bridge that
/// hangs and, from version 14 on Linux, the statement of a bridge that has died. They also force synchronous
/// commits, so a freeze is on disk before it is funded.
fn timeout_settings_sql(timeout: Duration) -> String {
    let milliseconds = timeout.as_millis();
    format!(
        "SET LOCAL statement_timeout = {milliseconds}; SET LOCAL idle_in_transaction_session_timeout = {milliseconds}; \
         SELECT set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true), \
         CASE WHEN current_setting('client_connection_check_interval', true) = '0' AND version() LIKE '%linux%' \
         THEN set_config('client_connection_check_interval', '500', true) END"
    )
}

/// True if a transaction is open after a script. The library does not pass on what the server says about
/// that.
fn leaves_transaction_open(script: &str, was_open: bool) -> bool {
    script.split(';').map(str::trim).fold(was_open, |is_open, statement| match statement {
        "COMMIT" | "ROLLBACK" => false,
        _ => is_open || statement == "BEGIN" || statement.starts_with("START TRANSACTION"),
    })
}

impl PostgresqlDriver {
    pub(super) async fn open(
        settings: &DatabaseSettings,
        password: Option<String>,
        tls: Option<ClientConfig>,
    ) -> Result<(PostgresqlDriver, PostgresqlCanceller)> {
        let mut config = Config::new();
        config.host(&settings.host).port(settings.port()).dbname(&settings.name).user(&settings.user);
        config.application_name("gongji-bridge").target_session_attrs(TargetSessionAttrs::ReadWrite);
        config.ssl_mode(if tls.is_some() { SslMode::Require } else { SslMode::Disable });
        if let Some(password) = password {
            config.password(password);
        }
        let tls = tls.map(MakeRustlsConnect::new);
        let driver = match &tls {
            Some(tls) => {
                PostgresqlDriver::new(settings, config.connect(tls.clone()).await.map_err(connect_error)?)
            }
            None => PostgresqlDriver::new(settings, config.connect(NoTls).await.map_err(connect_error)?),
        }?;
        let token = driver.client.cancel_token().into();
        Ok((driver, PostgresqlCanceller { token, host: settings.host.clone(), port: settings.port(), tls }))
    }

    fn new<T: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
        settings: &DatabaseSettings,
        (client, connection): (Client, Connection<Socket, T>),
    ) -> Result<PostgresqlDriver> {
        let version = connection.parameter("server_version").unwrap_or_default();
        let numbers = version.split(|letter: char| !letter.is_ascii_digit());
        let numbers: Vec<u32> = numbers.map_while(|number| number.parse().ok()).collect();
        if !numbers.is_empty() && numbers[..] < OLDEST_VERSION[..] {
            return Err(unsuitable_server(text!("the server has the SQL of PostgreSQL {version}", version)));
        }
        let has_unicode = connection.parameter("server_encoding") == Some("UTF8");
        // The client reports the end of the connection, too.
        let task = tokio::spawn(async move { _ = connection.await });
        Ok(PostgresqlDriver {
            client,
            task,
            limits: timeout_settings_sql(settings.timeout()),
            in_transaction: false,
            has_unicode,
        })
    }

    /// Runs a statement. Outside a transaction it gets one of its own, which has the limits.
    pub(super) async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Outcome<Vec<Row>> {
        if self.in_transaction {
            return self.execute(sql, parameters).await;
        }
        self.script(BEGIN).await?;
        let outcome = self.execute(sql, parameters).await;
        match outcome {
            Ok(_) => self.script("COMMIT").await?,
            // The server's own error says more than that of a connection which it has closed.
            Err(Failure::Answered(error)) => {
                let is_closed = self.script("ROLLBACK").await.is_err();
                return Err(if is_closed { Failure::Unanswered(error) } else { Failure::Answered(error) });
            }
            Err(Failure::Unanswered(_)) => {}
        }
        outcome
    }

    async fn execute(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Outcome<Vec<Row>> {
        let mut parts = sql.split('?');
        let first = parts.next().unwrap_or_default().to_owned();
        let numbered = parts.zip(1..).fold(first, |text, (part, number)| format!("{text}${number}{part}"));
        let values = parameters.iter().map(|parameter| match parameter {
            // The server chooses among its types for texts, so that it can use the index of a column.
            Parameter::Text(text) => (text as &(dyn ToSql + Sync), Type::UNKNOWN),
            Parameter::Number(number) => (number as &(dyn ToSql + Sync), Type::INT8),
        });
        let values: Vec<_> = values.collect();
        let rows = self.client.query_typed(&numbered, &values).await.map_err(failure)?;
        rows.iter()
            .map(|row| (0..row.len()).map(|column| text(row, column)).collect::<Outcome<_>>().map(Row))
            .collect()
    }

    /// Runs statements. A transaction that they begin gets the limits.
    pub(super) async fn script(&mut self, sql: &str) -> Outcome<()> {
        let was_open = self.in_transaction;
        self.in_transaction = leaves_transaction_open(sql, was_open);
        let limits = &self.limits;
        let sql = match (was_open, self.in_transaction) {
            (false, true) => format!("{sql};\n{limits}"),
            // The server runs several statements as one transaction. A single statement gets no limits,
            // because it may not be allowed in a transaction.
            (false, false) if sql.contains(';') => format!("{limits};\n{sql}"),
            _ => sql.to_owned(),
        };
        self.client.batch_execute(&sql).await.map_err(failure)
    }
}

fn text(row: &tokio_postgres::Row, column: usize) -> Outcome<String> {
    let value = match *row.columns()[column].type_() {
        Type::INT8 => {
            row.try_get::<_, Option<i64>>(column).map(|number| number.map(|number| number.to_string()))
        }
        _ => row.try_get::<_, Option<String>>(column),
    };
    Ok(value.map_err(|error| Failure::Answered(database_error(with_causes(&error))))?.unwrap_or_default())
}
