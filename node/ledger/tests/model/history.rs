//! The history of each person: the newest grants and payments, found by looking at all of them.

use super::rights::as_agency;
use super::{Model, PaymentRecord, RelationPhase, fen, level};
use ledger::state::{End, GrantRecord, Last, RefundNo, State};
use ledger::{Caller, Event, Fen, PaymentId, Person, Position, RefundId, RelationId, Stamp};

/// Money that a donor added to a quota.
#[derive(Clone, Copy)]
pub struct Grant {
    relation: RelationId,
    amount: Fen,
    at: Stamp,
    agency: Option<Caller>,
}

impl Model {
    /// Records a grant if the event adds money to a quota.
    pub(super) fn note_grant(&mut self, at: Position, caller: &Caller, event: &Event) {
        if let Event::QuotaSet { relation, amount, .. }
        | Event::OfferAccepted { relation, amount, .. }
        | Event::QuotaImported { relation, amount, .. } = *event
        {
            let agency = if self.rule_level >= level::AGENCY_COUNTERS { as_agency(caller) } else { None };
            self.grants.insert(at, Grant { relation, amount, at: self.now, agency });
        }
    }

    /// Notes the relations that a transaction has ended, and its refund.
    pub(super) fn note_ends_and_refund(&mut self, position: Position) {
        let is_recorded = self.rule_level >= level::RELATION_AND_REFUND_HISTORY;
        for (id, _) in self.relations.iter().filter(|(_, relation)| {
            matches!(relation.phase, RelationPhase::Closed | RelationPhase::Released(_))
        }) {
            let delayed = fen(self.delays.get(id).map_or(0, |delay| delay.amount));
            let delayed = (self.rule_level >= level::RELATION_MONEY).then_some(delayed);
            self.ends.entry(*id).or_insert(is_recorded.then_some(End { position, at: self.now, delayed }));
        }
        if is_recorded && self.refunds.contains_key(&RefundId(position)) {
            self.listed_refunds.push(RefundId(position));
        }
    }

    /// The last linked refund of a payment. With `before`, the last one before that refund.
    pub fn refund_before(
        &self,
        state: &State,
        payment: PaymentId,
        before: Option<RefundId>,
    ) -> Option<RefundNo> {
        let matches = |id: &&RefundId| {
            self.refunds[*id].payment == payment && before.is_none_or(|before| **id < before)
        };
        state.refunds.find(*self.listed_refunds.iter().rfind(matches)?)
    }

    /// All money that was added to a quota.
    pub fn granted(&self, relation: RelationId) -> u64 {
        let grants = self.grants.values().filter(|grant| grant.relation == relation);
        grants.map(|grant| grant.amount.get()).sum()
    }

    /// The donor's last grant before this position.
    fn grant_before(&self, at: Position, donor: Person) -> Option<Position> {
        let mut earlier = self.grants.range(..at).rev();
        earlier.find(|(_, grant)| self.relations[&grant.relation].donor == donor).map(|(at, _)| *at)
    }

    /// The last payment before this one for which the condition holds.
    pub fn payment_before(
        &self,
        id: PaymentId,
        matches: impl Fn(&PaymentRecord) -> bool,
    ) -> Option<PaymentId> {
        self.payments.range(..id).rev().find(|(_, payment)| matches(payment)).map(|(id, _)| *id)
    }

    pub fn expected_last(&self, state: &State, person: Person) -> Last {
        let end = Position { index: u64::MAX, offset: u16::MAX };
        let payment = |matches: &dyn Fn(&PaymentRecord) -> bool| {
            state.payments.find(self.payment_before(PaymentId(end), matches)?)
        };
        Last {
            payment: payment(&|record| record.beneficiary == person),
            aid: payment(&|payment| payment.legs.iter().any(|leg| leg.donor == person)),
            grant: self.grant_before(end, person).and_then(|at| state.grants.find(at)),
        }
    }

    pub fn expected_grant(&self, state: &State, at: Position) -> Option<GrantRecord> {
        let Grant { relation, amount, at: moment, agency } = *self.grants.get(&at)?;
        let previous = self.grant_before(at, self.relations[&relation].donor);
        Some(GrantRecord {
            relation: state.relations.find(relation)?,
            amount,
            at: moment,
            previous: previous.and_then(|at| state.grants.find(at)),
            agency,
        })
    }
}
