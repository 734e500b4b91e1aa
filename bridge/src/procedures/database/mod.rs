//! A connection to PostgreSQL or MySQL. Everything that it does has a timeout.

mod mysql;
mod postgresql;
mod table;

pub use table::{Column, Table};

use crate::error::{BridgeError, Exit, Result};
use crate::settings::{DatabaseSettings, Dialect, invalid_setting, read_text};
use language::message;
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::fmt::Display;
use std::time::Duration;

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
        number.ok_or_else(|| database_error(message!("column {} of an answer is not a number", column + 1)))
    }
}

enum Driver {
    Postgresql(Box<postgresql::PostgresqlDriver>),
    Mysql(mysql::MysqlDriver),
}

/// A connection. Drop it after an error, which rolls its transaction back.
pub struct Connection {
    driver: Driver,
    timeout: Duration,
}

/// The error of a database.
fn database_error(cause: impl Display) -> BridgeError {
    BridgeError::new(Exit::InputOutput, message!("database: {}", cause))
}

/// The error of a database without the bridge's tables.
pub fn no_tables() -> BridgeError {
    BridgeError::new(Exit::WrongState, message!("the database lacks a table or a view"))
        .next("gongji-bridge init")
}

async fn with_timeout<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    let timed_out = |_| Err(database_error(message!("no answer within {} s", limit.as_secs_f64())));
    tokio::time::timeout(limit, work).await.unwrap_or_else(timed_out)
}

/// The authorities that may have signed the server's certificate, in the forms that the two drivers take.
struct Authorities {
    certificates: Vec<CertificateDer<'static>>,
    store: RootCertStore,
}

/// Reads the authorities of the settings. Returns none for a plain connection.
fn authorities(settings: &DatabaseSettings) -> Result<Option<Authorities>> {
    let Some(path) = &settings.ca_file else { return Ok(None) };
    let text = read_text(path)?;
    let certificates: Vec<_> =
        CertificateDer::pem_slice_iter(text.as_bytes()).map_while(|certificate| certificate.ok()).collect();
    let mut store = RootCertStore::empty();
    let (accepted, rejected) = store.add_parsable_certificates(certificates.clone());
    if accepted == 0 || rejected > 0 {
        return Err(invalid_setting(message!("{} is not a list of certificates in PEM", path.display())));
    }
    Ok(Some(Authorities { certificates, store }))
}

impl Connection {
    pub async fn open(settings: &DatabaseSettings) -> Result<Connection> {
        let password = settings.password()?;
        let timeout = settings.timeout();
        let authorities = authorities(settings)?;
        let open = async {
            Ok(match settings.kind {
                Dialect::Postgresql => {
                    let store = authorities.map(|authorities| authorities.store);
                    Driver::Postgresql(
                        postgresql::PostgresqlDriver::open(settings, password, store).await?.into(),
                    )
                }
                Dialect::Mysql => {
                    let certificates = authorities.map(|authorities| authorities.certificates);
                    Driver::Mysql(mysql::MysqlDriver::open(settings, password, certificates).await?)
                }
            })
        };
        let driver = with_timeout(timeout, open).await.map_err(|error| {
            error.context(message!("cannot connect to {host}:{port}", settings.host, settings.port()))
        })?;
        Ok(Connection { driver, timeout })
    }

    pub fn dialect(&self) -> Dialect {
        match self.driver {
            Driver::Postgresql(_) => Dialect::Postgresql,
            Driver::Mysql(_) => Dialect::Mysql,
        }
    }

    /// Begins a transaction. Nothing is committed before [`Connection::commit`], even if the server rolls back meanwhile.
    pub async fn begin(&mut self) -> Result<()> {
        match self.dialect() {
            Dialect::Postgresql => self.script("START TRANSACTION").await,
            // After `START TRANSACTION` and a deadlock, each remaining statement of a procedure would commit by itself.
            Dialect::Mysql => self.script("SET autocommit = 0").await,
        }
    }

    pub async fn commit(&mut self) -> Result<()> {
        self.end("COMMIT").await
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

    /// Runs a prepared statement, with a parameter for each `?`.
    pub async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>> {
        match &mut self.driver {
            Driver::Postgresql(driver) => with_timeout(self.timeout, driver.query(sql, parameters)).await,
            Driver::Mysql(driver) => with_timeout(self.timeout, driver.query(sql, parameters)).await,
        }
    }

    /// Runs a statement that returns one row.
    pub async fn row(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Row> {
        self.query(sql, parameters)
            .await?
            .pop()
            .ok_or_else(|| database_error(message!("an answer has no row")))
    }

    /// Runs a statement without parameters, or a whole file as the database's own client would.
    pub async fn script(&mut self, sql: &str) -> Result<()> {
        match &mut self.driver {
            Driver::Postgresql(driver) => with_timeout(self.timeout, driver.script(sql)).await,
            Driver::Mysql(driver) => with_timeout(self.timeout, driver.script(sql)).await,
        }
    }
}
