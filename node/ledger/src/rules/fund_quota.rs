//! A province funds a quota without an application.

use super::set_quota::{Raise, why_closed_now};
use super::{
    RuleResult, TransactionType, booking, ensure, ensure_no_refusal, import_quota, is_agency,
    keeps_donor_account,
};
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Refusal};
use crate::id::{ApplicationId, Reference, RelationId};
use crate::level;
use crate::money::Fen;
use crate::state::{RelationNo, State};
use serde::{Deserialize, Serialize};

/// The agency that keeps the donor's account has frozen an amount in its own book, at its counter or in its
/// own app. The ledger credits and freezes it in one entry. The conditions are those of
/// [`SetQuota`](super::SetQuota), except balance and floor, which are the province's to check (rule
/// `outside-funding`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FundQuota {
    /// The relation.
    pub relation: RelationId,
    /// The amount to add.
    pub amount: Fen,
    /// The name of the freeze in the province's book. It is used once in an area.
    pub reference: Reference,
    /// The change to the quota's expiry. Ignored for `imported` quota.
    pub expiry: Expiry,
    /// True for quota of the first wallet. Then the conditions are those of
    /// [`ImportQuota`](super::ImportQuota).
    pub imported: bool,
}

impl TransactionType for FundQuota {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_donor_account(state, caller, self.relation)
    }

    fn level(&self) -> u16 {
        level::EXTERNAL_ACCOUNTS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &FundQuota { relation, amount, reference, expiry, imported } = self;
        ensure(imported || !matches!(expiry, Expiry::At(at) if at <= state.now), Refusal::EffectiveInPast)?;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let relation = state.require_relation(relation)?;
        let raise = Raise { relation, amount, expiry };
        let not_fundable =
            booking::why_not_fundable(state, state.relations[relation].donor, amount, reference);
        if imported {
            ensure_no_refusal(&[not_fundable, import_quota::check(state, relation, amount).err()])?;
        } else {
            ensure_no_refusal(&[not_fundable, raise.check(state).err(), why_closed_now(state)])?;
        }

        // From here on the funding must succeed.
        let funded = fund(state, None, relation, amount, reference);
        let frozen = if imported {
            import_quota::freeze(state, caller, relation, amount)
        } else {
            raise.freeze(state, caller)
        };
        Ok([funded, frozen].into_iter().collect())
    }
}

/// Credits the money for a quota. The calling rule then freezes it.
pub(super) fn fund(
    state: &mut State,
    application: Option<ApplicationId>,
    relation: RelationNo,
    amount: Fen,
    reference: Reference,
) -> Event {
    let donor = state.relations[relation].donor;
    booking::fund(state, donor, amount, reference);
    let area = state.account_area(donor);
    let donor = state.current_id(donor);
    Event::QuotaFunded {
        application,
        relation: state.relations.key(relation),
        donor,
        area,
        amount,
        reference,
    }
}
