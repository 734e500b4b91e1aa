//! Settings of the nation and the provinces: policies, areas, openings, tariffs, calendars and institutions.

use super::{Model, Openings, Reasons, RuleResult, in_force, level};
use ledger::command::{InstitutionKind, KinshipScope, Policy, Premium, Tariff};
use ledger::stamp::{DAY_MS, Day, HOUR_MS};
use ledger::state::{CalendarRecord, InstitutionRecord};
use ledger::{Area, Event, Institution, Province, Refusal, Stamp};

/// The most openings of an area, and the most versions of a setting.
const MAX_VERSIONS: usize = 256;

fn is_in_range(policy: &Policy) -> bool {
    let minutes = [policy.offer_return_minute, policy.closed_from_minute, policy.closed_until_minute];
    [
        policy.request_window_ms >= 1_000,
        policy.request_window_ms <= 30 * DAY_MS,
        policy.request_ahead_ms <= 24 * HOUR_MS,
        policy.proposal_days >= 1,
        policy.proposal_days <= 365,
        policy.donors_max >= 1,
        policy.donors_max <= 256,
        policy.hold_ms >= 1,
        policy.hold_ms <= 30 * DAY_MS,
        minutes.iter().all(|minute| *minute <= 23 * 60 + 59),
        policy.prepayment_percent >= 1,
        policy.prepayment_percent <= 10_000,
        policy.prepayment_months >= 1,
        policy.prepayment_months <= 60,
        policy.yellow_percent >= 1,
        policy.red_percent >= policy.yellow_percent,
        policy.source_days >= 1,
        policy.transfer_days >= policy.source_days,
        policy.transfer_days <= 100,
        policy.last_bill_days <= Some(365),
    ]
    .iter()
    .all(|holds| *holds)
}

impl Model {
    pub(super) fn genesis(&mut self, cluster: [u8; 16], policy: Policy) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(self.begun.is_some(), Refusal::AlreadyBegun);
        reasons.add_if(!is_in_range(&policy), Refusal::PolicyOutOfRange);
        reasons.check()?;
        self.begun = Some(self.now);
        self.cluster = cluster;
        self.first_open_month = self.now.month();
        self.policies.push((self.now, policy));
        self.advance_request_cutoff();
        Ok(vec![Event::LedgerBegun { cluster }])
    }

    pub(super) fn register_province(
        &mut self,
        province: Province,
        kinship: KinshipScope,
        effective: Option<Stamp>,
    ) -> RuleResult {
        let from = effective.unwrap_or(self.now);
        let mut reasons = Reasons::new();
        reasons.add_if(from < self.now, Refusal::EffectiveInPast);
        let known = self.provinces.get(&province).map_or(0, Vec::len);
        reasons.add_if(known >= MAX_VERSIONS, Refusal::PoliciesFull);
        reasons.check()?;
        self.provinces.entry(province).or_default().push((from, kinship));
        Ok(vec![Event::ProvinceRegistered { province }])
    }

    pub(super) fn register_area(&mut self, area: Area) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(!self.provinces.contains_key(&area.province()), Refusal::ProvinceUnknown);
        reasons.add_if(self.areas.contains_key(&area), Refusal::AreaExists);
        reasons.check()?;
        self.areas.insert(area, Openings::new());
        Ok(vec![Event::AreaRegistered { area }])
    }

    pub(super) fn open_area(&mut self, area: Area, from: Stamp, until: Option<Stamp>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(from < self.now, Refusal::EffectiveInPast);
        reasons.add_if(until.is_some_and(|until| until <= from), Refusal::PeriodEmpty);
        reasons.add_if(self.counts_as(area) != area, Refusal::AreaMerged);
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.add_if(
            self.areas.get(&area).is_some_and(|known| known.len() >= MAX_VERSIONS),
            Refusal::OpeningsFull,
        );
        reasons.check()?;
        self.areas.get_mut(&area).expect("known").push((from, until));
        Ok(vec![Event::AreaOpeningSet { area, from, until }])
    }

    pub fn is_open_at(&self, area: Area, at: Stamp) -> bool {
        let Some(openings) = self.areas.get(&area) else { return false };
        match in_force(openings, at) {
            Some(Some(until)) => at < *until,
            Some(None) => true,
            None => false,
        }
    }

    /// True if money may move between two areas now.
    pub fn are_open_between(&self, first: Area, second: Area) -> bool {
        let open = |area| self.is_open_at(area, self.now);
        first.province() == second.province() || open(first) && open(second)
    }

    pub(super) fn set_policy(&mut self, effective: Stamp, policy: Policy) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(effective < self.now, Refusal::EffectiveInPast);
        reasons.add_if(!is_in_range(&policy), Refusal::PolicyOutOfRange);
        reasons.add_if(self.policies.len() >= MAX_VERSIONS, Refusal::PoliciesFull);
        reasons.check()?;
        self.policies.push((effective, policy));
        self.advance_request_cutoff();
        Ok(vec![Event::PolicySet { effective }])
    }

    pub(super) fn set_tariff(
        &mut self,
        key: (Area, Premium, u16),
        effective: Stamp,
        tariff: Tariff,
    ) -> RuleResult {
        let (area, premium, year) = key;
        let mut reasons = Reasons::new();
        reasons.add_if(effective < self.now, Refusal::EffectiveInPast);
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.add_if(self.counts_as(area) != area, Refusal::AreaMerged);
        reasons.add_if(self.tariffs.get(&key).map_or(0, Vec::len) >= MAX_VERSIONS, Refusal::PoliciesFull);
        reasons.check()?;
        self.tariffs.entry(key).or_default().push((effective, tariff));
        Ok(vec![Event::TariffSet { area, premium, year }])
    }

    pub fn tariff(&self, area: Area, premium: Premium, year: u16) -> Tariff {
        let versions = self.tariffs.get(&(area, premium, year));
        let default = match premium {
            Premium::Resident => Tariff::AnyAmount,
            Premium::Care => Tariff::NotOffered,
        };
        versions.and_then(|versions| in_force(versions, self.now)).copied().unwrap_or(default)
    }

    pub(super) fn set_calendar(&mut self, year: u16, holidays: Vec<Day>, workdays: Vec<Day>) -> RuleResult {
        let present = self.calendars.get(&year).cloned().unwrap_or_default();
        let today = self.now.day();
        let past = |days: &[Day]| days.iter().copied().filter(|day| *day <= today).collect::<Vec<Day>>();
        let ascends = |days: &[Day]| days.windows(2).all(|pair| pair[0].0 < pair[1].0);
        let belongs = |day: &Day| *day <= Day::MAX && day.civil().0 == year;
        // 1970-01-01, day 0, was a Thursday.
        let weekend = |day: &Day| matches!(day.0 % 7, 2 | 3);
        let mut reasons = Reasons::new();
        let stays = past(&present.holidays) == past(&holidays) && past(&present.workdays) == past(&workdays);
        let is_strict = self.rule_level < level::PUBLISHED_CALENDARS;
        reasons.add_if(is_strict && !stays, Refusal::EffectiveInPast);
        reasons.add_if(!holidays.iter().chain(&workdays).all(belongs), Refusal::CalendarInvalid);
        reasons.add_if(!ascends(&holidays) || !ascends(&workdays), Refusal::CalendarInvalid);
        reasons.add_if(is_strict && holidays.iter().any(weekend), Refusal::CalendarInvalid);
        reasons.add_if(!workdays.iter().all(weekend), Refusal::CalendarInvalid);
        reasons.check()?;
        self.calendars.insert(year, CalendarRecord { holidays, workdays });
        Ok(vec![Event::CalendarSet { year }])
    }

    /// The n-th working day after this one.
    pub(super) fn working_day(&self, day: Day, n: u8) -> Day {
        let mut day = day;
        let mut left = n;
        while left > 0 {
            day = Day(day.0 + 1);
            let special = self.calendars.get(&day.civil().0);
            let week = !matches!(day.0 % 7, 2 | 3);
            let works = match (week, special) {
                (true, Some(special)) => !special.holidays.contains(&day),
                (false, Some(special)) => special.workdays.contains(&day),
                (week, None) => week,
            };
            left -= u8::from(works);
        }
        day
    }

    pub(super) fn register_institution(
        &mut self,
        institution: Institution,
        kind: InstitutionKind,
        area: Area,
        wallet_open: bool,
    ) -> RuleResult {
        let known = self.institutions.get(&institution);
        let letter = if kind == InstitutionKind::Hospital { "H" } else { "P" };
        let may_correct =
            self.rule_level >= level::KIND_CORRECTIONS && institution.as_str().starts_with(letter);
        let mut reasons = Reasons::new();
        reasons.add_if(!self.areas.contains_key(&area), Refusal::AreaUnknown);
        reasons.add_if(
            known.is_some_and(|code| {
                code.kind != kind && !may_correct || self.counts_as(code.area) != self.counts_as(area)
            }),
            Refusal::InstitutionDiffers,
        );
        reasons.check()?;
        let caught_up = self.catch_up.get(&area.province()).and_then(|reports| reports.reported);
        let new = InstitutionRecord { kind, area, wallet_open, suspended: None, lineage: None, caught_up };
        let record = self.institutions.entry(institution).or_insert(new);
        record.wallet_open = wallet_open;
        let before = std::mem::replace(&mut record.kind, kind);
        if before != kind {
            record.lineage.get_or_insert_default().former_kind = Some(before);
        }
        if wallet_open && self.can_end_succession(institution) {
            self.end_succession(institution);
        }
        Ok(vec![Event::InstitutionRegistered { institution, kind, wallet_open }])
    }
}
