//! Areas that are merged, and institutions that move or get another code. The model moves every person when a
//! merger begins, which the ledger cannot afford.

use super::{Insured, Model, Reasons, RuleResult, level};
use ledger::command::{Premium, Tariff};
use ledger::rules::{MergeArea, MoveInstitution, ReplaceInstitution};
use ledger::{Area, Event, Institution, Person, Refusal};

/// The most predecessors of a code.
const MAX_PREDECESSORS: usize = 16;

impl Model {
    /// The area as which another one counts today.
    pub fn counts_as(&self, area: Area) -> Area {
        match self.mergers.get(&area) {
            Some((pool, month)) if month.start() <= self.now => self.counts_as(*pool),
            _ => area,
        }
    }

    pub(super) fn office(&self, area: Area) -> Area {
        if self.rule_level < level::MERGERS_KEEP_OFFICES { self.counts_as(area) } else { area }
    }

    /// A person with the offices in place of the pools.
    pub(super) fn at_offices(&self, person: Person) -> Option<Insured> {
        let insured = self.persons.get(&person)?.clone();
        let recorded = insured.recorded_areas;
        let account = recorded.account.map(|area| self.office(area));
        Some(Insured { area: self.office(recorded.insurance), account, ..insured })
    }

    /// The office that a request means by an area.
    pub(super) fn office_for(&self, person: Person, named: Area) -> Area {
        let own = self.at_offices(person).map(|insured| insured.area);
        own.filter(|own| self.counts_as(*own) == named).unwrap_or(self.office(named))
    }

    /// Puts everybody into the areas of today.
    pub(super) fn apply_mergers(&mut self) {
        if self.mergers.is_empty() {
            return;
        }
        for id in self.persons.keys().copied().collect::<Vec<_>>() {
            let recorded = self.insured(id).recorded_areas;
            let area = self.counts_as(recorded.insurance);
            let account = recorded.account.map(|area| self.counts_as(area));
            let insured = self.insured_mut(id);
            insured.area = area;
            insured.account = account;
        }
    }

    pub(super) fn merge_area(&mut self, params: &MergeArea) -> RuleResult {
        let &MergeArea { area, pool, month, file } = params;
        let reached = self.now.max(self.past.latest);
        let withdraws = pool == area;
        let mut reasons = Reasons::new();
        reasons.add_if(month.start() <= reached, Refusal::EffectiveInPast);
        reasons
            .add_if(!self.areas.contains_key(&area) || !self.areas.contains_key(&pool), Refusal::AreaUnknown);
        reasons.add_if(
            self.mergers.get(&area).is_some_and(|(_, month)| month.start() <= reached),
            Refusal::AreaMerged,
        );
        reasons.add_if(!withdraws && self.mergers.contains_key(&pool), Refusal::AreaMerged);
        reasons.add_if(withdraws && !self.mergers.contains_key(&area), Refusal::SameArea);
        reasons.add_if(area.province() != pool.province(), Refusal::OtherProvince);
        reasons.check()?;
        if self.rule_level >= level::MERGERS_KEEP_OFFICES {
            let then = Model { now: month.start(), ..self.clone() };
            let mut check =
                |allows: &dyn Fn(Area) -> bool, reason| reasons.add_if(allows(area) && !allows(pool), reason);
            check(&|area| then.is_open_at(area, then.now), Refusal::AreaClosed);
            check(&|area| then.area_terms_in_force(area).pays_here, Refusal::QuotaClosed);
            check(&|area| then.area_terms_in_force(area).pays_elsewhere, Refusal::QuotaClosed);
            check(&|area| then.area_terms_in_force(area).pays_premiums, Refusal::QuotaClosed);
            for premium in [Premium::Resident, Premium::Care] {
                for year in [month.year, month.year + 1] {
                    check(
                        &|area| then.tariff(area, premium, year) != Tariff::NotOffered,
                        Refusal::PremiumNotOffered,
                    );
                }
            }
            reasons.check()?;
        }
        self.mergers.remove(&area);
        if !withdraws {
            self.mergers.insert(area, (pool, month));
        }
        Ok(vec![Event::AreaMergerSet { area, pool, month, file }])
    }

    pub(super) fn move_institution(&mut self, params: &MoveInstitution) -> RuleResult {
        let &MoveInstitution { institution, area, file } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        let Some(code) = self.institutions.get(&institution) else {
            return reasons.refuse(Refusal::InstitutionUnknown);
        };
        let from = self.office(code.area);
        let to = self.office(area);
        reasons.add_if(from == to, Refusal::SameArea);
        reasons.check()?;
        let code = self.institutions.get_mut(&institution).expect("known");
        let left = &mut code.lineage.get_or_insert_default().left;
        if !left.contains(&code.area) {
            left.push(code.area);
        }
        code.area = to;
        Ok(vec![Event::InstitutionMoved { institution, from, to, file }])
    }

    /// True if a code is another one, or has succeeded it.
    pub(super) fn succeeds(&self, successor_code: Institution, institution: Institution) -> bool {
        let next = self
            .institutions
            .get(&institution)
            .and_then(|institution| institution.lineage.as_ref()?.successor);
        successor_code == institution || next.is_some_and(|next| self.succeeds(successor_code, next))
    }

    /// The codes that share their bills with one: the newest, and then those that it has succeeded.
    pub(super) fn codes_sharing_bills(&self, institution: Institution) -> Vec<Institution> {
        let Some(lineage) =
            self.institutions.get(&institution).and_then(|institution| institution.lineage.as_ref())
        else {
            return vec![institution];
        };
        lineage.successor.map_or_else(
            || [&[institution], &lineage.predecessors[..]].concat(),
            |next| self.codes_sharing_bills(next),
        )
    }

    pub(super) fn can_end_succession(&self, institution: Institution) -> bool {
        self.rule_level >= level::SUCCESSIONS_END && self.codes_sharing_bills(institution)[0] != institution
    }

    /// Removes a code's successor. Every code keeps the predecessors that still lead to it.
    pub(super) fn end_succession(&mut self, institution: Institution) {
        self.institutions.get_mut(&institution).expect("known").lineage.get_or_insert_default().successor =
            None;
        for (code, mut record) in self.institutions.clone() {
            if let Some(lineage) = &mut record.lineage {
                lineage.predecessors.retain(|old| self.succeeds(code, *old));
            }
            self.institutions.insert(code, record);
        }
    }

    pub(super) fn replace_institution(&mut self, params: &ReplaceInstitution) -> RuleResult {
        let &ReplaceInstitution { institution, successor, file } = params;
        let (Some(old), Some(new)) = (self.institutions.get(&institution), self.institutions.get(&successor))
        else {
            return Err(Refusal::InstitutionUnknown);
        };
        if institution == successor && self.can_end_succession(institution) {
            self.end_succession(institution);
            return Ok(vec![Event::InstitutionReplaced { institution, successor, file }]);
        }
        let before = self.codes_sharing_bills(institution);
        let after = self.codes_sharing_bills(successor);
        let mut reasons = Reasons::new();
        reasons.add_if(institution == successor || old.kind != new.kind, Refusal::InstitutionDiffers);
        reasons.add_if(before[0] != institution || after[0] != successor, Refusal::InstitutionReplaced);
        reasons.add_if(before.len() + after.len() > 1 + MAX_PREDECESSORS, Refusal::IdsFull);
        reasons.check()?;
        let old = self.institutions.get_mut(&institution).expect("known");
        old.wallet_open = false;
        old.lineage.get_or_insert_default().successor = Some(successor);
        self.institutions
            .get_mut(&successor)
            .expect("known")
            .lineage
            .get_or_insert_default()
            .predecessors
            .extend(before);
        Ok(vec![Event::InstitutionReplaced { institution, successor, file }])
    }
}
