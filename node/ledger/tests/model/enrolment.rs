//! The beginning, the status and the end of an insurance.

use super::bonds::RELEASES;
use super::{Human, Model, Reasons, RuleResult, Story};
use ledger::command::{Insurance, InsuranceStatus, Termination};
use ledger::decision::ReleaseCause;
use ledger::state::Death;
use ledger::{Area, Event, Person, Position, Refusal};

impl Model {
    /// True if there is money in the account: available, frozen or held.
    pub(super) fn has_money(&self, person: Person) -> bool {
        self.available(person) + self.reserved(person) + self.held_own(person) > 0
    }

    pub(super) fn enrol(
        &mut self,
        at: Position,
        person: Person,
        insurance: Insurance,
        area: Area,
        retired: bool,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.end()?;
        let new_account = (insurance == Insurance::Employee).then_some(area);
        let said = Event::PersonEnrolled { person, insurance, area };
        let Some(human) = self.people.get(&person).cloned() else {
            let fresh = Human {
                number: self.people.len(),
                insurance,
                area,
                status: InsuranceStatus::Normal,
                retired,
                wallet: false,
                shut: false,
                suspended: None,
                transfer: None,
                failed: None,
                releasing: None,
                account: new_account,
                raises: vec![],
                preferred: vec![],
                filed: (area, new_account),
                story: Story::default(),
            };
            self.people.insert(person, fresh);
            return Ok(vec![said]);
        };
        let moves = human.area != area;
        let ended = human.status == InsuranceStatus::Terminated;
        let money = human.account.is_some() && self.has_money(person);
        reasons.when(human.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.when(human.transfer.is_some(), Refusal::CaseOpen);
        reasons.when(human.releasing.is_some(), Refusal::ReleaseUnderWay);
        reasons.when(self.is_held(person), Refusal::HoldOpen);
        let stopped = human.insurance == Insurance::Employee && human.status == InsuranceStatus::Stopped;
        let stands = if moves { !stopped } else { human.insurance == insurance };
        reasons.when(!ended && stands, Refusal::PersonEnrolled);
        // Money would be left in another area. That is allowed only if the old insurance is
        // terminated and the new one is 390.
        let elsewhere = money && human.account != Some(area);
        let may_leave_it = insurance == Insurance::Resident && (ended || !moves);
        let stranded = elsewhere && !may_leave_it;
        // A province that keeps the account outside keeps the money, too. All of it must be free in this step.
        let stays_in_its_book = self.is_outside(person) && self.standing(person).len() <= RELEASES;
        reasons.when(stranded && !stays_in_its_book, Refusal::TransferNeeded);
        reasons.end()?;

        let turns_to_resident = human.insurance == Insurance::Employee && insurance == Insurance::Resident;
        let turns_to_employee = human.insurance == Insurance::Resident && insurance == Insurance::Employee;
        let mut events = self.sweep_holds_of(person);
        if moves || turns_to_resident || turns_to_employee && self.policy().change_releases {
            events.extend(self.release_all(person, ReleaseCause::InsuranceChange));
        }
        if stranded {
            events.extend(self.leave_behind(at, person));
        }
        let human = self.human_mut(person);
        human.insurance = insurance;
        human.area = area;
        human.status = InsuranceStatus::Normal;
        human.failed = None;
        human.retired = retired;
        human.account = new_account.or(human.account);
        human.filed = (area, new_account.or(human.filed.1));
        human.story.termination = None;
        events.push(said);
        Ok(events)
    }

    /// The person, with all reasons against a change of the insurance.
    fn lasting(&self, person: Person) -> Result<(Reasons, Human), Refusal> {
        let mut reasons = Reasons::new();
        let Some(human) = self.people.get(&person).cloned() else {
            return reasons.stop(Refusal::PersonUnknown);
        };
        reasons.when(human.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.when(human.status == InsuranceStatus::Terminated, Refusal::InsuranceTerminated);
        reasons.when(human.transfer.is_some(), Refusal::CaseOpen);
        Ok((reasons, human))
    }

    pub(super) fn set_status(&mut self, person: Person, status: InsuranceStatus) -> RuleResult {
        let (mut reasons, human) = self.lasting(person)?;
        reasons.when(human.status == status, Refusal::StatusUnchanged);
        reasons.end()?;
        let human = self.human_mut(person);
        human.status = status;
        if status == InsuranceStatus::Normal {
            human.failed = None;
        }
        Ok(vec![Event::InsuranceStatusSet { person, status }])
    }

    pub(super) fn set_retired(&mut self, person: Person, retired: bool) -> RuleResult {
        let (mut reasons, human) = self.lasting(person)?;
        reasons.when(human.retired == retired, Refusal::StatusUnchanged);
        reasons.end()?;
        self.human_mut(person).retired = retired;
        Ok(vec![Event::RetiredSet { person, retired }])
    }

    pub(super) fn terminate(&mut self, person: Person, reason: Termination) -> RuleResult {
        let (reasons, _) = self.lasting(person)?;
        reasons.end()?;
        let mut events = self.release_all(person, ReleaseCause::Termination);
        self.human_mut(person).status = InsuranceStatus::Terminated;
        self.human_mut(person).story.termination = (self.rule_level >= 5).then_some(reason);
        events.push(Event::InsuranceTerminated { person });
        Ok(events)
    }

    pub(super) fn death(&mut self, at: Position, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.when(human.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.end()?;
        let mut events = vec![];
        if let Some(case) = human.transfer {
            events.push(self.cut_short(at, case));
        }
        events.extend(self.release_all(person, ReleaseCause::Death));
        let death = Death { day: self.now.day(), before: self.human(person).status };
        self.human_mut(person).story.death = (self.rule_level >= 5).then_some(death);
        self.human_mut(person).status = InsuranceStatus::Deceased;
        events.push(Event::DeathRegistered { person });
        Ok(events)
    }
}
