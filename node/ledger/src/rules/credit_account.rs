//! Money is credited to a personal account (个人账户).

use super::{RuleResult, Verb, booking, done, ensure, ensure_none, is_agency, kept_by, transfer};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Person, Reference};
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{PersonNo, State};
use serde::{Deserialize, Serialize};

/// Credits contributions or interest, whatever the status of the insurance. The money goes to the
/// account. If a transfer is under way, it is added to the balance that moves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreditAccount {
    /// The account's owner.
    pub person: Person,
    /// The amount.
    pub amount: Fen,
    /// The month of the contribution. The journal keeps it, but no rule uses it yet.
    pub period: Month,
}

impl Verb for CreditAccount {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        kept_by(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        done(credit(state, self.person, self.amount, None)?.1)
    }
}

/// Checks a credit and carries it out. An account that is kept outside gets money by funding only (rule 5g.2).
pub(super) fn credit(
    state: &mut State,
    id: Person,
    amount: Fen,
    reference: Option<Reference>,
) -> RuleResult<(PersonNo, Event)> {
    ensure(!amount.is_zero(), Refusal::AmountZero)?;
    let person = state.person(id)?;
    let account = state.persons[person].account.as_ref().ok_or(Refusal::AccountMissing)?;
    ensure_none(&[reference.and_then(|reference| booking::used(state, person, reference))])?;
    ensure(!state.is_outside(person), Refusal::AccountOutside)?;
    let credited = account.credited.checked_add(amount).ok_or(Refusal::AmountOverflow)?;
    let under_way = transfer::under_way(state, person);

    // From here on the credit must succeed.
    let account = state.persons[person].account();
    account.credited = credited;
    if under_way.is_none() {
        account.restore(amount);
    }
    let available = account.available;
    if let Some(case) = under_way {
        transfer::add(state, case, amount, None);
    }
    Ok((person, Event::AccountCredited { person: id, amount, available }))
}
