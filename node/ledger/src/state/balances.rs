//! The parts of a balance and of a quota that may be taken, because no [`Retention`] keeps them.

use super::{PersonNo, PersonRecord, RefundNo, RelationNo, Retention, State};
use crate::money::Fen;
use crate::stamp::Stamp;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

/// Subtracts `others` from an amount, saturating at zero.
fn saturating_sub_all(amount: Fen, others: impl Iterator<Item = Fen>) -> Fen {
    others.fold(amount, |left, other| left.checked_sub(other).unwrap_or_default())
}

impl PersonRecord {
    /// The retentions in force.
    pub fn retentions(&self, now: Stamp) -> impl Iterator<Item = &Retention> {
        self.life().retentions.iter().flatten().filter(move |retention| retention.is_in_force(now))
    }

    /// The moments at which the stored retentions end.
    pub(super) fn retention_ends(&self) -> BTreeSet<Stamp> {
        self.life().retentions.iter().flatten().map(|retention| retention.until).collect()
    }

    fn available(&self) -> Fen {
        self.account.map_or(Fen::ZERO, |account| account.available)
    }

    /// The available money that may leave the ledger, by a debit or a payout.
    pub fn removable_balance(&self, now: Stamp) -> Fen {
        saturating_sub_all(self.available(), self.retentions(now).map(|retention| retention.in_account))
    }

    /// The available money that may be spent or frozen.
    pub(crate) fn spendable_balance(&self, now: Stamp) -> Fen {
        self.unclaimed_balance(None, now)
    }

    /// The available money, less what unanswered cancellations retain. The retention of the refund being
    /// `undone` is not subtracted.
    pub(crate) fn unclaimed_balance(&self, undone: Option<RefundNo>, now: Stamp) -> Fen {
        saturating_sub_all(
            self.available(),
            self.unanswered_retentions(undone, now).map(|retention| retention.in_account),
        )
    }

    /// The retentions of unanswered cancellations, except those of the refund `except`.
    pub(crate) fn unanswered_retentions(
        &self,
        except: Option<RefundNo>,
        now: Stamp,
    ) -> impl Iterator<Item = &Retention> {
        self.retentions(now).filter(move |retention| retention.unanswered && Some(retention.refund) != except)
    }
}

impl State {
    /// The unused quota, less what unanswered cancellations retain. The retention of the refund being
    /// `undone` is not subtracted.
    pub(crate) fn unclaimed_quota(&self, relation: RelationNo, undone: Option<RefundNo>) -> Fen {
        let quota = &self.relations[relation];
        let unanswered = self.persons[quota.donor].unanswered_retentions(undone, self.now);
        let needed = unanswered.filter(|retention| retention.relation == Some(relation));
        saturating_sub_all(quota.unused, needed.map(|retention| retention.in_quota))
    }

    /// Changes the retentions of a person, and their schedule.
    pub(crate) fn change_retentions(&mut self, person: PersonNo, change: impl FnOnce(&mut Vec<Retention>)) {
        let record = &mut self.persons[person];
        let before = record.retention_ends();
        record.change_optional_details(|life| {
            let mut retentions = life.retentions.take().unwrap_or_default();
            change(&mut retentions);
            life.retentions = (!retentions.is_empty()).then_some(retentions);
        });
        let after = record.retention_ends();
        for until in before.difference(&after) {
            self.retentions_by_end.remove((*until, person));
        }
        for until in after.difference(&before) {
            self.retentions_by_end.add((*until, person));
        }
    }
}
