//! The HTTP client for the four calls of a book. `docs/book-openapi.json` describes them.

use super::throttle::Throttle;
use crate::call::{Action, UNKNOWN_PERSON, reason_of};
use crate::error::{BridgeError, Exit, Result, with_causes};
use crate::settings::{BookSettings, invalid_setting};
use bytes::Bytes;
use client::RequestId;
use client::v1::DeclineReason;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{ACCEPT, CONTENT_TYPE, USER_AGENT};
use hyper::{Request, Response, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use program::tls::{Connector, Identity};
use proto::{Text, text};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::TlsConnector;

/// The maximum size of a response body.
const MAX_ANSWER_BYTES: usize = 64 << 10;
/// The limit of a figure in an answer. Sums of such figures cannot overflow.
const MAX_FEN: u64 = 1 << 56;
/// The length of the longest version that a book must store.
pub const MAX_VERSION_LENGTH: usize = 160;
/// The length of the longest reference.
pub const MAX_REFERENCE_LENGTH: usize = 64;
/// The header with the donor's area. It is not in the JSON body, because a book may reject unknown fields.
pub const AREA_HEADER: &str = "Gongji-Area";
/// The time after which an idle connection is closed. Most servers wait longer, so a call is never sent over
/// a connection that the server is just closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// The expected version of a call that only reads. No account has it.
const NO_VERSION: &str = "?";

/// A call of the book.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Call {
    #[serde(skip)]
    pub action: Action,
    pub person: String,
    pub amount: i64,
    pub reference: String,
    pub is_application: bool,
    /// For a new quota, the area in which the ledger has the account.
    #[serde(skip)]
    pub area: Option<String>,
    pub expected_version: String,
    pub version: String,
}

impl Call {
    /// A read-only call: its expected version never matches, so the book refuses it and reports the account
    /// unchanged.
    pub fn read(person: &str) -> Call {
        Call {
            action: Action::Freeze,
            person: person.into(),
            amount: 0,
            reference: format!("gongji:Q:{}", RequestId::fresh()),
            is_application: false,
            area: None,
            expected_version: NO_VERSION.into(),
            version: String::new(),
        }
    }
}

/// An account, as the book reports it. Amounts are fen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Figures {
    pub balance: i64,
    pub frozen: i64,
    pub spent: i64,
    pub version: String,
    /// The book's own name for the account, if it gives one. It is neither stored nor logged.
    #[serde(skip)]
    pub account_id: Option<String>,
}

impl Figures {
    /// True if two answers may describe the same account. Compares `account_id` if both have it, and
    /// otherwise the figures.
    pub fn may_be_same(&self, other: &Figures) -> bool {
        match (&self.account_id, &other.account_id) {
            (Some(own), Some(other)) => own == other,
            _ => *self == Figures { account_id: self.account_id.clone(), ..other.clone() },
        }
    }

    /// The account after a call that is done.
    pub fn after(&self, action: Action, amount: i64, version: &str) -> Figures {
        let frozen = match action {
            Action::Freeze | Action::GiveBack => amount,
            Action::Spend | Action::Unfreeze => -amount,
        };
        let spent = match action {
            Action::Spend => amount,
            Action::GiveBack => -amount,
            Action::Freeze | Action::Unfreeze => 0,
        };
        Figures {
            balance: self.balance - spent,
            frozen: self.frozen + frozen,
            spent: self.spent + spent,
            version: version.into(),
            account_id: self.account_id.clone(),
        }
    }

    /// True unless the account looks as if it had never been called.
    pub fn is_in_use(&self) -> bool {
        self.has_money() || !self.version.is_empty()
    }

    /// True if the account has no version and has spent nothing: it is new, or a restore has lost all its
    /// calls.
    pub fn is_new(&self) -> bool {
        self.version.is_empty() && self.spent == 0
    }

    /// True if anything is frozen or spent for the ledger.
    pub fn has_money(&self) -> bool {
        self.frozen != 0 || self.spent != 0
    }

    fn is_in_range(&self) -> bool {
        let amounts = [self.balance, self.frozen, self.spent];
        amounts.iter().all(|fen| fen.unsigned_abs() < MAX_FEN)
            && self.frozen >= 0
            && self.version.len() <= MAX_VERSION_LENGTH
    }
}

/// The book's decision about a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The call is done, now or earlier.
    Done,
    VersionDiffers,
    Refused(DeclineReason),
}

/// The answer to a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub decision: Decision,
    /// None if the person has no account.
    pub account: Option<Figures>,
}

impl Answer {
    /// Reads the body of a response. Errors never quote it, because it may name a person.
    pub fn parse(body: &[u8]) -> std::result::Result<Answer, Text> {
        #[derive(Deserialize)]
        struct Body {
            result: String,
            account: Option<Value>,
        }

        let body = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body);
        let body: Body = serde_json::from_slice(body).map_err(|_| missing_result(body))?;
        let decision = match body.result.as_str() {
            "OK" => Decision::Done,
            "VERSION_DIFFERS" => Decision::VersionDiffers,
            word => {
                Decision::Refused(reason_of(word).ok_or_else(|| text!("the answer has an unknown `result`"))?)
            }
        };
        if decision == Decision::Refused(DeclineReason::AccountUnknown) {
            return Ok(Answer { decision, account: None });
        }

        let mut account = body.account.unwrap_or_default();
        // Some databases store an empty text as NULL, and many JSON libraries leave that out.
        if let Some(fields) = account.as_object_mut()
            && fields.get("version").is_none_or(Value::is_null)
        {
            fields.insert("version".into(), "".into());
        }
        // Java programs often write 64-bit numbers as texts.
        for name in ["balance", "frozen", "spent"] {
            if let Some(fen) = account[name].as_str().and_then(|text| text.parse::<i64>().ok()) {
                account[name] = fen.into();
            }
        }
        let account_id = match &account["account_id"] {
            Value::String(name) if !name.is_empty() => Some(name.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        };
        match serde_json::from_value::<Figures>(account) {
            Ok(account) if account.is_in_range() => {
                Ok(Answer { decision, account: Some(Figures { account_id, ..account }) })
            }
            _ => Err(text!("the answer lacks an `account` with balance, frozen and spent in whole fen")),
        }
    }
}

/// The error for an answer without `result`. It lists the field names that look like identifiers, and never a
/// value.
fn missing_result(body: &[u8]) -> Text {
    let Ok(Value::Object(fields)) = serde_json::from_slice(body) else {
        return text!("the answer is not JSON with a `result`");
    };
    let is_word = |name: &&str| {
        name.len() <= 20 && name.chars().all(|letter| letter.is_ascii_alphabetic() || letter == '_')
    };
    let names: Vec<&str> = fields.keys().map(String::as_str).filter(is_word).take(10).collect();
    text!("the answer has no text in `result`; its fields are: {}", names.join(", "))
}

/// The connections to a book.
#[derive(Clone)]
pub struct Book {
    client: Client<Connector, Full<Bytes>>,
    connector: Connector,
    settings: Arc<BookSettings>,
    throttle: Arc<Throttle>,
}

fn book_error(cause: Text) -> BridgeError {
    BridgeError::new(Exit::InputOutput, text!("book: {}", cause))
}

/// Reads the certificates. Returns none for a book without TLS.
fn read_certificates(settings: &BookSettings) -> Result<Option<TlsConnector>> {
    let Some(ca_file) = &settings.ca_file else { return Ok(None) };
    let files = settings.cert_file.as_deref().zip(settings.key_file.as_deref());
    let identity = files.map(|(cert_file, key_file)| Identity { cert_file, key_file });
    let config = program::tls::client_config(ca_file, identity).map_err(invalid_setting)?;
    Ok(Some(Arc::new(config).into()))
}

impl Book {
    /// Reads the certificates. Connections are made when they are needed.
    pub fn open(settings: &BookSettings) -> Result<Book> {
        let connector = Connector::new(read_certificates(settings)?);
        let mut builder = Client::builder(TokioExecutor::new());
        builder.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT);
        Ok(Book {
            client: builder.build(connector.clone()),
            connector,
            settings: Arc::new(settings.clone()),
            throttle: Arc::default(),
        })
    }

    /// Reads the certificates again for later connections, so that renewing them needs no restart.
    pub fn reload_certificates(&self) -> Result<()> {
        if let Some(certificates) = read_certificates(&self.settings)? {
            self.connector.trust(certificates);
        }
        Ok(())
    }

    /// Makes a call. After an error, its outcome is unknown.
    pub async fn call(&self, call: &Call) -> Result<Answer> {
        let limit = self.settings.timeout();
        match tokio::time::timeout(limit, self.exchange(call)).await {
            Ok(answer) => answer.map_err(book_error),
            Err(_) => Err(book_error(text!("no answer within {} s", limit.as_secs_f64()))),
        }
    }

    /// Reads an account. Returns none if the person has none.
    pub async fn read(&self, person: &str) -> Result<Option<Figures>> {
        Ok(self.call(&Call::read(person)).await?.account)
    }

    /// Checks that the book answers, without touching an account.
    pub async fn probe(&self) -> Result<()> {
        match self.read(UNKNOWN_PERSON).await? {
            None => Ok(()),
            Some(_) => Err(book_error(text!("it reports an account for a person who has none"))),
        }
    }

    async fn post(&self, call: &Call) -> std::result::Result<Response<Incoming>, Text> {
        let body = serde_json::to_vec(call).expect("a call has only texts and numbers");
        let mut request =
            Request::post(format!("{}/{}", self.settings.url.trim_end_matches('/'), call.action.word()))
                .header(CONTENT_TYPE, "application/json")
                .header(ACCEPT, "application/json")
                .header(USER_AGENT, concat!("gongji-bridge/", env!("CARGO_PKG_VERSION")));
        if let Some(area) = &call.area {
            request = request.header(AREA_HEADER, area);
        }
        let request = request.body(Full::from(body)).expect("the address and the area were checked");
        let response = self.client.request(request).await;
        response.map_err(|error| program::tls::explain(&error).unwrap_or_else(|| with_causes(&error).into()))
    }

    async fn exchange(&self, call: &Call) -> std::result::Result<Answer, Text> {
        let path = call.action.word();
        let response = loop {
            self.throttle.wait().await;
            let response = self.post(call).await?;
            if response.status() != StatusCode::TOO_MANY_REQUESTS {
                break response;
            }
            self.throttle.slow_down();
        };
        self.throttle.speed_up();

        let status = response.status();
        let body = Limited::new(response.into_body(), MAX_ANSWER_BYTES).collect().await;
        if status != StatusCode::OK {
            return Err(text!("/{path} answers with the status {status}", path, status.as_u16()));
        }
        let body = body.map_err(|_| text!("the answer is too long, or has broken off"))?;
        Answer::parse(&body.to_bytes())
    }
}
