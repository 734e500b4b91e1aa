//! A connection to PostgreSQL or MySQL. Everything that it does has a timeout. A statement that it gives up
//! is cancelled at the server, so that it holds no locks.

mod mysql;
mod mysql_tunnel;
mod postgresql;
mod postgresql_cancel;
mod table;

pub use table::{Column, Table};

use crate::error::{BridgeError, Exit, Result, with_causes};
use crate::settings::{DatabaseSettings, Dialect, invalid_setting};
use mysql::{MysqlCanceller, MysqlDriver};
use postgresql::PostgresqlDriver;
use postgresql_cancel::PostgresqlCanceller;
use proto::{Text, text};
use std::time::Duration;

/// The timeout of an attempt to cancel a statement. It is short, because the server may be the one that
/// hangs.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(2);

/// The value for a `?` of a statement.
#[derive(Clone, Copy, Debug)]
pub enum Parameter<'a> {
    Text(&'a str),
    Number(i64),
}

/// A row of an answer, with all values as texts. NULL is an empty text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row(pub Vec<String>);

impl Row {
    pub fn text(&self, column: usize) -> String {
        self.0.get(column).cloned().unwrap_or_default()
    }

    pub fn number(&self, column: usize) -> Result<i64> {
        let number = self.0.get(column).and_then(|text| text.parse().ok());
        number.ok_or_else(|| database_error(text!("column {} of an answer is not a number", column + 1)))
    }
}

enum Driver {
    Postgresql(Box<PostgresqlDriver>),
    Mysql(MysqlDriver),
}

/// Cancels the statement of a connection through a second one.
enum Canceller {
    Postgresql(PostgresqlCanceller),
    Mysql(MysqlCanceller),
}

/// Why a statement has no result.
enum Failure {
    /// The statement has ended at the server.
    Answered(BridgeError),
    /// The statement may still be running.
    Unanswered(BridgeError),
}

impl From<Failure> for BridgeError {
    fn from(failure: Failure) -> BridgeError {
        let (Failure::Answered(error) | Failure::Unanswered(error)) = failure;
        error
    }
}

type Outcome<T> = std::result::Result<T, Failure>;

/// A connection. Drop it after an error, which rolls its transaction back.
pub struct Connection {
    /// None once a statement has been given up.
    driver: Option<Driver>,
    canceller: Canceller,
    /// True from the start of a statement until it has ended or was cancelled.
    is_running: bool,
    /// True if the bridge's tables can store every character.
    has_unicode: bool,
    timeout: Duration,
}

fn database_error(cause: impl Into<Text>) -> BridgeError {
    let cause: Text = cause.into();
    BridgeError::new(Exit::InputOutput, text!("database: {}", cause))
}

fn connection_error(error: &(dyn std::error::Error + 'static)) -> BridgeError {
    database_error(program::tls::explain(error).unwrap_or_else(|| with_causes(error).into()))
}

/// The error of a database without the bridge's tables.
pub fn no_tables() -> BridgeError {
    BridgeError::new(Exit::WrongState, text!("the database lacks a table or a view"))
        .next("gongji-bridge init")
}

fn unsuitable_server(lack: Text) -> BridgeError {
    BridgeError::new(Exit::Usage, lack).next(supported_servers_advice())
}

/// The advice for a server that may lack something.
fn supported_servers_advice() -> Text {
    text!(
        "stored procedures need PostgreSQL 9.6, MySQL 8.0 or MariaDB 10.6, or a later version; with any other database, offer the book by HTTP: docs/province/bridge.md"
    )
}

fn no_answer(limit: Duration) -> BridgeError {
    database_error(text!("no answer within {} s", limit.as_secs_f64()))
}

async fn with_timeout<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::time::timeout(limit, work).await.unwrap_or_else(|_| Err(no_answer(limit)))
}

impl Canceller {
    /// Tries to cancel the statement. If that fails, the limits that the server has been given end it.
    async fn cancel(&self) {
        let cancelled = match self {
            Canceller::Postgresql(canceller) => with_timeout(CANCEL_TIMEOUT, canceller.cancel()).await,
            Canceller::Mysql(canceller) => with_timeout(CANCEL_TIMEOUT, canceller.cancel()).await,
        };
        if let Err(error) = cancelled {
            tracing::debug!(why = error.for_log().summary(), "a statement could not be cancelled");
        }
    }
}

impl Drop for Connection {
    /// Cancels a statement whose future was dropped. That happens at exit, when a spawned task would not run,
    /// so it uses a thread.
    fn drop(&mut self) {
        if !self.is_running {
            return;
        }
        let canceller = &self.canceller;
        let cancel = || match tokio::runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                runtime.block_on(canceller.cancel());
                // The look-up of a host's name may still hang.
                runtime.shutdown_background();
            }
            Err(why) => tracing::debug!(%why, "a statement could not be cancelled"),
        };
        std::thread::scope(|scope| drop(scope.spawn(cancel)));
    }
}

impl Connection {
    pub async fn open(settings: &DatabaseSettings) -> Result<Connection> {
        let password = settings.password()?;
        let timeout = settings.timeout();
        let tls = settings.ca_file.as_deref().map(|file| program::tls::client_config(file, None));
        let tls = tls.transpose().map_err(invalid_setting)?;
        let open = async {
            let (driver, canceller) = match settings.kind {
                Dialect::Postgresql => {
                    let (driver, canceller) = PostgresqlDriver::open(settings, password, tls).await?;
                    (Driver::Postgresql(driver.into()), Canceller::Postgresql(canceller))
                }
                Dialect::Mysql => {
                    let (driver, canceller) = MysqlDriver::open(settings, password, tls).await?;
                    (Driver::Mysql(driver), Canceller::Mysql(canceller))
                }
            };
            let has_unicode = match &driver {
                Driver::Postgresql(driver) => driver.has_unicode,
                // Each column has a character set of its own.
                Driver::Mysql(_) => true,
            };
            Ok(Connection { driver: Some(driver), canceller, is_running: false, has_unicode, timeout })
        };
        with_timeout(timeout, open).await.map_err(|error| {
            error.context(text!("cannot connect to {host}:{port}", settings.host, settings.port()))
        })
    }

    pub fn dialect(&self) -> Dialect {
        match self.canceller {
            Canceller::Postgresql(_) => Dialect::Postgresql,
            Canceller::Mysql(_) => Dialect::Mysql,
        }
    }

    /// Begins a transaction. Nothing is committed before [`Connection::commit`], even if the server rolls
    /// back meanwhile.
    pub async fn begin(&mut self) -> Result<()> {
        match self.dialect() {
            Dialect::Postgresql => self.script(postgresql::BEGIN).await,
            // After `START TRANSACTION` and a deadlock, each remaining statement of a procedure would commit
            // by itself.
            Dialect::Mysql => self.script("SET autocommit = 0").await,
        }
    }

    pub async fn commit(&mut self) -> Result<()> {
        match self.dialect() {
            // After an error, `COMMIT` alone would roll back, and report success.
            Dialect::Postgresql => self.end("SELECT 1; COMMIT").await,
            Dialect::Mysql => self.end("COMMIT").await,
        }
    }

    pub async fn roll_back(&mut self) -> Result<()> {
        self.end("ROLLBACK").await
    }

    async fn end(&mut self, statement: &str) -> Result<()> {
        self.script(statement).await?;
        match self.dialect() {
            Dialect::Postgresql => Ok(()),
            Dialect::Mysql => self.script("SET autocommit = 1").await,
        }
    }

    /// Runs a statement, with a bound parameter for each `?`.
    pub async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>> {
        let limit = self.timeout;
        let outcome = match self.start_statement().await? {
            Driver::Postgresql(driver) => tokio::time::timeout(limit, driver.query(sql, parameters)).await,
            Driver::Mysql(driver) => tokio::time::timeout(limit, driver.query(sql, parameters)).await,
        };
        self.finish_statement(outcome.ok()).await
    }

    /// Runs a statement that returns one row.
    pub async fn row(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Row> {
        self.query(sql, parameters).await?.pop().ok_or_else(|| database_error(text!("an answer has no row")))
    }

    /// Runs a statement without parameters, or a whole file as the database's own client would.
    pub async fn script(&mut self, sql: &str) -> Result<()> {
        let limit = self.timeout;
        let outcome = match self.start_statement().await? {
            Driver::Postgresql(driver) => tokio::time::timeout(limit, driver.script(sql)).await,
            Driver::Mysql(driver) => tokio::time::timeout(limit, driver.script(sql)).await,
        };
        self.finish_statement(outcome.ok()).await
    }

    /// Returns the driver for a new statement, unless the last one was left unfinished.
    async fn start_statement(&mut self) -> Result<&mut Driver> {
        if self.is_running {
            self.cancel_and_close().await;
        }
        self.is_running = self.driver.is_some();
        self.driver.as_mut().ok_or_else(|| database_error(text!("the connection was closed after an error")))
    }

    /// Takes the outcome of a statement. There is none after a timeout.
    async fn finish_statement<T>(&mut self, outcome: Option<Outcome<T>>) -> Result<T> {
        let outcome = outcome.unwrap_or_else(|| Err(Failure::Unanswered(no_answer(self.timeout))));
        if matches!(outcome, Err(Failure::Unanswered(_))) {
            self.cancel_and_close().await;
        }
        self.is_running = false;
        Ok(outcome?)
    }

    /// Cancels the running statement, and closes the connection. A pooler forwards the cancellation only in
    /// this order.
    async fn cancel_and_close(&mut self) {
        self.canceller.cancel().await;
        self.driver = None;
        self.is_running = false;
    }
}
