//! Holds that end without a payment.

use super::{HoldState, Model, Pocket, fen, level};
use ledger::decision::LegRefunded;
use ledger::{Event, HoldId, Person, Stamp};

impl Model {
    /// Releases the rest of a hold, to the quota if it can take it, and otherwise to the donor.
    pub(super) fn release_hold(&mut self, hold: HoldId, amount: u64, state: HoldState) -> Vec<Event> {
        let record = self.holds[&hold].clone();
        let own = fen(self.move_all(Pocket::HeldOwn(hold), Pocket::Available(record.beneficiary)));
        let mut legs = vec![];
        for leg in &record.legs {
            let to_quota = self.quota_takes_refunds(leg.relation);
            let to = if to_quota { Pocket::Quota(leg.relation) } else { Pocket::Available(leg.donor) };
            let amount = fen(self.move_all(Pocket::HeldLeg(hold, leg.relation), to));
            let relation = self.relation_mut(leg.relation);
            if to_quota {
                self.cap_imported_quota(leg.relation);
            } else {
                relation.historic_until = relation.historic_until.saturating_sub(amount.get());
            }
            if !amount.is_zero() {
                legs.push(LegRefunded { relation: leg.relation, amount, to_quota });
            }
        }
        self.holds.get_mut(&hold).expect("known").state = state;
        if amount == 0 {
            return vec![];
        }
        vec![Event::HoldReleased { hold, amount: fen(amount), own, legs: legs.into() }]
    }

    /// True if the person is party to a hold that prevents a move. Below level 3, an expired hold did so,
    /// too, until a tick released it.
    pub(super) fn has_open_hold(&self, person: Person) -> bool {
        let open = |hold: &HoldId| {
            self.rule_level < level::EXPIRED_HOLDS_RELEASED_FIRST || self.now < self.holds[hold].expires
        };
        self.open_holds().any(|hold| open(&hold) && self.is_party(hold, person))
    }

    fn is_party(&self, hold: HoldId, person: Person) -> bool {
        let record = &self.holds[&hold];
        record.beneficiary == person || record.legs.iter().any(|leg| leg.donor == person)
    }

    /// Releases expired holds, in a tick.
    pub(super) fn sweep_holds(&mut self) -> Vec<Event> {
        self.sweep_some_holds(|_, _| true)
    }

    /// Releases the expired holds of a person who moves.
    pub(super) fn sweep_holds_of(&mut self, person: Person) -> Vec<Event> {
        self.sweep_some_holds(|model, hold| model.is_party(hold, person))
    }

    fn sweep_some_holds(&mut self, chosen: impl Fn(&Model, HoldId) -> bool) -> Vec<Event> {
        let expired = self.open_holds().filter(|id| self.holds[id].expires <= self.now && chosen(self, *id));
        let mut expired: Vec<(Stamp, HoldId)> = expired.map(|id| (self.holds[&id].expires, id)).collect();
        expired.sort();
        let mut events = vec![];
        for (_, id) in expired {
            let amount = self.holds[&id].amount.get();
            events.extend(self.release_hold(id, amount, HoldState::TimedOut));
        }
        events
    }
}
