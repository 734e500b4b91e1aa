//! The places in which money can be. It only moves from one pocket to another, as in double-entry
//! bookkeeping, so the total never changes.

use super::{HoldState, Model, RelationPhase};
use ledger::state::OfferState;
use ledger::{CaseId, Fen, HoldId, OfferId, PaymentId, Person, RelationId, Stamp};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Pocket {
    /// Money that can still be credited to this person.
    Income(Person),
    /// Money that a person can spend or freeze.
    Available(Person),
    /// The unused part of a quota.
    Quota(RelationId),
    /// Money that was released, and returns to the donor at this moment.
    Returning(Stamp, Person),
    /// Money in an open offer.
    Offer(OfferId),
    /// The part of a hold from the own account.
    HeldOwn(HoldId),
    /// The part of a hold from a quota.
    HeldLeg(HoldId, RelationId),
    /// The part of a payment from the own account (none) or from a quota.
    Spent(PaymentId, Option<RelationId>),
    /// A balance that is being transferred.
    Transit(CaseId),
    /// Money that was paid out to this person.
    PaidOut(Person),
    /// Money that was debited from this person.
    Debited(Person),
}

impl Model {
    pub fn pocket(&self, pocket: Pocket) -> u64 {
        self.pockets.get(&pocket).copied().unwrap_or(match pocket {
            Pocket::Income(_) => Fen::MAX.get(),
            _ => 0,
        })
    }

    pub(super) fn move_money(&mut self, amount: u64, from: Pocket, to: Pocket) {
        if amount > 0 {
            let left = self.pocket(from).checked_sub(amount).expect("nobody pays what is not there");
            self.pockets.insert(from, left);
            self.pockets.insert(to, self.pocket(to) + amount);
            if let (
                Pocket::Quota(relation) | Pocket::HeldLeg(_, relation) | Pocket::Spent(_, Some(relation)),
                Pocket::Available(_) | Pocket::Returning(..) | Pocket::Transit(_),
            ) = (from, to)
            {
                self.change_reclaimable(relation, amount.cast_signed());
            }
            if let (Pocket::Quota(relation), Pocket::Available(_)) = (from, to) {
                self.note_release(relation, amount);
            }
        }
    }

    /// Moves everything from one pocket into another, and returns the amount.
    pub(super) fn move_all(&mut self, from: Pocket, to: Pocket) -> u64 {
        let amount = self.pocket(from);
        self.move_money(amount, from, to);
        amount
    }

    /// Moves all unused money of a quota, and returns the amount.
    pub(super) fn move_unused_quota(&mut self, id: RelationId, to: Pocket) -> u64 {
        let amount = self.move_all(Pocket::Quota(id), to);
        self.cap_imported_quota(id);
        amount
    }

    /// Caps the unused quota of the first wallet at the imported amount, and at the whole unused quota.
    pub(super) fn cap_imported_quota(&mut self, id: RelationId) {
        let relation = &self.relations[&id];
        let cap = self.unused(id).min(relation.imported.unwrap_or(0)) + relation.used + self.held(id);
        let relation = self.relation_mut(id);
        relation.historic_until = relation.historic_until.min(cap);
    }

    /// Money that returns to donors later: the moment, the donor and the amount.
    pub fn returning(&self) -> impl Iterator<Item = (Stamp, Person, u64)> {
        self.pockets.iter().filter_map(|(pocket, amount)| match pocket {
            Pocket::Returning(at, donor) if *amount > 0 => Some((*at, *donor, *amount)),
            _ => None,
        })
    }

    pub fn available(&self, person: Person) -> u64 {
        self.pocket(Pocket::Available(person))
    }

    pub fn credited(&self, person: Person) -> u64 {
        Fen::MAX.get() - self.pocket(Pocket::Income(person))
    }

    pub fn unused(&self, relation: RelationId) -> u64 {
        self.pocket(Pocket::Quota(relation))
    }

    /// Money of a quota in open holds.
    pub fn held(&self, relation: RelationId) -> u64 {
        self.open_holds().map(|hold| self.pocket(Pocket::HeldLeg(hold, relation))).sum()
    }

    /// Money of the own account in open holds.
    pub fn held_own(&self, person: Person) -> u64 {
        let own = self.open_holds().filter(|hold| self.holds[hold].beneficiary == person);
        own.map(|hold| self.pocket(Pocket::HeldOwn(hold))).sum()
    }

    /// Money that is frozen for all relations of a donor.
    pub fn reserved(&self, donor: Person) -> u64 {
        let late = self.returning().filter(|(_, owner, _)| *owner == donor);
        let mut sum = late.map(|(.., amount)| amount).sum();
        for (id, relation) in &self.relations {
            if relation.donor == donor {
                sum += self.unused(*id) + self.held(*id);
            }
        }
        for (id, offer) in &self.offers {
            if offer.state == OfferState::Open && self.relations[&offer.relation].donor == donor {
                sum += self.pocket(Pocket::Offer(*id));
            }
        }
        sum
    }

    /// The holds that have not ended. Expired ones count until a tick releases them.
    pub fn open_holds(&self) -> impl Iterator<Item = HoldId> {
        self.holds.iter().filter(|(_, hold)| hold.state == HoldState::Held).map(|(id, _)| *id)
    }

    /// The number of times that a person is party to an open hold.
    pub fn party_to_holds(&self, person: Person) -> u32 {
        let mut times = 0;
        for id in self.open_holds() {
            let hold = &self.holds[&id];
            times += u32::from(hold.beneficiary == person);
            times += hold.legs.iter().filter(|leg| leg.donor == person).count() as u32;
        }
        times
    }

    /// The open offers of a relation, the oldest first.
    pub fn open_offers(&self, relation: RelationId) -> Vec<OfferId> {
        let open = self.offers.iter().filter(|(_, offer)| offer.state == OfferState::Open);
        open.filter(|(_, offer)| offer.relation == relation).map(|(id, _)| *id).collect()
    }

    /// The active relations of a beneficiary, in the order of deduction.
    pub fn donors(&self, beneficiary: Person) -> Vec<RelationId> {
        let active = self.relations.iter().filter(|(_, relation)| {
            relation.beneficiary == beneficiary && relation.phase == RelationPhase::Active
        });
        let mut active: Vec<(u64, RelationId)> =
            active.map(|(id, relation)| (relation.number, *id)).collect();
        active.sort();
        let Some(insured) = self.persons.get(&beneficiary) else { return vec![] };
        let stands = |id: &RelationId| active.iter().any(|(_, one)| one == id);
        let mut order: Vec<RelationId> = insured.donor_order.iter().copied().filter(stands).collect();
        for (_, id) in active {
            if !order.contains(&id) {
                order.push(id);
            }
        }
        order
    }
}
