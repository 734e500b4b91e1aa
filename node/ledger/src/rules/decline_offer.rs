//! An offer of a quota is declined or withdrawn.

use super::release::is_party;
use super::{RuleResult, TransactionType, done, ensure, is_agency, offer};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::OfferId;
use crate::state::{OfferState, State};
use serde::{Deserialize, Serialize};

/// The beneficiary declines an offer, or the donor withdraws it.
///
/// Deprecated: only the policy of the pilot of 2024 has offers. Under later policies,
/// [`SetQuota`](super::SetQuota) gives the quota at once. This transaction type keeps working.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclineOffer {
    /// The offer.
    pub offer: OfferId,
}

impl TransactionType for DeclineOffer {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        offer::acts_for_party(state, self.offer, caller, is_party)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let offer = state.offers.find(self.offer).ok_or(Refusal::OfferUnknown)?;
        ensure(state.offers[offer].is_open(state.now), Refusal::OfferNotOpen)?;

        // From here on the decline must succeed.
        let amount = offer::return_to_donor(state, offer, OfferState::Declined);
        let relation = state.relations.key(state.offers[offer].relation);
        done(Event::OfferDeclined { offer: self.offer, relation, amount })
    }
}
