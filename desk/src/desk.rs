//! The desk: everything that its requests share.

use crate::settings::{Settings, invalid};
use crate::sign_in::{Credentials, SignInFailure};
use crate::statement::Statements;
use crate::store::Store;
use crate::workflow::Workflow;
use client::trust::{Job, Name, Purpose};
use client::{Client, Keyring};
use i18n::tr;
use identity::PersonKey;
use parking_lot::RwLock;
use runtime::monitor::{Counters, Probe, counters};
use runtime::{CliError, Exit};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Semaphore;

/// The classes of HTTP statuses, from 200 on.
pub const STATUS_CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];

/// The service for the clerks of one province, or of the nation.
pub struct Desk {
    /// The settings of the start. Those that a reload changes are in the credentials.
    pub(crate) settings: Settings,
    /// The client with the desk's own certificate. Each call must name the person for whom it is made.
    pub(crate) client: Client,
    pub(crate) person_key: Option<PersonKey>,
    /// The folder that replaces the pages in the program.
    pub(crate) console_files: Option<PathBuf>,
    pub(crate) workflow: Arc<Workflow>,
    pub(crate) statements: Statements,
    credentials: RwLock<Arc<Credentials>>,
    pub(crate) has_current_settings: AtomicBool,
    /// A permit for each connection that may still be accepted.
    pub(crate) connections: Arc<Semaphore>,
    pub(crate) ledger_probe: Probe,
    pub(crate) requests: Counters,
    pub(crate) sign_in_failures: Counters,
}

impl Desk {
    /// Reads the files that the settings name, and opens the store. It does not wait for the ledger.
    ///
    /// # Errors
    /// A file cannot be used, or another process has the store.
    pub fn open(
        client: Client,
        settings: &Settings,
        person_key: Option<PersonKey>,
        console_files: Option<PathBuf>,
    ) -> Result<Desk, CliError> {
        let credentials = Credentials::read(settings)?;
        let store = Store::open(&settings.data_dir, settings.office)?;
        Ok(Desk {
            settings: settings.clone(),
            workflow: Arc::new(Workflow::new(client.clone(), store)),
            client,
            statements: Statements::new(&settings.data_dir),
            person_key,
            console_files,
            credentials: RwLock::new(Arc::new(credentials)),
            has_current_settings: AtomicBool::new(true),
            connections: Arc::new(Semaphore::new(settings.max_connections as usize)),
            ledger_probe: Probe::new("ledger"),
            requests: counters("status", STATUS_CLASSES.map(|class| (class, 0))),
            sign_in_failures: counters("reason", SignInFailure::NAMES.map(|name| (name, 0))),
        })
    }

    /// Checks the files that the settings name, and the certificates for the ledger, if it needs any. Returns warnings.
    ///
    /// # Errors
    /// A file cannot be used, or the certificate for the ledger is not this desk's.
    pub fn check(settings: &Settings, keyring: Option<&Keyring>) -> Result<Vec<String>, CliError> {
        let credentials = Credentials::read(settings)?;
        let mut warnings = Vec::new();
        if settings.staff.is_empty() {
            warnings.push(tr!("nobody can work at this desk, because it has no section [staff.LOGIN]"));
        }
        let Some(keyring) = keyring else { return Ok(warnings) };

        let keys = keyring.keys();
        let name = Name::Job(Job::Desk(settings.office));
        let pair = keys.pair(&Purpose::Read);
        if !pair.names.contains(&name) {
            let file = keyring.folder().join(&pair.file);
            let what =
                tr!("the desk needs the certificate {name}, and would use {}.crt", name, file.display());
            let next = tr!(
                "--certs DIR, with a folder that has only this one; for a first one: gongji cert request {name}",
                name
            );
            return Err(CliError::new(Exit::NotAllowed, what).next(next));
        }
        if credentials.personal.is_some_and(|personal| personal.is_under(keys.authorities().certificates())) {
            warnings.push(tr!(
                "certificates.ca_file is an authority of the ledger: the holders of its certificates may reach the nodes without the desk, and without a second person"
            ));
        }
        Ok(warnings)
    }

    /// Replaces the staff and the certificates. If anything is wrong with the new settings, the former ones stay.
    pub fn reload(&self, read: impl FnOnce() -> Result<Settings, CliError>) {
        let new = i18n::in_english(|| {
            let settings = read()?;
            match self.settings.needs_restart(&settings) {
                Some(name) => Err(invalid(format!("a change of {name} needs a restart"))),
                None => Credentials::read(&settings),
            }
        });
        self.has_current_settings.store(new.is_ok(), Ordering::Relaxed);
        match new {
            Ok(credentials) => {
                let staff = credentials.staff.len();
                *self.credentials.write() = Arc::new(credentials);
                tracing::info!(staff, "the settings are reloaded");
            }
            Err(error) => {
                tracing::error!(why = %error.summary(), "the settings are not reloaded; the former ones stay in force")
            }
        }
    }

    pub(crate) fn credentials(&self) -> Arc<Credentials> {
        self.credentials.read().clone()
    }
}
