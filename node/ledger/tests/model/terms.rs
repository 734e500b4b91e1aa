//! The terms that areas and provinces set for quotas and donors.

use super::{Human, Model, Reasons, RuleResult, in_force};
use ledger::command::{AreaTerms, ProvinceTerms};
use ledger::{Area, Event, Province, Refusal, Stamp};

/// The most versions of the terms of an area or a province.
pub(super) const VERSIONS: usize = 256;

/// The area that keeps the account, or the person's area if there is no account.
pub(super) fn kept_in(human: &Human) -> Area {
    human.account.unwrap_or(human.area)
}

impl Model {
    pub(super) fn set_area_terms(&mut self, area: Area, effective: Stamp, terms: AreaTerms) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(effective < self.now, Refusal::EffectiveInPast);
        reasons.when(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.when(self.counts_as(area) != area, Refusal::AreaMerged);
        reasons.when(self.area_terms.get(&area).map_or(0, Vec::len) >= VERSIONS, Refusal::PoliciesFull);
        reasons.end()?;
        self.area_terms.entry(area).or_default().push((effective, terms));
        Ok(vec![Event::AreaTermsSet { area, effective }])
    }

    pub(super) fn set_province_terms(
        &mut self,
        province: Province,
        effective: Stamp,
        terms: ProvinceTerms,
    ) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(effective < self.now, Refusal::EffectiveInPast);
        reasons.when(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        let known = self.province_terms.get(&province).map_or(0, Vec::len);
        reasons.when(known >= VERSIONS, Refusal::PoliciesFull);
        reasons.end()?;
        self.province_terms.entry(province).or_default().push((effective, terms));
        Ok(vec![Event::ProvinceTermsSet { province, effective }])
    }

    pub(super) fn terms_in(&self, area: Area) -> AreaTerms {
        let usual = AreaTerms {
            floor: super::fen(0),
            pays_here: true,
            pays_elsewhere: true,
            pays_premiums: true,
            returns_late: false,
        };
        self.area_terms.get(&area).and_then(|terms| in_force(terms, self.now)).copied().unwrap_or(usual)
    }

    pub(super) fn terms_of(&self, province: Province) -> ProvinceTerms {
        let usual = ProvinceTerms { raises_per_day: None, raise_max: None, direct_aid: false };
        let terms = self.province_terms.get(&province);
        terms.and_then(|terms| in_force(terms, self.now)).copied().unwrap_or(usual)
    }

    /// The most that a donor may freeze at once, or none if there is no limit.
    pub(super) fn largest_raise(&self, donor: &Human) -> Option<u64> {
        let most = self.terms_of(donor.area.province()).raise_max.unwrap_or(self.policy().raise_max);
        (!most.is_zero()).then(|| most.get())
    }

    /// The part of a donor's account that can be given away. The area's floor stays.
    pub(super) fn above_floor(&self, donor: ledger::Person) -> u64 {
        let floor = self.terms_in(kept_in(self.human(donor))).floor;
        self.available(donor).saturating_sub(floor.get())
    }

    /// True if the terms of the beneficiary's area let a quota pay an institution there.
    pub(super) fn quota_pays(&self, beneficiary: Area, donor: Area, payee: Area) -> bool {
        let terms = self.terms_in(beneficiary);
        let provinces = [beneficiary.province(), donor.province(), payee.province()];
        let open = if payee == beneficiary { terms.pays_here } else { terms.pays_elsewhere };
        open || provinces.iter().all(|one| *one == provinces[0])
    }
}
