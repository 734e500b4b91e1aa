//! Settings of the desk: a TOML file.

use crate::item::ItemId;
use crate::staff::{Clerk, Role};
use axum::http::HeaderName;
use client::Yuan;
use client::trust::{Office, is_login};
use program::CliError;
use program::log::LogSettings;
use program::monitor::MonitorSettings;
use program::settings::{SettingsFile, value};
use program::tr;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use toml::Spanned;

const CHECK_COMMAND: &str = "gongji desk --check --config";
const DAY: Duration = Duration::from_secs(86_400);
const DEFAULT_ITEM_MAX_AGE: Duration = DAY.saturating_mul(5 * 365);
/// An item's age counts from its draft, and it may wait a week for approval. Its maker must still find the
/// outcome afterwards.
const MIN_ITEM_MAX_AGE: Duration = DAY.saturating_mul(30);
const DEFAULT_APPROVE_GIFTS_ABOVE: &str = "5000.00";
const DEFAULT_MAX_CONNECTIONS: u32 = 2_000;
const DEFAULT_LISTEN: ([u8; 4], u16) = ([127, 0, 0, 1], 7707);
const DEFAULT_USER_HEADER: HeaderName = HeaderName::from_static("x-remote-user");

/// The validated settings of the desk.
#[derive(Clone, Debug)]
pub struct Settings {
    /// `address:port` for browsers and the proxy. Port 0 takes a free port.
    pub listen: SocketAddr,
    /// The office that runs this desk: a province, or the national agency.
    pub office: Office,
    /// The file with the pseudonymisation key. Without it, the desk takes no card numbers.
    pub person_key_file: Option<PathBuf>,
    /// The section `[monitor]`.
    pub monitor: MonitorSettings,
    /// The section `[log]`.
    pub log: LogSettings,
    /// The folder of the store.
    pub data_dir: PathBuf,
    pub(crate) tls_cert_file: PathBuf,
    pub(crate) tls_key_file: PathBuf,
    /// The time for which finished items are kept.
    pub(crate) keep_items: Duration,
    /// The items that are not sent again after a restore of the ledger.
    pub(crate) not_repeated: BTreeSet<ItemId>,
    pub(crate) max_connections: u32,
    /// The sum of recent gifts above which a second person must approve.
    pub(crate) approve_gifts_above: Yuan,
    /// The authority of personal certificates.
    pub(crate) certificates: Option<AuthorityFiles>,
    pub(crate) proxy: Option<ProxySettings>,
    /// The members of staff by their logins.
    pub(crate) staff: BTreeMap<String, Clerk>,
}

/// The files of an authority that issues client certificates.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AuthorityFiles {
    pub ca_file: PathBuf,
    pub crl_file: Option<PathBuf>,
}

/// The agency's sign-on proxy.
#[derive(Clone, Debug)]
pub struct ProxySettings {
    pub authority: AuthorityFiles,
    /// The common name of its client certificate.
    pub common_name: String,
    /// The header in which it names the login.
    pub user_header: HeaderName,
}

/// The file as it is written. Values that are checked later keep their place, so that an error can name the
/// line.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawSettings {
    listen: Option<SocketAddr>,
    office: Spanned<String>,
    data_dir: PathBuf,
    person_key_file: Option<PathBuf>,
    tls_cert_file: PathBuf,
    tls_key_file: PathBuf,
    keep_items: Option<Spanned<String>>,
    #[serde(default)]
    not_repeated: Vec<ItemName>,
    max_connections: Option<Spanned<u32>>,
    approve_gifts_above: Option<Spanned<String>>,
    certificates: Option<AuthorityFiles>,
    proxy: Option<RawProxy>,
    #[serde(default)]
    monitor: MonitorSettings,
    #[serde(default)]
    log: LogSettings,
    #[serde(default)]
    staff: BTreeMap<Spanned<String>, RawClerk>,
}

#[derive(Deserialize)]
struct ItemName(#[serde(with = "crate::item::as_text")] ItemId);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawProxy {
    ca_file: PathBuf,
    crl_file: Option<PathBuf>,
    common_name: String,
    user_header: Option<Spanned<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawClerk {
    name: Option<String>,
    office: Spanned<String>,
    role: Spanned<toml::Value>,
    common_name: Option<String>,
}

impl Settings {
    /// Reads a settings file. Relative paths in it count from the working directory.
    ///
    /// # Errors
    /// It cannot be read, is not TOML, or has a wrong key or value. The error names the line.
    pub fn read(path: &Path) -> Result<Settings, CliError> {
        SettingsValidator(SettingsFile::read(path, CHECK_COMMAND)?).settings()
    }

    /// Parses the text of a settings file.
    ///
    /// # Errors
    /// Those of [`Settings::read`].
    pub fn parse(text: &str) -> Result<Settings, CliError> {
        let file = SettingsFile { name: "desk.toml".into(), text: text.into(), check_command: CHECK_COMMAND };
        SettingsValidator(file).settings()
    }

    /// Fails if a counter clerk has no approver, so that large gifts would wait for ever. A reload skips this
    /// check, so that it can always take a role away.
    pub(crate) fn require_approvers(&self) -> Result<(), CliError> {
        let has_approver = |clerk: &Clerk| {
            let others = self.staff.values().filter(|other| other.login != clerk.login);
            others.filter(|other| other.has(Role::Approver)).any(|other| other.office.contains(clerk.office))
        };
        let Some(clerk) = self.staff.values().find(|clerk| clerk.has(Role::Counter) && !has_approver(clerk))
        else {
            return Ok(());
        };
        let what = tr!(
            "nobody can approve the items of {login}, such as gifts above {amount} yuan (approve_gifts_above)",
            clerk.login,
            self.approve_gifts_above
        );
        let next = tr!(
            "add a section [staff.LOGIN] for another person, with office = \"{office}\" and role = \"approver\"",
            clerk.office
        );
        Err(CliError::usage(what).next(next))
    }

    /// The name of the first changed setting that takes effect only after a restart.
    pub(crate) fn needs_restart(&self, new: &Settings) -> Option<&'static str> {
        let changes = [
            ("listen", self.listen != new.listen),
            ("office", self.office != new.office),
            ("data_dir", self.data_dir != new.data_dir),
            ("person_key_file", self.person_key_file != new.person_key_file),
            ("not_repeated", self.not_repeated != new.not_repeated),
            ("keep_items", self.keep_items != new.keep_items),
            ("max_connections", self.max_connections != new.max_connections),
            ("approve_gifts_above", self.approve_gifts_above != new.approve_gifts_above),
            ("monitor.listen", self.monitor.listen != new.monitor.listen),
            ("[log]", self.log != new.log),
        ];
        changes.into_iter().find_map(|(name, has_changed)| has_changed.then_some(name))
    }
}

struct SettingsValidator(SettingsFile);

impl SettingsValidator {
    fn settings(&self) -> Result<Settings, CliError> {
        let written: RawSettings = self.0.parse()?;
        let office =
            Office::parse(written.office.get_ref()).filter(|office| !matches!(office, Office::Area(_)));
        let office = office.ok_or_else(|| {
            self.error(
                &written.office,
                tr!("the desk's office must be a province, such as \"32\", or \"national\""),
            )
        })?;
        if written.certificates.is_none() && written.proxy.is_none() {
            return Err(invalid(tr!("nobody could sign in: add the section [certificates] or [proxy]")));
        }
        Ok(Settings {
            listen: written.listen.unwrap_or(DEFAULT_LISTEN.into()),
            office,
            person_key_file: written.person_key_file,
            monitor: written.monitor,
            log: written.log,
            data_dir: written.data_dir,
            tls_cert_file: written.tls_cert_file,
            tls_key_file: written.tls_key_file,
            not_repeated: written.not_repeated.into_iter().map(|ItemName(id)| id).collect(),
            keep_items: self.parse_keep_items(written.keep_items)?,
            max_connections: self.max_connections(written.max_connections)?,
            approve_gifts_above: self.parse_gift_threshold(written.approve_gifts_above)?,
            certificates: written.certificates,
            proxy: written.proxy.map(|proxy| self.proxy(proxy)).transpose()?,
            staff: self.staff(office, written.staff)?,
        })
    }

    fn parse_keep_items(&self, written: Option<Spanned<String>>) -> Result<Duration, CliError> {
        let Some(text) = written else { return Ok(DEFAULT_ITEM_MAX_AGE) };
        let duration = value::duration(text.get_ref()).ok().filter(|duration| *duration >= MIN_ITEM_MAX_AGE);
        duration.ok_or_else(|| self.error(&text, tr!("write at least 30 days, like \"1825d\"")))
    }

    fn parse_gift_threshold(&self, written: Option<Spanned<String>>) -> Result<Yuan, CliError> {
        let text = written.unwrap_or_else(|| Spanned::new(0..0, DEFAULT_APPROVE_GIFTS_ABOVE.into()));
        let advice = || tr!("write the amount in yuan with two decimals, such as 98.60");
        text.get_ref().parse().map_err(|_| self.error(&text, advice()))
    }

    fn max_connections(&self, written: Option<Spanned<u32>>) -> Result<u32, CliError> {
        match written {
            None => Ok(DEFAULT_MAX_CONNECTIONS),
            Some(limit) if *limit.get_ref() > 0 => Ok(limit.into_inner()),
            Some(limit) => Err(self.error(&limit, tr!("{} must be at least 1", "max_connections"))),
        }
    }

    fn proxy(&self, written: RawProxy) -> Result<ProxySettings, CliError> {
        let RawProxy { ca_file, crl_file, common_name, user_header } = written;
        let user_header = match user_header {
            None => DEFAULT_USER_HEADER,
            Some(name) => HeaderName::try_from(name.get_ref())
                .map_err(|_| self.error(&name, tr!("write the name of a header, like \"x-remote-user\"")))?,
        };
        Ok(ProxySettings { authority: AuthorityFiles { ca_file, crl_file }, common_name, user_header })
    }

    fn staff(
        &self,
        desk: Office,
        written: BTreeMap<Spanned<String>, RawClerk>,
    ) -> Result<BTreeMap<String, Clerk>, CliError> {
        let mut staff = BTreeMap::new();
        let mut logins_by_common_name = BTreeMap::new();
        for (login, section) in written {
            let clerk = self.clerk(desk, &login, section)?;
            if let Some(other) = logins_by_common_name.insert(clerk.common_name.clone(), clerk.login.clone())
            {
                return Err(self.error(&login, tr!("{other} has the same common name", other)));
            }
            staff.insert(login.into_inner(), clerk);
        }
        Ok(staff)
    }

    fn clerk(&self, desk: Office, login: &Spanned<String>, written: RawClerk) -> Result<Clerk, CliError> {
        if !is_login(login.get_ref()) {
            let what = tr!(
                "a login has at most 32 letters, digits, dots, hyphens and underscores, and is no identity number"
            );
            return Err(self.error(login, what));
        }
        let office = Office::parse(written.office.get_ref()).filter(|office| desk.contains(*office));
        let office = office.ok_or_else(|| {
            self.error(
                &written.office,
                tr!("the office must be the desk's own ({desk}), or one of its areas", desk),
            )
        })?;
        let roles = roles(written.role.get_ref()).ok_or_else(|| {
            self.error(
                &written.role,
                tr!("the role must be viewer, counter, finance, approver or auditor, or a list of them"),
            )
        })?;
        let login = login.get_ref();
        Ok(Clerk {
            login: login.clone(),
            name: written.name.unwrap_or_else(|| login.clone()),
            office,
            roles,
            common_name: written.common_name.unwrap_or_else(|| login.clone()),
        })
    }

    fn error<T>(&self, value: &Spanned<T>, what: impl Display) -> CliError {
        self.0.error(self.0.line_of(value.span().start), what)
    }
}

/// The logins in a file that is TOML, whatever else is wrong with it.
pub fn listed_logins(path: &Path) -> Option<BTreeSet<String>> {
    #[derive(Deserialize)]
    struct Logins {
        #[serde(default)]
        staff: toml::Table,
    }
    let Logins { staff } = SettingsFile::read(path, CHECK_COMMAND).ok()?.parse().ok()?;
    Some(staff.into_iter().map(|(login, _)| login).collect())
}

/// Reads one role, or a list of at least one.
fn roles(written: &toml::Value) -> Option<BTreeSet<Role>> {
    let values = written.as_array().map_or(std::slice::from_ref(written), Vec::as_slice);
    let roles: Option<BTreeSet<Role>> = values.iter().map(|value| value.clone().try_into().ok()).collect();
    roles.filter(|roles| !roles.is_empty())
}

/// The error for settings that cannot be used.
pub fn invalid(what: impl Display) -> CliError {
    CliError::usage(what.to_string())
        .next(tr!("docs/operator/desk.md and desk.example.toml explain the settings"))
}
