//! A client that records every call in the history, and the fixture of a workload.

use client::{Call, Caller, Client, Error, Outcome, Verb};
use parking_lot::Mutex;
use std::sync::Arc;
use testbed::history::{Expect, History, OpId};
use testbed::setup::{create_families, register};
use workload::{Family, Plan, Request, transaction};

/// Areas in provinces with wide and with narrow kinship.
pub const AREAS: [&str; 4] = ["320500", "410100", "440100", "130100"];
/// The number of families of a load.
pub const FAMILIES: usize = 24;

/// The test data of a load.
#[derive(Clone, Debug)]
pub struct Fixture {
    pub families: Arc<[Family]>,
    /// The current relation of each family. None while it is being changed, or if the outcome of a
    /// change is unknown.
    pub relations: Arc<Mutex<Vec<Option<String>>>>,
}

impl Fixture {
    /// Creates the test data. Every step must succeed.
    pub async fn create(client: &Client, history: &History, seed: u64) -> Fixture {
        let areas = AREAS.to_vec();
        let families = FAMILIES;
        let plan = Plan { areas, families, credit: 5_000_000, quota: 200_000, account_ratio: 0.5, seed };
        let registered = register(client, Some(history), &AREAS).await;
        registered.unwrap_or_else(|error| panic!("the setup failed: {error}"));
        let families = create_families(client, Some(history), &plan).await;
        let families = families.unwrap_or_else(|error| panic!("the setup failed: {error}"));
        let relations = families.iter().map(|family| Some(family.relation.clone())).collect();
        Fixture { families, relations: Arc::new(Mutex::new(relations)) }
    }
}

/// A client that records every call in the history.
#[derive(Clone, Debug)]
pub struct Recorder {
    client: Client,
    submitter: client::Submitter,
    pub history: History,
}

impl Recorder {
    pub fn new(client: &Client, history: &History) -> Recorder {
        Recorder { client: client.clone(), submitter: client.submitter(), history: history.clone() }
    }

    /// Records and submits a request.
    pub async fn submit(&self, request: Request, expect: Expect) -> (OpId, Result<Outcome, Error>) {
        let op = self.history.begin(transaction(request), expect);
        (op, self.resend(op).await)
    }

    /// Sends a recorded transaction again, unchanged.
    pub async fn resend(&self, op: OpId) -> Result<Outcome, Error> {
        self.history.attempt(op, |prepared| self.submitter.submit(prepared)).await
    }

    /// Submits a transaction until its outcome is known. It must be done.
    pub async fn expect_done<V: Verb>(
        &self,
        caller: &Caller,
        call: impl FnOnce(&Client) -> Call<V>,
    ) -> client::Receipt {
        let call = call(&self.client.acting_as(caller.clone()));
        let op = self.history.begin(call.transaction(), Expect::Done);
        match self.history.resolve(&self.client, &[op]).await.as_deref() {
            Ok([Outcome::Done(receipt)]) => receipt.clone(),
            other => panic!("the setup failed: {other:?}"),
        }
    }
}
