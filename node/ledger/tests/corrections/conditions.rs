//! The conditions of the page, and the refusals that each one explains.

use ledger::Refusal::*;
use ledger::{Call, Refusal};

/// The label of the condition that a refused step has not met. No condition explains any other refusal.
pub fn of(call: &Call, refusal: Refusal) -> Option<&'static str> {
    let gives = matches!(
        call,
        Call::SetQuota(_)
            | Call::FundQuota(_)
            | Call::ImportQuota(_)
            | Call::AcceptOffer(_)
            | Call::SetDirectLimits(_)
    );
    let binds = matches!(call, Call::ImportRelation(_) | Call::ProposeRelation(_));
    let is_of_status =
        matches!(refusal, InsuranceStopped | InArrears | AccountFrozen | WalletInactive | PersonSuspended);
    Some(match (call, refusal) {
        _ if binds && is_of_status => "may-bind",
        (_, KinshipOutOfScope | DirectNotAllowed | DonorsFull) if binds => "may-bind",
        _ if gives && is_of_status => "may-give",
        (_, AreaClosed | RaisesExhausted | RaiseTooLarge | ClosedHours | BelowFloor | OfferPending)
            if gives =>
        {
            "may-give"
        }
        (Call::MoveWithinProvince(_), SameArea) => "other-pool",
        (_, AccountElsewhere) => "keeps-account",
        (_, MoneyRetained) => "not-retained",
        (Call::ReplaceId(_), BothIdsInUse | PersonDeceased) => "may-join",
        (_, HoldOpen) => "no-hold",
        (_, PersonSuspended | InstitutionSuspended) => "not-suspended",
        (Call::WithdrawRecovery(_), ReversalImpossible) => "still-there",
        (Call::MergeArea(_), AreaMerged | EffectiveInPast | AreaClosed | QuotaClosed | PremiumNotOffered) => {
            "merger-ahead"
        }
        (Call::FundPrepayment(_), FundExceeded) => "within-size",
        (Call::RecallPrepayment(_), CorrectionTooLarge) => "not-owed",
        (Call::RecallClearing(_), CorrectionTooLarge) => "still-paid",
        (Call::PayClearing(_), LineUnconfirmed) => "line-confirmed",
        _ => return None,
    })
}
