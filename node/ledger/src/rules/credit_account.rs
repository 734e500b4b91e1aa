//! Money is credited to a personal account (个人账户).

use super::{
    RuleResult, TransactionType, booking, done, ensure, ensure_no_refusal, is_agency, keeps_account_of,
    transfer,
};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Person, Reference};
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{PersonNo, State};
use serde::{Deserialize, Serialize};

/// Credits contributions or interest, whatever the status of the insurance. The money goes to the account. If
/// a transfer is under way, it is added to the balance in transit.
///
/// Deprecated: use [`BookCredit`](super::BookCredit), whose reference keeps a credit from being booked twice.
/// This transaction type keeps working.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreditAccount {
    /// The account's owner.
    pub person: Person,
    /// The amount.
    pub amount: Fen,
    /// The month of the contribution. The journal keeps it, but no rule uses it yet.
    pub period: Month,
}

impl TransactionType for CreditAccount {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_account_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let (_, credited) = credit(state, self.person, self.amount, None)?;
        done(credited)
    }
}

/// Checks a credit and carries it out. An externally held account gets money only by funding (rule
/// `outside-money-in`).
pub(super) fn credit(
    state: &mut State,
    id: Person,
    amount: Fen,
    reference: Option<Reference>,
) -> RuleResult<(PersonNo, Event)> {
    ensure(!amount.is_zero(), Refusal::AmountZero)?;
    let person = state.require_person(id)?;
    let account = state.persons[person].account.as_ref().ok_or(Refusal::AccountMissing)?;
    ensure_no_refusal(&[
        reference.and_then(|reference| booking::why_reference_used(state, person, reference))
    ])?;
    ensure(!state.is_externally_held(person), Refusal::AccountOutside)?;
    ensure(!state.lacks_account_keeping(account.area.province()), Refusal::KeepingNotChosen)?;
    let credited = account.credited.checked_add(amount).ok_or(Refusal::AmountOverflow)?;
    let in_transit = transfer::case_in_transit(state, person);

    // From here on the credit must succeed.
    let account = state.persons[person].account_mut();
    account.credited = credited;
    if in_transit.is_none() {
        account.restore(amount);
    }
    let available = account.available;
    if let Some(case) = in_transit {
        transfer::add_to_transit(state, case, amount, None);
    }
    Ok((person, Event::AccountCredited { person: id, amount, available }))
}
