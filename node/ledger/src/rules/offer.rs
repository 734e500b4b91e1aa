//! Offers: quotas that wait for the beneficiary, if the policy requires it (rules `pilot-offer`,
//! `pilot-offer-return` and `pilot-offer-limits`). The money is frozen in the donor's account from the
//! beginning.
//!
//! Offers are deprecated. Only the policy of the pilot of 2024 has them.
//!
//! This file defines no transaction type. `SetQuota` creates an offer. `AcceptOffer` and `DeclineOffer`
//! answer it. Its money returns in a `Tick`, or when `release` ends its relation.

use super::{RuleResult, ensure};
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Refusal};
use crate::id::OfferId;
use crate::limits::{MAX_OFFERS, MAX_OFFERS_OF_DONOR};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{OfferNo, OfferRecord, OfferState, PersonNo, RecordNo, RelationNo, RelationRecord, State};

/// True if the caller is, or acts for, a party to the offer's relation whom `is_entitled` accepts.
pub(super) fn acts_for_party(
    state: &State,
    offer: OfferId,
    caller: &Caller,
    is_entitled: impl Fn(&RelationRecord, PersonNo) -> bool,
) -> bool {
    match state.offers.get(offer) {
        Some(offer) => super::acts_for_party(state, state.relations.key(offer.relation), caller, is_entitled),
        None => state.is_in_future(offer.0),
    }
}

/// Refuses another offer if too many are open. Expired offers do not count against the limit of the relation.
/// They do count against that of the donor until a tick returns them.
pub(super) fn ensure_capacity(state: &State, relation: RelationNo) -> RuleResult<()> {
    let RelationRecord { donor, offers, .. } = &state.relations[relation];
    if state.policy.one_offer_at_a_time {
        let unexpired =
            (*donor, state.now.plus_ms(1), RecordNo::MIN)..=(*donor, Stamp(u64::MAX), RecordNo::MAX);
        ensure(state.offers_by_donor.range(unexpired).next().is_none(), Refusal::OfferPending)?;
    }
    let waiting = offers.iter().filter(|offer| state.offers[**offer].is_open(state.now)).count();
    let open_of_donor = state.persons[*donor].account.map_or(0, |account| account.offers);
    ensure(waiting < MAX_OFFERS && open_of_donor < MAX_OFFERS_OF_DONOR, Refusal::OffersFull)
}

/// Creates an offer of money that is already frozen. It is open until the policy's next time of return.
pub(super) fn create(state: &mut State, relation: RelationNo, amount: Fen, expiry: Expiry) -> Event {
    let made = state.now;
    let returns = state.now.next_at_minute(state.policy.offer_return_minute);
    let id = OfferId(state.position);
    let record = OfferRecord { relation, amount, expiry, made, returns, state: OfferState::Open };
    let offer = state.offers.add(id, record);
    let quota = &mut state.relations[relation];
    quota.offers.push(offer);
    let donor = quota.donor;
    let account = state.persons[donor].account_mut();
    account.offers =
        account.offers.checked_add(1).expect("`ensure_capacity` has checked the number of offers");
    let available = account.available;
    state.offers_by_return.add((returns, offer));
    state.offers_by_donor.add((donor, returns, offer));
    Event::OfferMade { offer: id, relation: state.relations.key(relation), amount, returns, available }
}

/// Ends an open offer that was not accepted. Its money returns to the donor. Returns the amount.
pub(super) fn return_to_donor(state: &mut State, offer: OfferNo, final_state: OfferState) -> Fen {
    let donor = close(state, offer, final_state);
    let amount = state.offers[offer].amount;
    state.persons[donor].account_mut().unfreeze(amount);
    amount
}

/// Removes an open offer from every list. Its money stays frozen. Returns the donor.
pub(super) fn close(state: &mut State, offer: OfferNo, final_state: OfferState) -> PersonNo {
    let record = &mut state.offers[offer];
    record.state = final_state;
    let OfferRecord { relation, returns, .. } = *record;
    let quota = &mut state.relations[relation];
    quota.offers.retain(|open| *open != offer);
    let donor = quota.donor;
    let account = state.persons[donor].account_mut();
    account.offers = account.offers.checked_sub(1).expect("the account counts every open offer");
    state.offers_by_return.remove((returns, offer));
    state.offers_by_donor.remove((donor, returns, offer));
    donor
}
