//! Generates revisions of bills as an institution does. It numbers the revisions itself, so it never has to
//! wait for an answer.

use crate::sample::remember;
use crate::{Request, yuan};
use client::Caller;
use client::v1::{self, transaction::Call};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

/// One revision of a bill.
#[derive(Clone, Debug)]
pub struct Revision {
    institution: String,
    bill: String,
    number: u32,
    beneficiary: String,
    fen: u64,
    /// True if relatives must pay all of it.
    pub(crate) exact: bool,
}

impl Revision {
    /// The first revision of a bill, of which relatives pay as much as they can.
    pub fn first(beneficiary: &str, institution: String, bill: String, fen: u64) -> Revision {
        Revision { institution, bill, number: 1, beneficiary: beneficiary.into(), fen, exact: false }
    }

    pub fn into_request(self) -> Request {
        let Revision { institution, bill, number: revision, beneficiary, fen, exact } = self;
        let amount = yuan(fen).to_string();
        let call = v1::ReviseBill { bill, revision, beneficiary, amount, exact, ..Default::default() };
        (Caller::Institution(institution), Call::ReviseBill(call))
    }
}

/// The last two revisions of a bill.
#[derive(Clone, Debug)]
struct LastChange {
    before: Revision,
    after: Revision,
}

/// The bills that can be revised. A method returns none if no bill is suitable.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bills {
    /// The last revisions of bills that are not cancelled.
    standing: Vec<Revision>,
    /// The bill that was changed last. It is not in `standing`.
    changed: Option<LastChange>,
}

impl Bills {
    pub(crate) fn issue(&mut self, first: Revision, rng: &mut SmallRng) -> Revision {
        remember(&mut self.standing, first.clone(), rng);
        first
    }

    /// Refunds a part of a bill, or cancels it.
    pub(crate) fn refund_or_cancel(&mut self, rng: &mut SmallRng) -> Option<Revision> {
        self.standing.extend(self.changed.take().map(|change| change.after).filter(|last| last.fen > 0));
        if self.standing.is_empty() {
            return None;
        }
        let before = self.standing.swap_remove(rng.random_range(0..self.standing.len()));
        let fen = if rng.random() { 0 } else { rng.random_range(0..before.fen) };
        Some(self.revise_amount(before, fen))
    }

    /// Undoes the last change.
    pub(crate) fn undo(&mut self) -> Option<Revision> {
        let LastChange { before, after } = self.changed.take()?;
        Some(self.revise_amount(after, before.fen))
    }

    /// The revision that the last change has replaced.
    pub(crate) fn outdated(&self) -> Option<Revision> {
        self.changed.as_ref().map(|change| change.before.clone())
    }

    /// The last revision of a bill.
    pub(crate) fn latest(&self, rng: &mut SmallRng) -> Option<Revision> {
        match &self.changed {
            Some(change) if rng.random() => Some(change.after.clone()),
            _ => self.standing.choose(rng).cloned(),
        }
    }

    fn revise_amount(&mut self, before: Revision, fen: u64) -> Revision {
        let after = Revision { number: before.number + 1, fen, ..before.clone() };
        self.changed = Some(LastChange { before, after: after.clone() });
        after
    }
}
