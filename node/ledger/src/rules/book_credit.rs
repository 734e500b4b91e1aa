//! Money is credited to a personal account under a reference.

use super::credit_account::credit;
use super::{RuleResult, TransactionType, booking, is_agency, keeps_account_of};
use crate::command::{Caller, CreditKind};
use crate::decision::Event;
use crate::id::{Person, Reference};
use crate::level;
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{Booked, State};
use serde::{Deserialize, Serialize};

/// Credits money to a personal account, once for each reference, whatever the status of the insurance (rule
/// `account-reference`). If a transfer is under way, the money is added to the balance in transit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BookCredit {
    /// The account's owner.
    pub person: Person,
    /// The amount.
    pub amount: Fen,
    /// The kind of the credit.
    pub kind: CreditKind,
    /// The agency's name for the entry. It is used once in an area.
    pub reference: Reference,
    /// The month for which the money is credited. Only the journal keeps it.
    pub period: Option<Month>,
}

impl TransactionType for BookCredit {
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
        let &BookCredit { person: id, amount, kind, reference, .. } = self;
        let (person, credited) = credit(state, id, amount, Some(reference))?;
        booking::store(state, person, Booked::Credit(kind), amount, Some(reference));
        let area = state.account_area(person);
        Ok([credited, Event::CreditBooked { person: id, area, kind, reference }].into_iter().collect())
    }
}
