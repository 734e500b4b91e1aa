//! Transactions that set the rules, and that register provinces, areas and institutions.

use crate::amount::Yuan;
use crate::call::Call;
use crate::connect::Client;
use prost_types::Timestamp;
use proto::v1::{self as pb, InstitutionKind, KinshipScope, Premium, SuspensionReason, party, set_tariff};
use std::time::SystemTime;

impl Client {
    /// Registers a province, or changes its in-province kinship scope. This takes effect at once,
    /// or at the date of [`Call::effective`].
    pub fn register_province(
        &self,
        province: impl Into<String>,
        kinship: KinshipScope,
    ) -> Call<pb::RegisterProvince> {
        let province = province.into();
        Call::new(self, pb::RegisterProvince { province, kinship: kinship as i32, effective: None })
    }

    /// Registers a pooling area. It is closed until [`Client::set_area_open`].
    pub fn register_area(&self, area: impl Into<String>) -> Call<pb::RegisterArea> {
        Call::new(self, pb::RegisterArea { area: area.into() })
    }

    /// Opens an area for cross-province aid from a date on. See [`Call::until`].
    pub fn set_area_open(&self, area: impl Into<String>, from: SystemTime) -> Call<pb::SetAreaOpen> {
        Call::new(self, pb::SetAreaOpen { area: area.into(), from: Some(Timestamp::from(from)), until: None })
    }

    /// Sets the policy from a date on.
    pub fn set_policy(&self, effective: SystemTime, policy: pb::Policy) -> Call<pb::SetPolicy> {
        Call::new(self, pb::SetPolicy { effective: Some(Timestamp::from(effective)), policy: Some(policy) })
    }

    /// Sets the terms for quotas in an area from a date on. Terms are always set as a whole.
    pub fn set_area_terms(
        &self,
        area: impl Into<String>,
        effective: SystemTime,
        terms: pb::AreaTerms,
    ) -> Call<pb::SetAreaTerms> {
        let area = area.into();
        let effective = Some(Timestamp::from(effective));
        Call::new(self, pb::SetAreaTerms { area, effective, terms: Some(terms) })
    }

    /// Sets the terms for a province's donors from a date on. Terms are always set as a whole.
    pub fn set_province_terms(
        &self,
        province: impl Into<String>,
        effective: SystemTime,
        terms: pb::ProvinceTerms,
    ) -> Call<pb::SetProvinceTerms> {
        let province = province.into();
        let effective = Some(Timestamp::from(effective));
        Call::new(self, pb::SetProvinceTerms { province, effective, terms: Some(terms) })
    }

    /// Sets ledger time back to the time of day, after wrong clocks have moved it far ahead.
    pub fn set_time_back(&self) -> Call<pb::SetTimeBack> {
        Call::new(self, pb::SetTimeBack {})
    }

    /// Puts a newer level of the rules into force. Nodes whose program does not know it stop.
    /// `gongji upgrade finalize` checks that first.
    pub fn activate_rules(&self, level: u16) -> Call<pb::ActivateRules> {
        Call::new(self, pb::ActivateRules { level: level.into() })
    }

    /// Records the fingerprints of the pseudonymisation keys: one, or two while the key is changed.
    pub fn set_person_keys(&self, fingerprints: Vec<String>) -> Call<pb::SetPersonKeys> {
        Call::new(self, pb::SetPersonKeys { fingerprints })
    }

    /// Reports that a province has re-entered the transactions that a restore has lost.
    pub fn report_caught_up(&self, province: impl Into<String>) -> Call<pb::ReportCaughtUp> {
        Call::new(self, pb::ReportCaughtUp { province: province.into(), ..Default::default() })
    }

    /// Sets an area's tariff for a premium of a year, from a date on. Name its amount with
    /// [`Call::exactly`], or use [`Call::not_offered`].
    pub fn set_tariff(
        &self,
        area: impl Into<String>,
        premium: Premium,
        year: u16,
        effective: SystemTime,
    ) -> Call<pb::SetTariff> {
        let tariff = pb::SetTariff {
            area: area.into(),
            premium: premium as i32,
            year: year.into(),
            effective: Some(Timestamp::from(effective)),
            tariff: Some(set_tariff::Tariff::AnyAmount(pb::AnyAmount {})),
        };
        Call::new(self, tariff)
    }

    /// Sets the calendar of a year: all holidays on weekdays and all working days on weekends
    /// ("2026-10-01"), in order.
    pub fn set_calendar<D: Into<String>>(
        &self,
        year: u16,
        holidays: impl IntoIterator<Item = D>,
        workdays: impl IntoIterator<Item = D>,
    ) -> Call<pb::SetCalendar> {
        let holidays = holidays.into_iter().map(Into::into).collect();
        let workdays = workdays.into_iter().map(Into::into).collect();
        Call::new(self, pb::SetCalendar { year: year.into(), holidays, workdays })
    }

    /// Designates an institution, or changes if it accepts the wallet.
    pub fn register_institution(
        &self,
        institution: impl Into<String>,
        kind: InstitutionKind,
        area: impl Into<String>,
        wallet_open: bool,
    ) -> Call<pb::RegisterInstitution> {
        let institution = institution.into();
        let area = area.into();
        Call::new(self, pb::RegisterInstitution { institution, kind: kind as i32, area, wallet_open })
    }

    /// Stops all spending of a person. `file` is the case number: `2026-3` or `豫医保罚〔2026〕3号`.
    pub fn suspend_person(
        &self,
        person: impl Into<String>,
        reason: SuspensionReason,
        file: impl Into<String>,
    ) -> Call<pb::Suspend> {
        self.suspend(party::Who::Person(person.into()), reason, file.into())
    }

    /// Stops all spending at an institution. `file` is the case number: `2026-3` or `豫医保罚〔2026〕3号`.
    pub fn suspend_institution(
        &self,
        institution: impl Into<String>,
        reason: SuspensionReason,
        file: impl Into<String>,
    ) -> Call<pb::Suspend> {
        self.suspend(party::Who::Institution(institution.into()), reason, file.into())
    }

    fn suspend(&self, who: party::Who, reason: SuspensionReason, file: String) -> Call<pb::Suspend> {
        let party = Some(pb::Party { who: Some(who) });
        Call::new(self, pb::Suspend { party, reason: reason as i32, file })
    }

    /// Allows a person to spend again. `file` is the case number of the decision.
    pub fn lift_person(
        &self,
        person: impl Into<String>,
        file: impl Into<String>,
    ) -> Call<pb::LiftSuspension> {
        let party = Some(pb::Party { who: Some(party::Who::Person(person.into())) });
        Call::new(self, pb::LiftSuspension { party, file: file.into() })
    }

    /// Allows spending at an institution again. `file` is the case number of the decision.
    pub fn lift_institution(
        &self,
        institution: impl Into<String>,
        file: impl Into<String>,
    ) -> Call<pb::LiftSuspension> {
        let party = Some(pb::Party { who: Some(party::Who::Institution(institution.into())) });
        Call::new(self, pb::LiftSuspension { party, file: file.into() })
    }
}

impl Call<pb::RegisterProvince> {
    /// Takes effect at this time.
    pub fn effective(mut self, moment: SystemTime) -> Call<pb::RegisterProvince> {
        self.payload.effective = Some(Timestamp::from(moment));
        self
    }
}

impl Call<pb::SetAreaOpen> {
    /// Closes the area again at this time.
    pub fn until(mut self, moment: SystemTime) -> Call<pb::SetAreaOpen> {
        self.payload.until = Some(Timestamp::from(moment));
        self
    }
}

impl Call<pb::SetTariff> {
    /// Allows exactly this amount.
    pub fn exactly(mut self, amount: Yuan) -> Call<pb::SetTariff> {
        self.payload.tariff = Some(set_tariff::Tariff::Exactly(amount.to_string()));
        self
    }

    /// Says that the area does not offer this insurance.
    pub fn not_offered(mut self) -> Call<pb::SetTariff> {
        self.payload.tariff = Some(set_tariff::Tariff::NotOffered(pb::NotOffered {}));
        self
    }
}
