//! Observes the settings of the scheme from now on, and sets them as they were.

use super::copy::{Attempt, LedgerCopy, file};
use super::facts::Facts;
use ledger::command::{Premium, Tariff};
use ledger::rules::{
    MergeArea, RegisterProvince, SetAccountKeeping, SetAreaOpen, SetAreaTerms, SetCalendar, SetPolicy,
    SetProvinceTerms, SetTariff,
};
use ledger::{Area, Call, Caller, Day, Policy, Stamp, State};

/// An area is closed by an opening that ends at once, which is a millisecond after its start.
pub fn after_shortest_opening(start: Stamp) -> Stamp {
    start.plus_ms(1)
}

/// The value of a setting now, and its changes at later dates.
fn timeline<T: PartialEq>(
    state: &State,
    dates: impl Iterator<Item = Stamp>,
    value_at: impl Fn(Stamp) -> T,
) -> Vec<(Stamp, T)> {
    let mut dates: Vec<Stamp> = dates.filter(|date| *date > state.time()).chain([state.time()]).collect();
    dates.sort_unstable();
    let mut values: Vec<_> = dates.into_iter().map(|date| (date, value_at(date))).collect();
    values.dedup_by(|(_, later), (_, earlier)| later == earlier);
    values
}

fn dates<T>(versions: &[(Stamp, T)]) -> impl Iterator<Item = Stamp> {
    versions.iter().map(|(date, _)| *date)
}

fn in_force<T: Copy>(versions: &[(Stamp, T)], at: Stamp) -> Option<T> {
    versions.iter().rfind(|(date, _)| *date <= at).map(|(_, value)| *value)
}

fn policy_at(state: &State, at: Stamp) -> Option<Policy> {
    in_force(&state.policies, at).or(state.policies.first().map(|(_, policy)| *policy))
}

/// The tariff that has the same effect today as none at all (rules `premium-kinds` and `premium-once`).
fn unset_tariff(state: &State, premium: Premium, year: u16) -> Tariff {
    let is_year_open = (state.month.year..=state.month.year + 1).contains(&year);
    if premium == Premium::Resident && is_year_open { Tariff::AnyAmount } else { Tariff::NotOffered }
}

fn tariff_at(state: &State, key @ (_, premium, year): (Area, Premium, u16), at: Stamp) -> Tariff {
    state
        .tariffs
        .get(key)
        .and_then(|record| record.in_force(at))
        .unwrap_or(unset_tariff(state, premium, year))
}

/// The settings of a merged area apply to nobody.
fn is_merged(state: &State, area: Area) -> bool {
    state.effective_area(area) != area
}

/// Observes the settings. A province that the `wanted` state lacks is a single fact.
pub fn observe(facts: &mut Facts, state: &State, wanted: &State) {
    let Some(ledger) = &state.ledger else { return };
    facts.put("ledger", "the cluster", ledger.cluster);
    if wanted.ledger.is_none() {
        return;
    }
    facts.put("level", "the rules", ledger.rule_level);
    facts.put("setting", "the policy", timeline(state, dates(&state.policies), |at| policy_at(state, at)));
    for (province, record) in state.provinces.iter() {
        facts.put("registered", &format!("{province:?}"), "registered");
        if wanted.provinces.get(*province).is_some() {
            let keeping = record.keeping.as_deref().unwrap_or_default();
            let dates = dates(&record.scopes).chain(dates(&record.terms)).chain(dates(keeping));
            let value_at = |at| {
                let keeping = record.account_keeping_at(at);
                (
                    record.kinship_scope_at(at),
                    record.terms_at(at),
                    keeping.outside.then_some(keeping.application_seconds),
                )
            };
            facts.put("setting", &format!("{province:?}"), timeline(state, dates, value_at));
        }
    }
    for (area, record) in state.areas.iter() {
        facts.put("registered", &format!("{area:?}"), "registered");
        facts.put_any(
            "merger",
            &format!("{area:?}"),
            state.mergers.get(*area).map(|merger| (merger.pool, merger.month)),
        );
        if wanted.areas.get(*area).is_some() && !is_merged(state, *area) {
            let ends = record.openings.iter().filter_map(|(_, until)| *until);
            let dates = dates(&record.openings).chain(ends).chain(dates(&record.terms));
            let value_at = |at| (record.is_open_at(after_shortest_opening(at)), record.terms_at(at));
            facts.put("setting", &format!("{area:?}"), timeline(state, dates, value_at));
        }
    }
    for (key @ (area, premium, year), record) in state.tariffs.iter() {
        let tariffs = timeline(state, dates(&record.versions), |at| tariff_at(state, *key, at));
        if !is_merged(state, *area) && tariffs != [(state.time(), unset_tariff(state, *premium, *year))] {
            facts.put("setting", &format!("{key:?}"), tariffs);
        }
    }
    for (year, calendar) in state.calendars.iter() {
        let days = calendar.holidays.iter().chain(&calendar.workdays);
        let days_ahead: Vec<&Day> = days.filter(|day| **day > state.time().day()).collect();
        facts.put_any("setting", &format!("the calendar of {year}"), days_ahead);
    }
}

/// Sets a setting again, from the date of the mistake, or from now if that has passed. Returns without a step
/// for all other transaction types.
pub fn correct(caller: Caller, mistake: &Call, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let now = ledger.now();
    let correction: Call = match *mistake {
        Call::SetPolicy(SetPolicy { effective, .. }) => {
            let effective = effective.max(now);
            SetPolicy { effective, policy: policy_at(wanted, effective).expect("a policy") }.into()
        }
        Call::RegisterProvince(RegisterProvince { province, effective, .. }) => {
            let Some(record) = wanted.provinces.get(province) else { return Ok(()) };
            let effective = effective.unwrap_or(now).max(now);
            RegisterProvince {
                province,
                kinship: record.kinship_scope_at(effective),
                effective: Some(effective),
            }
            .into()
        }
        Call::SetProvinceTerms(SetProvinceTerms { province, effective, .. }) => {
            let effective = effective.max(now);
            let terms = wanted.provinces.get(province).expect("a province").terms_at(effective);
            SetProvinceTerms { province, effective, terms }.into()
        }
        Call::SetAccountKeeping(SetAccountKeeping { province, effective, .. }) => {
            let effective = effective.max(now);
            let keeping = wanted.provinces.get(province).expect("a province").account_keeping_at(effective);
            let application_seconds = keeping.outside.then_some(keeping.application_seconds);
            SetAccountKeeping { province, effective, outside: keeping.outside, application_seconds }.into()
        }
        Call::SetAreaOpen(SetAreaOpen { area, from, .. }) if !is_merged(wanted, area) => {
            let from = from.max(now);
            let record = wanted.areas.get(area).expect("an area");
            let opening = in_force(&record.openings, from).filter(|_| record.is_open_at(from));
            SetAreaOpen { area, from, until: opening.unwrap_or(Some(after_shortest_opening(from))) }.into()
        }
        Call::SetAreaTerms(SetAreaTerms { area, effective, .. }) if !is_merged(wanted, area) => {
            let effective = effective.max(now);
            SetAreaTerms {
                area,
                effective,
                terms: wanted.areas.get(area).expect("an area").terms_at(effective),
            }
            .into()
        }
        Call::SetTariff(SetTariff { area, premium, year, effective, .. }) if !is_merged(wanted, area) => {
            let effective = effective.max(now);
            SetTariff {
                area,
                premium,
                year,
                effective,
                tariff: tariff_at(wanted, (area, premium, year), effective),
            }
            .into()
        }
        Call::SetCalendar(SetCalendar { year, ref holidays, ref workdays }) => {
            let right = wanted.calendars.get(year).cloned().unwrap_or_default();
            let keep_past = |sent: &[Day], right: &[Day]| {
                let past = sent.iter().filter(|day| **day <= now.day());
                past.chain(right.iter().filter(|day| **day > now.day())).copied().collect()
            };
            let holidays = keep_past(holidays, &right.holidays);
            let workdays = keep_past(workdays, &right.workdays);
            SetCalendar { year, holidays, workdays }.into()
        }
        Call::MergeArea(MergeArea { area, month, .. }) => match wanted.mergers.get(area) {
            Some(merger) => MergeArea { area, pool: merger.pool, month: merger.month, file: file() }.into(),
            None => MergeArea { area, pool: area, month, file: file() }.into(),
        },
        _ => return Ok(()),
    };
    ledger.send(caller, correction).map(drop)
}
