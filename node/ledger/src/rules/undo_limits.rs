//! Reasons not to undo a refund although its money is still there: the refund is too old, or a revision has
//! superseded it.
//!
//! `undo_refund` checks them from `level::QUOTA_BOUNDS_UNDOING` on.

use super::pay::{self, Charge};
use crate::command::Caller;
use crate::limits::MAX_RETENTION_MS;
use crate::money::{Fen, Sum};
use crate::state::{Destination, RefundNo, RefundPart, RelationNo, State};

/// True if the refund is less than a week old, or if each of its parts could be paid anew (rule
/// `reversal-after-a-week`).
pub(super) fn is_recent_or_payable_anew(state: &State, caller: &Caller, number: RefundNo) -> bool {
    let refund = &state.refunds[number];
    if (refund.at..refund.at.plus_ms(MAX_RETENTION_MS)).contains(&state.now) {
        return true;
    }

    let record = &state.payments[refund.payment];
    let Ok(beneficiary) = pay::require_spender(state, state.current_id(record.beneficiary)) else {
        return false;
    };
    if let Caller::Institution(institution) = *caller
        && state
            .institutions
            .get(institution)
            .is_none_or(|payee| !payee.wallet_open || payee.suspended.is_some())
    {
        return false;
    }
    let bill = |amount: Fen, only_relation: Option<RelationNo>| Charge {
        beneficiary,
        payee: record.payee,
        area: state.effective_area(record.area),
        usage: record.usage,
        amount,
        use_own_account: only_relation.is_none(),
        only_relation,
        all_or_nothing: true,
        quota_first: false,
        invoice: None,
        replaces: None,
    };
    let is_payable = |part: &RefundPart| {
        let relation = record.legs[usize::from(part.place)].relation;
        (matches!(part.to, Destination::Quota(_)) || state.relations[relation].direct.is_some())
            && pay::plan(state, &bill(part.amount, Some(relation))).is_ok()
    };
    refund.legs.iter().all(is_payable)
        && refund
            .own
            .is_none_or(|part| pay::own_account(state, &bill(part.amount, None)).spendable >= part.amount)
}

/// True unless undoing the refund would override a revision of its bill (rule `bill-revision`). On a revised
/// bill, only a recovery or an unanswered cancellation can be undone, and only up to the amount of the latest
/// revision.
pub(super) fn revision_allows_undo(state: &State, caller: &Caller, number: RefundNo) -> bool {
    let refund = &state.refunds[number];
    let Some((issuer, bill)) = state.bill_of(refund.payment) else { return true };
    let Some(revision) = state.revisions.get((issuer, bill)) else { return true };
    let standing = state.bill_aid(issuer, bill);
    let more = if refund.recovery.is_some() { Fen::ZERO } else { refund.aid() };
    (!matches!(caller, Caller::Institution(_)) || state.payments[refund.payment].awaits_platform())
        && standing.last == Some(refund.payment)
        && refund.own.is_none()
        && Sum::from(standing.net).plus(standing.deducted).plus(more) <= Sum::from(revision.amount)
}
