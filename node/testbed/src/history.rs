//! The history of a test: every call and reply, with the times of its invocation and its return. The
//! checkers compare it with the ledger.

use crate::Error as StepError;
use client::{BATCH_MAX, Caller, Client, Error, Outcome, Prepared, Reason, RequestId, v1};
use parking_lot::Mutex;
use std::fmt::Write;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime};

/// The answer that a call must get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpectedAnswer {
    Done,
    /// Refused for this reason.
    Refused(Reason),
    /// Done, or refused for one of these reasons, because other calls race with it.
    Either(&'static [Reason]),
    /// Refused because the id was used before with another body. The ledger does not remember such a refusal.
    Reused,
}

/// One attempt to send a transaction, as its client sees it.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The time at which it was handed to the SDK, since the start of the history.
    pub invoked: Duration,
    /// The time at which the SDK returned.
    pub returned: Duration,
    pub reply: Result<Outcome, Error>,
}

/// A transaction and all attempts to send it.
#[derive(Clone, Debug)]
pub struct Op {
    pub caller: Caller,
    pub request: RequestId,
    pub transaction: v1::Transaction,
    pub expect: ExpectedAnswer,
    /// In the order in which they returned.
    pub attempts: Vec<Attempt>,
}

impl Op {
    /// A transaction before it is first sent. Its request id and its caller must be well-formed.
    pub fn new(transaction: v1::Transaction, expect: ExpectedAnswer) -> Op {
        let request =
            transaction.request_id.parse().expect("a recorded transaction has a well-formed request id");
        let caller = Caller::from_proto(transaction.caller.clone())
            .expect("a recorded transaction has a valid caller");
        Op { caller, request, transaction, expect, attempts: Vec::new() }
    }

    /// The final answers: done or refused.
    pub fn answers(&self) -> impl Iterator<Item = &Outcome> {
        self.attempts.iter().filter_map(|attempt| match &attempt.reply {
            Ok(outcome @ (Outcome::Done(_) | Outcome::Reversed { .. } | Outcome::Refused(_))) => {
                Some(outcome)
            }
            Ok(Outcome::Unknown(_)) | Err(_) => None,
        })
    }

    /// Returns true while the outcome is unknown.
    pub fn is_unknown(&self) -> bool {
        let unknown = |attempt: &Attempt| matches!(attempt.reply, Ok(Outcome::Unknown(_)));
        self.answers().next().is_none() && self.attempts.iter().any(unknown)
    }
}

/// The maximum time until the outcome of a transaction is known.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(60);

/// The calls of all clients. Clones share them.
#[derive(Clone, Debug)]
pub struct History {
    started: Instant,
    ops: Arc<Mutex<Vec<Op>>>,
    answered: Arc<AtomicUsize>,
    /// The time by which the clocks of the cluster are set back.
    clock_lag: Duration,
}

/// The index of an operation in its history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpId(usize);

impl Default for History {
    fn default() -> History {
        History::new()
    }
}

impl History {
    /// Creates an empty history that starts now.
    pub fn new() -> History {
        History {
            started: Instant::now(),
            ops: Arc::default(),
            answered: Arc::default(),
            clock_lag: Duration::ZERO,
        }
    }

    /// The same history, for a cluster whose clocks are set back.
    pub fn with_clock_lag(&self, clock_lag: Duration) -> History {
        History { clock_lag, ..self.clone() }
    }

    /// The time that the clocks of the cluster show.
    pub fn now(&self) -> SystemTime {
        SystemTime::now() - self.clock_lag
    }

    /// Turns a request into a transaction whose request id carries the cluster's time.
    pub(crate) fn timestamped_transaction(&self, request: workload::Request) -> v1::Transaction {
        if self.clock_lag.is_zero() {
            return workload::transaction(request);
        }
        workload::numbered_transaction(request, self.now(), self.ops.lock().len() as u64)
    }

    /// Records a transaction before it is first sent.
    pub fn begin(&self, transaction: v1::Transaction, expect: ExpectedAnswer) -> OpId {
        let mut ops = self.ops.lock();
        ops.push(Op::new(transaction, expect));
        OpId(ops.len() - 1)
    }

    /// A recorded transaction, ready to be sent.
    fn prepared_transaction(&self, op: OpId) -> Prepared {
        Prepared::new(&self.ops.lock()[op.0].transaction).expect("`Op::new` has parsed the request id")
    }

    /// Records the reply to an attempt that was sent at `invoked`.
    fn record_reply(&self, op: OpId, invoked: Duration, reply: &Result<Outcome, Error>) {
        if matches!(reply, Ok(Outcome::Done(_) | Outcome::Reversed { .. } | Outcome::Refused(_))) {
            self.answered.fetch_add(1, Ordering::Relaxed);
        }
        let attempt = Attempt { invoked, returned: self.started.elapsed(), reply: reply.clone() };
        self.ops.lock()[op.0].attempts.push(attempt);
    }

    /// Sends a recorded transaction with `send`, and records the reply.
    pub async fn attempt<F, Fut>(&self, op: OpId, send: F) -> Result<Outcome, Error>
    where
        F: FnOnce(Prepared) -> Fut,
        Fut: Future<Output = Result<Outcome, Error>>,
    {
        let prepared = self.prepared_transaction(op);
        let invoked = self.started.elapsed();
        let reply = send(prepared).await;
        self.record_reply(op, invoked, &reply);
        reply
    }

    /// Sends recorded transactions in batches, and retries until every outcome is known. Returns the
    /// outcomes.
    ///
    /// # Errors
    /// A transaction is rejected, or its outcome stays unknown.
    pub async fn resolve(&self, client: &Client, ops: &[OpId]) -> Result<Vec<Outcome>, StepError> {
        let deadline = Instant::now() + RESOLVE_TIMEOUT;
        let mut outcomes: Vec<Option<Outcome>> = vec![None; ops.len()];
        loop {
            let unresolved: Vec<usize> =
                (0..ops.len()).filter(|number| outcomes[*number].is_none()).collect();
            if unresolved.is_empty() {
                return Ok(outcomes.into_iter().flatten().collect());
            }
            if Instant::now() > deadline {
                return Err(StepError::Timeout { what: "an outcome to be known", limit: RESOLVE_TIMEOUT });
            }
            for chunk in unresolved.chunks(BATCH_MAX) {
                let batch: Vec<Prepared> =
                    chunk.iter().map(|number| self.prepared_transaction(ops[*number])).collect();
                let invoked = self.started.elapsed();
                for (number, reply) in chunk.iter().zip(client.submit_batch(&batch).await) {
                    self.record_reply(ops[*number], invoked, &reply);
                    outcomes[*number] = match reply {
                        Ok(Outcome::Unknown(_)) | Err(Error::NotSent { .. }) => None,
                        reply => Some(reply?),
                    };
                }
            }
        }
    }

    /// A recorded transaction.
    pub fn transaction(&self, op: OpId) -> v1::Transaction {
        self.ops.lock()[op.0].transaction.clone()
    }

    /// Returns true if an attempt had a final answer.
    pub fn is_answered(&self, op: OpId) -> bool {
        self.ops.lock()[op.0].answers().next().is_some()
    }

    /// The operations whose outcome is unknown.
    pub fn unknown(&self) -> Vec<OpId> {
        let ops = self.ops.lock();
        ops.iter().enumerate().filter(|(_, op)| op.is_unknown()).map(|(index, _)| OpId(index)).collect()
    }

    /// A copy of all operations.
    pub fn ops(&self) -> Vec<Op> {
        self.ops.lock().clone()
    }

    /// The number of recorded operations.
    pub fn sent(&self) -> usize {
        self.ops.lock().len()
    }

    /// The number of attempts with a final answer.
    pub fn answered(&self) -> usize {
        self.answered.load(Ordering::Relaxed)
    }

    /// The highest log index that an answer names, or 0.
    pub fn last_index(&self) -> u64 {
        let ops = self.ops.lock();
        let answers = ops.iter().flat_map(Op::answers);
        let indexes = answers.map(|answer| match answer {
            Outcome::Done(success) | Outcome::Reversed { success, .. } => success.index,
            Outcome::Refused(refused) => refused.index,
            Outcome::Unknown(_) => 0,
        });
        indexes.max().unwrap_or_default()
    }

    /// The time since the start of the history.
    pub fn elapsed(&self) -> Duration {
        self.started.elapsed()
    }

    /// Writes the history to a file, one line per attempt, for comparison with the nodes' stderr.
    pub fn save(&self, path: &Path) -> std::io::Result<()> {
        let mut text = String::new();
        for op in self.ops.lock().iter() {
            let call = op.transaction.call.as_ref();
            writeln!(text, "{} {:?} expects {:?}: {call:?}", op.request, op.caller, op.expect).ok();
            for attempt in &op.attempts {
                let from = attempt.invoked.as_secs_f64();
                let to = attempt.returned.as_secs_f64();
                writeln!(text, "  {from:.6} to {to:.6} {:?}", attempt.reply).ok();
            }
        }
        std::fs::write(path, text)
    }
}
