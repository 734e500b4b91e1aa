//! The quota (共济额度): the part of a donor's account that is frozen for one relation.
//!
//! `SetQuota`, `AcceptOffer` and `ImportQuota` use this module to raise quotas, and `Tick` and `undo_refund`
//! to expire them.

use super::retention;
use crate::command::{Caller, Expiry};
use crate::decision::{Event, Events};
use crate::level;
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{GrantRecord, RelationNo, State};

/// A quota after a raise.
pub(super) struct RaisedQuota {
    pub unused: Fen,
    pub expires: Option<Stamp>,
}

/// True if the quota does not expire earlier than before.
pub(super) fn expires_no_earlier(previous_expiry: Option<Stamp>, expiry: Expiry) -> bool {
    match expiry {
        Expiry::Keep | Expiry::Never => true,
        Expiry::At(at) => previous_expiry.is_some_and(|previous_expiry| previous_expiry <= at),
    }
}

/// Turns money that is already frozen into quota, and sets the expiry.
pub(super) fn raise(
    state: &mut State,
    relation: RelationNo,
    amount: Fen,
    expiry: Expiry,
    caller: &Caller,
) -> RaisedQuota {
    let record = &mut state.relations[relation];
    let previous_expiry = record.expires;
    record.limit =
        record.limit.checked_add(amount).expect("the caller has checked that the limit does not overflow");
    record.unused =
        record.unused.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    record.raised = Some(state.now);
    record.swept = false;
    record.expires = match expiry {
        Expiry::Keep => previous_expiry,
        Expiry::Never => None,
        Expiry::At(at) => Some(at),
    };
    let donor = record.donor;
    let raised = RaisedQuota { unused: record.unused, expires: record.expires };

    if let Some(at) = previous_expiry {
        state.quotas_by_expiry.remove((at, relation));
    }
    if let Some(at) = raised.expires {
        state.quotas_by_expiry.add((at, relation));
    }

    let previous = state.persons[donor].last.grant;
    let agency = if state.rule_level() >= level::AGENCY_COUNTERS { caller.agency() } else { None };
    let grant = GrantRecord { relation, amount, at: state.now, previous, agency };
    state.persons[donor].last.grant = Some(state.grants.add(state.position, grant));
    raised
}

/// Ends an expired quota. The unused part returns to the donor, and the relation stays. Ticks call this.
pub(super) fn expire(state: &mut State, relation: RelationNo, events: &mut Events) {
    let record = &mut state.relations[relation];
    record.swept = true;
    let returned = record.release_unused();
    let donor = record.donor;
    let expires = record.expires;
    state.persons[donor].account_mut().unfreeze(returned);
    state.add_reclaimable(relation, returned);
    retention::move_retained_to_account(state, relation, returned);
    if let Some(at) = expires {
        state.quotas_by_expiry.remove((at, relation));
    }
    events.push(Event::QuotaExpired { relation: state.relations.key(relation), returned });
}
