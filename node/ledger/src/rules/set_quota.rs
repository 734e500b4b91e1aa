//! The donor sets or raises a quota (共济额度).

use super::quota::{RaisedQuota, expires_no_earlier, raise};
use super::{
    RuleResult, TransactionType, acts_for_party, application, done, ensure, ensure_no_refusal, is_agency,
    offer,
};
use crate::command::{Caller, Expiry, Policy};
use crate::decision::{Event, Refusal};
use crate::id::RelationId;
use crate::level;
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{PersonRecord, RelationNo, State};
use serde::{Deserialize, Serialize};

/// The donor freezes more money for a relation. It becomes quota at once, or an offer if the policy requires
/// that. If the parties live in different provinces, both areas must be open (rule `quota-open-areas`).
/// Otherwise the relation may exist, but gets no money. For an externally held account, this creates an
/// application instead (rule `outside-application`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetQuota {
    /// The relation.
    pub relation: RelationId,
    /// The amount to add.
    pub amount: Fen,
    /// The change to the quota's expiry.
    pub expiry: Expiry,
}

impl TransactionType for SetQuota {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for_party(state, self.relation, caller, |record, person| record.donor == person)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &SetQuota { relation: id, amount, expiry } = self;
        if let Expiry::At(at) = expiry {
            ensure(at > state.now, Refusal::EffectiveInPast)?;
        }
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let relation = state.require_relation(id)?;
        let raise = Raise { relation, amount, expiry };
        ensure_no_refusal(&[raise.check(state).err(), why_closed_now(state)])?;

        let donor = state.relations[relation].donor;
        if state.is_externally_held(donor) {
            application::ensure_capacity(state, relation)?;
            return Ok(application::create(state, caller, relation, amount, expiry));
        }
        let record = &state.persons[donor];
        let balance_after =
            record.spendable_balance(state.now).checked_sub(amount).ok_or(Refusal::BalanceExceeded)?;
        ensure(balance_after >= state.area_terms(record.paying_area()).floor, Refusal::BelowFloor)?;

        // From here on the raise must succeed.
        done(raise.freeze(state, caller))
    }
}

/// Money that a donor adds to a quota, from the account or by the province's funding.
pub(super) struct Raise {
    pub relation: RelationNo,
    pub amount: Fen,
    pub expiry: Expiry,
}

impl Raise {
    /// Checks all conditions, except the opening hours and the balance.
    pub(super) fn check(&self, state: &State) -> RuleResult<()> {
        let &Raise { relation, amount, expiry } = self;
        let record = &state.relations[relation];
        let donor = &state.persons[record.donor];
        let beneficiary = &state.persons[record.beneficiary];
        let policy = &state.policy;
        let wallet = (!beneficiary.wallet_active).then_some(Refusal::WalletInactive);
        let overflow = record.why_cannot_add(amount);
        ensure_no_refusal(&[
            donor.why_cannot_act(),
            donor.why_cannot_give(policy),
            state.as_beneficiary(beneficiary).why_not_insured(),
            wallet,
            overflow,
        ])?;
        ensure(record.is_usable(donor, beneficiary), Refusal::RelationNotActive)?;
        ensure(record.direct.is_none(), Refusal::RelationKindDiffers)?;
        ensure(state.is_open_between(donor.area, beneficiary.area), Refusal::AreaClosed)?;

        let terms = state.province_terms(donor.area.province());
        let raises = donor.quota_raises_on(state.now.day());
        let max_raises_per_day = max_raises_per_day(state, donor);
        ensure(max_raises_per_day == 0 || raises < max_raises_per_day, Refusal::RaisesExhausted)?;
        let amount_max = terms.raise_max.unwrap_or(policy.raise_max);
        ensure(amount_max.is_zero() || amount <= amount_max, Refusal::RaiseTooLarge)?;
        if policy.offers {
            offer::ensure_capacity(state, relation)?;
        }
        ensure(expiry != Expiry::Keep || !record.is_expired(state.now), Refusal::QuotaExpired)?;
        ensure(!policy.quotas_are_final || expires_no_earlier(record.expires, expiry), Refusal::QuotaFinal)
    }

    /// Freezes available money. It becomes quota, or an offer if the policy requires that.
    pub(super) fn freeze(&self, state: &mut State, caller: &Caller) -> Event {
        let &Raise { relation, amount, expiry } = self;
        let donor = state.relations[relation].donor;
        let today = state.now.day();
        let record = &state.persons[donor];
        let is_limited = max_raises_per_day(state, record) > 0 || !record.life().raises.is_empty();
        let keeps_history = is_limited && state.rule_level() >= level::LIMIT_USAGE_HISTORY;
        let first_open_month = if keeps_history { Some(state.ledger_mut().clearing) } else { None };
        state.persons[donor].count_raise(today, first_open_month);

        let account = state.persons[donor].account_mut();
        account.freeze(amount);
        let available = account.available;

        if state.policy.offers {
            return offer::create(state, relation, amount, expiry);
        }
        let RaisedQuota { unused, expires } = raise(state, relation, amount, expiry, caller);
        Event::QuotaSet { relation: state.relations.key(relation), amount, unused, available, expires }
    }
}

/// The number of times that a donor may set or raise quotas on one day, or 0 for no limit.
fn max_raises_per_day(state: &State, donor: &PersonRecord) -> u16 {
    state.province_terms(donor.area.province()).raises_per_day.unwrap_or(state.policy.raises_per_day)
}

/// The refusal if quotas cannot be set now.
pub(super) fn why_closed_now(state: &State) -> Option<Refusal> {
    is_in_closed_hours(&state.policy, state.now).then_some(Refusal::ClosedHours)
}

/// True if quotas cannot be set at this time of the day. These hours may include midnight.
fn is_in_closed_hours(policy: &Policy, now: Stamp) -> bool {
    let from = policy.closed_from_minute;
    let until = policy.closed_until_minute;
    let minute = now.minute();
    if from <= until { (from..until).contains(&minute) } else { minute >= from || minute < until }
}

/// The first moment from this one on at which quotas can be set.
pub(super) fn next_open_time(policy: &Policy, at: Stamp) -> Stamp {
    if is_in_closed_hours(policy, at) { at.next_at_minute(policy.closed_until_minute) } else { at }
}
