//! Suspensions of persons, accounts and institutions.

use super::{Insured, Model, RuleResult, level};
use ledger::command::{Party, SuspensionReason};
use ledger::state::{Areas, Suspension};
use ledger::{Caller, Event, FileNumber, Person, Refusal};

impl Model {
    /// A person with a keeper's earlier suspension as the stop of the account, given these areas.
    fn with_stop_in(&self, insured: &Insured, areas: Areas) -> Insured {
        let activation = self.activations.range(level::KEEPER_STOPS_ACCOUNT..).next();
        let is_keepers = |suspension: &mut Suspension| match (activation, suspension.by) {
            (Some(_), Some(Caller::Agency(_))) => true,
            (Some((_, activation)), Some(Caller::Province(by))) if suspension.since < activation.at => {
                let is_decided =
                    self.rule_level >= level::SUSPENSIONS_KEEP_KIND && insured.life.has_moved_at_level_9;
                areas.account.province() == by && areas.insurance.province() != by && !is_decided
            }
            _ => false,
        };
        let mut insured = insured.clone();
        insured.life.account_stop = insured.suspended.take_if(is_keepers).or(insured.life.account_stop);
        insured
    }

    pub(super) fn with_stop(&self, insured: &Insured) -> Insured {
        self.with_stop_in(
            insured,
            Areas { insurance: insured.area, account: insured.account.unwrap_or(insured.area) },
        )
    }

    /// Ends the stop of an account that has left its province.
    pub(super) fn follow_stop(&mut self, person: Person, left: Areas) {
        let mut insured = self.with_stop_in(self.insured(person), left);
        if self.areas_of(person).account.province() != left.account.province() {
            insured.life.account_stop = None;
        }
        insured.life.has_moved_at_level_9 |= self.rule_level >= level::KEEPER_STOPS_ACCOUNT;
        self.persons.insert(person, insured);
    }

    pub(super) fn suspensions_of(&self, party: Party) -> Vec<Suspension> {
        match party {
            Party::Person(person) => {
                let insured = self.persons.get(&person).into_iter();
                insured.flat_map(|insured| [insured.suspended, insured.life.account_stop]).flatten().collect()
            }
            Party::Institution(code) => {
                Vec::from_iter(self.institutions.get(&code).and_then(|found| found.suspended))
            }
        }
    }

    fn only_keeps(&self, caller: &Caller, party: Party) -> bool {
        matches!(party, Party::Person(id) if self.keeps(caller, id) && !self.insures(caller, id))
    }

    pub(super) fn supervises(&self, caller: &Caller, party: Party) -> bool {
        let area = match party {
            Party::Person(person) => self.persons.get(&person).map(|insured| insured.area),
            Party::Institution(code) => self.institutions.get(&code).map(|institution| institution.area),
        };
        *caller == Caller::National
            || area.is_some_and(|area| *caller == Caller::Province(area.province()))
            || self.only_keeps(caller, party) && self.rule_level >= level::ONLY_KEEPERS_GIVE
    }

    pub(super) fn may_lift(&self, caller: &Caller, party: Party, suspension: &Suspension) -> bool {
        let Some(by) = suspension.by else { return self.supervises(caller, party) };
        [Caller::National, by].contains(caller)
            || matches!(by, Caller::Agency(area) if self.serves(caller, area))
    }

    pub(super) fn suspend(
        &mut self,
        caller: &Caller,
        party: Party,
        reason: SuspensionReason,
        file: FileNumber,
    ) -> RuleResult {
        let by = (self.rule_level >= level::SUSPENSION_BLOCKS_MONEY).then_some(*caller);
        let suspension = Suspension { reason, file, since: self.now, by };
        let fill = |slot: &mut Option<Suspension>| match slot {
            Some(_) => Err(Refusal::AlreadySuspended),
            None => Ok(*slot.insert(suspension)),
        };
        let is_stop = self.rule_level >= level::KEEPER_STOPS_ACCOUNT && self.only_keeps(caller, party);
        let mut account = None;
        match party {
            Party::Person(person) => {
                let mut insured = self.with_stop(self.persons.get(&person).ok_or(Refusal::PersonUnknown)?);
                fill(if is_stop { &mut insured.life.account_stop } else { &mut insured.suspended })?;
                account = insured.account.filter(|_| is_stop);
                self.persons.insert(person, insured);
            }
            Party::Institution(code) => {
                fill(&mut self.institutions.get_mut(&code).ok_or(Refusal::InstitutionUnknown)?.suspended)?;
            }
        }
        Ok(vec![Event::Suspended { party, account }])
    }

    pub(super) fn lift_suspension(&mut self, caller: &Caller, party: Party) -> RuleResult {
        let mut account = None;
        match party {
            Party::Person(person) => {
                let mut insured = self.with_stop(self.persons.get(&person).ok_or(Refusal::PersonUnknown)?);
                if insured.suspended.is_some_and(|suspension| self.may_lift(caller, party, &suspension)) {
                    insured.suspended = None;
                } else {
                    insured.life.account_stop.take().ok_or(Refusal::NotSuspended)?;
                    account = insured.account.or(Some(insured.area));
                }
                self.persons.insert(person, insured);
            }
            Party::Institution(code) => {
                let institution = self.institutions.get_mut(&code).ok_or(Refusal::InstitutionUnknown)?;
                institution.suspended.take().ok_or(Refusal::NotSuspended)?;
            }
        }
        Ok(vec![Event::SuspensionLifted { party, account }])
    }
}
