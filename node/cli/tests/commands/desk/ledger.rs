//! A node with certificates and a family, for desks to work on.

use super::process::{DeskProcess, PERSON_KEY};
use crate::family::{DAUGHTER, FATHER, HOSPITAL, month, populate, propose, yuan};
use crate::program::Secured;
use crate::single_node::set;
use client::Caller;
use node::host::clock::Clock;
use serde_json::{Value, json};
use std::path::Path;

/// The ledger begins with the month of this long ago, which is over on any day.
const MIN_AGE_MS: i64 = 40 * 86_400_000;

pub struct Ledger {
    pub secured: Secured,
    /// The relation in which the daughter in Suzhou has given her father in Zhengzhou 1000.00.
    pub relation: String,
    /// The first month, in which he has spent 600.00 of it. It is not closed.
    pub month: String,
}

impl Ledger {
    /// Plays the first month in the past. Then the node has the true time, like the desk.
    pub async fn new() -> Ledger {
        let clock = Clock::default();
        clock.set_offset_ms(-MIN_AGE_MS);
        set(&clock, clock.now().month().start().0);
        let secured = Secured::with_clock(clock).await;
        let cluster = &secured.cluster;
        populate(cluster, yuan("5000.00")).await;
        secured.record_keys(&[PERSON_KEY]).await;
        let relation = propose(cluster).await;
        cluster.done(cluster.acting_as(Caller::person(FATHER)).accept_relation(&relation)).await;
        cluster.done(cluster.acting_as(Caller::person(DAUGHTER)).set_quota(&relation, yuan("1000.00"))).await;
        let month = month(cluster);
        let ledger = Ledger { secured, relation, month };
        ledger.spend("600.00").await;
        ledger.secured.cluster.clock.set_offset_ms(0);
        ledger
    }

    /// The father pays a bill.
    pub async fn spend(&self, amount: &str) {
        let cluster = &self.secured.cluster;
        cluster
            .done(cluster.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan(amount)))
            .await;
    }

    /// Writes the files of an office's desk, which reaches the node at an address.
    pub fn desk_via(&self, office: &str, address: &str) -> DeskProcess {
        let folder = format!("desk-{office}");
        self.secured.issue(&folder, &format!("desk/{office}"));
        DeskProcess::new(Path::new(&self.secured.path(&folder)), office, address)
    }

    pub fn address(&self) -> String {
        self.secured.cluster.node.api_address().to_string()
    }

    /// Starts an office's desk.
    pub async fn desk(&self, office: &str) -> DeskProcess {
        let mut desk = self.desk_via(office, &self.address());
        desk.start().await;
        desk
    }

    /// The unused part of the quota.
    pub async fn unused(&self) -> String {
        self.secured.cluster.client.relation(&self.relation).await.expect("a relation").value.unused
    }

    pub fn raise(&self, amount: &str) -> Value {
        json!({"set_quota": {"relation": self.relation, "amount": amount}})
    }

    /// Takes back some quota, which needs two-person approval.
    pub fn take_back(&self, amount: &str) -> Value {
        json!({"recall_import": {"relation": self.relation, "amount": amount, "file": "YB-1"}})
    }

    /// The transaction types of the decisions under a name, the newest first, each with its approver.
    pub async fn decisions(&self, name: &str) -> Vec<String> {
        let decisions = self.secured.cluster.client.decisions(name).all().await.expect("a list");
        let words = |decision: client::v1::DecisionRecord| {
            format!("{} {}", decision.verb, decision.sender.unwrap_or_default().approver).trim().to_owned()
        };
        decisions.into_iter().map(words).collect()
    }
}
