//! Posts debts between pooling areas, by month and use. Also keeps the sum that each province would owe if
//! the month closed now.
//!
//! Transactions use this module through `pay`, `refunding`, `undo_refund` and `transfer`.

use crate::id::{Area, Province};
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::{ObligationRecord, State, Use};

/// Whether a posting raises a debt or lowers it.
#[derive(Clone, Copy)]
enum PostingDirection {
    Charge,
    Refund,
}

/// Posts a payment: the payer's area owes the payee's area in this month. Nothing is posted within one area.
pub(super) fn charge(state: &mut State, payer: Area, payee: Area, usage: Use, amount: Fen) {
    post(state, payer, payee, usage, amount, PostingDirection::Charge);
}

/// Posts a refund. It counts in the month of the refund, not in that of the payment (rule `refund-month`).
pub(super) fn refund(state: &mut State, payer: Area, payee: Area, usage: Use, amount: Fen) {
    post(state, payer, payee, usage, amount, PostingDirection::Refund);
}

fn post(state: &mut State, payer: Area, payee: Area, usage: Use, amount: Fen, posting: PostingDirection) {
    // Old payments name areas that may have been merged since (rule `area-merger`).
    let payer = state.effective_area(payer);
    let payee = state.effective_area(payee);
    if payer == payee || amount.is_zero() {
        return;
    }

    let month = state.month;
    let key = (month, payer, payee);
    let debts = state.obligations.find_and_index(key).unwrap_or_else(|| {
        state.obligations_by_pair.add(key);
        state.obligations.add(key, Default::default())
    });
    let record = &mut state.obligations[debts][usage.index()];
    let sum = match posting {
        PostingDirection::Charge => &mut record.charged,
        PostingDirection::Refund => &mut record.refunded,
    };
    *sum = sum.plus(amount);

    // Only debts between provinces use a prepayment fund.
    if payer.province() == payee.province() {
        return;
    }
    let change = i128::from(amount.get());
    let after = net_over_uses(&state.obligations[debts]);
    let before = match posting {
        PostingDirection::Charge => after - change,
        PostingDirection::Refund => after + change,
    };
    update_fund_usage(state, payer.province(), before, after);
    update_fund_usage(state, payee.province(), -before, -after);
}

/// The net debt of the payer's area to the payee's area in the month, over all uses. If it is
/// negative, the payee's area owes the payer's.
pub(super) fn net(state: &State, month: Month, payer: Area, payee: Area) -> i128 {
    state.obligations.get((month, payer, payee)).map_or(0, |uses| net_over_uses(uses))
}

fn net_over_uses(uses: &[ObligationRecord]) -> i128 {
    uses.iter().map(ObligationRecord::net).sum()
}

/// Updates the sum that the province would owe others if the month closed now. `before` and `after`
/// are net debts of one of its areas to an area of another province. Negative ones count as zero.
fn update_fund_usage(state: &mut State, province: Province, before: i128, after: i128) {
    let before = positive_or_zero(before);
    let after = positive_or_zero(after);
    if before == after {
        return;
    }
    let key = (state.month, province);
    let owed = state.usages.get_or_default(key);
    *owed = owed.plus_sum(after).saturating_sub(before);
    if *owed == Sum::ZERO {
        state.usages.remove(key);
    }
}

/// The amount, or zero if it is negative.
pub(super) fn positive_or_zero(net: i128) -> Sum {
    Sum::new(u128::try_from(net).unwrap_or(0))
}
