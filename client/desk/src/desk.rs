//! The desk: everything that its requests share.

use crate::download::Downloads;
use crate::key_check::{self, KeyFault};
use crate::settings::{Settings, listed_logins};
use crate::sign_in::{Credentials, SignInFailure};
use crate::staff::staff_name;
use crate::statement::MonthTotalsCache;
use crate::store::Store;
use crate::workflow::Workflow;
use client::trust::{Job, Name, Purpose};
use client::{Client, Keyring};
use identity::PersonKey;
use parking_lot::RwLock;
use program::monitor::{Counters, PROBE_TIMEOUT, Probe, counters};
use program::tr;
use program::{CliError, Exit};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::Semaphore;

/// The classes of HTTP statuses, from 200 on.
pub const STATUS_CLASSES: [&str; 4] = ["2xx", "3xx", "4xx", "5xx"];

/// The login for the desk's own queries, because the desk's certificate has no rights without a login.
const PROBE_LOGIN: &str = "health-check";

/// The service for the clerks of one province, or of the national agency.
pub struct Desk {
    /// The settings at startup. Those that a reload can change are in `credentials`.
    pub(crate) settings: Settings,
    /// The client with the desk's own certificate. Each call must name the person for whom it is made.
    pub(crate) client: Client,
    pub(crate) person_key: Option<PersonKey>,
    /// A folder of web pages that is served instead of the built-in ones.
    pub(crate) console_files: Option<PathBuf>,
    pub(crate) workflow: Arc<Workflow>,
    pub(crate) downloads: Downloads,
    pub(crate) month_totals: MonthTotalsCache,
    /// Held while a risk report is made, because each one keeps a sum for every patient of a month.
    pub(crate) risk_report: tokio::sync::Mutex<()>,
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
        let mut credentials = Credentials::read(settings)?;
        let store = Store::open(&settings.data_dir, settings.office)?;
        store.merge_revocations(&mut credentials.revoked)?;
        Ok(Desk {
            settings: settings.clone(),
            workflow: Arc::new(Workflow::new(client.clone(), store, settings)),
            client,
            downloads: Downloads::new(&settings.data_dir),
            month_totals: MonthTotalsCache::default(),
            risk_report: Default::default(),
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

    /// Makes an empty store, unless the folder has had one.
    ///
    /// # Errors
    /// The folder cannot be used.
    pub fn create_store(settings: &Settings) -> Result<(), CliError> {
        Store::create(&settings.data_dir)
    }

    /// Checks the files that the settings name, and the certificates for the ledger, if it needs any. Returns
    /// warnings.
    ///
    /// # Errors
    /// A file cannot be used, or the certificate for the ledger is not this desk's.
    pub fn check(settings: &Settings, keyring: Option<&Keyring>) -> Result<Vec<String>, CliError> {
        let credentials = Credentials::read(settings)?;
        settings.require_approvers()?;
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

    /// Keeps a desk with a wrong key from starting. Each use of the key checks it again, so a ledger that
    /// does not answer, or has no key yet, is no reason to stay down.
    ///
    /// # Errors
    /// The ledger has only other keys.
    pub async fn check_person_key(&self) -> Result<(), CliError> {
        let Some(key) = &self.person_key else { return Ok(()) };
        match key_check::fault_of(key, &self.probing_client()).await {
            Ok(Some(KeyFault::Other)) => Err(KeyFault::Other.into()),
            _ => Ok(()),
        }
    }

    /// A client with a short timeout, for the desk's own queries.
    pub(crate) fn probing_client(&self) -> Client {
        self.client.on_behalf_of(&staff_name(self.settings.office, PROBE_LOGIN)).within(PROBE_TIMEOUT)
    }

    /// Reloads the staff and the certificates from the settings that `read` returns. If the file is invalid,
    /// the former ones stay, but staff whom it no longer names are still removed.
    pub fn reload(&self, file: &Path, read: impl FnOnce() -> Result<Settings, CliError>) {
        let new = program::i18n::in_english(|| {
            let settings = read()?;
            Ok::<_, CliError>((Credentials::read(&settings)?, self.settings.needs_restart(&settings)))
        });
        self.has_current_settings.store(matches!(new, Ok((_, None))), Ordering::Relaxed);
        match new {
            Ok((mut credentials, pending)) => {
                credentials.staff.retain(|_, clerk| self.settings.office.contains(clerk.office));
                credentials.revoked.keep(&self.credentials().revoked);
                if let Err(error) = program::i18n::in_english(|| {
                    self.workflow.store.merge_revocations(&mut credentials.revoked)
                }) {
                    tracing::error!(why = %error.summary(), "the new revocations count, but are not stored");
                }
                let staff = credentials.staff.len();
                *self.credentials.write() = Arc::new(credentials);
                match pending {
                    Some(setting) => {
                        tracing::warn!(staff, setting, "the staff is reloaded, but a setting needs a restart")
                    }
                    None => tracing::info!(staff, "the settings are reloaded"),
                }
            }
            Err(error) => {
                if let Some(logins) = listed_logins(file) {
                    Arc::make_mut(&mut self.credentials.write())
                        .staff
                        .retain(|login, _| logins.contains(login));
                }
                tracing::error!(why = %error.summary(), "the settings are not reloaded; the former ones stay in force")
            }
        }
    }

    pub(crate) fn credentials(&self) -> Arc<Credentials> {
        self.credentials.read().clone()
    }
}
