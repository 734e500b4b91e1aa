//! Transfers of an insurance to another province.

use super::books::Side;
use super::records::{CaseRecord, PortabilityRecord};
use super::{Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{Insurance, InsuranceStatus};
use ledger::decision::{CaseStep, ReleaseCause};
use ledger::stamp::Day;
use ledger::state::CaseState;
use ledger::{Area, CaseId, Event, Person, Position, Refusal, Stamp};

/// The first moment after a day.
fn behind(day: Day) -> Stamp {
    Day(day.0 + 1).start()
}

impl Model {
    pub(super) fn apply_transfer(&mut self, at: Position, person: Person, to: Area) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(!self.areas.contains_key(&to), Refusal::AreaUnknown);
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.insured(human);
        reasons.when(self.is_held(person), Refusal::HoldOpen);
        reasons.when(human.status == InsuranceStatus::Normal, Refusal::NotStopped);
        reasons.when(human.status == InsuranceStatus::Arrears, Refusal::InArrears);
        reasons.when(human.status == InsuranceStatus::Frozen, Refusal::AccountFrozen);
        reasons.when(human.retired, Refusal::RetireeStays);
        reasons.when(human.area == to, Refusal::SameArea);
        reasons.when(human.area.province() == to.province(), Refusal::SameProvince);
        let account = human.account.filter(|_| human.insurance == Insurance::Employee);
        reasons.when(account.is_none(), Refusal::AccountMissing);
        reasons.when(self.rule_level >= 5 && human.suspended.is_some(), Refusal::PersonSuspended);
        reasons.end()?;
        let case = CaseId(at);
        let from = human.area;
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
        };
        let mut events = self.sweep_holds_of(person);
        events.extend(self.release_all(person, ReleaseCause::Transfer));
        self.cases.insert(case, record);
        self.human_mut(person).transfer = Some(case);
        events.push(Event::TransferApplied { case, person, from, to });
        Ok(events)
    }

    /// The transfer, if it is in one of these states.
    fn case(&self, reasons: &mut Reasons, case: CaseId, states: &[CaseState]) -> Result<CaseRecord, Refusal> {
        let Some(record) = self.cases.get(&case) else { return reasons.stop(Refusal::CaseUnknown) };
        reasons.when(!states.contains(&record.state), Refusal::CaseNotInState);
        Ok(record.clone())
    }

    fn change_case(&mut self, case: CaseId, change: impl FnOnce(&mut CaseRecord)) {
        change(self.cases.get_mut(&case).expect("known"));
    }

    pub(super) fn accept_transfer(&mut self, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case(&mut reasons, case, &[CaseState::Applied])?;
        reasons.end()?;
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
        let record = self.case(&mut reasons, case, &[CaseState::Accepted])?;
        reasons.when(self.human(record.person).releasing.is_some(), Refusal::ReleaseUnderWay);
        reasons.when(
            self.rule_level >= 5 && self.human(record.person).suspended.is_some(),
            Refusal::PersonSuspended,
        );
        reasons.end()?;
        let mut events = self.leave_behind(at, record.person);
        let amount = self.pour(Pocket::Available(record.person), Pocket::Transit(case));
        self.change_case(case, |record| record.state = CaseState::Sent);
        events.push(Event::TransferSent { case, amount: fen(amount) });
        Ok(events)
    }

    pub(super) fn receive_transfer(&mut self, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        let CaseRecord { person, to, .. } = self.case(&mut reasons, case, &[CaseState::Sent])?;
        reasons.end()?;
        let amount = self.pour(Pocket::Transit(case), Pocket::Available(person));
        self.change_case(case, |record| record.state = CaseState::Received);
        let human = self.human_mut(person);
        human.area = to;
        human.account = Some(to);
        human.filed = (to, Some(to));
        Ok(vec![Event::TransferReceived { case, amount: fen(amount) }])
    }

    pub(super) fn complete_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case(&mut reasons, case, &[CaseState::Received])?;
        reasons.end()?;
        Ok(vec![self.complete(at, case)])
    }

    pub(super) fn abandon_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case(&mut reasons, case, &[CaseState::Applied, CaseState::Accepted])?;
        reasons.end()?;
        Ok(vec![self.abandon(at, case)])
    }

    pub(super) fn fail_transfer(&mut self, at: Position, case: CaseId) -> RuleResult {
        let mut reasons = Reasons::new();
        self.case(&mut reasons, case, &[CaseState::Sent])?;
        reasons.end()?;
        Ok(vec![self.fail(at, case)])
    }

    /// Ends a transfer because the person died.
    pub(super) fn cut_short(&mut self, at: Position, case: CaseId) -> Event {
        match self.cases[&case].state {
            CaseState::Sent => self.fail(at, case),
            CaseState::Received => self.complete(at, case),
            _ => self.abandon(at, case),
        }
    }

    fn complete(&mut self, at: Position, case: CaseId) -> Event {
        let person = self.cases[&case].person;
        let to = self.cases[&case].to;
        self.end_case(at, case, CaseState::Completed, to);
        let human = self.human_mut(person);
        human.status = InsuranceStatus::Normal;
        human.failed = None;
        Event::TransferCompleted { case }
    }

    fn abandon(&mut self, at: Position, case: CaseId) -> Event {
        let from = self.cases[&case].from;
        self.end_case(at, case, CaseState::Abandoned, from);
        Event::TransferAbandoned { case }
    }

    fn fail(&mut self, at: Position, case: CaseId) -> Event {
        let person = self.cases[&case].person;
        let from = self.cases[&case].from;
        let returned = self.pour(Pocket::Transit(case), Pocket::Available(person));
        self.end_case(at, case, CaseState::Failed, from);
        self.human_mut(person).failed = Some(case);
        Event::TransferFailed { case, returned: fen(returned) }
    }

    /// Ends a transfer. The area that keeps the account now is owed the lines that have waited
    /// for this.
    fn end_case(&mut self, at: Position, case: CaseId, state: CaseState, keeper: Area) {
        let now = self.now;
        let record = self.cases[&case].clone();
        let mut lines = record.waiting.clone();
        lines.retain(|(payer, ..)| *payer != keeper);
        for (payer, usage, amount) in &lines {
            self.book(Side::Charged, *payer, keeper, *usage, amount.get());
        }
        if !lines.is_empty() {
            self.portability.insert(at, PortabilityRecord { case, at: now, to: keeper, lines });
        }
        self.change_case(case, |record| {
            record.state = state;
            record.ended = Some(now);
            record.waiting.clear();
        });
        self.human_mut(record.person).transfer = None;
    }

    /// The steps that are expected, with the moments from which on they are overdue.
    pub fn awaited(&self, case: CaseId) -> Vec<(Stamp, CaseStep)> {
        let record = &self.cases[&case];
        let mut steps = vec![];
        let running = [CaseState::Accepted, CaseState::Sent, CaseState::Received].contains(&record.state);
        if let (CaseState::Accepted, [false, _], Some(day)) =
            (record.state, record.overdue, record.source_due)
        {
            steps.push((behind(day), CaseStep::Send));
        }
        if let (true, [_, false], Some(day)) = (running, record.overdue, record.due) {
            steps.push((behind(day), CaseStep::Complete));
        }
        steps
    }

    /// Reports overdue steps, in a tick.
    pub(super) fn sweep_cases(&mut self) -> Vec<Event> {
        let mut late = vec![];
        for case in self.cases.keys() {
            for (at, step) in self.awaited(*case) {
                if at <= self.now {
                    late.push((at, *case, step));
                }
            }
        }
        late.sort();
        let mut events = vec![];
        for (_, case, step) in late {
            let place = if step == CaseStep::Send { 0 } else { 1 };
            self.change_case(case, |record| record.overdue[place] = true);
            events.push(Event::TransferOverdue { case, step });
        }
        events
    }
}
