//! Periodic housekeeping: expired records are released, and long work continues.

use super::{Model, Pocket, RelationPhase, RuleResult};
use ledger::{Event, Position, Refusal, RelationId, RequestId, Stamp};

/// Answers that one tick forgets.
const MAX_FORGOTTEN_PER_TICK: usize = 10_000;

impl Model {
    pub(super) fn tick(&mut self) -> Vec<Event> {
        let cutoff_ms = self.request_cutoff_ms.min(RequestId::MAX_TIME_MS);
        // Answers are forgotten in the order of their ids, up to the first that still counts.
        let old = self.remembered.keys().take_while(|id| id.0.time_ms() < cutoff_ms && !self.remembers(id));
        let old: Vec<_> = old.take(MAX_FORGOTTEN_PER_TICK).copied().collect();
        if let Some((newest, _)) = old.last() {
            let until = &mut self.past.forgotten_until_ms;
            *until = (*until).max(newest.time_ms() + 1);
        }
        for id in &old {
            self.remembered.remove(id);
        }
        let mut lapsed: Vec<(Stamp, RelationId)> = vec![];
        for (id, relation) in &self.relations {
            if relation.phase == RelationPhase::Proposed && relation.lapses <= self.now {
                lapsed.push((relation.lapses, *id));
            }
        }
        lapsed.sort();
        let mut events = vec![];
        for (_, relation) in lapsed {
            self.relation_mut(relation).phase = RelationPhase::Closed;
            events.push(Event::ProposalLapsed { relation });
        }
        events.extend(self.sweep_quotas());
        let now = self.now;
        // After time was set back, no money waits beyond the end of the next month.
        let latest = now.month().next().next().start();
        let beyond: Vec<_> = self.returning().filter(|(at, ..)| *at > latest).collect();
        for (at, donor, _) in beyond {
            self.move_all(Pocket::Returning(at, donor), Pocket::Returning(latest, donor));
            self.waiting_delays(at, donor).for_each(|delay| delay.returns = latest);
        }
        events.extend(self.return_delayed(|at, _| at <= now));
        events.extend(self.sweep_offers());
        events.extend(self.sweep_applications());
        events.extend(self.sweep_holds());
        events.extend(self.sweep_retained());
        events.extend(self.sweep_transfers());
        events.extend(self.sweep_releases());
        events.extend(self.sweep_direct_aid());

        events.push(Event::Ticked { forgotten: old.len() as u32 });
        events
    }

    /// Sets ledger time back. Entries of later days count as entries of today.
    pub(super) fn set_time_back(&mut self, at: Position) -> RuleResult {
        let was = self.now;
        let today = self.stamp.day();
        if self.stamp < was {
            if self.first_open_month > self.stamp.month() || self.periods.contains_key(&self.stamp.month()) {
                return Err(Refusal::PeriodClosed);
            }
            let taken = self.days.split_off(&today.next());
            let first = taken.first_key_value().map_or(at.index, |(_, index)| *index);
            self.days.entry(today).or_insert(first);
            let past = &mut self.past;
            past.since = if past.latest.0 > 0 { past.since.min(first) } else { first };
            past.latest = past.latest.max(was);
            self.request_cutoff_ms = past.forgotten_until_ms;
            self.now = self.stamp;
            self.day = today;
            self.begun = self.begun.min(Some(self.stamp));
            self.advance_request_cutoff();
        }
        Ok(vec![Event::TimeSetBack { from: was, requests_from: Stamp(self.request_cutoff_ms) }])
    }
}
