//! Money for a personal share is held.

use super::{RuleResult, TransactionType, done, invoice, pay};
use crate::command::{Caller, Spend};
use crate::decision::Event;
use crate::id::HoldId;
use crate::level;
use crate::state::{HoldRecord, HoldState, Spent, State};
use serde::{Deserialize, Serialize};

/// Holds the money that a settlement would take. It is paid when the hold is confirmed, and returns
/// when the hold is voided or times out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthoriseSpend(pub Spend);

impl TransactionType for AuthoriseSpend {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Institution(self.0.institution)
    }

    fn level(&self) -> u16 {
        self.0.invoice.as_ref().map_or(level::GENESIS, |invoice| invoice.level())
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let spend = &self.0;
        let bill = pay::check_spend(state, spend)?;
        let plan = pay::plan(state, &bill)?;

        // From here on the authorisation must succeed.
        let id = HoldId(state.position);
        let at = state.now;
        let expires = state.now.plus_ms(state.policy.hold_ms);
        let (legs, held) = pay::hold_legs(state, &plan.parts);
        let own = plan.own;
        let cash = plan.cash;
        let own_skipped = plan.own_skipped;
        let beneficiary = &mut state.persons[bill.beneficiary];
        beneficiary.holds += 1;
        if !own.is_zero() {
            beneficiary.account_mut().hold(own);
        }

        let record = HoldRecord {
            beneficiary: bill.beneficiary,
            institution: spend.institution,
            med_type: spend.med_type,
            area: bill.area,
            usage: bill.usage,
            at,
            expires,
            amount: bill.amount,
            own,
            legs,
            cash,
            own_first: plan.own_first,
            state: HoldState::Held,
            invoice: spend.invoice.clone(),
            skipped: pay::skipped_for_record(state, &plan.skipped),
            own_skipped,
        };

        let hold = state.holds.add(id, record);
        if let Some(invoice) = &spend.invoice {
            invoice::claim(state, spend.institution, invoice, Spent::Held(hold));
        }
        state.holds_by_expiry.add((expires, hold));
        done(Event::SpendAuthorised {
            hold: id,
            own,
            legs: held,
            cash,
            skipped: plan.skipped,
            expires,
            own_skipped,
        })
    }
}
