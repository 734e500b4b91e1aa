//! Areas that are merged, and institutions that move or get another code. The model moves every person when a
//! merger begins, which the ledger cannot afford.

use super::{Model, Reasons, RuleResult};
use ledger::rules::{MergeArea, MoveInstitution, ReplaceInstitution};
use ledger::{Area, Event, Institution, Refusal};

/// The most predecessors of a code.
const PREDECESSORS: usize = 16;

impl Model {
    /// The area as which another one counts today.
    pub fn counts_as(&self, area: Area) -> Area {
        match self.mergers.get(&area) {
            Some((pool, month)) if month.start() <= self.now => self.counts_as(*pool),
            _ => area,
        }
    }

    /// Puts everybody into the areas of today.
    pub(super) fn regroup(&mut self) {
        if self.mergers.is_empty() {
            return;
        }
        for id in self.people.keys().copied().collect::<Vec<_>>() {
            let (area, account) = self.human(id).filed;
            let (area, account) = (self.counts_as(area), account.map(|area| self.counts_as(area)));
            let human = self.human_mut(id);
            human.area = area;
            human.account = account;
        }
    }

    pub(super) fn merge_area(&mut self, wish: &MergeArea) -> RuleResult {
        let &MergeArea { area, pool, month, file } = wish;
        let reached = self.now.max(self.past.latest);
        let withdraws = pool == area;
        let mut reasons = Reasons::new();
        reasons.when(month.start() <= reached, Refusal::EffectiveInPast);
        reasons
            .when(!self.areas.contains_key(&area) || !self.areas.contains_key(&pool), Refusal::AreaUnknown);
        reasons.when(
            self.mergers.get(&area).is_some_and(|(_, month)| month.start() <= reached),
            Refusal::AreaMerged,
        );
        reasons.when(!withdraws && self.mergers.contains_key(&pool), Refusal::AreaMerged);
        reasons.when(withdraws && !self.mergers.contains_key(&area), Refusal::SameArea);
        reasons.when(area.province() != pool.province(), Refusal::OtherProvince);
        reasons.end()?;
        self.mergers.remove(&area);
        if !withdraws {
            self.mergers.insert(area, (pool, month));
        }
        Ok(vec![Event::AreaMergerSet { area, pool, month, file }])
    }

    pub(super) fn move_shop(&mut self, wish: &MoveInstitution) -> RuleResult {
        let &MoveInstitution { institution, area, file } = wish;
        let mut reasons = Reasons::new();
        reasons.when(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        let Some(shop) = self.shops.get(&institution) else {
            return reasons.stop(Refusal::InstitutionUnknown);
        };
        let from = self.counts_as(shop.area);
        let to = self.counts_as(area);
        reasons.when(from == to, Refusal::SameArea);
        reasons.end()?;
        let shop = self.shops.get_mut(&institution).expect("known");
        let left = &mut shop.lineage.get_or_insert_default().left;
        if !left.contains(&shop.area) {
            left.push(shop.area);
        }
        shop.area = to;
        Ok(vec![Event::InstitutionMoved { institution, from, to, file }])
    }

    /// True if a code is another one, or has succeeded it.
    pub(super) fn inherits(&self, heir: Institution, shop: Institution) -> bool {
        let next = self.shops.get(&shop).and_then(|shop| shop.lineage.as_ref()?.successor);
        heir == shop || next.is_some_and(|next| self.inherits(heir, next))
    }

    /// The codes that share their bills with one: the newest, and then those that it has succeeded.
    pub(super) fn namesakes(&self, shop: Institution) -> Vec<Institution> {
        let Some(lineage) = self.shops.get(&shop).and_then(|shop| shop.lineage.as_ref()) else {
            return vec![shop];
        };
        lineage
            .successor
            .map_or_else(|| [&[shop], &lineage.predecessors[..]].concat(), |next| self.namesakes(next))
    }

    pub(super) fn replace_shop(&mut self, wish: &ReplaceInstitution) -> RuleResult {
        let &ReplaceInstitution { institution, successor, file } = wish;
        let (Some(old), Some(new)) = (self.shops.get(&institution), self.shops.get(&successor)) else {
            return Err(Refusal::InstitutionUnknown);
        };
        let before = self.namesakes(institution);
        let after = self.namesakes(successor);
        let mut reasons = Reasons::new();
        reasons.when(institution == successor || old.kind != new.kind, Refusal::InstitutionDiffers);
        reasons.when(before[0] != institution || after[0] != successor, Refusal::InstitutionReplaced);
        reasons.when(before.len() + after.len() > 1 + PREDECESSORS, Refusal::IdsFull);
        reasons.end()?;
        let old = self.shops.get_mut(&institution).expect("known");
        old.wallet_open = false;
        old.lineage.get_or_insert_default().successor = Some(successor);
        self.shops
            .get_mut(&successor)
            .expect("known")
            .lineage
            .get_or_insert_default()
            .predecessors
            .extend(before);
        Ok(vec![Event::InstitutionReplaced { institution, successor, file }])
    }
}
