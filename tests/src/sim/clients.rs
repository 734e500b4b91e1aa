//! Simulated clients. Each makes one call after another to random nodes, and records every reply.

use crate::note;
use crate::read_values::{ObservedRead, ReadValue, value_in};
use crate::sim::checker::api;
use crate::sim::config::SimConfig;
use crate::sim::net::Net;
use crate::sim::nodes::{START_TIME, SimNodes, read_state};
use crate::sim::random::DurationRange;
use crate::sim::trace::Trace;
use crate::sim::workload::{Workload, to_ledger_transaction};
use client::v1::{self, transaction::Call};
use client::{Error, Outcome};
use ledger::{Stamp, Transaction};
use node::propose::ProposeError;
use node::raft::NodeId;
use node::read::Freshness;
use node::state::batch::{Answers, SignedTransactions};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, UNIX_EPOCH};
use testbed::checker::TimedRead;
use testbed::history::{Attempt, ExpectedAnswer, Op};
use workload::Request;

/// The timeout of most calls.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout of every third call. It is longer than the nodes' own, so that the client sees their
/// answers to it.
const LONG_CALL_TIMEOUT: Duration = Duration::from_secs(14);
/// The maximum number of attempts of a client to learn a transaction's outcome.
const MAX_ATTEMPTS: usize = 6;
/// The maximum number of attempts for each step of the setup.
const MAX_SETUP_ATTEMPTS: usize = 40;
/// The areas open so long after the setup begins, because the ledger refuses a date that has passed.
const OPENING_DELAY_MS: u64 = 2_000;

/// The simulated clients. They share one workload and one history.
pub struct SimClients {
    pub nodes: Arc<SimNodes>,
    pub net: Arc<Net>,
    pub trace: Trace,
    pub workload: Mutex<Workload>,
    /// Set when the clients must stop.
    pub stopped: AtomicBool,
}

impl SimClients {
    /// The clients' time. Their clocks are right.
    pub fn now(&self) -> Stamp {
        START_TIME.plus_ms(self.trace.now().as_millis() as u64)
    }

    /// Sends transactions to a node, and records the replies.
    pub async fn send(&self, node: NodeId, ops: &[usize]) -> Option<Answers> {
        let timeout = if ops[0].is_multiple_of(3) { LONG_CALL_TIMEOUT } else { CALL_TIMEOUT };
        self.send_within(node, ops, timeout).await
    }

    /// Like [`SimClients::send`], with this timeout.
    pub async fn send_within(&self, node: NodeId, ops: &[usize], timeout: Duration) -> Option<Answers> {
        let recorded =
            |op: &usize| self.trace.history(|history| to_ledger_transaction(&history.ops[*op].transaction));
        let transactions: Vec<Transaction> = ops.iter().map(recorded).collect();

        let invoked = self.trace.now();
        let reply = tokio::time::timeout(timeout, self.submit(node, transactions.clone())).await;
        let reply = reply.unwrap_or(Err(ProposeError::Unknown));
        let returned = self.trace.now();

        for (offset, op) in ops.iter().enumerate() {
            let (reply, summary) = match &reply {
                Ok(answers) => {
                    let answer = &answers[offset];
                    let outcome = match &answer.outcome {
                        ledger::Outcome::Done(events) => format!("done, {} events", events.len()),
                        ledger::Outcome::Refused(refusal, _) => refusal.name().to_string(),
                    };
                    let repeated = if answer.repeated { " again" } else { "" };
                    let summary = format!("{outcome}{repeated}, at {}", answer.position);
                    (Ok(api::outcome(&transactions[offset], answer)), summary)
                }
                Err(ProposeError::Unknown) => {
                    let request = self.trace.history(|history| history.ops[*op].request);
                    (Ok(Outcome::Unknown(request)), "unknown".into())
                }
                Err(_) => (Err(Error::NotSent { cause: "".into() }), "not done".into()),
            };
            note!(self.trace, "op {op} by {node}: {summary}");
            let attempt = Attempt { invoked, returned, reply };
            self.trace.history(|history| history.ops[*op].attempts.push(attempt));
        }
        reply.ok()
    }

    async fn submit(&self, id: NodeId, transactions: Vec<Transaction>) -> Result<Answers, ProposeError> {
        self.delay().await;
        // The node is down, so the connection is refused.
        let Some((node, machine)) = self.nodes.node(id) else { return Err(ProposeError::NoLeader) };
        let proposer = node.proposer().clone();
        drop(node);
        // A request that is repeated at another node has another sender, which must change nothing.
        let name = ledger::Reference::new(&format!("client/{id}")).expect("a short name");
        let message = SignedTransactions::from(transactions).sent_by(ledger::Sender::named(name));
        let decided = machine.run(async move { proposer.submit(message).await }).await;
        self.delay().await;
        decided.unwrap_or(Err(ProposeError::Unknown))
    }

    /// Delays a message, or loses it for ever.
    async fn delay(&self) {
        match self.net.client_delay() {
            Some(delay) => tokio::time::sleep(delay).await,
            None => std::future::pending().await,
        }
    }

    /// Makes a linearizable read of the same record, and records it. Returns false if there was no answer.
    pub async fn read(&self, id: NodeId, record: ReadValue) -> bool {
        let invoked = self.trace.now();
        let read = async {
            self.delay().await;
            let (node, machine) = self.nodes.node(id)?;
            let read = async move {
                node.reads().wait(Freshness::Linearizable).await.ok()?;
                let read = read_state(node.state(), |reader| {
                    // Every record exists, so a value without contents is wrong.
                    let value = value_in(reader, &record).expect("a valid id").unwrap_or(record);
                    (reader.applied().index(), value)
                });
                read.ok()
            };
            let found = machine.run(read).await??;
            self.delay().await;
            Some(found)
        };
        let Ok(Some((index, value))) = tokio::time::timeout(CALL_TIMEOUT, read).await else {
            note!(self.trace, "read by {id}: no answer");
            return false;
        };

        let time = TimedRead { invoked, returned: self.trace.now(), index };
        note!(self.trace, "read by {id} at {index}");
        let read = ObservedRead { node: id, time, value };
        self.trace.history(|history| history.reads.push(read));
        true
    }

    /// Asks a node for a dry run of a transaction, which must not change its state.
    async fn forecast(&self, id: NodeId, transaction: &v1::Transaction) {
        let Some((node, machine)) = self.nodes.node(id) else { return };
        let now = self.now();
        let transaction = to_ledger_transaction(transaction);
        let forecast =
            move |attempt| std::future::ready(node.state().dry_run(attempt, now, &transaction).is_ok());
        machine.run(node::state::miss::retry(forecast)).await;
    }

    /// Records a transaction before it is first sent.
    pub fn begin(&self, transaction: v1::Transaction) -> usize {
        self.trace.history(|history| {
            history.ops.push(Op::new(transaction, ExpectedAnswer::Done));
            history.ops.len() - 1
        })
    }

    /// Sends transactions to random nodes until their outcome is known, at most so many times.
    pub async fn submit_until_known(&self, rng: &mut SmallRng, ops: &[usize], max_attempts: usize) -> bool {
        for _ in 0..max_attempts {
            let up = self.nodes.up();
            let Some(node) = up.choose(rng).copied() else {
                tokio::time::sleep(Duration::from_millis(50)).await;
                continue;
            };
            if let Some(answers) = self.send(node, ops).await {
                let mut workload = self.workload.lock();
                for (op, answer) in ops.iter().zip(&answers) {
                    self.trace
                        .history(|history| workload.record_answer(&history.ops[*op].transaction, answer));
                }
                return true;
            }
            tokio::time::sleep(Duration::from_millis(rng.random_range(10..200))).await;
        }
        false
    }

    /// Creates the ledger and the test data. Panics if a step fails.
    pub async fn create_ledger(&self, rng: &mut SmallRng, config: &SimConfig, cluster: [u8; 16]) {
        let now = self.now();
        let opening = self.now().plus_ms(OPENING_DELAY_MS);
        let genesis = self.workload.lock().begin(&config.policy, cluster, now, opening);
        self.submit_all(rng, genesis).await;
        if config.has_revisions {
            self.activate_newest_rules(rng).await;
        }

        let proposed = self.workload.lock().propose();
        self.submit_all(rng, proposed).await;
        tokio::time::sleep(Duration::from_millis(OPENING_DELAY_MS + 100)).await;
        let accepted = self.workload.lock().accept();
        self.submit_all(rng, accepted).await;

        // The autopilot is refused under the first rules, which the remaining seeds keep.
        if config.autopilot.is_some() && !config.has_revisions {
            self.activate_newest_rules(rng).await;
        }
    }

    async fn activate_newest_rules(&self, rng: &mut SmallRng) {
        let newest = v1::ActivateRules { level: ledger::level::LATEST.into() };
        self.submit_all(rng, vec![(client::Caller::National, Call::ActivateRules(newest))]).await;
        let choices = self.workload.lock().choose_keeping();
        self.submit_all(rng, choices).await;
    }

    async fn submit_all(&self, rng: &mut SmallRng, requests: Vec<Request>) {
        let transactions =
            requests.into_iter().map(|request| self.workload.lock().transaction(self.now(), request));
        let ops: Vec<usize> = transactions.map(|transaction| self.begin(transaction)).collect();
        assert!(
            self.submit_until_known(rng, &ops, MAX_SETUP_ATTEMPTS).await,
            "the setup of the ledger got no answer"
        );
        self.trace.history(|history| {
            for op in ops.iter().map(|op| &history.ops[*op]) {
                let is_done = matches!(op.answers().last(), Some(Outcome::Done(_)));
                assert!(is_done, "the setup of the ledger failed: {op:?}");
            }
        });
    }

    /// Runs one client until the clients must stop.
    pub async fn run_client(self: Arc<Self>, mut rng: SmallRng, think_time: DurationRange) {
        let mut past_ops: Vec<usize> = Vec::new();
        while !self.stopped.load(Ordering::Relaxed) {
            tokio::time::sleep(think_time.sample(&mut rng)).await;
            let up = self.nodes.up();
            let Some(node) = up.choose(&mut rng).copied() else { continue };
            let earlier = past_ops.choose(&mut rng).copied();

            match (rng.random_range(0..100), earlier) {
                (0..22, _) => {
                    let record = self.workload.lock().pick_record();
                    self.read(node, record).await;
                }
                // The same transaction again, at any node, must get the first answer.
                (22..28, Some(op)) => {
                    self.send(node, &[op]).await;
                }
                // The same id with another body.
                (28..30, Some(op)) => {
                    let mut transaction = self.trace.history(|history| history.ops[op].transaction.clone());
                    let long_ago = UNIX_EPOCH + Duration::from_secs(rng.random_range(1..1_000));
                    transaction.not_after = Some(long_ago.into());
                    let op = self.begin(transaction);
                    self.send(node, &[op]).await;
                }
                (30..32, Some(op)) => {
                    let reverse = self.trace.history(|history| {
                        let Op { caller, request, .. } = &history.ops[op];
                        (caller.clone(), Call::Reverse(v1::Reverse { original: request.to_string() }))
                    });
                    let transaction = self.workload.lock().transaction(self.now(), reverse);
                    let op = self.begin(transaction);
                    self.submit_until_known(&mut rng, &[op], MAX_ATTEMPTS).await;
                }
                // A dry run must change nothing.
                (32..36, _) => {
                    let transaction = self.workload.lock().next(self.now());
                    self.forecast(node, &transaction).await;
                }
                _ => {
                    let count = if rng.random_ratio(1, 5) { rng.random_range(2..8) } else { 1 };
                    let next = |_| self.begin(self.workload.lock().next(self.now()));
                    let ops: Vec<usize> = (0..count).map(next).collect();
                    past_ops.extend(&ops);
                    self.submit_until_known(&mut rng, &ops, MAX_ATTEMPTS).await;
                }
            }
        }
    }
}
