//! The donors' own notes of what they have granted, and the aid that follows from them for each bill.

use super::relation::{LateReturn, Leg, Relation, Returned, total};
use crate::calendar;
use crate::country::Country;
use crate::money::Fen;
use std::ops::RangeInclusive;

/// The areas that return unused quota at the end of the next month.
pub const LATE_AREAS: [&str; 2] = ["320500", "440100"];
pub const RETURNED_LATE: &str = "a quota returns late";
/// The longest time for which a refund is retained.
const RETENTION_DAYS: i64 = 7;

impl Country {
    /// What each donor must pay of a patient's share.
    pub fn due_legs(&self, patient: usize, share: Fen) -> Vec<Leg> {
        let mut left = if self.people[patient].why_no_patient().is_none() { share } else { 0 };
        let mut legs = Vec::new();
        for (index, relation) in self.relations.iter().enumerate() {
            let donor = &self.people[relation.donor];
            let amount = relation.unused.min(left);
            if relation.beneficiary == patient && amount > 0 && donor.barred.is_none() && !donor.is_uncovered
            {
                legs.push(Leg { relation: index, amount });
                left -= amount;
            }
        }
        legs
    }

    pub fn note_payment(&mut self, number: &str, legs: Vec<Leg>) {
        for leg in &legs {
            self.relations[leg.relation].spend(leg.amount);
            self.note_spent(self.relations[leg.relation].donor, leg.amount);
        }
        let bill = self.bill_mut(number);
        bill.aid = total(&legs);
        bill.had_aid = bill.aid > 0;
        bill.legs = legs;
    }

    /// Notes that a payee was told of a refund, or of the undoing of the last one.
    pub fn note_aid(&mut self, number: &str, aid: Fen) {
        let today = self.clock.today();
        let mut bill = self.bill_mut(number).clone();
        if aid > bill.aid {
            for Returned { leg, amount, to_quota } in bill.last_refund.drain(..) {
                bill.legs[leg].amount += amount;
                let relation = &mut self.relations[bill.legs[leg].relation];
                match to_quota.filter(|_| relation.is_open(today)) {
                    Some(reductions) if reductions == relation.reductions => relation.spend(amount),
                    Some(_) => relation.uncertain += amount,
                    None => {}
                }
                let donor = relation.donor;
                self.note_spent(donor, amount);
            }
        } else if aid < bill.aid {
            bill.last_refund.clear();
            bill.refunded_on = Some(today);
            let refills = !bill.is_recovered || bill.hospital.is_none();
            let mut left = bill.aid - aid;
            for (index, leg) in bill.legs.iter_mut().enumerate().rev() {
                let amount = leg.amount.min(left);
                left -= amount;
                leg.amount -= amount;
                let relation = &mut self.relations[leg.relation];
                let to_quota = (refills && relation.is_open(today) && relation.used >= amount)
                    .then_some(relation.reductions);
                relation.spend(to_quota.map_or(0, |_| -amount));
                bill.last_refund.push(Returned { leg: index, amount, to_quota });
                let donor = relation.donor;
                self.note_spent(donor, -amount);
            }
        }
        self.ensure(total(&bill.legs) == aid, "the undoing of a refund has another amount than the refund");
        bill.aid = aid;
        *self.bill_mut(number) = bill;
    }

    /// True if the quotas still have all of a bill's last refund, so that it can be undone. After a week, it
    /// must be payable anew.
    pub fn can_undo(&mut self, number: &str) -> bool {
        let bill = self.bill_mut(number).clone();
        let is_recent = bill.refunded_on > Some(calendar::add_days(self.clock.today(), -RETENTION_DAYS));
        let is_open = bill.hospital.is_none_or(|hospital| !self.hospitals[hospital].is_closed);
        let payable = self.due_legs(bill.patient, if is_open { Fen::MAX } else { 0 });
        bill.last_refund.iter().all(|part| {
            let index = bill.legs[part.leg].relation;
            let relation = &self.relations[index];
            part.to_quota == Some(relation.reductions)
                && relation.unused >= part.amount
                && (is_recent || payable.iter().any(|leg| leg.relation == index))
        })
    }

    /// Notes what an account has paid, or has got back.
    pub fn note_spent(&mut self, person: usize, amount: Fen) {
        if self.is_inside(person) {
            self.people[person].spent_inside += amount;
        }
        if amount < 0 {
            self.people[person].refunded_on = Some(self.clock.today());
        }
    }

    /// Notes that a platform may have paid a bill, and revised it to nothing. Such a refund is retained like
    /// any other.
    pub fn note_abandoned_bill(&mut self, patient: usize) {
        for leg in self.due_legs(patient, Fen::MAX) {
            self.people[self.relations[leg.relation].donor].refunded_on = Some(self.clock.today());
        }
    }

    pub fn may_retain(&self, person: usize) -> bool {
        self.people[person].refunded_on >= Some(calendar::add_days(self.clock.today(), -RETENTION_DAYS))
    }

    pub fn end_relation(&mut self, index: usize) {
        let relation = &mut self.relations[index];
        let Relation { donor, unused, .. } = *relation;
        let most = unused + relation.application.take().map_or(0, |application| application.amount);
        relation.is_active = false;
        relation.reduce(unused);
        if most > 0 && self.people[donor].account_area.is_some_and(|area| LATE_AREAS.contains(&area)) {
            let least = if self.may_retain(donor) { 0 } else { unused };
            let day = calendar::first_of_next_month(calendar::first_of_next_month(self.clock.today()));
            self.late_returns.push(LateReturn { donor, amount: least..=most, day });
            self.story.counts.add(RETURNED_LATE);
        }
    }

    /// Ends all relations of a person.
    pub fn end_relations(&mut self, person: usize) {
        self.end_where(|relation| relation.beneficiary == person);
        self.end_given(person);
    }

    /// Ends the relations in which a person gives. All the money returns at once.
    pub fn end_given(&mut self, donor: usize) {
        self.end_where(|relation| relation.donor == donor);
        self.return_early(donor);
    }

    fn end_where(&mut self, ends: impl Fn(&Relation) -> bool) {
        for index in 0..self.relations.len() {
            if self.relations[index].is_active && ends(&self.relations[index]) {
                self.end_relation(index);
            }
        }
    }

    pub fn return_early(&mut self, donor: usize) {
        self.late_returns.retain(|late| late.donor != donor);
    }

    /// Lets the quotas expire, and the money return, whose day has come.
    pub fn note_morning(&mut self) {
        let today = self.clock.today();
        self.late_returns.retain(|late| today < late.day);
        for relation in self.relations.iter_mut().filter(|relation| !relation.is_open(today)) {
            relation.reduce(relation.unused);
        }
    }

    /// The money that is frozen for a donor's quotas and late returns.
    pub fn frozen(&self, donor: usize) -> RangeInclusive<Fen> {
        let given = self.relations.iter().filter(|relation| relation.donor == donor);
        let quotas = given.map(|relation| relation.unused).sum();
        let late = self.late_returns.iter().filter(|late| late.donor == donor);
        late.fold(quotas..=quotas, |sum, late| {
            sum.start() + late.amount.start()..=sum.end() + late.amount.end()
        })
    }

    /// True if the ledger keeps a person's account.
    pub fn is_inside(&self, person: usize) -> bool {
        self.people[person].account_area.is_some_and(|area| self.province(area).systems.is_none())
    }

    /// The balance of an account that the ledger keeps, and otherwise zero.
    pub fn balance_inside(&self, person: usize) -> Fen {
        let inside = self.provinces.iter().filter(|province| province.systems.is_none());
        inside.filter_map(|province| province.booked.get(&person)).sum::<Fen>()
            - self.people[person].spent_inside
    }

    /// The part of it that is not frozen.
    pub fn available_inside(&self, person: usize) -> RangeInclusive<Fen> {
        let balance = self.balance_inside(person);
        let frozen = self.frozen(person);
        (balance - frozen.end()).max(0)..=(balance - frozen.start()).max(0)
    }
}
