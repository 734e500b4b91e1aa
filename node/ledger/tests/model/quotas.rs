//! Quotas and offers.

use super::direct::rotate_period;
use super::records::OfferRecord;
use super::{Model, Pocket, Reasons, Relation, RuleResult, fen, level};
use ledger::command::{Expiry, Policy};
use ledger::rules::SetQuota;
use ledger::stamp::{DAY_MS, HOUR_MS, MINUTE_MS};
use ledger::state::OfferState;
use ledger::{Caller, Event, Fen, OfferId, Person, Position, Refusal, RelationId, Stamp};

/// The most open offers of one relation.
const MAX_OPEN_OFFERS: usize = 16;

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
fn expires_sooner(relation: &Relation, expiry: Expiry) -> bool {
    matches!(expiry, Expiry::At(at) if relation.expires.is_none_or(|before| at < before))
}

pub(super) fn is_closed(policy: &Policy, now: Stamp) -> bool {
    let from = u64::from(policy.closed_from_minute);
    let until = u64::from(policy.closed_until_minute);
    let now = minute(now);
    if from <= until { from <= now && now < until } else { from <= now || now < until }
}

impl Model {
    pub fn is_expired(&self, relation: &Relation) -> bool {
        relation.expires.is_some_and(|expires| expires <= self.now)
    }

    fn is_offer_open(&self, offer: &OfferRecord) -> bool {
        offer.state == OfferState::Open && self.now < offer.returns
    }

    /// True if the quota, with all that was spent of it, would exceed the largest amount.
    fn overflows(&self, id: RelationId, more: u64) -> bool {
        self.relations[&id].used + self.held(id) + self.unused(id) + more > Fen::MAX.get()
    }

    /// Notes all reasons against another offer of the donor.
    fn check_offer_limits(&self, reasons: &mut Reasons, donor: Person, relation: RelationId) {
        let waiting: Vec<&OfferRecord> =
            self.offers.values().filter(|offer| self.is_offer_open(offer)).collect();
        let any = waiting.iter().any(|offer| self.relations[&offer.relation].donor == donor);
        reasons.add_if(any && self.policy().one_offer_at_a_time, Refusal::OfferPending);
        let here = waiting.iter().filter(|offer| offer.relation == relation).count();
        reasons.add_if(here >= MAX_OPEN_OFFERS, Refusal::OffersFull);
    }

    /// Notes the reasons against more quota that apply both to a request and to its later funding.
    pub(super) fn check_raise(&self, reasons: &mut Reasons, id: RelationId, amount: u64, expiry: Expiry) {
        let policy = self.policy();
        let now = self.now;
        let relation = &self.relations[&id];
        let donor_record = self.insured(relation.donor);
        let beneficiary_record = self.insured(relation.beneficiary);
        reasons.check_may_act(donor_record);
        reasons.check_may_give(donor_record, &policy);
        reasons.check_insured(&self.receiving(beneficiary_record));
        reasons.add_if(!beneficiary_record.wallet_active, Refusal::WalletInactive);
        reasons.add_if(self.overflows(id, amount), Refusal::AmountOverflow);
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        reasons.add_if(relation.direct.is_some(), Refusal::RelationKindDiffers);
        reasons
            .add_if(!self.are_open_between(donor_record.area, beneficiary_record.area), Refusal::AreaClosed);
        let today = donor_record.raises.iter().filter(|day| **day == now.day()).count();
        let province = self.province_terms_in_force(donor_record.area.province());
        let times = usize::from(province.raises_per_day.unwrap_or(policy.raises_per_day));
        reasons.add_if(times > 0 && today >= times, Refusal::RaisesExhausted);
        let max_raise = self.largest_raise(donor_record);
        reasons.add_if(max_raise.is_some_and(|max_raise| amount > max_raise), Refusal::RaiseTooLarge);
        if policy.offers {
            self.check_offer_limits(reasons, relation.donor, id);
        }
        reasons.add_if(expiry == Expiry::Keep && self.is_expired(relation), Refusal::QuotaExpired);
        reasons.add_if(policy.quotas_are_final && expires_sooner(relation, expiry), Refusal::QuotaFinal);
    }

    /// All reasons against a new request for quota, except those of the account.
    pub(super) fn check_quota_request(
        &self,
        id: RelationId,
        amount: u64,
        expiry: Expiry,
    ) -> Result<Reasons, Refusal> {
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        reasons.add_if(matches!(expiry, Expiry::At(moment) if moment <= self.now), Refusal::EffectiveInPast);
        if !self.relations.contains_key(&id) {
            return reasons.refuse(Refusal::RelationUnknown);
        }
        reasons.add_if(is_closed(&self.policy(), self.now), Refusal::ClosedHours);
        self.check_raise(&mut reasons, id, amount, expiry);
        Ok(reasons)
    }

    pub(super) fn set_quota(&mut self, at: Position, caller: &Caller, params: &SetQuota) -> RuleResult {
        let id = params.relation;
        let amount = params.amount.get();
        let expiry = params.expiry;
        let mut reasons = self.check_quota_request(id, amount, expiry)?;
        let donor = self.relations[&id].donor;
        if self.is_externally_held(donor) {
            return self.apply_for_quota(at, caller, reasons, id, amount, expiry);
        }
        reasons.add_if(amount > self.usable(donor, None), Refusal::BalanceExceeded);
        reasons.add_if(amount > self.above_floor(donor), Refusal::BelowFloor);
        reasons.check()?;
        Ok(vec![self.freeze(at, id, amount, expiry)])
    }

    /// Turns available money into quota or into an offer.
    pub(super) fn freeze(&mut self, at: Position, id: RelationId, amount: u64, expiry: Expiry) -> Event {
        let policy = self.policy();
        let now = self.now;
        let donor = self.relations[&id].donor;
        let account = Pocket::Available(donor);
        let times = self
            .province_terms_in_force(self.insured(donor).area.province())
            .raises_per_day
            .unwrap_or(policy.raises_per_day);
        let open = self.first_open_month;
        let keeps = self.rule_level >= level::LIMIT_USAGE_HISTORY && times > 0;
        let insured = self.insured_mut(donor);
        if let Some(last) = insured.raises.last().filter(|_| keeps || !insured.life.days.is_empty()) {
            rotate_period(&mut insured.life.days, *last, now.day(), |day| day.month() >= open);
        }
        insured.raises.push(now.day());
        // The other days are forgotten, even if time is set back to one of them.
        insured.raises.retain(|day| *day == now.day() || insured.life.days.contains(day));
        if policy.offers {
            let offer = OfferId(at);
            let returns = next_at(now, policy.offer_return_minute);
            self.move_money(amount, account, Pocket::Offer(offer));
            let state = OfferState::Open;
            let record = OfferRecord { relation: id, amount: fen(amount), expiry, made: now, returns, state };
            self.offers.insert(offer, record);
            let available = fen(self.available(donor));
            return Event::OfferMade { offer, relation: id, amount: fen(amount), returns, available };
        }
        self.move_money(amount, account, Pocket::Quota(id));
        let expires = self.raise(id, expiry);
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Event::QuotaSet { relation: id, amount: fen(amount), unused, available, expires }
    }

    /// Adds money to a quota, and sets its expiry.
    fn raise(&mut self, id: RelationId, expiry: Expiry) -> Option<Stamp> {
        let now = self.now;
        let relation = self.relation_mut(id);
        relation.raised = Some(now);
        match expiry {
            Expiry::Keep => {}
            Expiry::Never => relation.expires = None,
            Expiry::At(at) => relation.expires = Some(at),
        }
        if expiry != Expiry::Keep {
            relation.swept = false;
        }
        relation.expires
    }

    pub(super) fn reduce_quota(&mut self, id: RelationId, amount: u64) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        reasons.add_if(self.policy().quotas_are_final, Refusal::QuotaFinal);
        reasons.add_if(amount > self.unused(id), Refusal::QuotaExceeded);
        reasons.check()?;
        let donor = relation.donor;
        self.take_back_quota(id, amount)?;
        self.cap_imported_quota(id);
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Ok(vec![Event::QuotaReduced { relation: id, amount: fen(amount), unused, available }])
    }

    /// All reasons against quota of the first wallet, except those of the account. No limit for new quotas
    /// applies.
    pub(super) fn check_import(&self, id: RelationId, amount: u64) -> Result<Reasons, Refusal> {
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        let Some(relation) = self.relations.get(&id) else { return reasons.refuse(Refusal::RelationUnknown) };
        let parties = [self.insured(relation.donor), &self.receiving(self.insured(relation.beneficiary))];
        parties.iter().for_each(|party| reasons.check_insured(party));
        self.check_not_suspended(&mut reasons, relation.donor);
        reasons.add_if(self.overflows(id, amount), Refusal::AmountOverflow);
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        reasons.add_if(relation.direct.is_some(), Refusal::RelationKindDiffers);
        let is_closed = !self.are_open_between(parties[0].area, parties[1].area);
        reasons.add_if(is_closed && self.rule_level < level::IMPORT_WITHOUT_OPENING, Refusal::AreaClosed);
        reasons.add_if(self.is_expired(relation), Refusal::QuotaExpired);
        reasons.add_if(relation.imported.is_some(), Refusal::QuotaImported);
        Ok(reasons)
    }

    pub(super) fn import_quota(&mut self, id: RelationId, amount: u64) -> RuleResult {
        let mut reasons = self.check_import(id, amount)?;
        let donor = self.relations[&id].donor;
        reasons.add_if(self.is_externally_held(donor), Refusal::AccountOutside);
        reasons.add_if(amount > self.usable(donor, None), Refusal::BalanceExceeded);
        reasons.check()?;
        Ok(vec![self.freeze_imported(id, amount)])
    }

    /// Turns available money into quota of the first wallet.
    pub(super) fn freeze_imported(&mut self, id: RelationId, amount: u64) -> Event {
        let donor = self.relations[&id].donor;
        let until = self.relations[&id].used + self.held(id) + amount;
        let relation = self.relation_mut(id);
        relation.imported = Some(amount);
        relation.historic_until = until;
        self.move_money(amount, Pocket::Available(donor), Pocket::Quota(id));
        let raised = self.relations[&id].raised;
        self.raise(id, Expiry::Keep);
        if self.rule_level >= level::IMPORT_WITHOUT_OPENING {
            self.relation_mut(id).raised = raised;
        }
        let unused = fen(self.unused(id));
        let available = fen(self.available(donor));
        Event::QuotaImported { relation: id, amount: fen(amount), unused, available }
    }

    pub(super) fn accept_offer(&mut self, id: OfferId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(offer) = self.offers.get(&id).copied() else { return reasons.refuse(Refusal::OfferUnknown) };
        let relation = &self.relations[&offer.relation];
        let donor_record = self.insured(relation.donor);
        let beneficiary_record = self.insured(relation.beneficiary);
        reasons.check_may_act(donor_record);
        reasons.check_may_give(donor_record, &self.policy());
        reasons.check_may_act(&self.receiving(beneficiary_record));
        reasons.add_if(self.overflows(offer.relation, offer.amount.get()), Refusal::AmountOverflow);
        reasons.add_if(!self.is_active(relation), Refusal::RelationNotActive);
        reasons.add_if(!self.is_offer_open(&offer), Refusal::OfferNotOpen);
        reasons
            .add_if(!self.are_open_between(donor_record.area, beneficiary_record.area), Refusal::AreaClosed);
        let expired = match offer.expiry {
            Expiry::Keep => self.is_expired(relation),
            Expiry::Never => false,
            Expiry::At(at) => at <= self.now,
        };
        reasons.add_if(expired, Refusal::QuotaExpired);
        let sooner = expires_sooner(relation, offer.expiry);
        reasons.add_if(self.policy().quotas_are_final && sooner, Refusal::QuotaFinal);
        reasons.check()?;
        let relation = offer.relation;
        self.move_all(Pocket::Offer(id), Pocket::Quota(relation));
        self.offers.get_mut(&id).expect("known").state = OfferState::Accepted;
        let expires = self.raise(relation, offer.expiry);
        let unused = fen(self.unused(relation));
        Ok(vec![Event::OfferAccepted { offer: id, relation, amount: offer.amount, unused, expires }])
    }

    pub(super) fn decline_offer(&mut self, id: OfferId) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(offer) = self.offers.get(&id).copied() else { return reasons.refuse(Refusal::OfferUnknown) };
        reasons.add_if(!self.is_offer_open(&offer), Refusal::OfferNotOpen);
        reasons.check()?;
        let relation = offer.relation;
        let amount = self.end_offer(id, OfferState::Declined);
        Ok(vec![Event::OfferDeclined { offer: id, relation, amount: fen(amount) }])
    }

    fn end_offer(&mut self, id: OfferId, state: OfferState) -> u64 {
        let donor = self.relations[&self.offers[&id].relation].donor;
        self.offers.get_mut(&id).expect("known").state = state;
        self.move_all(Pocket::Offer(id), Pocket::Available(donor))
    }

    /// Releases expired quotas, in a tick.
    pub(super) fn sweep_quotas(&mut self) -> Vec<Event> {
        let mut expired: Vec<(Stamp, RelationId)> = vec![];
        for (id, relation) in &self.relations {
            if let (super::RelationPhase::Active, Some(at), false) =
                (relation.phase, relation.expires, relation.swept)
                && at <= self.now
            {
                expired.push((at, *id));
            }
        }
        expired.sort();
        expired.into_iter().map(|(_, relation)| self.expire(relation)).collect()
    }

    pub(super) fn expire(&mut self, relation: RelationId) -> Event {
        let donor = self.relations[&relation].donor;
        let returned = fen(self.move_unused_quota(relation, Pocket::Available(donor)));
        self.relation_mut(relation).swept = true;
        Event::QuotaExpired { relation, returned }
    }

    /// Returns expired offers, in a tick.
    pub(super) fn sweep_offers(&mut self) -> Vec<Event> {
        let open = self.offers.iter().filter(|(_, offer)| offer.state == OfferState::Open);
        let expired = open.filter(|(_, offer)| offer.returns <= self.now);
        let mut expired: Vec<(Stamp, OfferId)> = expired.map(|(id, offer)| (offer.returns, *id)).collect();
        expired.sort();
        let mut events = vec![];
        for (_, offer) in expired {
            let relation = self.offers[&offer].relation;
            let amount = fen(self.end_offer(offer, OfferState::Returned));
            events.push(Event::OfferReturned { offer, relation, amount });
        }
        events
    }
}
