//! An offer of a quota is accepted.

use super::quota::{RaisedQuota, expires_no_earlier, raise};
use super::{RuleResult, TransactionType, done, ensure, ensure_no_refusal, is_agency, offer};
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Refusal};
use crate::id::OfferId;
use crate::state::{OfferRecord, OfferState, State};
use serde::{Deserialize, Serialize};

/// The beneficiary accepts an offer, which becomes quota. All conditions are checked again, except the
/// donor's daily limits and hours.
///
/// Deprecated: only the policy of the pilot of 2024 has offers. Under later policies,
/// [`SetQuota`](super::SetQuota) gives the quota at once. This transaction type keeps working.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptOffer {
    /// The offer.
    pub offer: OfferId,
}

impl TransactionType for AcceptOffer {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        offer::acts_for_party(state, self.offer, caller, |record, person| record.beneficiary == person)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let offer = state.offers.find(self.offer).ok_or(Refusal::OfferUnknown)?;
        let record = &state.offers[offer];
        let OfferRecord { relation, amount, expiry, .. } = *record;
        let quota = &state.relations[relation];
        let donor = &state.persons[quota.donor];
        let beneficiary = &state.persons[quota.beneficiary];
        let overflow = quota.why_cannot_add(amount);
        ensure_no_refusal(&[
            donor.why_cannot_act(),
            donor.why_cannot_give(&state.policy),
            state.as_beneficiary(beneficiary).why_cannot_act(),
            overflow,
        ])?;
        ensure(quota.is_usable(donor, beneficiary), Refusal::RelationNotActive)?;
        ensure(record.is_open(state.now), Refusal::OfferNotOpen)?;
        ensure(state.is_open_between(donor.area, beneficiary.area), Refusal::AreaClosed)?;
        let is_expired = match expiry {
            Expiry::Keep => quota.is_expired(state.now),
            Expiry::Never => false,
            Expiry::At(at) => at <= state.now,
        };
        ensure(!is_expired, Refusal::QuotaExpired)?;
        let is_not_shortened = expires_no_earlier(quota.expires, expiry);
        ensure(!state.policy.quotas_are_final || is_not_shortened, Refusal::QuotaFinal)?;

        // From here on the acceptance must succeed.
        offer::close(state, offer, OfferState::Accepted);
        let RaisedQuota { unused, expires } = raise(state, relation, amount, expiry, caller);
        let relation = state.relations.key(relation);
        done(Event::OfferAccepted { offer: self.offer, relation, amount, unused, expires })
    }
}
