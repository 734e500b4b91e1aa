//! Money is taken out of a personal account.

use super::{
    RuleResult, TransactionType, booking, done, ensure, ensure_no_refusal, is_agency, keeps_account_of,
    why_suspended,
};
use crate::command::{Caller, DebitReason};
use crate::decision::Refusal;
use crate::id::{Person, Reference};
use crate::level;
use crate::money::Fen;
use crate::state::{PersonNo, State};
use serde::{Deserialize, Serialize};

/// Debits available money, whatever the status of the insurance. Frozen, held and retained money is never
/// taken (rule `account-debit`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DebitAccount {
    /// The account's owner.
    pub person: Person,
    /// The amount. None takes all that is available.
    pub amount: Option<Fen>,
    /// The reason.
    pub reason: DebitReason,
    /// The agency's name for the entry. It is used once in an area.
    pub reference: Reference,
}

impl TransactionType for DebitAccount {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_account_of(state, caller, self.person)
    }

    fn level(&self) -> u16 {
        level::BOOKINGS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &DebitAccount { person, amount, reason, reference } = self;
        ensure(amount.is_none_or(|amount| !amount.is_zero()), Refusal::AmountZero)?;
        let person = state.require_person(person)?;
        ensure(state.persons[person].account.is_some(), Refusal::AccountMissing)?;
        let available = state.persons[person].removable_balance(state.now);
        ensure_no_refusal(&[booking::why_reference_used(state, person, reference)])?;
        if reason == DebitReason::Returned && state.rule_level() >= level::RETURN_NEEDS_BOOK {
            ensure(province_ever_had_book(state, person), Refusal::AccountInside)?;
        }
        if reason != DebitReason::Returned || !province_ever_had_book(state, person) {
            ensure_no_refusal(&[why_suspended(state, person)])?;
        }
        let amount = amount.unwrap_or(available);
        ensure(!amount.is_zero() && amount <= available, Refusal::BalanceExceeded)?;

        // From here on the debit must succeed.
        done(booking::debit(state, person, amount, reason, Some(reference)))
    }
}

/// True if the account's province has ever changed over to its own book. Its bridge returns money there even
/// after going back to the ledger. Below `level::RETURN_NEEDS_BOOK`, a future changeover counts.
fn province_ever_had_book(state: &State, person: PersonNo) -> bool {
    let province = state.provinces.get(state.account_area(person).province());
    let counts = |from| from <= state.now || state.rule_level() < level::RETURN_NEEDS_BOOK;
    province.is_some_and(|record| {
        record.keeping.iter().flatten().any(|(from, keeping)| keeping.outside && counts(*from))
    })
}
