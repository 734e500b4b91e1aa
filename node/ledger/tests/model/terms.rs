//! The terms that areas and provinces set for quotas and donors.

use super::{Insured, Model, Reasons, RuleResult, in_force};
use ledger::command::{AreaTerms, ProvinceTerms};
use ledger::{Area, Event, Province, Refusal, Stamp};

/// The most versions of the terms of an area or a province.
pub(super) const MAX_VERSIONS: usize = 256;

/// The area that keeps the account, or the person's area if there is no account.
pub(super) fn account_area(insured: &Insured) -> Area {
    insured.account.unwrap_or(insured.area)
}

impl Model {
    pub(super) fn set_area_terms(&mut self, area: Area, effective: Stamp, terms: AreaTerms) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(effective < self.now, Refusal::EffectiveInPast);
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.add_if(self.counts_as(area) != area, Refusal::AreaMerged);
        reasons.add_if(self.area_terms.get(&area).map_or(0, Vec::len) >= MAX_VERSIONS, Refusal::PoliciesFull);
        reasons.check()?;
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
        reasons.add_if(effective < self.now, Refusal::EffectiveInPast);
        reasons.add_if(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        let known = self.province_terms.get(&province).map_or(0, Vec::len);
        reasons.add_if(known >= MAX_VERSIONS, Refusal::PoliciesFull);
        reasons.check()?;
        self.province_terms.entry(province).or_default().push((effective, terms));
        Ok(vec![Event::ProvinceTermsSet { province, effective }])
    }

    pub(super) fn area_terms_in_force(&self, area: Area) -> AreaTerms {
        let default = AreaTerms {
            floor: super::fen(0),
            pays_here: true,
            pays_elsewhere: true,
            pays_premiums: true,
            returns_late: false,
        };
        self.area_terms.get(&area).and_then(|terms| in_force(terms, self.now)).copied().unwrap_or(default)
    }

    pub(super) fn province_terms_in_force(&self, province: Province) -> ProvinceTerms {
        let default = ProvinceTerms { raises_per_day: None, raise_max: None, direct_aid: false };
        let terms = self.province_terms.get(&province);
        terms.and_then(|terms| in_force(terms, self.now)).copied().unwrap_or(default)
    }

    /// The most that a donor may freeze at once, or none if there is no limit.
    pub(super) fn largest_raise(&self, donor: &Insured) -> Option<u64> {
        let max_raise =
            self.province_terms_in_force(donor.area.province()).raise_max.unwrap_or(self.policy().raise_max);
        (!max_raise.is_zero()).then(|| max_raise.get())
    }

    /// The part of a donor's account that can be given away. The area's floor stays.
    pub(super) fn above_floor(&self, donor: ledger::Person) -> u64 {
        let floor = self.area_terms_in_force(account_area(self.insured(donor))).floor;
        self.usable(donor, None).saturating_sub(floor.get())
    }

    /// True if the terms of the beneficiary's area let a quota pay an institution there.
    pub(super) fn quota_pays(&self, beneficiary: Area, donor: Area, payee: Area) -> bool {
        let terms = self.area_terms_in_force(beneficiary);
        let provinces = [beneficiary.province(), donor.province(), payee.province()];
        let open = if payee == beneficiary { terms.pays_here } else { terms.pays_elsewhere };
        open || provinces.iter().all(|province| *province == provinces[0])
    }
}
