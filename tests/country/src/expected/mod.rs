//! What should happen, derived from what the parties have done and from the rule book. Nothing here asks the
//! ledger.

pub mod enrolment;
pub mod grants;
pub mod relation;

/// The reasons for which the ledger must or may refuse a transaction. Without any, it must be done.
#[derive(Debug, Default)]
pub struct Refusals {
    certain: Vec<&'static str>,
    possible: Vec<&'static str>,
}

impl Refusals {
    pub fn of(reason: Option<&'static str>) -> Refusals {
        Refusals { certain: reason.into_iter().collect(), possible: Vec::new() }
    }

    pub fn certain(mut self, applies: bool, reason: &'static str) -> Refusals {
        self.certain.extend(applies.then_some(reason));
        self
    }

    /// Adds a reason that depends on the second, or on how far a bridge has come.
    pub fn possible(mut self, applies: bool, reason: &'static str) -> Refusals {
        self.possible.extend(applies.then_some(reason));
        self
    }

    /// True if they explain this refusal, or that there is none.
    pub fn explain(&self, refusal: Option<&str>) -> bool {
        match refusal.map(|reason| reason.trim_start_matches("REASON_")) {
            Some(reason) => self.certain.contains(&reason) || self.possible.contains(&reason),
            None => self.certain.is_empty(),
        }
    }
}
