//! The gateway in front of a platform.
//!
//! The platform settles first. Then the ledger pays what is left to pay in cash (`pay`). Undoing goes the other
//! way round (`undo`). If the ledger refuses or cannot be reached, the share stays cash, because treatment never
//! waits for aid. If the gateway is killed in between, the hospital has no answer and reverses the transaction
//! (2601), which undoes both.
//!
//! The platform knows nothing of the aid. So the sums and files with which hospitals compare their books pass
//! without it, and the answers get it back (`books`).

mod books;
mod keeping;
mod patience;
mod pay;
mod sums;
mod unaided;
mod undo;

use crate::clock;
use crate::counter::Counter;
use crate::failure::Failure;
use crate::fields::Fields;
use crate::incidents::{Incident, note};
use crate::message::{Charset, Habits, Money, Request};
use crate::person::Persons;
use crate::settings::Member;
use crate::signature::FAMILIES;
use crate::turns::Turns;
use crate::upstream::{Answer, Upstream};
use axum::http::HeaderValue;
use axum::http::request::Parts;
use bytes::Bytes;
use client::Client;
use keeping::Keeping;
use patience::{LEDGER, Patience};
use std::time::Duration;
use unaided::Unaided;

/// The time between two attempts of work that waits for the ledger.
const AGAIN: Duration = Duration::from_secs(10);

/// A platform with the ledger behind it.
#[derive(Debug)]
pub struct Front {
    client: Client,
    upstream: Upstream,
    persons: Persons,
    turns: Turns,
    unaided: Unaided,
    patience: Patience,
    keeping: Keeping,
}

/// A request on its way to the platform.
struct Passage<'a> {
    request: &'a Request,
    /// The object in `input` about the patient.
    data: Fields,
    head: &'a Parts,
    body: Bytes,
    member: Option<&'a Member>,
    counter: Counter,
}

impl Passage<'_> {
    /// The request with another object in `input`. None if its signature covers the body, and the gateway has no
    /// key for a new one.
    fn rewritten(
        &self,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), Failure>,
    ) -> Result<Option<(Parts, Bytes)>, Failure> {
        let charset = Charset::of(&self.body);
        let text = Charset::read(&self.body).unwrap_or_default();
        let mut message = Fields::parse(&text).unwrap_or_default();
        let mut input = message.object("input").unwrap_or_default();
        let mut data = input.object(name).unwrap_or_default();
        change(&mut data)?;
        input.set(name, data);
        message.set("input", input);
        let mut head = self.head.clone();
        let body = charset.write(message.to_string());
        if FAMILIES.iter().any(|family| family.signs_body() && family.key(&head.headers).is_some()) {
            let Some((family, key)) = self.member.and_then(|member| member.signs.as_ref()) else {
                return Ok(None);
            };
            for (name, value) in family.sign(key, &body, clock::now(), &self.request.msgid) {
                let value = HeaderValue::from_str(&value).map_err(|_| Failure::wrong(name, "不正确"))?;
                head.headers.insert(name, value);
            }
        }
        Ok(Some((head, body.into())))
    }

    fn habits(&self) -> Habits {
        self.member.map(|member| member.habits).unwrap_or_default()
    }

    /// The encoding of the gateway's texts in an answer that has none of its own.
    fn charset(&self) -> Charset {
        match self.habits().charset {
            Charset::Utf8 => Charset::of(&self.body),
            charset => charset,
        }
    }
}

impl Front {
    /// Creates a gateway in front of a platform.
    pub fn new(client: Client, upstream: Upstream, persons: Persons) -> Front {
        let client = client.within(LEDGER);
        Front {
            client,
            upstream,
            persons,
            turns: Turns::default(),
            unaided: Unaided::default(),
            patience: Patience::default(),
            keeping: Keeping::default(),
        }
    }

    /// The fingerprint of the key for persons.
    pub fn person_key(&self) -> String {
        self.persons.key.fingerprint()
    }

    /// Warns while the ledger keeps the accounts of the provinces of these institutions, or of others that send. Never ends.
    pub async fn warn_of_double_spending(&self, institutions: impl Iterator<Item = &String>) {
        institutions.for_each(|institution| self.keeping.note(institution));
        self.keeping.warn(&self.client).await;
    }

    /// Answers a request.
    pub async fn answer(
        &self,
        request: &Request,
        member: Option<&Member>,
        head: &Parts,
        body: Bytes,
    ) -> Result<Answer, Failure> {
        let answer = self.pass(request, member, head, body).await;
        if let Err(failure) = &answer {
            let (kind, what) = match failure {
                Failure::Unknown | Failure::NotSent => {
                    (Incident::OutcomeUnknown, "the hospital gets no outcome")
                }
                _ if *failure == undo::waits() => {
                    (Incident::CancellationWaits, "a cancellation waits for the ledger")
                }
                _ if *failure == not_done(Failure::NotSent) => {
                    (Incident::Refused, "the platform cannot be reached")
                }
                Failure::Refused { .. } => (Incident::Refused, "a message is refused"),
            };
            note(kind, request, what, Some(failure));
        }
        answer
    }

    async fn pass(
        &self,
        request: &Request,
        member: Option<&Member>,
        head: &Parts,
        body: Bytes,
    ) -> Result<Answer, Failure> {
        self.keeping.note(&request.institution);
        let read = request.check_head().and_then(|()| request.input(&["data", "druginfo"]));
        let is_read = read.is_ok();
        let data = read.unwrap_or_default();
        let counter = Counter::new(&self.client, &request.institution).about(data.text("psn_no"));
        let counter = counter.with_patience(self.patience.get());
        let passage = Passage { request, data, head, body, member, counter };
        let money = Money::of(&request.infno);
        let is_reversal = request.infno == "2601";
        let moves_money = is_reversal || matches!(money, Some(Money::Settle | Money::Cancel));
        // A settlement that cannot be read gets no aid, because its cancellation could not return it.
        if !is_read
            && (moves_money || money.is_some() || matches!(request.infno.as_str(), "3201" | "3202" | "3203"))
        {
            return self.unexamined(&passage).await;
        }
        let _turn = if moves_money { Some(self.turns.take(request).await?) } else { None };
        if money == Some(Money::Settle) {
            self.unaided.begin(passage.counter.hash(&request.infno, &request.msgid));
        }
        match (money, request.infno.as_str()) {
            (Some(Money::Cancel), _) => self.cancel(&passage).await,
            (_, "2601") => self.reverse(&passage).await,
            (_, "3201" | "3202" | "3203") => self.sums(&passage).await,
            (_, "9101") => self.upload(&passage).await,
            _ => {
                let mut answer = self.forward(&passage).await?;
                match (money, request.infno.as_str()) {
                    (_, "9102") => self.download(&passage, &mut answer).await?,
                    _ if !answer.is_done() => {}
                    (Some(_), _) => self.pay(&passage, &mut answer).await?,
                    (_, "1101") => {
                        answer.output("baseinfo").and_then(|person| self.persons.learn(&person));
                    }
                    (_, "5203") => self.show(&passage, &mut answer).await,
                    _ => {}
                }
                Ok(answer)
            }
        }
    }

    /// Sends a request about money to the platform, though the gateway cannot read it.
    async fn unexamined(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        note(
            Incident::Unexamined,
            passage.request,
            "a message that cannot be read passes without the ledger",
            None,
        );
        self.forward(passage).await
    }

    /// Sends a request to the platform as it is. Nothing has been done before.
    async fn forward(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        self.send(passage).await.map_err(not_done)
    }

    /// Sends a request to the platform as it is.
    async fn send(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        self.upstream.forward(passage.head, passage.body.clone(), passage.charset()).await
    }
}

/// The failure of a request that has changed nothing before it was sent to the platform.
fn not_done(failure: Failure) -> Failure {
    match failure {
        Failure::NotSent => Failure::refused("医保平台无法连接，本次未办理，请稍后重试"),
        failure => failure,
    }
}

/// Repeats some work in the background until it returns true.
fn later<F: Future<Output = bool> + Send>(work: impl Fn() -> F + Send + 'static) {
    tokio::spawn(async move {
        loop {
            let attempt = work();
            if attempt.await {
                return;
            }
            tokio::time::sleep(AGAIN).await;
        }
    });
}
