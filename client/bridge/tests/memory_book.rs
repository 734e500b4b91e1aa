//! A book in memory that follows `docs/book-openapi.json`, unless it is given a defect, and a bridge in front
//! of it.

use crate::nation::Nation;
use crate::province::{Running, gongji_bridge};
use crate::until;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use bridge::call::{Action, reason_name};
use bridge::http::book::{Answer, Call, Decision, Figures};
use client::v1::DeclineReason;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};
use testbed::server::Server;
use tests::program::{self, CommandOutput};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// A mistake in a province's implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    ForgetsReferences,
    IgnoresVersions,
    CutsVersions,
    ChangesBeforeRefusing,
    RemembersRefusals,
    FreezesTooMuch,
    DoublesAmounts,
    PaysFrozenMoney,
    RemembersExcesses,
    CutsReferences,
    CountsInFloats,
    IgnoresApplications,
    IgnoresAreas,
    BlocksAllCalls,
    /// It books every call, and always reports the account as it was opened.
    ReadsFromAStaleCopy,
}

/// A call that the book has done.
#[derive(Clone, Debug)]
pub struct Booked {
    pub call: Call,
    pub at: Instant,
}

#[derive(Clone, Debug, Default)]
pub struct MemoryBook {
    pub accounts: HashMap<String, Figures>,
    /// Further ids of accounts.
    pub aliases: HashMap<String, String>,
    /// Accounts for which no call ends.
    pub locked: HashSet<String>,
    pub journal: Vec<Booked>,
    pub defect: Option<Defect>,
    pub is_down: bool,
    /// The floor of all accounts, and their area if the book checks it.
    pub floor: i64,
    pub area: Option<String>,
    pub closed: HashSet<String>,
    /// The status with which each account's first calls are turned away, and how many are left for it.
    pub turned_away: HashMap<String, (StatusCode, usize)>,
    references: HashSet<String>,
    opened: HashMap<String, Figures>,
}

impl MemoryBook {
    pub fn open(&mut self, person: &str, balance: i64) {
        let figures = Figures { balance, ..Figures::default() };
        self.opened.insert(person.into(), figures.clone());
        self.accounts.insert(person.into(), figures);
    }

    pub fn account(&mut self, person: &str) -> &mut Figures {
        self.accounts.get_mut(person).expect("an account")
    }

    /// The province's own payment. Returns true if it was done.
    pub fn pay(&mut self, person: &str, fen: i64) -> bool {
        let takes_frozen = self.defect == Some(Defect::PaysFrozenMoney);
        let account = self.account(person);
        let is_covered = account.balance - if takes_frozen { 0 } else { account.frozen } >= fen;
        if is_covered {
            account.balance -= fen;
        }
        is_covered
    }

    pub fn decide(&mut self, call: &Call) -> Answer {
        let has = |defect| self.defect == Some(defect);
        let person = self.aliases.get(&call.person).unwrap_or(&call.person);
        let Some(account) = self.accounts.get_mut(person) else {
            return Answer { decision: Decision::Refused(DeclineReason::AccountUnknown), account: None };
        };
        let amount = match self.defect {
            Some(Defect::DoublesAmounts) => call.amount * 2,
            Some(Defect::CountsInFloats) => (call.amount as f64 / 100.0 * 100.0) as i64,
            _ => call.amount,
        };
        let mut call = call.clone();
        call.is_application &= !has(Defect::IgnoresApplications);
        call.reference.truncate(if has(Defect::CutsReferences) { 50 } else { 64 });
        let is_other_area =
            self.area.as_ref().zip(call.area.as_ref()).is_some_and(|(own, named)| own != named);
        let limit = match call.action {
            Action::Freeze if !has(Defect::FreezesTooMuch) => account.balance - account.frozen,
            Action::Freeze | Action::GiveBack => i64::MAX,
            Action::Spend | Action::Unfreeze => account.frozen,
        };
        let checks_version = !has(Defect::IgnoresVersions) && !has(Defect::ReadsFromAStaleCopy);
        let decision = if self.references.contains(&call.reference) && !has(Defect::ForgetsReferences) {
            Decision::Done
        } else if call.expected_version != account.version && (checks_version || call.expected_version == "?")
        {
            Decision::VersionDiffers
        } else if self.closed.contains(person) && (call.is_application || has(Defect::BlocksAllCalls)) {
            Decision::Refused(DeclineReason::AccountBlocked)
        } else if is_other_area && !has(Defect::IgnoresAreas) {
            Decision::Refused(DeclineReason::Other)
        } else if amount > limit {
            self.references.extend(has(Defect::RemembersExcesses).then(|| call.reference.clone()));
            account.balance -= i64::from(has(Defect::ChangesBeforeRefusing));
            Decision::Refused(DeclineReason::BalanceExceeded)
        } else if call.is_application && limit - amount < self.floor {
            Decision::Refused(DeclineReason::BelowFloor)
        } else {
            *account = account.after(call.action, amount, &call.version);
            if has(Defect::CutsVersions) {
                account.version.truncate(64);
            }
            self.references.insert(call.reference.clone());
            self.journal.push(Booked { call: call.clone(), at: Instant::now() });
            Decision::Done
        };
        if has(Defect::RemembersRefusals) {
            self.references.insert(call.reference.clone());
        }
        let figures = if has(Defect::ReadsFromAStaleCopy) { &self.opened[person] } else { &*account };
        Answer { decision, account: Some(figures.clone()) }
    }
}

/// Answers one request after a delay.
async fn answer(
    book: Arc<Mutex<MemoryBook>>,
    delay: Duration,
    path: String,
    headers: HeaderMap,
    body: String,
) -> (StatusCode, String) {
    let body: Value = serde_json::from_str(&body).expect("JSON");
    let text = |field: &str| body[field].as_str().expect(field).to_owned();
    if path == "pay" {
        return (StatusCode::OK, book.lock().pay(&text("person"), 1).to_string());
    }
    let call = Call {
        action: Action::of(&path).expect("one of the four calls"),
        person: text("person"),
        amount: body["amount"].as_i64().expect("an amount"),
        reference: text("reference"),
        is_application: body["is_application"].as_bool().expect("a flag"),
        area: headers.get("gongji-area").map(|area| area.to_str().expect("digits").into()),
        expected_version: text("expected_version"),
        version: text("version"),
    };
    assert!(call.reference.len() <= 64 && call.amount >= 0, "{call:?}");
    assert!(
        headers.contains_key("user-agent") && body.as_object().is_some_and(|fields| fields.len() == 6),
        "{body}"
    );
    if let Some((status, left @ 1..)) = book.lock().turned_away.get_mut(&call.person) {
        *left -= 1;
        return (*status, String::new());
    }
    tokio::time::sleep(delay).await;
    if book.lock().is_down {
        return (StatusCode::SERVICE_UNAVAILABLE, String::new());
    }
    if book.lock().locked.contains(&call.person) {
        std::future::pending::<()>().await;
    }
    let Answer { decision, account } = book.lock().decide(&call);
    let result = match decision {
        Decision::Done => "OK",
        Decision::VersionDiffers => "VERSION_DIFFERS",
        Decision::Refused(reason) => reason_name(Some(reason)),
    };
    (StatusCode::OK, json!({ "result": result, "account": account }).to_string())
}

/// Province 32, with a book in memory that is served without TLS, and the settings of its bridge.
pub struct MemoryProvince {
    pub book: Arc<Mutex<MemoryBook>>,
    pub url: String,
    pub config: PathBuf,
    pub store: PathBuf,
    _server: JoinSet<()>,
}

impl MemoryProvince {
    /// Serves an empty book, in which each call takes some time.
    pub async fn start(nation: &Nation, delay: Duration) -> MemoryProvince {
        let book = Arc::new(Mutex::new(MemoryBook::default()));
        let shared = book.clone();
        let handler = move |Path(path): Path<String>, headers: HeaderMap, body: String| {
            answer(shared.clone(), delay, path, headers, body)
        };
        let routes = axum::Router::new().route("/gongji/{call}", post(handler));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}/gongji", listener.local_addr().expect("an address"));
        let mut server = JoinSet::new();
        server.spawn(async { axum::serve(listener, routes).await.expect("it serves") });

        let config = nation.path().join("bridge-32.toml");
        let text = format!(
            "province = 32\nmonitor.listen = '127.0.0.1:0'\n[ledger]\nnodes = {:?}\ncerts = {:?}\n\
             [book]\nurl = {url:?}\nplain = true\nstore = 'store'\n",
            nation.addresses(),
            nation.bridge_certs("32"),
        );
        std::fs::write(&config, text).expect("written");
        MemoryProvince { book, url, config, store: nation.path().join("store"), _server: server }
    }

    /// Adds a line to `[book]`.
    pub fn set(&self, line: &str) {
        let text = std::fs::read_to_string(&self.config).expect("the settings");
        std::fs::write(&self.config, format!("{text}{line}\n")).expect("written");
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = testbed::server::command(gongji_bridge());
        command.arg("--config").arg(&self.config).args(arguments);
        command
    }

    /// Runs a command that must end with an exit code, and say some words.
    pub async fn expect(&self, arguments: &[&str], code: i32, words: &str) -> CommandOutput {
        let command = self.command(arguments);
        let output = tokio::task::spawn_blocking(|| program::finish(command, b"")).await.expect("it ends");
        let has_words = output.stdout.contains(words) || output.stderr.contains(words);
        assert!(output.code == Some(code) && has_words, "{arguments:?} must say {words:?}: {output:?}");
        output
    }

    pub async fn run(&self) -> Running {
        let server = Server::start(self.command(&["run"]), &self.config.with_extension("log"), None);
        Running::when_ready(server.expect("it is built")).await
    }

    /// Waits until the book has a balance and a frozen part for a person.
    pub async fn await_balance(&self, person: &str, balance: i64, frozen: i64) {
        until(&format!("the balance {balance} with {frozen} frozen"), async || {
            let account = self.book.lock().account(person).clone();
            account.balance == balance && account.frozen == frozen
        })
        .await;
    }
}
