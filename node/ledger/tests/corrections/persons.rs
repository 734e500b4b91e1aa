//! Brings a person's insurance, transfer and wallet back to what they would be without a mistake.

use super::copy::{Attempt, Blocked, LedgerCopy, file};
use ledger::command::{CreditKind, InsuranceStatus, Termination};
use ledger::rules::{
    AbandonTransfer, AcceptTransfer, ActivateWallet, ApplyTransfer, BookCredit, CompleteTransfer, DateDeath,
    DeactivateWallet, EnrolPerson, FailTransfer, ReceiveTransfer, RegisterDeath, RevokeDeath, SendTransfer,
    SetInsuranceStatus, SetRetired, TerminateInsurance,
};
use ledger::state::{CaseState, PersonNo, PersonRecord};
use ledger::{Area, Caller, CaseId, Event, Fen, Person, State};

fn number(state: &State, person: Person) -> PersonNo {
    state.find_person(person).expect("an enrolled person")
}

pub fn record(state: &State, person: Person) -> &PersonRecord {
    &state.persons[number(state, person)]
}

fn home(state: &State, person: Person) -> Area {
    state.offices(number(state, person)).insurance
}

/// The agency that insures a person.
pub fn insurer(state: &State, person: Person) -> Caller {
    Caller::Agency(home(state, person))
}

/// The agency that keeps a person's account.
pub fn keeper(state: &State, person: Person) -> Caller {
    Caller::Agency(state.offices(number(state, person)).account)
}

pub fn is_externally_held(state: &State, person: Person) -> bool {
    state.is_area_externally_held(record(state, person).paying_area(), state.time())
}

/// Credits an amount as a correction.
pub fn credit(ledger: &mut LedgerCopy, person: Person, amount: Fen) -> Attempt {
    let reference = ledger.new_reference("GZ");
    let credit = BookCredit { person, amount, kind: CreditKind::Correction, reference, period: None };
    ledger.send(keeper(&ledger.state, person), credit).map(drop)
}

/// An open transfer.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Transfer {
    from: Area,
    to: Area,
    state: CaseState,
    /// The status that the owner keeps, if only an account that was left behind moves.
    kept_status: Option<InsuranceStatus>,
}

fn open_transfer(state: &State, person: Person) -> Option<Transfer> {
    let case = &state.cases[record(state, person).transfer?];
    Some(Transfer { from: case.from, to: case.to, state: case.state, kept_status: case.kept_status })
}

/// The correction of one person.
pub struct Correction<'a> {
    pub person: Person,
    pub wanted: &'a State,
    pub ledger: &'a mut LedgerCopy,
}

impl Correction<'_> {
    fn found(&self) -> &PersonRecord {
        record(&self.ledger.state, self.person)
    }

    fn send_as_insurer(&mut self, call: impl Into<ledger::Call>) -> Attempt {
        self.ledger.send(insurer(&self.ledger.state, self.person), call).map(drop)
    }

    pub fn restore_insurance(&mut self) -> Attempt {
        let person = self.person;
        let wanted = record(self.wanted, person);
        let death = wanted.life().death;
        if death.is_none() && self.found().status == InsuranceStatus::Deceased {
            let province = home(&self.ledger.state, person).province();
            self.ledger.send(Caller::Province(province), RevokeDeath { person, file: file() })?;
        }
        if let Some(death) = death {
            if self.found().status != InsuranceStatus::Deceased {
                self.send_as_insurer(RegisterDeath { person })?;
            }
            if self.found().life().death != Some(death) {
                self.send_as_insurer(DateDeath { person, day: death.day, file: file() })?;
            }
            return Ok(());
        }
        self.restore_transfer()?;
        if wanted.transfer.is_none() {
            self.restore_enrolment()?;
        }
        Ok(())
    }

    pub fn restore_wallet(&mut self) -> Attempt {
        let person = self.person;
        match (record(self.wanted, person).wallet_active, self.found().wallet_active) {
            (true, false) => self.send_as_insurer(ActivateWallet { person }),
            (false, true) => self.send_as_insurer(DeactivateWallet { person }),
            (true, true) | (false, false) => Ok(()),
        }
    }

    fn restore_enrolment(&mut self) -> Attempt {
        let person = self.person;
        let wanted = record(self.wanted, person);
        let area = home(self.wanted, person);
        let is_terminated = self.found().status == InsuranceStatus::Terminated;
        let is_elsewhere = home(&self.ledger.state, person) != area;
        if is_elsewhere && !is_terminated {
            self.send_as_insurer(TerminateInsurance { person, reason: Termination::Other })?;
        }
        let is_wrongly_terminated = is_terminated && wanted.status != InsuranceStatus::Terminated;
        if is_elsewhere || is_wrongly_terminated || self.found().insurance != wanted.insurance {
            let enrolment =
                EnrolPerson { person, insurance: wanted.insurance, area, retired: wanted.retired };
            self.ledger.send(Caller::Agency(area), enrolment)?;
        }
        if self.found().retired != wanted.retired {
            self.send_as_insurer(SetRetired { person, retired: wanted.retired })?;
        }
        match wanted.life().termination {
            Some(_) if self.found().status == InsuranceStatus::Terminated => Ok(()),
            Some(reason) => self.send_as_insurer(TerminateInsurance { person, reason }),
            None => self.set_status(wanted.status),
        }
    }

    /// Sets a status. The status normal comes first if a failed transfer must not allow a payout.
    fn set_status(&mut self, status: InsuranceStatus) -> Attempt {
        let person = self.person;
        if self.found().status == InsuranceStatus::Terminated {
            return Ok(());
        }
        if self.found().failed_transfer.is_some() && record(self.wanted, person).failed_transfer.is_none() {
            if self.found().status == InsuranceStatus::Normal {
                self.send_as_insurer(SetInsuranceStatus { person, status: InsuranceStatus::Stopped })?;
            }
            self.send_as_insurer(SetInsuranceStatus { person, status: InsuranceStatus::Normal })?;
        }
        if self.found().status != status {
            self.send_as_insurer(SetInsuranceStatus { person, status })?;
        }
        Ok(())
    }

    /// No step of a transfer can be taken back. So the transfer ends, and one that is wanted begins again.
    fn restore_transfer(&mut self) -> Attempt {
        let wanted = open_transfer(self.wanted, self.person);
        let found = open_transfer(&self.ledger.state, self.person);
        if wanted == found {
            return Ok(());
        }
        if let Some(Transfer { from, to, state, .. }) = found {
            let case = self.case();
            match state {
                CaseState::Received => self.ledger.send(Caller::Agency(to), CompleteTransfer { case })?,
                CaseState::Sent => self.ledger.send(Caller::Agency(from), FailTransfer { case })?,
                _ => self.ledger.send(Caller::Agency(from), AbandonTransfer { case })?,
            };
        }
        let Some(wanted) = wanted else { return Ok(()) };
        if keeper(&self.ledger.state, self.person) != Caller::Agency(wanted.from) {
            if wanted.kept_status.is_some() {
                return Err(Blocked::Unless("with-insurance"));
            }
            self.transfer(Transfer {
                from: wanted.to,
                to: wanted.from,
                state: CaseState::Completed,
                ..wanted
            })?;
        }
        self.transfer(wanted)
    }

    fn case(&self) -> CaseId {
        self.ledger.state.cases.key(self.found().transfer.expect("an open transfer"))
    }

    /// Takes the steps of a transfer up to its state. If the ledger keeps the account that arrives, money
    /// that has stayed in a province's book is credited again.
    fn transfer(&mut self, Transfer { from, to, state, kept_status }: Transfer) -> Attempt {
        let old = Caller::Agency(from);
        let new = Caller::Agency(to);
        self.set_status(kept_status.unwrap_or(InsuranceStatus::Stopped))?;
        self.ledger.send(old, ApplyTransfer { person: self.person, to })?;
        let case = self.case();
        let steps: [(CaseState, Caller, ledger::Call); 4] = [
            (CaseState::Applied, new, AcceptTransfer { case }.into()),
            (CaseState::Accepted, old, SendTransfer { case }.into()),
            (CaseState::Sent, new, ReceiveTransfer { case }.into()),
            (CaseState::Received, new, CompleteTransfer { case }.into()),
        ];
        let mut left = None;
        for (_, caller, call) in steps.into_iter().take_while(|(reached, ..)| *reached != state) {
            if let Some(Event::AccountDebited { amount, .. }) = self.ledger.send(caller, call)?.first() {
                left = Some(*amount);
            }
        }
        match left {
            Some(amount) if !is_externally_held(&self.ledger.state, self.person) => {
                credit(self.ledger, self.person, amount)
            }
            Some(_) | None => Ok(()),
        }
    }
}
