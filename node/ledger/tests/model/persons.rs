//! Persons and their accounts: credits, wallets, payouts, moves and suspensions.

use super::{Model, Pocket, Reasons, RuleResult, fen, level};
use ledger::command::{Insurance, InsuranceStatus, PayoutReason, Termination};
use ledger::state::CaseState;
use ledger::{Area, CaseId, Event, FileNumber, Institution, Person, Reference, Refusal};

impl Model {
    /// The person's transfer, if its balance was sent and not received.
    pub(super) fn transfer_in_transit(&self, person: Person) -> Option<CaseId> {
        self.insured(person).transfer.filter(|case| self.cases[case].state == CaseState::Sent)
    }

    /// The pocket for money that a person receives.
    pub(super) fn credit_pocket(&self, person: Person) -> Pocket {
        self.transfer_in_transit(person).map_or(Pocket::Available(person), Pocket::Transit)
    }

    pub(super) fn credit(&mut self, person: Person, amount: u64, name: Option<Reference>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(amount == 0, Refusal::AmountZero);
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.account.is_none(), Refusal::AccountMissing);
        reasons.add_if(
            name.is_some_and(|name| self.booking_with_reference(person, name).is_some()),
            Refusal::ReferenceUsed,
        );
        reasons.add_if(self.is_externally_held(person), Refusal::AccountOutside);
        let is_open = insured.account.is_some_and(|area| self.has_not_chosen(area.province()));
        reasons.add_if(is_open, Refusal::KeepingNotChosen);
        reasons.add_if(amount > self.pocket(Pocket::Income(person)), Refusal::AmountOverflow);
        reasons.check()?;
        self.move_money(amount, Pocket::Income(person), self.credit_pocket(person));
        let available = fen(self.available(person));
        Ok(vec![Event::AccountCredited { person, amount: fen(amount), available }])
    }

    pub(super) fn activate_wallet(&mut self, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.add_if(insured.wallet_active, Refusal::WalletActive);
        reasons.check()?;
        self.insured_mut(person).wallet_active = true;
        self.insured_mut(person).wallet_closed = false;
        Ok(vec![Event::WalletActivated { person }])
    }

    pub(super) fn deactivate_wallet(&mut self, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.add_if(!insured.wallet_active, Refusal::WalletInactive);
        reasons.check()?;
        self.insured_mut(person).wallet_active = false;
        self.insured_mut(person).wallet_closed = true;
        Ok(vec![Event::WalletDeactivated { person }])
    }

    pub(super) fn payout(
        &mut self,
        person: Person,
        reason: PayoutReason,
        requested: Option<u64>,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(requested == Some(0), Refusal::AmountZero);
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.transfer.is_some(), Refusal::CaseOpen);
        let frozen = insured.status == InsuranceStatus::Frozen && reason != PayoutReason::Estate;
        reasons.add_if(frozen, Refusal::AccountFrozen);
        if insured.account.is_none() {
            return reasons.refuse(Refusal::AccountMissing);
        }
        reasons.add_if(self.is_externally_held(person), Refusal::AccountOutside);
        let dead = insured.status == InsuranceStatus::Deceased;
        let fits = match reason {
            PayoutReason::Estate => dead,
            PayoutReason::Emigration => {
                insured.status == InsuranceStatus::Terminated
                    && insured.life.termination.is_none_or(|reason| reason == Termination::Emigration)
            }
            PayoutReason::Resettled => {
                let stays = [InsuranceStatus::Normal, InsuranceStatus::Stopped].contains(&insured.status);
                insured.retired && stays && insured.insurance == Insurance::Employee
            }
            PayoutReason::TransferImpossible => insured.failed_transfer.is_some() && !dead,
        };
        reasons.add_if(!fits, Refusal::PayoutNotAllowed);
        reasons.add_if(
            self.rule_level >= level::SUSPENSION_BLOCKS_MONEY && insured.is_suspended(),
            Refusal::PersonSuspended,
        );
        let available = self.removable(person);
        let amount = requested.unwrap_or(available);
        reasons.add_if(available == 0 || amount > available, Refusal::PayoutExceedsBalance);
        reasons.add_if(reason == PayoutReason::Estate && amount != available, Refusal::PayoutExceedsBalance);
        reasons.check()?;
        self.move_money(amount, Pocket::Available(person), Pocket::PaidOut(person));
        Ok(vec![Event::PaidOut { person, reason, amount: fen(amount) }])
    }

    pub(super) fn move_within_province(
        &mut self,
        caller: &ledger::Caller,
        person: Person,
        to: Area,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&to), Refusal::AreaUnknown);
        let Some(insured) = &self.at_offices(person) else { return reasons.refuse(Refusal::PersonUnknown) };
        let from = insured.area;
        let is_reported =
            insured.insurance == ledger::command::Insurance::Resident && !self.insures(caller, person);
        let takes_account = insured.account == Some(from) && !is_reported;
        reasons.check_insured(insured);
        reasons.add_if(self.has_open_hold(person), Refusal::HoldOpen);
        reasons.add_if(from == to, Refusal::SameArea);
        reasons.add_if(from.province() != to.province(), Refusal::OtherProvince);
        reasons.check()?;
        let mut events = self.sweep_holds_of(person);
        events.extend(self.return_delayed(|_, donor| donor == person));
        let insured = self.insured_mut(person);
        insured.area = to;
        insured.recorded_areas.insurance = to;
        if takes_account {
            insured.account = Some(to);
            insured.recorded_areas.account = Some(to);
        }
        self.confirm_enrolment(person);
        events.push(Event::PersonMoved { person, from, to });
        Ok(events)
    }

    /// True if an institution is suspended, and gets no money under the rules in force.
    pub(super) fn is_barred_from_payment(&self, institution: Institution) -> bool {
        self.rule_level >= level::SUSPENSION_BLOCKS_MONEY
            && self.institutions.get(&institution).is_some_and(|institution| institution.suspended.is_some())
    }

    /// True if the rules in force have this form of a case number. Only plain ones are older than level 4.
    pub fn accepts_file_number(&self, file: FileNumber) -> bool {
        self.rule_level >= level::OFFICIAL_FILE_NUMBERS || !file.as_str().ends_with('号')
    }
}
