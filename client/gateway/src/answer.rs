//! Reads and edits an answer of the platform.

use crate::budget::{LARGE_MESSAGE_BYTES, MESSAGE_COPIES, MemoryBudget};
use crate::content::Content;
use crate::fields::Fields;
use crate::message::{Charset, may_be_message, mentions};
use crate::redirect::{self, Target};
use axum::BoxError;
use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures::{StreamExt, stream};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// The timeout of the platform's answer. Most programs of hospitals wait for a minute.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(55);
/// The limit of an answer that the gateway reads. A larger one can only pass unread.
const MAX_READ_BYTES: usize = 64 << 20;
/// The copies of a file that exist at the same time while it is received and rewritten.
const FILE_COPIES: usize = 3;
pub const NO_ANSWER_IN_TIME: &str = "no answer in time";

/// An answer of the platform.
#[derive(Debug)]
pub struct Answer {
    pub status: StatusCode,
    headers: HeaderMap,
    body: Content,
    /// True if the body is whole, and its encoding is understood.
    pub is_decoded: bool,
    /// The part behind `body` that is still on its way. It goes to the hospital as it comes.
    unread: Option<UnreadBody>,
    charset: Charset,
    /// The body as a message. None if it is something else, such as a file, or if it is not read to its end.
    pub message: Option<Fields>,
    /// True for a redirect that leads past the gateway.
    pub leads_elsewhere: bool,
}

#[derive(Debug)]
struct UnreadBody {
    body: Incoming,
    /// The length of the whole answer, if the platform has stated it.
    length: Option<u64>,
    /// The time until which the gateway waits for it.
    deadline: Instant,
}

impl UnreadBody {
    /// Appends to `bytes` while `fits` accepts their length. Returns the unread rest, if any.
    async fn read_into(
        mut self,
        bytes: &mut Vec<u8>,
        mut fits: impl FnMut(usize) -> bool,
    ) -> Result<Option<UnreadBody>, String> {
        while fits(bytes.len()) {
            let frame = timeout_at(self.deadline, self.body.frame()).await.map_err(|_| NO_ANSWER_IN_TIME)?;
            let Some(frame) = frame else { return Ok(None) };
            bytes.extend_from_slice(
                &frame.map_err(|error| error.to_string())?.into_data().unwrap_or_default(),
            );
        }
        Ok(Some(self))
    }

    /// The whole body, with its `beginning`. It breaks off if the platform falls silent.
    fn into_body(self, beginning: Bytes) -> Body {
        let rest = stream::try_unfold(self.body, |mut body| async move {
            let frame = timeout(RESPONSE_TIMEOUT, body.frame()).await?.transpose()?;
            Ok::<_, BoxError>(frame.map(|frame| (frame.into_data().unwrap_or_default(), body)))
        });
        Body::from_stream(stream::iter([Ok(beginning)]).chain(rest))
    }
}

impl Answer {
    /// Receives an answer. Of a large one, only the beginning is read. The error says why it has broken off.
    pub async fn receive(
        response: Response<Incoming>,
        deadline: Instant,
        charset: Charset,
        budget: &MemoryBudget,
    ) -> Result<Answer, String> {
        let (head, body) = response.into_parts();
        let unread = UnreadBody { length: body.size_hint().exact(), body, deadline };
        let mut bytes = Vec::new();
        let unread = unread.read_into(&mut bytes, |length| length <= LARGE_MESSAGE_BYTES).await?;
        let mut answer = Answer {
            status: head.status,
            headers: head.headers,
            body: Content::verbatim(bytes.into()),
            is_decoded: false,
            unread,
            charset,
            message: None,
            leads_elsewhere: false,
        };
        answer.parse(budget).await;
        Ok(answer)
    }

    /// Reads a large answer to its end, unless it passes the limit or the budget.
    pub async fn read_rest(&mut self, budget: &MemoryBudget) -> Result<(), String> {
        let Some(unread) = self.unread.take() else { return Ok(()) };
        let announced = usize::try_from(unread.length.unwrap_or_default()).unwrap_or(usize::MAX);
        let copies = if may_be_message(&self.body.encoded) { MESSAGE_COPIES } else { FILE_COPIES };
        let mut reservation = budget.reservation();
        let fits = |length: usize| {
            let length = length.max(announced);
            length <= MAX_READ_BYTES && reservation.grow_to(length * copies).is_ok()
        };
        let mut bytes = self.body.encoded.to_vec();
        self.unread = unread.read_into(&mut bytes, fits).await?;
        self.body = Content::verbatim(reservation.attach(bytes));
        self.parse(budget).await;
        Ok(())
    }

    /// Reads the body as a message, if it is a whole one.
    async fn parse(&mut self, budget: &MemoryBudget) {
        if !self.is_whole() || !self.status.is_success() {
            return;
        }
        let decoded = Content::decode(&self.headers, self.body.encoded.clone(), MAX_READ_BYTES, budget).await;
        let Ok(body) = decoded else { return };
        if may_be_message(&body.decoded) {
            if !body.decoded.is_ascii() {
                self.charset = Charset::of(&body.decoded);
            }
            self.message = Fields::parse(&Charset::read(&body.decoded));
        }
        self.body = body;
        self.is_decoded = true;
    }

    /// Rewrites a `Location` that points to the platform, so that it points to the gateway. `host` is the
    /// name that the hospital has called.
    pub fn rewrite_location(&mut self, upstream: &str, host: Option<&str>) {
        let Some(location) = self.headers.get(header::LOCATION) else { return };
        if let Target::Gateway(path) =
            redirect::target(&String::from_utf8_lossy(location.as_bytes()), upstream, host)
            && let Ok(path) = HeaderValue::try_from(path)
        {
            self.headers.insert(header::LOCATION, path);
        } else {
            self.leads_elsewhere = self.status.is_redirection();
        }
    }

    /// True if the platform has done nothing, and wants the request at another address. 302 and 303 may point
    /// to a result.
    pub fn is_retry_redirect(&self) -> bool {
        matches!(self.status.as_u16(), 301 | 307 | 308)
    }

    /// True if the gateway cannot tell the outcome from this answer, although the hospital may read one from
    /// it, or be redirected to one.
    pub fn may_hide_outcome(&self) -> bool {
        let is_error = self.status.is_client_error() || self.status.is_server_error();
        !(self.is_done() || self.is_refused() || self.is_retry_redirect() || is_error)
    }

    /// True if it looks like the result of a transaction of the national interface, in any form.
    pub fn is_national_result(&self) -> bool {
        self.is_done() || mentions(&self.body.decoded, "setlinfo")
    }

    /// True if the platform has done the transaction.
    pub fn is_done(&self) -> bool {
        self.message.as_ref().and_then(|message| message.text("infcode")).as_deref() == Some("0")
    }

    /// True if the platform has refused the transaction. After an answer that is neither done nor refused,
    /// the outcome is unknown.
    pub fn is_refused(&self) -> bool {
        self.message.as_ref().and_then(|message| message.text("infcode")).is_some() && !self.is_done()
    }

    /// The reason of a refusal.
    pub fn refusal(&self) -> Option<String> {
        self.message.as_ref().filter(|_| self.is_refused())?.text("err_msg")
    }

    /// An object in `output`.
    pub fn output(&self, name: &str) -> Option<Fields> {
        self.message.as_ref()?.object("output")?.object(name)
    }

    /// Replaces an object in `output`. Everything else stays as the platform has written it.
    pub fn set_output(&mut self, name: &str, value: Fields) {
        if let Some(message) = &mut self.message {
            let output = message.object("output").unwrap_or_default().with(name, value);
            message.set("output", output);
            self.write();
        }
    }

    /// True if the gateway has the whole answer.
    pub fn is_whole(&self) -> bool {
        self.unread.is_none()
    }

    /// The file, if the answer is one.
    pub fn file(&self) -> Option<&Bytes> {
        if self.message.is_none() && self.status.is_success() { Some(&self.body.decoded) } else { None }
    }

    /// Replaces the file.
    pub fn set_file(&mut self, file: Bytes) {
        self.body = self.body.replaced(file, &mut self.headers);
    }

    /// Adds a sentence to a text of the head.
    pub fn append_message(&mut self, name: &str, sentence: &str) {
        if let Some(message) = &mut self.message {
            let before = message.text(name).map_or_else(String::new, |text| text + "；");
            message.set(name, before + sentence);
            self.write();
        }
    }

    fn write(&mut self) {
        if let Some(message) = &self.message {
            self.body = self.body.replaced(self.charset.write(message.to_string()).into(), &mut self.headers);
        }
    }
}

impl IntoResponse for Answer {
    fn into_response(mut self) -> Response {
        let Some(unread) = self.unread else {
            return (self.status, self.headers, self.body.encoded).into_response();
        };
        if let Some(length) = unread.length {
            self.headers.insert(header::CONTENT_LENGTH, length.into());
        }
        (self.status, self.headers, unread.into_body(self.body.encoded)).into_response()
    }
}
