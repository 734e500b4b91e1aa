//! The desk of a province or of the nation, and the browsers of its staff.

use super::certificates::{KeyPair, PERSON_KEY, StaffAuthority, write_secret};
use super::https;
use super::ledger::{ANSWER_TIMEOUT, Ledger};
use super::programs::{Invocation, Service};
use crate::calendar::Clock;
use bytes::Bytes;
use hyper::{Method, Request, StatusCode};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use tests::harness::wait_for;
use tests::program;

/// The office of the national agency.
pub const NATIONAL: &str = "national";

/// A member of staff. Each office has one person for each role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Clerk {
    pub office: &'static str,
    pub role: &'static str,
}

impl Clerk {
    pub const COUNTER: &str = "counter";
    pub const FINANCE: &str = "finance";
    pub const APPROVER: &str = "approver";

    pub fn login(self) -> String {
        format!("{}.{}", self.role, self.office)
    }

    /// The name under which the ledger knows this person.
    pub fn name(self) -> String {
        format!("staff/{}/{}", self.office, self.login())
    }
}

/// An answer of a desk.
pub struct Answer {
    status: StatusCode,
    body: Bytes,
}

impl Answer {
    /// The body of an answer that must be a success.
    pub fn success(self) -> Bytes {
        let Answer { status, body } = self;
        assert!(status.is_success(), "the desk answers {status}: {}", String::from_utf8_lossy(&body));
        body
    }

    pub fn json(self) -> Value {
        serde_json::from_slice(&self.success()).expect("JSON")
    }
}

pub struct Desk {
    pub office: &'static str,
    /// The serial number of its certificate for the ledger.
    pub serial: String,
    /// The number of requests whose connection has broken.
    pub broken_requests: Cell<u32>,
    /// The browser of each member of staff, with her personal certificate.
    browsers: BTreeMap<Clerk, https::Client>,
    invocation: Invocation,
    log: PathBuf,
    clock: Clock,
    running: RefCell<Option<Service>>,
}

impl Desk {
    /// Sets up the desk of an office and its areas, with an authority for their staff. It does not run yet.
    pub fn install(
        root: &Path,
        ledger: &Ledger,
        clock: &Clock,
        office: &'static str,
        areas: &[&'static str],
    ) -> Desk {
        let folder = root.join(format!("desk-{office}"));
        fs::create_dir(&folder).expect("a folder");
        let own = KeyPair::self_signed(&folder.join("desk"));
        let authority = StaffAuthority::create(&folder);
        let roles = [Clerk::COUNTER, Clerk::FINANCE, Clerk::APPROVER];
        let offices = areas.iter().copied().chain([office]);
        let staff: Vec<Clerk> = offices.flat_map(|office| roles.map(|role| Clerk { office, role })).collect();
        let browser =
            |clerk: Clerk| https::Client::new(&own.cert_file, Some(&authority.issue(&clerk.login())));

        let config = write_settings(&folder, office, &own, &authority, &staff);
        let name = format!("desk/{office}");
        let certs = ledger.certificates.folder_of(&name);
        let nodes = ledger.addresses.join(",");
        Desk {
            office,
            serial: ledger.certificates.serial_of(&name),
            broken_requests: Cell::new(0),
            browsers: staff.iter().map(|clerk| (*clerk, browser(*clerk))).collect(),
            invocation: Invocation::new(
                program::gongji(),
                &[&"desk", &"--new", &"--config", &config, &"--certs", &certs, &"--addr", &nodes],
            ),
            log: folder.join("desk.log"),
            clock: clock.clone(),
            running: RefCell::default(),
        }
    }

    pub fn staff(&self) -> impl Iterator<Item = Clerk> {
        self.browsers.keys().copied()
    }

    pub fn kill(&self) {
        if let Some(exit) = self.running.take().and_then(|mut service| service.server.try_wait()) {
            panic!("the process of {} has ended by itself: {exit}", self.log.display());
        }
    }

    /// Kills it if it runs, and starts it by the country's clock.
    pub async fn restart(&self) {
        self.try_restart().await.unwrap_or_else(|exit| panic!("desk {} has ended: {exit}", self.office));
    }

    /// The same for a desk that may refuse to start.
    pub async fn try_restart(&self) -> Result<(), testbed::server::Exit> {
        self.kill();
        let service = self.invocation.try_start(&self.clock, &self.log).await?;
        self.running.replace(Some(service));
        Ok(())
    }

    /// The log since its last start.
    pub fn log(&self) -> String {
        self.running.borrow().as_ref().expect("it runs").server.stderr()
    }

    pub async fn get(&self, clerk: Clerk, path: &str) -> Answer {
        self.exchange(clerk, Method::GET, path, String::new()).await
    }

    pub async fn post(&self, clerk: Clerk, path: &str, body: &Value) -> Answer {
        self.exchange(clerk, Method::POST, path, body.to_string()).await
    }

    /// Repeats a request, as a clerk would click again, while the desk or the ledger behind it is away.
    async fn exchange(&self, clerk: Clerk, method: Method, path: &str, body: String) -> Answer {
        let attempt = async || {
            let address = self.running.borrow().as_ref()?.address("desk").to_owned();
            let request = Request::builder().method(&method).uri(format!("https://{address}{path}"));
            let request = request.header("content-type", "application/json").header("gongji-desk", "1");
            let request = request.body(Bytes::from(body.clone())).expect("a request");
            let Some((status, body)) = self.browsers[&clerk].send(request).await else {
                self.broken_requests.set(self.broken_requests.get() + 1);
                return None;
            };
            (status != StatusCode::SERVICE_UNAVAILABLE).then_some(Answer { status, body })
        };
        wait_for(ANSWER_TIMEOUT, format!("the answer of desk {} to {path} {body}", self.office), attempt)
            .await
    }
}

/// Returns the file of the settings. Only the desks of provinces get the key for persons.
fn write_settings(
    folder: &Path,
    office: &str,
    own: &KeyPair,
    authority: &StaffAuthority,
    staff: &[Clerk],
) -> PathBuf {
    let KeyPair { cert_file, key_file } = own;
    let mut settings = format!(
        "listen = '127.0.0.1:0'\noffice = '{office}'\ndata_dir = {:?}\ntls_cert_file = {cert_file:?}\n\
         tls_key_file = {key_file:?}\ncertificates.ca_file = {:?}\n",
        folder.join("data"),
        authority.ca_file(),
    );
    if office != NATIONAL {
        let person_key = folder.join("person.key");
        write_secret(&person_key, PERSON_KEY);
        settings += &format!("person_key_file = {person_key:?}\n");
    }
    for clerk in staff {
        settings +=
            &format!("[staff.'{}']\noffice = '{}'\nrole = '{}'\n", clerk.login(), clerk.office, clerk.role);
    }
    let file = folder.join("desk.toml");
    fs::write(&file, settings).expect("written");
    file
}
