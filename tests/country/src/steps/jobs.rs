//! Employees keep their resident insurance at home, and are now and then between two jobs. No office does anything about it.

use super::{exports, families, quotas, till};
use crate::country::Country;
use crate::parties::people::{Insurance, Status};
use crate::parties::register::Entry;
use crate::story::Subject;
use rand::seq::IteratorRandom;

pub const AID_IN_GAP: &str = "a donor who is insured twice keeps her relations between two jobs";
pub const RESIDENT_IN_GAP: &str = "an employee who gives nothing is a resident between two jobs";

fn home_of(country: &Country, person: usize) -> Option<Entry> {
    country.provinces.iter().find_map(|province| province.register.at_home.get(&person).copied())
}

pub async fn insure_at_home(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|country, index| {
        families::is_employee(country, index) && home_of(country, index).is_none()
    })?;
    add_home(country, index).map(drop)
}

fn add_home(country: &mut Country, person: usize) -> Option<Entry> {
    let work = country.insurance_of(person)?.area;
    let areas = country.provinces.iter().flat_map(|province| province.areas);
    let area = areas.filter(|area| *area != work).choose(&mut country.rng)?;
    let status = if country.chance(0.7) { Status::Normal } else { Status::Arrears };
    let home = Entry { insurance: Insurance::Resident, area, status };
    let register = &mut country.province_mut(area).register;
    register.at_home.insert(person, home);
    register.changed.insert(person);
    country.tell(format!("person {person} also has {home:?}"));
    Some(home)
}

/// The employer stops paying, both provinces export, and the next employer begins.
pub async fn change_employer(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|person| person.insurance == Insurance::Employee)?;
    let job = country.insurance_of(index)?;
    let home = home_of(country, index).or_else(|| add_home(country, index))?;
    let status = if country.chance(0.6) { Status::Stopped } else { Status::Arrears };
    country.tell(format!("the job of person {index} is {status:?}"));
    country.province_mut(job.area).register.enter(index, Entry { status, ..job });
    for area in [job.area, home.area] {
        exports::deliver_latest(country, country.province(area).code).await;
    }

    let given = |country: &Country| {
        country.relations.iter().position(|relation| relation.is_active && relation.donor == index)
    };
    if let Some(relation) = given(country) {
        country.story.counts.add(AID_IN_GAP);
        till::settle_for(country, country.relations[relation].beneficiary).await;
    } else if country.people[index].insurance == Insurance::Resident {
        country.story.counts.add(RESIDENT_IN_GAP);
    }

    country.province_mut(job.area).register.enter(index, job);
    exports::deliver_latest(country, country.province(job.area).code).await;
    country.story.subject = Subject::family(person.family);
    country.ensure(
        country.is_current(index) || country.may_be_held_back(index),
        "a working employee is locked out",
    );
    match given(country) {
        Some(relation) => quotas::raise(country, relation).await,
        None => families::bind_relative(country, index).await,
    }
}
