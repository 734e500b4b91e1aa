//! The sandbox plays the whole platform for programs of hospitals and pharmacies.
//!
//! Its fund pays a fixed share of each fee. The personal share is real money of the ledger behind it, so
//! that everything adds up. It keeps nothing but the files of `statement`. One file has one transaction,
//! or a few that belong together.

mod cancel;
mod people;
mod query;
mod reverse;
mod settle;
mod sign;
mod statement;
mod visit;

use crate::counter::Counter;
use crate::failure::Failure;
use crate::fields::Fields;
use crate::message::{Done, Habits, Money, Request};
use client::Client;
use people::People;
use statement::StoredFiles;
use std::time::SystemTime;

/// The area of the sandbox's persons: Zhengzhou.
const AREA: &str = "410100";

/// A fault that a test person triggers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The answer takes a minute.
    Slow,
    /// The answer is HTTP 500.
    Http500,
    /// The answer is half of its JSON.
    BrokenJson,
}

/// The sandbox.
#[derive(Debug)]
pub struct Sandbox {
    client: Client,
    people: People,
    files: StoredFiles,
}

/// A request at the sandbox.
struct Visit<'a> {
    request: &'a Request,
    habits: Habits,
    counter: Counter,
    client: &'a Client,
    people: &'a People,
    files: &'a StoredFiles,
    now: SystemTime,
}

/// An answer of the sandbox.
#[derive(Debug)]
pub enum Reply {
    /// A message.
    Message(Result<Done, Failure>, Option<Fault>),
    /// The number of the transaction is unknown.
    UnknownInfno,
    /// A file.
    File(Vec<u8>),
}

impl Sandbox {
    /// Creates a sandbox. Its client must be allowed to speak for everybody, because it enrols persons.
    pub fn new(client: Client) -> Sandbox {
        Sandbox { client, people: People::default(), files: StoredFiles::default() }
    }

    /// Answers a request.
    pub async fn answer(&self, request: &Request, habits: Habits, now: SystemTime) -> Reply {
        if let Err(failure) = request.check_head() {
            return Reply::Message(Err(failure), None);
        }
        let visit = Visit {
            request,
            habits,
            counter: Counter::new(&self.client, &request.institution).strict(),
            client: &self.client,
            people: &self.people,
            files: &self.files,
            now,
        };
        let mut fault = None;
        let result = match request.infno.as_str() {
            "9001" => sign::sign_in(&visit),
            "9002" => sign::sign_out(&visit),
            "1101" => query::person(&visit).await,
            "2201" | "2401" => visit::register(&visit),
            // Some programs take an `output` of null for a failure.
            "2202" | "2203" | "2205" | "2302" | "2402" | "2403" | "2404" | "2405" => {
                Ok(Done { output: Some(Fields::default()), ..Done::default() })
            }
            "2204" | "2301" => visit::fees(&visit),
            "2601" => reverse::reverse(&visit).await,
            "3201" => statement::totals(&visit).await,
            "3202" => statement::rows(&visit).await,
            "3203" => statement::apply(&visit).await,
            "5203" => query::settlement_query(&visit).await,
            "5204" => query::fees_query(&visit).await,
            "9101" => statement::upload(&visit),
            "9102" => match statement::download(&visit) {
                Ok(file) => return Reply::File(file),
                Err(failure) => Err(failure),
            },
            infno => match Money::of(infno) {
                Some(Money::Forecast) => settle::forecast(&visit).await,
                Some(Money::Settle) => settle::settle(&visit, &mut fault).await,
                Some(Money::Cancel) => cancel::cancel(&visit).await,
                None => return Reply::UnknownInfno,
            },
        };
        Reply::Message(result, fault)
    }
}
