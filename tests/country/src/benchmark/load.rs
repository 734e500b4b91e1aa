//! An open loop: each settlement is sent when it is due, whether or not earlier ones are answered.

use super::plan::Plan;
use super::population::share;
use crate::money::Fen;
use futures::{StreamExt, stream};
use std::time::{Duration, Instant};

/// A patient at a hospital's till.
#[derive(Clone, Copy, Debug)]
pub struct Visit {
    /// Its place among all visits of the run.
    pub number: usize,
    /// Its place among the visits of patients with a donor, or among the others.
    pub turn: usize,
    /// None for a patient without a donor.
    pub family: Option<usize>,
    pub patient: usize,
    pub hospital: usize,
    pub share: Fen,
}

impl Visit {
    /// The families come one after the other. A patient without a donor comes once.
    fn new(plan: Plan, number: usize) -> Visit {
        let families = plan.families();
        let aided_before = plan.aided_among(number);
        let is_aided = plan.aided_among(number + 1) > aided_before;
        let turn = if is_aided { aided_before } else { number - aided_before };
        let family = is_aided.then_some(turn % families);
        Visit {
            number,
            turn,
            family,
            patient: family.unwrap_or(families + turn),
            hospital: plan.hospital_of(turn),
            share: share(turn / families),
        }
    }
}

/// What a till is told.
pub struct Answer {
    pub bill: String,
    pub aid: Fen,
}

/// A settlement as its till has seen it.
pub struct Settlement {
    pub visit: Visit,
    pub answer: Answer,
    /// Its times count from here, so that a sender that falls behind hides no delay.
    pub due: Instant,
    pub answered_at: Instant,
}

/// Settles all visits of a plan. Returns them in the order in which they were due.
pub async fn send(plan: Plan, settle: impl AsyncFn(Visit) -> Answer) -> Vec<Settlement> {
    let settle = &settle;
    let started = Instant::now();
    let when_due = stream::iter(0..plan.settlements()).then(|number| async move {
        let due = started + Duration::from_secs_f64(number as f64 / plan.rate as f64);
        tokio::time::sleep_until(due.into()).await;
        (Visit::new(plan, number), due)
    });
    let answers = when_due.map(|(visit, due)| async move {
        let answer = settle(visit).await;
        Settlement { visit, answer, due, answered_at: Instant::now() }
    });
    let mut settlements: Vec<Settlement> = answers.buffer_unordered(usize::MAX).collect().await;
    settlements.sort_by_key(|settlement| settlement.visit.number);
    settlements
}
