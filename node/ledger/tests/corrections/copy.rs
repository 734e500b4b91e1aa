//! A copy of the ledger, to which a clerk sends her corrections.

use ledger::decision::Events;
use ledger::rules::Tick;
use ledger::{
    At, Call, Caller, FileNumber, Outcome, Reference, Refusal, RequestId, Stamp, State, Transaction, apply,
    dry_run, tick_due,
};

/// The reason for which a way back ends early.
#[derive(Debug)]
pub enum Blocked {
    /// The ledger has refused a step.
    Refused(Box<Call>, Refusal),
    /// The condition with this label does not hold, so the clerk does not try.
    Unless(&'static str),
}

pub type Attempt<T = ()> = Result<T, Blocked>;

/// The case number of all corrections.
pub fn file() -> FileNumber {
    FileNumber::new("GZ-1").expect("a case number")
}

pub struct LedgerCopy {
    pub state: State,
    /// The clerk's transactions, including one that was refused.
    pub sent: Vec<(Caller, Call)>,
    clock: Stamp,
    request_count: u64,
}

impl LedgerCopy {
    /// A copy of a state after time has passed until this moment, and the nodes have cleaned up.
    pub fn at(state: &State, clock: Stamp) -> LedgerCopy {
        let mut copy = LedgerCopy { state: state.clone(), sent: Vec::new(), clock, request_count: 0 };
        let at = copy.next_entry();
        apply(&mut copy.state, at, &[]);
        copy.clean_up();
        copy
    }

    pub fn now(&self) -> Stamp {
        self.clock
    }

    /// Sends a step of a correction.
    pub fn send(&mut self, caller: Caller, call: impl Into<Call>) -> Attempt<Events> {
        let call = call.into();
        self.sent.push((caller, call.clone()));
        match self.decide(caller, call.clone()) {
            Outcome::Refused(refusal, _) => Err(Blocked::Refused(Box::new(call), refusal)),
            Outcome::Done(events) => {
                self.clean_up();
                Ok(events)
            }
        }
    }

    /// The outcome that a transaction would have at a moment. Nothing changes.
    pub fn probe(&mut self, stamp: Stamp, caller: Caller, call: impl Into<Call>) -> Outcome {
        let transaction = self.transaction(caller, call.into());
        let at = At { stamp, ..self.next_entry() };
        dry_run(&mut self.state, at, &transaction)
    }

    /// A reference with this beginning that no booking has used.
    pub fn new_reference(&self, prefix: &str) -> Reference {
        Reference::new(&format!("{prefix}-{}", self.request_count)).expect("a reference")
    }

    fn clean_up(&mut self) {
        while tick_due(&self.state, self.clock) {
            let outcome = self.decide(Caller::Node, Tick.into());
            assert!(matches!(outcome, Outcome::Done(_)), "a tick has the outcome {outcome:?}");
        }
    }

    fn decide(&mut self, caller: Caller, call: Call) -> Outcome {
        let transaction = self.transaction(caller, call);
        let at = self.next_entry();
        apply(&mut self.state, at, &[transaction]).remove(0).outcome
    }

    fn next_entry(&self) -> At {
        At { index: self.state.position.index + 1, stamp: self.clock }
    }

    /// A transaction with a new id. The ids of the history have another version, so they do not collide.
    fn transaction(&mut self, caller: Caller, call: Call) -> Transaction {
        self.request_count += 1;
        let mut request = RequestId::earliest_at(self.clock.0);
        request.0[8..].copy_from_slice(&self.request_count.to_be_bytes());
        Transaction { request, caller, not_after: None, signature: Vec::new(), call }
    }
}
