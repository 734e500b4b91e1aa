//! Transfers of an insurance to another province.

use super::obligations::Side;
use super::records::{CaseRecord, PortabilityRecord};
use super::{Insured, Model, Pocket, Reasons, RecordedAreas, RuleResult, fen, level};
use ledger::command::{Insurance, InsuranceStatus};
use ledger::decision::{CaseStep, ReleaseCause};
use ledger::stamp::Day;
use ledger::state::CaseState;
use ledger::{Area, CaseId, Event, Person, Position, Refusal, Stamp};

/// The first moment after a day.
fn end_of_day(day: Day) -> Stamp {
    Day(day.0 + 1).start()
}

impl Model {
    fn moves_only_account(&self, case: CaseId) -> bool {
        self.rule_level >= level::ACCOUNT_TRANSFER_KEEPS_AID && self.cases[&case].kept_status.is_some()
    }

    /// A person as a patient or a beneficiary, for whom neither the transfer nor the stop of an account alone
    /// counts.
    pub(super) fn receiving(&self, insured: &Insured) -> Insured {
        let mut insured = self.with_stop(insured);
        insured.transfer.take_if(|case| self.moves_only_account(*case));
        insured.life.account_stop = None;
        insured
    }

    pub(super) fn apply_transfer(&mut self, at: Position, person: Person, to: Area) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&to), Refusal::AreaUnknown);
        let Some(insured) = &self.at_offices(person) else { return reasons.refuse(Refusal::PersonUnknown) };
        let from = insured.account.unwrap_or(insured.area);
        let follows_owner = self.rule_level >= level::LEFT_ACCOUNTS && insured.area == to && from != to;
        reasons.add_if(self.has_open_hold(person), Refusal::HoldOpen);
        reasons.add_if(insured.status == InsuranceStatus::Frozen, Refusal::AccountFrozen);
        if follows_owner {
            reasons.check_insured(&Insured { status: InsuranceStatus::Normal, ..insured.clone() });
            reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        } else {
            reasons.check_insured(insured);
            reasons.add_if(insured.status == InsuranceStatus::Normal, Refusal::NotStopped);
            reasons.add_if(insured.status == InsuranceStatus::Arrears, Refusal::InArrears);
            reasons.add_if(insured.retired, Refusal::RetireeStays);
            reasons.add_if(insured.area == to, Refusal::SameArea);
            reasons.add_if(insured.area.province() == to.province(), Refusal::SameProvince);
            let account = insured.account.filter(|_| insured.insurance == Insurance::Employee);
            reasons.add_if(account != Some(insured.area), Refusal::AccountMissing);
        }
        reasons.add_if(
            self.rule_level >= level::SUSPENSION_BLOCKS_MONEY && insured.is_suspended(),
            Refusal::PersonSuspended,
        );
        reasons.check()?;
        let case = CaseId(at);
        let record = CaseRecord {
            person,
            from,
            to,
            state: CaseState::Applied,
            applied: self.now,
            accepted: None,
            source_due: None,
            due: None,
            ended: None,
            overdue: [false; 2],
            waiting: vec![],
            kept_status: follows_owner.then_some(insured.status),
        };
        let mut events = self.sweep_holds_of(person);
        self.cases.insert(case, record);
        events.extend(match self.moves_only_account(case) {
            true => self.release_given(person, ReleaseCause::Transfer),
            false => self.release_all(person, ReleaseCause::Transfer),
        });
        self.insured_mut(person).transfer = Some(case);
        events.push(Event::TransferApplied { case, person, from, to });
        Ok(events)
    }

    /// The transfer, if it is in one of these states.
    fn case_in_state(
        &self,
        reasons: &mut Reasons,
        case_in_state: CaseId,
        states: &[CaseState],
    ) -> Result<CaseRecord, Refusal> {
        let Some(record) = self.cases.get(&case_in_state) else {
            return reasons.refuse(Refusal::CaseUnknown);
        };
        reasons.add_if(!states.contains(&record.state), Refusal::CaseNotInState);
        Ok(record.clone())
    }

    fn change_case(&mut self, case: CaseId, change: impl FnOnce(&mut CaseRecord)) {
        change(self.cases.get_mut(&case).expect("known"));
    }

    pub(super) fn accept_transfer(&mut self, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case_in_state(&mut reasons, case, &[CaseState::Applied])?;
        reasons.check()?;
        let now = self.now;
        let policy = self.policy();
        let source_due = self.working_day(now.day(), policy.source_days);
        let due = self.working_day(now.day(), policy.transfer_days);
        self.change_case(case, |record| {
            record.state = CaseState::Accepted;
            record.accepted = Some(now);
            record.source_due = Some(source_due);
            record.due = Some(due);
        });
        Ok(vec![Event::TransferAccepted { case, source_due, due }])
    }

    pub(super) fn send_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        let record = self.case_in_state(&mut reasons, case, &[CaseState::Accepted])?;
        reasons.add_if(self.insured(record.person).releasing.is_some(), Refusal::ReleaseUnderWay);
        reasons.add_if(
            self.rule_level >= level::SUSPENSION_BLOCKS_MONEY && self.insured(record.person).is_suspended(),
            Refusal::PersonSuspended,
        );
        reasons.add_if(self.must_stay(record.person), Refusal::MoneyRetained);
        reasons.add_if(self.has_not_chosen(record.to.province()), Refusal::KeepingNotChosen);
        reasons.check()?;
        let mut events = self.return_to_province(at, record.person);
        let amount = self.move_all(Pocket::Available(record.person), Pocket::Transit(case));
        self.change_case(case, |record| record.state = CaseState::Sent);
        events.push(Event::TransferSent { case, amount: fen(amount) });
        Ok(events)
    }

    pub(super) fn receive_transfer(&mut self, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        let CaseRecord { person, to, .. } = self.case_in_state(&mut reasons, case, &[CaseState::Sent])?;
        reasons.check()?;
        let amount = self.move_all(Pocket::Transit(case), Pocket::Available(person));
        self.change_case(case, |record| record.state = CaseState::Received);
        let insured = self.insured_mut(person);
        insured.area = to;
        insured.account = Some(to);
        insured.recorded_areas = RecordedAreas { insurance: to, account: Some(to) };
        Ok(vec![Event::TransferReceived { case, amount: fen(amount) }])
    }

    pub(super) fn complete_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case_in_state(&mut reasons, case, &[CaseState::Received])?;
        reasons.check()?;
        Ok(vec![self.end_completed(at, case)])
    }

    pub(super) fn abandon_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case_in_state(&mut reasons, case, &[CaseState::Applied, CaseState::Accepted])?;
        reasons.check()?;
        Ok(vec![self.end_abandoned(at, case)])
    }

    pub(super) fn fail_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case_in_state(&mut reasons, case, &[CaseState::Sent])?;
        reasons.check()?;
        Ok(vec![self.end_failed(at, case)])
    }

    /// Ends a transfer because the person died.
    pub(super) fn end_transfer_on_death(&mut self, at: Position, case: CaseId) -> Event {
        match self.cases[&case].state {
            CaseState::Sent => self.end_failed(at, case),
            CaseState::Received => self.end_completed(at, case),
            _ => self.end_abandoned(at, case),
        }
    }

    fn end_completed(&mut self, at: Position, case: CaseId) -> Event {
        let person = self.cases[&case].person;
        let to = self.cases[&case].to;
        self.end_case(at, case, CaseState::Completed, to);
        let begins_insurance = self.cases[&case].kept_status.is_none();
        let insured = self.insured_mut(person);
        if begins_insurance {
            insured.status = InsuranceStatus::Normal;
        }
        insured.failed_transfer = None;
        Event::TransferCompleted { case }
    }

    fn end_abandoned(&mut self, at: Position, case: CaseId) -> Event {
        let from = self.cases[&case].from;
        self.end_case(at, case, CaseState::Abandoned, from);
        Event::TransferAbandoned { case }
    }

    fn end_failed(&mut self, at: Position, case: CaseId) -> Event {
        let person = self.cases[&case].person;
        let from = self.cases[&case].from;
        let returned = self.move_all(Pocket::Transit(case), Pocket::Available(person));
        self.end_case(at, case, CaseState::Failed, from);
        if !self.moves_only_account(case) {
            self.insured_mut(person).failed_transfer = Some(case);
        }
        Event::TransferFailed { case, returned: fen(returned) }
    }

    /// Ends a transfer. The area that keeps the account now is owed the lines that have waited for this.
    fn end_case(&mut self, at: Position, case: CaseId, state: CaseState, keeper: Area) {
        let now = self.now;
        let record = self.cases[&case].clone();
        let mut lines = record.waiting.clone();
        lines.retain(|(payer, ..)| *payer != keeper);
        for (payer, usage, amount) in &lines {
            self.post_obligation(Side::Charged, *payer, keeper, *usage, amount.get());
        }
        if !lines.is_empty() {
            self.portability.insert(at, PortabilityRecord { case, at: now, to: keeper, lines });
        }
        self.change_case(case, |record| {
            record.state = state;
            record.ended = Some(now);
            record.waiting.clear();
        });
        self.insured_mut(record.person).transfer = None;
    }

    /// The steps that are expected, with the moments from which on they are overdue.
    pub fn step_deadlines(&self, case: CaseId) -> Vec<(Stamp, CaseStep)> {
        let record = &self.cases[&case];
        let mut steps = vec![];
        let running = [CaseState::Accepted, CaseState::Sent, CaseState::Received].contains(&record.state);
        let [send_reported, completion_reported] = record.overdue;
        if let Some(day) = record.source_due
            && record.state == CaseState::Accepted
            && !send_reported
        {
            steps.push((end_of_day(day), CaseStep::Send));
        }
        if let Some(day) = record.due
            && running
            && !completion_reported
        {
            steps.push((end_of_day(day), CaseStep::Complete));
        }
        steps
    }

    /// Reports overdue steps, in a tick.
    pub(super) fn sweep_transfers(&mut self) -> Vec<Event> {
        let mut late = vec![];
        for case in self.cases.keys() {
            for (at, step) in self.step_deadlines(*case) {
                if at <= self.now {
                    late.push((at, *case, step));
                }
            }
        }
        late.sort();
        let mut events = vec![];
        for (_, case, step) in late {
            let step_index = if step == CaseStep::Send { 0 } else { 1 };
            self.change_case(case, |record| record.overdue[step_index] = true);
            events.push(Event::TransferOverdue { case, step });
        }
        events
    }
}
