//! Quotas and offers.

use super::direct::turn;
use super::records::OfferRecord;
use super::{Bond, Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{Expiry, Policy};
use ledger::rules::SetQuota;
use ledger::stamp::{DAY_MS, HOUR_MS, MINUTE_MS};
use ledger::state::OfferState;
use ledger::{Caller, Event, Fen, OfferId, Person, Position, Refusal, RelationId, Stamp};

/// The most open offers of one relation.
const OFFERS: usize = 16;

/// The minute of the day.
fn minute(at: Stamp) -> u64 {
    (at.0 + 8 * HOUR_MS) % DAY_MS / MINUTE_MS
}

/// The next moment at which it is this minute of the day.
pub(super) fn next_at(at: Stamp, minute: u16) -> Stamp {
    let since_midnight = (at.0 + 8 * HOUR_MS) % DAY_MS;
    let wanted = u64::from(minute) * MINUTE_MS;
    let wait =
        if wanted > since_midnight { wanted - since_midnight } else { wanted + DAY_MS - since_midnight };
    Stamp(at.0 + wait)
}

/// True if the quota would expire although it did not before, or earlier than before.
fn expires_sooner(bond: &Bond, expiry: Expiry) -> bool {
    matches!(expiry, Expiry::At(at) if bond.expires.is_none_or(|before| at < before))
}

pub(super) fn is_closed(policy: &Policy, now: Stamp) -> bool {
    let from = u64::from(policy.closed_from_minute);
    let until = u64::from(policy.closed_until_minute);
    let now = minute(now);
    if from <= until { from <= now && now < until } else { from <= now || now < until }
}

impl Model {
    pub fn is_expired(&self, bond: &Bond) -> bool {
        bond.expires.is_some_and(|expires| expires <= self.now)
    }

    fn offer_waits(&self, offer: &OfferRecord) -> bool {
        offer.state == OfferState::Open && self.now < offer.returns
    }

    /// True if the quota, with all that was spent of it, would exceed the largest amount.
    fn overflows(&self, id: RelationId, more: u64) -> bool {
        self.bonds[&id].used + self.held(id) + self.unused(id) + more > Fen::MAX.get()
    }

    /// Notes all reasons against another offer of the donor.
    fn room(&self, reasons: &mut Reasons, donor: Person, relation: RelationId) {
        let waiting: Vec<&OfferRecord> =
            self.offers.values().filter(|offer| self.offer_waits(offer)).collect();
        let any = waiting.iter().any(|offer| self.bonds[&offer.relation].donor == donor);
        reasons.when(any && self.policy().one_offer_at_a_time, Refusal::OfferPending);
        let here = waiting.iter().filter(|offer| offer.relation == relation).count();
        reasons.when(here >= OFFERS, Refusal::OffersFull);
    }

    /// Notes all reasons against more quota that hold whenever it is frozen, and whoever keeps the account.
    pub(super) fn against_raise(&self, reasons: &mut Reasons, id: RelationId, amount: u64, expiry: Expiry) {
        let policy = self.policy();
        let now = self.now;
        let bond = &self.bonds[&id];
        let donor_record = self.human(bond.donor);
        let beneficiary_record = self.human(bond.beneficiary);
        reasons.acting(donor_record);
        reasons.giving(donor_record, &policy);
        reasons.insured(beneficiary_record);
        reasons.when(!beneficiary_record.wallet, Refusal::WalletInactive);
        reasons.when(self.overflows(id, amount), Refusal::AmountOverflow);
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.when(bond.aid.is_some(), Refusal::RelationKindDiffers);
        reasons.when(!self.passes(donor_record.area, beneficiary_record.area), Refusal::AreaClosed);
        let today = donor_record.raises.iter().filter(|day| **day == now.day()).count();
        let province = self.terms_of(donor_record.area.province());
        let times = usize::from(province.raises_per_day.unwrap_or(policy.raises_per_day));
        reasons.when(times > 0 && today >= times, Refusal::RaisesExhausted);
        let most = self.largest_raise(donor_record);
        reasons.when(most.is_some_and(|most| amount > most), Refusal::RaiseTooLarge);
        if policy.offers {
            self.room(reasons, bond.donor, id);
        }
        reasons.when(expiry == Expiry::Keep && self.is_expired(bond), Refusal::QuotaExpired);
        reasons.when(policy.quotas_are_final && expires_sooner(bond, expiry), Refusal::QuotaFinal);
    }

    /// All reasons against a new request for quota, except those of the account.
    pub(super) fn against_request(
        &self,
        id: RelationId,
        amount: u64,
        expiry: Expiry,
    ) -> Result<Reasons, Refusal> {
        let mut reasons = Reasons::new();
        reasons.when(amount == 0, Refusal::AmountZero);
        reasons.when(matches!(expiry, Expiry::At(moment) if moment <= self.now), Refusal::EffectiveInPast);
        if !self.bonds.contains_key(&id) {
            return reasons.stop(Refusal::RelationUnknown);
        }
        reasons.when(is_closed(&self.policy(), self.now), Refusal::ClosedHours);
        self.against_raise(&mut reasons, id, amount, expiry);
        Ok(reasons)
    }

    pub(super) fn set_quota(&mut self, at: Position, caller: &Caller, wish: &SetQuota) -> RuleResult {
        let id = wish.relation;
        let amount = wish.amount.get();
        let expiry = wish.expiry;
        let mut reasons = self.against_request(id, amount, expiry)?;
        let donor = self.bonds[&id].donor;
        if self.is_outside(donor) {
            return self.apply_for(at, caller, reasons, (id, amount, expiry));
        }
        reasons.when(amount > self.available(donor), Refusal::BalanceExceeded);
        reasons.when(amount > self.above_floor(donor), Refusal::BelowFloor);
        reasons.end()?;
        Ok(vec![self.freeze(at, id, amount, expiry)])
    }

    /// Turns available money into quota or into an offer.
    pub(super) fn freeze(&mut self, at: Position, id: RelationId, amount: u64, expiry: Expiry) -> Event {
        let policy = self.policy();
        let now = self.now;
        let donor = self.bonds[&id].donor;
        let account = Pocket::Available(donor);
        let times =
            self.terms_of(self.human(donor).area.province()).raises_per_day.unwrap_or(policy.raises_per_day);
        let open = self.clearing;
        let keeps = self.rule_level >= 5 && times > 0;
        let human = self.human_mut(donor);
        if let Some(last) = human.raises.last().filter(|_| keeps || !human.story.days.is_empty()) {
            turn(&mut human.story.days, *last, now.day(), |day| day.month() >= open);
        }
        human.raises.push(now.day());
        if policy.offers {
            let offer = OfferId(at);
            let returns = next_at(now, policy.offer_return_minute);
            self.shift(amount, account, Pocket::Offer(offer));
            let state = OfferState::Open;
            let record = OfferRecord { relation: id, amount: fen(amount), expiry, made: now, returns, state };
            self.offers.insert(offer, record);
            let available = fen(self.available(donor));
            return Event::OfferMade { offer, relation: id, amount: fen(amount), returns, available };
        }
        self.shift(amount, account, Pocket::Quota(id));
        let expires = self.raise(id, expiry);
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Event::QuotaSet { relation: id, amount: fen(amount), unused, available, expires }
    }

    /// Adds money to a quota, and sets its expiry.
    fn raise(&mut self, id: RelationId, expiry: Expiry) -> Option<Stamp> {
        let now = self.now;
        let bond = self.bond_mut(id);
        bond.raised = Some(now);
        match expiry {
            Expiry::Keep => {}
            Expiry::Never => (bond.expires, bond.swept) = (None, false),
            Expiry::At(at) => (bond.expires, bond.swept) = (Some(at), false),
        }
        bond.expires
    }

    pub(super) fn reduce_quota(&mut self, id: RelationId, amount: u64) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(amount == 0, Refusal::AmountZero);
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.when(self.policy().quotas_are_final, Refusal::QuotaFinal);
        reasons.when(amount > self.unused(id), Refusal::QuotaExceeded);
        reasons.end()?;
        let donor = bond.donor;
        self.shift(amount, Pocket::Quota(id), Pocket::Available(donor));
        self.limit_historic(id);
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Ok(vec![Event::QuotaReduced { relation: id, amount: fen(amount), unused, available }])
    }

    /// All reasons against quota of the first wallet, except those of the account. No limit for new quotas applies.
    pub(super) fn against_import(&self, id: RelationId, amount: u64) -> Result<Reasons, Refusal> {
        let mut reasons = Reasons::new();
        reasons.when(amount == 0, Refusal::AmountZero);
        let Some(bond) = self.bonds.get(&id) else { return reasons.stop(Refusal::RelationUnknown) };
        let parties = [self.human(bond.donor), self.human(bond.beneficiary)];
        parties.iter().for_each(|party| reasons.insured(party));
        reasons.when(self.overflows(id, amount), Refusal::AmountOverflow);
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.when(bond.aid.is_some(), Refusal::RelationKindDiffers);
        let is_closed = !self.passes(parties[0].area, parties[1].area);
        reasons.when(is_closed && self.rule_level < 3, Refusal::AreaClosed);
        reasons.when(self.is_expired(bond), Refusal::QuotaExpired);
        reasons.when(bond.imported.is_some(), Refusal::QuotaImported);
        Ok(reasons)
    }

    pub(super) fn import_quota(&mut self, id: RelationId, amount: u64) -> RuleResult {
        let mut reasons = self.against_import(id, amount)?;
        let donor = self.bonds[&id].donor;
        reasons.when(self.is_outside(donor), Refusal::AccountOutside);
        reasons.when(amount > self.available(donor), Refusal::BalanceExceeded);
        reasons.end()?;
        Ok(vec![self.take_over(id, amount)])
    }

    /// Turns available money into quota of the first wallet.
    pub(super) fn take_over(&mut self, id: RelationId, amount: u64) -> Event {
        let donor = self.bonds[&id].donor;
        let until = self.bonds[&id].used + self.held(id) + amount;
        let bond = self.bond_mut(id);
        bond.imported = Some(amount);
        bond.historic_until = until;
        self.shift(amount, Pocket::Available(donor), Pocket::Quota(id));
        let raised = self.bonds[&id].raised;
        self.raise(id, Expiry::Keep);
        if self.rule_level >= 3 {
            self.bond_mut(id).raised = raised;
        }
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Event::QuotaImported { relation: id, amount: fen(amount), unused, available }
    }

    pub(super) fn accept_offer(&mut self, id: OfferId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(offer) = self.offers.get(&id).copied() else { return reasons.stop(Refusal::OfferUnknown) };
        let bond = &self.bonds[&offer.relation];
        let donor_record = self.human(bond.donor);
        let beneficiary_record = self.human(bond.beneficiary);
        reasons.acting(donor_record);
        reasons.giving(donor_record, &self.policy());
        reasons.acting(beneficiary_record);
        reasons.when(self.overflows(offer.relation, offer.amount.get()), Refusal::AmountOverflow);
        reasons.when(!self.is_alive(bond), Refusal::RelationNotActive);
        reasons.when(!self.offer_waits(&offer), Refusal::OfferNotOpen);
        reasons.when(!self.passes(donor_record.area, beneficiary_record.area), Refusal::AreaClosed);
        let expired = match offer.expiry {
            Expiry::Keep => self.is_expired(bond),
            Expiry::Never => false,
            Expiry::At(at) => at <= self.now,
        };
        reasons.when(expired, Refusal::QuotaExpired);
        let sooner = expires_sooner(bond, offer.expiry);
        reasons.when(self.policy().quotas_are_final && sooner, Refusal::QuotaFinal);
        reasons.end()?;
        let relation = offer.relation;
        self.pour(Pocket::Offer(id), Pocket::Quota(relation));
        self.offers.get_mut(&id).expect("known").state = OfferState::Accepted;
        let expires = self.raise(relation, offer.expiry);
        let unused = fen(self.unused(relation));
        Ok(vec![Event::OfferAccepted { offer: id, relation, amount: offer.amount, unused, expires }])
    }

    pub(super) fn decline_offer(&mut self, id: OfferId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(offer) = self.offers.get(&id).copied() else { return reasons.stop(Refusal::OfferUnknown) };
        reasons.when(!self.offer_waits(&offer), Refusal::OfferNotOpen);
        reasons.end()?;
        let relation = offer.relation;
        let amount = self.end_offer(id, OfferState::Declined);
        Ok(vec![Event::OfferDeclined { offer: id, relation, amount: fen(amount) }])
    }

    fn end_offer(&mut self, id: OfferId, state: OfferState) -> u64 {
        let donor = self.bonds[&self.offers[&id].relation].donor;
        self.offers.get_mut(&id).expect("known").state = state;
        self.pour(Pocket::Offer(id), Pocket::Available(donor))
    }

    /// Releases expired quotas, in a tick.
    pub(super) fn sweep_quotas(&mut self) -> Vec<Event> {
        let mut over: Vec<(Stamp, RelationId)> = vec![];
        for (id, bond) in &self.bonds {
            if let (super::Phase::Living, Some(at), false) = (bond.phase, bond.expires, bond.swept)
                && at <= self.now
            {
                over.push((at, *id));
            }
        }
        over.sort();
        over.into_iter().map(|(_, relation)| self.expire(relation)).collect()
    }

    pub(super) fn expire(&mut self, relation: RelationId) -> Event {
        let donor = self.bonds[&relation].donor;
        let returned = fen(self.pour_quota(relation, Pocket::Available(donor)));
        self.bond_mut(relation).swept = true;
        Event::QuotaExpired { relation, returned }
    }

    /// Returns expired offers, in a tick.
    pub(super) fn sweep_offers(&mut self) -> Vec<Event> {
        let open = self.offers.iter().filter(|(_, offer)| offer.state == OfferState::Open);
        let over = open.filter(|(_, offer)| offer.returns <= self.now);
        let mut over: Vec<(Stamp, OfferId)> = over.map(|(id, offer)| (offer.returns, *id)).collect();
        over.sort();
        let mut events = vec![];
        for (_, offer) in over {
            let relation = self.offers[&offer].relation;
            let amount = fen(self.end_offer(offer, OfferState::Returned));
            events.push(Event::OfferReturned { offer, relation, amount });
        }
        events
    }
}
