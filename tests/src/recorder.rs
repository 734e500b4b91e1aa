//! A client that records every call in the history, and the fixture of a workload.

use client::{Call, Caller, Client, Error, Outcome, Reason, TransactionType};
use parking_lot::Mutex;
use std::sync::Arc;
use testbed::history::{ExpectedAnswer, History, OpId};
use testbed::setup;
use workload::{Family, Plan, Request, hold_externally, transaction};

/// Areas in provinces with wide and with narrow kinship. The ledger keeps the accounts of the first one, in
/// which the first family's donor is insured.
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
    /// The areas whose accounts are held externally.
    external_areas: Vec<&'static str>,
}

impl Fixture {
    /// Creates the test data. Every step must succeed.
    pub async fn create(client: &Client, history: &History, seed: u64) -> Fixture {
        let created = Fixture::try_create(client, history, seed).await;
        created.unwrap_or_else(|error| panic!("the setup failed: {error}"))
    }

    async fn try_create(client: &Client, history: &History, seed: u64) -> Result<Fixture, testbed::Error> {
        let areas = AREAS.to_vec();
        let families = FAMILIES;
        let plan = Plan { areas, families, credit: 5_000_000, quota: 200_000, account_ratio: 0.5, seed };

        // This is refused for a province that has chosen before. The ledger then keeps its accounts.
        let choices = AREAS[1..].iter().map(|area| hold_externally(&area[..2])).collect();
        let outcomes = setup::submit(client, Some(history), choices, &[Reason::EffectiveInPast]).await?;
        let chosen =
            AREAS[1..].iter().zip(outcomes).filter(|(_, outcome)| matches!(outcome, Outcome::Done(_)));
        let external_areas: Vec<&'static str> = chosen.map(|(area, _)| *area).collect();
        setup::register(client, Some(history), &AREAS).await?;

        let enrol =
            |family: &Family| family.enrol_with_external_areas(&external_areas, plan.credit, history.now());
        let accept = |family: &Family| {
            if external_areas.contains(&family.donor_area) {
                family.accept_and_fund(plan.quota)
            } else {
                family.accept(plan.quota)
            }
        };
        let families = setup::create(client, Some(history), &plan, enrol, accept).await?;
        let relations = families.iter().map(|family| Some(family.relation.clone())).collect();
        Ok(Fixture { families, relations: Arc::new(Mutex::new(relations)), external_areas })
    }

    /// Returns true if the donor's account is held externally.
    pub fn is_external(&self, family: &Family) -> bool {
        self.external_areas.contains(&family.donor_area)
    }

    /// The families whose donors have their accounts in the ledger, where they can be credited.
    pub fn families_in_ledger(&self) -> Vec<&Family> {
        self.families.iter().filter(|family| !self.is_external(family)).collect()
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
    pub async fn submit(&self, request: Request, expect: ExpectedAnswer) -> (OpId, Result<Outcome, Error>) {
        let op = self.history.begin(transaction(request), expect);
        (op, self.resend(op).await)
    }

    /// Sends a recorded transaction again, unchanged.
    pub async fn resend(&self, op: OpId) -> Result<Outcome, Error> {
        self.history.attempt(op, |prepared| self.submitter.submit(prepared)).await
    }

    /// Submits a transaction until its outcome is known. It must be done.
    pub async fn expect_done<V: TransactionType>(
        &self,
        caller: &Caller,
        call: impl FnOnce(&Client) -> Call<V>,
    ) -> client::Success {
        let call = call(&self.client.acting_as(caller.clone()));
        let op = self.history.begin(call.transaction(), ExpectedAnswer::Done);
        match self.history.resolve(&self.client, &[op]).await.as_deref() {
            Ok([Outcome::Done(success)]) => success.clone(),
            other => panic!("the setup failed: {other:?}"),
        }
    }
}
