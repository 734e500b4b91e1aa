//! An agency's desk, and the two clerks who work at it. Each of them signs in with a personal certificate.

use super::authority::LocalAuthority;
use super::hospital::PERSON_KEY;
use super::local::{self, HttpClient, quote_path_for_toml, text};
use super::roles::{HENAN_DESK, JIANGSU_DESK, NATIONAL_DESK, Role};
use crate::cli_error::{CliError, Exit};
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Method, Request, StatusCode};
use axum::response::{IntoResponse, Response};
use client::trust::Name;
use desk::{Desk, Settings};
use gateway::PersonKey;
use program::i18n::translate;
use program::tls::{Connector, Identity};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster};

/// An invented member of staff.
#[derive(Clone, Copy)]
struct Member {
    login: &'static str,
    name: &'static str,
}

/// The staff of an office.
#[derive(Clone, Copy)]
pub struct Staff {
    desk: Role,
    maker: Member,
    approver: Member,
}

pub const NATIONAL_STAFF: Staff = Staff {
    desk: NATIONAL_DESK,
    maker: Member { login: "he.ping", name: "何平" },
    approver: Member { login: "lin.tao", name: "林涛" },
};
pub const JIANGSU_STAFF: Staff = Staff {
    desk: JIANGSU_DESK,
    maker: Member { login: "chen.jing", name: "陈静" },
    approver: Member { login: "zhao.lei", name: "赵磊" },
};
pub const HENAN_STAFF: Staff = Staff {
    desk: HENAN_DESK,
    maker: Member { login: "ma.li", name: "马丽" },
    approver: Member { login: "guo.wei", name: "郭伟" },
};

/// The maker has the approver role too, so that only two-person approval stops her from approving her own
/// items.
const MAKER_ROLES: &str = "['counter', 'finance', 'approver']";
const APPROVER_ROLES: &str = "'approver'";

/// A running desk.
pub struct Office {
    pub maker: Clerk,
    pub approver: Clerk,
}

/// A member of staff who has signed in.
#[derive(Clone)]
pub struct Clerk {
    pub login: &'static str,
    /// The name under which the ledger knows this person.
    pub name: String,
    desk: SocketAddr,
    http: HttpClient,
}

impl Office {
    /// Starts a desk, with an authority of its own for the staff.
    pub async fn open(cluster: &Cluster, staff: Staff) -> Result<Office, CliError> {
        let office = staff.desk.name.trim_start_matches("desk/");
        let folder = cluster.settings.folder.join(format!("desk-{office}"));
        let (listener, address) = local::listen().await?;
        let authority = LocalAuthority::open(&folder)?;
        let issue = |file: &str, name: &str| {
            let name: Name = name.parse().expect("a well-formed name");
            authority.issue(&folder, file, &[name], &[address.ip().to_string()])
        };
        issue("desk", staff.desk.name)?;

        let path = |name: &str| quote_path_for_toml(&folder.join(name));
        let mut settings = format!(
            "listen = '{address}'\noffice = '{office}'\ndata_dir = {}\ntls_cert_file = {}\ntls_key_file = {}\n\
             certificates.ca_file = {}\n",
            path("data"),
            path("desk.crt"),
            path("desk.key"),
            path("ca.crt"),
        );
        let mut hire = |Member { login, name }, roles: &str| {
            let holder = format!("staff/{office}/{login}");
            issue(login, &holder)?;
            settings += &format!(
                "\n[staff.'{login}']\nname = '{name}'\noffice = '{office}'\nrole = {roles}\ncommon_name = '{holder}'\n"
            );
            Ok::<_, CliError>(Clerk { login, name: holder, desk: address, http: sign_in(&folder, login)? })
        };
        let maker = hire(staff.maker, MAKER_ROLES)?;
        let approver = hire(staff.approver, APPROVER_ROLES)?;

        let settings = Settings::read(&local::write(&folder, "desk.toml", &settings)?)?;
        Desk::create_store(&settings)?;
        let desk =
            Desk::open(staff.desk.client(cluster)?, &settings, Some(PersonKey::new(PERSON_KEY)), None)?;
        tokio::spawn(Arc::new(desk).serve(listener, None, Box::pin(std::future::pending())));
        Ok(Office { maker, approver })
    }

    /// One clerk submits transactions, and the other one approves them. Fails unless they are done.
    pub async fn carry_out(&self, transactions: &[Value]) -> Result<(), CliError> {
        let mut item = self.maker.submit(transactions).await?;
        if item["state"] == "waiting" {
            item = self.approver.approve(text(&item["id"])).await?;
        }
        if item["state"] == "done" {
            return Ok(());
        }
        Err(CliError::new(Exit::Refused, tr!("a step of the story was refused")).because(item))
    }
}

/// A client with a personal certificate.
fn sign_in(folder: &Path, login: &str) -> Result<HttpClient, CliError> {
    let cert_file = folder.join(format!("{login}.crt"));
    let key_file = folder.join(format!("{login}.key"));
    let identity = Identity { cert_file: &cert_file, key_file: &key_file };
    let config = program::tls::client_config(&folder.join("ca.crt"), Some(identity));
    let config = config.map_err(|error| CliError::new(Exit::InputOutput, translate(&error)))?;
    Ok(HttpClient::new(Connector::new(Some(Arc::new(config).into()))))
}

/// Each action returns the desk's answer: an item, or an `error`.
impl Clerk {
    /// Drafts an item, and hands it to the approver. It stays a draft if the ledger would refuse it.
    pub async fn submit(&self, transactions: &[Value]) -> Result<Value, CliError> {
        let draft =
            self.ask(Method::POST, "items", json!({"transactions": transactions}).to_string()).await?;
        if draft["may"][0] != "send" {
            return Ok(draft);
        }
        self.ask(Method::POST, &format!("items/{}/send", text(&draft["id"])), String::new()).await
    }

    /// Approves an item, and waits for its outcome.
    pub async fn approve(&self, item: &str) -> Result<Value, CliError> {
        // A repeated approval changes nothing.
        let path = format!("items/{item}/approve");
        let decided = async || {
            let answer = self.ask(Method::POST, &path, String::new()).await.ok()?;
            (answer["state"] != "unknown").then_some(answer)
        };
        testbed::poll(CONVERGE_TIMEOUT, decided).await.ok_or_else(no_answer)
    }

    /// The items that wait for an approver.
    pub async fn inbox(&self) -> Result<Vec<Value>, CliError> {
        let inbox = self.ask(Method::GET, "items?list=inbox", String::new()).await?;
        Ok(inbox["items"].as_array().cloned().unwrap_or_default())
    }

    /// Sends a request to the desk, and retries while the ledger is unavailable.
    async fn ask(&self, method: Method, path: &str, body: String) -> Result<Value, CliError> {
        let attempt = async || {
            let request =
                Request::builder().method(&method).uri(format!("https://{}/desk/{path}", self.desk));
            let request = request.header("content-type", "application/json").header("gongji-desk", "1");
            let (status, answer) = self.http.json(request.body(body.clone().into()).ok()?).await?;
            (status != StatusCode::SERVICE_UNAVAILABLE).then_some(answer)
        };
        testbed::poll(CONVERGE_TIMEOUT, attempt).await.ok_or_else(no_answer)
    }

    /// Starts a proxy through which a browser without a certificate uses the desk as this clerk. Returns its
    /// URL.
    pub async fn start_browser_proxy(&self) -> Result<String, CliError> {
        local::serve(Router::new().fallback(forward).with_state(self.clone())).await
    }
}

async fn forward(State(clerk): State<Clerk>, mut request: Request<Body>) -> Response {
    let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
    let Ok(uri) = format!("https://{}{path}", clerk.desk).parse() else {
        return StatusCode::BAD_REQUEST.into_response();
    };
    *request.uri_mut() = uri;
    clerk.http.send(request).await.unwrap_or_else(|| StatusCode::BAD_GATEWAY.into_response())
}

fn no_answer() -> CliError {
    CliError::new(Exit::Unreachable, tr!("a desk of the demo does not answer"))
        .next(tr!("the same command on a quieter machine"))
}
