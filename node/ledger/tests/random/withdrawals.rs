//! Random withdrawals of recoveries, and the payments that other calls prefer around them.

use super::RequestPlan;
use super::world::{area, file};
use crate::model::{Model, level};
use ledger::rules::WithdrawRecovery;
use ledger::{Call, Caller, PaymentId, Position, RefundId};

fn choose<T>(items: impl Iterator<Item = T>, pick: u8) -> Option<T> {
    let items: Vec<T> = items.take(6).collect();
    let index = usize::from(pick) % items.len().max(1);
    items.into_iter().nth(index)
}

/// The last payment of a bill that was recovered lately, once recoveries can be withdrawn.
pub(super) fn contested(model: &Model, pick: u8) -> Option<PaymentId> {
    let refunds = model.refunds.values().rev().filter(|_| model.rule_level >= level::WITHDRAWALS);
    let recovery = choose(refunds.filter(|refund| refund.recovery.is_some() && !refund.undone), pick)?;
    Some(model.row_of(recovery.payment))
}

/// Usually of a recovery that stands. Otherwise of one that does not, of another refund, of a payment, or of
/// nothing.
pub(super) fn withdrawal(model: &Model, plan: &RequestPlan) -> (Caller, Call) {
    let [kind_pick, subject_pick, _, _, caller_pick, file_pick, ..] = plan.picks;
    let refunds = model.refunds.iter().rev().filter(|(_, refund)| match kind_pick {
        0..200 => !refund.undone && refund.recovery.is_some_and(|recovery| recovery.withdrawn.is_none()),
        200..225 => refund.recovery.is_some(),
        225..240 => true,
        240.. => false,
    });
    let refund = choose(refunds, subject_pick).map(|(id, refund)| (id.0, refund.payment));
    let payment = choose(model.payments.keys().rev(), subject_pick).filter(|_| kind_pick < 250);
    let found = refund.or(payment.map(|id| (id.0, *id)));
    let nothing = Position { index: if subject_pick < 128 { 0 } else { u64::MAX }, offset: 0 };

    let paid = found.map_or(area(0), |(_, payment)| model.counts_as(model.payments[&payment].area));
    let by = if caller_pick < 128 { Caller::Province(paid.province()) } else { Caller::Agency(paid) };
    let recovery = RefundId(found.map_or(nothing, |(position, _)| position));
    (by, WithdrawRecovery { recovery, file: file(file_pick) }.into())
}
