//! The driver for MariaDB and MySQL.

use super::{Parameter, Row, database_error, no_tables};
use crate::error::{BridgeError, Exit, Result, with_causes};
use crate::settings::DatabaseSettings;
use language::message;
use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Error, OptsBuilder, Params, SslOpts, Value};
use rustls::pki_types::CertificateDer;

/// The number of the error for a table that does not exist.
const NO_SUCH_TABLE: u16 = 1146;
/// The words of `gongji_call` if the transaction has ended during a call. Either the procedure has ended it, or the server has
/// rolled it back after a deadlock, and the procedure's handler has hidden the error.
const TRANSACTION_ENDED: &str = "has ended the transaction";

/// The time by which a session may be idle for longer than the timeout of a statement.
const IDLE_MARGIN_SECONDS: i64 = 2;
const STATEMENT_CACHE_CAPACITY: usize = 64;

pub(super) struct MysqlDriver(Conn);

fn driver_error(error: Error) -> BridgeError {
    match error {
        Error::Server(error) if error.message.contains(TRANSACTION_ENDED) => {
            BridgeError::new(Exit::Usage, error.message)
                .next(message!("remove COMMIT, ROLLBACK and DDL from the procedures"))
        }
        Error::Server(error) if error.code == NO_SUCH_TABLE && error.message.starts_with("Table") => {
            no_tables()
        }
        Error::Server(error) => database_error(format!("{} (error {})", error.message, error.code)),
        error => database_error(with_causes(&error)),
    }
}

impl MysqlDriver {
    pub(super) async fn open(
        settings: &DatabaseSettings,
        password: Option<String>,
        authorities: Option<Vec<CertificateDer<'static>>>,
    ) -> Result<MysqlDriver> {
        let tls = authorities.map(|authorities| {
            let authorities = authorities.iter().map(|authority| authority.to_vec().into()).collect();
            SslOpts::default().with_disable_built_in_roots(true).with_root_certs(authorities)
        });
        let options = OptsBuilder::default()
            .ip_or_hostname(&settings.host)
            .tcp_port(settings.port())
            .db_name(Some(&settings.name))
            .user(Some(&settings.user))
            .pass(password)
            .ssl_opts(tls)
            .stmt_cache_size(STATEMENT_CACHE_CAPACITY)
            .prefer_socket(false);
        let mut driver = MysqlDriver(Conn::new(options).await.map_err(driver_error)?);

        driver.script("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED").await?;
        // The server may have other defaults, under which a statement outside a transaction is never committed.
        driver.script("SET SESSION autocommit = 1, completion_type = 'NO_CHAIN'").await?;
        // The server ends the transaction of a bridge that hangs. A bridge that runs is never idle for so long.
        let session = "SET SESSION innodb_lock_wait_timeout = ?, wait_timeout = ?";
        let seconds = settings.timeout().as_secs_f64().ceil() as i64;
        driver
            .query(session, &[Parameter::Number(seconds), Parameter::Number(seconds + IDLE_MARGIN_SECONDS)])
            .await?;
        Ok(driver)
    }

    pub(super) async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>> {
        let values = parameters.iter().map(|parameter| match *parameter {
            Parameter::Text(text) => Value::from(text),
            Parameter::Number(number) => Value::Int(number),
        });
        let values = if parameters.is_empty() { Params::Empty } else { Params::Positional(values.collect()) };
        let rows: Vec<mysql_async::Row> = self.0.exec(sql, values).await.map_err(driver_error)?;
        Ok(rows.into_iter().map(|row| Row(row.unwrap().into_iter().map(text).collect())).collect())
    }

    pub(super) async fn script(&mut self, sql: &str) -> Result<()> {
        let statements = sql.split_once("DELIMITER //\n").map_or(sql, |(_, statements)| statements);
        for statement in statements.split(" //\n").filter(|statement| !statement.trim().is_empty()) {
            self.0.query_drop(statement).await.map_err(driver_error)?;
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
