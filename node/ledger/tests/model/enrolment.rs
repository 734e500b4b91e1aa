//! The beginning, the status and the end of an insurance.

use super::relations::MAX_RELEASES_PER_STEP;
use super::rights::is_agency;
use super::{Insured, LifeFacts, Model, Reasons, RecordedAreas, RuleResult, level};
use ledger::command::{Enrolment, Insurance, InsuranceStatus, Termination};
use ledger::decision::ReleaseCause;
use ledger::state::Death;
use ledger::{Area, Caller, Event, Person, Position, Refusal};

impl Model {
    /// True if there is money in the account: available, frozen or held.
    pub(super) fn has_money(&self, person: Person) -> bool {
        self.available(person) + self.reserved(person) + self.held_own(person) > 0
    }

    /// True if an account with money may stay in an area that does not insure its owner any more.
    fn may_leave_account(&self, insured: &Insured) -> bool {
        let insurer = insured.is_insured().then_some(insured.area);
        self.rule_level >= level::INSURER_TABLE
            || self.rule_level >= level::LEFT_ACCOUNTS && insured.account != insurer
    }

    pub(super) fn enrol(
        &mut self,
        at: Position,
        caller: &Caller,
        person: Person,
        insurance: Insurance,
        area: Area,
        retired: bool,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.check()?;
        let new_account = (insurance == Insurance::Employee).then_some(area);
        let enrolled = Event::PersonEnrolled { person, insurance, area };
        let Some(insured) = self.at_offices(person) else {
            let fresh = Insured {
                number: self.persons.len(),
                insurance,
                area,
                status: InsuranceStatus::Normal,
                retired,
                wallet_active: false,
                wallet_closed: false,
                suspended: None,
                transfer: None,
                failed_transfer: None,
                releasing: None,
                account: new_account,
                raises: vec![],
                donor_order: vec![],
                recorded_areas: RecordedAreas { insurance: area, account: new_account },
                life: LifeFacts::default(),
            };
            self.persons.insert(person, fresh);
            return Ok(vec![enrolled]);
        };
        let follows_table = self.rule_level >= level::INSURER_TABLE;
        let is_stranger = *caller != Caller::National && !self.insures(caller, person);
        let outranks = insured.area != area
            && !matches!(caller, Caller::Agency(_))
            && self.outranks(insurance, &insured);
        if insured.life.provisional.is_some() && !(is_stranger && outranks) {
            if follows_table && is_stranger {
                reasons.check_insured(&insured);
                return reasons.refuse(Refusal::PersonEnrolled);
            }
            return self.replace_provisional(at, caller, person, insurance, area, retired);
        }
        let moves = insured.area != area;
        let ended = insured.status == InsuranceStatus::Terminated;
        let money = insured.account.is_some() && self.has_money(person);
        reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.add_if(insured.transfer.is_some(), Refusal::CaseOpen);
        reasons.add_if(insured.releasing.is_some(), Refusal::ReleaseUnderWay);
        reasons.add_if(self.has_open_hold(person), Refusal::HoldOpen);
        let stopped = insured.status == InsuranceStatus::Stopped;
        let is_between_jobs = self.rule_level >= level::INSURANCE_ORDER
            && insured.insurance == Insurance::Employee
            && self.keeps_job_for_relations(person);
        let gives_way = match follows_table {
            true if *caller != Caller::National && self.must_move(person, Enrolment { insurance, area }) => {
                false
            }
            true if is_between_jobs && insurance == Insurance::Resident && is_agency(caller) => false,
            true => stopped || outranks || *caller == Caller::National,
            false => stopped && insured.insurance == Insurance::Employee,
        };
        let conflicts = if moves { !gives_way } else { insured.insurance == insurance };
        reasons.add_if(!ended && conflicts, Refusal::PersonEnrolled);
        // Money would be left in another area. That is allowed only if the old insurance is
        // terminated and the new one is 390.
        let elsewhere = money && insured.account != Some(area);
        let may_leave_money = insurance == Insurance::Resident && (ended || !moves);
        let stranded = elsewhere && !may_leave_money;
        // A province that keeps the account outside keeps the money, too. All of it must be free in this
        // step.
        let money_stays_in_book =
            self.is_externally_held(person) && self.open_relations(person).len() <= MAX_RELEASES_PER_STEP;
        let stays_behind = stranded && !money_stays_in_book;
        reasons.add_if(stays_behind && !self.may_leave_account(&insured), Refusal::TransferNeeded);
        reasons.add_if(stranded && !stays_behind && self.must_stay(person), Refusal::MoneyRetained);
        reasons.check()?;
        let new_account = if stays_behind { None } else { new_account };

        let turns_to_resident = insured.insurance == Insurance::Employee && insurance == Insurance::Resident;
        let turns_to_employee = insured.insurance == Insurance::Resident && insurance == Insurance::Employee;
        let mut events = self.sweep_holds_of(person);
        if moves || turns_to_resident || turns_to_employee && self.policy().change_releases {
            events.extend(self.release_all(person, ReleaseCause::InsuranceChange));
        }
        if stranded && !stays_behind {
            events.extend(self.return_to_province(at, person));
        }
        let stays_frozen =
            insured.status == InsuranceStatus::Frozen && self.rule_level >= level::FREEZE_OUTLASTS_CHANGE;
        let insured = self.insured_mut(person);
        insured.insurance = insurance;
        insured.area = area;
        insured.status = if stays_frozen { InsuranceStatus::Frozen } else { InsuranceStatus::Normal };
        insured.failed_transfer = None;
        insured.retired = retired;
        insured.account = new_account.or(insured.account);
        insured.recorded_areas.insurance = area;
        insured.recorded_areas.account = new_account.or(insured.recorded_areas.account);
        insured.life.termination = None;
        insured.life.provisional = None;
        events.push(enrolled);
        Ok(events)
    }

    /// True for a donor, and for the beneficiary of an active relation.
    fn has_relation(&self, person: Person) -> bool {
        !self.donors(person).is_empty() || self.gives(person)
    }

    fn gives(&self, person: Person) -> bool {
        self.open_relations(person).iter().any(|id| self.relations[id].donor == person)
    }

    /// True if an employee's stop or arrears still keep her relations (rule `person-between-jobs`).
    fn keeps_job_for_relations(&self, person: Person) -> bool {
        let Some((_, activation)) = self.activations.range(level::GAPS_KEEP_RELATIONS..).next() else {
            return self.gives(person);
        };
        let since = self.insured(person).life.gap_since.unwrap_or(activation.at);
        let (_, _, date) = since.day().civil();
        let day = since.month().next().next().next().start().0 + u64::from(date - 1) * ledger::stamp::DAY_MS;
        self.has_relation(person) && self.now.0 < day + (since.0 - since.day().start().0)
    }

    /// True if any area may bill a person's resident premium, because she is in her gap.
    pub(super) fn waits_as_resident(&self, person: Person) -> bool {
        let person = self.first_id(person);
        let insured = self.insured(person);
        self.rule_level >= level::BINDINGS_KEEP_RELATIONS
            && insured.insurance == Insurance::Employee
            && [InsuranceStatus::Stopped, InsuranceStatus::Arrears].contains(&insured.status)
            && self.keeps_job_for_relations(person)
    }

    /// True if the same insurance in an area would be a move (rule `move-new-job`).
    pub(super) fn would_move(&self, person: Person, area: Area) -> bool {
        self.at_offices(person).is_some_and(|insured| {
            let is_job = self.rule_level >= level::NEW_JOB_IS_A_MOVE
                && insured.insurance == Insurance::Employee
                && insured.account == Some(insured.area)
                && self.is_externally_held(person);
            let is_home =
                self.rule_level >= level::RESIDENTS_MOVE && insured.insurance == Insurance::Resident;
            (is_job || is_home)
                && insured.status == InsuranceStatus::Stopped
                && insured.area.province() == area.province()
        })
    }

    fn must_move(&self, person: Person, named: Enrolment) -> bool {
        self.would_move(person, named.area)
            && named.insurance == self.insured(person).insurance
            && self.has_relation(person)
    }

    /// True if a normal insurance of this kind comes before one that is in force.
    fn outranks(&self, insurance: Insurance, insured: &Insured) -> bool {
        let finds_work = insured.insurance == Insurance::Resident && insurance == Insurance::Employee;
        self.rule_level >= level::INSURANCE_ORDER
            && (insured.status == InsuranceStatus::Arrears
                || insured.status == InsuranceStatus::Normal && finds_work)
    }

    /// Replaces the enrolment of a binding by the word of the insuring province (rule `person-provisional`).
    fn replace_provisional(
        &mut self,
        at: Position,
        caller: &Caller,
        person: Person,
        insurance: Insurance,
        area: Area,
        retired: bool,
    ) -> RuleResult {
        let insured = self.at_offices(person).expect("known");
        let mut events = vec![];
        if (insured.insurance, insured.area) != (insurance, area) {
            let account_follows = insurance == Insurance::Employee || insured.account == Some(insured.area);
            let changes_book = insured.account.is_some_and(|kept| kept.province() != area.province());
            let stranded = account_follows
                && (changes_book || self.is_foreign_office(caller, person))
                && self.has_money(person);
            let relations = self.open_relations(person);
            let mut reasons = Reasons::new();
            reasons.check_insured(&insured);
            reasons.add_if(self.has_open_hold(person), Refusal::HoldOpen);
            let money_stays_in_book =
                self.is_externally_held(person) && relations.len() <= MAX_RELEASES_PER_STEP;
            let stays_behind = stranded && !money_stays_in_book;
            reasons.add_if(stays_behind && !self.may_leave_account(&insured), Refusal::TransferNeeded);
            reasons.add_if(stranded && !stays_behind && self.must_stay(person), Refusal::MoneyRetained);
            reasons.check()?;

            let gives = relations.iter().any(|id| self.relations[id].donor == person);
            events = self.sweep_holds_of(person);
            if insured.area.province() != area.province()
                || insurance == Insurance::Resident && gives
                || stranded
            {
                events.extend(self.release_all(person, ReleaseCause::InsuranceChange));
            }
            if stranded && !stays_behind {
                events.extend(self.return_to_province(at, person));
            }
            let insured = self.insured_mut(person);
            insured.insurance = insurance;
            insured.area = area;
            insured.failed_transfer = None;
            insured.recorded_areas.insurance = area;
            if account_follows && !stays_behind {
                insured.account = Some(area);
                insured.recorded_areas.account = Some(area);
            }
        }
        self.insured_mut(person).retired = retired;
        self.confirm_enrolment(person);
        events.push(Event::PersonEnrolled { person, insurance, area });
        Ok(events)
    }

    /// True if the request for a relation moves a known party to the insurance that it names.
    pub(super) fn is_moved_by(&self, caller: &Caller, person: Person, named: Option<Enrolment>) -> bool {
        let (Some(insured), Some(named)) = (self.at_offices(person), named) else { return false };
        self.rule_level >= level::INSURER_TABLE
            && matches!(caller, Caller::Person(_))
            && ([InsuranceStatus::Stopped, InsuranceStatus::Terminated].contains(&insured.status)
                || self.outranks(named.insurance, &insured))
            && self.office_for(person, named.area) != insured.area
            && !self.must_move(person, named)
            && !(self.rule_level >= level::BINDINGS_KEEP_RELATIONS && self.has_relation(person))
            && self.open_relations(person).len() <= MAX_RELEASES_PER_STEP
    }

    /// The reason against such a move.
    pub(super) fn why_not_moved(
        &self,
        caller: &Caller,
        person: Person,
        named: Option<Enrolment>,
    ) -> Option<Refusal> {
        let Enrolment { insurance, area } = named.filter(|_| self.is_moved_by(caller, person, named))?;
        self.clone().enrol(Position::MAX, caller, person, insurance, self.office(area), false).err()
    }

    /// Notes that the insuring province has spoken of a person.
    pub(super) fn confirm_enrolment(&mut self, person: Person) {
        self.insured_mut(person).life.provisional = None;
    }

    /// Returns the person, and the reasons for which the insurance cannot be changed.
    fn check_still_insured(&self, person: Person) -> Result<(Reasons, Insured), Refusal> {
        let mut reasons = Reasons::new();
        let Some(insured) = self.persons.get(&person).cloned() else {
            return reasons.refuse(Refusal::PersonUnknown);
        };
        reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.add_if(insured.status == InsuranceStatus::Terminated, Refusal::InsuranceTerminated);
        reasons.add_if(insured.transfer.is_some(), Refusal::CaseOpen);
        Ok((reasons, insured))
    }

    pub(super) fn set_status(&mut self, person: Person, status: InsuranceStatus) -> RuleResult {
        let (mut reasons, insured) = self.check_still_insured(person)?;
        reasons
            .add_if(insured.status == status && insured.life.provisional.is_none(), Refusal::StatusUnchanged);
        reasons.check()?;
        self.confirm_enrolment(person);
        if self.rule_level >= level::GAPS_KEEP_RELATIONS && insured.insurance == Insurance::Employee {
            use InsuranceStatus::{Arrears, Frozen, Normal, Stopped};
            self.insured_mut(person).life.gap_since = match (insured.status, status) {
                (Normal, Stopped | Arrears) => Some(self.now),
                (Frozen, Stopped | Arrears) => insured.life.gap_since.or(Some(self.now)),
                (Normal, _) | (_, Normal) => None,
                _ => insured.life.gap_since,
            };
        }
        let insured = self.insured_mut(person);
        insured.status = status;
        if status == InsuranceStatus::Normal {
            insured.failed_transfer = None;
        }
        Ok(vec![Event::InsuranceStatusSet { person, status }])
    }

    pub(super) fn set_retired(&mut self, person: Person, retired: bool) -> RuleResult {
        let (mut reasons, insured) = self.check_still_insured(person)?;
        reasons.add_if(
            insured.retired == retired && insured.life.provisional.is_none(),
            Refusal::StatusUnchanged,
        );
        reasons.check()?;
        self.confirm_enrolment(person);
        self.insured_mut(person).retired = retired;
        Ok(vec![Event::RetiredSet { person, retired }])
    }

    pub(super) fn terminate(&mut self, person: Person, reason: Termination) -> RuleResult {
        let (mut reasons, insured) = self.check_still_insured(person)?;
        let is_frozen = insured.status == InsuranceStatus::Frozen;
        reasons
            .add_if(is_frozen && self.rule_level >= level::FREEZE_BLOCKS_TERMINATION, Refusal::AccountFrozen);
        reasons.check()?;
        let mut events = self.release_all(person, ReleaseCause::Termination);
        self.insured_mut(person).status = InsuranceStatus::Terminated;
        self.insured_mut(person).life.termination =
            (self.rule_level >= level::TERMINATION_REASONS).then_some(reason);
        self.confirm_enrolment(person);
        events.push(Event::InsuranceTerminated { person });
        Ok(events)
    }

    pub(super) fn register_death(&mut self, at: Position, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.check()?;
        let mut events = vec![];
        if let Some(case) = insured.transfer {
            events.push(self.end_transfer_on_death(at, case));
        }
        events.extend(self.release_all(person, ReleaseCause::Death));
        let death = Death { day: self.now.day(), before: self.insured(person).status };
        self.insured_mut(person).life.death = (self.rule_level >= level::DEATH_DATES).then_some(death);
        self.insured_mut(person).status = InsuranceStatus::Deceased;
        self.confirm_enrolment(person);
        events.push(Event::DeathRegistered { person });
        Ok(events)
    }
}
