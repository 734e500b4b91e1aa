//! Lets every id lead to the person to whom it would lead without a mistake.

use super::copy::{Attempt, Blocked, LedgerCopy, file};
use super::facts::{ids, persons};
use super::persons::record;
use ledger::command::InsuranceStatus;
use ledger::rules::{FreeId, ReplaceId, UndoJoin};
use ledger::state::PersonNo;
use ledger::{Caller, Event, Person, State};

/// Corrects the ids, as the sender of the mistake that has these events.
pub fn correct(caller: Caller, events: &[Event], wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    for event in events {
        match *event {
            Event::IdReplaced { person, joined: true, .. } => {
                ledger.send(caller, UndoJoin { person, file: file() })?;
            }
            Event::JoinUndone { person, other, .. } => {
                if standing(&ledger.state, other) > standing(&ledger.state, person) {
                    return Err(Blocked::Unless("may-join"));
                }
                ledger.send(caller, ReplaceId { person, new_id: other, file: file() })?;
            }
            _ => {}
        }
    }
    persons(wanted).try_for_each(|person| restore(caller, person, wanted, ledger))
}

/// How far an insurance is in force. A join keeps the one with the higher number (rule `correction-join`).
fn standing(state: &State, person: Person) -> u8 {
    match record(state, person).status {
        InsuranceStatus::Terminated | InsuranceStatus::Deceased => 0,
        InsuranceStatus::Stopped => 1,
        InsuranceStatus::Normal | InsuranceStatus::Arrears | InsuranceStatus::Frozen => 2,
    }
}

fn restore(caller: Caller, person: PersonNo, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let right_ids = ids(wanted, person);
    let right_id = wanted.current_id(person);
    for &new_id in right_ids.difference(&ids(&ledger.state, person)) {
        let person = ledger.state.current_id(person);
        ledger.send(caller, ReplaceId { person, new_id, file: file() })?;
    }
    for &id in ids(&ledger.state, person).difference(&right_ids) {
        let new_id = (id == ledger.state.current_id(person)).then_some(right_id);
        ledger.send(caller, FreeId { id, new_id, file: file() })?;
    }
    if ledger.state.current_id(person) != right_id {
        ledger.send(caller, ReplaceId { person: right_id, new_id: right_id, file: file() })?;
    }
    Ok(())
}
