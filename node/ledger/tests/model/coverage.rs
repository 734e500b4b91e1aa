//! The mark of an account whose quotas its province's book does not cover.

use super::terms::account_area;
use super::{Insured, Model, Reasons, RuleResult};
use ledger::rules::SetCoverage;
use ledger::state::Areas;
use ledger::{Event, Person, Position, Refusal};

impl Model {
    pub(super) fn set_coverage(&mut self, at: Position, params: &SetCoverage) -> RuleResult {
        let &SetCoverage { person, covered } = params;
        let insured = self.insured(person);
        let area = account_area(insured);
        let mut reasons = Reasons::new();
        reasons.add_if(insured.life.uncovered.is_none() == covered, Refusal::StatusUnchanged);
        reasons.add_if(insured.account.is_none(), Refusal::AccountMissing);
        reasons.add_if(!self.is_externally_held(person), Refusal::AccountInside);
        reasons.check()?;
        self.insured_mut(person).life.uncovered = if covered { None } else { Some(at) };
        Ok(vec![Event::CoverageSet { person, area, covered }])
    }

    /// True if the mark stops the donor's quotas now.
    pub(super) fn is_uncovered(&self, donor: &Insured) -> bool {
        donor.life.uncovered.is_some() && self.outside_keeping(account_area(donor)).is_some()
    }

    /// After a transaction, each mark goes to the record that stands for its person, if the province that had
    /// the account still has it. Otherwise it ends.
    pub(super) fn settle_marks(&mut self, areas_before: &[(Person, Areas)], events: &mut Vec<Event>) {
        let mut marks = vec![];
        for &(id, Areas { account: area, .. }) in areas_before {
            marks.extend(self.insured_mut(id).life.uncovered.take().map(|since| (id, area, since)));
        }
        // A record keeps its own mark before it gets that of another one.
        marks.sort_by_key(|&(id, ..)| self.first_id(id) != id);
        for (id, area, since) in marks {
            let person = self.first_id(id);
            if account_area(self.insured(person)).province() != area.province() {
                // In a binding, the end of the mark belongs to the move of its party.
                let moved = events.iter().position(|event| *event == Event::EnrolledProvisionally { person });
                events.insert(
                    moved.unwrap_or(events.len()),
                    Event::CoverageSet { person, area: self.counts_as(area), covered: true },
                );
            } else {
                self.insured_mut(person).life.uncovered.get_or_insert(since);
            }
        }
    }
}
