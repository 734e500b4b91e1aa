//! The driver for PostgreSQL.

use super::{Parameter, Row, database_error, no_tables};
use crate::error::{BridgeError, Result, with_causes};
use crate::settings::DatabaseSettings;
use rustls::{ClientConfig, RootCertStore};
use std::collections::HashMap;
use tokio::task::JoinHandle;
use tokio_postgres::config::{SslMode, TargetSessionAttrs};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Config, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;

pub(super) struct PostgresqlDriver {
    client: Client,
    /// The task that owns the socket.
    task: JoinHandle<()>,
    prepared: HashMap<String, Statement>,
}

impl Drop for PostgresqlDriver {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Leaves out the details of an error, which quote rows.
fn driver_error(error: tokio_postgres::Error) -> BridgeError {
    match error.as_db_error() {
        Some(error) if *error.code() == SqlState::UNDEFINED_TABLE && error.where_().is_none() => no_tables(),
        Some(error) => database_error(format!("{} (SQLSTATE {})", error.message(), error.code().code())),
        None => database_error(with_causes(&error)),
    }
}

impl PostgresqlDriver {
    pub(super) async fn open(
        settings: &DatabaseSettings,
        password: Option<String>,
        authorities: Option<RootCertStore>,
    ) -> Result<PostgresqlDriver> {
        let mut config = Config::new();
        config.host(&settings.host).port(settings.port()).dbname(&settings.name).user(&settings.user);
        config.application_name("gongji-bridge").target_session_attrs(TargetSessionAttrs::ReadWrite);
        config.ssl_mode(if authorities.is_some() { SslMode::Require } else { SslMode::Disable });
        if let Some(password) = password {
            config.password(password);
        }
        // `ring` is the only provider of cryptography, as for the connections to the nodes.
        #[expect(deprecated)]
        let tls = ClientConfig::builder()
            .with_root_certificates(authorities.unwrap_or_else(RootCertStore::empty))
            .with_no_client_auth();
        let (client, connection) = config.connect(MakeRustlsConnect::new(tls)).await.map_err(driver_error)?;
        // The client reports the end of the connection, too.
        let task = tokio::spawn(async move { _ = connection.await });
        let mut driver = PostgresqlDriver { client, task, prepared: HashMap::new() };
        // The server ends the transaction of a bridge that hangs. A freeze is on disk before it is funded.
        let session = "SELECT set_config('statement_timeout', ?, false), \
             set_config('idle_in_transaction_session_timeout', ?, false), \
             set_config('default_transaction_isolation', 'read committed', false), \
             set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), false)";
        let limit = settings.timeout().as_millis().to_string();
        driver.query(session, &[Parameter::Text(&limit); 2]).await?;
        Ok(driver)
    }

    pub(super) async fn query(&mut self, sql: &str, parameters: &[Parameter<'_>]) -> Result<Vec<Row>> {
        if !self.prepared.contains_key(sql) {
            let mut parts = sql.split('?');
            let first = parts.next().unwrap_or_default().to_owned();
            let numbered =
                parts.zip(1..).fold(first, |text, (part, number)| format!("{text}${number}{part}"));
            self.prepared.insert(sql.to_owned(), self.client.prepare(&numbered).await.map_err(driver_error)?);
        }
        let values = parameters.iter().map(|parameter| match parameter {
            Parameter::Text(text) => text as &(dyn ToSql + Sync),
            Parameter::Number(number) => number,
        });
        let values: Vec<&(dyn ToSql + Sync)> = values.collect();
        let rows = self.client.query(&self.prepared[sql], &values).await.map_err(driver_error)?;
        rows.iter()
            .map(|row| (0..row.len()).map(|column| text(row, column)).collect::<Result<_>>().map(Row))
            .collect()
    }

    pub(super) async fn script(&mut self, sql: &str) -> Result<()> {
        self.client.batch_execute(sql).await.map_err(driver_error)
    }
}

fn text(row: &tokio_postgres::Row, column: usize) -> Result<String> {
    let value = match *row.columns()[column].type_() {
        Type::INT8 => {
            row.try_get::<_, Option<i64>>(column).map(|number| number.map(|number| number.to_string()))
        }
        _ => row.try_get::<_, Option<String>>(column),
    };
    Ok(value.map_err(driver_error)?.unwrap_or_default())
}
