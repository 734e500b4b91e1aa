//! The sandbox simulates a whole platform, for testing the software of hospitals and pharmacies.
//!
//! Its insurance fund pays a fixed share of each fee. The personal share is really paid by the ledger behind
//! it, so that everything adds up. It stores nothing but the files of `statement`. Each submodule handles one
//! transaction, or a few related ones.

mod cancel;
mod people;
mod query;
mod reverse;
mod settle;
mod sign;
mod statement;
mod visit;

use crate::budget::MemoryBudget;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ledger::LedgerClient;
use crate::message::{MoneyTransaction, Output, Quirks, Request};
use crate::test_ledger::has_scheme_started;
use bytes::Bytes;
use client::Client;
use people::PatientEnroller;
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
    people: PatientEnroller,
    files: StoredFiles,
    budget: MemoryBudget,
}

struct Context<'a> {
    request: &'a Request,
    quirks: Quirks,
    ledger: LedgerClient,
    client: &'a Client,
    people: &'a PatientEnroller,
    files: &'a StoredFiles,
    budget: &'a MemoryBudget,
    now: SystemTime,
}

/// An answer of the sandbox.
#[derive(Debug)]
pub enum Reply {
    /// A message.
    Message { result: Result<Output, GatewayError>, fault: Option<Fault> },
    /// The number of the transaction is unknown.
    UnknownInfno,
    /// A file.
    File(Bytes),
}

impl Sandbox {
    /// Creates a sandbox. Its client must be allowed to act for any caller, because it enrols persons.
    pub fn new(client: Client, budget: MemoryBudget) -> Sandbox {
        Sandbox { client, people: PatientEnroller::default(), files: StoredFiles::default(), budget }
    }

    /// Refuses a ledger whose scheme has started. Runs per request: the ledger may be down at startup, or
    /// start its scheme later.
    async fn check_ledger(&self) -> Result<(), GatewayError> {
        if has_scheme_started(&self.client).await? {
            return Err(GatewayError::refused(
                "本网关未配置医保平台（upstream），不能对已启动共济业务的账本充当测试环境，本次未办理，请联系经办机构",
            ));
        }
        Ok(())
    }

    /// Answers a request.
    pub async fn answer(&self, request: &Request, quirks: Quirks, now: SystemTime) -> Reply {
        if let Err(error) = request.check_head() {
            return Reply::Message { result: Err(error), fault: None };
        }
        if let Err(error) = self.check_ledger().await {
            return Reply::Message { result: Err(error), fault: None };
        }
        let context = Context {
            request,
            quirks,
            ledger: LedgerClient::new(&self.client, &request.institution).with_strict_msgid_time(),
            client: &self.client,
            people: &self.people,
            files: &self.files,
            budget: &self.budget,
            now,
        };
        let mut fault = None;
        let result = match request.infno.as_str() {
            "9001" => sign::sign_in(&context),
            "9002" => sign::sign_out(&context),
            "1101" => query::person(&context).await,
            "2201" | "2401" => visit::register(&context),
            // Some programs take an `output` of null for a failure.
            "2202" | "2203" | "2205" | "2302" | "2402" | "2403" | "2404" | "2405" => {
                Ok(Output { output: Some(Fields::default()), ..Output::default() })
            }
            "2204" | "2301" => visit::accept_fees(&context),
            "2601" => reverse::reverse(&context).await,
            "3201" => statement::totals(&context).await,
            "3202" => statement::rows(&context).await,
            "3203" => statement::apply(&context).await,
            "4101" => query::settlement_list(&context).await,
            "5203" => query::settlement_query(&context).await,
            "5204" => query::fees_query(&context).await,
            "9101" => statement::upload(&context),
            "9102" => match statement::download(&context) {
                Ok(file) => return Reply::File(file),
                Err(error) => Err(error),
            },
            infno => match MoneyTransaction::of(infno) {
                Some(MoneyTransaction::DryRun) => settle::forecast(&context).await,
                Some(MoneyTransaction::Settle) => settle::settle(&context, &mut fault).await,
                Some(MoneyTransaction::Cancel) => cancel::cancel(&context).await,
                None => return Reply::UnknownInfno,
            },
        };
        Reply::Message { result, fault }
    }
}
